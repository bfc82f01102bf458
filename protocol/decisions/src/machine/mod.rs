//! The migration's state machine: what its owner does next, and which entry an outcome becomes.
//!
//! In: a migration as the ledger has it, the time, outcomes of effects. Out: [`Step`]s and entries.
//! Level-triggered: the next step follows from the recorded state alone, so an owner that starts anew goes on
//! where the record ends. Not here: doing anything (the node), which migration gets a slot (`schedule`).

pub mod drops;
mod giving_up;
pub mod misreported;
pub mod outage;
pub mod outcome;
mod precondition;
pub mod publishing;
pub mod reserving;
#[cfg(test)]
mod tests;

use skein_ledger::migration::{Batches, Migration, Phase};
use skein_model::ids::{BatchId, BatchNo, StageNo};

pub use giving_up::give_up;
pub use precondition::Precondition;

/// What the owner of a migration can do now.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Step {
    /// Nothing, until an entry changes the migration.
    Wait,
    /// Nothing before this time, milliseconds since 1970.
    WaitUntil(u64),
    /// Record that the preparation starts.
    StartPreparation,
    /// Inspect the dataset and plan it.
    Prepare,
    /// Hand out any of its [`FreeBatches`].
    Batches,
    /// Write the staged table, read it, list the source again.
    Validate,
    /// Register the intended table, or find out whether it is registered.
    Publish,
    /// Take the target's name back.
    Withdraw,
    /// Take the tombstone away.
    ReleaseTombstone,
    /// Remove staged files that nothing refers to.
    Collect,
}

/// What the owner does next.
#[must_use]
pub fn next(migration: &Migration, now: u64) -> Step {
    let work = |step: Step| {
        if migration.work.not_before > now { Step::WaitUntil(migration.work.not_before) } else { step }
    };
    match migration.step() {
        Phase::Queued => Step::StartPreparation,
        Phase::Preparation => work(Step::Prepare),
        Phase::Ready | Phase::Execution => batches(migration, now),
        Phase::Validation => work(Step::Validate),
        Phase::Commit => work(Step::Publish),
        Phase::RollingBack => work(Step::Withdraw),
        Phase::Approval | Phase::Paused => Step::Wait,
        Phase::Committed | Phase::RolledBack | Phase::Quarantined | Phase::Cancelled | Phase::Compared => {
            rest(migration, now)
        }
    }
}

fn batches(migration: &Migration, now: u64) -> Step {
    match migration.open_stage().and_then(|stage| migration.stages[stage].counts().free_at) {
        Some(time) if time <= now => Step::Batches,
        Some(time) => Step::WaitUntil(time),
        None => Step::Wait,
    }
}

/// The queue of a migration's batches that can be handed out now. Reading it costs only as much as is taken from it.
#[derive(Debug, Clone, Copy)]
pub struct FreeBatches<'a> {
    stage: StageNo,
    batches: &'a Batches,
    now: u64,
}

impl<'a> FreeBatches<'a> {
    /// `None` unless the migration's next step is [`Step::Batches`].
    #[must_use]
    pub fn of(migration: &'a Migration, now: u64) -> Option<Self> {
        if next(migration, now) != Step::Batches {
            return None;
        }
        let stage = migration.open_stage()?;
        Some(Self { stage: StageNo(stage as u32), batches: &migration.stages[stage], now })
    }

    /// From the first to the last.
    pub fn forwards(self) -> impl Iterator<Item = BatchId> + 'a {
        self.batches.select(move |counts| counts.has_free(self.now)).map(move |(number, _)| self.id(number))
    }

    /// From the last to the first.
    pub fn backwards(self) -> impl Iterator<Item = BatchId> + 'a {
        self.batches.select_backwards(move |counts| counts.has_free(self.now)).map(move |(number, _)| self.id(number))
    }

    /// Whether this batch is one of them.
    #[must_use]
    pub fn contains(self, id: BatchId) -> bool {
        let Some(batch) = self.batches.get(id.batch.0 as usize) else { return false };
        id.stage == self.stage && batch.running.is_none() && batch.done.is_none() && batch.not_before <= self.now
    }

    fn id(self, number: usize) -> BatchId {
        BatchId { stage: self.stage, batch: BatchNo(number as u32) }
    }
}

/// What is left to do for a run that has ended.
fn rest(migration: &Migration, now: u64) -> Step {
    let has_cleanup = migration.collects() || migration.tombstone.is_some();
    if has_cleanup && migration.outage.is_some() && migration.work.not_before > now {
        return Step::WaitUntil(migration.work.not_before);
    }
    if migration.collects() {
        return Step::Collect;
    }
    match migration.tombstone.as_ref().filter(|tombstone| tombstone.placed) {
        Some(tombstone) if tombstone.until <= now => Step::ReleaseTombstone,
        Some(tombstone) => Step::WaitUntil(tombstone.until),
        None => Step::Wait,
    }
}
