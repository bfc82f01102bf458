//! A batch of a comparison. It decodes and hashes the rows of one side once, and writes nothing.

mod conform;
mod sums;

use std::collections::BTreeMap;

use arrow::array::RecordBatch;
use skein_engine_rows::dictionaries::TextForm;
use skein_engine_rows::transform::TransformError;
use skein_model::data_plane::{BatchRequest, BatchResult, DamagedFile, Failure, VerifiedBatch};
use skein_model::evidence::{BatchEvidence, RuleCheck};
use skein_model::partitioning::Transform;
use skein_model::plan::comparison::{CHANGED_IN_READING, PlannedComparison};
use skein_model::plan::{BatchInput, ComparedSide, Plan};
use skein_model::shown;
use skein_model::source::SourceFile;
use skein_model::types::DataType;

use super::verify::{broken, kept_rows, values};
use crate::batch::input::{Readings, Sources};
use crate::batch::work::Work;
use crate::checks;
use conform::Conformer;
use sums::{SideSums, is_constant};

pub(super) fn compare(
    work: &Work<'_>,
    planned: &PlannedComparison,
    side: ComparedSide,
) -> Result<BatchResult, Failure> {
    let hidden = |failure: Failure| Failure { problem: work.plan().masking.hide_paths(failure.problem), ..failure };
    let (evidence, verified) = match side {
        ComparedSide::Source => read_source(work, planned)?,
        ComparedSide::Table => (BatchEvidence::default(), read_table(work, planned).map_err(hidden)?),
        ComparedSide::Checks => (BatchEvidence::default(), run_checks(work, planned).map_err(hidden)?),
    };
    Ok(BatchResult { evidence, verified: Some(Box::new(verified)), ..BatchResult::default() })
}

fn read_source(work: &Work<'_>, planned: &PlannedComparison) -> Result<(BatchEvidence, VerifiedBatch), Failure> {
    let failed = |error: TransformError| error.into_failure(work.plan(), None);
    let names: Vec<&str> = work.plan().target.columns.iter().map(|column| column.name.as_str()).collect();
    let conformer = Conformer::new(&planned.columns, &names).map_err(failed)?;
    let mut sums = SideSums::new(work, planned, &conformer.schema)?;
    let (evidence, readings) =
        kept_rows(work, |kept| sums.add(kept.file, &conformer.apply(kept.target).map_err(failed)?))?;
    let omissions = readings.iter().flat_map(|(column, reading)| reading.omissions(column)).collect();
    Ok((evidence, VerifiedBatch { checks: changed_values("source", &readings), omissions, ..sums.finish(true) }))
}

/// Names the columns that can be equal although their stored values are not.
fn changed_values(side: &str, readings: &Readings) -> Vec<RuleCheck> {
    let mut checks = Vec::new();
    for (column, reading) in readings {
        let changes = [
            (reading.replaced, "bytes that are not UTF-8 are compared as U+FFFD"),
            (reading.shortened, "values with more digits or characters than its type holds are compared without them"),
            (reading.rebased, "days before 1582-10-15 are compared after a conversion from the Julian calendar"),
            (reading.nulled, "values that do not fit its type are compared as null"),
        ];
        checks.extend(changes.iter().filter(|(count, _)| *count > 0).map(|(_, change)| RuleCheck {
            rule: CHANGED_IN_READING.to_owned(),
            checked: format!("in the {side}'s column {column}, {change}"),
            holds: true,
            found: String::new(),
        }));
    }
    checks
}

/// The table is read as a source, so that its deletes, earlier schemas and name mapping apply.
fn request_for_table(work: &Work<'_>, planned: &PlannedComparison) -> BatchRequest {
    BatchRequest { plan: work.plan().with_source(planned.table.clone()).into(), ..work.request.clone() }
}

fn conformer_of_table(planned: &PlannedComparison) -> Result<Conformer<'_>, TransformError> {
    let names: Vec<&str> = planned.table.columns.iter().map(|column| column.name.as_str()).collect();
    Conformer::new(&planned.columns, &names)
}

