//! Hadoop's numbers and byte strings, from a file or from memory.
//!
//! A length is checked against the bytes that are left before anything is allocated for it.

use std::io::{BufReader, Read};

use skein_engine_storage::files::Opened;

use crate::schema::decoding::{DecodeFailure, damaged};

/// Most bytes of a block's buffer or of a row group, compressed or not. Writers use 1 MB and 4 MiB by default.
pub(super) const MAX_BLOCK_BYTES: usize = 256 << 20;
/// Bytes asked from the file at once.
const READ_BYTES: usize = 64 << 10;

pub(super) type Result<T> = std::result::Result<T, DecodeFailure>;

pub(super) fn too_large() -> DecodeFailure {
    damaged(format!("a block or row group claims more than the limit of {} MiB", MAX_BLOCK_BYTES >> 20))
}

/// `number` as a length or count, which Hadoop keeps in a positive `int`.
pub(super) fn length_of(number: i64) -> Result<usize> {
    let length = i32::try_from(number).ok().and_then(|number| usize::try_from(number).ok());
    length.ok_or_else(|| damaged(format!("found {number} where a length was expected")))
}

/// What numbers are read from.
pub(super) trait Numbers {
    /// The next `N` bytes.
    fn array<const N: usize>(&mut self) -> Result<[u8; N]>;

    fn byte(&mut self) -> Result<u8> {
        self.array().map(|[byte]| byte)
    }

    fn boolean(&mut self) -> Result<bool> {
        match self.byte()? {
            byte @ (0 | 1) => Ok(byte == 1),
            other => Err(damaged(format!("found {other} where a boolean, 0 or 1, was expected"))),
        }
    }

    fn int(&mut self) -> Result<i32> {
        self.array().map(i32::from_be_bytes)
    }

    /// A variable-length number: its first byte is either the value, or tells the sign and how many bytes follow.
    fn vlong(&mut self) -> Result<i64> {
        let (bytes, negative) = match self.byte()?.cast_signed() {
            value @ -112.. => return Ok(value.into()),
            first @ -120.. => (-112 - first, false),
            first => (-120 - first, true),
        };
        let mut value = 0_i64;
        for _ in 0..bytes {
            value = (value << 8) | i64::from(self.byte()?);
        }
        Ok(if negative { !value } else { value })
    }

    fn vint(&mut self) -> Result<i32> {
        let value = self.vlong()?;
        i32::try_from(value).map_err(|_| damaged(format!("found {value} where a number of 32 bits was expected")))
    }

    fn int_length(&mut self) -> Result<usize> {
        length_of(self.int()?.into())
    }

    fn vint_length(&mut self) -> Result<usize> {
        length_of(self.vlong()?)
    }
}

impl Numbers for &[u8] {
    fn array<const N: usize>(&mut self) -> Result<[u8; N]> {
        let mut array = [0; N];
        array.copy_from_slice(take(self, N)?);
        Ok(array)
    }
}

/// Takes `length` bytes off the front of `bytes`.
pub(super) fn take<'a>(bytes: &mut &'a [u8], length: usize) -> Result<&'a [u8]> {
    let left = bytes.len();
    bytes.split_off(..length).ok_or_else(|| damaged(format!("{length} bytes were expected, and {left} are left")))
}

/// Fails unless `what` has used up all of its bytes.
pub(super) fn expect_end(rest: &[u8], what: &str) -> Result<()> {
    if rest.is_empty() { Ok(()) } else { Err(damaged(format!("{} bytes are left over after {what}", rest.len()))) }
}

/// A file, read from its start to its end.
pub(super) struct Input {
    stream: BufReader<Box<dyn Read + Send>>,
    left: u64,
}

impl Input {
    pub(super) fn new(file: &Opened) -> Self {
        Self { stream: BufReader::with_capacity(READ_BYTES, Box::new(file.from(0))), left: file.length() }
    }

    pub(super) fn is_at_end(&self) -> bool {
        self.left == 0
    }

    /// The next `length` bytes.
    pub(super) fn bytes(&mut self, length: usize) -> Result<Vec<u8>> {
        self.claim(length)?;
        if length > MAX_BLOCK_BYTES {
            return Err(too_large());
        }
        let mut bytes = vec![0; length];
        self.stream.read_exact(&mut bytes)?;
        Ok(bytes)
    }

    /// Bytes with their variable-length size in front.
    pub(super) fn sized(&mut self) -> Result<Vec<u8>> {
        let length = self.vint_length()?;
        self.bytes(length)
    }

    fn claim(&mut self, length: usize) -> Result<()> {
        let left = self.left;
        let cut = || damaged(format!("{length} more bytes were expected, and the file has {left} left"));
        self.left = left.checked_sub(length as u64).ok_or_else(cut)?;
        Ok(())
    }
}

impl Numbers for Input {
    fn array<const N: usize>(&mut self) -> Result<[u8; N]> {
        self.claim(N)?;
        let mut array = [0; N];
        self.stream.read_exact(&mut array)?;
        Ok(array)
    }
}
