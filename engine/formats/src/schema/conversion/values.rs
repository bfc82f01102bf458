//! One value in another type.

use std::borrow::Cow;

use skein_engine_rows::types::{self, integer_range};
use skein_model::connection::HiveVersion;
use skein_model::time::civil::{date_text, timestamp_text};
use skein_model::types::DataType;

use super::table::{Behaviour, StringParser};
use crate::schema::decimals::{Fit, fitted};
use crate::schema::java_numbers::{double_by_text, java_float_text, java_text};
use crate::schema::scalars::{self, DAY_MICROS, Read, Scalar, java_integer, java_value};
use crate::schema::stray_bytes;

const MICROS: i64 = 1_000_000;
/// The years 1583 to 9999. Outside of them Hive's versions count or print other days for the same number.
const PLAIN_MICROS: std::ops::Range<i128> = -12_212_553_600_000_000..253_402_300_800_000_000;
/// The year 1. Hive shows earlier years without their era.
const FIRST_MICROS: i128 = -62_135_596_800_000_000;

/// What becomes of a value.
#[derive(Debug, PartialEq)]
pub(super) enum Outcome<'a> {
    Whole(Scalar<'a>),
    /// Digits or a time of day were lost.
    Shortened(Scalar<'a>),
    /// Hive shows null.
    Null,
    /// Hive shows a value that has nothing to do with the stored one.
    Garbage,
}

impl<'a> From<Option<Read<Scalar<'a>>>> for Outcome<'a> {
    fn from(read: Option<Read<Scalar<'a>>>) -> Self {
        read.map_or(Self::Null, |read| kept(read.value, !read.shortened))
    }
}

fn kept(value: Scalar<'_>, is_whole: bool) -> Outcome<'_> {
    if is_whole { Outcome::Whole(value) } else { Outcome::Shortened(value) }
}

/// `value` as a `to`. The table has said that the conversion exists.
pub(super) fn convert<'a>(value: &Scalar<'a>, to: &DataType, how: Behaviour) -> Outcome<'a> {
    let is_label = to.is_text() || matches!(to, DataType::Date | DataType::Timestamp);
    let first = if is_label { FIRST_MICROS } else { PLAIN_MICROS.start };
    match (value, to) {
        _ if is_before(value, first) => Outcome::Garbage,
        _ if to.is_text() => text(value, how).map_or(Outcome::Null, |text| Outcome::Whole(Scalar::Text(text))),
        (Scalar::Text(text), DataType::Binary) => Outcome::Whole(Scalar::Bytes(text.as_bytes().to_vec().into())),
        (Scalar::Text(text), _) => parse(text, to, how.strings),
        (Scalar::Date(day), _) => i64::from(*day)
            .checked_mul(DAY_MICROS)
            .map_or(Outcome::Garbage, |micros| Outcome::Whole(Scalar::Timestamp(micros))),
        (Scalar::Timestamp(micros), DataType::Date) => {
            kept(Scalar::Date(micros.div_euclid(DAY_MICROS) as i32), micros % DAY_MICROS == 0)
        }
        (Scalar::Timestamp(micros), DataType::Decimal { .. }) if !how.exact_seconds => {
            let seconds = micros.div_euclid(MICROS) as f64 + micros.rem_euclid(MICROS) as f64 / 1e6;
            convert(&Scalar::Double(seconds), to, how)
        }
        (Scalar::Timestamp(micros), DataType::Float | DataType::Double | DataType::Decimal { .. }) => {
            convert(&Scalar::Decimal((*micros).into(), 6), to, how)
        }
        (Scalar::Timestamp(micros), _) => convert(&Scalar::Integer(micros.div_euclid(MICROS)), to, how),
        (Scalar::Boolean(flag), _) => convert(&Scalar::Integer((*flag).into()), to, how),
        (_, DataType::Timestamp) => timestamp(value, how),
        (_, DataType::Float | DataType::Double) => floating(value, to, how),
        (_, DataType::Decimal { precision, scale }) => decimal(value, *precision, *scale, how),
        (Scalar::Decimal(digits, _), DataType::Boolean) => Outcome::Whole(Scalar::Boolean(*digits != 0)),
        (_, DataType::Boolean) => match whole_part(value) {
            Some((number, _)) if i64::try_from(number).is_ok() => Outcome::Whole(Scalar::Boolean(number != 0)),
            _ if how.overflow_is_null => Outcome::Null,
            other => Outcome::Whole(Scalar::Boolean(other.is_some())),
        },
        _ => integer(value, to, how),
    }
}

