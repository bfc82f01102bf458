mod nested;

use std::collections::HashMap;
use std::hash::Hash;
use std::sync::Arc;

use arrow::array::{
    ArrayRef, BinaryArray, BooleanArray, Date32Array, Decimal128Array, DictionaryArray, Float32Array, Float64Array,
    Int32Array, Int64Array, RecordBatch, StringArray, TimestampMicrosecondArray,
};
use arrow::compute::concat_batches;
use arrow::datatypes::SchemaRef;
use bytes::Bytes;
use parquet::arrow::arrow_reader::ParquetRecordBatchReaderBuilder;
use parquet::basic::Encoding;
use parquet::file::metadata::ParquetMetaData;
use parquet::file::statistics::Statistics;
use skein_engine_testing::table;
use skein_model::random::Random;

use super::dictionary::{ByteValues, Texts, Words};
use super::{Codec, FileEncoder, FileFormat, hybrid};

fn encode(batches: &[RecordBatch], expected: u64) -> Bytes {
    let mut codec = Codec::new(3).unwrap();
    let schema: SchemaRef = batches[0].schema();
    let mut format = FileFormat::new(&schema, &codec, expected).unwrap();
    let mut encoder = FileEncoder::new(Vec::new(), &format).unwrap();
    for batch in batches {
        encoder.write(batch, &mut format, &mut codec).unwrap();
    }
    Bytes::from(encoder.finish(&mut format, &mut codec).unwrap())
}

fn decode(bytes: &Bytes) -> (Vec<RecordBatch>, Arc<ParquetMetaData>) {
    let builder = ParquetRecordBatchReaderBuilder::try_new(bytes.clone()).unwrap();
    let metadata = Arc::clone(builder.metadata());
    (builder.with_batch_size(1000).build().unwrap().map(|batch| batch.unwrap()).collect(), metadata)
}

/// Encodes and decodes; the values must be the same. The file's metadata.
fn survives(batches: &[RecordBatch], expected: u64) -> Arc<ParquetMetaData> {
    let (found, metadata) = decode(&encode(batches, expected));
    let wanted = concat_batches(&batches[0].schema(), batches).unwrap();
    let found = concat_batches(&found[0].schema(), &found).unwrap();
    for ((wanted, found), field) in wanted.columns().iter().zip(found.columns()).zip(batches[0].schema().fields()) {
        assert_eq!(wanted, found, "column {}", field.name());
    }
    metadata
}

fn column(name: &str, values: ArrayRef) -> RecordBatch {
    table(vec![(name, values)])
}

#[test]
fn values_of_every_flat_type_survive_with_and_without_nulls() {
    let mut random = Random(7);
    for (rows, one_null_in) in [(1, 2), (7, 3), (8, 1_000_000), (1000, 2), (5000, 50), (40_000, 1_000_000), (40_000, 3)]
    {
        let mut all = |make: &mut dyn FnMut(&mut Random) -> i64| -> Vec<Option<i64>> {
            (0..rows).map(|_| random.maybe(one_null_in, |random| make(random))).collect()
        };
        let words = all(&mut |random| random.bits().cast_signed());
        let few = all(&mut |random| random.below(20).cast_signed() - 10);
        let map =
            |values: &[Option<i64>], f: fn(i64) -> i64| values.iter().map(|value| value.map(f)).collect::<Vec<_>>();
        let text = |value: i64| {
            if value % 5 == 0 { String::new() } else { format!("{value}").repeat((value.unsigned_abs() % 4) as usize) }
        };
        let decimal = |precision, digits: u32| -> ArrayRef {
            let values: Vec<Option<i128>> =
                words.iter().map(|v| v.map(|v| (i128::from(v) * 1_000_000_007) % 10_i128.pow(digits))).collect();
            Arc::new(Decimal128Array::from(values).with_precision_and_scale(precision, 2).unwrap())
        };
        let columns: Vec<(&str, ArrayRef)> = vec![
            ("bool", Arc::new(words.iter().map(|v| v.map(|v| v % 3 == 0)).collect::<BooleanArray>())),
            ("i32", Arc::new(words.iter().map(|v| v.map(|v| v as i32)).collect::<Int32Array>())),
            ("i32_few", Arc::new(few.iter().map(|v| v.map(|v| v as i32)).collect::<Int32Array>())),
            ("i64", Arc::new(Int64Array::from(words.clone()))),
            ("i64_few", Arc::new(Int64Array::from(few.clone()))),
            ("f32", Arc::new(few.iter().map(|v| v.map(|v| v as f32 / 3.0)).collect::<Float32Array>())),
            (
                "f64",
                Arc::new(
                    words
                        .iter()
                        .map(|v| v.map(|v| f64::from_bits(v.cast_unsigned() & !(0x7FF << 52))))
                        .collect::<Float64Array>(),
                ),
            ),
            ("date", Arc::new(few.iter().map(|v| v.map(|v| v as i32 * 1000)).collect::<Date32Array>())),
            ("time", Arc::new(TimestampMicrosecondArray::from(map(&words, |v| v / 1000)))),
            ("d9", decimal(9, 9)),
            ("d18", decimal(18, 18)),
            ("d38", decimal(38, 27)),
            ("text", Arc::new(words.iter().map(|v| v.map(text)).collect::<StringArray>())),
            ("text_few", Arc::new(few.iter().map(|v| v.map(text)).collect::<StringArray>())),
            (
                "bytes",
                Arc::new(
                    words
                        .iter()
                        .map(|v| v.map(|v| v.to_le_bytes()[..(v.unsigned_abs() % 9) as usize].to_vec()))
                        .collect::<BinaryArray>(),
                ),
            ),
        ];
        let whole = table(columns);
        let third = rows / 3;
        survives(
            &[whole.slice(0, third), whole.slice(third, third), whole.slice(2 * third, rows - 2 * third)],
            rows as u64,
        );
    }
}

