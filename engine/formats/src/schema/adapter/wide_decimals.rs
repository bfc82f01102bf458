//! Reads decimals of more than 38 digits, such as BigQuery's `BIGNUMERIC`, as strings or as decimals that hold their values.

use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray, Decimal128Array, StringArray};
use arrow::datatypes::{Decimal256Type, i256};
use arrow::error::ArrowError;
use skein_engine_rows::types::decimal_text;
use skein_model::types::DataType;

/// Converts decimals with `from` digits behind the point. Avro's reader gives their bytes, the highest first.
pub(super) fn convert(array: &ArrayRef, from: i8, to: &DataType) -> Result<ArrayRef, ArrowError> {
    let values: Vec<Option<i256>> = match array.as_binary_opt::<i32>() {
        Some(stored) => stored.iter().map(|bytes| bytes.map(of_bytes).transpose()).collect::<Result<_, _>>()?,
        None => array.as_primitive::<Decimal256Type>().iter().collect(),
    };
    let from = from.unsigned_abs();
    let DataType::Decimal { precision, scale } = *to else {
        let strings: StringArray =
            values.iter().map(|value| value.map(|value| decimal_text(value, from.into()))).collect();
        return Ok(Arc::new(strings));
    };
    let fit = |value: i256| {
        narrowed(value, from, precision, scale).ok_or_else(|| {
            ArrowError::CastError(format!(
                "a value does not fit {to} exactly, and Iceberg's decimals have at most 38 digits; \
                 cast or describe the column as another decimal, or as a string"
            ))
        })
    };
    let decimals =
        values.into_iter().map(|value| value.map(fit).transpose()).collect::<Result<Decimal128Array, _>>()?;
    Ok(Arc::new(decimals.with_precision_and_scale(precision, scale.cast_signed())?))
}

fn of_bytes(bytes: &[u8]) -> Result<i256, ArrowError> {
    let is_negative = bytes.first().is_some_and(|first| *first >= 0x80);
    let mut number = [if is_negative { 0xff } else { 0 }; size_of::<i256>()];
    let start = number.len().checked_sub(bytes.len());
    let start = start.ok_or_else(|| ArrowError::CastError("a decimal has more than 256 bits".to_owned()))?;
    number[start..].copy_from_slice(bytes);
    Ok(i256::from_be_bytes(number))
}

fn narrowed(value: i256, from: u8, precision: u8, scale: u8) -> Option<i128> {
    let factor = i256::from_i128(10).checked_pow(from.abs_diff(scale).into())?;
    if from > scale && value.checked_rem(factor)? != i256::ZERO {
        return None;
    }
    let scaled = if from > scale { value.checked_div(factor) } else { value.checked_mul(factor) };
    scaled?.to_i128().filter(|scaled| scaled.unsigned_abs() < 10_u128.pow(precision.into()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_is_narrowed_only_if_it_stays_the_same() {
        let number = |text: &str| i256::from_string(text).unwrap();
        let twelve_and_a_half = number(&format!("125{}", "0".repeat(37)));
        assert_eq!(narrowed(twelve_and_a_half, 38, 38, 9), Some(12_500_000_000));
        assert_eq!(narrowed(twelve_and_a_half, 38, 38, 0), None);
        assert_eq!(narrowed(twelve_and_a_half, 38, 2, 1), None);
        assert_eq!(narrowed(number("-7"), 0, 5, 2), Some(-700));
        assert_eq!(of_bytes(&[0xff, 0x38]).unwrap(), number("-200"));
        assert_eq!(decimal_text(number("-5"), 3), "-0.005");
        assert_eq!(decimal_text(i256::MAX, 38).replace('.', ""), i256::MAX.to_string());
    }
}
