//! Converts a column part by part, through its arrays, maps and structs.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, ListArray, MapArray, StringArray, StructArray};
use arrow::datatypes::{DataType as ArrowType, Field, TimestampMicrosecondType};
use skein_model::types::{DataType, NameIndex, StructField};

use super::{TransformError, broken, cast};
use crate::dictionaries::{self, fitted, fitted_all};
use crate::types::arrow_type;

/// The position of the `wanted` name among `names`, in any case.
pub fn position(names: &NameIndex, wanted: &str) -> Result<usize, TransformError> {
    names.position(wanted).ok_or_else(|| TransformError::Plan { why: format!("one side lacks {wanted}") })
}

/// `values` in the type `to`, where `char(n)` stands for strings without their padding.
pub fn conform(column: &str, values: &ArrayRef, to: &DataType) -> Result<ArrayRef, TransformError> {
    let plain = || dictionaries::unpack(values).map_err(broken);
    let nulls = values.nulls().cloned();
    Ok(match (to, arrow_type(to)) {
        (DataType::Array(element), ArrowType::List(field)) => {
            let list = values.as_list::<i32>();
            let elements = conform(column, list.values(), element)?;
            Arc::new(
                ListArray::try_new(fitted(&field, &elements), list.offsets().clone(), elements, nulls)
                    .map_err(broken)?,
            )
        }
        (DataType::Map(key, value), ArrowType::Map(field, is_sorted)) => {
            let map = values.as_map();
            let ArrowType::Struct(fields) = field.data_type() else { unreachable!("a map's entries are structs") };
            let both = vec![conform(column, map.keys(), key)?, conform(column, map.values(), value)?];
            let entries = StructArray::try_new(fitted_all(fields, &both), both, None).map_err(broken)?;
            Arc::new(
                MapArray::try_new(fitted(&field, &entries), map.offsets().clone(), entries, nulls, is_sorted)
                    .map_err(broken)?,
            )
        }
        (DataType::Struct(wanted), ArrowType::Struct(fields)) => {
            let found = values.as_struct();
            let names = NameIndex::of(found.column_names());
            let one =
                |field: &StructField| conform(column, found.column(position(&names, &field.name)?), &field.data_type);
            let all = wanted.iter().map(one).collect::<Result<Vec<_>, _>>()?;
            Arc::new(StructArray::try_new(fitted_all(&fields, &all), all, nulls).map_err(broken)?)
        }
        (DataType::Char { .. }, kind) => cast::trim(&Field::new(column, kind, true), &plain()?)?,
        (DataType::String, _) if dictionaries::parts(values).is_some() => Arc::clone(values),
        (DataType::String, _) if *values.data_type() == arrow_type(&DataType::Uuid) => {
            Arc::new(values.as_fixed_size_binary().iter().map(|uuid| uuid.map(uuid_text)).collect::<StringArray>())
        }
        (_, kind) if kind == *values.data_type() => Arc::clone(values),
        (_, ArrowType::Timestamp(_, zone)) if matches!(values.data_type(), ArrowType::Timestamp(..)) => {
            Arc::new(values.as_primitive::<TimestampMicrosecondType>().clone().with_timezone_opt(zone))
        }
        (_, kind) => cast::cast(&Field::new(column, kind, true), &plain()?)?,
    })
}

/// The usual spelling of a UUID: lower case, with hyphens.
pub fn uuid_text(bytes: &[u8]) -> String {
    let mut text = format!("{:032x}", bytes.iter().fold(0_u128, |number, byte| number << 8 | u128::from(*byte)));
    for position in [8, 13, 18, 23] {
        text.insert(position, '-');
    }
    text
}
