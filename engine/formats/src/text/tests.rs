//! Tests of whole lines against the arrays that they become.

use std::fs::File;
use std::io::Write;

use arrow::array::{Array, ArrayRef, AsArray};
use arrow::datatypes::{Decimal128Type, Int32Type};
use arrow::util::display::{ArrayFormatter, FormatOptions};
use skein_engine_storage::files::Opened;
use skein_model::connection::HiveVersion;

use super::*;

fn columns(types: &[&str]) -> Vec<SourceColumn> {
    let column = |(index, text): (usize, &&str)| SourceColumn {
        name: format!("c{index}"),
        data_type: text.parse().unwrap(),
        partition: false,
    };
    types.iter().enumerate().map(column).collect()
}

fn reader(text: &[u8], types: &[&str], format: &TextFormat) -> TextReader {
    TextReader::new(Box::new(io::Cursor::new(text.to_vec())), &columns(types), Record::Delimited(format.clone()))
        .unwrap()
}

fn read(text: &str, types: &[&str], format: &TextFormat) -> (RecordBatch, Vec<ColumnReading>) {
    let mut reader = reader(text.as_bytes(), types, format);
    let batch = reader.next_batch(1000).unwrap().unwrap();
    assert!(reader.next_batch(1000).unwrap().is_none());
    let tallies = reader.unparsable().to_vec();
    (batch, tallies)
}

/// Every value as text, columns first.
fn shown(batch: &RecordBatch) -> Vec<Vec<String>> {
    let options = FormatOptions::default().with_null("null");
    let column = |array: &ArrayRef| {
        let formatter = ArrayFormatter::try_new(array, &options).unwrap();
        (0..array.len()).map(|row| formatter.value(row).to_string()).collect()
    };
    batch.columns().iter().map(column).collect()
}

fn csv() -> TextFormat {
    TextFormat { separators: vec![b',', b';', b':', 4, 5, 6, 7, 8], escape: Some(b'\\'), ..TextFormat::default() }
}

#[test]
fn nulls_empty_strings_missing_and_extra_fields_are_told_apart() {
    let (batch, tallies) = read("1,a,2\n\\N,\\N\n3,\n,x,1,extra\n\nx,\\\\N,-1\n", &["int", "string", "bigint"], &csv());
    let expected: [&[&str]; 3] = [
        &["1", "null", "3", "null", "null", "null"],
        &["a", "null", "", "x", "null", "\\N"],
        &["2", "null", "null", "1", "null", "-1"],
    ];
    assert_eq!(shown(&batch), expected);
    let first = ColumnReading { fitting: 2, nulled: 1, form: Some("a".to_owned()), ..ColumnReading::default() };
    assert_eq!(tallies[0], first);
    assert_eq!(batch.column(1).null_count(), 2);
}

#[test]
fn every_simple_type_is_read() {
    let types = [
        "boolean",
        "tinyint",
        "smallint",
        "float",
        "double",
        "decimal(6,2)",
        "char(4)",
        "varchar(3)",
        "binary",
        "date",
        "timestamp",
    ];
    let text = "TRUE,-128,32767,1.5,-0.0,12.345,ab,äöüß,YWI=,1969-12-31,1970-01-01 00:00:00.000001\nyes,128,40000,x,NaN,12345.6,abcde,abc,ä,1969-02-30,now\n";
    let (batch, tallies) = read(text, &types, &csv());
    let values = shown(&batch);
    let first: Vec<&str> = values.iter().map(|column| column[0].as_str()).collect();
    assert_eq!(
        first,
        [
            "true",
            "-128",
            "32767",
            "1.5",
            "-0.0",
            "12.35",
            "ab  ",
            "äöü",
            "6162",
            "1969-12-31",
            "1970-01-01T00:00:00.000001"
        ]
    );
    let second: Vec<&str> = values.iter().map(|column| column[1].as_str()).collect();
    assert_eq!(second, ["null", "null", "null", "null", "NaN", "null", "abcd", "abc", "c3a4", "1969-03-02", "null"]);
    let nulled: Vec<u64> = tallies.iter().map(|tally| tally.nulled).collect();
    assert_eq!(nulled, [1, 1, 1, 1, 0, 1, 0, 0, 0, 0, 1]);
    let shortened: Vec<u64> = tallies.iter().map(|tally| tally.shortened).collect();
    assert_eq!(shortened, [0, 0, 0, 0, 0, 1, 1, 1, 0, 1, 0]);
    assert_eq!(batch.column(5).as_primitive::<Decimal128Type>().precision(), 6);
}

