//! Checks a connection on every node, and tells other nodes what this one finds behind a connection.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::join_all;
use skein_decisions::consumers::ForgeFailure;
use skein_ledger::definitions::{Mismatch, Shared};
use skein_ledger::{Standing, State};
use skein_model::connection::{CheckOptions, CheckResult, CheckStep, Connection};
use skein_model::data_plane::Failure;
use skein_model::ids::{ConnectionName, NodeId};
use skein_model::problem::{Code, Problem};
use skein_node_cluster::ledger::{decode_call, encode_answer};
use skein_rpc::observe::{NodeCheck, ObserveCall};
use skein_wire::Kind;
use tokio::time::timeout;

use crate::core::Core;
use crate::core::idle::until;
use crate::retire::inventory;
use crate::verify::second_node::observing;

/// With [`DECLARATION_WAIT`], this is below the API's limit for a request, so a node that hangs is named.
const CHECK_DEADLINE: Duration = Duration::from_secs(100);
/// The forge's client would wait longer than [`CHECK_DEADLINE`].
const FORGE_DEADLINE: Duration = Duration::from_secs(30);
/// How long a check waits for nodes that have just started to declare their connections.
const DECLARATION_WAIT: Duration = Duration::from_secs(10);

type NodeChecks = BTreeMap<NodeId, Result<NodeCheck, Problem>>;

pub(super) async fn answer(core: &Core, frame: &[u8]) -> Result<Vec<u8>, Problem> {
    let invalid =
        |error: serde_json::Error| Problem::new(Code::FrameInvalid, "the call", error.to_string(), "report this bug");
    let call: Vec<u8> = decode_call(Kind::Observe, frame)?;
    let answer = match serde_json::from_slice(&call).map_err(invalid)? {
        ObserveCall::Check(name, options) => serde_json::to_vec(&check_and_identify(core, &name, &options).await),
        ObserveCall::Table(observed) => serde_json::to_vec(&Box::pin(observing::fingerprints(core, observed)).await),
        ObserveCall::Footprints(name, age) => {
            serde_json::to_vec(&inventory::footprints_for_peer(core, &name, age).await)
        }
    };
    encode_answer(frame, &answer.map_err(invalid)?)
}

/// Checks a connection on every node. A node that does not answer, or that differs from the fleet, has a failed step.
pub async fn check_connection(
    core: &Core,
    name: &ConnectionName,
    options: &CheckOptions,
) -> Result<Vec<CheckStep>, Problem> {
    let nodes = expected_nodes(core);
    if nodes.iter().all(|node| *node == core.node) {
        return check_here(core, name, options).await.map_err(|failure| failure.problem);
    }
    let shared = Shared::Connection(name.clone());
    let is_pending = |state: &State, node: NodeId| {
        is_active(state, node) && state.mismatch(node, &shared) == Some(Mismatch::Pending)
    };
    // A node that is still pending afterwards gets a failed step.
    let _ = timeout(DECLARATION_WAIT, until(core, |state| !nodes.iter().any(|node| is_pending(state, *node)))).await;

    let asked: Vec<_> = nodes.iter().map(|node| check_on(core, *node, name, options)).collect();
    let answers = join_all(asked).await;
    let checks: NodeChecks = nodes.into_iter().zip(answers).collect();
    // The request itself is wrong, for example in the connection's name.
    if checks.values().all(Result::is_err)
        && let Some(Err(problem)) = checks.get(&core.node)
    {
        return Err(problem.clone());
    }
    let connections = checked_connections(core, name, options);
    Ok(core.ledger.read(|state| steps_of_fleet(state, &checks, &connections)))
}

/// The nodes that should be running. A node of the pool is not expected back.
fn expected_nodes(core: &Core) -> Vec<NodeId> {
    core.ledger.read(|state| {
        let members = state.members().values().filter(|member| match member.standing {
            Standing::Active => true,
            Standing::Admitted | Standing::Expired | Standing::Left => !member.pooled,
            Standing::Removed => false,
        });
        members.map(|member| member.node).collect()
    })
}

fn is_active(state: &State, node: NodeId) -> bool {
    state.standing_of(node) == Some(Standing::Active)
}

/// The connection, and the lake to which the check of a source goes on.
fn checked_connections(core: &Core, name: &ConnectionName, options: &CheckOptions) -> Vec<ConnectionName> {
    let all = &core.config.connections;
    let lakes: Vec<_> = all.iter().filter(|(_, one)| matches!(one, Connection::Iceberg(_))).collect();
    let is_source = all.get(name).is_none_or(|one| one.has_tables() && !matches!(one, Connection::Iceberg(_)));
    let lake = match (&options.target, lakes.as_slice()) {
        (Some(target), _) => Some(target),
        (None, [(only, _)]) if is_source => Some(*only),
        (None, _) => None,
    };
    std::iter::once(name).chain(lake).cloned().collect()
}

async fn check_on(
    core: &Core,
    node: NodeId,
    name: &ConnectionName,
    options: &CheckOptions,
) -> Result<NodeCheck, Problem> {
    let silent = |why: String| {
        let next = "Check the node and its mounts. If it is gone for good, run `skein node remove`";
        let name = core.ledger.read(|state| state.node_label(node));
        Problem::new(Code::PeerUnreachable, format!("Node {name} was not checked"), why, next)
    };
    let checked = if node == core.node {
        timeout(CHECK_DEADLINE, check_and_identify(core, name, options))
            .await
            .map_err(|error| silent(error.to_string()))?
    } else if core.ledger.read(|state| is_active(state, node)) {
        let call = ObserveCall::Check(name.clone(), options.clone());
        observing::ask(core, node, &call, CHECK_DEADLINE).await.map_err(|error| silent(error.to_string()))?
    } else {
        return Err(silent("it sends no heartbeats".to_owned()));
    };
    checked.map_err(|failure| failure.problem)
}

