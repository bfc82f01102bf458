//! Compares a published table with the files that Skein knows, and sums the rows of files that others wrote.

use std::collections::BTreeMap;
use std::io::ErrorKind;

use iceberg::spec::{DataFileFormat, ManifestContentType};
use serde_json::Value;
use skein_model::data_plane::Failure;
use skein_model::evidence::RowSum;
use skein_model::follow::{DamagedFile, SumRequest, Survey, SurveyRequest, TargetFile};

use super::{entries_of, has_same_columns, manifests_of, metadata_at, partition_of, spelt};
use crate::batch::Cancel;
use crate::checksum::EvolvedHasher;
use crate::failure::{internal, of_io};
use crate::files::Files;
use crate::iceberg::read::Scan;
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
    Ok(TargetFile { location: entry.file_path().to_owned(), rows, bytes, partition, content: None })
}

/// The files that are missing or have another length. Writers wait for this during a cut-over, so it asks for several at once.
fn damaged(files: &Files, live: &[TargetFile]) -> Result<Vec<DamagedFile>, Failure> {
    let check = |file: &TargetFile| {
        let why = match files.length(&spelt(files, &file.location)) {
            Ok(bytes) if bytes == file.bytes => return None,
            Ok(bytes) => format!("it has {bytes} bytes, and {} were written", file.bytes),
            Err(error) if error.kind() == ErrorKind::NotFound => "it is missing".to_owned(),
            Err(error) => return Some(Err(of_io("checking a data file", &file.location, &error))),
        };
        Some(Ok(DamagedFile { partition: file.partition.clone(), why: format!("{}: {why}", file.location) }))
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

/// Reads data files by field id, and returns the sum of each.
///
/// # Errors
/// When a file cannot be read.
pub fn sum_files(files: &Files, request: &SumRequest, cancel: &Cancel) -> Result<Vec<RowSum>, Failure> {
    let (metadata, ids) = (metadata_at(files, &request.metadata_location)?, request.target.field_ids());
    let refused = |error: crate::checksum::ChecksumError| internal("summing a data file", error.to_string());
    let sums = request.files.iter().map(|location| {
        let scan = Scan::of_files(files, &metadata, vec![spelt(files, location)], None)?;
        let (mut hasher, mut sum) = (EvolvedHasher::new(&scan.schema(), &ids).map_err(refused)?, RowSum::default());
        for batch in scan {
            cancel.check()?;
            hasher.add(&batch?, &mut sum).map_err(refused)?;
        }
        Ok(sum)
    });
    sums.collect()
}
