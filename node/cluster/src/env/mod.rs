//! Everything that reaches a node from outside, as one struct of traits.
//!
//! In: implementations, chosen by the caller. Out: [`Env`], which every part of the node is given.
//! [`system`] implements it over a real machine, `skein-testing` in memory. The traits are in [`crate::host`].
//!
//! Timers are not in here: they are tokio's, on the runtime of the caller, who may pause its time.

pub mod system;

use std::sync::Arc;

use skein_model::data_plane::DataPlane;

use crate::fabric::Fabrics;
use crate::fabric::quic::QuicHost;
use crate::host::{Blocking, Clock, Entropy, LedgerDisk, LogLines, Network, NodeFiles, Outbound, Processors, Provider};

/// What a node has of the world. Cheap to clone; clones are the same world.
#[derive(Clone, derive_more::Debug)]
#[debug("Env({ledger_disk:?}, {files:?}, {network:?}, {fabrics:?})")]
pub struct Env {
    /// Wall clock and monotonic clock.
    pub clock: Arc<dyn Clock>,
    /// Random bytes.
    pub entropy: Arc<dyn Entropy>,
    /// Runs what would block the async threads.
    pub blocking: Arc<dyn Blocking>,
    /// The machine's cores.
    pub processors: Arc<dyn Processors>,
    /// Storage of the ledger.
    pub ledger_disk: Arc<dyn LedgerDisk>,
    /// Small files of the node: tokens, its identity.
    pub files: Arc<dyn NodeFiles>,
    /// Sockets.
    pub network: Arc<dyn Network>,
    /// Calls to other nodes.
    pub fabrics: Arc<dyn Fabrics>,
    /// Calls to programs outside of the fleet.
    pub outbound: Arc<dyn Outbound>,
    /// Starts and stops the machines of the pool.
    pub provider: Option<Arc<dyn Provider>>,
    /// Runs the commands that stop and start writers.
    pub programs: Option<Arc<dyn crate::host::Programs>>,
    /// Works on the repositories that policies name.
    pub forges: Option<Arc<dyn crate::host::Forges>>,
    /// The node's own log.
    pub log: Arc<dyn LogLines>,
    /// Moves the bytes of migrations. A program that only founds or recovers a ledger has none.
    pub data_plane: Option<Arc<dyn DataPlane>>,
}

impl From<&Env> for QuicHost {
    fn from(env: &Env) -> Self {
        Self {
            network: env.network.clone(),
            blocking: env.blocking.clone(),
            entropy: env.entropy.clone(),
            clock: env.clock.clone(),
        }
    }
}
