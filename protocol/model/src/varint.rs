//! Numbers in seven bits a byte, the lowest first, as Avro, ORC, Parquet and Skein's own records store them.

use std::ops::{BitOrAssign, Shl};

/// Appends `number`.
#[inline]
pub fn put(out: &mut Vec<u8>, mut number: u64) {
    while number >= 0x80 {
        out.push(number.to_le_bytes()[0] | 0x80);
        number >>= 7;
    }
    out.push(number.to_le_bytes()[0]);
}

/// Appends `number` in the zigzag form, which keeps small negative numbers short.
#[inline]
pub fn put_signed(out: &mut Vec<u8>, number: i64) {
    put(out, ((number << 1) ^ (number >> 63)).cast_unsigned());
}

/// The signed number that `stored` is the zigzag form of.
#[inline]
#[must_use]
pub fn signed(stored: u64) -> i64 {
    ((stored >> 1) ^ (stored & 1).wrapping_neg()).cast_signed()
}

/// Takes a number from the start of `bytes`. `None` if they end within it, or it has more than ten bytes.
#[inline]
pub fn take(bytes: &mut &[u8]) -> Option<u64> {
    read(|| bytes.split_off_first().copied().ok_or(()), || ()).ok()
}

/// Decodes a `u64` or `u128` from the bytes that `next` gives.
///
/// # Errors
/// That of `next`, or `too_long` if the number has more bytes than any of its type.
#[inline]
pub fn read<N, E>(mut next: impl FnMut() -> Result<u8, E>, too_long: impl FnOnce() -> E) -> Result<N, E>
where
    N: From<u8> + Shl<usize, Output = N> + BitOrAssign,
{
    let mut number = N::from(0);
    for shift in (0..8 * size_of::<N>()).step_by(7) {
        let byte = next()?;
        number |= N::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Ok(number);
        }
    }
    Err(too_long())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_reads_back_only_if_it_is_whole() {
        for number in [0, 127, 128, 300, u64::MAX] {
            let mut bytes = Vec::new();
            put(&mut bytes, number);
            assert_eq!(take(&mut bytes.as_slice()), Some(number));
            assert_eq!(take(&mut &bytes[..bytes.len() - 1]), None);
        }
        assert_eq!(take(&mut [0x80; 11].as_slice()), None);
    }

    #[test]
    fn numbers_of_every_length_read_back() {
        for seed in 0..1_000_u64 {
            let number = seed.wrapping_mul(0x9e37_79b9_7f4a_7c15).cast_signed() >> (seed % 64);
            let mut bytes = Vec::new();
            put_signed(&mut bytes, number);
            let mut rest = bytes.as_slice();
            assert_eq!(take(&mut rest).map(signed), Some(number));
            assert!(rest.is_empty());
        }
    }

    #[test]
    fn a_wide_number_has_at_most_nineteen_bytes() {
        let wide = |length: usize| {
            let mut bytes = std::iter::repeat_n(0xff, length - 1).chain([3]);
            read::<u128, _>(|| bytes.next().ok_or("truncated"), || "too long")
        };
        assert_eq!([wide(19), wide(20)], [Ok(u128::MAX), Err("too long")]);
    }

    #[test]
    fn signed_numbers_are_those_of_avro() {
        let mut bytes = Vec::new();
        [0, -1, 1, -64, 64].into_iter().for_each(|number| put_signed(&mut bytes, number));
        assert_eq!(bytes, [0, 1, 2, 0x7f, 0x80, 1]);
    }
}
