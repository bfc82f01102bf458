//! The preparation of a round: its plan, or the whole of a task that makes no snapshot.

mod compact;
mod inspect;
mod late;
mod mask;
pub(super) mod others;
mod plan;

use futures::future::BoxFuture;
use skein_decisions::index::RoundRecord;
use skein_ledger::following::RecordedRound;
use skein_ledger::migration::RoundTrigger;
use skein_ledger::tasks::{MaskingRound, Task, TaskEnd};
use skein_ledger::{Entry, Migration};
use skein_model::data_plane::StagedRound;
use skein_model::hash::Hash256;
use skein_model::problem::Problem;
use skein_node_runtime::core::DocumentError;
use skein_node_runtime::published::pages::store_index;
use skein_node_runtime::round::discovery;

use super::{WorkError, Worker, defect};

impl Worker {
    pub(super) async fn prepare_round(&self, migration: &Migration) -> Result<Entry, WorkError> {
        let task = migration.open_task();
        let is_sync = task.is_none() && migration.round().is_some_and(|round| round.trigger() == RoundTrigger::Request);
        let mut joined = None;
        if is_sync && let Some((entry, _)) = Box::pin(discovery::missing_from_merge(&self.core, migration)).await? {
            self.core.record(entry).await.map_err(DocumentError::Ledger)?;
            joined = Some(self.migration()?);
        }
        let migration = joined.as_ref().unwrap_or(migration);
        let published = &Self::published(migration)?;
        // Boxed: each of them is large, and the future has room for the largest.
        let step: BoxFuture<'_, _> = match task {
            None | Some(Task::Repair(_) | Task::Release | Task::Detach) => {
                Box::pin(self.plan_round(migration, published))
            }
            Some(Task::Verify { depth, .. }) => Box::pin(self.begin_verification(migration, published, *depth)),
            Some(Task::Restore(wanted)) => Box::pin(self.plan_rollback(migration, published, wanted)),
            Some(Task::CopyLate(names)) => Box::pin(self.plan_late(migration, published, names)),
            Some(Task::Unfollow | Task::Follow) => {
                return Err(defect("its task needs no round").into());
            }
            Some(Task::Mask) => Box::pin(self.apply_masks(migration, published)),
            Some(Task::HandOver) => Box::pin(self.hand_over(migration, published)),
            Some(Task::Revert) => Box::pin(self.revert(migration, published)),
            Some(Task::Retire) => Box::pin(self.retire(migration, published)),
            Some(Task::DropEntry) => Box::pin(self.drop_entry(migration, published)),
        };
        step.await
    }

    /// The entry that ends a round with its record, which is in `blob`.
    pub(super) async fn recorded(&self, blob: Hash256, record: &RoundRecord) -> Result<Entry, WorkError> {
        let migration = self.migration()?;
        let following = migration.following.as_deref();
        let mut index = None;
        if following.is_none_or(|following| following.index.is_none() || record.is_folded(following.unfolded)) {
            let folded = Self::published(&migration)?.index_after(&self.core, record).await?;
            index = Some(store_index(&self.core, folded).await?);
        }
        let window = match &record.rules {
            Some(rules) => rules.source.reading.window.clone(),
            None => migration.published_window().map(str::to_owned),
        };
        let base = |staged: Option<&StagedRound>| staged.map_or(0, |staged| staged.base.sequence);
        let masking = record.notes.removes_history().then(|| MaskingRound {
            run: migration.run,
            target_base: base(record.staged.as_ref()),
            rejects_base: base(record.staged_rejects.as_ref()),
        });
        let recorded = RecordedRound {
            record: blob,
            index,
            table: record.table,
            is_committed: record.staged.is_some(),
            window,
            masking,
        };
        let behind = if self.needs_next_round(&migration, record).await? { None } else { Some(record.postponed) };
        Ok(Entry::RoundClosed { fence: self.context.fence, recorded: Some(recorded), behind })
    }

    pub(in crate::work) fn task_ended(&self, end: TaskEnd) -> Entry {
        Entry::TaskEnded { fence: self.context.fence, end: Box::new(end) }
    }

    /// The entry for a task that cannot be done.
    pub(super) fn task_refused(&self, problem: Problem) -> Entry {
        self.task_ended(TaskEnd::Refused(problem.of(&self.context.dataset)))
    }
}
