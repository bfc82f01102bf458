//! Plans a round: checks the target, lists the source, and inspects the partitions that the round takes.

use std::collections::BTreeSet;
use std::sync::Arc;

use skein_protocol::data_plane::{Failure, InspectRequest};
use skein_protocol::follow::compaction::modified;
use skein_protocol::follow::verify::{self, Verification};
use skein_protocol::follow::{
    GroupChange, PartitionScope, RoundPlanner, RoundPlanning, Settled, SourceListing, Survey, TargetHead,
};
use skein_protocol::ledger::tasks::Task;
use skein_protocol::ledger::{Entry, Migration};
use skein_protocol::plan::Planned;
use skein_protocol::problem::{Code, Problem};

use crate::actors::work::validate::ValidateError;
use crate::actors::work::{Worker, defect};
use crate::follow::published::{Published, list_request};

impl Worker {
    pub(super) async fn plan_round(
        &self,
        migration: &Migration,
        published: &Published,
    ) -> Result<Entry, ValidateError> {
        let (core, fence) = (&self.core, self.context.fence);
        let paused =
            |why: &str| Entry::Differs { fence, batch: None, problem: modified(&published.name, why), evidence: None };
        let Some(base) = published.head(core).await? else { return Ok(paused("it was dropped")) };
        if let Some(problem) = published.forgotten_handover(core, &base) {
            return Ok(match migration.open_task() {
                Some(_) => self.task_refused(problem),
                None => Entry::Differs { fence, batch: None, problem, evidence: None },
            });
        }
        let mut planner = self.planner(migration, published, base).await?;
        match (published.regroup(core, (&planner.index, &planner.base), fence.run).await?, migration.open_task()) {
            (regrouped, Some(Task::Repair(_))) => {
                if let Some(why) = self.mark_broken(migration, &mut planner, regrouped.ok()).await? {
                    let next =
                        "undo the commits of others (in Spark: CALL system.rollback_to_snapshot), then verify again";
                    return Ok(self.task_refused(Problem::new(Code::TargetModified, "the repair", why, next)));
                }
            }
            (Ok(change), _) => planner.regroup(change),
            (Err(why), _) => return Ok(paused(&why)),
        }
        if migration.open_task() == Some(&Task::Release) {
            // The release is recorded even if the source has gone back to the same files.
            (planner.index.held, planner.is_base_new) = (BTreeSet::new(), true);
        }
        let detaches = migration.open_task() == Some(&Task::Detach);
        let refused =
            |why: &str, next: &str| Ok(self.task_refused(Problem::new(Code::WrongPhase, "the detachment", why, next)));
        if detaches && !planner.detach() {
            return refused("the table shares no file with its source", "nothing");
        }
        let planner = Arc::new(planner);
        let closed = |behind| Entry::RoundClosed { fence, recorded: None, behind: Some(behind) };
        match self.plan_from_source(&planner).await? {
            RoundPlanning::Ready(plan, approval) => self.planned(migration, Planned::Ready(plan), Some(approval)).await,
            RoundPlanning::Refused(refusal) => self.planned(migration, Planned::Refused(refusal), None).await,
            RoundPlanning::Nothing(_) if detaches => refused(
                "a partition with shared files is held or being written",
                "resume the table, or wait for the writer",
            ),
            RoundPlanning::Nothing(behind) => Ok(closed(behind)),
            RoundPlanning::NeedsAll => Err(Failure::permanent(defect("a complete inspection was not enough")).into()),
        }
    }

    /// The planner of the open round, over the table at `base`.
    pub(super) async fn planner(
        &self,
        migration: &Migration,
        published: &Published,
        base: TargetHead,
    ) -> Result<RoundPlanner, ValidateError> {
        let core = &self.core;
        let policy = core.ledger.read(|state| core.policy_of(state.migration(migration.id)?, state));
        let (Some(policy), Some(following), Some(round)) = (policy, migration.following.as_deref(), migration.round())
        else {
            return Err(Failure::permanent(defect("its policy or its round is not there")).into());
        };
        let settled = match round.settled {
            Some(blob) => {
                Some(core.document::<Settled>("the settled partitions", blob).await?.partitions.into_iter().collect())
            }
            None => None,
        };
        Ok(RoundPlanner {
            policy,
            generation: migration.stands_for,
            number: following.rounds + 1,
            index: published.index(core).await?,
            regrouped: GroupChange::default(),
            is_base_new: !published.is_as_recorded(&base),
            base,
            settled,
            behind: following.lag.behind,
            broken: BTreeSet::new(),
            now: core.now(),
        })
    }