/// Evaluates the policy's checks over all files of the table.
fn run_checks(work: &Work<'_>, planned: &PlannedComparison) -> Result<VerifiedBatch, Failure> {
    let plan = work.plan();
    let failed = |error: TransformError| error.into_failure(plan, None);
    let conformer = conformer_of_table(planned).map_err(failed)?;
    let request = request_for_table(work, planned);
    let reading = Work { request: &request, throttle: None, ..*work };

    let all = (0..).take(planned.table.files.len()).map(|file| BatchInput { file, row_groups: None });
    let mut sources = Sources::of(&reading, all.collect(), TextForm::Plain);
    let rows = std::iter::from_fn(|| sources.next().transpose()).map(|read| conformer.apply(&read?.0).map_err(failed));
    let mut checks = checks::evaluate(&plan.checks.sql, &conformer.schema, rows, work.memory())?;
    if !plan.masking.hidden.is_empty() {
        // The error of an expression can quote a value.
        checks.iter_mut().filter(|check| !check.holds).for_each(|check| "not true".clone_into(&mut check.found));
    }
    Ok(VerifiedBatch { checks, ..VerifiedBatch::default() })
}

/// Sums the rows of the batch's files of the table.
fn read_table(work: &Work<'_>, planned: &PlannedComparison) -> Result<VerifiedBatch, Failure> {
    let plan = work.plan();
    let table = &planned.table;
    let failed = |error: TransformError| error.into_failure(plan, None);
    let conformer = conformer_of_table(planned).map_err(failed)?;
    let request = request_for_table(work, planned);
    let reading = Work { request: &request, throttle: None, ..*work };

    let first = u32::try_from(plan.source.files.len()).expect("plans count in 32 bits");
    let inputs = work.batch()?.inputs.iter().map(|input| BatchInput { file: input.file - first, ..*input });
    let mut sources = Sources::of(&reading, inputs.collect(), TextForm::Dictionary);
    let mut sums = SideSums::new(work, planned, &conformer.schema)?;
    let mut misplaced = BTreeMap::new();
    while let Some((rows, place)) = sources.next()? {
        sums.add(first + place.file, &conformer.apply(&rows).map_err(failed)?)?;
        let found = wrong_partition(plan, planned, &table.files.at(place.file as usize), &rows)?;
        misplaced.extend(found.map(|found| (place.file, found)));
    }
    let checks = changed_values("table", &sources.readings);
    Ok(VerifiedBatch { damaged: misplaced.into_values().collect(), checks, ..sums.finish(false) })
}

/// Readers take an identity partition's value from the manifest, so equal rows under another value are a difference.
fn wrong_partition(
    plan: &Plan,
    planned: &PlannedComparison,
    file: &SourceFile,
    rows: &RecordBatch,
) -> Result<Option<DamagedFile>, Failure> {
    use DataType::{BigInt, Boolean, Date, Int};
    for field in planned.table_partitioning.iter().filter(|field| field.transform == Transform::Identity) {
        let mut labels = file.partition.iter().flatten();
        let listed = labels.find_map(|label| label.strip_prefix(&field.name)?.strip_prefix('='));
        // Labels spell the other types in their own way.
        let position = planned.table.columns.iter().position(|column| {
            column.name == field.column && matches!(column.data_type, DataType::String | Int | BigInt | Date | Boolean)
        });
        let (Some(listed), Some(position)) = (listed, position) else { continue };
        let stored = values(&rows.project(&[position]).map_err(broken)?.slice(0, 1)).map_err(broken)?;
        let is_listed = stored[0].as_deref().unwrap_or("null") == shown::shortened(listed, super::verify::VALUE_CHARS);
        if !is_listed || !is_constant(rows.column(position)) {
            let listed = if plan.masking.hidden.is_empty() { listed.to_owned() } else { shown::form(listed) };
            let name = file.path.rsplit('/').next().unwrap_or(&file.path);
            let why =
                format!("the table lists {name} in this partition, and its rows have other values of {}", field.column);
            return Ok(Some(DamagedFile { partition: format!("{}={listed}", field.name), why, location: None }));
        }
    }
    Ok(None)
}
