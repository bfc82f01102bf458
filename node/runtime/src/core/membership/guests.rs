//! The slots and plans of batches that this node runs for others.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::{Mutex, MutexGuard};
use skein_model::hash::Hash256;
use skein_model::plan::Plan;

/// Slots that guests have or will have soon.
#[derive(Default)]
pub struct BorrowedBatches {
    slots: Mutex<Slots>,
    pub(crate) plans: Mutex<BTreeMap<Hash256, Arc<Plan>>>,
}

#[derive(Debug, Default)]
pub struct Slots {
    /// Used by this node's own work, as the dispatcher last counted them.
    pub own: u32,
    /// Whether it prepares migrations besides.
    pub is_preparing: bool,
    /// Used by the batches of other nodes.
    pub running: u32,
    /// Kept free for batches that were promised.
    pub reserved: u32,
}

impl Slots {
    /// Gives a guest one of the node's `most` slots, if one is free.
    pub(crate) fn seat(&mut self, most: u32) -> bool {
        let is_free = self.own.saturating_add(self.running) < most;
        self.running += u32::from(is_free);
        self.reserved = self.reserved.saturating_sub(is_free.into());
        is_free
    }
}

impl BorrowedBatches {
    /// Slots that this node's own work cannot have.
    pub fn taken(&self) -> u32 {
        let slots = self.lock();
        slots.running.saturating_add(slots.reserved)
    }

    /// The slots, which the dispatcher and the calls of other nodes share.
    pub fn lock(&self) -> MutexGuard<'_, Slots> {
        self.slots.lock()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn guests_get_only_the_slots_that_own_work_leaves() {
        let mut slots = Slots { own: 2, reserved: 2, ..Slots::default() };
        assert_eq!([slots.seat(3), slots.seat(3)], [true, false]);
        assert_eq!((slots.running, slots.reserved), (1, 1));
    }
}
