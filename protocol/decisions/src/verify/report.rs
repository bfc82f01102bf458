//! The document in which a verification reports its findings.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_ledger::tasks::{Comparison, Depth};
use skein_model::evidence::RuleCheck;
use skein_model::sums::RowSum;
use skein_model::witness::Testimony;

/// A verification with its findings.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct VerificationReport {
    /// When it began, milliseconds since 1970.
    pub at_millis: u64,
    /// How thorough it was.
    pub depth: Depth,
    /// Its result: that of its worst finding.
    pub result: Comparison,
    /// The result in a sentence.
    pub summary: String,
    /// The window of partitions that was compared. Absent if the whole source was.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub window: Option<String>,
    /// Id of the snapshot that was compared.
    pub snapshot: Option<String>,
    /// Partitions whose source has changed since they were copied.
    pub behind: u32,
    /// Whether the table also has rows of other writers, which were not compared.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_other_rows: bool,
    /// Present if source files were not read again because some are archived. Their copies were compared with the recorded checksums.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub archived: Option<skein_model::round::ArchivedFiles>,
    /// The table's columns, in the order of a sample's values.
    pub columns: Vec<String>,
    /// The first hundred findings, the worst first.
    pub findings: Vec<Finding>,
    /// How many further ones there are.
    pub more: u64,
    /// The policy's checks.
    pub checks: Vec<RuleCheck>,
    /// The witness's figures.
    pub witness: Option<Testimony>,
    /// In a comparison, the rows and checksum of each side, with a label.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub sums: Vec<(String, RowSum)>,
    /// In a comparison, the source's values that reading has changed. The migration's report has the whole list.
    #[serde(default, skip_serializing_if = "skein_model::omission::Omissions::is_empty")]
    pub omissions: skein_model::omission::Omissions,
}

/// One way in which a table does not equal its source.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Finding {
    /// Its consequence for the table.
    pub result: Comparison,
    /// The partition, unless it is about the whole table.
    pub partition: Option<String>,
    /// The finding, in a sentence.
    pub what: String,
    /// Its likely cause, if it looks like a known one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cause: Option<String>,
    /// The columns whose values differ, where both sides have the same number of rows.
    pub columns: Vec<String>,
    /// Rows that only one side has. Only callers who may operate the table get them.
    pub samples: Vec<SampleRow>,
}

/// A row that only one side has.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SampleRow {
    /// Whether it is of the source, after the rules.
    pub is_source: bool,
    /// Its values as strings of at most 200 characters.
    pub values: Vec<Option<String>>,
}
