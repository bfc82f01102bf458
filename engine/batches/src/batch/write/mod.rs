//! A batch that writes every kept row into data files, and reads every file back.
//!
//! `rows` makes one pass over the source's rows and decides which are kept. `sink` writes these into files, while `expected` sums
//! them. `proof` then decodes the files again, and puts both sums into the batch's evidence. `carrying` chooses the column chunks
//! that are copied instead of being encoded, and `known` proves these by their bytes.

pub(super) mod carrying;
mod changed_keys;
pub(super) mod expected;
pub(super) mod known;
pub(super) mod layout;
mod null_keys;
pub(super) mod profile;
pub(super) mod proof;
pub(super) mod read_back;
mod rejects;
mod removal;
pub(super) mod rows;
mod sink;
pub(super) mod witness;

use std::sync::mpsc::{Sender, channel};

use arrow::array::RecordBatch;
use skein_engine_storage::failure::{OrInternal, of_io};
use skein_engine_storage::files::Unsynced;
use skein_engine_storage::threads::pipeline;
use skein_model::data_plane::{BatchResult, Failure, StagedFile};
use skein_model::plan::SparkRole;
use skein_model::plan::pack::PackMode;
use skein_model::round::{FileShare, Partition};

use super::runs::RunWriter;
use super::spark::SparkFiles;
use super::work::{Counters, Work};
use carrying::{CarriedRows, Carrier};
use expected::{Expected, Expecting};
use layout::Layout;
use proof::is_summed;
pub(super) use proof::{evidence_of_files, prove};
use rows::{RowPass, RowPassTotals, Step};
pub(super) use sink::{FileNumbers, Sink, file_format};

/// A held row group of at most this part of the limit may still be written while the next one is read.
const OVERLAPPING_GROUP_SHARE: u64 = 4;

/// Runs a writing batch.
pub(super) fn write(work: &Work<'_>) -> Result<BatchResult, Failure> {
    let Written { mut files, unsynced, mut passed, expected, partitions, rejects, profiles } = write_files(work)?;
    let counts = std::mem::take(&mut passed.counts);
    let file_sums = expected.file_sums(work.plan(), &passed);
    let verify = || unsynced.sync_during(|| prove(work, &files, passed, expected));
    let (evidence, synced) = Counters::time(&work.counters.verify_micros, verify);
    if let Err(error) = synced {
        return Err(of_io("writing data files", &work.path(0)?, &error));
    }
    let (evidence, read_back::FileSums { own: sums, mut proven }) = evidence?;
    if work.plan().pack_mode(work.request.batch) == PackMode::Concatenate {
        files.iter_mut().for_each(|file| file.proven = proven.remove(&file.location).map(Box::new));
    }
    let share = |(file, partition): (&StagedFile, Partition)| FileShare { partition, sum: sums[&file.location] };
    let follow = partitions.map(|partitions| {
        files.iter().zip(partitions).filter(|(file, _)| sums.contains_key(&file.location)).map(share).collect()
    });
    let (rejects, reject_shares) = rejects.into_iter().unzip();
    Ok(BatchResult {
        files,
        evidence,
        follow,
        rejects,
        reject_shares,
        counts,
        file_sums,
        profiles,
        ..BatchResult::default()
    })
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

/// A message to the thread that writes.
enum Passing<'a> {
    Rows {
        source: &'a Partition,
        rows: RecordBatch,
        carried: Option<Box<CarriedRows>>,
    },
    /// The sender is dropped once the held row group is released.
    GroupEnd(Sender<()>),
}

impl<'a> Destination<'a> {
    fn write(
        &mut self,
        source: &'a Partition,
        rows: &RecordBatch,
        carried: Option<CarriedRows>,
    ) -> Result<(), Failure> {
        match self {
            Self::Files(sink) => match carried {
                Some(carried) => sink.carry(rows, carried),
                None => sink.write(rows),
            },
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

/// Reads the batch's rows, and writes those that are kept.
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
    let (mut pass, mut profiler) = (RowPass::new(work, summed)?, profile::Profiler::of(plan));
    let mut carrier = None;
    if let Destination::Files(sink) = &sink
        && let Some(format) = sink.format_for_carrying()
    {
        carrier = Some(Carrier::new(work, &layout, format)?);
        pass.held_memory = Some(carrying::held_memory(plan, work.batch()?, work.request.memory_bytes));
    }
    let overlapping_bytes = pass.held_memory.map_or(0, |memory| memory.group / OVERLAPPING_GROUP_SHARE);
    let mut partitions = plan.follow.as_ref().map(|_| Vec::new());
    let mut open = None::<&Partition>;
    let read = |send: &mut dyn FnMut(Passing<'a>) -> Result<(), Failure>| {
        let take = |step: Step<'_>| {
            let kept = match step {
                Step::Kept(kept) => kept,
                Step::GroupEnd(bytes) => {
                    carrier.iter_mut().for_each(Carrier::end_group);
                    let (sender, released) = channel();
                    send(Passing::GroupEnd(sender))?;
                    if bytes > overlapping_bytes {
                        released.iter().for_each(drop);
                    }
                    return Ok(());
                }
            };
            let partition = plan.source.files.partition_at(kept.file as usize);
            expecting.add(work, kept)?;
            let profiled = profiler.iter_mut().try_for_each(|profiler| profiler.add(partition, kept.target));
            profiled.or_internal("profiling rows")?;
            let carried = match &mut carrier {
                Some(carrier) => carrier.add(kept, &expecting.expected)?,
                None => None,
            };
            send(Passing::Rows { source: partition, rows: kept.target.clone(), carried: carried.map(Box::new) })
        };
        pass.run_with_rejects(take, |rows| rejects.iter_mut().try_for_each(|writer| writer.write(rows)))
    };
    let write = |passing: Passing<'a>| {
        let (partition, rows, carried) = match (passing, &mut sink) {
            (Passing::Rows { source, rows, carried }, _) => (source, rows, carried.map(|carried| *carried)),
            (Passing::GroupEnd(_released), Destination::Files(sink)) => {
                return Counters::time(&work.counters.write_micros, || sink.stop_carrying());
            }
            (Passing::GroupEnd(_), Destination::Runs(_) | Destination::Spark(_)) => return Ok(()),
        };
        // Rows come partition by partition.
        if let Some(partitions) = &mut partitions
            && let Some(ended) = open.replace(partition).filter(|open| *open != partition)
            && let Destination::Files(sink) = &mut sink
        {
            partitions.resize(sink.close_all()?, ended.clone());
        }
        Counters::time(&work.counters.write_micros, || sink.write(partition, &rows, carried))
    };
    let mut passed = pipeline(work.threads, read, write)?;
    let rejected = passed.removed.last().map_or(0, |removed| removed.rows.rows);
    let (rejects, check) = rejects.map(|writer| writer.finish(rejected)).transpose()?.unzip();
    passed.checks.extend(check);
    if let Destination::Files(sink) = &mut sink {
        expecting.expected.known = std::mem::take(&mut sink.known);
    }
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
