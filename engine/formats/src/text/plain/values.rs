//! The spellings of numbers, booleans and times that have only one meaning.

use std::borrow::Cow;

use arrow::array::{ArrowPrimitiveType, PrimitiveBuilder};
use skein_engine_rows::types::integer_range;
use skein_model::evidence::ColumnReading;
use skein_model::shown::value_like;
use skein_model::types::DataType;

use crate::schema::scalars::{Read, Scalar};
use crate::text::columns::{Length, TextColumn, Values};

/// The days from 0000-03-01 to 1970-01-01.
const EPOCH_DAY: i32 = 719_468;
const MONTH_LENGTHS: [u8; 12] = [31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31];
/// The days from the last 1 March to the first of each month. A year that begins in March ends with its leap day.
const DAYS_SINCE_MARCH: [u16; 12] = [306, 337, 0, 31, 61, 92, 122, 153, 184, 214, 245, 275];
const POWERS_OF_TEN: [f64; 16] = [1e0, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15];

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

    /// Whether its mark may group thousands, as in `1.234`.
    pub(super) fn may_be_grouped(&self) -> bool {
        self.fraction.len() == 3 && self.exponent.is_empty() && self.whole.len() <= 3 && self.whole[0] != b'0'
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
            printed == text
                || Numeral::parse(printed, b'.').is_some_and(|other| other.significant().eq(self.significant()))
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

/// Appends the leading digits of `text` to `number`, which may wrap, and returns the rest.
#[inline(always)]
fn append_digits<'a>(number: &mut u64, mut text: &'a [u8]) -> &'a [u8] {
    while let [digit @ b'0'..=b'9', rest @ ..] = text {
        *number = number.wrapping_mul(10).wrapping_add(u64::from(digit - b'0'));
        text = rest;
    }
    text
}

/// A [`Numeral`] of at most 15 digits without an exponent.
pub(super) struct ShortNumber {
    pub(super) is_negative: bool,
    /// Those on both sides of the mark.
    pub(super) digits: u64,
    /// The number of digits after the mark.
    pub(super) scale: usize,
}

impl ShortNumber {
    #[inline(always)]
    pub(super) fn parse(text: &[u8], mark: u8) -> Option<Self> {
        let is_negative = matches!(text, [b'-', ..]);
        let text = &text[usize::from(is_negative)..];
        if text.len() > f64::DIGITS as usize || !text.first()?.is_ascii_digit() {
            return None;
        }
        let mut digits = 0;
        let scale = match append_digits(&mut digits, text) {
            [] => 0,
            [_] => return None,
            [first, rest @ ..] if *first == mark && append_digits(&mut digits, rest).is_empty() => rest.len(),
            _ => return None,
        };
        Some(Self { is_negative, digits, scale })
    }
}

#[inline(always)]
fn double(text: &str, mark: u8) -> Option<f64> {
    let Some(short) = ShortNumber::parse(text.as_bytes(), mark) else { return any_double(text, mark) };
    // The digits and the power of ten are exact as doubles, so their quotient is rounded correctly.
    let number = short.digits.cast_signed() as f64 / POWERS_OF_TEN[short.scale];
    Some(if short.is_negative { -number } else { number })
}