#[test]
fn a_dictionary_stays_where_it_pays_and_goes_where_it_does_not() {
    let mut random = Random(1);
    let rows = 60_000;
    let few: ArrayRef = Arc::new(Int64Array::from_iter_values((0..rows).map(|_| random.below(1000).cast_signed())));
    let unique: ArrayRef = Arc::new(Int64Array::from_iter_values((0..rows).map(|_| random.bits().cast_signed())));
    let texts: ArrayRef = Arc::new(StringArray::from_iter_values(
        (0..rows).map(|n| format!("a text that is longer than sixteen bytes {}", n % 50)),
    ));
    let batch = table(vec![("few", few), ("unique", unique), ("texts", texts)]);
    let metadata = survives(&[batch], rows as u64);
    let indexed = |column: usize| {
        metadata.row_group(0).column(column).encodings().any(|encoding| encoding == Encoding::RLE_DICTIONARY)
    };
    assert_eq!([indexed(0), indexed(1), indexed(2)], [true, false, true]);
    let bytes = |column: usize| metadata.row_group(0).column(column).compressed_size();
    assert!(bytes(2) < 60_000, "{} bytes", bytes(2));
}

#[test]
fn a_dictionary_that_grows_too_large_is_given_up_in_the_middle_of_a_chunk() {
    let rows = 700_000_i64;
    // The values of the first page repeat, so the dictionary begins well.
    let value = |n: i64| if n < 200_000 { n % 500 } else { n * 7919 };
    let batches: Vec<RecordBatch> = (0..7)
        .map(|part| {
            column("n", Arc::new(Int64Array::from_iter_values((part * 100_000..(part + 1) * 100_000).map(value))))
        })
        .collect();
    let metadata = survives(&batches, rows.cast_unsigned());
    let chunk = metadata.row_group(0).column(0);
    assert!(chunk.dictionary_page_offset().is_some());
    assert_eq!(chunk.num_values(), rows);
    let Some(Statistics::Int64(bounds)) = chunk.statistics() else { panic!("bounds") };
    assert_eq!((bounds.min_opt(), bounds.max_opt()), (Some(&0), Some(&((rows - 1) * 7919))));
}

#[test]
fn texts_with_a_dictionary_become_the_same_bytes_as_plain_ones() {
    let mut random = Random(5);
    // The second kind outgrows the chunk's dictionary, the third is judged not to pay.
    for (distinct, width) in [(50, 3), (9_000, 120), (60_000, 6)] {
        let (mut keyed, mut plain) = (Vec::new(), Vec::new());
        for first in [0, 20] {
            let texts = (first..first + distinct).map(|n| format!("{n:0width$}")).chain(["no row has it".to_owned()]);
            let texts: ArrayRef = Arc::new(StringArray::from_iter_values(texts));
            for _ in 0..3 {
                let keys: Int32Array =
                    (0..8_000).map(|_| random.maybe(9, |random| random.below(distinct) as i32)).collect();
                let array: ArrayRef = Arc::new(DictionaryArray::new(keys, Arc::clone(&texts)));
                plain.push(column("text", crate::dictionaries::unpack(&array).unwrap()));
                keyed.push(column("text", array));
            }
        }
        // The first batch gives the file its schema.
        keyed.insert(0, plain[0].slice(0, 0));
        assert!(encode(&keyed, 48_000) == encode(&plain, 48_000), "{distinct} texts");
    }
}

