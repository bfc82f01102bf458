//! Dates and timestamps without a zone. Hive 2 reads them with Java's old classes, 3 and 4 with the new ones: 3 lets days and
//! hours run over, 4 does not.
//!
//! Where nobody said which version it was, a value counts if 4 shows one, or if 2 and 3 show the same.

use skein_model::connection::HiveVersion;
use skein_model::time::civil::{date_parts, days_of, is_date, month_length};

use super::{DAY_MICROS, Read, all_digits, trimmed};
use crate::schema::calendar::{days_from_civil, hybrid_day, hybrid_days_after, is_julian_leap_day};

/// Shorter texts are not looked at.
pub(crate) const SHORTEST: usize = 8;
/// Microseconds of a second.
const SECOND: i64 = 1_000_000;
const DAY_SECONDS: i64 = DAY_MICROS / SECOND;

/// A date, days since 1970 in the proleptic Gregorian calendar.
#[inline]
pub fn date(text: &[u8], version: HiveVersion) -> Option<Read<i32>> {
    match plain_date(text) {
        Some(value) => Some(Read { value, shortened: false }),
        None => any_date(text, version),
    }
}

/// `2024-01-31`, of a day that exists and is later than the calendar's reform: all versions read it alike.
#[inline]
pub(crate) fn plain_date(text: &[u8]) -> Option<i32> {
    let &[y0, y1, y2, y3, b'-', m0, m1, b'-', d0, d1] = text else { return None };
    let digits = [y0, y1, y2, y3, m0, m1, d0, d1];
    // A byte is a digit if its upper half is 3, also after 6 was added.
    let (word, upper) = (u64::from_le_bytes(digits), 0xF0F0_F0F0_F0F0_F0F0);
    if word & upper != 0x3030_3030_3030_3030 || (word + 0x0606_0606_0606_0606) & upper != word & upper {
        return None;
    }
    let pair = |tens: u8, ones: u8| i64::from(tens & 0xF) * 10 + i64::from(ones & 0xF);
    let (year, month, day) = (pair(y0, y1) * 100 + pair(y2, y3), pair(m0, m1), pair(d0, d1));
    if is_date(year, month, day) && year > 1582 { i32::try_from(days_of(year, month, day)).ok() } else { None }
}

fn any_date(text: &[u8], version: HiveVersion) -> Option<Read<i32>> {
    if text.len() < SHORTEST {
        return None;
    }
    let days = match version {
        HiveVersion::V2 => old::date(text),
        HiveVersion::V3 => lenient_date(text),
        HiveVersion::V4 => strict_date(text),
        HiveVersion::Any => {
            strict_date(text).or_else(|| old::date(text).filter(|days| lenient_date(text) == Some(*days)))
        }
    }?;
    Some(Read { value: i32::try_from(days.value).ok()?, shortened: days.shortened })
}

/// A timestamp, microseconds since 1970 without a zone.
pub fn timestamp(text: &[u8], version: HiveVersion) -> Option<Read<i64>> {
    if text.len() < SHORTEST {
        return None;
    }
    match version {
        HiveVersion::V2 => old::timestamp(text),
        HiveVersion::V3 => new_timestamp(text, Days::RunOver),
        HiveVersion::V4 => new_timestamp(text, Days::Exist),
        HiveVersion::Any => new_timestamp(text, Days::Exist)
            .or_else(|| old::timestamp(text).filter(|time| new_timestamp(text, Days::RunOver) == Some(*time))),
    }
}

/// Whether `text`, which `read` makes nothing of, is a time in Hive whose year is too far away for the column's type.
pub(crate) fn is_too_far<T>(text: &[u8], read: impl Fn(&[u8]) -> Option<T>) -> bool {
    /// Years of Java's new classes that Iceberg may have no room for.
    const FAR: std::ops::RangeInclusive<i64> = 200_000..=999_999_999;
    let text = trimmed(text);
    let (sign, rest) = text.split_at(usize::from(matches!(text.first(), Some(b'+' | b'-'))));
    let mut rest = Text(rest);
    let Some(year) = rest.digits(1, 10).filter(|year| FAR.contains(year)) else { return false };
    // The calendar repeats after 400 years.
    read(&[sign, (FAR.start() + year % 400).to_string().as_bytes(), rest.0].concat()).is_some()
}

