//! Tests of files whose schema is not their table's.

use std::io::Write;

use arrow::util::display::{ArrayFormatter, FormatOptions};
use serde_json::{Value, json};
use skein_engine_storage::files::Opened;
use skein_model::source::{AvroFormat, SourceColumn};
use skein_model::types::DataType;

use super::defaults::constant;
use super::header::put_long;
use super::*;
use crate::schema::decoding::DecodeFailure;

/// A file of these rows, which are written as defaults are; `claimed` rows are promised.
fn file(schema: &Value, rows: &[Value], claimed: u64) -> Opened {
    let own = Type::parse(schema.to_string().as_bytes()).unwrap();
    let data: Vec<u8> = rows.iter().flat_map(|row| constant(row, &own).unwrap().bytes).collect();
    file_of(schema, &data, claimed)
}

/// A file of one block.
fn file_of(schema: &Value, data: &[u8], claimed: u64) -> Opened {
    let mut bytes = b"Obj\x01".to_vec();
    put_long(&mut bytes, 1);
    for text in ["avro.schema", &schema.to_string()] {
        put_long(&mut bytes, text.len() as u64);
        bytes.extend_from_slice(text.as_bytes());
    }
    let sync = [7; 16];
    put_long(&mut bytes, 0);
    bytes.extend_from_slice(&sync);
    put_long(&mut bytes, claimed);
    put_long(&mut bytes, data.len() as u64);
    bytes.extend_from_slice(data);
    bytes.extend_from_slice(&sync);
    let mut file = tempfile::tempfile().unwrap();
    file.write_all(&bytes).unwrap();
    Opened::local(file).unwrap()
}

#[test]
fn files_in_memory_are_read_by_their_own_schemas_when_more_are_met_than_are_kept() {
    for number in (0..40).chain(0..40) {
        let name = format!("field{number}{}", "x".repeat(4000));
        let schema = record("r", &json!([{"name": name, "type": "long"}]));
        let opened = file(&schema, &[json!({name.clone(): number})], 1);
        let bytes = opened.range(0..opened.length()).unwrap();
        let is_own = |record: &AvroRecord<'_>| {
            Ok(matches!(record.get(1, &name), Some(AvroValue::Integer(found)) if *found == number))
        };
        assert_eq!(AvroFile::open(&bytes).unwrap().records(is_own).unwrap(), [true], "{number}");
    }
}

fn record(name: &str, fields: &Value) -> Value {
    json!({"type": "record", "name": name, "fields": fields})
}

/// The rows of a file as `format` says, each as one text.
fn read(file: Opened, columns: &[(String, DataType)], format: &AvroFormat) -> Result<Vec<String>, DecodeFailure> {
    let column = |(name, data_type): &(String, DataType)| SourceColumn {
        name: name.clone(),
        data_type: data_type.clone(),
        partition: false,
    };
    let columns: Vec<SourceColumn> = columns.iter().map(column).collect();
    let mut reader = AvroReader::open(file, &columns, format, None, 3)?;
    let mut rows = Vec::new();
    while let Some(batch) = reader.next_batch()? {
        let options = FormatOptions::default().with_null("null");
        let values: Vec<ArrayFormatter<'_>> =
            batch.columns().iter().map(|array| ArrayFormatter::try_new(array, &options).unwrap()).collect();
        let row = |row| values.iter().map(|values| values.value(row).to_string()).collect::<Vec<_>>().join("|");
        rows.extend((0..batch.num_rows()).map(row));
    }
    Ok(rows)
}

/// The rows of files with the schema `own` in a table with the schema `table`.
fn resolved(own: &Value, rows: &[Value], table: &Value) -> Result<Vec<String>, DecodeFailure> {
    let columns = TableSchema::parse(&table.to_string()).unwrap().columns();
    let columns: Vec<_> = columns.into_iter().map(|(name, data_type)| (name, data_type.unwrap())).collect();
    let format = AvroFormat { schema: Some(table.to_string()), ..AvroFormat::default() };
    read(file(own, rows, rows.len() as u64), &columns, &format)
}

