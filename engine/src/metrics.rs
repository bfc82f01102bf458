//! What an engine and its workers count.

use serde::{Deserialize, Serialize};

/// What an engine has done since it was made.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct EngineMetrics {
    /// Rows of sources that were read.
    pub rows_read: u64,
    /// Bytes of sources' files that were read.
    pub bytes_read: u64,
    /// Rows of staged data files that were written.
    pub rows_written: u64,
    /// Bytes of staged files that were written, scratch included.
    pub bytes_written: u64,
    /// Rows of staged data files that were read back.
    pub rows_read_back: u64,
    /// How often a file or folder was forced to the disk.
    pub fsyncs: u64,
}

impl EngineMetrics {
    /// What was done since `before`, which is an earlier state of the same engine.
    pub(crate) fn since(self, before: Self) -> Self {
        Self {
            rows_read: self.rows_read - before.rows_read,
            bytes_read: self.bytes_read - before.bytes_read,
            rows_written: self.rows_written - before.rows_written,
            bytes_written: self.bytes_written - before.bytes_written,
            rows_read_back: self.rows_read_back - before.rows_read_back,
            fsyncs: self.fsyncs - before.fsyncs,
        }
    }
}
