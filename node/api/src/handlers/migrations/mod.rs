//! Migrations: list, show, plan, script, report.

pub mod actions;
pub mod anomalies;
pub mod approvals;
pub mod bulk;
pub mod consumers;
pub mod cutovers;
pub mod lineage;
pub(crate) mod logs;
pub mod programme;
pub mod quarantine;
pub mod repositories;
pub mod reverts;
pub mod rounds;
pub mod tasks;
pub mod usage;
pub mod versions;

use axum::Json;
use axum::extract::Path;
use axum::http::header;
use axum::response::{IntoResponse, Response};
use skein_decisions::cutover::groups;
use skein_ledger::access::Rights;
use skein_ledger::{Migration, Phase, State as LedgerState};
use skein_model::hash::Hash256;
use skein_model::ids::{MigrationId, TableName};
use skein_model::plan::{Plan, Planned, Refusal};
use skein_node_runtime::planning::drift;
use skein_protocol::api::{
    Facets, Filter, MigrationDetail, MigrationRow, Page, PlanDiff, PlanFiles, PlanFilesQuery, PlannedDataset, Report,
    StoryItem,
};
use skein_protocol::judgement::Judge;
use skein_protocol::redaction::Redact;

use super::plans::shown;
use crate::Api;
use crate::disclosure::Disclosure;
use crate::error::{ApiError, JsonResult};
use crate::lists::listing::Wanted;
use crate::report::report;
use crate::request::auth::Caller;
use crate::request::extract::{Call, Params};
use crate::request::visibility::{awaits, reviews, sees};
use crate::rows::{migration_detail, migration_row};

pub(crate) async fn list(Call(api, caller): Call, Params(filter): Params<Filter>) -> JsonResult<Page<MigrationRow>> {
    let mut page =
        Wanted::new(filter, &caller.rights)?.page(&api, |judged| api.core.poll_times.refresh(migration_row(judged)))?;
    for row in &mut page.items {
        drift::annotate(&api.core, row).await;
    }
    Ok(Json(page))
}

/// How many there are of each kind.
pub(crate) async fn facets(Call(api, caller): Call, Params(filter): Params<Filter>) -> JsonResult<Facets> {
    Ok(Json(Wanted::new(filter, &caller.rights)?.facets(&api)))
}

pub async fn show(Call(api, caller): Call, Path(name): Path<String>) -> JsonResult<MigrationDetail> {
    Ok(Json(detail(&api, &caller.rights, &name).await?))
}

/// One migration, if it is seen.
pub async fn detail(api: &Api, rights: &Rights, name: &str) -> Result<MigrationDetail, ApiError> {
    let now = api.core.now();
    let mut detail = api.core.ledger.read(|state| {
        let migration = named(state, rights, name)?;
        let detail = migration_detail(state, &api.core.config, migration, now);
        let next = Judge::new(state, now).table(migration).next_step();
        let story = StoryItem::all(&detail.history);
        Ok::<_, ApiError>(MigrationDetail { row: api.core.poll_times.refresh(detail.row), story, next, ..detail })
    })?;
    drift::annotate(&api.core, &mut detail.row).await;
    Ok(detail)
}

pub async fn plan(Call(api, caller): Call, Path(name): Path<String>) -> JsonResult<PlannedDataset> {
    let planned = planned(&api, &caller.rights, &name).await?.ok_or_else(|| unplanned(&name))?;
    let mut planned = shown(planned);
    // These fields are not part of the API.
    if let Planned::Ready(plan) = &mut planned.planned {
        plan.readings.clear();
        plan.facts.clear();
        planned.downstream = downstream(&api, &caller, &name, plan)?;
    }
    serve_plan(&api, &caller, &name, planned).await.map(Json)
}

/// The tables downstream of the migration `name`, if its `plan` masks, filters or deduplicates.
pub fn downstream(api: &Api, caller: &Caller, name: &str, plan: &Plan) -> Result<Vec<TableName>, ApiError> {
    if !PlanDiff::of(plan).affects_downstream() {
        return Ok(Vec::new());
    }
    api.core.ledger.read(|state| Ok(groups::downstream(state, named(state, &caller.rights, name)?)))
}

pub(crate) async fn files(
    Call(api, caller): Call,
    Path(name): Path<String>,
    Params(query): Params<PlanFilesQuery>,
) -> JsonResult<PlanFiles> {
    const FILES_PER_ANSWER: usize = 10_000;
    let (plan, _) = documents(&api, &caller.rights, &name)?;
    let plan = plan.ok_or_else(|| unplanned(&name))?;
    let all = api.core.document::<Plan>("the plan", plan).await?.source.files;
    let first = query.offset as usize;
    let files = api.core.planned_files(&all, first..all.len().min(first + FILES_PER_ANSWER)).await?;
    Ok(Json(serve_plan(&api, &caller, &name, PlanFiles { plan, total: all.len() as u64, files }).await?))
}

pub(crate) async fn script(Call(api, caller): Call, Path(name): Path<String>) -> Result<Response, ApiError> {
    let (plan, _) = documents(&api, &caller.rights, &name)?;
    let plan = drift::plan_in_force(&api.core, plan.ok_or_else(|| unplanned(&name))?).await?;
    let plan = serve_plan(&api, &caller, &name, plan).await?;
    Ok(([(header::CONTENT_TYPE, "text/plain; charset=utf-8")], plan.script).into_response())
}

