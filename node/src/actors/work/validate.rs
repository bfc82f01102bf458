//! The validation of every commit: stage each output, read it back, run the checks over the table as it will be, and judge.

use std::collections::BTreeSet;
use std::sync::Arc;

use skein_protocol::anomaly::{self, Pattern};
use skein_protocol::data_plane::{Failure, RegisterRequest};
use skein_protocol::defects::{self, Defect};
use skein_protocol::evidence::{RejectsEvidence, RuleCheck, TableEvidence};
use skein_protocol::hash::Hash256;
use skein_protocol::ids::TableUuid;
use skein_protocol::inspection::SourceFile;
use skein_protocol::ledger::Entry;
use skein_protocol::ledger::entry::Work;
use skein_protocol::ledger::fold::Fold;
use skein_protocol::ledger::migration::{RoundTrigger, RunKind};
use skein_protocol::ledger::tasks::Task;
use skein_protocol::lifecycle::{
    CheckRequest, FileReading, FileReadings, FirstRecord, PartitionScope, RoundOutcome, RoundRecord, SourceTables,
    TableIndex, TargetHead, guest,
};
use skein_protocol::machine::outcome;
use skein_protocol::plan::merge::{partition_positions, united_file};
use skein_protocol::plan::{Plan, PlanKind};
use skein_protocol::problem::{Code, Problem};
use skein_protocol::witness::{self, Scope, Testimony};

use super::stage::{SnapshotDraft, Staged};
use super::witness::Heard;
use super::{WorkError, Worker, defect};
use crate::actors::job::{End, JobError};
use crate::lifecycle::published::read_files;

impl Worker {
    pub(super) async fn validate(&self) -> Result<End, JobError> {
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
        // Before anything is written or gathered: it may take long.
        let has_rows = !is_round || !plan.source.files.is_empty();
        let heard = if has_rows { self.ask_witness(&plan).await? } else { None };
        if let Some(Heard::Paused(entry)) = heard {
            return Ok(*entry);
        }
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
        // A table without rows has had no batch.
        self.reserve_tables(&plan).await?;
        let Some(rejects) = self.stage_rejects(&plan, &outcome).await? else {
            return self.overtaken("somebody else committed to the table of rejects");
        };
        // The target's marker tells the outcome of a round, so it gets a snapshot even if only its rejects change.
        let commits = outcome.changes_table || rejects.table.is_some();
        let mut target = match base.clone() {
            None => self.stage_new_target(&plan, &mut outcome).await?,
            Some(base) if commits => self.stage_snapshot(self.draft(&plan, &outcome, base)).await?.into(),
            Some(_) => Staged::default(),
        };
        let checks = match (self.check(&plan, &mut outcome, base.as_ref(), &target).await, &base) {
            (Err(failure), Some(base)) => return self.damage(&outcome, base).await?.ok_or_else(|| failure.into()),
            (checks, _) => checks?,
        };
        let reading = std::mem::take(&mut target.reading);
        let mut evidence = outcome.evidence(&plan, target.location(), reading, checks);
        evidence.rejects = plan.rejects.as_ref().map(|planned| RejectsEvidence {
            table: planned.target.name.clone(),
            metadata_location: rejects.location().to_owned(),
            rows: outcome.rejected_rows,
        });
        evidence.file_differences.extend(rejects.reading.file_differences);
        if let Some(heard) = heard {
            evidence.witness = self.testimony(&plan, heard, &outcome.batches)?;
        }
        if plan.anomalies.is_some() {
            let (plan, expected, now) = (plan.clone(), self.expected(), self.core.now());
            let format = self.core.ledger.read(Fold::format);
            (evidence.anomalies, outcome) =
                self.core.compute(move || (outcome.score(&plan, &expected, now, format), outcome)).await?;
        }
        let anomaly = || anomaly::problem(&plan, evidence.anomalies.as_ref()?, &self.expected());
        if let Some(problem) = outcome::table_problem(&plan, target.table.as_ref(), &evidence).or_else(anomaly) {
            return self.differs(&plan, problem, evidence).await;
        }
        if !is_round {
            return self.intend_first(&plan, target, evidence).await;
        }
        let migration = self.migration()?;
        let following = migration.following.as_deref().zip(migration.round());
        let (following, open) = following.ok_or_else(|| Failure::permanent(defect("it has no round")))?;
        let mut record = RoundRecord {
            requested_by: (open.trigger() == RoundTrigger::Request).then(|| following.requested_by.clone()),
            staged_rejects: rejects.snapshot,
            ..outcome.record(&plan, open, evidence, target.snapshot, self.core.now())
        };
        if self.context.kind.copies_late() {
            // The index does not know the commits of the table's writers, which a revert must find.
            record.table.version = record.table.version.unsurveyed();
        }
        let (blob, record) = self.core.store(record).await?;
        match target.table {
            Some(table) => {
                Ok(Entry::PublishIntent { fence: self.context.fence, plan: self.plan_hash()?, table, evidence: blob })
            }
            None => self.recorded(blob, &record).await,
        }
    }

