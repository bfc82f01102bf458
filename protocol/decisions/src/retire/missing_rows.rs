//! Finds the files of a source that the new table lacks after its cut-over.

use std::collections::BTreeSet;

use skein_ledger::Migration;
use skein_ledger::late_files::LateFiles;
use skein_model::round::Partition;

use super::HandoverFacts;

/// The late files in the sources of `table`. `strays` are the paths of the new files outside of their partitions.
///
/// `None` if a source could not be listed: that is no evidence that its late files are gone. Only a retired source may be absent.
#[must_use]
pub fn late_files(
    table: &Migration,
    sources: &[HandoverFacts],
    strays: BTreeSet<String>,
    now: u64,
) -> Option<LateFiles> {
    let is_retired = table.handover()?.retired.is_some();
    let mut partitions = BTreeSet::new();
    for facts in sources {
        if facts.unreadable.is_some() || facts.listing.is_none() && !is_retired {
            return None;
        }
        partitions.extend(late_partitions(facts));
    }
    let since = table.late_files().map_or(now, |known| known.since);
    Some(LateFiles::new(since, partitions, strays))
}

/// The names of the partitions that have a file which was never copied, as every view may show them.
pub(crate) fn late_partitions(facts: &HandoverFacts) -> BTreeSet<String> {
    let Some(listing) = &facts.listing else { return BTreeSet::new() };
    let copied = facts.index.source_files();
    let changed = facts.index.changed(listing);
    let partitions: BTreeSet<&Partition> =
        listing.files.partitions_with(|file| changed.contains_key(&file.partition) && !copied.contains(&file.id()));
    partitions.into_iter().map(|partition| facts.index.shown_name(partition)).collect()
}
