//! Runs one check batch of a large validation.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};

use skein_engine_catalogs::iceberg::folder;
use skein_engine_catalogs::iceberg::names::{Handout, staged_path};
use skein_engine_catalogs::iceberg::read::PartitionReader;
use skein_engine_catalogs::iceberg::round::read_files;
use skein_engine_catalogs::iceberg::table::{metadata_of, spelt};
use skein_engine_storage::cancel::Cancel;
use skein_engine_storage::failure::internal;
use skein_engine_storage::files::Files;
use skein_model::data_plane::{BatchRequest, CheckResult, CheckTask, Class, Failure, FileReadings, ReadFilesRequest};

use super::Checks;
use super::hash_file::{self, RangeReader};
use super::parts::{CheckedRows, reading};

/// Runs a task. A file that is missing or cannot be decoded is a result.
///
/// # Errors
/// When trying again may help.
pub fn run_check(
    files: &Files,
    request: &BatchRequest,
    task: &CheckTask,
    cancel: &Cancel,
) -> Result<CheckResult, Failure> {
    let failure = match run(files, request, task, cancel) {
        Err(failure) if failure.unavailable.is_none() => failure,
        outcome => return outcome,
    };
    cancel.check()?;
    let (metadata, inputs) = inputs_of(task);
    let is_missing = |error: io::Error| error.kind() == ErrorKind::NotFound;
    // The writers of an existing table may have removed its earlier metadata files by now.
    let is_lasting = failure.class == Class::Permanent
        || metadata.is_some_and(|location| folder::read(files, &spelt(files, location)).is_err_and(is_missing))
        || inputs.iter().any(|location| files.length(&spelt(files, location)).is_err_and(is_missing));
    if is_lasting { Ok(CheckResult::Unreadable { files: inputs, why: failure.problem.why }) } else { Err(failure) }
}

/// The metadata file of a task, and the other files without which it fails.
fn inputs_of(task: &CheckTask) -> (Option<&String>, Vec<String>) {
    match task {
        CheckTask::Read { metadata_location, .. } => (Some(metadata_location), Vec::new()),
        CheckTask::Partition { table, files, .. } => {
            (Some(&table.metadata_location), files.iter().map(|file| file.location.clone()).collect())
        }
        CheckTask::Aggregate { table, pieces, .. } => {
            let files = pieces.iter().flat_map(|piece| &piece.files);
            (Some(&table.metadata_location), files.map(|file| file.location.clone()).collect())
        }
        CheckTask::Distinct { files, .. } => (None, files.iter().map(|file| file.location.clone()).collect()),
    }
}

fn run(from: &Files, request: &BatchRequest, task: &CheckTask, cancel: &Cancel) -> Result<CheckResult, Failure> {
    let plan = &request.plan;
    let misfit = || internal("running a check batch", "its task does not fit its plan");
    // The other half is for decoding, and for the hashes while their list grows.
    let memory_bytes = usize::try_from(request.memory_bytes / 2).unwrap_or(usize::MAX);
    match task {
        CheckTask::Read { output, metadata_location, files } => {
            let request = ReadFilesRequest {
                target: plan.table(*output).ok_or_else(misfit)?.clone(),
                metadata_location: metadata_location.clone(),
                files: files.clone(),
                earlier: FileReadings::new(),
            };
            read_files(from, &request, cancel).map(CheckResult::Read)
        }
        CheckTask::Partition { output, table, partition, files } => {
            let reader =
                PartitionReader::new(plan.table(*output).ok_or_else(misfit)?, partition)?.ok_or_else(misfit)?;
            let mut scan = reader.scan(from, &metadata_of(from, table)?)?;
            let mut counts = BTreeMap::new();
            for file in files {
                let (rows, strangers) = reader.count(scan.over(vec![spelt(from, &file.location)]), cancel)?;
                if strangers == 0 {
                    counts.insert(file.location.clone(), rows);
                }
            }
            Ok(CheckResult::Partition(counts))
        }
        CheckTask::Aggregate { table, pieces, ranges } => {
            let ahead = reading(from, pieces.iter().flat_map(|piece| &piece.files));
            let mut rows = CheckedRows::new(&ahead, plan, table, cancel)?;
            let mut results = Vec::new();
            let mut hashes = None;
            for piece in pieces {
                let mut checks = Checks::new(&plan.checks.sql, &rows.schema(), memory_bytes);
                rows.read(&piece.files).try_for_each(|batch| checks.add(&batch?))?;
                let counts = checks.replace_distinct(std::iter::repeat(0));
                if !counts.is_empty() {
                    if *ranges == 0 || pieces.len() > 1 {
                        return Err(misfit());
                    }
                    hashes = Some(hash_file::write(from, &scratch_location(request)?, counts, *ranges)?);
                }
                results.push((piece.clone(), checks.into_partial()?));
            }
            Ok(CheckResult::Aggregate { pieces: results, hashes })
        }
        CheckTask::Distinct { range, ranges, files } => {
            let reader = RangeReader { files: from, cancel, range: *range, ranges: *ranges, memory_bytes };
            reader.count(files).map(CheckResult::Distinct)
        }
    }
}

/// It is named like any staged file, so the run's collection removes it.
fn scratch_location(request: &BatchRequest) -> Result<String, Failure> {
    let BatchRequest { run, epoch, batch, attempt, .. } = *request;
    staged_path(&request.plan.target.location, request.plan.migration, run, Handout { epoch, batch, attempt }, 0)
}
