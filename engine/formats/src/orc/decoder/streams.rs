//! Reads the streams of a column: integers in runs, the digits of decimals, and the bits that mark nulls.

use std::io::Read;
use std::iter::repeat_n;

use arrow::buffer::{BooleanBuffer, Buffer, NullBuffer};
use arrow::error::ArrowError;
use orc_rust::compression::Decompressor;
use skein_model::varint;

use super::runs::{MAX_RUN_BYTES, Sign, decode_run};

/// Bytes that are taken from the decompressor at once.
const REFILL_BYTES: u64 = 16 << 10;
/// The longest varint of 128 bits.
const MAX_VARINT_BYTES: usize = 19;

pub(super) fn damaged(why: &str) -> ArrowError {
    ArrowError::InvalidArgumentError(why.to_owned())
}

/// A decompressed stream that is parsed from slices.
pub(super) struct ByteStream {
    source: Decompressor,
    is_drained: bool,
    buffer: Vec<u8>,
    parsed: usize,
}

impl ByteStream {
    pub(super) fn new(source: Decompressor) -> Self {
        Self { source, is_drained: false, buffer: Vec::new(), parsed: 0 }
    }

    /// Lets `parse` take bytes off the stream's front. It sees at least [`MAX_RUN_BYTES`], or all that are left.
    pub(super) fn parse<T>(&mut self, parse: impl FnOnce(&mut &[u8]) -> Option<T>) -> Result<T, ArrowError> {
        if self.buffer.len() - self.parsed < MAX_RUN_BYTES && !self.is_drained {
            self.buffer.drain(..self.parsed);
            self.parsed = 0;
            self.is_drained = self.source.by_ref().take(REFILL_BYTES).read_to_end(&mut self.buffer)? == 0;
        }
        let mut rest = &self.buffer[self.parsed..];
        let found = parse(&mut rest).ok_or_else(|| damaged("a stream of a column is truncated or invalid"))?;
        self.parsed = self.buffer.len() - rest.len();
        Ok(found)
    }

    /// The next `count` signed varints.
    pub(super) fn varints(&mut self, count: usize) -> Result<Vec<i128>, ArrowError> {
        let mut values = vec![0; count];
        for chunk in values.chunks_mut(MAX_RUN_BYTES / MAX_VARINT_BYTES) {
            self.parse(|bytes| {
                for value in chunk {
                    let stored: u128 = varint::read(|| bytes.split_off_first().copied().ok_or(()), || ()).ok()?;
                    *value = ((stored >> 1) ^ (stored & 1).wrapping_neg()).cast_signed();
                }
                Some(())
            })?;
        }
        Ok(values)
    }
}

pub(super) struct IntegerStream {
    bytes: ByteStream,
    sign: Sign,
    /// The values of the last run that were not asked for yet.
    surplus: Vec<i64>,
}

impl IntegerStream {
    pub(super) fn new(source: Decompressor, sign: Sign) -> Self {
        Self { bytes: ByteStream::new(source), sign, surplus: Vec::new() }
    }

    pub(super) fn take(&mut self, count: usize) -> Result<Vec<i64>, ArrowError> {
        /// A damaged footer may promise a dictionary of any size.
        const MAX_RESERVED: usize = 1 << 16;
        const MAX_RUN_VALUES: usize = 512;

        let mut values = Vec::with_capacity(count.min(MAX_RESERVED) + MAX_RUN_VALUES);
        values.append(&mut self.surplus);
        while values.len() < count {
            self.bytes.parse(|bytes| decode_run(bytes, self.sign, &mut values))?;
        }
        self.surplus.extend(values.drain(count..));
        Ok(values)
    }
}

/// One bit for each row, which is set unless the value is null.
pub(super) struct PresentStream {
    bytes: ByteStream,
    /// Decoded bits in Arrow's order, of which the first `used` belong to earlier rows.
    bits: Vec<u8>,
    used: usize,
}

impl PresentStream {
    /// `None` if the stream is empty, as for a column without nulls.
    pub(super) fn new(source: Decompressor) -> Result<Option<Self>, ArrowError> {
        let mut bytes = ByteStream::new(source);
        let has_bits = bytes.parse(|bytes| Some(!bytes.is_empty()))?;
        Ok(has_bits.then_some(Self { bytes, bits: Vec::new(), used: 0 }))
    }

    /// The nulls among the next `rows`, if there are any.
    pub(super) fn take(&mut self, rows: usize) -> Result<Option<NullBuffer>, ArrowError> {
        let end = self.used + rows;
        while 8 * self.bits.len() < end {
            self.bytes.parse(|bytes| decode_bit_run(bytes, &mut self.bits))?;
        }
        let nulls = NullBuffer::new(BooleanBuffer::new(Buffer::from(self.bits.as_slice()), self.used, rows));
        self.bits.drain(..end / 8);
        self.used = end % 8;
        Ok((nulls.null_count() > 0).then_some(nulls))
    }
}

fn decode_bit_run(bytes: &mut &[u8], bits: &mut Vec<u8>) -> Option<()> {
    let header = bytes.split_off_first()?.cast_signed();
    let count = usize::from(header.unsigned_abs());
    if header < 0 {
        bits.extend(bytes.split_off(..count)?.iter().map(|byte| byte.reverse_bits()));
    } else {
        bits.extend(repeat_n(bytes.split_off_first()?.reverse_bits(), count + 3));
    }
    Some(())
}
