//! Arithmetic. Whole numbers wrap round at the ends of their type, as Java's do; a division by zero is null.

use skein_expr::typed::Operation;
use skein_expr::typed::numbers::{decimal, real_text};
use skein_model::types::DataType;

use super::evaluate::Call;
use super::values::{Column, Value, Why, decimals as digits, reals, truths, wholes};
use super::{compare, decimals};
use crate::types::narrow;

/// The nearest value of a `float`, for that type.
pub(super) fn rounded_real(value: f64, to: &DataType) -> f64 {
    // The nearest float is meant.
    if *to == DataType::Float { f64::from(value as f32) } else { value }
}

pub(super) fn scale(data_type: &DataType) -> u8 {
    match data_type {
        DataType::Decimal { scale, .. } => *scale,
        _ => 0,
    }
}

pub(super) fn result(call: &Call<'_>, operation: &Operation) -> Result<Column, Why> {
    let first = call.at(0)?;
    match operation {
        Operation::Add | Operation::Subtract | Operation::Multiply | Operation::Divide | Operation::Remainder => {
            binary(call, operation)
        }
        Operation::Mean => mean(call),
        Operation::Sign => {
            // Hive takes whatever is not greater than zero, and not equal to it, for negative.
            reals(call.rows, |row| {
                Ok(first.real(row).map(|value| match value {
                    _ if value > 0.0 => 1.0,
                    _ if value == 0.0 => 0.0,
                    _ => -1.0,
                }))
            })
        }
        Operation::IsNan => truths(call.rows, |row| Ok(Some(first.real(row).is_some_and(f64::is_nan)))),
        _ => match &first.column {
            Column::Whole(_) => {
                let keep = kept(call);
                wholes(call.rows, |row| {
                    Ok(first.whole(row).map(|value| narrow(whole(operation, value, keep), call.to)))
                })
            }
            Column::Decimal(_) => {
                let (keep, from) = (kept(call), scale(call.from[0]));
                digits(call.rows, |row| {
                    Ok(first.decimal(row).and_then(|value| match operation {
                        Operation::Negate => Some(-value),
                        Operation::Absolute => Some(value.abs()),
                        Operation::Floor => Some(decimals::whole(value, from, false)),
                        Operation::Ceiling => Some(decimals::whole(value, from, true)),
                        Operation::Truncate => Some(decimals::truncated(value, from, keep)),
                        Operation::Round { to_even } => decimals::rounded(value, from, keep, *to_even, call.to),
                        _ => None,
                    }))
                })
            }
            _ if matches!(operation, Operation::Floor | Operation::Ceiling) => wholes(call.rows, |row| {
                let up = *operation == Operation::Ceiling;
                // Java saturates in the same way.
                Ok(first.real(row).map(|value| if up { value.ceil() } else { value.floor() } as i64))
            }),
            _ => {
                let keep = kept(call);
                let is_float = *call.to == DataType::Float;
                reals(call.rows, |row| Ok(first.real(row).map(|value| real(operation, value, keep, is_float))))
            }
        },
    }
}

/// The second argument of `round` and `trunc`, which is the same for all rows.
fn kept(call: &Call<'_>) -> i64 {
    call.arguments.get(1).and_then(|digits| digits.whole(0)).unwrap_or(0)
}

fn whole(operation: &Operation, value: i64, keep: i64) -> i64 {
    match operation {
        Operation::Negate => value.wrapping_neg(),
        Operation::Absolute => value.wrapping_abs(),
        Operation::Round { .. } | Operation::Truncate if keep < 0 => {
            let value = i128::from(value);
            let cut = match operation {
                Operation::Round { to_even } => {
                    let whole = DataType::Decimal { precision: 38, scale: 0 };
                    decimals::rounded(value, 0, keep, *to_even, &whole).unwrap_or(0)
                }
                _ => decimals::truncated(value, 0, keep),
            };
            // It wraps round, as in Java.
            cut as i64
        }
        _ => value,
    }
}

