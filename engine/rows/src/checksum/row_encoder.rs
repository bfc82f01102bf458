//! Encodes rows column by column into the slots of a buffer that stays in the processor's cache.
//!
//! The items of lists and the entries of maps are encoded as rows of their own, and then copied into their parents' slots.
//! The result equals that of [`Values::encode`], which takes one value at a time.

use std::iter::repeat;
use std::ops::Range;

use multiversion::multiversion;

use super::row_bytes::{self, DATE, DECIMAL, FLAG, FLOAT, INTEGER, LIST, MAP, STRUCT, TIMESTAMP};
use super::slots::{
    Buffer, Counted, Position, ROWS_AT_ONCE, SLACK, ShortCode, Slots, as_buffer, copy_code, tag_or_null,
};
use super::values::{Bytes, Data, Offsets, Store, Values, spans};

/// If no string of a column is longer, each slot gets room for the longest, and the strings are not measured.
const MAX_UNMEASURED_BYTES: usize = 64;
/// If no string of a column is longer, the strings are copied in writes of this size.
const TINY_BYTES: usize = 16;
/// The codes of a larger dictionary would not stay in the cache.
const MAX_CODED_STRINGS: usize = 1024;

/// The memory of one level of nesting, which is kept between batches.
#[derive(Debug, Clone, Default)]
pub(super) struct Scratch {
    slots: Vec<u8>,
    items: Option<Box<ItemScratch>>,
}

#[derive(Debug, Clone, Default)]
struct ItemScratch {
    scratch: Scratch,
    packed: Vec<u8>,
    offsets: Vec<Position>,
}

/// The codes of some consecutive rows.
pub(super) enum Codes<'a> {
    Slots {
        buffer: &'a Buffer,
        starts: &'a [Position],
        ends: &'a [Position],
    },
    /// One row that is too long for the buffer.
    Long(&'a [u8]),
}

/// Encodes the rows of some columns of one batch.
pub(super) struct RowEncoder<'a> {
    columns: Vec<ColumnEncoder<'a>>,
    /// The room that every row gets.
    room: usize,
    /// The columns whose values need more than that, by position.
    measured: Vec<usize>,
}

impl<'a> RowEncoder<'a> {
    /// An encoder for any part of `rows`.
    pub(super) fn new(columns: impl IntoIterator<Item = &'a Values>, rows: &Range<usize>) -> Self {
        let columns: Vec<_> = columns.into_iter().map(|values| ColumnEncoder::new(values, rows)).collect();
        let room = columns.iter().map(|column| column.room).sum();
        let measured = (0..columns.len()).filter(|position| columns[*position].is_measured).collect();
        Self { columns, room, measured }
    }

