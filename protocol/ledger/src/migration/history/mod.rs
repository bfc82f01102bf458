//! The events in a migration's history. Decisions read an entry's event, and people read the sentence that it was recorded with.

mod sentence;
mod shown;
#[cfg(test)]
mod tests;

use schemars::JsonSchema;
use serde::ser::SerializeStruct;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use skein_model::hash::Hash256;
use skein_model::ids::{BatchId, Generation, NodeId, PolicyName, SessionNo, TableName};
use skein_model::problem::{Code, Problem};

use super::tasks::Task;
use super::{HistoryItem, Phase};
use crate::cutover::CutoverStep;
pub use sentence::with_reason;

/// Something that happened to a migration. A `reason` is the one that a person gave, and may be empty.
// Events are stored by their position: new ones go to the end.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase")]
#[expect(missing_docs, reason = "each variant's sentence names its fields")]
pub enum HistoryEvent {
    /// This `generation` of the `policy` created it.
    Created { generation: Generation, policy: PolicyName },
    /// A later `generation` found its target published, or about to be.
    Kept { generation: Generation },
    /// A later `generation` changes nothing for it.
    LeftUnchanged { generation: Generation },
    /// A later `generation` replaced it.
    Superseded { generation: Generation },
    /// Further `tables` joined its merge. A long list is shortened.
    MergeJoined { tables: String },
    /// It has a `plan`, which keeps some finished batches of an earlier run. A round's plan may ask a `question`.
    Planned { plan: Hash256, kept_batches: usize, approval: ApprovalNeed, question: Option<String> },
    /// Its plan no longer fits, so the next run begins.
    Replanned { why: String },
    /// Its planning waits.
    Postponed { why: String },
    /// The planner refused it with this `code`.
    Refused { code: Code },
    /// Its `plan` has `given` of the `wanted` approvals.
    Approved { plan: Hash256, given: usize, wanted: usize, reason: String },
    /// A person rejected its `plan`.
    Rejected { plan: Hash256, reason: String },
    /// Its first batch began.
    ExecutionBegan,
    /// The last of its `batches` ended.
    BatchesDone { batches: u32 },
    /// A `batch` failed, and has attempts left.
    BatchRetried { batch: BatchId, code: Code, failures: u32, attempts: u32 },
    /// It is quarantined, because no attempt can mend the failure of a `batch`.
    BatchFailed { batch: BatchId, code: Code },
    /// It is quarantined, because a `batch` has used up its attempts.
    BatchExhausted { batch: BatchId, code: Code, failures: u32 },
    /// It is quarantined, because a batch took its nodes down.
    Poisoned,
    /// So many open `batches` ended with their node.
    BatchesLost { batches: u32 },
    /// The work of a `phase` failed, and has attempts left. Only a hand-over has a `why`, because writers wait for it.
    WorkRetried { phase: Phase, code: Code, failures: u32, attempts: u32, why: Option<String> },
    /// The work of a `phase` failed. An open intent keeps the run from ending, so it is paused.
    WorkPaused { phase: Phase },
    /// The work of a `phase` failed, and it is quarantined.
    WorkQuarantined { phase: Phase },
    /// A problem with this `code` paused it.
    Paused { code: Code, why: Option<String> },
    /// It waits for the end of an outage of the `resource`.
    AwaitsOutage { resource: String, code: Code },
    /// Its node has a new `session`.
    TakenUp { session: SessionNo },
    /// Its owner is gone, and another node owns it.
    Adopted { from: NodeId, to: NodeId },
    /// An idle node took it.
    Stolen { from: NodeId, to: NodeId },
    /// It moved, because its owner is drained or follows more tables.
    TakenOver { from: NodeId, to: NodeId },
    /// The staged table is proved, and the intent to publish it is recorded.
    Validated { rows: u64, files: u64 },
    /// The `target` is visible.
    Published { target: TableName },
    /// The `target` is no longer visible.
    Withdrawn { target: TableName },
    /// A problem with this `code` prevented a rollback.
    NotWithdrawn { code: Code },
    /// The tombstone under its target's name is removed.
    NameFreed,
    /// Staged `files` that nothing refers to are removed.
    Collected { files: u64, bytes: u64 },
    /// A comparison ended.
    Compared { summary: String },
    /// A person paused, resumed, cancelled, retried or rolled back the migration.
    Requested { outcome: RequestOutcome, reason: String },
    /// A `task` is requested, for the whole table unless it names a `part`.
    TaskRequested { task: TaskName, part: Option<String>, reason: String },
    /// The round of a `task` is recorded.
    TaskDone { task: TaskName },
    /// A `task` cannot be done.
    TaskRefused { task: TaskName, why: String },
    /// A verification ended without pausing it.
    Verified { summary: String },
    /// Its writers have the table under this `name`.
    HandedOver { name: TableName },
    /// Its hand-over is undone.
    Reverted,
    /// Its source is no longer watched.
    Retired,
    /// Its source's entry in the catalog is dropped.
    EntryDropped,
    /// Its source has late files that were not copied.
    RowsMissing,
    /// Its source no longer has such files.
    NoRowsMissing,
    /// A person left the table out.
    Unfollowed { reason: String },
    /// A person brought the table back.
    FollowedAgain { reason: String },
    /// Its policy no longer selects it.
    Excluded,
    /// Its policy selects it again.
    SelectedAgain,
    /// It is part of the new cut-over with this `number`.
    CutoverRequested { number: u64, reason: String },
    /// A person approved its cut-over.
    CutoverApproved { number: u64, reason: String },
    /// A person gave its cut-over up.
    CutoverGivenUp { number: u64, reason: String },
    /// A person confirmed that its writers are stopped.
    WritersStopped { number: u64, reason: String },
    /// A person confirmed that its writers are started.
    WritersStarted { number: u64, reason: String },
    /// Its cut-over reached a `step` for the first time. `why` is empty unless the step gives the cut-over up, or
    /// asks for a new approval.
    CutoverStepBegan { number: u64, step: CutoverStep, why: String },
    /// A person let its cut-over go on, although Skein had not seen every pull request merged.
    MergesConfirmed { number: u64, reason: String },
}

