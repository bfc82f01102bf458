//! Probes this host's connections and scratch space, and tells a fault of the host from an outage.
//!
//! A host is at fault if its probe fails, the same probe then passes on another node, and its own fails once more. An outage that
//! begins or ends in between cannot give that sequence.

use std::collections::BTreeSet;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use futures::stream::{FuturesUnordered, StreamExt};
use skein_decisions::fleet::conditions::HostRecovery;
use skein_ledger::State;
use skein_ledger::definitions::Shared;
use skein_ledger::members::HostFault;
use skein_model::connection::{Connection, is_object};
use skein_model::data_plane::ProbeRequest;
use skein_model::ids::{ConnectionName, NodeId};
use skein_model::problem::{Code, Problem};
use skein_model::shown;
use skein_node_cluster::ledger::{decode_call, encode_answer};
use skein_rpc::calls::ProbeCall;
use skein_wire::Kind;
use tokio::time::{Instant, sleep, timeout};

use crate::core::Core;
use crate::core::membership::health::{ProbeFinding, Probed};

const PROBE_INTERVAL: Duration = Duration::from_secs(10);
/// A probe hangs if it takes this long. It is several times [`PEER_DEADLINE`], so that a store which is slow for all blames no host.
const HANG: Duration = Duration::from_secs(25);
const PEER_DEADLINE: Duration = Duration::from_secs(5);
/// The pause between another node's success and the second probe.
const SECOND_CHANCE: Duration = Duration::from_secs(1);
const PEERS_ASKED: usize = 3;
/// Every heartbeat carries the error, so its parts are cut to this length.
const ERROR_CHARS: usize = 200;

/// Watches for as long as the node runs.
pub(super) async fn watch_all(core: Arc<Core>) {
    let all: Vec<Probed> = core.config.connections.keys().cloned().map(Some).chain([None]).collect();
    join_all(all.into_iter().map(|probed| watch(&core, probed))).await;
}

/// Runs one probe at a time, because each one that hangs keeps a thread.
async fn watch(core: &Core, probed: Probed) {
    let health = &core.fleet.health;
    let mut changes = health.findings.subscribe();
    let mut recovery = HostRecovery::default();
    loop {
        let suspected = changes.wait_for(|findings| matches!(findings.get(&probed), Some(ProbeFinding::Open(_))));
        // The routine probe is due when no job has failed meanwhile.
        drop(timeout(PROBE_INTERVAL, suspected).await);
        let call = match health.finding(&probed) {
            Some(ProbeFinding::Open(call)) => Some(call),
            _ => {
                health.set_finding(&probed, None);
                core.ledger.read(|state| routine_probe(core, state, &probed))
            }
        };
        let Some(call) = call else { continue };
        examine(core, &call).await;
        if let Some(ProbeFinding::Host(_)) = health.finding(&probed) {
            await_recovery(core, &call, &mut recovery).await;
            tracing::info!(connection = ?probed, "this host is no longer at fault, and takes work again");
            health.set_finding(&probed, None);
        }
    }
}

/// Probes, and sets the finding.
async fn examine(core: &Core, call: &ProbeCall) {
    let health = &core.fleet.health;
    let probed = &call.connection;
    let mut failure = failure_of(core, call).await;
    if failure.is_some() && !matches!(health.finding(probed), Some(ProbeFinding::Host(_))) {
        if !is_own_fault(core, call).await {
            return health.set_finding(probed, Some(ProbeFinding::Outage));
        }
        sleep(SECOND_CHANCE).await;
        failure = failure_of(core, call).await;
    }
    match (health.finding(probed), failure) {
        (Some(ProbeFinding::Host(_)), _) => {}
        (_, Some(problem)) => blame_host(core, probed, &problem),
        // A job has failed meanwhile, and its probe may show more.
        (Some(ProbeFinding::Open(other)), None) if other != *call => {}
        (_, None) => health.set_finding(probed, None),
    }
}

/// Runs a probe to its end. While it hangs, the host is blamed if it passes elsewhere.
async fn failure_of(core: &Core, call: &ProbeCall) -> Option<Problem> {
    let mut probing = pin!(probe(core, call));
    let blame_if_hanging = async {
        let mut patience = HANG;
        sleep(patience).await;
        while !is_own_fault(core, call).await {
            core.fleet.health.set_finding(&call.connection, Some(ProbeFinding::Outage));
            sleep(patience).await;
            patience = patience.saturating_mul(2);
        }
        sleep(SECOND_CHANCE).await;
        let why = format!("it has not returned in {}", shown::seconds(HANG.as_secs()));
        blame_host(core, &call.connection, &Problem::new(Code::Io, "a probe hangs", why, ""));
    };
    let outcome = tokio::select! {
        biased;
        outcome = &mut probing => outcome,
        () = blame_if_hanging => probing.await,
    };
    // A probe that could not run says nothing about the host.
    outcome.err().filter(|problem| !matches!(problem.code, Code::NoSession | Code::Interrupted))
}

