//! Plans a verification from a listing and a few footers, so that only its batches fetch the other files from a store.
//!
//! For example, 2,000 files were copied, and the table's rules record that all had one format. The listing shows that they are
//! unchanged, and an inspection of 32 of them finds the recorded columns, settings and format. The other footers would only add
//! row counts, and each batch checks those itself. Every row is still read and compared.

use std::collections::BTreeSet;

use skein_model::connection::is_object;
use skein_model::inspection::Inspection;
use skein_model::plan::Rule;
use skein_model::round::SourceListing;

use super::RoundPlanner;
use crate::rules::reading::is_configured_alike;

/// A larger file must be divided among batches, which takes its row groups.
const MOST_UNDIVIDED_BYTES: u64 = 256 << 20;
/// A part of the names of Databricks' files. Only an inspection reads all the markers that say which of them count.
const OF_DATABRICKS: &str = "-tid-";

impl RoundPlanner {
    /// Whether a sample may be enough. `reads_changed` is whether the verification also reads files that were never copied.
    #[must_use]
    pub fn may_verify_from_sample(&self, listing: &SourceListing, reads_changed: bool) -> bool {
        let rules = &self.index.rules;
        let source = &rules.source;
        let has_one_format =
            matches!(&rules.readings[..], [reading] if reading.formats.len() == 1) && listing.formats.is_empty();
        // In other tables, only the inspection finds each file's deleted rows or partition values.
        let has_plain_files = rules.has_partition_folders() && listing.acid.is_none() && !source.format.is_opaque();
        // The search for duplicates divides its memory by row counts.
        let needs_counts = rules
            .rules
            .iter()
            .any(|one| matches!(one.rule, Rule::DropExactDuplicates | Rule::KeepOne { .. } | Rule::Upsert { .. }));
        is_object(&source.location)
            && has_one_format
            && has_plain_files
            && !needs_counts
            && listing.files.iter().all(|file| file.bytes <= MOST_UNDIVIDED_BYTES && !file.path.contains(OF_DATABRICKS))
            && (!reads_changed || self.index.changed(listing).is_empty())
    }

    /// The `sample` with all listed files, if it shows exactly what was recorded of them.
    #[must_use]
    pub fn completed_sample(&self, listing: &SourceListing, sample: Inspection) -> Option<Inspection> {
        let rules = &self.index.rules;
        let ([was], [now]) = (&rules.readings[..], &sample.readings[..]) else { return None };
        let mut unlisted: BTreeSet<_> = sample.files.iter().map(|file| file.id()).collect();
        for file in listing.files.iter() {
            unlisted.remove(&file.id());
        }
        let is_as_recorded = sample.problems.is_empty()
            && unlisted.is_empty()
            && sample.other_formats.is_empty()
            && sample.location == rules.source.location
            && sample.columns == rules.source.columns
            && sample.inputs.reading.dropped == rules.source.reading.dropped
            && is_configured_alike(was, now)
            && was.formats == now.formats;
        is_as_recorded.then(|| Inspection {
            files: listing.files.clone(),
            absent_columns: Default::default(),
            ..sample
        })
    }
}
