//! Consumers: what a policy changes for them, what scans found, and the model's rewrites.

use std::collections::BTreeMap;

use axum::Json;
use axum::extract::Path;
use futures::stream::{self, StreamExt, TryStreamExt};
use skein_ledger::access::Permission;
use skein_ledger::consumers::{ConsumersReport, ScannedRepository};
use skein_ledger::{Answer, Entry, Migration, State};
use skein_model::ids::{PolicyName, TableName};
use skein_model::problem::Problem;
use skein_model::round::SourceViews;
use skein_model::source::ViewDefinition;
use skein_node_runtime::core::Core;
use skein_node_runtime::cutover::readiness::{self, Freshness};
use skein_node_runtime::planning::drift;
use skein_node_runtime::planning::matching::matching;
use skein_node_runtime::round::discovery::selection;
use skein_policy::Policy;
use skein_protocol::consumers::{Mapping, RewriteQuestion, RewriteReply, TableMapping, ViewMapping};

use crate::Api;
use crate::error::{ApiError, JsonResult};
use crate::handlers::policies;
use crate::request::auth::Caller;
use crate::request::extract::{Call, JsonBody};

const READ_AT_ONCE: usize = 8;
/// Most bytes of a question to the model.
const MAX_QUESTION_BYTES: usize = 64 << 10;

/// The name of a policy that the caller sees, and may operate if `operation` says what for.
fn policy(api: &Api, caller: &Caller, name: String, operation: Option<&str>) -> Result<PolicyName, ApiError> {
    let name = PolicyName(name);
    let team = policies::detail(&api.core, &caller.rights, &name)?.row.owner;
    operation.map(|what| caller.rights_in(&team, Permission::Operate, what)).transpose()?;
    Ok(name)
}

pub(crate) async fn mapping(Call(api, caller): Call, Path(name): Path<String>) -> JsonResult<Mapping> {
    let (core, name) = (&api.core, policy(&api, &caller, name, None)?);
    let found = core.ledger.read(|state| {
        let record = state.policies().get(&name)?;
        // A table's newest migration counts.
        let all = state.all_migrations_of(record);
        let newest: BTreeMap<&TableName, &Migration> = all.map(|one| (&one.dataset, one)).collect();
        let mergeable = newest.values().filter(|one| are_writers_moving(state, one)).flat_map(|one| one.datasets());
        let known = Mapping {
            differences: state.differences(&name),
            mergeable: mergeable.cloned().collect(),
            ..Mapping::default()
        };
        Some((core.parsed_policy(record)?, newest.into_values().cloned().collect::<Vec<_>>(), known))
    });
    let unreadable = || Problem::bug("the mapping", "its policy does not read back");
    let (policy, migrations, known) = found.ok_or_else(unreadable)?;
    core.require_policy(&policy).await?;
    let spec = &policy.spec;
    let mut mapping = Mapping {
        policy: name,
        catalog: spec.target.connection.0.clone(),
        keeps_names: spec.renames(),
        has_model: core.model.is_some(),
        records_views: true,
        ..known
    };
    let connection = &spec.source.connection;
    let warn = |why: &str| tracing::warn!(%connection, why, "its views cannot be read");
    let all = readiness::views(core, connection, Freshness::Now).await.inspect_err(|why| warn(why)).ok();
    let views = match &all {
        Some(all) => selection::views_among(core, &policy, all),
        // The policy's own databases may be readable although another one is not.
        None => selection::views(core, &policy).await.inspect_err(|problem| warn(&problem.why)).unwrap_or_default(),
    };
    // Before 0.7, a view got a migration.
    let tables = migrations.into_iter().filter(|one| one.is_published() || !views.contains_key(&one.dataset));
    let each = stream::iter(tables).map(|migration| mapped(core, migration));
    mapping.tables = each.buffered(READ_AT_ONCE).try_concat().await?;
    // Without `other_views`, a scan warns and records no views. The cut-over reads them itself.
    match matching(core, &policy, views.keys().cloned().collect()).await {
        Ok(names) => {
            mapping.views = names.iter().map(|name| view_mapping(&policy, name, &views[name])).collect();
            mapping.other_views = all.map(|all| other_views(core, &policy, &mapping, &all));
        }
        Err(problem) => warn(&problem.why),
    }
    Ok(Json(mapping))
}

