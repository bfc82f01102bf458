//! Leaves out the data files that probably repeat rows: those that their writer's own list lacks, and compressed copies or backups of
//! others.
//!
//! Every walk does so, and so polls, inspections and verifications agree on a table's files.

pub(super) mod streaming;

use std::collections::{BTreeMap, BTreeSet};

use skein_model::note::ListingNote;
use skein_model::omission::{Omission, OmissionKind};
use skein_model::round::Partition;
use skein_model::source::{SourceFile, SourceFiles};

use self::streaming::is_in_log;
use super::Walk;
use crate::location::names::{original_of_backup, without_compression};
use crate::location::tree::Tree;

/// The leftovers that a poll must notice. A streaming sink's are not among them: each running batch has some.
#[derive(Debug, Default)]
pub(crate) struct Leftovers {
    /// Whether the walk has met the manifest of an export.
    pub(crate) has_manifest: bool,
    /// The paths of the files that such a manifest does not list.
    pub(crate) unlisted: BTreeSet<String>,
    /// The rows of files by their paths, as far as such a manifest counts them.
    pub(crate) stated_rows: BTreeMap<String, u64>,
    /// The paths of the compressed copies and backups in each partition.
    pub(crate) twins: BTreeMap<Partition, Vec<String>>,
}

impl Walk<'_> {
    /// Sorts the files, and moves the leftovers to the list of omissions. Only a walk over all partitions `notes_missing` files.
    pub(super) fn omit_leftovers(&mut self, notes_missing: bool) {
        let sink_log = self.sink_log();
        // Sorting needs the memory.
        self.tree = Tree::Disk;
        let files = &mut self.listing.files.list;
        files.sort_by_path();
        let mut omit = |files: &mut SourceFiles, why: &str, is_leftover: &dyn Fn(&SourceFile) -> bool| {
            files.retain(|file| {
                let is_leftover = is_leftover(file);
                if is_leftover {
                    self.findings.omit(Omission::file(OmissionKind::LeftoverFiles, &file.path).with_detail(why));
                }
                !is_leftover
            });
        };
        if let Some(listed) = sink_log {
            omit(files, "_spark_metadata does not list them", &|file| !is_in_log(&listed, &file.path));
        }
        let leftovers = &mut self.listing.leftovers;
        let mut missing = Vec::new();
        if let Some(differences) = self.unloads.compare(files) {
            missing = differences.missing;
            leftovers.has_manifest = true;
            leftovers.unlisted = differences.unlisted;
            leftovers.stated_rows = differences.stated_rows;
            omit(files, self.unloads.why_unlisted(), &|file| leftovers.unlisted.contains(&file.path));
        }
        leftovers.twins = find_twins(files);
        if !leftovers.twins.is_empty() {
            let twins: BTreeSet<&String> = leftovers.twins.values().flatten().collect();
            let why = "each is beside a file whose name differs only in the ending of a compression or a backup";
            omit(files, why, &|file| twins.contains(&file.path));
        }
        if let Some(first) = missing.first().filter(|_| notes_missing) {
            self.findings
                .first_note(ListingNote::MissingUnloadedFiles { files: missing.len(), first_file: first.clone() });
        }
    }
}

/// Of the sorted `files` whose paths are equal without the ending of a compression, all but the first. Also the backups of
/// other files.
fn find_twins(files: &SourceFiles) -> BTreeMap<Partition, Vec<String>> {
    let mut twins: BTreeMap<Partition, Vec<String>> = BTreeMap::new();
    // All paths between `a.csv` and `a.csv.gz` begin with `a.csv`, so only the stems that begin the current path are kept.
    let mut stems: Vec<String> = Vec::new();
    for file in files {
        stems.retain(|stem| file.path.starts_with(stem));
        let stem = without_compression(&file.path).to_owned();
        let is_backup = original_of_backup(&file.path).is_some_and(|original| files.position_of(original).is_some());
        if is_backup || stems.contains(&stem) {
            twins.entry(file.partition).or_default().push(file.path);
        } else {
            stems.push(stem);
        }
    }
    twins
}
