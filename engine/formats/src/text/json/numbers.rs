//! Numbers of JSON, and what stands in their place, as Hive's versions make numbers of them.
//!
//! In: values. Out: numbers, and whether they are what was written. Not here: the columns that they go to (`json`).

use skein_engine_rows::types::{integer_range, narrow};
use skein_model::connection::HiveVersion;
use skein_model::types::DataType;

use super::tree::Json;
use crate::schema::scalars;

/// Hive 2 and 3 take numbers up to this for a `tinyint`, and show the larger ones as negative.
const MOST_OF_A_BYTE: i128 = 255;

/// A number, and whether it is what was written.
#[derive(Debug, PartialEq)]
pub(in crate::text) struct Made<T> {
    pub(in crate::text) value: T,
    pub(in crate::text) kept: bool,
}

/// An integer of `data_type`; none if the version fails at the value, or, where nobody said which it is, if it says something else.
pub(in crate::text) fn whole(value: &Json<'_>, data_type: &DataType, version: HiveVersion) -> Option<Made<i64>> {
    let wide = *data_type == DataType::BigInt;
    let made = match value {
        Json::Number(digits) => Parsed::of(digits)?,
        Json::Text(text) if matches!(version, HiveVersion::V4 | HiveVersion::Any) => {
            match Parsed::of_text(text, wide) {
                Some(parsed) => parsed,
                None if version == HiveVersion::V4 => Parsed::Wrong(0),
                None => return None,
            }
        }
        Json::Bool(flag) if version == HiveVersion::V4 => Parsed::Wrong(i64::from(*flag)),
        _ => return None,
    };
    let within = |value: i128| i64::try_from(value).is_ok_and(|value| integer_range(data_type).contains(&value));
    if let Some(exact) = made.exact().filter(|exact| within(*exact)) {
        return Some(Made { value: i64::try_from(exact).ok()?, kept: true });
    }
    if version == HiveVersion::V4 {
        // Java's casts: the lowest bits count.
        let value = if wide { made.long() } else { i64::from(made.int()) };
        return Some(Made { value: narrow(value, data_type), kept: false });
    }
    let near = made.near()?;
    let byte = *data_type == DataType::TinyInt && (i128::from(i8::MIN)..=MOST_OF_A_BYTE).contains(&near);
    (within(near) || byte)
        .then(|| i64::try_from(near).ok())?
        .map(|near| Made { value: narrow(near, data_type), kept: false })
}

/// A floating-point number; none as with [`whole`].
pub(in crate::text) fn floating(value: &Json<'_>, version: HiveVersion) -> Option<Made<f64>> {
    let newer = matches!(version, HiveVersion::V4 | HiveVersion::Any);
    let number = match value {
        Json::Number(digits) => digits.parse().ok(),
        Json::Text(text) if newer => scalars::double(text.trim_matches(|c| c <= ' ').as_bytes()),
        _ => None,
    };
    match (number, value) {
        (Some(value), _) => Some(Made { value, kept: true }),
        (None, Json::Bool(flag)) if version == HiveVersion::V4 => {
            Some(Made { value: f64::from(u8::from(*flag)), kept: false })
        }
        (None, Json::Text(_)) if version == HiveVersion::V4 => Some(Made { value: 0.0, kept: false }),
        _ => None,
    }
}

/// What a text is as a number.
enum Parsed {
    /// An integer.
    Integer(i128),
    /// The lowest bits of an integer that is too long.
    Longer(i64),
    /// A number with a fraction or an exponent.
    Fraction(f64),
    /// What stands for something that is no number.
    Wrong(i64),
}

impl Parsed {
    /// A number as JSON has it.
    fn of(digits: &str) -> Option<Self> {
        if digits.contains(['.', 'e', 'E']) {
            return digits.parse().ok().map(Self::Fraction);
        }
        Some(digits.parse().map_or_else(|_| Self::Longer(lowest_bits(digits)), Self::Integer))
    }

