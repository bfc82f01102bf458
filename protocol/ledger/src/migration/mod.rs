//! One migration as the ledger keeps it.

mod batches;
pub mod checking;
mod earlier;
pub mod following;
pub mod history;
mod kind;
pub mod late_files;
pub mod outage;
mod target;
pub mod tasks;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_model::data_plane::StagedTable;
use skein_model::data_plane::traffic::Traffic;
use skein_model::hash::Hash256;
use skein_model::ids::{
    Attempt, BatchId, BatchNo, ConnectionName, Epoch, Generation, MigrationId, NodeId, PolicyName, Run, StageNo,
    TableName, TableUuid,
};
use skein_model::named_enum;
use skein_model::plan::BatchTotals;
use skein_model::problem::{Code, Problem};
use skein_wire::Format;

use super::following::Following;
use crate::parts::{Fence, PlanSummary, Work};
pub use batches::{AllBatches, BatchCounts, Batches};
pub use earlier::{AbandonedRuns, EarlierRun, StageResults};
pub use kind::{RoundTrigger, RunKind};
pub(crate) use target::settled_guests;
pub use target::{
    LastCommit, Undo, account_of_displaced_rows, claim_of_first_commit, created_local_folder, has_read_all_rows,
    note_on_rows,
};

/// History items that are kept for one migration; older ones make room. Batches are not in it (they have their
/// own table), so this is reached only by a migration that people or failures turn over hundreds of times.
pub const HISTORY_LIMIT: usize = 500;

named_enum! {
    /// Where a migration is.
    #[derive(Default)]
    pub enum Phase {
        /// Waits for its turn to be inspected.
        #[default]
        Queued = "queued",
        /// Is inspected and planned.
        Preparation = "preparation",
        /// Its plan waits for an approval.
        Approval = "approval",
        /// Waits for a slot.
        Ready = "ready",
        /// Batches run.
        Execution = "execution",
        /// The staged table is written and read.
        Validation = "validation",
        /// An intent stands: the table is being published.
        Commit = "commit",
        /// The target is visible.
        Committed = "committed",
        /// The target is being rolled back.
        RollingBack = "rolling_back",
        /// The target was rolled back.
        RolledBack = "rolled_back",
        /// Stopped by a difference or by a person; goes on or ends on request.
        Paused = "paused",
        /// Failed for good; a person decides.
        Quarantined = "quarantined",
        /// Ended on request.
        Cancelled = "cancelled",
        /// A comparison has found the target equal to its source.
        Compared = "compared",
    }
}

impl Phase {
    /// The phase in the glossary's words, for people to read.
    #[must_use]
    pub fn label(self) -> &'static str {
        match self {
            Self::Preparation => "planning",
            Self::Approval => "awaiting approval",
            Self::Execution => "copying",
            Self::Validation => "validating",
            Self::Commit => "publishing",
            Self::Committed => "published",
            Self::RollingBack => "rolling back",
            Self::RolledBack => "rolled back",
            Self::Queued | Self::Ready | Self::Paused | Self::Quarantined | Self::Cancelled | Self::Compared => {
                self.as_str()
            }
        }
    }

    /// True for the ends of a run: nothing but a request moves it further.
    #[must_use]
    pub fn is_end(self) -> bool {
        matches!(self, Self::Committed | Self::RolledBack | Self::Quarantined | Self::Cancelled | Self::Compared)
    }

    /// True for the ends at which a migration was given up, and has nothing published.
    #[must_use]
    pub fn is_abandoned(self) -> bool {
        matches!(self, Self::Cancelled | Self::RolledBack)
    }

    /// True for the ends at which a policy has got what it asks for.
    #[must_use]
    pub fn is_success(self) -> bool {
        matches!(self, Self::Committed | Self::Compared)
    }

    /// True when a problem or a request has stopped it, so that a person must decide how it continues.
    #[must_use]
    pub fn is_stopped(self) -> bool {
        matches!(self, Self::Paused | Self::Quarantined)
    }

    /// True when the node works on it or will without being asked.
    #[must_use]
    pub fn is_active(self) -> bool {
        !self.is_end() && !matches!(self, Self::Paused | Self::Approval)
    }
}

