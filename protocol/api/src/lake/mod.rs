//! The rows that the lake holds now. Every view that says "rows" gets its number here.
//!
//! The number is the one that Skein recorded with its last commit to a table, so no catalog is asked. Where the ledger shows
//! that this number is out of date, the rows are unknown.

#[cfg(test)]
pub(crate) mod tests;

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_ledger::migration::history::HistoryEvent;
use skein_ledger::migration::{LastCommit, note_on_rows};
use skein_ledger::tasks::Comparison;
use skein_ledger::{Migration, State};
use skein_model::ids::MigrationId;
use skein_model::problem::Code;
use skein_model::shown;

/// The rows of a migration's target table. A table of rejects is not counted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TableRows {
    /// The migration has no published table: not yet, no longer, or because it only compares.
    Unpublished,
    /// The rows after Skein's last commit.
    Counted {
        /// The number.
        rows: u64,
        /// A caveat, if others write the table too.
        note: Option<&'static str>,
    },
    /// The table is cut over, and Skein does not count what its writers have done since.
    CutOver(u64),
    /// A migration has changed a table that existed, which records only the change. A later round counts the whole table.
    Uncounted,
    /// The table was found to differ from what Skein published.
    Doubted,
}

impl TableRows {
    /// The rows of a migration's target. Migrations that share a target get the same number.
    #[must_use]
    pub fn of(state: &State, migration: &Migration) -> Self {
        if !migration.is_published() {
            return Self::Unpublished;
        }
        let others = || state.writers_of_target(migration).filter(|other| other.id != migration.id);
        let published = || others().filter(|other| other.is_published()).chain([migration]);
        if published().any(is_doubted) {
            return Self::Doubted;
        }
        let newest = published().map(Migration::last_commit).max();
        let Some(LastCommit { at_millis, rows: Some(rows) }) = newest else { return Self::Uncounted };
        if others().any(|other| has_rolled_back_rows_of(other, at_millis)) {
            Self::Uncounted
        } else if published().any(|writer| writer.handover().is_some()) {
            Self::CutOver(rows)
        } else {
            Self::Counted { rows, note: note_on_rows(published()) }
        }
    }

    /// The number, if there is one.
    #[must_use]
    pub fn count(self) -> Option<u64> {
        match self {
            Self::Counted { rows, .. } | Self::CutOver(rows) => Some(rows),
            Self::Unpublished | Self::Uncounted | Self::Doubted => None,
        }
    }

    /// Why the number is unknown, or what it leaves out.
    #[must_use]
    pub fn note(self) -> Option<&'static str> {
        match self {
            Self::Unpublished => None,
            Self::Counted { note, .. } => note,
            Self::CutOver(_) => Some("without your jobs' writes since the cut-over"),
            Self::Uncounted => Some("the table has several writers; the next round counts it"),
            Self::Doubted => Some("the table was modified or has failed its verification"),
        }
    }
}

fn is_doubted(migration: &Migration) -> bool {
    let rounds = migration.round_count();
    migration.has_problem(Code::TargetModified)
        || migration.verified().is_some_and(|one| one.result == Comparison::Differs && one.rounds == rounds)
}

/// Whether a count of this time includes rows that the migration has rolled back since.
fn has_rolled_back_rows_of(migration: &Migration, counted_at: u64) -> bool {
    !migration.is_published() && published_before(migration, counted_at).is_some()
}

/// When a migration's table was published, if it still was published just before `time`.
pub(crate) fn published_before(migration: &Migration, time: u64) -> Option<u64> {
    if migration.changed_at < time || migration.committed_at.is_some_and(|at| at < time) {
        return migration.committed_at;
    }
    for item in migration.history.iter().rev().filter(|item| item.at_millis < time) {
        match item.event() {
            Some(HistoryEvent::Published { .. }) => return Some(item.at_millis),
            Some(HistoryEvent::Withdrawn { .. }) => return None,
            _ => {}
        }
    }
    None
}

/// Published tables, and the rows that they hold now.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct LakeTotal {
    /// Migrations whose tables are published, including those that have paused since.
    pub tables: u64,
    /// The rows of these tables. A table that several migrations write counts once.
    pub rows: u64,
    /// The tables that `rows` leaves out, because their rows are unknown.
    pub unknown: u64,
    /// The tables that are cut over. `rows` lacks what their writers have done since.
    pub cut_over: u64,
    /// A sentence on the tables and writes that `rows` leaves out.
    pub note: Option<String>,
}

impl LakeTotal {
    /// The total for people: `352,598 in 10 published tables`.
    #[must_use]
    pub fn text(&self) -> String {
        let tables = shown::counted(self.tables, "published table");
        let note = self.note.as_ref().map(|note| format!(" ({note})")).unwrap_or_default();
        format!("{} in {tables}{note}", self.cell())
    }

    /// The number alone, or `unknown` if no table's rows are known.
    #[must_use]
    pub fn cell(&self) -> String {
        if self.tables > 0 && self.unknown == self.tables { UNKNOWN.to_owned() } else { shown::number(self.rows) }
    }
}

const UNKNOWN: &str = "unknown";

/// A table's rows in a column: the number, `unknown` if a note explains its absence, or nothing.
#[must_use]
pub fn cell(rows: Option<u64>, note: Option<&str>) -> String {
    match (rows, note) {
        (Some(rows), _) => shown::number(rows),
        (None, Some(_)) => UNKNOWN.to_owned(),
        (None, None) => String::new(),
    }
}

/// Adds migrations up to a [`LakeTotal`].
#[derive(Debug, Default)]
pub struct LakeCounter {
    total: LakeTotal,
    /// The migrations whose rows are in the total already, because they share a table with another.
    counted: BTreeSet<MigrationId>,
}

impl LakeCounter {
    /// Counts a migration, if its table is published.
    pub fn add(&mut self, state: &State, migration: &Migration) {
        let rows = TableRows::of(state, migration);
        if rows == TableRows::Unpublished {
            return;
        }
        self.total.tables += 1;
        self.total.unknown += u64::from(rows.count().is_none());
        self.total.cut_over += u64::from(matches!(rows, TableRows::CutOver(_)));
        if !self.counted.contains(&migration.id) {
            self.total.rows += rows.count().unwrap_or(0);
            let writers = state.writers_of_target(migration).map(|writer| writer.id);
            self.counted.extend(writers.filter(|id| *id != migration.id));
        }
    }

    /// The total so far.
    #[must_use]
    pub fn total(&self) -> LakeTotal {
        let mut notes = Vec::new();
        if self.total.unknown > 0 {
            notes.push(format!("{} not counted", shown::counted(self.total.unknown, "table")));
        }
        if self.total.cut_over > 0 {
            notes.push(format!("{} as of the cut-over", shown::counted(self.total.cut_over, "table")));
        }
        LakeTotal { note: (!notes.is_empty()).then(|| notes.join(", ")), ..self.total.clone() }
    }
}
