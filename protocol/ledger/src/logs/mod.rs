//! The recent warnings and errors of each migration, which outlive the nodes that logged them.
//!
//! The limits decide the replicated state, so a change of one needs a new stored format.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_model::ids::{MigrationId, NodeId};
use skein_model::{named_enum, shown};

/// Longest line. Most have about a hundred characters.
pub const LINE_CHARS: usize = 1000;
/// Stored lines of one migration.
pub const LINES_PER_MIGRATION: usize = 50;
/// Size of the stored lines of all migrations.
const TOTAL_BYTES: u64 = 4 << 20;
/// Making room sorts all logs, so it frees more than one entry needs.
const BYTES_AFTER_TRIM: u64 = TOTAL_BYTES / 8 * 7;
/// Every log is cut to this many lines before any log is removed.
const LAST_LINES: usize = 5;
/// The memory of a line beside its text, roughly.
const LINE_OVERHEAD_BYTES: u64 = 100;

named_enum! {
    /// How much a line of a log matters.
    pub enum LogLevel {
        /// An error that needs attention.
        Error = "error",
        /// Something went wrong, and it goes on.
        Warn = "warn",
        /// Normal progress.
        Info = "info",
    }
}

/// A line of a node's log that is about one migration.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct LogLine {
    /// When, milliseconds since 1970, by the clock of the node.
    pub at_millis: u64,
    /// How much it matters.
    pub level: LogLevel,
    /// The message.
    pub text: String,
}

impl LogLine {
    /// The size that counts towards the limits.
    #[must_use]
    pub fn bytes(&self) -> u64 {
        LINE_OVERHEAD_BYTES + self.text.len() as u64
    }
}

/// The warnings and errors that one entry stores.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct LoggedWarnings {
    /// The lines of each migration are in the order in which they were logged.
    pub lines: Vec<(MigrationId, LogLine)>,
    /// The migrations of lines that did not fit into the node's queue.
    pub dropped: Vec<MigrationId>,
}

/// A line in the ledger.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredLine {
    /// The node that logged it.
    pub node: NodeId,
    /// A copy of that node's name, because the ledger eventually forgets removed members.
    pub node_name: Option<String>,
    /// The line.
    pub line: LogLine,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
struct StoredLog {
    /// In the order of their entries, which no node's clock can disturb.
    lines: Vec<StoredLine>,
    /// The index of the last entry that added a line.
    last_index: u64,
}

/// The stored lines of all migrations.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct StoredLogs {
    logs: BTreeMap<MigrationId, StoredLog>,
    dropped: BTreeSet<MigrationId>,
    bytes: u64,
}

impl StoredLogs {
    /// The lines of a migration, oldest first.
    #[must_use]
    pub fn of(&self, migration: MigrationId) -> &[StoredLine] {
        self.logs.get(&migration).map(|log| log.lines.as_slice()).unwrap_or_default()
    }

    /// Whether a migration has lost a line to any of the limits.
    #[must_use]
    pub fn has_dropped(&self, migration: MigrationId) -> bool {
        self.dropped.contains(&migration)
    }

    pub(crate) fn mark_dropped(&mut self, migration: MigrationId) {
        self.dropped.insert(migration);
    }

    /// Adds a line unless it is stored already: a node repeats an entry whose outcome it has not learnt.
    pub(crate) fn add(&mut self, index: u64, migration: MigrationId, mut new: StoredLine) {
        new.line.text = shown::truncated(&new.line.text, LINE_CHARS);
        new.line.text.shrink_to_fit();
        let log = self.logs.entry(migration).or_default();
        if log.lines.iter().any(|known| known.node == new.node && known.line == new.line) {
            return;
        }
        // A line that recurs at every poll keeps its first and last time, and does not displace the others.
        let is_copy = |known: &StoredLine| known.node == new.node && known.line.text == new.line.text;
        let second_copy = (0..log.lines.len()).filter(|position| is_copy(&log.lines[*position])).nth(1);
        if let Some(position) = second_copy {
            self.bytes -= log.lines.remove(position).line.bytes();
            self.dropped.insert(migration);
        }
        self.bytes += new.line.bytes();
        log.lines.reserve_exact(1);
        log.lines.push(new);
        log.last_index = index;
        self.keep_newest(migration, LINES_PER_MIGRATION);
    }

    /// Changes the text of every line.
    pub(crate) fn reword(&mut self, change: fn(&mut String)) {
        for stored in self.logs.values_mut().flat_map(|log| &mut log.lines) {
            self.bytes -= stored.line.bytes();
            change(&mut stored.line.text);
            self.bytes += stored.line.bytes();
        }
    }

    /// Enforces the overall limit. Stopped migrations lose their lines last, because somebody is going to read those.
    pub(crate) fn trim(&mut self, is_stopped: impl Fn(MigrationId) -> bool) {
        if self.bytes <= TOTAL_BYTES {
            return;
        }
        let mut order: Vec<_> = self.logs.iter().map(|(id, log)| (is_stopped(*id), log.last_index, *id)).collect();
        order.sort_unstable();
        for lines in [LAST_LINES, 0] {
            for (_, _, migration) in &order {
                if self.bytes <= BYTES_AFTER_TRIM {
                    return;
                }
                self.keep_newest(*migration, lines);
            }
        }
    }

    fn keep_newest(&mut self, migration: MigrationId, lines: usize) {
        let Some(log) = self.logs.get_mut(&migration).filter(|log| log.lines.len() > lines) else { return };
        let excess = log.lines.len() - lines;
        self.bytes -= log.lines.drain(..excess).map(|stored| stored.line.bytes()).sum::<u64>();
        log.lines.shrink_to_fit();
        if log.lines.is_empty() {
            self.logs.remove(&migration);
        }
        self.dropped.insert(migration);
    }
}

#[cfg(test)]
mod tests;
