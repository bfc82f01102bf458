//! The spellings of numbers, booleans and times that have only one meaning.

use std::borrow::Cow;

use chrono::{Datelike, NaiveDate};
use skein_model::evidence::ColumnReading;
use skein_model::shown::value_like;
use skein_model::types::DataType;

use crate::schema::scalars::{Read, Scalar, integer_range};
use crate::text::columns::{TextColumn, Values};

/// The day of 1970-01-01, counted from the year 1.
const EPOCH_DAY: i32 = 719_163;

/// A number without a plus sign, blanks or groups of digits.
pub(super) struct Numeral<'a> {
    pub(super) is_negative: bool,
    pub(super) whole: &'a [u8],
    pub(super) fraction: &'a [u8],
    /// With its sign, if it has one.
    pub(super) exponent: &'a [u8],
}

/// Splits after the leading digits, of which there must be some.
#[inline]
fn digits(text: &[u8]) -> Option<(&[u8], &[u8])> {
    let length = text.iter().position(|byte| !byte.is_ascii_digit()).unwrap_or(text.len());
    (length > 0).then(|| text.split_at(length))
}

impl<'a> Numeral<'a> {
    #[inline(always)]
    pub(super) fn parse(text: &'a str, mark: u8) -> Option<Self> {
        // `starts_with` is not inlined in this build, and calls `memcmp`.
        let is_negative = matches!(text.as_bytes(), [b'-', ..]);
        let (whole, rest) = digits(&text.as_bytes()[usize::from(is_negative)..])?;
        let (fraction, rest) = match rest {
            [first, rest @ ..] if *first == mark => digits(rest)?,
            _ => (&rest[..0], rest),
        };
        let exponent = match rest {
            [] => rest,
            [b'e' | b'E', b'+' | b'-', power @ ..] | [b'e' | b'E', power @ ..] => {
                digits(power)?.1.is_empty().then_some(&rest[1..])?
            }
            _ => return None,
        };
        Some(Self { is_negative, whole, fraction, exponent })
    }

    /// The digits from the first to the last that is not zero.
    fn significant(&self) -> impl Iterator<Item = &u8> {
        let all = self.whole.iter().chain(self.fraction);
        let zeros = all.clone().rev().take_while(|digit| **digit == b'0').count();
        all.take(self.whole.len() + self.fraction.len() - zeros).skip_while(|digit| **digit == b'0')
    }

    /// Whether the nearest double prints as these digits again. `text` is what was parsed.
    #[inline]
    pub(super) fn fits_double(&self, text: &str, mark: u8) -> bool {
        let is_short = self.whole.len() + self.fraction.len() <= f64::DIGITS as usize && self.exponent.is_empty();
        is_short || self.survives_round_trip(text, mark)
    }

    fn survives_round_trip(&self, text: &str, mark: u8) -> bool {
        if self.fraction.is_empty() && self.exponent.is_empty() {
            return text.parse::<i64>().is_ok_and(|number| number.unsigned_abs() <= 1 << f64::MANTISSA_DIGITS);
        }
        let Some(number) = double(text, mark) else { return false };
        let is_same = |printed: &str| {
            Numeral::parse(printed, b'.').is_some_and(|other| other.significant().eq(self.significant()))
        };
        let mut buffer = [0; lexical_core::BUFFER_SIZE];
        // Most writers print the shortest digits; C and numpy print a fixed number of them.
        std::str::from_utf8(lexical_core::write(number, &mut buffer)).is_ok_and(is_same)
            || is_same(&format!("{number:.*e}", self.significant().count().clamp(1, 19) - 1))
    }

    fn decimal(&self, precision: u8, scale: u8) -> Option<i128> {
        let (kept, cut) = self.fraction.split_at(self.fraction.len().min(scale.into()));
        if !self.exponent.is_empty() || cut.iter().any(|digit| *digit != b'0') {
            return None;
        }
        let padding = std::iter::repeat_n(&b'0', usize::from(scale) - kept.len());
        let mut all = self.whole.iter().chain(kept).chain(padding);
        let number = all.try_fold(0_i128, |sum, digit| sum.checked_mul(10)?.checked_add((digit - b'0').into()))?;
        (number < 10_i128.pow(precision.into())).then_some(if self.is_negative { -number } else { number })
    }
}

pub(super) fn is_not_finite(text: &str) -> bool {
    matches!(text, "NaN" | "nan" | "inf" | "-inf" | "Inf" | "-Inf" | "Infinity" | "-Infinity")
}

fn with_point(text: &str, mark: u8) -> Option<Cow<'_, str>> {
    match mark {
        b'.' => Some(Cow::Borrowed(text)),
        _ if text.contains('.') => None,
        _ => Some(Cow::Owned(text.replace(',', "."))),
    }
}

fn double(text: &str, mark: u8) -> Option<f64> {
    with_point(text, mark)?.parse().ok().filter(|number: &f64| number.is_finite() || is_not_finite(text))
}

pub(super) fn float(text: &str, mark: u8) -> Option<f32> {
    with_point(text, mark)?.parse().ok().filter(|number: &f32| number.is_finite() || is_not_finite(text))
}

pub(super) fn boolean(text: &str) -> Option<bool> {
    match text {
        "true" | "True" | "TRUE" => Some(true),
        "false" | "False" | "FALSE" => Some(false),
        _ => None,
    }
}

