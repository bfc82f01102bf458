//! The kind of a migration's present run.
//!
//! The ledger knows why a run was begun. The run's plan has a [kind](skein_model::plan::PlanKind) of its own, which says what its batches
//! do. The two can differ: a sync, or the verification that begins a cut-over, may first get a plan that compacts the table.

use super::Migration;
use super::following::OpenRound;
use super::tasks::Task;

/// The purpose of a migration's present run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RunKind {
    /// Round 0: it creates the target, or first changes it. A published table without an open round is still in this run.
    First,
    /// It copies the changes of the source or the policy.
    Sync,
    /// It does the table's task.
    Task(Task),
    /// It compares an existing target with the source, and commits nothing.
    Comparison,
}

impl RunKind {
    /// Whether the run may record an intent to commit.
    #[must_use]
    pub fn may_commit(&self) -> bool {
        match self {
            Self::First | Self::Sync => true,
            Self::Task(task) => task.may_commit(),
            Self::Comparison => false,
        }
    }

    /// Whether the run was begun to get a verdict on a table: it is a comparison or a verification.
    #[must_use]
    pub fn seeks_verdict(&self) -> bool {
        matches!(self, Self::Comparison | Self::Task(Task::Verify { .. }))
    }

    /// Whether the run copies what was written to the source after the cut-over.
    #[must_use]
    pub fn copies_late(&self) -> bool {
        matches!(self, Self::Task(Task::CopyLate(_)))
    }
}

/// The event that opened a round.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RoundTrigger {
    /// A poll found changed partitions that had settled. The round takes only those.
    Poll,
    /// A sync or a task was requested.
    Request,
}

impl OpenRound {
    /// The event that opened it.
    #[must_use]
    pub fn trigger(&self) -> RoundTrigger {
        match self.settled {
            Some(_) => RoundTrigger::Poll,
            None => RoundTrigger::Request,
        }
    }
}

impl Migration {
    /// The kind of the present run. A task that waits behind another round does not count.
    #[must_use]
    pub fn run_kind(&self) -> RunKind {
        match (self.round(), self.open_task()) {
            (None, _) if self.compares => RunKind::Comparison,
            (None, _) => RunKind::First,
            (Some(_), None) => RunKind::Sync,
            (Some(_), Some(task)) => RunKind::Task(task.clone()),
        }
    }
}

#[cfg(test)]
mod tests {
    use skein_model::hash::Hash256;

    use super::*;
    use crate::migration::Phase;
    use crate::migration::following::Following;
    use crate::migration::tasks::{Depth, Restore};
    use crate::scenario::Scenario;

    fn migration(round: Option<OpenRound>, task: Option<Task>) -> Migration {
        let mut scenario = Scenario::default();
        let id = scenario.policy("p", &["t"], |_| ())[0];
        let following = Following { round, task, ..Following::default() };
        Migration { following: Some(Box::new(following)), ..scenario.migration(id).clone() }
    }

    fn requested_round() -> OpenRound {
        OpenRound { step: Phase::Queued, settled: None, opened_at: 0, answers: 0, is_task: false }
    }

    fn polled_round() -> OpenRound {
        OpenRound { settled: Some(Hash256::default()), ..requested_round() }
    }

    fn verify(depth: Depth) -> Task {
        Task::Verify { depth, repair: false }
    }

    #[test]
    fn a_run_without_a_round_is_a_first_copy_or_a_comparison() {
        assert_eq!(migration(None, None).run_kind(), RunKind::First);
        assert_eq!(Migration { compares: true, ..migration(None, None) }.run_kind(), RunKind::Comparison);
    }

    #[test]
    fn a_task_decides_the_kind_only_of_the_round_that_was_opened_for_it() {
        let kind = |round| migration(round, Some(Task::Detach)).run_kind();
        assert_eq!(kind(None), RunKind::First);
        assert_eq!(kind(Some(polled_round())), RunKind::Sync);
        assert_eq!(kind(Some(requested_round())), RunKind::Sync);
        assert_eq!(kind(Some(OpenRound { is_task: true, ..requested_round() })), RunKind::Task(Task::Detach));
    }

    #[test]
    fn a_round_is_of_a_poll_if_it_names_settled_partitions() {
        assert_eq!(polled_round().trigger(), RoundTrigger::Poll);
        assert_eq!(requested_round().trigger(), RoundTrigger::Request);
    }

    #[test]
    fn a_full_verification_is_the_only_run_that_seeks_a_verdict_and_may_commit() {
        for (kind, seeks_verdict, may_commit) in [
            (RunKind::First, false, true),
            (RunKind::Sync, false, true),
            (RunKind::Comparison, true, false),
            (RunKind::Task(verify(Depth::Quick)), true, false),
            (RunKind::Task(verify(Depth::Full)), true, true),
            (RunKind::Task(verify(Depth::Final)), true, false),
            (RunKind::Task(Task::Repair(Depth::Full)), false, true),
            (RunKind::Task(Task::Restore(Restore::default())), false, true),
            (RunKind::Task(Task::HandOver), false, false),
        ] {
            assert_eq!(kind.seeks_verdict(), seeks_verdict, "{kind:?}");
            assert_eq!(kind.may_commit(), may_commit, "{kind:?}");
        }
    }
}
