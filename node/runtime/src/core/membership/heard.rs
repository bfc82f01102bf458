//! When the leader last heard each node, and in which condition.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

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
        self.lock().insert(node, now);
    }

    pub(crate) fn at(&self, node: NodeId) -> Option<Duration> {
        self.lock().get(&node).copied()
    }

    pub(crate) fn clear(&self) {
        self.lock().clear();
        *self.conditions() = HostConditions::default();
    }

    pub(crate) fn conditions(&self) -> MutexGuard<'_, HostConditions> {
        self.conditions.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<NodeId, Duration>> {
        self.times.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