/// One batch as the ledger keeps it.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct BatchState {
    /// The open hand-out.
    pub running: Option<Attempt>,
    /// The node that runs it, or that ran it to its end.
    pub runner: Option<NodeId>,
    /// When the open hand-out, or the one that did it, began, milliseconds since 1970; 0 for none.
    pub started_at: u64,
    /// When it was done, or failed last, milliseconds since 1970; 0 for never.
    pub ended_at: u64,
    /// Blob and totals, once it is done.
    pub done: Option<(Hash256, BatchTotals)>,
    /// Attempts that ended in a failure.
    pub failures: u32,
    /// Nodes that ended while they ran it, with no batch finished in between.
    pub deaths: Vec<NodeId>,
    /// Not before this time, milliseconds since 1970.
    pub not_before: u64,
    /// The last failure.
    pub problem: Option<Box<Problem>>,
}

impl BatchState {
    /// Ends the open hand-out; its number, if there was one.
    pub(super) fn close(&mut self) -> Option<Attempt> {
        let running = self.running.take();
        if running.is_some() {
            // Who has done it, and since when, stays known of a batch that is done already.
            (self.runner, self.started_at) = (None, 0);
        }
        running
    }
}

/// Retries of work that is not a batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct WorkState {
    /// Number of the present hand-out: part of the names of what it writes.
    pub attempt: Attempt,
    /// Failures in the present phase.
    pub failures: u32,
    /// Not before this time, milliseconds since 1970.
    pub not_before: u64,
}

/// A table that is going to be published, or was.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Intent {
    /// The run.
    pub run: Run,
    /// The plan.
    pub plan: Hash256,
    /// The table.
    pub table: StagedTable,
    /// Blob of its evidence.
    pub evidence: Hash256,
    /// When the intent was recorded, milliseconds since 1970.
    pub at_millis: u64,
    /// The rows that its commit takes out of the table.
    #[serde(default)]
    pub removed_rows: u64,
}

/// Why a target is taken back.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum WithdrawReason {
    /// It was cancelled after the intent.
    Cancel,
    /// It was rolled back.
    Rollback,
}

/// A tombstone: keeps the name from late registrations of a run that was taken back.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tombstone {
    /// Its metadata file.
    pub location: String,
    /// Its uuid.
    pub uuid: TableUuid,
    /// It stands under the name.
    pub placed: bool,
    /// It may be taken away at this time, milliseconds since 1970; 0 before it is placed.
    pub until: u64,
}

/// One line of a migration's history.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(remote = "Self")]
#[schemars(!remote)]
pub struct HistoryItem {
    /// Index of the entry.
    pub index: u64,
    /// When, milliseconds since 1970.
    pub at_millis: u64,
    /// A token's name, or `node`.
    pub actor: String,
    /// The run.
    pub run: Run,
    /// The phase after it.
    pub phase: Phase,
    /// The event, in a sentence.
    pub what: String,
    /// The event, for programs. Entries from before format 9 have none.
    // Decisions read `HistoryItem::event`, which also knows the entries of earlier releases.
    #[serde(default, rename = "event")]
    #[schemars(skip_serializing_if = "Option::is_none")]
    pub stated_event: Option<Box<history::HistoryEvent>>,
    /// The facts in the sentence of an entry without an event. They are not stored.
    #[serde(skip)]
    pub recovered: history::RecoveredEvent,
}

