//! Finds the state of an existing table on which a change can be committed. The decisions are in `skein_decisions::commit::guest`.

use std::collections::BTreeSet;
use std::sync::Arc;

use skein_decisions::commit::GuestMarker;
use skein_decisions::commit::guest::doubled_keys::{self, FilesAfterRollback, KeyComparison};
use skein_decisions::commit::guest::{self, ChangeFit, MAX_REPLANS};
use skein_decisions::ownership::loads::LoadedRows;

use skein_ledger::migration::RunKind;
use skein_ledger::migration::history::{HistoryEvent, RequestOutcome};
use skein_ledger::tasks::Task;
use skein_model::data_plane::{Class, Failure, FileDelta};
use skein_model::plan::Plan;
use skein_model::plan::change::{ExistingRequest, ExistingTable, PlannedChange};
use skein_model::plan::trial::Trial;
use skein_model::problem::{Code, Problem};
use skein_model::round::{LocationKey, PartitionScope, TargetFile, TargetHead};
use skein_node_runtime::planning::inputs::inspect_files;
use skein_node_runtime::planning::masks::missing_in_commit;
use skein_node_runtime::published::others::{WriteStep, refusal_to_write};
use skein_planner::existing;

use super::stage::SnapshotDraft;
use super::{Halt, WorkError, Worker, defect};

impl Worker {
    pub(super) async fn existing_table(&self, lists_files: bool) -> Result<Option<ExistingTable>, Failure> {
        let connection = self.context.target_connection.clone();
        let request =
            ExistingRequest { connection, name: self.context.target.clone(), migration: self.context.id, lists_files };
        self.core.act(|plane| plane.existing_table(request)).await
    }

    /// The mark that the commit of `plan` leaves.
    pub(super) fn guest_marker(&self, plan: &Plan) -> GuestMarker {
        GuestMarker {
            migration: self.context.id,
            run: self.context.fence.run,
            round: plan.round().and(self.context.plan),
        }
    }

