//! Plans one dataset without recording the plan.

use std::sync::Arc;

use skein_decisions::machine::outcome::estimated_seconds;
use skein_model::hash::{Hash256, canonical_json};
use skein_model::ids::Generation;
use skein_model::plan::{Planned, Refusal};
use skein_model::problem::{Code, Problem};
use skein_node_runtime::core::Core;
use skein_node_runtime::lifecycle::first::{self, FirstPlan};
use skein_node_runtime::lifecycle::inputs::Subject;
use skein_policy::Policy;
use skein_protocol::api::{PlanDiff, PlannedDataset};

use crate::error::ApiError;

/// Every failure becomes a refusal of this dataset, so that the others are still planned.
pub(super) async fn plan(
    core: Arc<Core>,
    policy: Arc<Policy>,
    generation: Generation,
    subject: Subject,
) -> PlannedDataset {
    let problem = match first::plan(&core, policy, (&subject, generation), None).await {
        Ok(FirstPlan::Made(planned, _, adoptable_bytes)) => match core.compute(move || shown(planned)).await {
            Ok(planned) => return PlannedDataset { adoptable_bytes, ..planned },
            Err(error) => ApiError::from(error).into_problem(),
        },
        Ok(FirstPlan::Wait(_, why)) => {
            Problem::new(Code::SourceChanged, "the plan", why, "plan again; once the policy is applied, Skein waits")
        }
        Err(error) => error.into_problem(),
    };
    refused(subject, problem)
}

fn refused(subject: Subject, problem: Problem) -> PlannedDataset {
    let Subject { dataset, target, .. } = subject;
    let problems = vec![problem.of(&dataset)];
    let refusal = Refusal { dataset, target: Some(target), problems, notes: Default::default() };
    shown(Planned::Refused(refusal))
}

/// A plan with its hash, estimate and diff.
pub(crate) fn shown(planned: Planned) -> PlannedDataset {
    let Planned::Ready(mut plan) = planned else {
        return PlannedDataset { planned, hash: None, estimated_seconds: 0, adoptable_bytes: 0, diff: None };
    };
    // An approval names the hash of the whole plan, so it is computed before anything is hidden.
    let json = canonical_json(&plan).expect("a plan has text keys only, so it always has a JSON form");
    let hash = Some(Hash256::of(json.as_bytes()));
    let estimated_seconds = estimated_seconds(&plan);
    plan.hide_compared_partitions();
    let diff = Some(PlanDiff::of(&plan));
    PlannedDataset { planned: Planned::Ready(plan), hash, estimated_seconds, adoptable_bytes: 0, diff }
}
