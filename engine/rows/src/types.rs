//! Column types as Arrow has them.
//!
//! In: types of the protocol. Out: Arrow types and schemas. Not here: conversions between types (`transform`),
//! Iceberg's schemas (`iceberg`).
//!
//! Names and nullability of nested parts are those that iceberg-rust gives its own Arrow schemas, so that
//! batches need no cast between source and target. One difference: `binary` has 32-bit offsets here.

use std::ops::RangeInclusive;
use std::sync::Arc;

use arrow::datatypes::{DataType as ArrowType, Field, Fields, Schema, SchemaRef, TimeUnit};
use skein_model::source::SourceColumn;
use skein_model::types::{DataType, StructField};

pub use skein_model::types::{decimal_text, is_same_name};

/// The zone of instants, spelt as iceberg-rust spells it.
pub const UTC: &str = "+00:00";

/// The Arrow type of `data_type`. Everything within is nullable, except for maps' keys.
#[must_use]
pub fn arrow_type(data_type: &DataType) -> ArrowType {
    match data_type {
        DataType::Boolean => ArrowType::Boolean,
        DataType::TinyInt => ArrowType::Int8,
        DataType::SmallInt => ArrowType::Int16,
        DataType::Int => ArrowType::Int32,
        DataType::BigInt => ArrowType::Int64,
        DataType::Float => ArrowType::Float32,
        DataType::Double => ArrowType::Float64,
        DataType::Decimal { precision, scale } => {
            let scale = i8::try_from(*scale).expect("a decimal's scale is at most 38");
            ArrowType::Decimal128(*precision, scale)
        }
        DataType::String | DataType::Char { .. } | DataType::Varchar { .. } => ArrowType::Utf8,
        DataType::Binary => ArrowType::Binary,
        DataType::Date => ArrowType::Date32,
        DataType::Time => ArrowType::Time64(TimeUnit::Microsecond),
        DataType::Uuid => ArrowType::FixedSizeBinary(16),
        DataType::Timestamp => ArrowType::Timestamp(TimeUnit::Microsecond, None),
        DataType::TimestampTz => ArrowType::Timestamp(TimeUnit::Microsecond, Some(UTC.into())),
        DataType::Array(element) => ArrowType::List(Arc::new(Field::new("element", arrow_type(element), true))),
        DataType::Map(key, value) => {
            let entries = Fields::from(vec![
                Field::new("key", arrow_type(key), false),
                Field::new("value", arrow_type(value), true),
            ]);
            ArrowType::Map(Arc::new(Field::new("key_value", ArrowType::Struct(entries), false)), false)
        }
        DataType::Struct(fields) => ArrowType::Struct(
            fields.iter().map(|field| Field::new(&field.name, arrow_type(&field.data_type), true)).collect(),
        ),
    }
}

/// The type that an Arrow type is the form of; `None` for those that no column has.
#[must_use]
pub fn data_type(arrow: &ArrowType) -> Option<DataType> {
    Some(match arrow {
        ArrowType::Boolean | ArrowType::Null => DataType::Boolean,
        ArrowType::Int8 => DataType::TinyInt,
        ArrowType::Int16 => DataType::SmallInt,
        ArrowType::Int32 => DataType::Int,
        ArrowType::Int64 | ArrowType::UInt64 => DataType::BigInt,
        ArrowType::Float32 => DataType::Float,
        ArrowType::Float64 => DataType::Double,
        ArrowType::Decimal128(precision, scale) => {
            DataType::Decimal { precision: *precision, scale: u8::try_from(*scale).ok()? }
        }
        ArrowType::Utf8 => DataType::String,
        ArrowType::Time64(TimeUnit::Microsecond) => DataType::Time,
        ArrowType::FixedSizeBinary(16) => DataType::Uuid,
        ArrowType::Binary | ArrowType::FixedSizeBinary(_) => DataType::Binary,
        ArrowType::Date32 => DataType::Date,
        ArrowType::Timestamp(_, None) => DataType::Timestamp,
        ArrowType::Timestamp(_, Some(_)) => DataType::TimestampTz,
        ArrowType::List(element) => DataType::Array(Box::new(data_type(element.data_type())?)),
        ArrowType::Map(entries, _) => {
            let ArrowType::Struct(entries) = entries.data_type() else { return None };
            let [key, value] = &**entries else { return None };
            DataType::Map(Box::new(data_type(key.data_type())?), Box::new(data_type(value.data_type())?))
        }
        ArrowType::Struct(fields) => {
            let fields = fields.iter().map(|field| {
                Some(StructField { name: field.name().clone(), data_type: data_type(field.data_type())? })
            });
            DataType::Struct(fields.collect::<Option<_>>()?)
        }
        _ => return None,
    })
}

