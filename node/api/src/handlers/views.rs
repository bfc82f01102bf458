//! Saved views: names for what lists of migrations show.

use axum::Json;
use axum::extract::{Path, Query};
use skein_ledger::Entry;
use skein_ledger::access::Permission;
use skein_ledger::views::{View, ViewId};
use skein_node_runtime::core::recording;
use skein_protocol::api::{Filter, MAX_VIEW_NAME_CHARS, MAX_VIEW_QUERY_CHARS, ViewRequest, ViewRow};

use crate::Api;
use crate::error::{ApiError, JsonResult};
use crate::lists::listing::Wanted;
use crate::request::auth::Caller;
use crate::request::extract::{Call, JsonBody};

pub(crate) async fn list(Call(api, caller): Call) -> Json<Vec<ViewRow>> {
    Json(of(&api, &caller))
}

/// The views that the caller finds beside a list, by name. The ledger keeps a bounded number of them: no pages are needed.
pub fn of(api: &Api, caller: &Caller) -> Vec<ViewRow> {
    let mut rows: Vec<ViewRow> = api.core.ledger.read(|state| {
        let found = state.views().iter().filter(|(_, view)| view.is_for(&caller.name, &caller.rights));
        found.map(|(id, view)| row(*id, view, caller)).collect()
    });
    rows.sort_by(|one, other| (&one.name, one.id).cmp(&(&other.name, other.id)));
    rows
}

fn row(id: ViewId, view: &View, caller: &Caller) -> ViewRow {
    ViewRow {
        id,
        name: view.name.clone(),
        query: view.query.clone(),
        audience: view.audience.clone(),
        saved_by: view.by.clone(),
        saved_at: view.at_millis,
        deletable: view.check_deletion(&caller.name, &caller.rights).is_ok(),
    }
}

pub(crate) async fn save(Call(api, caller): Call, JsonBody(request): JsonBody<ViewRequest>) -> JsonResult<ViewRow> {
    save_as(&api, &caller, request).await.map(Json)
}

/// Saves a view.
pub async fn save_as(api: &Api, caller: &Caller, request: ViewRequest) -> Result<ViewRow, ApiError> {
    let ViewRequest { name, query, audience } = request;
    let name = name.trim().to_owned();
    if name.is_empty() || name.chars().count() > MAX_VIEW_NAME_CHARS || name.chars().any(char::is_control) {
        let why = format!("its name must be one line of 1 to {MAX_VIEW_NAME_CHARS} characters");
        return Err(ApiError::invalid("the view", why, "choose another name"));
    }
    let shares = |permission| audience.check(&caller.rights_for(permission));
    shares(Permission::Decide).or_else(|_| shares(Permission::Operate))?;
    let (_, query) = understood(caller, &query)?;
    if query.len() > MAX_VIEW_QUERY_CHARS {
        let why = format!("its query has {} characters; the limit is {MAX_VIEW_QUERY_CHARS}", query.len());
        return Err(ApiError::invalid("the view", why, "ask for fewer things at once"));
    }
    let entry = Entry::ViewSaved { name: name.clone(), query, audience: audience.clone() };
    recording::record(&api.core, entry, &caller.name).await?;
    let saved = |row: &ViewRow| row.name == name && row.audience == audience && row.saved_by == caller.name;
    let gone = || ApiError::not_found(format!("the view {name:?}"), "somebody deleted it right away: save it again");
    of(api, caller).into_iter().find(saved).ok_or_else(gone)
}

/// What the query of a list means, without its page; and the query that says no more than that.
pub fn understood(caller: &Caller, query: &str) -> Result<(Filter, String), ApiError> {
    let invalid = |why| ApiError::invalid("the list's query", why, "take it from the address of a list");
    let address = format!("/?{query}").parse().map_err(|_| invalid("it is not a query".to_owned()))?;
    let Query(filter) = Query::<Filter>::try_from_uri(&address).map_err(|error| invalid(error.body_text()))?;
    let filter = Filter { cursor: None, limit: None, ..filter };
    Wanted::new(filter.clone(), &caller.rights)?;
    let query = filter.query();
    Ok((filter, query))
}

pub(crate) async fn delete(Call(api, caller): Call, Path(id): Path<String>) -> JsonResult<ViewRow> {
    let number =
        id.parse().map_err(|_| ApiError::invalid(format!("view {id}"), "it is not a number", "list the views"))?;
    delete_one(&api, &caller, number).await.map(Json)
}

/// Deletes a view; what it was.
pub async fn delete_one(api: &Api, caller: &Caller, view: ViewId) -> Result<ViewRow, ApiError> {
    let found = api.core.ledger.read(|state| state.views().get(&view).cloned());
    let found = found.ok_or_else(|| ApiError::not_found(format!("view {view}"), "list the views"))?;
    found.check_deletion(&caller.name, &caller.rights)?;
    recording::record(&api.core, Entry::ViewDeleted { view }, &caller.name).await?;
    Ok(row(view, &found, caller))
}
