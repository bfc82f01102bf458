//! Which partitions of a source can hold the same row. The planner, the batches, rounds and rollbacks all ask here.

use crate::source::SourceColumn;

/// The partition values that every copy of a row has. Files with different keys cannot hold equal rows.
///
/// Partition columns are part of the row, so they are the key. [Labels](super::Partition) are not: the files of one table may
/// have been written under several partition specs, so all of them have the empty key.
#[must_use]
pub fn overlap_key<'a>(columns: &[SourceColumn], partition: &'a [Option<String>]) -> &'a [Option<String>] {
    // Partition columns come last.
    if columns.iter().rev().any(|column| column.partition) { partition } else { &[] }
}

/// The partition field and the value of a label such as `dt=2026-01-02`.
#[must_use]
pub fn split_label(label: &str) -> (&str, &str) {
    label.split_once('=').unwrap_or((label, ""))
}
