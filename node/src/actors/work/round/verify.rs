//! Verifies a published table. Metadata is compared at once; rows are compared by batches, whose sums are judged here.

use std::sync::Arc;

use skein_protocol::api::RulesEffect;
use skein_protocol::data_plane::{Class, Failure};
use skein_protocol::follow::verify::{self, Findings, Verification};
use skein_protocol::follow::{
    CheckRequest, EntryChange, FileReadings, PartitionScope, RoundPlanner, SourceListing, Survey, TargetVersion,
};
use skein_protocol::ledger::tasks::{Comparison, Depth, TaskEnd, Verified};
use skein_protocol::ledger::{Entry, Migration};
use skein_protocol::plan::{Plan, Planned};
use skein_protocol::problem::Code;

use crate::actors::work::validate::ValidateError;
use crate::actors::work::witness::Heard;
use crate::actors::work::{Worker, defect};
use crate::follow::drift;
use crate::follow::published::{self, Published, list_request};

impl Worker {
    /// Ends a verification by metadata, or plans one by rows.
    pub(super) async fn begin_verification(
        &self,
        migration: &Migration,
        published: &Published,
        depth: Depth,
    ) -> Result<Entry, ValidateError> {
        let core = &self.core;
        let Some(base) = published.head(core).await?.filter(|head| head.uuid == published.uuid) else {
            let mut findings = Findings::new(published.index(core).await?, TargetVersion::default());
            findings.add(Comparison::Differs, "the table was dropped");
            return self.verified(migration, findings, depth).await;
        };
        let mut planner = self.planner(migration, published, base).await?;
        let survey = self.changes_of_others(&mut planner, depth == Depth::Quick).await?;
        let planner = Arc::new(planner);
        let mut findings = Findings::new(planner.index.clone(), planner.base.version);
        if let Some(objection) = &survey.objection {
            findings.add(Comparison::Differs, objection);
            return self.verified(migration, findings, depth).await;
        }
        // The source is listed after the files are read, so that a write during a long reading is seen.
        if depth == Depth::Final {
            let earlier = self.readings_of_cutover(migration).await?;
            self.read_table(&planner, &survey, earlier, &mut findings).await?;
        }
        let request = list_request(&planner.index, planner.policy.spec.source.connection.clone(), PartitionScope::All);
        match crate::follow::list(core, &planner.policy.metadata.owner, request).await {
            Err(failure) => findings.add(Comparison::Unknown, unreadable_source(migration, failure)?),
            Ok(listing) if depth == Depth::Full => {
                match self.plan_verification(migration, &planner, listing, survey.clone()).await? {
                    Ok(entry) => return Ok(entry),
                    Err(why) => findings.add(Comparison::Unknown, why),
                }
            }
            Ok(listing) => {
                findings.changed(planner.index.changed(&listing).keys());
                if planner.index.rules.follow.is_some() && planner.needs_all(&listing) {
                    findings.add(
                        Comparison::Behind,
                        "the source's definition or the policy has changed since it was copied",
                    );
                }
                // A first copy without `follow` records no hash of its policy.
                if planner.index.rules.follow.is_none()
                    && let Some(table) = drift::of_migration(core, migration.id).await
                    && let Some(old_rules) = table.effect.summary()
                {
                    let is_known = table.effect != RulesEffect::Unknown;
                    findings.add(if is_known { Comparison::Behind } else { Comparison::Unknown }, old_rules);
                }
                if depth == Depth::Final && survey == Survey::default() && !findings.has_difference() {
                    self.prove(migration, (published, &planner), &listing, &mut findings).await?;
                }
            }
        }
        // Without a source there is no plan, and the table is still compared with its index.
        if depth == Depth::Full {
            self.read_table(&planner, &survey, FileReadings::new(), &mut findings).await?;
        }
        findings.damaged(&survey.damaged);
        findings.foreign(&survey);
        self.verified(migration, findings, depth).await
    }

    /// Applies the compactions of others to the planner's index, and returns how the table still differs from it.
    pub(super) async fn changes_of_others(
        &self,
        planner: &mut RoundPlanner,
        checks_files: bool,
    ) -> Result<Survey, Failure> {
        let table = (&planner.index, &planner.base);
        let mut survey = published::survey(&self.core, table, checks_files).await?;
        let accepted = published::accept(&self.core, table, &survey, self.context.fence.run).await?;
        planner.accept(accepted.change, &mut survey);
        Ok(survey)
    }

    /// Compares every live file with the index.
    async fn read_table(
        &self,
        planner: &RoundPlanner,
        survey: &Survey,
        earlier: FileReadings,
        findings: &mut Findings,
    ) -> Result<(), Failure> {
        let files = findings.files_to_read(survey);
        let readings = published::read_files(&self.core, &planner.index, &planner.base, files, earlier).await?;
        findings.compare_with_index(survey, readings);
        Ok(())
    }

    /// For a final proof. A cut-over begins with a verification and allows no other task, so the table's last one is its own.
    async fn readings_of_cutover(&self, migration: &Migration) -> Result<FileReadings, ValidateError> {
        let Some(verified) = migration.verified() else { return Ok(FileReadings::new()) };
        let last: Verification = self.core.document("the last verification", verified.document).await?;
        Ok(last.readings)
    }

