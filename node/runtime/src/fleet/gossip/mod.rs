//! Gossip: what nodes say of themselves, carried from node to node. A hint, never authority.
//!
//! In: this node's load, messages of others. Out: who seems to live, and what each has and has room for. Holds: chitchat
//! over the fabric, and what it last heard. Not here: the fabric, who is a member (the ledger).

mod search;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use chitchat::transport::{Socket, Transport};
use chitchat::{
    ChitchatConfig, ChitchatHandle, ChitchatId, ChitchatMessage, Deserializable, FailureDetectorConfig, Serializable,
    spawn_chitchat,
};
use skein_decisions::fleet::load::PeerLoad;
use skein_ledger::Standing;
use skein_model::ids::NodeId;
use skein_node_cluster::fabric::{Address, Fabric};
use skein_node_cluster::ledger::Peers;
use skein_rpc::peer;
use skein_wire::Kind;
use tokio::time::sleep;

use crate::core::Core;
use crate::core::membership::gossip::{Inbox, PeerStatus};

/// A node talks to a few others this often.
const INTERVAL: Duration = Duration::from_millis(500);
/// What is forgotten of a dead node, after this time: a restart within it is no news to anybody.
const DEAD_GRACE: Duration = Duration::from_secs(15 * 60);
/// Identities that are kept. chitchat's digest of 1,200 overflows a message; with more than this it is begun anew.
const MAX_IDENTITIES: usize = 1000;
/// Longest value that is read of a peer.
const MAX_VALUE_BYTES: usize = 1024;

const LOAD: &str = "load";
const LEAVING: &str = "leaving";
const SIGNER: &str = "signer";
const CERTIFICATES: &str = "certificates";

/// Talks for as long as the node runs.
pub(super) async fn talk(core: Arc<Core>) {
    let Some(fabric) = core.fleet.peers.fabric().cloned() else { return };
    let Some(inbox) = core.fleet.gossip.take_inbox() else { return };
    // One inbox outlives every beginning.
    let inbox = Arc::new(tokio::sync::Mutex::new(inbox));
    let mut address = search::own_address(&core, fabric.address()).await;
    // Peers remember how far each identity has counted, so every beginning needs a new one.
    let mut generation = core.ledger.boot().boots << u32::BITS;
    loop {
        generation += 1;
        match begin(&core, &fabric, &inbox, ChitchatId::new(name(core.node), generation, address)).await {
            Ok(handle) => {
                tokio::select! {
                    biased;
                    () = converse(&core, &handle) => {}
                    () = search::follow_names(&core, fabric.address(), &handle) => {}
                    () = search::log_faults(&core, fabric.as_ref()) => {}
                    moved = search::own_address_changed(&core, fabric.address(), address) => address = moved,
                }
                if let Err(error) = handle.shutdown().await {
                    tracing::warn!(%error, "gossip did not end cleanly");
                }
            }
            Err(error) => tracing::warn!(%error, "gossip does not begin"),
        }
        sleep(INTERVAL).await;
    }
}

type SharedInbox = Arc<tokio::sync::Mutex<Inbox>>;

async fn begin(
    core: &Core,
    fabric: &Arc<dyn Fabric>,
    inbox: &SharedInbox,
    id: ChitchatId,
) -> anyhow::Result<ChitchatHandle> {
    let address = id.gossip_advertise_addr;
    // chitchat would resolve names by itself, outside of the Env.
    let seeds = core.seeds().into_iter().filter(|seed| matches!(seed, Address::Ip(_)));
    let config = ChitchatConfig {
        chitchat_id: id,
        cluster_id: "skein".to_owned(),
        gossip_interval: INTERVAL,
        listen_addr: address,
        seed_nodes: seeds.map(|seed| seed.to_string()).collect(),
        failure_detector_config: FailureDetectorConfig {
            dead_node_grace_period: DEAD_GRACE,
            initial_interval: INTERVAL,
            ..FailureDetectorConfig::default()
        },
        marked_for_deletion_grace_period: DEAD_GRACE,
        catchup_callback: None,
        extra_liveness_predicate: None,
    };
    let carrier =
        GossipTransport { fabric: fabric.clone(), peers: core.fleet.peers.clone(), inbox: inbox.clone(), address };
    spawn_chitchat(config, Vec::new(), &carrier).await
}