/// Whether two texts of the same [`date`] are different days in Hive: its version 2 has days that share their label.
pub(crate) fn is_other_date(one: &[u8], other: &[u8], version: HiveVersion) -> bool {
    version == HiveVersion::V2 && old::day(one) != old::day(other)
}

/// Whether two texts of the same [`timestamp`] differ in their nanoseconds.
pub(crate) fn is_other_timestamp(one: &[u8], other: &[u8]) -> bool {
    let nanos = |text: &[u8]| memchr::memrchr(b'.', text).and_then(|point| Text(&text[point + 1..]).nanos(1));
    nanos(one).unwrap_or(0) != nanos(other).unwrap_or(0)
}

/// A partition's date: a time behind it may be there, and counts for nothing. No day runs over.
pub(crate) fn partition_date(text: &[u8]) -> Option<i32> {
    let days = date_alone(text).or_else(|| Some(new_timestamp(text, Days::Exist)?.value.div_euclid(DAY_MICROS)))?;
    i32::try_from(days).ok()
}

/// A partition's timestamp, which may be a date alone.
pub(crate) fn partition_timestamp(text: &[u8]) -> Option<Read<i64>> {
    match date_alone(text) {
        Some(days) => micros(Read { value: days, shortened: false }, 0, 0),
        None => new_timestamp(text, Days::Exist),
    }
}

/// `2024-01-01` or `2024-1-1` and nothing else.
fn date_alone(text: &[u8]) -> Option<i64> {
    let mut text = Text(trimmed(text));
    let four = text.0.iter().take_while(|byte| byte.is_ascii_digit()).count() == 4;
    let date = text.date(4, Days::Exist)?;
    (four && text.0.is_empty()).then_some(date.value)
}

/// What becomes of days and hours that do not exist.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Days {
    /// 2023-02-29 is 2023-03-01.
    RunOver,
    /// They make the text invalid.
    Exist,
}

/// Days since 1970 of a date of the proleptic calendar. Months and days may be any numbers, if they may run over.
fn days(year: i64, month: i64, day: i64, rule: Days) -> Option<Read<i64>> {
    let exists = is_date(year, month, day);
    if !exists && rule == Days::Exist {
        return None;
    }
    let months = year * 12 + month - 1;
    let first = days_of(months.div_euclid(12), months.rem_euclid(12) + 1, 1);
    Some(Read { value: first + day - 1, shortened: !exists })
}

/// Whether the rest of a text behind its date is more than a midnight.
fn says_more(rest: &[u8]) -> bool {
    rest.iter().any(|byte| !matches!(byte, b' ' | b'T' | b't' | b':' | b'.' | b'0'))
}

/// Hive 3: the date ends with the first space, and whatever follows does not count.
fn lenient_date(text: &[u8]) -> Option<Read<i64>> {
    let text = trimmed(text);
    let (date, rest) = text.split_at(memchr::memchr(b' ', text).unwrap_or(text.len()));
    let mut text = Text(date);
    let days = text.date(10, Days::RunOver)?;
    text.0.is_empty().then_some(Read { shortened: days.shortened || says_more(rest), ..days })
}

/// Hive 4: whatever follows the date does not count, unless it is a digit.
fn strict_date(text: &[u8]) -> Option<Read<i64>> {
    let mut text = Text(trimmed(text));
    let days = text.date(4, Days::Exist)?;
    (!text.0.first().is_some_and(u8::is_ascii_digit)).then_some(Read { shortened: says_more(text.0), ..days })
}

/// Hive 3 and 4: `2024-1-1 1:2:3.4`, or by the letter of ISO 8601 `2024-01-01T01:02`.
fn new_timestamp(text: &[u8], rule: Days) -> Option<Read<i64>> {
    let text = trimmed(text);
    Text(text).spaced_timestamp(rule).or_else(|| Text(text).iso_timestamp())
}

