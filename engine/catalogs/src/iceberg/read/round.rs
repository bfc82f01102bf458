//! Reads a round's snapshot back. It must have the files of its parent, without the removed ones and with the added ones.

use std::collections::{BTreeMap, BTreeSet};

use iceberg::spec::{ManifestFile, ManifestStatus};
use skein_engine_storage::files::{Files, MetadataSource};
use skein_model::data_plane::{Failure, ReadRequest, StagedRound, TableReading};
use skein_model::hash::Hash256;

use super::{Contents, Differences, ListedFile, ReadManifest, compare_files, partition_read, read_file};
use crate::iceberg::schema::TableShape;
use crate::iceberg::table::{
    entries_of, has_columns, manifests_of, metadata_at, partition_of, reading_manifests, spelt, summary_count, updated,
};

fn by_path(manifests: &[ManifestFile]) -> BTreeMap<&String, &ManifestFile> {
    manifests.iter().map(|manifest| (&manifest.manifest_path, manifest)).collect()
}

/// Reads the manifests that the round wrote and those that they replace. The staging used the cache, so these come from the store.
pub(super) fn read_round(
    from: &Files,
    request: &ReadRequest,
    staged: &StagedRound,
    shape: &TableShape,
) -> Result<TableReading, Failure> {
    let (base, list) = (&staged.base.metadata_location, &staged.table.metadata_location);
    let cached = &from.with_metadata_from(MetadataSource::Cache);
    let metadata = updated(&metadata_at(cached, base)?, base, &staged.updates)?.metadata;
    let mut differences = Differences::default();
    if !has_columns(metadata.current_schema(), shape) {
        differences.add(format!("{list}: the table's columns would not be the plan's"));
    }
    let mut before = manifests_of(from, &metadata, staged.base.version.snapshot)?;
    let after = manifests_of(from, &metadata, metadata.current_snapshot_id())?;
    let after_by_path = by_path(&after);
    // A manifest that only got its row ids, after an upgrade to format 3, is still the same.
    for manifest in before.iter_mut().filter(|manifest| manifest.first_row_id.is_none()) {
        let reused = after_by_path.get(&manifest.manifest_path);
        manifest.first_row_id = reused.and_then(|reused| reused.first_row_id);
    }
    // The files of replaced manifests, each of which a new manifest must keep or delete.
    let mut carried: BTreeSet<(String, u64)> = BTreeSet::new();
    for manifest in before.iter().filter(|manifest| after_by_path.get(&manifest.manifest_path) != Some(manifest)) {
        let live = entries_of(from, &metadata, manifest)?.into_iter().filter(|entry| entry.is_alive());
        carried.extend(live.map(|entry| (entry.file_path().to_owned(), entry.record_count())));
    }
    let mut removed: BTreeSet<String> = request.removed.iter().map(|file| spelt(from, &file.location)).collect();
    let mut manifests = Vec::new();
    let before_by_path = by_path(&before);
    let written = after.iter().filter(|manifest| before_by_path.get(&manifest.manifest_path) != Some(manifest));
    let ahead = reading_manifests(from, written.clone());
    for manifest in written {
        let mut files = Vec::new();
        for entry in entries_of(&ahead, &metadata, manifest)? {
            let (location, rows) = (entry.file_path().to_owned(), entry.record_count());
            if entry.status == ManifestStatus::Added {
                files.push(ListedFile {
                    location,
                    bytes: entry.file_size_in_bytes(),
                    rows,
                    partition: partition_of(&entry),
                });
            } else if removed.remove(&spelt(from, &location)) == entry.is_alive() || !carried.remove(&(location, rows))
            {
                differences.add(format!("{}: the manifests keep or delete it against the plan", entry.file_path()));
            }
        }
        manifests.push(ReadManifest {
            location: manifest.manifest_path.clone(),
            partitions: manifest.partitions.clone().unwrap_or_default(),
            promised_files: u64::from(manifest.added_files_count.unwrap_or(0)),
            promised_rows: manifest.added_rows_count.unwrap_or(0),
            files,
        });
    }
    for location in carried.into_iter().map(|(location, _)| location).chain(removed) {
        differences.add(format!("{location}: the new manifests neither keep nor delete it"));
    }
    let rows = |all: &[ManifestFile]| -> u64 {
        all.iter()
            .filter(|one| one.content == iceberg::spec::ManifestContentType::Data)
            .map(|one| one.added_rows_count.unwrap_or(0) + one.existing_rows_count.unwrap_or(0))
            .sum()
    };
    let kept = rows(&before).saturating_sub(request.removed.iter().map(|file| file.rows).sum());
    let total = summary_count(&metadata, "total-records");
    if total != Some(rows(&after)) {
        differences.add(format!("{list}: its manifests have {} rows, and its summary says {total:?}", rows(&after)));
    }
    let summary_rows = rows(&after).saturating_sub(kept);
    let contents =
        Contents { metadata_hash: Hash256::of(&read_file(cached, list)?), metadata, manifests, summary_rows };
    let files_compared = compare_files(from, request, shape, &contents, &mut differences)?;
    Ok(TableReading {
        metadata_hash: contents.metadata_hash,
        files: contents.files().count() as u64,
        manifest_rows: contents.files().map(|file| file.rows).sum(),
        summary_rows,
        files_compared,
        file_differences: differences.into_sentences(),
        partition_read: partition_read::check(from, request, shape, &contents)?,
    })
}