/// Whether the table is cut over, or its writers are stopped for that.
fn are_writers_moving(state: &State, table: &Migration) -> bool {
    table.is_handed_over() || state.cutover_of(table).is_some_and(|cutover| cutover.step.holds_writers())
}

/// The views on the mapping's tables that the policy does not select, and that its team may see.
fn other_views(core: &Core, policy: &Policy, mapping: &Mapping, all: &SourceViews) -> Vec<ViewMapping> {
    let connection = &policy.spec.source.connection;
    let others = all.iter().filter(|(name, view)| {
        core.config.rules_of(connection).allow(&policy.metadata.owner, name)
            && mapping.views.iter().all(|selected| selected.old != **name)
            && (view.is_unreadable || mapping.tables.iter().any(|table| view.may_read(&table.old)))
    });
    others.map(|(name, view)| view_mapping(policy, name, view)).collect()
}

fn view_mapping(policy: &Policy, name: &TableName, view: &ViewDefinition) -> ViewMapping {
    ViewMapping { old: name.clone(), new: policy.spec.target.name.render(name), definition: view.clone() }
}

async fn mapped(core: &Core, migration: Migration) -> Result<Vec<TableMapping>, ApiError> {
    if let Some(summary) = migration.table_plan().or(migration.first_publication().map(|first| &first.plan)) {
        return Ok(TableMapping::of(&drift::plan_in_force(core, summary.hash).await?));
    }
    let why = format!("{} has no plan, so its new columns are not known; `skein show` says why", migration.dataset);
    let unplanned = |old: &TableName| TableMapping::of_names(old.clone(), migration.target.clone(), Some(why.clone()));
    Ok(migration.datasets().map(unplanned).collect())
}

pub(crate) async fn of_policy(Call(api, caller): Call, Path(name): Path<String>) -> JsonResult<Vec<ScannedRepository>> {
    let name = policy(&api, &caller, name, None)?;
    Ok(Json(api.core.ledger.read(|state| state.repositories(&name).cloned().collect())))
}

pub(crate) async fn report(
    Call(api, caller): Call,
    Path(name): Path<String>,
    body: Result<JsonBody<ConsumersReport>, ApiError>,
) -> JsonResult<Option<ScannedRepository>> {
    let policy = policy(&api, &caller, name, Some("reporting consumers"))?;
    let JsonBody(report) = body?;
    let repository = report.repository.clone();
    let entry = Entry::ConsumersReported { policy: policy.clone(), report };
    match api.core.ledger.propose(entry, &caller.name).await?.1 {
        Answer::Refused(problem) => Err(problem.into()),
        Answer::Unchanged => Err(ApiError::not_found(format!("repository {repository}"), "list the consumers")),
        _ => Ok(Json(
            api.core.ledger.read(|state| state.repositories(&policy).find(|one| one.repository == repository).cloned()),
        )),
    }
}

pub(crate) async fn show(Call(api, caller): Call, Path(name): Path<String>) -> JsonResult<Vec<ScannedRepository>> {
    of_table(&api, &caller, &name).map(Json)
}

/// The repositories that use a table.
///
/// # Errors
/// When the caller sees no such table.
pub fn of_table(api: &Api, caller: &Caller, name: &str) -> Result<Vec<ScannedRepository>, ApiError> {
    let migration = super::seen(api, caller, name)?;
    Ok(api.core.ledger.read(|state| state.consumers_of(&migration)))
}

pub(crate) async fn rewrite(
    Call(api, caller): Call,
    Path(name): Path<String>,
    body: Result<JsonBody<RewriteQuestion>, ApiError>,
) -> JsonResult<RewriteReply> {
    policy(&api, &caller, name, Some("asking the model"))?;
    let question = serde_json::json!(body?.0).to_string();
    let declined = |cannot: String| RewriteReply { cannot, ..RewriteReply::default() };
    Ok(Json(match &api.core.model {
        None => declined("the node has no model".to_owned()),
        Some(_) if question.len() > MAX_QUESTION_BYTES => {
            declined(format!("the statement and its tables exceed {MAX_QUESTION_BYTES} bytes"))
        }
        Some(model) => model.rewrite(&*api.core, question).await.unwrap_or_else(declined),
    }))
}
