//! The preparation of every run: have it planned, and store the plan. A first copy inspects the whole source, and a later round
//! (`round`) only the partitions that differ from the index.

use std::sync::Arc;

use skein_decisions::machine::outcome;
use skein_decisions::round::add_target_batches;
use skein_decisions::schedule::waits_for;
use skein_ledger::entry::{RulesApproval, Work};
use skein_ledger::migration::{EarlierRun, RunKind};
use skein_ledger::{Entry, Migration};
use skein_model::ids::Generation;
use skein_model::inspection::Inspection;
use skein_model::plan::{Plan, Planned};
use skein_node_runtime::planning::first::{self, FirstPlan};
use skein_node_runtime::planning::inputs::Subject;
use skein_planner::{carry, inference};
use skein_policy::Policy;

use super::{WorkError, Worker, defect};
use crate::job::{End, JobError};

impl Worker {
    pub(super) async fn prepare(&self) -> Result<End, JobError> {
        let Ok(migration) = self.migration() else { return Ok(End::Superseded) };
        let outcome = match &self.context.kind {
            RunKind::First | RunKind::Comparison => self.plan_first(&migration).await,
            RunKind::Sync | RunKind::Task(_) => self.prepare_round(&migration).await,
        };
        let outcome = match outcome {
            Err(WorkError::Deferred(table)) => Box::pin(self.plan_inference(&migration, table)).await,
            outcome => outcome,
        };
        self.finish(Work::Prepare, outcome).await
    }

    /// Stores the plan that infers a table's types. It only reads, as an inspection does, so it needs no approval.
    async fn plan_inference(&self, migration: &Migration, table: Box<Inspection>) -> Result<Entry, WorkError> {
        let core = &self.core;
        let policy = self.require_policy(migration)?;
        let sizes = core.config.granularity;
        let Migration { id, generation, .. } = *migration;
        let target = migration.target.clone();
        let plan = move || {
            let mut plan = inference::plan(&policy, id, generation, &target, &table, 2 * sizes.text_piece_bytes)?;
            plan.paginate(&sizes);
            Some(plan)
        };
        let plan =
            Box::new(core.compute(plan).await?.ok_or_else(|| defect("its types cannot be inferred in batches"))?);
        let (document, plan) = core.store_plan(plan).await?;
        let rules = RulesApproval { key: document, are_new: false, question: None, removal: None };
        Ok(outcome::prepared(self.context.fence, (&Planned::Ready(plan), document), Some(rules), Vec::new()))
    }

    /// The version of the policy that a plan is made under now.
    pub(super) fn policy_to_plan(&self) -> Result<(Arc<Policy>, Generation), WorkError> {
        let known = self.core.ledger.read(|state| {
            let migration = state.migration(self.context.id)?;
            Some((self.core.policy_of(migration, state)?, state.generation_for(migration)))
        });
        Ok(known.ok_or_else(|| defect("its policy is not there, or does not read back"))?)
    }

    async fn plan_first(&self, migration: &Migration) -> Result<Entry, WorkError> {
        let (policy, generation) = self.policy_to_plan()?;
        let mut subject = Subject::of(migration);
        // No batch runs while the policy waits for another one, but its plans must be ready for review.
        let must_wait = self.core.ledger.read(|state| waits_for(state, migration).is_some());
        if !must_wait || !migration.inferred.is_empty() {
            subject.inferred = Some(migration.inferred.clone());
        }
        match first::plan(&self.core, policy.clone(), (&subject, generation), Some(migration.changed_at)).await? {
            FirstPlan::Made(planned, approval, _) => {
                self.planned_from_source(migration, &policy, planned, approval.map(|rules| *rules)).await
            }
            FirstPlan::Wait(until, why) => {
                // A version of the policy that was applied during the listing may have a shorter `settle`.
                let newest = self.core.ledger.read(|state| Some(state.generation_for(state.migration(migration.id)?)));
                let until = if newest == Some(generation) { until } else { self.core.now() };
                Ok(Entry::Postponed { fence: self.context.fence, until, why })
            }
        }
    }

    /// Stores a plan that copies or compares rows of the source, and tells the ledger which. `policy` is the version that it was
    /// made under, which may no longer be the newest.
    pub(super) async fn planned_from_source(
        &self,
        migration: &Migration,
        policy: &Policy,
        planned: Planned,
        approval: Option<RulesApproval>,
    ) -> Result<Entry, WorkError> {
        let source = match &planned {
            Planned::Ready(plan) => Some(Box::pin(self.core.source_use(policy, plan)).await?),
            Planned::Refused(_) => None,
        };
        let mut entry = self.planned(migration, planned, approval).await?;
        if let Entry::Planned { plan, .. } = &mut entry {
            plan.source = source.map(Box::new);
        }
        Ok(entry)
    }

    /// Whether `plan` is that of the `earlier` run again, so that the ledger keeps the finished batches of all its stages.
    async fn continues(&self, earlier: &EarlierRun, plan: &Plan, least_bytes: u64) -> Result<bool, WorkError> {
        if earlier.stages.is_empty() {
            return Ok(false);
        }
        let mut plan = Box::new(plan.clone());
        add_target_batches(&mut plan, least_bytes);
        Ok(self.core.store_plan(plan).await?.0 == earlier.plan)
    }

    /// Stores a plan, with the batches that it can keep of the run before, or a refusal. A plan's blob has the plan's hash.
    pub(super) async fn planned(
        &self,
        migration: &Migration,
        planned: Planned,
        approval: Option<RulesApproval>,
    ) -> Result<Entry, WorkError> {
        let (core, mut kept) = (&self.core, Vec::new());
        let (document, planned) = match core.admit_plan(planned).await? {
            Planned::Refused(refusal) => {
                let (hash, refusal) = core.store(refusal).await?;
                (hash, Planned::Refused(refusal))
            }
            Planned::Ready(mut plan) => {
                // A batch costs two ledger entries, which take longer than reading a small table.
                let is_small = core.ledger.read(|state| self.is_beside_slots(state, migration));
                let least_bytes = if is_small { core.config.granularity.validated_bytes } else { 0 };
                if let Some(run) = migration.earlier.clone().filter(|run| run.results.iter().any(Option::is_some))
                    && !self.continues(&run, &plan, least_bytes).await?
                {
                    let earlier = core.executable_plan(run.plan).await?;
                    let may_pack = core.config.packs_files;
                    let sizes = core.config.granularity;
                    let keep = move || (carry::keep_batches(&mut plan, &earlier, &run.results, may_pack, &sizes), plan);
                    (kept, plan) = core.compute(keep).await?;
                }
                add_target_batches(&mut plan, least_bytes);
                let (hash, plan) = core.store_plan(plan).await?;
                (hash, Planned::Ready(plan))
            }
        };
        Ok(outcome::prepared(self.context.fence, (&planned, document), approval, kept))
    }
}
