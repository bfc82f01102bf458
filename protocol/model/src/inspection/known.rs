//! The columns that an inspection starts from when nothing describes a table.

use serde::{Deserialize, Serialize};

use super::{DescribedBy, ReadOptions, SourceColumn, SourceFormat};
use crate::plan::PlanSource;

/// Columns that are known before the files are read. An inspection keeps each type that holds the files' values, so that
/// its result does not depend on which partitions it reads.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct KnownColumns {
    /// The columns, under their names in the source.
    pub columns: Vec<SourceColumn>,
    /// Why the table is inspected.
    pub purpose: InspectionPurpose,
}

impl KnownColumns {
    /// The columns of a published table, if they may have been inferred and the policy still reads the files in the same way.
    #[must_use]
    pub fn published(table: &PlanSource, reading: &ReadOptions, purpose: InspectionPurpose) -> Option<Self> {
        let may_be_inferred =
            table.described_by == DescribedBy::Footers || matches!(table.format, SourceFormat::Plain(_));
        let before = &table.reading;
        let is_read_alike = before.names == reading.names
            && before.encoding == reading.encoding
            && before.file_types == reading.file_types;
        (may_be_inferred && is_read_alike).then(|| Self { columns: table.columns.clone(), purpose })
    }
}

/// Why a table with known columns is inspected.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum InspectionPurpose {
    /// To copy new files into the published table, whose source had the known columns.
    Round,
    /// To read files again that were copied with the known columns.
    Verification,
    /// To compare the files with an existing table that has the known columns.
    Comparison,
}
