//! Writes the policy that a new node begins with.

use anyhow::{Result, bail};
use serde_json::json;
use skein_model::glob::Glob;
use skein_policy::ReadinessKey;

#[derive(Default)]
pub(super) struct FirstPolicy<'a> {
    pub(super) team: &'a str,
    pub(super) include: &'a [Glob],
    pub(super) encoding: Option<&'a str>,
    /// Whether jobs may still write the source.
    pub(super) follows: bool,
    /// Whether source and target are one catalog, so that the new tables need other names.
    pub(super) shares_names: bool,
    /// Whether they take the old names at the cut-over.
    pub(super) renames: bool,
}

const OTHER_NAME: &str = "
    # The source's tables have their names in the same catalog.
    name: '{database}_iceberg.{table}'";
const RENAME: &str = "
    # The new tables take the old names, so queries and views that only read need no edit.
    rename: true";

impl FirstPolicy<'_> {
    pub(super) fn document(&self) -> Result<String> {
        let read = |name| format!("\n    read: [{{ datasets: [\"*.*\"], encoding: {} }}]", json!(name));
        let document = format!(
            "# What moves where. `skein docs policy` has every key, and `skein lint` checks this file.
apiVersion: skein/v1
kind: MigrationPolicy
metadata: {{ name: first, owner: {team} }}
spec:
  source:
    connection: legacy
    # Patterns over database.table.
    include: {include}{read}
  target:
    connection: lake{name}
  cutover:{rename}
    # No cut-over begins until the jobs are scanned: `skein docs readiness`.
    require: {require}
  # For tables that are still written:
  {off}follow: {{ every: 1h }}
",
            team = json!(self.team),
            include = json!(self.include),
            read = self.encoding.map(read).unwrap_or_default(),
            name = if self.shares_names { OTHER_NAME } else { "" },
            rename = if self.renames { RENAME } else { "" },
            require = ReadinessKey::with_scan_as_yaml(),
            off = if self.follows { "" } else { "# " },
        );
        if let Some(error) = skein_policy::parse(&document).err().into_iter().flatten().next() {
            bail!("{}: {}\nnext: correct the team or the patterns", error.path, error.message);
        }
        Ok(document)
    }
}
