//! The loops that append one column's codes to the slots of some rows.
//!
//! A slot has room for the longest code that its row could have, and some slack, so that writes of a fixed size may run past the
//! end of a value: what comes after it in the row overwrites the rest. Positions have 16 bits and the buffer is longer than
//! they reach, so the compiler needs no bounds checks.

use std::hint::select_unpredictable;

use super::row_bytes::{self, CODE_SLACK, NULL, SHORT, two_bytes, write_array};

/// Rows that are encoded together: one word holds their validity.
pub(super) const ROWS_AT_ONCE: usize = u64::BITS as usize;
/// Bytes behind each slot that writes of a fixed size may run into.
pub(super) const SLACK: usize = 64;
const _: () = assert!(SLACK >= CODE_SLACK, "single values write past their end too");
const _: () = assert!(SLACK < SHORT, "the count of a quick copy has one byte");

/// A place in the buffer.
pub(super) type Position = u16;
const BUFFER_BYTES: usize = Position::MAX as usize + 2 * SLACK;
pub(super) type Buffer = [u8; BUFFER_BYTES];

/// `bytes` as a buffer; allocates at the first call.
pub(super) fn as_buffer(bytes: &mut Vec<u8>) -> &mut Buffer {
    bytes.resize(BUFFER_BYTES, 0);
    bytes.first_chunk_mut().expect("the buffer was resized")
}

/// The code of a short string.
pub(super) struct ShortCode {
    bytes: [u8; 2 + Self::MAX_BYTES],
    length: usize,
}

impl ShortCode {
    /// The longest string that fits into a vector register with its tag and its count.
    pub(super) const MAX_BYTES: usize = 30;

    pub(super) fn new(tag: u8, value: &[u8]) -> Self {
        let mut bytes = [0; _];
        let begin = row_bytes::put_head(tag, value.len(), &mut bytes, 0);
        let length = row_bytes::put(value, &mut bytes, begin);
        Self { bytes, length }
    }
}

/// A value whose code is a tag, `count`, and the bytes `from..to` of some buffer.
pub(super) struct Counted {
    pub(super) count: usize,
    pub(super) from: usize,
    pub(super) to: usize,
}

/// The rows that codes are appended to. No position wraps: all slots end within a position's reach.
///
/// Each `validity` has a bit for each row, lowest first, which is set unless the value is null.
pub(super) struct Slots<'a> {
    out: &'a mut Buffer,
    /// Where each row's code ends, less `shared`.
    ends: &'a mut [Position],
    /// Bytes by which all rows have grown alike. Counting them once saves a write for each value.
    shared: Position,
}

impl<'a> Slots<'a> {
    pub(super) fn new(out: &'a mut Buffer, ends: &'a mut [Position]) -> Self {
        Self { out, ends, shared: 0 }
    }

    pub(super) fn len(&self) -> usize {
        self.ends.len()
    }

    /// Brings the ends up to date; the caller of [`Slots::new`] must not read them before.
    pub(super) fn settle(&mut self) {
        let shared = std::mem::take(&mut self.shared);
        self.ends.iter_mut().for_each(|end| *end = end.wrapping_add(shared));
    }

    /// Calls `put` with each row's value, validity and end; `put` returns how many bytes count. Only the first byte of a null
    /// counts, so `put` may write it like a value, with [`tag_or_null`] and without a branch.
    #[inline(always)]
    pub(super) fn put_each<T>(
        &mut self,
        mut validity: u64,
        values: impl Iterator<Item = T>,
        mut put: impl FnMut(T, bool, &mut Buffer, usize) -> usize,
    ) {
        let out = &mut *self.out;
        let shared = self.shared;
        if validity == u64::MAX {
            for (end, value) in self.ends.iter_mut().zip(values) {
                *end = end.wrapping_add(put(value, true, out, end.wrapping_add(shared).into()) as Position);
            }
            return;
        }
        for (end, value) in self.ends.iter_mut().zip(values) {
            let valid = validity & 1 == 1;
            let length = put(value, valid, out, end.wrapping_add(shared).into());
            *end = end.wrapping_add(select_unpredictable(valid, length as Position, 1));
            validity >>= 1;
        }
    }

