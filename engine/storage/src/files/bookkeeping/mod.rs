//! Saves requests about a table's files: a cache of immutable metadata, and listings in place of a request for each file.

mod archive;
mod listing;
mod metadata_cache;

use std::sync::atomic::{AtomicBool, Ordering};

use super::side_by_side;
pub(super) use metadata_cache::MetadataCache;
pub use metadata_cache::MetadataSource;

/// Like [`side_by_side`], but no further item is begun after a failure. In an outage, each would wait for its own retries.
pub fn try_side_by_side<T: Sync, R: Send, E: Send>(
    location: &str,
    items: &[T],
    work: impl Fn(&T) -> Result<R, E> + Sync,
) -> Result<Vec<R>, E> {
    let has_failed = AtomicBool::new(false);
    let results = side_by_side(location, items, |item| {
        if has_failed.load(Ordering::Relaxed) {
            return None;
        }
        Some(work(item).inspect_err(|_| has_failed.store(true, Ordering::Relaxed)))
    });
    results.into_iter().flatten().collect()
}
