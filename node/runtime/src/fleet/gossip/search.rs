//! Finds peers by their DNS names, and logs why a peer cannot be reached.
//!
//! A name is resolved again for every attempt to reach a missing peer. This runs beside the calls, so that a slow name server delays
//! no heartbeat or election.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use chitchat::ChitchatHandle;
use futures::future::join_all;
use skein_ledger::Standing;
use skein_model::ids::NodeId;
use skein_node_cluster::fabric::{Address, DialFault, Fabric};
use tokio::time::{sleep, timeout};

use crate::core::Core;

/// Pause between attempts to reach the missing peers.
const SEARCH_PAUSE: Duration = Duration::from_secs(1);
/// How often a node resolves its own name. The record of a new container can change after the node has started.
const OWN_NAME_PAUSE: Duration = Duration::from_secs(5);

/// An address at which this node looks for a peer.
struct MissingPeer {
    address: Address,
    /// None for a seed, where any member may answer.
    node: Option<NodeId>,
}

/// The members that this node does not reach. The seeds are added if there are any such members, or if it knows none yet.
fn missing_peers(core: &Core) -> Vec<MissingPeer> {
    let live = core.fleet.gossip.live();
    let mut missing = Vec::new();
    let is_known = core.ledger.read(|state| {
        for member in state.members().values().filter(|one| one.node != core.node && one.standing != Standing::Removed)
        {
            let is_reached = live.contains_key(&member.node)
                && core.fleet.peers.address(member.node).is_some()
                && core.fleet.peers.fault(member.node).is_none();
            if !is_reached && let Ok(address) = member.seat.address.parse() {
                missing.push(MissingPeer { address, node: Some(member.node) });
            }
        }
        state.member(core.node).is_some()
    });
    if !is_known || !missing.is_empty() {
        for address in core.first_peers.iter().chain(&core.fleet.config.seed) {
            if missing.iter().all(|peer| peer.address != *address) {
                missing.push(MissingPeer { address: address.clone(), node: None });
            }
        }
    }
    missing
}

/// Resolves the names of missing peers and greets them, until the future is dropped.
pub(super) async fn follow_names(core: &Core, bound: SocketAddr, gossip: &ChitchatHandle) {
    loop {
        let mut named = missing_peers(core);
        named.retain(|peer| matches!(peer.address, Address::Name { .. }));
        join_all(named.iter().map(|peer| resolve_and_greet(core, bound, gossip, peer))).await;
        sleep(SEARCH_PAUSE).await;
    }
}

async fn resolve_and_greet(core: &Core, bound: SocketAddr, gossip: &ChitchatHandle, peer: &MissingPeer) {
    let found = peer.address.resolve(core.env.network.as_ref(), bound).await.unwrap_or_else(|error| {
        tracing::debug!(address = %peer.address, %error, "a peer's name does not resolve");
        Vec::new()
    });
    if let Some(node) = peer.node {
        core.fleet.peers.learn_resolved(node, &found);
    }
    for address in found {
        if let Err(error) = gossip.gossip(address) {
            tracing::debug!(%error, "gossip cannot be sent");
        }
    }
}

/// Logs each connection error once, until the future is dropped. A node that is joining has no API yet, so only its log can tell.
pub(super) async fn log_faults(core: &Core, fabric: &dyn Fabric) {
    let mut logged: BTreeMap<(Option<NodeId>, Address), DialFault> = BTreeMap::new();
    loop {
        sleep(SEARCH_PAUSE).await;
        let missing = missing_peers(core);
        logged.retain(|(_, address), _| missing.iter().any(|peer| peer.address == *address));
        let has_left = |node| core.ledger.read(|state| state.standing_of(node) == Some(Standing::Left));
        for MissingPeer { address, node } in missing {
            let fault = match (node, &address) {
                (Some(node), _) if !has_left(node) => core.fleet.peers.fault(node),
                (None, Address::Ip(seed)) if core.session_number().is_none() => fabric.fault(*seed, None),
                _ => None,
            };
            if let Some(fault) = fault
                && logged.insert((node, address.clone()), fault) != Some(fault)
            {
                tracing::warn!(why = fault.describe(&address.to_string()), "a peer cannot be reached");
            }
        }
    }
}

/// The IP address that this node states in gossip.
pub(super) async fn own_address(core: &Core, bound: SocketAddr) -> SocketAddr {
    let advertised = core.fleet.config.advertised(bound);
    let answer = timeout(SEARCH_PAUSE, advertised.resolve_own(core.env.network.as_ref(), bound)).await;
    answer.unwrap_or_else(|elapsed| Err(elapsed.into())).unwrap_or_else(|error| {
        tracing::warn!(%advertised, %error, "fleet.advertise does not resolve; until it does, this node tells its peers where it listens");
        bound
    })
}

/// Waits until this node's name leads to another address than `stated`, and returns that address.
pub(super) async fn own_address_changed(core: &Core, bound: SocketAddr, stated: SocketAddr) -> SocketAddr {
    let advertised = core.fleet.config.advertised(bound);
    loop {
        sleep(OWN_NAME_PAUSE).await;
        match advertised.resolve_own(core.env.network.as_ref(), bound).await {
            Ok(address) if address == stated => {}
            Ok(address) => return address,
            Err(error) => tracing::debug!(%advertised, %error, "fleet.advertise does not resolve"),
        }
    }
}
