//! Least and greatest values: one form for what batches find and for what engines print.
//!
//! In: values, or the texts that SQL engines print them as. Out: an order, and one text for each value.

use std::cmp::Ordering;
use std::fmt;

use crate::time::civil::{DAY_MICROS, date_text, parse_clock, parse_date, timestamp_text};
use crate::types::{DataType, decimal_text};

/// Characters of a text that are compared and shown; what is cut is cut on both sides.
pub const MAX_SHOWN: usize = 256;
/// Most digits of decimals that are added up: ten thousand million of them fit into 38.
const MAX_SUMMED_DIGITS: u8 = 28;

/// A value that has an order.
#[derive(Debug, Clone, PartialEq)]
pub enum Value {
    /// A whole number, or a decimal without its point.
    Number {
        /// All digits.
        unscaled: i128,
        /// How many of them are behind the point.
        scale: u8,
    },
    /// A `float`.
    Single(f32),
    /// A `double`.
    Double(f64),
    /// Days since 1970-01-01.
    Date(i64),
    /// Microseconds since 1970-01-01 00:00.
    Time(i64),
    /// A text, cut after [`MAX_SHOWN`] characters.
    Text(String),
}

/// Whether least and greatest value of such columns are compared.
#[must_use]
pub fn has_bounds(kind: &DataType) -> bool {
    kind.is_primitive() && !matches!(kind, DataType::Boolean | DataType::Binary | DataType::Time | DataType::Uuid)
}

/// Whether values of such columns are added up: without rounding, and without passing 38 digits.
#[must_use]
pub fn has_sum(kind: &DataType) -> bool {
    match kind {
        DataType::TinyInt | DataType::SmallInt | DataType::Int | DataType::BigInt => true,
        DataType::Decimal { precision, .. } => *precision <= MAX_SUMMED_DIGITS,
        _ => false,
    }
}

/// Whether Hive makes a text of such values from which they can be told.
#[must_use]
pub fn has_hive_text(kind: &DataType) -> bool {
    kind.is_primitive() || is_hashed_alike(kind)
}

/// Whether all versions of Hive hash such values alike, and as this side does.
fn is_hashed_alike(kind: &DataType) -> bool {
    !kind.contains(&|part| {
        matches!(
            part,
            DataType::Decimal { .. }
                | DataType::Timestamp
                | DataType::TimestampTz
                | DataType::Binary
                | DataType::Char { .. }
                | DataType::Varchar { .. }
        )
    })
}

/// The digits behind the point of a number's type.
#[must_use]
pub fn scale_of(kind: &DataType) -> u8 {
    if let DataType::Decimal { scale, .. } = kind { *scale } else { 0 }
}

impl Value {
    /// A text, cut.
    #[must_use]
    pub fn text(text: &str) -> Self {
        let end = text.char_indices().nth(MAX_SHOWN).map_or(text.len(), |(at, _)| at);
        Self::Text(text[..end].to_owned())
    }

    /// Reads what an engine prints for a value of this type; none if it is none.
    #[must_use]
    pub fn read(kind: &DataType, text: &str) -> Option<Self> {
        Some(match kind {
            DataType::TinyInt | DataType::SmallInt | DataType::Int | DataType::BigInt | DataType::Decimal { .. } => {
                let scale = scale_of(kind);
                Self::Number { unscaled: unscaled(text, scale)?, scale }
            }
            DataType::Float => Self::Single(text.parse().ok()?),
            DataType::Double => Self::Double(text.parse().ok()?),
            DataType::Date => Self::Date(parse_date(text)?),
            DataType::Timestamp | DataType::TimestampTz => {
                let (day, time) = text.split_once([' ', 'T']).unwrap_or((text, "00:00:00"));
                Self::Time(parse_date(day)?.checked_mul(DAY_MICROS)?.checked_add(parse_clock(time)?)?)
            }
            DataType::String | DataType::Char { .. } | DataType::Varchar { .. } => Self::text(text),
            DataType::Boolean
            | DataType::Binary
            | DataType::Time
            | DataType::Uuid
            | DataType::Array(_)
            | DataType::Map(..)
            | DataType::Struct(_) => {
                return None;
            }
        })
    }

    /// The order of two values of one type. Zeros are equal; texts are compared by their bytes.
    #[must_use]
    pub fn order(&self, other: &Self) -> Ordering {
        match (self, other) {
            (Self::Number { unscaled: one, .. }, Self::Number { unscaled: other, .. }) => one.cmp(other),
            (Self::Single(one), Self::Single(other)) => one.partial_cmp(other).unwrap_or(Ordering::Equal),
            (Self::Double(one), Self::Double(other)) => one.partial_cmp(other).unwrap_or(Ordering::Equal),
            (Self::Date(one), Self::Date(other)) | (Self::Time(one), Self::Time(other)) => one.cmp(other),
            (Self::Text(one), Self::Text(other)) => one.cmp(other),
            // Columns have one type.
            _ => Ordering::Equal,
        }
    }
}

