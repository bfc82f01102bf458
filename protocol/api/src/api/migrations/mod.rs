//! Migrations: a row of a list, one of them whole, its report.

pub(super) mod anomalies;
pub(super) mod condition;
pub(super) mod cutover;
pub(super) mod evidence_rows;
pub(super) mod missing_rows;
pub(super) mod revert;
pub(super) mod rounds;
pub(super) mod traffic;
pub(super) mod verification;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_ledger::migration::{HistoryItem, Phase};
use skein_model::evidence::{BatchEvidence, Difference, TableEvidence};
use skein_model::hash::Hash256;
use skein_model::ids::{ConnectionName, Epoch, Generation, MigrationId, NodeId, PolicyName, Run, TableName};
use skein_model::note::Notes;
use skein_model::problem::{Code, Problem};

use super::{Action, OfferedAction, Verb};
use crate::course::{Pace, Span};
use crate::stage::TableStage;

/// A migration in a list.
#[serde_with::apply(Vec => #[serde(default, skip_serializing_if = "Vec::is_empty")])]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct MigrationRow {
    /// Its id.
    pub id: MigrationId,
    /// The source table.
    pub dataset: TableName,
    /// The target table.
    pub target: TableName,
    /// The policy.
    pub policy: PolicyName,
    /// The team that owns the policy.
    pub team: String,
    /// The connection of the source table.
    pub source_connection: ConnectionName,
    /// The connection of the target table.
    pub target_connection: ConnectionName,
    /// The policy's generation.
    pub generation: Generation,
    /// The node that holds it.
    pub owner: NodeId,
    /// The run.
    pub run: Run,
    /// Its phase.
    pub phase: Phase,
    /// Its most urgent condition.
    pub condition: super::Condition,
    /// Its stage in the programme; null if it was cancelled or superseded.
    pub stage: Option<TableStage>,
    /// Its phase before it was paused or quarantined.
    pub from: Option<Phase>,
    /// The code of its problem. A table with missing rows has `LATE_WRITE` also after it was resumed.
    pub problem: Option<Code>,
    /// `copy`, `transform` or `merge`, once planned.
    pub strategy: Option<String>,
    /// Whether the plan changes a table that exists. A rollback then reverses the change, and the table stays.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_change: bool,
    /// Whether it only compares the target with the source.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub compares: bool,
    /// The present plan's hash.
    pub plan: Option<Hash256>,
    /// Batches that are done.
    pub batches_done: u32,
    /// All batches.
    pub batches: u32,
    /// The rows that its table holds now. Null if the table is not published, or if the number is unknown.
    pub rows: Option<u64>,
    /// Why the rows of a published table are unknown, or what their number leaves out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rows_note: Option<String>,
    /// Rows by the footers.
    pub rows_planned: Option<u64>,
    /// Rows that the first copy has read so far.
    pub rows_in: u64,
    /// Rows that the first copy has written so far.
    pub rows_out: u64,
    /// Bytes of the source.
    pub bytes: u64,
    /// When its phase changed last, milliseconds since 1970.
    pub changed_at: u64,
    /// How its published table stands to the source, if it is followed or was synced.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub follow: Option<super::FollowStatus>,
    /// The change that waits for an approval whatever the policy requires, such as a removal of rows.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub question: Option<String>,
    /// The teams that protect its source, and whose approval its plan lacks.
    pub awaited_teams: Vec<String>,
    /// In a few words, that its published table lacks the policy's present rules.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub old_rules: Option<String>,
    /// The columns that the policy masks, and that its published table still has in clear.
    pub unmasked: Vec<String>,
    /// Missing rows, masks that an exception drops, rules that the published table lacks, and clear values that it keeps.
    pub warnings: Vec<String>,
}

/// A batch of a migration.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct BatchRow {
    /// `stage.batch`.
    pub id: String,
    /// `waiting`, `running` or `done`.
    pub state: String,
    /// The node that runs it, or that ran it to its end.
    pub node: Option<NodeId>,
    /// When that began, milliseconds since 1970.
    pub started_at: Option<u64>,
    /// When it was done, or failed last, milliseconds since 1970.
    pub ended_at: Option<u64>,
    /// Attempts that failed.
    pub failures: u32,
    /// The last failure.
    pub problem: Option<Problem>,
    /// Rows read.
    pub rows_in: u64,
    /// Rows removed by rules.
    pub rows_removed: u64,
    /// Rows written.
    pub rows_out: u64,
    /// Bytes written.
    pub bytes_out: u64,
    /// Blob of its evidence.
    pub evidence: Option<Hash256>,
}

