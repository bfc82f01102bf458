//! Followed tables in the API: their lag, their rounds, and the request for a sync.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_decisions::index::RoundRecord;
use skein_ledger::cutover::CutoverStep;
use skein_ledger::outage::Outage;
use skein_ledger::tasks::Comparison;
use skein_ledger::{Migration, Phase, State};
use skein_model::evidence::TableEvidence;
use skein_model::hash::Hash256;
use skein_model::ids::{MigrationId, TableName};
use skein_model::note::Notes;
use skein_model::problem::Problem;
use skein_model::round::PartitionChanges;
use skein_model::shown::{self, partitions};
use skein_model::source::with_window;

use super::cutover::HandoverStatus;
use super::missing_rows::MissingRows;
use super::verification::VerificationStatus;

/// Partitions of each kind that a round's row names.
const NAMED_PARTITIONS: usize = 100;

/// How a published table stands to its source.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct FollowStatus {
    /// In a few words: `in sync as of 2026-01-02 10:05:00Z`, `3 partitions behind`.
    pub summary: String,
    /// Whether Skein polls its source. If not, it changes only by a sync.
    pub is_followed: bool,
    /// Whether it was unfollowed or excluded, so that commands for its whole policy leave it out.
    pub is_left_out: bool,
    /// Partitions that differed from the source at the last poll or round.
    pub behind: u32,
    /// Every change of the source from before this time is in the table, milliseconds since 1970.
    pub as_of: Option<u64>,
    /// When a poll last listed every partition. In between, polls of a large table list only new and recently changed ones.
    pub scanned_at: Option<u64>,
    /// Whether the lag exceeds the policy's `maxLag`.
    pub is_overdue: bool,
    /// The outage that it waits for, why polls fail, or why the table is overdue.
    pub problem: Option<Problem>,
    /// The change of the source that waits for an approval.
    pub question: Option<String>,
    /// How many rounds there were.
    pub rounds: u64,
    /// The step of the open round, named as a phase.
    pub step: Option<Phase>,
    /// Rows that its last commit recorded. The migration's own `rows` is the number to show.
    pub rows: u64,
    /// How many syncs were requested.
    pub syncs_requested: u64,
    /// How many of them are done.
    pub syncs_answered: u64,
    /// Partitions that were rolled back, and that rounds leave alone until the migration is resumed.
    pub held: u32,
    /// The task that waits or runs: `verification`, `repair`, `partial rollback` and so on.
    pub task: Option<String>,
    /// Why the last task was not done.
    pub task_problem: Option<Problem>,
    /// The last verification.
    pub verified: Option<VerificationStatus>,
    /// The number of its last cut-over, and the step of that for this table.
    pub cutover: Option<(u64, CutoverStep)>,
    /// Present once it is handed over.
    pub handover: Option<HandoverStatus>,
    /// Present while the table lacks rows that were written to its source after the cut-over. `resume` does not clear it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub missing_rows: Option<MissingRows>,
    /// The window of partitions that the table has. Changes outside it are not copied, and do not count as `behind`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub window: Option<String>,
}

impl FollowStatus {
    /// The status by the ledger; `None` unless the table is published, and is followed or was synced.
    #[must_use]
    pub fn of(state: &State, migration: &Migration) -> Option<Self> {
        let is_followed = state.follows(migration);
        if !migration.is_published() || !is_followed && migration.following.is_none() {
            return None;
        }
        let none = Default::default();
        let following = migration.following.as_deref().unwrap_or(&none);
        let first = migration.first_intent();
        let status = Self {
            summary: String::new(),
            is_followed,
            is_left_out: migration.left_out().is_some() && !migration.is_handed_over(),
            behind: following.lag.behind,
            as_of: Some(following.lag.as_of).filter(|at| *at > 0),
            scanned_at: None,
            is_overdue: following.lag.overdue_since.is_some(),
            problem: state
                .outage_of(migration)
                .map(Outage::problem)
                .or_else(|| following.lag.problem.as_deref().cloned()),
            question: migration.question().cloned(),
            rounds: following.rounds,
            step: migration
                .round()
                .map(|round| if migration.checking.is_some() { Phase::Validation } else { round.step }),
            rows: following.table.map(|table| table.rows).or(first.map(|intent| intent.table.rows)).unwrap_or(0),
            syncs_requested: following.syncs_requested,
            syncs_answered: following.syncs_answered,
            held: migration.held(),
            task: migration.task().map(|task| task.name().to_owned()),
            task_problem: following.task_problem.as_deref().cloned(),
            verified: VerificationStatus::of(migration),
            missing_rows: MissingRows::of(migration),
            window: migration.published_window().map(str::to_owned),
            cutover: state.cutover_of(migration).map(|cutover| (cutover.number, cutover.step_for(migration))),
            handover: migration.handover().map(|handover| HandoverStatus {
                at_millis: handover.at_millis,
                name: if handover.is_renamed { &migration.dataset } else { &migration.target }.clone(),
                snapshot: handover.snapshot.map(|id| id.to_string()),
                probation_until: handover.probation_until,
                retired_at: handover.retired.map(|(at, _)| at),
            }),
        };
        Some(status.summarised(migration.phase))
    }

