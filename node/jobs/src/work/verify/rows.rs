//! A full verification: plans batches over the rows of both sides, and judges their sums when all of them are done.

use std::collections::BTreeSet;
use std::sync::Arc;

use skein_decisions::checking::Prepared;
use skein_decisions::index::{SourceTables, TableIndex};
use skein_decisions::judge;
use skein_decisions::round::{RoundPlanner, add_target_batches};
use skein_decisions::verify::{Findings, has_forgotten_rounds};
use skein_ledger::tasks::{Comparison, Depth, Task};
use skein_ledger::{Entry, Migration};
use skein_model::data_plane::{BatchResult, Class, Failure, FileReadings, Survey, TableView};
use skein_model::ids::StageNo;
use skein_model::inspection::Inspection;
use skein_model::plan::change::ChangeMode;
use skein_model::plan::{BatchKind, Plan, PlanKind, Planned, StageKind};
use skein_model::problem::Code;
use skein_model::round::{Output, PartitionScope, SourceListing};
use skein_model::source::InspectionPurpose;
use skein_node_runtime::planning::inputs::Reach;
use skein_node_runtime::published::listing::list_all;
use skein_node_runtime::published::others::{Judgement, RejectsTable};
use skein_node_runtime::published::read_files;

use super::archived::is_archived;
use super::source::{has_attempts_left, unreadable_source};
use crate::work::error::{Halt, WorkError};
use crate::work::witness::{Heard, evidence_of_source};
use crate::work::{Worker, defect};

/// Whether a verification can read the rows of both sides.
pub(super) enum RowReading {
    /// The entry has the plan, or postpones it.
    Begins(Box<Entry>),
    Impossible(String),
}

impl Worker {
    /// Whether the source must judge files that the index lacks. A repair and a cut-over need a correct index, so for them
    /// those files stay a difference.
    fn judges_forgotten_rounds(&self, migration: &Migration, index: &TableIndex, survey: &Survey) -> bool {
        matches!(migration.open_task(), Some(Task::Verify { repair: false, .. }))
            && !self.is_cutting_over(migration)
            && has_forgotten_rounds(index, survey)
    }

    pub(super) async fn plan_verification(
        &self,
        migration: &Migration,
        planner: &Arc<RoundPlanner>,
        sources: &SourceTables,
        listing: SourceListing,
        others: &Judgement,
    ) -> Result<RowReading, WorkError> {
        // Files that are still being written cannot be read, and would make the verification begin again and again.
        let skips_changes = planner.policy.spec.follow.is_some()
            && !self.judges_forgotten_rounds(migration, &planner.index, &others.survey);
        let is_moving = skips_changes || migration.earlier.is_some() || self.is_cutting_over(migration);
        let listing = Arc::new(listing);
        // A batch of the earlier run may have met an archived file.
        let mut has_met_archived = migration.earlier.is_some();
        let (unread, inspection) = loop {
            let probed =
                if has_met_archived { self.archived_files(planner, &listing).await } else { Ok(BTreeSet::new()) };
            let archived = match probed {
                Ok(archived) => archived,
                Err(failure) => return Ok(RowReading::Impossible(unreadable_source(self, migration, failure).await?)),
            };
            let mut unread = None;
            if is_moving || !archived.is_empty() {
                let listed = listing.clone();
                unread = Some(self.with(planner, move |planner| planner.unread_groups(&listed, &archived)).await?);
            }
            let scope = unread.as_ref().map_or(PartitionScope::All, |unread| unread.scope.clone());
            match Box::pin(self.inspect_to_verify(planner, sources, &listing, scope, unread.is_none())).await {
                Ok(found) if !has_met_archived && found.problems.iter().any(is_archived) => has_met_archived = true,
                Err(WorkError::Failed(failure)) => {
                    return Ok(RowReading::Impossible(unreadable_source(self, migration, failure).await?));
                }
                outcome => break (unread, outcome?),
            }
        };
        let has_archived = unread.as_ref().is_some_and(|unread| unread.archived.is_some());
        if has_archived && let Some(why) = Box::pin(self.change_of_reading(migration, planner, &listing)).await? {
            return Ok(RowReading::Impossible(why));
        }
        // If every partition is left out, no file is left to tell the columns.
        if let Some(problem) =
            inspection.problems.iter().find(|problem| !has_archived || problem.code != Code::NoSchema)
            && is_moving
            && has_attempts_left(migration)
        {
            return Err(Failure::transient(problem.clone()).into());
        }
        let Judgement { survey, accepted } = others;
        let survey = survey.clone();
        let has_other_rows = accepted.has_other_rows;
        let planned = self
            .with(planner, move |planner| {
                planner.verification(&listing, inspection, &survey, unread.as_ref(), has_other_rows)
            })
            .await?;
        let entry = match planned {
            Ok(Some((plan, approval))) => self.planned(migration, Planned::Ready(plan), Some(approval)).await?,
            Ok(None) => {
                let why = "the source changed while it was inspected".to_owned();
                Entry::Postponed { fence: self.context.fence, until: self.core.now() + 1_000, why }
            }
            Err(why) => return Ok(RowReading::Impossible(why)),
        };
        Ok(RowReading::Begins(Box::new(entry)))
    }