#[test]
fn nested_values_use_the_deeper_separators() {
    let types = ["array<int>", "map<string,bigint>", "struct<x:int,y:array<string>>", "array<map<string,int>>"];
    let text = "1\u{2}\\N\u{2}3\u{1}k\u{3}1\u{2}l\u{3}\\N\u{2}k\u{3}9\u{1}7\u{2}a\u{3}b\u{1}p\u{4}1\u{3}q\u{4}2\u{2}\n\\N\u{1}\\N\u{1}\\N\u{1}\\N\n\u{1}\u{1}\u{1}\n";
    let (batch, tallies) = read(text, &types, &TextFormat::default());
    let values = shown(&batch);
    assert_eq!(values[0], ["[1, null, 3]", "null", "[]"]);
    assert_eq!(values[1], ["{k: 1, l: null}", "null", "{}"]);
    assert_eq!(values[2], ["{x: 7, y: [a, b]}", "null", "{x: null, y: null}"]);
    assert_eq!(values[3], ["[{p: 1, q: 2}, {}]", "null", "[]"]);
    assert_eq!(tallies[1].nulled, 1, "the second k");
    assert_eq!(batch.column(0).as_list::<i32>().values().as_primitive::<Int32Type>().null_count(), 1);
}

#[test]
fn batches_are_bounded_and_headers_skipped() {
    let format = TextFormat { skip_header_lines: 1, ..csv() };
    let mut reader = reader(b"i\n1\n2\n3\n", &["int"], &format);
    let rows: Vec<usize> = std::iter::from_fn(|| reader.next_batch(2).unwrap()).map(|batch| batch.num_rows()).collect();
    assert_eq!(rows, [2, 1]);
}

#[test]
fn the_last_column_may_take_the_rest_and_so_may_structs() {
    let format = TextFormat { last_column_takes_rest: true, ..csv() };
    let (batch, _) = read("1,a,b\n", &["int", "string"], &format);
    assert_eq!(shown(&batch)[1], ["a,b"]);
    let types = ["struct<n:int,rest:string>", "array<struct<n:int,rest:struct<a:string,b:string>>>"];
    let (batch, _) =
        read("1;b;c,1:a|b|c:d;2\n", &types, &TextFormat { separators: vec![b',', b';', b':', b'|'], ..format });
    assert_eq!(shown(&batch), [["{n: 1, rest: b;c}"], ["[{n: 1, rest: {a: a, b: b|c:d}}, {n: 2, rest: null}]"]]);
}

#[test]
fn of_equal_map_keys_the_first_counts_however_it_is_written() {
    let table = [
        ("string", r"a:1;\a:2;b:3", "{a: 1, b: 3}"),
        ("int", "7:1;07:2;+7:3;8:4", "{7: 1, 8: 4}"),
        ("decimal(4,2)", "1.0:1;1.00:2;1:3", "{1.00: 1}"),
        ("double", "1:1;1.0:2;1e0:3", "{1.0: 1}"),
        ("double", "-0.0:1;0.0:2;0:3", "{-0.0: 1}"),
        ("boolean", "true:1;TRUE:2", "{true: 1}"),
        ("date", "2024-01-02:1;2024-1-2:2", "{2024-01-02: 1}"),
        ("char(2)", "a:1;a :2;abc:3;ab:4", "{a : 1, ab: 3}"),
        ("varchar(2)", "abc:1;abd:2;a:3", "{ab: 1, a: 3}"),
        ("int", "x:1;:2;\\N:3;9:4", "{9: 4}"),
    ];
    for (key, text, expected) in table {
        let (batch, _) = read(&format!("{text}\n"), &[&format!("map<{key},int>")], &csv());
        assert_eq!(shown(&batch), [[expected]], "{key} {text}");
    }
    let (_, tallies) = read("7:1;07:2;x:3;;8:4\n", &["map<int,int>"], &csv());
    assert_eq!(tallies[0].nulled, 2);
}