/// The part of a number before its point, and whether that is all of it; none for NaN.
fn whole_part(value: &Scalar<'_>) -> Option<(i128, bool)> {
    match *value {
        Scalar::Integer(number) => Some((number.into(), true)),
        Scalar::Float(number) => whole_part(&Scalar::Double(number.into())),
        Scalar::Double(number) => (!number.is_nan()).then_some((number as i128, number.fract() == 0.0)),
        Scalar::Decimal(digits, scale) => {
            let unit = 10_i128.pow(scale.into());
            Some((digits / unit, digits % unit == 0))
        }
        _ => unreachable!("only numbers come here"),
    }
}

fn integer(value: &Scalar<'_>, to: &DataType, how: Behaviour) -> Outcome<'static> {
    let fitting =
        |(number, is_whole)| Some((i64::try_from(number).ok().filter(|n| integer_range(to).contains(n))?, is_whole));
    // Hive looks for a fraction in the nearest double.
    let looks_whole = || {
        matches!(floating(value, &DataType::Double, Behaviour::default()),
        Outcome::Whole(Scalar::Double(near)) | Outcome::Shortened(Scalar::Double(near)) if near.fract() == 0.0)
    };
    match whole_part(value).and_then(fitting) {
        Some((_, false)) if how.inexact_is_null && !looks_whole() => Outcome::Null,
        Some((number, is_whole)) => kept(Scalar::Integer(number), is_whole),
        None if how.overflow_is_null => Outcome::Null,
        None => Outcome::Garbage,
    }
}

fn floating(value: &Scalar<'_>, to: &DataType, how: Behaviour) -> Outcome<'static> {
    let is_float = *to == DataType::Float;
    let (wide, is_whole) = match *value {
        Scalar::Integer(number) => {
            let wide = if is_float || how.integers_by_float { f64::from(number as f32) } else { number as f64 };
            (wide, wide as i128 == i128::from(number))
        }
        Scalar::Float(number) if how.floats_by_text => (double_by_text(number), true),
        Scalar::Float(number) => (number.into(), true),
        Scalar::Double(number) if how.inexact_is_null && !(number as f32).is_normal() => {
            return Outcome::Null;
        }
        Scalar::Double(number) => (number, number.is_nan() || f64::from(number as f32) == number),
        Scalar::Decimal(digits, scale) => {
            let text = decimal_text(digits, scale, false);
            let wide: f64 = text.parse().expect("it is a number's text");
            (wide, text == if is_float { (wide as f32).to_string() } else { wide.to_string() })
        }
        _ => unreachable!("only numbers come here"),
    };
    kept(if is_float { Scalar::Float(wide as f32) } else { Scalar::Double(wide) }, is_whole)
}

fn decimal(value: &Scalar<'_>, precision: u8, scale: u8, how: Behaviour) -> Outcome<'static> {
    let (digits, from) = match *value {
        Scalar::Integer(number) => (number.into(), 0),
        Scalar::Decimal(digits, from) => (digits, from),
        _ => {
            let text = text(value, how).unwrap_or_default();
            return java_value(&text, &DataType::Decimal { precision, scale }, HiveVersion::V3).into();
        }
    };
    match fitted(digits, from.into(), precision, scale) {
        Fit::Same(digits) => Outcome::Whole(Scalar::Decimal(digits, scale)),
        Fit::Rounded(digits)
            if how
                .whole_digits
                .is_some_and(|most| digits.unsigned_abs().checked_ilog10() >= Some((most + scale).into())) =>
        {
            Outcome::Null
        }
        Fit::Rounded(digits) => Outcome::Shortened(Scalar::Decimal(digits, scale)),
        Fit::None => Outcome::Null,
    }
}

fn timestamp(value: &Scalar<'_>, how: Behaviour) -> Outcome<'static> {
    let micros = match *value {
        Scalar::Integer(number) => Some(i128::from(number) * if how.counts_seconds { MICROS.into() } else { 1_000 }),
        Scalar::Decimal(digits, scale @ ..=6) => digits.checked_mul(10_i128.pow(6 - u32::from(scale))),
        Scalar::Decimal(digits, scale @ ..=9) => Some(digits.div_euclid(10_i128.pow(u32::from(scale) - 6))),
        Scalar::Decimal(digits, scale) => Some((digits / 10_i128.pow(u32::from(scale) - 9)).div_euclid(1_000)),
        Scalar::Float(number) => return timestamp(&Scalar::Double(number.into()), how),
        Scalar::Double(number) if number.is_nan() => return Outcome::Null,
        // ORC takes the change of sign for an overflow.
        Scalar::Double(number) if how.counts_seconds && (-0.0005..0.0).contains(&number) => return Outcome::Null,
        Scalar::Double(number) if how.counts_seconds => ((number * 1e3 + 0.5).floor() as i128).checked_mul(1_000),
        Scalar::Double(number) => {
            let read = scalars::decimal(java_text(number).as_bytes(), 38, 9, HiveVersion::V3);
            read.map(|nanos| nanos.value.div_euclid(1_000))
        }
        _ => unreachable!("only numbers come here"),
    };
    micros
        .filter(|micros| PLAIN_MICROS.contains(micros))
        .map_or(Outcome::Garbage, |micros| Outcome::Whole(Scalar::Timestamp(micros as i64)))
}

/// The text of a value; none where Hive shows null.
pub(super) fn text<'a>(value: &Scalar<'a>, how: Behaviour) -> Option<Cow<'a, str>> {
    Some(match value {
        Scalar::Text(text) => text.clone(),
        Scalar::Boolean(flag) if how.upper_case_booleans => flag.to_string().to_uppercase().into(),
        Scalar::Boolean(flag) => flag.to_string().into(),
        Scalar::Integer(number) => number.to_string().into(),
        Scalar::Float(number) if how.floats_as_doubles || number.is_nan() => {
            return text(&Scalar::Double((*number).into()), how);
        }
        Scalar::Float(number) => java_float_text(*number).into(),
        Scalar::Double(number) if number.is_nan() && how.nan_is_null => return None,
        Scalar::Double(number) => java_text(*number).into(),
        Scalar::Decimal(digits, scale) => decimal_text(*digits, *scale, how.padded_decimals).into(),
        Scalar::Bytes(bytes) if how.hexadecimal => {
            bytes.iter().map(|byte| format!("{byte:02x}")).collect::<Vec<_>>().join(" ").into()
        }
        Scalar::Bytes(bytes) => stray_bytes::decoded(bytes).into_owned().into(),
        Scalar::Date(day) => date_text(*day).into(),
        Scalar::Timestamp(micros) if how.always_fraction && micros % MICROS == 0 => {
            (timestamp_text(*micros) + ".0").into()
        }
        Scalar::Timestamp(micros) => timestamp_text(*micros).into(),
    })
}

fn decimal_text(digits: i128, scale: u8, padded: bool) -> String {
    let text = types::decimal_text(digits, scale.into());
    if padded || scale == 0 { text } else { text.trim_end_matches('0').trim_end_matches('.').to_owned() }
}

fn parse(text: &str, to: &DataType, parser: StringParser) -> Outcome<'static> {
    let whole = |value| Outcome::Whole(value);
    match (parser, to) {
        (StringParser::Hive { version: HiveVersion::V2, .. }, DataType::Boolean) => {
            whole(Scalar::Boolean(!text.is_empty()))
        }
        (StringParser::Hive { .. }, DataType::Boolean) => {
            whole(Scalar::Boolean(!["", "0", "no", "off", "false"].iter().any(|no| text.eq_ignore_ascii_case(no))))
        }
        (_, DataType::Boolean) => {
            java_integer(text).map_or(Outcome::Null, |number| whole(Scalar::Boolean(number != 0)))
        }
        (
            StringParser::Hive { lazy, .. },
            DataType::TinyInt | DataType::SmallInt | DataType::Int | DataType::BigInt,
        ) => {
            let read = match text {
                "." | "+." | "-." if lazy => Some(Read { value: 0, shortened: true }),
                _ if lazy => scalars::integer(text.as_bytes()),
                _ => java_integer(text).map(|value| Read { value, shortened: false }),
            };
            match read {
                Some(read) if integer_range(to).contains(&read.value) => {
                    kept(Scalar::Integer(read.value), !read.shortened)
                }
                // The small types are parsed as an int, which is then wrapped.
                Some(read) if i32::try_from(read.value).is_ok() => Outcome::Garbage,
                _ => Outcome::Null,
            }
        }
        (StringParser::Hive { version, .. }, DataType::Date | DataType::Timestamp) => time_by_hive(text, to, version),
        (StringParser::Hive { version, .. }, _) => java_value(text, to, version).into(),
        (StringParser::NewerOrc, DataType::Date | DataType::Timestamp) => time_by_newer_orc(text, to),
        (StringParser::NewerOrc, _) => java_value(text, to, HiveVersion::V4).into(),
        (StringParser::Java { shifts_old_days }, _) => match java_value(text, to, HiveVersion::V2) {
            Some(read) if shifts_old_days && is_before(&read.value, PLAIN_MICROS.start) => Outcome::Garbage,
            read => read.into(),
        },
    }
}

fn is_before(value: &Scalar<'_>, first: i128) -> bool {
    match *value {
        Scalar::Timestamp(micros) => i128::from(micros) < first,
        Scalar::Date(day) => i128::from(day) * i128::from(DAY_MICROS) < first,
        _ => false,
    }
}

/// The text with `9` for each digit.
fn shape(text: &str) -> String {
    text.chars().map(|c| if c.is_ascii_digit() { '9' } else { c }).collect()
}

fn time_by_hive(text: &str, to: &DataType, version: HiveVersion) -> Outcome<'static> {
    let mut text = text.trim_matches(|c| c <= ' ');
    if version != HiveVersion::V2 && !text.replace("UTC", "").contains('T') {
        // The zone is dropped, and the wall clock stays.
        let zone = ["Z", "UTC", "+99:99", "-99:99"].into_iter().find(|zone| shape(text).ends_with(zone));
        text = text[..text.len() - zone.map_or(0, str::len)].trim_end();
    }
    if let Some((clock, fraction)) = text.split_once('.')
        && fraction.bytes().all(|byte| byte.is_ascii_digit())
    {
        text = &text[..=clock.len() + fraction.len().min(9)];
    }
    let other = if *to == DataType::Date { DataType::Timestamp } else { DataType::Date };
    match (java_value(text, to, version), java_value(text, &other, version)) {
        (None, Some(read)) if *to == DataType::Date || text.len() <= 10 => {
            convert(&read.value, to, Behaviour::default())
        }
        // Hive 4 adds the day of the query.
        _ if version == HiveVersion::V4 && shape(text) == "99:99:99" => Outcome::Garbage,
        // Of other forms, Hive 3 and 4 show a part or null.
        (None, _)
            if version != HiveVersion::V2
                && text.get(..10).is_some_and(|day| java_value(day, &DataType::Date, version).is_some()) =>
        {
            Outcome::Garbage
        }
        (read, _) => read.into(),
    }
}

fn time_by_newer_orc(text: &str, to: &DataType) -> Outcome<'static> {
    let shape = shape(text);
    match (shape.split('.').next().unwrap_or_default(), to) {
        ("9999-99-99", DataType::Date) => java_value(text, to, HiveVersion::V4).filter(|_| text.len() == 10).into(),
        ("-9999-99-99", DataType::Date) => Outcome::Garbage,
        ("9999-99-99 99:99", DataType::Timestamp) => time_by_newer_orc(&format!("{text}:00"), to),
        ("9999-99-99 99:99:99", DataType::Timestamp) => {
            let text = text.strip_suffix('.').unwrap_or(text);
            match java_value(text, to, HiveVersion::V4) {
                // A day past its month's end is moved.
                None if java_value(text, to, HiveVersion::V2).is_some() => Outcome::Garbage,
                read => read.into(),
            }
        }
        _ => Outcome::Null,
    }
}
