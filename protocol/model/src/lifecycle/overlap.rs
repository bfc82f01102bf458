//! Which partitions of a source can hold the same row. The planner, the batches, rounds and rollbacks all ask here.

use crate::inspection::{SourceColumn, SourceFormat};
use crate::plan::PlanSource;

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

impl PlanSource {
    /// Whether a row of one partition can also be in the other, or move there without changing. For example, `dt=2` and
    /// `dt=2/region=eu` can share rows, and `dt=1` and `dt=2/region=eu` cannot.
    #[must_use]
    pub fn can_share_rows(&self, one: &[Option<String>], other: &[Option<String>]) -> bool {
        if overlap_key(&self.columns, one) != overlap_key(&self.columns, other) {
            return false;
        }
        let separates = |label: &String| {
            let (field, value) = split_label(label);
            let mut others = other.iter().flatten().map(|label| split_label(label));
            !self.is_reused_field(field) && others.any(|(name, theirs)| name == field && theirs != value)
        };
        one == other || !one.iter().flatten().any(separates)
    }

    /// Whether this name of a partition field has another meaning in some partition specs.
    #[must_use]
    pub fn is_reused_field(&self, name: &str) -> bool {
        matches!(&self.format, SourceFormat::Iceberg(format) if format.reused_fields.contains(name))
    }
}
