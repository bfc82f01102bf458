//! Dates and timestamps as texts.
//!
//! What all versions of Hive and Spark read in the same way has a value; what none of them reads has none; the rest is in
//! doubt: `2024-02-30` is the first of March for Hive 2 and 3, and null for Hive 4 and Spark.

pub use skein_model::time::civil::{DAY_MICROS, date_text, timestamp_text};

use skein_model::time::civil::{days_of, is_date};

/// A text that is a date or timestamp for some versions of Hive or Spark, and another or none for others.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0:?} is read in different ways by Hive and Spark: as another day, a time, or not at all")]
pub struct Doubt(pub String);

/// Days since 1970-01-01 of a date in the Gregorian calendar, if there is such a day.
#[must_use]
pub fn days(year: i64, month: i64, day: i64) -> Option<i32> {
    if !is_date(year, month, day) {
        return None;
    }
    i32::try_from(days_of(year, month, day)).ok()
}

/// Reads digits at the start: how many of them, and what follows.
fn number(text: &str) -> (usize, i64, &str) {
    let length = text.bytes().take_while(u8::is_ascii_digit).count();
    (length, text[..length].parse().unwrap_or(0), &text[length..])
}

/// The date at the start of a text and what follows it; `None` if there is nothing like a date.
fn leading(text: &str) -> Option<(Result<i32, ()>, &str)> {
    let unsigned = text.strip_prefix(['-', '+']).unwrap_or(text);
    let (year_digits, year, rest) = number(unsigned);
    let (month_digits, month, rest) = number(rest.strip_prefix('-')?);
    let (day_digits, day, rest) = number(rest.strip_prefix('-')?);
    if year_digits == 0 || !(1..=2).contains(&month_digits) || !(1..=2).contains(&day_digits) {
        return None;
    }
    let plain = year_digits == 4 && year > 0 && unsigned.len() == text.len();
    Some((days(year, month, day).filter(|_| plain).ok_or(()), rest))
}

/// The time of day at the start of a text, `12:34:56.789`, and what follows it.
fn time_of_day(text: &str) -> Option<(i64, &str)> {
    let (hour_digits, hour, rest) = number(text);
    let (minute_digits, minute, rest) = number(rest.strip_prefix(':')?);
    let (second_digits, second, rest) = number(rest.strip_prefix(':')?);
    let short = [hour_digits, minute_digits, second_digits].iter().all(|digits| (1..=2).contains(digits));
    if !short || hour > 23 || minute > 59 || second > 59 {
        return None;
    }
    let whole = (hour * 3600 + minute * 60 + second) * 1_000_000;
    let Some(fraction) = rest.strip_prefix('.') else { return Some((whole, rest)) };
    let digits = fraction.bytes().take_while(u8::is_ascii_digit).count();
    if !(1..=9).contains(&digits) {
        return None;
    }
    let micros: i64 = format!("{:0<6.6}", &fraction[..digits]).parse().ok()?;
    Some((whole + micros, &fraction[digits..]))
}

/// The date that a text stands for, which may have a time behind it.
///
/// # Errors
/// Versions of Hive and Spark disagree.
pub fn date(text: &str) -> Result<Option<i32>, Doubt> {
    let doubt = || Doubt(text.to_owned());
    let Some((days, rest)) = leading(text.trim_matches(|c| c <= ' ')) else { return Ok(None) };
    let days = days.map_err(|()| doubt())?;
    let has_time = |rest: &str| time_of_day(rest).is_some_and(|(_, rest)| rest.is_empty());
    match rest.chars().next() {
        None | Some(' ') => Ok(Some(days)),
        Some('T') if has_time(&rest[1..]) => Ok(Some(days)),
        _ => Err(doubt()),
    }
}

/// The timestamp that a text stands for.
///
/// # Errors
/// Versions of Hive and Spark disagree.
pub fn timestamp(text: &str) -> Result<Option<i64>, Doubt> {
    let doubt = || Doubt(text.to_owned());
    let text_alone = text.trim_matches(|c| c <= ' ');
    let Some((days, rest)) = leading(text_alone) else {
        // A time alone is null, or that time of today.
        return if time_of_day(text_alone).is_some() { Err(doubt()) } else { Ok(None) };
    };
    let midnight = i64::from(days.map_err(|()| doubt())?) * DAY_MICROS;
    match rest.chars().next() {
        None => Ok(Some(midnight)),
        Some(' ' | 'T') => match time_of_day(&rest[1..]) {
            Some((time, "")) => Ok(Some(midnight + time)),
            _ => Err(doubt()),
        },
        _ => Err(doubt()),
    }
}

/// A part of a pattern for times.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Piece {
    /// This letter of the pattern, so many times.
    Field(char, usize),
    /// These characters.
    Text(String),
}

/// Reads a pattern of Java's `DateTimeFormatter`, as far as it has numbers only.
///
/// # Errors
/// The part that is not known.
pub fn pattern(text: &str) -> Result<Vec<Piece>, String> {
    let mut pieces = Vec::new();
    let mut chars = text.chars().peekable();
    while let Some(c) = chars.next() {
        if c == '\'' {
            let quoted: String = chars.by_ref().take_while(|c| *c != '\'').collect();
            pieces.push(Piece::Text(if quoted.is_empty() { c.to_string() } else { quoted }));
        } else if c.is_ascii_alphabetic() {
            let mut count = 1;
            while chars.next_if_eq(&c).is_some() {
                count += 1;
            }
            match (c, count) {
                ('y' | 'u', 4) | ('M' | 'd' | 'H' | 'm' | 's', 1 | 2) | ('S', 1..=6) => {
                    pieces.push(Piece::Field(c, count));
                }
                _ => return Err(c.to_string().repeat(count)),
            }
        } else if "%#[]{}".contains(c) {
            return Err(c.to_string());
        } else {
            pieces.push(Piece::Text(c.to_string()));
        }
    }
    Ok(pieces)
}

