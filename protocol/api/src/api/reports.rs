//! Reports on many migrations: what became of them in a period.
//!
//! Holds: types only. Not here: adding up (`report::summary`, `report::proofs`).

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_ledger::Phase;
use skein_model::hash::Hash256;
use skein_model::ids::{Generation, MigrationId, PolicyName, TableName};
use skein_model::problem::Code;

/// The query of `GET /v1/reports`.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct ReportQuery {
    /// One policy; by default all that the caller sees.
    pub policy: Option<PolicyName>,
    /// One team's policies.
    pub team: Option<String>,
    /// The first day (`2026-01-31`) or moment (`2026-01-31T08:00:00Z`), UTC; by default the beginning.
    pub from: Option<String>,
    /// The last day, which counts as a whole, or the moment at which it ends; by default now.
    pub to: Option<String>,
    /// Whether the documents of published tables are read, for the rules and checks one by one; by default, if they are few.
    pub details: Option<bool>,
}

/// The outcomes of migrations in a period. Only `proofs` needs the evidence documents.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Summary {
    /// The policy, if it is about one.
    pub policy: Option<PolicyName>,
    /// The team, if it is about one.
    pub team: Option<String>,
    /// The period begins at this time, milliseconds since 1970; absent: with the first migration.
    pub from: Option<u64>,
    /// The end of the period, exclusive.
    pub to: u64,
    /// What was published and proved, in a sentence that names the windows of partitions.
    pub verdict: String,
    /// Everything together.
    pub totals: Totals,
    /// Policy by policy.
    pub policies: Vec<PolicyTotals>,
    /// The causes of failures in the period, the most frequent first.
    pub failures: Vec<Failures>,
    /// Ends of migrations over time.
    pub over_time: OverTime,
    /// A summary of the published tables' evidence; absent if that was not read.
    pub proofs: Option<Proofs>,
    /// One line for each migration that ended in the period, or was under way at its end.
    pub datasets: Vec<DatasetLine>,
    /// Further migrations: they are counted, and have no line.
    pub left_out: u64,
    /// The progress of all tables at the end of the period.
    pub programme: Programme,
}

/// The progress of all migrations from their plans to their retired sources.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Programme {
    /// Everything together.
    pub all: Milestones,
    /// By the team that owns the policy.
    pub teams: BTreeMap<String, Milestones>,
    /// By the policy's label `wave`, or its name if it has none.
    pub waves: BTreeMap<String, Milestones>,
    /// At even distances, each with its time in milliseconds since 1970. The past of `inStep` and `consumersMoved` is not known: a table counts for them from its hand-over on, and for `consumersMoved` only if the scans show it.
    pub over_time: Vec<(u64, Milestones)>,
}

/// The tables that have reached each milestone. A table counts for the earlier ones too.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Milestones {
    /// A policy selects them.
    pub planned: Volume,
    /// Published.
    pub copied: Volume,
    /// Equal to their sources at the last poll, sync or verification.
    pub in_step: Volume,
    /// In step, and no scanned code still needs their sources.
    pub consumers_moved: Volume,
    /// Handed over to their writers.
    pub handed_over: Volume,
    /// Their sources are retired.
    pub retired: Volume,
}

impl Milestones {
    /// All of them, in the order of the stages.
    #[must_use]
    pub fn each(&self) -> [Volume; 6] {
        [self.planned, self.copied, self.in_step, self.consumers_moved, self.handed_over, self.retired]
    }
}

/// Some tables.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
pub struct Volume {
    /// How many.
    pub tables: u64,
    /// The size of their sources when they were first planned.
    pub bytes: u64,
}

/// Migrations and what they moved. Rows, bytes and times are those of tables that were published in the period and still were at its end.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Totals {
    /// Migrations by where they stood at the end of the period: those that came to their end in it, and those under way.
    pub phases: BTreeMap<Phase, u64>,
    /// Tables that were published in the period and still were at its end, including those that had paused.
    pub published: u64,
    /// Those of them that are published now, and the rows that they hold now.
    pub lake: Option<crate::lake::LakeTotal>,
    /// Rows that the first copies read from the sources.
    pub rows_read: u64,
    /// Rows that rules removed in the first copies.
    pub rows_removed: u64,
    /// Rows that the first copies published.
    pub rows_written: u64,
    /// Bytes of the sources.
    pub bytes_read: u64,
    /// Bytes of the published files.
    pub bytes_written: u64,
    /// Published files.
    pub files: u64,
    /// Tables that were read back and found equal to their source, or to its window, under the plan; none is published without.
    pub proven: u64,
    /// Differences that were found in the period; each stopped its migration.
    pub differences: u64,
    /// Batches that failed and were done again.
    pub repeated: u64,
    /// Durations from the first batch to the publication.
    pub durations: Durations,
}

impl Totals {
    /// The migrations in a phase.
    #[must_use]
    pub fn count(&self, phase: Phase) -> u64 {
        self.phases.get(&phase).copied().unwrap_or_default()
    }
}

/// How long publications took, pauses included.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Durations {
    /// Half of them took no longer, seconds.
    pub median_seconds: u64,
    /// The longest, seconds.
    pub longest_seconds: u64,
    /// All together, as if one had waited for the other, seconds.
    pub total_seconds: u64,
}

