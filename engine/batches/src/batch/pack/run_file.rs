//! A scratch file of sorted runs: [blocks](super::block) of rows, and an index of their first keys.
//!
//! ```text
//! block … | index (JSON) | length of the index (8 bytes) | XXH3-64 of the index (8 bytes)
//! ```
//!
//! The last column of a block has each row's key: its partition, then its place in the sort order, as bytes that compare so.

use std::io::Write;
use std::ops::Range;

use arrow::array::RecordBatch;
use arrow::datatypes::{DataType, Field, Schema, SchemaRef};
use arrow::error::ArrowError;
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use skein_engine_rows::types::arrow_type;
use skein_engine_storage::failure::{internal, of_io};
use skein_engine_storage::files::{Opened, StagedWriter, Unsynced};
use skein_model::data_plane::{Failure, StagedFile, StagedKind};
use skein_model::plan::{PlanTarget, TargetColumn};
use xxhash_rust::xxh3::xxh3_64;

use super::block::{BlockDecoder, BlockEncoder};
use crate::batch::failures::changed;
use crate::batch::work::{Counters, Work};

const TRAILER_BYTES: u64 = 16;

/// The place and the content of a block.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct Block {
    pub(super) bytes: Range<u64>,
    pub(super) hash: u64,
    pub(super) rows: u64,
    pub(super) first_key: Vec<u8>,
    /// The length of the partition's part of `first_key`.
    pub(super) partition_length: usize,
    /// Whether all its rows have one partition.
    pub(super) is_one_partition: bool,
}

#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Index {
    /// The blocks of each run, in the order of their keys.
    pub(super) runs: Vec<Vec<Block>>,
    /// The rows of a sample, and their size in a data file.
    pub(super) sample_rows: u64,
    pub(super) sample_bytes: u64,
}

/// The target's columns, and the key.
pub(super) fn keyed_schema(target: &PlanTarget) -> SchemaRef {
    let field = |column: &TargetColumn| Field::new(&column.name, arrow_type(&column.data_type), true);
    let mut fields: Vec<Field> = target.columns.iter().map(field).collect();
    fields.push(Field::new("key", DataType::Binary, false));
    Schema::new(fields).into()
}

fn unencoded(error: ArrowError) -> Failure {
    internal("encoding scratch rows", error.to_string())
}

pub(super) fn block_decoder(target: &PlanTarget) -> Result<BlockDecoder, Failure> {
    BlockDecoder::new(keyed_schema(target)).map_err(unencoded)
}

pub(super) struct RunFileWriter {
    pub(super) index: Index,
    encoder: BlockEncoder,
    sink: StagedWriter,
    place: String,
    position: u64,
}

impl RunFileWriter {
    pub(super) fn new(work: &Work<'_>, number: u32, schema: &Schema) -> Result<Self, Failure> {
        let place = work.path(number)?;
        let sink = work.files.create_new(&place).map_err(|error| of_io("writing a scratch file", &place, &error))?;
        Ok(Self {
            index: Index::default(),
            encoder: BlockEncoder::new(schema).map_err(unencoded)?,
            sink,
            place,
            position: 0,
        })
    }

    /// Writes the rows of `block`, and notes their place in it. The caller puts it into the index.
    pub(super) fn write(&mut self, rows: &RecordBatch, block: &mut Block) -> Result<(), Failure> {
        let bytes = self.encoder.encode(rows).map_err(unencoded)?;
        self.sink.write_all(bytes).map_err(|error| of_io("writing a scratch file", &self.place, &error))?;
        let start = self.position;
        self.position += bytes.len() as u64;
        block.bytes = start..self.position;
        block.hash = xxh3_64(bytes);
        block.rows = rows.num_rows() as u64;
        Ok(())
    }

    pub(super) fn finish(mut self, work: &Work<'_>, unsynced: &mut Unsynced) -> Result<StagedFile, Failure> {
        let index = serde_json::to_vec(&self.index).expect("an index has a JSON form");
        let trailer = [(index.len() as u64).to_le_bytes(), xxh3_64(&index).to_le_bytes()].concat();
        let written = self.sink.write_all(&index).and_then(|()| self.sink.write_all(&trailer));
        let finished = written.and_then(|()| self.sink.finish_into(unsynced));
        let (bytes, content) = finished.map_err(|error| of_io("writing a scratch file", &self.place, &error))?;
        Counters::add(&work.counters.bytes_written, bytes);
        let rows = self.index.runs.iter().flatten().map(|block| block.rows).sum();
        let (kind, partition) = (StagedKind::Runs, Vec::new());
        Ok(StagedFile { location: self.place, kind, rows, bytes, content, partition, adopted: None, layout: None })
    }
}

/// A scratch file that is read.
pub(in crate::batch) struct RunFile<'a> {
    pub(super) index: Index,
    work: &'a Work<'a>,
    place: &'a str,
    opened: Opened,
}

impl<'a> RunFile<'a> {
    pub(in crate::batch) fn open(work: &'a Work<'a>, file: &'a StagedFile) -> Result<Self, Failure> {
        let place = &file.location;
        let opened = work.files.open(place).map_err(|error| changed(work.plan(), place, &error.to_string()))?;
        let mut this = Self { index: Index::default(), work, place, opened };
        let end = file.bytes.checked_sub(TRAILER_BYTES).filter(|_| this.opened.length() == file.bytes);
        let end = end.ok_or_else(|| this.damaged("it has another length"))?;
        let trailer = this.fetch(end..file.bytes)?;
        let [length, hash] = [0, 1].map(|word| u64::from_le_bytes(trailer.as_chunks().0[word]));
        let start = end.checked_sub(length).ok_or_else(|| this.damaged("its index is damaged"))?;
        let index = Some(this.fetch(start..end)?).filter(|index| xxh3_64(index) == hash);
        let index = index.and_then(|index| serde_json::from_slice(&index).ok());
        this.index = index.ok_or_else(|| this.damaged("its index is damaged"))?;
        Ok(this)
    }

    pub(super) fn fetch(&self, bytes: Range<u64>) -> Result<Bytes, Failure> {
        self.work.cancel.check()?;
        self.opened.range(bytes).map_err(|error| of_io("reading a scratch file", self.place, &error))
    }

    /// The rows of a block, with their keys.
    pub(super) fn decode(
        &self,
        decoder: &mut BlockDecoder,
        block: &Block,
        bytes: &[u8],
    ) -> Result<RecordBatch, Failure> {
        if xxh3_64(bytes) != block.hash {
            return Err(self.damaged("a block has other bytes than were written"));
        }
        let rows = usize::try_from(block.rows).expect("they were in memory when it was written");
        decoder.decode(bytes, rows).map_err(|error| self.damaged(&error.to_string()))
    }

    /// All rows, in the target's columns.
    pub(in crate::batch) fn into_rows(
        self,
    ) -> Result<impl Iterator<Item = Result<RecordBatch, Failure>> + 'a, Failure> {
        let mut decoder = block_decoder(&self.work.plan().target)?;
        let blocks: Vec<Block> = self.index.runs.iter().flatten().cloned().collect();
        Ok(blocks.into_iter().map(move |block| {
            let mut rows = self.decode(&mut decoder, &block, &self.fetch(block.bytes.clone())?)?;
            rows.remove_column(rows.num_columns() - 1);
            Ok(rows)
        }))
    }

    fn damaged(&self, why: &str) -> Failure {
        changed(self.work.plan(), self.place, why)
    }
}
