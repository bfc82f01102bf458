//! Verifications and partial rollbacks in the API.

use std::collections::BTreeSet;

use percent_encoding::percent_decode_str;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_decisions::index::TableIndex;
use skein_decisions::rollback::RestoredPartition;
use skein_ledger::Migration;
use skein_ledger::tasks::{Comparison, Verified};
use skein_model::ids::MigrationId;

use super::missing_rows::MissingRows;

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

impl RollbackRequest {
    /// Its partitions under their names in `index`. The name of a folder, such as `region=us%2Feast`, stands for `region=us/east`.
    #[must_use]
    pub fn partitions_in(&self, index: &TableIndex) -> Vec<String> {
        let sources = index.groups.iter().flat_map(|group| &group.sources);
        let known: BTreeSet<String> = sources.map(|source| index.name(&source.partition)).collect();
        let resolve = |name: &String| {
            let decoded = percent_decode_str(name).decode_utf8_lossy().into_owned();
            if !known.contains(name) && known.contains(&decoded) { decoded } else { name.clone() }
        };
        self.partitions.iter().map(resolve).collect()
    }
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