/// The same in a table of described columns.
fn described(own: &Value, rows: &[Value], columns: &str, format: &AvroFormat) -> Result<Vec<String>, DecodeFailure> {
    let column = |text: &str| {
        let (name, data_type) = text.split_once(' ').unwrap();
        (name.to_owned(), data_type.parse().unwrap())
    };
    read(file(own, rows, rows.len() as u64), &columns.split('|').map(column).collect::<Vec<_>>(), format)
}

#[test]
fn fields_are_found_by_their_aliases_at_any_depth_in_records_of_the_same_name() {
    let own = record(
        "r",
        &json!([{"name": "usr", "type": "string"},
        {"name": "l", "type": {"type": "array", "items": record("i", &json!([{"name": "a", "type": "int"}]))}}]),
    );
    let row = json!({"usr": "ann", "l": [{"a": 1}, {"a": 2}]});
    let table = |name: &str, aliases: &Value| {
        json!({"type": "record", "name": name, "aliases": aliases, "fields": [
            {"name": "User_Name", "type": ["null", "string"], "default": null, "aliases": ["login", "usr"]},
            {"name": "l", "type": {"type": "array", "items":
                {"type": "record", "name": "i", "namespace": "", "fields":
                    [{"name": "b", "type": "long", "aliases": ["a"]}]}}}]})
    };
    let rows = std::slice::from_ref(&row);
    assert_eq!(resolved(&own, rows, &table("r", &json!([]))).unwrap(), ["ann|[{b: 1}, {b: 2}]"]);
    assert_eq!(resolved(&own, rows, &table("x.s", &json!(["r"]))).unwrap(), ["null|[{b: 1}, {b: 2}]"]);
    assert_eq!(resolved(&own, rows, &table("s", &json!(["r"]))).unwrap(), ["ann|[{b: 1}, {b: 2}]"]);
    assert_eq!(resolved(&own, rows, &table("s", &json!([]))).unwrap(), ["null|[{b: 1}, {b: 2}]"], "as in Hive");
}

#[test]
fn defaults_of_every_type_stand_at_any_depth() {
    let own = record(
        "r",
        &json!([{"name": "id", "type": "int"},
        {"name": "m", "type": {"type": "map", "values": record("p", &json!([{"name": "x", "type": "int"}]))}}]),
    );
    let table = record(
        "r",
        &json!([
        {"name": "m", "type": {"type": "map", "values": record("p", &json!([
            {"name": "x", "type": "int"}, {"name": "country", "type": "string", "default": "none"}]))}},
        {"name": "b", "type": "boolean", "default": true}, {"name": "f", "type": "float", "default": 0.1},
        {"name": "e", "type": {"type": "enum", "name": "E", "symbols": ["X", "Y"]}, "default": "Y"},
        {"name": "d", "type": {"type": "bytes", "logicalType": "decimal", "precision": 4, "scale": 2}, "default": "\u{1}\u{0}"},
        {"name": "u", "type": ["null", "long"], "default": null},
        {"name": "l", "type": {"type": "array", "items": "string"}, "default": ["a", "b"]},
        {"name": "s", "type": record("S", &json!([{"name": "y", "type": "int", "default": 5}])), "default": {}}]),
    );
    let rows = resolved(&own, &[json!({"id": 1, "m": {"k": {"x": 7}}})], &table).unwrap();
    assert_eq!(rows, ["{k: {x: 7, country: none}}|true|0.1|Y|2.56|null|[a, b]|{y: 5}"]);
    let needed = record("r", &json!([{"name": "lost", "type": "int"}]));
    assert!(resolved(&own, &[], &needed).unwrap_err().to_string().contains("\"lost\""));
}

#[test]
fn names_in_full_are_known_whatever_they_name() {
    let price = record("shop.Price", &json!([{"name": "cents", "type": "int"}]));
    let kind = json!({"type": "enum", "name": "shop.Kind", "symbols": ["OLD", "NEW"]});
    let code = json!({"type": "fixed", "name": "other.Code", "size": 2});
    let own = record(
        "r",
        &json!([{"name": "old", "type": price}, {"name": "new", "type": ["null", "shop.Price"]},
        {"name": "k", "type": kind}, {"name": "ks", "type": {"type": "array", "items": "shop.Kind"}},
        {"name": "c", "type": code}, {"name": "d", "type": "other.Code"}]),
    );
    let row = json!({"old": {"cents": 5}, "new": {"cents": 4}, "k": "NEW", "ks": ["OLD"], "c": "ab", "d": "cd"});
    let columns = "old struct<cents:int>|new struct<cents:int>|k string|ks array<string>|c binary|d binary";
    let rows = described(&own, &[row], columns, &AvroFormat::default()).unwrap();
    assert_eq!(rows, ["{cents: 5}|{cents: 4}|NEW|[OLD]|6162|6364"]);
}

