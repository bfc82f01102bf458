//! Tests of columns that differ from their description.

use arrow::array::{
    BinaryArray, Decimal128Array, Float32Array, Int32Array, StringArray, TimestampMicrosecondArray,
    TimestampNanosecondArray,
};
use arrow::datatypes::{Field, Float64Type, Int32Type, TimestampMicrosecondType};

use super::*;
use crate::schema::calendar::{WriterZone, days_from_civil};

const PROLEPTIC: WriterCalendar = WriterCalendar::all(false, true, WriterZone::Kept);

fn context(calendar: &WriterCalendar, int96: bool) -> RowsContext<'_> {
    RowsContext { partition: None, calendar, int96, reading: Reading::default() }
}

fn convert(array: ArrayRef, to: &str, calendar: &WriterCalendar, int96: bool) -> Result<ArrayRef, String> {
    let to: DataType = to.parse().unwrap();
    let adapter = Adapter::plan(array.data_type(), &to, &context(calendar, int96))?;
    let converted = adapter.apply(&array, &mut ColumnReading::default()).map_err(|error| error.to_string())?;
    assert_eq!(converted.data_type(), &arrow_type(&to));
    Ok(converted)
}

fn plain(array: impl Array + 'static, to: &str) -> Result<ArrayRef, String> {
    convert(Arc::new(array), to, &PROLEPTIC, false)
}

#[test]
fn wider_types_keep_every_value() {
    assert_eq!(plain(Int32Array::from(vec![Some(-1), None]), "bigint").unwrap().len(), 2);
    assert_eq!(
        plain(Float32Array::from(vec![0.1]), "double")
            .unwrap()
            .as_primitive::<arrow::datatypes::Float64Type>()
            .value(0),
        f64::from(0.1_f32)
    );
    let decimals = || Decimal128Array::from(vec![1_234]).with_precision_and_scale(9, 2).unwrap();
    let value = |to: &str| plain(decimals(), to).unwrap().as_primitive::<arrow::datatypes::Decimal128Type>().value(0);
    assert_eq!((value("decimal(18,2)"), value("decimal(18,4)")), (1_234, 123_400));
    assert_eq!(plain(BinaryArray::from_vec(vec![b"ab"]), "string").unwrap().as_string::<i32>().value(0), "ab");
    assert_eq!(plain(StringArray::from(vec!["ab"]), "binary").unwrap().as_binary::<i32>().value(0), b"ab");
}

#[test]
fn without_a_converter_what_could_lose_values_is_refused_before_reading() {
    let decimals = Decimal128Array::from(vec![1]).with_precision_and_scale(18, 4).unwrap();
    for to in ["double", "string"] {
        assert!(plain(decimals.clone(), to).unwrap_err().contains("does not read as"), "{to}");
    }
    assert!(plain(StringArray::from(vec!["1"]), "int").is_err());
    assert!(plain(arrow::array::Int64Array::from(vec![1]), "int").is_err());
    assert!(plain(Int32Array::from(vec![1]), "float").is_err());
}

#[test]
fn decimals_of_another_scale_are_rounded_or_null_and_counted() {
    let decimals: ArrayRef =
        Arc::new(Decimal128Array::from(vec![1_025, -5, 99_999]).with_precision_and_scale(10, 2).unwrap());
    let adapter =
        Adapter::plan(decimals.data_type(), &"decimal(4,1)".parse().unwrap(), &context(&PROLEPTIC, false)).unwrap();
    let mut lost = ColumnReading::default();
    let read = adapter.apply(&decimals, &mut lost).unwrap();
    let values: Vec<Option<i128>> = read.as_primitive::<arrow::datatypes::Decimal128Type>().iter().collect();
    assert_eq!(values, [Some(103), Some(-1), None]);
    assert_eq!((lost.nulled, lost.shortened), (1, 2));
}

