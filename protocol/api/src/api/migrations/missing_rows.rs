//! Rows that a table is known to lack after its cut-over, in the words that every view shows.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_ledger::Migration;
use skein_ledger::late_files::LateFiles;
use skein_model::shown::{self, partitions};

use crate::api::is_plain_name;

/// The most partitions or files that a sentence names.
const NAMED: usize = 10;

/// Rows that were written to the old table after the cut-over, and that the new table does not have.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct MissingRows {
    /// Which rows are missing, as a sentence without its full stop.
    pub summary: String,
    /// How to copy them.
    pub next: String,
    /// The files that hold them. Null if an earlier release raised the alert, and the source has not been listed since the upgrade.
    pub files: Option<LateFiles>,
}

impl MissingRows {
    /// The missing rows of a table, if it has any.
    #[must_use]
    pub fn of(migration: &Migration) -> Option<Self> {
        if !migration.lacks_rows() {
            return None;
        }
        let files = migration.late_files();
        let summary = match files {
            Some(files) => format!("rows are missing: after the cut-over, the old table received {}", described(files)),
            None => "rows may be missing: an alert after the cut-over was never resolved by a copy".to_owned(),
        };
        let table = if is_plain_name(&migration.dataset) { migration.dataset.to_string() } else { "TABLE".to_owned() };
        let mut next = format!("copy the rows with `skein sync {table} --late`");
        if files.is_some_and(|files| files.stray_count > 0) {
            match migration.published_window() {
                None => next.insert_str(0, "add the files' partitions to the old table, then "),
                Some(window) => {
                    next = format!(
                        "write the rows outside the window ({window}) to the new table yourself if it needs them, and \
                         remove their files from the old table. For the others, {next}"
                    );
                }
            }
        }
        Some(Self { summary, next, files: files.cloned() })
    }

    /// A few words for a list or a badge.
    #[must_use]
    pub fn label(&self) -> &'static str {
        if self.files.is_some() { "rows missing" } else { "rows may be missing" }
    }

    /// The summary and the next step, as one warning.
    #[must_use]
    pub fn warning(&self) -> String {
        format!("{}; {}", self.summary, self.next)
    }
}

impl super::MigrationRow {
    /// The rows that its table lacks after the cut-over.
    #[must_use]
    pub fn missing_rows(&self) -> Option<&MissingRows> {
        self.follow.as_ref()?.missing_rows.as_ref()
    }
}

fn described(files: &LateFiles) -> String {
    let mut parts = Vec::new();
    if files.partition_count > 0 {
        let names = named(&files.partitions, files.partition_count);
        parts.push(format!("new or changed files in {}{names}", partitions(files.partition_count)));
    }
    if files.stray_count > 0 {
        let names = named(&files.strays, files.stray_count);
        parts.push(format!("{} outside of its partitions{names}", shown::counted(files.stray_count, "file")));
    }
    parts.join(" and ")
}

fn named(names: &[String], count: u64) -> String {
    let first = &names[..names.len().min(NAMED)];
    let listed = shown::and_more(first.join(", "), count.saturating_sub(first.len() as u64));
    if first.is_empty() { String::new() } else { format!(" ({listed})") }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use skein_ledger::entry::{Entry, Request};
    use skein_ledger::scenario::{Doctor, Scenario};
    use skein_ledger::tasks::Handover;
    use skein_model::problem::{Code, Problem};

    use super::*;

    #[test]
    fn an_alert_of_an_earlier_release_counts_until_the_source_is_listed() {
        for (found, lacks_rows) in [(BTreeSet::from(["dt=000".to_owned()]), true), (BTreeSet::new(), false)] {
            let mut scenario = Scenario::default();
            let id = scenario.policy("p", &["t"], |_| ())[0];
            scenario.commit(id);
            let table = scenario.state.doctor().migrations.get_mut(&id).expect("it exists");
            table.following.get_or_insert_default().handover = Some(Handover {
                at_millis: 1,
                snapshot: None,
                is_renamed: false,
                probation_until: 2,
                late: 0,
                retired: None,
                is_dropped: false,
                late_files: None,
            });
            assert!(!scenario.migration(id).lacks_rows());
            let fence = scenario.fence(id);
            let problem = Problem::new(Code::LateWrite, "it", "why", "next");
            scenario.fact(Entry::WrittenLate { fence, late: 1, problem, files: None });
            scenario.request(id, Request::Resume);
            let missing = MissingRows::of(scenario.migration(id)).expect("the alert is not resolved");
            assert_eq!(missing.label(), "rows may be missing");
            scenario.fact(Entry::LateFilesListed { fence, files: Box::new(LateFiles::new(7, found, BTreeSet::new())) });
            assert_eq!(scenario.migration(id).lacks_rows(), lacks_rows);
        }
    }
}
