//! The writing stage: every kept row into data files, every file read back.
//!
//! In: source files, and duplicate rows from a stage before. Out: staged data files and the batch's evidence. Holds: which
//! sums are computed once because they are the same. Not here: the pass (`rows`), files (`sink`), reading (`read_back`).

mod adopt;
mod compare;
mod expected;
mod layout;
mod profile;
mod read_back;
mod rejects;
mod rows;
mod sink;
mod sorter;
mod verify;
mod witness;

use std::collections::BTreeMap;

use arrow::array::RecordBatch;
use arrow::error::ArrowError;
use skein_model::data_plane::{BatchResult, Failure, StagedFile};
use skein_model::evidence::{BatchEvidence, ColumnEvidence, RuleCheck, Sum128};
use skein_model::lifecycle::{FileShare, Partition};
use skein_model::plan::pack::PackMode;
use skein_model::plan::{Rule, SparkRole};

use super::dedup::duplicate_rows::DuplicateRows;
use super::input::Readings;
use super::pack::runs::RunWriter;
use super::spark::SparkFiles;
use super::work::{Counters, Work};
use crate::extremes::Columns;
use crate::failure::{internal, of_io};
use crate::files::Unsynced;
use expected::{Expected, Expecting};
use layout::Layout;
use read_back::Found;
pub(super) use rows::transformed;
use rows::{RowPass, RowPassTotals};
pub(super) use sink::{Sink, is_uniform};
pub(super) use sorter::Sorter;
pub(super) use verify::values;

/// Runs a writing batch.
pub(super) fn write(work: &Work<'_>) -> Result<BatchResult, Failure> {
    if let Some(planned) = &work.plan().comparison {
        return compare::compare(work, planned);
    }
    if let Some((round, planned)) = work.plan().round().zip(work.plan().verification()) {
        return verify::verify(work, round, planned);
    }
    if work.plan().reads_target(work.batch()?) {
        return rewrite(work);
    }
    let unadopted = match work.adopts().then(|| adopt::adopt(work)).transpose()? {
        Some(Ok(result)) => return Ok(result),
        other => other.and_then(Result::err),
    };
    let Written { files, unsynced, mut passed, expected, partitions, rejects, profiles } = write_files(work)?;
    let counts = std::mem::take(&mut passed.counts);
    let verify = || unsynced.sync_during(|| prove(work, &files, passed, expected));
    let (evidence, synced) = Counters::time(&work.counters.verify_micros, verify);
    if let Err(error) = synced {
        return Err(of_io("writing data files", &work.path(0)?, &error));
    }
    let (mut evidence, sums) = evidence?;
    evidence.rules.extend(unadopted);
    let share = |(file, partition): (&StagedFile, Partition)| FileShare { partition, sum: sums[&file.location] };
    let follow = partitions.map(|partitions| {
        files.iter().zip(partitions).filter(|(file, _)| sums.contains_key(&file.location)).map(share).collect()
    });
    let (rejects, reject_shares) = rejects.into_iter().unzip();
    Ok(BatchResult { files, evidence, follow, rejects, reject_shares, counts, profiles, ..BatchResult::default() })
}

/// Copies the files of an upsert's target that have rows to be replaced, without these rows.
fn rewrite(work: &Work<'_>) -> Result<BatchResult, Failure> {
    let (plan, losers) = (work.plan(), DuplicateRows::read(work)?);
    let mut inputs = work.batch()?.inputs.clone();
    inputs.retain(|input| !losers.of(input.file, 0, u64::MAX).is_empty());
    drop(losers);
    let first = u32::try_from(plan.source.files.len()).expect("plans count in 32 bits");
    let replaced = Some(inputs.iter().map(|input| input.file - first).collect());
    let request = work.request_for(plan.of_target(work.request.batch, inputs, |_| true))?;
    let follow = plan.follow.as_ref().map(|_| Vec::new());
    Ok(BatchResult { replaced, follow, counts: Vec::new(), ..write(&Work { request: &request, ..*work })? })
}

/// The files of a batch before they are read back.
pub(super) struct Written<'a> {
    pub(super) files: Vec<StagedFile>,
    unsynced: Unsynced,
    rejects: Vec<(StagedFile, FileShare)>,
    profiles: Option<Vec<skein_model::anomaly::PartitionProfile>>,
    /// The source partition of each file, if the table is followed and no file mixes them.
    partitions: Option<Vec<Partition>>,
    pub(super) passed: RowPassTotals<'a>,
    pub(super) expected: Expected,
}

