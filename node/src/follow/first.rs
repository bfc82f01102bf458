//! Plans a first copy, for a preparation and for `skein plan`.

use std::collections::BTreeSet;
use std::sync::Arc;

use skein_protocol::data_plane::Class;
use skein_protocol::follow::ListRequest;
use skein_protocol::follow::first::{self, Readiness};
use skein_protocol::ids::Generation;
use skein_protocol::ledger::entry::RulesApproval;
use skein_protocol::machine::change;
use skein_protocol::plan::Planned;
use skein_protocol::planner;
use skein_protocol::policy::Policy;

use super::FollowError;
use super::inputs::{Subject, tried};
use crate::core::Core;

/// The outcome of planning a first copy.
pub(crate) enum FirstPlan {
    /// A plan or a refusal. The approval is present if it is of rules: for a followed table, or an upsert. The number is
    /// of the bytes that adopting would not copy.
    Made(Planned, Option<RulesApproval>, u64),
    /// The source is being written: try again at this time.
    Wait(u64, String),
}

/// Inspects a table and plans it. A followed table's plan waits for busy partitions if it has done so `since` some time.
pub(crate) async fn plan(
    core: &Core,
    policy: Arc<Policy>,
    (subject, generation): (&Subject, Generation),
    since: Option<u64>,
) -> Result<FirstPlan, FollowError> {
    let (team, id, target) = (policy.metadata.owner.clone(), subject.id, subject.target.clone());
    let (connection, dataset) = (policy.spec.source.connection.clone(), subject.dataset.clone());
    let list = ListRequest::all(connection, dataset, policy.spec.source.reading_of(&subject.dataset));
    let listed = match policy.spec.follow {
        None => None,
        Some(follow) => match super::list(core, &team, list.clone()).await {
            Err(failure) if failure.class != Class::Permanent => return Err(failure.into()),
            listing => Some(listing.map(|listing| (follow, listing))),
        },
    };
    let Some(Ok((follow, listing))) = listed else {
        let (inspection, of) = (subject.inspect(core, &policy, false).await?, policy.clone());
        let deletes = inspection.inputs.existing.as_ref().map(|table| table.deletes.clone()).unwrap_or_default();
        let plan = move || {
            let planned = planner::plan(&of, id, generation, &target, &inspection);
            let adoptable =
                if let Planned::Ready(plan) = &planned { planner::adoption::saving(plan, &inspection) } else { 0 };
            (planned, adoptable)
        };
        let (planned, adoptable) = core.compute(plan).await?;
        // An inspection names every problem of a table that cannot be listed. If it finds none, a writer was in the way.
        return match (planned, listed) {
            (Planned::Ready(_), Some(Err(failure))) => {
                Err(skein_protocol::data_plane::Failure::transient(failure.problem).into())
            }
            (planned, _) => Ok(match tried(core, policy, core.admit_plan(planned), deletes).await? {
                Planned::Ready(plan) => {
                    let approval = change::approval(&plan);
                    FirstPlan::Made(Planned::Ready(plan), approval, adoptable)
                }
                refused @ Planned::Refused(_) => FirstPlan::Made(refused, None, 0),
            }),
        };
    };
    let busy = match since.map(|since| first::readiness(&listing, &follow, since, core.now())) {
        Some(Readiness::Wait(until, why)) => return Ok(FirstPlan::Wait(until, why)),
        Some(Readiness::Without(busy)) => busy,
        None => BTreeSet::new(),
    };
    let request = subject.request(&policy, &subject.dataset, first::scope(&busy));
    let mut inspection = core.inspect_for(&team, request).await?;
    subject.place(&policy, &mut inspection.target);
    let has_moved = !inspection.problems.is_empty() && {
        let still = |listing: &skein_protocol::follow::SourceListing| {
            listing.partitions().into_iter().filter(|(partition, _)| !busy.contains(partition)).collect::<Vec<_>>()
        };
        still(&super::list(core, &team, list).await?) != still(&listing)
    };
    let of = policy.clone();
    let plan = move || first::plan(&of, (id, generation, &target), (&listing, busy), inspection);
    Ok(match core.compute(plan).await?.filter(|_| !has_moved) {
        Some((planned, approval)) => {
            FirstPlan::Made(tried(core, policy, core.admit_plan(planned), Vec::new()).await?, approval, 0)
        }
        None => {
            FirstPlan::Wait(core.now() + follow.settle.millis(), "the source changed while it was inspected".to_owned())
        }
    })
}
