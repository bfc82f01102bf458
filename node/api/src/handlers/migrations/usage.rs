//! Usage: imports of query histories, and the readers that they show for a table.

use axum::Json;
use axum::body::Body;
use axum::extract::Path;
use skein_ledger::access::forbidden;
use skein_ledger::usage::UsageReport;
use skein_ledger::{Answer, Entry};
use skein_model::ids::ConnectionName;
use skein_node_runtime::cutover::readiness::{self, Freshness};
use skein_protocol::usage::{
    KnownTables, MAX_FILE_BYTES, TableUsage, UsageEvidence, UsageForgetQuery, UsageImportQuery, UsageImportRow,
    read_import,
};

use crate::Api;
use crate::error::{ApiError, JsonResult};
use crate::handlers::connections;
use crate::request::auth::Caller;
use crate::request::extract::{self, Call, Params};

/// An import is evidence for every team, so one team must not replace or remove it.
fn check_change(caller: &Caller) -> Result<(), ApiError> {
    let what = "changing the imported usage";
    if caller.rights.teams.is_some() {
        let why = "a query history covers the tables of all teams, and the caller operates only some teams";
        return Err(forbidden(what, why, "ask an administrator, or an operator of all teams").into());
    }
    Ok(())
}

async fn record(api: &Api, caller: &Caller, report: UsageReport) -> Result<(), ApiError> {
    let what = format!("import {} of {}", report.name, report.connection);
    match api.core.ledger.propose(Entry::UsageReported(Box::new(report)), &caller.name).await?.1 {
        Answer::Refused(problem) => Err(problem.into()),
        Answer::Unchanged => Err(ApiError::not_found(what, "`skein usage list` shows the imports")),
        _ => Ok(()),
    }
}

/// Imports a file in the place of the last one with its name.
///
/// # Errors
/// When the caller operates only some teams, the connection cannot be listed, or the file is refused.
pub async fn import(
    api: &Api,
    caller: &Caller,
    connection: ConnectionName,
    query: UsageImportQuery,
    file: Vec<u8>,
) -> Result<UsageImportRow, ApiError> {
    check_change(caller)?;
    let core = &api.core;
    let listing = connections::listing(api, caller, &connection).await?;
    let views = readiness::views(core, &connection, Freshness::Now).await;
    let views = views.inspect_err(|why| tracing::warn!(%connection, why, "its views cannot be read")).ok();
    let known = core.ledger.read(|state| KnownTables::of(state, &connection, &listing));
    let name = query.import.trim().to_lowercase();
    let now = core.now();
    let import = core.compute(move || read_import(&file, &query, &known, views.as_deref(), now)).await??;
    let row = UsageImportRow::of(&connection, &name, &import, now, true);
    record(api, caller, UsageReport { connection, name, import: Some(import) }).await?;
    Ok(row)
}

/// Forgets an import, also one of a connection that is no longer configured.
///
/// # Errors
/// When the caller operates only some teams, or there is no such import.
pub async fn forget(api: &Api, caller: &Caller, connection: ConnectionName, name: &str) -> Result<(), ApiError> {
    check_change(caller)?;
    record(api, caller, UsageReport { connection, name: name.trim().to_lowercase(), import: None }).await
}

/// The imports of all connections.
#[must_use]
pub fn rows(api: &Api, caller: &Caller) -> Vec<UsageImportRow> {
    let now = api.core.now();
    let shows_names = caller.rights.teams.is_none();
    api.core.ledger.read(|state| {
        let all = state.usage().iter();
        all.map(|((connection, name), import)| UsageImportRow::of(connection, name, import, now, shows_names)).collect()
    })
}

/// The readers of a migration's old table.
///
/// # Errors
/// When the caller sees no such table.
pub fn of_table(api: &Api, caller: &Caller, name: &str) -> Result<TableUsage, ApiError> {
    let migration = super::seen(api, caller, name)?;
    let now = api.core.now();
    Ok(api.core.ledger.read(|state| UsageEvidence::of_migration(state, &migration).view(now)))
}

pub(crate) async fn post(
    Call(api, caller): Call,
    Path(name): Path<String>,
    Params(query): Params<UsageImportQuery>,
    body: Body,
) -> JsonResult<UsageImportRow> {
    let file = extract::bytes(body, MAX_FILE_BYTES).await?;
    import(&api, &caller, ConnectionName(name), query, file).await.map(Json)
}

pub(crate) async fn delete(
    Call(api, caller): Call,
    Path(name): Path<String>,
    Params(query): Params<UsageForgetQuery>,
) -> JsonResult<Vec<UsageImportRow>> {
    forget(&api, &caller, ConnectionName(name), &query.import).await?;
    Ok(Json(rows(&api, &caller)))
}

pub(crate) async fn list(Call(api, caller): Call) -> Json<Vec<UsageImportRow>> {
    Json(rows(&api, &caller))
}

pub(crate) async fn show(Call(api, caller): Call, Path(name): Path<String>) -> JsonResult<TableUsage> {
    of_table(&api, &caller, &name).map(Json)
}
