//! The work of a round that is not a batch: its plan, its validation and its commit.

mod commit;
mod prepare;
mod validate;

use skein_protocol::data_plane::Failure;
use skein_protocol::follow::RoundRecord;
use skein_protocol::hash::Hash256;
use skein_protocol::ledger::entry::Work;
use skein_protocol::ledger::following::RecordedRound;
use skein_protocol::ledger::{Entry, Migration};

use super::validate::ValidateError;
use super::{Worker, defect};
use crate::actors::job::{End, JobError};
use crate::follow::published::Published;

impl Worker {
    /// Does one step of the open round.
    pub(super) async fn round(&self, work: Work) -> Result<End, JobError> {
        let Some(migration) = self.migration() else { return Ok(End::Superseded) };
        let Some(published) = Published::of(&migration) else {
            return self.failed(work, &Failure::permanent(defect("it has a round, and published nothing"))).await;
        };
        let outcome = match work {
            Work::Prepare => self.plan_round(&migration, &published).await,
            Work::Validate => self.validate_round(&migration, &published).await,
            Work::Publish | Work::Withdraw => self.commit_round(&migration, &published).await,
        };
        self.finish(work, outcome).await
    }

    /// The entry that ends a round with its record.
    async fn recorded(
        &self,
        (migration, published): (&Migration, &Published),
        (blob, record): (Hash256, &RoundRecord),
    ) -> Result<Entry, ValidateError> {
        let following = migration.following.as_deref();
        let mut index = None;
        if following.is_none_or(|following| following.index.is_none() || record.is_folded(following.unfolded)) {
            let mut folded = published.index(&self.core).await?;
            record.apply(&mut folded);
            index = Some(self.core.store(folded).await?.0);
        }
        let recorded =
            RecordedRound { record: blob, index, table: record.table, is_committed: record.staged.is_some() };
        Ok(Entry::RoundClosed { fence: self.context.fence, recorded: Some(recorded), behind: Some(record.postponed) })
    }

    /// The entry that plans the run again.
    pub(super) fn replanned(&self, why: impl Into<String>) -> Entry {
        Entry::Replanned { fence: self.context.fence, batch: None, why: why.into() }
    }
}
