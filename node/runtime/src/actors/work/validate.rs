//! The validation of every commit: stage each output, read it back, run the checks over the table as it will be, and judge.
//! A large validation runs twice: it stops after the staging, and begins again when its check batches have read the files.
//! `checks` runs the checks, and `intent` makes the entry of a run that has passed.

use std::mem::take;
use std::sync::Arc;

use skein_decisions::anomaly;
use skein_decisions::checking::{KnownFiles, Prepared, has_bounds};
use skein_decisions::lifecycle::{RoundOutcome, TableIndex, guest, loads, omissions};
use skein_decisions::losses::{self, LossVerdict};
use skein_decisions::machine::outcome;
use skein_ledger::Entry;
use skein_ledger::entry::Work;
use skein_ledger::migration::RunKind;
use skein_ledger::tasks::Task;
use skein_model::anomaly::Pattern;
use skein_model::data_plane::{CheckPart, Failure, RegisterRequest, TableView};
use skein_model::defects::{self, Defect};
use skein_model::evidence::{RejectsEvidence, TableEvidence};
use skein_model::hash::Hash256;
use skein_model::ids::TableUuid;
use skein_model::lifecycle::{Output, Ownership, TargetHead};
use skein_model::loss::AcceptedLosses;
use skein_model::plan::{Plan, PlanKind};
use skein_model::problem::{Code, Problem};

use super::checks::DoneChecks;
use super::stage::{SnapshotDraft, Staged};
use super::witness::Heard;
use super::{WorkError, Worker, defect};
use crate::actors::job::{End, JobError};
use crate::core::DocumentError;
use crate::lifecycle::inputs::check_folders;
use crate::lifecycle::losses::answers;
use crate::lifecycle::others::repeated_load;
use crate::lifecycle::published::pages::with_sections;

impl Worker {
    pub(super) async fn validate(&self) -> Result<End, JobError> {
        if self.core.migration_is(self.context.id, skein_ledger::Migration::is_inferring) {
            return self.close(self.replanned("its column types are inferred")).await;
        }
        let outcome = match &self.context.kind {
            RunKind::Task(Task::Verify { .. }) => match self.load_plan().await {
                // The verification that begins a cut-over compacts the table first.
                Ok(plan) if matches!(plan.kind(), PlanKind::Compaction { .. }) => self.validate_commit().await,
                Ok(_) => Box::pin(self.judge_verification()).await,
                Err(error) => Err(error.into()),
            },
            RunKind::Task(Task::Restore(_)) => match self.validate_commit().await {
                Err(WorkError::Failed(failure)) if failure.code() == Code::StagedFileChanged => {
                    Ok(self.files_are_gone(&failure.problem.why))
                }
                outcome => outcome,
            },
            RunKind::Comparison => Box::pin(self.judge_comparison()).await,
            RunKind::First | RunKind::Sync | RunKind::Task(_) => self.validate_commit().await,
        };
        self.finish(Work::Validate, outcome).await
    }