    /// A number within a text, as Hive 4 looks for it.
    fn of_text(text: &str, wide: bool) -> Option<Self> {
        let text = text.trim_matches(|c| c <= ' ');
        let digits = text.strip_prefix(['+', '-']).unwrap_or(text);
        let text = text.strip_prefix('+').unwrap_or(text);
        if !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit()) {
            let exact: i128 = text.parse().ok()?;
            let fits = if wide { i64::try_from(exact).is_ok() } else { i32::try_from(exact).is_ok() };
            return fits.then_some(Self::Integer(exact));
        }
        scalars::double(text.as_bytes()).map(Self::Fraction)
    }

    /// The value, if it is an integer.
    fn exact(&self) -> Option<i128> {
        match self {
            Self::Integer(value) => Some(*value),
            _ => None,
        }
    }

    /// The integer next to it towards zero.
    fn near(&self) -> Option<i128> {
        match self {
            Self::Integer(value) => Some(*value),
            // The fraction is truncated.
            Self::Fraction(value) if value.is_finite() => {
                // The first number beyond 64 bits is taken for the last within them.
                let beyond = *value == 2_f64.powi(63);
                Some(if beyond { i64::MAX.into() } else { *value as i128 })
            }
            _ => None,
        }
    }

    // So Java casts.
    fn int(&self) -> i32 {
        match self {
            Self::Integer(value) => *value as i32,
            Self::Longer(value) | Self::Wrong(value) => *value as i32,
            Self::Fraction(value) => *value as i32,
        }
    }

    // So Java casts.
    fn long(&self) -> i64 {
        match self {
            Self::Integer(value) => *value as i64,
            Self::Longer(value) | Self::Wrong(value) => *value,
            Self::Fraction(value) => *value as i64,
        }
    }
}

fn lowest_bits(digits: &str) -> i64 {
    let negative = digits.starts_with('-');
    let digits = digits.bytes().filter(u8::is_ascii_digit);
    let value = digits.fold(0_i64, |value, digit| value.wrapping_mul(10).wrapping_add(i64::from(digit - b'0')));
    if negative { value.wrapping_neg() } else { value }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn integers_are_made_as_each_version_makes_them() {
        let text = |text: &'static str| Json::Text(text.into());
        let kept = |value| Some(Made { value, kept: true });
        let near = |value| Some(Made { value, kept: false });
        use HiveVersion::{Any, V2, V4};
        #[allow(clippy::type_complexity, reason = "a table of cases")]
        let table: &[(Json<'_>, DataType, [Option<Made<i64>>; 3])] = &[
            (Json::Number("5"), DataType::Int, [kept(5), kept(5), kept(5)]),
            (Json::Number("5.7"), DataType::Int, [near(5), near(5), near(5)]),
            (Json::Number("200"), DataType::TinyInt, [near(-56), near(-56), near(-56)]),
            (Json::Number("256"), DataType::TinyInt, [None, None, near(0)]),
            (Json::Number("99999999999"), DataType::Int, [None, None, near(1_215_752_191)]),
            (Json::Number("1e19"), DataType::BigInt, [None, None, near(i64::MAX)]),
            (Json::Number("99999999999999999999"), DataType::BigInt, [None, None, near(7_766_279_631_452_241_919)]),
            (Json::Number("9223372036854775807.5"), DataType::BigInt, [near(i64::MAX), near(i64::MAX), near(i64::MAX)]),
            (text("5"), DataType::Int, [None, kept(5), kept(5)]),
            (text(" +7 "), DataType::Int, [None, kept(7), kept(7)]),
            (text("x"), DataType::Int, [None, None, near(0)]),
            (text("2147483648"), DataType::Int, [None, None, near(0)]),
            (text("+-2854775808"), DataType::Int, [None, None, near(i32::MIN.into())]),
            (Json::Bool(true), DataType::Int, [None, None, near(1)]),
        ];
        for (value, data_type, expected) in table {
            for (version, expected) in [V2, Any, V4].into_iter().zip(expected) {
                assert_eq!(whole(value, data_type, version), *expected, "{value:?} {data_type} {version}");
            }
        }
    }
}