#[test]
fn missing_numbers_are_null_at_any_depth() {
    let types = ["int", "bigint", "array<smallint>", "struct<a:tinyint,b:int>", "map<string,int>"];
    let (batch, tallies) = read(".,-.,1;.;+.,.;2,a:.;b:3\n", &types, &csv());
    assert_eq!(shown(&batch), [["null"], ["null"], ["[1, null, null]"], ["{a: null, b: 2}"], ["{a: null, b: 3}"]]);
    let nulled: Vec<u64> = tallies.iter().map(|tally| tally.nulled).collect();
    assert_eq!(nulled, [1, 1, 2, 1, 1]);
}

#[test]
fn quoted_values_end_with_their_line_and_are_counted() {
    let text: &[u8] = b"1,\"two\nlines\",ann\n2,\"one\",bo\n";
    let record = Record::OpenCsv(OpenCsvFormat::default());
    let mut reader = TextReader::new(Box::new(text), &columns(&["string"; 3]), record).unwrap();
    let batch = reader.next_batch(10).unwrap().unwrap();
    let expected = [["1", "null", "2"], ["null", "null", "one"], ["null", "null", "bo"]];
    assert_eq!(shown(&batch), expected);
    let nulled: Vec<u64> = reader.unparsable().iter().map(|tally| tally.nulled).collect();
    assert_eq!(nulled, [1, 1, 0]);
}

/// The rows of JSON lines, columns first; an error's text.
fn json(
    text: &str,
    types: &[&str],
    hive_version: HiveVersion,
) -> Result<(Vec<Vec<String>>, Vec<ColumnReading>), String> {
    let record = Record::JsonLines(JsonLinesFormat { hive_version, ..JsonLinesFormat::default() });
    let mut reader =
        TextReader::new(Box::new(io::Cursor::new(text.as_bytes().to_vec())), &columns(types), record).unwrap();
    let batch = reader.next_batch(1000).map_err(|error| error.to_string())?.unwrap();
    Ok((shown(&batch), reader.unparsable().to_vec()))
}

#[test]
fn strings_of_json_have_the_text_of_other_values() {
    let line =
        r#"{"c0": 94107, "c1": [true, 2.50, "x", null], "c2": {"a": 1e3, "7": false}, "c3": 12.5, "c4": {"A": [1.0]}}"#;
    let types = ["string", "array<string>", "map<string,string>", "char(5)", "struct<a:string>"];
    let (rows, tallies) = json(line, &types, HiveVersion::Any).unwrap();
    let expected = ["94107", "[true, 2.50, x, null]", "{a: 1e3, 7: false}", "12.5 ", "{a: [1.0]}"];
    assert_eq!(rows.concat(), expected);
    assert!(tallies.iter().all(|tally| tally.nulled + tally.shortened == 0 && tally.fitting > 0));
    // Hive 4 prints them as it reads them, and the older ones know no lists as text.
    assert_eq!(json(line, &types, HiveVersion::V4).unwrap().0[1], ["[true, 2.5, x, null]"]);
    assert!(json(line, &types, HiveVersion::V2).unwrap_err().contains("an array is not a valid string"));
}

