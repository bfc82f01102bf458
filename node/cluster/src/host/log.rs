//! The log as the node reads it: its own newest lines, migration by migration.

use std::fmt::Debug;

use skein_ledger::logs::LogLine;
use skein_model::ids::MigrationId;

use super::WarningQueue;

/// What this node wrote into its log. A node writes with `tracing`; whoever owns the process keeps the lines.
pub trait LogLines: Debug + Send + Sync {
    /// The newest lines about a migration, so many at most, the oldest first.
    fn of(&self, migration: MigrationId, most: usize) -> Vec<LogLine>;

    /// The lines that the node has yet to store in the ledger. `None` if this log is not stored.
    fn warnings(&self) -> Option<&WarningQueue>;
}

/// Nobody keeps lines.
#[derive(Debug, Clone, Copy, Default)]
pub struct NoLog;

impl LogLines for NoLog {
    fn of(&self, _: MigrationId, _: usize) -> Vec<LogLine> {
        Vec::new()
    }

    fn warnings(&self) -> Option<&WarningQueue> {
        None
    }
}
