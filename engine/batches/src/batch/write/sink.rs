//! Where kept rows go: data files, a series for each partition.
//!
//! In: batches in the target's schema. Out: staged files. Holds: the open files, and rows that wait for one. Not here: how a
//! file is encoded (`encode`), which partition a row has (`iceberg::partition`).
//!
//! Most sources are partitioned as their targets, so one partition follows the other: a file is open until the next begins.
//! Rows that come mixed go to the files that are open; those of further partitions wait in memory and are
//! written partition by partition, so that neither open files nor tiny ones get out of hand. Where the plan has an order, all rows
//! wait, and what waits of a partition is sorted and becomes files of its own.

use std::collections::BTreeMap;

use arrow::array::RecordBatch;
use arrow::compute::take_record_batch;
use arrow::datatypes::SchemaRef;
use arrow::error::ArrowError;
use parquet::errors::ParquetError;
use serde_json::Value;
use skein_engine_catalogs::iceberg::partition::Partitioner;
use skein_engine_catalogs::iceberg::schema::stored_schema;
use skein_engine_rows::dictionaries;
use skein_engine_rows::encode::{Codec, FileEncoder, FileFormat};
use skein_engine_storage::failure::{OrFailure, OrInternal, internal, of_error};
use skein_engine_storage::files::{StagedWriter, Unsynced};
use skein_model::data_plane::{Failure, StagedFile, StagedKind};
use skein_model::plan::PlanTarget;
use skein_model::plan::carried::takes_source_groups;
use skein_model::problem::Code;

use super::carrying::CarriedRows;
use super::known::KnownFiles;
use crate::batch::sorter::Sorter;
use crate::batch::work::{Counters, Work, is_uniform};

/// Files that are open at once: each holds up to a row group of encoded pages.
const MAX_OPEN: usize = 8;
/// Part of the batch's memory that open files may take.
const OPEN_SHARE: usize = 4;
/// Part of the batch's memory that waiting rows may take.
const WAITING_SHARE: usize = 4;
/// Most bytes that wait to be sorted, whatever memory there is: texts of one array have 31-bit offsets.
const MAX_SORTED_BYTES: usize = 1024 * 1024 * 1024;
/// Columns of a row group that are encoded at most with this many bytes each before anything is flushed for memory's sake:
/// below it, row groups would be too small for readers.
const LEAST_GROUP_BYTES: usize = 1024 * 1024;

/// The numbers in the names of one writer's files. The writers of a batch must not share any.
#[derive(Debug, Clone, Copy)]
pub(crate) struct FileNumbers {
    pub(crate) first: u32,
    pub(crate) step: u32,
}

impl FileNumbers {
    /// For a batch's only writer.
    pub(crate) const ALL: Self = Self { first: 0, step: 1 };

    pub(crate) fn take(&mut self) -> u32 {
        let number = self.first;
        self.first += self.step;
        number
    }
}

/// Writes the data files of a batch.
pub(crate) struct Sink<'a> {
    work: &'a Work<'a>,
    target: &'a PlanTarget,
    codec: Codec,
    format: FileFormat,
    partitioner: Option<Partitioner>,
    sorter: Option<Sorter>,
    /// Whether all rows of one source file have one partition.
    uniform: bool,
    /// Whether the rows of a partition follow each other.
    is_ordered: bool,
    file_bytes: u64,
    /// The rows that the batch may still write, if its footers tell.
    rows_left: Option<u64>,
    /// The file that was written last is at the end.
    open: Vec<OpenFile>,
    waiting: BTreeMap<String, Waiting>,
    waiting_bytes: usize,
    numbers: FileNumbers,
    done: Vec<(u32, StagedFile)>,
    unsynced: Unsynced,
    /// The row groups that have carried chunks.
    pub(super) known: KnownFiles,
}

struct OpenFile {
    number: u32,
    /// The partition as text: what rows are told apart by.
    name: String,
    partition: Vec<Value>,
    encoder: FileEncoder<StagedWriter>,
    place: String,
}

/// Rows of a partition without an open file.
#[derive(Default)]
struct Waiting {
    partition: Vec<Value>,
    batches: Vec<RecordBatch>,
    bytes: usize,
}

impl<'a> Sink<'a> {
    /// A sink for `target`, which is the plan's own or that of its rejects.
    pub(crate) fn new(work: &'a Work<'a>, target: &'a PlanTarget) -> Result<Self, Failure> {
        let file_rows = expected_rows(work)?;
        let mut sink = Self::for_files_of(work, target, file_rows)?;
        let batch = work.batch()?;
        // Rules may remove most rows, and other partitions may spread them thinly.
        if let Some(rows) = batch.rows
            && sink.uniform
            && work.plan().rules.is_empty()
        {
            sink.format = sink.format.with_known_input(file_rows, batch.bytes.saturating_mul(file_rows) / rows.max(1));
        }
        Ok(sink)
    }

