//! A batch of a verification or a comparison. It sums the rows of one side by Iceberg partition, and writes nothing.

mod conform;
mod placement;
mod published;
mod statistics;
mod sums;
mod window;

use std::collections::BTreeMap;

use skein_engine_rows::dictionaries::TextForm;
use skein_engine_rows::transform::TransformError;
use skein_engine_storage::failure::internal;
use skein_model::data_plane::{BatchRequest, BatchResult, Failure, VerifiedBatch};
use skein_model::evidence::{BatchEvidence, RuleCheck};
use skein_model::plan::comparison::{CHANGED_IN_READING, PlannedComparison};
use skein_model::plan::{BatchInput, ComparedSide, PlanKind};
use skein_model::round::Partition;

use crate::batch::input::{Readings, Sources};
use crate::batch::work::Work;
use crate::batch::write::rows::{Kept, RowPass};
use crate::batch::write::witness::WitnessRows;
use crate::checks;
use conform::Conformer;
use statistics::ManifestStatistics;
use sums::SideSums;
pub(super) use sums::values;
use window::WindowRows;

/// The source partition of a comparison's sums, which need none.
static WHOLE_SOURCE: Partition = Vec::new();

pub(super) fn compare(work: &Work<'_>, side: ComparedSide<'_>) -> Result<BatchResult, Failure> {
    let plan = work.plan();
    let hidden = |failure: Failure| Failure { problem: plan.masking.hide_paths(failure.problem), ..failure };
    let mut evidence = BatchEvidence::default();
    let verified = match side {
        ComparedSide::Source => read_source(work, &mut evidence)?,
        ComparedSide::Published { round, planned, chunk } => published::read(work, round, planned, chunk)?,
        ComparedSide::Table(planned) => read_table(work, planned).map_err(hidden)?,
        ComparedSide::Checks(planned) => run_checks(work, planned).map_err(hidden)?,
    };
    // This marks the result as a round's, which is removed once no entry names it.
    let follow = plan.kind().is_round().then(Vec::new);
    Ok(BatchResult { evidence, follow, verified: Some(Box::new(verified)), ..BatchResult::default() })
}

fn read_source(work: &Work<'_>, evidence: &mut BatchEvidence) -> Result<VerifiedBatch, Failure> {
    let plan = work.plan();
    match plan.kind() {
        PlanKind::Verification { planned, .. } => {
            let mut sums = SideSums::of_published(work, planned.probe.as_ref())?;
            let partition = |kept: &Kept<'_>| plan.source.files.partition_at(kept.file as usize);
            kept_rows(work, evidence, |kept| sums.add(Some(partition(kept)), None, kept.target))?;
            Ok(sums.finish(VerifiedBatch::default()))
        }
        PlanKind::Comparison(planned) => {
            let failed = |error: TransformError| error.into_failure(plan, None);
            let names: Vec<&str> = plan.target.columns.iter().map(|column| column.name.as_str()).collect();
            let conformer = Conformer::new(&planned.columns, &names).map_err(failed)?;
            let mut sums = SideSums::of_compared(work, planned, &conformer.schema)?;
            let readings = kept_rows(work, evidence, |kept| {
                sums.add(Some(&WHOLE_SOURCE), Some(kept.file), &conformer.apply(kept.target).map_err(failed)?)
            })?;
            let mut omissions = evidence.skipped.clone();
            omissions.extend(readings.iter().flat_map(|(column, reading)| reading.omissions(column)));
            let checks = changed_values("source", &readings);
            Ok(sums.finish(VerifiedBatch { checks, omissions, ..VerifiedBatch::default() }))
        }
        _ => Err(internal("comparing rows", "the plan compares nothing")),
    }
}

/// Gives the rows that the rules make of the batch's source files to `take`.
fn kept_rows<'a>(
    work: &'a Work<'a>,
    evidence: &mut BatchEvidence,
    mut take: impl FnMut(&Kept<'_>) -> Result<(), Failure>,
) -> Result<Readings, Failure> {
    // The sums show that the table has these rows, so the witness may be compared with them.
    let mut witness = WitnessRows::of_table(work);
    let passed = RowPass::new(work, false)?.run(|kept| {
        witness.iter_mut().try_for_each(|witness| witness.add(work, kept.target))?;
        take(kept)
    })?;
    *evidence = BatchEvidence {
        footer_rows: passed.footer_rows,
        source: passed.source,
        removed: passed.removed,
        kept: passed.kept,
        rules: passed.checks,
        skipped: passed.skipped,
        changed_keys: passed.changed_keys,
        witness: passed.witness.zip(witness).map(|(source, table)| source.join(table)),
        ..BatchEvidence::default()
    };
    Ok(passed.readings)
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
            (reading.skipped, "repeated map keys, and fields that its type lacks, are not compared"),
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

/// Fails for each column of the table whose maps repeat a key. Skein has compared the last value, but Spark looks up the first.
fn repeated_keys(readings: &Readings) -> impl Iterator<Item = RuleCheck> {
    readings.iter().filter(|(_, reading)| reading.skipped > 0).map(|(column, reading)| RuleCheck {
        rule: "unique map keys".to_owned(),
        checked: format!("the number of repeated keys in the table's column {column}"),
        holds: false,
        found: format!("at least {}", reading.skipped),
    })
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
    let window = WindowRows::of(&planned.table)?;
    let rows = std::iter::from_fn(|| sources.next().transpose());
    let rows = rows.map(|read| conformer.apply(&window.select(read?.0)?).map_err(failed));
    let checks = checks::evaluate(&plan.checks.sql, &conformer.schema, rows, work.memory())?;
    Ok(VerifiedBatch { checks, ..VerifiedBatch::default() })
}

/// Sums the rows of the batch's files of the table.
fn read_table(work: &Work<'_>, planned: &PlannedComparison) -> Result<VerifiedBatch, Failure> {
    let plan = work.plan();
    let failed = |error: TransformError| error.into_failure(plan, None);
    let conformer = conformer_of_table(planned).map_err(failed)?;
    let request = request_for_table(work, planned);
    let reading = Work { request: &request, throttle: None, ..*work };

    let first = u32::try_from(plan.source.files.len()).expect("plans count in 32 bits");
    let inputs = work.batch()?.inputs.iter().map(|input| BatchInput { file: input.file - first, ..*input });
    let positions = inputs.clone().map(|input| input.file).collect();
    let mut statistics = ManifestStatistics::of(work.files, &planned.table, &positions)?;
    let mut sources = Sources::of(&reading, inputs.collect(), TextForm::Dictionary);
    let mut sums = SideSums::of_compared(work, planned, &conformer.schema)?;
    let mut misplaced = BTreeMap::new();
    let window = WindowRows::of(&planned.table)?;
    while let Some((rows, place)) = sources.next()? {
        let found = placement::wrong_partition(plan, planned, place.file, &rows)?;
        misplaced.extend(found.map(|found| (place.file, found)));
        if let Some(statistics) = &mut statistics {
            statistics.add(place.file, &rows)?;
        }
        let rows = window.select(rows)?;
        if rows.num_rows() > 0 {
            sums.add(None, Some(first + place.file), &conformer.apply(&rows).map_err(failed)?)?;
        }
    }
    let mut checks = changed_values("table", &sources.readings);
    checks.extend(repeated_keys(&sources.readings));
    checks.extend(statistics.into_iter().flat_map(ManifestStatistics::finish));
    Ok(sums.finish(VerifiedBatch { damaged: misplaced.into_values().collect(), checks, ..VerifiedBatch::default() }))
}
