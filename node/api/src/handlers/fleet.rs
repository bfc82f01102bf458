//! The fleet: who belongs to it, join tokens, draining and removing nodes, the state's digest.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, State};
use skein_decisions::scaling::MAX_NODES;
use skein_ledger::access::Rights;
use skein_ledger::members::JoinToken as LedgerToken;
use skein_ledger::{Phase, Standing};
use skein_model::hash::Hash256;
use skein_model::ids::NodeId;
use skein_node_config::check_networks;
use skein_node_runtime::fleet::view::source;
use skein_protocol::api::{
    DEFAULT_TOKEN_SECONDS, Digest, DrainRequest, FleetDemand, FleetHistory, FleetView, HistoryQuery, JoinToken,
    MAX_TOKEN_SECONDS, NodeDetail, NodeRow, RemoveQuery, RevokeQuery, RevokedToken, TokenRequest, TokenRow,
};
use skein_protocol::judgement::Judge;

use crate::Api;
use crate::error::{ApiError, JsonResult};
use crate::request::auth::Caller;
use crate::request::extract::{Call, JsonBody, Params, reason};
use crate::request::visibility::sees;
use crate::rows::migration_row;

/// Migrations under work that a node's detail shows.
const SHOWN_RUNNING: usize = 100;

pub(crate) async fn show(State(api): State<Arc<Api>>) -> Json<FleetView> {
    Json(source::view(&api.core))
}

pub(crate) async fn history(State(api): State<Arc<Api>>, Params(query): Params<HistoryQuery>) -> Json<FleetHistory> {
    Json(source::history(&api.core, query.span))
}

/// An autoscaler must not act on the numbers of a node that is cut off, so this asks the leader first.
pub(crate) async fn demand(State(api): State<Arc<Api>>) -> JsonResult<FleetDemand> {
    source::read_current(&api.core).await?;
    Ok(Json(source::demand(&api.core)))
}

pub(crate) async fn node(Call(api, caller): Call, Path(name): Path<String>) -> JsonResult<NodeDetail> {
    Ok(Json(detail(&api, &caller.rights, &name)?))
}

/// One node with what it owns and works on.
pub fn detail(api: &Api, rights: &Rights, name: &str) -> Result<NodeDetail, ApiError> {
    let row = find(api, name)?;
    let node = row.node;
    let (phases, running) = api.core.ledger.read(|state| {
        let open = Phase::ALL.into_iter().filter(|phase| !phase.is_end());
        let counts = open.map(|phase| (phase, state.count_owned(node, phase)));
        let phases: BTreeMap<Phase, u32> = counts.filter(|(_, count)| *count > 0).collect();
        let under_way = [Phase::Execution, Phase::Validation, Phase::Commit].map(|phase| state.in_phase(phase));
        let shown = under_way.into_iter().flatten().filter(|one| one.owner == node && sees(state, rights, one));
        let judge = Judge::new(state, api.core.now());
        (phases, shown.take(SHOWN_RUNNING).map(|migration| migration_row(&judge.table(migration))).collect())
    });
    Ok(NodeDetail { row, phases, running })
}

pub(crate) async fn drain(
    Call(api, caller): Call,
    Path(name): Path<String>,
    JsonBody(request): JsonBody<DrainRequest>,
) -> JsonResult<NodeRow> {
    Ok(Json(drain_node(&api, &caller, &name, request).await?))
}

/// Lets a node hand over its work, or take work again.
pub async fn drain_node(api: &Api, caller: &Caller, name: &str, request: DrainRequest) -> Result<NodeRow, ApiError> {
    let (node, reason) = (find(api, name)?.node, reason(&request.reason)?);
    source::drain(&api.core, node, request.cancel, &reason, &caller.name).await?;
    find(api, &node.to_string())
}