#[test]
fn values_of_json_that_say_something_else_stop_the_reading_unless_a_version_is_named() {
    let read = |value: &str, data_type: &str, version| {
        json(&format!("{{\"c0\": {value}}}"), &[data_type], version).map(|(rows, _)| rows.concat().concat())
    };
    let table = [
        ("5", "int", Some("5"), "5"),
        ("\"5\"", "int", Some("5"), "5"),
        ("5.7", "int", Some("5"), "5"),
        ("\"x\"", "int", None, "0"),
        ("3000000000", "int", None, "-1294967296"),
        ("\"1.5\"", "double", Some("1.5"), "1.5"),
        ("\"x\"", "double", None, "0.0"),
        ("\"yes\"", "boolean", Some("false"), "false"),
        ("1", "boolean", None, "true"),
        ("\"x\"", "decimal(4,1)", Some("null"), "null"),
        ("99999", "decimal(4,1)", Some("null"), "null"),
        ("\"2024-01-02T10:00:00\"", "timestamp", Some("2024-01-02T10:00:00"), "2024-01-02T10:00:00"),
        ("\"2024-01-02 00:00:00\"", "date", Some("2024-01-02"), "2024-01-02"),
        ("\"x\"", "timestamp", None, "null"),
    ];
    for (value, data_type, any, four) in table {
        assert_eq!(read(value, data_type, HiveVersion::Any).ok().as_deref(), any, "{value} {data_type}");
        assert_eq!(read(value, data_type, HiveVersion::V4).as_deref(), Ok(four), "{value} {data_type}");
    }
}

