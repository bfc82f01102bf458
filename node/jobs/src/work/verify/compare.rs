//! The end of a comparison: its verdict, and the removal of its temporary files.

use skein_decisions::index::SourceTables;
use skein_decisions::verify::{Findings, comparison_problem};
use skein_ledger::Entry;
use skein_ledger::tasks::{Comparison, Depth, Verified};
use skein_model::data_plane::{Class, CollectRequest, Collected};
use skein_model::ids::Run;
use skein_model::plan::{PlanKind, source_changes};

use crate::job::{End, JobError};
use crate::work::error::WorkError;
use crate::work::witness::{Heard, evidence_of_source};
use crate::work::{Worker, defect};

impl Worker {
    pub(in crate::work) async fn judge_comparison(&self) -> Result<Entry, WorkError> {
        let plan = self.load_plan().await?;
        let PlanKind::Comparison(planned) = plan.kind() else {
            return Err(defect("its plan is not of a comparison").into());
        };
        let results = self.load_last_results(&plan).await?;
        let testimony = match self.ask_witness(&plan).await? {
            None => None,
            Some(Heard::Paused(entry)) => return Ok(*entry),
            Some(heard) => self.testimony(&plan, heard, &evidence_of_source(&plan, &results))?,
        };
        if let Some(problem) = self.unshared_source(SourceTables::of_plan(&plan)).await? {
            return Ok(self.paused(problem));
        }
        let at_millis = self.core.now();
        let listed = self.core.act(|plane| plane.list_source(plan.clone())).await?;
        if let Some(problem) = source_changes::changes(&plan, &listed) {
            return Ok(self.paused(problem));
        }

        let batches: Vec<_> = results.iter().filter_map(|result| result.verified.as_deref()).collect();
        let mut findings = Findings::of_comparison(&plan, planned, &batches);
        let mut checks = Vec::new();
        for check in batches.iter().flat_map(|batch| &batch.checks) {
            if !checks.contains(check) {
                checks.push(check.clone());
            }
        }
        findings.checked(checks, testimony);
        match self.explain(&plan, &results, &mut findings).await {
            // The difference stands without its samples.
            Err(WorkError::Failed(failure)) if failure.class == Class::Permanent => {
                findings.add(Comparison::Unknown, format!("sample rows could not be read: {}", failure.problem.why));
            }
            outcome => outcome?,
        }
        findings.hide_unmasked_values(&plan);

        let (document, stored) = self.core.store_verification(findings.finish(Depth::Full, at_millis)).await?;
        let problem = comparison_problem(&stored.report, &plan.target.name);
        let verified = Verified {
            depth: Depth::Full,
            result: stored.report.result,
            summary: stored.report.summary,
            at_millis,
            behind: 0,
            version: stored.suspects.version,
            rounds: 0,
            document,
        };
        Ok(Entry::Compared { fence: self.context.fence, verified: Box::new(verified), problem })
    }

    /// Removes the temporary files of this run and of earlier ones. The table's own folder is never touched.
    pub(in crate::work) async fn collect_scratch(&self) -> Result<End, JobError> {
        let fence = self.context.fence;
        let plan = match self.load_plan().await {
            Ok(plan) => plan,
            Err(error) => return self.skip_collection(error).await,
        };
        let is_sole_writer = self.migration().is_ok_and(|migration| migration.has_unique_id());
        let mut all = Collected::default();
        if let Some(scratch) = plan.comparison.as_ref().and_then(|planned| planned.scratch.as_ref()) {
            for run in 1..=fence.run.0 {
                let request = CollectRequest {
                    connection: plan.target.connection.clone(),
                    name: plan.target.name.clone(),
                    renamed: None,
                    table_location: scratch.clone(),
                    migration: fence.migration,
                    is_sole_writer,
                    run: Run(run),
                    up_to: fence.epoch,
                    keep: Vec::new(),
                    scratch: Vec::new(),
                };
                match self.core.act(|plane| plane.collect(request)).await {
                    Ok(one) => self.count_collected(&mut all, one, scratch, Run(run)),
                    Err(failure) => return Ok(End::Later(failure.problem)),
                }
            }
        }
        self.close(Entry::Collected { fence, files: all.files, bytes: all.bytes }).await
    }
}
