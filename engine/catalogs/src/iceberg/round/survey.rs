//! Compares a published table with the files that Skein knows.

use std::collections::BTreeMap;

use iceberg::spec::{
    DataFileFormat, ManifestContentType, ManifestEntry, ManifestFile, PrimitiveType, Struct, TableMetadata,
};
use serde_json::Value;
use skein_engine_storage::failure::OrInternal;
use skein_engine_storage::files::{Files, try_side_by_side};
use skein_model::data_plane::{DamagedFile, Failure, Survey, SurveyRequest};
use skein_model::round::TargetFile;

use super::history::History;
use super::retention::ancestors;
use crate::iceberg::read::stamp_of;
use crate::iceberg::schema::TableShape;
use crate::iceberg::table::{
    entries_of, has_columns, manifests_of, metadata_at, partition_of, reading_manifests, spelt,
};
use crate::iceberg::value;

/// Reads every manifest of one snapshot. No verdict of equality relies on snapshot history: it can be expired.
///
/// # Errors
/// When the metadata cannot be read.
pub fn survey(files: &Files, request: &SurveyRequest) -> Result<Survey, Failure> {
    let shape = TableShape::of(&request.target)?;
    let metadata = metadata_at(files, &request.metadata_location)?;
    let kinds = shape.partition_primitives();
    let has_other_writers = request.others.is_some();
    let summary = metadata.current_snapshot().map(|snapshot| &snapshot.summary().additional_properties);
    let mut survey = Survey {
        objection: other_layout(&metadata, &shape),
        last_writer: summary.and_then(|summary| summary.get("skein.migration").cloned()),
        ..Survey::default()
    };
    let mut known = by_spelling(files, &request.known);
    let mut others = by_spelling(files, request.others.as_deref().unwrap_or_default());
    let mut own = Vec::new();
    let mut deletes = Vec::new();
    let mut checked = Vec::new();
    let mut added_by: BTreeMap<i64, Vec<String>> = BTreeMap::new();
    let manifests = manifests_of(files, &metadata, surveyed_snapshot(&metadata, request))?;
    let ahead = reading_manifests(files, &manifests);
    for manifest in manifests {
        let has_planned_spec = manifest.partition_spec_id == shape.spec.spec_id();
        for entry in entries_of(&ahead, &metadata, &manifest)?.iter().filter(|entry| entry.is_alive()) {
            let location = spelt(files, entry.file_path());
            if manifest.content != ManifestContentType::Data {
                deletes.push(LiveEntry::of(entry, &manifest, has_planned_spec));
            } else if known.remove(&location).is_some() {
                own.extend(has_other_writers.then(|| LiveEntry::of(entry, &manifest, has_planned_spec)));
                checked.extend(request.checks_files.then(|| target_file(entry, &kinds)).transpose()?);
            } else if entry.file_format() != DataFileFormat::Parquet || !has_planned_spec {
                if !has_other_writers {
                    let why = format!("{location} is not a Parquet file of the table's partitioning");
                    survey.objection.get_or_insert(why);
                }
            } else if others.remove(&location).is_none() {
                survey.unknown.push(target_file(entry, &kinds)?);
                let snapshot = entry.snapshot_id().unwrap_or(manifest.added_snapshot_id);
                added_by.entry(snapshot).or_default().push(entry.file_path().to_owned());
            }
        }
    }
    if let Some(delete) = deletes.iter().find(|one| !has_other_writers || own.iter().any(|file| one.may_apply_to(file)))
    {
        survey.has_deletes = true;
        survey.objection.get_or_insert(format!("rows were deleted from it, by the delete file {}", delete.location));
    }
    if request.checks_files && !has_other_writers {
        checked.extend_from_slice(&survey.unknown);
    }
    if has_other_writers && !known.is_empty() {
        let mut history = History::new(files, &metadata);
        for (snapshot, added) in added_by {
            let removed = history.removed_with(snapshot)?;
            if !removed.is_empty() && removed.iter().all(|file| known.contains_key(file)) {
                survey.written_over.extend(added);
            } else if metadata.snapshot_by_id(snapshot).is_none() {
                survey.without_history.extend(added);
            }
        }
    }
    survey.missing = known.into_values().chain(others.into_values()).cloned().collect();
    survey.damaged = damaged(files, &checked)?;
    Ok(survey)
}

