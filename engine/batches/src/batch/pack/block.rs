//! The bytes of a block of scratch rows: the [flat](super::flat) columns, then all others as a batch of Arrow's stream format.
//!
//! They follow eight bytes with their length if they are compressed with LZ4, and eight zeros if not.

use std::sync::Arc;

use arrow::array::RecordBatch;
use arrow::buffer::Buffer;
use arrow::datatypes::{Schema, SchemaRef};
use arrow::error::ArrowError;
use arrow_ipc::reader::StreamDecoder;
use arrow_ipc::writer::StreamWriter;

use super::flat::{self, is_flat};

const HEAD_BYTES: usize = 8;
/// After a block that LZ4 does not shrink to a third, so many are left as they are.
const UNCOMPRESSED_BLOCKS: u32 = 64;

/// The positions of the columns that Arrow encodes.
fn other_columns(schema: &Schema) -> Vec<usize> {
    (0..schema.fields().len()).filter(|column| !is_flat(schema.field(*column).data_type())).collect()
}

pub(super) struct BlockEncoder {
    others: Vec<usize>,
    /// Its buffer has the last block, or at first the stream's schema. All blocks of a plan share that, so no file has it.
    stream: StreamWriter<Vec<u8>>,
    compressed: Vec<u8>,
    blocks_until_compression: u32,
}

impl BlockEncoder {
    pub(super) fn new(schema: &Schema) -> Result<Self, ArrowError> {
        let others = other_columns(schema);
        let stream = StreamWriter::try_new(Vec::new(), &schema.project(&others)?)?;
        Ok(Self { others, stream, compressed: Vec::new(), blocks_until_compression: 0 })
    }

    pub(super) fn encode(&mut self, rows: &RecordBatch) -> Result<&[u8], ArrowError> {
        let out = self.stream.get_mut();
        out.clear();
        out.resize(HEAD_BYTES, 0);
        for column in rows.columns().iter().filter(|column| is_flat(column.data_type())) {
            flat::write(column, out);
        }
        if !self.others.is_empty() {
            self.stream.write(&rows.project(&self.others)?)?;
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

/// Decodes the blocks of a plan, in any order. The caller has checked their hashes.
pub(super) struct BlockDecoder {
    schema: SchemaRef,
    stream: StreamDecoder,
}

impl BlockDecoder {
    pub(super) fn new(schema: SchemaRef) -> Result<Self, ArrowError> {
        let mut stream = StreamDecoder::new();
        stream.decode(&mut Buffer::from(BlockEncoder::new(&schema)?.stream.get_ref().as_slice()))?;
        Ok(Self { schema, stream })
    }

    pub(super) fn decode(&mut self, block: &[u8], rows: usize) -> Result<RecordBatch, ArrowError> {
        let malformed = || ArrowError::IpcError("a block has other rows than were written".to_owned());
        let (head, mut bytes) = block.split_first_chunk().ok_or_else(malformed)?;
        let length = usize::try_from(u64::from_le_bytes(*head)).map_err(|_| malformed())?;
        let plain;
        if length > 0 {
            plain = lz4_flex::block::decompress(bytes, length).map_err(|_| malformed())?;
            bytes = &plain;
        }
        let mut columns = Vec::with_capacity(self.schema.fields().len());
        for field in self.schema.fields().iter().filter(|field| is_flat(field.data_type())) {
            columns.push(flat::read(field.data_type(), rows, &mut bytes).ok_or_else(malformed)?);
        }
        if !bytes.is_empty() {
            let others = self.stream.decode(&mut Buffer::from(bytes))?.ok_or_else(malformed)?;
            for (position, column) in other_columns(&self.schema).into_iter().zip(others.columns()) {
                columns.insert(position, Arc::clone(column));
            }
        }
        RecordBatch::try_new(Arc::clone(&self.schema), columns)
    }
}
