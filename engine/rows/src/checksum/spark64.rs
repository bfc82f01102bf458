//! `spark64`: Spark's `xxhash64(c1, c2, …)`, the proof that an outsider can repeat on the legacy cluster.
//!
//! In: batches. Out: a hash a row, or their sum. Holds: what Spark 3.5 feeds to XXH64 for each type.
//!
//! Each value is hashed with the hash of what came before it as the seed, 42 at first. A null changes
//! nothing. Spark refuses to hash maps; both sides hash `sort_array(map_entries(m))` in their place.

use std::ops::Range;

use arrow::array::{ArrayRef, RecordBatch};
use arrow::buffer::NullBuffer;
use arrow::datatypes::Schema;
use multiversion::multiversion;
use skein_model::evidence::SparkSum;

use super::error::ChecksumError;
use super::selection::Selection;
use super::spark_order::{entries_in_order, sort_entries};
use super::values::{Bytes, Data, Store, Values, spans};
use super::xxh64::{self, STRINGS_AT_ONCE};

/// The seed that Spark's `xxhash64` begins with.
pub(super) const SEED: u64 = 42;

/// Most digits of a decimal that Spark keeps in 64 bits, and hashes as such.
const MAX_LONG_DIGITS: u8 = 18;

/// Fewer values than this are hashed one by one.
const MIN_PICKS: usize = 16;
/// So are maps with more entries, whose order would take much memory.
const MAX_SORTED_ENTRIES: usize = 64;

/// Rows whose nested values are hashed together.
const PICKS_AT_ONCE: usize = 1024;

/// Computes `spark64` over some columns of batches of one schema.
#[derive(Debug, Clone)]
pub struct SparkHasher {
    selection: Selection,
    /// For each selected column, whether it is a `char(n)`.
    padded: Vec<bool>,
    hashes: Vec<u64>,
}

impl SparkHasher {
    /// A hasher over `columns` (indexes, in the order in which they are hashed) of `schema`.
    ///
    /// # Errors
    /// A column has a type without a checksum, or does not exist.
    pub fn new(schema: &Schema, columns: &[usize]) -> Result<Self, ChecksumError> {
        let selection = Selection::new(schema, columns)?;
        let padded = vec![false; selection.len()];
        Ok(Self { selection, padded, hashes: Vec::new() })
    }

    /// Says which columns (indexes of the schema) the legacy table declares as `char(n)`: their values are
    /// hashed without the spaces at their end. Files hold such values padded or not, depending on the writer,
    /// and readers pad or not, depending on a setting; the query trims them too.
    #[must_use]
    pub fn with_char_columns(mut self, columns: &[usize]) -> Self {
        for (padded, index) in self.padded.iter_mut().zip(self.selection.indexes()) {
            *padded = columns.contains(index);
        }
        self
    }

    /// Replaces `out` with the hash of each row of `batch`.
    ///
    /// # Errors
    /// A value has no exact logical form (a timestamp with nanoseconds), or the batch has another shape.
    pub fn hash(&mut self, batch: &RecordBatch, out: &mut Vec<i64>) -> Result<(), ChecksumError> {
        let arrays = self.selection.arrays(batch)?;
        out.clear();
        self.chain(&arrays, batch.num_rows())?;
        out.extend(self.hashes.iter().map(|hash| hash.cast_signed()));
        Ok(())
    }

    /// Adds all rows of `batch` to `sum`.
    ///
    /// # Errors
    /// As [`SparkHasher::hash`]; `sum` is unchanged then.
    pub fn add(&mut self, batch: &RecordBatch, sum: &mut SparkSum) -> Result<(), ChecksumError> {
        let arrays = self.selection.arrays(batch)?;
        self.chain(&arrays, batch.num_rows())?;
        for hash in &self.hashes {
            sum.add(hash.cast_signed());
        }
        Ok(())
    }

    fn chain(&mut self, columns: &[ArrayRef], rows: usize) -> Result<(), ChecksumError> {
        let values = self.selection.values(columns, rows)?;
        self.hashes.clear();
        self.hashes.resize(rows, SEED);
        for (values, padded) in values.iter().zip(&self.padded) {
            values.chain(&mut self.hashes, *padded);
        }
        Ok(())
    }
}