/// One dataset under one policy generation.
///
/// There may be hundreds of thousands, most of them waiting: what those have not yet lies elsewhere (boxed).
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Migration {
    /// Its id.
    pub id: MigrationId,
    /// Its policy.
    pub policy: PolicyName,
    /// The policy's generation.
    pub generation: Generation,
    /// The generation that it stands for: its own, or the last one that left it as it is and made no other migration of the
    /// dataset.
    pub stands_for: Generation,
    /// The source table.
    pub dataset: TableName,
    /// The target's connection.
    pub target_connection: ConnectionName,
    /// The target table.
    pub target: TableName,
    /// Greater goes first.
    pub priority: u8,
    /// Attempts before quarantine.
    pub attempts: u32,
    /// Whether its plan waits for an approval.
    pub approval_required: bool,
    /// The owner.
    pub owner: NodeId,
    /// The owner's epoch.
    pub epoch: Epoch,
    /// The present run.
    pub run: Run,
    /// Where it is.
    pub phase: Phase,
    /// Where it was before it was paused or quarantined.
    pub from: Option<Phase>,
    /// Why it is paused, quarantined, or not withdrawn.
    pub problem: Option<Box<Problem>>,
    /// The present run's plan.
    pub plan: Option<Box<PlanSummary>>,
    /// Blob of the refusal, where planning refused the dataset.
    pub refusal: Option<Hash256>,
    /// The plan that was approved last, by whom and when; stays over runs, so that the same plan need not be approved twice.
    pub approved: Option<Box<(Hash256, String, u64)>>,
    /// Batches by stage.
    pub stages: Vec<Batches>,
    /// Number of the next hand-out in this run.
    pub next_attempt: Attempt,
    /// Work that is not a batch.
    pub work: WorkState,
    /// When the last batch was done: the staged snapshot's time, milliseconds since 1970.
    pub executed_at: u64,
    /// The open or fulfilled intent of the present run.
    pub intent: Option<Box<Intent>>,
    /// Blob of the evidence that made it pause.
    pub difference: Option<Hash256>,
    /// Why the target is being taken back, if it is.
    pub withdrawing: Option<WithdrawReason>,
    /// The tombstone under the name, or about to be.
    pub tombstone: Option<Box<Tombstone>>,
    /// Staged files that nothing refers to may exist.
    pub uncollected: bool,
    /// When it was created, milliseconds since 1970.
    pub created_at: u64,
    /// When its phase changed last, milliseconds since 1970.
    pub changed_at: u64,
    /// When its target became visible, milliseconds since 1970.
    pub committed_at: Option<u64>,
    /// What happened to it.
    pub history: Vec<HistoryItem>,
    /// The rules that were approved last, as [`super::entry::RulesApproval::key`].
    pub approved_rules: Option<Box<Hash256>>,
    /// The removal of rows that was approved last.
    pub approved_removal: Option<Box<crate::parts::RemovalBound>>,
    /// Whether the last approval answered a question about the source, and not only the rules.
    pub has_answer: bool,
    /// The run before this one, if its finished batches may be kept.
    pub earlier: Option<Box<EarlierRun>>,
    /// Rounds and lag of the published table.
    pub following: Option<Box<Following>>,
    /// All source tables, if it is a merge. `dataset` is the first.
    pub merged: Vec<TableName>,
    /// Whether it only compares its target, which it never claims or changes.
    pub compares: bool,
    /// The verdict of the present run's comparison.
    pub compared: Option<Box<tasks::Verified>>,
    /// The outage that its last job met. Read it through [`State::outage_of`](super::State::outage_of).
    pub outage: Option<Box<outage::Outage>>,
    /// Present while its last stages are those of its validation.
    pub checking: Option<Box<checking::Checking>>,
    /// The results of the batches that have inferred column types, until a plan is made from them.
    #[serde(default)]
    pub inferred: Vec<Hash256>,
    /// The requests and bytes that all its runs have cost.
    pub traffic: Option<Box<Traffic>>,
    /// Whether the present run is planned under the policy's proposed version. It then writes nothing.
    pub is_proposed: bool,
    /// The run in which a version with new rules for this table was approved, until a round has taken those rules.
    pub revised_in: Option<Run>,
    /// Present once a plan has waited for a team that protects its source.
    pub review: Option<Box<crate::protected::SourceReview>>,
    /// Present from a new mask until the table has it and its clear history is gone.
    pub mask_status: Option<tasks::MaskStatus>,
    /// The runs that were given up without an intent, until their files are collected.
    pub abandoned: Option<AbandonedRuns>,
}

impl Migration {
    /// Whether its problem has this code.
    #[must_use]
    pub fn has_problem(&self, code: Code) -> bool {
        self.problem.as_ref().is_some_and(|problem| problem.code == code)
    }

    /// Whether it is cut over, and its source is retired.
    #[must_use]
    pub fn has_retired_source(&self) -> bool {
        self.handover().is_some_and(|handover| handover.retired.is_some())
    }

    /// Whether it is cut over, and its source is not retired yet.
    #[must_use]
    pub fn awaits_retirement(&self) -> bool {
        self.handover().is_some_and(|handover| handover.retired.is_none())
    }

    /// The hash of its present plan.
    #[must_use]
    pub fn plan_hash(&self) -> Option<Hash256> {
        self.plan.as_ref().map(|plan| plan.hash)
    }

