//! Loads and stores the pages of an index. `skein_decisions::index` decides which ones.

use std::sync::Arc;

use skein_decisions::index::{SectionOutline, TableIndex, WantedSections};
use skein_model::hash::Hash256;
use skein_model::pages::PageRef;

use crate::core::{Core, DocumentError, bad};

pub(super) const INDEX: &str = "the table's index";
/// Sections whose pages are in memory at once, beside their decoded form.
const SECTIONS_AT_ONCE: usize = 32;

/// Adds the outlines to a root.
pub(super) async fn with_outlines(core: &Core, mut index: TableIndex) -> Result<TableIndex, DocumentError> {
    let named = index.missing_outlines();
    let mut outlines = core.outlines.lock().get(&named);
    let missing: Vec<PageRef> = named.iter().filter(|page| !outlines.contains_key(page)).copied().collect();
    for references in missing.chunks(SECTIONS_AT_ONCE) {
        let pages = core.pages(INDEX, references).await?;
        let read: Result<Vec<_>, _> = core.compute(move || pages.iter().map(SectionOutline::read).collect()).await?;
        for (page, outline) in references.iter().zip(read.map_err(|error| bad(INDEX, &error))?) {
            let outline = Arc::new(outline);
            core.outlines.lock().insert(*page, outline.clone(), core.config.poll_cache_bytes);
            outlines.insert(*page, outline);
        }
    }
    index.add_outlines(named.iter().map(|page| outlines[page].clone()).collect());
    Ok(index)
}

/// Adds the sections that `wanted` chooses to an index that has its outlines.
pub async fn with_sections(
    core: &Core,
    mut index: TableIndex,
    wanted: impl FnOnce(&TableIndex) -> WantedSections,
) -> Result<TableIndex, DocumentError> {
    let missing = index.missing_pages(&wanted(&index));
    for sections in missing.chunks(SECTIONS_AT_ONCE) {
        let references: Vec<PageRef> = sections.iter().flat_map(|(_, pages)| pages).copied().collect();
        let mut pages = core.pages(INDEX, &references).await?.into_iter();
        let sections = sections.to_vec();
        let add = move || -> Result<TableIndex, serde_json::Error> {
            for (position, own) in sections {
                index.add_section(position, pages.by_ref().take(own.len()).collect())?;
            }
            Ok(index)
        };
        index = core.compute(add).await?.map_err(|error| bad(INDEX, &error))?;
    }
    Ok(index)
}

/// The size of the pages in which `index` is stored; `None` if it is stored as one document.
pub(crate) fn page_size(core: &Core, index: &TableIndex) -> Option<usize> {
    let size = core.config.granularity.groups_per_page;
    index.needs_pages(size).then_some(size)
}

/// Stores an index. Of a large one, only the root and the changed pages are written.
pub async fn store_index(core: &Core, mut index: TableIndex) -> Result<Hash256, DocumentError> {
    let Some(size) = page_size(core, &index) else {
        index.prune_aggregates();
        return Ok(core.store(index).await?.0);
    };
    let (root, pages) = core.compute(move || index.into_pages(size)).await?;
    core.store_pages(pages).await?;
    Ok(core.store(root).await?.0)
}
