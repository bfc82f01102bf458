//! The programme, the inbox and the readiness of tables, as one caller sees them.

use axum::Json;
use axum::extract::Path;
use skein_ledger::access::Permission;
use skein_ledger::cutover::CutoverDecision;
use skein_ledger::policies::PolicyRecord;
use skein_ledger::{Phase, State as LedgerState};
use skein_node_runtime::cutover::readiness::{self, Freshness};
use skein_protocol::judgement::Judge;
use skein_protocol::programme::{self, InboxItem, InboxKind, ProgrammeOverview};
use skein_protocol::readiness::ReadinessItem;

use super::{Api, ApiError, Caller, approvals, cutovers, id_of};
use crate::error::JsonResult;
use crate::request::extract::Call;
use crate::request::visibility::{awaits, sees, visible_policies};

pub(crate) async fn show(Call(api, caller): Call) -> Json<ProgrammeOverview> {
    Json(overview(&api, &caller))
}

pub(crate) async fn show_inbox(Call(api, caller): Call) -> Json<Vec<InboxItem>> {
    Json(inbox(&api, &caller))
}

/// The programme of the caller's teams.
#[must_use]
pub fn overview(api: &Api, caller: &Caller) -> ProgrammeOverview {
    api.core.ledger.read(|state| {
        let config = &api.core.config;
        let connections: Vec<_> =
            config.connections.keys().filter(|name| api.core.has_fleet_settings(state, name)).collect();
        let assessed = state.assessed().filter(|one| {
            connections.contains(&&one.connection) && one.is_shown(config.rules_of(&one.connection), &caller.rights)
        });
        let mut overview = ProgrammeOverview::of(state, &seen(state, caller), assessed.collect(), api.core.now());
        overview.blockers.iter_mut().for_each(|item| item.is_mine = is_mine(state, caller, item));
        overview
    })
}

/// Everything of the caller's teams that waits for a person.
#[must_use]
pub fn inbox(api: &Api, caller: &Caller) -> Vec<InboxItem> {
    api.core.ledger.read(|state| {
        let mut items = programme::waiting(state, &seen(state, caller), api.core.now());
        let rights = &caller.rights;
        let foreign = state.in_phase(Phase::Approval).filter(|one| awaits(rights, one) && !sees(state, rights, one));
        programme::add_plans(&Judge::new(state, api.core.now()), &mut items, foreign);
        items.iter_mut().for_each(|item| item.is_mine = is_mine(state, caller, item));
        items
    })
}

fn seen<'a>(state: &'a LedgerState, caller: &Caller) -> Vec<&'a PolicyRecord> {
    visible_policies(state, &caller.rights).collect()
}

fn is_mine(state: &LedgerState, caller: &Caller, item: &InboxItem) -> bool {
    if let Some(cutover) = item.cutover.and_then(|number| state.cutovers().get(&number)) {
        let may = |decision| cutovers::check(state, caller, cutover, decision).is_ok();
        return match cutover.waits_for() {
            Some(decision) => may(decision),
            // A failing check or a missing review is for the team to settle, although there is nothing to confirm.
            None => may(CutoverDecision::Confirm) || !cutover.commits.is_empty() && may(CutoverDecision::Abort),
        };
    }
    if item.waits_for_forge() {
        return false;
    }
    if item.kind != InboxKind::Approval {
        return caller.rights_in(&item.team, Permission::Operate, "the inbox").is_ok();
    }
    approvals::may_approve_any(state, caller, &item.policy, &item.migrations)
}

pub(crate) async fn show_readiness(
    Call(api, caller): Call,
    Path(name): Path<String>,
) -> JsonResult<Vec<ReadinessItem>> {
    readiness_of(&api, &caller, &name).await.map(Json)
}

/// What should hold before a table's cut-over. Empty after that.
///
/// # Errors
/// When the caller sees no such migration.
pub async fn readiness_of(api: &Api, caller: &Caller, name: &str) -> Result<Vec<ReadinessItem>, ApiError> {
    let core = &api.core;
    let id = id_of(api, &caller.rights, name)?;
    let Some(policy) = core.present_policy(id) else {
        return Ok(Vec::new());
    };
    let connections = [&policy.spec.source.connection, &policy.spec.target.connection];
    if !core.ledger.read(|state| connections.iter().all(|connection| core.has_fleet_settings(state, connection))) {
        core.require_policy(&policy).await?;
    }
    Ok(readiness::judge(core, &policy, &readiness::tables(core, vec![id]).await, Freshness::Recent).await.items)
}
