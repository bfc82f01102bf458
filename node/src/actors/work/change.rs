//! Validates, commits and rolls back a change of a table that exists. The decisions are in `skein_protocol::machine::change`.

use std::collections::BTreeMap;
use std::sync::Arc;

use skein_protocol::data_plane::{Failure, Outcome, ReadRequest, StageRequest, TableReading};
use skein_protocol::evidence::{RuleCheck, TableEvidence};
use skein_protocol::follow::{
    CheckRequest, CommitRequest, ReadRoundRequest, StageRoundRequest, StagedRound, TargetFile, TargetHead,
};
use skein_protocol::judge;
use skein_protocol::ledger::entry::Entry;
use skein_protocol::machine::change::{ChangeFit, ChangeState, FileDelta, MAX_REPLANS};
use skein_protocol::plan::Plan;
use skein_protocol::plan::change::{ChangeMode, ExistingRequest, ExistingTable, PlannedChange, marker_property};
use skein_protocol::plan::trial::Trial;
use skein_protocol::planner::existing;
use skein_protocol::problem::{Code, Problem};

use super::validate::ValidateError;
use super::witness::Heard;
use super::{Worker, defect};
use crate::follow::inputs::inspect_target;

/// Commits of one attempt. Each that fails has lost against another writer's.
const COMMITS: u32 = 12;

fn planned(plan: &Plan) -> Result<&PlannedChange, Failure> {
    plan.change.as_deref().ok_or_else(|| Failure::permanent(defect("its plan changes no table")))
}

impl Worker {
    /// Stages the change on the table as it is now, reads it back and judges it.
    pub(super) async fn validate_change(&self) -> Result<Entry, ValidateError> {
        let (core, plan) = (&self.core, self.load_plan().await?);
        let (change, hash) =
            (planned(&plan)?, self.context.plan.ok_or_else(|| Failure::permanent(defect("it has no plan")))?);
        let heard = self.ask_witness(&plan).await?;
        if let Some(Heard::Paused(entry)) = heard {
            return Ok(*entry);
        }
        let mut results = self.load_last_results(&plan).await?;
        let anomalies = self.score(&plan, &mut results).await?;
        let (delta, changed) = FileDelta::of(change, &results);
        let table = self.table(change.mode != ChangeMode::Append).await?;
        let base = match self.base(&plan, &delta, table, &mut Vec::new()).await? {
            Ok(base) => base,
            Err(entry) => return Ok(entry),
        };
        let staged = self.stage(&plan, &delta, base, ChangeState::Applied).await?;
        let mut reading = self.read_back(&plan, &delta, &staged).await?;
        let (rewrites, brought): (Vec<_>, Vec<_>) = results.into_iter().partition(|result| result.replaced.is_some());
        let files = Some(brought.iter().flat_map(|result| &result.files).map(|file| file.location.clone()).collect());
        let (metadata_location, memory_bytes) = (staged.base.metadata_location.clone(), self.memory_bytes());
        reading.checks = core
            .act(|plane| plane.check_table(CheckRequest { plan: plan.clone(), metadata_location, files, memory_bytes }))
            .await?;
        let (listed, read): (u64, u64) = (
            delta.removed.iter().map(|file| file.rows).sum(),
            rewrites.iter().map(|result| result.evidence.source.rows).sum(),
        );
        reading.checks.extend((change.mode == ChangeMode::Upsert).then(|| RuleCheck {
            rule: "upsert".to_owned(),
            checked: format!(
                "each of {listed} rows in the replaced files was written again or has lost against the source's"
            ),
            holds: listed == read,
            found: format!("{read} rows"),
        }));
        let evidences: Vec<_> = brought.into_iter().map(|result| result.evidence).collect();
        let evidence = TableEvidence {
            change: Some(changed),
            anomalies,
            ..judge::table(&staged.table.metadata_location, &evidences, reading)
        };
        self.intend((&plan, hash), staged.table, evidence, heard.map(|heard| (heard, evidences.as_slice()))).await
    }

