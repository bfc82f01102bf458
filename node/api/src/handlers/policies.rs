//! Policies: lint, apply, list, show.

use std::sync::Arc;

use axum::Json;
use axum::body::Body;
use axum::extract::Path;
use axum::http::HeaderMap;
use skein_ledger::Entry;
use skein_ledger::access::{Permission, Rights, forbidden};
use skein_ledger::entry::{AppliedPolicy, RequestKey};
use skein_ledger::policies::PolicyRecord;
use skein_model::defects::{self, Defect};
use skein_model::hash::Hash256;
use skein_model::ids::{Generation, PolicyName};
use skein_model::problem::{Problem, ProblemKind};
use skein_node_runtime::core::Core;
use skein_node_runtime::planning::masks;
use skein_node_runtime::policies;
use skein_policy::{MAX_DOCUMENT_BYTES, Policy, UnusedMask};
use skein_protocol::api::{
    AcceptLossRequest, ApplyAnswer, ApplyQuery, GenerationRow, LintAnswer, Page, PolicyDetail, PolicyFilter, PolicyRow,
    policy_rejection,
};
use skein_protocol::next_step;
use skein_protocol::search::Search;

use crate::Api;
use crate::error::{ApiError, JsonResult};
use crate::handlers::edits;
use crate::request::auth::Caller;
use crate::request::extract::{Call, JsonBody, Params, idempotency_key, reason, text};
use crate::request::visibility::{hidden_tables, seen_policy, sees_policy};
use crate::request::{deciders, paging};
use crate::rows::policy_row;
use crate::selecting::{applied, named_views, targets};

pub(crate) async fn lint(body: Body) -> JsonResult<LintAnswer> {
    Ok(Json(LintAnswer::of(&text(body, MAX_DOCUMENT_BYTES).await?)))
}

/// A policy document out of a body, as a successor of the version in force.
pub(crate) async fn document(core: &Core, body: Body) -> Result<(Policy, Hash256), ApiError> {
    let text = text(body, MAX_DOCUMENT_BYTES).await?;
    let mut policy = skein_policy::parse(&text).map_err(ApiError::policy)?;
    let name = &policy.metadata.name;
    if let Some(in_force) = core.ledger.read(|state| core.parsed_policy(state.policies().get(name)?)) {
        policy.spec.inherit_padding(&in_force.spec);
    }
    Ok((policy, Hash256::of(text.as_bytes())))
}

pub(crate) async fn apply(
    Call(api, caller): Call,
    Params(query): Params<ApplyQuery>,
    headers: HeaderMap,
    body: Body,
) -> JsonResult<ApplyAnswer> {
    let reason = reason(&query.reason)?;
    let key = idempotency_key(&headers)?;
    let (policy, hash) = document(&api.core, body).await?;
    let policy = match query.base_version {
        Some(version) => policy.based_on(version),
        None => policy,
    };
    let key = key.map(|key| RequestKey { key, document: hash });
    apply_for(&api, &caller, &policy, key, reason).await.map(Json)
}

/// Applies a policy, if the caller may.
pub async fn apply_for(
    api: &Arc<Api>,
    caller: &Caller,
    policy: &Policy,
    key: Option<RequestKey>,
    reason: String,
) -> Result<ApplyAnswer, ApiError> {
    let core = &api.core;
    let name = policy.metadata.name.clone();
    may_apply(core, caller, policy)?;
    let applied = select(core, caller, policy).await?;
    let unused_masks = masks::unused(core, policy, &applied.datasets).await?;
    let named_views = named_views(core, policy).await?;
    // A stale edit goes to the ledger too, because it may repeat a request that has taken effect.
    let base = edits::check(core, caller, policy).unwrap_or(policy.metadata.base_version.map(Generation));
    let entry = Entry::PolicyApplied { policy: applied, owner: core.node, key, reason, accepts: None, base };
    if defects::is(Defect::AckBeforeLedger) {
        let (later, name_of_caller) = (api.clone(), caller.name.clone());
        tokio::spawn(async move { later.core.ledger.propose(entry, &name_of_caller).await });
        return Ok(ApplyAnswer { changed: true, ..ApplyAnswer::unchanged(name, Default::default()) });
    }
    let mut answer = match policies::record(core, name, entry, &caller.name).await {
        Err(problem) if matches!(problem.kind(), Some(ProblemKind::StaleBase { .. })) => {
            return Err(edits::check(core, caller, policy).err().unwrap_or_else(|| problem.into()));
        }
        answer => answer?,
    };
    answer.warnings.extend(unused_masks.iter().map(UnusedMask::warning).chain(named_views));
    Ok(ApplyAnswer { unused_masks, ..answer })
}

pub(crate) async fn accept(
    Call(api, caller): Call,
    Path(name): Path<String>,
    JsonBody(request): JsonBody<AcceptLossRequest>,
) -> JsonResult<ApplyAnswer> {
    accept_loss(&api, &caller, &PolicyName(name), request).await.map(Json)
}

