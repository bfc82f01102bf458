//! Plans a verification from a listing and the table's rules, so that only its batches fetch the source's files from a store.
//!
//! For example, 2,000 files were copied, and the table's rules record their columns and their one format. The listing shows that
//! they are unchanged, and an inspection without files finds the recorded description and settings. The footers would only add row
//! counts, and each batch checks those itself. Every row is still read and compared.

use std::collections::BTreeSet;

use skein_model::connection::is_object;
use skein_model::hash::Hash256;
use skein_model::inspection::Inspection;
use skein_model::plan::Rule;
use skein_model::problem::Code;
use skein_model::round::SourceListing;

use super::RoundPlanner;
use crate::rules::reading::is_configured_alike;

/// A file up to this size is never divided among batches, which would take its row groups.
const SMALL_BYTES: u64 = 32 << 20;
/// A larger file stays whole if the table has [`ENOUGH_BATCHES`] of its size.
const MOST_UNDIVIDED_BYTES: u64 = 256 << 20;
const ENOUGH_BATCHES: u64 = 32;
/// One batch finds the duplicates among so many rows, however they are spread over the files.
const FEW_ROWS: u64 = 2 << 20;
/// A part of the names of Databricks' files. Only an inspection reads all the markers that say which of them count.
const OF_DATABRICKS: &str = "-tid-";

impl RoundPlanner {
    /// Whether the rules can stand in for the footers. `reads_changed` is whether the verification also reads files that were
    /// never copied.
    #[must_use]
    pub fn may_verify_as_recorded(&self, listing: &SourceListing, reads_changed: bool) -> bool {
        let rules = &self.index.rules;
        let source = &rules.source;
        let format: BTreeSet<Hash256> = Hash256::of_document(&source.format).into_iter().collect();
        let has_one_format =
            matches!(&rules.readings[..], [reading] if reading.formats == format) && listing.formats.is_empty();
        // In other tables, only the inspection finds each file's deleted rows or partition values.
        let has_plain_files = rules.has_partition_folders() && listing.acid.is_none() && !source.format.is_opaque();
        let bytes = listing.files.bytes();
        // The search for duplicates divides its memory by row counts.
        let needs_counts = rules.rules.iter().any(|one| match one.rule {
            Rule::DropExactDuplicates => bytes > SMALL_BYTES || self.index.totals().read > FEW_ROWS,
            Rule::KeepOne { .. } | Rule::Upsert { .. } => true,
            _ => false,
        });
        let undivided = (bytes / ENOUGH_BATCHES).clamp(SMALL_BYTES, MOST_UNDIVIDED_BYTES);
        is_object(&source.location)
            // An inspection may find more in the files than the earlier release that published the table.
            && source.reading.is_strict
            && has_one_format
            && has_plain_files
            && !needs_counts
            && listing.files.iter().all(|file| file.bytes <= undivided && !file.path.contains(OF_DATABRICKS))
            && (!reads_changed || self.index.changed(listing).is_empty())
    }

    /// Adds the listed files and what was recorded of them to an inspection without files. Returns `None` if the table is now
    /// described or configured in another way.
    #[must_use]
    pub fn completed_as_recorded(&self, listing: &SourceListing, declared: Inspection) -> Option<Inspection> {
        let rules = &self.index.rules;
        let ([was], [now]) = (&rules.readings[..], &declared.readings[..]) else { return None };
        // Without files, a table that has no description has no columns.
        if !is_configured_alike(was, now) || declared.problems.iter().any(|problem| problem.code != Code::NoSchema) {
            return None;
        }
        let inspection = Inspection {
            format: Some(rules.source.format.clone()),
            columns: rules.source.columns.clone(),
            files: listing.files.clone(),
            readings: rules.readings.clone(),
            facts: rules.facts.clone(),
            absent_columns: Default::default(),
            problems: Vec::new(),
            ..declared
        };
        let source = inspection.as_source_without_files()?;
        let is_as_recorded = source.location == rules.source.location && source.reading == rules.source.reading;
        is_as_recorded.then_some(inspection)
    }
}
