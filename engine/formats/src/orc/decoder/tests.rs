//! The own decoders give what `orc-rust` gives.

use arrow::array::{Int64Array, StringArray};
use arrow::compute::cast;
use arrow::datatypes::DataType;
use bytes::Bytes;
use orc_rust::{ArrowReaderBuilder, ArrowWriterBuilder};
use skein_engine_rows::dictionaries;
use skein_engine_testing::table;

use super::columns::rescale;
use super::runs::{Sign, decode_run};
use super::*;

/// The file's batches, after they were compared with those of the library.
fn decoded_alike(file: &Bytes, batch_rows: usize) -> Vec<RecordBatch> {
    let library = ArrowReaderBuilder::try_new(file.clone()).unwrap().with_batch_size(batch_rows);
    let fields = library.schema().fields().clone();
    let selection = OrcSelection {
        metadata: Arc::new(library.file_metadata().clone()),
        mask: ProjectionMask::all(),
        keyed: (0..fields.len()).collect(),
        fields,
        stripes: 0..library.file_metadata().stripe_metadatas().len(),
    };
    let mut own = OrcBatches::new(file.clone(), selection);
    let mut batches = Vec::new();
    for expected in library.build() {
        let batch = own.next_batch(batch_rows).unwrap().unwrap();
        assert_eq!(dictionaries::unpack_batch(&batch).unwrap().columns(), expected.unwrap().columns());
        batches.push(batch);
    }
    assert!(own.next_batch(batch_rows).unwrap().is_none());
    batches
}

/// Stretches that a writer encodes in each kind of run, and in many widths. The library's writer can panic at ranges above 24
/// bits, so the wider ones are in `columns.orc`.
fn numbers(seed: u64) -> Int64Array {
    let mut state = seed.wrapping_mul(0x9E37_79B9_7F4A_7C15) | 1;
    let mut bits = |width: i64| {
        state ^= state << 13;
        state ^= state >> 7;
        state ^= state << 17;
        (state >> (64 - width)).cast_signed()
    };
    let mut values = Vec::new();
    for _ in 0..40 {
        let kind = bits(3);
        let width = 1 + bits(8) % 13;
        let base = bits(width) - bits(width);
        let has_nulls = bits(2) == 0;
        let mut value = base;
        let length_width = 3 + bits(3);
        for _ in 0..bits(length_width) {
            value = match kind {
                0 => base,
                1 => value + base,
                2 => value + bits(width),
                3 => value - bits(width),
                4 | 5 if bits(7) > 0 => base + bits(3),
                _ => base + bits(width + 10),
            };
            values.push((!has_nulls || bits(2) > 0).then_some(value));
        }
    }
    values.into()
}

#[test]
fn random_columns_are_decoded_as_the_library_decodes_them() {
    for seed in 0..24 {
        let longs = numbers(seed);
        let below = |limit: i64| -> Int64Array { longs.unary(|value| value % limit) };
        let strings: StringArray = longs.iter().map(|value| Some(format!("é{}", value?))).collect();
        let rows = table(vec![
            ("short", cast(&below(1 << 13), &DataType::Int16).unwrap()),
            ("int", cast(&below(1 << 20), &DataType::Int32).unwrap()),
            ("double", cast(&longs, &DataType::Float64).unwrap()),
            ("string", Arc::new(strings)),
            ("long", Arc::new(longs)),
        ]);
        let mut file = Vec::new();
        let mut writer = ArrowWriterBuilder::new(&mut file, rows.schema()).try_build().unwrap();
        writer.write(&rows).unwrap();
        writer.flush_stripe().unwrap();
        writer.write(&rows.slice(0, 100)).unwrap();
        writer.close().unwrap();
        let batches = decoded_alike(&file.into(), [61, 1_000, 16_384][seed as usize % 3]);
        assert_eq!(batches.iter().map(RecordBatch::num_rows).sum::<usize>(), rows.num_rows() + 100);
    }
}

/// The library's writer has no dictionaries, decimals or compression.
#[test]
fn a_file_of_the_cpp_writer_keeps_its_dictionary() {
    let file = Bytes::from_static(include_bytes!("../../../tests/data/columns.orc"));
    for batch_rows in [13, 16_384] {
        assert!(dictionaries::parts(&decoded_alike(&file, batch_rows)[0]["few"]).is_some());
    }
}

#[test]
fn each_kind_of_run_is_decoded_whole_or_refused() {
    let runs: [(&[u8], &[i64]); 4] = [
        (&[0x0a, 0x27, 0x10], &[10_000; 5]),
        (&[0x5e, 0x03, 0x5c, 0xa1, 0xab, 0x1e, 0xde, 0xad, 0xbe, 0xef], &[23_713, 43_806, 57_005, 48_879]),
        (&[0x8e, 0x03, 0x2b, 0x21, 0x07, 0xd0, 0x1e, 0x00, 0x14, 0x70, 0xfc, 0xe8], &[2_030, 2_000, 2_020, 1_000_000]),
        (&[0xc6, 0x09, 0x02, 0x02, 0x22, 0x42, 0x42, 0x46], &[2, 3, 5, 7, 11, 13, 17, 19, 23, 29]),
    ];
    for (mut bytes, expected) in runs {
        for length in 0..bytes.len() {
            assert_eq!(decode_run(&mut &bytes[..length], Sign::Unsigned, &mut Vec::new()), None);
        }
        let mut values = Vec::new();
        decode_run(&mut bytes, Sign::Unsigned, &mut values).unwrap();
        assert_eq!(values, expected);
        assert!(bytes.is_empty());
    }
}

#[test]
fn decimals_get_their_columns_scale_and_never_wrap() {
    let mut values = [15, -15, 1_500, 3];
    rescale(&mut values, &[2, 1, 3, -1], 2).unwrap();
    assert_eq!(values, [15, -150, 150, 3_000]);
    assert_eq!(rescale(&mut [10_i128.pow(37)], &[0], 2), None);
}
