//! The last reading of where all tables are stored, and how long it may be used.

use std::sync::Arc;
use std::time::Duration;

use skein_decisions::lifecycle::retire::Inventory;
use tokio::sync::watch;

/// No caller gets an inventory that was finished longer ago.
const MAX_AGE: Duration = Duration::from_secs(10 * 60);
/// A request waits this long for an inventory. Its caller must then ask again.
pub const SLOW: Duration = Duration::from_secs(60);

/// A node's last inventory, and the demand for a new one. Times are monotonic.
#[derive(Debug, Default)]
pub(crate) struct InventoryCache {
    pub(crate) wanted_since: watch::Sender<Option<Duration>>,
    pub(crate) last: watch::Sender<Option<DatedInventory>>,
}

#[derive(Debug)]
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
