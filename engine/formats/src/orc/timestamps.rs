//! ORC's timestamps: seconds and nanoseconds, which the decoder gives as decimals, because its own 64 bits overflow.
//!
//! In: arrays as decoded, the types that the file's columns have for us. Out: arrays with timestamps in microseconds.
//!
//! A timestamp lies in the microsecond that begins at or before it, as everywhere.

use std::sync::Arc;

use arrow::array::{
    Array, ArrayRef, AsArray, Decimal128Array, ListArray, MapArray, StructArray, TimestampMicrosecondArray,
};
use arrow::datatypes::{DECIMAL128_MAX_PRECISION, DataType as ArrowType, Decimal128Type, Field, FieldRef, Fields};
use skein_model::types::union_member;

use super::clock::Clock;
use crate::schema::decoding::{DecodeFailure, damaged};

/// Digits behind the point of the decimals that stand for seconds.
const NANO_DIGITS: i8 = 9;
const NANOS_A_MICRO: i128 = 1_000;
/// Microseconds of the years 1 to 9999, in either calendar; what lies beyond is no date of any reader.
const MICROS: std::ops::Range<i128> = -62_135_769_600_000_000..253_402_300_800_000_000;

/// `data_type` as the decoder shall give it.
pub(super) fn decoded(data_type: &ArrowType) -> ArrowType {
    let inner =
        |field: &FieldRef| -> FieldRef { Arc::new(Field::clone(field).with_data_type(decoded(field.data_type()))) };
    match data_type {
        ArrowType::Timestamp(..) => ArrowType::Decimal128(DECIMAL128_MAX_PRECISION, NANO_DIGITS),
        ArrowType::List(element) => ArrowType::List(inner(element)),
        ArrowType::Map(entries, sorted) => ArrowType::Map(inner(entries), *sorted),
        ArrowType::Struct(fields) => ArrowType::Struct(fields.iter().map(inner).collect::<Fields>()),
        ArrowType::Union(members, mode) => {
            ArrowType::Union(members.iter().map(|(tag, member)| (tag, inner(member))).collect(), *mode)
        }
        other => other.clone(),
    }
}

/// `field` with the structs that stand for its unions.
pub(super) fn without_unions(field: &FieldRef) -> FieldRef {
    let data_type = match field.data_type() {
        ArrowType::List(element) => ArrowType::List(without_unions(element)),
        ArrowType::Map(entries, sorted) => ArrowType::Map(without_unions(entries), *sorted),
        ArrowType::Struct(fields) => ArrowType::Struct(fields.iter().map(without_unions).collect()),
        ArrowType::Union(members, _) => {
            let member = |(position, (_, member))| {
                Field::new(union_member(position), without_unions(member).data_type().clone(), true)
            };
            ArrowType::Struct(members.iter().enumerate().map(member).collect())
        }
        other => other.clone(),
    };
    Arc::new(Field::clone(field).with_data_type(data_type))
}

