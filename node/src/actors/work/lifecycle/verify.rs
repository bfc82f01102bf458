//! Verifies a published table. Metadata is compared at once; rows are compared by batches, whose sums are judged here.

use std::sync::Arc;

use skein_protocol::api::RulesEffect;
use skein_protocol::data_plane::{Class, Failure};
use skein_protocol::evidence::RuleCheck;
use skein_protocol::ids::StageNo;
use skein_protocol::inspection::InspectionPurpose;
use skein_protocol::ledger::tasks::{Comparison, Depth, TaskEnd, Verified};
use skein_protocol::ledger::{Entry, Migration};
use skein_protocol::lifecycle::compaction::Occasion;
use skein_protocol::lifecycle::verify::{self, Findings, Verification};
use skein_protocol::lifecycle::{
    CheckRequest, EntryChange, FileReadings, Output, PartitionScope, RoundPlanner, SourceListing, SourceTables, Survey,
    TableIndex, TargetHead, TargetVersion, source_columns,
};
use skein_protocol::plan::change::ChangeMode;
use skein_protocol::plan::{Plan, PlanKind, Planned, StageKind, StrategyKind};
use skein_protocol::problem::Code;

use crate::actors::work::witness::{Heard, evidence_of_source};
use crate::actors::work::{WorkError, Worker, defect};
use crate::lifecycle::inputs::{Known, Reach, Subject};
use crate::lifecycle::others::{Judgement, RejectsTable};
use crate::lifecycle::published::{Published, read_files};
use crate::lifecycle::{FollowError, discovery, drift, list_all};

impl Worker {
    /// Ends a verification by metadata, or plans one by rows.
    pub(super) async fn begin_verification(
        &self,
        migration: &Migration,
        published: &Published,
        depth: Depth,
    ) -> Result<Entry, WorkError> {
        let core = &self.core;
        let Ok(mut planner) = self.planner(migration, published).await? else {
            let mut findings = Findings::new(published.index(core).await?, TargetVersion::default());
            findings.add(Comparison::Differs, "the table was dropped");
            return self.verified(migration, findings, depth).await;
        };
        let others = self.accept_others(published, &mut planner, Some(depth)).await?;
        let planner = Arc::new(planner);
        if self.occasion(migration) == Some(Occasion::Cutover)
            && depth == Depth::Full
            && published.forgotten_handover(core, &planner.base).is_none()
            && let Some(entry) = self.plan_compaction(migration, &planner, &others).await?
        {
            return Ok(entry);
        }
        let (index, Judgement { survey, accepted }) = (&planner.index, &others.target);
        let mut findings = Findings::new(index.clone(), planner.base.version);
        if let Some(objection) = &survey.objection {
            // In an open table, a delete file may be about the rows of others alone.
            findings.add(if accepted.is_open { Comparison::Unknown } else { Comparison::Differs }, objection);
            return self.verified(migration, findings, depth).await;
        }
        // The source is listed after the files are read, so that a write during a long reading is seen.
        if depth == Depth::Final {
            let earlier = self.readings_of_cutover(migration).await?;
            self.compare_rejects(index, &others.rejects, Some(earlier.clone()), &mut findings).await?;
            self.read_table(&planner, survey, earlier, &mut findings).await?;
        }
        let sources = published.sources(core, index).under(&planner.policy);
        match list_all(core, &planner.policy.metadata.owner, &sources, PartitionScope::All, None).await {
            Err(failure) => findings.add(Comparison::Unknown, unreadable_source(self, migration, failure).await?),
            Ok(listing) if depth == Depth::Full => {
                match self.plan_verification(migration, &planner, &sources, listing, &others.target).await? {
                    Ok(entry) => return Ok(entry),
                    Err(why) => findings.add(Comparison::Unknown, why),
                }
            }
            Ok(listing) => {
                self.compare_listing(migration, &planner, &listing, &mut findings).await;
                self.compare_columns(migration, &planner, &mut findings).await?;
                self.compare_tables(migration, &sources, &mut findings).await?;
                if planner.is_upsert() && accepted.has_other_rows {
                    findings.add(Comparison::Behind, "others have added or removed rows since the last upsert");
                }
                if depth == Depth::Final && survey.is_as_known() && !findings.has_difference() {
                    self.prove(migration, (published, &planner), &listing, &mut findings).await?;
                }
            }
        }
        match depth {
            Depth::Quick => self.compare_rejects(index, &others.rejects, None, &mut findings).await?,
            // Without a source there is no plan, and the table is still compared with its index.
            Depth::Full => {
                self.compare_rejects(index, &others.rejects, Some(FileReadings::new()), &mut findings).await?;
                self.read_table(&planner, survey, FileReadings::new(), &mut findings).await?;
            }
            Depth::Final => {}
        }
        findings.damaged(&survey.damaged);
        if let Some(why) = accepted.refusal.as_ref().filter(|_| accepted.is_open) {
            findings.add(Comparison::Differs, why);
        }
        findings.foreign(survey);
        self.verified(migration, findings, depth).await
    }

