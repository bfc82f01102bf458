//! Chooses the types for decimals of more than 38 digits in files that nothing describes. A value that does not fit stops its batch.

use std::sync::Arc;

use arrow::datatypes::{DataType as ArrowType, Field, FieldRef};
use skein_engine_formats::schema::file_schema::leaves;
use skein_engine_formats::tail::Tail;
use skein_engine_rows::types::arrow_type;
use skein_model::source::ReadOptions;
use skein_model::types::{DataType, MAX_DECIMAL_PRECISION};

use crate::findings::is_within;

/// Without a cast, so many digits behind the point are kept before the whole part gets any. It is Spark's default scale.
const KEPT_SCALE: u8 = 18;

/// Whether a field has such decimals, at any depth.
pub(super) fn are_within(field: &Field) -> bool {
    leaves(field).iter().any(|leaf| matches!(leaf.data_type(), ArrowType::Decimal256(..)))
}

/// Gives them types that Iceberg has, and returns whether there are any.
pub(crate) fn narrow(tails: &mut [Tail], reading: &ReadOptions) -> bool {
    let mut are_narrowed = false;
    for tail in tails.iter_mut().filter(|tail| tail.schema.fields.iter().any(|field| are_within(field))) {
        let fields = tail.schema.fields.iter().map(|field| narrowed(field, field.name(), reading)).collect();
        tail.schema = Arc::new(tail.schema.with_fields(fields));
        tail.unadoptable = Some("a file has decimals of more than 38 digits");
        are_narrowed = true;
    }
    are_narrowed
}

fn narrowed(field: &FieldRef, path: &str, reading: &ReadOptions) -> FieldRef {
    let data_type = match field.data_type() {
        ArrowType::Decimal256(precision, scale) => arrow_type(&chosen(*precision, scale.unsigned_abs(), path, reading)),
        ArrowType::List(element) => ArrowType::List(narrowed(element, path, reading)),
        ArrowType::Map(entry, is_sorted) => ArrowType::Map(narrowed(entry, path, reading), *is_sorted),
        ArrowType::Struct(parts) => ArrowType::Struct(
            parts.iter().map(|part| narrowed(part, &format!("{path}.{}", part.name()), reading)).collect(),
        ),
        _ => return Arc::clone(field),
    };
    Arc::new(Field::clone(field).with_data_type(data_type))
}

fn chosen(precision: u8, scale: u8, path: &str, reading: &ReadOptions) -> DataType {
    match reading.rules.cast_of(path) {
        Some(cast @ DataType::Decimal { .. }) => cast.clone(),
        Some(cast) if cast.integer_bits().is_some() => DataType::Decimal { precision: MAX_DECIMAL_PRECISION, scale: 0 },
        // A string holds every value.
        Some(_) => DataType::String,
        None if reading.dropped.iter().any(|name| is_within(path, name)) => DataType::String,
        None => {
            let room = MAX_DECIMAL_PRECISION.saturating_sub(precision.saturating_sub(scale));
            DataType::Decimal {
                precision: precision.min(MAX_DECIMAL_PRECISION),
                scale: scale.min(room.max(KEPT_SCALE)),
            }
        }
    }
}
