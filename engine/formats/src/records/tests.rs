//! Files that Hive does not write. `tests/differential` compares those that it does.

use std::io::Write;

use arrow::util::display::{ArrayFormatter, FormatOptions};

use super::*;
use Container::{RcFile, SequenceFile};

const SYNC: &[u8] = b"0123456789abcdef";
const ESCAPE: &[u8] = &[0xff; 4];
/// The largest `int` in its variable-length form.
const HUGE: &[u8] = &[0x8c, 0x7f, 0xff, 0xff, 0xff];

fn sized(bytes: impl AsRef<[u8]>) -> Vec<u8> {
    let bytes = bytes.as_ref();
    [&i8::try_from(bytes.len()).unwrap().to_be_bytes(), bytes].concat()
}

fn int(number: usize) -> [u8; 4] {
    i32::try_from(number).unwrap().to_be_bytes()
}

fn class(name: &str) -> Vec<u8> {
    sized(format!("org.apache.hadoop.io.{name}"))
}

/// With a codec, the file is block-compressed.
fn sequence_header(value: &str, codec: Option<&str>) -> Vec<u8> {
    let (flags, codec) = ([u8::from(codec.is_some()); 2], codec.map(class).unwrap_or_default());
    [b"SEQ\x06".as_slice(), &class("Text"), &class(value), &flags, &codec, &int(0), SYNC].concat()
}

fn sequence(row: &[u8]) -> Vec<u8> {
    [sequence_header("Text", None).as_slice(), &int(row.len() + 1), &int(0), &sized(row)].concat()
}

fn rc_header(codec: Option<&str>) -> Vec<u8> {
    let (flag, codec) = ([u8::from(codec.is_some())], codec.map(class).unwrap_or_default());
    [b"RCF\x01".as_slice(), &flag, &codec, &int(1), &sized(header::COLUMNS_KEY), &sized("1"), SYNC].concat()
}

/// One row group of one column.
fn rc(rows: &[u8], runs: &[u8], cells: &[u8]) -> Vec<u8> {
    let key = [rows, &[u8::try_from(cells.len()).unwrap(); 2], &sized(runs)].concat();
    [rc_header(None).as_slice(), &int(key.len() + cells.len()), &int(key.len()), &int(key.len()), &key, cells].concat()
}

/// The values of a binary file's only column.
fn read(container: Container, data_type: &str, bytes: &[u8]) -> Result<(Vec<String>, ColumnReading)> {
    let mut file = tempfile::tempfile().unwrap();
    file.write_all(bytes).unwrap();
    let columns = [SourceColumn { name: "c".to_owned(), data_type: data_type.parse().unwrap(), partition: false }];
    let format = RecordFormat::Binary(BinaryFormat::default());
    let mut reader = RecordReader::open(&Opened::local(file).unwrap(), container, &columns, &format)?;
    let (mut values, options) = (Vec::new(), FormatOptions::default().with_null("null"));
    while let Some(batch) = reader.next_batch(2)? {
        let shown = ArrayFormatter::try_new(batch.column(0), &options).unwrap();
        values.extend((0..batch.num_rows()).map(|row| shown.value(row).to_string()));
    }
    Ok((values, reader.unparsable()[0].clone()))
}

#[track_caller]
fn damage(container: Container, data_type: &str, bytes: &[u8]) -> String {
    match read(container, data_type, bytes) {
        Err(DecodeFailure::Damaged(why)) => why,
        other => panic!("{other:?} of {}", bytes.escape_ascii()),
    }
}

#[test]
fn a_file_cut_within_its_header_or_a_record_is_damaged() {
    let files = [
        (SequenceFile, sequence_header("Text", None), sequence(&[1, 7]), vec!["7"]),
        (RcFile, rc_header(None), rc(&[4], &[1, !2, 0], &[7, 8, 9]), vec!["7", "8", "9", "null"]),
    ];
    for (container, header, whole, values) in files {
        assert_eq!(read(container, "int", &whole).unwrap().0, values);
        assert!(read(container, "int", &header).unwrap().0.is_empty());
        for length in (0..whole.len()).filter(|length| *length != header.len()) {
            damage(container, "int", &whole[..length]);
        }
    }
}

