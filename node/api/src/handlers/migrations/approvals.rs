//! Plans that wait for an approval: whose turn it is, and what changed since the last one.
//!
//! In: the state, a caller. Out: what waits, policy by policy, and why some of it waits for others. Not here: deciding (`actions`).

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use axum::Json;
use axum::extract::Path;
use skein_ledger::access::{Permission, Rights};
use skein_ledger::policies::PolicyRecord;
use skein_ledger::{Migration, Phase, State as LedgerState};
use skein_model::hash::Hash256;
use skein_model::ids::{MigrationId, PolicyName, TableName};
use skein_model::plan::Plan;
use skein_model::problem::Problem;
use skein_node_runtime::core::{Core, DocumentError};
use skein_planner::difference::PlanDifference;
use skein_policy::Approval;
use skein_protocol::api::{ApprovalFilter, ApprovalRow, DifferenceQuery, GivenApproval, Page, PendingVersion};

use super::actions::{Rules, deciding_teams};
use crate::Api;
use crate::error::{ApiError, JsonResult};
use crate::handlers::migrations;
use crate::handlers::plans::diffs;
use crate::lists::in_phase::InPhase;
use crate::request::auth::Caller;
use crate::request::extract::{Call, Params};
use crate::request::visibility::{awaits, sees_policy, visible_policy};
use crate::request::{deciders, paging};
use crate::rows::stopped_row;

/// The waiting plans of one policy.
pub struct Waiting<'a> {
    pub record: &'a PolicyRecord,
    /// What the policy wants of approvals.
    pub rule: Approval,
    /// In the order of lists, each with the reason why the caller may not approve it.
    pub plans: Vec<(&'a Migration, Option<Problem>)>,
}

/// All waiting plans that the caller sees and a filter selects (its page is of no matter), by the names of their policies.
pub fn waiting<'a>(
    state: &'a LedgerState,
    caller: &Caller,
    filter: &ApprovalFilter,
) -> Result<Vec<Waiting<'a>>, ApiError> {
    let mut all: BTreeMap<&PolicyName, Waiting<'a>> = BTreeMap::new();
    for migration in InPhase::waiting(filter, &caller.rights)?.all(state) {
        let Some(record) = state.record_of(migration) else { continue };
        let waiting = match all.entry(&migration.policy) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(free) => {
                free.insert(Waiting { record, rule: record.readable_approval()?, plans: Vec::new() })
            }
        };
        let refused = refusal(state, caller, (record, waiting.rule), migration);
        if filter.mine.is_none_or(|mine| mine == refused.is_none()) {
            waiting.plans.push((migration, refused));
        }
    }
    Ok(all.into_values().filter(|waiting| !waiting.plans.is_empty()).collect())
}

/// How many plans, and versions without a waiting plan, wait for the caller; no more than `most` are counted.
pub fn count(state: &LedgerState, caller: &Caller, most: usize) -> usize {
    if !caller.rights.has(Permission::Decide) {
        return 0;
    }
    let mut rules = Rules::default();
    let alone = state.policies().values().filter(|record| PendingVersion::waits_alone(state, record));
    let mut count = alone.filter(|record| deciders::may_approve(state, caller, record).is_ok()).count();
    for migration in state.in_phase(Phase::Approval) {
        let record = state.record_of(migration);
        let record = record.filter(|record| sees_policy(&caller.rights, record) || awaits(&caller.rights, migration));
        let known = record.and_then(|record| Some((record, rules.of(record).ok()?)));
        count += usize::from(known.is_some_and(|known| refusal(state, caller, known, migration).is_none()));
        if count >= most {
            break;
        }
    }
    count.min(most)
}

/// Whether the caller may approve one of these plans of a policy or, without any, its pending version.
pub(super) fn may_approve_any(state: &LedgerState, caller: &Caller, policy: &PolicyName, ids: &[MigrationId]) -> bool {
    let Some((record, Ok(rule))) = state.policies().get(policy).map(|record| (record, record.readable_approval()))
    else {
        return false;
    };
    if ids.is_empty() {
        return deciders::may_approve(state, caller, record).is_ok();
    }
    ids.iter().filter_map(|id| state.migration(*id)).any(|one| refusal(state, caller, (record, rule), one).is_none())
}

/// Why the caller may not approve the present plan of a migration.
pub(super) fn refusal(
    state: &LedgerState,
    caller: &Caller,
    (record, rule): (&PolicyRecord, Approval),
    migration: &Migration,
) -> Option<Problem> {
    let plan = migration.plan_hash().unwrap_or_default();
    let teams = deciding_teams(caller, record, rule, migration, true);
    let allowed = teams.and_then(|teams| state.allows_approval_for(migration, &plan, rule, &caller.name, &teams));
    allowed.err().map(|problem| problem.of(&migration.dataset))
}