    /// Codes of one length: `head`, and the `body` of each value.
    #[inline(always)]
    pub(super) fn put_fixed<T: Copy, const HEAD: usize, const BODY: usize>(
        &mut self,
        validity: u64,
        head: [u8; HEAD],
        values: &[T],
        body: impl Fn(T) -> [u8; BODY],
    ) {
        let put = |value: &T, valid: bool, out: &mut Buffer, at: usize| {
            write_array(out, at, head.map(|byte| tag_or_null(valid, byte)));
            write_array(out, at + HEAD, body(*value));
            HEAD + BODY
        };
        if validity != u64::MAX {
            return self.put_each(validity, values.iter(), put);
        }
        let out = &mut *self.out;
        let shared = self.shared;
        for (end, value) in self.ends.iter().zip(values) {
            put(value, true, out, end.wrapping_add(shared).into());
        }
        self.shared += (HEAD + BODY) as Position;
    }

    /// The code of each of `keys`. The key of a null may be any number.
    #[inline(always)]
    pub(super) fn put_coded(&mut self, validity: u64, tag: u8, keys: &[i32], codes: &[ShortCode]) {
        let last = codes.len() - 1;
        self.put_each(validity, keys.iter(), |key, valid, out, at| {
            let code = &codes[(key.cast_unsigned() as usize).min(last)];
            write_array(out, at, code.bytes);
            if validity != u64::MAX {
                out[at] = tag_or_null(valid, tag);
            }
            code.length
        });
    }

    /// Strings or lists whose contents are in `data`. Up to `QUICK` bytes are copied in one write of that size, whatever
    /// their number: a branch on it would be mispredicted for every second value.
    #[inline(always)]
    pub(super) fn put_counted<const QUICK: usize>(
        &mut self,
        validity: u64,
        tag: u8,
        values: impl Iterator<Item = Counted>,
        data: &[u8],
    ) {
        const { assert!(QUICK <= SLACK, "a quick copy stays in its slot") };
        self.put_each(
            validity,
            values,
            #[inline(always)]
            |Counted { count, from, to }, valid, out, at| {
                let length = to.wrapping_sub(from);
                match data.get(from..from.wrapping_add(QUICK)).and_then(<[u8]>::first_chunk::<QUICK>) {
                    Some(quick) if length <= QUICK => {
                        write_array(out, at, two_bytes(tag_or_null(valid, tag), count as u8));
                        write_array(out, at + 2, *quick);
                        2 + length
                    }
                    // The key of a null may point at a long string.
                    _ if !valid => row_bytes::put(&[NULL], out, at) - at,
                    _ => {
                        let begin = row_bytes::put_head(tag, count, out, at);
                        row_bytes::put(&data[from..to], out, begin) - at
                    }
                }
            },
        );
    }

    /// Lets `put` append to all rows, and then replaces what the null rows were given with their tag.
    pub(super) fn put_nullable(&mut self, validity: u64, put: impl FnOnce(&mut Self)) {
        if validity == u64::MAX {
            return put(self);
        }
        self.settle();
        let before = &mut [0; ROWS_AT_ONCE][..self.len()];
        before.copy_from_slice(self.ends);
        put(self);
        self.settle();
        for row in set_bits(!validity).take_while(|row| *row < before.len()) {
            self.out[usize::from(before[row])] = NULL;
            self.ends[row] = before[row] + 1;
        }
    }
}

#[inline(always)]
pub(super) fn tag_or_null(valid: bool, tag: u8) -> u8 {
    select_unpredictable(valid, tag, NULL)
}

/// The numbers of the bits that are set, lowest first.
#[inline(always)]
pub(super) fn set_bits(mut bits: u64) -> impl Iterator<Item = usize> {
    std::iter::from_fn(move || {
        let lowest = (bits != 0).then_some(bits.trailing_zeros() as usize);
        bits &= bits.wrapping_sub(1);
        lowest
    })
}

/// Copies the code `from..to` of `codes` to `at`, perhaps with some bytes behind it; returns where it ends.
#[inline(always)]
pub(super) fn copy_code(codes: &Buffer, from: Position, to: Position, out: &mut Buffer, at: Position) -> Position {
    const QUICK: usize = 32;
    let length = to - from;
    match codes[from.into()..].first_chunk::<QUICK>() {
        Some(quick) if usize::from(length) <= QUICK => write_array(out, at.into(), *quick),
        _ => out[at.into()..][..length.into()].copy_from_slice(&codes[from.into()..to.into()]),
    }
    at + length
}