/// The value of a few digits, if it is below `limit`.
#[inline]
fn below(limit: u32, digits: &[u8]) -> Option<u32> {
    let add = |sum: u32, digit: &u8| digit.is_ascii_digit().then(|| sum * 10 + u32::from(digit - b'0'));
    digits.iter().try_fold(0, add).filter(|number| *number < limit)
}

/// Days since 1970 of `YYYY-MM-DD`.
pub(super) fn date(text: &[u8]) -> Option<i32> {
    let [_, _, _, _, b'-', _, _, b'-', _, _] = text else { return None };
    let year = below(10_000, &text[..4]).filter(|year| *year > 0)?;
    let date = NaiveDate::from_ymd_opt(year.cast_signed(), below(13, &text[5..7])?, below(32, &text[8..])?)?;
    Some(date.num_days_from_ce() - EPOCH_DAY)
}

/// Microseconds since 1970 of a time in ISO 8601, and whether it has an offset. A date alone is its midnight.
pub(super) fn timestamp(text: &[u8]) -> Option<(i64, bool)> {
    let (day, rest) = text.split_at_checked(10)?;
    let day = i64::from(date(day)?);
    let (minutes, rest) = match rest {
        [] => (0, rest),
        [b' ' | b'T', _, _, b':', _, _, after @ ..] => (below(24, &rest[1..3])? * 60 + below(60, &rest[4..6])?, after),
        _ => return None,
    };
    let (micros, rest) = match rest {
        [b':', rest @ ..] => seconds_as_micros(rest)?,
        _ => (0, rest),
    };
    let ahead = match rest {
        [] | [b'Z'] => 0,
        [b'+', offset @ ..] => offset_minutes(offset)?,
        [b'-', offset @ ..] => -offset_minutes(offset)?,
        _ => return None,
    };
    Some(((day * 1_440 + i64::from(minutes) - ahead) * 60_000_000 + i64::from(micros), !rest.is_empty()))
}

fn seconds_as_micros(text: &[u8]) -> Option<(u32, &[u8])> {
    let (seconds, rest) = text.split_at_checked(2)?;
    let whole = below(60, seconds)? * 1_000_000;
    let [b'.', rest @ ..] = rest else { return Some((whole, rest)) };
    let (fraction, rest) = digits(rest)?;
    let (kept, cut) = fraction.split_at(fraction.len().min(6));
    let mut micros = [b'0'; 6];
    micros[..kept.len()].copy_from_slice(kept);
    cut.iter().all(|digit| *digit == b'0').then_some((whole + below(1_000_000, &micros)?, rest))
}

fn offset_minutes(offset: &[u8]) -> Option<i64> {
    let (hours, rest) = offset.split_at_checked(2)?;
    let minutes = match rest {
        [] => 0,
        [b':', tens, ones] | [tens, ones] => below(60, &[*tens, *ones])?,
        _ => return None,
    };
    Some((below(24, hours)? * 60 + minutes).into())
}

#[inline]
fn scalar(text: &str, data_type: &DataType, mark: u8) -> Option<Scalar<'static>> {
    match data_type {
        DataType::Boolean => boolean(text).map(Scalar::Boolean),
        DataType::TinyInt | DataType::SmallInt | DataType::Int | DataType::BigInt => {
            // pandas writes 1.0 in a column of integers that has nulls.
            let number = text.parse().ok().or_else(|| Numeral::parse(text, mark)?.decimal(19, 0)?.try_into().ok())?;
            integer_range(data_type).contains(&number).then_some(Scalar::Integer(number))
        }
        DataType::Float => float(text, mark).map(Scalar::Float),
        DataType::Double => double(text, mark).map(Scalar::Double),
        DataType::Decimal { precision, scale } => {
            Some(Scalar::Decimal(Numeral::parse(text, mark)?.decimal(*precision, *scale)?, *scale))
        }
        DataType::Date => date(text.as_bytes()).map(Scalar::Date),
        DataType::Timestamp | DataType::TimestampTz => {
            let (micros, has_offset) = timestamp(text.as_bytes())?;
            (has_offset == matches!(data_type, DataType::TimestampTz)).then_some(Scalar::Timestamp(micros))
        }
        _ => None,
    }
}

/// Adds `text` to a column of `data_type`. An empty string is null where the column is not of strings.
#[inline]
pub(super) fn push(
    column: &mut TextColumn,
    text: &str,
    data_type: &DataType,
    mark: u8,
    tally: &mut ColumnReading,
) -> Result<(), String> {
    if column.push_text(text, tally) {
        return Ok(());
    }
    // The commonest types skip the detour through `Scalar`.
    let appended = match &mut column.values {
        Values::BigInt(builder) => text.parse().ok().map(|number| builder.append_value(number)),
        Values::Double(builder) => double(text, mark).map(|number| builder.append_value(number)),
        Values::Date(builder) => date(text.as_bytes()).map(|day| builder.append_value(day)),
        _ => None,
    };
    if appended.is_some() {
        tally.fitting += 1;
        return Ok(());
    }
    match scalar(text, data_type, mark).or_else(|| scalar(text.trim(), data_type, mark)) {
        Some(value) => column.push_scalar(Read { value, shortened: false }, tally),
        None if text.is_empty() => column.push_null(),
        None => return Err(format!("{} cannot be read as {data_type}", value_like(text))),
    }
    Ok(())
}
