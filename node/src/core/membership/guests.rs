//! The slots and plans of batches that this node runs for others.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use skein_protocol::hash::Hash256;
use skein_protocol::plan::Plan;

/// Slots that guests have or will have soon.
#[derive(Default)]
pub(crate) struct BorrowedBatches {
    slots: Mutex<Slots>,
    pub(crate) plans: Mutex<BTreeMap<Hash256, Arc<Plan>>>,
}

#[derive(Debug, Default)]
pub(crate) struct Slots {
    pub(crate) running: u32,
    /// Kept free for batches that were promised.
    pub(crate) reserved: u32,
}

impl BorrowedBatches {
    /// Slots that this node's own work cannot have.
    pub(crate) fn taken(&self) -> u32 {
        let slots = self.lock();
        slots.running.saturating_add(slots.reserved)
    }

    pub(crate) fn lock(&self) -> MutexGuard<'_, Slots> {
        self.slots.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
