//! One statement of the scripted Spark: on time or late, right or wrong.

use std::collections::BTreeSet;
use std::time::Duration;

use skein_model::data_plane::{BatchRequest, Failure, SparkExport, SparkRequest, StagingId};
use skein_model::plan::{Plan, StageKind};

use super::{ExportRecord, failed};
use crate::scripted::data::rows::{self, Made, Row};
use crate::scripted::faults::Strike;
use crate::scripted::faults::fault::Effect;
use crate::scripted::state::Inner;
use crate::scripted::state::source::Source;

/// The id of a changed row. No source has it.
const WRONG_ID: u64 = 999_999_999;

/// Runs a request's statements, and records their exports if the caller gets the answer.
pub(crate) fn execute(inner: &mut Inner, request: &SparkRequest, strike: Option<&Strike>) -> Result<(), Failure> {
    if let Some(Strike { effect: Effect::LateBy(failure, after), name }) = strike {
        let due = inner.now() + *after;
        inner.spark.late.push((due, request.clone()));
        inner.faults.count(name);
        return Err(failure.clone());
    }
    commit(inner, request, strike)?;
    if matches!(strike, Some(Strike { effect: Effect::FailAfter(_), .. })) {
        return Ok(());
    }
    let plan = &request.batch.plan;
    for table in &request.tables {
        for file in table.export.iter().flat_map(|export| &export.files) {
            let source_sum = rows::sum_of(&present_rows(inner, plan, &[*file])?);
            let folder =
                inner.spark.folders.entry((plan.migration, StagingId::of_exports(&request.batch))).or_default();
            folder.records.entry(*file).or_insert(ExportRecord { table: table.id, source_sum });
        }
    }
    Ok(())
}

/// Commits the late statements whose time has come.
pub(crate) fn settle(inner: &mut Inner, now: Duration) {
    let due: Vec<_> = inner.spark.late.extract_if(.., |(due, _)| *due <= now).collect();
    for (_, request) in due {
        let is_applied = commit(inner, &request, None).is_ok();
        inner.record.mark(if is_applied { "late statement applied" } else { "late statement refused" });
    }
}

fn commit(inner: &mut Inner, request: &SparkRequest, strike: Option<&Strike>) -> Result<(), Failure> {
    let batch = &request.batch;
    for table in &request.tables {
        if let Some(export) = &table.export {
            let mut rows = export_rows(inner, batch, export)?;
            spoil(inner, &mut rows, strike, |row| row.value = WRONG_ID);
            inner.spark.folder(batch, table.id)?.exported.extend(rows);
        } else {
            let inputs = &batch.plan.batch(batch.batch).expect("a range is a batch of its plan").inputs;
            let files: Vec<u32> = inputs.iter().map(|input| input.file).collect();
            let read = present_rows(inner, &batch.plan, &files)?;
            let Made::Data { mut moved, .. } = rows::make(&batch.plan, Some(StageKind::Write), None, &read, &[])?
            else {
                unreachable!("a writing stage makes data");
            };
            spoil(inner, &mut moved, strike, |row| row.target[0] = Some(WRONG_ID.to_string()));
            inner.spark.folder(batch, table.id)?.written.extend(moved);
        }
    }
    Ok(())
}

fn export_rows(inner: &Inner, batch: &BatchRequest, export: &SparkExport) -> Result<Vec<Row>, Failure> {
    let (table, _) = batch.plan.table_of(export.files[0]).expect("an export has files of its plan");
    let name = inner.entries.present_name(&table.dataset);
    if !export.describe.ends_with(&format!("`{}`", name.table)) {
        return Err(failed(format!("{} does not name the source, which is called {name} now", export.describe)));
    }
    let mut rows = present_rows(inner, &batch.plan, &export.files)?;
    // Two exports need not have the same order.
    if batch.attempt.0.is_multiple_of(2) {
        rows.reverse();
    }
    Ok(rows)
}

/// The rows that the partitions of some planned files have now.
fn present_rows(inner: &Inner, plan: &Plan, files: &[u32]) -> Result<Vec<Row>, Failure> {
    let mut seen = BTreeSet::new();
    let mut rows = Vec::new();
    for file in files {
        let (table, position) = plan.table_of(*file).expect("a range has files of its plan");
        let partition = table.files.partition_at(position as usize);
        if seen.insert((&table.dataset, partition)) {
            let present = inner.sources.get(&table.dataset).and_then(Source::files);
            let present = present.ok_or_else(|| failed(format!("there is no table {}", table.dataset)))?;
            rows.extend(present.iter().filter(|one| one.file.partition == *partition).flat_map(|one| one.rows(*file)));
        }
    }
    Ok(rows)
}

/// Loses, doubles or changes the last row, if the fault says so.
fn spoil<R: Clone>(inner: &mut Inner, rows: &mut Vec<R>, strike: Option<&Strike>, change: impl FnOnce(&mut R)) {
    let Some(Strike { effect, name }) = strike else { return };
    let Some(last) = rows.len().checked_sub(1) else { return };
    match effect {
        Effect::LoseRow => rows.truncate(last),
        Effect::DoubleRow => rows.extend_from_within(last..),
        Effect::ChangeRow => change(&mut rows[last]),
        _ => return,
    }
    inner.faults.count(name);
}