#[test]
fn unmarked_small_integers_are_checked_one_by_one() {
    let (format, stored): (_, ArrayRef) = (Default::default(), Arc::new(Int32Array::from(vec![127, 128])));
    let calendar = PROLEPTIC;
    let context = RowsContext { reading: Reading::of_parquet(&format), ..context(&calendar, false) };
    let mut lost = ColumnReading::default();
    let read =
        Adapter::plan(&ArrowType::Int32, &DataType::TinyInt, &context).unwrap().apply(&stored, &mut lost).unwrap();
    assert_eq!((read.is_valid(0), read.is_valid(1), lost.nulled), (true, false, 1));
}

#[test]
fn char_is_padded_and_varchar_cut_as_hive_shows_them() {
    let text = || Arc::new(StringArray::from(vec![Some("c9"), None, Some("äbcdef"), Some("abcd")])) as ArrayRef;
    let strings = |to: &str| {
        let mut lost = ColumnReading::default();
        let adapter = Adapter::plan(&ArrowType::Utf8, &to.parse().unwrap(), &context(&PROLEPTIC, false)).unwrap();
        let array = adapter.apply(&text(), &mut lost).unwrap();
        (array.as_string::<i32>().iter().map(|text| text.map(str::to_owned)).collect::<Vec<_>>(), lost.shortened)
    };
    let owned = |texts: [Option<&str>; 4]| texts.map(|text| text.map(str::to_owned)).to_vec();
    assert_eq!(strings("char(4)"), (owned([Some("c9  "), None, Some("äbcd"), Some("abcd")]), 1));
    assert_eq!(strings("varchar(5)"), (owned([Some("c9"), None, Some("äbcde"), Some("abcd")]), 1));
}

#[test]
fn columns_that_need_nothing_are_passed_on_without_a_copy() {
    let strings: ArrayRef = Arc::new(StringArray::from(vec!["c9", "d1"]));
    for to in ["string", "char(2)", "varchar(9)"] {
        let same = convert(Arc::clone(&strings), to, &PROLEPTIC, false).unwrap();
        assert_eq!(same.as_string::<i32>().values().as_ptr(), strings.as_string::<i32>().values().as_ptr(), "{to}");
    }
}

#[test]
fn julian_days_keep_their_labels_only_where_the_writer_was_julian() {
    let julian = WriterCalendar { julian_dates: true, julian_timestamps: true, julian_int96: true, ..PROLEPTIC };
    let dates: ArrayRef = Arc::new(Date32Array::from(vec![Some(-171_595), None, Some(0)]));
    let read = |calendar| {
        convert(Arc::clone(&dates), "date", calendar, false)
            .unwrap()
            .as_primitive::<arrow::datatypes::Date32Type>()
            .value(0)
    };
    assert_eq!(read(&julian), days_from_civil(1500, 3, 1));
    assert_eq!(read(&PROLEPTIC), -171_595);
    let day = 86_400_000_000;
    let stamps: ArrayRef = Arc::new(TimestampMicrosecondArray::from(vec![-171_595 * day + 7]));
    let only_int96 = WriterCalendar { julian_int96: true, ..PROLEPTIC };
    let read = |calendar, int96| {
        convert(Arc::clone(&stamps), "timestamp", calendar, int96)
            .unwrap()
            .as_primitive::<TimestampMicrosecondType>()
            .value(0)
    };
    assert_eq!(read(&only_int96, true), i64::from(days_from_civil(1500, 3, 1)) * day + 7);
    assert_eq!(read(&only_int96, false), -171_595 * day + 7);
}