/// One policy's part of a report.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PolicyTotals {
    /// The policy.
    pub policy: PolicyName,
    /// Its team.
    pub team: String,
    /// Its migrations.
    pub totals: Totals,
}

/// How many migrations failed with a code.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Failures {
    /// The code; absent where a later run has taken its place.
    pub code: Option<Code>,
    /// Migrations.
    pub migrations: u64,
}

/// Ends of migrations, step by step.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct OverTime {
    /// Seconds of a step.
    pub step_seconds: u64,
    /// The steps, without a gap.
    pub steps: Vec<Ends>,
}

/// Migrations that ended within a step.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Ends {
    /// When it began, milliseconds since 1970.
    pub at: u64,
    /// Published.
    pub committed: u64,
    /// Taken back.
    pub rolled_back: u64,
    /// Failed for good.
    pub failed: u64,
}

/// A summary of the evidence of published tables.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Proofs {
    /// Tables whose evidence was read.
    pub tables: u64,
    /// Tables whose evidence could not be read now; they are missing below.
    pub missing: u64,
    /// Rows that each rule removed.
    pub removed: Vec<RemovedRows>,
    /// How many tables each check was made of. All of them hold: what differs is not published.
    pub checks: Vec<CheckedTables>,
    /// Tables with the weaker proof, because only Spark could read their sources.
    pub read_by_spark: u64,
    /// Tables whose rows neither Hive nor Spark has confirmed, as a witness or by writing them.
    pub unconfirmed: u64,
    /// Values that do not fit their columns' types and are null, as the legacy system shows them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub nulled: Option<NulledValues>,
}

impl Proofs {
    /// The removed rows, with one entry for a rule that several generations of a policy have.
    #[must_use]
    pub fn removed_by_rule(&self) -> Vec<RemovedRows> {
        let mut sums = BTreeMap::new();
        for one in &self.removed {
            let key = (&one.policy, one.rule_name(), &one.what);
            let sum = sums.entry(key).or_insert_with(|| RemovedRows { tables: 0, rows: 0, ..one.clone() });
            sum.tables += one.tables;
            sum.rows += one.rows;
        }
        sums.into_values().collect()
    }
}

/// Values that became null because they do not fit.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct NulledValues {
    /// Tables that have such values.
    pub tables: u64,
    /// The values.
    pub values: u64,
}

/// Rows that one rule of a policy removed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RemovedRows {
    /// The policy.
    pub policy: PolicyName,
    /// Its generation.
    pub generation: Generation,
    /// The rule, as plans name it (`filter`, `clean[0]`).
    pub rule: String,
    /// The rule, as policies name it (`filter`, `dropDuplicates`).
    pub name: Option<String>,
    /// The rows that it removes, in words.
    pub what: Option<String>,
    /// Tables that it was applied to.
    pub tables: u64,
    /// Rows.
    pub rows: u64,
}

impl RemovedRows {
    /// The rule's name for people.
    #[must_use]
    pub fn rule_name(&self) -> &str {
        self.name.as_deref().unwrap_or(&self.rule)
    }
}

/// How many tables a check was made of.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct CheckedTables {
    /// The check.
    pub check: String,
    /// Tables.
    pub tables: u64,
}

/// One migration in a report. What a later run has taken the place of is absent.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct DatasetLine {
    /// The migration.
    pub migration: MigrationId,
    /// The source table.
    pub dataset: TableName,
    /// The target table.
    pub target: TableName,
    /// The policy.
    pub policy: PolicyName,
    /// Its generation.
    pub generation: Generation,
    /// The team.
    pub team: String,
    /// Its phase at the end of the period.
    pub phase: Phase,
    /// Since when, milliseconds since 1970.
    pub since: u64,
    /// Seconds from the first batch to the publication.
    pub seconds: Option<u64>,
    /// When its table was published, if that was in the period and it still was at its end, whatever its phase.
    pub published_at: Option<u64>,
    /// The rows that its table holds now. Null if the table is not published, or if the number is unknown.
    pub rows: Option<u64>,
    /// Why the rows of a published table are unknown, or what their number leaves out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rows_note: Option<String>,
    /// The rows, bytes and files of its first copy.
    pub moved: Option<Moved>,
    /// Differences that were found in the period.
    pub differences: u64,
    /// The code of its problem.
    pub problem: Option<Code>,
    /// The last approver of its plan or its rules.
    pub approved_by: Option<String>,
    /// The plan's hash.
    pub plan: Option<Hash256>,
    /// The hash of its evidence.
    pub evidence: Option<Hash256>,
    /// Its last verification, if that was before the end of the period.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub verified: Option<super::VerificationStatus>,
    /// The rows that the table still lacks, if they were found before the end of the period.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub missing_rows: Option<super::MissingRows>,
    /// The window of partitions that the table has now. Absent if it has the whole source.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub window: Option<String>,
}

/// The rows, bytes and files of a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Moved {
    /// Rows read.
    pub rows_read: u64,
    /// Rows removed by rules.
    pub rows_removed: u64,
    /// Rows written.
    pub rows_written: u64,
    /// Bytes of the source.
    pub bytes_read: u64,
    /// Bytes written.
    pub bytes_written: u64,
    /// Files written.
    pub files: u64,
    /// Batches.
    pub batches: u64,
    /// Batches that failed and were done again.
    pub repeated: u64,
}
