//! Real usage of source tables, from the query histories of engines. `file` reads an exported history, `matching` assigns
//! its names to tables, and `evidence` says what the imports show about a table and what they cannot show.

mod evidence;
mod file;
mod matching;
#[cfg(test)]
pub(crate) mod tests;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_ledger::usage::UsageImport;
use skein_model::ids::ConnectionName;
use skein_model::shown;

pub use evidence::{TableReader, TableUsage, UsageEvidence, UsageTotals};
pub use matching::{KnownTables, read_import};

/// The size of the largest file.
pub const MAX_FILE_BYTES: usize = 16 << 20;
/// The default for `recentDays`. It includes the last run of a monthly job.
pub const RECENT_DAYS: u32 = 35;
/// Shown in the place of readers, so that their absence is not taken for evidence.
pub const NOT_IMPORTED: &str = "No usage is imported, so readers outside the scanned code are unknown.";

const DAY_MILLIS: u64 = 24 * 60 * 60 * 1000;
/// An import is outdated when its newest read is older than this.
const CURRENT_MILLIS: u64 = 7 * DAY_MILLIS;
/// The most names in one sentence.
const NAMED: usize = 5;

/// The meaning of a date such as 01/02/2026.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum DateOrder {
    /// 1 February.
    DayFirst,
    /// 2 January.
    MonthFirst,
}

/// The parameters of an import.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct UsageImportQuery {
    /// The import's name, such as `trino`. The file replaces the last one with this name.
    pub import: String,
    /// The order of day and month, if no date of the file shows it.
    pub dates: Option<DateOrder>,
    /// Catalogs whose rows are left out, separated by commas: those through which the engine reads the new tables.
    pub ignore_catalogs: Option<String>,
    /// A read is recent if it is at most this many days older than the file's newest read. The default is 35.
    pub recent_days: Option<u32>,
}

/// Names the import to forget.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct UsageForgetQuery {
    /// Its name.
    pub import: String,
}

/// An import of usage. Times are milliseconds since 1970.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct UsageImportRow {
    /// The source connection.
    pub connection: ConnectionName,
    /// Its name.
    pub name: String,
    /// When it was imported.
    pub at_millis: u64,
    /// The file's newest read.
    pub newest_read_millis: u64,
    /// Whether that read is more than seven days old.
    pub is_outdated: bool,
    /// The number of the connection's tables and views that have readers.
    pub tables: u64,
    /// The names that matched no table, the most read first. Empty for a caller who sees only some teams.
    pub unmatched: Vec<String>,
    /// Its contents, in a sentence.
    pub summary: String,
    /// The reasons why it may miss readers or show too many.
    pub warnings: Vec<String>,
}

impl UsageImportRow {
    /// Describes an import. Unmatched names may be those of any team's tables, so they appear only if `shows_names`.
    #[must_use]
    pub fn of(connection: &ConnectionName, name: &str, import: &UsageImport, now: u64, shows_names: bool) -> Self {
        let mut warnings = Vec::from_iter(gap_in_time(name, import, now));
        if import.ignored_source_rows > 0 {
            warnings.push(format!(
                "Import {name} ignores {} about tables that Skein has not published. Check that no ignored catalog \
                 holds the old tables.",
                shown::counted(import.ignored_source_rows, "row")
            ));
        }
        if !import.unmatched.is_empty() {
            let count = shown::counted(import.unmatched.len() as u64, "name");
            let names = if shows_names { format!(": {}", some_of(&import.unmatched)) } else { String::new() };
            warnings.push(format!("{count} in {name} matched no table of {connection}{names}."));
        }
        if import.unqualified > 0 {
            let count = shown::counted(import.unqualified, "name");
            warnings.push(format!("{count} in {name} had no database, and counted for every table of that name."));
        }
        if import.catalogs.len() > 1 {
            warnings.push(format!(
                "In {name}, the catalogs {} all count as the old tables. If one holds the new tables, import the file \
                 again and ignore that catalog (`--ignore-catalog`).",
                some_of(&import.catalogs)
            ));
        }
        warnings.extend(without_views(name, import));
        let mut summary = format!(
            "Import {name} has readers of {}, with last reads from {} to {}.",
            shown::counted(import.matched, "table"),
            day(import.oldest_read),
            day(import.newest_read)
        );
        if !import.ignored_catalogs.is_empty() {
            summary += &format!(" It leaves out the reads through {}.", some_of(&import.ignored_catalogs));
        }
        Self {
            connection: connection.clone(),
            name: name.to_owned(),
            at_millis: import.at_millis,
            newest_read_millis: import.newest_read,
            is_outdated: is_outdated(import, now),
            tables: import.matched,
            unmatched: if shows_names { import.unmatched.clone() } else { Vec::new() },
            summary,
            warnings,
        }
    }
}

/// The date of a read. Its time is not shown, because many files have none, or have no time zone.
#[must_use]
pub fn day(millis: u64) -> String {
    shown::time(millis).chars().take_while(|c| *c != ' ').collect()
}

/// The time of the import does not count, or importing an old file again would make it current.
fn is_outdated(import: &UsageImport, now: u64) -> bool {
    now.saturating_sub(import.newest_read) > CURRENT_MILLIS
}

/// Why an import cannot show that a table has no recent reader.
fn gap_in_time(name: &str, import: &UsageImport, now: u64) -> Option<String> {
    if is_outdated(import, now) {
        return Some(format!("Import {name} is outdated: readers after {} are unknown.", day(import.newest_read)));
    }
    // A file does not state its period. Even in a complete one, the oldest read is some days after the period's start.
    let spanned_days = import.newest_read.saturating_sub(import.oldest_read) / DAY_MILLIS;
    (spanned_days < u64::from(import.recent_days) * 4 / 5).then(|| {
        format!(
            "Import {name} is too short for {} recent days: readers before {} are unknown. Export a longer period, or \
             lower `--recent-days`.",
            import.recent_days,
            day(import.oldest_read)
        )
    })
}

fn without_views(name: &str, import: &UsageImport) -> Option<String> {
    (!import.has_views)
        .then(|| format!("The views could not be read for import {name}, so reads through a view may be missing."))
}

fn some_of<'a>(names: impl IntoIterator<Item = &'a String>) -> String {
    let names: Vec<&str> = names.into_iter().map(String::as_str).collect();
    shown::and_more(names[..names.len().min(NAMED)].join(", "), names.len().saturating_sub(NAMED) as u64)
}
