//! Keeps the outlines of indexes in memory, so that a round reads only those that have changed.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;
use skein_decisions::lifecycle::SectionOutline;
use skein_model::pages::PageRef;

/// The outlines that were used last, by their pages. A page's content never changes, so no entry is ever out of date.
#[derive(Debug, Default)]
pub(crate) struct OutlineCache(Mutex<CachedOutlines>);

#[derive(Debug, Default)]
struct CachedOutlines {
    /// Each with the number of the last call that used it.
    outlines: BTreeMap<PageRef, (u64, Arc<SectionOutline>)>,
    calls: u64,
    bytes: usize,
}

impl OutlineCache {
    /// Those of `pages` that are cached.
    pub(crate) fn get(&self, pages: &[PageRef]) -> BTreeMap<PageRef, Arc<SectionOutline>> {
        let cache = &mut *self.0.lock();
        cache.calls += 1;
        let mut found = BTreeMap::new();
        for page in pages {
            if let Some((used, outline)) = cache.outlines.get_mut(page) {
                *used = cache.calls;
                found.insert(*page, outline.clone());
            }
        }
        found
    }

    /// Adds an outline. Above `most_bytes`, the least recently used quarter goes.
    pub(crate) fn insert(&self, page: PageRef, outline: Arc<SectionOutline>, most_bytes: usize) {
        let cache = &mut *self.0.lock();
        cache.bytes += outline.bytes();
        cache.bytes -= cache.outlines.insert(page, (cache.calls, outline)).map_or(0, |(_, same)| same.bytes());
        if cache.bytes <= most_bytes {
            return;
        }
        let mut by_use: Vec<(u64, PageRef)> = cache.outlines.iter().map(|(page, (used, _))| (*used, *page)).collect();
        by_use.sort_unstable();
        for (_, page) in by_use {
            if cache.bytes <= most_bytes / 4 * 3 {
                break;
            }
            cache.bytes -= cache.outlines.remove(&page).map_or(0, |(_, outline)| outline.bytes());
        }
    }
}