    /// A sink for rows that come in the order of their partitions and of the plan's sort order. The caller ends their files,
    /// unless they reach `file_bytes`.
    pub(crate) fn of_ordered_rows(work: &'a Work<'a>, partition_rows: u64, file_bytes: u64) -> Result<Self, Failure> {
        let target = &work.plan().target;
        let sink = Self::for_files_of(work, target, partition_rows)?;
        Ok(Self { sorter: None, uniform: false, is_ordered: true, file_bytes, rows_left: None, ..sink })
    }

    pub(crate) fn numbered(self, numbers: FileNumbers) -> Self {
        Self { numbers, ..self }
    }

    fn for_files_of(work: &'a Work<'a>, target: &'a PlanTarget, expected_rows: u64) -> Result<Self, Failure> {
        let schema: SchemaRef = stored_schema(work.plan(), target);
        let broken = |error: ParquetError| internal("preparing data files", error);
        let idle = if is_main_table(work, target) { work.codecs.take(work.request) } else { None };
        let codec =
            idle.map_or_else(|| Codec::with_effort(target.zstd_level, work.request.effort), Ok).map_err(broken)?;
        let format = FileFormat::new(&schema, &codec, expected_rows).map_err(broken)?.of_table(target);
        Ok(Self {
            work,
            target,
            codec,
            format,
            partitioner: Partitioner::of(target)?,
            sorter: Sorter::of(target),
            uniform: target.partitioning.is_empty() || is_uniform(work.plan()),
            is_ordered: false,
            file_bytes: target.file_bytes,
            rows_left: work.batch()?.rows,
            open: Vec::new(),
            waiting: BTreeMap::new(),
            waiting_bytes: 0,
            numbers: FileNumbers::ALL,
            done: Vec::new(),
            unsynced: Unsynced::new(work.files),
            known: KnownFiles::new(),
        })
    }

    /// The format of its files, if they can take whole row groups of the source.
    pub(super) fn format_for_carrying(&self) -> Option<FileFormat> {
        (self.uniform && self.codec.is_level_free() && takes_source_groups(self.target)).then(|| self.format.clone())
    }

    /// Releases a held row group whose last rows were removed.
    pub(super) fn stop_carrying(&mut self) -> Result<(), Failure> {
        for file in &mut self.open {
            file.encoder
                .stop_carrying(&mut self.format, &mut self.codec)
                .map_err(|error| broken(&file.place, &error))?;
        }
        Ok(())
    }

    /// Writes the next rows of a carried row group.
    pub(super) fn carry(&mut self, batch: &RecordBatch, rows: CarriedRows) -> Result<(), Failure> {
        let mut partition = Vec::new();
        if let Some(partitioner) = &self.partitioner {
            let first = dictionaries::unpack_batch(&batch.slice(0, 1)).or_internal("telling partitions apart")?;
            partition.extend(partitioner.split(&first)?.into_iter().flat_map(|part| part.partition));
        }
        let mut file = self.file_of(name_of(&partition), partition.clone())?;
        let group_bytes = rows.group.held.chunks.bytes();
        if rows.first_row == 0 && (file.encoder.bytes() + group_bytes) as u64 > self.most_file_bytes() {
            self.close(file)?;
            file = self.create(name_of(&partition), partition)?;
        }
        let carried = file.encoder.carry(batch, &rows.group, rows.first_row, &mut self.format, &mut self.codec);
        if let Some((fingerprint, mut known)) = carried.map_err(|error| broken(&file.place, &error))?.zip(rows.known) {
            known.first_row = file.encoder.rows() - known.sums.rows.rows;
            known.sums.groups.0 = fingerprint;
            self.known.entry(file.place.clone()).or_default().push(known);
        }
        self.put_back(file, batch.num_rows())
    }