    /// How many rounds have been recorded since its first copy.
    #[must_use]
    pub fn round_count(&self) -> u64 {
        self.following.as_ref().map_or(0, |following| following.rounds)
    }

    /// What its owner puts on its entries.
    #[must_use]
    pub fn fence(&self) -> Fence {
        Fence { migration: self.id, run: self.run, epoch: self.epoch }
    }

    /// Its source tables.
    pub fn datasets(&self) -> impl Iterator<Item = &TableName> {
        std::iter::once(&self.dataset).chain(self.merged.iter().skip(1))
    }

    /// Whether the present run only infers column types.
    #[must_use]
    pub fn is_inferring(&self) -> bool {
        self.plan.as_ref().is_some_and(|plan| plan.is_inference)
    }

    /// The present run's plan, unless that only infers column types and so says nothing about the table.
    #[must_use]
    pub fn table_plan(&self) -> Option<&PlanSummary> {
        self.plan.as_deref().filter(|plan| !plan.is_inference)
    }

    /// The plan of its first copy.
    #[must_use]
    pub fn first_plan(&self) -> Option<&PlanSummary> {
        self.first_publication().map(|first| &first.plan).or(self.table_plan())
    }

    /// The intent of its first copy.
    #[must_use]
    pub fn first_intent(&self) -> Option<&Intent> {
        self.first_publication().map(|first| &first.intent).or(self.intent.as_deref())
    }

    /// The question that it waits for a person to answer.
    #[must_use]
    pub fn question(&self) -> Option<&String> {
        if self.phase != Phase::Approval {
            return None;
        }
        let of_rules = || self.plan.as_ref()?.rules.as_ref()?.question.as_ref();
        self.open_review().map(|review| &review.question).or_else(of_rules)
    }

    /// Whether a person has answered the question of exactly the present plan, which may have waited for a long time.
    #[must_use]
    pub fn is_answered(&self) -> bool {
        let has_question = self.plan.as_ref().and_then(|plan| plan.rules.as_ref()?.question.as_ref()).is_some();
        has_question && self.approved.as_ref().map(|given| given.0) == self.plan_hash()
    }

    /// Why its table can have no rounds in a fleet of this format, if it cannot.
    #[must_use]
    pub fn without_rounds(&self, format: Format) -> Option<&str> {
        if format >= Format::ROUNDS_FOR_ALL { None } else { self.plan.as_ref()?.without_rounds.as_deref() }
    }

    /// The stage whose batches are not all done.
    #[must_use]
    pub fn open_stage(&self) -> Option<usize> {
        self.stages.iter().position(|batches| batches.counts().has_open())
    }

    /// The batch named `id`.
    #[must_use]
    pub fn batch(&self, id: BatchId) -> Option<&BatchState> {
        self.stages.get(id.stage.0 as usize)?.get(id.batch.0 as usize)
    }

    /// Whether the batch named `id` is running in this attempt.
    #[must_use]
    pub fn is_running(&self, id: BatchId, attempt: Attempt) -> bool {
        self.batch(id).is_some_and(|batch| batch.running == Some(attempt))
    }

    /// The batches of all stages that [`Batches::select`] finds.
    pub fn batches_where(&self, wanted: fn(&BatchCounts) -> bool) -> impl Iterator<Item = (BatchId, &BatchState)> {
        (0_u32..).map(StageNo).zip(&self.stages).flat_map(move |(stage, batches)| {
            batches.select(wanted).map(move |(number, batch)| (BatchId { stage, batch: BatchNo(number as u32) }, batch))
        })
    }

    /// Changes a batch that is known to exist.
    pub(super) fn update_batch<R>(&mut self, id: BatchId, change: impl FnOnce(&mut BatchState) -> R) -> R {
        self.stages[id.stage.0 as usize].update(id.batch.0 as usize, change)
    }

    /// Changes the batches of all stages that [`Batches::select`] finds.
    pub(super) fn update_batches(
        &mut self,
        wanted: impl Fn(&BatchCounts) -> bool,
        mut change: impl FnMut(&mut BatchState),
    ) {
        self.stages.iter_mut().for_each(|batches| batches.update_where(&wanted, &mut change));
    }

    /// Batches that are done, and all batches.
    #[must_use]
    pub fn batch_counts(&self) -> (u32, u32) {
        let counts = BatchCounts::of_stages(&self.stages);
        (counts.done, counts.all)
    }