#[test]
fn a_sync_marker_must_be_that_of_the_header() {
    for (container, whole) in [(SequenceFile, sequence(&[1, 7])), (RcFile, rc(&[1], &[1], &[7]))] {
        assert_eq!(read(container, "int", &[&whole, ESCAPE, SYNC].concat()).unwrap().0, ["7"]);
        assert!(damage(container, "int", &[&whole, ESCAPE, &[0; 16]].concat()).contains("sync marker"));
    }
}

#[test]
fn sizes_that_are_only_claimed_are_damage() {
    let blocks = sequence_header("Text", Some("compress.SnappyCodec"));
    let chunk = [int(1 << 25).as_slice(), &int(4), &[0x80, 0x80, 0x80, 0x10]].concat();
    let files = [
        (SequenceFile, [b"SEQ\x06", HUGE].concat(), "the file has 0 left"),
        (SequenceFile, [sequence_header("Text", None).as_slice(), &HUGE[1..], &int(0)].concat(), "the file has 0 left"),
        (SequenceFile, [&blocks, ESCAPE, SYNC, HUGE, &[0; 4]].concat(), "0 are left"),
        (SequenceFile, [&blocks, ESCAPE, SYNC, &[1], &sized(chunk)].concat(), "claims 33554432"),
        (RcFile, [rc_header(None).as_slice(), &int(9), &HUGE[1..], &int(0)].concat(), "256 MiB"),
        (RcFile, rc(HUGE, &[1], &[0]), "claims 2147483647 of 1"),
        (RcFile, rc(&[1], HUGE, &[0]), "cells of 2147483647 bytes"),
        (RcFile, rc(&[1], &[5], HUGE), "268435456 bytes were expected"),
    ];
    for (container, bytes, expected) in files {
        let why = damage(container, "array<int>", &bytes);
        assert!(why.contains(expected), "{why}");
    }
}

#[test]
fn a_value_of_another_type_is_reported_with_its_row_and_column() {
    let double = rc(&[2], &[0, 8], &0.5_f64.to_be_bytes());
    let why = damage(RcFile, "float", &double);
    assert!(
        why.starts_with("row 2: column \"c\": 4 bytes are left over") && why.contains("other column types"),
        "{why}"
    );
    assert!(damage(SequenceFile, "int", &sequence(&[1, 0x8b, 1, 0, 0, 0, 0])).contains("4294967296"));
}

#[test]
fn a_binary_string_that_is_longer_than_its_column_is_refused() {
    let file = rc(&[1], &[4], "aß ".as_bytes());
    assert_eq!(read(RcFile, "varchar(3)", &file).unwrap().0, ["aß "]);
    for shorter in ["varchar(2)", "char(2)"] {
        assert!(matches!(read(RcFile, shorter, &file), Err(DecodeFailure::Conflict(_))), "{shorter}");
    }
}

#[test]
fn lost_nanoseconds_and_map_entries_without_a_key_are_counted() {
    let time = [[1, 0x80, 0, 0, 1, 0x8c].as_slice(), &int(987_654_321)].concat();
    let (values, tally) = read(SequenceFile, "timestamp", &sequence(&time)).unwrap();
    assert_eq!((values[0].as_str(), tally.shortened), ("1970-01-01T00:00:01.123456", 1));
    let (values, tally) = read(RcFile, "map<int,int>", &rc(&[1], &[5], &[2, 0b1110, 9, 1, 2])).unwrap();
    assert_eq!((values[0].as_str(), tally.nulled), ("{1: 2}", 1));
}

#[test]
fn other_codecs_classes_versions_and_formats_are_refused_by_name() {
    let files = [
        (SequenceFile, sequence_header("Text", Some("compress.ZStandardCodec")), "ZStandardCodec"),
        (SequenceFile, sequence_header("MapWritable", None), "MapWritable"),
        (SequenceFile, b"SEQ\x04".to_vec(), "version 4"),
        (SequenceFile, rc_header(None), "it holds RCFile"),
        (RcFile, rc_header(Some("compress.BZip2Codec")), "bzip2"),
        (RcFile, sequence(&[0]), "it holds SequenceFile"),
        (RcFile, b"PAR1".to_vec(), "it holds Parquet"),
    ];
    for (container, bytes, name) in files {
        let failure = read(container, "int", &bytes).unwrap_err();
        assert!(matches!(&failure, DecodeFailure::Unsupported(why) if why.contains(name)), "{failure:?}");
    }
}