    /// Writes `batch`, or keeps it for later.
    pub(crate) fn write(&mut self, batch: &RecordBatch) -> Result<(), Failure> {
        let unpack = |batch: &RecordBatch| dictionaries::unpack_batch(batch).or_internal("telling partitions apart");
        // Rows that are taken apart or wait would each hold a whole dictionary.
        let batch = &if self.uniform && self.sorter.is_none() { batch.clone() } else { unpack(batch)? };
        let Some(partitioner) = &self.partitioner else {
            return self.write_whole(String::new(), Vec::new(), batch);
        };
        // One row tells the partition where all have the same.
        let looked_at = if self.uniform { unpack(&batch.slice(0, 1))? } else { batch.clone() };
        let mut parts = partitioner.split(&looked_at)?;
        if parts.len() == 1
            && let Some(part) = parts.pop()
        {
            return self.write_whole(name_of(&part.partition), part.partition, batch);
        }
        for part in parts {
            if self.is_ordered {
                let rows = batch.slice(part.rows.value(0) as usize, part.rows.len());
                self.write_to(name_of(&part.partition), part.partition, &rows)?;
                continue;
            }
            let rows = take_record_batch(batch, &part.rows).or_internal("telling partitions apart")?;
            let name = name_of(&part.partition);
            let has_room = self.open.len() < MAX_OPEN && self.waiting.is_empty();
            if self.sorter.is_none() && (has_room || self.open.iter().any(|file| file.name == name)) {
                self.write_to(name, part.partition, &rows)?;
            } else {
                self.wait(name, part.partition, rows);
            }
        }
        self.write_waiting_if_many()
    }

    /// Writes a batch of one partition, or keeps it to be sorted.
    fn write_whole(&mut self, name: String, partition: Vec<Value>, batch: &RecordBatch) -> Result<(), Failure> {
        if self.sorter.is_none() {
            return self.write_to(name, partition, batch);
        }
        // A partition that is over is sorted by itself, so that memory never cuts the next one in two.
        if self.uniform && !self.waiting.contains_key(&name) {
            self.write_waiting()?;
        }
        self.wait(name, partition, batch.clone());
        self.write_waiting_if_many()
    }

    fn write_waiting_if_many(&mut self) -> Result<(), Failure> {
        let most = (self.work.memory() / WAITING_SHARE).min(MAX_SORTED_BYTES);
        if self.waiting_bytes > most { self.write_waiting() } else { Ok(()) }
    }

    /// Ends all files; those that have rows, in the order of their numbers. They can be read, but are not durable yet.
    pub(crate) fn finish(mut self) -> Result<(Vec<StagedFile>, Unsynced), Failure> {
        self.close_all()?;
        self.unsynced.await_uploads().or_failure("writing a data file", &self.target.location)?;
        self.done.sort_by_key(|(number, _)| *number);
        if is_main_table(self.work, self.target) {
            self.work.codecs.give_back(self.work.request, self.codec);
        }
        Ok((self.done.into_iter().map(|(_, file)| file).collect(), self.unsynced))
    }

    /// Closes every file, so that later rows go into new ones. Returns how many files there are.
    pub(crate) fn close_all(&mut self) -> Result<usize, Failure> {
        self.write_waiting()?;
        while let Some(file) = self.open.pop() {
            self.close(file)?;
        }
        Ok(self.done.len())
    }

    fn wait(&mut self, name: String, partition: Vec<Value>, rows: RecordBatch) {
        let bytes = rows.get_array_memory_size();
        let waiting = self.waiting.entry(name).or_default();
        waiting.partition = partition;
        waiting.batches.push(rows);
        waiting.bytes += bytes;
        self.waiting_bytes += bytes;
    }

    fn write_waiting(&mut self) -> Result<(), Failure> {
        let sorter = self.sorter.take();
        for (name, waiting) in std::mem::take(&mut self.waiting) {
            let Waiting { partition, batches, .. } = waiting;
            match &sorter {
                None => batches.iter().try_for_each(|batch| self.write_next(&name, &partition, batch))?,
                Some(sorter) => {
                    let unsorted = |error: ArrowError| internal("sorting rows", error);
                    let sorted = sorter.sorted(batches).map_err(unsorted)?;
                    for piece in sorted {
                        self.write_next(&name, &partition, &piece.map_err(unsorted)?)?;
                    }
                }
            }
            // What else comes of this partition waits again: its file would be one of many open ones.
            if let Some(at) = self.open.iter().position(|file| file.name == name) {
                let file = self.open.remove(at);
                self.close(file)?;
            }
        }
        self.waiting_bytes = 0;
        self.sorter = sorter;
        Ok(())
    }

    fn write_next(&mut self, name: &str, partition: &[Value], batch: &RecordBatch) -> Result<(), Failure> {
        self.work.cancel.check()?;
        self.write_to(name.to_owned(), partition.to_vec(), batch)
    }

    /// Appends `batch` to the open file of its partition, or to a new one.
    fn write_to(&mut self, name: String, partition: Vec<Value>, batch: &RecordBatch) -> Result<(), Failure> {
        let mut file = self.file_of(name, partition)?;
        file.encoder.write(batch, &mut self.format, &mut self.codec).map_err(|error| broken(&file.place, &error))?;
        self.put_back(file, batch.num_rows())
    }

