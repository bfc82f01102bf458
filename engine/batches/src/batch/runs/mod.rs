//! Sorts a writing batch's rows by partition and sort order, as many at a time as its memory holds, into a scratch file.

pub(super) mod block;
mod buffer;
mod flat;
pub(super) mod gather;
pub(super) mod keys;
pub(crate) mod run_file;
pub(super) mod strings;

use arrow::array::RecordBatch;
use arrow::datatypes::SchemaRef;
use arrow::error::ArrowError;
use bytes::Bytes;
use skein_engine_catalogs::iceberg::schema::writer_schema;
use skein_engine_rows::encode::encode_file;
use skein_engine_storage::failure::{OrFailure, OrInternal};
use skein_engine_storage::files::Unsynced;
use skein_model::data_plane::{Failure, StagedFile};
use skein_model::ids::BatchNo;

use crate::batch::work::Work;
use block::{BlockDecoder, BlockEncoder};
use buffer::OrderedRows;
use gather::all_rows;
use keys::{KeyedRows, unsorted};
use run_file::{RunFileWriter, keyed_schema};

/// A run takes this part of the batch's memory.
const RUN_SHARE: usize = 4;
/// And at most so many bytes: the strings of one array have 31-bit offsets.
const MAX_RUN_BYTES: usize = 1 << 30;
/// Memory for sorting a row, beside its values and its key.
const SORTING_BYTES: usize = 24;
/// Bytes of a block before compression. A packing batch holds one of each run.
const BLOCK_BYTES: usize = 128 << 10;
/// A block has at least so many bytes for each column, which needs some for its description.
const BLOCK_BYTES_PER_COLUMN: usize = 1 << 10;
/// Blocks that are encoded to estimate the size of data files.
const SAMPLE_BLOCKS: usize = 32;
/// Of so many small batches, one takes a whole sample.
const BATCHES_PER_SAMPLE: u32 = 8;

/// Writes the scratch file of a batch.
pub(in crate::batch) struct RunWriter<'a> {
    work: &'a Work<'a>,
    schema: SchemaRef,
    waiting: KeyedRows,
    file_number: u32,
    file: Option<RunFileWriter>,
}

impl<'a> RunWriter<'a> {
    pub(in crate::batch) fn new(work: &'a Work<'a>, file_number: u32) -> Result<Self, Failure> {
        let target = &work.plan().target;
        Ok(Self { work, schema: keyed_schema(target), waiting: KeyedRows::new(target)?, file_number, file: None })
    }

    pub(in crate::batch) fn write(&mut self, rows: &RecordBatch) -> Result<(), Failure> {
        self.waiting.append(rows)?;
        let is_full = self.waiting_bytes() > (self.work.memory() / RUN_SHARE).min(MAX_RUN_BYTES);
        if is_full { self.end_run(SAMPLE_BLOCKS) } else { Ok(()) }
    }

    /// The scratch file, unless there was no row. It can be read, but is not durable yet.
    pub(in crate::batch) fn finish(mut self) -> Result<(Vec<StagedFile>, Unsynced), Failure> {
        let file_bytes = self.work.plan().target.file_bytes;
        self.end_run(sample_blocks(self.work.request.batch.batch, self.waiting_bytes() as u64, file_bytes))?;
        let mut unsynced = Unsynced::new(self.work.files);
        let file = self.file.map(|file| file.finish(self.work, Some(&mut unsynced))).transpose()?;
        let location = &self.work.plan().target.location;
        unsynced.await_uploads().or_failure("writing a scratch file", location)?;
        Ok((Vec::from_iter(file), unsynced))
    }

    fn waiting_bytes(&self) -> usize {
        self.waiting.bytes() + self.waiting.rows() * SORTING_BYTES
    }

    /// The first run also gives a sample of so many blocks.
    fn end_run(&mut self, sample_blocks: usize) -> Result<(), Failure> {
        let count = self.waiting.rows();
        if count == 0 {
            return Ok(());
        }
        let row_bytes = self.waiting_bytes().div_ceil(count);
        let block_rows = (BLOCK_BYTES.max(self.schema.fields().len() * BLOCK_BYTES_PER_COLUMN) / row_bytes).max(1);
        let file = match &mut self.file {
            Some(file) => file,
            None => self.file.insert(RunFileWriter::new(self.work, self.file_number, &self.schema)?),
        };
        let (rows, mut run) = self.waiting.take(self.waiting.sorted(), block_rows)?;
        if file.index.sample_rows == 0 {
            let sample = first_rows(&self.schema, &rows, count.min(sample_blocks * block_rows)).map_err(unsorted)?;
            file.index.sample_rows = sample.num_rows() as u64;
            file.index.sample_bytes = encoded_bytes(self.work, sample)?;
        }
        file.write(self.work, &rows, &mut run)?;
        file.index.runs.push(run);
        Ok(())
    }
}

/// The size of the sample in a batch that has only one run, of `run_bytes`. A whole sample would be a large part of its work.
///
/// A unit's batches have consecutive numbers. So either one of them takes a whole sample, or all their rows fit into one file.
fn sample_blocks(batch: BatchNo, run_bytes: u64, file_bytes: u64) -> usize {
    let is_small = run_bytes <= file_bytes / u64::from(BATCHES_PER_SAMPLE);
    if is_small && !batch.0.is_multiple_of(BATCHES_PER_SAMPLE) { 1 } else { SAMPLE_BLOCKS }
}

/// The first `count` rows, as a packing batch will read them.
fn first_rows(schema: &SchemaRef, rows: &OrderedRows, count: usize) -> Result<RecordBatch, ArrowError> {
    let block = Bytes::copy_from_slice(BlockEncoder::new(schema)?.encode(rows, 0..count)?);
    all_rows(BlockDecoder::new(schema)?.decode(block, count)?)
}

/// The size of a data file with these rows.
fn encoded_bytes(work: &Work<'_>, rows: RecordBatch) -> Result<u64, Failure> {
    let target = &work.plan().target;
    let size =
        |rows: &[RecordBatch]| encode_file(&writer_schema(target), rows, target.zstd_level).map(|file| file.len());
    let bytes = size(&[rows]).and_then(|whole| Ok(whole.saturating_sub(size(&[])?)));
    Ok(bytes.or_internal("estimating the size of data files")? as u64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn batches_that_together_exceed_a_file_take_a_whole_sample() {
        const FILE_BYTES: u64 = 800;
        for run_bytes in [1, 100, 101, 400, 801] {
            let count = u32::try_from(FILE_BYTES / run_bytes + 1).unwrap();
            for first in 0..20 {
                let samples = (first..first + count).map(|batch| sample_blocks(BatchNo(batch), run_bytes, FILE_BYTES));
                assert_eq!(samples.max(), Some(SAMPLE_BLOCKS), "{run_bytes} bytes from batch {first}");
            }
        }
        assert_eq!(sample_blocks(BatchNo(1), 100, FILE_BYTES), 1);
    }
}
