//! Requests the cut-over of each policy that has a slot. It uses the same handler as a person, so the same gates hold.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use skein_decisions::cutover::slot::due_tables;
use skein_ledger::access::{Rights, Role};
use skein_ledger::{Entry, State};
use skein_model::ids::PolicyName;
use skein_protocol::api::CutoverRequest;
use tokio::time::sleep;

use super::{Api, ApiError, Caller};

const TICK: Duration = Duration::from_secs(2);
/// A request asks the catalog and the metastore, and syncs every table.
const RETRY_AFTER: Duration = Duration::from_secs(60);

/// Runs for as long as the node does.
pub(crate) async fn request_due(api: Arc<Api>) {
    let core = &api.core;
    let mut not_before: BTreeMap<PolicyName, Duration> = BTreeMap::new();
    loop {
        sleep(TICK).await;
        let policies: Vec<PolicyName> = core.ledger.read(|state| {
            let scheduled = state.policies().iter().filter(|(_, record)| record.slot().is_some());
            scheduled.map(|(name, _)| name.clone()).collect()
        });
        not_before.retain(|_, time| core.monotonic() < *time);
        for policy in policies {
            let is_mine = core.may_act() && core.ledger.read(|state| core.is_steward(state, &policy));
            if is_mine && !not_before.contains_key(&policy) && is_refused(&api, &policy).await {
                not_before.insert(policy, core.monotonic() + RETRY_AFTER);
            }
        }
    }
}

/// Makes the policy's request if it is due, and records a change of its obstacle.
async fn is_refused(api: &Api, policy: &PolicyName) -> bool {
    let core = &api.core;
    let mut problem = None;
    if let Some((caller, request)) = core.ledger.read(|state| due_request(state, policy)) {
        problem = super::request(api, &caller, request).await.err().map(ApiError::into_problem);
    }
    // Another request may have come first, or this one was recorded and its answer lost.
    if problem.is_some() && core.ledger.read(|state| due_request(state, policy)).is_none() {
        problem = None;
    }
    if let Some(problem) = &mut problem {
        problem.shorten();
    }
    let is_refused = problem.is_some();
    if core.ledger.read(|state| state.cutover_obstacle(policy) != problem.as_ref())
        && let Err(error) = core.record(Entry::CutoverPostponed { policy: policy.clone(), problem }).await
    {
        tracing::warn!(%policy, %error, "the obstacle of a cut-over was not recorded; it is found again");
    }
    is_refused
}

fn due_request(state: &State, policy: &PolicyName) -> Option<(Caller, CutoverRequest)> {
    let record = state.policies().get(policy)?;
    let request = CutoverRequest {
        migrations: due_tables(state, record)?,
        reason: "Skein requested it, because the policy has a slot".to_owned(),
        ..CutoverRequest::default()
    };
    Some((Caller::new(record.submitter(), Rights::of(Role::Operator).within(&record.policy.owner)), request))
}
