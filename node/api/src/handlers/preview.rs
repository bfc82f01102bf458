//! Sample rows before and after the rules: of a policy that is being written, or of a migration's plan.

use std::sync::Arc;

use axum::Json;
use axum::body::Body;
use axum::extract::Path;
use skein_model::ids::Generation;
use skein_model::plan::trial::{Scan, Trial};
use skein_model::plan::{Plan, Planned};
use skein_model::problem::{Code, Problem};
use skein_node_runtime::core::Core;
use skein_node_runtime::planning::drift;
use skein_node_runtime::planning::inputs::Subject;
use skein_node_runtime::published::FollowError;
use skein_policy::Policy;
use skein_protocol::api::{PreviewQuery, RowsPreview};

use super::migrations::{named, none, unplanned};
use super::policies::{document, may_apply, select};
use crate::disclosure::{Disclosure, check_rows};
use crate::error::{ApiError, JsonResult};
use crate::request::auth::Caller;
use crate::request::extract::{Call, Params};

const USUAL_ROWS: u32 = 10;
const MAX_ROWS: u32 = 100;

pub(crate) async fn post(
    Call(api, caller): Call,
    Params(query): Params<PreviewQuery>,
    body: Body,
) -> JsonResult<RowsPreview> {
    of_policy(&api.core, &caller, document(&api.core, body).await?.0, &query).await.map(Json)
}

pub(crate) async fn get(
    Call(api, caller): Call,
    Path(name): Path<String>,
    Params(query): Params<PreviewQuery>,
) -> JsonResult<RowsPreview> {
    of_migration(&api.core, &caller, &name, &query).await.map(Json)
}

/// The preview of one table under a policy that the caller may apply.
///
/// # Errors
/// The first problem of the table's plan, or why its rows cannot be read.
pub async fn of_policy(
    core: &Core,
    caller: &Caller,
    policy: Policy,
    query: &PreviewQuery,
) -> Result<RowsPreview, ApiError> {
    may_apply(core, caller, &policy)?;
    check_rows(core, caller, &policy.metadata.owner)?;
    let (applied, policy) = (select(core, caller, &policy).await?, Arc::new(policy));
    let wanted = query.dataset.as_ref();
    let is_wanted = |found: &Subject| wanted.is_none_or(|one| *one == found.dataset || found.merged.contains(one));
    let Some(subject) = Subject::all_of(&applied).find(is_wanted) else {
        let what = format!("the preview of {}", wanted.map(ToString::to_string).unwrap_or_default());
        return Err(Problem::new(
            Code::NothingSelected,
            what,
            "the policy does not select this table",
            "name one that `skein plan` lists",
        )
        .into());
    };
    of_subject(core, caller, subject, policy, sample(query, None)?).await
}

async fn of_subject(
    core: &Core,
    caller: &Caller,
    subject: Subject,
    policy: Arc<Policy>,
    trial: Trial,
) -> Result<RowsPreview, ApiError> {
    let id = subject.id;
    let draft = policy.clone();
    let inspection = subject.inspect_for_trial(core, &policy, &trial).await.map_err(FollowError::into_problem)?;
    match core
        .compute(move || skein_planner::plan(&policy, id, Generation::default(), &subject.target, &inspection))
        .await?
    {
        Planned::Ready(plan) => rows_of(core, caller, *plan, Some(draft), trial).await,
        Planned::Refused(refusal) => {
            Err(refusal.problems.into_iter().next().map_or_else(|| unplanned(&refusal.dataset.to_string()), Into::into))
        }
    }
}

/// The preview of a migration's plan, for the operators and approvers of its team. If the policy has changed since, its present rules
/// are used: they may mask what the plan does not. A row that has stopped the migration is among the rows.
///
/// # Errors
/// When the caller is neither, the migration has no plan, or its rows cannot be read.
pub async fn of_migration(
    core: &Core,
    caller: &Caller,
    name: &str,
    query: &PreviewQuery,
) -> Result<RowsPreview, ApiError> {
    let (policy, team, hash, newer, failing) = core.ledger.read(|state| {
        let migration = named(state, &caller.rights, name)?;
        let record = state.record_of(migration).ok_or_else(|| none(name))?;
        let policy = record.version_of(migration);
        migration
            .datasets()
            .try_for_each(|dataset| core.check_table(&policy.owner, &policy.source_connection, dataset))?;
        let is_kept = !migration.is_settled() && migration.stands_for == record.generation;
        let generation = if migration.is_proposed { record.generation } else { record.generation_in_force() };
        let mut newer = None;
        let failing = migration.problem.as_deref().and_then(Scan::of_problem);
        // A refused table has no plan, and the file of a stopped round is not in the table's.
        if migration.generation != generation && !is_kept || failing.is_some() {
            let subject = Subject::of(migration);
            let selecting = core.parsed_version(policy).filter(|policy| policy.spec.source.selects(&subject.dataset));
            newer = selecting.map(|policy| (subject, policy));
        }
        Ok::<_, ApiError>((
            migration.policy.clone(),
            policy.owner.clone(),
            migration.table_plan().map(|plan| plan.hash),
            newer,
            failing,
        ))
    })?;
    check_rows(core, caller, &team)?;
    core.require_applied(&policy).await?;
    match newer {
        Some((subject, policy)) => of_subject(core, caller, subject, policy, sample(query, failing)?).await,
        None => {
            let root = drift::plan_in_force(core, hash.ok_or_else(|| unplanned(name))?).await?;
            rows_of(core, caller, core.whole_plan(root).await?, None, sample(query, None)?).await
        }
    }
}

fn sample(query: &PreviewQuery, failing: Option<Scan>) -> Result<Trial, ApiError> {
    let shown = query.rows.unwrap_or(USUAL_ROWS);
    if !(1..=MAX_ROWS).contains(&shown) {
        return Err(ApiError::invalid("rows", format!("it is {shown}"), "ask for 1 to 100 rows"));
    }
    let shown = shown as usize;
    Ok(failing.map_or(Trial::Sample { shown }, |scan| Trial::Scan(Scan { shown, ..scan })))
}

/// The rows that a trial of a plan gives. `draft` is the plan's policy, unless the plan is stored.
pub(crate) async fn rows_of(
    core: &Core,
    caller: &Caller,
    mut plan: Plan,
    draft: Option<Arc<Policy>>,
    trial: Trial,
) -> Result<RowsPreview, ApiError> {
    core.require_connection(&plan.source.connection).await?;
    let disclosure = Disclosure::of_plan(core, &plan, draft).await?;
    disclosure.withheld().hide_in_trial(&mut plan);
    let plan = Arc::new(plan);
    let mut result = core
        .act(|plane| plane.try_plan(plan.clone(), trial, core.config.batch_memory_bytes))
        .await
        .map_err(|failure| failure.problem)?;
    // A failed cast tells the form and length of its value.
    for row in &mut result.rows {
        if let Some(column) = row.failing_column.as_ref().filter(|name| disclosure.withheld().target.contains(*name)) {
            row.reason = Some(format!("column {column} fails; the details would show a masked value"));
        }
    }
    let preview = RowsPreview {
        dataset: plan.source.dataset.clone(),
        target: plan.target.name.clone(),
        source_columns: plan.source.columns.clone(),
        target_columns: plan.target.columns.clone(),
        read: result.read,
        broken: result.broken,
        rows: result.rows,
    };
    Ok(disclosure.serve(core, caller, "a preview", preview).await?)
}
