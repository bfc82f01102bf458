//! The ways in which work that is not a batch can end without its entry.

use skein_model::data_plane::Failure;
use skein_model::problem::Problem;

use crate::core::DocumentError;
use crate::lifecycle::FollowError;

#[derive(derive_more::From)]
pub(super) enum WorkError {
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