#[test]
fn keys_that_repeat_only_after_each_has_come_once_are_stored_once() {
    let mut random = Random(3);
    for width in [32, 100] {
        let keys: Vec<String> = (0..20_000).map(|_| format!("{:0width$x}", random.bits())).collect();
        let snapshots = StringArray::from_iter_values((0..120_000).map(|row| &keys[row % keys.len()]));
        let updates = keys.iter().chain((0..100_000).map(|_| &keys[random.place(keys.len())]));
        for values in [snapshots, StringArray::from_iter_values(updates)] {
            let footer = survives(&[column("key", Arc::new(values))], 120_000);
            let bytes = footer.row_group(0).column(0).uncompressed_size() as usize;
            assert!(bytes < keys.len() * (width + 4) + 2 * 120_000, "{bytes} bytes at width {width}");
        }
    }
}

#[test]
fn a_short_chunk_of_different_values_has_no_dictionary() {
    let ids = column("id", Arc::new(Int64Array::from_iter_values(0..3_000)));
    assert_eq!(survives(&[ids], 3_000).row_group(0).column(0).dictionary_page_offset(), None);
}

#[test]
fn row_groups_end_at_their_number_of_rows() {
    let batch = column("n", Arc::new(Int32Array::from_iter_values(0..300_000)));
    let metadata = survives(&[batch.clone(), batch.clone(), batch.clone(), batch.clone(), batch], 2_000_000);
    let groups: Vec<i64> = metadata.row_groups().iter().map(|group| group.num_rows()).collect();
    assert_eq!(groups, [1_200_000, 300_000]);
}

#[test]
fn values_larger_than_a_page_have_pages_of_their_own() {
    let large = "x".repeat(3 << 20);
    let values: ArrayRef = Arc::new(StringArray::from(vec![Some("a"), Some(&large), None, Some(&large), Some("z")]));
    survives(&[column("text", values)], 5);
}

#[test]
fn bounds_enclose_all_values() {
    let long = "é".repeat(50);
    let all = table(vec![
        ("text", Arc::new(StringArray::from(vec![Some(long.as_str()), Some("zz"), None, Some("b")]))),
        ("double", Arc::new(Float64Array::from(vec![Some(f64::NAN), Some(0.0), Some(-1.5), None]))),
        ("zero", Arc::new(Float32Array::from(vec![Some(-0.0), Some(0.0), None, None]))),
        ("none", Arc::new(Int64Array::from(vec![None, None, None, None]))),
        ("bytes", Arc::new(BinaryArray::from(vec![Some(&[255_u8; 70][..]), Some(&[1]), None, None]))),
        (
            "money",
            Arc::new(
                Decimal128Array::from(vec![Some(-5), Some(7), None, None]).with_precision_and_scale(30, 2).unwrap(),
            ),
        ),
    ]);
    let metadata = survives(&[all], 4);
    let statistics = |at: usize| metadata.row_group(0).column(at).statistics().unwrap();
    let Statistics::ByteArray(text) = statistics(0) else { panic!("texts") };
    assert_eq!((text.min_opt().unwrap().data(), text.null_count_opt()), (&b"b"[..], Some(1)));
    // The greatest text is cut, to one that is above it.
    let greatest = std::str::from_utf8(text.max_opt().unwrap().data()).unwrap();
    assert!(greatest > long.as_str() && greatest.len() <= 64 && !text.max_is_exact(), "{greatest}");
    assert!(metadata.row_group(0).column(1).statistics().is_none(), "no bounds enclose NaN");
    let Statistics::Float(zero) = statistics(2) else { panic!("floats") };
    assert!(zero.min_opt().unwrap().is_sign_negative() && zero.max_opt().unwrap().is_sign_positive());
    assert!(statistics(3).min_bytes_opt().is_none());
    assert_eq!(statistics(3).null_count_opt(), Some(4));
    let Statistics::ByteArray(bytes) = statistics(4) else { panic!("binaries") };
    // Nothing that short is above seventy bytes of the highest kind.
    assert_eq!((bytes.min_opt().unwrap().data(), bytes.max_opt()), (&[1_u8][..], None));
    let Statistics::FixedLenByteArray(money) = statistics(5) else { panic!("decimals") };
    assert_eq!((money.min_opt().unwrap().data()[12], money.max_opt().unwrap().data()[12]), (0xFB, 7));
}

#[test]
fn indexes_survive_packing_whatever_runs_they_have() {
    let mut random = Random(3);
    for most in (0..=32).map(|bits| 1_u64 << bits).chain([3, 100, 5000]) {
        let mut indexes: Vec<u32> = Vec::new();
        for _ in 0..4 {
            let end = indexes.len() + random.place(7000);
            let longest = random.pick(&[1, 1, 8, 60, 5000]);
            while indexes.len() < end {
                indexes.extend(std::iter::repeat_n(random.below(most) as u32, 1 + random.place(longest)));
            }
        }
        let width = hybrid::width(most as usize);
        let mut bytes = Vec::new();
        hybrid::put_indexes(&mut bytes, &indexes, width);
        assert_eq!(unpacked(&bytes, width, indexes.len()), indexes, "below {most}");
    }
}

