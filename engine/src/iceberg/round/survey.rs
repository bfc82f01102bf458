//! Compares a published table with the files that Skein knows.

use std::collections::BTreeMap;

use iceberg::spec::{DataFileFormat, ManifestContentType};
use serde_json::Value;
use skein_model::data_plane::Failure;
use skein_model::follow::{DamagedFile, Survey, SurveyRequest, TargetFile};

use super::reading::stamp_of;
use super::{entries_of, has_same_columns, manifests_of, metadata_at, partition_of, spelt};
use crate::failure::internal;
use crate::files::Files;
use crate::iceberg::schema::{SPEC_ID, TableShape};
use crate::iceberg::value;

const CHECKED_AT_ONCE: usize = 32;

/// Reads every manifest of the current snapshot. Snapshot history is never trusted: it can be expired.
///
/// # Errors
/// When the metadata cannot be read.
pub fn survey(files: &Files, request: &SurveyRequest) -> Result<Survey, Failure> {
    let objection = |why: String| Ok(Survey { objection: Some(why), ..Survey::default() });
    let (shape, metadata) = (TableShape::of(&request.target)?, metadata_at(files, &request.metadata_location)?);
    if !has_same_columns(metadata.current_schema(), &shape.schema) {
        return objection("it has other columns than Skein gave it".to_owned());
    }
    if metadata.default_partition_spec_id() != SPEC_ID || metadata.format_version() as u8 != shape.format_version {
        return objection("it has another partitioning or format version than Skein gave it".to_owned());
    }
    let mut known: BTreeMap<String, &String> = request.known.iter().map(|file| (spelt(files, file), file)).collect();
    let (kinds, mut unknown, mut live) = (shape.partition_primitives(), Vec::new(), Vec::new());
    for manifest in manifests_of(files, &metadata, metadata.current_snapshot_id())? {
        for entry in entries_of(files, &manifest)?.iter().filter(|entry| entry.is_alive()) {
            let location = entry.file_path();
            if manifest.content != ManifestContentType::Data {
                return objection(format!("rows were deleted from it, by the delete file {location}"));
            }
            if entry.file_format() != DataFileFormat::Parquet || manifest.partition_spec_id != SPEC_ID {
                return objection(format!("{location} is not a Parquet file of the table's partitioning"));
            }
            let is_known = known.remove(&spelt(files, location)).is_some();
            if is_known && !request.checks_files {
                continue;
            }
            let file = target_file(entry, &kinds)?;
            unknown.extend((!is_known).then(|| file.clone()));
            live.extend(request.checks_files.then_some(file));
        }
    }
    Ok(Survey {
        missing: known.into_values().cloned().collect(),
        unknown,
        damaged: damaged(files, &live)?,
        objection: None,
    })
}

pub(super) fn target_file(
    entry: &iceberg::spec::ManifestEntry,
    kinds: &[iceberg::spec::PrimitiveType],
) -> Result<TargetFile, Failure> {
    let values = kinds.iter().zip(partition_of(entry)).map(|(kind, one)| value::to_json(kind, one.as_ref()));
    let values: Value =
        values.collect::<Result<_, _>>().map_err(|error| internal("reading a manifest", error.to_string()))?;
    let (rows, bytes, partition) = (entry.record_count(), entry.file_size_in_bytes(), values.to_string());
    Ok(TargetFile { location: entry.file_path().to_owned(), rows, bytes, partition, content: None, sum: None })
}

/// The files that are missing or have another length.
pub(super) fn damaged(files: &Files, live: &[TargetFile]) -> Result<Vec<DamagedFile>, Failure> {
    let check = |file: &TargetFile| match stamp_of(files, file) {
        Ok(Ok(_)) => None,
        Ok(Err(why)) => Some(Ok(DamagedFile::of(file, &why))),
        Err(failure) => Some(Err(failure)),
    };
    std::thread::scope(|scope| {
        let chunks = live.chunks(live.len().div_ceil(CHECKED_AT_ONCE).max(CHECKED_AT_ONCE));
        let threads: Vec<_> =
            chunks.map(|chunk| scope.spawn(|| chunk.iter().filter_map(check).collect::<Vec<_>>())).collect();
        threads
            .into_iter()
            .flat_map(|thread| thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
            .collect()
    })
}