    /// Notes the tables that belong to a merge and are not copied yet.
    async fn compare_tables(
        &self,
        migration: &Migration,
        sources: &SourceTables,
        findings: &mut Findings,
    ) -> Result<(), Failure> {
        findings.joining(sources.joining());
        match discovery::missing_from_merge(&self.core, migration).await {
            Ok(None) => {}
            // No round of a cut-over brings them in, so its writers would wait in vain.
            Ok(Some((_, tables))) if self.is_cutting_over(migration) => {
                for table in tables {
                    findings.add(
                        Comparison::Unknown,
                        format!("{table} is not merged yet, and needs a sync outside of a cut-over"),
                    );
                }
            }
            Ok(Some((_, tables))) => findings.joining(&tables),
            Err(failure) => findings.add(Comparison::Unknown, unreadable_source(self, migration, failure).await?),
        }
        Ok(())
    }

    /// Notes the partitions and rules that have changed since they were copied.
    async fn compare_listing(
        &self,
        migration: &Migration,
        planner: &RoundPlanner,
        listing: &SourceListing,
        findings: &mut Findings,
    ) {
        findings.changed(planner.index.changed(listing).keys());
        if planner.index.rules.follow.is_some() {
            if planner.needs_all(listing) {
                findings
                    .add(Comparison::Behind, "the source's definition or the policy has changed since it was copied");
            }
        // A first copy without `follow` records no hash of its policy.
        } else if let Some(table) = drift::of_migration(&self.core, migration.id).await
            && let Some(old_rules) = table.effect.summary()
        {
            let is_known = table.effect != RulesEffect::Unknown;
            findings.add(if is_known { Comparison::Behind } else { Comparison::Unknown }, old_rules);
        }
    }

    /// Notes the source tables whose columns have changed. A first copy without `follow` has no hash of the source's definition
    /// that a listing could be compared with.
    async fn compare_columns(
        &self,
        migration: &Migration,
        planner: &RoundPlanner,
        findings: &mut Findings,
    ) -> Result<(), WorkError> {
        let rules = &planner.index.rules;
        if rules.follow.is_some() {
            return Ok(());
        }
        let merged = rules.merged.iter().map(|table| table.dataset.clone()).collect();
        let subject = Subject { merged, ..Subject::of(migration) };
        let reach = Reach::Scope(PartitionScope::NoFiles);
        let known = Known::Published(rules.sources(), InspectionPurpose::Verification);
        match subject.inspect_sources(&self.core, &planner.policy, reach, known).await {
            Ok(inspection) => {
                for table in source_columns::changed_tables(rules, &inspection) {
                    findings
                        .add(Comparison::Behind, format!("the columns of {table} have changed since it was copied"));
                }
            }
            Err(FollowError::Failed(failure)) => {
                findings.add(Comparison::Unknown, unreadable_source(self, migration, failure).await?)
            }
            Err(error) => return Err(error.into()),
        }
        Ok(())
    }

    /// Compares every live file with the index.
    async fn read_table(
        &self,
        planner: &RoundPlanner,
        survey: &Survey,
        earlier: FileReadings,
        findings: &mut Findings,
    ) -> Result<(), Failure> {
        let files = findings.files_to_read(Output::Target, survey);
        let readings = read_files(&self.core, &planner.index.rules.target, &planner.base, files, earlier).await?;
        findings.compare_with_index(survey, readings);
        Ok(())
    }

    /// Compares the table of rejects with the index. With `earlier` readings, it reads the files that these do not prove.
    async fn compare_rejects(
        &self,
        index: &TableIndex,
        rejects: &RejectsTable,
        earlier: Option<FileReadings>,
        findings: &mut Findings,
    ) -> Result<(), Failure> {
        if let Some(why) = rejects.refusal() {
            findings.add(Comparison::Differs, format!("the table of rejects: {why}"));
        }
        match (rejects, index.rules.table(Output::Rejects)) {
            (RejectsTable::Ahead(_), _) => {
                findings.add(Comparison::Behind, "the table of rejects has a round that was given up")
            }
            (RejectsTable::Judged(head, judged), Some(table)) => {
                let survey = &judged.survey;
                let mut readings = None;
                if let Some(earlier) = earlier.filter(|_| survey.objection.is_none()) {
                    readings = Some(
                        read_files(&self.core, table, head, findings.files_to_read(Output::Rejects, survey), earlier)
                            .await?,
                    );
                }
                findings.compare_rejects(head.version, survey, readings);
            }
            _ => {}
        }
        Ok(())
    }

