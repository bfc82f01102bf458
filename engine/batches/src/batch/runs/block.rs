//! The bytes of a block of scratch rows: the [flat](super::flat) columns, then all others as a batch of Arrow's stream format.
//!
//! They follow eight bytes with their length if they are compressed with LZ4, and eight zeros if not.

use std::ops::Range;
use std::sync::Arc;

use arrow::array::{ArrayRef, RecordBatch};
use arrow::buffer::Buffer;
use arrow::datatypes::{Schema, SchemaRef};
use arrow::error::ArrowError;
use arrow_ipc::reader::StreamDecoder;
use arrow_ipc::writer::StreamWriter;
use bytes::{Buf, Bytes};

use super::buffer::OrderedRows;
use super::flat::{FlatColumn, is_flat};

const HEAD_BYTES: usize = 8;
/// After a block that LZ4 does not shrink to a third, so many are left as they are.
const UNCOMPRESSED_BLOCKS: u32 = 64;

/// The positions of the columns that Arrow encodes.
fn other_columns(schema: &Schema) -> Vec<usize> {
    (0..schema.fields().len()).filter(|column| !is_flat(schema.field(*column).data_type())).collect()
}

pub(crate) struct BlockEncoder {
    others: SchemaRef,
    /// Its buffer has the last block, or at first the stream's schema. All blocks of a plan share that, so no file has it.
    stream: StreamWriter<Vec<u8>>,
    compressed: Vec<u8>,
    blocks_until_compression: u32,
}

impl BlockEncoder {
    pub(crate) fn new(schema: &Schema) -> Result<Self, ArrowError> {
        let others = Arc::new(schema.project(&other_columns(schema))?);
        let stream = StreamWriter::try_new(Vec::new(), &others)?;
        Ok(Self { others, stream, compressed: Vec::new(), blocks_until_compression: 0 })
    }

    pub(crate) fn encode(&mut self, all: &OrderedRows, rows: Range<usize>) -> Result<&[u8], ArrowError> {
        let out = self.stream.get_mut();
        out.clear();
        out.resize(HEAD_BYTES, 0);
        all.write_flat_columns(rows.clone(), out);
        if !self.others.fields().is_empty() {
            self.stream.write(&RecordBatch::try_new(Arc::clone(&self.others), all.other_columns(rows))?)?;
        }
        if self.blocks_until_compression > 0 {
            self.blocks_until_compression -= 1;
            return Ok(self.stream.get_ref());
        }
        let plain = &self.stream.get_ref()[HEAD_BYTES..];
        let room = HEAD_BYTES + lz4_flex::block::get_maximum_output_size(plain.len());
        self.compressed.resize(room.max(self.compressed.len()), 0);
        self.compressed[..HEAD_BYTES].copy_from_slice(&(plain.len() as u64).to_le_bytes());
        let length = lz4_flex::block::compress_into(plain, &mut self.compressed[HEAD_BYTES..])
            .map_err(|error| ArrowError::IpcError(error.to_string()))?;
        if 3 * length > plain.len() {
            self.blocks_until_compression = UNCOMPRESSED_BLOCKS;
        }
        Ok(&self.compressed[..HEAD_BYTES + length])
    }
}

/// A block that was read, and taken apart into its columns.
pub(crate) struct StoredBlock {
    /// Without the key, which is the last flat column.
    pub(crate) schema: SchemaRef,
    pub(crate) rows: usize,
    /// The average size of a decoded row.
    pub(crate) row_bytes: usize,
    pub(crate) flat: Vec<FlatColumn>,
    pub(crate) others: Vec<ArrayRef>,
}

impl StoredBlock {
    pub(crate) fn keys(&self) -> &FlatColumn {
        &self.flat[self.flat.len() - 1]
    }
}

/// Decodes the blocks of a plan, in any order. The caller has checked their hashes.
pub(crate) struct BlockDecoder {
    keyed: SchemaRef,
    unkeyed: SchemaRef,
    stream: StreamDecoder,
}

impl BlockDecoder {
    pub(crate) fn new(keyed: &SchemaRef) -> Result<Self, ArrowError> {
        let mut stream = StreamDecoder::new();
        stream.decode(&mut Buffer::from(BlockEncoder::new(keyed)?.stream.get_ref().as_slice()))?;
        let unkeyed = Arc::new(Schema::new(&keyed.fields()[..keyed.fields().len() - 1]));
        Ok(Self { keyed: Arc::clone(keyed), unkeyed, stream })
    }

    pub(crate) fn decode(&mut self, mut bytes: Bytes, rows: usize) -> Result<StoredBlock, ArrowError> {
        let malformed = || ArrowError::IpcError("a block has other rows than were written".to_owned());
        let length =
            bytes.try_get_u64_le().ok().and_then(|length| usize::try_from(length).ok()).ok_or_else(malformed)?;
        if length > 0 {
            bytes = lz4_flex::block::decompress(&bytes, length).map_err(|_| malformed())?.into();
        }
        let fields = self.keyed.fields();
        let mut flat = Vec::with_capacity(fields.len());
        for field in fields.iter().filter(|field| is_flat(field.data_type())) {
            flat.push(FlatColumn::read(field.data_type(), rows, &mut bytes).ok_or_else(malformed)?);
        }
        let mut others = Vec::new();
        if flat.len() < fields.len() {
            let batch = self.stream.decode(&mut Buffer::from(&bytes[..]))?;
            others = batch.filter(|batch| batch.num_rows() == rows).ok_or_else(malformed)?.into_parts().1;
        }
        let decoded_bytes = bytes.len() + flat.iter().map(|column| column.decoded_bytes).sum::<usize>();
        let row_bytes = decoded_bytes.checked_div(rows).ok_or_else(malformed)?;
        Ok(StoredBlock { schema: Arc::clone(&self.unkeyed), rows, row_bytes, flat, others })
    }
}