#[test]
fn char_keys_that_differ_only_in_nul_at_their_end_are_refused() {
    // A row whose map has the keys "" and one of a byte, without values.
    let row = |key: u8| sequence(&[1, 0, 0, 0, 5, 2, 0b0101, 0, 1, key]);
    let refused = read(SequenceFile, "map<char(2),int>", &row(0));
    assert!(matches!(refused, Err(DecodeFailure::Conflict(why)) if why.contains("NUL")));
    assert!(read(SequenceFile, "map<char(2),int>", &row(b'a')).is_ok());
    assert!(read(SequenceFile, "map<string,int>", &row(0)).is_ok());
}

#[test]
fn timestamp_keys_that_differ_only_in_nanoseconds_are_refused() {
    // The second key is 1970 and a fraction whose digits are stored in reverse: 0.000000001.
    let row = sequence(&[1, 0, 0, 0, 15, 2, 0b0101, 0, 0, 0, 0, 0x80, 0, 0, 0, 0x8c, 0x05, 0xf5, 0xe1, 0]);
    let refused = read(SequenceFile, "map<timestamp,int>", &row);
    assert!(matches!(&refused, Err(DecodeFailure::Value(why)) if why.contains("Hive shows both")), "{refused:?}");
}

/// The number of fields that are listed as skipped when the file's first `columns` are read as `int`.
fn surplus(container: Container, format: &RecordFormat, columns: usize, bytes: &[u8]) -> u64 {
    let mut file = tempfile::tempfile().unwrap();
    file.write_all(bytes).unwrap();
    let column = |at| SourceColumn { name: format!("c{at}"), data_type: "int".parse().unwrap(), partition: false };
    let columns: Vec<_> = (0..columns).map(column).collect();
    let mut reader = RecordReader::open(&Opened::local(file).unwrap(), container, &columns, format).unwrap();
    while reader.next_batch(2).unwrap().is_some() {}
    assert_eq!(reader.account().imbalance(), None);
    reader.account().omissions("file").entries().iter().map(|omission| omission.count).sum()
}

#[test]
fn values_beyond_the_last_column_are_counted_and_nulls_are_not() {
    let binary = RecordFormat::Binary(BinaryFormat::default());
    let text = RecordFormat::Text(TextFormat { null_text: "N".to_owned(), ..TextFormat::default() });
    let cells = rc(&[3], &[1, !1, 0], b"7N");
    assert_eq!(surplus(RcFile, &text, 0, &cells), 1);
    assert_eq!(surplus(RcFile, &binary, 0, &cells), 2);
    assert_eq!(surplus(RcFile, &binary, 1, &cells), 0);
    for (row, columns, expected) in [
        (&[0b1011, 7, 0, 9][..], 1, 2),
        (&[0b1011, 7, 0, 9], 4, 0),
        (&[1, 7, 0], 1, 0),
        (&[1, 7, 0], 8, 0),
        (&[1, 7, 1, 0], 1, 1),
        (&[1, 7, 1, 0], 8, 1),
    ] {
        assert_eq!(surplus(SequenceFile, &binary, columns, &sequence(row)), expected, "{row:?}, {columns}");
    }
    let (values, tally) = read(RcFile, "struct<a:int>", &rc(&[1], &[3], &[0b11, 1, 2])).unwrap();
    assert_eq!((values[0].as_str(), tally.skipped), ("{a: 1}", 1));
}

#[test]
fn with_a_mask_a_struct_in_a_text_cell_may_have_no_surplus_field() {
    let data_type = "struct<email:string,city:string>".parse().unwrap();
    let columns = [SourceColumn { name: "c".to_owned(), data_type, partition: false }];
    let format = RecordFormat::Text(TextFormat::default());
    for (cell, is_refused) in [(b"a@b\x02c", false), (b"a\x02b\x02c", true)] {
        let mut file = tempfile::tempfile().unwrap();
        file.write_all(&rc(&[1], &[5], cell)).unwrap();
        let mut reader = RecordReader::open(&Opened::local(file).unwrap(), RcFile, &columns, &format).unwrap();
        let mut check = crate::text::FieldCheck::new(&[true], false);
        check.end_sample();
        reader.account().field_check = Some(check);
        assert_eq!(reader.next_batch(2).is_err(), is_refused, "{cell:?}");
    }
}
