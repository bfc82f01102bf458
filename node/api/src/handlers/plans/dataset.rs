//! Plans one dataset without recording the plan.

use std::sync::Arc;

use skein_decisions::cutover::groups::TableFlow;
use skein_decisions::machine::outcome::estimated_seconds;
use skein_model::ids::Generation;
use skein_model::plan::{Planned, Refusal};
use skein_model::problem::{Code, Problem};
use skein_node_runtime::agent::workbench::PolicyTables;
use skein_node_runtime::core::Core;
use skein_node_runtime::planning::first::{self, FirstPlan};
use skein_node_runtime::planning::inputs::Subject;
use skein_node_runtime::published::FollowError;
use skein_policy::Policy;
use skein_protocol::api::{DiffLine, PlanDiff, PlannedDataset};

use crate::error::ApiError;

/// Every failure becomes a refusal of this dataset, so that the others are still planned.
pub(super) async fn plan(
    core: Arc<Core>,
    policy: Arc<Policy>,
    generation: Generation,
    subject: Subject,
    is_sampled: bool,
    has_pages: bool,
) -> PlannedDataset {
    if is_sampled {
        let planned = Box::pin(sampled(&core, policy, generation, &subject)).await;
        return planned.unwrap_or_else(|error| refused(subject, error.into_problem()));
    }
    let show = if has_pages { shown_with_pages } else { shown };
    let problem = match first::plan(&core, policy.clone(), (&subject, generation), None).await {
        Ok(FirstPlan::Made(mut planned, _, adoptable_bytes)) => {
            if let Planned::Refused(refusal) = &mut planned {
                Box::pin(add_cure(&core, policy, &subject, refusal)).await;
            }
            match core.compute(move || show(planned)).await {
                Ok(planned) => return PlannedDataset { adoptable_bytes, ..planned },
                Err(error) => ApiError::from(error).into_problem(),
            }
        }
        Ok(FirstPlan::Wait(_, why)) => {
            Problem::new(Code::SourceChanged, "the plan", why, "plan again; once the policy is applied, Skein waits")
        }
        Err(error) => error.into_problem(),
    };
    refused(subject, problem)
}

/// Adds a warning to the diff for each protecting team whose approval the plan would wait for.
pub(super) async fn add_questions(core: &Core, policy: &Policy, planned: &mut PlannedDataset) {
    let (Planned::Ready(plan), Some(diff)) = (&planned.planned, &mut planned.diff) else { return };
    match Box::pin(core.restricted(policy, plan)).await {
        Ok(restricted) => {
            diff.lines.extend(restricted.questions.into_values().map(|why| DiffLine::warning(DiffLine::PROTECTED, why)))
        }
        Err(error) => {
            let why = Problem::from(error).why;
            diff.lines.push(DiffLine::warning("", format!("it is unknown whether a team protects its source: {why}")));
        }
    }
}

/// Names the tables downstream of a plan that changes them.
pub(super) fn add_downstream(flow: &TableFlow, planned: &mut PlannedDataset) {
    if let (Planned::Ready(plan), Some(diff)) = (&planned.planned, &planned.diff)
        && diff.affects_downstream()
    {
        planned.downstream = flow.downstream(plan.sources().iter().map(|source| &source.dataset));
    }
}

/// Replaces the general advice for a failing cast by the option that fits the sampled values.
async fn add_cure(core: &Arc<Core>, policy: Arc<Policy>, subject: &Subject, refusal: &mut Refusal) {
    let Some(problem) = refusal.problems.iter_mut().find(|problem| problem.code == Code::CastFailed) else { return };
    let bench = PolicyTables { core: core.clone(), subjects: [(subject.dataset.clone(), subject.clone())].into() };
    match skein_agent::cure_of_cast(&bench, policy, &subject.dataset).await {
        Ok(Some(cure)) => problem.next = cure,
        Ok(None) => {}
        Err(failure) => tracing::info!(why = %failure.problem.why, "a failing cast keeps its general advice"),
    }
}

/// A plan of a few files. It has no hash, because nobody can approve it.
async fn sampled(
    core: &Core,
    policy: Arc<Policy>,
    generation: Generation,
    subject: &Subject,
) -> Result<PlannedDataset, FollowError> {
    let inspection = subject.inspect_few_files(core, &policy).await?;
    let Subject { id, target, .. } = subject.clone();
    let plan = move || shown(skein_planner::plan(&policy, id, generation, &target, &inspection));
    Ok(PlannedDataset { hash: None, ..core.compute(plan).await? })
}

fn refused(subject: Subject, problem: Problem) -> PlannedDataset {
    let Subject { dataset, target, .. } = subject;
    let problems = vec![problem.of(&dataset)];
    let refusal = Refusal { dataset, target: Some(target), problems, notes: Default::default() };
    shown(Planned::Refused(refusal))
}

/// Only the sources get their pages: those of a compared table may have values without their masks.
fn shown_with_pages(planned: Planned) -> PlannedDataset {
    let Planned::Ready(whole) = &planned else { return shown(planned) };
    let source = whole.source.clone();
    let merged = whole.merged.clone();
    let mut answer = shown(planned);
    if let Planned::Ready(root) = &mut answer.planned {
        root.source = source;
        root.merged = merged;
    }
    answer
}

/// A plan's root with its hash, estimate and diff.
pub(crate) fn shown(planned: Planned) -> PlannedDataset {
    let Planned::Ready(mut plan) = planned else {
        return PlannedDataset {
            planned,
            hash: None,
            estimated_seconds: 0,
            adoptable_bytes: 0,
            diff: None,
            downstream: Vec::new(),
        };
    };
    *plan = plan.into_root();
    // An approval names the hash of the stored plan, so it is computed before anything is hidden.
    let hash = plan.hash();
    let estimated_seconds = estimated_seconds(&plan);
    plan.hide_compared_partitions();
    let diff = Some(PlanDiff::of(&plan));
    PlannedDataset {
        planned: Planned::Ready(plan),
        hash: Some(hash),
        estimated_seconds,
        adoptable_bytes: 0,
        diff,
        downstream: Vec::new(),
    }
}
