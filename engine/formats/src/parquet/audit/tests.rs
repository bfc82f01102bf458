use std::io::Write;

use arrow::array::{BinaryArray, Decimal128Array, Float64Array, Int64Array, StringArray};
use parquet::arrow::ArrowWriter;
use parquet::file::properties::WriterProperties;
use skein_engine_rows::dictionaries::TextForm;
use skein_engine_storage::files::Opened;
use skein_engine_testing::table;
use skein_model::source::{ParquetFormat, SourceColumn};

use super::*;
use crate::parquet::ParquetReader;

fn audit(bytes: &[u8], data_type: &str) -> Audited {
    let mut file = tempfile::tempfile().unwrap();
    file.write_all(bytes).unwrap();
    let file = Opened::local(file).unwrap();
    let columns = [SourceColumn { name: "x".to_owned(), data_type: data_type.parse().unwrap(), partition: false }];
    let format = ParquetFormat::default();
    let mut reader = ParquetReader::open(file, &columns, &format, None, 3, TextForm::Dictionary).unwrap();
    reader.begin_audit().unwrap();
    while reader.next_batch().unwrap().is_some() {}
    reader.end_audit().unwrap().unwrap()
}

#[test]
fn a_bloom_filter_must_have_every_value_of_its_row_group() {
    // The second row group has a value between its extremes, whose stored bytes contain these.
    const MIDDLE: [u8; 4] = *b"mmmm";
    let middle = i64::from(i32::from_le_bytes(MIDDLE));
    let numbers = [Some(1), None, Some(2), Some(3), Some(4), Some(middle), None, Some(1 << 40)];
    let strings = [Some("a"), None, Some("b"), Some("c"), Some("d"), Some("mmmm"), None, Some("z")];
    let decimals: Decimal128Array = numbers.iter().map(|number| number.map(i128::from)).collect();
    let doubles: Float64Array =
        numbers.iter().map(|bits| bits.map(|bits| f64::from_bits(i64::cast_unsigned(bits)))).collect();
    let columns: [(&str, ArrayRef); 5] = [
        ("bigint", Arc::new(Int64Array::from(numbers.to_vec()))),
        ("decimal(30,0)", Arc::new(decimals.with_precision_and_scale(30, 0).unwrap())),
        ("double", Arc::new(doubles)),
        ("string", Arc::new(StringArray::from(strings.to_vec()))),
        ("binary", Arc::new(strings.iter().copied().collect::<BinaryArray>())),
    ];
    for (data_type, values) in columns {
        let rows = table(vec![("x", values)]);
        let properties =
            WriterProperties::builder().set_max_row_group_row_count(Some(4)).set_bloom_filter_enabled(true);
        let properties = properties.set_bloom_filter_ndv(100).build();
        let mut writer = ArrowWriter::try_new(Vec::new(), rows.schema(), Some(properties)).unwrap();
        writer.write(&rows).unwrap();
        let mut bytes = writer.into_inner().unwrap();
        assert_eq!(audit(&bytes, data_type).err(), None, "{data_type}");

        let at = bytes.windows(MIDDLE.len()).position(|window| window == MIDDLE).unwrap();
        bytes[at + 1] += 1;
        let why = audit(&bytes, data_type).unwrap_err();
        assert!(why.contains("Bloom filter"), "{data_type}: {why}");
    }
}

#[test]
fn no_number_is_taken_for_a_repeat_of_another() {
    // All have the same low word, and so the same slot.
    let decimals = [0, 1 << 64, 0, 2 << 64, 1 << 64];
    let values: ArrayRef = Arc::new(Decimal128Array::from(decimals.to_vec()));
    for missing in decimals {
        assert!(!Bound::all(&values, |value| value != Bound::Integer(missing)).unwrap(), "{missing}");
    }
    let zeros: ArrayRef = Arc::new(Float64Array::from(vec![0.0, 0.0, -0.0]));
    assert!(!Bound::all(&zeros, |value| matches!(value, Bound::Float(zero) if zero.is_sign_positive())).unwrap());
}
