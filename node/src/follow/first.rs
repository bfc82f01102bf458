//! Plans a first copy, for a preparation and for `skein plan`.

use std::collections::BTreeSet;
use std::sync::Arc;

use skein_protocol::data_plane::{Class, InspectRequest};
use skein_protocol::follow::first::{self, Readiness};
use skein_protocol::follow::{ListRequest, PartitionScope};
use skein_protocol::ids::{Generation, MigrationId};
use skein_protocol::ledger::entry::RulesApproval;
use skein_protocol::plan::Planned;
use skein_protocol::planner;
use skein_protocol::policy::Policy;

use super::FollowError;
use crate::core::Core;

/// The outcome of planning a first copy.
pub(crate) enum FirstPlan {
    /// A plan or a refusal. The approval is present if the table is followed.
    Made(Planned, Option<RulesApproval>),
    /// The source is being written: try again at this time.
    Wait(u64, String),
}

/// Inspects a table and plans it. A followed table's plan waits for busy partitions if it has done so `since` some time.
pub(crate) async fn plan(
    core: &Core,
    policy: Arc<Policy>,
    (id, generation): (MigrationId, Generation),
    mut request: InspectRequest,
    since: Option<u64>,
) -> Result<FirstPlan, FollowError> {
    let (team, target) = (policy.metadata.owner.clone(), request.target.clone());
    let (connection, dataset) = (request.connection.clone(), request.dataset.clone());
    let list =
        ListRequest { connection, dataset, scope: PartitionScope::All, known_version: None, may_be_missing: true };
    let listed = match policy.spec.follow {
        None => None,
        Some(follow) => match super::list(core, &team, list.clone()).await {
            Err(failure) if failure.class != Class::Permanent => return Err(failure.into()),
            listing => Some(listing.map(|listing| (follow, listing))),
        },
    };
    let Some(Ok((follow, listing))) = listed else {
        let inspection = core.inspect_for(&team, request).await?;
        let planned = core.compute(move || planner::plan(&policy, id, generation, &target, &inspection)).await?;
        // An inspection names every problem of a table that cannot be listed. If it finds none, a writer was in the way.
        return match (planned, listed) {
            (Planned::Ready(_), Some(Err(failure))) => {
                Err(skein_protocol::data_plane::Failure::transient(failure.problem).into())
            }
            (planned, _) => Ok(FirstPlan::Made(planned, None)),
        };
    };
    let busy = match since.map(|since| first::readiness(&listing, &follow, since, core.now())) {
        Some(Readiness::Wait(until, why)) => return Ok(FirstPlan::Wait(until, why)),
        Some(Readiness::Without(busy)) => busy,
        None => BTreeSet::new(),
    };
    request.scope = first::scope(&busy);
    let inspection = core.inspect_for(&team, request).await?;
    let has_moved = !inspection.problems.is_empty() && {
        let still = |listing: &skein_protocol::follow::SourceListing| {
            listing.partitions().into_iter().filter(|(partition, _)| !busy.contains(partition)).collect::<Vec<_>>()
        };
        still(&super::list(core, &team, list).await?) != still(&listing)
    };
    let plan = move || first::plan(&policy, (id, generation, &target), (&listing, busy), inspection);
    Ok(match core.compute(plan).await?.filter(|_| !has_moved) {
        Some((planned, approval)) => FirstPlan::Made(planned, approval),
        None => {
            FirstPlan::Wait(core.now() + follow.settle.millis(), "the source changed while it was inspected".to_owned())
        }
    })
}
