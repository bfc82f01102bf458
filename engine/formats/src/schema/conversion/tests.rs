use skein_model::connection::HiveVersion::{self, Any, V2, V3, V4};

use super::values::{Outcome, convert, text};
use super::{Conversion, Converter, PartitionSerde, Rules};
use crate::schema::scalars::java_value;

const TEXT: Converter = Converter::Partition(PartitionSerde::Writable);

/// What Hive's classes show, as text.
fn shown(converter: Converter, version: HiveVersion, from: &str, value: &str, to: &str) -> String {
    let (from, to) = (from.parse().unwrap(), to.parse().unwrap());
    let Ok(conversion) = Conversion::of(&from, &to, Rules { converter, version, is_zoned: false }) else {
        return "refused".to_owned();
    };
    match convert(&java_value(value, &from, V3).unwrap().value, &to, conversion.behaviour) {
        Outcome::Whole(value) | Outcome::Shortened(value) => text(&value, Default::default()).unwrap().into_owned(),
        Outcome::Null => "null".to_owned(),
        Outcome::Garbage => "garbage".to_owned(),
    }
}

#[test]
fn each_converter_shows_what_hive_shows() {
    for (converter, version, from, value, to, expected) in [
        (Converter::Orc, V3, "bigint", "7", "decimal(22,2)", "7"),
        (Converter::Orc, V3, "bigint", "5000000001", "int", "null"),
        (Converter::Orc, V3, "boolean", "true", "string", "TRUE"),
        (Converter::Orc, V3, "timestamp", "2024-01-02 03:04:05", "string", "2024-01-02 03:04:05.0"),
        (Converter::Orc, V3, "int", "300", "timestamp", "1970-01-01 00:00:00.3"),
        (Converter::Orc, V4, "int", "300", "timestamp", "1970-01-01 00:05:00"),
        (Converter::Orc, Any, "int", "300", "timestamp", "refused"),
        (Converter::Orc, V3, "binary", "12", "string", "31 32"),
        (Converter::Orc, V3, "int", "1", "date", "refused"),
        (Converter::Parquet, V3, "int", "16777217", "smallint", "null"),
        (Converter::Parquet, V2, "int", "16777217", "smallint", "garbage"),
        (Converter::Parquet, V4, "double", "-1.75", "int", "null"),
        (Converter::Parquet, V3, "float", "-3e10", "string", "-3.0000001E10"),
        (Converter::Parquet, V4, "string", "12", "int", "refused"),
        (TEXT, V3, "bigint", "5000000001", "int", "garbage"),
        (TEXT, V3, "double", "-1.75", "int", "-1"),
        (TEXT, V3, "decimal(12,4)", "-1.75", "string", "-1.75"),
        (TEXT, V4, "decimal(12,4)", "-1.75", "string", "-1.7500"),
        (TEXT, V3, "string", "2024-01-02", "timestamp", "2024-01-02 00:00:00"),
        (TEXT, V3, "timestamp", "2024-01-02 03:04:05.6", "double", "1.7041646456E9"),
    ] {
        assert_eq!(shown(converter, version, from, value, to), expected, "{converter:?} {version}: {from} as {to}");
    }
}