    /// The same after a poll that the ledger does not record. A poll that skipped partitions says nothing about those, so the
    /// table is in sync only as of the last complete listing.
    #[must_use]
    pub fn polled(self, phase: Phase, as_of: u64, scanned_at: u64) -> Self {
        let known = |at: u64| Some(at).filter(|at| *at > 0);
        Self { as_of: self.as_of.max(known(as_of.min(scanned_at))), scanned_at: known(scanned_at), ..self }
            .summarised(phase)
    }

    fn summarised(self, phase: Phase) -> Self {
        let as_of = self.as_of.map(shown::time);
        let differs = self.verified.as_ref().is_some_and(|verified| verified.result == Comparison::Differs);
        let summary = match (self.behind, as_of) {
            (0, _) if differs => "differed at its last verification".to_owned(),
            (0, None) => "not compared yet".to_owned(),
            (0, Some(time)) if phase != Phase::Committed || self.is_left_out || self.problem.is_some() => {
                format!("last in sync at {time}")
            }
            (0, Some(time)) => format!("in sync as of {time}"),
            (behind, _) => format!("{} behind", partitions(behind.into())),
        };
        let summary = match &self.handover {
            Some(HandoverStatus { retired_at: Some(at), .. }) => format!("retired at {}", shown::time(*at)),
            Some(handover) => format!("cut over at {}", shown::time(handover.at_millis)),
            None if self.is_left_out => format!("left out; {summary}"),
            None if self.held > 0 && self.behind == 0 => format!("{} rolled back", partitions(self.held.into())),
            None if self.held > 0 => format!("{summary}, {} rolled back", self.held),
            None => summary,
        };
        let summary = match &self.missing_rows {
            Some(missing) => format!("{}; {summary}", missing.label()),
            None => summary,
        };
        Self { summary: with_window(summary, self.window.as_deref()), ..self }
    }
}

impl super::MigrationRow {
    /// Its rows in a column: the number, `unknown`, or nothing if its table is not published.
    #[must_use]
    pub fn rows_cell(&self) -> String {
        crate::lake::cell(self.rows, self.rows_note.as_deref())
    }

    /// Its rows with their note; `None` if its table is not published.
    #[must_use]
    pub fn rows_text(&self) -> Option<String> {
        match &self.rows_note {
            Some(note) => Some(format!("{} ({note})", self.rows_cell())),
            None => self.rows.map(shown::number),
        }
    }

    /// The name under which readers find its table now. After a swap of names, that is not `target`.
    #[must_use]
    pub fn present_name(&self) -> &TableName {
        let handover = self.follow.as_ref().and_then(|follow| follow.handover.as_ref());
        handover.map_or(&self.target, |handover| &handover.name)
    }

    /// Whether commands for its whole policy leave it out.
    #[must_use]
    pub fn is_left_out(&self) -> bool {
        self.follow
            .as_ref()
            .is_some_and(|follow| follow.is_left_out && follow.cutover.is_none_or(|(_, step)| step.is_end()))
    }
}

/// Asks for a round of each table now.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct SyncRequest {
    /// Migrations whose tables are published.
    pub migrations: Vec<MigrationId>,
}

/// A table that needs neither a sync nor a quick verification.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct UnchangedTable {
    /// Its migration.
    pub migration: MigrationId,
    /// False if its report certainly has no omissions and no anomalies.
    pub may_have_remarks: bool,
}

/// Asks to copy what was written to the sources of tables after their hand-over.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct LateRequest {
    /// Migrations whose tables are on probation.
    pub migrations: Vec<MigrationId>,
    /// Only these source partitions, by name.
    pub partitions: Vec<String>,
    /// Why, for the history.
    pub reason: String,
}

/// The query for a list of rounds.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct RoundsQuery {
    /// The newest so many; by default all that are kept.
    pub limit: Option<u32>,
}