#[test]
fn timestamps_of_any_unit_and_zone_become_microseconds_of_a_wall_clock() {
    let value = |array: ArrayRef, calendar: &WriterCalendar, int96| {
        convert(array, "timestamp", calendar, int96)
            .map(|array| array.as_primitive::<TimestampMicrosecondType>().value(0))
    };
    let nanos = |value| Arc::new(TimestampNanosecondArray::from(vec![value])) as ArrayRef;
    assert_eq!(value(nanos(1_999), &PROLEPTIC, false), Ok(1));
    assert_eq!(value(nanos(-1), &PROLEPTIC, false), Ok(-1));
    let millis =
        |value| Arc::new(arrow::array::TimestampMillisecondArray::from(vec![value]).with_timezone("UTC")) as ArrayRef;
    assert_eq!(value(millis(-5), &PROLEPTIC, false), Ok(-5_000));
    assert!(value(millis(i64::MAX), &PROLEPTIC, false).is_err());
    let said = WriterZone::Said("America/New_York".to_owned(), Classes::New);
    let zoned = WriterCalendar { zone: said, ..PROLEPTIC };
    let micros = Arc::new(TimestampMicrosecondArray::from(vec![1_700_000_000_000_000])) as ArrayRef;
    assert_eq!(value(Arc::clone(&micros), &zoned, true), Ok(1_700_000_000_000_000 - 5 * 3_600_000_000));
    assert_eq!(value(Arc::clone(&micros), &zoned, false), Ok(1_700_000_000_000_000));
    let mars = WriterCalendar { zone: WriterZone::Said("Mars/Olympus".to_owned(), Classes::New), ..PROLEPTIC };
    assert!(value(micros, &mars, true).unwrap_err().contains("Mars/Olympus"));
}

#[test]
fn the_connections_zone_counts_where_the_file_names_none_and_its_times_were_turned_to_utc() {
    let zone: Zone = "Europe/Rome".parse().unwrap();
    let read = |calendar: &WriterCalendar, array: ArrayRef, int96| {
        let reading = Reading { writer_zone: Some(&zone), ..Reading::default() };
        let context = RowsContext { partition: None, calendar, int96, reading };
        let adapter = Adapter::plan(array.data_type(), &DataType::Timestamp, &context).unwrap();
        let read = adapter.apply(&array, &mut ColumnReading::default()).unwrap();
        read.as_primitive::<TimestampMicrosecondType>().value(0) / 3_600_000_000
    };
    let local = || Arc::new(TimestampMicrosecondArray::from(vec![0])) as ArrayRef;
    let instant = || Arc::new(TimestampMicrosecondArray::from(vec![0]).with_timezone("UTC")) as ArrayRef;
    let unsaid = WriterCalendar { zone: WriterZone::Unsaid, ..PROLEPTIC };
    let said = WriterCalendar { zone: WriterZone::Said("UTC".to_owned(), Classes::New), ..PROLEPTIC };
    assert_eq!(
        (read(&unsaid, local(), true), read(&unsaid, local(), false), read(&unsaid, instant(), false)),
        (1, 0, 1)
    );
    assert_eq!((read(&PROLEPTIC, local(), true), read(&PROLEPTIC, instant(), false)), (0, 1));
    assert_eq!((read(&said, local(), true), read(&said, instant(), false)), (0, 0));
}

#[test]
fn nested_fields_are_found_by_name_and_missing_ones_are_null() {
    let fields = Fields::from(vec![Field::new("Y", ArrowType::Utf8, true), Field::new("x", ArrowType::Int32, false)]);
    let columns: Vec<ArrayRef> = vec![Arc::new(StringArray::from(vec!["a"])), Arc::new(Int32Array::from(vec![1]))];
    let structs: ArrayRef = Arc::new(StructArray::new(fields, columns, None));
    let read = convert(structs, "struct<x:bigint,y:string,z:date>", &PROLEPTIC, false).unwrap();
    let read = read.as_struct();
    assert_eq!(read.column(0).as_primitive::<arrow::datatypes::Int64Type>().value(0), 1);
    assert_eq!(read.column(1).as_string::<i32>().value(0), "a");
    assert_eq!(read.column(2).null_count(), 1);
    let list = ListArray::from_iter_primitive::<Int32Type, _, _>([Some(vec![Some(1), None]), None]);
    let read = plain(list, "array<bigint>").unwrap();
    assert_eq!((read.len(), read.null_count()), (2, 1));
}

