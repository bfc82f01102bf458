//! How an engine and its workers are tuned.

use serde::{Deserialize, Serialize};

use crate::batch::BATCH_ROWS;

/// What can be set about an engine.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct EngineSettings {
    /// Rows of the record batches that work goes on in.
    pub batch_rows: usize,
}

impl Default for EngineSettings {
    fn default() -> Self {
        Self { batch_rows: BATCH_ROWS }
    }
}