/// Zero has two signs in a file, but one hash in Spark; so have all NaNs.
#[inline(always)]
fn float(value: f32, seed: u64) -> u64 {
    let bits = if value == 0.0 {
        0
    } else if value.is_nan() {
        0x7FC0_0000
    } else {
        value.to_bits()
    };
    xxh64::of_int(bits.cast_signed(), seed)
}

#[inline(always)]
fn double(value: f64, seed: u64) -> u64 {
    let bits = if value == 0.0 {
        0
    } else if value.is_nan() {
        0x7FF8_0000_0000_0000
    } else {
        value.to_bits()
    };
    xxh64::of_long(bits.cast_signed(), seed)
}

#[inline(always)]
fn small_decimal(unscaled: i128, seed: u64) -> u64 {
    // Eighteen digits fit into 64 bits; a file that breaks its own precision is cut as Spark cuts it.
    xxh64::of_long(unscaled as i64, seed)
}

/// The shortest two's complement, big-endian: `java.math.BigInteger.toByteArray`.
#[inline(always)]
fn large_decimal(unscaled: i128, seed: u64) -> u64 {
    let sign_bits = if unscaled < 0 { unscaled.leading_ones() } else { unscaled.leading_zeros() };
    // One bit of the sign stays. At most 15 whole bytes go, because a number has at least one bit of sign.
    let skipped = (sign_bits - 1) / 8;
    let bytes = unscaled << (skipped * 8);
    // The words of its big-endian bytes, read as little-endian, and one that is never reached.
    let words = [((bytes >> 64) as u64).swap_bytes(), (bytes as u64).swap_bytes(), 0];
    xxh64::of_words(words, 16 - skipped as usize, seed)
}

/// A text without the spaces at its end.
pub(super) fn trimmed(mut text: &[u8]) -> &[u8] {
    while let [rest @ .., b' '] = text {
        text = rest;
    }
    text
}

impl Values {
    /// Hashes one value a row into `hashes`, which hold what came before in the row.
    pub(super) fn chain(&self, hashes: &mut [u64], padded: bool) {
        let nulls = self.nulls.as_ref();
        // The loops over all rows hash nulls too.
        let is_sparse = nulls.is_some_and(|nulls| nulls.null_count() > nulls.len() / 2);
        match &self.data {
            _ if is_sparse && !padded => self.chain_by_picks(hashes),
            Data::Int8(values) => chain_all(values, nulls, hashes, |v, hash| xxh64::of_int(v.into(), hash)),
            Data::Int16(values) => chain_all(values, nulls, hashes, |v, hash| xxh64::of_int(v.into(), hash)),
            Data::Int32(values) | Data::Date(values) => chain_all(values, nulls, hashes, xxh64::of_int),
            Data::Int64(values) | Data::Timestamp(values) => chain_all(values, nulls, hashes, xxh64::of_long),
            Data::Float32(values) => chain_all(values, nulls, hashes, float),
            Data::Float64(values) => chain_all(values, nulls, hashes, double),
            Data::Decimal { unscaled, precision, .. } if *precision <= MAX_LONG_DIGITS => {
                chain_all(unscaled, nulls, hashes, small_decimal);
            }
            Data::Decimal { unscaled, .. } => chain_all(unscaled, nulls, hashes, large_decimal),
            Data::Bytes(bytes) if padded => chain_bytes(bytes.data(), nulls, hashes, |first| {
                (first..).map(|row| {
                    let length = if self.is_null(row) { 0 } else { trimmed(bytes.get(row)).len() };
                    let start = bytes.range(row).start;
                    start..start + length
                })
            }),
            Data::Bytes(Bytes { store: Store::Small { offsets, data }, .. }) => {
                chain_bytes(data, nulls, hashes, |first| spans(offsets, first).map(|(from, to)| from..to));
            }
            Data::Bytes(Bytes { store: Store::Keyed(keyed), .. }) => {
                if let Some((from, to)) = keyed.only_span().filter(|_| nulls.is_none()) {
                    return xxh64::chain_constant(&keyed.data[from..to], hashes);
                }
                self.prefetch();
                chain_bytes(&keyed.data, nulls, hashes, |first| keyed.spans(first).map(|(from, to)| from..to));
            }
            Data::Struct(fields) if nulls.is_none() => fields.iter().for_each(|field| field.chain(hashes, false)),
            Data::Null | Data::Bool(_) | Data::Bytes(_) | Data::List { .. } | Data::Map { .. } | Data::Struct(_) => {
                self.chain_by_picks(hashes);
            }
        }
    }

