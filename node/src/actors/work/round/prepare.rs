//! Plans a round: checks the target, lists the source, and inspects the partitions that the round takes.

use std::sync::Arc;

use skein_protocol::data_plane::{Failure, InspectRequest};
use skein_protocol::follow::compaction::modified;
use skein_protocol::follow::{PartitionScope, RoundPlanner, RoundPlanning, Settled, SourceListing};
use skein_protocol::ledger::{Entry, Migration};
use skein_protocol::plan::Planned;
use skein_protocol::problem::Code;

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
        let policy = core.ledger.read(|state| core.policy_of(state.migration(migration.id)?, state));
        let (Some(policy), Some(following), Some(round)) = (policy, migration.following.as_deref(), migration.round())
        else {
            return Err(Failure::permanent(defect("its policy or its round is not there")).into());
        };
        let paused =
            |why: &str| Entry::Differs { fence, batch: None, problem: modified(&published.name, why), evidence: None };
        let mut index = published.index(core).await?;
        let Some(base) = published.head(core).await? else { return Ok(paused("it was dropped")) };
        let regrouped = match published.regroup(core, (&index, &base), fence.run).await? {
            Ok(change) => change,
            Err(why) => return Ok(paused(&why)),
        };
        index.change(&regrouped);
        let settled = match round.settled {
            Some(blob) => {
                Some(core.document::<Settled>("the settled partitions", blob).await?.partitions.into_iter().collect())
            }
            None => None,
        };
        let planner = Arc::new(RoundPlanner {
            policy,
            generation: migration.stands_for,
            number: following.rounds + 1,
            index,
            regrouped,
            is_base_new: !published.is_as_recorded(&base),
            base,
            settled,
            behind: following.lag.behind,
            now: core.now(),
        });
        let closed = |behind| Entry::RoundClosed { fence, recorded: None, behind: Some(behind) };
        match self.plan_from_source(&planner).await? {
            RoundPlanning::Ready(plan, approval) => self.planned(migration, Planned::Ready(plan), Some(approval)).await,
            RoundPlanning::Refused(refusal) => self.planned(migration, Planned::Refused(refusal), None).await,
            RoundPlanning::Nothing(behind) => Ok(closed(behind)),
            RoundPlanning::NeedsAll => Err(Failure::permanent(defect("a complete inspection was not enough")).into()),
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
                let request = InspectRequest {
                    connection: planner.policy.spec.source.connection.clone(),
                    dataset: self.context.dataset.clone(),
                    target_connection: self.context.target_connection.clone(),
                    target: self.context.target.clone(),
                    scope: scope.clone(),
                };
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
    async fn with<T: Send + 'static>(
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
