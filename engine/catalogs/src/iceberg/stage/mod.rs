//! Staging: manifests, a manifest list and a metadata file over data files that are written already.
//!
//! In: the ledger's list of data files. Out: a complete table under names of this try's own; nobody sees it yet.
//! Holds: the size of manifests. Not here: registering it (`catalog`), looking at it again (`read`).
//!
//! The same request writes the same bytes under the same names, so a call that was cut short can be made again.

use std::collections::{BTreeMap, BTreeSet};

use skein_engine_storage::failure;
use skein_engine_storage::files::Files;
use skein_model::data_plane::{Failure, StageRequest, StagedMetadata, StagedTable};
use skein_model::hash::Hash256;
use skein_model::plan::Plan;
use skein_model::plan::write_properties::WriteProperties;

use super::folder::{self, Version, write_metadata_files};
use super::manifest::{self, Entry, Listed};
use super::metadata::{FIRST_SEQUENCE_NUMBER, MetadataPart, SnapshotPart, document};
use super::names::MetadataNames;
use super::schema::TableShape;
use super::value;
pub(super) use footers::Footers;

mod footers;
#[cfg(test)]
mod tests;

/// Most files in one manifest: readers take manifests side by side, and a manifest is in memory as a whole.
const MAX_ENTRIES: usize = 4_096;
/// The same for a followed table, where a round writes a whole manifest again to replace one file.
const MAX_FOLLOWED_ENTRIES: usize = 256;
/// Fewest, however many columns a table has.
const MIN_ENTRIES: usize = 16;
/// Columns times files in one manifest; each takes some 60 bytes, so a manifest stays below about eight megabytes.
const COLUMNS_PER_MANIFEST: usize = 128 * 1_024;
/// Bytes of manifests that wait for their names, before they are written out.
const MAX_PENDING_BYTES: usize = 16 * 1_024 * 1_024;

/// Writes the metadata of a table over its staged files; durable when it returns.
///
/// # Errors
/// When a staged file is missing or not as it was recorded, or the disk refuses. Nothing is visible then.
pub fn stage(files: &Files, request: &StageRequest) -> Result<StagedMetadata, Failure> {
    let (plan, target) = (&request.plan, &request.plan.target);
    let shape = TableShape::of(target)?;
    let names = MetadataNames::of(
        files,
        &target.location,
        "table",
        plan.migration,
        request.run,
        request.epoch,
        request.attempt,
    )?;
    let mut pending = Pending::new(files);
    if let Some(written) = request.files.iter().find(|file| file.adopted.is_none()) {
        files.note_durable(&written.location);
    }

    let mut footers = Footers::new(files);
    let mut manifests = Vec::new();
    for (number, chunk) in request.files.chunks(entries_per_manifest(plan)).enumerate() {
        let path = names.manifest(number);
        let (listed, bytes) = write_manifest(
            &shape,
            &names,
            &path,
            &footers.entries(&shape, WriteProperties(&target.properties), chunk)?,
        )?;
        manifests.push(listed);
        pending.add(path, bytes)?;
    }
    let list_path = names.manifest_list();
    let marker = names.marker("list");
    pending.add(
        list_path.clone(),
        manifest::manifest_list(&shape, &manifests, names.snapshot_id(), FIRST_SEQUENCE_NUMBER, marker),
    )?;

    let totals = request.staged_as(String::new(), Hash256::default());
    let at_millis =
        i64::try_from(request.at_millis).map_err(|_| failure::internal("staging", "a time is beyond 63 bits"))?;
    let mut metadata = document(&MetadataPart {
        plan,
        run: request.run,
        location: names.place(),
        shape: &shape,
        uuid: request.uuid,
        at_millis,
        snapshot: Some(SnapshotPart {
            id: names.snapshot_id(),
            manifest_list: list_path,
            rows: totals.rows,
            summary: summary(request, &totals),
        }),
        tombstone: false,
        properties: &request.properties,
    });
    if target.distinct_counts {
        pending.write()?;
        metadata = with_distinct_counts(files, &metadata, names.statistics())?;
    }
    let findings = footers.findings;
    let metadata_hash = Hash256::of(&metadata);
    let version = if request.is_draft { folder::next_version(files, &names)? } else { None };
    let (metadata_location, draft) = match version {
        Some(Version::Free(version) | Version::Own(version)) => {
            let location = names.numbered_metadata(version);
            let draft = folder::draft_of(&location);
            (location, draft)
        }
        None => (names.metadata(), None),
    };
    let is_repeated = matches!(version, Some(Version::Own(_)));
    match draft {
        // The read-back must find the file that readers get, and no new draft beside it.
        _ if is_repeated && folder::is_revealed(files, &metadata_location)? => pending.write()?,
        Some(draft) if skein_model::connection::is_object(&draft) => {
            pending.write()?;
            folder::upload_draft(files, &draft, &metadata_location, &metadata)?;
        }
        draft => {
            pending.add(draft.unwrap_or_else(|| metadata_location.clone()), metadata)?;
            pending.write()?;
        }
    }
    Ok(StagedMetadata { table: StagedTable { metadata_location, metadata_hash, ..totals }, snapshot: None, findings })
}