    /// Gives the codes of `rows` to `take`, some rows at a time. The ascending `stops` divide the columns into a beginning
    /// and its endings: `take` gets the number of each ending, and the codes of the beginning with that ending.
    pub(super) fn encode(
        &self,
        rows: Range<usize>,
        stops: &[usize],
        scratch: &mut Scratch,
        take: &mut dyn FnMut(usize, Codes<'_>),
    ) {
        let buffer = as_buffer(&mut scratch.slots);
        let mut starts = [0; ROWS_AT_ONCE + 1];
        let mut first = rows.start;
        let mut count = ROWS_AT_ONCE;
        while first < rows.end {
            if first == rows.start || !self.measured.is_empty() {
                // Where few rows fitted, few are measured.
                let most = (count + count / 4 + 1).min(ROWS_AT_ONCE).min(rows.end - first);
                let lengths = &mut [self.room + SLACK; ROWS_AT_ONCE][..most];
                self.add_lengths(first, lengths);
                count = lay_out(lengths, &mut starts);
            }
            count = count.min(rows.end - first);
            if count == 0 {
                self.encode_long_row(first, stops, take);
                first += 1;
                continue;
            }
            let mut shared_ends = starts;
            let mut append = |columns, buffer: &mut Buffer, ends: &mut [Position]| {
                let mut slots = Slots::new(buffer, ends);
                fill(columns, first, &mut slots, &mut scratch.items);
                slots.settle();
            };
            append(&self.columns[..stops[0]], buffer, &mut shared_ends[..count]);
            for (ending, columns) in self.endings(stops).enumerate() {
                let mut ends = shared_ends;
                let ends = &mut ends[..count];
                append(columns, buffer, ends);
                let slack = ends.iter().zip(&starts[1..]).map(|(end, next)| next.saturating_sub(*end));
                assert!(usize::from(slack.fold(Position::MAX, Ord::min)) >= SLACK, "a row's code lies within its slot");
                take(ending, Codes::Slots { buffer, starts: &starts[..count], ends });
            }
            first += count;
        }
    }

    fn endings(&self, stops: &[usize]) -> impl Iterator<Item = &[ColumnEncoder<'a>]> {
        stops.windows(2).map(|ends| &self.columns[ends[0]..ends[1]])
    }

    fn encode_long_row(&self, row: usize, stops: &[usize], take: &mut dyn FnMut(usize, Codes<'_>)) {
        let length: usize = self.columns.iter().map(|column| column.values.bound(row, row + 1)).sum();
        let mut out = vec![0; length + SLACK];
        let append = |columns: &[ColumnEncoder], out: &mut [u8], at| {
            columns.iter().fold(at, |at, column| column.values.encode(row, out, at))
        };
        let shared_end = append(&self.columns[..stops[0]], &mut out, 0);
        for (ending, columns) in self.endings(stops).enumerate() {
            let end = append(columns, &mut out, shared_end);
            take(ending, Codes::Long(&out[..end]));
        }
    }

    /// Adds the room that each row from `first` on needs beyond `self.room`.
    fn add_lengths(&self, first: usize, lengths: &mut [usize]) {
        self.measured.iter().for_each(|position| self.columns[*position].add_lengths(first, lengths));
    }

    /// The codes of `items` without gaps, and the offsets between them. They fit, because their parents' slots do.
    fn pack<'s>(&self, items: Range<usize>, memory: &'s mut ItemScratch) -> (&'s Buffer, &'s [Position]) {
        let ItemScratch { scratch, packed, offsets } = memory;
        let packed = as_buffer(packed);
        offsets.clear();
        offsets.push(0);
        self.encode(items, &[0, self.columns.len()], scratch, &mut |_, codes| {
            let mut at = offsets[offsets.len() - 1];
            let packed = &mut *packed;
            match codes {
                Codes::Slots { buffer, starts, ends } => {
                    offsets.extend(starts.iter().zip(ends).map(move |(from, to)| {
                        at = copy_code(buffer, *from, *to, packed, at);
                        at
                    }))
                }
                Codes::Long(code) => offsets.push(row_bytes::put(code, packed, at.into()) as Position),
            }
        });
        (packed, offsets)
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

struct ColumnEncoder<'a> {
    values: &'a Values,
    form: Form<'a>,
    /// The room that every value gets.
    room: usize,
    /// Whether a value may need more.
    is_measured: bool,
}

enum Form<'a> {
    /// Needs no preparation.
    Flat,
    /// Strings of at most [`TINY_BYTES`].
    Tiny(&'a Bytes),
    /// A small dictionary of short strings, each of which is encoded once.
    Coded {
        tag: u8,
        keys: &'a [i32],
        codes: Vec<ShortCode>,
    },
    Struct(RowEncoder<'a>),
    List(&'a Offsets, RowEncoder<'a>),
    Map(&'a Offsets, RowEncoder<'a>),
}

impl<'a> ColumnEncoder<'a> {
    fn new(values: &'a Values, rows: &Range<usize>) -> Self {
        let room = values.fixed_bound();
        match &values.data {
            Data::Bytes(bytes) => Self::of_bytes(values, bytes, rows),
            Data::Struct(fields) => {
                let fields = RowEncoder::new(fields, rows);
                let is_measured = !fields.measured.is_empty();
                Self { values, room: room + fields.room, is_measured, form: Form::Struct(fields) }
            }
            Data::List { offsets, items } => {
                let items = RowEncoder::new([&**items], &offsets.items(rows.clone()));
                Self { values, room, is_measured: true, form: Form::List(offsets, items) }
            }
            Data::Map { offsets, keys, values: items } => {
                let entries = RowEncoder::new([&**keys, &**items], &offsets.items(rows.clone()));
                Self { values, room, is_measured: true, form: Form::Map(offsets, entries) }
            }
            _ => Self { values, room, is_measured: false, form: Form::Flat },
        }
    }

    fn of_bytes(values: &'a Values, bytes: &'a Bytes, rows: &Range<usize>) -> Self {
        let longest = match &bytes.store {
            Store::Small { offsets, .. } => Some(longest(&offsets[rows.start..=rows.end])),
            // Scanning a dictionary is several times quicker, for each string, than measuring a row.
            Store::Keyed(keyed) if keyed.offsets.len() <= 8 * rows.len() => Some(longest(&keyed.offsets)),
            Store::Keyed(_) | Store::Fixed(_) => None,
        };
        let Some(longest) = longest.filter(|longest| *longest <= MAX_UNMEASURED_BYTES) else {
            return Self { values, room: values.fixed_bound(), is_measured: true, form: Form::Flat };
        };
        let most_coded = MAX_CODED_STRINGS.min(rows.len() / 8);
        let form = match &bytes.store {
            Store::Keyed(keyed) if longest <= ShortCode::MAX_BYTES && keyed.offsets.len() <= most_coded => {
                let tag = row_bytes::tag(bytes.text);
                let code = |(from, to)| ShortCode::new(tag, &keyed.data[from..to]);
                Form::Coded { tag, keys: &keyed.keys, codes: spans(&keyed.offsets, 0).map(code).collect() }
            }
            _ if longest <= TINY_BYTES => Form::Tiny(bytes),
            _ => Form::Flat,
        };
        Self { values, room: 2 + longest, is_measured: false, form }
    }

    fn add_lengths(&self, first: usize, lengths: &mut [usize]) {
        let add = |(length, (from, to)): (&mut usize, (usize, usize))| *length += to - from;
        match (&self.form, &self.values.data) {
            (Form::Struct(fields), _) => fields.add_lengths(first, lengths),
            (Form::List(offsets, items) | Form::Map(offsets, items), _) => {
                for (row, length) in (first..).zip(lengths) {
                    let range = offsets.items(row..row + 1);
                    *length += range.len() * items.room;
                    for position in &items.measured {
                        *length += items.columns[*position].values.bound(range.start, range.end);
                    }
                }
            }
            (_, Data::Bytes(Bytes { store: Store::Small { offsets, .. }, .. })) => {
                lengths.iter_mut().zip(spans(offsets, first)).for_each(add);
            }
            (_, Data::Bytes(Bytes { store: Store::Keyed(keyed), .. })) => {
                lengths.iter_mut().zip(keyed.spans(first)).for_each(add);
            }
            _ => {
                for (row, length) in (first..).zip(lengths) {
                    *length += self.values.bound(row, row + 1) - self.room;
                }
            }
        }
    }
}

/// The length of the longest string between `offsets`.
#[multiversion(targets("x86_64+avx2+bmi2"))]
fn longest(offsets: &[i32]) -> usize {
    let mut longest = 0;
    for (from, to) in offsets.iter().zip(&offsets[1..]) {
        longest = to.wrapping_sub(*from).max(longest);
    }
    longest.cast_unsigned() as usize
}

/// Appends the codes of `columns`, from row `first` on, to `slots`.
#[multiversion(targets("x86_64+avx2+bmi2"))]
fn fill(columns: &[ColumnEncoder], first: usize, slots: &mut Slots, memory: &mut Option<Box<ItemScratch>>) {
    let rows = first..first + slots.len();
    for ColumnEncoder { values, form, .. } in columns {
        let validity = values.validity(first);
        match form {
            Form::Flat => put_flat(values, first, validity, slots),
            Form::Tiny(bytes) => put_bytes::<TINY_BYTES>(values, bytes, first, validity, slots),
            Form::Coded { tag, keys, codes } => slots.put_coded(validity, *tag, &keys[first..], codes),
            Form::Struct(fields) => slots.put_nullable(validity, |slots| {
                let counts = repeat(fields.columns.len());
                slots.put_each(u64::MAX, counts, |count, _, out, at| row_bytes::put_head(STRUCT, count, out, at) - at);
                fill(&fields.columns, first, slots, memory);
            }),
            Form::List(offsets, items) => {
                let (packed, bounds) = items.pack(offsets.items(rows.clone()), memory.get_or_insert_default());
                let lists = bounds_by_row(offsets, rows.clone(), bounds).map(|bounds| {
                    let count = bounds.len() - 1;
                    Counted { count, from: bounds[0].into(), to: bounds[count].into() }
                });
                slots.put_counted::<SLACK>(validity, LIST, lists, packed);
            }
            Form::Map(offsets, entries) => {
                let (packed, bounds) = entries.pack(offsets.items(rows.clone()), memory.get_or_insert_default());
                put_maps(bounds_by_row(offsets, rows.clone(), bounds), packed, validity, slots);
            }
        }
    }
}

/// Splits the offsets between the packed items of `rows` into those of each row.
#[inline(always)]
fn bounds_by_row<'a>(
    offsets: &Offsets,
    rows: Range<usize>,
    bounds: &'a [Position],
) -> impl Iterator<Item = &'a [Position]> {
    let base = offsets.at(rows.start);
    rows.map(move |row| &bounds[offsets.at(row) - base..=offsets.at(row + 1) - base])
}

/// Writes each map's entries in the order of their codes.
#[inline(always)]
fn put_maps<'a>(maps: impl Iterator<Item = &'a [Position]>, packed: &Buffer, validity: u64, slots: &mut Slots<'_>) {
    // Eight bytes usually decide. They may reach past a code, but no code is a prefix of another, so the bytes behind
    // it only order codes that are equal.
    let prefix = |from: Position| packed[from.into()..].first_chunk().copied().map(u64::from_be_bytes);
    let code = |[from, to]: [Position; 2]| &packed[from.into()..to.into()];
    let mut entries: Vec<[Position; 2]> = Vec::new();
    slots.put_each(validity, maps, |bounds, valid, out, at| {
        let begin = row_bytes::put_head(tag_or_null(valid, MAP), bounds.len() - 1, out, at) as Position;
        let starts = &bounds[..bounds.len() - 1];
        if starts.is_sorted_by(|a, b| prefix(*a) < prefix(*b)) {
            return usize::from(copy_code(packed, bounds[0], bounds[starts.len()], out, begin)) - at;
        }
        entries.clear();
        entries.extend(bounds.windows(2).map(|pair| [pair[0], pair[1]]));
        entries.sort_unstable_by(|a, b| prefix(a[0]).cmp(&prefix(b[0])).then_with(|| code(*a).cmp(code(*b))));
        usize::from(entries.iter().fold(begin, |end, [from, to]| copy_code(packed, *from, *to, out, end))) - at
    });
}

