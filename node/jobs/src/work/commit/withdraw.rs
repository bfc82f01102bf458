//! Rolls a whole migration back. A table that Skein created gets a tombstone under its name, so that nothing of it is visible and
//! nothing late becomes so. One that its catalog placed is only dropped, because a late commit requires that table's uuid.

use std::sync::Arc;

use skein_decisions::guard::DroppedTable;
use skein_decisions::machine::publishing::{
    WithdrawVerdict, may_be_ours, tombstone_until, unreadable, withdraw_verdict,
};
use skein_decisions::machine::reserving::{drop_verdict, unmarked};
use skein_decisions::ownership::others::problems::target_modified;
use skein_decisions::ownership::owners;
use skein_ledger::Entry;
use skein_ledger::entry::Work;
use skein_ledger::migration::Tombstone;
use skein_model::connection::Connection;
use skein_model::data_plane::{Class, Failure, RegisterRequest, ReplaceRequest, TombstoneRequest};
use skein_model::defects::{self, Defect};
use skein_model::ids::TableUuid;
use skein_model::plan::Plan;
use skein_model::plan::change::is_placed;
use skein_model::problem::Problem;
use skein_model::round::Output;
use skein_node_runtime::core::{DocumentError, Recorded};

use super::{Effect, Goal, Sent, Verdict};
use crate::job::{End, JobError};
use crate::work::Worker;
use crate::work::error::WorkError;

impl Worker {
    pub(in crate::work) async fn withdraw(&self) -> Result<End, JobError> {
        self.finish(Work::Withdraw, self.undo_target().await).await
    }

    /// Takes a table that Skein created out of the catalog.
    pub(super) async fn bury_target(&self) -> Result<Entry, WorkError> {
        // A table that has left its name before the rollback may have been renamed, and then still uses its folder.
        let is_first_try = self.context.tombstone.is_none();
        let has_left = is_first_try && self.context.committed_at.is_some() && self.load_target().await?.is_none();
        let tombstone = self.tombstone().await?;
        if is_placed(&tombstone.location) {
            self.release_tables(&*self.load_plan().await?).await?;
        }
        let Withdrawal { entry, dropped } = self.commit(Buried { tombstone, dropped: None }).await?;
        let dropped_rejects = self.conclude_rollback(&entry).await?;
        if let Entry::Withdrawn { tombstone: true, .. } = entry {
            self.cover_folders(has_left, dropped, dropped_rejects).await?;
        }
        Ok(entry)
    }

    /// Makes the target's `entry` true before it is recorded. Returns the table of rejects if this has dropped it.
    pub(super) async fn conclude_rollback(&self, entry: &Entry) -> Result<Option<TableUuid>, WorkError> {
        if let Entry::WithdrawRefused { problem, .. } = entry {
            Box::pin(self.require_publication(problem)).await?;
            return Ok(None);
        }
        self.remove_rejects().await
    }

    /// Hides the rolled-back rows from readers that open a folder without the catalog.
    async fn cover_folders(
        &self,
        has_left: bool,
        dropped: Option<TableUuid>,
        dropped_rejects: Option<TableUuid>,
    ) -> Result<(), WorkError> {
        let plan = self.load_plan().await?;
        if is_placed(&plan.target.location) {
            return Ok(());
        }
        if !has_left {
            let request = TombstoneRequest { dropped, ..self.tombstone_request(plan.clone()) };
            self.core.act(|plane| plane.cover_folder(request)).await?;
        }

        let Some(rejects) = plan.of_rejects() else { return Ok(()) };
        let (connection, name) = (rejects.target.connection.clone(), rejects.target.name.clone());
        // A table of rejects that others have changed stays.
        if self.core.act(|plane| plane.load(connection, name)).await?.is_some() {
            return Ok(());
        }
        let request = TombstoneRequest { dropped: dropped_rejects, ..self.tombstone_request(Arc::new(rejects)) };
        match self.core.act(|plane| plane.cover_folder(request)).await {
            // Unlike the target, the table of rejects leaves no tombstone, so nobody gets keys for its folder any more.
            Err(failure) if failure.class == Class::Permanent && self.has_vended_keys() => {
                let problem = failure.problem;
                tracing::warn!(table = %self.context.target, %problem, "the folder of the dropped rejects keeps its rows");
                Ok(())
            }
            outcome => Ok(outcome?),
        }
    }

