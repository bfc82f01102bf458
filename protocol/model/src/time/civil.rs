//! Days since 1970 and dates of the proleptic Gregorian calendar (H. Hinnant, "chrono-Compatible Low-Level Date Algorithms").
//!
//! `chrono` ends at the year 262,142; the 32 bits of a Hive or Iceberg date reach further, so they are printed and parsed here.

/// Microseconds of a day.
pub const DAY_MICROS: i64 = 86_400_000_000;
/// Days of four hundred years, after which the calendar repeats.
const DAYS_PER_ERA: i64 = 146_097;
/// Days from 0000-03-01, where the arithmetic begins, to 1970-01-01.
const DAYS_TO_1970: i64 = 719_468;

/// Year, month (1 to 12) and day (1 to 31) of a day since 1970.
#[must_use]
#[inline]
pub fn date_parts(days: i64) -> (i64, i64, i64) {
    // Years begin in March here, so that the leap day is the last of its year.
    let shifted = days + DAYS_TO_1970;
    let (era, day_of_era) = (shifted.div_euclid(DAYS_PER_ERA), shifted.rem_euclid(DAYS_PER_ERA));
    let year_of_era = (day_of_era - day_of_era / 1_460 + day_of_era / 36_524 - day_of_era / 146_096) / 365;
    let day_of_year = day_of_era - (365 * year_of_era + year_of_era / 4 - year_of_era / 100);
    let month_from_march = (5 * day_of_year + 2) / 153;
    let day = day_of_year - (153 * month_from_march + 2) / 5 + 1;
    let month = if month_from_march < 10 { month_from_march + 3 } else { month_from_march - 9 };
    (era * 400 + year_of_era + i64::from(month <= 2), month, day)
}

/// The day since 1970 of a date.
#[must_use]
#[inline]
pub fn days_of(year: i64, month: i64, day: i64) -> i64 {
    let year = if month <= 2 { year - 1 } else { year };
    let (era, year_of_era) = (year.div_euclid(400), year.rem_euclid(400));
    let month_from_march = (month + 9) % 12;
    let day_of_year = (153 * month_from_march + 2) / 5 + day - 1;
    era * DAYS_PER_ERA + year_of_era * 365 + year_of_era / 4 - year_of_era / 100 + day_of_year - DAYS_TO_1970
}

/// The number of days in a month (1 to 12).
#[must_use]
#[inline]
pub fn month_length(year: i64, month: i64) -> i64 {
    match month {
        2 => 28 + i64::from(year % 4 == 0 && (year % 100 != 0 || year % 400 == 0)),
        4 | 6 | 9 | 11 => 30,
        _ => 31,
    }
}

/// Whether the calendar has this date.
#[must_use]
#[inline]
pub fn is_date(year: i64, month: i64, day: i64) -> bool {
    (1..=12).contains(&month) && (1..=month_length(year, month)).contains(&day)
}

/// Days since 1970 as `2017-11-16`.
pub fn date_text(days: impl Into<i64>) -> String {
    let (year, month, day) = date_parts(days.into());
    format!("{year:04}-{month:02}-{day:02}")
}

/// Seconds since 1970 as `2017-11-16 22:31:08`.
#[must_use]
pub fn seconds_text(seconds: i64) -> String {
    let (year, month, day) = date_parts(seconds.div_euclid(86_400));
    let clock = seconds.rem_euclid(86_400);
    format!("{year:04}-{month:02}-{day:02} {:02}:{:02}:{:02}", clock / 3_600, clock / 60 % 60, clock % 60)
}

/// Microseconds since 1970 as `2017-11-16 22:31:08.25`, without trailing zeros in the fraction.
#[must_use]
pub fn timestamp_text(micros: i64) -> String {
    let text = seconds_text(micros.div_euclid(1_000_000));
    match micros.rem_euclid(1_000_000) {
        0 => text,
        fraction => text + format!(".{fraction:06}").trim_end_matches('0'),
    }
}

/// Days since 1970 of a date such as `2017-11-16` or `-0001-1-5`. A day beyond the end of its month runs over into the next.
#[must_use]
pub fn parse_date(text: &str) -> Option<i64> {
    let (sign, rest) = text.strip_prefix('-').map_or((1, text), |rest| (-1, rest));
    let [year, month, day] = three_numbers(rest, '-')?;
    ((1..=12).contains(&month) && (1..=31).contains(&day)).then(|| days_of(sign * year, month, day))
}

/// Microseconds since midnight of a time such as `22:31:08.25`. Further digits of the fraction are cut off.
#[must_use]
pub fn parse_clock(text: &str) -> Option<i64> {
    let (clock, fraction) = text.split_once('.').unwrap_or((text, ""));
    let [hour, minute, second] = three_numbers(clock, ':')?;
    let micros: u32 = format!("{fraction:0<6.6}").parse().ok()?;
    (hour < 24 && minute < 60 && second < 60)
        .then(|| ((hour * 60 + minute) * 60 + second) * 1_000_000 + i64::from(micros))
}

fn three_numbers(text: &str, separator: char) -> Option<[i64; 3]> {
    let mut numbers = text.splitn(3, separator).map(|part| part.parse::<u32>().ok().map(i64::from));
    Some([numbers.next()??, numbers.next()??, numbers.next()??])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::random::Random;

    #[test]
    fn timestamps_survive_their_text() {
        let mut random = Random(1);
        for _ in 0..10_000 {
            let unit = random.pick(&[1, 1_000, 1_000_000]);
            let micros = (random.bits().cast_signed() >> random.below(30)) / 2 / unit * unit;
            let text = timestamp_text(micros);
            let (date, clock) = text.split_once(' ').unwrap();
            assert_eq!(parse_date(date).unwrap() * DAY_MICROS + parse_clock(clock).unwrap(), micros, "{text}");
        }
    }

    #[test]
    fn other_strings_are_neither_dates_nor_times() {
        for text in ["", "2024-13-01", "2024-01", "2024-01-01-01", "--1-01-01", "24:00:00", "1:2", "1:2:3.é"] {
            assert_eq!(parse_date(text), None, "{text}");
            assert_eq!(parse_clock(text), None, "{text}");
        }
    }
}