    /// Inspects the files in the `scope`, unless the table's rules already say how the listed ones are read.
    async fn inspect_to_verify(
        &self,
        planner: &Arc<RoundPlanner>,
        sources: &SourceTables,
        listing: &Arc<SourceListing>,
        scope: PartitionScope,
        reads_changed: bool,
    ) -> Result<Inspection, WorkError> {
        let purpose = InspectionPurpose::Verification;
        let listed = listing.clone();
        if self.with(planner, move |planner| planner.may_verify_as_recorded(&listed, reads_changed)).await? {
            let declared = self
                .inspect(planner, sources, listing.observation.clone(), Reach::Scope(PartitionScope::NoFiles), purpose)
                .await?;
            if let Some(inspection) = planner.completed_as_recorded(listing, declared) {
                return Ok(inspection);
            }
        }
        self.inspect(planner, sources, listing.observation.clone(), Reach::Scope(sources.scope(scope)), purpose).await
    }

    /// The results of the last stage. A plan that lacks the batches over the target gets them, and they run here.
    async fn results_of_both_sides(&self, plan: &mut Arc<Plan>) -> Result<Vec<BatchResult>, WorkError> {
        let mut results = self.load_last_results(plan).await?;
        let recorded = plan.last_batch_kinds().count();
        if !plan.last_batch_kinds().any(BatchKind::is_table_side) {
            add_target_batches(Arc::make_mut(plan), 0);
        }
        let all = plan.last_batch_kinds().count();
        for number in recorded..all {
            results.push(self.run_unrecorded(plan, number).await?);
        }
        Ok(results)
    }

