//! What gossip says of the other nodes.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use parking_lot::Mutex;
use skein_decisions::fleet::load::PeerLoad;
use skein_model::ids::NodeId;
use skein_rpc::certificates::CertificateValidity;
use tokio::sync::mpsc;

/// Messages that wait to be taken; more are dropped, gossip comes again.
const INBOX: usize = 256;

/// Where gossip of others comes in.
pub type Inbox = mpsc::Receiver<(SocketAddr, Vec<u8>)>;

/// Makes the two ends of an inbox.
pub fn inbox() -> (mpsc::Sender<(SocketAddr, Vec<u8>)>, Inbox) {
    mpsc::channel(INBOX)
}

/// What is heard of a node.
#[derive(Debug, Clone, PartialEq)]
pub struct PeerStatus {
    /// Where it is.
    pub(crate) address: SocketAddr,
    /// What it has and has room for.
    pub(crate) load: Option<PeerLoad>,
    /// It is about to leave.
    pub(crate) leaving: bool,
    /// It can sign certificates.
    pub(crate) signer: bool,
    /// Its certificates.
    pub(crate) certificates: Vec<CertificateValidity>,
}

/// What this node hears.
pub struct Gossip {
    inbox: Mutex<Option<Inbox>>,
    heard: Mutex<BTreeMap<NodeId, PeerStatus>>,
}

impl Gossip {
    pub(crate) fn new(inbox: Inbox) -> Self {
        Self { inbox: Mutex::new(Some(inbox)), heard: Mutex::default() }
    }

    /// The inbox, for the one task that reads it.
    pub(crate) fn take_inbox(&self) -> Option<Inbox> {
        self.inbox.lock().take()
    }

    pub(crate) fn set_live(&self, live: BTreeMap<NodeId, PeerStatus>) {
        *self.heard.lock() = live;
    }

    /// The nodes that seem to live, this one included.
    pub fn live(&self) -> BTreeMap<NodeId, PeerStatus> {
        self.heard.lock().clone()
    }

    /// What was heard of a node.
    pub(crate) fn said(&self, node: NodeId) -> Option<PeerStatus> {
        self.heard.lock().get(&node).cloned()
    }

    /// Whether a node said that it leaves.
    pub(crate) fn is_leaving(&self, node: NodeId) -> bool {
        self.said(node).is_some_and(|said| said.leaving)
    }
}