    /// Takes the open file of a partition out of the list, or creates one.
    fn file_of(&mut self, name: String, partition: Vec<Value>) -> Result<OpenFile, Failure> {
        if let Some(at) = self.open.iter().position(|file| file.name == name) {
            return Ok(self.open.remove(at));
        }
        // With uniform files a partition is over when another begins: their inputs are sorted.
        let most = if self.uniform || self.is_ordered { 1 } else { MAX_OPEN };
        if self.open.len() >= most {
            let oldest = self.open.remove(0);
            self.close(oldest)?;
        }
        self.create(name, partition)
    }

    /// Keeps or closes a file that has just got so many `rows`.
    fn put_back(&mut self, file: OpenFile, rows: usize) -> Result<(), Failure> {
        self.rows_left = self.rows_left.map(|left| left.saturating_sub(rows as u64));
        if self.is_full(&file) { self.close(file) } else { self.keep(file) }
    }

    /// A file takes the batch's last rows too, if they would make a small one. It never ends within a carried row group.
    fn is_full(&self, file: &OpenFile) -> bool {
        let bytes = file.encoder.bytes() as u64;
        let is_end_near = self.rows_left.is_some_and(|left| left < file.encoder.rows() / 2);
        bytes >= self.file_bytes && (!is_end_near || bytes >= self.most_file_bytes()) && !file.encoder.is_carrying()
    }

    fn most_file_bytes(&self) -> u64 {
        self.file_bytes / 2 * 3
    }

    fn keep(&mut self, file: OpenFile) -> Result<(), Failure> {
        self.open.push(file);
        let most = self.work.memory() / OPEN_SHARE;
        while self.open.iter().map(|file| file.encoder.waiting_bytes()).sum::<usize>() > most {
            let largest = self.open.iter_mut().max_by_key(|file| file.encoder.waiting_bytes());
            let Some(largest) = largest.filter(|file| file.encoder.waiting_bytes() > LEAST_GROUP_BYTES) else { break };
            largest.encoder.flush(&mut self.format, &mut self.codec).map_err(|error| broken(&largest.place, &error))?;
        }
        Ok(())
    }

    fn create(&mut self, name: String, partition: Vec<Value>) -> Result<OpenFile, Failure> {
        let number = self.numbers.take();
        let place = self.work.path_in(&self.target.location, number)?;
        let sink = self.work.files.create_new(&place).or_failure("writing a data file", &place)?;
        let encoder = FileEncoder::new(sink, &self.format).map_err(|error| broken(&place, &error))?;
        Ok(OpenFile { number, name, partition, encoder, place })
    }

    fn close(&mut self, file: OpenFile) -> Result<(), Failure> {
        let OpenFile { number, partition, encoder, place, .. } = file;
        let rows = encoder.rows();
        let sink = encoder.finish(&mut self.format, &mut self.codec).map_err(|error| broken(&place, &error))?;
        let file = self.work.finish_file(sink, &place, StagedKind::Data, rows, Some(&mut self.unsynced));
        let file = file.or_failure("writing a data file", &place)?;
        Counters::add(&self.work.counters.rows_written, rows);
        self.done.push((number, StagedFile { partition, ..file }));
        Ok(())
    }
}

/// The format of the data files of the plan's table, for code that encodes no page.
pub(crate) fn file_format(work: &Work<'_>) -> Result<FileFormat, Failure> {
    let target = &work.plan().target;
    let format =
        Codec::new(target.zstd_level).and_then(|codec| FileFormat::new(&stored_schema(work.plan(), target), &codec, 0));
    Ok(format.or_internal("preparing data files")?.of_table(target))
}

/// A table of rejects has other columns.
fn is_main_table(work: &Work<'_>, target: &PlanTarget) -> bool {
    target.name == work.plan().target.name
}

fn broken(place: &str, error: &ParquetError) -> Failure {
    of_error("writing a data file", place, error, Code::Internal)
}

fn name_of(partition: &[Value]) -> String {
    partition.iter().map(Value::to_string).collect::<Vec<_>>().join(",")
}

/// Rows that a file will have, about: a hint for the encoder.
fn expected_rows(work: &Work<'_>) -> Result<u64, Failure> {
    let batch = work.batch()?;
    let plan = work.plan();
    let rows = batch.rows.unwrap_or(u64::from(u32::MAX));
    if plan.target.partitioning.is_empty() {
        return Ok(rows);
    }
    let files = &plan.source.files;
    let mut partitions: Vec<_> = batch
        .inputs
        .iter()
        .map(|input| input.file as usize)
        .filter(|file| *file < files.len())
        .map(|file| files.partition_at(file))
        .collect();
    partitions.sort_unstable();
    partitions.dedup();
    Ok(rows / (partitions.len() as u64).max(1))
}
