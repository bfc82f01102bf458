//! What a node presents to its peers, exchangeable while it runs.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::RwLock;
use rustls::pki_types::{CertificateDer, PrivatePkcs8KeyDer};
use skein_model::ids::NodeId;
use skein_rpc::certificates::CertificateValidity;

use super::{Certificate, PkiError};

/// One set of credentials.
#[derive(derive_more::Debug)]
#[debug("Credentials(..)")]
pub struct Credentials {
    /// The certificates of the fleet's authority; a peer must have been signed by one of them.
    pub authorities: Vec<CertificateDer<'static>>,
    /// This node's certificate, then those between it and the authority, and the authority's, by whose hash a
    /// joiner knows the fleet.
    pub chain: Vec<CertificateDer<'static>>,
    /// The key of this node's certificate.
    pub key: PrivatePkcs8KeyDer<'static>,
    /// The validity of this node's certificate, and of the authority's.
    pub validities: [CertificateValidity; 2],
}

impl Credentials {
    /// What this node's certificate says.
    ///
    /// # Errors
    /// When it is not a node's.
    pub fn certificate(&self) -> Result<Certificate, PkiError> {
        let leaf = self.chain.first().ok_or_else(|| PkiError::Certificate("the chain is empty".to_owned()))?;
        Certificate::read(leaf)
    }
}

/// The present credentials of a node. Whoever holds it sees an exchange at once.
#[derive(Debug, Default)]
pub struct Identity {
    present: RwLock<Option<Arc<Credentials>>>,
    /// Peers whose last handshake failed because their certificate has expired. They have no other way to report it.
    expired_peers: RwLock<BTreeMap<NodeId, CertificateValidity>>,
}

impl Identity {
    /// An identity with credentials.
    #[must_use]
    pub fn new(credentials: Credentials) -> Self {
        Self { present: RwLock::new(Some(Arc::new(credentials))), ..Self::default() }
    }

    /// An identity without credentials: enough for a fabric in memory, refused by the one over QUIC.
    #[must_use]
    pub fn absent() -> Self {
        Self::default()
    }

    /// The credentials of this moment.
    #[must_use]
    pub fn present(&self) -> Option<Arc<Credentials>> {
        self.present.read().clone()
    }

    /// The peers that last presented an expired certificate.
    #[must_use]
    pub fn expired_peers(&self) -> BTreeMap<NodeId, CertificateValidity> {
        self.expired_peers.read().clone()
    }

    /// Records the outcome of a handshake: the peer's certificate if it has expired, or `None` if it is valid.
    pub(crate) fn note_peer(&self, peer: NodeId, expired: Option<CertificateValidity>) {
        let mut peers = self.expired_peers.write();
        match expired {
            Some(validity) => peers.insert(peer, validity),
            None => peers.remove(&peer),
        };
    }

    /// Replaces the credentials: handshakes from now on use the new ones, connections stay as they are.
    pub fn exchange(&self, credentials: Credentials) {
        *self.present.write() = Some(Arc::new(credentials));
    }
}
