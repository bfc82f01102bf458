//! Converts the columns of a table that no Hive has shown, so that no value changes. A value that would change is an error.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, ArrowPrimitiveType, AsArray, StringArray};
use arrow::compute::cast_with_options;
use arrow::compute::kernels::cmp::distinct;
use arrow::datatypes::{DataType as ArrowType, Float32Type, Float64Type, TimeUnit};
use arrow::error::ArrowError;
use skein_engine_rows::types::arrow_type;
use skein_model::evidence::ColumnReading;
use skein_model::types::{DataType, NameIndex};

use super::{Adapter, RowsContext, STRICT, widens};
use crate::schema::conversion::Conversion;

const CHANGES: &str =
    "a value would change in the column's type, and only a table with a SerDe is converted as Hive does it";

/// The adapter for the conversions that Hive lacks, or does with a loss.
pub(super) fn adapter(from: &ArrowType, to: &DataType, context: &RowsContext<'_>) -> Option<Adapter> {
    let target = arrow_type(to);
    Some(match (from, to) {
        (ArrowType::Decimal256(..), _) => return None,
        _ if *from == target || widens(from, to) => return None,
        (ArrowType::Float32, DataType::Double) => Adapter::Cast(target),
        _ if from.is_numeric() && to.is_number() => Adapter::ExactCast(target),
        // Hive drops the zeros at the end.
        (ArrowType::Decimal128(..), DataType::String) => Adapter::Cast(target),
        (ArrowType::Date32, DataType::Timestamp) => {
            let is_julian = context.is_julian(context.calendar.julian_dates);
            let days = if is_julian { Adapter::JulianDate } else { Adapter::Same };
            // Arrow's cast to microseconds does not notice an overflow, and the one from milliseconds does.
            let millis = Adapter::Cast(ArrowType::Timestamp(TimeUnit::Millisecond, None));
            days.then(millis).then(Adapter::Timestamp { unit: TimeUnit::Millisecond, julian: false, clock: None })
        }
        // Avro's `time-millis`.
        (ArrowType::Int32, DataType::Time) if context.reading.rules.converter == super::Converter::None => {
            Adapter::Cast(ArrowType::Time32(TimeUnit::Millisecond)).then(Adapter::Cast(target)).then(Adapter::TimeOfDay)
        }
        _ => return None,
    })
}

/// Casts numbers, and fails unless each is the same number afterwards.
pub fn exact_cast(array: &ArrayRef, to: &ArrowType) -> Result<ArrayRef, ArrowError> {
    // Arrow's own errors quote the value.
    let changes = |_| ArrowError::CastError(CHANGES.to_owned());
    let cast = cast_number(array, to).map_err(changes)?;
    let back = cast_number(&cast, array.data_type()).map_err(changes)?;
    let is_same = match array.data_type() {
        ArrowType::Float64 => {
            let pairs = array.as_primitive::<Float64Type>().iter().zip(back.as_primitive::<Float64Type>());
            pairs.filter_map(|(one, other)| one.zip(other)).all(|(one, other)| is_same_number(one, other))
        }
        ArrowType::Float32 => {
            let pairs = array.as_primitive::<Float32Type>().iter().zip(back.as_primitive::<Float32Type>());
            pairs.filter_map(|(one, other)| one.zip(other)).all(|(one, other)| is_same_number(one.into(), other.into()))
        }
        _ => distinct(array, &back)?.true_count() == 0,
    };
    if is_same && cast.null_count() == array.null_count() {
        Ok(cast)
    } else {
        Err(ArrowError::CastError(CHANGES.to_owned()))
    }
}

