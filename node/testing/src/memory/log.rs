//! Log lines that a test wrote.

use std::sync::{Arc, Mutex, PoisonError};

use skein_model::ids::MigrationId;
use skein_node_cluster::host::{LogLines, WarningQueue};
use skein_rpc::calls::LogLine;

/// Log lines in memory. Clones are the same log.
#[derive(Debug, Clone, Default)]
pub struct MemoryLog {
    lines: Arc<Mutex<Vec<(MigrationId, LogLine)>>>,
    warnings: Option<Arc<WarningQueue>>,
}

impl MemoryLog {
    /// An empty log whose warnings and errors the node stores in the ledger. The default log is not stored.
    #[must_use]
    pub fn stored() -> Self {
        Self { lines: Arc::default(), warnings: Some(Arc::default()) }
    }

    /// Writes a line.
    pub fn write(&self, migration: MigrationId, line: LogLine) {
        if let Some(queue) = &self.warnings {
            queue.push(migration, &line);
        }
        self.lines.lock().unwrap_or_else(PoisonError::into_inner).push((migration, line));
    }
}

impl LogLines for MemoryLog {
    fn of(&self, migration: MigrationId, most: usize) -> Vec<LogLine> {
        let lines = self.lines.lock().unwrap_or_else(PoisonError::into_inner);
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

    fn warnings(&self) -> Option<&WarningQueue> {
        self.warnings.as_deref()
    }
}
