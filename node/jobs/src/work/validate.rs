//! The validation of every commit: stage each output, read it back, run the checks over the table as it will be, and judge.
//! A large validation runs twice: it stops after the staging, and begins again when its check batches have read the files.
//! `checks` runs the checks, and `intent` makes the entry of a run that has passed.

use std::mem::take;
use std::sync::Arc;

use skein_decisions::anomaly;
use skein_decisions::checking::{KnownFiles, Prepared, has_bounds};
use skein_decisions::index::{TableIndex, omissions};
use skein_decisions::losses::{self, LossVerdict};
use skein_decisions::machine::outcome;
use skein_decisions::round::RoundOutcome;
use skein_ledger::Entry;
use skein_ledger::entry::Work;
use skein_ledger::migration::RunKind;
use skein_ledger::tasks::Task;
use skein_model::anomaly::Pattern;
use skein_model::data_plane::{CheckPart, Failure, TableView};

use skein_model::evidence::{RejectsEvidence, TableEvidence};
use skein_model::hash::Hash256;

use skein_model::loss::AcceptedLosses;
use skein_model::plan::{Plan, PlanKind};
use skein_model::problem::{Code, Problem};
use skein_model::round::{Output, TargetHead};

use super::checks::DoneChecks;
use super::rollback::files_are_gone;
use super::stage::Staged;
use super::witness::Heard;
use super::{Halt, WorkError, Worker, defect};
use crate::job::{End, JobError};

use skein_node_runtime::core::{DocumentError, Workload};
use skein_node_runtime::planning::inputs::occupied_folder;
use skein_node_runtime::published::losses::answers;
use skein_node_runtime::published::pages::with_sections;

/// The metadata that a validation has written, and the parts of the table that its checks must read.
#[derive(Default)]
struct StagedCommit {
    /// Absent for a new table.
    base: Option<TargetHead>,
    target: Staged,
    rejects: Staged,
    known: KnownFiles,
    has_checks: bool,
    /// The keys under which the aggregates of `parts` are kept.
    keys: Vec<String>,
    parts: Vec<CheckPart>,
}

impl StagedCommit {
    fn view(&self) -> TableView {
        self.target.view(self.base.as_ref())
    }
}

