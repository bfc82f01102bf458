//! What a node knows of its fleet, in memory. The tasks of `fleet` keep it current; only the ledger has authority.

pub mod certificates;
mod fitness;
pub mod gossip;
pub(crate) mod guests;
pub(crate) mod health;
pub(crate) mod heard;
pub(crate) mod history;
pub mod session;
pub(super) mod slot_times;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use skein_decisions::fleet::load::PeerLoad;
use skein_model::ids::NodeId;
use skein_node_cluster::ledger::Peers;
use tokio::sync::watch;

use super::Core;
use gossip::Gossip;
use guests::BorrowedBatches;
use health::HostHealth;
use heard::LastHeard;
use history::History;
use session::Session;
use skein_node_config::FleetConfig;

/// A node's part in the fleet.
pub struct Fleet {
    pub(crate) node: NodeId,
    /// The `fleet` section of the configuration, or its defaults for a node that is alone.
    pub config: FleetConfig,
    /// The way to call other nodes.
    pub peers: Arc<Peers>,
    /// Says whether this node may act.
    pub session: Session,
    /// The other nodes' latest hints about their load.
    pub gossip: Gossip,
    pub(crate) heard: LastHeard,
    pub(crate) health: HostHealth,
    /// The batches that this node runs for others.
    pub guests: BorrowedBatches,
    /// How busy the nodes were.
    pub(crate) history: History,
    /// What this node has and what it has room for, as its dispatcher said last.
    pub load: watch::Sender<PeerLoad>,
    /// This node is leaving: it begins nothing more.
    leaving: AtomicBool,
}

impl Fleet {
    /// Of a node that has opened nothing yet. `inbox` brings gossip.
    pub fn new(node: NodeId, config: FleetConfig, peers: Arc<Peers>, inbox: gossip::Inbox, slots: usize) -> Self {
        let alone = peers.fabric().is_none();
        let slots = u32::try_from(slots).unwrap_or(u32::MAX);
        let load = PeerLoad { node, slots, free: slots, ..PeerLoad::default() };
        Self {
            node,
            session: Session::new(alone, config.session_millis),
            gossip: Gossip::new(inbox),
            heard: LastHeard::default(),
            health: HostHealth::default(),
            guests: BorrowedBatches::default(),
            history: History::default(),
            load: watch::Sender::new(load),
            leaving: AtomicBool::new(false),
            config,
            peers,
        }
    }

    /// Begins nothing more.
    pub fn leave(&self) {
        self.leaving.store(true, Ordering::Release);
    }

    /// Whether this node is on its way out.
    pub(crate) fn is_leaving(&self) -> bool {
        self.leaving.load(Ordering::Acquire)
    }

    /// Whether this node shall own nothing: it is leaving, or a person said so.
    pub fn is_draining(&self, core: &Core) -> bool {
        self.is_leaving() || core.ledger.read(|state| state.member(self.node).is_some_and(|member| member.draining))
    }
}
