//! Evidence: the counts and checksums that prove a migration, and the judgement over them.
//!
//! In: sums that the engine computed. Out: [`Difference`]s. Holds: the additive sums (count and sums
//! modulo 2^128, never XOR). Not here: how a row is hashed (`docs/reference/checksums.md`, the engine).

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::hash::Hash256;
use crate::ids::{BatchId, TableName};
use crate::loss::AcceptedLosses;
use crate::omission::{Omission, Omissions};
use crate::problem::Tolerance;
use testimonies::facts::Facts;
use testimonies::testimony::Testimony;

mod changed_keys;
mod reading;
pub(crate) mod testimonies;

pub use changed_keys::ChangedKey;
pub use reading::ColumnReading;

use crate::sums::{RowCounts, RowSum, SignedSum, SourceEvidence};

/// Count and sum of a set of rows by `spark64`, which outsiders can compute in Spark.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SparkSum {
    /// Rows.
    pub rows: u64,
    /// Sum of `xxhash64(...)` over the rows, as signed numbers, wrapping at 2^127.
    pub sum: SignedSum,
}

impl SparkSum {
    /// Adds one row.
    pub fn add(&mut self, hash: i64) {
        self.rows += 1;
        self.sum.0 = self.sum.0.wrapping_add(i128::from(hash));
    }

    /// Adds another set of rows.
    pub fn merge(&mut self, other: &Self) {
        self.rows += other.rows;
        self.sum.0 = self.sum.0.wrapping_add(other.sum.0);
    }
}

/// Rows that one rule removed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Removed {
    /// The rule, as the plan names it (`filter`, `clean[0]`).
    pub rule: String,
    /// The removed rows, over the source's columns.
    pub rows: RowSum,
}

/// Evidence of one target column of a batch or table.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ColumnEvidence {
    /// The target column.
    pub column: String,
    /// Nulls in the transformed rows.
    pub nulls_expected: u64,
    /// Nulls in the rows that were read back.
    pub nulls_found: u64,
    /// The form of the least value of the transformed rows, where the type has an order and the policy asks for it.
    pub min_expected: Option<String>,
    /// The same of the rows read back. It differs from the expected form exactly if the values differ.
    pub min_found: Option<String>,
    /// The form of the greatest value of the transformed rows.
    pub max_expected: Option<String>,
    /// The same of the rows read back.
    pub max_found: Option<String>,
    /// How the values of its source column were read, of all rows that the files have.
    #[serde(default, skip_serializing_if = "ColumnReading::is_empty")]
    pub reading: ColumnReading,
}

impl ColumnEvidence {
    /// The same with forms in place of its bounds and its example, which earlier releases stored as they were.
    #[must_use]
    pub fn with_forms(&self) -> Self {
        let mut column = Self { reading: self.reading.with_forms(), ..self.clone() };
        crate::shown::keep_forms(&mut column.min_expected, &mut column.min_found);
        crate::shown::keep_forms(&mut column.max_expected, &mut column.max_found);
        column
    }
}

/// A rule's own check: that it did what it says, whatever the sums say.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RuleCheck {
    /// The rule or check, as the plan names it.
    pub rule: String,
    /// The condition that was checked, in words.
    pub checked: String,
    /// Whether it holds.
    pub holds: bool,
    /// The finding, if the condition does not hold.
    pub found: String,
}

/// Everything that proves one batch. Sums are absent where the policy did not ask for them.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct BatchEvidence {
    /// Rows that the source files' footers promise, where the format has footers.
    pub footer_rows: Option<u64>,
    /// All rows as read, over the source's columns.
    pub source: RowSum,
    /// Rows that each rule removed, summed over the source's columns.
    pub removed: Vec<Removed>,
    /// The rows that were kept, over the source's columns.
    pub kept: RowSum,
    /// The kept rows over the columns whose conversion loses nothing, before the conversion.
    pub lossless_source: RowSum,
    /// The read-back rows over the same columns.
    pub lossless_target: RowSum,
    /// The transformed rows, over the target's columns.
    pub expected: RowSum,
    /// The rows that were read back from the staged files, over the target's columns.
    pub found: RowSum,
    /// Column by column.
    pub columns: Vec<ColumnEvidence>,
    /// The source's rows as read, by `spark64`.
    pub spark: Option<SparkSum>,
    /// The rules' own checks.
    pub rules: Vec<RuleCheck>,
    /// The first column in which expected and found differ, where they do (found by a second reading).
    pub first_difference: Option<Difference>,
    /// Whether row sums were computed at all (false: counts only).
    pub summed: bool,
    /// The parts of text files that are not read.
    #[serde(default, skip_serializing_if = "Omissions::is_empty")]
    pub skipped: Omissions,
    /// The changed values that rules have compared, if these decide across batches.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(skip)]
    pub changed_keys: Vec<ChangedKey>,
    /// The figures that the witness must confirm, if the plan has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub witness: Option<Facts>,
    /// Each table's share, in a merge.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub sources: Vec<SourceEvidence>,
}

/// A table of rejects that is staged and was read back.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RejectsEvidence {
    /// Its name.
    pub table: TableName,
    /// Its metadata file. In a round, the manifest list of its new snapshot, or empty if it gets none.
    pub metadata_location: String,
    /// Its rows by the manifests. In a round, those of the files that were read.
    pub rows: u64,
}