pub(crate) async fn list(
    Call(api, caller): Call,
    Params(filter): Params<ApprovalFilter>,
) -> JsonResult<Page<ApprovalRow>> {
    let limit = paging::limit(filter.limit)?;
    let after = paging::place(filter.cursor.as_deref(), place)?;
    let mut page = api.core.ledger.read(|state| {
        let all = waiting(state, &caller, &filter)?;
        let plans = all.iter().flat_map(|waiting| waiting.plans.iter().map(move |plan| (waiting, plan)));
        Ok::<_, ApiError>(paging::page(
            &Vec::from_iter(plans),
            limit,
            |(_, (one, _))| Some((one.policy.clone(), one.dataset.clone())) <= after,
            |(_, (one, _))| format!("{}\n{}", one.policy, one.dataset),
            |(waiting, plan)| row(state, &caller, waiting, plan),
        ))
    })?;
    for waiting in &mut page.items {
        diffs::annotate(&api, waiting).await;
    }
    Ok(Json(page))
}

fn place(plain: &str) -> Option<(PolicyName, TableName)> {
    let (policy, dataset) = plain.split_once('\n')?;
    Some((PolicyName(policy.to_owned()), dataset.parse().ok()?))
}

/// A waiting plan with everything that one needs to know before looking at it.
pub fn row(
    state: &LedgerState,
    caller: &Caller,
    waiting: &Waiting<'_>,
    (migration, refused): &(&Migration, Option<Problem>),
) -> ApprovalRow {
    let plan = migration.plan.as_ref();
    let hash = plan.map(|plan| plan.hash).unwrap_or_default();
    let given = state.approvals_of(migration, &hash);
    ApprovalRow {
        row: stopped_row(state, migration),
        team: waiting.record.policy.owner.clone(),
        submitted_by: waiting.record.submitter().to_owned(),
        wanted: waiting.rule.count,
        given: given.map(GivenApproval::from).collect(),
        refused: refused.clone(),
        may_reject: deciding_teams(caller, waiting.record, waiting.rule, migration, false).is_ok(),
        reasons: waiting.record.reasons(waiting.record.generation_in_force()),
        approved_before: state.approved_before(migration),
        notes: plan.map_or(0, |plan| plan.notes),
        diff: None,
        since_approval: None,
        version: migration.is_proposed.then_some(waiting.record.generation),
        downstream: Vec::new(),
    }
}

/// The plan of one migration, if it waits for an approval.
pub fn one(state: &LedgerState, caller: &Caller, id: MigrationId) -> Result<Option<ApprovalRow>, Problem> {
    let waits = |migration: &&Migration| migration.phase == Phase::Approval;
    let Some(migration) = state.migration(id).filter(waits) else { return Ok(None) };
    let Some(record) = state.record_of(migration) else { return Ok(None) };
    let waiting = Waiting { record, rule: record.readable_approval()?, plans: Vec::new() };
    let refused = refusal(state, caller, (record, waiting.rule), migration);
    Ok(Some(row(state, caller, &waiting, &(migration, refused))))
}

pub(crate) async fn show(Call(api, caller): Call, Path(name): Path<String>) -> JsonResult<Option<ApprovalRow>> {
    let id = migrations::id_of(&api, &caller.rights, &name)?;
    let mut waiting = api.core.ledger.read(|state| one(state, &caller, id))?;
    if let Some(waiting) = &mut waiting {
        diffs::annotate(&api, waiting).await;
    }
    Ok(Json(waiting))
}

pub(crate) async fn compare(
    Call(api, caller): Call,
    Path(name): Path<String>,
    Params(query): Params<DifferenceQuery>,
) -> JsonResult<PlanDifference> {
    let (present, before) = plans(&api, &caller.rights, &name)?;
    let first = || ApiError::not_found(format!("an earlier plan of {name}"), "it is the first: look at the whole plan");
    // Between its rounds, a published table has the plan that was approved last.
    let has_rounds = migrations::seen(&api, &caller, &name)?.round_count() > 0;
    let before = before.or(has_rounds.then_some(present));
    let difference = match query.from {
        Some(named) => compared(&api.core, &caller.rights, named, present).await?,
        None => diffs::since_approval(&api.core, before.ok_or_else(first)?, present).await?,
    };
    Ok(Json(migrations::serve_plan(&api, &caller, &name, difference).await?))
}

/// A migration's present plan, and the one of its dataset that was approved last before it.
pub fn plans(api: &Api, rights: &Rights, name: &str) -> Result<(Hash256, Option<Hash256>), ApiError> {
    api.core.ledger.read(|state| {
        let migration = migrations::named(state, rights, name)?;
        let plan = migration.table_plan().ok_or_else(|| migrations::unplanned(name))?;
        Ok((plan.hash, state.approved_before(migration)))
    })
}

/// The differences between two plans. A hash is no secret, so the earlier plan must be of a policy that the caller sees.
async fn compared(core: &Core, rights: &Rights, before: Hash256, after: Hash256) -> Result<PlanDifference, ApiError> {
    let unknown = ApiError::not_found(format!("plan {before}"), "take its hash from the table's history");
    let before: Plan = match core.document("the earlier plan", before).await {
        Err(DocumentError::Bad(_)) => return Err(unknown),
        other => other?,
    };
    if !core.ledger.read(|state| visible_policy(state, rights, &before.policy).is_some()) {
        return Err(unknown);
    }
    let after: Plan = core.document("the plan", after).await?;
    Ok(diffs::between(core, before, after).await?)
}
