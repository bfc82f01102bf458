//! Arithmetic of decimals: exact, then rounded once, with halves away from zero. What has too many digits is null.

use std::cmp::Ordering;

use arrow::datatypes::i256;
use skein_expr::typed::Operation;
use skein_model::types::DataType;

fn power(exponent: u8) -> i256 {
    (0..exponent).fold(i256::ONE, |product, _| product.wrapping_mul(i256::from_i128(10)))
}

/// The value of digits with more of them behind the point; at most 38 are added to at most 38.
fn widened(digits: i128, from: u8, to: u8) -> i256 {
    i256::from_i128(digits).wrapping_mul(power(to.saturating_sub(from)))
}

pub(super) fn compare(one: (i128, u8), other: (i128, u8)) -> Ordering {
    if one.1 == other.1 {
        return one.0.cmp(&other.0);
    }
    let scale = one.1.max(other.1);
    widened(one.0, one.1, scale).cmp(&widened(other.0, other.1, scale))
}

/// `dividend / divisor`, to the nearest whole number.
fn quotient(dividend: i256, divisor: i256) -> Option<i256> {
    let (whole, rest) = (dividend.checked_div(divisor)?, dividend.checked_rem(divisor)?);
    let size = |number: i256| if number.is_negative() { number.wrapping_neg() } else { number };
    // Half of the divisor or more, without doubling the rest, which might not fit.
    if size(rest) < size(divisor).wrapping_sub(size(rest)) {
        return Some(whole);
    }
    let away = if dividend.is_negative() == divisor.is_negative() { i256::ONE } else { i256::MINUS_ONE };
    Some(whole.wrapping_add(away))
}

/// The digits, if a decimal of this precision holds them.
fn fitting(digits: i256, precision: u8) -> Option<i128> {
    let digits = digits.to_i128()?;
    (digits.unsigned_abs() < 10_u128.pow(u32::from(precision.min(38)))).then_some(digits)
}

fn parts(data_type: &DataType) -> (u8, u8) {
    match data_type {
        DataType::Decimal { precision, scale } => (*precision, *scale),
        _ => (38, 0),
    }
}

/// Digits of one type as those of another; null if they do not fit.
pub(super) fn rescaled(digits: i128, from: u8, to: &DataType) -> Option<i128> {
    let (precision, scale) = parts(to);
    let digits = if scale >= from {
        widened(digits, from, scale)
    } else {
        quotient(i256::from_i128(digits), power(from - scale))?
    };
    fitting(digits, precision)
}

/// A sum, difference, product, quotient or remainder of digits with their types.
pub(super) fn computed(operation: &Operation, one: (i128, u8), other: (i128, u8), to: &DataType) -> Option<i128> {
    let (precision, scale) = parts(to);
    let common = one.1.max(other.1);
    let (left, right) = (widened(one.0, one.1, common), widened(other.0, other.1, common));
    let (exact, exact_scale) = match operation {
        Operation::Add => (left.checked_add(right)?, common),
        Operation::Subtract => (left.checked_sub(right)?, common),
        Operation::Multiply => (i256::from_i128(one.0).checked_mul(i256::from_i128(other.0))?, one.1 + other.1),
        Operation::Remainder => (left.checked_rem(right)?, common),
        _ => {
            // What does not fit here has more than 38 digits in the end.
            let (dividend, divisor) = (i256::from_i128(one.0), i256::from_i128(other.0));
            let shift = i32::from(scale) + i32::from(other.1) - i32::from(one.1);
            let by = power(u8::try_from(shift.unsigned_abs()).ok()?);
            let exact = if shift >= 0 {
                quotient(dividend.checked_mul(by)?, divisor)?
            } else {
                quotient(dividend, divisor.checked_mul(by)?)?
            };
            return fitting(exact, precision);
        }
    };
    let digits = match exact_scale.cmp(&scale) {
        Ordering::Greater => quotient(exact, power(exact_scale - scale))?,
        _ => exact.checked_mul(power(scale - exact_scale))?,
    };
    fitting(digits, precision)
}

