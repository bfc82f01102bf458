//! Log lines that a test wrote.

use std::sync::{Arc, Mutex, PoisonError};

use skein_model::ids::MigrationId;
use skein_node_cluster::host::LogLines;
use skein_protocol::rpc::calls::LogLine;

/// Log lines in memory. Clones are the same log.
#[derive(Debug, Clone, Default)]
pub struct MemoryLog(Arc<Mutex<Vec<(MigrationId, LogLine)>>>);

impl MemoryLog {
    /// Writes a line.
    pub fn write(&self, migration: MigrationId, line: LogLine) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).push((migration, line));
    }
}

impl LogLines for MemoryLog {
    fn of(&self, migration: MigrationId, most: usize) -> Vec<LogLine> {
        let lines = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let mut newest: Vec<LogLine> = lines
            .iter()
            .rev()
            .filter(|(about, _)| *about == migration)
            .take(most)
            .map(|(_, line)| line.clone())
            .collect();
        newest.reverse();
        newest
    }
}
