//! One batch: its start is recorded already; run it, store what it gave, record its end.

mod prior;

use std::ops::ControlFlow;
use std::sync::Arc;

use skein_decisions::machine::outcome;
use skein_decisions::packing;

use skein_ledger::Entry;
use skein_ledger::outage::BlockedJob;
use skein_model::data_plane::{BatchRequest, BatchResult, Class, Failure};
use skein_model::ids::BatchId;
use skein_model::plan::pack::PackMode;
use skein_model::plan::{BatchKind, Plan};
use skein_model::problem::{Code, Problem};
use skein_node_runtime::core::protection::values::{ValuesOf, WitnessBounds};
use skein_node_runtime::core::{DocumentError, Workload};
use skein_node_runtime::planning::inputs::occupied_folder;

use super::super::job::{End, JobError, sort};
use super::{WorkError, Worker};

impl Worker {
    pub(super) async fn batch(&self, batch: BatchId) -> Result<End, JobError> {
        let result = match self.run_batch(batch).await {
            Err(BatchError::Failed(failure)) => {
                match self.wait_out(BlockedJob::Batch(batch, self.attempt), failure).await {
                    ControlFlow::Break(end) => return end,
                    ControlFlow::Continue(failure) => Err(BatchError::Failed(failure)),
                }
            }
            result => result,
        };
        let replanned = |problem: Problem| Entry::Replanned {
            fence: self.context.fence,
            batch: Some((batch, self.attempt)),
            why: problem.brief(),
        };
        let entry = match result {
            Ok(entry) => entry,
            Err(BatchError::Returned(why)) => {
                tracing::info!(dataset = %self.context.dataset, %batch, %why, "the batch came back unfinished");
                Entry::BatchReturned { fence: self.context.fence, batch, attempt: self.attempt }
            }
            Err(BatchError::Outdated(problem)) => return self.replan(Some(batch), problem).await,
            Err(BatchError::Failed(Failure { problem, .. }))
                if problem.code == Code::SourceChanged && self.context.tolerates_change =>
            {
                replanned(problem)
            }
            Err(BatchError::Failed(failure)) if outcome::is_of_the_fleet(&failure) => {
                return self.postpone(batch, failure.problem).await;
            }
            Err(BatchError::Later(problem)) => return self.postpone(batch, problem).await,
            Err(BatchError::Failed(Failure { problem, class: Class::Permanent, .. }))
                if self.may_meet_damage() || self.may_leave_out_archived(&problem) =>
            {
                replanned(problem)
            }
            Err(BatchError::Failed(failure)) => self.batch_failure(batch, &failure),
            Err(BatchError::Document(error)) => self.batch_failure(batch, &Failure::permanent(sort(error)?)),
        };
        self.core.metrics.count(|stats| match entry {
            Entry::BatchFailed { .. } => stats.batches_failed += 1,
            _ => stats.batches_ended += 1,
        });
        self.close(entry).await
    }

    async fn postpone(&self, batch: BatchId, problem: Problem) -> Result<End, JobError> {
        self.close(Entry::BatchReturned { fence: self.context.fence, batch, attempt: self.attempt }).await?;
        Ok(End::Later(problem))
    }

    async fn run_batch(&self, batch: BatchId) -> Result<Entry, BatchError> {
        if let Some(checking) = &self.context.checking {
            return Box::pin(self.run_check(checking, batch)).await;
        }
        let plan = self.load_plan().await?;
        if let Some(problem) = plan.outdated() {
            return Err(BatchError::Outdated(problem));
        }
        if !self.context.kind.seeks_verdict() {
            self.require_free_folders(&plan).await?;
            self.reserve_tables(&plan).await.map_err(|error| match error {
                WorkError::Failed(failure) => BatchError::Failed(failure),
                WorkError::Document(error) => BatchError::Document(error),
                WorkError::Deferred(_) => BatchError::Failed(Failure::permanent(
                    skein_node_runtime::published::follow_error::unexpected_deferral(),
                )),
                WorkError::Halted(_) => BatchError::Failed(super::defect("a reservation was halted like a run")),
                WorkError::Outdated(problem) => BatchError::Outdated(problem),
                WorkError::Later(problem) => BatchError::Later(problem),
                WorkError::Superseded => BatchError::Returned("its run is over".to_owned()),
            })?;
        }
        let pack = plan.batch(batch).and_then(|batch| batch.pack);
        let mut result = match self.runner {
            _ if pack.is_some_and(|pack| pack.mode == PackMode::Keep) => BatchResult::default(),
            Some(runner) => self.run_elsewhere(runner, &plan, batch).await?,
            None => self.run_here(plan.clone(), batch).await?,
        };
        let mut has_bounds = plan.checks.witness.is_some();
        if let Some(pack) = pack
            && plan.batch_kind(batch) == Some(BatchKind::Pack)
        {
            let written;
            (written, has_bounds) = self.load_with_bounds(&plan, self.written_results(&plan, pack)?).await?;
            result = packing::completed(&plan, pack, result, written);
        }
        let bounds = WitnessBounds::take(result.evidence.witness.as_mut());
        let (document, result) = self.core.store_as(Workload::of(&plan), result).await?;
        if has_bounds {
            self.core.remember(&ValuesOf::Witness(document), &bounds);
        }
        Ok(outcome::batch_ended(self.context.fence, (batch, self.attempt), &plan, &result, document))
    }

    /// A plan can wait for days, for its approval or for a slot. Files in the folder of another table would become rows of that table.
    async fn require_free_folders(&self, plan: &Plan) -> Result<(), Failure> {
        if plan.kind().is_round() {
            return Ok(());
        }
        let check = || async {
            match occupied_folder(&self.core, plan).await? {
                None => Ok(()),
                Some(problem) => Err(Failure::permanent(problem)),
            }
        };
        Box::pin(self.run_cells.folders_checked.get_or_try_init(check)).await?;
        Ok(())
    }

    async fn run_here(&self, plan: Arc<Plan>, batch: BatchId) -> Result<BatchResult, BatchError> {
        let prior = self.load_prior(&plan, batch).await?;
        let request =
            BatchRequest { effort: self.core.compression_effort(&plan), ..self.batch_request(plan, batch, prior) };
        Ok(self.core.run_batch(request).await?)
    }

    pub(super) fn batch_failure(&self, batch: BatchId, failure: &Failure) -> Entry {
        let why = &failure.problem.why;
        tracing::warn!(dataset = %self.context.dataset, %batch, attempt = %self.attempt, code = %failure.code(), %why, "batch failed");
        let (now, random) = (self.core.now(), self.core.random());
        outcome::batch_failed(self.context.fence, (batch, self.attempt), failure, self.context.failures, now, random)
    }
}

#[derive(derive_more::From)]
pub(super) enum BatchError {
    /// The other node did not take it.
    Returned(String),
    /// It cannot begin yet. It is tried again after a back-off, and that counts as no failure.
    Later(Problem),
    Outdated(Problem),
    #[from]
    Failed(Failure),
    #[from]
    Document(DocumentError),
}
