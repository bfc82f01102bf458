//! Lets a round be planned on some sections of the index. The planner then sees the same partitions of the source, and no others.

use skein_model::inspection::Inspection;
use skein_model::round::SourceListing;

use super::RoundPlanner;
use crate::index::{CopiedPartitions, WantedSections};

impl RoundPlanner {
    /// The sections that a poll's round or a sync needs before it lists the source.
    #[must_use]
    pub fn sections_to_begin(&self) -> WantedSections {
        let index = &self.index;
        let source = &index.rules.source;
        // Rows can move between labels.
        let is_inspected_in_part = source.columns.iter().any(|column| column.partition)
            && index.rules.has_partition_folders()
            && !index.had_labels;
        // The policy may tie more partitions than the rules did when the sections were made.
        let keeps_ties = self.coupling().is_none_or(|coupling| index.groups.keeps_together(coupling.leading_values()));
        if !is_inspected_in_part || !keeps_ties {
            return index.all_sections();
        }
        let settled = self.settled.iter().flat_map(|settled| settled.keys());
        index.sections_of(settled.chain(&index.held)).and(index.sections_of_other_kinds()).and(index.sections_to_fit())
    }

    /// Whether a class may have partitions in several sections. These are sorted by spelling, so `month=01` is far from `month=1`.
    #[must_use]
    pub fn has_scattered_class(&self, copied: &CopiedPartitions, listing: &SourceListing) -> bool {
        let Some(coupling) = self.coupling() else { return false };
        if self.index.groups.is_whole() {
            return false;
        }
        // The changed partitions include those that are gone.
        let changed = copied.changed(listing);
        let all = listing.files.partitions().into_iter().chain(&listing.skipped).chain(&changed);
        !changed.is_empty() && coupling.has_two_spellings(all)
    }

    /// A listing without the partitions of unloaded sections. The sections of all changed partitions must be loaded.
    #[must_use]
    pub fn narrowed(&self, listing: &SourceListing) -> SourceListing {
        let groups = &self.index.groups;
        if groups.is_whole() {
            return listing.clone();
        }
        let skipped = listing.skipped.iter().filter(|partition| partition.is_empty() || groups.covers(partition));
        SourceListing {
            files: listing.files.iter().filter(|file| groups.covers(&file.partition)).collect(),
            // One name always stays, to show that the listing is partial.
            skipped: skipped.chain(listing.skipped.first()).cloned().collect(),
            identity: listing.identity.clone(),
            version: listing.version.clone(),
            acid: listing.acid.clone(),
            formats: listing.formats.clone(),
            outside_window: listing.outside_window.clone(),
            written_outside: listing.written_outside.clone(),
            emptied: listing.emptied.clone(),
            writers: listing.writers.clone(),
            leftovers: listing.leftovers.clone(),
            ambiguous_labels: listing.ambiguous_labels.clone(),
            reused_fields: listing.reused_fields.clone(),
            observation: listing.observation.clone(),
            ..*listing
        }
    }

    /// Whether an inspection has files that would pass for new because their sections are not loaded.
    pub(super) fn exceeds_sections(&self, inspection: &Inspection) -> bool {
        let groups = &self.index.groups;
        !groups.is_whole() && inspection.files.iter().any(|file| !groups.covers(&file.partition))
    }
}
