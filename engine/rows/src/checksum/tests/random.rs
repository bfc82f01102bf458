//! On random tables, the loops over columns give the same hashes as the portable code that takes one value at a time.

use std::sync::Arc;

use arrow::array::{
    Array, ArrayRef, BooleanArray, DictionaryArray, FixedSizeBinaryArray, Int32Array, ListArray, MapArray, NullArray,
    PrimitiveArray, RecordBatch, StringArray, StructArray,
};
use arrow::buffer::{NullBuffer, OffsetBuffer};
use arrow::compute::cast;
use arrow::datatypes::{
    ArrowPrimitiveType, DataType, Date32Type, Decimal128Type, Field, Float32Type, Float64Type, Int8Type, Int16Type,
    Int32Type, Int64Type, TimestampMicrosecondType,
};
use skein_model::random::Random;
use skein_model::sums::RowSum;
use twox_hash::XxHash3_128;
use xxhash_rust::xxh3::xxh3_128;

use super::{all, batch, row128, spark64};
use crate::checksum::RowHasher;
use crate::checksum::row_bytes::CODE_SLACK;
use crate::checksum::spark64::SEED;
use crate::checksum::values::Values;

fn nulls(random: &mut Random, rows: usize) -> Option<NullBuffer> {
    let percent = random.pick(&[0, 0, 0, 1, 30, 90]);
    (percent > 0).then(|| (0..rows).map(|_| random.below(100) >= percent).collect())
}

fn numbers<T: ArrowPrimitiveType>(
    random: &mut Random,
    rows: usize,
    nulls: Option<NullBuffer>,
    number: fn(i64) -> T::Native,
) -> ArrayRef {
    let values = (0..rows).map(|_| number(random.bits().cast_signed() >> random.below(64)));
    Arc::new(PrimitiveArray::<T>::new(values.collect(), nulls))
}

/// Lengths up to `most`, which vary always or seldom. One of them may be `outlier`.
fn lengths(random: &mut Random, rows: usize, most: usize, outlier: usize) -> Vec<usize> {
    let one_in = random.pick(&[1, 1, 20]);
    let mut lengths =
        Vec::from_iter((0..rows).map(|_| if random.one_in(one_in) { random.place(most + 1) } else { most }));
    if rows > 0 && random.one_in(6) {
        lengths[random.place(rows)] = outlier;
    }
    lengths
}

/// Two letters make keys that are equal or begin alike. Nulls have bytes too.
fn strings(random: &mut Random, rows: usize, nulls: Option<NullBuffer>) -> ArrayRef {
    let most = random.pick(&[0, 1, 7, 16, 17, 30, 31, 64, 65, 140]);
    let outlier = random.pick(&[300, 65_400, 70_000]);
    let offsets = OffsetBuffer::<i32>::from_lengths(lengths(random, rows, most, if rows < 20 { 300 } else { outlier }));
    let bytes = Vec::from_iter((0..offsets[rows]).map(|_| random.pick(b"aaab")));
    Arc::new(StringArray::new(offsets, bytes.into(), nulls))
}

/// The keys of nulls are out of range.
fn dictionary(random: &mut Random, rows: usize, nulls: Option<NullBuffer>) -> ArrayRef {
    let size = random.pick(&[1, 3, 12, 700]);
    let keys = (0..rows).map(|row| match &nulls {
        Some(nulls) if nulls.is_null(row) => random.pick(&[-1, 0, size as i32, i32::MAX]),
        _ => random.place(size) as i32,
    });
    let keys = Int32Array::new(keys.collect(), nulls);
    Arc::new(DictionaryArray::new(keys, strings(random, size, None)))
}

fn flat(random: &mut Random, rows: usize, nulls: Option<NullBuffer>) -> ArrayRef {
    match random.below(24) {
        0 => Arc::new(BooleanArray::new((0..rows).map(|_| random.one_in(2)).collect(), nulls)),
        1 => numbers::<Int8Type>(random, rows, nulls, |n| n as i8),
        2 => numbers::<Int16Type>(random, rows, nulls, |n| n as i16),
        3 => numbers::<Int32Type>(random, rows, nulls, |n| n as i32),
        4 => numbers::<Int64Type>(random, rows, nulls, |n| n),
        5 => numbers::<Float32Type>(random, rows, nulls, |n| f32::from_bits(n as u32)),
        6 => numbers::<Float64Type>(random, rows, nulls, |n| f64::from_bits(n.cast_unsigned())),
        7 => numbers::<Date32Type>(random, rows, nulls, |n| n as i32),
        8 => numbers::<TimestampMicrosecondType>(random, rows, nulls, |n| n),
        9 => {
            let numbers = numbers::<Int64Type>(random, rows, nulls, |n| n / 10);
            cast(&numbers, &DataType::Decimal128(18, 0)).unwrap()
        }
        10 => numbers::<Decimal128Type>(random, rows, nulls, |n| i128::from(n) * i128::from(n).abs()),
        11 => Arc::new(FixedSizeBinaryArray::new(3, (0..3 * rows).map(|_| random.bits() as u8).collect(), nulls)),
        12 => cast(&strings(random, rows, nulls), &DataType::Binary).unwrap(),
        13..19 => strings(random, rows, nulls),
        _ => dictionary(random, rows, nulls),
    }
}

fn structs(columns: Vec<ArrayRef>, nulls: Option<NullBuffer>) -> StructArray {
    StructArray::new(batch(columns.clone()).schema().fields().clone(), columns, nulls)
}