/// Applies the policy with one more answer. The new version needs the same rights and approvals as any other.
pub async fn accept_loss(
    api: &Arc<Api>,
    caller: &Caller,
    name: &PolicyName,
    request: AcceptLossRequest,
) -> Result<ApplyAnswer, ApiError> {
    let mut policy = edits::start(&api.core, caller, name, None)?;
    if let Some(seen) = request.generation {
        edits::check_base(&api.core, caller, name, seen, None)?;
    }
    request.answer.add_to(&mut policy.spec.accept);
    let reason = reason(&request.reason)?;
    apply_for(api, caller, &policy, None, format!("accepts {}. {reason}", request.answer).trim().to_owned()).await
}

/// Whoever applies a policy acts for its team, and for the one that it belonged to before.
pub(crate) fn may_apply(core: &Core, caller: &Caller, policy: &Policy) -> Result<(), Problem> {
    let name = &policy.metadata.name;
    let what = format!("policy {name}");
    let may_operate = |team: &String| caller.rights_in(team, Permission::Operate, &what).map(drop);
    let before = core.ledger.read(|state| state.policies().get(name).map(|record| record.policy.owner.clone()));
    match (may_operate(&policy.metadata.owner), before.as_ref().map(may_operate)) {
        (Ok(()), Some(Err(problem))) | (Err(problem), Some(Ok(()))) => {
            let next = "moving a policy to another team needs an operator of both teams";
            Err(Problem { next: next.to_owned(), ..problem })
        }
        (allowed, _) => allowed,
    }
}

/// A policy with the tables that it selects, if the caller sees all of them.
pub(crate) async fn select(core: &Core, caller: &Caller, policy: &Policy) -> Result<AppliedPolicy, ApiError> {
    let applied = applied(core, policy, targets(core, policy).await?)?;
    let hidden = core.ledger.read(|state| hidden_tables(state, &core.config, caller, &applied.source_connection));
    if applied.datasets.iter().any(|(dataset, _)| hidden.contains(dataset)) {
        let (why, next) =
            ("it selects a table that another team migrates", "narrow spec.source.include to your team's tables");
        return Err(forbidden(&format!("policy {}", applied.name), why, next).into());
    }
    Ok(applied)
}

pub(crate) async fn list(Call(api, caller): Call, Params(filter): Params<PolicyFilter>) -> JsonResult<Page<PolicyRow>> {
    Ok(Json(page(&api.core, &caller.rights, filter)?))
}

/// Policies by name, page by page.
pub fn page(core: &Core, rights: &Rights, filter: PolicyFilter) -> Result<Page<PolicyRow>, ApiError> {
    let limit = paging::limit(filter.limit)?;
    let labels = paging::labels(filter.label.as_deref())?;
    let search = Search::new(&filter.text.unwrap_or_default());
    let after = paging::place(filter.cursor.as_deref(), |place| Some(PolicyName(place.to_owned())))?;
    let wanted = |record: &&PolicyRecord| {
        let policy = &record.policy;
        sees_policy(rights, record)
            && labels.iter().all(|label| policy.labels.contains(label))
            && (search.finds(&policy.name.0) || search.finds(&policy.owner))
    };
    Ok(core.ledger.read(|state| {
        paging::page(
            &Vec::from_iter(state.policies().values().filter(wanted)),
            limit,
            |record| Some(&record.policy.name) <= after.as_ref(),
            |record| record.policy.name.0.clone(),
            |record| policy_row(state, record),
        )
    }))
}

pub(crate) async fn show(Call(api, caller): Call, Path(name): Path<String>) -> JsonResult<PolicyDetail> {
    let name = PolicyName(name);
    let detail = detail(&api.core, &caller.rights, &name)?;
    let pending = api.core.ledger.read(|state| deciders::of_policy(state, &caller, state.policies().get(&name)?));
    Ok(Json(PolicyDetail { pending, ..detail }))
}

/// One policy, if it is seen. `pending` depends on the caller, and is left empty.
pub fn detail(core: &Core, rights: &Rights, name: &PolicyName) -> Result<PolicyDetail, ApiError> {
    core.ledger.read(|state| {
        let record = seen_policy(state, rights, name)?;
        let mut document: serde_json::Value = serde_json::from_str(&record.newest().document)
            .map_err(|error| Problem::bug(format!("policy {name}"), error.to_string()))?;
        document["metadata"]["baseVersion"] = record.base().0.into();
        let generations = GenerationRow::all(state, record);
        let in_force = generations.iter().find(|version| version.is_in_force);
        Ok(PolicyDetail {
            row: policy_row(state, record),
            approved_by: in_force.map(|version| version.approved_by.clone()).unwrap_or_default(),
            generations,
            document,
            pending: None,
            rejection: policy_rejection(state, record),
            next: next_step::of_policy(state, record, core.now()),
        })
    })
}
