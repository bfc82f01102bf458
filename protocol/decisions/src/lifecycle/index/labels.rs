//! What an index knows of the [labels](Partition) of an Iceberg or Delta source.

use std::collections::BTreeSet;

use skein_model::lifecycle::{FileId, Partition, SourceListing, split_label};
use skein_model::source::SourceFile;

use super::TableIndex;

impl TableIndex {
    /// The partitions that have rows, some of them several times, and those that are held.
    fn known_partitions(&self) -> impl Iterator<Item = &Partition> {
        self.groups.iter().flat_map(|group| &group.sources).map(|source| &source.partition).chain(&self.held)
    }

    /// One label decides: files that were written before the source had a partition field have none.
    pub(super) fn has_labels(&self) -> bool {
        let has_keys = self.rules.source.columns.iter().any(|column| column.partition);
        // `had_labels` speaks for the sections that are not loaded.
        let loaded = self.groups.loaded().iter().flat_map(|group| &group.sources).map(|source| &source.partition);
        self.had_labels || !has_keys && loaded.chain(&self.held).any(|partition| !partition.is_empty())
    }

    /// Whether listings of the source keep their labels. `may_label` decides for an index that knows no partition yet.
    pub(in crate::lifecycle) fn keeps_labels(&self, may_label: bool) -> bool {
        self.has_labels() || may_label && !self.has_sources() && self.held.is_empty()
    }

    /// The `wanted` partitions of a labelled source that have lost a file since it was copied. The rows of that file may now be in
    /// a partition of another spec, so copying that partition alone would double them.
    pub(in crate::lifecycle) fn shrunk_labels(
        &self,
        listing: &SourceListing,
        wanted: impl Fn(&Partition) -> bool,
    ) -> BTreeSet<&Partition> {
        if !self.has_labels() {
            return BTreeSet::new();
        }
        let sources = self.groups.iter().flat_map(|group| &group.sources);
        let mut sources = sources.filter(|source| wanted(&source.partition)).peekable();
        if sources.peek().is_none() {
            return BTreeSet::new();
        }
        let present: BTreeSet<FileId> = listing.files.iter().map(|file| file.id()).collect();
        let shrunk = sources.filter(|source| source.files.iter().any(|file| !present.contains(file)));
        shrunk.map(|source| &source.partition).collect()
    }

    /// The held partitions of a labelled source that have a file which is not copied. Its rows may have come from a partition of
    /// another spec, so following that partition alone would lose them.
    pub(in crate::lifecycle) fn grown_held_labels(&self, listing: &SourceListing) -> BTreeSet<&Partition> {
        let held = self.left_alone();
        if held.is_empty() || !self.has_labels() {
            return BTreeSet::new();
        }
        let sources = self.groups.iter().flat_map(|group| &group.sources);
        let of_held = sources.filter(|source| held.contains(&source.partition));
        let copied: BTreeSet<FileId> = of_held.flat_map(|source| &source.files).copied().collect();
        let new = listing.files.iter().filter(|file| held.contains(&file.partition) && !copied.contains(&file.id()));
        new.filter_map(|file| held.get(&file.partition)).collect()
    }

    /// The name of a listed partition for a message. No plan has checked a new partition field against the masks, so a table with
    /// masks shows only the form of its values.
    pub(in crate::lifecycle) fn shown_name(&self, partition: &Partition) -> String {
        if self.rules.masking.hidden.is_empty() || self.rules.source.columns.iter().any(|column| column.partition) {
            return self.name(partition);
        }
        let shown = |label: &String| {
            let (field, value) = split_label(label);
            let is_checked = self.known_partitions().flatten().flatten().any(|known| split_label(known).0 == field);
            Some(if is_checked { label.clone() } else { format!("{field}={}", skein_model::shown::form(value)) })
        };
        self.name(&partition.iter().flatten().map(shown).collect())
    }

    /// The path of a listed file for a message. Its folders have the values that [`Self::shown_name`] hides.
    pub(in crate::lifecycle) fn shown_path(&self, file: &SourceFile) -> String {
        let name = self.shown_name(&file.partition);
        if name == self.name(&file.partition) { file.path.clone() } else { format!("a file of {name}") }
    }
}