/// One migration, whole.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct MigrationDetail {
    /// The migration's row.
    pub row: MigrationRow,
    /// The owner.
    pub owner: NodeId,
    /// The owner's epoch.
    pub epoch: Epoch,
    /// Who must act for it to go on.
    pub actor: super::Actor,
    /// The end of the sentence "It waits for …"; absent while it runs and after its end.
    #[serialize_always]
    pub waits_for: Option<String>,
    /// Where it stands, in a sentence or two. Commands are in backticks.
    pub standing: String,
    /// The actions that it allows now, whatever the caller's rights.
    pub actions: Vec<OfferedAction>,
    /// Those of `actions` that `POST /v1/actions` carries out.
    pub allowed: Vec<Action>,
    /// How fast its batches are done, once one is: an estimate.
    #[serialize_always]
    pub pace: Option<Pace>,
    /// The phases of all its runs.
    pub spans: Vec<Span>,
    /// Its problem, or the outage that it waits for (`CONNECTION_RESTING`).
    #[serialize_always]
    pub problem: Option<Problem>,
    /// The approval that holds: plan, by whom, when.
    #[serialize_always]
    pub approved: Option<(Hash256, String, u64)>,
    /// Blob of the evidence that made it pause.
    #[serialize_always]
    pub difference: Option<Hash256>,
    /// Batches (the first thousand).
    pub batches: Vec<BatchRow>,
    /// The published table's metadata file, where it is visible.
    #[serialize_always]
    pub metadata_location: Option<String>,
    /// The time until which readers find an empty table under the target's name, in milliseconds since 1970. After a rollback, that table
    /// blocks late registrations.
    pub empty_until: Option<u64>,
    /// The window of partitions that the table has, or is planned to have. Absent if it has the whole source.
    pub window: Option<String>,
    /// Who rejected its plan, or the newest version of its policy, and why.
    pub rejection: Option<String>,
    /// Its history.
    pub history: Vec<HistoryItem>,
    /// The entries of its history that matter to the table's owners, oldest first. Absent in reports.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub story: Vec<StoryItem>,
    /// All source tables, if it is a merge.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub merged: Vec<TableName>,
    /// Always absent, because every table can be synced, verified and cut over.
    pub without_rounds: Option<String>,
    /// Spark's part and the proof of it, in words. Absent if Skein's own engine does all the work.
    pub engine: Option<String>,
    /// Its next step. Absent if it is superseded, and in reports.
    pub next: Option<super::NextStep>,
}

impl MigrationDetail {
    /// Whether the table allows this action now.
    #[must_use]
    pub fn offers(&self, verb: Verb) -> bool {
        self.actions.iter().any(|action| action.verb == verb)
    }
}

/// An entry of a table's history, for people to read.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct StoryItem {
    /// When it happened, in milliseconds since 1970.
    pub at_millis: u64,
    /// Who did it.
    pub actor: String,
    /// What happened.
    pub what: String,
}

impl StoryItem {
    /// A history without the routine of batches and nodes.
    #[must_use]
    pub fn all(history: &[HistoryItem]) -> Vec<Self> {
        let notable = history.iter().filter(|item| !item.is_routine());
        notable.map(|item| Self { at_millis: item.at_millis, actor: item.actor.clone(), what: item.shown() }).collect()
    }
}

impl MigrationRow {
    /// Whether its table is in the catalog, whatever phase a round has left it in.
    #[must_use]
    pub fn is_published(&self) -> bool {
        self.phase == Phase::Committed || self.follow.is_some() || self.stage >= Some(TableStage::Copied)
    }

    /// The one state of its table: that it lacks rows, its stage once it is published, or else its phase.
    #[must_use]
    pub fn state(&self) -> String {
        match (self.missing_rows(), self.phase, self.stage) {
            (Some(missing), ..) => missing.label().to_owned(),
            (None, Phase::Committed, Some(stage)) => stage.name(),
            (None, phase, _) => phase.label().to_owned(),
        }
    }
}

/// A migration's report with its evidence.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Report {
    /// The migration.
    pub migration: MigrationDetail,
    /// Strategy and its reason.
    pub strategy: String,
    /// Every loss, widening and assumption.
    #[serde(flatten)]
    pub notes: Notes,
    /// What the target lacks of the source. In a comparison, what was not compared as it is stored.
    pub omissions: skein_model::omission::Omissions,
    /// The verdict in one sentence.
    pub verdict: String,
    /// The window of partitions that the verdict is about. Absent if it is about the whole source.
    pub window: Option<String>,
    /// Evidence of the whole table, once validated.
    #[serialize_always]
    pub table: Option<TableEvidence>,
    /// The same as rows for people.
    pub rows: crate::api::EvidenceRows,
    /// Evidence batch by batch, as far as they are done: `stage.batch` and the evidence.
    pub batches: Vec<(String, BatchEvidence)>,
    /// The first difference, where the migration paused for one.
    #[serialize_always]
    pub difference: Option<Difference>,
    /// SQL that computes `spark64` on the legacy cluster, and the result that it must have.
    #[serialize_always]
    pub outsider: Option<OutsiderProof>,
    /// How to read the table.
    pub readers: Vec<ReaderHint>,
    /// The findings of a comparison. Sample rows are only in the answer of `…/verification`.
    pub comparison: Option<skein_decisions::verify::VerificationReport>,
    /// How it is undone.
    pub undo: String,
    /// Partitions that are unlike the table's history.
    pub anomalies: anomalies::Anomalies,
    /// The source's grants in its metastore, as statements for the new table. Only a swap of names gives them.
    pub grants: Vec<String>,
    /// The requests and bytes that it has cost. Absent if none were counted, as on local disks.
    pub traffic: Option<traffic::TrafficReport>,
}

impl Report {
    /// The run that `table` is the evidence of, in words.
    #[must_use]
    pub fn subject_of_evidence(&self) -> &'static str {
        let row = &self.migration.row;
        let has_open_round = row.follow.as_ref().is_some_and(|follow| follow.step.is_some());
        if has_open_round && row.phase != Phase::Committed { "the stopped round" } else { "the first copy" }
    }
}

/// The sources of a published table, and whether its report has more to say than its row.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct TableOutline {
    /// Its migration.
    pub migration: MigrationId,
    /// Each source table with its location.
    pub sources: Vec<(TableName, String)>,
    /// True if it certainly is a first copy of all source rows into a new table, with equal checksums, only routine notes, and no
    /// omissions or anomalies.
    pub is_plain: bool,
}

/// A query that checks the source's checksum without Skein.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct OutsiderProof {
    /// The query, for Spark 3.
    pub query: String,
    /// Rows that it must give.
    pub rows: u64,
    /// Sum that it must give.
    pub sum: String,
}

/// How one program reads the published table.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ReaderHint {
    /// The program.
    pub reader: String,
    /// The code to run.
    pub command: String,
}