/// One round of a table.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RoundRow {
    /// Its number. The first copy is not listed.
    pub number: u64,
    /// Its changes in a few words.
    pub summary: String,
    /// When it began, milliseconds since 1970.
    pub opened_at: u64,
    /// When it was validated.
    pub validated_at: u64,
    /// The caller that requested it, if it was a sync.
    pub requested_by: Option<String>,
    /// The first hundred partitions of each kind that it took.
    pub partitions: PartitionChanges,
    /// Rows that it added.
    pub rows_added: u64,
    /// Rows that it removed.
    pub rows_removed: u64,
    /// Present if it removed rows without replacing them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub removal: Option<RoundRemoval>,
    /// Rows of the table afterwards.
    pub rows: u64,
    /// Id of its snapshot. Absent if no row changed.
    pub snapshot: Option<String>,
    /// Counts and checksums of the files that it wrote.
    pub evidence: TableEvidence,
    /// The notes of its plan.
    #[serde(flatten, skip_serializing_if = "Notes::is_empty")]
    #[schemars(with = "Option<Notes>")]
    pub notes: Notes,
    /// Blob of its whole record.
    pub record: Hash256,
}

/// The rows that a round removed without replacing them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RoundRemoval {
    /// Their number.
    pub rows: u64,
    /// The table's rows before the round.
    pub rows_before: u64,
    /// In words: `removed 950 of 1,000 rows (95 %)`.
    pub summary: String,
    /// The command that brings the rows back. Absent if the round cannot be rolled back, as after a change of rules or columns.
    pub undo: Option<String>,
}

impl RoundRemoval {
    fn of(migration: MigrationId, record: &RoundRecord) -> Option<Self> {
        let removal = record.removal?;
        let mut summary = format!("removed {}", removal.share());
        if !removal.is_reversible {
            summary += ", which no rollback can undo: restore the source or the earlier policy, and sync again";
        }
        let undo = removal.is_reversible.then(|| format!("skein rollback {migration} --round {}", record.number));
        Some(Self { rows: removal.rows, rows_before: removal.rows_before, summary, undo })
    }
}

impl RoundRow {
    /// The first digits of the checksum that the new rows had when they were read back; empty without new rows.
    #[must_use]
    pub fn checksum(&self) -> String {
        self.evidence.found.sum.to_string().chars().take(if self.evidence.found.rows > 0 { 8 } else { 0 }).collect()
    }

    /// The row of the record in this blob.
    #[must_use]
    pub fn of(migration: MigrationId, blob: Hash256, record: RoundRecord) -> Self {
        let removal = RoundRemoval::of(migration, &record);
        let mut named = record.partitions;
        let [changed, dropped] = if record.is_rollback { ["rolled back", "took out"] } else { ["changed", "dropped"] };
        let kinds = [("added", &mut named.added), (changed, &mut named.changed), (dropped, &mut named.dropped)];
        let mut said: Vec<String> = Vec::new();
        for (word, names) in kinds {
            match names.as_slice() {
                [] => {}
                [one] => said.push(format!("{word} {one}")),
                many => said.push(format!("{word} {}", partitions(many.len() as u64))),
            }
            names.truncate(NAMED_PARTITIONS);
        }
        said.extend(record.changes_schema.then(|| "changed the schema".to_owned()));
        said.extend(record.has_compaction.then(|| "accepted a compaction".to_owned()));
        let compacted = record.compacted_files.zip(record.staged.as_ref());
        said.extend(compacted.map(|(files, staged)| format!("compacted {files} files into {}", staged.table.files)));
        said.extend(record.staged.is_none().then(|| "no row changed".to_owned()));
        Self {
            number: record.number,
            summary: if said.is_empty() {
                if record.rules.is_some() { "applied new rules" } else { "removed rows of others" }.to_owned()
            } else {
                said.join(", ")
            },
            opened_at: record.opened_at,
            validated_at: record.table.at_millis,
            requested_by: record.requested_by,
            partitions: named,
            rows_added: record.staged.as_ref().map_or(0, |staged| staged.table.rows),
            rows_removed: record.rows_removed,
            removal,
            rows: record.table.rows,
            snapshot: record.staged.and_then(|staged| staged.version.snapshot).map(|id| id.to_string()),
            evidence: record.evidence,
            notes: record.notes,
            record: blob,
        }
    }
}

/// Options of a plan.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct PlanQuery {
    /// Whether to list the sources of published tables, and answer with a line for each that is behind.
    pub lag: bool,
    /// Whether to answer with a line for the readiness of the tables for their cut-over.
    pub readiness: bool,
    /// Whether to plan each table in a folder from a few of its files. Such a plan shows the likely types, and has no hash.
    pub sample: bool,
    /// Whether `filePages` includes the encoded pages. They are not stored, so there is no other way to get them.
    pub pages: bool,
}

/// A published table that is not known to equal its source.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct BehindTable {
    /// The source table.
    pub dataset: TableName,
    /// Partitions that differ.
    pub partitions: u64,
    /// Why it could not be compared.
    pub problem: Option<Problem>,
}
