//! Keeps the outlines of indexes in memory, so that a round reads only those that have changed.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::paged::SectionOutline;
use itertools::Itertools;
use skein_model::pages::PageRef;

/// The outlines that were used last, by their pages. A page's content never changes, so no entry is ever out of date.
#[derive(Debug, Default)]
pub struct OutlineCache {
    /// Each with the number of the last call that used it.
    outlines: BTreeMap<PageRef, (u64, Arc<SectionOutline>)>,
    calls: u64,
    bytes: usize,
}

impl OutlineCache {
    /// Those of `pages` that are cached.
    pub fn get(&mut self, pages: &[PageRef]) -> BTreeMap<PageRef, Arc<SectionOutline>> {
        self.calls += 1;
        let mut found = BTreeMap::new();
        for page in pages {
            if let Some((used, outline)) = self.outlines.get_mut(page) {
                *used = self.calls;
                found.insert(*page, outline.clone());
            }
        }
        found
    }

    /// Adds an outline. Above `most_bytes`, the least recently used quarter goes.
    pub fn insert(&mut self, page: PageRef, outline: Arc<SectionOutline>, most_bytes: usize) {
        self.bytes += outline.bytes();
        self.bytes -= self.outlines.insert(page, (self.calls, outline)).map_or(0, |(_, same)| same.bytes());
        if self.bytes <= most_bytes {
            return;
        }
        let by_use = self.outlines.iter().map(|(page, (used, _))| (*used, *page)).sorted_unstable();
        for (_, page) in by_use {
            if self.bytes <= most_bytes / 4 * 3 {
                break;
            }
            self.bytes -= self.outlines.remove(&page).map_or(0, |(_, outline)| outline.bytes());
        }
    }
}