pub(crate) async fn remove(
    Call(api, caller): Call,
    Path(name): Path<String>,
    Params(query): Params<RemoveQuery>,
) -> JsonResult<NodeRow> {
    let (node, reason) = (find(&api, &name)?.node, reason(&query.reason)?);
    source::remove(&api.core, node, &reason, &caller.name).await?;
    Ok(Json(find(&api, &node.to_string())?))
}

pub(crate) async fn issue_token(
    Call(api, caller): Call,
    JsonBody(request): JsonBody<TokenRequest>,
) -> JsonResult<JoinToken> {
    let seconds = request.valid_seconds.unwrap_or(DEFAULT_TOKEN_SECONDS);
    if seconds == 0 || seconds > MAX_TOKEN_SECONDS {
        let why = format!("the validity is {seconds} seconds; expected 1 to {MAX_TOKEN_SECONDS}");
        return Err(ApiError::invalid("a join token", why, "ask for one when the node is about to start"));
    }
    let reason = reason(&request.reason)?;
    if let Some(pool) = &request.pool {
        check_networks(&pool.networks)
            .map_err(|why| ApiError::invalid("a join token", why, "write networks such as 10.0.0.0/16"))?;
        if !(1..=MAX_NODES).contains(&pool.nodes) {
            return Err(ApiError::invalid(
                "a join token",
                format!("it is for {} nodes", pool.nodes),
                format!("ask for 1 to {MAX_NODES}"),
            ));
        }
    }
    let (token, expires_at) =
        source::issue_token(&api.core, seconds * 1000, request.pool, reason, &caller.name).await?;
    Ok(Json(JoinToken { token, expires_at }))
}

pub(crate) async fn tokens(State(api): State<Arc<Api>>) -> Json<Vec<TokenRow>> {
    // The ledger keeps a bounded number of them: no pages are needed.
    Json(api.core.ledger.read(|state| {
        let row = |(token, known): (&Hash256, &LedgerToken)| TokenRow {
            token: *token,
            expires_at: known.expires_at,
            issued_by: known.issued_by.clone(),
            used_by: known.used_by,
            revoked: known.revoked,
            pool: known.pool.clone(),
        };
        state.join_tokens().iter().map(row).collect()
    }))
}

pub(crate) async fn revoke_token(
    Call(api, caller): Call,
    Path(token): Path<String>,
    Params(query): Params<RevokeQuery>,
) -> JsonResult<RevokedToken> {
    let reason = reason(&query.reason)?;
    let token: Hash256 = token.parse().map_err(|_| {
        let next = "name it by the SHA-256 of its secret; `skein fleet revoke TOKEN` computes it";
        ApiError::invalid("the join token", "this is not the hash of one", next)
    })?;
    source::revoke_token(&api.core, token, &reason, &caller.name).await?;
    Ok(Json(RevokedToken { token }))
}

pub(crate) async fn digest(State(api): State<Arc<Api>>) -> JsonResult<Digest> {
    let core = api.core.clone();
    let (index, digest) = api.core.compute(move || source::digest(&core)).await??;
    Ok(Json(Digest { index, digest }))
}

/// The node that is called `name`: by its id, or by one of its addresses, if that is its alone.
fn find(api: &Api, name: &str) -> Result<NodeRow, ApiError> {
    let view = source::view(&api.core);
    let none = || ApiError::not_found(format!("node {name}"), "list the nodes: skein node list");
    if let Ok(id) = name.parse().map(NodeId) {
        return view.nodes.into_iter().find(|row| row.node == id).ok_or_else(none);
    }
    // A machine that came back as another node has the address of the one that was removed.
    let members = view.nodes.into_iter().filter(|row| row.standing != Standing::Removed);
    let mut named = members.filter(|row| row.address == name || row.api == name || row.name.as_deref() == Some(name));
    let first = named.next().ok_or_else(none)?;
    match named.next() {
        None => Ok(first),
        Some(_) => Err(ApiError::invalid(
            format!("node {name}"),
            "several nodes have this name or address",
            "name one by its id",
        )),
    }
}