    fn chain_by_picks(&self, hashes: &mut [u64]) {
        self.prefetch();
        for first in (0..hashes.len()).step_by(PICKS_AT_ONCE) {
            let count = PICKS_AT_ONCE.min(hashes.len() - first);
            let pick = |i: usize| Pick { row: first + i, value: first + i };
            let picks: Vec<Pick> = match &self.nulls {
                Some(nulls) => nulls.inner().slice(first, count).set_indices().map(pick).collect(),
                None => (0..count).map(pick).collect(),
            };
            self.chain_picks(&picks, hashes);
        }
    }

    /// Hashes values that belong to different rows.
    fn chain_picks(&self, picks: &[Pick], hashes: &mut [u64]) {
        fn each(picks: &[Pick], hashes: &mut [u64], next: impl Fn(usize, u64) -> u64) {
            for pick in picks {
                hashes[pick.row] = next(pick.value, hashes[pick.row]);
            }
        }
        if picks.len() < MIN_PICKS {
            return each(picks, hashes, |i, seed| self.chain_one(i, seed));
        }
        let valid = self.nulls.as_ref().map(|nulls| {
            let mut valid = picks.to_vec();
            keep(&mut valid, |pick| nulls.is_valid(pick.value));
            valid
        });
        let picks = valid.as_deref().unwrap_or(picks);
        match &self.data {
            Data::Bool(values) => each(picks, hashes, |i, seed| xxh64::of_int(values.value(i).into(), seed)),
            Data::Int32(values) | Data::Date(values) => each(picks, hashes, |i, seed| xxh64::of_int(values[i], seed)),
            Data::Int64(values) | Data::Timestamp(values) => {
                each(picks, hashes, |i, seed| xxh64::of_long(values[i], seed));
            }
            Data::Float32(values) => each(picks, hashes, |i, seed| float(values[i], seed)),
            Data::Float64(values) => each(picks, hashes, |i, seed| double(values[i], seed)),
            Data::Bytes(bytes) => {
                let mut picked = Vec::from_iter(picks.iter().map(|pick| hashes[pick.row]));
                chain_bytes(bytes.data(), None, &mut picked, |first| {
                    picks[first..].iter().map(|pick| bytes.range(pick.value))
                });
                picks.iter().zip(picked).for_each(|(pick, hash)| hashes[pick.row] = hash);
            }
            Data::Struct(fields) => fields.iter().for_each(|field| field.chain_picks(picks, hashes)),
            Data::List { offsets, items } => {
                let lists = picks.iter().map(|pick| RowItems::new(pick.row, offsets.items(pick.value..pick.value + 1)));
                in_rounds(lists.collect(), |item| item, |picks| items.chain_picks(picks, hashes));
            }
            Data::Map { offsets, keys, values } => {
                let mut order = Vec::new();
                let mut maps = Vec::with_capacity(picks.len());
                for pick in picks {
                    let entries = offsets.items(pick.value..pick.value + 1);
                    if entries.len() > MAX_SORTED_ENTRIES {
                        hashes[pick.row] = self.chain_one(pick.value, hashes[pick.row]);
                        continue;
                    }
                    let first = order.len();
                    order.extend(entries);
                    sort_entries(&mut order[first..], keys, values);
                    maps.push(RowItems::new(pick.row, first..order.len()));
                }
                let chain_entries = |picks: &[Pick]| {
                    keys.chain_picks(picks, hashes);
                    values.chain_picks(picks, hashes);
                };
                in_rounds(maps, |item| order[item], chain_entries);
            }
            Data::Null | Data::Int8(_) | Data::Int16(_) | Data::Decimal { .. } => {
                each(picks, hashes, |i, seed| self.chain_one(i, seed));
            }
        }
    }