/// Says what is new and listens, until there are too many identities.
async fn converse(core: &Core, handle: &ChitchatHandle) {
    let mut said = (String::new(), false, false);
    loop {
        let load = serde_json::to_string(&*core.fleet.load.borrow()).unwrap_or_default();
        let now = (load, core.fleet.is_leaving(), core.is_signer());
        let certificates = serde_json::to_string(&super::admission::certificates::own(core)).unwrap_or_default();
        let live = handle.chitchat();
        let (heard, identities) = {
            let mut chitchat = live.lock().await;
            if now != said {
                let own = chitchat.self_node_state();
                own.set(LOAD, &now.0);
                own.set(LEAVING, if now.1 { "1" } else { "0" });
                own.set(SIGNER, if now.2 { "1" } else { "0" });
                said = now;
            }
            // Setting an unchanged value sends nothing.
            chitchat.self_node_state().set(CERTIFICATES, certificates);
            let mut heard = BTreeMap::new();
            // A node's earlier identity seems alive for a while. The latest one comes last, and replaces it.
            let mut ids: Vec<&ChitchatId> = chitchat.live_nodes().collect();
            ids.sort_unstable();
            for id in ids {
                let (Some(node), Some(state)) = (number(&id.node_id), chitchat.node_state(id)) else { continue };
                let value = |key| state.get(key).filter(|value| value.len() <= MAX_VALUE_BYTES);
                let load = value(LOAD).and_then(|text| serde_json::from_str::<PeerLoad>(text).ok());
                let said = PeerStatus {
                    address: id.gossip_advertise_addr,
                    load: load.filter(|load| load.node == node),
                    leaving: value(LEAVING) == Some("1"),
                    signer: value(SIGNER) == Some("1"),
                    certificates: value(CERTIFICATES)
                        .and_then(|text| serde_json::from_str(text).ok())
                        .unwrap_or_default(),
                };
                heard.insert(node, said);
            }
            (heard, chitchat.node_states().len())
        };
        greet(core, handle, &heard);
        for (node, said) in heard.iter().filter(|(node, _)| **node != core.node) {
            // Newer than what the ledger says; whoever answers there must prove who it is.
            core.fleet.peers.learn(*node, said.address);
        }
        let members = core.ledger.read(|state| state.members().len());
        core.fleet
            .gossip
            .set_live(heard.into_iter().filter(|(node, _)| members == 0 || is_member(core, *node)).collect());
        if identities > MAX_IDENTITIES {
            tracing::error!(identities, most = MAX_IDENTITIES, "too many identities in gossip: it is begun again");
            return;
        }
        sleep(INTERVAL).await;
    }
}

fn is_member(core: &Core, node: NodeId) -> bool {
    core.ledger.read(|state| state.is_member(node))
}

/// Talks to members that chitchat cannot reach by itself: one that is not heard, and one that does not know its own IP address.
fn greet(core: &Core, handle: &ChitchatHandle, heard: &BTreeMap<NodeId, PeerStatus>) {
    let random = core.random();
    let unheard: Vec<SocketAddr> = core.ledger.read(|state| {
        let members = state.members().values().filter(|member| member.standing != Standing::Removed);
        let others = members.filter(|member| member.node != core.node && !heard.contains_key(&member.node));
        others.filter_map(|member| core.fleet.peers.address(member.node)).collect()
    });
    let unplaced = heard.iter().filter(|(_, said)| said.address.ip().is_unspecified());
    let unplaced: Vec<SocketAddr> = unplaced.filter_map(|(node, _)| core.fleet.peers.address(*node)).collect();
    for group in [unheard, unplaced].iter().filter(|group| !group.is_empty()) {
        let chosen = usize::try_from(random % group.len() as u64).unwrap_or_default();
        if let Err(error) = handle.gossip(group[chosen]) {
            tracing::debug!(%error, "gossip cannot be sent");
        }
    }
}

/// A node's name in gossip.
fn name(node: NodeId) -> String {
    format!("{:010x}", node.0)
}

fn number(name: &str) -> Option<NodeId> {
    u64::from_str_radix(name, 16).ok().map(NodeId)
}

/// Carries chitchat's messages over the fabric.
#[derive(Clone)]
struct GossipTransport {
    fabric: Arc<dyn Fabric>,
    peers: Arc<Peers>,
    inbox: SharedInbox,
    address: SocketAddr,
}

#[async_trait]
impl Transport for GossipTransport {
    async fn open(&self, _: SocketAddr) -> Result<Box<dyn Socket>, anyhow::Error> {
        Ok(Box::new(self.clone()))
    }
}

#[async_trait]
impl Socket for GossipTransport {
    async fn send(&mut self, to: SocketAddr, message: ChitchatMessage) -> Result<(), anyhow::Error> {
        let mut bytes = Vec::new();
        message.serialize(&mut bytes);
        let gossip = peer::Gossip { from: self.address.to_string(), message: bytes };
        match self.peers.format().get().encode(Kind::Gossip, &gossip) {
            Ok(frame) => self.fabric.cast(self.peers.translate(to), frame),
            Err(error) => tracing::warn!(%error, "a message of gossip is too large"),
        }
        Ok(())
    }

    async fn recv(&mut self) -> Result<(SocketAddr, ChitchatMessage), anyhow::Error> {
        loop {
            let received = self.inbox.lock().await.recv().await;
            let Some((from, bytes)) = received else { return std::future::pending().await };
            match ChitchatMessage::deserialize(&mut bytes.as_slice()) {
                Ok(message) => return Ok((from, message)),
                Err(error) => tracing::debug!(%error, %from, "a message of gossip does not read"),
            }
        }
    }
}