/// The SQL name of an Arrow type, for messages. A type that no column has keeps Arrow's name.
#[must_use]
pub fn sql_name(arrow: &ArrowType) -> String {
    data_type(arrow).map_or_else(|| arrow.to_string(), |known| known.to_string())
}

/// The schema of batches that hold all `columns` of a source, in their order; every column is nullable.
#[must_use]
pub fn source_schema(columns: &[SourceColumn]) -> SchemaRef {
    let fields: Fields =
        columns.iter().map(|column| Field::new(&column.name, arrow_type(&column.data_type), true)).collect();
    Arc::new(Schema::new(fields))
}

/// Whether `wanted` is true of a type without parts that is, or is nested in, `data_type`.
#[must_use]
pub fn any_leaf(data_type: &ArrowType, wanted: &dyn Fn(&ArrowType) -> bool) -> bool {
    match data_type {
        ArrowType::List(element) | ArrowType::Map(element, _) => any_leaf(element.data_type(), wanted),
        ArrowType::Struct(fields) => fields.iter().any(|field| any_leaf(field.data_type(), wanted)),
        leaf => wanted(leaf),
    }
}

/// The values of an integer type.
pub fn integer_range(data_type: &DataType) -> RangeInclusive<i64> {
    match data_type {
        DataType::TinyInt => i8::MIN.into()..=i8::MAX.into(),
        DataType::SmallInt => i16::MIN.into()..=i16::MAX.into(),
        DataType::Int => i32::MIN.into()..=i32::MAX.into(),
        _ => i64::MIN..=i64::MAX,
    }
}

/// The digits that a 64-bit number leaves in a narrower type.
pub fn narrow(value: i64, to: &DataType) -> i64 {
    match to {
        DataType::TinyInt => i64::from(value as i8),
        DataType::SmallInt => i64::from(value as i16),
        DataType::Int => i64::from(value as i32),
        _ => value,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nested_types_have_the_names_and_nullability_of_iceberg() {
        let map: DataType = "map<string,array<struct<x:int>>>".parse().unwrap();
        let ArrowType::Map(entries, false) = arrow_type(&map) else { panic!("a map") };
        assert_eq!((entries.name().as_str(), entries.is_nullable()), ("key_value", false));
        let ArrowType::Struct(parts) = entries.data_type() else { panic!("entries") };
        assert_eq!((parts[0].name().as_str(), parts[0].is_nullable()), ("key", false));
        assert_eq!((parts[1].name().as_str(), parts[1].is_nullable()), ("value", true));
        let ArrowType::List(element) = parts[1].data_type() else { panic!("a list") };
        assert_eq!((element.name().as_str(), element.is_nullable()), ("element", true));
    }

    #[test]
    fn a_sources_schema_keeps_the_order_of_its_columns() {
        let column = |name: &str, text: &str| SourceColumn {
            name: name.to_owned(),
            data_type: text.parse().unwrap(),
            partition: false,
        };
        let schema = source_schema(&[column("B", "decimal(38,10)"), column("a", "char(3)")]);
        assert_eq!(schema.field(0), &Field::new("B", ArrowType::Decimal128(38, 10), true));
        assert_eq!(schema.field(1), &Field::new("a", ArrowType::Utf8, true));
    }
}
