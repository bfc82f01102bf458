//! The warnings and errors that a node has logged and not yet stored in the ledger.

use std::collections::{BTreeSet, VecDeque};

use parking_lot::Mutex;
use skein_ledger::logs::{LINES_PER_MIGRATION, LogLevel, LogLine, LoggedWarnings};
use skein_model::ids::MigrationId;
use tokio::sync::Notify;

/// Capacity of the queue. The oldest lines make room.
const QUEUE_BYTES: u64 = 1 << 20;
/// An entry takes no further line once it has this size.
const ENTRY_BYTES: u64 = 8 << 10;
/// Migrations with dropped lines that one entry names.
const DROPPED_PER_ENTRY: usize = 256;

/// A bounded queue with one reader. Logging never waits for the ledger.
#[derive(Debug, Default)]
pub struct WarningQueue {
    backlog: Mutex<WarningBacklog>,
    pushed: Notify,
}

#[derive(Debug, Default)]
struct WarningBacklog {
    lines: VecDeque<(MigrationId, LogLine)>,
    bytes: u64,
    dropped: BTreeSet<MigrationId>,
    /// The reader has taken lines, and the ledger has not confirmed them.
    is_storing: bool,
}

impl WarningBacklog {
    fn drop_line(&mut self, position: usize) {
        if let Some((migration, line)) = self.lines.remove(position) {
            self.bytes -= line.bytes();
            self.dropped.insert(migration);
        }
    }
}

impl WarningQueue {
    /// Queues a line if it is a warning or an error.
    pub fn push(&self, migration: MigrationId, line: &LogLine) {
        if line.level == LogLevel::Info {
            return;
        }
        let mut backlog = self.backlog.lock();
        backlog.bytes += line.bytes();
        backlog.lines.push_back((migration, line.clone()));
        let newest_first = backlog.lines.iter().enumerate().rev();
        let excess = newest_first.filter(|(_, (about, _))| *about == migration).nth(LINES_PER_MIGRATION);
        if let Some((position, _)) = excess {
            backlog.drop_line(position);
        }
        while backlog.bytes > QUEUE_BYTES {
            backlog.drop_line(0);
        }
        drop(backlog);
        self.pushed.notify_one();
    }

    /// Whether the ledger has confirmed everything that was queued.
    pub fn is_stored(&self) -> bool {
        let backlog = self.backlog.lock();
        backlog.lines.is_empty() && backlog.dropped.is_empty() && !backlog.is_storing
    }

    /// Waits until there is something to store.
    pub async fn filled(&self) {
        while self.is_stored() {
            self.pushed.notified().await;
        }
    }

    /// Takes the content of one entry, beginning with the urgent migrations. Call [`Self::confirm`] once it is stored.
    pub fn take(&self, is_urgent: impl Fn(MigrationId) -> bool) -> LoggedWarnings {
        let mut backlog = self.backlog.lock();
        let mut lines = Vec::new();
        let mut bytes = 0;
        for takes_any in [false, true] {
            backlog.lines.retain(|(migration, line)| {
                let is_taken = bytes < ENTRY_BYTES && (takes_any || is_urgent(*migration));
                if is_taken {
                    bytes += line.bytes();
                    lines.push((*migration, line.clone()));
                }
                !is_taken
            });
        }
        backlog.bytes -= bytes;
        backlog.is_storing = true;
        let dropped = std::iter::from_fn(|| backlog.dropped.pop_first()).take(DROPPED_PER_ENTRY).collect();
        LoggedWarnings { lines, dropped }
    }

    /// Notes that the ledger has the lines that were taken last.
    pub fn confirm(&self) {
        self.backlog.lock().is_storing = false;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn id(number: u64) -> MigrationId {
        format!("00000000-0000-0000-0000-{number:012}").parse().unwrap()
    }

    fn warning(at_millis: u64, chars: usize) -> LogLine {
        LogLine { at_millis, level: LogLevel::Warn, text: "x".repeat(chars) }
    }

    #[test]
    fn in_a_flood_urgent_lines_go_first_and_every_other_line_is_stored_or_reported_as_dropped() {
        let queue = WarningQueue::default();
        (0..2000).for_each(|table| queue.push(id(table), &warning(table, 1000)));
        let mut all = LoggedWarnings::default();
        while !queue.is_stored() {
            let taken = queue.take(|migration| migration == id(1999));
            assert!(taken.lines.len() <= 8 && taken.dropped.len() <= DROPPED_PER_ENTRY);
            assert!(!queue.is_stored());
            queue.confirm();
            all.lines.extend(taken.lines);
            all.dropped.extend(taken.dropped);
        }
        assert_eq!(all.lines[0].0, id(1999));
        assert_eq!(all.lines.len() as u64, QUEUE_BYTES / warning(0, 1000).bytes());
        assert_eq!(all.dropped, (0..2000 - all.lines.len() as u64).map(id).collect::<Vec<_>>());
    }

    #[test]
    fn a_noisy_migration_displaces_only_its_own_lines() {
        let queue = WarningQueue::default();
        queue.push(id(1), &warning(0, 10));
        queue.push(id(1), &LogLine { level: LogLevel::Info, ..warning(1, 10) });
        (0..20_000).for_each(|at| queue.push(id(2), &warning(at, 10)));
        let taken = queue.take(|_| false);
        let times: Vec<u64> = taken.lines.iter().map(|(_, line)| line.at_millis).collect();
        assert_eq!(times, std::iter::once(0).chain(19_950..20_000).collect::<Vec<u64>>());
        assert_eq!(taken.dropped, [id(2)]);
    }
}
