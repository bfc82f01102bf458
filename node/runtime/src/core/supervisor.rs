//! The way from other parts of the node to its actors.

use std::sync::Arc;

use skein_decisions::fleet::load::PeerLoad;
use skein_ledger::entry::Fence;
use tokio::sync::oneshot;

/// The messages that the supervisor takes from outside the actors. A supervisor that has stopped drops them.
pub trait SupervisorMailbox: Send + Sync {
    /// Asks for a batch that `thief` may run.
    fn steal(&self, thief: PeerLoad, reply: oneshot::Sender<StealResponse>);
    /// Makes the dispatcher look for work again.
    fn wake(&self);
}

/// The way to the actors; without any, nothing happens.
#[derive(Clone, Default, derive_more::Debug)]
#[debug("SupervisorHandle")]
pub struct SupervisorHandle(Option<Arc<dyn SupervisorMailbox>>);

/// What is given to a node that asks for work.
#[derive(Debug, Default)]
pub struct StealResponse {
    /// Whole migrations: the ledger must say so yet.
    pub whole: Vec<Fence>,
    /// Batches that are being handed over.
    pub lent: u32,
}

impl SupervisorHandle {
    /// A handle of the running supervisor.
    pub fn new(supervisor: impl SupervisorMailbox + 'static) -> Self {
        Self(Some(Arc::new(supervisor)))
    }

    /// What may be given to `thief`; nothing when the actors do not run.
    pub(crate) async fn steal(&self, thief: PeerLoad) -> Option<StealResponse> {
        let (reply, replied) = oneshot::channel();
        self.0.as_ref()?.steal(thief, reply);
        replied.await.ok()
    }

    /// Makes the dispatcher look for work again.
    pub(crate) fn wake(&self) {
        if let Some(supervisor) = &self.0 {
            supervisor.wake();
        }
    }
}
