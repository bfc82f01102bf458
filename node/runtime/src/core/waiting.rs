//! Work that only waits for somebody else, and takes no slot meanwhile.

use std::sync::atomic::{AtomicUsize, Ordering};

use super::Core;

/// How much of it there is on this node.
#[derive(Debug, Default)]
pub struct Waiting {
    all: AtomicUsize,
    /// Those of them that hold a worker process.
    batches: AtomicUsize,
}

/// One piece of it, until this is dropped.
pub struct OneWaits<'a> {
    core: &'a Core,
    is_batch: bool,
}

impl Waiting {
    /// Pieces of work that wait.
    pub fn count(&self) -> usize {
        self.all.load(Ordering::Acquire)
    }

    /// One more waits from now on, unless `most` do already. Whoever hands out work hears of the slot.
    pub fn enter<'a>(&self, most: usize, core: &'a Core) -> Option<OneWaits<'a>> {
        count_one(&self.all, most)?;
        core.supervisor().wake();
        Some(OneWaits { core, is_batch: false })
    }

    /// The same for a batch. Only half of `most` may be batches, because each takes the memory of a process.
    pub fn enter_batch<'a>(&self, most: usize, core: &'a Core) -> Option<OneWaits<'a>> {
        count_one(&self.batches, most.div_ceil(2))?;
        let mut entered = self.enter(most, core);
        match &mut entered {
            Some(entered) => entered.is_batch = true,
            None => _ = self.batches.fetch_sub(1, Ordering::AcqRel),
        }
        entered
    }
}

fn count_one(count: &AtomicUsize, most: usize) -> Option<usize> {
    count.fetch_update(Ordering::AcqRel, Ordering::Acquire, |count| (count < most).then_some(count + 1)).ok()
}

impl Drop for OneWaits<'_> {
    fn drop(&mut self) {
        self.core.waiting.all.fetch_sub(1, Ordering::AcqRel);
        self.core.waiting.batches.fetch_sub(usize::from(self.is_batch), Ordering::AcqRel);
    }
}