fn read_as(array: impl Array + 'static, to: &str, reading: Reading<'_>) -> (ArrayRef, ColumnReading) {
    let context = RowsContext { partition: None, calendar: &PROLEPTIC, int96: false, reading };
    let adapter = Adapter::plan(array.data_type(), &to.parse().unwrap(), &context).unwrap();
    let mut lost = ColumnReading::default();
    (adapter.apply(&(Arc::new(array) as ArrayRef), &mut lost).unwrap(), lost)
}

#[test]
fn an_int_of_parquet_in_a_double_column_has_the_digits_of_a_float() {
    let (parquet, orc) = Default::default();
    let integers = || Int32Array::from(vec![Some(200_670_856), None, Some(1 << 24)]);
    let read = |reading| {
        let (doubles, lost) = read_as(integers(), "double", reading);
        (doubles.as_primitive::<Float64Type>().value(0), lost.shortened)
    };
    assert_eq!(read(Reading::of_parquet(&parquet)), (200_670_848.0, 1));
    assert_eq!(read(Reading::of_orc(&orc)), (200_670_856.0, 0));
}

#[test]
fn a_text_of_parquet_that_fills_its_char_column_keeps_the_blanks_behind_it() {
    let texts = StringArray::from(vec!["ab  ", "a   ", "abc ", "ab\0 ", "a\0 ", "ab\0"]);
    let (chars, _) = read_as(texts, "char(2)", Reading::of_parquet(&Default::default()));
    assert_eq!(chars.as_string::<i32>(), &StringArray::from(vec!["ab  ", "a ", "ab", "ab\0 ", "a\0", "ab"]));
}

#[test]
fn old_days_of_orc_are_julian_in_hive_2_gregorian_in_hive_3_and_as_named_in_hive_4() {
    use skein_model::connection::HiveVersion;
    use skein_model::source::OrcFormat;
    let stored = days_from_civil(1, 1, 1);
    let julian = WriterCalendar { julian_dates: true, ..PROLEPTIC };
    let unnamed = WriterCalendar { is_named: false, ..PROLEPTIC };
    for (version, later) in [
        (HiveVersion::V2, [2, 2, 2]),
        (HiveVersion::V3, [0, 0, 0]),
        (HiveVersion::V4, [0, 2, 2]),
        (HiveVersion::Any, [0, 2, 0]),
    ] {
        let format = OrcFormat { hive_version: Some(version), ..OrcFormat::default() };
        let read = [&PROLEPTIC, &julian, &unnamed].map(|calendar| {
            let context = RowsContext { partition: None, calendar, int96: false, reading: Reading::of_orc(&format) };
            let adapter = Adapter::plan(&ArrowType::Date32, &DataType::Date, &context).unwrap();
            let dates: ArrayRef = Arc::new(Date32Array::from(vec![stored]));
            let dates = adapter.apply(&dates, &mut ColumnReading::default()).unwrap();
            dates.as_primitive::<arrow::datatypes::Date32Type>().value(0) - stored
        });
        assert_eq!(read, later, "{version}");
    }
}

#[test]
fn days_that_the_conversion_of_the_calendar_moves_are_counted() {
    let julian = WriterCalendar::all(true, true, WriterZone::Kept);
    let days = [Some(-171_595), None, Some(0)];
    let micros = TimestampMicrosecondArray::from_iter(days.map(|day| day.map(|day| i64::from(day) * DAY_MICROS)));
    let (dates, times): (ArrayRef, ArrayRef) = (Arc::new(Date32Array::from_iter(days)), Arc::new(micros));
    for (array, to) in [(&dates, DataType::Date), (&times, DataType::Timestamp), (&times, DataType::TimestampTz)] {
        let mut lost = ColumnReading::default();
        Adapter::plan(array.data_type(), &to, &context(&julian, false)).unwrap().apply(array, &mut lost).unwrap();
        assert_eq!(lost.rebased, 1, "{to}");
    }
}