fn real(operation: &Operation, value: f64, keep: i64, is_float: bool) -> f64 {
    match operation {
        Operation::Negate => -value,
        Operation::Absolute => value.abs(),
        _ if !value.is_finite() => value,
        _ => rounded(operation, value, keep, is_float),
    }
}

/// Rounds the digits that the number is written with, not those that it has in binary.
fn rounded(operation: &Operation, value: f64, keep: i64, is_float: bool) -> f64 {
    // A double has no digit that far behind the point which could be asked for, nor one that far before it.
    let Ok(keep) = i32::try_from(keep.clamp(-310, 340)) else { return value };
    let text = real_text(value, is_float);
    let (number, exponent) = text.split_once('E').unwrap_or((&text, "0"));
    let exponent: i32 = exponent.parse().unwrap_or(0);
    let behind = number.split_once('.').map_or(0, |(_, digits)| digits.len());
    let behind = i32::try_from(behind).unwrap_or(0) - exponent;
    if behind <= keep {
        return value + 0.0;
    }
    // The digits as a whole number, and how many of them go.
    let all = decimal(&number.replace('.', ""), 0).unwrap_or(0);
    let cut = i64::from(behind - keep);
    let kept = match operation {
        Operation::Round { to_even } => {
            let whole = DataType::Decimal { precision: 38, scale: 0 };
            decimals::rounded(all, 0, -cut, *to_even, &whole).unwrap_or(0)
        }
        _ => decimals::truncated(all, 0, -cut),
    };
    format!("{kept}e{}", -behind).parse::<f64>().map_or(value, |value| value + 0.0)
}

fn binary(call: &Call<'_>, operation: &Operation) -> Result<Column, Why> {
    let (one, other) = (call.at(0)?, call.at(1)?);
    match &one.column {
        Column::Whole(_) => wholes(call.rows, |row| {
            let (Some(one), Some(other)) = (one.whole(row), other.whole(row)) else { return Ok(None) };
            Ok(match operation {
                Operation::Add => Some(one.wrapping_add(other)),
                Operation::Subtract => Some(one.wrapping_sub(other)),
                Operation::Multiply => Some(one.wrapping_mul(other)),
                _ if other == 0 => None,
                _ => Some(one.wrapping_rem(other)),
            }
            .map(|value| narrow(value, call.to)))
        }),
        Column::Decimal(_) => {
            let scales = (scale(call.from[0]), scale(call.from[1]));
            digits(call.rows, |row| {
                let (Some(one), Some(other)) = (one.decimal(row), other.decimal(row)) else { return Ok(None) };
                Ok(decimals::computed(operation, (one, scales.0), (other, scales.1), call.to))
            })
        }
        _ => reals(call.rows, |row| {
            let (Some(one), Some(other)) = (one.real(row), other.real(row)) else { return Ok(None) };
            Ok(match operation {
                Operation::Add => Some(one + other),
                Operation::Subtract => Some(one - other),
                Operation::Multiply => Some(one * other),
                _ if compare::reals(other, 0.0).is_eq() => None,
                Operation::Divide => Some(one / other),
                _ => Some(one % other),
            }
            .map(|value| rounded_real(value, call.to)))
        }),
    }
}

fn mean(call: &Call<'_>) -> Result<Column, Why> {
    let (sum, count): (&Value, &Value) = (call.at(0)?, call.at(1)?);
    if let Column::Decimal(_) = sum.column {
        let from = scale(call.from[0]);
        return digits(call.rows, |row| {
            let (Some(sum), Some(count)) = (sum.decimal(row), count.whole(row)) else { return Ok(None) };
            Ok(decimals::computed(&Operation::Divide, (sum, from), (i128::from(count), 0), call.to))
        });
    }
    reals(call.rows, |row| Ok(sum.real(row).zip(count.real(row)).map(|(sum, count)| sum / count)))
}
