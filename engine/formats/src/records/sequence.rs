//! The values of a SequenceFile: uncompressed, record-compressed or block-compressed. Hive ignores the keys.
//!
//! Holds: one record, or one block.

use super::check_row_length;
use super::header::{Header, SYNC_ESCAPE};
use super::input::{Input, MAX_BLOCK_BYTES, Numbers, Result, expect_end};
use crate::schema::decoding::{DecodeFailure, damaged};

/// The classes of values that Hive's SerDes accept. They differ in how they write their length.
#[derive(Clone, Copy)]
enum Writable {
    Text,
    Bytes,
}

/// Gives a file's values.
pub(super) struct SequenceFile {
    input: Input,
    header: Header,
    writable: Writable,
    /// The current record's value, or all values of the current block, and where the next one starts.
    values: Vec<u8>,
    value_at: usize,
    /// The lengths of the block's values, and where the next one starts.
    lengths: Vec<u8>,
    length_at: usize,
}

impl SequenceFile {
    pub(super) fn new(input: Input, header: Header) -> Result<Self> {
        let writable = match header.value_class.as_str() {
            "org.apache.hadoop.io.Text" => Writable::Text,
            "org.apache.hadoop.io.BytesWritable" => Writable::Bytes,
            other => {
                let why = format!("its values have the class {other:?}; Text and BytesWritable are supported");
                return Err(DecodeFailure::Unsupported(why));
            }
        };
        Ok(Self { input, header, writable, values: Vec::new(), value_at: 0, lengths: Vec::new(), length_at: 0 })
    }

    /// The next value's bytes; `None` at the end.
    pub(super) fn next_value(&mut self) -> Result<Option<&[u8]>> {
        let writable = self.writable;
        let stored = if self.header.is_block_compressed { self.next_in_block()? } else { self.next_record()? };
        let Some(mut value) = stored else { return Ok(None) };
        let length = match writable {
            Writable::Text => value.vint_length()?,
            Writable::Bytes => value.int_length()?,
        };
        if length != value.len() {
            return Err(damaged(format!("a value claims {length} bytes, and its record has {}", value.len())));
        }
        check_row_length(length)?;
        Ok(Some(value))
    }

    fn next_record(&mut self) -> Result<Option<&[u8]>> {
        let Some(length) = self.header.record_length(&mut self.input)? else { return Ok(None) };
        let key = self.input.int_length()?;
        if key > length {
            return Err(damaged(format!("a key claims {key} bytes, and its record has {length}")));
        }
        let mut record = self.input.bytes(length)?;
        record.drain(..key);
        self.values = self.header.decompressed(record, MAX_BLOCK_BYTES)?;
        Ok(Some(&self.values))
    }

    fn next_in_block(&mut self) -> Result<Option<&[u8]>> {
        while self.length_at == self.lengths.len() {
            if self.input.is_at_end() {
                return Ok(None);
            }
            self.read_block()?;
        }
        let mut lengths = &self.lengths[self.length_at..];
        let start = self.value_at;
        self.value_at += lengths.vint_length()?;
        self.length_at = self.lengths.len() - lengths.len();
        Ok(Some(&self.values[start..self.value_at]))
    }

    fn read_block(&mut self) -> Result<()> {
        if self.input.int()? != SYNC_ESCAPE {
            return Err(damaged("a block does not begin with a sync marker"));
        }
        self.header.expect_sync(&mut self.input)?;
        let records = self.input.vint_length()?;
        // No row needs the keys, but a block with damaged keys cannot be trusted.
        self.buffers(records)?;
        (self.lengths, self.values) = self.buffers(records)?;
        (self.length_at, self.value_at) = (0, 0);
        Ok(())
    }

    /// A buffer of exactly `records` lengths, and one of exactly as many bytes as they add up to.
    fn buffers(&mut self, records: usize) -> Result<(Vec<u8>, Vec<u8>)> {
        let lengths = self.header.decompressed(self.input.sized()?, MAX_BLOCK_BYTES)?;
        let (mut rest, mut sum) = (lengths.as_slice(), 0_usize);
        for _ in 0..records {
            sum = sum.saturating_add(rest.vint_length()?);
        }
        expect_end(rest, "the lengths of a block's records")?;
        let bytes = self.header.decompressed(self.input.sized()?, sum.min(MAX_BLOCK_BYTES))?;
        if bytes.len() != sum {
            return Err(damaged(format!("a block's records claim {sum} bytes, and it has {}", bytes.len())));
        }
        Ok((lengths, bytes))
    }
}