/// The timestamp that `text` stands for by a pattern; null if it does not follow it.
#[must_use]
pub fn by_pattern(text: &str, pieces: &[Piece]) -> Option<i64> {
    let (mut year, mut month, mut day, mut hour, mut minute, mut second, mut micros) = (1970, 1, 1, 0, 0, 0, 0);
    let mut rest = text;
    for (place, piece) in pieces.iter().enumerate() {
        let (letter, count) = match piece {
            Piece::Text(text) => {
                rest = rest.strip_prefix(text.as_str())?;
                continue;
            }
            Piece::Field(letter, count) => (*letter, *count),
        };
        let most = if count == 1 && letter != 'S' { 2 } else { count };
        let (digits, ..) = number(rest);
        let taken = digits.min(most);
        // One digit is enough where the pattern has one letter and nothing that begins with a digit follows.
        let followed = matches!(pieces.get(place + 1), Some(Piece::Field(..)));
        if taken < count || (taken < digits && !followed) {
            return None;
        }
        let value: i64 = rest[..taken].parse().ok()?;
        rest = &rest[taken..];
        match letter {
            'y' | 'u' => year = value,
            'M' => month = value,
            'd' => day = value,
            'H' => hour = value,
            'm' => minute = value,
            's' => second = value,
            _ => micros = value * 10_i64.pow(u32::try_from(6_usize.saturating_sub(count)).ok()?),
        }
    }
    if !rest.is_empty() || hour > 23 || minute > 59 || second > 59 {
        return None;
    }
    let days = i64::from(days(year, month, day)?);
    Some(days * DAY_MICROS + (hour * 3600 + minute * 60 + second) * 1_000_000 + micros)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn days_are_counted_as_the_calendar_has_them() {
        for (date, count) in
            [("0001-01-01", -719_162), ("1970-01-01", 0), ("2024-02-29", 19_782), ("9999-12-31", 2_932_896)]
        {
            assert_eq!(super::date(date), Ok(Some(count)));
            assert_eq!(date_text(count), date);
        }
        assert_eq!(days(2023, 2, 29), None);
    }

    #[test]
    fn texts_are_times_where_hive_and_spark_agree() {
        for (text, as_date, as_timestamp) in [
            ("2024-2-9", Some("2024-02-09"), Some("2024-02-09 00:00:00")),
            (" 2024-02-29 ", Some("2024-02-29"), Some("2024-02-29 00:00:00")),
            ("2024-02-29 1:2:3", Some("2024-02-29"), Some("2024-02-29 01:02:03")),
            ("2024-02-29T10:00:00.5", Some("2024-02-29"), Some("2024-02-29 10:00:00.5")),
            ("2024-02-29 10:00:00.1234567", Some("2024-02-29"), Some("2024-02-29 10:00:00.123456")),
            ("2024-02", None, None),
            ("2024", None, None),
            ("20240229", None, None),
            ("", None, None),
        ] {
            assert_eq!(date(text).unwrap().map(date_text).as_deref(), as_date, "{text}");
            assert_eq!(timestamp(text).unwrap().map(timestamp_text).as_deref(), as_timestamp, "{text}");
        }
        for text in
            ["2024-02-30", "0000-00-00", "24-02-29", "10000-01-01", "-2024-01-01", "2024-02-29x", "2024-02-29T10"]
        {
            assert!(date(text).is_err() && timestamp(text).is_err(), "{text}");
        }
        assert!(date("12:30:00") == Ok(None) && timestamp("12:30:00").is_err());
        assert_eq!(date("2024-02-29 x").unwrap().map(date_text).as_deref(), Some("2024-02-29"));
        assert!(timestamp("2024-02-29 10:00").is_err() && timestamp("2024-02-29 10:00:00Z").is_err());
    }

    #[test]
    fn patterns_read_what_they_write() {
        let read = |text: &str, of: &str| by_pattern(text, &pattern(of).unwrap()).map(timestamp_text);
        assert_eq!(read("29.02.2024", "dd.MM.yyyy").as_deref(), Some("2024-02-29 00:00:00"));
        assert_eq!(read("20240229123456", "yyyyMMddHHmmss").as_deref(), Some("2024-02-29 12:34:56"));
        assert_eq!(read("2024-2-9", "yyyy-M-d").as_deref(), Some("2024-02-09 00:00:00"));
        assert_eq!(read("12:34:56.789", "HH:mm:ss.SSS").as_deref(), Some("1970-01-01 12:34:56.789"));
        assert_eq!(read("at 9", "'at 'H").as_deref(), Some("1970-01-01 09:00:00"));
        for (text, of) in [("9.2.2024", "dd.MM.yyyy"), ("30.02.2024", "dd.MM.yyyy"), ("29.02.2024x", "dd.MM.yyyy")] {
            assert_eq!(read(text, of), None, "{text}");
        }
        assert_eq!(pattern("dd MMM"), Err("MMM".to_owned()));
    }
}
