//! One batch: its start is recorded already; run it, store what it gave, record its end.

use std::ops::ControlFlow;
use std::sync::Arc;

use skein_decisions::machine::outcome;
use skein_decisions::packing;
use skein_ledger::Entry;
use skein_ledger::outage::BlockedJob;
use skein_model::data_plane::{BatchRequest, BatchResult, Failure, StagedFile};
use skein_model::ids::{BatchId, BatchNo, StageNo};
use skein_model::plan::Plan;
use skein_model::plan::pack::{Pack, PackMode};
use skein_model::problem::{Code, Problem};

use super::super::job::{End, JobError, sort};
use super::{WorkError, Worker, defect};
use crate::core::DocumentError;
use crate::lifecycle::published::documents;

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
                let why = format!("{}: {}", problem.what, problem.why);
                Entry::Replanned { fence: self.context.fence, batch: Some((batch, self.attempt)), why }
            }
            Err(BatchError::Failed(failure)) if outcome::is_of_the_fleet(&failure) => {
                self.close(Entry::BatchReturned { fence: self.context.fence, batch, attempt: self.attempt }).await?;
                return Ok(End::Later(failure.problem));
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

    async fn run_batch(&self, batch: BatchId) -> Result<Entry, BatchError> {
        let plan = self.load_plan().await?;
        if let Some(problem) = plan.outdated() {
            return Err(BatchError::Outdated(problem));
        }
        if !self.context.kind.seeks_verdict() {
            self.reserve_tables(&plan).await.map_err(|error| match error {
                WorkError::Failed(failure) => BatchError::Failed(failure),
                WorkError::Document(error) => BatchError::Document(error),
                WorkError::Outdated(problem) => BatchError::Outdated(problem),
                WorkError::Later(problem) => BatchError::Returned(problem.why),
                WorkError::Superseded => BatchError::Returned("its run is over".to_owned()),
            })?;
        }
        let pack = plan.batch(batch).and_then(|batch| batch.pack);
        let mut result = match self.runner {
            _ if pack.is_some_and(|pack| pack.mode == PackMode::Keep) => BatchResult::default(),
            Some(runner) => self.run_elsewhere(runner, batch).await?,
            None => self.run_here(plan.clone(), batch).await?,
        };
        if let Some(pack) = pack {
            result = packing::completed(&plan, pack, result, self.load_written(batch, pack).await?);
        }
        let (document, result) = self.core.store(result).await?;
        Ok(outcome::batch_ended(self.context.fence, (batch, self.attempt), &plan, &result, document))
    }

    async fn run_here(&self, plan: Arc<Plan>, batch: BatchId) -> Result<BatchResult, BatchError> {
        let request = BatchRequest {
            plan,
            run: self.context.fence.run,
            epoch: self.context.fence.epoch,
            batch,
            attempt: self.attempt,
            prior: self.load_prior(batch.stage).await?,
            memory_bytes: self.memory_bytes(),
        };
        Ok(self.core.run_batch(request).await?)
    }

    /// The results of the writing batches that the first part of a unit carries on.
    async fn load_written(&self, batch: BatchId, pack: Pack) -> Result<Vec<BatchResult>, DocumentError> {
        if pack.part > 0 {
            return Ok(Vec::new());
        }
        let stage = StageNo(batch.stage.0.saturating_sub(1));
        let blobs: Option<Vec<_>> = self.core.ledger.read(|state| {
            let migration = state.migration(self.context.id).filter(|one| one.run == self.context.fence.run)?;
            let result = |number| Some(migration.batch(BatchId { stage, batch: BatchNo(number) })?.done?.0);
            pack.written_by().map(result).collect()
        });
        let blobs = blobs.ok_or_else(|| DocumentError::Bad(defect("the batches that it packs are not done")))?;
        documents(&self.core, "a batch's result", blobs).await
    }

    pub(super) fn batch_failure(&self, batch: BatchId, failure: &Failure) -> Entry {
        let why = &failure.problem.why;
        tracing::warn!(dataset = %self.context.dataset, %batch, attempt = %self.attempt, code = %failure.code(), %why, "batch failed");
        let (now, random) = (self.core.now(), self.core.random());
        outcome::batch_failed(self.context.fence, (batch, self.attempt), failure, self.context.failures, now, random)
    }

    /// All files that the stage before `stage` wrote.
    pub(super) async fn load_prior(&self, stage: StageNo) -> Result<Arc<Vec<StagedFile>>, DocumentError> {
        let Some(before) = stage.0.checked_sub(1) else { return Ok(Arc::default()) };
        let load = || async {
            let results = self.load_results(StageNo(before)).await?;
            Ok(Arc::new(results.into_iter().flat_map(|result| result.files).collect()))
        };
        self.prior.get_or_try_init(load).await.cloned()
    }
}

pub(super) enum BatchError {
    /// The other node did not take it.
    Returned(String),
    Outdated(Problem),
    Failed(Failure),
    Document(DocumentError),
}

impl From<Failure> for BatchError {
    fn from(failure: Failure) -> Self {
        Self::Failed(failure)
    }
}

impl From<DocumentError> for BatchError {
    fn from(error: DocumentError) -> Self {
        Self::Document(error)
    }
}