    fn is_cutting_over(&self, migration: &Migration) -> bool {
        self.cutover(migration).is_some_and(|cutover| !cutover.step.is_end())
    }

    /// The rest of a cut-over's final proof.
    async fn prove(
        &self,
        migration: &Migration,
        (published, planner): (&Published, &RoundPlanner),
        listing: &SourceListing,
        findings: &mut Findings,
    ) -> Result<(), ValidateError> {
        findings.writers(listing, &planner.policy.spec.follow.unwrap_or_default(), self.core.now());
        let plan = Arc::new((*planner.index.rules).clone());
        findings.checked(self.run_checks(plan, &planner.base.metadata_location).await?, None);
        if self.cutover(migration).is_some_and(|cutover| cutover.settings.rename) {
            match self.change_entry(published, &planner.index, EntryChange::CheckSwap).await {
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
        plan: Arc<Plan>,
        metadata_location: &str,
    ) -> Result<Vec<skein_protocol::evidence::RuleCheck>, Failure> {
        if plan.checks.sql.is_empty() {
            return Ok(Vec::new());
        }
        let request = CheckRequest {
            plan,
            metadata_location: metadata_location.to_owned(),
            files: None,
            memory_bytes: self.memory_bytes(),
        };
        self.core.act(|plane| plane.check_table(request)).await
    }

    /// The entry with the plan, or why there is none.
    async fn plan_verification(
        &self,
        migration: &Migration,
        planner: &Arc<RoundPlanner>,
        listing: SourceListing,
        survey: Survey,
    ) -> Result<Result<Entry, String>, ValidateError> {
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
        let inspection =
            match self.core.inspect_for(&planner.policy.metadata.owner, self.inspection(planner, scope)).await {
                Ok(inspection) => inspection,
                Err(failure) => return Ok(Err(unreadable_source(migration, failure)?)),
            };
        if let Some(problem) = inspection.problems.first()
            && is_moving
            && has_attempts_left(migration)
        {
            return Err(Failure::transient(problem.clone()).into());
        }
        match self
            .with(planner, move |planner| planner.verification((&listing, inspection), &survey, outdated.as_ref()))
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
    pub(super) async fn judge_verification(
        &self,
        migration: &Migration,
        published: &Published,
    ) -> Result<Entry, ValidateError> {
        let (core, plan) = (&self.core, self.load_plan().await?);
        let (round, planned) = plan
            .round()
            .zip(plan.verification())
            .ok_or_else(|| Failure::permanent(defect("its plan is not of a verification")))?;
        let (results, mut index) = (self.load_last_results(&plan).await?, published.index(core).await?);
        index.change(&round.regrouped);
        let survey = if planned.foreign.is_empty() {
            Survey::default()
        } else {
            published::survey(core, (&index, &round.base), false).await?
        };
        let mut findings = Findings::new(index.clone(), round.base.version);
        let batches: Vec<_> = results.iter().filter_map(|result| result.verified.as_deref()).collect();
        let mut readings: FileReadings = batches.iter().flat_map(|batch| batch.readings.clone()).collect();
        // A node of format 7 plans fewer files, and its batches return no readings.
        let mut unread = findings.files_to_read(&survey);
        unread.retain(|file| !readings.contains_key(&file.location));
        readings.extend(published::read_files(core, &index, &round.base, unread, FileReadings::new()).await?);
        findings.compare_with_index(&survey, readings);
        let checks = if findings.has_difference() {
            Vec::new()
        } else {
            self.run_checks(plan.clone(), &round.base.metadata_location).await?
        };
        findings.compare_with_source(planned, &survey, &batches);
        let mut testimony = None;
        match if plan.source.files.is_empty() { None } else { self.ask_witness(&plan).await? } {
            None => {}
            Some(Heard::Paused(_)) => findings.add(Comparison::Unknown, "the policy's witness does not answer"),
            Some(heard) => {
                let of_source = plan
                    .stages
                    .last()
                    .into_iter()
                    .flat_map(|stage| &stage.batches)
                    .zip(&results)
                    .filter(|(batch, _)| batch.range.is_none());
                testimony = self.testimony(
                    &plan,
                    heard,
                    &of_source.map(|(_, result)| result.evidence.clone()).collect::<Vec<_>>(),
                )?;
                if self.is_witness_outdated(&plan, testimony.as_ref()).await? {
                    return Ok(self.replanned("the source changed before the legacy engine answered"));
                }
            }
        }
        findings.checked(checks, testimony);
        match self.explain(&plan, &results, &mut findings).await {
            // The difference stands without its samples.
            Err(ValidateError::Failed(failure)) if failure.class == Class::Permanent => {
                findings.add(Comparison::Behind, format!("sample rows could not be read: {}", failure.problem.why));
            }
            outcome => outcome?,
        }
        self.verified(migration, findings, Depth::Full).await
    }

    async fn verified(&self, migration: &Migration, findings: Findings, depth: Depth) -> Result<Entry, ValidateError> {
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
fn unreadable_source(migration: &Migration, failure: Failure) -> Result<String, Failure> {
    if failure.class != Class::Permanent && has_attempts_left(migration) {
        return Err(failure);
    }
    Ok(format!("{}: {}", failure.problem.what, failure.problem.why))
}
