//! Verifications and partial rollbacks in the API.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::missing_rows::MissingRows;
use crate::evidence::{RowSum, RuleCheck};
use crate::ids::MigrationId;
use crate::ledger::Migration;
use crate::ledger::tasks::{Comparison, Depth, Verified};
use crate::shown;
use crate::witness::Testimony;

/// Asks to compare published tables with their sources.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct VerifyRequest {
    /// Migrations whose tables are published.
    pub migrations: Vec<MigrationId>,
    /// By metadata alone.
    pub quick: bool,
    /// Copy the partitions again that differ, then verify again.
    pub repair: bool,
}

/// The result of a table's last verification.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct VerificationStatus {
    /// When it began, milliseconds since 1970.
    pub at_millis: u64,
    /// Its result.
    pub result: Comparison,
    /// The result in a sentence.
    pub summary: String,
}

impl From<&Verified> for VerificationStatus {
    fn from(verified: &Verified) -> Self {
        Self { at_millis: verified.at_millis, result: verified.result, summary: verified.summary.clone() }
    }
}

impl VerificationStatus {
    /// The last verification of a table. While rows are missing, a result of `equal` is no longer true and becomes `behind`.
    #[must_use]
    pub fn of(migration: &Migration) -> Option<Self> {
        let verified = migration.verified()?;
        let mut status = Self::from(verified);
        if let Some(missing) = MissingRows::of(migration).filter(|_| verified.result == Comparison::Equal) {
            status.result = Comparison::Behind;
            status.summary = format!("matched its source at the cut-over, but {}", missing.summary);
        }
        Some(status)
    }
}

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
    /// Id of the snapshot that was compared.
    pub snapshot: Option<String>,
    /// Partitions whose source has changed since they were copied.
    pub behind: u32,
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
    #[serde(default, skip_serializing_if = "crate::omission::Omissions::is_empty")]
    pub omissions: crate::omission::Omissions,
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

/// Asks to roll some partitions of a table back. It names partitions or a round.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct RollbackRequest {
    /// Source partitions, such as `dt=2026-01-02`. Each goes back to its state before its last change.
    pub partitions: Vec<String>,
    /// Take the partitions out of the table instead.
    pub remove: bool,
    /// The round whose changes are undone.
    pub round: Option<u64>,
    /// Only tell what it would do.
    pub dry_run: bool,
    /// `rounds` of the preview that was confirmed. It is refused if a later round has changed one of the partitions.
    pub seen: Option<u64>,
    /// Why, for the history.
    pub reason: String,
}

/// The effect of a partial rollback.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RollbackPreview {
    /// How many rounds the table has.
    pub rounds: u64,
    /// The partitions. Rounds leave them alone afterwards, until the migration is resumed.
    pub partitions: Vec<RestoredPartition>,
}

/// The effect of a rollback on one partition.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RestoredPartition {
    /// Its name.
    pub partition: String,
    /// The round whose change is undone.
    pub before_round: Option<u64>,
    /// Whether it leaves the table.
    pub is_removed: bool,
    /// Its rows now. Absent where data files mix partitions.
    pub rows_now: Option<u64>,
    /// Its rows afterwards.
    pub rows_after: Option<u64>,
}

impl RestoredPartition {
    /// What happens to it, in words.
    #[must_use]
    pub fn summary(&self) -> String {
        let rows = |rows: Option<u64>| rows.map_or_else(|| "?".to_owned(), shown::number);
        match self.before_round.filter(|_| !self.is_removed) {
            Some(round) => format!(
                "back to its state before round {round}: {} rows in place of {}",
                rows(self.rows_after),
                rows(self.rows_now)
            ),
            None => format!("out of the table, with {} rows", rows(self.rows_now)),
        }
    }
}
