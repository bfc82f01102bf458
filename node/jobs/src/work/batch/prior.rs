//! Finds and loads those results of earlier stages that a batch needs.

use std::sync::Arc;

use skein_decisions::packing::MergedFiles;
use skein_model::data_plane::{BatchResult, StagedFile};
use skein_model::hash::Hash256;
use skein_model::ids::{BatchId, BatchNo};
use skein_model::plan::pack::Pack;
use skein_model::plan::{Plan, Reads};
use skein_node_runtime::core::DocumentError;
use skein_node_runtime::published::documents;

use crate::work::{Worker, bad_document};

/// Results that are in memory at once while their first keys are collected.
const RESULTS_AT_ONCE: usize = 1024;

impl Worker {
    /// The results whose files `batch` reads.
    pub(in crate::work) async fn prior_results(
        &self,
        plan: &Plan,
        batch: BatchId,
    ) -> Result<Vec<Hash256>, DocumentError> {
        let Some(reads) = plan.reads_of(batch) else { return Ok(Vec::new()) };
        match plan.batch(batch).and_then(|batch| batch.pack?.window()) {
            None => self.result_hashes(&plan.batches_in(reads)),
            Some(window) => {
                let cell = self.prior.merged_files(reads);
                let merged = cell.get_or_try_init(|| self.load_merged(plan, reads)).await?;
                self.result_hashes(&merged.of_window(window))
            }
        }
    }

    /// The files that `batch` reads.
    pub(in crate::work) async fn load_prior(
        &self,
        plan: &Plan,
        batch: BatchId,
    ) -> Result<Arc<Vec<StagedFile>>, DocumentError> {
        let hashes = self.prior_results(plan, batch).await?;
        let cell = self.prior.files(&hashes);
        let load = || async {
            let results: Vec<BatchResult> = documents(&self.core, "a batch's result", hashes).await?;
            Ok(Arc::new(results.into_iter().flat_map(|result| result.files).collect()))
        };
        cell.get_or_try_init(load).await.cloned()
    }

    /// The results of the writing batches that a packing batch carries on.
    pub(super) fn written_results(&self, plan: &Plan, pack: Pack) -> Result<Vec<Hash256>, DocumentError> {
        let stage = plan.writing_stage().ok_or_else(|| bad_document("it packs, but writes nothing"))?;
        let batches: Vec<BatchId> = pack.carried().map(|number| BatchId { stage, batch: BatchNo(number) }).collect();
        self.result_hashes(&batches)
    }

    async fn load_merged(&self, plan: &Plan, reads: Reads) -> Result<MergedFiles, DocumentError> {
        let mut first_keys = Vec::new();
        for batches in plan.batches_in(reads).chunks(RESULTS_AT_ONCE) {
            let results: Vec<BatchResult> =
                documents(&self.core, "a batch's result", self.result_hashes(batches)?).await?;
            for (result, id) in results.into_iter().zip(batches) {
                first_keys.extend(result.first_key.map(|key| (key, *id)));
            }
        }
        Ok(MergedFiles::new(plan, first_keys))
    }

    fn result_hashes(&self, batches: &[BatchId]) -> Result<Vec<Hash256>, DocumentError> {
        let hashes: Option<Vec<Hash256>> = self.core.ledger.read(|state| {
            let migration = state.migration(self.context.id).filter(|one| one.run == self.context.fence.run);
            batches.iter().map(|id| Some(migration?.batch(*id)?.done?.0)).collect()
        });
        hashes.ok_or_else(|| bad_document("the batches whose files it reads are not done"))
    }
}
