//! The proleptic Gregorian calendar: days and microseconds since 1970 as text, and back.
//!
//! In: numbers, ISO 8601 texts. Out: the other. Holds: nothing. Not here: zones (all is UTC or wall-clock time).

use skein_model::time::civil::{date_parts, parse_clock, parse_date};

/// Microseconds of a second.
pub(super) const MICROS_PER_SECOND: i64 = 1_000_000;
/// Microseconds of an hour.
pub(super) const MICROS_PER_HOUR: i64 = 3_600 * MICROS_PER_SECOND;
/// Microseconds of a day.
pub(super) const MICROS_PER_DAY: i64 = 24 * MICROS_PER_HOUR;

/// A day as `2017-11-16`; years before 0 and after 9999 carry a sign.
#[must_use]
pub(super) fn date_text(day: i64) -> String {
    let (year, month, day) = date_parts(day);
    match year {
        0..=9_999 => format!("{year:04}-{month:02}-{day:02}"),
        _ => format!("{year:+05}-{month:02}-{day:02}"),
    }
}

/// The day of a date's text.
#[must_use]
pub(super) fn date_of(text: &str) -> Option<i64> {
    // Days that do not exist come back as others.
    parse_date(text).filter(|day| date_text(*day) == text)
}

/// Microseconds since 1970 as `2017-11-16T22:31:08.123456`; the fraction is left out where it is zero.
#[must_use]
pub(super) fn timestamp_text(micros: i64) -> String {
    let (day, time) = (micros.div_euclid(MICROS_PER_DAY), micros.rem_euclid(MICROS_PER_DAY));
    let (seconds, fraction) = (time / MICROS_PER_SECOND, time % MICROS_PER_SECOND);
    let clock = format!("{:02}:{:02}:{:02}", seconds / 3_600, seconds / 60 % 60, seconds % 60);
    match fraction {
        0 => format!("{}T{clock}", date_text(day)),
        _ => format!("{}T{clock}.{fraction:06}", date_text(day)),
    }
}

/// Microseconds since 1970 of a timestamp's text.
#[must_use]
pub(super) fn timestamp_of(text: &str) -> Option<i64> {
    let (date, time) = text.split_once('T')?;
    let time = parse_clock(time).filter(|_| time.len() <= "22:31:08.123456".len())?;
    // The first day of the range of 64 bits is not whole, so its start alone would not fit.
    let sum = i128::from(date_of(date)?) * i128::from(MICROS_PER_DAY) + i128::from(time);
    i64::try_from(sum).ok()
}

#[cfg(test)]
mod tests {
    use skein_model::time::civil::days_of;

    use super::*;

    #[test]
    fn every_day_of_the_range_survives_its_parts() {
        let mut expected = date_parts(-1_000_000);
        for day in -1_000_000..1_000_000 {
            assert_eq!(date_parts(day), expected);
            assert_eq!(days_of(expected.0, expected.1, expected.2), day);
            let leap = (expected.0 % 4 == 0 && expected.0 % 100 != 0) || expected.0 % 400 == 0;
            let length = match expected.1 {
                2 => 28 + i64::from(leap),
                4 | 6 | 9 | 11 => 30,
                _ => 31,
            };
            expected = match expected {
                (year, 12, 31) => (year + 1, 1, 1),
                (year, month, day) if day == length => (year, month + 1, 1),
                (year, month, day) => (year, month, day + 1),
            };
        }
        assert_eq!(date_parts(0), (1970, 1, 1));
    }

    #[test]
    fn texts_of_far_years_survive() {
        for micros in [i64::MIN, -62_167_219_200_000_001, -1, 0, 1, 253_402_300_800_000_000, i64::MAX] {
            assert_eq!(timestamp_of(&timestamp_text(micros)), Some(micros), "{}", timestamp_text(micros));
        }
        assert_eq!(date_text(days_of(-1, 1, 1)), "-0001-01-01");
        assert_eq!(date_text(days_of(10_000, 1, 1)), "+10000-01-01");
        assert_eq!(timestamp_of("2017-11-16T22:31:08.5"), Some(1_510_871_468_500_000));
    }
}
