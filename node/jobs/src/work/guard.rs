//! Puts a finished change before the guard. The decisions are in `skein_decisions::guard`.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use skein_decisions::guard::{self, CommitOrder, DroppedTable, JudgedPartitions, OrderScope, RollbackOrder};
use skein_decisions::index::RoundRecord;
use skein_decisions::round::RoundOutcome;

use skein_ledger::migration::RunKind;
use skein_ledger::tasks::Task;
use skein_model::data_plane::Survey;
use skein_model::plan::Plan;
use skein_model::problem::Problem;
use skein_model::round::{PartitionScope, TargetVersion};
use skein_node_runtime::core::Workload;
use skein_node_runtime::published::listing::list_all;

use super::{Halt, WorkError, Worker};

/// The verdict on a finished change.
enum GuardVerdict {
    Passes(Box<RoundOutcome>),
    /// It breaks a rule.
    Refused(Problem),
    /// The source has moved rows into or out of a held partition, possibly after the plan was made.
    Moved(Problem),
}

impl Worker {
    /// Returns the outcome if it may be committed.
    pub(super) async fn guarded(&self, plan: &Arc<Plan>, outcome: RoundOutcome) -> Result<RoundOutcome, WorkError> {
        let halt = match (self.ask_guard(plan, outcome).await?, &self.context.kind) {
            (GuardVerdict::Passes(outcome), _) => return Ok(*outcome),
            (GuardVerdict::Moved(problem), _) => Halt::Replanned(problem.why),
            (GuardVerdict::Refused(problem), RunKind::Task(Task::Restore(_) | Task::CopyLate(_))) => {
                Halt::TaskRefused(problem)
            }
            (GuardVerdict::Refused(problem), _) => Halt::Paused(problem),
        };
        Err(halt.into())
    }

    /// Halts if the intent must not be sent. An intent that this process did not make may be of a release with fewer rules.
    ///
    /// An earlier attempt may still be in flight, so the run pauses with its intent. A round pauses with a recorded difference,
    /// which makes it give up its intent when it is resumed.
    pub(super) async fn guard_intent(&self, record: &RoundRecord) -> Result<(), WorkError> {
        if self.run_cells.is_guarded.load(Ordering::Acquire) {
            return Ok(());
        }
        let plan = self.load_plan().await?;
        let outcome = self.outcome(&plan).await?;
        let mut problem = match self.ask_guard(&plan, outcome).await? {
            GuardVerdict::Passes(_) => return Ok(()),
            GuardVerdict::Refused(problem) | GuardVerdict::Moved(problem) => problem,
        };
        if plan.round().is_none() {
            return Err(Halt::Paused(problem).into());
        }
        let (evidence, _) = self.core.store(record.evidence.clone()).await?;
        "the table is unchanged. `skein resume` gives up this round, and the next one is planned anew"
            .clone_into(&mut problem.next);
        Err(Halt::Differs { problem: problem.of(&self.context.dataset), evidence }.into())
    }

    async fn ask_guard(&self, plan: &Arc<Plan>, outcome: RoundOutcome) -> Result<GuardVerdict, WorkError> {
        let core = &self.core;
        let migration = self.migration()?;
        let kind = &self.context.kind;
        self.check_new_name(plan).await?;
        let mut records = Vec::new();
        let mut recorded = None;
        if matches!(kind, RunKind::Task(Task::Restore(restore)) if !restore.remove) {
            let published = Self::published(&migration)?;
            records = published.kept_records(core).await?;
            recorded = Some(published.index(core).await?);
        }
        let order = CommitOrder { scope: OrderScope::of(kind, &records), is_cut_over: migration.handover().is_some() };
        let surroundings = core.surroundings(plan);
        let shared = plan.clone();
        let decide = move || -> Result<(bool, RoundOutcome), Problem> {
            let change = outcome.finished(&shared);
            guard::check(&order, change, &surroundings)?;
            if let Some(recorded) = recorded {
                guard::check_restored(change, recorded, &records)?;
            }
            Ok((guard::borders_on_held(change), outcome))
        };
        let (borders_on_held, outcome) = match core.compute_as(Workload::of(plan), decide).await? {
            Ok(passed) => passed,
            Err(problem) => return Ok(GuardVerdict::Refused(problem)),
        };
        if borders_on_held && let Some(problem) = Box::pin(self.check_held(plan.clone())).await? {
            return Ok(GuardVerdict::Moved(problem));
        }
        self.run_cells.is_guarded.store(true, Ordering::Release);
        Ok(GuardVerdict::Passes(Box::new(outcome)))
    }

    /// Compares a round with the held partitions as the source has them now, whichever release has planned it.
    async fn check_held(&self, plan: Arc<Plan>) -> Result<Option<Problem>, WorkError> {
        let core = &self.core;
        let migration = self.migration()?;
        let policy = self.require_policy(&migration)?;
        let published = Self::published(&migration)?;
        let mut index = published.index(core).await?;
        let sources = published.sources(&index).under(&policy);
        let listing = list_all(core, &policy.metadata.owner, &sources, PartitionScope::All, None).await?;
        let decide = move || {
            if let Some(round) = plan.round() {
                index.change(&round.regrouped);
            }
            guard::check_round(&plan, &index, &listing, JudgedPartitions::Held).err()
        };
        Ok(core.compute(decide).await?)
    }

    pub(super) fn rollback_order(&self) -> Result<RollbackOrder, WorkError> {
        let migration = self.migration()?;
        let published = Self::published(&migration)?;
        let is_cut_over = migration.handover().is_some();
        Ok(RollbackOrder { uuid: published.uuid, first_location: published.first_location, is_cut_over })
    }

    /// Why a rollback must not drop a table. At its `recorded` version, the index has all of its files. The table is then not
    /// read, so that it can be rolled back even if its manifests are damaged.
    pub(super) async fn guard_drop(
        &self,
        table: DroppedTable<'_>,
        recorded: Option<TargetVersion>,
    ) -> Result<Option<Problem>, WorkError> {
        let order = self.rollback_order()?;
        let is_known = recorded == Some(table.head.version) || table.head.metadata_location == order.first_location;
        let mut survey = Survey::default();
        if !is_known && let Some(request) = table.survey() {
            survey = self.core.act(|plane| plane.survey(request)).await?;
        }
        Ok(order.check_drop(table, &survey).err())
    }
}
