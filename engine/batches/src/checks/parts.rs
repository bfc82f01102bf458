//! Runs checks over a table's data files, and reads only the parts whose aggregates are not known.

use arrow::datatypes::Schema;
use skein_engine_catalogs::iceberg::lifecycle::{metadata_at, spelt, updated};
use skein_engine_catalogs::iceberg::read::Scan;
use skein_engine_storage::cancel::Cancel;
use skein_engine_storage::files::Files;
use skein_model::data_plane::{Aggregates, CheckAnswer, CheckPart, CheckRequest, Failure};
use skein_model::plan::SqlCheck;

use super::{Checks, columns_of, evaluate};

/// Longer aggregates, of long strings, are computed again each time: the index stores them for each group.
const MOST_KEPT_BYTES: usize = 2_048;

/// Runs the checks of a request.
///
/// # Errors
/// When a file cannot be read.
pub fn check_table(files: &Files, request: &CheckRequest, cancel: &Cancel) -> Result<CheckAnswer, Failure> {
    let plan = &request.plan;
    let mut metadata = metadata_at(files, &request.metadata_location)?;
    if !request.updates.is_empty() {
        metadata = updated(&metadata, &request.metadata_location, &request.updates)?.metadata;
    }
    let all: Vec<&str> = plan.target.columns.iter().map(|column| column.name.as_str()).collect();
    let columns = columns_of(&plan.checks.sql, &all);
    let schema = Scan::of_files(files, &metadata, Vec::new(), Some(&columns))?.schema();
    let read = |locations: &[String]| {
        let locations = locations.iter().map(|location| spelt(files, location)).collect();
        Ok(Scan::of_files(files, &metadata, locations, Some(&columns))?.map(|batch| cancel.check().and(batch)))
    };
    let memory_bytes = usize::try_from(request.memory_bytes).unwrap_or(usize::MAX);
    by_parts(&plan.checks.sql, &schema, &request.parts, read, memory_bytes)
        .map_err(|failure| Failure { problem: failure.problem.of(&plan.source.dataset), ..failure })
}

pub(super) fn by_parts<B>(
    checks: &[SqlCheck],
    schema: &Schema,
    parts: &[CheckPart],
    read: impl Fn(&[String]) -> Result<B, Failure>,
    memory_bytes: usize,
) -> Result<CheckAnswer, Failure>
where
    B: Iterator<Item = Result<arrow::array::RecordBatch, Failure>>,
{
    let mut whole = Checks::new(checks, schema, memory_bytes);
    if whole.counts_distinct {
        let files: Vec<String> = parts.iter().flat_map(|part| part.files.iter().cloned()).collect();
        let checks = evaluate(checks, schema, read(&files)?, memory_bytes)?;
        return Ok(CheckAnswer { checks, aggregates: Vec::new() });
    }
    let mut aggregates: Vec<(usize, Aggregates)> = Vec::new();
    for (position, part) in parts.iter().enumerate() {
        if let Some(known) = &part.known {
            whole.add_saved(known)?;
            continue;
        }
        let mut own = Checks::new(checks, schema, memory_bytes);
        read(&part.files)?.try_for_each(|batch| own.add(&batch?))?;
        let saved = whole.add_part(own)?;
        let is_short = |saved: &Aggregates| saved.iter().map(String::len).sum::<usize>() <= MOST_KEPT_BYTES;
        aggregates.extend(saved.filter(is_short).map(|saved| (position, saved)));
    }
    Ok(CheckAnswer { checks: whole.finish(checks)?, aggregates })
}
