use std::collections::HashMap;
use std::sync::Arc;

use arrow::datatypes::{DataType as ArrowType, Field, Schema};
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use parquet::arrow::{ArrowSchemaConverter, encode_arrow_schema};
use parquet::basic::{Repetition, Type as PhysicalType};
use parquet::file::metadata::KeyValue;
use parquet::schema::parser::parse_message_type;
use parquet::schema::types::SchemaDescriptor;
use serde_json::json;

use super::*;

fn declared(schema: SchemaDescriptor, key: &str, value: String) -> Declared {
    let keys = vec![KeyValue::new(key.to_owned(), value)];
    Declared::of(&FileMetaData::new(1, 0, None, Some(keys), Arc::new(schema), None))
}

fn of_key(key: &str, value: &Value) -> Vec<Omission> {
    let message = parse_message_type("message m { optional int64 id; }").unwrap();
    declared(SchemaDescriptor::new(Arc::new(message)), key, value.to_string()).omissions
}

/// Each entry as its column and type.
fn named(omissions: &[Omission]) -> Vec<String> {
    let name =
        |one: &Omission| format!("{} {}", one.column.clone().unwrap(), one.type_name.clone().unwrap_or_default());
    omissions.iter().map(name).collect()
}

#[test]
fn annotations_that_iceberg_lacks_are_listed_at_any_depth() {
    let bytes = |name: &str, logical| {
        Arc::new(
            Type::primitive_type_builder(name, PhysicalType::BYTE_ARRAY).with_logical_type(logical).build().unwrap(),
        )
    };
    let group = |name: &str, repetition, logical, fields| {
        let builder = Type::group_type_builder(name).with_repetition(repetition).with_logical_type(logical);
        Arc::new(builder.with_fields(fields).build().unwrap())
    };
    let variant = Some(LogicalType::Variant { specification_version: None });
    let element = group("element", Repetition::OPTIONAL, variant, vec![bytes("metadata", None), bytes("value", None)]);
    let entries = group("list", Repetition::REPEATED, None, vec![element]);
    let area = bytes("area", Some(LogicalType::Geography { crs: Some("EPSG:4269".to_owned()), algorithm: None }));
    let fields = vec![
        group("events", Repetition::OPTIONAL, Some(LogicalType::List), vec![entries]),
        group("place", Repetition::OPTIONAL, None, vec![area, bytes("name", Some(LogicalType::String))]),
        bytes("future", Some(LogicalType::_Unknown { field_id: 99 })),
    ];
    let root = Type::group_type_builder("m").with_fields(fields).build().unwrap();
    let found = declared(SchemaDescriptor::new(Arc::new(root)), "other", String::new()).omissions;
    assert_eq!(named(&found), ["events VARIANT", "place.area GEOGRAPHY", "future number 99 of Parquet"]);
    assert_eq!(found[1].detail.as_deref(), Some("coordinate system EPSG:4269"));
    assert_eq!(found[2].kind, OmissionKind::UnknownLogicalType);
}

#[test]
fn only_a_range_index_with_a_name_is_a_missing_column() {
    let range = |name: Value| json!({"kind": "range", "name": name, "start": 5, "stop": 11, "step": 2});
    let found = of_key("pandas", &json!({"index_columns": [range(json!("order_id")), range(Value::Null), "stored"]}));
    assert_eq!((named(&found), found[0].kind), (vec!["order_id ".to_owned()], OmissionKind::MissingColumn));
}

#[test]
fn types_in_the_metadata_of_geoparquet_spark_and_avro_are_listed() {
    let crs = json!({"name": "UTM 32N", "id": {"authority": "EPSG", "code": 25832}});
    let found = of_key("geo", &json!({"columns": {"shape": {"encoding": "WKB", "crs": crs}}}));
    assert_eq!(found[0].detail.as_deref(), Some("coordinate system EPSG:25832"));

    let gaps = json!({"type": "array", "elementType": "interval day to second"});
    let spark = json!({"type": "struct", "fields": [{"name": "id", "type": "long"}, {"name": "gaps", "type": gaps}]});
    assert_eq!(named(&of_key("org.apache.spark.sql.parquet.row.metadata", &spark)), ["gaps interval day to second"]);

    let field = |name: &str, key: &str, logical: &str| json!({"name": name, "type": {"type": "long", key: logical}});
    let fields =
        [field("opens", "logicalType", "time-micros"), field("at", "connect.name", "io.debezium.time.Timestamp")];
    let avro = json!({"type": "record", "name": "r", "fields": fields});
    assert_eq!(named(&of_key("parquet.avro.schema", &avro)), ["at io.debezium.time.Timestamp"]);
}

fn arrow_schema() -> Schema {
    let extension = |field: Field, name: &str| {
        field.with_metadata(HashMap::from([("ARROW:extension:name".to_owned(), name.to_owned())]))
    };
    let period = extension(Field::new("item", ArrowType::Int64, true), "pandas.period");
    let parts = vec![
        Field::new("took", ArrowType::Duration(TimeUnit::Millisecond), true),
        extension(Field::new("ip", ArrowType::Binary, true), "example.ip"),
    ];
    Schema::new(vec![
        Field::new("booked", ArrowType::List(Arc::new(period)), true),
        Field::new("call", ArrowType::Struct(parts.into()), true),
        Field::new("coarse", ArrowType::Timestamp(TimeUnit::Second, None), true),
        Field::new("fine", ArrowType::Timestamp(TimeUnit::Microsecond, None), true),
    ])
}

fn of_arrow_schema(encoded: String) -> Declared {
    declared(ArrowSchemaConverter::new().convert(&arrow_schema()).unwrap(), ARROW_SCHEMA_META_KEY, encoded)
}

#[test]
fn arrow_types_that_are_stored_as_plain_values_are_listed_at_any_depth() {
    let found = of_arrow_schema(encode_arrow_schema(&arrow_schema()));
    assert_eq!(named(&found.omissions), ["booked pandas.period", "call.ip example.ip", "coarse timestamp"]);
    assert_eq!(found.durations, [("call".to_owned(), TimeUnit::Millisecond)]);
}

#[test]
fn integers_of_128_bits_are_listed() {
    let narrow = encode_arrow_schema(&Schema::new(vec![Field::new("total", ArrowType::UInt64, true)]));
    let bytes = BASE64_STANDARD.decode(narrow).unwrap();
    // Arrow for Rust cannot write the type, so one of the bytes with the value 64 is made its width.
    let is_listed = |at: usize| {
        let mut wide = bytes.clone();
        wide[at] = 128;
        let found = of_arrow_schema(BASE64_STANDARD.encode(wide)).omissions;
        found.iter().any(|one| one.type_name.as_deref() == Some("uint128"))
    };
    assert!((0..bytes.len()).filter(|at| bytes[*at] == 64).any(is_listed));
}

#[test]
fn a_damaged_arrow_schema_is_listed_and_never_panics() {
    assert_eq!(of_arrow_schema("AAAA".to_owned()).omissions[0].kind, OmissionKind::Other);
    let bytes = BASE64_STANDARD.decode(encode_arrow_schema(&arrow_schema())).unwrap();
    for at in 0..bytes.len() {
        let mut damaged = bytes.clone();
        damaged[at] ^= 0x85;
        assert!(of_arrow_schema(BASE64_STANDARD.encode(damaged)).durations.len() <= 5);
    }
}
