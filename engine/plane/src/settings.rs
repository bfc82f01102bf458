//! How an engine and its workers are tuned.

use std::collections::BTreeMap;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};
use skein_engine_batches::batch::BATCH_ROWS;
use skein_engine_rows::transform::MaskingKeys;
use skein_model::ids::ConnectionName;

/// What can be set about an engine.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct EngineSettings {
    /// Rows of the record batches that work goes on in.
    pub batch_rows: usize,
    /// The node's `slots`. The last batches of a stage use the idle ones for threads.
    pub slots: usize,
    /// The node's `smallTables`: so many batches run beside the slots.
    pub small_tables: usize,
    /// The node's `batchMemory`, for inspections. A batch gets its own limit with its request.
    pub batch_memory_bytes: u64,
    /// A folder in which an engine and its workers count their calls to name nodes; without one each counts alone.
    pub shared_folder: Option<PathBuf>,
    /// The keys of keyed hashes, by name.
    pub masking_keys: MaskingKeys,
    /// The bytes a second that one batch may read from a source.
    pub batch_read_rates: BTreeMap<ConnectionName, u64>,
}

impl Default for EngineSettings {
    fn default() -> Self {
        Self {
            batch_rows: BATCH_ROWS,
            slots: 1,
            small_tables: 0,
            batch_memory_bytes: 256 << 20,
            shared_folder: None,
            masking_keys: MaskingKeys::new(),
            batch_read_rates: BTreeMap::new(),
        }
    }
}