/// A difference between what must be and what is.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Difference {
    /// The batch, unless it concerns the whole table.
    pub batch: Option<BatchId>,
    /// The column, where it is known.
    pub column: Option<String>,
    /// The subject of the comparison.
    pub compared: String,
    /// The expected value.
    pub expected: String,
    /// The value that was found.
    pub found: String,
    /// The kind of comparison. It is not stored: a verdict is computed from the evidence whenever it is needed.
    #[serde(skip)]
    pub kind: DifferenceKind,
}

/// The kind of comparison that found a [`Difference`], which decides the code and the advice of its problem.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum DifferenceKind {
    /// Counts, checksums or statistics that must be equal. The engine reports only this kind.
    #[default]
    Unequal,
    /// A check of the policy, or a rule's own check.
    Check,
    /// The legacy engine computes something else.
    Witness,
    /// The filter keeps no row.
    NothingKept,
    /// No value of a column fits its type.
    OnlyNulls {
        /// The separator that the lines seem to have, in words, if it is not the described one.
        separator: Option<String>,
    },
    /// A limit of the policy is exceeded.
    Exceeded {
        /// The limit.
        tolerance: Tolerance,
        /// The share that was found, as a decimal number.
        percent: String,
        /// The rows or strings that make up this share.
        count: u64,
    },
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.batch {
            Some(batch) => write!(f, "batch {batch}")?,
            None => write!(f, "the table")?,
        }
        if let Some(column) = &self.column {
            write!(f, ", column {column}")?;
        }
        write!(f, ": {}: expected {}, found {}", self.compared, self.expected, self.found)
    }
}

/// Evidence of a whole staged table, read back through its metadata file.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct TableEvidence {
    /// The metadata file that was read.
    pub metadata_location: String,
    /// Its content hash.
    pub metadata_hash: Hash256,
    /// Data files that the manifests list.
    pub files: u64,
    /// Rows by the manifests' record counts.
    pub manifest_rows: u64,
    /// Rows in the snapshot's summary.
    pub summary_rows: u64,
    /// Data files whose length and content were compared with what the ledger recorded.
    pub files_compared: u64,
    /// Differences between the manifests' files and the ledger's, each as a sentence.
    pub file_differences: Vec<String>,
    /// Sum over all batches: the source's rows as read.
    pub source: RowSum,
    /// Sum over all batches: removed rows by rule.
    pub removed: Vec<Removed>,
    /// Sum over all batches: kept rows.
    pub kept: RowSum,
    /// Sum over all batches: expected target rows.
    pub expected: RowSum,
    /// Sum over all batches: rows read back.
    pub found: RowSum,
    /// Column by column, over the whole table.
    pub columns: Vec<ColumnEvidence>,
    /// The source's rows as read, by `spark64`.
    #[serialize_always]
    pub spark: Option<SparkSum>,
    /// A read through a filter on a partition, where the table has partitions.
    #[serialize_always]
    pub partition_read: Option<RuleCheck>,
    /// The rules' own checks and the policy's SQL checks over the whole table.
    pub checks: Vec<RuleCheck>,
    /// The parts of text files that are not read.
    #[serde(default, skip_serializing_if = "Omissions::is_empty")]
    pub skipped: Omissions,
    /// The witness's own figures, if the policy asks for one.
    pub witness: Option<Testimony>,
    /// Each table's share, in a merge.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub sources: Vec<SourceEvidence>,
    /// The table of rejects, if the plan has one.
    pub rejects: Option<RejectsEvidence>,
    /// Present if an existing table is changed. The other fields are then about the rows that it gets.
    pub change: Option<crate::plan::change::ChangeEvidence>,
    /// Present if its partitions were scored against the table's history.
    pub anomalies: Option<crate::anomaly::Scoring>,
    /// In a round: the counts of the whole table afterwards, to which the tolerances apply.
    pub totals: Option<RowCounts>,
    /// Spark's part in the work. If it has read the source, `source` is of its export.
    pub spark_role: Option<crate::plan::SparkRole>,
    /// The consent to each kind of data that this run has lost in reading.
    #[serde(default, skip_serializing_if = "AcceptedLosses::is_empty")]
    pub accepted_losses: AcceptedLosses,
}

impl TableEvidence {
    /// The values of its columns that reading has changed.
    pub fn changed_values(&self) -> impl Iterator<Item = Omission> {
        self.columns.iter().flat_map(|column| column.reading.omissions(&column.column))
    }

    /// The rows in the new data files: those kept, and those that an upsert has carried over.
    #[must_use]
    pub fn written_rows(&self) -> u64 {
        self.kept.rows + self.change.as_ref().map_or(0, |change| change.carried_rows)
    }
}

impl RowCounts {
    /// The counts in the evidence of a batch or a table.
    #[must_use]
    pub fn of(read: u64, removed: &[Removed], columns: &[ColumnEvidence]) -> Self {
        let mut counts = Self { read, ..Self::default() };
        for one in removed {
            counts.add_removed(&one.rule, one.rows.rows);
        }
        for ColumnEvidence { column, reading, .. } in columns {
            counts.add_strings(column, reading.replaced, reading.values());
        }
        counts
    }
}
