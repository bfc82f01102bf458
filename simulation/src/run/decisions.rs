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

/// Approves the waiting plans of some policies.
pub(super) fn approve_plans(state: &State, policies: &[PolicyPlan]) -> Option<Question> {
    let mut items = Vec::new();
    for migration in state.in_phase(Phase::Approval) {
        if policies.iter().any(|policy| policy.name() == migration.policy.0)
            && let Some(plan) = &migration.plan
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

/// Rejects the pending version.
pub(super) fn reject(state: &State, policy: &PolicyPlan) -> Option<Question> {
    Some(decide(with_pending_version(state, policy)?, false))
}

fn decide(record: &PolicyRecord, approve: bool) -> Question {
    let version = json!({ "policy": record.policy.name, "generation": record.generation });
    let body = json!({ "approve": approve, "versions": [version], "reason": "reviewed" });
    Question::Post { path: PATH.to_owned(), body }
}
