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
    /// Time in batches, in microseconds.
    pub batch_micros: u64,
    /// The part of it spent on fetching and decoding sources.
    pub read_micros: u64,
    /// The part spent on encoding and storing data files.
    pub write_micros: u64,
    /// The part spent on reading them back, while they are synced.
    pub verify_micros: u64,
}

impl EngineMetrics {
    /// What was done since `before`, which is an earlier state of the same engine.
    pub fn since(self, before: Self) -> Self {
        Self {
            rows_read: self.rows_read - before.rows_read,
            bytes_read: self.bytes_read - before.bytes_read,
            rows_written: self.rows_written - before.rows_written,
            bytes_written: self.bytes_written - before.bytes_written,
            rows_read_back: self.rows_read_back - before.rows_read_back,
            fsyncs: self.fsyncs - before.fsyncs,
            batch_micros: self.batch_micros - before.batch_micros,
            read_micros: self.read_micros - before.read_micros,
            write_micros: self.write_micros - before.write_micros,
            verify_micros: self.verify_micros - before.verify_micros,
        }
    }

    /// Reports where one batch's time went, as spans below the current one.
    pub fn trace(self) {
        let rest = self.batch_micros.saturating_sub(self.read_micros + self.write_micros + self.verify_micros);
        tracing::info_span!("read", micros = self.read_micros, rows = self.rows_read, bytes = self.bytes_read);
        tracing::info_span!("transform", micros = rest);
        tracing::info_span!("write", micros = self.write_micros, rows = self.rows_written, bytes = self.bytes_written);
        tracing::info_span!("verify", micros = self.verify_micros, rows = self.rows_read_back);
    }
}