#[test]
fn a_whole_zero_of_json_has_no_sign_and_a_position_may_stand_for_a_name_in_hive_4() {
    let read = |line: &str, version| json(line, &["double", "float"], version).unwrap().0.concat();
    for version in [HiveVersion::Any, HiveVersion::V2, HiveVersion::V4] {
        assert_eq!(read(r#"{"c0": -0, "c1": -0}"#, version), ["0.0", "0.0"]);
        assert_eq!(read(r#"{"c0": -0.0, "c1": -0e0}"#, version), ["-0.0", "-0.0"]);
    }
    assert_eq!(read(r#"{"0": 5, "_col1": 6}"#, HiveVersion::V4), ["5.0", "6.0"]);
    assert_eq!(read(r#"{"0": 5, "_col1": 6}"#, HiveVersion::V3), ["null", "6.0"]);
}

#[test]
fn packed_text_is_unpacked_by_its_first_bytes() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("part-0");
    let mut encoder = flate2::write::GzEncoder::new(File::create(&path).unwrap(), flate2::Compression::fast());
    encoder.write_all(b"1\n2\n").unwrap();
    encoder.finish().unwrap();
    let mut reader = TextReader::new(
        open(&Opened::local(File::open(&path).unwrap()).unwrap(), "part-0").unwrap(),
        &columns(&["int"]),
        Record::Delimited(csv()),
    )
    .unwrap();
    assert_eq!(reader.next_batch(10).unwrap().unwrap().num_rows(), 2);
}

#[test]
fn odd_keys_and_quoted_decimals_of_json_are_read_as_each_version_reads_them() {
    for (value, data_type, in_hive_2, in_hive_4) in [
        (r#"{"a": [1], "b": 7}"#, "map<boolean,int>", None, None),
        (r#"{"a": 1, "b": 2, "a": 3}"#, "map<boolean,int>", Some("{false: 3}"), Some("{false: 2}")),
        (r#"{"0": 1, "-0": 2}"#, "map<double,int>", Some("{0.0: 1, -0.0: 2}"), Some("{0.0: 1, -0.0: 2}")),
        (r#""NaN ""#, "float", None, Some("NaN")),
        (r#"{"0.8": 1}"#, "map<int,int>", None, Some("{0: 1}")),
        (r#"".3 ""#, "decimal(2,1)", Some("null"), Some("0.3")),
        (r#""1e ""#, "decimal(2,1)", Some("1.0"), Some("1.0")),
    ] {
        for (version, expected) in [(HiveVersion::V2, in_hive_2), (HiveVersion::V4, in_hive_4)] {
            let read = json(&format!("{{\"c0\": {value}}}"), &[data_type], version)
                .ok()
                .map(|(rows, _)| rows.concat().concat());
            assert_eq!(read.as_deref(), expected, "{value} {version}");
        }
    }
}

fn delimited(text: &str, data_type: &str, version: HiveVersion) -> Result<String, String> {
    let format = TextFormat { hive_version: Some(version), separators: b",;=".to_vec(), ..TextFormat::default() };
    let batch = reader(text.as_bytes(), &[data_type], &format).next_batch(1).map_err(|error| error.to_string())?;
    Ok(shown(&batch.unwrap()).concat().concat())
}

#[test]
fn keys_that_hive_tells_apart_and_their_column_does_not_are_refused() {
    for (text, data_type) in [
        ("0000-01-01=1;0001-01-01=2", "map<date,int>"),
        ("1500-02-29=1;1500-03-01=2", "map<date,int>"),
        ("2024-01-01 00:00:00=1;2024-01-01 00:00:00.0000001=2", "map<timestamp,int>"),
    ] {
        assert!(delimited(text, data_type, HiveVersion::V2).unwrap_err().contains("Hive shows both"), "{text}");
    }
    assert_eq!(delimited("2023-02-29=1;2023-3-1=2", "map<date,int>", HiveVersion::V2).unwrap(), "{2023-03-01: 1}");
    assert_eq!(delimited("1.01=1;1.02=2", "map<decimal(2,1),int>", HiveVersion::V2).unwrap(), "{1.0: 1}");
    let decimals = |keys: &str| json(&format!("{{\"c0\": {keys}}}"), &["map<decimal(2,1),int>"], HiveVersion::V3);
    assert!(decimals(r#"{"1.01": 1, "1.02": 2}"#).unwrap_err().contains("Hive shows both"));
    assert_eq!(decimals(r#"{"1.01": 1, "1.010": 2}"#).unwrap().0, [["{1.0: 2}"]]);
}

#[test]
fn a_year_that_hive_shows_and_iceberg_has_no_room_for_is_refused() {
    for (text, data_type) in
        [("20240101-01-01", "date"), ("-1000000-01-01 10:00:00", "timestamp"), ("20240101-01-01=1", "map<date,int>")]
    {
        assert!(delimited(text, data_type, HiveVersion::V3).unwrap_err().contains("its year is beyond"), "{text}");
        assert!(delimited(text, data_type, HiveVersion::V2).is_ok(), "{text}");
    }
    assert_eq!(delimited("20240101", "date", HiveVersion::V3).unwrap(), "null");
    assert_eq!(delimited("1704103200-01-01", "date", HiveVersion::V3).unwrap(), "null");
}

#[test]
fn every_key_of_delimited_text_that_is_nan_stays() {
    assert_eq!(delimited("NaN=1;-NaN=2", "map<double,int>", HiveVersion::V3).unwrap(), "{NaN: 1, NaN: 2}");
}

#[test]
fn hive_4_quotes_an_infinite_number_within_the_text_of_a_list() {
    let (rows, _) = json(r#"{"c0": [-1e400, 1e3], "c1": 1e400}"#, &["string", "string"], HiveVersion::V4).unwrap();
    assert_eq!(rows, [[r#"["-Infinity",1000.0]"#], ["Infinity"]]);
}

#[test]
fn keys_of_json_whose_nul_hive_3_may_drop_are_refused() {
    let read = |key: &str, version| json(&format!(r#"{{"c0": {{"{key}": 1}}}}"#), &["map<string,int>"], version);
    for key in [r"\u0000a", r"abcd\u0000e"] {
        assert!(read(key, HiveVersion::V3).unwrap_err().contains("NUL"), "{key}");
        assert!(read(key, HiveVersion::V4).is_ok(), "{key}");
    }
    assert!(read(r"a\u0000", HiveVersion::V3).is_ok());
}
