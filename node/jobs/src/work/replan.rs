//! Replaces a plan of release 0.1 whose expressions this release would evaluate otherwise.

use skein_decisions::machine::outcome;
use skein_model::ids::BatchId;
use skein_model::problem::Problem;

use super::Worker;
use crate::job::{End, JobError};

impl Worker {
    /// Pauses the run under its fence, then begins the next. After a crash in between, the pause says what to do.
    pub(super) async fn replan(&self, batch: Option<BatchId>, problem: Problem) -> Result<End, JobError> {
        let (pause, retry) = outcome::outdated(self.context.fence, batch.map(|batch| (batch, self.attempt)), problem);
        match self.close(pause).await? {
            End::Done => self.close(retry).await,
            other => Ok(other),
        }
    }
}