#[inline(always)]
fn put_flat(column: &Values, first: usize, validity: u64, slots: &mut Slots<'_>) {
    fn integer(value: impl Into<i64>) -> [u8; 8] {
        value.into().to_le_bytes()
    }
    fn float(value: impl Into<f64>) -> [u8; 8] {
        row_bytes::float_bits(value.into()).to_le_bytes()
    }
    match &column.data {
        Data::Bool(values) => slots.put_each(validity, first..values.len(), |row, valid, out, at| {
            out[at] = tag_or_null(valid, row_bytes::boolean(values.value(row)));
            FLAG
        }),
        Data::Int8(values) => slots.put_fixed(validity, [INTEGER], &values[first..], integer),
        Data::Int16(values) => slots.put_fixed(validity, [INTEGER], &values[first..], integer),
        Data::Int32(values) => slots.put_fixed(validity, [INTEGER], &values[first..], integer),
        Data::Int64(values) => slots.put_fixed(validity, [INTEGER], &values[first..], integer),
        Data::Float32(values) => slots.put_fixed(validity, [FLOAT], &values[first..], float),
        Data::Float64(values) => slots.put_fixed(validity, [FLOAT], &values[first..], float),
        Data::Date(values) => slots.put_fixed(validity, [DATE], &values[first..], i32::to_le_bytes),
        Data::Timestamp(values) => slots.put_fixed(validity, [TIMESTAMP], &values[first..], integer),
        Data::Decimal { unscaled, scale, .. } => {
            let head = row_bytes::two_bytes(DECIMAL, scale.cast_unsigned());
            slots.put_fixed(validity, head, &unscaled[first..], i128::to_le_bytes);
        }
        Data::Bytes(bytes) => put_bytes::<SLACK>(column, bytes, first, validity, slots),
        Data::Null | Data::List { .. } | Data::Map { .. } | Data::Struct(_) => put_singly(column, first, slots),
    }
}

#[inline(always)]
fn put_bytes<const QUICK: usize>(column: &Values, bytes: &Bytes, first: usize, validity: u64, slots: &mut Slots<'_>) {
    let tag = row_bytes::tag(bytes.text);
    let counted = |(from, to): (usize, usize)| Counted { count: to.wrapping_sub(from), from, to };
    match &bytes.store {
        Store::Small { offsets, data } => {
            slots.put_counted::<QUICK>(validity, tag, spans(offsets, first).map(counted), data);
        }
        Store::Keyed(keyed) => slots.put_counted::<QUICK>(validity, tag, keyed.spans(first).map(counted), &keyed.data),
        Store::Fixed(_) => put_singly(column, first, slots),
    }
}

fn put_singly(column: &Values, first: usize, slots: &mut Slots<'_>) {
    slots.put_each(u64::MAX, first.., |row, _, out, at| column.encode(row, out, at) - at);
}
