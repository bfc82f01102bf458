//! Converts stored dates and times to microseconds of the Gregorian calendar, and counts the values that change.

use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray, PrimitiveArray, TimestampMicrosecondArray};
use arrow::compute::min;
use arrow::datatypes::{
    ArrowPrimitiveType, TimeUnit, TimestampMicrosecondType, TimestampMillisecondType, TimestampNanosecondType,
};
use arrow::error::ArrowError;
use skein_model::evidence::ColumnReading;
use skein_model::time::zone::{Classes, Zone};

use super::MICROS;
use crate::schema::calendar::{REFORM_MICROS, micros_from_julian};

pub(super) fn micros(
    array: &ArrayRef,
    unit: TimeUnit,
    julian: bool,
    clock: Option<&(Zone, Classes)>,
    lost: &mut ColumnReading,
) -> Result<TimestampMicrosecondArray, ArrowError> {
    let overflow =
        || ArrowError::ArithmeticOverflow("a time in milliseconds is beyond the range of a timestamp".to_owned());
    let mut values: TimestampMicrosecondArray = match unit {
        TimeUnit::Microsecond => array.as_primitive::<TimestampMicrosecondType>().clone(),
        TimeUnit::Millisecond => array
            .as_primitive::<TimestampMillisecondType>()
            .try_unary(|value| value.checked_mul(1_000).ok_or_else(overflow))?,
        _ => cut_nanos::<TimestampNanosecondType, _>(array, lost),
    };
    values = values.with_timezone_opt(None::<Arc<str>>);
    if let Some((zone, classes)) = clock {
        values = values.unary(|value| wall_clock(value, zone, *classes));
    }
    if julian && min(&values).is_some_and(|least| least < REFORM_MICROS) {
        values = rebase(&values, micros_from_julian, lost);
    }
    Ok(values)
}

/// Converts days or times of the Julian calendar, and counts the values that move.
pub(super) fn rebase<T: ArrowPrimitiveType>(
    stored: &PrimitiveArray<T>,
    convert: impl Fn(T::Native) -> T::Native,
    lost: &mut ColumnReading,
) -> PrimitiveArray<T> {
    let converted: PrimitiveArray<T> = stored.unary(convert);
    lost.rebased +=
        stored.iter().zip(converted.iter()).filter(|(stored, converted)| stored != converted).count() as u64;
    converted
}

/// Cuts nanoseconds to microseconds, towards the past, and counts the values that change.
pub(super) fn cut_nanos<Nanos, Micros>(array: &ArrayRef, lost: &mut ColumnReading) -> PrimitiveArray<Micros>
where
    Nanos: ArrowPrimitiveType<Native = i64>,
    Micros: ArrowPrimitiveType<Native = i64>,
{
    let nanos = array.as_primitive::<Nanos>();
    lost.shortened += nanos.iter().flatten().filter(|value| value % 1_000 != 0).count() as u64;
    nanos.unary(|value| value.div_euclid(1_000))
}

/// The wall clock in `zone` at an instant.
pub(super) fn wall_clock(micros: i64, zone: &Zone, classes: Classes) -> i64 {
    micros.saturating_add(zone.ahead(micros.div_euclid(MICROS), classes) * MICROS)
}