fn any_double(text: &str, mark: u8) -> Option<f64> {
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
#[inline(always)]
pub(super) fn date(text: &[u8]) -> Option<i32> {
    const EACH_BYTE: u64 = 0x0101_0101_0101_0101;
    let &[y0, y1, y2, y3, b'-', m0, m1, b'-', d0, d1] = text else { return None };
    let digits = u64::from_le_bytes([y0, y1, y2, y3, m0, m1, d0, d1]) ^ (EACH_BYTE * 0x30);
    // A byte is at most 9 if it stays below 16 when 6 is added.
    if (digits | digits.wrapping_add(EACH_BYTE * 6)) & (EACH_BYTE * 0xf0) != 0 {
        return None;
    }
    let [century, _, year, _, month, _, day, _] = digits.wrapping_mul(10).wrapping_add(digits >> 8).to_le_bytes();
    let year = u32::from(century) * 100 + u32::from(year);
    let month_index = usize::from(month).wrapping_sub(1);
    let is_in_every_year = day.wrapping_sub(1) < *MONTH_LENGTHS.get(month_index)?;
    if year == 0 || !(is_in_every_year || is_leap_day(year, month, day)) {
        return None;
    }
    let years = year - u32::from(month < 3);
    let march = years * 365 + years / 4 - years / 100 + years / 400;
    Some(march.cast_signed() + i32::from(DAYS_SINCE_MARCH[month_index]) + i32::from(day) - 1 - EPOCH_DAY)
}

#[cold]
fn is_leap_day(year: u32, month: u8, day: u8) -> bool {
    month == 2 && day == 29 && year.is_multiple_of(if year.is_multiple_of(100) { 400 } else { 4 })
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
        // BigQuery, Athena and Snowflake put a blank before the zone.
        [] | [b'Z'] | b" Z" | b" UTC" => 0,
        [b'+', offset @ ..] | [b' ', b'+', offset @ ..] => offset_minutes(offset)?,
        [b'-', offset @ ..] => -offset_minutes(offset)?,
        // Without seconds, `10:00 -11:00` is a period.
        [b' ', b'-', offset @ ..] if text.get(16) == Some(&b':') => -offset_minutes(offset)?,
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

/// A value that does not fit its column.
pub(super) struct MisfitRow {
    pub(super) row: usize,
    pub(super) why: String,
}

/// Adds all `texts` as [`push`] would, with one loop for each common type.
#[inline]
pub(super) fn push_all<'a>(
    column: &mut TextColumn,
    mut texts: impl Iterator<Item = Option<&'a str>>,
    data_type: &DataType,
    mark: u8,
    tally: &mut ColumnReading,
) -> Result<(), MisfitRow> {
    let needs_offset = matches!(data_type, DataType::TimestampTz);
    let mut rows = 0;
    loop {
        let run = match &mut column.values {
            Values::BigInt(builder) => append_parsed(builder, &mut texts, |text| text.parse().ok()),
            Values::Int(builder) => append_parsed(builder, &mut texts, |text| text.parse().ok()),
            Values::Double(builder) => append_parsed(builder, &mut texts, move |text| double(text, mark)),
            Values::Date(builder) => append_parsed(builder, &mut texts, |text| date(text.as_bytes())),
            Values::Timestamp(builder) => append_parsed(builder, &mut texts, |text| {
                let (micros, has_offset) = timestamp(text.as_bytes())?;
                (has_offset == needs_offset).then_some(micros)
            }),
            Values::Text(builder, Length::Any) => {
                for text in texts {
                    builder.append_option(text);
                    tally.fitting += u64::from(text.is_some());
                }
                return Ok(());
            }
            _ => {
                for (row, text) in texts.enumerate() {
                    match text {
                        Some(text) => {
                            push(column, text, data_type, mark, tally).map_err(|why| MisfitRow { row, why })?
                        }
                        None => column.push_null(),
                    }
                }
                return Ok(());
            }
        };
        tally.fitting += run.values as u64;
        rows += run.values + run.nulls;
        let Some(text) = run.unparsed else { return Ok(()) };
        push(column, text, data_type, mark, tally).map_err(|why| MisfitRow { row: rows, why })?;
        rows += 1;
    }
}

/// Fields that were appended one after another.
#[derive(Default)]
struct AppendedRun<'a> {
    values: usize,
    nulls: usize,
    /// The field that ended the run, and was not appended.
    unparsed: Option<&'a str>,
}

/// Values are appended in slices, since a builder's call for one value costs as much as parsing it.
#[inline(never)]
fn append_parsed<'a, T: ArrowPrimitiveType>(
    builder: &mut PrimitiveBuilder<T>,
    texts: &mut impl Iterator<Item = Option<&'a str>>,
    parse: impl Fn(&str) -> Option<T::Native>,
) -> AppendedRun<'a> {
    let mut run = AppendedRun::default();
    let mut pending = [T::Native::default(); 32];
    let mut count = 0;
    for text in texts {
        if text.is_none() || count >= pending.len() {
            builder.append_slice(&pending[..count]);
            run.values += std::mem::take(&mut count);
        }
        let Some(text) = text else {
            builder.append_null();
            run.nulls += 1;
            continue;
        };
        let Some(value) = parse(text) else {
            run.unparsed = Some(text);
            break;
        };
        pending[count] = value;
        count += 1;
    }
    builder.append_slice(&pending[..count]);
    run.values += count;
    run
}

#[cfg(test)]
mod tests {
    use chrono::NaiveDate;
    use skein_model::random::Random;

    use super::*;

