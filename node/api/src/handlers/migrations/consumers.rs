//! Consumers: what a policy changes for them, what scans found, and the model's rewrites.

use axum::Json;
use axum::extract::Path;
use skein_ledger::access::Permission;
use skein_ledger::consumers::{ConsumersReport, ScannedRepository};
use skein_ledger::{Answer, Entry};
use skein_model::ids::PolicyName;
use skein_node_runtime::repositories;
use skein_protocol::consumers::{Mapping, RewriteQuestion, RewriteReply};

use crate::Api;
use crate::error::{ApiError, JsonResult};
use crate::handlers::policies;
use crate::request::auth::Caller;
use crate::request::extract::{Call, JsonBody};

/// The name of a policy that the caller sees, and may operate if `operation` says what for.
pub(super) fn policy(
    api: &Api,
    caller: &Caller,
    name: String,
    operation: Option<&str>,
) -> Result<PolicyName, ApiError> {
    let name = PolicyName(name);
    let team = policies::detail(&api.core, &caller.rights, &name)?.row.owner;
    operation.map(|what| caller.rights_in(&team, Permission::Operate, what)).transpose()?;
    Ok(name)
}

pub(crate) async fn mapping(Call(api, caller): Call, Path(name): Path<String>) -> JsonResult<Mapping> {
    let name = policy(&api, &caller, name, None)?;
    Ok(Json(repositories::mapping(&api.core, &name).await?))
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
    let JsonBody(question) = body?;
    Ok(Json(api.core.rewrite(&question).await))
}