fn surveyed_snapshot(metadata: &TableMetadata, request: &SurveyRequest) -> Option<i64> {
    let current = metadata.current_snapshot_id();
    let Some(writer) = request.as_committed_by.map(|migration| migration.to_string()) else { return current };
    ancestors(metadata, current)
        .find(|snapshot| snapshot.summary().additional_properties.get("skein.migration") == Some(&writer))
        .map_or(current, |snapshot| Some(snapshot.snapshot_id()))
}

fn by_spelling<'a>(files: &Files, locations: &'a [String]) -> BTreeMap<String, &'a String> {
    locations.iter().map(|location| (spelt(files, location), location)).collect()
}

fn other_layout(metadata: &TableMetadata, shape: &TableShape) -> Option<String> {
    if !has_columns(metadata.current_schema(), shape) {
        return Some("it has other columns than when Skein last wrote it".to_owned());
    }
    let is_same = metadata.default_partition_spec_id() == shape.spec.spec_id()
        && metadata.format_version() as u8 == shape.format_version;
    (!is_same).then(|| {
        "it has another partitioning or format version than when Skein last wrote it; neither a repair nor a return to an earlier \
         snapshot undoes that, so restore the partitioning with ALTER TABLE".to_owned()})
}

/// The facts by which Iceberg's readers decide whether a delete file applies to a data file.
struct LiveEntry {
    location: String,
    sequence: i64,
    /// Absent for a file of another partition spec.
    partition: Option<Struct>,
    referenced_file: Option<String>,
}

impl LiveEntry {
    fn of(entry: &ManifestEntry, manifest: &ManifestFile, has_planned_spec: bool) -> Self {
        Self {
            location: entry.file_path().to_owned(),
            sequence: entry.sequence_number.unwrap_or(manifest.sequence_number),
            partition: has_planned_spec.then(|| entry.data_file.partition().clone()),
            referenced_file: entry.data_file.referenced_data_file(),
        }
    }

    fn may_apply_to(&self, data: &Self) -> bool {
        self.sequence >= data.sequence
            && (self.partition.is_none() || self.partition == data.partition)
            && self.referenced_file.as_ref().is_none_or(|file| *file == data.location)
    }
}

pub(super) fn target_file(entry: &ManifestEntry, kinds: &[PrimitiveType]) -> Result<TargetFile, Failure> {
    let values = kinds.iter().zip(partition_of(entry)).map(|(kind, one)| value::to_json(kind, one.as_ref()));
    let values: Value = values.collect::<Result<_, _>>().or_internal("reading a manifest")?;
    let (rows, bytes, partition) = (entry.record_count(), entry.file_size_in_bytes(), values.to_string());
    Ok(TargetFile { location: entry.file_path().to_owned(), rows, bytes, partition, content: None, sum: None })
}

/// The files that are missing or have another length.
pub(super) fn damaged(files: &Files, live: &[TargetFile]) -> Result<Vec<DamagedFile>, Failure> {
    let unconfirmed = files.unconfirmed_by_listing(
        live,
        |file| spelt(files, &file.location),
        |file, listed| listed.bytes == file.bytes,
    );
    let store = unconfirmed.first().map_or("", |file| &file.location);
    let stamps = try_side_by_side(store, &unconfirmed, |file| stamp_of(files, file))?;
    Ok(unconfirmed.iter().zip(stamps).filter_map(|(file, stamp)| Some(DamagedFile::of(file, &stamp.err()?))).collect())
}
