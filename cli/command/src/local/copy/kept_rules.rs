//! Records the rules of each `copy`. A published table keeps its rules, so a later command with other ones is refused.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};
use serde_json::Value;
use skein_model::hash::Hash256;
use skein_model::ids::Generation;
use skein_policy::{CharRule, Policy};
use skein_protocol::api::MigrationRow;

use super::keeps_target;
use super::result::is_published;
use crate::client::Client;
use crate::commands::status;
use crate::local::state::settings_of;
use crate::local::write;
use crate::output::by_key;

const FILE_PREFIX: &str = "rules-";

/// The refusal to update a published table with other rules or options than those of its copy.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(super) struct OtherRules(pub(super) String);

/// The parts of a policy that decide a table's rows and types.
pub(in crate::local) struct KeptRules {
    spec: Value,
    /// The policy's `source.read`, and its window if it has one.
    reading: String,
}

impl KeptRules {
    pub(in crate::local) fn of(policy: &Policy) -> Result<Self> {
        let mut spec = policy.spec.clone();
        spec.approval.max_removed_percent = None;
        spec.validate.tolerances.changed_keys = false;
        spec.accept.clear();
        // Earlier releases recorded this default.
        let exceptions = spec.exceptions.iter_mut().map(|exception| &mut exception.schema);
        for schema in exceptions.chain([&mut spec.schema]) {
            schema.types.char.get_or_insert(CharRule::KeepPadding);
        }
        let mut spec = serde_json::to_value(spec)?;
        spec["source"] = Value::Null;
        spec["run"] = Value::Null;
        let read = &policy.spec.source.read;
        let reading = serde_json::to_string(read)? + policy.spec.source.window().unwrap_or_default();
        Ok(Self { spec, reading })
    }

    /// The hash of these rules and of the options in `connections`.
    pub(in crate::local) fn settings(&self, connections: &Value) -> Hash256 {
        settings_of(connections, &format!("{}\n{}", self.spec, self.reading))
    }

    /// Whether the ledger in `folder` has recorded other rules for this table.
    pub(in crate::local) fn differ_for(&self, folder: &Path, row: &MigrationRow) -> bool {
        // A command that is killed just after it has applied the policy leaves no file.
        std::fs::read_to_string(file(folder, row.generation)).is_ok_and(|earlier| !self.are_in(&earlier))
    }

    /// Whether `copy` has applied this version of the policy.
    pub(in crate::local) fn are_recorded(folder: &Path, generation: Generation) -> bool {
        file(folder, generation).exists()
    }

    pub(super) fn record(&self, folder: &Path, generation: Generation) -> Result<()> {
        write(&file(folder, generation), &self.spec.to_string())
    }

    /// Refuses unless the published ones among `rows` were copied with these rules.
    pub(super) fn check(&self, folder: &Path, rows: &[MigrationRow], policy: &Policy) -> Result<()> {
        let published = rows.iter().filter(|row| is_published(row));
        for (generation, rows) in by_key(published.map(|row| (row.generation, row))) {
            // A command that is killed just after it has applied the policy leaves no file.
            let Ok(earlier) = std::fs::read_to_string(file(folder, generation)) else { continue };
            if !self.are_in(&earlier) {
                let target = &rows[0].target;
                let next = if keeps_target(policy, rows[0]) {
                    "pass the same --policy as then, or add --anew to copy it from the beginning".to_owned()
                } else {
                    format!(
                        "to keep {target} and publish another table, add --state with a new folder. --anew would remove {target}"
                    )
                };
                bail!(OtherRules(format!("{target} was published with other rules\nnext: {next}")));
            }
        }
        Ok(())
    }

    /// Whether a command that kept its progress in `folder` had these rules.
    pub(super) fn were_used_in(&self, folder: &Path) -> Result<bool> {
        Ok(all_recorded(folder)?.iter().any(|recorded| self.are_in(recorded)))
    }

    /// Whether such a command had a mask.
    pub(in crate::local) fn had_masks(folder: &Path) -> Result<bool> {
        Ok(all_recorded(folder)?.iter().any(|recorded| recorded.contains(r#""mask":[{"#)))
    }

    /// Whether `recorded` has these rules. Earlier releases added `fileTypes`, which each table's plan now keeps.
    fn are_in(&self, recorded: &str) -> bool {
        let mut with_file_types = self.spec.clone();
        with_file_types["fileTypes"] = Value::Bool(true);
        [&self.spec, &with_file_types].iter().any(|rules| rules.to_string().as_str() == recorded)
    }
}

/// The document with the earlier command's limit for removals, if that is below the default and the document has none. A forgotten
/// `--policy` must not lift it.
pub(super) fn with_earlier_limit(client: &Client, document: &str) -> Result<String> {
    const LIMIT: &str = "/spec/approval/maxRemovedPercent";
    let mut document: Value = serde_json::from_str(document)?;
    if document.pointer(LIMIT).is_none() && status::get(client, None)?.policies > 0 {
        let earlier = client.policy(super::POLICY)?;
        let default = skein_policy::Approval::default().removal_limit().value();
        if let Some(limit) = earlier.document.pointer(LIMIT).filter(|limit| limit.as_f64() < Some(default)) {
            document["spec"]["approval"]["maxRemovedPercent"] = limit.clone();
        }
    }
    Ok(document.to_string())
}

fn all_recorded(folder: &Path) -> Result<Vec<String>> {
    let unreadable = || format!("{} cannot be read", folder.display());
    let mut all = Vec::new();
    for entry in folder.read_dir().with_context(unreadable)? {
        let entry = entry.with_context(unreadable)?;
        if entry.file_name().to_string_lossy().starts_with(FILE_PREFIX) {
            all.push(std::fs::read_to_string(entry.path()).with_context(unreadable)?);
        }
    }
    Ok(all)
}

fn file(folder: &Path, generation: Generation) -> PathBuf {
    folder.join(format!("{FILE_PREFIX}{generation}.json"))
}