    fn has_vended_keys(&self) -> bool {
        match self.core.config.connections.get(&self.context.target_connection) {
            Some(Connection::Iceberg(lake)) => lake.rest.as_ref().is_some_and(|rest| rest.vended_credentials),
            _ => false,
        }
    }

    fn tombstone_request(&self, plan: Arc<Plan>) -> TombstoneRequest {
        let fence = self.context.fence;
        TombstoneRequest {
            plan,
            run: fence.run,
            epoch: fence.epoch,
            attempt: self.attempt,
            uuid: TableUuid::tombstone(fence.migration, fence.run),
            dropped: None,
            at_millis: self.context.changed_at,
        }
    }

    /// Writes the tombstone's metadata file, unless an earlier try has, and records where it is.
    async fn tombstone(&self) -> Result<Tombstone, WorkError> {
        let fence = self.context.fence;
        let uuid = TableUuid::tombstone(fence.migration, fence.run);
        let location = match &self.context.tombstone {
            Some(tombstone) => tombstone.location.clone(),
            None => {
                self.forget_arrived_drops();
                let request = self.tombstone_request(self.load_plan().await?);
                if is_placed(&request.plan.target.location) {
                    request.plan.target.location.clone()
                } else {
                    self.core.act(|plane| plane.stage_tombstone(request)).await?
                }
            }
        };
        // An earlier try may have proposed a refusal that is not applied yet. This entry comes after it, and is then refused.
        match self
            .core
            .record(Entry::TombstoneStaged { fence, location: location.clone() })
            .await
            .map_err(DocumentError::from)?
        {
            Recorded::Fact => Ok(Tombstone { location, uuid, placed: false, until: 0 }),
            Recorded::Superseded => Err(WorkError::Superseded),
        }
    }

    /// The verdict on the published table after it has got further commits: it goes if it has only rows that Skein wrote.
    async fn judge_later_commits(&self) -> Result<WithdrawVerdict, WorkError> {
        let (core, migration) = (&self.core, self.migration()?);
        let mut published = Self::published(&migration)?;
        let Some(head) = published.head(core).await? else { return Ok(WithdrawVerdict::TakeName) };
        // An earlier call that had no answer may have placed the tombstone just now.
        if head.uuid == TableUuid::tombstone(migration.id, migration.run) {
            return Ok(WithdrawVerdict::Done);
        }
        if let Some(problem) =
            published.forgotten_handover(core, &head).or_else(|| owners::lost_refs(&published.name, &head.ownership))
        {
            return Ok(WithdrawVerdict::Modified(problem));
        }
        let mut index = published.index_with_open_round(core, &migration, &head).await?;
        let accepted = published.changes_of_others(core, &index, &head).await?;
        index.change(&accepted.change);
        let shared =
            index.has_rows_of_others().then(|| "it has rows of other writers, or of another migration".to_owned());
        let next = "the table stays; undo the later commits, or drop it yourself".to_owned();
        if let Some(why) = accepted.refusal.or(shared) {
            return Ok(WithdrawVerdict::Modified(Problem { next, ..target_modified(&published.name, &why) }));
        }
        let table = DroppedTable { output: Output::Target, head: &head, index: &index };
        Ok(match self.guard_drop(table, published.version).await? {
            None => WithdrawVerdict::Replace { expected: head.metadata_location },
            Some(problem) => WithdrawVerdict::Modified(problem),
        })
    }
}

/// The name with this tombstone.
struct Buried {
    tombstone: Tombstone,
    /// The table that the last change was sent to replace.
    dropped: Option<TableUuid>,
}

/// The end of a rollback.
struct Withdrawal {
    entry: Entry,
    /// The table that this try has taken out of the catalog.
    dropped: Option<TableUuid>,
}

impl Goal for Buried {
    type End = Withdrawal;

