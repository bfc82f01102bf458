//! When the leader last heard each node, and in which condition.

use std::collections::BTreeMap;
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};
use skein_decisions::fleet::conditions::HostConditions;
use skein_model::ids::NodeId;

#[derive(Debug, Default)]
pub(crate) struct LastHeard {
    /// On the monotonic clock.
    times: Mutex<BTreeMap<NodeId, Duration>>,
    conditions: Mutex<HostConditions>,
}

impl LastHeard {
    pub(crate) fn note(&self, node: NodeId, now: Duration) {
        self.times.lock().insert(node, now);
    }

    pub(crate) fn at(&self, node: NodeId) -> Option<Duration> {
        self.times.lock().get(&node).copied()
    }

    pub(crate) fn clear(&self) {
        self.times.lock().clear();
        *self.conditions() = HostConditions::default();
    }

    pub(crate) fn conditions(&self) -> MutexGuard<'_, HostConditions> {
        self.conditions.lock()
    }
}
