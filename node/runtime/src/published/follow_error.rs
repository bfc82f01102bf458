//! The error of a step that reads a published table or its source.

use skein_model::data_plane::Failure;
use skein_model::problem::Problem;

use crate::core::DocumentError;

/// Why a step of following did not finish.
#[derive(Debug, thiserror::Error)]
pub enum FollowError {
    /// A call of the data plane failed.
    #[error(transparent)]
    Failed(#[from] Failure),
    /// A stored document could not be read or written.
    #[error(transparent)]
    Document(#[from] DocumentError),
    /// Batches must infer the types of this table first. Only a preparation, which can run them, gets this.
    #[error("the column types must be inferred first")]
    Deferred(Box<skein_model::inspection::Inspection>),
}

impl FollowError {
    /// The failure of the data plane, if it is one.
    pub(crate) fn failure(&self) -> Option<&Failure> {
        match self {
            Self::Failed(failure) => Some(failure),
            Self::Document(_) | Self::Deferred(_) => None,
        }
    }

    /// The problem to show, without the class that decides about retries.
    pub fn into_problem(self) -> Problem {
        match self {
            Self::Failed(failure) => failure.problem,
            Self::Document(error) => error.into(),
            Self::Deferred(_) => unexpected_deferral(),
        }
    }
}

/// The defect that an inspection was deferred although its caller cannot run batches.
pub fn unexpected_deferral() -> Problem {
    Problem::bug("the inspection", "it was deferred outside of a preparation")
}