    async fn validate_commit(&self) -> Result<Entry, WorkError> {
        let plan = self.load_plan().await?;
        let is_round = plan.kind().is_round();
        if !is_round && let Some(problem) = plan.outdated() {
            return Err(WorkError::Outdated(problem));
        }
        // Other data may have arrived since the first batch, and a table without rows has had no batch.
        if !is_round && let Err(problem) = Box::pin(check_folders(&self.core, &plan)).await? {
            return Ok(self.paused(problem));
        }
        // Before anything is written or gathered: it may take long.
        let has_rows = !is_round || !plan.source.files.is_empty();
        let mut prepared = self.prepared().await?;
        let heard = match prepared.witness.take() {
            Some(kept) => Some(kept.map_or_else(Heard::Nothing, Heard::Answer)),
            None if has_rows => self.ask_witness(&plan).await?,
            None => None,
        };
        if let Some(Heard::Paused(entry)) = heard {
            return Ok(*entry);
        }

        // Decide which files the tables gain and lose, and whether that change is allowed.
        let mut outcome = self.outcome(&plan).await?;
        if self.context.kind.copies_late()
            && let Some(round) = plan.round()
            && let Some(problem) = Box::pin(self.late_conflict(round, &outcome.target)).await?
        {
            return Ok(self.task_refused(problem));
        }
        let base = match self.base_of_commit(&plan, &outcome).await? {
            Ok(base) => base,
            Err(entry) => return Ok(entry),
        };
        if let Some(why) = outcome.damage.take() {
            return self.damaged("a data file that a compaction must read", why);
        }
        let mut outcome = match Box::pin(self.guarded(&plan, outcome)).await? {
            Ok(outcome) => outcome,
            Err(entry) => return Ok(entry),
        };
        if let Some(entry) = self.ask_about_removal(&plan, &mut outcome)? {
            return Ok(entry);
        }
        let Some(mut outcome) = Box::pin(self.unless_overtaken(&plan, outcome)).await? else {
            return Ok(self.replanned("the source changed while the plan waited for its approval"));
        };
        let removed_rows = outcome.removal.map_or(0, |removal| removal.rows);

        // Stage both outputs. A table without rows has had no batch that could have reserved it.
        self.reserve_tables(&plan).await?;
        let Some(mut rejects) = self.stage_rejects(&plan, &outcome, &prepared).await? else {
            return self.overtaken("another writer committed to the table of rejects");
        };
        // The target's marker tells the outcome of a round, so it gets a snapshot even if only its rejects change.
        let commits = outcome.changes_table || rejects.table.is_some();
        let mut target = match base.clone() {
            None => self.stage_new_target(&plan, &mut outcome, &prepared).await?,
            Some(base) if commits => self.stage_snapshot(self.draft(&plan, &outcome, base), &prepared).await?,
            Some(_) => Staged::default(),
        };
        let mut known = KnownFiles { read_back: take(&mut outcome.read_back), staging: take(&mut target.findings) };
        known.staging.add(take(&mut rejects.findings));

        let table = target.view(base.as_ref());
        let checked = outcome.check_parts(&plan);
        let has_checks = checked.is_some();
        let (keys, mut parts) = checked.unwrap_or_default();
        self.recall_aggregates(&keys, &mut parts);
        if base.is_none() {
            outcome.free_groups();
        }
        if let Some(entry) =
            Box::pin(self.spread(&plan, [&target, &rejects], &mut known, &table, &mut parts, heard.as_ref())).await?
        {
            return Ok(entry);
        }

        // Gather the evidence about the staged table, and judge it.
        let DoneChecks { files, findings } = self.done_checks().await?;
        let files = Arc::new(known.with_check_batches(files));
        let differences_in_rejects = self.differences(&rejects, files.clone()).await?;
        let reading = self.read_back(&target, files).await?;
        let mut checks = Vec::new();
        if has_checks {
            let answer = match (self.check(&plan, table, parts, &findings).await, &base) {
                (Err(WorkError::Failed(failure)), Some(base)) => {
                    return self.damage(&outcome, base, &findings).await?.ok_or_else(|| failure.into());
                }
                (answer, _) => answer?,
            };
            if has_bounds(&plan.checks.sql) {
                self.remember_aggregates(&keys, answer.aggregates);
            } else {
                outcome.keep_aggregates(&keys, answer.aggregates);
            }
            checks = answer.checks;
        }
        let mut evidence = outcome.evidence(&plan, target.location(), reading, checks);
        evidence.rejects = plan.rejects.as_ref().map(|planned| RejectsEvidence {
            table: planned.target.name.clone(),
            metadata_location: rejects.location().to_owned(),
            rows: outcome.rejected_rows,
        });
        evidence.file_differences.extend(differences_in_rejects);
        if let Some(heard) = heard {
            evidence.witness = self.testimony(&plan, heard, &outcome.batches)?;
        }
        if plan.anomalies.is_some() {
            let (plan, expected, now) = (plan.clone(), self.expected(), self.core.now());
            (evidence.anomalies, outcome) =
                self.core.compute(move || (outcome.score(&plan, &expected, now), outcome)).await?;
        }
        let anomaly = || anomaly::problem(&plan, evidence.anomalies.as_ref()?, &self.expected());
        let mut problem = outcome::table_problem(&plan, target.table.as_ref(), &evidence);
        if problem.is_none() {
            match self.judge_losses(&plan, &outcome, &evidence).await? {
                LossVerdict::Publish(accepted) => {
                    problem = anomaly();
                    evidence.accepted_losses = accepted;
                }
                LossVerdict::Ask(found) | LossVerdict::Refuse(found) => problem = Some(found),
            }
        }
        if let Some(problem) = problem {
            return self.differs(&plan, problem, evidence).await;
        }

        if let Some(problem) = self.unshared_files([target.sample_files(), rejects.sample_files()].concat()).await? {
            return Ok(self.paused(problem));
        }

        if !is_round {
            return self.intend_first(&plan, target, evidence, removed_rows).await;
        }
        self.intend_round(&plan, outcome, target, rejects.snapshot, evidence).await
    }

