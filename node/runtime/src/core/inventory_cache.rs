//! The last reading of where all tables are stored, and how long it may be used.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use skein_decisions::retire::Inventory;
use skein_model::ids::MigrationId;
use tokio::sync::watch;

/// No caller gets an inventory, or stored advice, that was finished longer ago.
pub(crate) const MAX_AGE: Duration = Duration::from_secs(10 * 60);
/// A request waits this long for an inventory. Its caller must then ask again.
pub(crate) const SLOW: Duration = Duration::from_secs(60);

/// A node's last inventory, and the demand for a new one. Times are monotonic.
#[derive(Debug, Default)]
pub(crate) struct InventoryCache {
    pub(crate) wanted_since: watch::Sender<Option<Duration>>,
    pub(crate) last: watch::Sender<Option<DatedInventory>>,
    /// For each table whose last request got no inventory in time, that request's `since`. Times are the fleet's milliseconds.
    unanswered: Mutex<BTreeMap<MigrationId, UnansweredRequest>>,
}

#[derive(Debug)]
struct UnansweredRequest {
    since: u64,
    expires_at: u64,
}

impl InventoryCache {
    pub(crate) fn remember(&self, migration: MigrationId, since: u64, now: u64) {
        let mut unanswered = self.unanswered.lock();
        unanswered.retain(|_, request| now <= request.expires_at);
        unanswered.insert(migration, UnansweredRequest { since, expires_at: now + MAX_AGE.as_secs() * 1_000 });
    }

    pub(crate) fn take_unanswered(&self, migration: MigrationId, now: u64) -> Option<u64> {
        let request = self.unanswered.lock().remove(&migration)?;
        (now <= request.expires_at).then_some(request.since)
    }
}

#[derive(Debug, Clone)]
pub(crate) struct DatedInventory {
    pub(crate) began: Duration,
    pub(crate) ended: Duration,
    pub(crate) inventory: Arc<Inventory>,
}

impl DatedInventory {
    pub(crate) fn serves(&self, since: Duration, now: Duration) -> bool {
        now <= self.ended + MAX_AGE && self.began >= since
    }
}
