//! Payloads of the newest format: today's types as bincode lays them out. The only mention of bincode.

use bincode::BorrowDecode;
use bincode::de::read::{BorrowReader, Reader};
use bincode::de::{Decoder, DecoderImpl};
use bincode::error::DecodeError;
use bincode::serde::BorrowCompat;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::MAX_FRAME_BYTES;

/// bincode counts an integer at its size in memory, which is at most 16 times its encoded size.
const MEMORY_PER_BYTE: usize = 16;
const MAX_MEMORY: usize = MAX_FRAME_BYTES * MEMORY_PER_BYTE;

/// Appends a value to `out`, without the header of a frame.
pub fn write<T: Serialize + ?Sized>(value: &T, out: &mut Vec<u8>) -> Result<(), String> {
    let written = bincode::serde::encode_into_std_write(value, out, bincode::config::standard());
    written.map(|_| ()).map_err(|error| error.to_string())
}

/// Returns the value and its length. A wrong length inside of the payload is refused before it is allocated.
pub fn read<T: DeserializeOwned>(payload: &[u8]) -> Result<(T, usize), String> {
    let config = bincode::config::standard().with_limit::<MAX_MEMORY>();
    let mut decoder = DecoderImpl::new(Unread(payload), config, ());
    // The limit is a type parameter, and each value of it compiles every decoder again. So there is one, and the part that this
    // payload may not use is claimed first.
    let unused = MAX_MEMORY.saturating_sub(payload.len().saturating_add(1).saturating_mul(MEMORY_PER_BYTE));
    decoder.claim_bytes_read(unused).map_err(|error| error.to_string())?;
    let BorrowCompat(value) = BorrowCompat::borrow_decode(&mut decoder).map_err(|error| error.to_string())?;
    Ok((value, payload.len() - decoder.reader().0.len()))
}

/// bincode's own reader of slices does not tell how much is left.
struct Unread<'a>(&'a [u8]);

impl Reader for Unread<'_> {
    #[inline]
    fn read(&mut self, bytes: &mut [u8]) -> Result<(), DecodeError> {
        bytes.copy_from_slice(self.take_bytes(bytes.len())?);
        Ok(())
    }

    #[inline]
    fn peek_read(&mut self, length: usize) -> Option<&[u8]> {
        self.0.get(..length)
    }

    #[inline]
    fn consume(&mut self, length: usize) {
        self.0 = self.0.get(length..).unwrap_or_default();
    }
}

impl<'a> BorrowReader<'a> for Unread<'a> {
    #[inline]
    fn take_bytes(&mut self, length: usize) -> Result<&'a [u8], DecodeError> {
        let Some((taken, rest)) = self.0.split_at_checked(length) else {
            return Err(DecodeError::UnexpectedEnd { additional: length - self.0.len() });
        };
        self.0 = rest;
        Ok(taken)
    }
}