    /// For a final proof. A cut-over begins with a verification and allows no other task, so the table's last one is its own.
    async fn readings_of_cutover(&self, migration: &Migration) -> Result<FileReadings, WorkError> {
        let Some(verified) = migration.verified() else { return Ok(FileReadings::new()) };
        let last: Verification = self.core.document("the last verification", verified.document).await?;
        Ok(last.readings)
    }

    /// The rest of a cut-over's final proof.
    async fn prove(
        &self,
        migration: &Migration,
        (published, planner): (&Published, &RoundPlanner),
        listing: &SourceListing,
        findings: &mut Findings,
    ) -> Result<(), WorkError> {
        findings.writers(listing, &planner.policy.spec.follow.unwrap_or_default(), self.core.now());
        let plan = Arc::new((*planner.index.rules).clone());
        findings.checked(self.run_checks(&planner.index, plan, &planner.base).await?, None);
        let renames = self.cutover(migration).is_some_and(|cutover| cutover.settings.rename);
        if renames && (planner.index.is_guest() || !migration.merged.is_empty()) {
            findings
                .add(Comparison::Unknown, "cutover.rename: a merge, or a table that existed before, keeps its name");
        } else if renames {
            match self.change_entry(published, &planner.index.rules.source.connection, EntryChange::CheckSwap).await {
                Err(Failure { problem, .. }) if problem.code == Code::CutoverFailed => {
                    findings.add(Comparison::Unknown, format!("{}: {}", problem.what, problem.why))
                }
                outcome => drop(outcome?),
            }
        }
        Ok(())
    }

    async fn run_checks(
        &self,
        index: &TableIndex,
        plan: Arc<Plan>,
        head: &TargetHead,
    ) -> Result<Vec<RuleCheck>, Failure> {
        if plan.checks.sql.is_empty() {
            return Ok(Vec::new());
        }
        let request = CheckRequest {
            plan,
            metadata_location: head.metadata_location.clone(),
            updates: Vec::new(),
            parts: index.as_one_part(),
            memory_bytes: self.memory_bytes(),
        };
        Ok(self.core.act(|plane| plane.check_table(request)).await?.checks)
    }

    /// The entry with the plan, or why there is none.
    async fn plan_verification(
        &self,
        migration: &Migration,
        planner: &Arc<RoundPlanner>,
        sources: &SourceTables,
        listing: SourceListing,
        others: &Judgement,
    ) -> Result<Result<Entry, String>, WorkError> {
        // Files that are still being written cannot be read, and would make the verification begin again and again.
        let is_moving =
            planner.policy.spec.follow.is_some() || migration.earlier.is_some() || self.is_cutting_over(migration);
        let listing = Arc::new(listing);
        let listed = listing.clone();
        let (scope, outdated) = self
            .with(planner, move |planner| {
                let outdated = is_moving.then(|| planner.outdated_groups(&listed));
                (
                    outdated
                        .as_ref()
                        .map_or(PartitionScope::All, |outdated| planner.unchanged_scope(&listed, outdated)),
                    outdated,
                )
            })
            .await?;
        let inspection = match self.inspect(planner, sources, scope, InspectionPurpose::Verification).await {
            Err(WorkError::Failed(failure)) => return Ok(Err(unreadable_source(self, migration, failure).await?)),
            outcome => outcome?,
        };
        if let Some(problem) = inspection.problems.first()
            && is_moving
            && has_attempts_left(migration)
        {
            return Err(Failure::transient(problem.clone()).into());
        }
        let Judgement { survey, accepted } = others;
        let (survey, has_other_rows) = (survey.clone(), accepted.has_other_rows);
        match self
            .with(planner, move |planner| {
                planner.verification(&listing, inspection, &survey, outdated.as_ref(), has_other_rows)
            })
            .await?
        {
            Ok(Some((plan, approval))) => self.planned(migration, Planned::Ready(plan), Some(approval)).await.map(Ok),
            Ok(None) => {
                let (until, why) = (self.core.now() + 1_000, "the source changed while it was inspected".to_owned());
                Ok(Ok(Entry::Postponed { fence: self.context.fence, until, why }))
            }
            Err(why) => Ok(Err(why)),
        }
    }

