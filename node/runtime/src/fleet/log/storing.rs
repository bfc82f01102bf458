//! Moves this node's warnings and errors into the ledger: at once as a rule, and at a limited rate in a flood.
//!
//! The lines that this module logs name no migration. They are therefore never queued, and a failure cannot feed itself.

use std::sync::Arc;
use std::time::Duration;

use skein_ledger::Entry;
use skein_ledger::logs::LoggedWarnings;
use skein_model::ids::MigrationId;
use tokio::time::{Instant, sleep, timeout};

use crate::core::Core;

/// The sustained rate of the whole fleet. Each active node has an equal share.
const FLEET_BYTES_PER_SECOND: u64 = 32 << 10;
/// Added to the size of each entry, so that the rate also limits the number of commits.
const ENTRY_OVERHEAD_BYTES: u64 = 2 << 10;
/// A node may use its share of this much time in advance.
const BURST: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_millis(100);
const RETRY_BACKOFF: Duration = Duration::from_secs(1);
/// How long a stopping node waits for its last lines.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(3);

/// Stores lines for as long as the node runs.
pub(in crate::fleet) async fn run(core: Arc<Core>) {
    let Some(queue) = core.env.log.warnings() else { return };
    let mut used_until = Instant::now();
    loop {
        queue.filled().await;
        // A draining node is about to be removed, so it ignores the rate.
        while used_until > Instant::now() + BURST && !core.fleet.is_draining(&core) {
            sleep(POLL_INTERVAL).await;
        }
        let (warnings, nodes) = core.ledger.read(|state| {
            let warnings = queue.take(|id| state.migration(id).is_some_and(|migration| migration.phase.is_stopped()));
            (warnings, state.active().count())
        });
        if !core.fleet.is_draining(&core) {
            used_until = used_until.max(Instant::now()) + cost(&warnings, nodes);
        }
        store(&core, Entry::WarningsLogged(core.node, Box::new(warnings))).await;
        queue.confirm();
    }
}

/// Waits a short time until the lines of a stopping node are stored.
pub async fn flush_warnings(core: &Core) {
    let Some(queue) = core.env.log.warnings() else { return };
    let stored = async {
        while !queue.is_stored() {
            sleep(POLL_INTERVAL).await;
        }
    };
    if timeout(FLUSH_TIMEOUT, stored).await.is_err() {
        tracing::warn!("the last warnings of migrations were not stored in the ledger; only this log has them");
    }
}

/// The time in which one of `nodes` nodes earns an entry.
fn cost(warnings: &LoggedWarnings, nodes: usize) -> Duration {
    let lines: u64 = warnings.lines.iter().map(|(_, line)| line.bytes()).sum();
    let dropped = size_of_val::<[MigrationId]>(&warnings.dropped) as u64;
    let bytes = ENTRY_OVERHEAD_BYTES + lines + dropped;
    Duration::from_millis(bytes * nodes.max(1) as u64 * 1000 / FLEET_BYTES_PER_SECOND)
}

async fn store(core: &Core, entry: Entry) {
    let mut is_reported = false;
    while let Err(error) = core.record(entry.clone()).await {
        if !is_reported {
            tracing::warn!(%error, "warnings of migrations cannot be stored in the ledger now; this node keeps trying");
            is_reported = true;
        }
        sleep(RETRY_BACKOFF).await;
    }
}
