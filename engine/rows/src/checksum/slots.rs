//! Encodes rows column by column into the slots of a small buffer, and hashes them there.
//!
//! The buffer stays in the processor's cache, each loop knows its type, and no branch depends on a value where it can be helped.
//! A slot has room for the longest code that its row could have, and some slack, so that writes of a fixed size may run past the
//! end of a value: what comes after it in the row overwrites the rest. Positions have 16 bits and the buffer is longer than
//! they reach, so the compiler needs no bounds checks.

use std::hint::select_unpredictable;
use std::iter::repeat;
use std::ops::Range;

use xxhash_rust::xxh3::xxh3_128;

use super::row_bytes::{self, CODE_SLACK, Code, DAY, FLAG, NULL, NUMBER, STRUCT, WORD, write_array};
use super::values::{Bytes, Data, Store, Values, spans};

/// Rows that are encoded together: one word holds their validity.
const ROWS_AT_ONCE: usize = u64::BITS as usize;
/// A row with more columns is encoded in pieces of [`COLUMNS_AT_ONCE`].
const MAX_NARROW_COLUMNS: usize = 128;
const COLUMNS_AT_ONCE: usize = 32;
/// Texts up to this long are copied in one write of this size, whatever their length: a branch on the length
/// would be mispredicted for every second value. Most keys, names and codes are this short.
const QUICK: usize = 32;
/// Bytes behind each slot that writes of a fixed size may run into.
const SLACK: usize = QUICK;
const _: () = assert!(SLACK >= CODE_SLACK, "single values write past their end too");

/// A place in the buffer.
type Position = u16;
const BUFFER_BYTES: usize = Position::MAX as usize + 2 * QUICK;
type Buffer = [u8; BUFFER_BYTES];

/// Takes the hashes of some rows, with the number of the part that they end with.
type Found<'a> = dyn FnMut(usize, &[u128]) + 'a;
/// The same for their codes.
type Encoded<'a> = dyn FnMut(usize, &[&[u8]]) + 'a;

/// Room for encoded rows.
#[derive(Debug, Clone, Default)]
pub(super) struct SlotBuffer {
    bytes: Vec<u8>,
}

impl SlotBuffer {
    /// Gives the hashes of `rows` rows of `columns` to `found`, in their order.
    pub(super) fn hash(&mut self, columns: &[Values], rows: usize, mut found: impl FnMut(&[u128])) {
        self.hash_parts(&[columns], rows, &mut |_, hashes| found(hashes));
    }

    /// Hashes each of `rows` rows after each of `parts`: the columns of that part and of all before it.
    pub(super) fn hash_parts(&mut self, parts: &[&[Values]], rows: usize, found: &mut Found<'_>) {
        if parts.iter().map(|columns| columns.len()).sum::<usize>() > MAX_NARROW_COLUMNS {
            return self.hash_wide(parts, rows, found);
        }
        parts.iter().copied().flatten().filter(|column| !column.is_fixed()).for_each(Values::prefetch);
        let mut hashes = Vec::with_capacity(ROWS_AT_ONCE);
        self.encode(parts, 0..rows, &mut |part, codes| {
            hashes.clear();
            hashes.extend(codes.iter().map(|code| xxh3_128(code)));
            found(part, &hashes);
        });
    }

    /// The same where few whole rows fit into the buffer: some columns at a time are encoded, and appended to their rows.
    fn hash_wide(&mut self, parts: &[&[Values]], rows: usize, found: &mut Found<'_>) {
        let mut whole: Vec<Vec<u8>> = vec![Vec::new(); ROWS_AT_ONCE];
        for first in (0..rows).step_by(ROWS_AT_ONCE) {
            whole.truncate(rows - first);
            whole.iter_mut().for_each(Vec::clear);
            let range = first..first + whole.len();
            for (part, columns) in parts.iter().enumerate() {
                for columns in columns.chunks(COLUMNS_AT_ONCE) {
                    let mut unfilled = whole.iter_mut();
                    self.encode(&[columns], range.clone(), &mut |_, codes| {
                        codes.iter().zip(&mut unfilled).for_each(|(code, row)| row.extend_from_slice(code));
                    });
                }
                found(part, &Vec::from_iter(whole.iter().map(|code| xxh3_128(code))));
            }
        }
    }

