//! The columns that an inspection starts from when nothing describes a table.

use serde::{Deserialize, Serialize};

use super::SourceColumn;

/// Columns that are known before the files are read. An inspection keeps each type that holds the files' values, so that
/// its result does not depend on which partitions it reads.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct KnownColumns {
    /// The columns, under their names in the source.
    pub columns: Vec<SourceColumn>,
    /// The dropped columns that were not read. They stay so, even if the inspected files alone would give them a type.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unread: Vec<String>,
    /// Whether its CSV files were read with an escape character.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_escapes: bool,
    /// Whether some of its CSV files were read without quoting.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_bare_quotes: bool,
    /// The encoding that an earlier release detected in some of its files. Files that are not UTF-8 are still read in it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub detected_encoding: Option<String>,
    /// The columns and fields that were published as JSON text. They stay so, even if the inspected files have only strings.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub json_text: Vec<String>,
    /// Why the table is inspected.
    pub purpose: InspectionPurpose,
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