    /// Batches that are running.
    #[must_use]
    pub fn running(&self) -> u32 {
        self.stages.iter().map(|batches| batches.counts().running).sum()
    }

    /// Batches that are running: the open hand-out and the failures before it.
    #[must_use]
    pub fn running_batches(&self) -> Vec<(BatchId, Attempt, u32)> {
        let running = self.batches_where(BatchCounts::has_running);
        running.filter_map(|(id, batch)| Some((id, batch.running?, batch.failures))).collect()
    }

    /// Totals over the batches that are done and write data (the last stage), and over those that only read.
    #[must_use]
    pub fn totals(&self) -> BatchTotals {
        self.totals_of(self.planned_stages())
    }

    /// The batches of its first copy.
    #[must_use]
    pub fn first_stages(&self) -> &[Batches] {
        self.first_publication().map_or(self.planned_stages(), |first| &first.stages)
    }

    /// The [totals](Self::totals) of some run's batches.
    #[must_use]
    pub fn totals_of(&self, stages: &[Batches]) -> BatchTotals {
        let mut totals = stages.last().map(|batches| batches.counts().totals).unwrap_or_default();
        if self.compares {
            totals.rows_out = 0;
        }
        // A packing stage repeats the counts of the stage before it, unit by unit.
        totals.rows_in = stages.iter().map(|batches| batches.counts().totals.rows_in).max().unwrap_or(0);
        totals
    }

    /// When a run began to move data, milliseconds since 1970; absent before, and where its history is too long to say.
    #[must_use]
    pub fn worked_since(&self, run: Run) -> Option<u64> {
        if self.history.len() >= HISTORY_LIMIT {
            return None;
        }
        let of_run = self.history.iter().filter(|item| item.run == run);
        let mut works = of_run.filter(|item| matches!(item.phase, Phase::Execution | Phase::Validation));
        works.next().map(|item| item.at_millis)
    }

    /// Whether it is cancelled because an approver has rejected its plan.
    #[must_use]
    pub fn is_rejected(&self) -> bool {
        let mut since_end = self.history.iter().rev().take_while(|item| item.phase == Phase::Cancelled);
        self.phase == Phase::Cancelled && since_end.any(HistoryItem::is_rejection)
    }

    /// Whether the policies that run after its own wait for it, unless it is superseded. A cancellation gives the table up. A
    /// rejection or a rollback says only that this attempt was wrong.
    #[must_use]
    pub fn is_unfinished(&self) -> bool {
        match self.phase {
            Phase::Committed | Phase::Compared => false,
            Phase::Cancelled => self.is_rejected(),
            _ => !self.is_published(),
        }
    }

    /// True while the name of its target must not be used by another migration.
    #[must_use]
    pub fn claims_target(&self) -> bool {
        !self.compares && !self.phase.is_abandoned()
    }

    /// True when its target is published or about to be, or is being taken back: a new generation of its policy leaves
    /// it alone.
    #[must_use]
    pub fn is_settled(&self) -> bool {
        let ended = self.phase.is_abandoned();
        !ended && (self.intent.is_some() || self.withdrawing.is_some() || self.committed_at.is_some())
    }

    /// True when staged files that nothing refers to may exist and are to be removed after the run's end.
    #[must_use]
    pub fn has_uncollected_files(&self) -> bool {
        self.uncollected && self.plan_to_collect().is_some()
    }

    /// True when its owner has files to remove after the run's end.
    #[must_use]
    pub fn collects(&self) -> bool {
        self.has_uncollected_files() || self.awaits_purge()
    }

    /// The staged snapshot's time, milliseconds since 1970: that of the last batch, or, without any batch, of the plan.
    #[must_use]
    pub fn staged_at(&self) -> u64 {
        if self.executed_at == 0 { self.changed_at } else { self.executed_at }
    }

    /// The failing work of the present phase, in the terms of entries.
    #[must_use]
    pub fn current_work(&self) -> Option<Work> {
        match self.step() {
            Phase::Preparation => Some(Work::Prepare),
            Phase::Validation => Some(Work::Validate),
            Phase::Commit => Some(Work::Publish),
            Phase::RollingBack => Some(Work::Withdraw),
            _ => None,
        }
    }
}