/// The digits of a decimal with `scale` of them behind the point; none if others than zeros would be lost. Spark prints small ones with an
/// exponent (`1E-10`).
#[must_use]
pub fn unscaled(text: &str, scale: u8) -> Option<i128> {
    let (sign, digits) = text.strip_prefix('-').map_or((1, text), |digits| (-1, digits));
    let (digits, power) = digits.split_once('E').unwrap_or((digits, "0"));
    let (whole, fraction) = digits.split_once('.').unwrap_or((digits, ""));
    let all = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
    if whole.is_empty() || !all(whole) || !all(fraction) {
        return None;
    }
    let digits = format!("{whole}{fraction}");
    let behind = i64::try_from(fraction.len()).ok()? - i64::from(power.parse::<i16>().ok()?);
    let missing = i64::from(scale) - behind;
    let places = usize::try_from(missing.unsigned_abs()).ok()?;
    let number = if missing < 0 {
        let (kept, lost) = digits.split_at(digits.len().saturating_sub(places));
        if lost.bytes().any(|byte| byte != b'0') {
            return None;
        }
        format!("0{kept}")
    } else {
        digits + &"0".repeat(places)
    };
    number.parse::<i128>().ok().map(|number| sign * number)
}

impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Number { unscaled, scale } => f.write_str(&decimal_text(unscaled, (*scale).into())),
            // Both zeros are one value.
            Self::Single(value) => write!(f, "{}", value + 0.0),
            Self::Double(value) => write!(f, "{}", value + 0.0),
            Self::Date(days) => f.write_str(&date_text(*days)),
            Self::Time(micros) => f.write_str(&timestamp_text(*micros)),
            Self::Text(text) => f.write_str(text),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(kind: &str, text: &str) -> Option<String> {
        Value::read(&kind.parse().expect("a type"), text).map(|value| value.to_string())
    }

    #[test]
    fn a_value_has_one_text_whichever_engine_printed_it() {
        for (kind, printed, expected) in [
            ("int", "-7", "-7"),
            ("decimal(10,2)", "1.5", "1.50"),
            ("decimal(10,2)", "-0.050", "-0.05"),
            ("decimal(38,10)", "-1E-10", "-0.0000000001"),
            ("decimal(38,10)", "1.50E-9", "0.0000000015"),
            ("decimal(38,10)", "0E-10", "0.0000000000"),
            ("decimal(38,38)", "0.5", &format!("0.5{}", "0".repeat(37))),
            ("double", "1.0E10", "10000000000"),
            ("double", "-0.0", "0"),
            ("float", "0.1", "0.1"),
            ("date", "1969-12-31", "1969-12-31"),
            ("date", "+10000-02-29", "10000-02-29"),
            ("timestamp", "2024-02-29 23:59:59.120", "2024-02-29 23:59:59.12"),
            ("timestamp", "1582-10-04T00:00:00.000001", "1582-10-04 00:00:00.000001"),
            ("timestamp", "2024-01-01", "2024-01-01 00:00:00"),
            ("string", "größe", "größe"),
        ] {
            assert_eq!(shown(kind, printed).as_deref(), Some(expected), "{kind} {printed}");
        }
        for (kind, printed) in [
            ("int", "1.5"),
            ("int", ""),
            ("date", "soon"),
            ("boolean", "true"),
            ("decimal(3,1)", "1.23"),
            ("decimal(9,2)", "1E-3"),
        ] {
            assert_eq!(shown(kind, printed), None, "{kind} {printed}");
        }
    }

    #[test]
    fn days_and_dates_are_inverse() {
        for day in (-1_000_000..3_000_000).step_by(367) {
            assert_eq!(parse_date(&Value::Date(day).to_string()), Some(day));
        }
        assert_eq!((parse_date("1970-01-01"), parse_date("2000-03-01")), (Some(0), Some(11_017)));
    }

    #[test]
    fn values_have_the_order_of_their_type() {
        let less = |kind: &str, one: &str, other: &str| {
            let read = |text| Value::read(&kind.parse().expect("a type"), text).expect("a value");
            read(one).order(&read(other)) == Ordering::Less
        };
        assert!(less("int", "9", "10") && less("decimal(9,1)", "-2", "1.5") && less("string", "10", "9"));
        assert!(less("timestamp", "2024-01-01 00:00:00", "2024-01-01 00:00:00.000001"));
        assert!(!less("double", "-0.0", "0.0"));
    }

    #[test]
    fn long_texts_are_cut_at_a_character() {
        let Value::Text(cut) = Value::text(&"ü".repeat(MAX_SHOWN + 5)) else { panic!("a text") };
        assert_eq!(cut.chars().count(), MAX_SHOWN);
    }
}
