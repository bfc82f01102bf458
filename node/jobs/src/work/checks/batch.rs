//! One check batch: finds its task, has it run here or on another node, and stores its result.

use std::sync::Arc;

use skein_decisions::checking::{CheckRecord, has_bounds};
use skein_ledger::Entry;
use skein_ledger::migration::checking::Checking;
use skein_model::data_plane::{CheckResult, CheckTask, HashFile};
use skein_model::ids::{BatchId, StageNo};
use skein_model::plan::BatchTotals;
use skein_node_runtime::core::DocumentError;
use skein_node_runtime::core::protection::values::ValuesOf;
use skein_rpc::calls::BatchCall;

use crate::work::batch::BatchError;
use crate::work::{Worker, bad_document};

impl Worker {
    pub(in crate::work) async fn run_check(&self, checking: &Checking, batch: BatchId) -> Result<Entry, BatchError> {
        let planned = self.check_plan(checking).await?;
        let task = if batch.stage.0 == checking.first_stage {
            let page = planned.tasks.get(batch.batch.0 as usize);
            let page = page.ok_or_else(|| bad_document("its checks have no such batch"))?;
            self.core.page("the task of a check batch", *page).await?
        } else {
            let files = self.checks.hashes.get_or_try_init(|| self.hash_files(checking)).await?.clone();
            CheckTask::Distinct { range: batch.batch.0, ranges: planned.ranges, files }
        };
        let fence = self.context.fence;
        let mut result = match self.runner {
            Some(runner) => {
                let order = serde_json::to_vec(&(&planned.rules, task));
                let order = order.map_err(|error| bad_document(&error.to_string()))?;
                self.call_runner(runner, BatchCall { check: Some(order), ..self.batch_call(batch)? }).await?
            }
            None => {
                let request = self.batch_request(Arc::new(planned.rules.clone()), batch, Arc::default());
                self.core.run_check(request, task).await?
            }
        };
        if let CheckResult::Unreadable { why, .. } = &result {
            tracing::warn!(dataset = %self.context.dataset, %batch, why, "a check batch cannot read its files");
        }
        if let CheckResult::Aggregate { pieces, .. } = &mut result
            && has_bounds(&planned.rules.checks.sql)
        {
            self.core.remember(&ValuesOf::CheckBatch(checking.document, batch), &std::mem::take(pieces));
        }
        let (result, _) = self.core.store(CheckRecord { result }).await?;
        Ok(Entry::BatchDone { fence, batch, attempt: self.attempt, result, totals: BatchTotals::default() })
    }

    async fn hash_files(&self, checking: &Checking) -> Result<Vec<HashFile>, DocumentError> {
        let mut files = Vec::new();
        let take = |result| {
            if let CheckResult::Aggregate { hashes, .. } = result {
                files.extend(hashes);
            }
        };
        self.each_check_result(StageNo(checking.first_stage), take).await?;
        Ok(files)
    }
}
