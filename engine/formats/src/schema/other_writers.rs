//! Recognises Parquet and Avro files that name no calendar and were written by neither Hive nor Spark 2.
//!
//! Both formats define dates in the proleptic Gregorian calendar, and Flink, Kafka Connect, Beam, Iceberg and BigQuery write them so.
//! Only Hive and early Spark count days before 1582 in the Julian calendar, and their old releases do not say so in the file.

use parquet::file::metadata::FileMetaData;
use serde_json::Value;

use super::calendar::numbers;

/// Every release of Hive and Spark with this version of parquet-mr, or a later one, names its calendar or version in the footer.
const FIRST_NAMED_PARQUET_MR: (u32, u32) = (1, 11);
/// Spark's name for the record of an Avro file. Beam uses the same name.
const SPARK_RECORD: &str = "topLevelRecord";

/// Whether a footer without a calendar or a version of Spark shows another writer.
pub(super) fn wrote_parquet(about: &FileMetaData) -> bool {
    let has_key = |name: &str| about.key_value_metadata().into_iter().flatten().any(|pair| pair.key == name);
    let root = about.schema().name();
    if matches!(root, "hive_schema" | "spark_schema")
        || has_key("org.apache.spark.sql.parquet.row.metadata")
        || has_key("writer.time.zone")
    {
        return false;
    }
    let keys = ["parquet.avro.schema", "avro.schema", "iceberg.schema", "parquet.proto.class", "thrift.class"];
    let version = about.created_by().and_then(|name| name.strip_prefix("parquet-mr version "));
    root == "flink_schema"
        || keys.into_iter().any(has_key)
        || version.is_some_and(|version| numbers(version) >= FIRST_NAMED_PARQUET_MR)
}

/// Whether an Avro header without a calendar or a version of Spark shows another writer.
pub(super) fn wrote_avro(keys: &[(String, String)], schema: &[u8]) -> bool {
    let has_key = |name: &str| keys.iter().any(|(key, _)| key == name);
    if has_key("writer.time.zone") {
        return false;
    }
    // The reader refuses a schema that is not JSON.
    let Ok(schema) = serde_json::from_slice::<Value>(schema) else { return false };
    let text = |key: &str| schema.get(key).and_then(Value::as_str).unwrap_or_default();
    let own_types: &[&str] = if text("name") == SPARK_RECORD {
        &["date", "decimal", "timestamp-micros"]
    } else {
        &["date", "decimal", "timestamp-millis", "char", "varchar"]
    };
    let is_of_flink = [text("namespace"), text("name")].iter().any(|name| name.starts_with("org.apache.flink."));
    let is_of_bigquery = text("name") == "Root";
    has_key("iceberg.schema") || is_of_flink || is_of_bigquery || has_foreign_type(&schema, own_types)
}

/// Whether a schema has, at any depth, a property of Kafka Connect or a logical type that is not one of `own_types`.
fn has_foreign_type(schema: &Value, own_types: &[&str]) -> bool {
    match schema {
        Value::Array(items) => items.iter().any(|item| has_foreign_type(item, own_types)),
        Value::Object(members) => members.iter().any(|(key, value)| match (key.as_str(), value) {
            ("logicalType", Value::String(name)) => !own_types.iter().any(|own| own.eq_ignore_ascii_case(name)),
            ("connect.name", _) => true,
            _ => has_foreign_type(value, own_types),
        }),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use parquet::file::metadata::KeyValue;
    use parquet::schema::parser::parse_message_type;
    use parquet::schema::types::SchemaDescriptor;
    use serde_json::json;

    use super::*;
    use crate::schema::calendar::WriterCalendar;

    #[test]
    fn only_parquet_files_that_may_be_of_hive_or_spark_2_are_julian() {
        for (root, version, key, is_julian) in [
            ("hive_schema", "1.8.1", None, true),
            ("hive_schema", "1.13.1", None, true),
            ("root", "1.6.0", Some("org.apache.spark.sql.parquet.row.metadata"), true),
            ("schema", "1.8.1", None, true),
            ("schema", "1.13.1", Some("writer.date.proleptic"), true),
            ("Row", "1.8.1", Some("parquet.avro.schema"), false),
            ("table", "1.10.1", Some("iceberg.schema"), false),
            ("flink_schema", "1.10.0", None, false),
            ("schema", "1.13.1", None, false),
        ] {
            let message = parse_message_type(&format!("message {root} {{ optional int32 day (DATE); }}")).unwrap();
            let schema = Arc::new(SchemaDescriptor::new(Arc::new(message)));
            let keys = key.map(|key| vec![KeyValue::new(key.to_owned(), "false".to_owned())]);
            let writer = Some(format!("parquet-mr version {version} (build 1)"));
            let calendar = WriterCalendar::of_footer(&FileMetaData::new(1, 0, writer, keys, schema, None));
            assert_eq!((calendar.julian_dates, calendar.julian_timestamps), (is_julian, is_julian), "{root} {key:?}");
        }
    }

    #[test]
    fn only_avro_files_that_may_be_of_hive_or_spark_2_are_julian() {
        let logical = |name: &str| json!({"type": "long", "logicalType": name});
        for (record, column, is_julian) in [
            ("orders", logical("timestamp-millis"), true),
            ("topLevelRecord", logical("timestamp-micros"), true),
            ("topLevelRecord", logical("timestamp-millis"), false),
            ("orders", json!({"type": "array", "items": ["null", logical("timestamp-micros")]}), false),
            ("orders", json!({"type": "int", "logicalType": "date", "connect.name": "Date"}), false),
            ("org.apache.flink.avro.generated.record", logical("timestamp-millis"), false),
            ("Root", json!({"type": "int", "logicalType": "date"}), false),
        ] {
            let schema = json!({"type": "record", "name": record, "fields": [{"name": "a", "type": column}]});
            let calendar = WriterCalendar::of_avro_header(&[], schema.to_string().as_bytes());
            assert_eq!(calendar.julian_dates, is_julian, "{schema}");
        }
    }
}
