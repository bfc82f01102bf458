//! Arrow arrays of primitive types as single values, and back.

use std::borrow::Cow;
use std::sync::Arc;

use arrow::array::{
    ArrayRef, AsArray, BinaryArray, BooleanArray, Date32Array, Decimal128Array, Float32Array, Float64Array, Int64Array,
    StringArray, TimestampMicrosecondArray,
};
use arrow::compute::cast;
use arrow::datatypes::{
    Date32Type, Decimal128Type, Float32Type, Float64Type, Int8Type, Int16Type, Int32Type, Int64Type,
    TimestampMicrosecondType,
};
use arrow::error::ArrowError;
use skein_engine_rows::types::arrow_type;
use skein_model::types::DataType;

use crate::schema::scalars::Scalar;

/// The values of `array`, whose type is `data_type`. A `char` comes without its padding.
pub(super) fn scalars<'a>(
    array: &'a ArrayRef,
    data_type: &DataType,
    strips_nul: bool,
) -> Box<dyn Iterator<Item = Option<Scalar<'a>>> + 'a> {
    macro_rules! each {
        ($array:expr, $make:expr) => {
            Box::new($array.iter().map(move |value| value.map($make)))
        };
    }
    match *data_type {
        DataType::Boolean => each!(array.as_boolean(), Scalar::Boolean),
        DataType::TinyInt => each!(array.as_primitive::<Int8Type>(), |value| Scalar::Integer(value.into())),
        DataType::SmallInt => each!(array.as_primitive::<Int16Type>(), |value| Scalar::Integer(value.into())),
        DataType::Int => each!(array.as_primitive::<Int32Type>(), |value| Scalar::Integer(value.into())),
        DataType::BigInt => each!(array.as_primitive::<Int64Type>(), Scalar::Integer),
        DataType::Float => each!(array.as_primitive::<Float32Type>(), Scalar::Float),
        DataType::Double => each!(array.as_primitive::<Float64Type>(), Scalar::Double),
        DataType::Decimal { scale, .. } => {
            each!(array.as_primitive::<Decimal128Type>(), |digits| Scalar::Decimal(digits, scale))
        }
        DataType::Binary => each!(array.as_binary::<i32>(), |bytes| Scalar::Bytes(Cow::Borrowed(bytes))),
        DataType::Date => each!(array.as_primitive::<Date32Type>(), Scalar::Date),
        DataType::Timestamp => each!(array.as_primitive::<TimestampMicrosecondType>(), Scalar::Timestamp),
        DataType::Char { .. } => {
            let padding = move |text: &str| if strips_nul && text.ends_with(' ') { [' ', '\0'] } else { [' '; 2] };
            each!(array.as_string::<i32>(), |text| Scalar::Text(text.trim_end_matches(padding(text)).into()))
        }
        _ => each!(array.as_string::<i32>(), |text| Scalar::Text(text.into())),
    }
}

/// An array of `data_type`. The values are of that type and within its range.
pub(super) fn collect(values: Vec<Option<Scalar<'_>>>, data_type: &DataType) -> Result<ArrayRef, ArrowError> {
    macro_rules! all {
        ($array:ty, $pattern:pat => $value:expr) => {
            <$array>::from_iter(values.into_iter().map(|value| {
                value.map(
                    |value| if let $pattern = value { $value } else { unreachable!("it was converted to this type") },
                )
            }))
        };
    }
    let arrow = arrow_type(data_type);
    Ok(match data_type {
        DataType::Boolean => Arc::new(all!(BooleanArray, Scalar::Boolean(flag) => flag)),
        DataType::TinyInt | DataType::SmallInt | DataType::Int | DataType::BigInt => {
            cast(&all!(Int64Array, Scalar::Integer(number) => number), &arrow)?
        }
        DataType::Float => Arc::new(all!(Float32Array, Scalar::Float(number) => number)),
        DataType::Double => Arc::new(all!(Float64Array, Scalar::Double(number) => number)),
        DataType::Decimal { .. } => {
            Arc::new(all!(Decimal128Array, Scalar::Decimal(digits, _) => digits).with_data_type(arrow))
        }
        DataType::Binary => Arc::new(all!(BinaryArray, Scalar::Bytes(bytes) => bytes)),
        DataType::Date => Arc::new(all!(Date32Array, Scalar::Date(day) => day)),
        DataType::Timestamp => Arc::new(all!(TimestampMicrosecondArray, Scalar::Timestamp(micros) => micros)),
        _ => Arc::new(all!(StringArray, Scalar::Text(text) => text)),
    })
}
