//! The guard before every commit. It compares a finished change with the request that led to it.
//!
//! The checksums prove that Skein wrote what it read. They cannot tell whether Skein read and replaced the right things. So the
//! guard calls nothing of the planners: a mistake there must not be repeated here.

mod locations;
mod moves;
mod rows;
#[cfg(test)]
mod tests;
mod whole_rollback;

use skein_ledger::migration::RunKind;
use skein_ledger::tasks::Task;
use skein_model::data_plane::FileDelta;
use skein_model::defects::{self, Defect};
use skein_model::plan::{Plan, Planned, Refusal};
use skein_model::problem::{Code, Problem};
use skein_model::round::FileGroup;

use crate::index::{RoundRecord, TableIndex};
use crate::round::RoundOutcome;
pub use locations::{OtherTarget, Surroundings, TargetLookup, check_placement};
pub use moves::{JudgedPartitions, borders_on_held, check_restored, check_round};
pub use whole_rollback::{DroppedTable, RollbackOrder};

/// What a run was asked to do, by the ledger and not by its plan.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CommitOrder {
    /// The partitions that it may change.
    pub scope: OrderScope,
    /// Whether the table has been cut over.
    pub is_cut_over: bool,
}

/// The source partitions that a run may change.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum OrderScope {
    /// Every partition: a first copy, or the release of held partitions.
    All,
    /// Every partition that no rollback holds: a poll, a sync, a repair, a detachment or a new mask.
    NotHeld,
    /// No partition. The run may still compact data files.
    Nothing,
    /// The partitions that a rollback names.
    Rollback(Vec<String>),
    /// The partitions that a round has changed. Several of them may have one name.
    RollbackOfRound(Vec<String>),
    /// The named partitions, or all if none is named. They may only gain source files.
    LateWrites(Vec<String>),
}

impl OrderScope {
    /// The scope of a run. The rollback of a round needs the `records` of the kept rounds.
    #[must_use]
    pub fn of(kind: &RunKind, records: &[RoundRecord]) -> Self {
        match kind {
            RunKind::First | RunKind::Task(Task::Release) => Self::All,
            RunKind::Sync | RunKind::Task(Task::Repair(_) | Task::Detach | Task::Mask) => Self::NotHeld,
            RunKind::Task(Task::Restore(restore)) if restore.round.is_some() => {
                let of_round = records.iter().filter(|record| Some(record.number) == restore.round);
                let changed = of_round.flat_map(|record| record.partitions.each());
                Self::RollbackOfRound(changed.map(|(_, name)| name.to_owned()).collect())
            }
            RunKind::Task(Task::Restore(restore)) => Self::Rollback(restore.partitions.clone()),
            RunKind::Task(Task::CopyLate(names)) => Self::LateWrites(names.clone()),
            RunKind::Comparison
            | RunKind::Task(
                Task::Verify { .. }
                | Task::HandOver
                | Task::Revert
                | Task::Retire
                | Task::DropEntry
                | Task::Unfollow
                | Task::Follow,
            ) => Self::Nothing,
        }
    }
}

/// A change whose data files are written, and that is about to be committed.
#[derive(Debug, Clone, Copy)]
pub struct FinishedChange<'a> {
    /// Its plan.
    pub plan: &'a Plan,
    /// The table's index after the change. Its held partitions are still those from before.
    pub index: &'a TableIndex,
    /// The groups that leave the index.
    pub removed: &'a [FileGroup],
    /// The groups that enter the index.
    pub added: &'a [FileGroup],
    /// The data files that the target gains and loses.
    pub target: &'a FileDelta,
    /// The same for the table of rejects.
    pub rejects: &'a FileDelta,
}

/// Decides whether a change may be committed.
///
/// # Errors
/// The first rule that the change breaks.
pub fn check(order: &CommitOrder, change: FinishedChange<'_>, surroundings: &Surroundings) -> Result<(), Problem> {
    if defects::is(Defect::GuardSkipped) {
        return Ok(());
    }
    let written = change.target.added.iter().chain(&change.rejects.added);
    locations::check_plan(change.plan, surroundings)
        .and_then(|()| locations::check_files(change.plan, written, surroundings))
        .and_then(|()| rows::check(order, change))
        .map_err(|problem| problem.of(&change.plan.source.dataset))
}

/// The verdict of a rule that the planners follow by themselves, so that only a defect can break it.
fn refuse_for(why: Option<String>) -> Result<(), Problem> {
    let next = "nothing was committed, and the table is unchanged. Report this defect with the output of `skein show`";
    why.map_or(Ok(()), |why| Err(Problem::new(Code::InvariantBroken, "the guard refuses the commit", why, next)))
}

/// Applies the rules on locations to a new plan, so that a run which breaks them is refused before it writes a file.
#[must_use]
pub fn admit(planned: Planned, surroundings: &Surroundings) -> Planned {
    let Planned::Ready(plan) = planned else { return planned };
    match locations::check_plan(&plan, surroundings) {
        Ok(()) => Planned::Ready(plan),
        Err(problem) => Planned::Refused(Refusal {
            problems: vec![problem.of(&plan.source.dataset)],
            dataset: plan.source.dataset.clone(),
            target: Some(plan.target.name.clone()),
            notes: Default::default(),
        }),
    }
}

impl RoundOutcome {
    /// The change as the guard sees it.
    #[must_use]
    pub fn finished<'a>(&'a self, plan: &'a Plan) -> FinishedChange<'a> {
        FinishedChange {
            plan,
            index: &self.index,
            removed: &self.removed_groups,
            added: self.added_groups(),
            target: &self.target,
            rejects: &self.rejects,
        }
    }
}