    /// The snapshot of a change on `base`.
    pub(super) fn guest_draft<'a>(
        &self,
        plan: Arc<Plan>,
        delta: &'a FileDelta,
        rows: &LoadedRows,
        base: TargetHead,
    ) -> SnapshotDraft<'a> {
        let mut properties = self.guest_marker(&plan).applied();
        properties.extend(rows.record(&plan, &base.ownership));
        SnapshotDraft {
            base,
            delta,
            round: None,
            changes_schema: plan.round().is_some_and(|round| round.changes_schema),
            properties,
            last_written: None,
            plan,
        }
    }

    /// The state of the table to commit on. It halts a change that no longer fits. `harmless` are the files that an upsert
    /// need not compare: its own, and those of others that have none of its keys.
    pub(super) async fn fitting_base(
        &self,
        plan: &Plan,
        change: &PlannedChange,
        delta: &FileDelta,
        rows: &LoadedRows,
        table: Option<ExistingTable>,
        harmless: &mut BTreeSet<LocationKey>,
    ) -> Result<TargetHead, WorkError> {
        let why = match (guest::fit(plan, change, delta, table.as_ref()), table) {
            (ChangeFit::Refused(problem), _) => return Err(Halt::Paused(problem).into()),
            (ChangeFit::Overtaken(why), _) => why,
            (ChangeFit::Fits(_), None) => {
                return Err(defect("a change fits a table that is gone").into());
            }
            (ChangeFit::Fits(mut new), Some(table)) => {
                // Commits are conditional on this state, so only one of two ledgers that append a source at once gets through.
                self.check_write(plan, Some(&table.head), rows).await?;
                new.retain(|file| !harmless.contains(&file.key()));
                if new.is_empty() || !self.may_match(plan, change, &new).await? {
                    harmless.extend(new.iter().map(TargetFile::key));
                    return Ok(table.head);
                }
                "another writer has written rows that may have the source's keys".to_owned()
            }
        };
        Err(self.overtaken(&why)?.into())
    }

    /// Halts a run that must not commit on `head`. A rollback that has no intent yet is refused, and the table goes on.
    pub(super) async fn check_write(
        &self,
        plan: &Plan,
        head: Option<&TargetHead>,
        rows: &LoadedRows,
    ) -> Result<(), WorkError> {
        let refusal = Box::pin(refusal_to_write(&self.core, plan, WriteStep::Commit { head, rows })).await?;
        let Some(problem) = refusal.or_else(|| missing_in_commit(&self.core, plan, head)) else { return Ok(()) };
        match self.context.kind {
            RunKind::Task(Task::Restore(_)) if self.context.intent.is_none() => Err(Halt::TaskRefused(problem).into()),
            _ => Err(Halt::Paused(problem).into()),
        }
    }

    /// Plans a run again because of another writer, or pauses it if that keeps happening.
    pub(super) fn overtaken(&self, why: &str) -> Result<Halt, WorkError> {
        let migration = self.migration()?;
        if migration.earlier.as_ref().is_none_or(|earlier| migration.run.0 - earlier.first_run.0 < MAX_REPLANS) {
            return Ok(Halt::replanned(why));
        }
        let why = format!("other writers have overtaken {MAX_REPLANS} plans; the last time, {why}");
        let next = match migration.round() {
            Some(_) => "nothing of this round is visible. Pause these writers, then resume",
            None => "nothing of this change is visible. Pause these writers, then cancel the migration and retry it",
        };
        // A round that is resumed comes here again, and its table must not stay paused for ever.
        let was_resumed = migration.history.last().is_some_and(|item| {
            item.run == migration.run
                && matches!(item.event(), Some(HistoryEvent::Requested { outcome: RequestOutcome::Resumed, .. }))
        });
        if was_resumed && migration.round().is_some() {
            return Ok(Halt::Replanned(why));
        }
        Ok(Halt::Paused(Problem::new(Code::TargetModified, format!("target {}", migration.target), why, next)))
    }

    /// Whether these data files of the table may have keys of the upsert's source.
    async fn may_match(&self, plan: &Plan, change: &PlannedChange, files: &[TargetFile]) -> Result<bool, Failure> {
        match self.matching_rows(plan, change, files, PartitionScope::Files).await {
            Ok(matched) => Ok(matched != Some(0)),
            // The planned keys can no longer be read, so only a new plan can tell.
            Err(failure) if failure.problem.code == Code::SourceChanged => Ok(true),
            Err(failure) => Err(failure),
        }
    }

    /// How many rows of these data files have keys of the upsert's source. `None` if that cannot be counted.
    pub(super) async fn matching_rows(
        &self,
        plan: &Plan,
        change: &PlannedChange,
        files: &[TargetFile],
        scope: fn(BTreeSet<String>) -> PartitionScope,
    ) -> Result<Option<u64>, Failure> {
        let Some(change) = self.change_over(plan, change, files, scope).await? else { return Ok(None) };
        let plan = Arc::new(Plan { change: Some(Box::new(change)), ..plan.clone() });
        let result = self.core.act(|plane| plane.try_plan(plan, Trial::Touched, self.memory_bytes())).await?;
        Ok(result.touched.map(|touched| touched.matched))
    }

    /// `change` over these data files of the table. `None` if one cannot be read.
    async fn change_over(
        &self,
        plan: &Plan,
        change: &PlannedChange,
        files: &[TargetFile],
        scope: fn(BTreeSet<String>) -> PartitionScope,
    ) -> Result<Option<PlannedChange>, Failure> {
        let rows = inspect_files(&self.core, &plan.target.connection, &plan.target.name, files, scope).await?;
        let rows = rows.filter(|rows| rows.problems.is_empty());
        Ok(rows.and_then(|rows| existing::with_rows(change, files, &rows, &plan.target.columns)))
    }

    /// Why the rollback of an upsert could leave a key twice, if it could.
    pub(super) async fn doubled_key(
        &self,
        rules: &Plan,
        mut files: FilesAfterRollback,
    ) -> Result<Option<String>, WorkError> {
        let Some(change) = rules.upsert() else {
            return Ok(None);
        };
        let migration = self.migration()?;
        // The table may have had a key twice from the start, and a rollback must be able to return to that.
        if let Some(intent) = migration.first_intent() {
            let first: Plan = self.core.document("the plan", intent.plan).await?;
            files.earlier.extend(first.found_files().iter().map(TargetFile::key));
        }
        for comparison in files.comparisons() {
            let matched = match self.common_keys(rules, change, &comparison).await {
                Err(failure) if failure.class == Class::Permanent => {
                    return Ok(Some(format!("the keys that it brings back cannot be read: {}", failure.problem.why)));
                }
                matched => matched?,
            };
            if let Some(why) = doubled_keys::objection(matched) {
                return Ok(Some(why));
            }
        }
        Ok(None)
    }

    /// How many rows of the larger set have a key of the smaller one. `None` if that cannot be counted.
    async fn common_keys(
        &self,
        rules: &Plan,
        change: &PlannedChange,
        KeyComparison { smaller, larger }: &KeyComparison,
    ) -> Result<Option<u64>, Failure> {
        let keys = self.change_over(rules, change, smaller, PartitionScope::FormerFiles).await?;
        let Some(plan) = keys.and_then(|keys| doubled_keys::upsert_of_files(rules, keys)) else { return Ok(None) };
        self.matching_rows(&plan, change, larger, PartitionScope::FormerFiles).await
    }
}