    /// Marks the groups that the last verification suspects, or says why no round can repair the table. `compaction` is present
    /// if others have changed no row.
    async fn mark_broken(
        &self,
        migration: &Migration,
        planner: &mut RoundPlanner,
        compaction: Option<GroupChange>,
    ) -> Result<Option<String>, ValidateError> {
        let blob = migration
            .verified()
            .ok_or_else(|| Failure::permanent(defect("it is repaired without a verification")))?
            .document;
        let Verification { suspects, .. } = self.core.document("the last verification", blob).await?;
        let found = match compaction {
            Some(change) => {
                planner.regroup(change);
                Survey::default()
            }
            None if suspects.version != planner.base.version => {
                return Ok(Some("the table has changed again since it was verified".to_owned()));
            }
            None => self.changes_of_others(planner, false).await?,
        };
        let change = verify::repair(&planner.index, &found, &suspects, self.context.fence.run);
        planner.broken = change.added.iter().map(|group| group.id).collect();
        planner.regroup(change);
        Ok(found.objection)
    }

    /// The request to inspect some partitions of the source.
    pub(super) fn inspection(&self, planner: &RoundPlanner, scope: PartitionScope) -> InspectRequest {
        InspectRequest {
            connection: planner.policy.spec.source.connection.clone(),
            dataset: self.context.dataset.clone(),
            target_connection: self.context.target_connection.clone(),
            target: self.context.target.clone(),
            scope,
            reading: planner.policy.spec.source.reading_of(&self.context.dataset),
        }
    }

    async fn plan_from_source(&self, planner: &Arc<RoundPlanner>) -> Result<RoundPlanning, ValidateError> {
        let scope = self.with(planner, RoundPlanner::listing_scope).await?;
        let mut listing = self.list(planner, scope.clone()).await?;
        let mut is_complete = planner.needs_all(&listing);
        loop {
            let is_partial = !listing.skipped.is_empty();
            if is_partial && (is_complete || listing.is_atomic) {
                listing = self.list(planner, PartitionScope::All).await?;
            }
            let listed = listing.clone();
            let inspected = self.with(planner, move |planner| planner.inspection_scope(&listed, is_complete)).await?;
            let mut inspection = None;
            if let Some(scope) = inspected {
                let request = self.inspection(planner, scope.clone());
                let found = self.core.inspect_for(&planner.policy.metadata.owner, request).await?;
                // A file that a writer removed meanwhile is no problem of the table.
                if !found.problems.is_empty() {
                    let mut before = listing.partitions();
                    before.retain(|partition, _| !scope.skips(partition));
                    if self.list(planner, scope).await?.partitions() != before {
                        return Ok(RoundPlanning::Nothing(planner.behind.max(1)));
                    }
                }
                inspection = Some(found);
            }
            let listed = listing.clone();
            match self.with(planner, move |planner| planner.plan(&listed, inspection, is_complete)).await? {
                RoundPlanning::NeedsAll if !is_complete => is_complete = true,
                planning => return Ok(planning),
            }
        }
    }

    /// Runs a decision off the async threads: a table can have a million files.
    pub(super) async fn with<T: Send + 'static>(
        &self,
        planner: &Arc<RoundPlanner>,
        decide: impl FnOnce(&RoundPlanner) -> T + Send + 'static,
    ) -> Result<T, ValidateError> {
        let planner = planner.clone();
        Ok(self.core.compute(move || decide(&planner)).await?)
    }

    /// A source that cannot be read may be in the middle of an overwrite, so that is worth another attempt.
    async fn list(&self, planner: &RoundPlanner, scope: PartitionScope) -> Result<Arc<SourceListing>, Failure> {
        let request = list_request(&planner.index, planner.policy.spec.source.connection.clone(), scope);
        let listing = crate::follow::list(&self.core, &planner.policy.metadata.owner, request).await;
        listing.map(Arc::new).map_err(|failure| match failure.code() {
            Code::SourceUnreadable => Failure::transient(failure.problem),
            _ => failure,
        })
    }
}
