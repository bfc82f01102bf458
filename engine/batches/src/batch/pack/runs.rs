//! Sorts a writing batch's rows by partition and sort order, as many at a time as its memory holds, into a scratch file.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, RecordBatch};
use arrow::datatypes::SchemaRef;
use arrow::error::ArrowError;
use skein_engine_catalogs::iceberg::schema::writer_schema;
use skein_engine_rows::encode::encode_file;
use skein_engine_storage::failure::{internal, of_io};
use skein_engine_storage::files::Unsynced;
use skein_model::data_plane::{Failure, StagedFile};

use super::gather::gather;
use super::keys::{KeyedRows, RowKeys, unsorted};
use super::run_file::{Block, RunFileWriter, keyed_schema};
use crate::batch::work::Work;

/// A run takes this part of the batch's memory.
const RUN_SHARE: usize = 4;
/// And at most so many bytes: the strings of one array have 31-bit offsets.
const MAX_RUN_BYTES: usize = 1 << 30;
/// Bytes of a block before compression. A packing batch holds one of each run.
const BLOCK_BYTES: usize = 128 << 10;
/// A block has at least so many bytes for each column, which needs some for its description.
const BLOCK_BYTES_PER_COLUMN: usize = 1 << 10;
/// Blocks that are encoded to estimate the size of data files.
const SAMPLE_BLOCKS: usize = 32;

/// Writes the scratch file of a batch.
pub(in crate::batch) struct RunWriter<'a> {
    work: &'a Work<'a>,
    schema: SchemaRef,
    keys: RowKeys,
    waiting: Vec<KeyedRows>,
    waiting_bytes: usize,
    file_number: u32,
    file: Option<RunFileWriter>,
}

impl<'a> RunWriter<'a> {
    pub(in crate::batch) fn new(work: &'a Work<'a>, file_number: u32) -> Result<Self, Failure> {
        let target = &work.plan().target;
        Ok(Self {
            work,
            schema: keyed_schema(target),
            keys: RowKeys::of(target)?,
            waiting: Vec::new(),
            waiting_bytes: 0,
            file_number,
            file: None,
        })
    }

    pub(in crate::batch) fn write(&mut self, rows: &RecordBatch) -> Result<(), Failure> {
        let keyed = self.keys.added_to(rows)?;
        self.waiting_bytes += keyed.rows.get_array_memory_size() + rows.num_rows() * size_of::<SortEntry>();
        self.waiting.push(keyed);
        let is_full = self.waiting_bytes > (self.work.memory() / RUN_SHARE).min(MAX_RUN_BYTES);
        if is_full { self.end_run() } else { Ok(()) }
    }

    /// The scratch file, unless there was no row. It can be read, but is not durable yet.
    pub(in crate::batch) fn finish(mut self) -> Result<(Vec<StagedFile>, Unsynced), Failure> {
        self.end_run()?;
        let mut unsynced = Unsynced::new(self.work.files);
        let file = self.file.map(|file| file.finish(self.work, Some(&mut unsynced))).transpose()?;
        let location = &self.work.plan().target.location;
        unsynced.await_uploads().map_err(|error| of_io("writing a scratch file", location, &error))?;
        Ok((Vec::from_iter(file), unsynced))
    }

