//! Reads a batch's data files back, and makes its evidence. The control plane judges whether the sums in it agree.

use std::collections::BTreeMap;

use arrow::error::ArrowError;
use skein_engine_rows::extremes::Columns;
use skein_engine_storage::failure::OrInternal;
use skein_model::data_plane::{Failure, StagedFile};
use skein_model::evidence::{BatchEvidence, ColumnEvidence, Difference};
use skein_model::plan::{Origin, Plan, Rule};
use skein_model::sums::Sum128;

use super::expected::Expected;
use super::known::{self, KnownFiles};
use super::layout::Layout;
use super::read_back::{self, FileSums, Found};
use super::rows::RowPassTotals;
use crate::batch::input::Readings;
use crate::batch::work::Work;

/// Whether the plan wants checksums.
pub(crate) fn is_summed(work: &Work<'_>) -> bool {
    let plan = work.plan();
    plan.checks.batch_checksum || plan.checks.final_checksum || plan.follow.is_some()
}

/// Reads the files back. Returns the batch's evidence, and what was found in each file.
pub(crate) fn prove(
    work: &Work<'_>,
    files: &[StagedFile],
    passed: RowPassTotals<'_>,
    expected: Expected,
) -> Result<(BatchEvidence, FileSums), Failure> {
    let plan = work.plan();
    let summed = is_summed(work);
    let layout = Layout::of(plan);
    if plan.defers_read_back(work.request.batch) {
        // Only this batch knows the sums of its carried chunks.
        let mut sums = FileSums::default();
        for file in files {
            if let Some(known) = expected.known.get(&file.location) {
                sums.proven.insert(file.location.clone(), known::read_back(work, file, known, &layout)?);
            }
        }
        return Ok((evidence(work, passed, &expected, Found::nothing(work), None)?, sums));
    }
    let mut found = if summed || plan.checks.nulls || plan.checks.min_max {
        read_back::read_back(work, files, &expected.known, &layout)?
    } else {
        read_back::count(work, files, &expected)?
    };
    let differs = summed && (expected.rows != found.rows || expected.lossless != found.lossless);
    let first_difference = if differs { read_back::first_difference(work, files, &layout)? } else { None };
    let sums = std::mem::take(&mut found.files);
    Ok((evidence(work, passed, &expected, found, first_difference)?, sums))
}

/// Reads packed files back. Returns evidence that has nothing but that, and the sum of each file of a followed table.
pub(crate) fn evidence_of_files(
    work: &Work<'_>,
    files: &[StagedFile],
    known: &KnownFiles,
) -> Result<(BatchEvidence, BTreeMap<String, Sum128>), Failure> {
    let summed = is_summed(work);
    let found = read_back::read_back(work, files, known, &Layout::of(work.plan()))?;
    let columns = work.plan().target.columns.iter().zip(found.columns.nulls);
    let columns = columns.map(|(column, nulls_found)| ColumnEvidence {
        column: column.name.clone(),
        nulls_found,
        ..ColumnEvidence::default()
    });
    let evidence = BatchEvidence {
        found: found.rows,
        lossless_target: found.lossless,
        columns: columns.collect(),
        summed,
        ..BatchEvidence::default()
    };
    Ok((evidence, found.files.own))
}

/// Joins what the pass has seen with the sums of the rows before and after they were written.
pub(crate) fn evidence(
    work: &Work<'_>,
    passed: RowPassTotals<'_>,
    expected: &Expected,
    found: Found<'_>,
    first_difference: Option<Difference>,
) -> Result<BatchEvidence, Failure> {
    let mut skipped = passed.skipped;
    for (column, reading) in passed.readings.iter().filter(|(_, reading)| reading.misfits().is_some()) {
        if is_only_in_expressions(work.plan(), column) {
            skipped.extend(reading.omissions(column));
        }
    }
    Ok(BatchEvidence {
        footer_rows: passed.footer_rows,
        source: passed.source,
        removed: passed.removed,
        kept: passed.kept,
        lossless_source: expected.lossless,
        lossless_target: found.lossless,
        expected: expected.rows,
        found: found.rows,
        columns: columns(work, expected, &found, &passed.readings).or_internal("comparing columns")?,
        spark: passed.spark,
        sources: passed.sources,
        skipped,
        changed_keys: passed.changed_keys,
        rules: passed.checks,
        first_difference,
        summed: is_summed(work),
        witness: passed.witness.zip(found.witness).map(|(source, table)| source.join(table)),
    })
}

/// Whether a filter or a computed column reads a source column that the target lacks, and whose reading no column's evidence has.
fn is_only_in_expressions(plan: &Plan, column: &str) -> bool {
    let mut expressions = Vec::new();
    for target in &plan.target.columns {
        if target.origin.source_column() == Some(column) {
            return false;
        }
        if let Origin::Computed { sql, .. } = &target.origin {
            expressions.push(sql);
        }
    }
    for planned in &plan.rules {
        if let Rule::Filter { sql } = &planned.rule {
            expressions.push(sql);
        }
    }
    // Plans quote every name. A string constant that looks like one costs only a needless question.
    let quoted = format!("`{}`", column.replace('`', "``"));
    expressions.iter().any(|sql| sql.contains(&quoted))
}

fn columns(
    work: &Work<'_>,
    expected: &Expected,
    found: &Found,
    readings: &Readings,
) -> Result<Vec<ColumnEvidence>, ArrowError> {
    let extremes =
        |columns: &Columns, at: usize| columns.extremes.get(at).map_or(Ok((None, None)), |extremes| extremes.texts());
    let columns = work.plan().target.columns.iter().enumerate().map(|(at, column)| {
        let (min_expected, max_expected) = extremes(&expected.columns, at)?;
        let (min_found, max_found) = extremes(&found.columns, at)?;
        let evidence = ColumnEvidence {
            column: column.name.clone(),
            nulls_expected: expected.columns.nulls[at],
            nulls_found: found.columns.nulls[at],
            min_expected,
            min_found,
            max_expected,
            max_found,
            reading: column.origin.source_column().and_then(|source| readings.get(source)).cloned().unwrap_or_default(),
        };
        Ok(evidence.with_forms())
    });
    columns.collect()
}
