//! How simulated people decide on plans and on versions. They read one node's state, which may be outdated when they ask.

use serde_json::json;
use skein_ledger::policies::PolicyRecord;
use skein_ledger::{Phase, State};
use skein_model::ids::PolicyName;

use super::outside::Question;
use crate::plan::PolicyPlan;

const PATH: &str = "/v1/decisions";

impl Question {
    /// Whether it decides on plans, versions or a cut-over.
    pub(super) fn is_decision(&self) -> bool {
        match self {
            Self::Approve { .. } => true,
            Self::Post { path, .. } => path == PATH || path.ends_with("/decision"),
            _ => false,
        }
    }
}

fn with_pending_version<'a>(state: &'a State, policy: &PolicyPlan) -> Option<&'a PolicyRecord> {
    state.policies().get(&PolicyName(policy.name())).filter(|record| record.pending().is_some())
}

/// Whether the pending version removes a guarded filter.
fn is_unacceptable(state: &State, policy: &PolicyPlan) -> bool {
    policy.guards_filter()
        && with_pending_version(state, policy).is_some_and(|record| !record.newest().approval_required)
}

/// Approves the waiting plans of some policies, except those of an unacceptable version.
pub(super) fn approve_plans(state: &State, policies: &[PolicyPlan]) -> Option<Question> {
    let mut items = Vec::new();
    for migration in state.in_phase(Phase::Approval) {
        if let Some(policy) = policies.iter().find(|policy| policy.name() == migration.policy.0)
            && let Some(plan) = &migration.plan
            && !(migration.is_proposed && is_unacceptable(state, policy))
        {
            items.push((migration.id, plan.hash, migration.target.clone()));
        }
    }
    (!items.is_empty()).then_some(Question::Approve { items })
}

/// Approves the pending version, or rejects it if it is unacceptable.
pub(super) fn review(state: &State, policy: &PolicyPlan) -> Option<Question> {
    Some(decide(with_pending_version(state, policy)?, !is_unacceptable(state, policy)))
}

/// Rejects a waiting plan of the pending version, or else the version itself.
pub(super) fn reject(state: &State, policy: &PolicyPlan) -> Option<Question> {
    let record = with_pending_version(state, policy)?;
    let waiting = state.in_phase(Phase::Approval).find(|one| one.is_proposed && one.policy == record.policy.name);
    let Some(migration) = waiting else { return Some(decide(record, false)) };
    let item = json!({ "migration": migration.id, "plan": migration.plan.as_ref()?.hash });
    let body = json!({ "approve": false, "items": [item], "reason": "not this plan" });
    Some(Question::Post { path: PATH.to_owned(), body })
}

fn decide(record: &PolicyRecord, approve: bool) -> Question {
    let version = json!({ "policy": record.policy.name, "generation": record.generation });
    let body = json!({ "approve": approve, "versions": [version], "reason": "reviewed" });
    Question::Post { path: PATH.to_owned(), body }
}