async fn check_and_identify(core: &Core, name: &ConnectionName, options: &CheckOptions) -> Result<NodeCheck, Failure> {
    let mut check = NodeCheck { steps: check_here(core, name, options).await?, identities: BTreeMap::new() };
    for connection in checked_connections(core, name, options) {
        match core.act(|plane| plane.identify(connection.clone())).await {
            Ok(identity) => drop(check.identities.insert(connection, identity)),
            Err(failure) => check.steps.push(failed("definition", &connection.0, failure.problem)),
        }
    }
    Ok(check)
}

async fn check_here(core: &Core, name: &ConnectionName, options: &CheckOptions) -> Result<Vec<CheckStep>, Failure> {
    // The check must not create the folder of a lake that is gone. The check of a source also writes to a lake.
    for connection in core.config.connections.keys() {
        if let Err(failure) = core.require_lake(connection).await {
            tracing::warn!(%connection, %failure, "the connection is unavailable");
        }
    }
    let mut steps = core.act(|plane| plane.check_connection(name.clone(), options.clone())).await?;
    steps.extend(check_forge(core, name).await);
    let secrets = &core.secrets;
    let hide = |step: CheckStep| CheckStep {
        subject: secrets.hide(&step.subject),
        found: secrets.hide(&step.found),
        problem: step.problem.map(|problem| secrets.hide_in(problem)),
        ..step
    };
    Ok(steps.into_iter().map(hide).collect())
}

/// `None` for a connection of another kind. The engine has no client for a forge.
async fn check_forge(core: &Core, name: &ConnectionName) -> Option<CheckStep> {
    let (_, forge) = core.config.connections.get(name)?.forge()?;
    let answer = timeout(FORGE_DEADLINE, core.env.forges.as_ref()?.user(name)).await;
    let why = match answer {
        Ok(Ok(Some(user))) => return Some(passed("identity", &forge.url, format!("the token is that of {user}"))),
        Ok(Ok(None)) => {
            let found = "answers, but the token may not read its own user, so it is not confirmed".to_owned();
            return Some(CheckStep { result: CheckResult::Warning, ..passed("identity", &forge.url, found) });
        }
        Ok(Err(ForgeFailure::Outage { why, .. } | ForgeFailure::Refused { why })) => why,
        Err(_) => format!("it did not answer within {} s", FORGE_DEADLINE.as_secs()),
    };
    let next = "Check the connection's kind, url, token and caFile";
    Some(failed("identity", &forge.url, Problem::new(Code::Io, "The forge cannot be used", why, next)))
}

fn steps_of_fleet(state: &State, checks: &NodeChecks, connections: &[ConnectionName]) -> Vec<CheckStep> {
    let mut all = Vec::new();
    for (node, check) in checks {
        let label = state.node_label(*node);
        let mut steps = Vec::new();
        match check {
            Err(problem) => steps.push(failed("node", &label, problem.clone())),
            Ok(check) => {
                steps.extend(check.steps.iter().cloned());
                for connection in connections {
                    if let Some(problem) = difference(state, checks, *node, connection) {
                        steps.push(failed("definition", &connection.0, problem));
                    } else if check.identities.contains_key(connection) {
                        steps.push(passed("definition", &connection.0, "matches the fleet's".to_owned()));
                    }
                }
            }
        }
        all.extend(steps.into_iter().map(|step| CheckStep { node: Some(label.clone()), ..step }));
    }
    all
}

/// How a node differs from the fleet. The ledger learns of a changed mount only after some seconds, so the node must also see the
/// same data as most others did during the check.
fn difference(state: &State, checks: &NodeChecks, node: NodeId, connection: &ConnectionName) -> Option<Problem> {
    let shared = Shared::Connection(connection.clone());
    let identity_of = |node: &NodeId| checks.get(node)?.as_ref().ok()?.identities.get(connection);
    let mismatch = state.mismatch(node, &shared).or_else(|| {
        let own = identity_of(&node)?;
        let matching = checks.keys().filter(|other| state.mismatch(**other, &shared).is_none());
        let identities: Vec<_> = matching.filter_map(identity_of).collect();
        let places: Vec<&str> = identities.iter().filter_map(|other| own.conflict(other)).collect();
        let place = *places.first()?;
        (2 * places.len() >= identities.len()).then(|| Mismatch::OtherData(place.to_owned()))
    })?;
    Some(state.mismatch_problem(node, &shared, &mismatch))
}

fn passed(step: &str, subject: &str, found: String) -> CheckStep {
    CheckStep {
        step: step.to_owned(),
        subject: subject.to_owned(),
        result: CheckResult::Ok,
        found,
        problem: None,
        node: None,
    }
}

fn failed(step: &str, subject: &str, problem: Problem) -> CheckStep {
    let found = problem.why.clone();
    CheckStep { result: CheckResult::Failed, problem: Some(problem), ..passed(step, subject, found) }
}
