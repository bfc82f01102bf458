//! When the leader last heard each node.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use skein_model::ids::NodeId;

/// When nodes were heard last, monotonic.
#[derive(Debug, Default)]
pub(crate) struct LastHeard(Mutex<BTreeMap<NodeId, Duration>>);

impl LastHeard {
    pub(crate) fn note(&self, node: NodeId, now: Duration) {
        self.lock().insert(node, now);
    }

    pub(crate) fn at(&self, node: NodeId) -> Option<Duration> {
        self.lock().get(&node).copied()
    }

    pub(crate) fn clear(&self) {
        self.lock().clear();
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<NodeId, Duration>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