/// Arrow converts between floats and decimals by arithmetic, in which 19.99 is not 19.99. Their shortest texts are equal.
fn cast_number(array: &ArrayRef, to: &ArrowType) -> Result<ArrayRef, ArrowError> {
    fn texts<T: ArrowPrimitiveType<Native: ToString>>(array: &ArrayRef) -> ArrayRef {
        Arc::new(array.as_primitive::<T>().iter().map(|value| Some(value?.to_string())).collect::<StringArray>())
    }
    let from = match (array.data_type(), to) {
        (ArrowType::Float64, ArrowType::Decimal128(..)) => texts::<Float64Type>(array),
        (ArrowType::Float32, ArrowType::Decimal128(..)) => texts::<Float32Type>(array),
        (ArrowType::Decimal128(..), to) if to.is_floating() => cast_with_options(array, &ArrowType::Utf8, &STRICT)?,
        _ => Arc::clone(array),
    };
    cast_with_options(&from, to, &STRICT)
}

fn is_same_number(one: f64, other: f64) -> bool {
    one == other || one.is_nan() && other.is_nan()
}

/// Applies one of Hive's conversions, and fails where Hive would show null or cut a value.
pub(super) fn lossless(conversion: &Conversion, array: &ArrayRef) -> Result<ArrayRef, ArrowError> {
    let mut lost = ColumnReading::default();
    let converted = conversion.apply(array, &mut lost)?;
    if lost.misfits().is_some() { Err(ArrowError::CastError(CHANGES.to_owned())) } else { Ok(converted) }
}

/// Whether Hive's rules could change or refuse values of the type `stored` that are read as `to`. Plans name exact conversions
/// only then, so that the nodes of earlier releases can run all others.
pub fn needs_exact_types(stored: &DataType, to: &DataType) -> bool {
    use DataType as T;
    match (stored, to) {
        (T::Array(stored), T::Array(to)) => needs_exact_types(stored, to),
        (T::Map(key, value), T::Map(to_key, to_value)) => {
            needs_exact_types(key, to_key) || needs_exact_types(value, to_value)
        }
        (T::Struct(stored), T::Struct(to)) => {
            let names = NameIndex::of(to.iter().map(|field| &field.name));
            stored.iter().any(|field| {
                names.positions(&field.name).iter().any(|at| needs_exact_types(&field.data_type, &to[*at].data_type))
            })
        }
        _ if stored == to => false,
        (_, T::Float | T::Double) => true,
        _ if stored.is_number() && to.is_number() => stored.united(to).as_ref() != Some(to),
        // These keep the stored form.
        (T::Binary, _) => !to.is_text() && *to != T::Uuid,
        (T::Timestamp | T::TimestampTz, _) => !matches!(to, T::Timestamp | T::TimestampTz | T::BigInt),
        (T::BigInt, T::Timestamp | T::TimestampTz) => false,
        _ => !(stored.is_text() && (to.is_text() || *to == T::Binary)),
    }
}

#[cfg(test)]
mod tests {
    use arrow::array::{Float64Array, Int64Array};

    use super::*;

    #[test]
    fn a_number_is_cast_only_if_it_stays_the_same() {
        let longs = |value: i64| Arc::new(Int64Array::from(vec![Some(value), None])) as ArrayRef;
        let doubles = |value: f64| Arc::new(Float64Array::from(vec![Some(value), None])) as ArrayRef;
        for (array, to, is_exact) in [
            (longs(1 << 53), ArrowType::Float64, true),
            (longs((1 << 53) + 1), ArrowType::Float64, false),
            (longs(i64::MAX), ArrowType::Float64, false),
            (longs(1 << 31), ArrowType::Int32, false),
            (doubles(2.0), ArrowType::Int64, true),
            (doubles(2.5), ArrowType::Int64, false),
            (doubles(f64::NAN), ArrowType::Int64, false),
            (doubles(f64::NAN), ArrowType::Float32, true),
            (doubles(0.1), ArrowType::Float32, false),
            (doubles(19.99), ArrowType::Decimal128(38, 18), true),
            (doubles(1e-20), ArrowType::Decimal128(38, 18), false),
        ] {
            assert_eq!(exact_cast(&array, &to).is_ok(), is_exact, "{array:?} as {to}");
        }
    }
}