    /// The entry that leaves the reading to batches, unless it is small or they are done. `staged` has the target, then the rejects.
    async fn spread(
        &self,
        plan: &Arc<Plan>,
        staged: [&Staged; 2],
        known: &mut KnownFiles,
        table: &TableView,
        parts: &mut Vec<CheckPart>,
        heard: Option<&Heard>,
    ) -> Result<Option<Entry>, WorkError> {
        let Some(mut tasks) = self.check_tasks() else { return Ok(None) };
        let [target, rejects] = staged.map(Staged::clone);
        let checks = plan.checks.sql.clone();
        let table = table.clone();
        let lent = take(parts);
        let files = take(known);
        let divide = move || {
            let mut prepared = Prepared::default();
            target.defer(Output::Target, &files, &mut tasks, &mut prepared);
            rejects.defer(Output::Rejects, &files, &mut tasks, &mut prepared);
            tasks.aggregate(&checks, &table, &lent);
            (tasks, prepared, lent, files)
        };
        let (tasks, mut prepared, lent, files) = self.core.compute(divide).await?;
        *parts = lent;
        *known = files;
        if !tasks.is_large {
            return Ok(None);
        }
        prepared.witness = match heard {
            Some(Heard::Answer(answer)) => Some(Ok(answer.clone())),
            Some(Heard::Nothing(problem)) => Some(Err(problem.clone())),
            Some(Heard::Paused(_)) | None => None,
        };
        self.plan_checks(plan, tasks, prepared).await.map(Some)
    }

    pub(super) fn plan_hash(&self) -> Result<Hash256, Failure> {
        self.context.plan.ok_or_else(|| defect("it has no plan"))
    }

    /// The changes that the run's batches make to the index that it was planned on.
    pub(super) async fn outcome(&self, plan: &Arc<Plan>) -> Result<RoundOutcome, WorkError> {
        let index = if plan.kind().is_round() {
            let index = Self::published(&self.migration()?)?.outlined_index(&self.core).await?;
            Some(with_sections(&self.core, index, |index| index.sections_to_validate(plan)).await?)
        } else {
            None
        };
        let results = self.load_last_results(plan).await?;
        let (plan, run) = (plan.clone(), self.context.fence.run);
        let mode = self.policy_in_force(&self.migration()?).and_then(|policy| policy.spec.target.change_mode());
        let decide = move || {
            RoundOutcome::of(index.unwrap_or_else(|| TableIndex::before(&plan, run)), &plan, mode, run, results)
        };
        Ok(self.core.compute(decide).await?)
    }

    /// The state of the target that the commit builds on, `None` for a new table; or the entry for a plan that no longer fits.
    async fn base_of_commit(
        &self,
        plan: &Plan,
        outcome: &RoundOutcome,
    ) -> Result<Result<Option<TargetHead>, Entry>, WorkError> {
        if plan.change.is_some() {
            let table = self.existing_table(guest::needs_files(plan, &outcome.target)).await?;
            return Ok(self
                .fitting_base(plan, &outcome.target, &outcome.loaded, table, &mut outcome.own_files())
                .await?
                .map(Some));
        }
        let Some(round) = plan.round() else {
            let verdict = loads::check_repeats(plan, &outcome.loaded, &Ownership::default());
            return Ok(verdict.map(|()| None).map_err(|problem| self.load_refused(problem)));
        };
        let head = self
            .core
            .act(|plane| plane.target_head(plan.target.connection.clone(), self.context.target.clone()))
            .await?;
        let Some(head) = head.filter(|head| head.accepts_commit_on(&round.base)) else {
            return Ok(Err(self.replanned("another writer committed to the table")));
        };
        if let Some(problem) = Box::pin(repeated_load(&self.core, plan, &head, &outcome.loaded)).await? {
            return Ok(Err(self.load_refused(problem)));
        }
        Ok(Ok(Some(head)))
    }

