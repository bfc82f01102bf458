//! On the leader: moves followed tables to nodes that have fewer. One node decides for all, so that two owners never fill
//! the same gap.

use std::sync::Arc;
use std::time::Duration;

use skein_decisions::fleet::spreading::{Steadiness, transfers};
use tokio::time::sleep;

use crate::core::Core;

/// The pause between two steps.
const PAUSE: Duration = Duration::from_secs(10);

/// Spreads followed tables for as long as the node runs.
pub(crate) async fn spread(core: Arc<Core>) {
    let mut steadiness = Steadiness::default();
    loop {
        crate::core::idle::until_followed(&core).await;
        sleep(PAUSE).await;
        // Every node observes, so that a new leader need not wait again.
        let now = u64::try_from(core.monotonic().as_millis()).unwrap_or(u64::MAX);
        let mut nodes = core.ledger.read(|state| steadiness.observe(state, now));
        if nodes.len() < 2 || !core.ledger.is_leader() || !core.may_act() {
            continue;
        }
        nodes.retain(|node| !core.fleet.gossip.is_leaving(*node));
        for entry in core.ledger.read(|state| transfers(state, &nodes)) {
            if let Err(error) = core.record(entry).await {
                tracing::warn!(%error, "followed tables were not moved; their spread is decided again");
                break;
            }
        }
    }
}
