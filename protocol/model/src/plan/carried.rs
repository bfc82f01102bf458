//! Which row groups of a Parquet source may be carried: their unchanged column chunks go into a data file as they are stored.
//! The engine decides by these limits, and the planner predicts by them.

use serde::{Deserialize, Serialize};

use super::write_properties::WriteProperties;
use super::{Plan, PlanTarget, Rule};
use crate::sums::{RowSum, Sum128};

/// A row group with fewer rows is tiny, unless it has [`LEAST_GROUP_BYTES`].
const LEAST_GROUP_ROWS: u64 = 50_000;
/// A row group with fewer compressed bytes is tiny, unless it has [`LEAST_GROUP_ROWS`].
const LEAST_GROUP_BYTES: u64 = 4 << 20;

/// The sizes of the row groups that are carried into one table.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CarryLimits {
    most_bytes: u64,
}

/// The largest row group that a batch with `memory_bytes` can hold beside the rest of its work.
#[must_use]
pub fn largest_held_group(plan: &Plan, memory_bytes: u64) -> u64 {
    if plan.rules.iter().any(|planned| planned.rule == Rule::DropExactDuplicates) {
        // The search for duplicates takes half of the memory.
        memory_bytes / 8
    } else if plan.rules.is_empty() && plan.rejects.is_none() {
        memory_bytes / 2
    } else {
        // A group that loses a row is also encoded.
        memory_bytes / 4
    }
}

/// Whether the table's files can take whole row groups of a source. Those have neither its sort order, nor a stated size, nor
/// the number of rows that a Bloom filter is made for.
#[must_use]
pub fn takes_source_groups(target: &PlanTarget) -> bool {
    let stated = WriteProperties(&target.properties);
    target.sort.is_empty() && stated.row_group_bytes().is_none() && stated.bloom_filters().next().is_none()
}

impl CarryLimits {
    /// The limits for a batch that can hold `held_bytes`. A file ends between row groups, so a group must be well below its size.
    #[must_use]
    pub fn new(target: &PlanTarget, held_bytes: u64) -> Self {
        Self { most_bytes: held_bytes.min(target.file_bytes / 2) }
    }

    /// Whether a row group of so many rows and compressed bytes is carried into a file of about `file_rows` rows. A tiny group is
    /// carried only if encoding would not make it part of a larger one.
    #[must_use]
    pub fn admit(self, rows: u64, bytes: u64, file_rows: u64) -> bool {
        let is_tiny = rows < LEAST_GROUP_ROWS && bytes < LEAST_GROUP_BYTES;
        rows > 0 && bytes <= self.most_bytes && (!is_tiny || file_rows <= rows)
    }
}

/// The findings of the read-back in a data file with carried chunks. A packing batch that copies the file adds this up, and does not
/// decode it again.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ProvenRows {
    /// The rows over all columns.
    pub rows: RowSum,
    /// The rows over the columns whose conversion loses nothing.
    pub lossless: RowSum,
    /// The nulls of each column.
    pub nulls: Vec<u64>,
    /// The file's [own sum](crate::round::FileShare::sum).
    pub own: Sum128,
    /// The sum of a hash of each row group's bytes and metadata, which does not depend on the group's position in a file.
    pub groups: Sum128,
}
