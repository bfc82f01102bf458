//! The one place where jobs tell the kinds of [`Target`] apart: how each is read, staged, committed and undone.
//!
//! | target | the first commit | a round | the rollback |
//! |---|---|---|---|
//! | new | registers the staged metadata under a free name | a snapshot on the planned version | a tombstone |
//! | placed | fills the empty table that was reserved | the same | a drop |
//! | existing | a snapshot on any version that it fits | the same as the first | the reverse commit |

use std::mem::take;
use std::sync::Arc;

use skein_decisions::checking::Prepared;
use skein_decisions::commit::guest;
use skein_decisions::ownership::loads::LoadedRows;
use skein_decisions::round::RoundOutcome;
use skein_ledger::migration::{RunKind, Undo};
use skein_ledger::tasks::Task;
use skein_ledger::{Entry, Migration};
use skein_model::data_plane::{Failure, RegisterRequest};
use skein_model::defects::{self, Defect};
use skein_model::ids::TableUuid;
use skein_model::plan::Plan;
use skein_model::plan::change::{ChangeMode, ExistingTable, Target};
use skein_model::round::{Ownership, TargetHead};
use skein_node_runtime::published::Published;

use super::publish::{GuestSnapshot, IntendedCommit, NewTable, OwnSnapshot};
use super::undo::Undone;
use crate::work::error::{Halt, WorkError};
use crate::work::stage::{SnapshotDraft, Staged};
use crate::work::{Worker, defect};

impl Worker {
    /// The table that has the target's name now. A guest's round is planned against its layout and files too.
    pub(in crate::work) async fn read_target(
        &self,
        rules: &Plan,
        published: &Published,
    ) -> Result<(Option<TargetHead>, Option<ExistingTable>), Failure> {
        let Target::Existing(change) = rules.target_kind() else {
            return Ok((published.head(&self.core).await?, None));
        };
        let table = self.existing_table(change.mode != ChangeMode::Append).await?;
        Ok((table.as_ref().map(|table| table.head.clone()), table))
    }

    /// Whether this is the first run of a guest's verification. Its batches can read the table's files as their input, and then
    /// fail on a damaged one. The second run reads those files first, so that the damage becomes the verdict.
    pub(in crate::work) fn may_meet_damage(&self) -> bool {
        let is_verification = matches!(self.context.kind, RunKind::Task(Task::Verify { .. }));
        let is_first_run = |migration: &Migration| migration.earlier.is_none();
        is_verification && self.context.guest.is_some() && self.core.migration_is(self.context.id, is_first_run)
    }

    /// The name of a new table may have become protected since its validation. A guest is checked with the table that it finds.
    pub(in crate::work) async fn check_new_name(&self, plan: &Plan) -> Result<(), WorkError> {
        match plan.base() {
            None => self.check_write(plan, None, &LoadedRows::default()).await,
            Some(_) => Ok(()),
        }
    }

    /// The state of the target that the commit builds on, `None` for a new table. It halts a plan that no longer fits.
    pub(in crate::work) async fn base_of_commit(
        &self,
        plan: &Plan,
        outcome: &RoundOutcome,
    ) -> Result<Option<TargetHead>, WorkError> {
        let RoundOutcome { target: delta, loaded, .. } = outcome;
        match (plan.target_kind(), plan.round()) {
            (Target::Existing(change), _) => {
                let table = self.existing_table(guest::needs_files(plan, delta)).await?;
                self.fitting_base(plan, change, delta, loaded, table, &mut outcome.own_files()).await.map(Some)
            }
            (Target::New | Target::Placed, None) => {
                self.check_write(plan, None, loaded).await?;
                Ok(None)
            }
            (Target::New | Target::Placed, Some(round)) => {
                let connection = plan.target.connection.clone();
                let head = self.core.act(|plane| plane.target_head(connection, self.context.target.clone())).await?;
                let head = head.filter(|head| head.accepts_commit_on(&round.base));
                let head = head.ok_or_else(|| Halt::replanned("another writer committed to the table"))?;
                self.check_write(plan, Some(&head), loaded).await?;
                Ok(Some(head))
            }
        }
    }

    /// Writes the metadata of the commit on `base`.
    pub(in crate::work) async fn stage_target(
        &self,
        plan: &Arc<Plan>,
        outcome: &mut RoundOutcome,
        base: Option<TargetHead>,
        prepared: &Prepared,
    ) -> Result<Staged, Failure> {
        let Some(base) = base else { return self.stage_new_table(plan, outcome, prepared).await };
        let draft = match (plan.target_kind(), plan.round()) {
            (Target::Existing(_), _) => self.guest_draft(plan.clone(), &outcome.target, &outcome.loaded, base),
            (Target::New | Target::Placed, None) => return Err(defect("its new table has a base")),
            (Target::New | Target::Placed, Some(round)) => {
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
        };
        self.stage_snapshot(draft, prepared).await
    }

    async fn stage_new_table(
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

    /// Returns once the table is seen to have the intended commit. For a new table, it returns the metadata file that was seen.
    pub(super) async fn commit_target(&self, intended: &IntendedCommit<'_>) -> Result<Option<String>, WorkError> {
        // Only a guest needs its plan here. Any other commit can be recorded although the plan has been lost since.
        if self.context.guest.is_some() {
            return self.commit_as_guest(intended).await.map(|()| None);
        }
        if self.context.kind == RunKind::First {
            #[cfg(debug_assertions)]
            if defects::is(Defect::PublishByRebase) && self.load_plan().await?.rejects.is_none() {
                return self.publish_by_rebase(intended.intent).await.map(|()| None);
            }
            return self.commit_outputs(intended, NewTable(intended.intent)).await;
        }
        let staged = intended.record(self).await?.staged.clone();
        let staged = staged.ok_or_else(|| defect("its round has no snapshot to commit"))?;
        self.commit_outputs(intended, OwnSnapshot { staged, is_repeated: false }).await.map(|()| None)
    }

    async fn commit_as_guest(&self, intended: &IntendedCommit<'_>) -> Result<(), WorkError> {
        let plan = self.load_plan().await?;
        let Target::Existing(change) = plan.target_kind() else {
            return Err(defect("its plan changes no existing table").into());
        };
        let staged = intended.record(self).await?.staged.clone();
        let outcome = self.outcome(&plan).await?;
        let harmless = outcome.own_files();
        let RoundOutcome { target: delta, loaded: rows, .. } = outcome;
        self.commit_outputs(intended, GuestSnapshot { plan: &plan, change, delta, rows, staged, harmless }).await
    }

    /// Rolls the whole migration back. The ledger tells how, because the present plan may be that of any round or task.
    pub(super) async fn undo_target(&self) -> Result<Entry, WorkError> {
        match self.migration()?.undo() {
            Undo::Withdraw => self.bury_target().await,
            Undo::Reverse => {
                let entry = self.commit(Undone).await?;
                self.conclude_rollback(&entry).await?;
                Ok(entry)
            }
        }
    }
}