/// A slow decoder, written from the format's words.
fn unpacked(bytes: &[u8], width: u8, count: usize) -> Vec<u32> {
    let (mut out, mut at) = (Vec::new(), 0);
    while out.len() < count {
        let (mut head, mut shift) = (0_usize, 0);
        loop {
            head |= usize::from(bytes[at] & 0x7F) << shift;
            shift += 7;
            at += 1;
            if bytes[at - 1] & 0x80 == 0 {
                break;
            }
        }
        let width = usize::from(width);
        if head & 1 == 0 {
            let size = width.div_ceil(8);
            let value = bytes[at..at + size].iter().rev().fold(0, |value, byte| value << 8 | u32::from(*byte));
            out.extend(std::iter::repeat_n(value, head >> 1));
            at += size;
        } else {
            let values = (head >> 1) * 8;
            let bit = |n: usize| u32::from(bytes[at + n / 8] >> (n % 8) & 1);
            out.extend((0..values).map(|value| (0..width).fold(0, |sum, n| sum | bit(value * width + n) << n)));
            at += values * width / 8;
        }
    }
    assert_eq!(at, bytes.len());
    out.truncate(count);
    out
}

#[test]
fn short_runs_of_wide_indexes_become_run_lengths() {
    let indexes: Vec<u32> = (0..10_000).map(|row| row / 5).collect();
    let mut bytes = Vec::new();
    hybrid::put_indexes(&mut bytes, &indexes, 11);
    assert_eq!(bytes.len(), 2000 * 3);
}

/// Numbers values in the order in which they first appear.
fn numbered<T: Hash + Eq>(values: &[T]) -> Vec<u32> {
    let mut known = HashMap::new();
    let number = |value| {
        let next = known.len() as u32;
        *known.entry(value).or_insert(next)
    };
    values.iter().map(number).collect()
}

#[test]
fn dictionaries_number_values_as_a_hash_map_does() {
    let mut random = Random(11);
    let mut texts = Texts::new();
    let mut all = Vec::new();
    let mut indexes = Vec::new();
    // The same value comes in blocks of short and of long ones, and many differ only in one byte or in trailing zeros.
    for _ in 0..200 {
        let longest = random.pick(&[0, 3, 8, 9, 31, 32, 33, 70]);
        let values: Vec<Vec<u8>> = (0..random.place(300))
            .map(|_| (0..random.place(longest + 1)).map(|_| u8::from(random.one_in(12))).collect())
            .collect();
        let array = BinaryArray::from_iter_values(&values);
        let offsets = array.value_offsets();
        let given = ByteValues { starts: &offsets[..values.len()], ends: &offsets[1..], data: array.value_data() };
        texts.extend(given, &mut indexes);
        all.extend(values);
    }
    assert!(indexes == numbered(&all));
    assert!(indexes.iter().map(|index| texts.get(*index)).eq(all.iter().map(Vec::as_slice)));

    // Words are close together at first, then their range widens at both ends, and in the end they are far apart.
    for middle in [0, 1000, 1 << 40, u64::MAX - 300] {
        let mut words: Vec<u64> =
            (0..10_000).map(|row| middle.wrapping_sub(row / 4).wrapping_add(random.below(1 + row / 2))).collect();
        words.extend((0..20_000).map(|_| random.below(5000) << random.pick(&[0, 16, 32, 51])));
        let mut dictionary = Words::new();
        indexes.clear();
        words.chunks(333).for_each(|part| dictionary.extend(part.iter().copied(), &mut indexes));
        assert!(indexes == numbered(&words), "around {middle}");
    }
}

#[test]
fn a_dictionary_that_did_not_pay_is_tried_again_later_and_in_a_larger_chunk() {
    let mut random = Random(2);
    let unique = column("n", Arc::new(Int64Array::from_iter_values((0..1000).map(|_| random.bits().cast_signed()))));
    let few = column("n", Arc::new(Int64Array::from_iter_values((0..5000).map(|_| random.below(9).cast_signed()))));
    let mut codec = Codec::new(3).unwrap();
    let mut format = FileFormat::new(&few.schema(), &codec, 1000).unwrap();
    let mut has_dictionary = |batch: &RecordBatch| {
        let mut encoder = FileEncoder::new(Vec::new(), &format).unwrap();
        encoder.write(batch, &mut format, &mut codec).unwrap();
        let (_, footer) = decode(&encoder.finish(&mut format, &mut codec).unwrap().into());
        footer.row_group(0).column(0).dictionary_page_offset().is_some()
    };
    assert!(!has_dictionary(&unique));
    assert_eq!((0..20).position(|_| has_dictionary(&few.slice(0, 1000))), Some(7));
    assert!(!has_dictionary(&unique));
    assert!(has_dictionary(&few));
}
