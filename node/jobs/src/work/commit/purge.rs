//! Expires a table's clear snapshots, and deletes the files that only they had.

use skein_decisions::round::drift::purge;
use skein_model::data_plane::PurgeRequest;
use skein_model::problem::Problem;

use super::{Effect, Goal, Sent, Verdict};
use crate::work::Worker;
use crate::work::error::WorkError;

impl Worker {
    /// Returns the problem if clear values remain.
    pub(in crate::work) async fn purge(&self, request: PurgeRequest) -> Result<Option<Problem>, WorkError> {
        self.commit(Purged(request)).await
    }
}

struct Purged(PurgeRequest);

impl Goal for Purged {
    type End = Option<Problem>;

    /// Each reading deletes the files that no snapshot needs any more, so it also completes an expiry that a crash interrupted.
    async fn judge(&mut self, worker: &Worker, _: &Sent) -> Result<Verdict<Self::End>, WorkError> {
        let remains = worker.core.act(|plane| plane.purge(self.0.clone())).await?;
        let is_abandoned = worker.core.migration_is(self.0.migration, |copy| copy.phase.is_abandoned());
        Ok(match purge::expiry(&self.0, &remains, is_abandoned) {
            Some(expiry) => Verdict::Send(Effect::Tag(Box::new(expiry))),
            None => Verdict::End(purge::problem(&self.0, &remains)),
        })
    }
}
