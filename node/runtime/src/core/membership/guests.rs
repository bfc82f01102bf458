//! The slots and plans of batches that this node runs for others.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::{Mutex, MutexGuard};
use skein_model::hash::Hash256;
use skein_model::plan::Plan;

/// Slots that guests have or will have soon.
#[derive(Default)]
pub(crate) struct BorrowedBatches {
    slots: Mutex<Slots>,
    pub(crate) plans: Mutex<BTreeMap<Hash256, Arc<Plan>>>,
}

#[derive(Debug, Default)]
pub(crate) struct Slots {
    /// Used by this node's own work, as the dispatcher last counted them, and whether it prepares migrations besides.
    pub(crate) own: u32,
    pub(crate) is_preparing: bool,
    pub(crate) running: u32,
    /// Kept free for batches that were promised.
    pub(crate) reserved: u32,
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
    pub(crate) fn taken(&self) -> u32 {
        let slots = self.lock();
        slots.running.saturating_add(slots.reserved)
    }

    pub(crate) fn lock(&self) -> MutexGuard<'_, Slots> {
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