#[test]
fn logical_types_that_hive_does_not_know_are_plain_values() {
    let logical = |kind: &str, name: &str| json!({"type": kind, "logicalType": name});
    let own = record(
        "r",
        &json!([
        {"name": "at", "type": logical("long", "timestamp-micros")},
        {"name": "here", "type": ["null", logical("long", "local-timestamp-millis")]},
        {"name": "clock", "type": logical("int", "time-millis")}, {"name": "tick", "type": logical("long", "time-micros")},
        {"name": "key", "type": logical("string", "uuid")},
        {"name": "span", "type": {"type": "fixed", "name": "D", "size": 12, "logicalType": "duration"}}]),
    );
    let row = json!({"at": 1_704_067_200_000_000_i64, "here": 5, "clock": 3_723_000, "tick": 9, "key": "1-2", "span": "\u{1}\u{0}\u{0}\u{0}\u{2}\u{0}\u{0}\u{0}\u{3}\u{0}\u{0}\u{0}"});
    let expected = ["1704067200000000|5|3723000|9|1-2|010000000200000003000000"];
    let types: Vec<String> = TableSchema::parse(&own.to_string())
        .unwrap()
        .columns()
        .into_iter()
        .map(|(name, data_type)| format!("{name} {}", data_type.unwrap()))
        .collect();
    let columns = "at bigint|here bigint|clock int|tick bigint|key string|span binary";
    assert_eq!(types.join("|"), columns);
    assert_eq!(resolved(&own, std::slice::from_ref(&row), &own).unwrap(), expected);
    assert_eq!(described(&own, &[row], columns, &AvroFormat::default()).unwrap(), expected);
}

#[test]
fn numbers_texts_and_unions_are_promoted_and_what_has_no_place_is_refused_where_it_stands() {
    let own = record(
        "r",
        &json!([{"name": "a", "type": ["null", "int", "string"]}, {"name": "b", "type": "long"},
        {"name": "c", "type": "bytes"}]),
    );
    let table = record(
        "r",
        &json!([{"name": "c", "type": "string"}, {"name": "a", "type": ["long", "null"]},
        {"name": "b", "type": "double"}]),
    );
    let row = |a: Value| json!({"a": a, "b": 2, "c": "x"});
    assert_eq!(resolved(&own, &[row(json!(3)), row(Value::Null)], &table).unwrap(), ["x|3|2.0", "x|null|2.0"]);
    let refused = resolved(&own, &[row(json!(3)), row(json!("text"))], &table).unwrap_err();
    assert!(matches!(refused, DecodeFailure::Value(_)), "{refused}");
    let narrow = record("r", &json!([{"name": "b", "type": "int"}]));
    assert!(matches!(resolved(&own, &[], &narrow), Err(DecodeFailure::Conflict(_))));
}

#[test]
fn the_case_of_names_counts_where_it_does_in_hive() {
    let own = record("r", &json!([{"name": "userName", "type": "string"}]));
    let rows = [json!({"userName": "ann"})];
    let exact = AvroFormat { case_sensitive: true, ..AvroFormat::default() };
    assert_eq!(described(&own, &rows, "username string", &exact).unwrap(), ["null"]);
    assert_eq!(described(&own, &rows, "username string", &AvroFormat::default()).unwrap(), ["ann"]);
    assert_eq!(resolved(&own, &rows, &own).unwrap(), ["ann"]);
}

