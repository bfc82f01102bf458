//! Runs checks over a table's data files, and reads only the parts whose aggregates are not known.

use arrow::array::RecordBatch;
use arrow::datatypes::SchemaRef;
use skein_engine_catalogs::iceberg::read::Scan;
use skein_engine_catalogs::iceberg::table::{metadata_of, spelt};
use skein_engine_storage::cancel::Cancel;
use skein_engine_storage::files::{Files, WantedFile};
use skein_model::data_plane::{Aggregates, CheckAnswer, CheckFile, CheckRequest, Failure, TableView};
use skein_model::plan::Plan;

use super::{Checks, columns_of, evaluate};

/// Longer aggregates, of long strings, are computed again each time: the index stores them for each group.
const MOST_KEPT_BYTES: usize = 2_048;

/// Runs the checks of a request.
///
/// # Errors
/// When a file cannot be read.
pub fn check_table(files: &Files, request: &CheckRequest, cancel: &Cancel) -> Result<CheckAnswer, Failure> {
    let unknown = request.parts.iter().filter(|part| part.known.is_none());
    let ahead = reading(files, unknown.flat_map(|part| &part.files));
    by_parts(request, CheckedRows::new(&ahead, &request.plan, &request.table, cancel)?)
        .map_err(|failure| Failure { problem: failure.problem.of(&request.plan.source.dataset), ..failure })
}

/// The same files for checks that will read `wanted` in this order. A part may have a single file, so its own scan cannot open
/// files ahead.
pub(super) fn reading<'a>(files: &Files, wanted: impl Iterator<Item = &'a CheckFile>) -> Files {
    files.reading(wanted.map(|file| WantedFile::footer(spelt(files, &file.location))))
}

/// Reads the columns that a plan's checks name.
pub(super) struct CheckedRows<'a> {
    files: &'a Files,
    cancel: &'a Cancel,
    scan: Scan,
}

impl<'a> CheckedRows<'a> {
    pub(super) fn new(files: &'a Files, plan: &Plan, table: &TableView, cancel: &'a Cancel) -> Result<Self, Failure> {
        let all: Vec<&str> = plan.target.columns.iter().map(|column| column.name.as_str()).collect();
        let columns = columns_of(&plan.checks.sql, &all);
        let scan = Scan::of_files(files, &metadata_of(files, table)?, Vec::new(), Some(&columns))?;
        Ok(Self { files, cancel, scan })
    }

    pub(super) fn schema(&self) -> SchemaRef {
        self.scan.schema()
    }

    pub(super) fn read(&mut self, files: &[CheckFile]) -> impl Iterator<Item = Result<RecordBatch, Failure>> {
        let cancel = self.cancel;
        let locations = files.iter().map(|file| spelt(self.files, &file.location)).collect();
        self.scan.over(locations).map(move |batch| cancel.check().and(batch))
    }
}

fn by_parts(request: &CheckRequest, mut rows: CheckedRows<'_>) -> Result<CheckAnswer, Failure> {
    let checks = &request.plan.checks.sql;
    let schema = rows.schema();
    let memory_bytes = usize::try_from(request.memory_bytes).unwrap_or(usize::MAX);
    let mut whole = Checks::new(checks, &schema, memory_bytes);
    if let Some(counts) = &request.distinct {
        whole.replace_distinct(counts.iter().copied());
        request.parts.iter().flat_map(|part| &part.partial).try_for_each(|partial| whole.add_partial(partial))?;
        return Ok(CheckAnswer { checks: whole.finish(checks)?, aggregates: Vec::new() });
    }
    if !whole.distinct.is_empty() {
        let files: Vec<CheckFile> = request.parts.iter().flat_map(|part| part.files.iter().cloned()).collect();
        let checks = evaluate(checks, &schema, rows.read(&files), memory_bytes)?;
        return Ok(CheckAnswer { checks, aggregates: Vec::new() });
    }
    let mut aggregates: Vec<(usize, Aggregates)> = Vec::new();
    for (position, part) in request.parts.iter().enumerate() {
        if let Some(known) = &part.known {
            whole.add_saved(known)?;
            continue;
        }
        let mut own = Checks::new(checks, &schema, memory_bytes);
        part.partial.iter().try_for_each(|partial| own.add_partial(partial))?;
        rows.read(&part.files).try_for_each(|batch| own.add(&batch?))?;
        let saved = whole.add_part(own)?;
        let is_short = |saved: &Aggregates| saved.iter().map(String::len).sum::<usize>() <= MOST_KEPT_BYTES;
        aggregates.extend(saved.filter(is_short).map(|saved| (position, saved)));
    }
    Ok(CheckAnswer { checks: whole.finish(checks)?, aggregates })
}
