//! The programme, the inbox and the readiness of tables, as one caller sees them.

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::extract::State;
use axum::{Extension, Json};
use skein_protocol::access::Permission;
use skein_protocol::ids::MigrationId;
use skein_protocol::ledger::cutover::CutoverDecision;
use skein_protocol::ledger::policies::PolicyRecord;
use skein_protocol::ledger::{Migration, State as LedgerState};
use skein_protocol::programme::{self, InboxItem, InboxKind, ProgrammeOverview, ReadinessItem};

use super::{Api, Caller, approvals, cutovers};
use crate::api::request::visibility::sees_policy;
use crate::core::Core;
use crate::lifecycle::drift;

pub(crate) async fn show(State(api): State<Arc<Api>>, Extension(caller): Extension<Caller>) -> Json<ProgrammeOverview> {
    Json(overview(&api, &caller))
}

pub(crate) async fn show_inbox(
    State(api): State<Arc<Api>>,
    Extension(caller): Extension<Caller>,
) -> Json<Vec<InboxItem>> {
    Json(inbox(&api, &caller))
}

/// The programme of the caller's teams.
#[must_use]
pub fn overview(api: &Api, caller: &Caller) -> ProgrammeOverview {
    api.core.ledger.read(|state| {
        let mut overview = ProgrammeOverview::of(state, &seen(state, caller), api.core.now());
        overview.blockers.iter_mut().for_each(|item| item.is_mine = is_mine(state, caller, item));
        overview
    })
}

/// Everything of the caller's teams that waits for a person.
#[must_use]
pub fn inbox(api: &Api, caller: &Caller) -> Vec<InboxItem> {
    api.core.ledger.read(|state| {
        let mut items = programme::waiting(state, &seen(state, caller), api.core.now());
        items.iter_mut().for_each(|item| item.is_mine = is_mine(state, caller, item));
        items
    })
}

fn seen<'a>(state: &'a LedgerState, caller: &Caller) -> Vec<&'a PolicyRecord> {
    state.policies().values().filter(|record| sees_policy(&caller.rights, record)).collect()
}

fn is_mine(state: &LedgerState, caller: &Caller, item: &InboxItem) -> bool {
    if let Some(cutover) = item.cutover.and_then(|number| state.cutovers().get(&number)) {
        return cutovers::check(state, caller, cutover, cutover.waits_for().unwrap_or(CutoverDecision::Confirm))
            .is_ok();
    }
    if item.kind != InboxKind::Approval {
        return caller.rights_in(&item.team, Permission::Operate, "the inbox").is_ok();
    }
    approvals::may_approve_any(state, caller, &item.policy, &item.migrations)
}

/// The readiness of tables of one policy for their cut-over.
pub(super) async fn readiness(core: &Core, ids: &[MigrationId]) -> Vec<ReadinessItem> {
    let mut with_old_rules = BTreeSet::new();
    for id in ids {
        if drift::of_migration(core, *id).await.is_some_and(|table| table.effect.summary().is_some()) {
            with_old_rules.insert(*id);
        }
    }
    core.ledger.read(|state| {
        let tables = ids.iter().filter_map(|id| state.migration(*id));
        let tables: Vec<&Migration> = tables.filter(|table| table.claims_target() && !table.is_handed_over()).collect();
        let policy = tables.first().and_then(|table| core.policy_of(table, state));
        let renames = policy.is_some_and(|policy| policy.spec.cutover.is_some_and(|cutover| cutover.rename));
        programme::readiness(state, &tables, &with_old_rules, renames)
    })
}