#[test]
fn decimals_have_the_tables_scale_and_are_null_where_they_do_not_fit() {
    let own = record(
        "r",
        &json!([{"name": "d", "type":
        {"type": "bytes", "logicalType": "decimal", "precision": 6, "scale": 2}}]),
    );
    let rows = [json!({"d": "\u{4}\u{1}"}), json!({"d": "\u{fb}\u{ff}"}), json!({"d": "\u{1}\u{0}\u{0}\u{0}"})];
    let read = described(&own, &rows, "d decimal(4,1)", &AvroFormat::default()).unwrap();
    assert_eq!(read, ["10.3", "-10.3", "null"]);
}

#[test]
fn schemas_that_hold_themselves_are_refused_and_shared_types_are_not() {
    let parsed = |schema: &Value| Type::parse(schema.to_string().as_bytes());
    let p = record("x.P", &json!([{"name": "n", "type": "int"}]));
    assert!(parsed(&record("r", &json!([{"name": "a", "type": ["null", p]}, {"name": "b", "type": "x.P"}]))).is_ok());
    assert!(parsed(&record("r", &json!([{"name": "next", "type": ["null", "r"]}]))).is_err());
    assert!(parsed(&record("r", &json!([{"name": "m", "type": {"type": "map", "values": "r"}}]))).is_err());
    let mut doubling = record("r0", &json!([{"name": "a", "type": "int"}]));
    for level in 1..40 {
        let other = format!("r{}", level - 1);
        doubling =
            record(&format!("r{level}"), &json!([{"name": "a", "type": doubling}, {"name": "b", "type": other}]));
    }
    assert!(parsed(&doubling).is_err());
    assert!(Type::parse(b"\"int\"").is_err() && Type::parse(b"{").is_err());
}

#[test]
fn a_block_is_as_many_whole_rows_as_it_claims_or_refused() {
    let own = record("r", &json!([{"name": "s", "type": "string"}]));
    let rows = [json!({"s": "ab"}), json!({"s": "c"})];
    for (claimed, fine) in [(2, true), (1, false), (3, false)] {
        let columns = [("s".to_owned(), DataType::String)];
        assert_eq!(read(file(&own, &rows, claimed), &columns, &AvroFormat::default()).is_ok(), fine, "{claimed}");
        assert_eq!(counted_and_given(file(&own, &rows, claimed)).is_ok(), fine, "{claimed}");
    }
    let nulls = record("r", &json!([{"name": "a", "type": {"type": "array", "items": "null"}}]));
    let many = file_of(&nulls, &[0xfe, 0xff, 0xff, 0xff, 0x0f, 0], 1);
    assert!(counted_and_given(many).is_err(), "a claim of a thousand million nulls, which take no bytes");
}

/// The values of a file's only field in a column of one of Hive's tables.
fn in_hive(of: &Value, values: &[Value], data_type: &str) -> Result<Vec<String>, DecodeFailure> {
    let rows: Vec<Value> = values.iter().map(|value| json!({"a": value})).collect();
    let format = AvroFormat { case_sensitive: true, ..AvroFormat::default() };
    described(&record("r", &json!([{"name": "a", "type": of}])), &rows, &format!("a {data_type}"), &format)
}

#[test]
fn a_char_or_varchar_column_needs_a_length_in_the_file() {
    for data_type in ["char(3)", "varchar(3)"] {
        let refused = in_hive(&json!("string"), &[json!("ab")], data_type);
        assert!(matches!(refused, Err(DecodeFailure::Conflict(why)) if why.contains("maxLength")), "{data_type}");
    }
}

#[test]
fn text_gets_the_length_of_its_file_and_then_that_of_its_column() {
    let of = json!({"type": "string", "logicalType": "varchar", "maxLength": 4});
    let texts = [json!("a"), json!("ab"), json!("abcde")];
    assert_eq!(in_hive(&of, &texts, "char(2)").unwrap(), ["a ", "ab  ", "ab"]);
    assert_eq!(in_hive(&of, &texts, "varchar(9)").unwrap(), ["a", "ab", "abcd"]);
}

#[test]
fn text_in_a_decimal_column_is_a_conflict_and_no_damage() {
    assert!(matches!(in_hive(&json!("string"), &[json!("1")], "decimal(5,2)"), Err(DecodeFailure::Conflict(_))));
}

