//! Decimals in a type of another precision or scale, as Hive shows them.
//!
//! In: a whole number and how many of its digits stand behind the point. Out: the number in the wanted type, or none. Hive rounds half
//! away from zero, and shows null for what has too many digits before the point.

/// What becomes of a decimal.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Fit {
    /// It has the same value.
    Same(i128),
    /// It was rounded.
    Rounded(i128),
    /// It does not fit.
    None,
}

/// `value`, of whose digits `from` stand behind the point, as a `decimal(precision,scale)`.
pub(crate) fn fitted(value: i128, from: u64, precision: u8, scale: u8) -> Fit {
    let power = |digits: u64| u32::try_from(digits).ok().and_then(|digits| 10_i128.checked_pow(digits));
    let limit = power(precision.into()).unwrap_or(i128::MAX);
    let (settled, rounded) = match u64::from(scale).checked_sub(from) {
        Some(more) => (power(more).and_then(|power| value.checked_mul(power)), false),
        None => match power(from - u64::from(scale)) {
            Some(power) => {
                let (whole, rest) = (value / power, value % power);
                let up = if rest.unsigned_abs() >= power.unsigned_abs().div_ceil(2) { value.signum() } else { 0 };
                (Some(whole + up), rest != 0)
            }
            None => (Some(0), value != 0),
        },
    };
    match settled {
        Some(settled) if settled.unsigned_abs() < limit.unsigned_abs() => {
            if rounded {
                Fit::Rounded(settled)
            } else {
                Fit::Same(settled)
            }
        }
        // Nothing times any power of ten is nothing.
        None if value == 0 => Fit::Same(0),
        _ => Fit::None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decimals_are_rounded_as_hive_does_or_do_not_fit() {
        for (value, from, to, expected) in [
            (1_022, 2, (10, 3), Fit::Same(10_220)),
            (1_025, 2, (5, 1), Fit::Rounded(103)),
            (-1_025, 2, (5, 1), Fit::Rounded(-103)),
            (1_024, 2, (5, 1), Fit::Rounded(102)),
            (1_020, 2, (5, 1), Fit::Same(102)),
            (1_025, 2, (3, 2), Fit::None),
            (95, 1, (1, 0), Fit::None),
            (94, 1, (1, 0), Fit::Rounded(9)),
            (i128::MAX, 0, (38, 38), Fit::None),
            (0, 0, (38, 38), Fit::Same(0)),
            (5, 60, (10, 2), Fit::Rounded(0)),
        ] {
            assert_eq!(fitted(value, from, to.0, to.1), expected, "{value} {from} {to:?}");
        }
    }
}
