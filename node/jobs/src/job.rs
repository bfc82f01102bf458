//! A piece of work as actors speak of it: a step of one migration, or one of its batches.

use skein_decisions::machine::{self, FreeBatches, Step};
use skein_decisions::schedule::Running;
use skein_ledger::Migration;
use skein_model::ids::{BatchId, MigrationId, NodeId};
use skein_model::problem::Problem;
use skein_node_cluster::ledger::LedgerError;
use skein_node_runtime::core::DocumentError;

/// A piece of work of one migration.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Job {
    Prepare,
    Validate,
    Publish,
    Withdraw,
    ReleaseTombstone,
    Collect,
    Batch(BatchId),
}

/// How a piece of work ended.
#[derive(Debug)]
pub(crate) enum End {
    /// Its outcome, whichever, is recorded; or somebody else's entry made it pointless.
    Done,
    /// The ledger refused its entry: the migration moved on meanwhile, or a pause is in order.
    Superseded,
    /// It did not succeed, and no entry says so: try later.
    Later(Problem),
}

/// An error that kills the actor.
#[derive(Debug, thiserror::Error)]
pub(crate) enum JobError {
    #[error(transparent)]
    Ledger(#[from] LedgerError),
    #[error("{what} panicked: {why}")]
    Panicked { what: &'static str, why: String },
}

impl Job {
    /// The work of a step; `None` when the step is none.
    pub(crate) fn of(step: &Step) -> Option<Self> {
        Some(match step {
            Step::Prepare => Self::Prepare,
            Step::Validate => Self::Validate,
            Step::Publish => Self::Publish,
            Step::Withdraw => Self::Withdraw,
            Step::ReleaseTombstone => Self::ReleaseTombstone,
            Step::Collect => Self::Collect,
            Step::Wait | Step::WaitUntil(_) | Step::StartPreparation | Step::Batches => return None,
        })
    }

    /// Whether this is what the migration's next step asks for.
    pub(crate) fn is_next(self, migration: &Migration, now: u64) -> bool {
        match self {
            Self::Batch(batch) => FreeBatches::of(migration, now).is_some_and(|free| free.contains(batch)),
            _ => Self::of(&machine::next(migration, now)) == Some(self),
        }
    }

    /// Notes that it runs, here or on another node.
    pub(crate) fn enter(self, migration: MigrationId, runner: Option<NodeId>, running: &mut Running) {
        match self {
            Self::Batch(batch) if runner.is_some() => running.lent.push((migration, batch)),
            Self::Prepare => running.preparing.push(migration),
            Self::Batch(batch) => running.batches.push((migration, batch)),
            _ => running.finishing.push(migration),
        }
    }

    /// Notes that it runs no more.
    pub(crate) fn leave(self, migration: MigrationId, running: &mut Running) {
        match self {
            Self::Prepare => running.preparing.retain(|id| *id != migration),
            Self::Batch(batch) => {
                running.batches.retain(|one| *one != (migration, batch));
                running.lent.retain(|one| *one != (migration, batch));
            }
            _ => running.finishing.retain(|id| *id != migration),
        }
    }
}

/// A document that is missing or damaged is a failure of the work that needs it; a failing ledger kills the actor.
pub(crate) fn sort(error: DocumentError) -> Result<Problem, JobError> {
    match error {
        DocumentError::Bad(problem) => Ok(problem),
        DocumentError::Ledger(error) => Err(error.into()),
    }
}
