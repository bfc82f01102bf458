//! Leaves the reading of a large validation to check batches, and gathers their results when the validation runs again.

use std::sync::Arc;

use futures::{StreamExt, TryStreamExt, stream};
use skein_decisions::checking::{CheckFindings, CheckPlan, CheckRecord, CheckTasks, Prepared};
use skein_decisions::rules::TableRules;
use skein_ledger::Entry;
use skein_ledger::migration::checking::{Checking, PlannedChecks};
use skein_model::data_plane::{CheckResult, CheckedFiles};
use skein_model::hash::Hash256;
use skein_model::ids::{BatchId, StageNo};
use skein_model::pages::Page;
use skein_model::plan::Plan;
use skein_node_runtime::core::DocumentError;
use skein_node_runtime::core::protection::values::{ValuesOf, WitnessBounds};

use crate::context::results_of;
use crate::work::error::WorkError;
use crate::work::{Worker, bad_document};

const READS_AT_ONCE: usize = 8;

/// The results of a validation's check batches. They are empty if there were none.
#[derive(Default)]
pub(crate) struct DoneChecks {
    pub(crate) files: CheckedFiles,
    pub(crate) findings: Arc<CheckFindings>,
}

impl Worker {
    /// An empty list of tasks, unless the validation has had  its batches.
    pub(in crate::work) fn check_tasks(&self) -> Option<CheckTasks> {
        self.context.checking.is_none().then(|| CheckTasks::new(self.core.config.granularity))
    }

    /// Stores the tasks, and returns the entry that adds their batches to the run.
    pub(in crate::work) async fn plan_checks(
        &self,
        plan: &Plan,
        tasks: CheckTasks,
        mut prepared: Prepared,
    ) -> Result<Entry, WorkError> {
        let CheckTasks { tasks, ranges, .. } = tasks;
        let mut batches = vec![u32::try_from(tasks.len()).expect("there are some thousand at most")];
        if ranges > 0 {
            batches.push(ranges);
        }
        let encode = move || tasks.into_iter().map(|task| Page::of(&task)).collect::<Result<Vec<_>, _>>();
        let pages = self.core.compute(encode).await?.map_err(|error| bad_document(&error.to_string()))?;
        let tasks = pages.iter().map(Page::reference).collect();
        self.core.store_pages(pages).await?;
        let fence = self.context.fence;
        let rules = TableRules::from_plan(plan).into_plan();
        let bounds = WitnessBounds::take(prepared.answered_facts());
        let planned = CheckPlan { made_by: (fence.run, self.attempt), rules, tasks, ranges, prepared };
        let (document, _) = self.core.store(planned).await?;
        self.core.remember(&ValuesOf::Witness(document), &bounds);
        Ok(Entry::ChecksPlanned(fence, Box::new(PlannedChecks { document, batches })))
    }

    /// The work that the validation has done before its check batches, if it has had any.
    pub(in crate::work) async fn prepared(&self) -> Result<Prepared, DocumentError> {
        let Some(checking) = &self.context.checking else { return Ok(Prepared::default()) };
        let mut prepared = self.check_plan(checking).await?.prepared.clone();
        if let Some(bounds) = self.core.recall::<WitnessBounds>(&ValuesOf::Witness(checking.document)) {
            bounds.restore(prepared.answered_facts());
        }
        Ok(prepared)
    }

    pub(in crate::work) async fn done_checks(&self) -> Result<DoneChecks, DocumentError> {
        let Some(checking) = &self.context.checking else { return Ok(DoneChecks::default()) };
        let mut findings = CheckFindings::default();
        for stage in [checking.first_stage, checking.first_stage + 1] {
            self.each_check_result(StageNo(stage), |result| findings.add(result)).await?;
        }
        let files = std::mem::take(&mut findings.files);
        Ok(DoneChecks { files, findings: Arc::new(findings) })
    }

    pub(super) async fn check_plan(&self, checking: &Checking) -> Result<&CheckPlan, DocumentError> {
        let load = || self.core.document("the plan of the checks", checking.document);
        self.checks.plan.get_or_try_init(load).await.map(Box::as_ref)
    }

    /// Gives the results of one stage to `take`, in their order. It gives none if this validation is over.
    pub(super) async fn each_check_result(
        &self,
        stage: StageNo,
        mut take: impl FnMut(CheckResult),
    ) -> Result<(), DocumentError> {
        let own = self.context.checking.as_ref().map(|checking| checking.document);
        let blobs: Vec<(BatchId, Hash256)> = self.core.ledger.read(|state| {
            let migration = state.migration(self.context.id);
            let migration = migration.filter(|one| one.checking.as_ref().map(|checking| checking.document) == own);
            migration.into_iter().flat_map(|one| results_of(one, stage)).collect()
        });
        let read = |(batch, blob): (BatchId, Hash256)| async move {
            let mut record: CheckRecord = self.core.document("the result of a check batch", blob).await?;
            if let CheckResult::Aggregate { pieces, .. } = &mut record.result
                && let Some(recalled) = own.and_then(|plan| self.core.recall(&ValuesOf::CheckBatch(plan, batch)))
            {
                *pieces = recalled;
            }
            Ok::<_, DocumentError>(record)
        };
        let mut records = stream::iter(blobs).map(read).buffered(READS_AT_ONCE);
        while let Some(record) = records.try_next().await? {
            take(record.result);
        }
        Ok(())
    }
}