#[test]
fn times_outside_of_a_day_are_refused_as_time_and_kept_as_bigint() {
    use arrow::array::{Time32MillisecondArray, Time64MicrosecondArray, Time64NanosecondArray};
    for (millis, is_time) in [(0, true), (86_399_999, true), (86_400_000, false), (-1, false)] {
        let (micros, nanos) = (i64::from(millis) * 1_000, i64::from(millis) * 1_000_000);
        let units: [(ArrayRef, i64); 3] = [
            (Arc::new(Time32MillisecondArray::from(vec![millis])), i64::from(millis)),
            (Arc::new(Time64MicrosecondArray::from(vec![micros])), micros),
            (Arc::new(Time64NanosecondArray::from(vec![nanos])), nanos),
        ];
        for (array, stored) in units {
            let adapter = Adapter::plan(array.data_type(), &DataType::Time, &context(&PROLEPTIC, false)).unwrap();
            assert_eq!(adapter.apply(&array, &mut ColumnReading::default()).is_ok(), is_time, "{array:?}");
            let kept = convert(array, "bigint", &PROLEPTIC, false).unwrap();
            assert_eq!(kept.as_primitive::<arrow::datatypes::Int64Type>().value(0), stored);
        }
    }
}

/// Reads one map with `keys` and the values 0, 1 and so on. Returns the values that remain, and the counts of shortened and of skipped values.
fn read_map(keys: impl Array + 'static, to: &str) -> Result<(Vec<i32>, u64, u64), String> {
    let count = keys.len();
    let parts = Fields::from(vec![
        Field::new("key", keys.data_type().clone(), false),
        Field::new("value", ArrowType::Int32, true),
    ]);
    let numbers = Int32Array::from_iter_values(0..i32::try_from(count).unwrap());
    let columns: Vec<ArrayRef> = vec![Arc::new(keys), Arc::new(numbers)];
    let entries = StructArray::new(parts, columns, None);
    let entry = Arc::new(Field::new("entries", entries.data_type().clone(), false));
    let offsets = arrow::buffer::OffsetBuffer::from_lengths([count]);
    let map: ArrayRef = Arc::new(MapArray::new(entry, offsets, entries, None, false));
    let adapter = Adapter::plan(map.data_type(), &to.parse().unwrap(), &context(&PROLEPTIC, false)).unwrap();
    let mut lost = ColumnReading::default();
    let read = adapter.apply(&map, &mut lost).map_err(|error| error.to_string())?;
    Ok((read.as_map().values().as_primitive::<Int32Type>().values().to_vec(), lost.shortened, lost.skipped))
}

#[test]
fn map_keys_that_become_equal_in_reading_are_refused() {
    for read in [
        read_map(TimestampNanosecondArray::from(vec![1_001, 1_002]), "map<timestamp,int>"),
        read_map(StringArray::from(vec!["ab", "ab", "ac"]), "map<varchar(1),int>"),
        // The decoders deliver these for INT96 keys that differ in nanoseconds, and for keys that differ in invalid bytes.
        read_map(TimestampMicrosecondArray::from(vec![1, 1]), "map<timestamp,int>"),
        read_map(StringArray::from(vec!["a\u{fffd}", "a\u{fffd}"]), "map<string,int>"),
    ] {
        assert!(read.unwrap_err().contains("two keys of a map are equal"));
    }
    let apart = TimestampNanosecondArray::from(vec![1_001, 2_002]);
    assert_eq!(read_map(apart, "map<timestamp,int>"), Ok((vec![0, 1], 2, 0)));
}

#[test]
fn a_map_key_that_the_file_repeats_keeps_its_last_value_and_is_counted() {
    assert_eq!(read_map(StringArray::from(vec!["k", "l", "k"]), "map<string,int>"), Ok((vec![2, 1], 0, 1)));
    assert_eq!(read_map(StringArray::from(vec!["k", "l"]), "map<string,int>"), Ok((vec![0, 1], 0, 0)));
}
