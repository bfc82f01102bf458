//! Work that only waits for somebody else, and takes no slot meanwhile.

use std::sync::atomic::{AtomicUsize, Ordering};

use super::Core;

/// How much of it there is on this node.
#[derive(Debug, Default)]
pub(crate) struct Waiting(AtomicUsize);

/// One piece of it, until this is dropped.
pub(crate) struct OneWaits<'a>(&'a Core);

impl Waiting {
    /// Pieces of work that wait.
    pub(crate) fn count(&self) -> usize {
        self.0.load(Ordering::Acquire)
    }

    /// One more waits from now on, unless `most` do already. Whoever hands out work hears of the slot.
    pub(crate) fn enter<'a>(&self, most: usize, core: &'a Core) -> Option<OneWaits<'a>> {
        let more = |count: usize| (count < most).then_some(count + 1);
        self.0.fetch_update(Ordering::AcqRel, Ordering::Acquire, more).ok()?;
        core.supervisor().wake();
        Some(OneWaits(core))
    }
}

impl Drop for OneWaits<'_> {
    fn drop(&mut self) {
        self.0.waiting.0.fetch_sub(1, Ordering::AcqRel);
    }
}
