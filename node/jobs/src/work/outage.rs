//! Lets a job that met an outage wait for its end, without using up an attempt.

use std::ops::ControlFlow;

use skein_decisions::machine::outage;
use skein_ledger::entry::Work;
use skein_ledger::migration::RunKind;
use skein_ledger::outage::{BlockedJob, OutageCause, OutageChange};
use skein_ledger::tasks::Task;
use skein_ledger::{Entry, Migration, Phase, State};
use skein_model::data_plane::{Class, Failure};
use skein_model::problem::ProblemKind;
use skein_node_runtime::core::outages::{self, FailedJob};

use super::Worker;
use crate::job::{End, Job, JobError};

impl Worker {
    /// The outage behind a failure of this job; `None` if the table is to blame.
    pub(super) async fn diagnose(&self, failure: &Failure) -> Option<OutageCause> {
        let job = FailedJob {
            migration: self.context.id,
            runner: self.runner.unwrap_or(self.core.node),
            writes: !self.context.kind.seeks_verdict(),
            plan: self.plan.get().map(|plan| &**plan),
        };
        // Boxed: every job's future would have room for it.
        Box::pin(self.core.diagnose(job, failure)).await
    }

    /// Ends the job before it begins if its lake [is gone](skein_node_runtime::core::Core::require_lake).
    pub(super) async fn wait_for_lake(&self, job: Job) -> Option<Result<End, JobError>> {
        let work = match job {
            // The node that runs it asks.
            Job::Batch(_) => return None,
            Job::Prepare => Some(Work::Prepare),
            Job::Validate => Some(Work::Validate),
            Job::Publish => Some(Work::Publish),
            Job::Withdraw => Some(Work::Withdraw),
            Job::ReleaseTombstone | Job::Collect => None,
        };
        let failure = self.core.require_lake(&self.context.target_connection).await.err()?;
        Some(match work {
            Some(work) => self.failed(work, &failure).await,
            None => self.cleanup_failed(failure).await,
        })
    }

    /// Ends the job if its failure is an outage. Otherwise it returns the failure to count.
    pub(super) async fn wait_out(
        &self,
        job: BlockedJob,
        failure: Failure,
    ) -> ControlFlow<Result<End, JobError>, Failure> {
        let Some(cause) = self.diagnose(&failure).await else { return ControlFlow::Continue(failure) };
        let (core, now) = (&self.core, self.core.now());
        let known = core.known_outage(self.context.id).filter(|known| known.is_continued_by(job, &cause.resource));
        let lasted = known.as_ref().map_or(0, |known| now.saturating_sub(known.since));
        if core.config.outage_patience_millis.is_some_and(|patience| lasted > patience) {
            return ControlFlow::Continue(Failure::permanent(cause.problem));
        }
        if matches!(job, BlockedJob::Batch(..) | BlockedJob::Work(Work::Validate)) && self.verifies_without(&cause) {
            // Only the planning of a verification can go on without the source.
            let batch = if let BlockedJob::Batch(batch, attempt) = job { Some((batch, attempt)) } else { None };
            let why = format!("{} is still unavailable", cause.resource);
            return ControlFlow::Break(self.close(Entry::Replanned { fence: self.context.fence, batch, why }).await);
        }
        if known.is_none_or(|known| {
            known.cause.resource != cause.resource || known.cause.problem.code != cause.problem.code
        }) {
            outages::log(self.context.id, &cause);
        }
        core.metrics.count(|stats| match job {
            BlockedJob::Batch(..) => stats.batches_failed += 1,
            _ => stats.work_failed += 1,
        });
        let retry_at = now + outage::wait_millis(lasted, core.random());
        let change = OutageChange::Met { job, cause: Box::new(cause), retry_at };
        ControlFlow::Break(self.close(Entry::Outage(self.context.fence, change)).await)
    }

    /// Whether this job is part of a verification that has waited long enough for its source.
    pub(super) fn verifies_without(&self, cause: &OutageCause) -> bool {
        let has_waited = |state: &State| {
            let migration = state.migration(self.context.id);
            migration
                .is_some_and(|migration| outage::verifies_without(state, migration, &cause.resource, self.core.now()))
        };
        matches!(self.context.kind, RunKind::Task(Task::Verify { .. })) && self.core.ledger.read(has_waited)
    }

    /// Whether a sync or a task waits for a collection that only a person can make succeed. Its own round will name the cause.
    fn blocks_request(&self, failure: &Failure) -> bool {
        let is_awaited = |table: &Migration| {
            let has_sync = table.following.as_ref().is_some_and(|one| one.syncs_answered < one.syncs_requested);
            table.step() == Phase::Committed && table.has_uncollected_files() && (has_sync || table.task().is_some())
        };
        (failure.class == Class::Permanent || failure.problem.kind() == Some(ProblemKind::CredentialsRefused))
            && self.core.migration_is(self.context.id, is_awaited)
    }

    /// Ends a clean-up that failed. It has no attempts, so it is repeated, unless it would hold up a request for ever.
    pub(super) async fn cleanup_failed(&self, failure: Failure) -> Result<End, JobError> {
        match self.wait_out(BlockedJob::Cleanup, failure).await {
            ControlFlow::Break(end) => end,
            ControlFlow::Continue(failure) if self.blocks_request(&failure) => self.leave_files(&failure.problem).await,
            ControlFlow::Continue(failure) => {
                // This failure has no entry, so the ledger would go on naming an outage that is over.
                if self.core.known_outage(self.context.id).is_some() {
                    self.close(Entry::Outage(self.context.fence, OutageChange::Over)).await?;
                }
                Ok(End::Later(failure.problem))
            }
        }
    }
}
