//! A [scratch file](crate::batch::indexed_file) of sorted runs: [blocks](super::block) of rows, and an index of their first keys in JSON.
//!
//! The last column of a block has each row's key: its partition, then its place in the sort order, as bytes that compare so.

use std::ops::Range;

use arrow::array::RecordBatch;
use arrow::datatypes::{DataType, Field, Schema, SchemaRef};
use arrow::error::ArrowError;
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use skein_engine_rows::types::arrow_type;
use skein_engine_storage::failure::internal;
use skein_engine_storage::files::Unsynced;
use skein_model::data_plane::{Failure, StagedFile, StagedKind};
use skein_model::plan::{PlanTarget, TargetColumn};
use twox_hash::XxHash3_64;

use super::block::{BlockDecoder, BlockEncoder, StoredBlock};
use super::buffer::OrderedRows;
use super::gather::all_rows;
use crate::batch::indexed_file::{IndexedFile, IndexedWriter};
use crate::batch::work::Work;

/// The place and the content of a block.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Block {
    pub(crate) bytes: Range<u64>,
    pub(crate) hash: u64,
    pub(crate) rows: u64,
    pub(crate) first_key: Vec<u8>,
    /// The length of the partition's part of `first_key`.
    pub(crate) partition_length: usize,
    /// Whether all its rows have one partition.
    pub(crate) is_one_partition: bool,
}

#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Index {
    /// The blocks of each run, in the order of their keys.
    pub(crate) runs: Vec<Vec<Block>>,
    /// The rows of a sample, and their size in a data file.
    pub(crate) sample_rows: u64,
    pub(crate) sample_bytes: u64,
}

/// The target's columns, and the key.
pub(crate) fn keyed_schema(target: &PlanTarget) -> SchemaRef {
    let field = |column: &TargetColumn| Field::new(&column.name, arrow_type(&column.data_type), true);
    let mut fields: Vec<Field> = target.columns.iter().map(field).collect();
    fields.push(Field::new("key", DataType::Binary, false));
    Schema::new(fields).into()
}

fn unencoded(error: ArrowError) -> Failure {
    internal("encoding scratch rows", error)
}

pub(crate) fn block_decoder(target: &PlanTarget) -> Result<BlockDecoder, Failure> {
    BlockDecoder::new(&keyed_schema(target)).map_err(unencoded)
}

pub(crate) struct RunFileWriter {
    pub(crate) index: Index,
    encoder: BlockEncoder,
    file: IndexedWriter,
}

impl RunFileWriter {
    pub(crate) fn new(work: &Work<'_>, number: u32, schema: &Schema) -> Result<Self, Failure> {
        let encoder = BlockEncoder::new(schema).map_err(unencoded)?;
        Ok(Self { index: Index::default(), encoder, file: IndexedWriter::new(work, number)? })
    }

    /// Writes `rows` as `blocks`, and notes their places in these. The caller puts them into the index.
    pub(crate) fn write(&mut self, work: &Work<'_>, rows: &OrderedRows, blocks: &mut [Block]) -> Result<(), Failure> {
        let mut start = 0;
        for block in blocks {
            work.cancel.check()?;
            let end = start + usize::try_from(block.rows).expect("they are in memory");
            let bytes = self.encoder.encode(rows, start..end).map_err(unencoded)?;
            block.bytes = self.file.write(bytes)?;
            block.hash = XxHash3_64::oneshot(bytes);
            start = end;
        }
        Ok(())
    }

    pub(crate) fn finish(self, work: &Work<'_>, unsynced: Option<&mut Unsynced>) -> Result<StagedFile, Failure> {
        let index = serde_json::to_vec(&self.index).expect("an index has a JSON form");
        let rows = self.index.runs.iter().flatten().map(|block| block.rows).sum();
        self.file.finish(work, &index, StagedKind::Runs, rows, unsynced)
    }
}

/// A scratch file that is read.
pub(in crate::batch) struct RunFile<'a> {
    pub(crate) index: Index,
    file: IndexedFile<'a>,
}

impl<'a> RunFile<'a> {
    pub(in crate::batch) fn open(work: &'a Work<'a>, file: &'a StagedFile) -> Result<Self, Failure> {
        let file = IndexedFile::open(work, file)?;
        Ok(Self { index: file.index(|bytes| serde_json::from_slice(bytes).ok())?, file })
    }

    pub(crate) fn fetch(&self, bytes: Range<u64>) -> Result<Bytes, Failure> {
        self.file.fetch(bytes)
    }

    /// The rows of a block, with their keys.
    pub(crate) fn decode(
        &self,
        decoder: &mut BlockDecoder,
        block: &Block,
        bytes: Bytes,
    ) -> Result<StoredBlock, Failure> {
        if XxHash3_64::oneshot(&bytes) != block.hash {
            return Err(self.file.damaged("a block has other bytes than were written"));
        }
        let rows = usize::try_from(block.rows).expect("they were in memory when it was written");
        decoder.decode(bytes, rows).map_err(|error| self.file.damaged(&error.to_string()))
    }

    /// All rows, in the target's columns.
    pub(in crate::batch) fn into_rows(
        self,
    ) -> Result<impl Iterator<Item = Result<RecordBatch, Failure>> + 'a, Failure> {
        let mut decoder = block_decoder(&self.file.work.plan().target)?;
        self.file.will_read_all();
        let blocks: Vec<Block> = self.index.runs.iter().flatten().cloned().collect();
        Ok(blocks.into_iter().map(move |block| {
            let stored = self.decode(&mut decoder, &block, self.fetch(block.bytes.clone())?)?;
            all_rows(stored).map_err(|error| self.file.damaged(&error.to_string()))
        }))
    }
}
