//! Tells whether the result that Hive gives for one operation has lost its input.

use std::cmp::Ordering;

use skein_expr::typed::Operation;
use skein_model::types::DataType;

use crate::expression::casts::parsed_time;
use crate::expression::evaluate::Call;
use crate::expression::values::{Column, Value};
use crate::spelled::rank_of_values;

/// Hive casts all but a few strings to true, even `n` and `f`. These are the ones that mean it.
const TRUE_WORDS: [&str; 6] = ["true", "t", "yes", "y", "on", "1"];

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Fault {
    /// Hive and Spark give null, which an expression can expect.
    Null,
    /// They give another value, such as a number that has wrapped around.
    Changed,
    /// Their versions read the string as different days.
    Doubt,
    /// They put "10" before "9".
    Misordered,
    /// They return a large integer as the nearest double.
    Rounded,
}

pub(super) fn can_fail(operation: &Operation) -> bool {
    use Operation::{
        Absolute, Add, AddDays, Cast, Ceiling, Divide, Floor, MakeDate, Multiply, Negate, ParseTime, ReadTime, Round,
        Subtract, TimeOf,
    };
    let computes = matches!(operation, Add | Subtract | Multiply | Divide | Negate | Absolute | AddDays(_));
    let rounds = matches!(operation, Round { .. } | Floor | Ceiling);
    computes || rounds || matches!(operation, Cast | MakeDate | ReadTime(_) | ParseTime(_) | TimeOf(_))
}

pub(super) fn fault(call: &Call<'_>, operation: &Operation, result: &Value, row: usize) -> Option<Fault> {
    if !result.is_null(row) {
        return is_changed(call, operation, result, row).then_some(Fault::Changed);
    }
    // A blank string has no value to lose.
    let is_absent = |value: &Value| value.is_null(row) || value.text(row).is_some_and(|text| text.trim().is_empty());
    // Only decimals overflow in a division. Any other null comes from a division by zero, which has no result.
    let is_undefined = *operation == Operation::Divide && call.arguments[1].decimal(row).is_none_or(|by| by == 0);
    if is_undefined || call.arguments.iter().any(is_absent) {
        return None;
    }
    let casts_to_time = *operation == Operation::Cast
        && matches!(call.to, DataType::Date | DataType::Timestamp | DataType::TimestampTz);
    let is_in_doubt =
        casts_to_time && call.arguments[0].text(row).is_some_and(|text| parsed_time(text, call.to).is_err());
    Some(if is_in_doubt { Fault::Doubt } else { Fault::Null })
}

/// Whether a string may spell a value of another order. An ISO date is meant to be compared as it is written.
pub(super) fn may_be_misordered(text: &str) -> bool {
    let is_iso = matches!(text.as_bytes(), [b'0'..=b'9', _, _, _, b'-', _, _, b'-', _, b'0'..=b'9', ..]);
    !is_iso && text.bytes().any(|byte| byte.is_ascii_digit())
}

/// Whether two of the `strings` spell numbers or times that have another order.
pub(super) fn is_misordered(strings: &[&Value], row: usize) -> bool {
    let texts = || strings.iter().filter_map(|value| value.text(row)).filter(|text| may_be_misordered(text));
    let is_later = |one: &str, other: &str| rank_of_values(one, other, true) == Some(Ordering::Less);
    texts().any(|one| texts().any(|other| one < other && is_later(one, other)))
}

fn is_changed(call: &Call<'_>, operation: &Operation, result: &Value, row: usize) -> bool {
    let first = &call.arguments[0];
    match result.column {
        Column::Whole(_) => is_wrapped(call, operation, result, row) == Some(true),
        Column::Real(_) => {
            let is_infinite = |value: &Value| {
                value.real(row).is_some_and(f64::is_infinite)
                    || value.text(row).is_some_and(|text| text.contains("Inf"))
            };
            is_infinite(result) && !call.arguments.iter().any(is_infinite)
        }
        Column::Truth(_) => {
            let is_meant = |text: &str| TRUE_WORDS.iter().any(|word| word.eq_ignore_ascii_case(text.trim()));
            result.truth(row) == Some(true) && first.text(row).is_some_and(|text| !is_meant(text))
        }
        _ => first.binary(row).is_some_and(|bytes| str::from_utf8(bytes).is_err()),
    }
}

/// `None` for operations that give null rather than wrap around.
fn is_wrapped(call: &Call<'_>, operation: &Operation, result: &Value, row: usize) -> Option<bool> {
    let found = i128::from(result.whole(row)?);
    if let Some(real) = call.arguments[0].real(row) {
        let rounded = match operation {
            Operation::Floor => real.floor(),
            Operation::Ceiling => real.ceil(),
            _ => real.trunc(),
        };
        return Some(real.is_nan() || rounded as i128 != found);
    }
    let argument = |place: usize| call.arguments[place].whole(row).map(i128::from);
    let exact = match operation {
        Operation::Add => argument(0)? + argument(1)?,
        Operation::Subtract => argument(0)? - argument(1)?,
        Operation::Multiply => argument(0)? * argument(1)?,
        Operation::Negate => -argument(0)?,
        Operation::Absolute => argument(0)?.abs(),
        Operation::Cast if call.from[0].is_number() && call.to.is_number() => argument(0)?,
        // Rounding at most doubles a number, so an overflow changes its sign.
        Operation::Round { .. } => return Some(argument(0)?.signum() * found < 0),
        _ => return None,
    };
    Some(exact != found)
}
