//! What the ledger keeps of a table after its first publication.
//!
//! A round is a run of the migration. It takes the steps of a first copy while the migration's phase stays `committed`, and
//! shows another phase only when it needs a person.

use std::borrow::Cow;

use serde::{Deserialize, Serialize};
use skein_model::hash::Hash256;
use skein_model::problem::Problem;
use skein_model::round::TargetVersion;

use super::tasks::{Handover, MaskingRound, RevertOrder, Task, Verified};
use super::{Batches, Intent, Migration, Phase};
use crate::parts::PlanSummary;

/// Records of rounds that are kept for each table.
pub const ROUNDS_KEPT: usize = 100;

/// A published table that is followed or was synced.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Following {
    /// The first publication, from the moment when a round takes its place in the migration.
    pub first: Option<Publication>,
    /// The open round.
    pub round: Option<OpenRound>,
    /// How many rounds were recorded.
    pub rounds: u64,
    /// Blobs of the newest rounds' records, the oldest first.
    pub records: Vec<Hash256>,
    /// The plans of the newest rounds that were approved, the oldest first. The plans of other rounds are not kept.
    pub approved_plans: Vec<Hash256>,
    /// Blob of the index. Before the first round it follows from the first publication.
    pub index: Option<Hash256>,
    /// How many of the newest records are not folded into the index.
    pub unfolded: u32,
    /// The table after the last recorded round.
    pub table: Option<TableState>,
    /// How far it is behind its source.
    pub lag: Lag,
    /// How many syncs were requested.
    pub syncs_requested: u64,
    /// How many of them a round has answered.
    pub syncs_answered: u64,
    /// How many of the newest requests in a row asked only for settled partitions.
    pub settled_syncs: u64,
    /// Who requested the last sync or task.
    pub requested_by: String,
    /// The task that waits or runs.
    pub task: Option<Task>,
    /// Why the last task was not done.
    pub task_problem: Option<Box<Problem>>,
    /// The last verification.
    pub verified: Option<Verified>,
    /// The number of its last cut-over.
    pub cutover: Option<u64>,
    /// Present once it is handed over.
    pub handover: Option<Handover>,
    /// The fingerprint of the late writes that were alerted before a copy of them was requested. Their next alert is no news.
    pub repeated_late: u64,
    /// Present while polls, schedules and the cut-overs of its policy leave it out.
    pub left_out: Option<LeftOut>,
    /// The table's window of partitions after the last recorded round.
    pub window: Option<String>,
    /// The rows that the last recorded round took out of the table.
    #[serde(default)]
    pub removed_rows: u64,
    /// The last round that masked published values.
    pub masking_round: Option<MaskingRound>,
    /// When a round last gave the table other rules, in milliseconds since 1970; 0 if none has.
    pub rules_changed_at: u64,
    /// Present from the request of its revert until it is back.
    pub revert: Option<RevertOrder>,
    /// The only version that the present task may repair. Nobody has given up the rows of another one.
    pub repairable: Option<TargetVersion>,
}

impl Following {
    /// Whether syncs are open, and all of them ask only for settled partitions.
    #[must_use]
    pub fn syncs_only_settled(&self) -> bool {
        (1..=self.settled_syncs).contains(&self.syncs_requested.saturating_sub(self.syncs_answered))
    }
}

/// Why a published table is left out.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum LeftOut {
    /// A person asked for it.
    ByRequest,
    /// Its policy no longer selects its source.
    Excluded,
}

/// The run that first published a table.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Publication {
    /// Its plan.
    pub plan: PlanSummary,
    /// Its batches.
    pub stages: Vec<Batches>,
    /// Its intent.
    pub intent: Intent,
}

/// A round that has begun.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OpenRound {
    /// Its step, named by the phase in which a first copy takes it.
    pub step: Phase,
    /// Blob of the partitions that a poll found settled. A sync has none: it takes every partition that no job is writing.
    pub settled: Option<Hash256>,
    /// When it began, milliseconds since 1970.
    pub opened_at: u64,
    /// The syncs that it answers.
    pub answers: u64,
    /// Whether it does the table's task.
    pub is_task: bool,
}

/// A published table after a round.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct TableState {
    /// Its version. Another one means that somebody else has committed.
    pub version: TargetVersion,
    /// Rows.
    pub rows: u64,
    /// Bytes of its data files.
    pub bytes: u64,
    /// When the round ended, milliseconds since 1970.
    pub at_millis: u64,
    /// Partitions that were rolled back, and that rounds leave alone.
    pub held: u32,
}

/// How far a table is behind its source. Polls that change nothing but `as_of` are not recorded.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Lag {
    /// Partitions that differ from the source.
    pub behind: u32,
    /// Every change of the source from before this time is in the table. Milliseconds since 1970; 0 if unknown.
    pub as_of: u64,
    /// Why polls fail, or why a partition is not copied.
    pub problem: Option<Box<Problem>>,
    /// Since when the lag exceeds the policy's `maxLag`.
    pub overdue_since: Option<u64>,
    /// Whether the poll skipped partitions. `as_of` is then no later than the last complete listing.
    #[serde(default)]
    pub is_partial: bool,
}

/// A round's record, as its last entry names it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecordedRound {
    /// Blob of the record.
    pub record: Hash256,
    /// Blob of a new index that includes it.
    pub index: Option<Hash256>,
    /// The table afterwards.
    pub table: TableState,
    /// Whether the round's snapshot was committed, so that its data files are live.
    pub is_committed: bool,
    /// The table's window of partitions afterwards.
    pub window: Option<String>,
    /// Present if it has masked published values.
    pub masking: Option<MaskingRound>,
}

