//! Types of numbers and of what is computed with them: those of Hive, which are Spark's as well.

use skein_model::types::{DataType, MAX_DECIMAL_PRECISION};

use super::casts::{cast, folded};
use super::compare::{Family, family, wider_whole};
use super::term::{Constant, Form, Operation, Term};
use super::{Objection, Typed};
use crate::tree::Operator;

/// Digits behind the point that a quotient has at least, and that stay when a result has too many digits.
const LEAST_SCALE: i32 = 6;

/// An unsigned number as written.
pub(super) fn literal(number: &str) -> Typed {
    let too_long = || Objection::new(format!("{number} has too many digits"), "write it with at most 38 digits");
    if number.contains(['e', 'E']) {
        let value = number.parse().map_err(|_| too_long())?;
        return Ok(Term::constant(DataType::Double, Constant::Real(value)));
    }
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    let digits = format!("{whole}{fraction}");
    let digits = digits.trim_start_matches('0');
    let value: i128 = if digits.is_empty() { 0 } else { digits.parse().map_err(|_| too_long())? };
    if !number.contains('.')
        && let Ok(value) = i64::try_from(value)
    {
        let data_type = if i32::try_from(value).is_ok() { DataType::Int } else { DataType::BigInt };
        return Ok(Term::constant(data_type, Constant::Whole(value)));
    }
    let precision = u8::try_from(digits.len().max(fraction.len()).max(1)).map_err(|_| too_long())?;
    if precision > MAX_DECIMAL_PRECISION {
        return Err(too_long());
    }
    let scale = u8::try_from(fraction.len()).map_err(|_| too_long())?;
    Ok(Term::constant(DataType::Decimal { precision, scale }, Constant::Decimal(value)))
}

/// A value that can be computed with; texts become doubles.
pub(super) fn number(value: Term) -> Typed {
    match family(&value) {
        _ if value.is_null() => Ok(value),
        Family::Whole | Family::Real | Family::Decimal => Ok(value),
        Family::Text => folded(value, &DataType::Double),
        Family::Date | Family::Time => {
            let next = "compare it with a date or timestamp, or take year(x), month(x), unix_timestamp(x), …";
            Err(Objection::new(format!("nothing is added to or taken from {}", value.data_type), next))
        }
        _ => Err(Objection::new(format!("{} is not a number", value.data_type), "cast it to one")),
    }
}

pub(super) fn negate(value: Term) -> Typed {
    let value = number(value)?;
    let constant = match &value.form {
        Form::Constant(Constant::Whole(whole)) => whole.checked_neg().map(Constant::Whole),
        Form::Constant(Constant::Real(real)) => Some(Constant::Real(-real)),
        Form::Constant(Constant::Decimal(digits)) => Some(Constant::Decimal(-digits)),
        Form::Constant(Constant::Null) => Some(Constant::Null),
        _ => None,
    };
    let data_type = value.data_type.clone();
    Ok(match constant {
        Some(constant) => Term::constant(data_type, constant),
        None => Term::call(data_type, Operation::Negate, vec![value]),
    })
}

pub(super) fn binary(left: Term, operator: Operator, right: Term) -> Typed {
    let (left, right) = (number(left)?, number(right)?);
    let operation = match operator {
        Operator::Plus => Operation::Add,
        Operator::Minus => Operation::Subtract,
        Operator::Times => Operation::Multiply,
        Operator::Divide => Operation::Divide,
        _ => Operation::Remainder,
    };
    if left.is_null() || right.is_null() {
        return Ok(Term::null(if left.is_null() { right.data_type } else { left.data_type }));
    }
    let families = (family(&left), family(&right));
    let data_type = match families {
        (Family::Whole, Family::Whole) if operation == Operation::Divide => DataType::Double,
        (Family::Whole, Family::Whole) => wider_whole(&left.data_type, &right.data_type),
        (Family::Real, _) | (_, Family::Real) => {
            let double = left.data_type == DataType::Double || right.data_type == DataType::Double;
            if double || operation == Operation::Divide { DataType::Double } else { DataType::Float }
        }
        _ => {
            let (one, other) = (decimal_of(&left), decimal_of(&right));
            let result = result(one, &operation, other);
            let arguments = vec![cast(left, one.data_type()), cast(right, other.data_type())];
            return Ok(Term::call(result.data_type(), operation, arguments));
        }
    };
    let arguments = vec![cast(left, data_type.clone()), cast(right, data_type.clone())];
    Ok(Term::call(data_type, operation, arguments))
}

/// Digits of a decimal, all and behind the point.
#[derive(Debug, Clone, Copy)]
pub(super) struct Digits {
    precision: i32,
    scale: i32,
}

impl Digits {
    /// The decimal type that has them, or as many as there can be: digits behind the point are lost first.
    pub(super) fn data_type(self) -> DataType {
        let most = i32::from(MAX_DECIMAL_PRECISION);
        let (precision, scale) = if self.precision <= most {
            (self.precision, self.scale)
        } else {
            (most, (most - (self.precision - self.scale)).max(self.scale.min(LEAST_SCALE)))
        };
        let narrow = |number: i32| u8::try_from(number.clamp(0, most)).expect("38 is the most");
        DataType::Decimal { precision: narrow(precision.max(1)), scale: narrow(scale) }
    }
}

/// The decimal that a number is taken for: a whole number in the expression has as many digits as it is written with.
pub(super) fn decimal_of(value: &Term) -> Digits {
    let precision = match (&value.data_type, &value.form) {
        (DataType::Decimal { precision, scale }, _) => {
            return Digits { precision: i32::from(*precision), scale: i32::from(*scale) };
        }
        (_, Form::Constant(Constant::Whole(whole))) => {
            i32::try_from(whole.unsigned_abs().to_string().len()).expect("an i64 has at most 19 digits")
        }
        (DataType::TinyInt, _) => 3,
        (DataType::SmallInt, _) => 5,
        (DataType::Int, _) => 10,
        _ => 19,
    };
    Digits { precision, scale: 0 }
}

/// The decimal that holds the values of both.
pub(super) fn wider_decimal(one: Digits, other: Digits) -> DataType {
    let scale = one.scale.max(other.scale);
    let whole = (one.precision - one.scale).max(other.precision - other.scale);
    Digits { precision: whole + scale, scale }.data_type()
}

fn result(one: Digits, operation: &Operation, other: Digits) -> Digits {
    let whole = (one.precision - one.scale, other.precision - other.scale);
    let scale = one.scale.max(other.scale);
    match operation {
        Operation::Multiply => {
            Digits { precision: one.precision + other.precision + 1, scale: one.scale + other.scale }
        }
        Operation::Divide => {
            let scale = LEAST_SCALE.max(one.scale + other.precision + 1);
            Digits { precision: whole.0 + other.scale + scale, scale }
        }
        Operation::Remainder => Digits { precision: whole.0.min(whole.1) + scale, scale },
        _ => Digits { precision: whole.0.max(whole.1) + scale + 1, scale },
    }
}

/// `round(x, digits)` of a decimal: as many digits behind the point as are asked for, and one more before it.
pub(super) fn rounded(data_type: &DataType, digits: i64) -> DataType {
    let DataType::Decimal { precision, scale } = *data_type else { return data_type.clone() };
    let (precision, scale) = (i32::from(precision), i32::from(scale));
    let kept = i32::try_from(digits.clamp(-38, 38)).expect("it is clamped").min(scale);
    let whole = precision - scale + 1;
    if kept < 0 {
        return Digits { precision: whole.max(1 - kept), scale: 0 }.data_type();
    }
    Digits { precision: whole + kept, scale: kept }.data_type()
}