    /// The hash of value `i` with `seed`.
    pub(super) fn chain_one(&self, i: usize, seed: u64) -> u64 {
        if self.is_null(i) {
            return seed;
        }
        match &self.data {
            Data::Null => seed,
            Data::Bool(values) => xxh64::of_int(values.value(i).into(), seed),
            Data::Int8(values) => xxh64::of_int(values[i].into(), seed),
            Data::Int16(values) => xxh64::of_int(values[i].into(), seed),
            Data::Int32(values) | Data::Date(values) => xxh64::of_int(values[i], seed),
            Data::Int64(values) | Data::Timestamp(values) => xxh64::of_long(values[i], seed),
            Data::Float32(values) => float(values[i], seed),
            Data::Float64(values) => double(values[i], seed),
            Data::Decimal { unscaled, precision, .. } => {
                if *precision <= MAX_LONG_DIGITS {
                    small_decimal(unscaled[i], seed)
                } else {
                    large_decimal(unscaled[i], seed)
                }
            }
            Data::Bytes(bytes) => xxh64::of_bytes(bytes.get(i), seed),
            Data::List { offsets, items } => {
                (offsets.at(i)..offsets.at(i + 1)).fold(seed, |hash, item| items.chain_one(item, hash))
            }
            Data::Map { offsets, keys, values } => {
                let entries = entries_in_order(offsets.at(i)..offsets.at(i + 1), keys, values);
                entries.into_iter().fold(seed, |hash, entry| {
                    let hash = keys.chain_one(entry, hash);
                    values.chain_one(entry, hash)
                })
            }
            Data::Struct(fields) => fields.iter().fold(seed, |hash, field| field.chain_one(i, hash)),
        }
    }
}

/// In vectors, several rows are multiplied at once. So nulls are hashed too, and their rows are put back afterwards.
#[multiversion(targets("x86_64+avx512dq+avx512vl+bmi2", "x86_64+avx2+bmi2"))]
fn chain_all<T: Copy, F: Fn(T, u64) -> u64>(values: &[T], nulls: Option<&NullBuffer>, hashes: &mut [u64], next: F) {
    let kept = hashes_of_nulls(nulls, hashes);
    let values = &values[..hashes.len()];
    for (hash, value) in hashes.iter_mut().zip(values) {
        *hash = next(*value, *hash);
    }
    kept.into_iter().for_each(|(row, hash)| hashes[row] = hash);
}

fn hashes_of_nulls(nulls: Option<&NullBuffer>, hashes: &[u64]) -> Vec<(usize, u64)> {
    let Some(nulls) = nulls else { return Vec::new() };
    let mut kept = Vec::with_capacity(nulls.null_count());
    kept.extend((!nulls.inner()).set_indices().filter_map(|row| Some((row, *hashes.get(row)?))));
    kept
}

/// Hashes a string into each row that is not null. `strings_from` gives their ranges in `data`, from some row on.
fn chain_bytes<I: Iterator<Item = Range<usize>>>(
    data: &[u8],
    nulls: Option<&NullBuffer>,
    hashes: &mut [u64],
    strings_from: impl Fn(usize) -> I,
) {
    let kept = hashes_of_nulls(nulls, hashes);
    for (block, hashes) in hashes.chunks_mut(STRINGS_AT_ONCE).enumerate() {
        xxh64::chain_strings(data, strings_from(block * STRINGS_AT_ONCE), hashes);
    }
    kept.into_iter().for_each(|(row, hash)| hashes[row] = hash);
}

/// A value of a column or of a nested field, and the row whose hash it goes into.
#[derive(Clone, Copy)]
struct Pick {
    row: usize,
    value: usize,
}

/// The items of one row's list or map.
#[derive(Clone, Copy)]
struct RowItems {
    row: usize,
    first: usize,
    count: usize,
}

impl RowItems {
    fn new(row: usize, items: Range<usize>) -> Self {
        Self { row, first: items.start, count: items.len() }
    }
}

/// Gives `chain` the first item of all lists, then the second, and so on. The hashes of one list wait for each other, whereas
/// those of one round are independent. `value` tells where an item is stored.
fn in_rounds(mut lists: Vec<RowItems>, value: impl Fn(usize) -> usize, mut chain: impl FnMut(&[Pick])) {
    let mut picks = Vec::with_capacity(lists.len());
    let rounds = lists.iter().map(|list| list.count).max().unwrap_or(0);
    for round in 0..rounds {
        keep(&mut lists, |list| list.count > round);
        picks.clear();
        picks.extend(lists.iter().map(|list| Pick { row: list.row, value: value(list.first + round) }));
        chain(&picks);
    }
}

/// `Vec::retain` without a branch on the outcome.
fn keep<T: Copy>(all: &mut Vec<T>, wanted: impl Fn(T) -> bool) {
    let mut kept = 0;
    for i in 0..all.len() {
        let one = all[i];
        all[kept] = one;
        kept += usize::from(wanted(one));
    }
    all.truncate(kept);
}
