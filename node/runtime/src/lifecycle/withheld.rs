//! Finds the policies whose masks and drops hold for the source of a plan.

use std::sync::Arc;

use skein_ledger::State;
use skein_model::ids::PolicyName;
use skein_model::plan::Plan;
use skein_model::problem::{Code, Problem};
use skein_planner::withheld::Withheld;
use skein_policy::Policy;

use crate::core::{Core, DocumentError};

/// The columns of `plan` that the approved tables of the same source withhold.
pub async fn by_approved_tables(core: &Core, plan: &Plan) -> Result<Withheld, DocumentError> {
    let mut withheld = Withheld::default();
    for (name, dataset) in core.protectors_of(plan.sources()).await? {
        for version in core.ledger.read(|state| versions(core, state, &name))? {
            withheld.unite(Withheld::by(&version, &dataset, plan));
        }
    }
    Ok(withheld)
}

/// The versions of the policies whose approved tables withhold columns of `plan`'s source.
pub async fn protecting_versions(core: &Core, plan: &Plan) -> Result<Vec<Arc<Policy>>, DocumentError> {
    let mut all = Vec::new();
    for (name, _) in core.protectors_of(plan.sources()).await? {
        all.extend(core.ledger.read(|state| versions(core, state, &name))?);
    }
    Ok(all)
}

/// A policy's version in force, and then its pending one. A policy that was never applied has none.
pub fn versions(core: &Core, state: &State, name: &PolicyName) -> Result<Vec<Arc<Policy>>, DocumentError> {
    let Some(record) = state.policies().get(name) else { return Ok(Vec::new()) };
    let unreadable = || {
        let why = "this node cannot read it, and so does not know its masks";
        DocumentError::Bad(Problem::new(Code::PolicyInvalid, format!("policy {name}"), why, "apply the policy again"))
    };
    let applied = std::iter::once(&record.policy).chain(record.pending().map(|pending| &pending.policy));
    applied.map(|version| core.parsed_version(version).ok_or_else(unreadable)).collect()
}