    /// Commits the change on whatever state of the table it fits, until the marker shows it.
    pub(super) async fn commit_change(&self) -> Result<Entry, ValidateError> {
        let (fence, plan) = (self.context.fence, self.load_plan().await?);
        let intent = self.context.intent.as_ref().ok_or_else(|| Failure::permanent(defect("it has no intent")))?;
        if let Some(entry) = self.publish_rejects().await? {
            return Ok(entry);
        }
        let change = planned(&plan)?;
        let (delta, _) = FileDelta::of(change, &self.load_last_results(&plan).await?);
        let (mut last, mut unmatched) = (None, Vec::new());
        for _ in 0..COMMITS {
            let table = self.table(change.mode != ChangeMode::Append).await?;
            match ChangeState::of(table.as_ref().and_then(|table| table.head.marker.as_deref()), fence.run) {
                ChangeState::Applied => {
                    return Ok(Entry::Committed { fence, metadata_location: intent.table.metadata_location.clone() });
                }
                ChangeState::Closed => {
                    return Err(Failure::permanent(defect("the table's marker says that its run is over")).into());
                }
                ChangeState::Open => {}
            }
            let base = match self.base(&plan, &delta, table, &mut unmatched).await? {
                Ok(base) => base,
                Err(entry) => return Ok(entry),
            };
            let staged = self.stage(&plan, &delta, base, ChangeState::Applied).await?;
            last = self.send(&delta, staged).await?;
        }
        Err(self.restless(last).into())
    }

    /// Commits the reverse of the change. If it was never applied, an empty commit makes sure that it never is.
    pub(super) async fn undo_change(&self) -> Result<Entry, ValidateError> {
        let (fence, plan) = (self.context.fence, self.load_plan().await?);
        let change = planned(&plan)?;
        let (delta, _) = FileDelta::of(change, &self.load_last_results(&plan).await?);
        let refused = |why: String| {
            let next =
                "the table stays as it is; undo the later commits and roll back again, or correct its rows with SQL";
            Entry::WithdrawRefused {
                fence,
                problem: Problem::new(Code::TargetModified, format!("the change of {}", plan.target.name), why, next),
            }
        };
        let mut last = None;
        for _ in 0..COMMITS {
            let table = self.table(true).await?.filter(|table| table.head.uuid == change.base.uuid);
            let state = table.as_ref().map(|table| ChangeState::of(table.head.marker.as_deref(), fence.run));
            let Some(table) = table.filter(|_| state != Some(ChangeState::Closed)) else {
                self.remove_rejects().await?;
                return Ok(Entry::Withdrawn { fence, tombstone: false, until: 0 });
            };
            let is_applied = state == Some(ChangeState::Applied) || self.context.committed_at.is_some();
            let reverse = match if is_applied { delta.reversed(&table) } else { Ok(FileDelta::default()) } {
                Ok(reverse) => reverse,
                Err(why) => return Ok(refused(why)),
            };
            last = match self.stage(&plan, &reverse, table.head, ChangeState::Closed).await {
                Err(failure) if failure.code() == Code::StagedFileChanged => {
                    return Ok(refused(format!(
                        "a file that it replaced cannot be restored: {}: {}",
                        failure.problem.what, failure.problem.why
                    )));
                }
                staged => self.send(&reverse, staged?).await?,
            };
        }
        Err(self.restless(last).into())
    }

    async fn table(&self, lists_files: bool) -> Result<Option<ExistingTable>, Failure> {
        let (connection, name) = (self.context.target_connection.clone(), self.context.target.clone());
        let request = ExistingRequest { connection, name, migration: self.context.id, lists_files };
        self.core.act(|plane| plane.existing_table(request)).await
    }

