//! Many migrations at once: what an action would do, and then exactly that.
//!
//! In: an action, migrations by id or by a filter. Out: those that it would touch, as they are now, and why it leaves the others alone.
//! The checks are the ledger's own.

use std::collections::BTreeMap;

use axum::Json;
use skein_ledger::access::Permission;
use skein_ledger::entry::Request;
use skein_ledger::policies::PolicyRecord;
use skein_ledger::{Migration, Phase, State as LedgerState};
use skein_model::ids::MigrationId;
use skein_model::problem::{Code, Problem};
use skein_protocol::api::{
    ActionAnswer, ActionRequest, DecisionRequest, IncompleteTable, MissingRows, Preview, PreviewRequest, Refusals,
    Seen, Verb,
};
use skein_protocol::judgement::actions::{allows, allows_unnamed, effect, is_meant_for};

use super::actions::{MAX_ITEMS, Rules, act_on, decide_on};
use crate::Api;
use crate::error::{ApiError, JsonResult};
use crate::lists::listing::Wanted;
use crate::request::auth::Caller;
use crate::request::extract::{Call, JsonBody};
use crate::request::visibility::{awaits, sees, sees_policy};

/// Datasets that a preview names: a few screens.
const MAX_DATASETS: usize = 200;

pub(crate) async fn preview(
    Call(api, caller): Call,
    JsonBody(request): JsonBody<PreviewRequest>,
) -> JsonResult<Preview> {
    preview_of(&api, &caller, request).map(Json)
}

/// What an action would do; nothing is recorded.
pub fn preview_of(api: &Api, caller: &Caller, request: PreviewRequest) -> Result<Preview, ApiError> {
    let PreviewRequest { action, migrations, filter } = request;
    caller.check(action.permission(), action.as_str())?;
    let is_named = filter.is_none();
    let ids = match filter {
        Some(filter) if migrations.is_empty() => Wanted::new(filter, &caller.rights)?.all(api),
        None if !migrations.is_empty() => migrations,
        _ => {
            let next = "name migrations, or give a filter ({} for all)";
            return Err(ApiError::invalid(
                "the request",
                "expected either migrations or a filter, but found both or neither",
                next,
            ));
        }
    };
    Ok(examine(api, caller, action, &ids, is_named))
}

/// The same of migrations that are named. There may be none.
pub fn preview_named(api: &Api, caller: &Caller, action: Verb, ids: &[MigrationId]) -> Preview {
    examine(api, caller, action, ids, true)
}

/// The effect of an action on those of these migrations that the caller sees, whether or not they allow it.
pub fn effect_of(api: &Api, caller: &Caller, action: Verb, ids: &[MigrationId]) -> String {
    api.core.ledger.read(|state| {
        let tables = ids.iter().filter_map(|id| state.migration(*id));
        effect(state, action, &Vec::from_iter(tables.filter(|table| sees(state, &caller.rights, table))))
    })
}

