//! Plain views of migrations and nodes, small enough to be kept for every one of them.
//!
//! In: records of the ledger. Out: [`MigrationView`]s and [`Seen`]s, which the invariants compare before and after an entry.
//! Not here: what must be true of them.

use std::collections::BTreeSet;

use skein_ledger::entry::{Entry, RulesApproval};
use skein_ledger::members::{Member, Standing};
use skein_ledger::migration::{BatchCounts, BatchState, Batches, Migration, Phase, WithdrawReason};
use skein_ledger::tasks::{Comparison, Depth, Task};
use skein_model::hash::Hash256;
use skein_model::ids::{Attempt, BatchId, Epoch, Generation, NodeId, PolicyName, Run, SessionNo, TableUuid};
use skein_model::problem::Code;

/// A migration as far as the invariants look at it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MigrationView {
    /// Its policy.
    pub policy: PolicyName,
    /// The generation of the policy that it stands for.
    pub generation: Generation,
    /// Attempts before quarantine.
    pub attempts: u32,
    /// Whether its plan waits for an approval.
    pub approval_required: bool,
    /// The owner.
    pub owner: NodeId,
    /// The owner's epoch.
    pub epoch: Epoch,
    /// The run.
    pub run: Run,
    /// Where it is.
    pub phase: Phase,
    /// Where it was before it was paused or quarantined.
    pub from: Option<Phase>,
    /// The code of its problem.
    pub problem: Option<Code>,
    /// The plan's hash, and its rows by the footers.
    pub plan: Option<Box<(Hash256, Option<u64>)>>,
    /// The approved plan, and who approved it.
    pub approved: Option<Box<(Hash256, String)>>,
    /// Batches by stage. They share their memory with the state for as long as that does not change them.
    pub stages: Vec<Batches>,
    /// Number of the next hand-out.
    pub next_attempt: Attempt,
    /// The present hand-out of work that is not a batch.
    pub work_attempt: Attempt,
    /// Failures of that work in the present phase.
    pub work_failures: u32,
    /// The intent of the run.
    pub intent: Option<Box<IntentView>>,
    /// Why the target is being taken back.
    pub withdrawing: Option<WithdrawReason>,
    /// The tombstone: where, whether it stands, until when.
    pub tombstone: Option<Box<(String, bool, u64)>>,
    /// When its target became visible.
    pub committed_at: Option<u64>,
    /// When its phase changed last.
    pub changed_at: u64,
    /// Lines of its history.
    pub history: usize,
    /// The phase that lists show. While a round needs nobody it is `committed`, and `phase` is the round's step.
    pub shown: Phase,
    /// Whether the rejection of its plan has ended it.
    pub is_rejected: bool,
    /// Whether a round is open.
    pub has_round: bool,
    /// How many rounds were recorded, once one has begun.
    pub rounds: Option<u64>,
    /// The approval that the plan needs, if that is of its rules.
    pub rules: Option<Box<RulesApproval>>,
    /// The rules that were approved.
    pub approved_rules: Option<Box<Hash256>>,
    /// Results of the last run that this one may keep.
    pub earlier: BTreeSet<Hash256>,
    /// The task that waits or runs.
    pub task: Option<Box<Task>>,
    /// Whether the open round does that task.
    pub is_task: bool,
    /// Depth and result of its last verification, and how many rounds it had then.
    pub verified: Option<(Depth, Comparison, u64)>,
    /// Whether its hand-over is recorded.
    pub has_handover: bool,
    /// Whether its revert is requested, and it is not back yet.
    pub has_revert_order: bool,
    /// Whether its plan changes a table that exists.
    pub is_change: bool,
    /// The first stage of check batches, while its validation has some.
    pub first_check_stage: Option<usize>,
    /// Whether its run is planned under a pending version of the policy, and is not cancelled.
    pub is_proposed: bool,
    /// Whether an approved version has new rules for it, which it has not planned yet.
    pub is_revised: bool,
    /// Whether its plan only infers column types.
    pub is_inferring: bool,
}

/// One batch before and after an entry.
pub(crate) struct BatchChange<'a> {
    pub(crate) stage: usize,
    pub(crate) number: usize,
    pub(crate) before: &'a BatchState,
    pub(crate) after: &'a BatchState,
}

/// A table that is going to be published, or was.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IntentView {
    /// The run.
    pub run: Run,
    /// The plan.
    pub plan: Hash256,
    /// Its metadata file.
    pub location: String,
    /// The hash of that file.
    pub metadata_hash: Hash256,
    /// Its uuid.
    pub uuid: TableUuid,
    /// Its rows.
    pub rows: u64,
    /// Its data files.
    pub files: u64,
    /// Blob of its evidence.
    pub evidence: Hash256,
}

impl MigrationView {
    /// Whether its table is visible and is not being rolled back.
    #[must_use]
    pub fn is_published(&self) -> bool {
        self.committed_at.is_some() && self.withdrawing.is_none()
    }

    /// Whether its table is handed over, or is being handed over or taken back.
    #[must_use]
    pub fn is_handed_over(&self) -> bool {
        self.has_handover
            || self.has_revert_order
            || matches!(self.task.as_deref(), Some(Task::HandOver | Task::Revert))
    }