/// A column that is nested up to `depth` times. Null lists and maps have items too.
fn column(random: &mut Random, rows: usize, depth: usize) -> ArrayRef {
    let nulls = nulls(random, rows);
    if random.one_in(40) {
        return Arc::new(NullArray::new(rows));
    }
    if depth == 0 || random.one_in(3) {
        return flat(random, rows, nulls);
    }
    let most = random.place(4);
    let lengths = lengths(random, rows, most, 200);
    let count = lengths.iter().sum();
    match random.below(3) {
        0 => Arc::new(structs((0..=most).map(|_| column(random, rows, depth - 1)).collect(), nulls)),
        1 => {
            let entries = structs(vec![flat(random, count, None), column(random, count, depth - 1)], None);
            let field = Arc::new(Field::new("entries", entries.data_type().clone(), false));
            Arc::new(MapArray::new(field, OffsetBuffer::from_lengths(lengths), entries, nulls, false))
        }
        _ => {
            let items = column(random, count, depth - 1);
            let field = Arc::new(Field::new("item", items.data_type().clone(), true));

            Arc::new(ListArray::new(field, OffsetBuffer::from_lengths(lengths), items, nulls))
        }
    }
}

/// A slice of a table, so that no buffer begins at its first row.
fn table(random: &mut Random, rows: usize, columns: usize, depth: usize) -> RecordBatch {
    let skipped = random.place(10);
    batch((0..columns).map(|_| column(random, rows + 10, depth)).collect()).slice(skipped, rows)
}

fn portable_row128(columns: &[Values], row: usize) -> u128 {
    let mut code = vec![0; CODE_SLACK + columns.iter().map(|column| column.bound(row, row + 1)).sum::<usize>()];
    let end = columns.iter().fold(0, |at, column| column.encode(row, &mut code, at));
    xxh3_128(&code[..end])
}

fn assert_portable_hashes(table: &RecordBatch, seed: u64) {
    let columns = Vec::from_iter(table.columns().iter().map(|column| Values::new("c", column).unwrap()));
    // The second sum begins like the first, and ends in other columns.
    let mut others = all(table);
    others.remove(columns.len() * 2 / 3);
    others.push(0);
    let mut sum = RowSum::default();
    let mut hasher = RowHasher::new(table.schema_ref(), &all(table)).unwrap();
    let mut other = RowHasher::new(table.schema_ref(), &others).unwrap();
    let of_others = hasher.add_beside(table, &mut sum, &mut other, table).unwrap();
    let others = row128(&table.project(&others).unwrap());
    assert_eq!(of_others.sum.0, others.into_iter().fold(0, u128::wrapping_add), "seed {seed}");
    let of_all = row128(table);
    let spark = spark64(table);
    for row in 0..table.num_rows() {
        assert_eq!(of_all[row], portable_row128(&columns, row), "seed {seed}, row {row}");
        let expected = columns.iter().fold(SEED, |hash, column| column.chain_one(row, hash));
        assert_eq!(spark[row], expected.cast_signed(), "seed {seed}, row {row}");
    }
    assert_eq!(sum.rows, table.num_rows() as u64, "seed {seed}");
    assert_eq!(sum.sum.0, of_all.into_iter().fold(0, u128::wrapping_add), "seed {seed}");
}

#[test]
fn narrow_tables_have_the_portable_hashes() {
    for seed in 0..200 {
        let random = &mut Random(seed);
        let rows = random.pick(&[0, 1, 63, 64, 65, 130, 300, 1100]);
        let columns = 1 + random.place(5);
        let depth = random.place(4);
        assert_portable_hashes(&table(random, rows, columns, depth), seed);
    }
}

#[test]
fn wide_tables_have_the_portable_hashes() {
    for (seed, columns) in (0..).zip([90, 128, 129, 200]) {
        assert_portable_hashes(&table(&mut Random(seed), 100, columns, columns % 2), seed);
    }
}

#[test]
fn rows_of_every_length_around_the_size_of_the_buffer_have_the_portable_hashes() {
    let strings = StringArray::from_iter_values((65_410..65_480).map(|length| "x".repeat(length)));
    let strings: ArrayRef = Arc::new(strings);
    let field = Arc::new(Field::new("item", DataType::Utf8, true));
    let lists = ListArray::new(field, OffsetBuffer::from_repeated_length(1, strings.len()), strings.clone(), None);
    assert_portable_hashes(&batch(vec![strings.clone()]), 0);
    let numbers = || Arc::new(Int32Array::from_iter_values(0..70));
    assert_portable_hashes(&batch(vec![numbers(), strings, numbers()]), 0);
    assert_portable_hashes(&batch(vec![Arc::new(lists)]), 0);
}

/// The ledger holds hashes of files that were taken with either library.
#[test]
fn both_xxh3_libraries_agree_however_the_bytes_arrive() {
    let mut random = Random(1);
    let bytes = Vec::from_iter((0..20_000).map(|_| random.bits() as u8));
    for length in (0..1100).chain([2047, 2048, 2049, bytes.len()]) {
        let bytes = &bytes[..length];
        let mut hasher = XxHash3_128::new();
        bytes.chunks(1 + random.place(length)).for_each(|chunk| hasher.write(chunk));
        assert_eq!([hasher.finish_128(), XxHash3_128::oneshot(bytes)], [xxh3_128(bytes); 2], "{length} bytes");
    }
}
