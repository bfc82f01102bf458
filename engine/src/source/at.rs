//! The files of a table that is known by nothing but its folder and its columns: a script's `LOCATION`.
//!
//! In: a folder, columns. Out: the files, as a plan lists them. Not here: connections and their roots: whoever runs a script
//! by hand may read what the process may.

use std::path::Path;

use skein_protocol::connection::HiveFiles;
use skein_protocol::data_plane::Failure;
use skein_protocol::hash::Hash256;
use skein_protocol::ids::TableName;
use skein_protocol::inspection::{DescribedBy, SourceColumn, SourceFile};
use skein_protocol::transactional::AcidState;

use super::findings::Findings;
use super::formats::kind::SelfDescribing;
use super::inspection::seen_files::{self, Tails};
use super::inspection::transactional;
use super::listing::{self, described_partitions};
use super::location::Roots;
use super::location::places::Places;

/// Lists the files of the table in `folder`, sorted by path, as of `acid` if it is transactional. Rows are counted only where
/// some may be deleted.
///
/// # Errors
/// When the folder cannot be read, or its folders do not fit the partition columns.
pub(crate) fn list_at(
    dataset: &TableName,
    folder: &Path,
    columns: &[SourceColumn],
    acid: Option<&AcidState>,
) -> Result<(Vec<SourceFile>, DescribedBy), Failure> {
    let config = HiveFiles::at(folder.display().to_string());
    let roots = Roots::of(&config, &Places::local());
    let located = roots.resolve(folder).map_err(|problem| Failure::permanent(problem.of(dataset)))?;
    let mut findings = Findings::new(dataset);
    let columns = columns.iter().filter(|column| column.partition);
    let columns = columns.map(|column| (column.name.clone(), column.data_type.clone())).collect();
    let partitions = described_partitions::of_plan(None, columns, &mut findings);
    let listing = listing::list_as_of(&located, &roots, &partitions, acid, &mut findings);
    let mut files: Vec<SourceFile> = listing.files.iter().map(|found| seen_files::source_file(found, None)).collect();
    let mut described_by = DescribedBy::Description;
    if let Some(state) = acid.filter(|state| !state.insert_only) {
        let (places, location) = (roots.places(), &config.warehouse);
        files = Tails::read(places, SelfDescribing::Orc, &listing, &mut findings).files(&listing);
        let snapshot =
            transactional::snapshot(places, dataset, location, state, &listing.acid, &mut files, &mut findings);
        let snapshot = Box::new(snapshot.map_err(Failure::permanent)?);
        described_by = DescribedBy::TransactionalMetastore { said: Hash256::of(&[]), snapshot };
    }
    let (problems, _) = findings.finish();
    match problems.into_iter().next() {
        Some(problem) => Err(Failure::permanent(problem)),
        None => Ok((files, described_by)),
    }
}