impl Worker {
    pub(super) async fn validate(&self) -> Result<End, JobError> {
        if self.core.migration_is(self.context.id, skein_ledger::Migration::is_inferring) {
            return self.close(self.entry_of(Halt::replanned("its column types are inferred"))).await;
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
                    Err(files_are_gone(&failure.problem.why).into())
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
        self.require_current_first_plan(&plan).await?;
        let mut prepared = self.prepared().await?;
        // Before anything is written or gathered: it may take long.
        let heard = match prepared.witness.take() {
            Some(kept) => Some(kept.map_or_else(Heard::Nothing, Heard::Answer)),
            None if plan.kind().is_round() && plan.source.files.is_empty() => None,
            None => self.ask_witness(&plan).await?,
        };
        if let Some(Heard::Paused(entry)) = heard {
            return Ok(*entry);
        }

        let (mut outcome, base) = Box::pin(self.allowed_change(&plan)).await?;
        let mut commit = Box::pin(self.stage_commit(&plan, &mut outcome, base, &prepared)).await?;
        if let Some(entry) = Box::pin(self.spread(&plan, &mut commit, heard.as_ref())).await? {
            return Ok(entry);
        }

        let mut evidence = Box::pin(self.read_commit(&plan, &mut outcome, &mut commit)).await?;
        if let Some(heard) = heard {
            evidence.witness = self.testimony(&plan, heard, &outcome.batches)?;
        }
        if plan.anomalies.is_some() {
            let (shared, expected, now) = (plan.clone(), self.expected(), self.core.now());
            let score = move || (outcome.score(&shared, &expected, now), outcome);
            (evidence.anomalies, outcome) = self.core.compute_as(Workload::of(&plan), score).await?;
        }

        let StagedCommit { target, rejects, .. } = commit;
        if let Some(problem) = self.judge_evidence(&plan, &outcome, &target, &mut evidence).await? {
            return Err(self.differs(&plan, problem, evidence).await?.into());
        }
        if let Some(problem) = self.unshared_files([target.sample_files(), rejects.sample_files()].concat()).await? {
            return Err(Halt::Paused(problem).into());
        }
        Box::pin(self.intend(&plan, outcome, target, rejects.snapshot, evidence)).await
    }

    /// Other data may have arrived in a new table's folder since the first batch, and a table without rows has had no batch.
    async fn require_current_first_plan(&self, plan: &Plan) -> Result<(), WorkError> {
        if plan.kind().is_round() {
            return Ok(());
        }
        if let Some(problem) = plan.outdated() {
            return Err(WorkError::Outdated(problem));
        }
        match Box::pin(occupied_folder(&self.core, plan)).await? {
            None => Ok(()),
            Some(problem) => Err(Halt::Paused(problem).into()),
        }
    }

    /// The files that the tables gain and lose, and the state of the target to commit on. It halts unless that change is allowed.
    async fn allowed_change(&self, plan: &Arc<Plan>) -> Result<(RoundOutcome, Option<TargetHead>), WorkError> {
        let mut outcome = self.outcome(plan).await?;
        if self.context.kind.copies_late()
            && let Some(round) = plan.round()
            && let Some(problem) = Box::pin(self.late_conflict(round, &outcome.target)).await?
        {
            return Err(Halt::TaskRefused(problem).into());
        }
        let base = self.base_of_commit(plan, &outcome).await?;
        if let Some(why) = outcome.damage.take() {
            return Err(self.damaged("a data file that a compaction must read", why)?.into());
        }
        let mut outcome = Box::pin(self.guarded(plan, outcome)).await?;
        self.ask_about_removal(plan, &mut outcome)?;
        Ok((Box::pin(self.unless_overtaken(plan, outcome)).await?, base))
    }

    async fn stage_commit(
        &self,
        plan: &Arc<Plan>,
        outcome: &mut RoundOutcome,
        base: Option<TargetHead>,
        prepared: &Prepared,
    ) -> Result<StagedCommit, WorkError> {
        // A table without rows has had no batch that could have reserved it.
        self.reserve_tables(plan).await?;
        let mut rejects = self.stage_rejects(plan, outcome, prepared).await?;
        let mut target = Staged::default();
        // The target's marker tells the outcome of a round, so it gets a snapshot even if only its rejects change.
        if outcome.changes_table || rejects.table.is_some() {
            target = self.stage_target(plan, outcome, base.clone(), prepared).await?;
        }
        let mut known = KnownFiles { read_back: take(&mut outcome.read_back), staging: take(&mut target.findings) };
        known.staging.add(take(&mut rejects.findings));

        let checked = outcome.check_parts(plan);
        let has_checks = checked.is_some();
        let (keys, mut parts) = checked.unwrap_or_default();
        self.recall_aggregates(&keys, &mut parts);
        if base.is_none() {
            outcome.free_groups();
        }
        Ok(StagedCommit { base, target, rejects, known, has_checks, keys, parts })
    }

    /// The entry that leaves the reading to batches, unless it is small or they are done.
    async fn spread(
        &self,
        plan: &Arc<Plan>,
        commit: &mut StagedCommit,
        heard: Option<&Heard>,
    ) -> Result<Option<Entry>, WorkError> {
        let Some(mut tasks) = self.check_tasks() else { return Ok(None) };
        let checks = plan.checks.sql.clone();
        let lent = take(commit);
        let divide = move || {
            let mut prepared = Prepared::default();
            lent.target.defer(Output::Target, &lent.known, &mut tasks, &mut prepared);
            lent.rejects.defer(Output::Rejects, &lent.known, &mut tasks, &mut prepared);
            tasks.aggregate(&checks, &lent.view(), &lent.parts);
            (tasks, prepared, lent)
        };
        let (tasks, mut prepared, lent) = self.core.compute_as(Workload::of(plan), divide).await?;
        *commit = lent;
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

    /// Reads both outputs back, and runs the policy's checks over the target as it will be.
    async fn read_commit(
        &self,
        plan: &Arc<Plan>,
        outcome: &mut RoundOutcome,
        commit: &mut StagedCommit,
    ) -> Result<TableEvidence, WorkError> {
        let DoneChecks { files, findings } = self.done_checks().await?;
        let files = Arc::new(take(&mut commit.known).with_check_batches(files));
        let differences_in_rejects = self.differences(&commit.rejects, files.clone()).await?;
        let reading = self.read_back(&commit.target, files).await?;
        let mut checks = Vec::new();
        if commit.has_checks {
            let answer = match (self.check(plan, commit.view(), take(&mut commit.parts), &findings).await, &commit.base)
            {
                (Err(WorkError::Failed(failure)), Some(base)) => {
                    return Err(self.damage(outcome, base, &findings).await?.map_or(failure.into(), WorkError::Halted));
                }
                (answer, _) => answer?,
            };
            if has_bounds(&plan.checks.sql) {
                self.remember_aggregates(&commit.keys, answer.aggregates);
            } else {
                outcome.keep_aggregates(&commit.keys, answer.aggregates);
            }
            checks = answer.checks;
        }
        let mut evidence = outcome.evidence(plan, commit.target.location(), reading, checks);
        evidence.rejects = plan.rejects.as_ref().map(|planned| RejectsEvidence {
            table: planned.target.name.clone(),
            metadata_location: commit.rejects.location().to_owned(),
            rows: outcome.rejected_rows,
        });
        evidence.file_differences.extend(differences_in_rejects);
        Ok(evidence)
    }

    /// The first problem among the differences, the losses and the anomalies. The evidence gets the consent to its losses.
    async fn judge_evidence(
        &self,
        plan: &Plan,
        outcome: &RoundOutcome,
        target: &Staged,
        evidence: &mut TableEvidence,
    ) -> Result<Option<Problem>, WorkError> {
        if let Some(problem) = outcome::table_problem(plan, target.table.as_ref(), evidence) {
            return Ok(Some(problem));
        }
        match self.judge_losses(plan, outcome, evidence).await? {
            LossVerdict::Publish(accepted) => evidence.accepted_losses = accepted,
            LossVerdict::Ask(problem) | LossVerdict::Refuse(problem) => return Ok(Some(problem)),
        }
        Ok(evidence.anomalies.as_ref().and_then(|scoring| anomaly::problem(plan, scoring, &self.expected())))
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
        let workload = Workload::of(plan);
        let (plan, run) = (plan.clone(), self.context.fence.run);
        let mode = self.policy_in_force(&self.migration()?).and_then(|policy| policy.spec.target.change_mode());
        let decide = move || {
            RoundOutcome::of(index.unwrap_or_else(|| TableIndex::before(&plan, run)), &plan, mode, run, results)
        };
        Ok(self.core.compute_as(workload, decide).await?)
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
            let first = match self.core.commit_record(first.intent.evidence).await {
                // Consent that was recorded only in missing evidence is asked for again.
                Err(DocumentError::Bad(_)) => TableEvidence::default(),
                loaded => loaded?.evidence,
            };
            earlier = omissions::consent(&first, outcome.accepted_losses(), &[]);
        }
        Ok(losses::decide(plan, evidence, &outcome.new_hashes, &answers(&self.core, &migration), &earlier))
    }

    /// The halt for evidence that is not good.
    async fn differs(&self, plan: &Plan, problem: Problem, evidence: TableEvidence) -> Result<Halt, WorkError> {
        if let RunKind::Task(Task::Restore(_)) = self.context.kind {
            let next =
                "the table stays as it is. Roll back further partitions with it, or change the policy".to_owned();
            return Ok(match problem.code {
                Code::CheckFailed | Code::ToleranceExceeded => {
                    Halt::TaskRefused(Problem { what: "the rollback".to_owned(), next, ..problem })
                }
                _ => files_are_gone(&problem.why),
            });
        }
        if self.is_witness_outdated(plan, evidence.witness.as_ref()).await? {
            return Ok(Halt::replanned("the source changed before the legacy engine answered"));
        }
        let (evidence, _) = self.core.store(evidence).await?;
        Ok(Halt::Differs { problem, evidence })
    }

    /// The patterns that people have marked as expected of this table.
    fn expected(&self) -> Vec<Pattern> {
        self.core
            .ledger
            .read(|state| Some(state.expected_patterns(state.migration(self.context.id)?)))
            .unwrap_or_default()
    }
}