    fn end_run(&mut self) -> Result<(), Failure> {
        let waiting = std::mem::take(&mut self.waiting);
        let order = sorted(&waiting);
        let row_bytes = std::mem::take(&mut self.waiting_bytes).div_ceil(order.len().max(1));
        if order.is_empty() {
            return Ok(());
        }
        let block_rows = (BLOCK_BYTES.max(self.schema.fields().len() * BLOCK_BYTES_PER_COLUMN) / row_bytes).max(1);
        let file = match &mut self.file {
            Some(file) => file,
            None => self.file.insert(RunFileWriter::new(self.work, self.file_number, &self.schema)?),
        };
        let describe = |places: &[(usize, usize)]| {
            let (first, last) = (places[0], places[places.len() - 1]);
            waiting[first.0].block_from(first.1, waiting[last.0].partition(last.1))
        };
        let mut run: Vec<Block> = order.chunks(block_rows).map(describe).collect();
        let rows = reordered(&self.schema, waiting, &order).map_err(unsorted)?;
        if file.index.sample_rows == 0 {
            let sample = rows.slice(0, order.len().min(SAMPLE_BLOCKS * block_rows));
            file.index.sample_rows = sample.num_rows() as u64;
            file.index.sample_bytes = encoded_bytes(self.work, &sample)?;
        }
        for (start, block) in (0..).step_by(block_rows).zip(&mut run) {
            self.work.cancel.check()?;
            file.write(&rows.slice(start, block_rows.min(order.len() - start)), block)?;
        }
        file.index.runs.push(run);
        Ok(())
    }
}

/// The waiting rows in `order`. One column at a time stays in the processor's cache, and is freed when it is done.
fn reordered(schema: &SchemaRef, waiting: Vec<KeyedRows>, order: &[(usize, usize)]) -> Result<RecordBatch, ArrowError> {
    let mut batches: Vec<_> = waiting.into_iter().map(|one| one.rows.into_parts().1.into_iter()).collect();
    let mut columns = Vec::new();
    for _ in schema.fields() {
        let arrays: Vec<ArrayRef> = batches.iter_mut().filter_map(Iterator::next).collect();
        columns.push(gather(&Vec::from_iter(arrays.iter().map(AsRef::as_ref)), order)?);
    }
    RecordBatch::try_new(Arc::clone(schema), columns)
}

pub(super) const HEAD_BYTES: usize = size_of::<u128>();

/// The first bytes of a key as a number. No key is the beginning of another, so the padding of short ones decides nothing.
pub(super) fn head_of(key: &[u8]) -> u128 {
    let length = key.len().min(HEAD_BYTES);
    let mut head = [0; HEAD_BYTES];
    head[..length].copy_from_slice(&key[..length]);
    u128::from_be_bytes(head)
}

/// The first bytes of a key, and its row. Most comparisons need no more.
type SortEntry = (u128, u32, u32);

/// The batch and row of each waiting row, by key. Equal keys keep their order.
fn sorted(waiting: &[KeyedRows]) -> Vec<(usize, usize)> {
    let keys: Vec<_> =
        waiting.iter().map(|one| one.rows.column(one.rows.num_columns() - 1).as_binary::<i32>()).collect();
    let mut entries: Vec<SortEntry> = Vec::with_capacity(keys.iter().map(|keys| keys.len()).sum());
    let mut has_long_keys = false;
    for (batch, keys) in (0..).zip(&keys) {
        for (row, key) in (0..).zip(keys.iter().flatten()) {
            has_long_keys |= key.len() > HEAD_BYTES;
            entries.push((head_of(key), batch, row));
        }
    }
    entries.sort_unstable();
    if has_long_keys {
        for same_head in entries.chunk_by_mut(|one, other| one.0 == other.0) {
            same_head.sort_by_key(|(_, batch, row)| keys[*batch as usize].value(*row as usize));
        }
    }
    entries.into_iter().map(|(_, batch, row)| (batch as usize, row as usize)).collect()
}

/// The size of a data file with these rows.
fn encoded_bytes(work: &Work<'_>, keyed: &RecordBatch) -> Result<u64, Failure> {
    let target = &work.plan().target;
    let mut rows = keyed.clone();
    rows.remove_column(rows.num_columns() - 1);
    let size =
        |rows: &[RecordBatch]| encode_file(&writer_schema(target), rows, target.zstd_level).map(|file| file.len());
    let bytes = size(&[rows]).and_then(|whole| Ok(whole.saturating_sub(size(&[])?)));
    Ok(bytes.map_err(|error| internal("estimating the size of data files", error.to_string()))? as u64)
}