/// What is left of a text that is read from its start.
struct Text<'a>(&'a [u8]);

impl Text<'_> {
    fn mark(&mut self, mark: u8) -> Option<()> {
        self.0 = self.0.strip_prefix(&[mark])?;
        Some(())
    }

    /// Up to `most` digits, as a number.
    fn digits(&mut self, least: usize, most: usize) -> Option<i64> {
        let count = self.0.iter().take(most).take_while(|byte| byte.is_ascii_digit()).count();
        let (digits, rest) = self.0.split_at(count);
        self.0 = rest;
        (count >= least).then(|| digits.iter().fold(0, |value, digit| value * 10 + i64::from(digit - b'0')))
    }

    /// A number that may be negative, but no minus zero.
    fn number(&mut self, most: usize) -> Option<i64> {
        let negative = self.mark(b'-').is_some();
        let value = self.digits(1, most)?;
        if negative { (value != 0).then_some(-value) } else { Some(value) }
    }

    fn date(&mut self, year_digits: usize, rule: Days) -> Option<Read<i64>> {
        let year = self.number(year_digits)?;
        self.mark(b'-')?;
        let month = self.number(2)?;
        self.mark(b'-')?;
        days(year, month, self.number(2)?, rule)
    }

    fn spaced_timestamp(&mut self, rule: Days) -> Option<Read<i64>> {
        let date = self.date(10, rule)?;
        self.mark(b' ')?;
        let hour = self.number(2)?;
        self.mark(b':')?;
        let minute = self.number(2)?;
        self.mark(b':')?;
        let second = self.number(2)?;
        let nanos = match self.mark(b'.') {
            Some(()) => self.nanos(1)?,
            None => 0,
        };
        let exists = is_time(hour, minute, second);
        if !self.0.is_empty() || (!exists && rule == Days::Exist) {
            return None;
        }
        micros(Read { shortened: date.shortened || !exists, ..date }, (hour * 60 + minute) * 60 + second, nanos)
    }

    fn iso_timestamp(&mut self) -> Option<Read<i64>> {
        let plus = self.mark(b'+').is_some();
        let negative = !plus && self.mark(b'-').is_some();
        let before = self.0.len();
        let year = self.digits(4, 10)?;
        // Years of more than four digits have a sign, and only those.
        if (before - self.0.len() > 4) != plus && !negative {
            return None;
        }
        self.mark(b'-')?;
        let month = self.digits(2, 2)?;
        self.mark(b'-')?;
        let date = days(if negative { -year } else { year }, month, self.digits(2, 2)?, Days::Exist)?;
        self.mark(b'T').or_else(|| self.mark(b't'))?;
        let hour = self.digits(2, 2)?;
        self.mark(b':')?;
        let minute = self.digits(2, 2)?;
        let (mut second, mut nanos) = (0, 0);
        if self.mark(b':').is_some() {
            second = self.digits(2, 2)?;
            if self.mark(b'.').is_some() {
                nanos = self.nanos(0)?;
            }
        }
        let fine = self.0.is_empty() && is_time(hour, minute, second);
        fine.then(|| micros(date, (hour * 60 + minute) * 60 + second, nanos))?
    }

    /// Up to nine digits of a fraction.
    fn nanos(&mut self, least: usize) -> Option<i64> {
        let before = self.0.len();
        let value = self.digits(least, 9)?;
        let missing = u32::try_from(9 - (before - self.0.len())).expect("at most nine were taken");
        Some(value * 10_i64.pow(missing))
    }
}

fn is_time(hour: i64, minute: i64, second: i64) -> bool {
    (0..24).contains(&hour) && (0..60).contains(&minute) && (0..60).contains(&second)
}

/// Microseconds since 1970, if there is room for them.
fn micros(date: Read<i64>, seconds: i64, nanos: i64) -> Option<Read<i64>> {
    let value = date.value.checked_mul(DAY_MICROS)?.checked_add(seconds * SECOND + nanos / 1_000)?;
    Some(Read { value, shortened: date.shortened || nanos % 1_000 != 0 })
}