    /// The state of the table to commit on, or the entry for a change that no longer fits. `unmatched` are files of others that
    /// are known to have none of an upsert's keys.
    async fn base(
        &self,
        plan: &Plan,
        delta: &FileDelta,
        table: Option<ExistingTable>,
        unmatched: &mut Vec<TargetFile>,
    ) -> Result<Result<TargetHead, Entry>, ValidateError> {
        let paused = |problem| Entry::Differs { fence: self.context.fence, batch: None, problem, evidence: None };
        let why = match (delta.fit(plan, planned(plan)?, table.as_ref()), table) {
            (ChangeFit::Refused(problem), _) => return Ok(Err(paused(problem))),
            (ChangeFit::Overtaken(why), _) => why,
            (ChangeFit::Fits(_), None) => {
                return Err(Failure::permanent(defect("a change fits a table that is gone")).into());
            }
            (ChangeFit::Fits(mut new), Some(table)) => {
                new.retain(|file| !unmatched.contains(file));
                if new.is_empty() || !self.may_match(plan, &new).await? {
                    unmatched.append(&mut new);
                    return Ok(Ok(table.head));
                }
                "somebody else has written rows with the source's keys".to_owned()
            }
        };
        let first_run = self.migration().and_then(|migration| Some(migration.earlier?.first_run));
        if first_run.is_none_or(|first| self.context.fence.run.0 - first.0 < MAX_REPLANS) {
            return Ok(Err(self.replanned(why)));
        }
        let why = format!("other writers have overtaken {MAX_REPLANS} plans of the upsert; the last time, {why}");
        let next = "nothing of this change is visible. Pause these writers, then cancel the migration and retry it";
        Ok(Err(paused(Problem::new(Code::TargetModified, format!("target {}", plan.target.name), why, next))))
    }

    /// Whether these data files of the table may have keys of the upsert's source.
    async fn may_match(&self, plan: &Plan, files: &[TargetFile]) -> Result<bool, Failure> {
        let rows = inspect_target(&self.core, &plan.target.connection, &plan.target.name).await?;
        let Some(change) = existing::with_rows(planned(plan)?, files, &rows).filter(|_| rows.problems.is_empty())
        else {
            return Ok(true);
        };
        let plan = Arc::new(Plan { change: Some(Box::new(change)), ..plan.clone() });
        let result = self.core.act(|plane| plane.try_plan(plan, Trial::Touched, self.memory_bytes())).await?;
        Ok(result.touched.is_none_or(|touched| touched.matched > 0))
    }

    async fn stage(
        &self,
        plan: &Arc<Plan>,
        delta: &FileDelta,
        base: TargetHead,
        state: ChangeState,
    ) -> Result<StagedRound, Failure> {
        let fence = self.context.fence;
        let added = StageRequest {
            plan: plan.clone(),
            run: fence.run,
            epoch: fence.epoch,
            attempt: self.attempt,
            files: Arc::new(delta.added.clone()),
            uuid: base.uuid,
            at_millis: self.core.now(),
            summary: self.summary(plan, &self.context.plan.unwrap_or_default()),
        };
        let properties = BTreeMap::from([(marker_property(fence.migration), state.marker(fence.run))]);
        let request =
            StageRoundRequest { added, base, removed: Arc::new(delta.removed.clone()), properties, last_written: None };
        self.core.act(|plane| plane.stage_round(request)).await
    }

    async fn read_back(
        &self,
        plan: &Arc<Plan>,
        delta: &FileDelta,
        staged: &StagedRound,
    ) -> Result<TableReading, Failure> {
        let (files, removed) = (Arc::new(delta.added.clone()), Arc::new(delta.removed.clone()));
        let added =
            ReadRequest { plan: plan.clone(), table: staged.table.clone(), files, memory_bytes: self.memory_bytes() };
        self.core.act(|plane| plane.read_round(ReadRoundRequest { added, staged: staged.clone(), removed })).await
    }

    /// Sends a commit. Returns the failure of one that may have been applied all the same.
    async fn send(&self, delta: &FileDelta, staged: StagedRound) -> Result<Option<Failure>, Failure> {
        let (connection, name) = (self.context.target_connection.clone(), self.context.target.clone());
        let files = delta.added.iter().map(|file| file.location.clone()).collect();
        match self
            .core
            .act(|plane| plane.commit_round(CommitRequest { connection, name, staged, files, expiry: None }))
            .await
        {
            Err(failure) if failure.outcome == Outcome::NotDone => Err(failure),
            outcome => Ok(outcome.err()),
        }
    }
}