    async fn judge(&mut self, worker: &Worker, sent: &Sent) -> Result<Verdict<Withdrawal>, WorkError> {
        let (tombstone, context) = (&self.tombstone, &worker.context);
        let found = worker.load_target().await?;
        let was_published = context.committed_at.is_some();
        let mut verdict = if is_placed(&tombstone.location) {
            drop_verdict(context.intent.as_ref(), tombstone, &context.target, found.as_ref(), was_published)
        } else {
            withdraw_verdict(context.intent.as_ref(), tombstone, &context.target, found.as_ref())
        };
        let has_rows = found.as_ref().is_some_and(|found| !found.tombstone && !found.is_unreadable());
        let found_table = found.as_ref().filter(|_| has_rows).map(|found| found.uuid);
        let replaces = matches!(verdict, WithdrawVerdict::Replace { .. });
        // Unlike the first copy's metadata, that of an open round can have rows and tags of other writers.
        let is_of_round = replaces && has_rows && worker.migration()?.round().is_some();
        // A ledger from a backup may have forgotten this table. Its equal rows would pass for a compaction of the run's own.
        if was_published && (is_of_round || matches!(verdict, WithdrawVerdict::Modified(_))) {
            verdict = worker.judge_later_commits().await?;
        } else if replaces
            && let Some(found) = found.as_ref().filter(|found| !found.tombstone)
            && let Err(problem) = worker.rollback_order()?.check_unread_drop(found)
        {
            if !was_published {
                // A refusal would record the table as published.
                return Err(Failure::permanent(problem).into());
            }
            verdict = WithdrawVerdict::Modified(problem);
        }
        if was_published && has_rows && is_placed(&tombstone.location) && verdict == WithdrawVerdict::NotOurs {
            verdict = WithdrawVerdict::Modified(unmarked(&context.target));
        }
        if let Some(found) =
            found.filter(|found| verdict == WithdrawVerdict::NotOurs && may_be_ours(found, tombstone, was_published))
        {
            let problem = unreadable(&context.target, &found);
            if !was_published {
                // A refusal would record the table as published.
                return Err(Failure::permanent(problem).into());
            }
            verdict = WithdrawVerdict::Modified(problem);
        }
        let (fence, connection, name) = (context.fence, context.target_connection.clone(), context.target.clone());
        let location = tombstone.location.clone();
        let frees_name = is_placed(&location) || defects::is(Defect::NoTombstone);
        match verdict {
            WithdrawVerdict::Done => {}
            WithdrawVerdict::Replace { .. } => self.dropped = found_table,
            WithdrawVerdict::TakeName | WithdrawVerdict::NotOurs | WithdrawVerdict::Modified(_) => self.dropped = None,
        }
        let dropped = self.dropped;
        let end = |entry: Entry| Verdict::End(Withdrawal { entry, dropped });
        Ok(match verdict {
            WithdrawVerdict::Done => {
                let now = worker.core.now();
                let all_answered = context.tombstone.is_none() && sent.unanswered.is_none();
                let until =
                    tombstone_until(context.committed_at, all_answered, now, worker.core.config.tombstone_millis);
                let until = if defects::is(Defect::TombstoneReleasedEarly) { now } else { until };
                end(Entry::Withdrawn { fence, tombstone: true, until })
            }
            WithdrawVerdict::TakeName if frees_name => end(Entry::Withdrawn { fence, tombstone: false, until: 0 }),
            WithdrawVerdict::NotOurs => end(Entry::Withdrawn { fence, tombstone: false, until: 0 }),
            WithdrawVerdict::Modified(problem) => end(Entry::WithdrawRefused { fence, problem }),
            WithdrawVerdict::TakeName => Verdict::Send(Effect::Register(RegisterRequest {
                connection,
                name,
                metadata_location: location,
                replacing: None,
            })),
            WithdrawVerdict::Replace { expected } => {
                let replacement = (!frees_name).then_some(location);
                Verdict::Send(Effect::Replace(ReplaceRequest { connection, name, expected, replacement }))
            }
        })
    }
}
