//! Checks every table of a revert, and then begins all of them with one entry.

use std::collections::BTreeSet;

use axum::Json;
use futures::stream::{self, StreamExt};
use skein_decisions::cutover::revert::RevertLoss;
use skein_ledger::access::Permission;
use skein_ledger::{Entry, Migration, State};
use skein_model::problem::Problem;
use skein_node_runtime::core::recording;
use skein_node_runtime::cutover::revert;
use skein_node_runtime::fleet::view::source;
use skein_node_runtime::published::{FollowError, Published};
use skein_protocol::api::{OtherTables, RefusedAction, RevertRequest, RevertTable, RevertView};

use super::actions::MAX_ITEMS;
use super::{Api, ApiError, Caller, named, none};
use crate::error::JsonResult;
use crate::request::extract::{Call, JsonBody, reason};

pub(crate) async fn create(
    Call(api, caller): Call,
    JsonBody(asked): JsonBody<RevertRequest>,
) -> JsonResult<RevertView> {
    request(&api, &caller, asked).await.map(Json)
}

/// Begins a revert. A dry run only tells what it would give up, and what is in its way.
///
/// # Errors
/// When the caller may not, a table cannot be reverted, or writes would be lost that the request does not give up.
pub async fn request(api: &Api, caller: &Caller, asked: RevertRequest) -> Result<RevertView, ApiError> {
    let mut reason = reason(&asked.reason)?;
    let mut view = preview(api, caller, &asked).await?;
    if asked.dry_run {
        return Ok(view);
    }
    view.refusal(asked.give_up.as_deref()).map_or(Ok(()), Err)?;
    for remark in view.total_loss().map(|loss| format!("it gives up {loss}")).into_iter().chain(view.split()) {
        reason = format!("{reason} ({remark})").trim_start().to_owned();
    }
    let migrations = view.tables.iter().map(|table| table.migration).collect();
    let given_up = view.losses().map(|(table, loss)| (table.migration, loss.consent())).collect();
    recording::record(&api.core, Entry::RevertRequested { migrations, given_up, reason }, &caller.name).await?;
    view.answer.done = u32::try_from(view.tables.len()).unwrap_or(u32::MAX);
    Ok(view)
}

async fn preview(api: &Api, caller: &Caller, asked: &RevertRequest) -> Result<RevertView, ApiError> {
    if !(1..=MAX_ITEMS).contains(&asked.migrations.len()) {
        return Err(ApiError::invalid(
            "the revert",
            "it names no table, or too many",
            format!("name 1 to {MAX_ITEMS} tables"),
        ));
    }
    source::read_current(&api.core).await?;
    let (tables, staying, cutovers, split) = api.core.ledger.read(|state| {
        let mut ids = BTreeSet::from_iter(asked.migrations.iter().copied());
        // An unfinished revert may wait for tables of other policies, and this request decides about those too.
        for id in ids.iter().chain(state.left_by_revert(&ids).iter().map(|table| &table.id)) {
            let name = id.to_string();
            let record = state.record_of(named(state, &caller.rights, &name)?).ok_or_else(|| none(&name))?;
            caller.rights_in(&record.policy.owner, Permission::Operate, "the revert")?;
        }
        if asked.others == OtherTables::Revert {
            let is_retired = |table: &Migration| table.handover().is_some_and(|handover| handover.retired.is_some());
            let others = state.left_by_revert(&ids);
            ids.extend(others.into_iter().filter(|table| !is_retired(table)).map(|table| table.id));
        }
        let tables: Vec<Migration> = ids.iter().filter_map(|id| state.migration(*id)).cloned().collect();
        let staying = state.left_by_revert(&ids).iter().map(|table| table.dataset.clone()).collect();
        let cutovers = state.cutovers_of(&ids).iter().map(|cutover| cutover.number).collect();
        Ok::<_, ApiError>((tables, staying, cutovers, state.allows_split(&ids)))
    })?;
    let checks = tables.into_iter().map(|table| async move {
        (api.core.budget.run_for_caller(&table.target_connection, loss(api, &table)).await, table)
    });
    let mut checked = stream::iter(checks).buffered(api.core.budget.size());
    let (mut tables, mut refused) = (Vec::new(), Vec::new());
    while let Some((loss, Migration { id, dataset, target, .. })) = checked.next().await {
        let loss = loss.unwrap_or_else(|problem| {
            refused.push(RefusedAction { migration: id, problem: problem.of(&dataset) });
            None
        });
        tables.push(RevertTable { migration: id, dataset, target, loss });
    }
    let view = RevertView::of(tables, refused, staying, cutovers, asked.others);
    let notes = api.core.ledger.read(|state| notes(state, &view.cutovers));
    Ok(RevertView { problem: split.err().or(view.problem), notes, ..view })
}

fn notes(state: &State, numbers: &[u64]) -> Vec<String> {
    let mut cutovers = numbers.iter().filter_map(|number| state.cutovers().get(number));
    let mut notes = Vec::new();
    notes.push(if cutovers.clone().all(|cutover| cutover.stops_for_revert(state)) {
        "Skein first stops the writers with the connection's command."
    } else {
        "Stop the writers of the new tables first."
    });
    if cutovers.any(|cutover| state.follows_repositories(&cutover.policy)) {
        notes.push(
            "Skein opens the opposite of each merged pull request. The writers must stay stopped until you have merged those, and \
             no base branch writes the new tables.",
        );
    }
    notes.into_iter().map(str::to_owned).collect()
}

async fn loss(api: &Api, table: &Migration) -> Result<Option<RevertLoss>, Problem> {
    let core = &api.core;
    let is_due = core.ledger.read(|state| state.needs_revert(table, core.now()))?;
    match Published::of(table) {
        Some(published) if is_due => {
            revert::check(core, table, &published).await.map_err(FollowError::into_problem)?.loss
        }
        _ => Ok(None),
    }
}