impl HistoryEvent {
    /// A pause that names its problem's reason.
    pub(crate) fn paused_by(problem: &Problem) -> Self {
        Self::Paused { code: problem.code, why: Some(problem.why.clone()) }
    }
}

/// Whether a new plan waits for an approval.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum ApprovalNeed {
    /// It waits.
    Awaited,
    /// The same plan was approved before.
    SamePlan,
    /// The same rules were approved before.
    SameRules,
    /// Its policy wants none.
    NotRequired,
}

/// The effect of a person's request, which depends on the migration's state.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum RequestOutcome {
    /// It is paused.
    Paused,
    /// It goes on where it was paused.
    Resumed,
    /// The partitions that were rolled back are copied again.
    HeldReleased,
    /// The next run begins.
    Retried,
    /// The round of a published table is planned again.
    RoundRetried,
    /// It ends, and has published nothing.
    Cancelled,
    /// It ends once its target is rolled back.
    CancelledAfterIntent,
    /// The round of a published table ends.
    RoundCancelled,
    /// Its target is being rolled back.
    RollbackBegan,
}

/// A task of a published table, without its settings.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum TaskName {
    /// The table is compared with its source.
    Verification,
    /// Partitions that differ are copied again.
    Repair,
    /// Some partitions are rolled back.
    PartialRollback,
    /// Those partitions are copied again.
    Release,
    /// The files that the table shares with its source are copied.
    Detachment,
    /// Writes that came after the hand-over are copied.
    LateCopy,
    /// The table is left out.
    Unfollow,
    /// The table comes back.
    Follow,
    /// The table goes to its writers.
    HandOver,
    /// The hand-over is undone.
    Revert,
    /// The source is listed a last time, and its entry may be dropped.
    Retirement,
    /// The table gets new masks, and loses its clear history.
    Masking,
}

impl From<&Task> for TaskName {
    fn from(task: &Task) -> Self {
        match task {
            Task::Verify { .. } => Self::Verification,
            Task::Repair(_) => Self::Repair,
            Task::Restore(_) => Self::PartialRollback,
            Task::Release => Self::Release,
            Task::Detach => Self::Detachment,
            Task::CopyLate(_) => Self::LateCopy,
            Task::Unfollow => Self::Unfollow,
            Task::Follow => Self::Follow,
            Task::HandOver => Self::HandOver,
            Task::Revert => Self::Revert,
            Task::Retire | Task::DropEntry => Self::Retirement,
            Task::Mask => Self::Masking,
        }
    }
}

/// The part of an event that the sentence of an entry from before format 9 tells.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum RecoveredEvent {
    /// Nothing decides on it, or the entry states its event.
    #[default]
    Nothing,
    /// The whole event.
    Event(Box<HistoryEvent>),
    /// A plan was rejected. The sentence has only the start of its hash.
    Rejection,
}

impl<'de> Deserialize<'de> for HistoryItem {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut item = Self::deserialize(deserializer)?;
        item.recover_event();
        Ok(item)
    }
}

impl HistoryItem {
    /// Parses the sentence of an entry without an event. Decoding and replay both call it, so that they give the same state.
    pub(crate) fn recover_event(&mut self) {
        if self.stated_event.is_none() {
            self.recovered = match skein_older::history::event(&self.what) {
                Some(event) => RecoveredEvent::Event(event),
                None if skein_older::history::is_rejection(&self.what) => RecoveredEvent::Rejection,
                None => RecoveredEvent::Nothing,
            };
        }
    }

    /// Its event. For an entry that was recorded before format 9, only the events that something decides on are recovered.
    #[must_use]
    pub fn event(&self) -> Option<HistoryEvent> {
        match (&self.stated_event, &self.recovered) {
            (Some(event), _) | (None, RecoveredEvent::Event(event)) => Some(HistoryEvent::clone(event)),
            _ => None,
        }
    }

    pub(crate) fn is_rejection(&self) -> bool {
        matches!(self.stated_event.as_deref(), Some(HistoryEvent::Rejected { .. }))
            || self.recovered == RecoveredEvent::Rejection
    }

    /// Whether it records the reason that a person gave for a request, an approval or a rejection.
    #[must_use]
    pub fn has_reason(&self, given: &str) -> bool {
        match self.stated_event.as_deref() {
            Some(
                HistoryEvent::Requested { reason, .. }
                | HistoryEvent::Approved { reason, .. }
                | HistoryEvent::Rejected { reason, .. },
            ) => reason == given,
            Some(_) => false,
            None => self.what.ends_with(given),
        }
    }
}

/// JSON leaves an absent event out. A frame has no names, so it must have every field.
impl Serialize for HistoryItem {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let Self { index, at_millis, actor, run, phase, what, stated_event, recovered: _ } = self;
        let has_event = stated_event.is_some() || !serializer.is_human_readable();
        let mut fields = serializer.serialize_struct("HistoryItem", 6 + usize::from(has_event))?;
        fields.serialize_field("index", index)?;
        fields.serialize_field("at_millis", at_millis)?;
        fields.serialize_field("actor", actor)?;
        fields.serialize_field("run", run)?;
        fields.serialize_field("phase", phase)?;
        fields.serialize_field("what", what)?;
        if has_event {
            fields.serialize_field("event", stated_event)?;
        }
        fields.end()
    }
}
