//! The other nodes as the ledger reaches them: calls by node id.
//!
//! In: a fabric, addresses as they become known. Out: typed answers. Holds: [`Peers`], the book of addresses.
//! Not here: who is a member (the state), who is alive (gossip), what calls mean.

use std::collections::BTreeMap;
use std::fmt;
use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use parking_lot::RwLock;
use serde::Serialize;
use serde::de::DeserializeOwned;
use skein_model::ids::NodeId;
use skein_wire::Kind;

use super::FormatInUse;
use crate::fabric::route::Route;
use crate::fabric::{Address, CallError, DialFault, Fabric};

/// The other nodes. A node that is alone reaches nobody.
#[derive(Default, derive_more::Debug)]
#[debug("Peers({:?})", fabric.get())]
pub struct Peers {
    fabric: OnceLock<Arc<dyn Fabric>>,
    routes: RwLock<BTreeMap<NodeId, Route>>,
    format: FormatInUse,
}

impl Peers {
    /// Nobody can be reached, and nobody will.
    #[must_use]
    pub fn alone() -> Arc<Self> {
        Arc::default()
    }

    /// Reaches others through `fabric`.
    #[must_use]
    pub fn through(fabric: Arc<dyn Fabric>) -> Arc<Self> {
        let peers = Self::default();
        // It is new, so nothing is set yet.
        let _ = peers.fabric.set(fabric);
        Arc::new(peers)
    }

    /// The fabric, if there is one.
    #[must_use]
    pub fn fabric(&self) -> Option<&Arc<dyn Fabric>> {
        self.fabric.get()
    }

    /// The format in which they are called.
    pub fn format(&self) -> &FormatInUse {
        &self.format
    }

    /// Takes the IP address that a node has stated. One that was just admitted may have port 0, which is ignored.
    pub fn learn(&self, node: NodeId, address: SocketAddr) {
        if Address::Ip(address).can_be_dialled() {
            self.routes.write().entry(node).or_default().report(address);
        }
    }

    /// Takes the address that the ledger has for a node.
    pub fn learn_advertised(&self, node: NodeId, address: Address) {
        if address.can_be_dialled() {
            self.routes.write().entry(node).or_default().advertise(address);
        }
    }

    /// Takes the IP addresses of a node's advertised name; none if it does not resolve.
    pub fn learn_resolved(&self, node: NodeId, found: &[SocketAddr]) {
        if let Some(fabric) = self.fabric.get()
            && let Some(route) = self.routes.write().get_mut(&node)
        {
            route.resolve(found, |address| fabric.fault(address, Some(node)).is_some());
        }
    }

    /// Forgets where a node was, and closes its connections.
    pub fn forget(&self, node: NodeId) {
        self.routes.write().remove(&node);
        if let Some(fabric) = self.fabric.get() {
            fabric.forget(node);
        }
    }

    /// Where a node is, as far as known.
    #[must_use]
    pub fn address(&self, node: NodeId) -> Option<SocketAddr> {
        self.routes.read().get(&node)?.current
    }

    /// Where to dial the node that states the address `reported`. Behind NAT, its name can lead elsewhere.
    #[must_use]
    pub fn translate(&self, reported: SocketAddr) -> SocketAddr {
        let routes = self.routes.read();
        if routes.values().any(|route| route.current == Some(reported)) {
            return reported;
        }
        routes
            .values()
            .find(|route| route.reported == Some(reported))
            .and_then(|route| route.current)
            .unwrap_or(reported)
    }

    /// The last error of the connection to a node; None if it works, or has not been tried lately.
    #[must_use]
    pub fn fault(&self, node: NodeId) -> Option<DialFault> {
        let routes = self.routes.read();
        let route = routes.get(&node)?;
        let unresolved = route.is_unresolved().then_some(DialFault::Unresolved);
        let Some(address) = route.current else { return unresolved };
        let fault = self.fabric.get()?.fault(address, Some(node))?;
        unresolved.or(Some(fault))
    }

    /// The measured round trip to a node, if this node is connected to it.
    #[must_use]
    pub fn round_trip(&self, node: NodeId) -> Option<Duration> {
        self.fabric.get()?.round_trip(self.address(node)?)
    }

    /// Every node whose address or DNS name is known.
    #[must_use]
    pub fn known(&self) -> Vec<NodeId> {
        self.routes.read().keys().copied().collect()
    }

    /// Calls a node.
    ///
    /// # Errors
    /// As of [`Fabric::call`]; a call that cannot be encoded was surely not made.
    pub async fn call<Q, A>(&self, to: NodeId, kind: Kind, question: &Q, deadline: Duration) -> Result<A, CallError>
    where
        Q: Serialize + ?Sized,
        A: DeserializeOwned,
    {
        let frame = self.format.get().encode(kind, question).map_err(|error| unreachable(&error))?;
        self.call_frame(to, frame, deadline).await
    }

    /// Calls a node with a frame that is encoded already.
    ///
    /// # Errors
    /// As of [`Peers::call`].
    pub async fn call_frame<A: DeserializeOwned>(
        &self,
        to: NodeId,
        frame: Vec<u8>,
        deadline: Duration,
    ) -> Result<A, CallError> {
        let fabric = self.fabric.get().ok_or_else(|| unreachable(&"this node is alone: it has no fabric"))?;
        let at = self.address(to).ok_or_else(|| unreachable(&format!("the address of node {to} is not known")))?;
        let kind = skein_wire::kind_of(&frame).map_err(|error| unreachable(&error))?;
        let answer = fabric.call(at, Some(to), frame, deadline).await?;
        // It was carried out, and its answer is lost on us.
        skein_wire::decode_answer(kind, &answer).map_err(|error| CallError::Unknown { why: error.to_string() })
    }
}

fn unreachable(why: &dyn fmt::Display) -> CallError {
    CallError::Unreachable { why: why.to_string() }
}
