//! The ways in which work that is not a batch can end before its goal.

use skein_ledger::entry::RulesApproval;
use skein_model::data_plane::Failure;
use skein_model::hash::Hash256;
use skein_model::problem::Problem;
use skein_node_runtime::core::DocumentError;
use skein_node_runtime::published::FollowError;

/// A decision that a run must not go on to its commit. Unlike a failure, it is recorded as it is, and not retried.
pub(super) enum Halt {
    /// A person must decide.
    Paused(Problem),
    /// The same, with the blob of the evidence that shows why.
    Differs { problem: Problem, evidence: Hash256 },
    /// The rows that it removes need this approval.
    AwaitsApproval(Box<RulesApproval>),
    /// The plan no longer fits, for this reason.
    Replanned(String),
    /// The round's task cannot be done, and the table goes on without it.
    TaskRefused(Problem),
    /// The round ends without a record. The next one is planned anew.
    GivenUp,
}

impl Halt {
    pub(super) fn replanned(why: impl Into<String>) -> Self {
        Self::Replanned(why.into())
    }
}

#[derive(derive_more::From)]
pub(super) enum WorkError {
    #[from]
    Halted(Halt),
    Outdated(Problem),
    #[from]
    Failed(Failure),
    #[from]
    Document(DocumentError),
    /// Batches must infer the types of this table before it can be planned.
    Deferred(Box<skein_model::inspection::Inspection>),
    /// Too much is going on already.
    Later(Problem),
    /// Its run or epoch is over.
    Superseded,
}

impl From<FollowError> for WorkError {
    fn from(error: FollowError) -> Self {
        match error {
            FollowError::Failed(failure) => Self::Failed(failure),
            FollowError::Deferred(table) => Self::Deferred(table),
            FollowError::Document(error) => Self::Document(error),
        }
    }
}