    fn plan_hash(&self) -> Result<Hash256, Failure> {
        self.context.plan.ok_or_else(|| Failure::permanent(defect("it has no plan")))
    }

    /// The changes that the run's batches make to the index that it was planned on.
    pub(super) async fn outcome(&self, plan: &Arc<Plan>) -> Result<RoundOutcome, WorkError> {
        let index = if plan.kind().is_round() {
            Some(Self::published(&self.migration()?)?.index(&self.core).await?)
        } else {
            None
        };
        let results = self.load_last_results(plan).await?;
        let (plan, run) = (plan.clone(), self.context.fence.run);
        let decide =
            move || RoundOutcome::of(index.unwrap_or_else(|| TableIndex::before(&plan, run)), &plan, run, results);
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
            return Ok(self.fitting_base(plan, &outcome.target, table, &mut outcome.own_files()).await?.map(Some));
        }
        let Some(round) = plan.round() else { return Ok(Ok(None)) };
        let head = self
            .core
            .act(|plane| plane.target_head(plan.target.connection.clone(), self.context.target.clone()))
            .await?;
        let head = head.filter(|head| head.accepts_commit_on(&round.base));
        Ok(head.map(Some).ok_or_else(|| self.replanned("somebody else committed to the table")))
    }

    fn draft<'a>(&self, plan: &Arc<Plan>, outcome: &'a RoundOutcome, base: TargetHead) -> SnapshotDraft<'a> {
        let Some(round) = plan.round().filter(|_| plan.change.is_none()) else {
            return self.guest_draft(plan.clone(), &outcome.target, base);
        };
        SnapshotDraft {
            plan: plan.clone(),
            base,
            delta: &outcome.target,
            round: Some(round.number),
            changes_schema: round.changes_schema,
            properties: outcome.properties.clone(),
            last_written: Some(outcome.last_written.clone()),
        }
    }

    async fn stage_new_target(&self, plan: &Arc<Plan>, outcome: &mut RoundOutcome) -> Result<Staged, Failure> {
        let fence = self.context.fence;
        let uuid = TableUuid::derive(fence.migration, fence.run, &self.plan_hash()?);
        let staged = self.stage_table(plan, std::mem::take(&mut outcome.target.added), uuid).await?;
        if defects::is(Defect::PublishBeforeIntent) {
            let (connection, name) = (self.context.target_connection.clone(), self.context.target.clone());
            let request =
                RegisterRequest { connection, name, metadata_location: staged.location().to_owned(), replacing: None };
            self.core.act(|plane| plane.register(request)).await?;
        }
        Ok(staged)
    }

    /// Runs the policy's checks over Skein's rows as they will be.
    async fn check(
        &self,
        plan: &Arc<Plan>,
        outcome: &mut RoundOutcome,
        base: Option<&TargetHead>,
        staged: &Staged,
    ) -> Result<Vec<RuleCheck>, Failure> {
        let Some((keys, parts)) = outcome.check_parts(plan) else { return Ok(Vec::new()) };
        let request = CheckRequest {
            plan: plan.clone(),
            metadata_location: base.map_or(staged.location(), |base| &base.metadata_location).to_owned(),
            updates: staged.snapshot.as_ref().map(|snapshot| snapshot.updates.clone()).unwrap_or_default(),
            parts,
            memory_bytes: self.memory_bytes(),
        };
        let answer = self.core.act(|plane| plane.check_table(request)).await?;
        outcome.keep_aggregates(&keys, answer.aggregates);
        Ok(answer.checks)
    }

    /// The entry for a round whose checks cannot read the table because a published file is damaged. `None` if none is.
    async fn damage(&self, outcome: &RoundOutcome, base: &TargetHead) -> Result<Option<Entry>, WorkError> {
        let added: BTreeSet<&String> = outcome.target.added.iter().map(|file| &file.location).collect();
        let files = outcome.index.copied_files().filter(|file| !added.contains(&file.location)).cloned().collect();
        let readings = read_files(&self.core, &outcome.last_written, base, files, FileReadings::new()).await?;
        let damaged = readings.into_iter().find_map(|(location, reading)| match reading {
            FileReading::Damaged(why) => Some(format!("{location}: {why}")),
            FileReading::Read { .. } => None,
        });
        damaged.map(|why| self.damaged("a data file that the policy's checks must read", why)).transpose()
    }

    fn damaged(&self, what: &str, why: String) -> Result<Entry, WorkError> {
        let next = "`skein verify --repair` copies its rows again";
        let problem = Problem::new(Code::Difference, what, why, next);
        Ok(match self.context.kind {
            RunKind::Task(Task::Restore(_)) => self.task_refused(problem),
            // A verification that waits for this round reports the damage in full.
            RunKind::Sync if self.migration()?.task().is_some() => self.given_up(),
            _ => self.paused(problem),
        })
    }

    /// The intent of a first copy, unless a source that must stand still has changed.
    async fn intend_first(
        &self,
        plan: &Arc<Plan>,
        target: Staged,
        evidence: TableEvidence,
    ) -> Result<Entry, WorkError> {
        let (fence, hash) = (self.context.fence, self.plan_hash()?);
        let table = target.table.ok_or_else(|| Failure::permanent(defect("its first copy has staged nothing")))?;
        let (document, _) = self.core.store(FirstRecord { evidence, staged: target.snapshot }).await?;
        if plan.follow.is_some() {
            // Later changes of the source belong to the first round.
            return Ok(Entry::PublishIntent { fence, plan: hash, table, evidence: document });
        }
        Ok(outcome::validated(fence, (plan, hash), table, document, &self.list_again(plan).await?))
    }

    async fn list_again(&self, plan: &Arc<Plan>) -> Result<Vec<SourceFile>, Failure> {
        if plan.merged.is_empty() {
            return self.core.act(|plane| plane.list_source(plan.clone())).await;
        }
        let mut listed = Vec::new();
        for table in &plan.merged {
            let files = self.core.act(|plane| plane.list_source(Arc::new(plan.with_source(table.clone())))).await?;
            let positions = partition_positions(&plan.source.columns, &table.columns);
            listed.extend(files.iter().map(|file| united_file(&table.dataset, &positions, file)));
        }
        Ok(listed)
    }

    /// Whether the legacy engine disagrees because the source has changed. It sees a followed source as it is now, so its word
    /// counts only if the partitions that it was asked about are still those of the plan.
    pub(super) async fn is_witness_outdated(
        &self,
        plan: &Plan,
        testimony: Option<&Testimony>,
    ) -> Result<bool, Failure> {
        let disagrees = testimony.and_then(witness::first_difference).is_some();
        let Some(scope) = Scope::of(plan).filter(|_| disagrees && self.context.tolerates_change) else {
            return Ok(false);
        };
        let sources = SourceTables::of_plan(plan).aside(self.context.has_swapped_names);
        let mut listings = Vec::new();
        for request in sources.requests(PartitionScope::All, None) {
            listings.push(self.core.act(|plane| plane.list_partitions(request)).await?);
        }
        let sides = [sources.unite(listings).partitions(), plan.partitions()];
        let [now, planned] = sides.map(|all| all.into_iter().filter(|(one, _)| scope.includes(one)));
        Ok(!now.eq(planned))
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