fn with_distinct_counts(files: &Files, metadata: &[u8], location: String) -> Result<Vec<u8>, Failure> {
    let unreadable = |error: serde_json::Error| failure::internal("counting distinct values", error);
    let entry = super::distinct::publish(files, &serde_json::from_slice(metadata).map_err(unreadable)?, location)?;
    let mut document: serde_json::Value = serde_json::from_slice(metadata).map_err(unreadable)?;
    document["statistics"] = vec![entry].into();
    Ok(document.to_string().into_bytes())
}

pub(super) fn entries_per_manifest(plan: &Plan) -> usize {
    let most = if plan.follow.is_some() { MAX_FOLLOWED_ENTRIES } else { MAX_ENTRIES };
    (COLUMNS_PER_MANIFEST / plan.target.columns.len().max(1)).clamp(MIN_ENTRIES, most)
}

/// Files that are complete in memory and not yet on the disk, in the order in which they get their names.
pub(super) struct Pending<'a> {
    files: &'a Files,
    set: Vec<(String, Vec<u8>)>,
    bytes: usize,
}

impl<'a> Pending<'a> {
    pub(super) fn new(files: &'a Files) -> Self {
        Self { files, set: Vec::new(), bytes: 0 }
    }

    pub(super) fn add(&mut self, path: String, bytes: Vec<u8>) -> Result<(), Failure> {
        self.bytes += bytes.len();
        self.set.push((path, bytes));
        if self.bytes > MAX_PENDING_BYTES { self.write() } else { Ok(()) }
    }

    pub(super) fn write(&mut self) -> Result<(), Failure> {
        write_metadata_files(self.files, &self.set)?;
        self.set.clear();
        self.bytes = 0;
        Ok(())
    }
}

pub(super) fn write_manifest(
    shape: &TableShape,
    names: &MetadataNames,
    path: &str,
    entries: &[Entry],
) -> Result<(Listed, Vec<u8>), Failure> {
    let refused = |error: value::NotAValue| failure::internal("writing a manifest", error);
    let marker = names.marker(path);
    let bytes = manifest::manifest(shape, entries, names.snapshot_id(), marker).map_err(refused)?;
    let partitions = manifest::summaries(shape, entries).map_err(refused)?;
    let rows = entries.iter().map(|entry| entry.statistics.rows).sum();
    let listed = Listed { location: path.to_owned(), bytes: bytes.len(), files: entries.len(), rows, partitions };
    Ok((listed, bytes))
}

/// The snapshot's summary: what the caller gave, and Iceberg's own keys, which win.
fn summary(request: &StageRequest, totals: &StagedTable) -> BTreeMap<String, String> {
    let partitions: BTreeSet<String> =
        request.files.iter().map(|file| serde_json::Value::from(file.partition.clone()).to_string()).collect();
    let counts = [
        ("added-data-files", totals.files),
        ("added-records", totals.rows),
        ("added-files-size", totals.bytes),
        ("changed-partition-count", partitions.len() as u64),
        ("total-data-files", totals.files),
        ("total-records", totals.rows),
        ("total-files-size", totals.bytes),
        ("total-delete-files", 0),
        ("total-position-deletes", 0),
        ("total-equality-deletes", 0),
    ];
    let mut summary = request.summary.clone();
    summary.extend(counts.map(|(name, count)| (name.to_owned(), count.to_string())));
    summary.insert("operation".to_owned(), "append".to_owned());
    summary
}