/// Where a batch's kept rows go.
enum Destination<'a> {
    Files(Box<Sink<'a>>),
    Runs(Box<RunWriter<'a>>),
    /// Spark has written them already.
    Spark(SparkFiles<'a>),
}

impl<'a> Destination<'a> {
    fn write(&mut self, source: &'a Partition, rows: &RecordBatch) -> Result<(), Failure> {
        match self {
            Self::Files(sink) => sink.write(rows),
            Self::Runs(writer) => writer.write(rows),
            Self::Spark(files) => files.expect(source, rows),
        }
    }

    /// `origins` has the source partitions of the files that are closed, and gets those of the others, whose rows are of `last`.
    fn finish(
        self,
        origins: &mut Option<Vec<Partition>>,
        last: Option<&Partition>,
    ) -> Result<(Vec<StagedFile>, Unsynced), Failure> {
        let (files, unsynced) = match self {
            Self::Files(sink) => sink.finish()?,
            Self::Runs(writer) => writer.finish()?,
            Self::Spark(spark) => spark.take_over().inspect(|(files, _)| *origins = spark.origins_of(files))?,
        };
        if let Some((origins, last)) = origins.as_mut().zip(last) {
            origins.resize(files.len(), last.clone());
        }
        Ok((files, unsynced))
    }
}

/// Whether the plan wants checksums.
fn is_summed(work: &Work<'_>) -> bool {
    let plan = work.plan();
    plan.checks.batch_checksum || plan.checks.final_checksum || plan.follow.is_some()
}

/// The first half: reads and writes.
pub(super) fn write_files<'a>(work: &'a Work<'a>) -> Result<Written<'a>, Failure> {
    let plan = work.plan();
    let summed = is_summed(work);
    let layout = Layout::of(plan);
    let mut sink = match plan.pack_mode(work.request.batch) {
        _ if plan.strategy.spark_role() == Some(SparkRole::Writes) => Destination::Spark(SparkFiles::new(work)?),
        PackMode::Keep | PackMode::Concatenate => Destination::Files(Box::new(Sink::new(work, &plan.target)?)),
        PackMode::Regroup => Destination::Runs(Box::new(RunWriter::new(work, 0)?)),
    };
    let mut rejects = rejects::RejectsWriter::of(work)?;
    let mut expecting = Expecting::new(work, &layout, summed)?;
    let (pass, mut profiler) = (RowPass::new(work, summed)?, profile::Profiler::of(plan));
    let mut partitions = plan.follow.as_ref().map(|_| Vec::new());
    let mut open = None::<&Partition>;
    let take = |kept: &rows::Kept<'_>| {
        // Rows come partition by partition.
        let partition = &plan.source.files[kept.file as usize].partition;
        if let Some(partitions) = &mut partitions
            && let Some(ended) = open.replace(partition).filter(|open| *open != partition)
            && let Destination::Files(sink) = &mut sink
        {
            partitions.resize(sink.close_all()?, ended.clone());
        }
        expecting.add(work, kept)?;
        let profiled = profiler.iter_mut().try_for_each(|profiler| profiler.add(partition, kept.target));
        profiled.map_err(|error| internal("profiling rows", error.to_string()))?;
        Counters::time(&work.counters.write_micros, || sink.write(partition, kept.target))
    };
    let mut passed =
        pass.run_with_rejects(take, |rows| rejects.iter_mut().try_for_each(|writer| writer.write(rows)))?;
    let rejected = passed.removed.last().map_or(0, |removed| removed.rows.rows);
    let (rejects, check) = rejects.map(|writer| writer.finish(rejected)).transpose()?.unzip();
    passed.checks.extend(check);
    let (files, unsynced) = Counters::time(&work.counters.write_micros, || sink.finish(&mut partitions, open))?;
    Ok(Written {
        files,
        unsynced,
        rejects: rejects.unwrap_or_default(),
        profiles: profiler.map(profile::Profiler::finish),
        partitions,
        passed,
        expected: expecting.expected,
    })
}

/// The second half: reads back and compares.
pub(super) fn prove(
    work: &Work<'_>,
    files: &[StagedFile],
    mut passed: RowPassTotals<'_>,
    expected: Expected,
) -> Result<(BatchEvidence, BTreeMap<String, Sum128>), Failure> {
    let plan = work.plan();
    let summed = is_summed(work);
    let layout = Layout::of(plan);
    let exact = plan.rules.iter().find(|rule| rule.rule == Rule::DropExactDuplicates);
    // Over several batches, equal rows may be in different ones: the resolving stage has the check then.
    let exact = exact.filter(|_| work.request.batch.stage.0 == 0 && summed && layout.target_tells_source_apart());
    if plan.defers_read_back(work.request.batch) {
        return Ok((evidence(work, passed, (&expected, Found::nothing(work)), None)?, BTreeMap::new()));
    }
    let mut found = if summed || plan.checks.nulls || plan.checks.min_max {
        read_back::read_back(work, files, &layout, summed, exact.is_some())?
    } else {
        read_back::count(work, files, &expected)?
    };
    if let (Some(rule), Some(distinct)) = (exact, found.distinct) {
        passed.checks.push(RuleCheck {
            rule: rule.id.clone(),
            checked: format!(
                "each of {} rows in the files is different from all others of its partition",
                found.rows.rows
            ),
            holds: distinct == found.rows.rows,
            found: format!("{distinct} different rows"),
        });
    }
    let differs = summed && (expected.rows != found.rows || expected.lossless != found.lossless);
    let first_difference = if differs { read_back::first_difference(work, files, &layout)? } else { None };
    let sums = std::mem::take(&mut found.file_sums);
    Ok((evidence(work, passed, (&expected, found), first_difference)?, sums))
}

/// Reads packed files back. Returns evidence that has nothing but that, and the sum of each file of a followed table.
pub(super) fn evidence_of_files(
    work: &Work<'_>,
    files: &[StagedFile],
) -> Result<(BatchEvidence, BTreeMap<String, Sum128>), Failure> {
    let summed = is_summed(work);
    let found = read_back::read_back(work, files, &Layout::of(work.plan()), summed, false)?;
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
    Ok((evidence, found.file_sums))
}

fn evidence(
    work: &Work<'_>,
    passed: RowPassTotals<'_>,
    (expected, found): (&Expected, Found<'_>),
    first_difference: Option<skein_model::evidence::Difference>,
) -> Result<BatchEvidence, Failure> {
    Ok(BatchEvidence {
        footer_rows: passed.footer_rows,
        source: passed.source,
        removed: passed.removed,
        kept: passed.kept,
        lossless_source: expected.lossless,
        lossless_target: found.lossless,
        expected: expected.rows,
        found: found.rows,
        columns: columns(work, expected, &found, &passed.readings)
            .map_err(|error| internal("comparing columns", error.to_string()))?,
        spark: passed.spark,
        sources: passed.sources,
        rules: passed.checks,
        first_difference,
        summed: is_summed(work),
        witness: passed.witness.zip(found.witness).map(|(source, table)| source.join(table)),
    })
}

fn columns(
    work: &Work<'_>,
    expected: &Expected,
    found: &Found,
    readings: &Readings,
) -> Result<Vec<ColumnEvidence>, ArrowError> {
    let extremes =
        |columns: &Columns, at: usize| columns.extremes.get(at).map_or(Ok((None, None)), |extremes| extremes.texts());
    let withholds = work.plan().withholds_values();
    let reading = |column: &str| {
        let reading = readings.get(column).cloned().unwrap_or_default();
        if work.plan().masking.hides(column) {
            reading.without_examples()
        } else if withholds {
            reading.with_forms()
        } else {
            reading
        }
    };
    let columns = work.plan().target.columns.iter().enumerate().map(|(at, column)| {
        let (min_expected, max_expected) = extremes(&expected.columns, at)?;
        let (min_found, max_found) = extremes(&found.columns, at)?;
        Ok(ColumnEvidence {
            column: column.name.clone(),
            nulls_expected: expected.columns.nulls[at],
            nulls_found: found.columns.nulls[at],
            min_expected,
            min_found,
            max_expected,
            max_found,
            reading: column.origin.source_column().map(reading).unwrap_or_default(),
        })
    });
    columns.collect()
}
