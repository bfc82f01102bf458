//! What an index knows of the [labels](Partition) of an Iceberg or Delta source.

use std::collections::{BTreeMap, BTreeSet};

use skein_model::plan::PlanSource;
use skein_model::round::{FileId, Partition, SourceListing, split_label};
use skein_model::source::{SourceFile, SourceFormat};

use super::TableIndex;

impl TableIndex {
    /// The partitions that have rows, some of them several times, and those that are held.
    fn known_partitions(&self) -> impl Iterator<Item = &Partition> {
        self.sources().map(|source| &source.partition).chain(&self.held)
    }

    /// One label decides: files that were written before the source had a partition field have none.
    pub(super) fn has_labels(&self) -> bool {
        let has_keys = self.rules.source.columns.iter().any(|column| column.partition);
        // `had_labels` speaks for the sections that are not loaded.
        let loaded = self.groups.loaded().iter().flat_map(|group| &group.sources).map(|source| &source.partition);
        self.had_labels || !has_keys && loaded.chain(&self.held).any(|partition| !partition.is_empty())
    }

    /// Whether listings of the source keep their labels.  An index that knows no partition yet begins with them.
    pub(crate) fn keeps_labels(&self) -> bool {
        self.has_labels() || !self.has_sources() && self.held.is_empty()
    }

    /// Holds exactly these partitions. Call it before the rollback's changes are applied, while the groups still name their files.
    pub(crate) fn hold(&mut self, held: BTreeSet<Partition>) {
        self.held_files.retain(|(partition, _)| held.contains(partition));
        let newly_held = &held - &self.held;
        if !newly_held.is_empty() && self.has_labels() {
            let mut copied = self.accounted_files(|partition| newly_held.contains(partition));
            let entries: Vec<_> = newly_held
                .iter()
                .map(|partition| (partition.clone(), copied.remove(partition).unwrap_or_default()))
                .collect();
            self.held_files.extend(entries);
        }
        self.held = held;
    }

    /// The source files of the `wanted` partitions whose rows are in the table, or were taken out by a rollback.
    pub(super) fn accounted_files(
        &self,
        wanted: impl Fn(&Partition) -> bool,
    ) -> BTreeMap<&Partition, BTreeSet<FileId>> {
        let mut accounted: BTreeMap<&Partition, BTreeSet<FileId>> = BTreeMap::new();
        let sources = self.groups.loaded().iter().flat_map(|group| &group.sources);
        for source in sources.filter(|source| wanted(&source.partition)) {
            accounted.entry(&source.partition).or_default().extend(&source.files);
        }
        for (partition, files) in &self.held_files {
            if self.held.contains(partition) && wanted(partition) {
                accounted.entry(partition).or_default().extend(files);
            }
        }
        accounted
    }

    /// The `wanted` partitions of a labelled source that have lost a file. The rows of that file may now be in a partition of
    /// another spec, so copying that partition alone would double them, or undo their rollback.
    pub(crate) fn shrunk_labels(
        &self,
        listing: &SourceListing,
        wanted: impl Fn(&Partition) -> bool,
    ) -> BTreeSet<&Partition> {
        if !self.has_labels() {
            return BTreeSet::new();
        }
        // A held partition whose earlier files are unknown may have lost any of them.
        let mut shrunk: BTreeSet<&Partition> = self.held.iter().filter(|partition| wanted(partition)).collect();
        for (partition, _) in &self.held_files {
            shrunk.remove(partition);
        }
        let mut missing = self.accounted_files(wanted);
        if !missing.is_empty() {
            for file in &listing.files {
                if let Some(files) = missing.get_mut(&file.partition) {
                    files.remove(&file.id());
                }
            }
        }
        shrunk.extend(missing.into_iter().filter(|(_, files)| !files.is_empty()).map(|(partition, _)| partition));
        shrunk
    }

    /// The partitions of a labelled source that have gained a file. Its rows may have come from a partition of another spec.
    pub(crate) fn grown_labels<'a>(&self, listing: &'a SourceListing) -> BTreeSet<&'a Partition> {
        if !self.has_labels() {
            return BTreeSet::new();
        }
        let accounted = self.accounted_files(|_| true);
        listing
            .files
            .partitions_with(|file| accounted.get(&file.partition).is_none_or(|files| !files.contains(&file.id())))
    }

    /// The source with the partition specs that it has gained since the last round.
    pub(crate) fn source_as_listed(&self, listing: &SourceListing) -> PlanSource {
        let mut source = self.rules.source.clone();
        if let SourceFormat::Iceberg(format) = &mut source.format {
            format.reused_fields.extend(listing.reused_fields.iter().cloned());
        }
        source
    }

    /// The name of a listed partition for a message. No plan has checked a new partition field against the masks, so a table with
    /// masks shows only the form of its values.
    pub(crate) fn shown_name(&self, partition: &Partition) -> String {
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
    pub(crate) fn shown_path(&self, file: &SourceFile) -> String {
        let name = self.shown_name(&file.partition);
        if name == self.name(&file.partition) { file.path.clone() } else { format!("a file of {name}") }
    }
}