    fn draft<'a>(&self, plan: &Arc<Plan>, outcome: &'a RoundOutcome, base: TargetHead) -> SnapshotDraft<'a> {
        let Some(round) = plan.round().filter(|_| plan.change.is_none()) else {
            return self.guest_draft(plan.clone(), &outcome.target, &outcome.loaded, base);
        };
        let mut properties = outcome.properties.clone();
        properties.extend(outcome.loaded.record(plan, &base.ownership));
        SnapshotDraft {
            plan: plan.clone(),
            base,
            delta: &outcome.target,
            round: Some(round.number),
            changes_schema: round.changes_schema,
            properties,
            last_written: Some(outcome.last_written.clone()),
        }
    }

    async fn stage_new_target(
        &self,
        plan: &Arc<Plan>,
        outcome: &mut RoundOutcome,
        prepared: &Prepared,
    ) -> Result<Staged, Failure> {
        let fence = self.context.fence;
        let uuid = TableUuid::derive(fence.migration, fence.run, &self.plan_hash()?);
        let properties = outcome.loaded.record(plan, &Ownership::default());
        let staged = self.stage_table(plan, take(&mut outcome.target.added), uuid, properties, prepared).await?;
        if defects::is(Defect::PublishBeforeIntent) {
            let (connection, name) = (self.context.target_connection.clone(), self.context.target.clone());
            let request =
                RegisterRequest { connection, name, metadata_location: staged.location().to_owned(), replacing: None };
            self.core.act(|plane| plane.register(request)).await?;
        }
        Ok(staged)
    }

    async fn judge_losses(
        &self,
        plan: &Plan,
        outcome: &RoundOutcome,
        evidence: &TableEvidence,
    ) -> Result<LossVerdict, WorkError> {
        let migration = self.migration()?;
        let mut earlier = AcceptedLosses::new();
        if let Some(first) = migration.first_publication().filter(|_| losses::has_any(plan, evidence)) {
            let first = match self.core.document("the table's evidence", first.intent.evidence).await {
                // Consent that was recorded only in missing evidence is asked for again.
                Err(DocumentError::Bad(_)) => TableEvidence::default(),
                loaded => loaded?,
            };
            earlier = omissions::consent(&first, outcome.accepted_losses(), &[]);
        }
        Ok(losses::decide(plan, evidence, &outcome.new_hashes, &answers(&self.core, &migration), &earlier))
    }

    /// The entry for evidence that is not good.
    async fn differs(&self, plan: &Plan, problem: Problem, evidence: TableEvidence) -> Result<Entry, WorkError> {
        if let RunKind::Task(Task::Restore(_)) = self.context.kind {
            let next =
                "the table stays as it is. Roll back further partitions with it, or change the policy".to_owned();
            return Ok(match problem.code {
                Code::CheckFailed | Code::ToleranceExceeded => {
                    self.task_refused(Problem { what: "the rollback".to_owned(), next, ..problem })
                }
                _ => self.files_are_gone(&problem.why),
            });
        }
        if self.is_witness_outdated(plan, evidence.witness.as_ref()).await? {
            return Ok(self.replanned("the source changed before the legacy engine answered"));
        }
        let evidence = Some(self.core.store(evidence).await?.0);
        Ok(Entry::Differs { fence: self.context.fence, batch: None, problem, evidence })
    }

    /// The patterns that people have marked as expected of this table.
    fn expected(&self) -> Vec<Pattern> {
        self.core
            .ledger
            .read(|state| Some(state.expected_patterns(state.migration(self.context.id)?)))
            .unwrap_or_default()
    }
}