    /// Gives the codes of `rows` to `take`, some rows at a time, after each of `parts`.
    fn encode(&mut self, parts: &[&[Values]], rows: Range<usize>, take: &mut Encoded<'_>) {
        self.bytes.resize(BUFFER_BYTES, 0);
        let out: &mut Buffer = self.bytes.first_chunk_mut().expect("the buffer was resized");
        let columns = || parts.iter().copied().flatten();
        let fixed = SLACK + columns().map(Values::fixed_bound).sum::<usize>();
        let varying: Vec<&Values> = columns().filter(|column| !column.is_fixed()).collect();
        let mut starts = [0; ROWS_AT_ONCE + 1];
        let (mut first, mut most) = (rows.start, ROWS_AT_ONCE);
        while first < rows.end {
            let lengths = &mut [fixed; ROWS_AT_ONCE][..most.min(rows.end - first)];
            varying.iter().for_each(|column| column.add_lengths(first, lengths));
            let count = lay_out(lengths, &mut starts);
            // Where few rows fit, few are measured next time.
            most = (2 * count).clamp(1, ROWS_AT_ONCE);
            if count == 0 {
                encode_long_row(parts, first, lengths[0], take);
                first += 1;
                continue;
            }
            let mut ends = starts;
            let ends = &mut ends[..count];
            for (part, columns) in parts.iter().enumerate() {
                columns.iter().for_each(|column| column.fill(first, out, ends));
                let mut codes: [&[u8]; ROWS_AT_ONCE] = [&[]; ROWS_AT_ONCE];
                for ((code, end), slot) in codes.iter_mut().zip(&*ends).zip(starts.windows(2)) {
                    assert!(usize::from(*end) + SLACK <= slot[1].into(), "a row's code lies within its slot");
                    *code = &out[slot[0].into()..usize::from(*end)];
                }
                take(part, &codes[..count]);
            }
            first += count;
        }
    }
}

/// Sets where slots of `lengths` begin, and where the last one ends; returns how many fit into the buffer.
fn lay_out(lengths: &[usize], starts: &mut [Position; ROWS_AT_ONCE + 1]) -> usize {
    let mut next = 0;
    for (row, (length, end)) in lengths.iter().zip(&mut starts[1..]).enumerate() {
        next += length;
        let Ok(position) = Position::try_from(next) else { return row };
        *end = position;
    }
    lengths.len()
}

/// Encodes a row that needs `length` bytes, more than the buffer has.
fn encode_long_row(parts: &[&[Values]], row: usize, length: usize, take: &mut Encoded<'_>) {
    let (mut out, mut end) = (vec![0; length], 0);
    for (part, columns) in parts.iter().enumerate() {
        end = columns.iter().fold(end, |at, column| column.encode(row, &mut out, at));
        take(part, &[&out[..end]]);
    }
}

impl Values {
    /// Adds what each value from `first` on may need beyond its fixed bound to its row's length.
    fn add_lengths(&self, first: usize, lengths: &mut [usize]) {
        let add = |(length, (from, to)): (&mut usize, (usize, usize))| *length += to - from;
        match &self.data {
            Data::Bytes(Bytes { store: Store::Small { offsets, .. }, .. }) => {
                lengths.iter_mut().zip(spans(offsets, first)).for_each(add);
            }
            Data::Bytes(Bytes { store: Store::Keyed(keyed), .. }) => match keyed.only_span() {
                Some(span) => lengths.iter_mut().zip(repeat(span)).for_each(add),
                None => lengths.iter_mut().zip(keyed.spans(first)).for_each(add),
            },
            Data::Struct(fields) => {
                let fixed: usize = fields.iter().map(Self::fixed_bound).sum();
                lengths.iter_mut().for_each(|length| *length += fixed);
                fields.iter().filter(|field| !field.is_fixed()).for_each(|field| field.add_lengths(first, lengths));
            }
            _ => {
                for (row, length) in (first..).zip(lengths) {
                    *length += self.bound(row, row + 1) - self.fixed_bound();
                }
            }
        }
    }