/// Java's old classes: dates before 1582-10-15 are Julian, and what is stored is the label that they print.
mod old {
    use super::*;

    /// `2024-1-1`, without anything around it.
    pub(super) fn date(text: &[u8]) -> Option<Read<i64>> {
        date_fields(text).map(|(year, month, day)| label(year, month, day))
    }

    /// The number that Hive holds for such a date.
    pub(super) fn day(text: &[u8]) -> Option<i64> {
        date_fields(text).map(|(year, month, day)| hybrid_day(year.into(), month.into(), day.into(), 0))
    }

    fn date_fields(text: &[u8]) -> Option<(i32, i32, i32)> {
        let mut parts = text.splitn(3, |byte| *byte == b'-');
        let (year, month, day) = (parts.next()?, parts.next()?, parts.next()?);
        if year.len() != 4 || !(1..=2).contains(&month.len()) || !(1..=2).contains(&day.len()) {
            return None;
        }
        let (year, month, day) = (number(year)?, number(month)?, number(day)?);
        ((1..=12).contains(&month) && (1..=31).contains(&day)).then_some((year, month, day))
    }

    /// `2024-1-1 1:2:3.4`; hours, minutes and seconds may be any numbers.
    pub(super) fn timestamp(text: &[u8]) -> Option<Read<i64>> {
        let text = trimmed(text);
        let space = memchr::memchr(b' ', text)?;
        let (year, month, day) = date_fields(&text[..space])?;
        let mut parts = text[space + 1..].splitn(3, |byte| *byte == b':');
        let (hour, minute, second) = (number(parts.next()?)?, number(parts.next()?)?, parts.next()?);
        let (second, fraction) = match memchr::memchr(b'.', second) {
            Some(point) => (&second[..point], &second[point + 1..]),
            None => (second, &b"0"[..]),
        };
        if fraction.is_empty() || fraction.len() > 9 || !all_digits(fraction) {
            return None;
        }
        let nanos = Text(fraction).nanos(1)?;
        let [hour, minute, second] = [hour, minute, number(second)?].map(i64::from);
        let seconds = (hour * 60 + minute) * 60 + second;
        if is_time(hour, minute, second) {
            return micros(label(year, month, day), seconds, nanos);
        }
        let days = hybrid_days_after(year.into(), month.into(), day.into(), seconds.div_euclid(DAY_SECONDS))?;
        let (year, month, day) = date_parts(days.into());
        // Years before the first are printed without their era.
        let value = days_of(year.max(1 - year), month, day);
        micros(Read { value, shortened: true }, seconds.rem_euclid(DAY_SECONDS), nanos)
    }

    /// As `Integer.parseInt` reads it.
    fn number(text: &[u8]) -> Option<i32> {
        let digits = text.strip_prefix(b"-").or_else(|| text.strip_prefix(b"+")).unwrap_or(text);
        let text = std::str::from_utf8(text).ok().filter(|_| !digits.is_empty() && all_digits(digits))?;
        text.parse().ok()
    }

    fn label(year: i32, month: i32, day: i32) -> Read<i64> {
        let julian = year < 1582 && month == 2;
        let length =
            if julian { 28 + i32::from(year % 4 == 0) } else { month_length(year.into(), month.into()) as i32 };
        let (month, kept) = if day > length { (month + 1, day - length) } else { (month, day) };
        // The days that the reform left out are counted on from it.
        let left_out = (year, month) == (1582, 10) && (5..15).contains(&kept);
        let kept = if left_out { kept + 10 } else { kept };
        // The year before the first is printed as the first.
        let year = year.max(1);
        // Of a day that the proleptic calendar lacks, readers in Hive's line show the next one.
        let lost = is_julian_leap_day(year, month, kept);
        let days = if lost { days_from_civil(year, 3, 1) } else { days_from_civil(year, month, kept) };
        Read { value: days.into(), shortened: day > length || left_out || lost }
    }
}