    /// Compares the sums of the batches, and runs the checks and the witness.
    pub(in crate::work) async fn judge_verification(&self) -> Result<Entry, WorkError> {
        let migration = &self.migration()?;
        let published = Self::published(migration)?;
        let core = &self.core;
        let mut plan = self.load_plan().await?;
        let mut results = self.results_of_both_sides(&mut plan).await?;
        let PlanKind::Verification { round, planned } = plan.kind() else {
            return Err(defect("its plan is not of a verification").into());
        };
        let mut index = published.index(core).await?;
        index.change(&round.regrouped);
        let survey = if planned.foreign.is_empty() {
            Survey::default()
        } else {
            published.survey(core, &index, &round.base).await?
        };
        let mut findings = Findings::new(index.clone(), round.base.version);
        let is_index_behind = planned.reads_changed && self.judges_forgotten_rounds(migration, &index, &survey);
        if is_index_behind {
            findings.allow_forgotten_rounds();
        }

        // First, the data files against the index.
        let verified = results.iter_mut().filter_map(|result| result.verified.as_deref_mut());
        let mut readings: FileReadings = verified.flat_map(|batch| std::mem::take(&mut batch.readings)).collect();
        let batches: Vec<_> = results.iter().filter_map(|result| result.verified.as_deref()).collect();
        // A node of format 7 plans fewer files, and its batches return no readings.
        let mut unread = findings.files_to_read(Output::Target, &survey);
        unread.retain(|file| !readings.contains_key(&file.location));
        readings.extend(read_files(core, &index.rules.target, &round.base, unread, FileReadings::new()).await?);
        findings.compare_with_index(&survey, readings);
        // Files that others have removed may be gone, and checks read only the files of the index.
        let may_check = !findings.has_difference() && survey.missing.is_empty() && !is_index_behind;
        let parts = if may_check && !plan.checks.sql.is_empty() { self.proved_parts(&index) } else { Vec::new() };
        let table = TableView { metadata_location: round.base.metadata_location.clone(), updates: Vec::new() };
        let mut rejects = published.judge_rejects(core, &index, false).await?;
        // A compaction since the plan is not in the index, so only its verdict counts.
        if let RejectsTable::Judged(_, judged) = &mut rejects
            && judged.accepted.refusal.is_none()
        {
            judged.survey.unknown.clear();
        }
        if let Some(mut tasks) = self.check_tasks() {
            tasks.aggregate(&plan.checks.sql, &table, &parts);
            if let RejectsTable::Judged(head, judged) = &rejects
                && judged.survey.objection.is_none()
            {
                let files = findings.files_to_read(Output::Rejects, &judged.survey);
                tasks.read(Output::Rejects, &head.metadata_location, files);
            }
            if tasks.is_large {
                return self.plan_checks(&plan, tasks, Prepared::default()).await;
            }
        }
        let done = self.done_checks().await?;
        let mut checks =
            if parts.is_empty() { Vec::new() } else { self.check(&plan, table, parts, &done.findings).await?.checks };
        checks.extend(judge::changed_keys(results.iter().map(|result| &result.evidence)));
        self.compare_rejects(&index, &rejects, Some(done.files.readings.clone()), &mut findings).await?;

        // Then the source against the table.
        self.compare_tables(migration, &published.sources(&index), &mut findings).await?;
        findings.compare_with_source(planned, &survey, &batches);
        let resolving = (0..).zip(&plan.stages).find(|(_, stage)| stage.kind == StageKind::Resolve);
        if let Some((stage, _)) = resolving
            && plan.write_mode() == ChangeMode::Upsert
        {
            findings.compare_keys(planned, &self.load_results(StageNo(stage)).await?, &results);
        }

        let mut testimony = None;
        let heard = if plan.source.files.is_empty() { None } else { self.ask_witness(&plan).await? };
        match heard {
            None => {}
            Some(Heard::Paused(_)) => findings.add(Comparison::Unknown, "the policy's witness does not answer"),
            Some(heard) => {
                testimony = self.testimony(&plan, heard, &evidence_of_source(&plan, &results))?;
                if self.is_witness_outdated(&plan, testimony.as_ref()).await? {
                    return Err(Halt::replanned("the source changed before the legacy engine answered").into());
                }
            }
        }
        findings.checked(checks, testimony);
        match self.explain(&plan, &results, &mut findings).await {
            // The difference stands without its samples.
            Err(WorkError::Failed(failure)) if failure.class == Class::Permanent => {
                findings.add(Comparison::Behind, format!("sample rows could not be read: {}", failure.problem.why));
            }
            outcome => outcome?,
        }
        if self.is_cutting_over(migration) && !findings.has_difference() {
            let policy = core.present_policy(migration.id);
            let policy = policy.ok_or_else(|| defect("its policy is not there"))?;
            let sources = published.sources(&index).under(&policy);
            match list_all(core, &policy.metadata.owner, &sources, PartitionScope::All, None).await {
                Ok(listing) => findings.record_staging(&listing, core.now()),
                Err(failure) => findings.add(Comparison::Unknown, unreadable_source(self, migration, failure).await?),
            }
        }
        self.verified(migration, findings, Depth::Full).await
    }
}