    /// Appends the codes of the values from `first` on to the rows whose codes end at `ends` in `out`.
    fn fill(&self, first: usize, out: &mut Buffer, ends: &mut [Position]) {
        let slots = Slots { out, ends, validity: self.validity(first) };
        match &self.data {
            Data::Bool(values) => {
                slots.put_codes::<FLAG>((first..values.len()).map(|row| row_bytes::boolean(values.value(row))));
            }
            Data::Int8(values) => slots.put_integers(&values[first..]),
            Data::Int16(values) => slots.put_integers(&values[first..]),
            Data::Int32(values) => slots.put_integers(&values[first..]),
            Data::Int64(values) => slots.put_integers(&values[first..]),
            Data::Float32(values) => slots.put_floats(&values[first..]),
            Data::Float64(values) => slots.put_floats(&values[first..]),
            Data::Date(values) => slots.put_codes::<DAY>(values[first..].iter().map(|day| row_bytes::date(*day))),
            Data::Timestamp(values) => {
                slots.put_codes::<WORD>(values[first..].iter().map(|micros| row_bytes::timestamp(*micros)));
            }
            Data::Decimal { unscaled, scale, .. } => slots.put_decimals(&unscaled[first..], *scale),
            Data::Bytes(Bytes { text, store: Store::Small { offsets, data } }) => {
                slots.put_bytes(row_bytes::tag(*text), spans(offsets, first), data);
            }
            Data::Bytes(Bytes { text, store: Store::Keyed(keyed) }) => match keyed.only_span() {
                Some(span) => slots.put_bytes(row_bytes::tag(*text), repeat(span), &keyed.data),
                None => slots.put_bytes(row_bytes::tag(*text), keyed.spans(first), &keyed.data),
            },
            Data::Struct(fields) if slots.validity == u64::MAX => {
                for end in ends.iter_mut() {
                    *end = row_bytes::put_head(STRUCT, fields.len(), out, (*end).into()) as Position;
                }
                fields.iter().for_each(|field| field.fill(first, out, ends));
            }
            Data::Null | Data::Bytes(_) | Data::List { .. } | Data::Map { .. } | Data::Struct(_) => {
                for (row, end) in (first..).zip(slots.ends) {
                    *end = self.encode(row, slots.out, (*end).into()) as Position;
                }
            }
        }
    }
}

/// The rows that one column's codes are appended to. No position wraps: all slots end within a position's reach.
struct Slots<'a> {
    out: &'a mut Buffer,
    ends: &'a mut [Position],
    /// A bit for each row, lowest first; it is set unless the value is null.
    validity: u64,
}

impl Slots<'_> {
    /// Calls `put` with each row's value, its validity and its end; `put` returns how many bytes count.
    #[inline(always)]
    fn put_each<T>(self, values: impl Iterator<Item = T>, put: impl Fn(T, bool, &mut Buffer, usize) -> usize) {
        let Self { out, ends, mut validity } = self;
        if validity == u64::MAX {
            for (end, value) in ends.iter_mut().zip(values) {
                *end = end.wrapping_add(put(value, true, out, (*end).into()) as Position);
            }
            return;
        }
        for (end, value) in ends.iter_mut().zip(values) {
            *end = end.wrapping_add(put(value, validity & 1 == 1, out, (*end).into()) as Position);
            validity >>= 1;
        }
    }

    /// Codes of `LENGTH` bytes. Sixteen bytes are written: see [`SLACK`].
    fn put_codes<const LENGTH: usize>(self, codes: impl Iterator<Item = Code>) {
        const { assert!(NULL == 0, "the code of null is the number 0") };
        self.put_each(
            codes,
            #[inline(always)]
            |code, valid, out, at| {
                write_array(out, at, select_unpredictable(valid, code, 0).to_le_bytes());
                select_unpredictable(valid, LENGTH, 1)
            },
        );
    }

    fn put_integers<T: Copy + Into<i64>>(self, values: &[T]) {
        self.put_codes::<WORD>(values.iter().map(|value| row_bytes::integer((*value).into())));
    }

    fn put_floats<T: Copy + Into<f64>>(self, values: &[T]) {
        self.put_codes::<WORD>(values.iter().map(|value| row_bytes::float((*value).into())));
    }

    fn put_decimals(self, values: &[i128], scale: i8) {
        self.put_each(
            values.iter(),
            #[inline(always)]
            |value, valid, out, at| {
                let room = out[at..].first_chunk_mut().expect("the slot has room for the column's longest code");
                row_bytes::put_decimal(*value, scale, room);
                room[0] = select_unpredictable(valid, room[0], NULL);
                select_unpredictable(valid, NUMBER, 1)
            },
        );
    }

    fn put_bytes(self, tag: u8, spans: impl Iterator<Item = (usize, usize)>, data: &[u8]) {
        self.put_each(
            spans,
            #[inline(always)]
            |(from, to), valid, out, at| {
                let length = to - from;
                match data.get(from..).and_then(<[u8]>::first_chunk::<QUICK>) {
                    Some(quick) if length <= QUICK => {
                        // What is written of a null after its tag lies beyond its end.
                        write_array(
                            out,
                            at,
                            row_bytes::two_bytes(select_unpredictable(valid, tag, NULL), length as u8),
                        );
                        write_array(out, at + 2, *quick);
                        select_unpredictable(valid, 2 + length, 1)
                    }
                    _ if valid => {
                        let begin = row_bytes::put_head(tag, length, out, at);
                        out[begin..begin + length].copy_from_slice(&data[from..to]);
                        begin + length - at
                    }
                    _ => {
                        out[at] = NULL;
                        1
                    }
                }
            },
        );
    }
}