pub async fn show_report(Call(api, caller): Call, Path(name): Path<String>) -> JsonResult<Report> {
    let migration = seen(&api, &caller, &name)?;
    Ok(Json(report(&api.core, &caller, &migration).await?))
}

/// Serves a form of the plan of the migration `name`.
pub async fn serve_plan<T: Redact + Send + 'static>(
    api: &Api,
    caller: &Caller,
    name: &str,
    plan: T,
) -> Result<T, ApiError> {
    let disclosure = Disclosure::of_migration(&api.core, &seen(api, caller, name)?).await?;
    Ok(disclosure.serve(&api.core, caller, "the plan", plan).await?)
}

/// The migration that is called `name`, if the caller sees it.
fn seen(api: &Api, caller: &Caller, name: &str) -> Result<Migration, ApiError> {
    api.core.ledger.read(|state| named(state, &caller.rights, name).cloned())
}

/// A migration's plan in force, or its refusal. `None` before it has either. It must pass through [`serve_plan`].
pub async fn planned(api: &Api, rights: &Rights, name: &str) -> Result<Option<Planned>, ApiError> {
    Ok(match documents(api, rights, name)? {
        (Some(hash), _) => Some(Planned::Ready(Box::new(drift::plan_in_force(&api.core, hash).await?))),
        (None, Some(hash)) => Some(Planned::Refused(api.core.document::<Refusal>("the refusal", hash).await?)),
        (None, None) => None,
    })
}

/// The blobs of a migration's plan and refusal.
fn documents(api: &Api, rights: &Rights, name: &str) -> Result<(Option<Hash256>, Option<Hash256>), ApiError> {
    api.core.ledger.read(|state| {
        let migration = named(state, rights, name)?.as_published();
        Ok((migration.table_plan().map(|plan| plan.hash), migration.refusal))
    })
}

/// The id of the migration that [`named`] finds.
pub(crate) fn id_of(api: &Api, rights: &Rights, name: &str) -> Result<MigrationId, ApiError> {
    api.core.ledger.read(|state| Ok(named(state, rights, name)?.id))
}

/// The migration that is called `name`: by its id, or by its dataset or target, if that is one alone.
pub fn named<'a>(state: &'a LedgerState, rights: &Rights, name: &str) -> Result<&'a Migration, ApiError> {
    find_among(state, rights, name, |migration| !state.is_superseded(migration))
}

/// Like [`named`], among some migrations; an id names any.
pub(crate) fn find_among<'a>(
    state: &'a LedgerState,
    rights: &Rights,
    name: &str,
    is_among: impl Fn(&Migration) -> bool,
) -> Result<&'a Migration, ApiError> {
    if let Ok(id) = name.parse::<MigrationId>() {
        let found =
            state.migration(id).filter(|migration| sees(state, rights, migration) || reviews(rights, migration));
        return found.ok_or_else(|| none(name));
    }
    let Ok(table) = name.parse::<TableName>() else {
        let why = "it is neither an id nor database.table";
        return Err(ApiError::invalid(format!("migration {name}"), why, "list the migrations"));
    };
    let candidates = || state.named(&table).filter(|migration| is_among(migration));
    let mut named: Vec<&Migration> = candidates().filter(|migration| sees(state, rights, migration)).collect();
    if named.is_empty() {
        named.extend(candidates().filter(|migration| awaits(rights, migration)));
    }
    // One that was refused before it had a plan, or that ended, is not what people mean while another stands.
    let standing = |migration: &&&Migration| {
        let refused = migration.phase == Phase::Quarantined && migration.plan.is_none() && !migration.is_published();
        !refused && !migration.phase.is_abandoned()
    };
    let is_migrated = named.iter().filter(standing).any(|one| !one.compares);
    // Nor is one that was given up for its lost documents, once another has taken its table over.
    let is_given_up = |one: &Migration| one.left_out().is_some() && state.documents_problem(one).is_some();
    let has_successor = named.iter().filter(standing).any(|one| !one.compares && !is_given_up(one));
    let mut meant = named
        .iter()
        .filter(standing)
        .filter(|one| !(is_migrated && one.compares))
        .filter(|one| !(has_successor && is_given_up(one)));
    match (named.as_slice(), meant.next(), meant.next()) {
        ([], ..) => Err(none(name)),
        ([one], ..) | (_, Some(one), None) => Ok(*one),
        _ => {
            let line = |one: &&Migration| format!("{} (policy {}, {})", one.id, one.policy, one.phase);
            let listed: Vec<String> = named.iter().map(line).collect();
            let why = format!("several migrations are about it: {}", listed.join(", "));
            Err(ApiError::invalid(format!("migration {name}"), why, "name one by its id"))
        }
    }
}

pub fn none(name: &str) -> ApiError {
    ApiError::not_found(format!("migration {name}"), "list the migrations")
}

pub(crate) fn unplanned(name: &str) -> ApiError {
    ApiError::not_found(format!("the plan of migration {name}"), "wait until it is planned")
}