impl Migration {
    /// When a round last gave the table other rules, or 0. An earlier scan has checked its jobs against the old ones.
    #[must_use]
    pub fn rules_changed_at(&self) -> u64 {
        self.following.as_ref().map_or(0, |following| following.rules_changed_at)
    }

    /// The open round.
    #[must_use]
    pub fn round(&self) -> Option<&OpenRound> {
        self.following.as_ref()?.round.as_ref()
    }

    /// Why it is left out, if it is.
    #[must_use]
    pub fn left_out(&self) -> Option<LeftOut> {
        self.following.as_ref()?.left_out
    }

    /// The phase whose work comes next: that of the open round, or the migration's own.
    #[must_use]
    pub fn step(&self) -> Phase {
        if self.phase == Phase::Validation && self.checking.as_ref().is_some_and(|checking| checking.is_open) {
            return Phase::Execution;
        }
        self.round().filter(|_| self.phase == Phase::Committed).map_or(self.phase, |round| round.step)
    }

    /// Moves the migration, or its open round, to `phase`.
    pub(crate) fn set_step(&mut self, phase: Phase) {
        let is_routine = phase.is_active() && phase != Phase::RollingBack;
        match self.following.as_mut().and_then(|following| following.round.as_mut()).filter(|_| is_routine) {
            Some(round) => (round.step, self.phase) = (phase, Phase::Committed),
            None if phase == Phase::Execution && self.checking.is_some() => self.phase = Phase::Validation,
            None => self.phase = phase,
        }
    }

    /// Keeps the open round's plan beyond the round's end, if an approval names it.
    pub(crate) fn keep_approved_plan(&mut self) {
        let approved = self.approved.as_ref().map(|approved| approved.0);
        if let Some(plan) = approved.filter(|_| self.round().is_some() && approved == self.plan_hash())
            && let Some(following) = &mut self.following
            && !following.approved_plans.contains(&plan)
        {
            if following.approved_plans.len() >= ROUNDS_KEPT {
                following.approved_plans.remove(0);
            }
            following.approved_plans.push(plan);
        }
    }

    /// Whether its table is visible and is not being rolled back, whatever phase a round has left it in.
    #[must_use]
    pub fn is_published(&self) -> bool {
        self.committed_at.is_some() && self.withdrawing.is_none()
    }

    /// The first publication, once a round has begun.
    #[must_use]
    pub fn first_publication(&self) -> Option<&Publication> {
        self.following.as_ref()?.first.as_ref()
    }

    /// The rows that its last round, or else its first load, took out of the table.
    #[must_use]
    pub fn removed_rows(&self) -> u64 {
        match self.following.as_deref() {
            _ if !self.is_published() => 0,
            Some(following) if following.rounds > 0 => following.removed_rows,
            _ => self.first_intent().map_or(0, |intent| intent.removed_rows),
        }
    }

    /// The window of partitions that its published rows have, or else that of its plan. The policy may have another one by now.
    #[must_use]
    pub fn published_window(&self) -> Option<&str> {
        match self.following.as_deref() {
            Some(following) if following.rounds > 0 => following.window.as_deref(),
            Some(Following { first: Some(first), .. }) => first.plan.window.as_deref(),
            _ => self.plan.as_ref()?.window.as_deref(),
        }
    }

    /// The migration with the plan, batches and intent of its first publication, unless a round needs a person.
    #[must_use]
    pub fn as_published(&self) -> Cow<'_, Self> {
        let is_stopped_round = self.round().is_some() && self.phase != Phase::Committed;
        match self.first_publication().filter(|_| !is_stopped_round) {
            None => Cow::Borrowed(self),
            Some(first) => Cow::Owned(Self {
                run: first.intent.run,
                plan: Some(Box::new(first.plan.clone())),
                stages: first.stages.clone(),
                checking: None,
                intent: Some(Box::new(first.intent.clone())),
                ..self.clone()
            }),
        }
    }

    /// The blobs that its record names. Voters keep them, and no node removes them.
    pub fn documents(&self) -> impl Iterator<Item = Hash256> {
        let first = self.first_publication();
        let stages = self.stages.iter().chain(first.into_iter().flat_map(|first| &first.stages));
        let done = stages.flatten().filter_map(|batch| batch.done).map(|(hash, _)| hash);
        let intents = self.intent.as_deref().into_iter().chain(first.map(|first| &first.intent));
        let earlier = self.earlier.iter().flat_map(|earlier| earlier.result_blobs().chain([earlier.plan]));
        let rounds = self.following.iter().flat_map(|following| {
            following.records.iter().chain(&following.approved_plans).copied().chain(following.index)
        });
        done.chain(self.plan.as_ref().map(|plan| plan.hash))
            .chain(first.map(|first| first.plan.hash))
            .chain(intents.map(|intent| intent.evidence))
            .chain(self.abandoned.map(|runs| runs.plan))
            .chain(self.refusal)
            .chain(self.checking.as_ref().map(|checking| checking.document))
            .chain(self.inferred.iter().copied())
            .chain(self.difference)
            .chain(earlier)
            .chain(rounds)
            .chain(self.verified().map(|verified| verified.document))
            .chain(self.handover().and_then(|handover| Some(handover.retired?.1)))
            .chain(self.round().and_then(|round| round.settled))
    }
}
