//! The work of a round that is not a batch: its plan, its validation and its commit.

mod commit;
mod handover;
mod prepare;
mod restore;
mod retire;
mod samples;
mod validate;
mod verify;

use futures::future::BoxFuture;
use skein_protocol::data_plane::Failure;
use skein_protocol::follow::RoundRecord;
use skein_protocol::hash::Hash256;
use skein_protocol::ledger::entry::Work;
use skein_protocol::ledger::following::RecordedRound;
use skein_protocol::ledger::tasks::{Task, TaskEnd};
use skein_protocol::ledger::{Entry, Migration};
use skein_protocol::problem::Problem;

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
        let (migration, published) = (&migration, &published);
        // Boxed: each of them is large, and every job's future has room for the largest.
        let step: BoxFuture<'_, _> = match (work, migration.open_task()) {
            (Work::Prepare, Some(Task::Verify { depth, .. })) => {
                Box::pin(self.begin_verification(migration, published, *depth))
            }
            (Work::Prepare, Some(Task::Restore(wanted))) => Box::pin(self.plan_rollback(migration, published, wanted)),
            (Work::Prepare, Some(Task::HandOver)) => Box::pin(self.hand_over(migration, published)),
            (Work::Prepare, Some(Task::Revert)) => Box::pin(self.revert(migration, published)),
            (Work::Prepare, Some(Task::Retire)) => Box::pin(self.retire(migration, published)),
            (Work::Prepare, Some(Task::DropEntry)) => Box::pin(self.drop_entry(migration, published)),
            (Work::Prepare, _) => Box::pin(self.plan_round(migration, published)),
            (Work::Validate, Some(Task::Verify { .. })) => Box::pin(self.judge_verification(migration, published)),
            (Work::Validate, _) => Box::pin(self.validate_round(migration, published)),
            (Work::Publish | Work::Withdraw, _) => Box::pin(self.commit_round(migration, published)),
        };
        let outcome = step.await;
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

    fn task_ended(&self, end: TaskEnd) -> Entry {
        Entry::TaskEnded { fence: self.context.fence, end: Box::new(end) }
    }

    /// The entry for a task that cannot be done.
    fn task_refused(&self, problem: Problem) -> Entry {
        self.task_ended(TaskEnd::Refused(problem.of(&self.context.dataset)))
    }

    /// The entry that plans the run again.
    pub(super) fn replanned(&self, why: impl Into<String>) -> Entry {
        Entry::Replanned { fence: self.context.fence, batch: None, why: why.into() }
    }
}
