//! The bytes of a Parquet source that new data files can take without encoding them again, as far as its footers tell.

use serde::{Deserialize, Serialize};

use crate::types::DataType;

/// Sums over all inspected files. The sizes of row groups are not judged yet, because their limits depend on the policy.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct CarriableChunks {
    /// The compressed bytes of all column chunks, carriable or not.
    pub all_bytes: u64,
    /// The columns that have carriable chunks. A merge has an entry for each table that has the column.
    pub columns: Vec<CarriableColumn>,
}

/// The carriable chunks of one column.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct CarriableColumn {
    /// The column's name in the source.
    pub name: String,
    /// The type that a column of the target must have to take them.
    pub target_type: DataType,
    /// Their compressed bytes.
    pub bytes: u64,
}

impl CarriableChunks {
    /// Whether nothing is known of the chunks.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.all_bytes == 0
    }
}