fn blame_host(core: &Core, probed: &Probed, problem: &Problem) {
    let Problem { code, what, why, .. } = problem;
    tracing::warn!(connection = ?probed, %code, %what, %why, "this host has a fault: its work goes to others");
    let problem = Problem::new(*code, shown::truncated(what, ERROR_CHARS), shown::truncated(why, ERROR_CHARS), "");
    let fault = match probed {
        Some(name) => HostFault::Connection(name.clone(), problem),
        None => HostFault::Scratch(problem),
    };
    core.fleet.health.set_finding(probed, Some(ProbeFinding::Host(fault)));
}

async fn await_recovery(core: &Core, call: &ProbeCall, recovery: &mut HostRecovery) {
    let now = || u64::try_from(core.monotonic().as_millis()).unwrap_or(u64::MAX);
    recovery.fell_sick(now());
    loop {
        sleep(PROBE_INTERVAL).await;
        let began = Instant::now();
        let has_passed = core.may_act() && probe(core, call).await.is_ok() && began.elapsed() < HANG;
        // The probe may concern a folder or a right that has gone for all nodes since.
        let is_like_others =
            has_passed || call.connection.is_some() && passes_elsewhere(core, call).await == Some(false);
        if recovery.probed(is_like_others, now()) {
            return;
        }
    }
}

async fn probe(core: &Core, call: &ProbeCall) -> Result<(), Problem> {
    let outcome = core.act(|plane| async move {
        let Some(request) = call.request() else { return plane.probe_scratch().await };
        // Otherwise the probe could write into an empty mount point.
        core.require_lake(&request.connection).await?;
        plane.probe(request).await
    });
    outcome.await.map_err(|failure| failure.problem)
}

/// Scratch space is the host's own, whatever the others have.
async fn is_own_fault(core: &Core, call: &ProbeCall) -> bool {
    call.connection.is_none() || passes_elsewhere(core, call).await == Some(true)
}

/// `None` if that is not known, because some node has not answered.
async fn passes_elsewhere(core: &Core, call: &ProbeCall) -> Option<bool> {
    let needs = BTreeSet::from_iter(call.connection.clone().map(Shared::Connection));
    let mut peers: Vec<NodeId> = core.ledger.read(|state| {
        let others = state.active_except(core.node).map(|member| member.node);
        others.filter(|node| state.obstacle(*node, &needs).is_none()).collect()
    });
    peers.sort_by_cached_key(|_| core.random());
    let mut answers = FuturesUnordered::new();
    for peer in peers.into_iter().take(PEERS_ASKED) {
        answers.push(core.fleet.peers.call::<_, bool>(peer, Kind::Probe, call, PEER_DEADLINE));
    }
    let mut is_known = !answers.is_empty();
    while let Some(answer) = answers.next().await {
        match answer {
            Ok(true) => return Some(true),
            Ok(false) => {}
            Err(error) => {
                tracing::debug!(%error, "another node did not repeat a probe");
                is_known = false;
            }
        }
    }
    is_known.then_some(false)
}

/// Repeats another node's probe, unless this node's own fails or hangs.
pub(in crate::fleet) async fn answer(core: &Core, frame: &[u8]) -> Result<Vec<u8>, Problem> {
    let call: ProbeCall = decode_call(Kind::Probe, frame)?;
    let is_failing =
        matches!(core.fleet.health.finding(&call.connection), Some(ProbeFinding::Outage | ProbeFinding::Host(_)));
    let has_passed = !is_failing && core.may_act() && probe(core, &call).await.is_ok();
    encode_answer(frame, &has_passed)
}

/// The probe to run although no job has failed, if any.
fn routine_probe(core: &Core, state: &State, probed: &Probed) -> Option<ProbeCall> {
    if !core.has_peers(state) || !core.may_act() {
        return None;
    }
    match probed {
        None => Some(ProbeCall::default()),
        Some(name) => routine_request(core, state, name).map(ProbeCall::from),
    }
}

/// Requests to a store cost money, so only mounts are probed all the time. Other connections are probed while a call may be hanging.
fn routine_request(core: &Core, state: &State, name: &ConnectionName) -> Option<ProbeRequest> {
    let connection = core.config.connections.get(name)?;
    let item = Shared::Connection(name.clone());
    let may_hang = core.fleet.health.longest_call(core.monotonic()) >= PROBE_INTERVAL;
    let has_mount = connection.places().iter().any(|place| !is_object(place));
    if !(may_hang || has_mount) || state.mismatch(core.node, &item).is_some() {
        return None;
    }
    let is_local_lake = matches!(connection, Connection::Iceberg(lake) if !is_object(&lake.warehouse));
    let mut request = ProbeRequest { connection: name.clone(), reaches_engine: true, ..ProbeRequest::default() };
    let mut is_used = false;
    for record in state.policies().values().filter(|record| record.needs().contains(&item)) {
        let policy = &record.policy;
        let has_published = state.committed_of(&policy.name) > 0;
        let has_work =
            policy.follows && has_published || state.phases_of(&policy.name).any(|(phase, _)| phase.is_active());
        is_used |= has_work || may_hang;
        request.writes |= has_work && has_published && is_local_lake && policy.target_connection == *name;
        if has_work && policy.source_connection == *name {
            let table = record.migrations.last().and_then(|id| state.migration(*id));
            request.tables = Vec::from_iter(table.map(|table| table.dataset.clone()));
        }
    }
    is_used.then_some(request)
}
