//! Values as Java's `valueOf` reads them from a string: stricter than LazySimpleSerDe in integers, laxer in decimals.

use std::borrow::Cow;

use skein_engine_rows::types::integer_range;
use skein_model::connection::HiveVersion;
use skein_model::types::DataType;

use super::{Read, SHORTEST, date, decimal, double, float, timestamp};

/// A value of a primitive type.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Scalar<'a> {
    Boolean(bool),
    Integer(i64),
    Float(f32),
    Double(f64),
    /// The digits, and how many of them follow the point.
    Decimal(i128, u8),
    Text(Cow<'a, str>),
    Bytes(Cow<'a, [u8]>),
    /// Days since 1970.
    Date(i32),
    /// Microseconds since 1970.
    Timestamp(i64),
}

/// `text` as a value of the primitive type `to`; none where Java throws. Any text but `true` is false.
pub(crate) fn java_value(text: &str, to: &DataType, version: HiveVersion) -> Option<Read<Scalar<'static>>> {
    let (bytes, whole) = (text.as_bytes(), |value| Some(Read { value, shortened: false }));
    match *to {
        DataType::Boolean => whole(Scalar::Boolean(text.eq_ignore_ascii_case("true"))),
        DataType::TinyInt | DataType::SmallInt | DataType::Int | DataType::BigInt => {
            whole(Scalar::Integer(java_integer(text).filter(|number| integer_range(to).contains(number))?))
        }
        DataType::Float => whole(Scalar::Float(float(text.trim_matches(|c| c <= ' ').as_bytes())?)),
        DataType::Double => whole(Scalar::Double(double(text.trim_matches(|c| c <= ' ').as_bytes())?)),
        DataType::Decimal { precision, scale } => {
            let read = decimal(trimmed_decimal(text, version).as_bytes(), precision, scale, version)?;
            Some(read.map(|digits| Scalar::Decimal(digits, scale)))
        }
        // The least length of a date is a rule of delimited text.
        DataType::Date if version != HiveVersion::V2 && text.len() < SHORTEST => Some(
            date(format!("{:0>SHORTEST$}", text.trim_matches(|c| c <= ' ')).as_bytes(), version)?.map(Scalar::Date),
        ),
        DataType::Date => Some(date(bytes, version)?.map(Scalar::Date)),
        DataType::Timestamp | DataType::TimestampTz => Some(timestamp(bytes, version)?.map(Scalar::Timestamp)),
        DataType::Binary => whole(Scalar::Bytes(bytes.to_vec().into())),
        _ => whole(Scalar::Text(text.to_owned().into())),
    }
}

/// `Long.parseLong`, which takes the digits of every script.
pub(crate) fn java_integer(text: &str) -> Option<i64> {
    /// The zero of each script's digits in Unicode's first plane.
    const ZEROS: [u32; 36] = [
        0x660, 0x6F0, 0x7C0, 0x966, 0x9E6, 0xA66, 0xAE6, 0xB66, 0xBE6, 0xC66, 0xCE6, 0xD66, 0xDE6, 0xE50, 0xED0, 0xF20,
        0x1040, 0x1090, 0x17E0, 0x1810, 0x1946, 0x19D0, 0x1A80, 0x1A90, 0x1B50, 0x1BB0, 0x1C40, 0x1C50, 0xA620, 0xA8D0,
        0xA900, 0xA9D0, 0xA9F0, 0xAA50, 0xABF0, 0xFF10,
    ];
    if text.is_ascii() {
        return text.parse().ok();
    }
    let in_ascii = |character: char| {
        ZEROS
            .iter()
            .find_map(|zero| char::from_digit(u32::from(character).checked_sub(*zero)?, 10))
            .unwrap_or(character)
    };
    text.chars().map(in_ascii).collect::<String>().parse().ok()
}

/// A string as the reader of decimals takes it. Hive 2 and 3 allow blanks around it here, though not in delimited text.
pub(crate) fn trimmed_decimal(text: &str, version: HiveVersion) -> Cow<'_, str> {
    let trimmed = text.trim_matches(' ');
    if !text.ends_with(' ') {
        trimmed.into()
    } else if trimmed.trim_end_matches(['+', '-']).ends_with(['e', 'E']) {
        // A blank stands for the digits of an exponent.
        format!("{trimmed}0").into()
    } else if matches!(version, HiveVersion::V2 | HiveVersion::V3)
        && trimmed.trim_start_matches(['+', '-']).starts_with('.')
    {
        // Nothing may follow a fraction without a whole number: this stays unreadable.
        text.into()
    } else {
        trimmed.into()
    }
}