    #[test]
    fn dates_are_those_of_chrono() {
        let epoch = NaiveDate::from_ymd_opt(1970, 1, 1).unwrap();
        for year in (0..5).chain(1_895..2_005).chain((100..10_000).step_by(100)).chain([9_999]) {
            for (month, day) in (0..14).flat_map(|month| (0..33).map(move |day| (month, day))) {
                let text = format!("{year:04}-{month:02}-{day:02}");
                let expected = if year == 0 { None } else { NaiveDate::from_ymd_opt(year, month, day) };
                assert_eq!(
                    date(text.as_bytes()).map(i64::from),
                    expected.map(|day| (day - epoch).num_days()),
                    "{text}"
                );
            }
        }
        for place in 0..10 {
            for byte in (0..=u8::MAX).filter(|byte| !byte.is_ascii_digit()) {
                let mut text = *b"2001-01-01";
                let is_same = std::mem::replace(&mut text[place], byte) == byte;
                assert_eq!(date(&text).is_some(), is_same, "{text:?}");
            }
        }
    }

    #[test]
    fn a_zone_after_a_blank_gives_the_instant_of_chrono() {
        let mut random = Random(1);
        for _ in 0..1_000 {
            let micros = random.below(1 << 52).cast_signed() - (1 << 51);
            let utc = chrono::DateTime::from_timestamp_micros(micros).unwrap();
            let zone = chrono::FixedOffset::east_opt(random.pick(&[-28_800, -12_600, 0, 20_700])).unwrap();
            let local = utc.with_timezone(&zone).format(random.pick(&["%F %T%.6f %z", "%F %T%.9f %:z"])).to_string();
            for text in [local, utc.format(random.pick(&["%F %T%.f UTC", "%F %T%.f Z"])).to_string()] {
                let read = scalar(&text, &DataType::TimestampTz, b'.');
                assert!(matches!(read, Some(Scalar::Timestamp(found)) if found == micros), "{text}");
                assert!(scalar(&text, &DataType::Timestamp, b'.').is_none(), "{text}");
            }
        }
        for text in ["2025-03-09 UTC", "2025-03-09 10:00:00 CET", "2025-03-09 10:00:00+01 UTC", "2025-03-09 10:00:00 +"]
        {
            assert_eq!(timestamp(text.as_bytes()), None, "{text}");
        }
    }

    #[test]
    fn short_doubles_have_the_bits_of_the_standard_parser() {
        let mut random = Random(1);
        for _ in 0..100_000 {
            let mut text: String = (0..random.below(19)).map(|_| char::from(random.pick(b"001234567899"))).collect();
            for _ in 0..random.below(3) {
                text.insert(random.place(text.len() + 1), char::from(random.pick(b"...,,-e ")));
            }
            text.insert_str(0, random.pick(&["", "-"]));
            let mark = random.pick(b".,");
            assert_eq!(double(&text, mark).map(f64::to_bits), any_double(&text, mark).map(f64::to_bits), "{text}");
        }
    }

    #[test]
    fn a_column_is_read_as_its_values_are_one_by_one() {
        let numbers = ["1", "-20", "+3", " 4", "5.0", "", "0.25", "3000000000"];
        let times = ["2024-02-29", " 2024-03-01", "", "2024-02-29 01:02:03.5", "2024-02-29T01:02Z"];
        let cases: [(&[&str], &[DataType]); 2] = [
            (&numbers, &[DataType::SmallInt, DataType::Int, DataType::BigInt, DataType::Double, DataType::String]),
            (&times, &[DataType::Date, DataType::Timestamp, DataType::TimestampTz]),
        ];
        for seed in 0..3_000 {
            let mut random = Random(seed);
            let (spellings, types) = random.pick(&cases);
            let data_type = &types[random.place(types.len())];
            let mut texts = vec![Some(spellings[0]); random.place(70)];
            texts.extend((0..6).map(|_| (random.below(4) > 0).then(|| random.pick(spellings))));
            let mut expected = TextColumn::new(data_type);
            let mut expected_tally = ColumnReading::default();
            let expected_end = texts.iter().enumerate().try_for_each(|(row, text)| {
                let Some(text) = text else {
                    expected.push_null();
                    return Ok(());
                };
                push(&mut expected, text, data_type, b'.', &mut expected_tally).map_err(|why| (row, why))
            });
            let mut column = TextColumn::new(data_type);
            let mut tally = ColumnReading::default();
            let end = push_all(&mut column, texts.iter().copied(), data_type, b'.', &mut tally);
            assert_eq!(end.map_err(|misfit| (misfit.row, misfit.why)), expected_end, "{texts:?}");
            assert_eq!(&column.finish(), &expected.finish(), "{texts:?}");
            assert_eq!(tally, expected_tally, "{texts:?}");
        }
    }
}