/// Previews an action. `is_named` is false if a filter has chosen the migrations.
fn examine(api: &Api, caller: &Caller, action: Verb, ids: &[MigrationId], is_named: bool) -> Preview {
    let now = api.core.now();
    let allows = if is_named { allows } else { allows_unnamed };
    let mut rules = Rules::default();
    api.core.ledger.read(|state| {
        let fits = |phase: &Phase| match action.action() {
            _ if action == Verb::Replay => *phase == Phase::Quarantined,
            Some(action) => Request::from(action).fits(*phase),
            None if action.permission() == Permission::Decide => *phase == Phase::Approval,
            None => *phase == Phase::Committed,
        };
        let mut preview = Preview {
            action,
            effect: String::new(),
            allowed_phases: Phase::ALL.into_iter().filter(fits).collect(),
            seen: Vec::with_capacity(ids.len()),
            phases: BTreeMap::new(),
            policies: BTreeMap::new(),
            bytes: 0,
            datasets: Vec::new(),
            refused: Vec::new(),
            skipped: Vec::new(),
            still_missing: Vec::new(),
        };
        let mut refused = BTreeMap::new();
        let mut affected = Vec::new();
        for id in ids {
            let is_seen = |&(migration, record): &(&Migration, &PolicyRecord)| {
                sees_policy(&caller.rights, record) || awaits(&caller.rights, migration)
            };
            let found = state.migration(*id).and_then(|found| Some((found, state.record_of(found)?)));
            let Some((migration, record)) = found.filter(is_seen) else {
                let problem =
                    Problem::new(Code::NotFound, "a migration", "no migration has this id", "list the migrations");
                refuse(&mut refused, problem, None);
                continue;
            };
            if let Err(problem) = check(state, caller, action, &mut rules, record, migration)
                .and_then(|()| allows(state, migration, action, now))
            {
                refuse(&mut refused, problem, Some(migration));
                if !is_meant_for(migration, action) {
                    preview.skipped.push(*id);
                }
                continue;
            }
            if action == Verb::Resume
                && let Some(missing_rows) = MissingRows::of(migration)
            {
                preview.still_missing.push(IncompleteTable { dataset: migration.dataset.clone(), missing_rows });
            }
            affected.push(migration);
            preview.seen.push(Seen::of(migration, action));
            *preview.phases.entry(migration.phase).or_default() += 1;
            *preview.policies.entry(migration.policy.clone()).or_default() += 1;
            preview.bytes += migration.plan.as_ref().map_or(0, |plan| plan.bytes);
            if preview.datasets.len() < MAX_DATASETS {
                preview.datasets.push(migration.dataset.clone());
            }
        }
        preview.effect = effect(state, action, &affected);
        preview.refused = refused.into_values().collect();
        preview.refused.sort_by_key(|refusals| std::cmp::Reverse(refusals.count));
        preview
    })
}

/// Checks the caller's right to the action.
fn check(
    state: &LedgerState,
    caller: &Caller,
    action: Verb,
    rules: &mut Rules,
    record: &PolicyRecord,
    migration: &Migration,
) -> Result<(), Problem> {
    match action {
        Verb::Approve => {
            let refusal = super::approvals::refusal(state, caller, (record, rules.of(record)?), migration);
            refusal.map_or(Ok(()), |refusal| Err(migration.explain(refusal)))
        }
        Verb::Reject => super::actions::deciding_teams(caller, record, rules.of(record)?, migration, false).map(drop),
        _ => caller.rights_in(&record.policy.owner, action.permission(), action.as_str()).map(drop),
    }
}

/// Puts a refusal with those of the same reason.
fn refuse(refused: &mut BTreeMap<(Code, String), Refusals>, problem: Problem, table: Option<&Migration>) {
    let refusals = refused.entry((problem.code, problem.why.clone())).or_insert_with(|| {
        // The problem stands for all tables of the group, so it names none.
        let problem = Problem { dataset: None, ..problem };
        Refusals { count: 0, problem, datasets: Vec::new(), migrations: Vec::new() }
    });
    refusals.count += 1;
    refusals.datasets.extend(table.map(|table| table.dataset.clone()));
    refusals.migrations.extend(table.map(|table| table.id));
}

/// Does what a preview said, with what is still as it was then.
pub async fn carry_out(
    api: &Api,
    caller: &Caller,
    action: Verb,
    seen: &[Seen],
    reason: &str,
) -> Result<ActionAnswer, ApiError> {
    let mut whole = ActionAnswer::default();
    for part in seen.chunks(MAX_ITEMS) {
        let (seen, reason) = (part.to_vec(), reason.to_owned());
        whole.add(match action.action() {
            Some(action) => act_on(api, caller, ActionRequest { action, migrations: Vec::new(), seen, reason }).await?,
            None if action.permission() == Permission::Decide => {
                let approve = action == Verb::Approve;
                let request = DecisionRequest { approve, items: Vec::new(), versions: Vec::new(), seen, reason };
                decide_on(api, caller, request).await?
            }
            None => return Err(ApiError::invalid(action.as_str(), "it is not a bulk action", "use the table's page")),
        });
    }
    Ok(whole)
}