/// Rounded to so many digits behind the point, in a type that may have fewer of them.
pub(super) fn rounded(digits: i128, from: u8, keep: i64, to_even: bool, to: &DataType) -> Option<i128> {
    let (precision, scale) = parts(to);
    let cut = u8::try_from((i64::from(from) - keep).clamp(0, 39)).ok()?;
    let unit = power(cut);
    let exact = i256::from_i128(digits);
    let mut whole = quotient(exact, unit)?;
    let half = exact.checked_rem(unit)?.wrapping_mul(i256::from_i128(2));
    let is_half = cut > 0 && (half == unit || half == unit.wrapping_neg());
    if to_even && is_half && whole.checked_rem(i256::from_i128(2))? != i256::ZERO {
        whole = whole.wrapping_sub(if digits < 0 { i256::MINUS_ONE } else { i256::ONE });
    }
    // `keep` digits behind the point, of which the type has `scale`.
    let rounded = i64::from(from) - i64::from(cut);
    let more = u8::try_from(i64::from(scale) - rounded).ok()?;
    fitting(whole.checked_mul(power(more))?, precision)
}

/// Without the digits after so many behind the point.
pub(super) fn truncated(digits: i128, scale: u8, keep: i64) -> i128 {
    let cut = u32::try_from((i64::from(scale) - keep).clamp(0, 39)).unwrap_or(39);
    let Some(unit) = 10_i128.checked_pow(cut) else { return 0 };
    digits - digits % unit
}

/// The whole number below or above, in a type without digits behind the point.
pub(super) fn whole(digits: i128, scale: u8, up: bool) -> i128 {
    let unit = 10_i128.pow(u32::from(scale.min(38)));
    let down = digits.div_euclid(unit);
    if up && digits.rem_euclid(unit) != 0 { down + 1 } else { down }
}

/// The nearest double.
pub(super) fn real(digits: i128, scale: u8) -> f64 {
    const EXACT: u128 = 1 << 53;
    if digits.unsigned_abs() < EXACT && scale <= 22 {
        #[allow(clippy::cast_precision_loss, reason = "both are held exactly, so the quotient is the nearest double")]
        return digits as f64 / 10_f64.powi(i32::from(scale));
    }
    format!("{digits}e-{scale}").parse().expect("digits and an exponent are a number")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn decimal(precision: u8, scale: u8) -> DataType {
        DataType::Decimal { precision, scale }
    }

    #[test]
    fn results_are_rounded_once_and_null_when_too_long() {
        let third = computed(&Operation::Divide, (100, 2), (3, 0), &decimal(14, 6));
        assert_eq!(third, Some(333_333));
        assert_eq!(computed(&Operation::Divide, (1, 0), (0, 0), &decimal(14, 6)), None);
        assert_eq!(computed(&Operation::Divide, (-5, 1), (100, 0), &decimal(10, 2)), Some(-1));
        let nines = 10_i128.pow(38) - 1;
        assert_eq!(computed(&Operation::Add, (nines, 0), (1, 0), &decimal(38, 0)), None);
        assert_eq!(computed(&Operation::Multiply, (nines, 38), (nines, 38), &decimal(38, 38)), Some(nines - 1));
        assert_eq!(computed(&Operation::Remainder, (-150, 2), (4, 1), &decimal(2, 2)), Some(-30));
    }

    #[test]
    fn halves_go_away_from_zero_or_to_the_even_digit() {
        let round = |digits, keep, even| rounded(digits, 2, keep, even, &decimal(10, 1));
        assert_eq!([round(225, 1, false), round(225, 1, true), round(235, 1, true)], [Some(23), Some(22), Some(24)]);
        assert_eq!([round(-225, 1, false), round(-225, 1, true)], [Some(-23), Some(-22)]);
        assert_eq!(rounded(9_999_999_999, 2, -1, false, &decimal(9, 0)), Some(100_000_000));
        assert_eq!([whole(-250, 2, false), whole(-250, 2, true), whole(200, 2, true)], [-3, -2, 2]);
        assert_eq!([truncated(-275, 2, 1), truncated(275, 2, -5)], [-270, 0]);
    }
}
