//! The state that the tasks for certificates share.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use parking_lot::Mutex;
use skein_node_cluster::pki::Authority;
use skein_rpc::certificates::CertificateValidity;

/// This node's authority, and facts about certificates for the status.
#[derive(Default)]
pub struct CertificateState {
    authority: OnceLock<Arc<Authority>>,
    /// Held while the authority's key is written.
    pub(crate) storing: tokio::sync::Mutex<()>,
    api: Mutex<Vec<CertificateValidity>>,
    /// The monotonic time since which too few running nodes can sign.
    shortage_since: Mutex<Option<Duration>>,
}

impl CertificateState {
    pub(crate) fn new(authority: Option<Arc<Authority>>) -> Self {
        Self { authority: authority.map(OnceLock::from).unwrap_or_default(), ..Self::default() }
    }

    /// The authority, if this node has its key.
    pub fn authority(&self) -> Option<Arc<Authority>> {
        self.authority.get().cloned()
    }

    /// Makes this node a signer, and returns its authority.
    pub fn set_authority(&self, authority: Authority) -> Arc<Authority> {
        self.authority.get_or_init(|| Arc::new(authority)).clone()
    }

    /// Records the certificates that the API presents.
    pub fn set_api(&self, certificates: Vec<CertificateValidity>) {
        *self.api.lock() = certificates;
    }

    pub(crate) fn of_api(&self) -> Vec<CertificateValidity> {
        self.api.lock().clone()
    }

    pub(crate) fn note_shortage(&self, is_short: bool, now: Duration) {
        let mut since = self.shortage_since.lock();
        *since = is_short.then_some(since.unwrap_or(now));
    }

    /// How long too few running nodes have been able to sign.
    pub(crate) fn shortage(&self, now: Duration) -> Duration {
        now.saturating_sub(self.shortage_since.lock().unwrap_or(now))
    }
}