    /// What is seen of a migration.
    #[must_use]
    pub fn of(migration: &Migration) -> Self {
        Self {
            policy: migration.policy.clone(),
            generation: migration.stands_for,
            attempts: migration.attempts,
            approval_required: migration.approval_required,
            owner: migration.owner,
            epoch: migration.epoch,
            run: migration.run,
            phase: migration.step(),
            from: migration.from,
            problem: migration.problem.as_ref().map(|problem| problem.code),
            plan: migration.plan.as_ref().map(|plan| Box::new((plan.hash, plan.rows))),
            approved: migration.approved.as_ref().map(|approved| Box::new((approved.0, approved.1.clone()))),
            stages: migration.stages.clone(),
            next_attempt: migration.next_attempt,
            work_attempt: migration.work.attempt,
            work_failures: migration.work.failures,
            intent: migration.intent.as_ref().map(|intent| {
                Box::new(IntentView {
                    run: intent.run,
                    plan: intent.plan,
                    location: intent.table.metadata_location.clone(),
                    metadata_hash: intent.table.metadata_hash,
                    uuid: intent.table.uuid,
                    rows: intent.table.rows,
                    files: intent.table.files,
                    evidence: intent.evidence,
                })
            }),
            withdrawing: migration.withdrawing,
            tombstone: migration
                .tombstone
                .as_ref()
                .map(|tombstone| Box::new((tombstone.location.clone(), tombstone.placed, tombstone.until))),
            committed_at: migration.committed_at,
            changed_at: migration.round().map_or(migration.changed_at, |round| round.opened_at),
            history: migration.history.len(),
            shown: migration.phase,
            is_rejected: migration.is_rejected(),
            task: migration.task().cloned().map(Box::new),
            is_task: migration.open_task().is_some(),
            verified: migration.verified().map(|verified| (verified.depth, verified.result, verified.rounds)),
            is_change: migration.is_change(),
            is_proposed: migration.is_proposed && !matches!(migration.phase, Phase::Cancelled | Phase::RolledBack),
            is_revised: migration.revised_in.is_some(),
            is_inferring: migration.is_inferring(),
            first_check_stage: migration.checking.as_ref().map(|checking| checking.first_stage as usize),
            has_handover: migration.handover().is_some(),
            has_revert_order: migration.revert_order().is_some(),
            has_round: migration.round().is_some(),
            rounds: migration.following.as_ref().filter(|one| one.first.is_some()).map(|one| one.rounds),
            rules: migration.plan.as_ref().and_then(|plan| plan.rules.clone()),
            approved_rules: migration.approved_rules.clone(),
            earlier: migration.earlier.iter().flat_map(|run| run.result_blobs()).collect(),
        }
    }

    /// The phase that a pause or a quarantine records. Check batches count as the validation.
    pub(crate) fn stops_in(&self) -> Phase {
        if self.first_check_stage.is_some() { Phase::Validation } else { self.phase }
    }

    /// One batch.
    #[must_use]
    pub fn batch(&self, id: BatchId) -> Option<&BatchState> {
        self.stages.get(id.stage.0 as usize)?.get(id.batch.0 as usize)
    }

    /// All batches.
    pub fn batches(&self) -> impl Iterator<Item = &BatchState> {
        self.stages.iter().flatten()
    }

    /// The batches that differ from those of `before`, and those that `entry` may have had to change. For all others, a rule
    /// about one batch holds as it did before.
    pub(crate) fn batch_changes<'a>(&'a self, before: &'a Self, entry: &Entry) -> Vec<BatchChange<'a>> {
        let named = match entry {
            Entry::BatchStarted { batch, .. } | Entry::BatchDone { batch, .. } | Entry::BatchFailed { batch, .. } => {
                Some(*batch)
            }
            _ => None,
        };
        // A finished batch clears all deaths, and the end of a node adds one to the batches that it ran.
        let is_concerned = |counts: &BatchCounts| counts.with_deaths > 0 || named.is_none() && counts.has_running();
        let mut changes = Vec::new();
        for (stage, (later, earlier)) in self.stages.iter().zip(&before.stages).enumerate() {
            let mut numbers = BTreeSet::from_iter(later.differences(earlier));
            numbers.extend(named.filter(|id| id.stage.0 as usize == stage).map(|id| id.batch.0 as usize));
            numbers.extend(earlier.select(is_concerned).map(|(number, _)| number));
            let change =
                |number| Some(BatchChange { stage, number, before: earlier.get(number)?, after: later.get(number)? });
            changes.extend(numbers.into_iter().filter_map(change));
        }
        changes
    }

    /// Whether every batch is done.
    #[must_use]
    pub fn is_executed(&self) -> bool {
        self.batches().all(|batch| batch.done.is_some())
    }

    /// Whether any batch is handed out.
    #[must_use]
    pub fn runs(&self) -> bool {
        BatchCounts::of_stages(&self.stages).has_running()
    }
}

/// A node as far as the invariants look at it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Seen {
    /// Where it stands.
    pub standing: Standing,
    /// Whether it shall own nothing.
    pub draining: bool,
    /// Its last session.
    pub session: SessionNo,
    /// What it runs at once.
    pub slots: u32,
}

impl Seen {
    /// What is seen of a node.
    #[must_use]
    pub fn of(member: &Member) -> Self {
        Self { standing: member.standing, draining: member.draining, session: member.session, slots: member.seat.slots }
    }

    /// Whether it works at the moment.
    #[must_use]
    pub fn is_active(&self) -> bool {
        self.standing == Standing::Active
    }
}