#[test]
fn days_before_the_year_1_are_refused_unless_nothing_describes_the_table() {
    let date = json!({"type": "int", "logicalType": "date"});
    assert_eq!(in_hive(&date, &[json!(-719_164)], "date").unwrap(), ["0001-01-01"]);
    let refused = in_hive(&json!({"type": "array", "items": date}), &[json!([0, -719_165])], "array<date>");
    assert!(
        matches!(refused, Err(DecodeFailure::Value(why)) if why.contains("before 0001-01-03") && !why.contains("0000"))
    );
    assert!(in_hive(&json!("long"), &[json!(-70_000_000_000_000_i64)], "timestamp").is_err());
    let own = record("r", &json!([{"name": "a", "type": date}]));
    assert_eq!(described(&own, &[json!({"a": -719_165})], "a date", &AvroFormat::default()).unwrap(), ["0000-12-31"]);
}

#[test]
fn old_days_are_shown_as_the_named_version_of_hive_shows_them_or_refused() {
    use skein_model::connection::HiveVersion::{V2, V3, V4};
    let read = |version, logical: &str, days: i64| {
        let (kind, column, value) =
            if logical == "date" { ("int", "a date", days) } else { ("long", "a timestamp", days * 86_400_000) };
        let schema = record("r", &json!([{"name": "a", "type": {"type": kind, "logicalType": logical}}]));
        let format = AvroFormat { case_sensitive: true, hive_version: Some(version), ..AvroFormat::default() };
        described(&schema, &[json!({"a": value})], column, &format).ok().map(|shown| shown[0][..10].to_owned())
    };
    for (logical, days, shown) in [
        ("date", -719_162, [Some("0001-01-03"), Some("0001-01-01"), Some("0001-01-03")]),
        ("date", -719_164, [Some("0001-01-01"), Some("0000-12-30"), Some("0001-01-01")]),
        ("timestamp-millis", -719_164, [Some("0001-01-01"), None, None]),
        ("timestamp-millis", -141_437, [Some("1582-09-25"), Some("1582-10-05"), None]),
        ("timestamp-millis", -141_438, [Some("1582-09-24"), Some("1582-10-04"), Some("1582-09-24")]),
    ] {
        assert_eq!([V2, V3, V4].map(|version| read(version, logical, days)), shown.map(|day| day.map(str::to_owned)));
    }
}

#[test]
fn logical_types_that_are_read_as_plain_values_are_listed_at_any_depth() {
    let logical = |kind: &str, name: &str| json!({"type": kind, "logicalType": name});
    let shop = record("shop", &json!([{"name": "opens", "type": ["null", logical("int", "time-millis")]}]));
    let fields = json!([
        {"name": "day", "type": logical("int", "date")},
        {"name": "at", "type": logical("long", "local-timestamp-micros")},
        {"name": "shops", "type": {"type": "map", "values": shop}},
        {"name": "vector", "type": {"type": "array", "items": "float", "logicalType": "embedding"}},
    ]);
    let parsed = Type::parse(record("r", &fields).to_string().as_bytes()).unwrap();
    assert_eq!([0, 1, 2].map(|position| parsed.field_has_local_times(position)), [false, true, false]);
    let found = parsed.omitted_types();
    let found: Vec<_> =
        found.iter().map(|one| (one.column.as_deref().unwrap(), one.type_name.as_deref().unwrap())).collect();
    assert_eq!(found, [("shops.opens", "time-millis"), ("vector", "embedding")]);
}

#[test]
fn an_unread_column_is_skipped_with_and_without_a_schema_of_the_table() {
    let huge = json!({"type": "bytes", "logicalType": "decimal", "precision": 77, "scale": 38});
    let schema = record("r", &json!([{"name": "v", "type": huge}, {"name": "n", "type": "int"}]));
    let hidden = crate::schema::file_schema::hidden_if_unread("v", &["v".to_owned()]);
    let columns = [(hidden, DataType::String), ("n".to_owned(), DataType::Int)];
    for own in [None, Some(schema.to_string())] {
        let format = AvroFormat { schema: own, ..AvroFormat::default() };
        let rows = read(file_of(&schema, &[2, 9, 14], 1), &columns, &format).unwrap();
        assert!(rows[0].starts_with("null") && rows[0].ends_with('7'), "{rows:?}");
    }
}