/// `array`, which was decoded, as `data_type`; times without a zone are those that `clock` showed. `cut` counts the timestamps
/// that lose nanoseconds.
pub(super) fn settled(
    array: &ArrayRef,
    data_type: &ArrowType,
    clock: &Clock,
    cut: &mut u64,
) -> Result<ArrayRef, DecodeFailure> {
    if array.data_type() == data_type {
        return Ok(Arc::clone(array));
    }
    Ok(match data_type {
        ArrowType::Timestamp(_, zone) => {
            let decimals: &Decimal128Array =
                array.as_primitive_opt::<Decimal128Type>().ok_or_else(|| unexpected(array, data_type))?;
            let micros: TimestampMicrosecondArray = decimals.try_unary(|nanos| {
                let micros = nanos.div_euclid(NANOS_A_MICRO);
                let within = i64::try_from(micros).ok().filter(|_| MICROS.contains(&micros));
                let beyond = (nanos - micros * NANOS_A_MICRO) as i64;
                let local = within.map(|micros| if zone.is_none() { clock.local(micros, beyond) } else { micros });
                local.ok_or_else(|| DecodeFailure::Value("a timestamp is outside of the years 1 to 9999".to_owned()))
            })?;
            *cut += decimals.iter().flatten().filter(|nanos| nanos % NANOS_A_MICRO != 0).count() as u64;
            Arc::new(micros.with_timezone_opt(zone.clone()))
        }
        ArrowType::List(element) => {
            let list = array.as_list_opt::<i32>().ok_or_else(|| unexpected(array, data_type))?;
            let values = settled(list.values(), element.data_type(), clock, cut)?;
            Arc::new(
                ListArray::try_new(Arc::clone(element), list.offsets().clone(), values, list.nulls().cloned())
                    .map_err(damaged)?,
            )
        }
        ArrowType::Map(entries, sorted) => {
            let map = array.as_map_opt().ok_or_else(|| unexpected(array, data_type))?;
            let inner: ArrayRef = Arc::new(map.entries().clone());
            let inner = settled(&inner, entries.data_type(), clock, cut)?;
            Arc::new(
                MapArray::try_new(
                    Arc::clone(entries),
                    map.offsets().clone(),
                    inner.as_struct().clone(),
                    map.nulls().cloned(),
                    *sorted,
                )
                .map_err(damaged)?,
            )
        }
        // The decoder's unions are sparse: a member is null in the rows of the others.
        ArrowType::Struct(fields) if array.as_union_opt().is_some() => {
            let member =
                |(tag, field): (i8, &FieldRef)| settled(array.as_union().child(tag), field.data_type(), clock, cut);
            let members = (0..=i8::MAX).zip(fields).map(member).collect::<Result<Vec<_>, _>>()?;
            Arc::new(StructArray::try_new(fields.clone(), members, array.logical_nulls()).map_err(damaged)?)
        }
        ArrowType::Struct(fields) => {
            let from = array.as_struct_opt().filter(|from| from.num_columns() == fields.len());
            let from = from.ok_or_else(|| unexpected(array, data_type))?;
            let columns =
                from.columns().iter().zip(fields).map(|(column, field)| settled(column, field.data_type(), clock, cut));
            let columns = columns.collect::<Result<Vec<_>, _>>()?;
            Arc::new(StructArray::try_new(fields.clone(), columns, from.nulls().cloned()).map_err(damaged)?)
        }
        _ => return Err(unexpected(array, data_type)),
    })
}

fn unexpected(array: &ArrayRef, data_type: &ArrowType) -> DecodeFailure {
    damaged(format!("the decoder gave {} for {data_type}", array.data_type()))
}

#[cfg(test)]
mod tests {
    use arrow::datatypes::{TimeUnit, TimestampMicrosecondType};

    use super::*;

    fn micros(nanos: Vec<Option<i128>>) -> Result<Vec<Option<i64>>, DecodeFailure> {
        let decimals = Decimal128Array::from(nanos).with_precision_and_scale(38, NANO_DIGITS).unwrap();
        let settled = settled(
            &(Arc::new(decimals) as ArrayRef),
            &ArrowType::Timestamp(TimeUnit::Microsecond, None),
            &Clock::default(),
            &mut 0,
        )?;
        Ok(settled.as_primitive::<TimestampMicrosecondType>().iter().collect())
    }

    #[test]
    fn timestamps_before_1970_and_beyond_64_bits_of_nanoseconds_keep_their_microsecond() {
        let year_0001 = -62_135_596_800_000_000_000_i128;
        let year_9999 = 253_402_300_799_999_999_999_i128;
        assert_eq!(
            micros(vec![Some(-1), Some(-1_000), Some(1_999), None, Some(year_0001), Some(year_9999)]).unwrap(),
            [Some(-1), Some(-1), Some(1), None, Some(-62_135_596_800_000_000), Some(253_402_300_799_999_999)]
        );
        assert!(matches!(micros(vec![Some(i128::MAX)]), Err(DecodeFailure::Value(_))));
    }

    #[test]
    fn timestamps_that_lose_nanoseconds_are_counted() {
        let nanos = Decimal128Array::from(vec![Some(-1), Some(2_000), None, Some(2_500)]);
        let nanos: ArrayRef = Arc::new(nanos.with_precision_and_scale(38, NANO_DIGITS).unwrap());
        let mut cut = 0;
        settled(&nanos, &ArrowType::Timestamp(TimeUnit::Microsecond, None), &Clock::default(), &mut cut).unwrap();
        assert_eq!(cut, 2);
    }

    #[test]
    fn nested_timestamps_are_settled_too() {
        let stamp = ArrowType::Timestamp(TimeUnit::Microsecond, None);
        let nested = ArrowType::new_list(ArrowType::Struct(vec![Field::new("at", stamp, true)].into()), true);
        let made = arrow::array::new_null_array(&decoded(&nested), 3);
        assert_ne!(made.data_type(), &nested);
        assert_eq!(settled(&made, &nested, &Clock::default(), &mut 0).unwrap().data_type(), &nested);
    }
}