    /// Compares the sums of the batches, and runs the checks and the witness.
    pub(in crate::actors::work) async fn judge_verification(&self) -> Result<Entry, WorkError> {
        let migration = &self.migration()?;
        let published = Self::published(migration)?;
        let (core, plan) = (&self.core, self.load_plan().await?);
        let PlanKind::Verification { round, planned } = plan.kind() else {
            return Err(Failure::permanent(defect("its plan is not of a verification")).into());
        };
        let (results, mut index) = (self.load_last_results(&plan).await?, published.index(core).await?);
        index.change(&round.regrouped);
        let survey = if planned.foreign.is_empty() {
            Survey::default()
        } else {
            published.survey(core, &index, &round.base).await?
        };
        let mut findings = Findings::new(index.clone(), round.base.version);
        let batches: Vec<_> = results.iter().filter_map(|result| result.verified.as_deref()).collect();
        let mut readings: FileReadings = batches.iter().flat_map(|batch| batch.readings.clone()).collect();
        // A node of format 7 plans fewer files, and its batches return no readings.
        let mut unread = findings.files_to_read(Output::Target, &survey);
        unread.retain(|file| !readings.contains_key(&file.location));
        readings.extend(read_files(core, &index.rules.target, &round.base, unread, FileReadings::new()).await?);
        findings.compare_with_index(&survey, readings);
        // Files that others have removed may be gone.
        let may_check = !findings.has_difference() && survey.missing.is_empty();
        let checks = if may_check { self.run_checks(&index, plan.clone(), &round.base).await? } else { Vec::new() };
        let mut rejects = published.judge_rejects(core, &index, false).await?;
        // A compaction since the plan is not in the index, so only its verdict counts.
        if let RejectsTable::Judged(_, judged) = &mut rejects
            && judged.accepted.refusal.is_none()
        {
            judged.survey.unknown.clear();
        }
        self.compare_rejects(&index, &rejects, Some(FileReadings::new()), &mut findings).await?;
        self.compare_tables(migration, &published.sources(core, &index), &mut findings).await?;
        findings.compare_with_source(planned, &survey, &batches);
        let resolving = (0..).zip(&plan.stages).find(|(_, stage)| stage.kind == StageKind::Resolve);
        if let Some((stage, _)) = resolving
            && plan.change_mode() == Some(ChangeMode::Upsert)
        {
            findings.compare_keys(planned, &self.load_results(StageNo(stage)).await?, &results);
        }
        let mut testimony = None;
        match if plan.source.files.is_empty() { None } else { self.ask_witness(&plan).await? } {
            None => {}
            Some(Heard::Paused(_)) => findings.add(Comparison::Unknown, "the policy's witness does not answer"),
            Some(heard) => {
                testimony = self.testimony(&plan, heard, &evidence_of_source(&plan, &results))?;
                if self.is_witness_outdated(&plan, testimony.as_ref()).await? {
                    return Ok(self.replanned("the source changed before the legacy engine answered"));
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
        self.verified(migration, findings, Depth::Full).await
    }

    async fn verified(&self, migration: &Migration, findings: Findings, depth: Depth) -> Result<Entry, WorkError> {
        let at_millis = migration.round().map_or(0, |round| round.opened_at);
        let mut verification = findings.finish(depth, at_millis);
        if !self.is_cutting_over(migration) {
            verification.readings.clear();
        }
        let (document, stored) = self.core.store(verification).await?;
        let (report, rounds) = (stored.report, migration.following.as_ref().map_or(0, |following| following.rounds));
        let problem = verify::problem(&report, &migration.target);
        let (result, summary, behind, version) =
            (report.result, report.summary, report.behind, stored.suspects.version);
        Ok(self.task_ended(TaskEnd::Verified(
            Verified { depth, result, summary, at_millis, behind, version, rounds, document },
            problem,
        )))
    }
}

fn has_attempts_left(migration: &Migration) -> bool {
    migration.work.failures + 1 < migration.attempts
}

/// The finding about a source that cannot be read, or its failure while another attempt may succeed.
async fn unreadable_source(worker: &Worker, migration: &Migration, failure: Failure) -> Result<String, Failure> {
    let is_permanent = failure.class == Class::Permanent;
    let is_adopted = migration.first_plan().is_some_and(|plan| plan.strategy == StrategyKind::Adopt.as_str());
    let may_pass = match worker.diagnose(&failure).await {
        // A folder that is gone may have been deleted. A cut-over needs it all the same, and so do the files of an adopted table.
        Some(_) if is_permanent && !is_adopted => worker.is_cutting_over(migration),
        Some(cause) => !worker.verifies_without(&cause),
        None => !is_permanent && has_attempts_left(migration),
    };
    if may_pass {
        return Err(failure);
    }
    Ok(format!("{}: {}", failure.problem.what, failure.problem.why))
}
