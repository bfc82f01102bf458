//! Compares two strings by the numbers or times that they spell. Nobody has stated a format, so the result can only raise a
//! question, and never chooses a row.

use std::cmp::Ordering;

use skein_expr::typed::{numbers, times};

const MONTHS: &str = "january february march april may june july august september october november december";
/// Decimal places that are compared.
const SCALE: u8 = 12;
/// From UTC-12 to UTC+14.
const ZONES_SPAN_MINUTES: i64 = 26 * 60;

/// The rank of `removed` against `kept` under the reading that favours it most: less if it comes first. `None` if they spell
/// nothing but strings.
#[must_use]
pub fn best_rank(removed: &str, kept: &str, descending: bool) -> Option<Ordering> {
    let rank = rank_of_values(removed, kept, descending);
    if rank.is_some() || are_codes(removed, kept) {
        return rank;
    }
    // Among numbers or times, a word such as NA stands for null.
    let is_value =
        number(removed, has_decimal_comma(removed)).is_some() || instants(removed).iter().any(Option::is_some);
    if is_value && !kept.contains(is_digit) {
        return Some(Ordering::Less);
    }
    by_first_numbers(removed, kept).map(|order| if descending { order.reverse() } else { order })
}

/// The same, but only if both are numbers or both are times.
pub(crate) fn rank_of_values(removed: &str, kept: &str, descending: bool) -> Option<Ordering> {
    if let (Some(removed), Some(kept)) = (with_slashes(removed), with_slashes(kept)) {
        return rank_of_values(&removed, &kept, descending);
    }
    if are_codes(removed, kept) {
        return None;
    }
    let directed = |order: Ordering| if descending { order.reverse() } else { order };
    // Beside `10,5`, the comma of `9,125` groups no thousands.
    let has_comma = has_decimal_comma(removed) || has_decimal_comma(kept);
    if let (Some(removed), Some(kept)) = (number(removed, has_comma), number(kept, has_comma)) {
        return Some(directed(removed.cmp(&kept)));
    }
    let has_two_zones = zone_name(removed) != zone_name(kept);
    let by_time = instants(removed).into_iter().zip(instants(kept)).filter_map(|(removed, kept)| {
        let (removed, kept) = (removed?, kept?);
        // A name such as CST has no certain offset, so either of two close times may be the later one.
        if has_two_zones && (removed.0 - kept.0).abs() <= ZONES_SPAN_MINUTES {
            return Some(Ordering::Less);
        }
        removed.partial_cmp(&kept).map(directed)
    });
    by_time.min()
}

/// `31/12/2023` for `31122023`, if that is a date with its year at the end.
fn with_slashes(text: &str) -> Option<String> {
    let digits = digit_runs(text).next().filter(|run| run.len() == 8 && text.starts_with(run))?;
    if !matches!(&digits[4..6], "19" | "20") {
        return None;
    }
    let date = format!("{}/{}/{}", &digits[..2], &digits[2..4], &text[4..]);
    instants(&date).iter().any(Option::is_some).then_some(date)
}

/// The name of the zone after a time of day, unless it is UTC, or the offset is given too.
fn zone_name(text: &str) -> Option<&str> {
    let (_, time) = text.split_once(':').filter(|(_, time)| !time.contains(['+', '-']))?;
    let is_other = |word: &str| ["", "am", "pm", "z", "utc", "gmt"].iter().any(|one| one.eq_ignore_ascii_case(word));
    time.rsplit(|character: char| !character.is_ascii_alphabetic()).find(|word| !is_other(word))
}

fn is_digit(character: char) -> bool {
    character.is_ascii_digit()
}

/// Whether they have one width, and digits that are no numbers, as `9f3a` and `10bc` do.
fn are_codes(one: &str, other: &str) -> bool {
    let bytes = || one.bytes().chain(other.bytes());
    let has_letter_after_digit =
        |text: &str| text.as_bytes().windows(2).any(|pair| pair[0].is_ascii_digit() && pair[1].is_ascii_alphabetic());
    one.len() == other.len()
        && bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_'))
        && (bytes().all(|byte| byte.is_ascii_hexdigit())
            || has_letter_after_digit(one)
            || has_letter_after_digit(other))
        && !(month(one).is_some() && month(other).is_some())
}

const AROUND_NUMBERS: [char; 5] = [' ', '$', '€', '£', '%'];

fn has_decimal_comma(text: &str) -> bool {
    let parts = text.trim_matches(AROUND_NUMBERS).rsplit_once(',');
    parts.is_some_and(|(before, after)| !after.contains('.') && (after.len() != 3 || before.contains('.')))
}

/// Reads `-9.5`, `1e3` and `$1,234.50`, or `1.234,5`.
fn number(text: &str, has_comma: bool) -> Option<i128> {
    let text = text.trim_matches(AROUND_NUMBERS);
    let plain =
        if has_comma && text.contains(',') { text.replace('.', "").replace(',', ".") } else { text.replace(',', "") };
    numbers::decimal(&plain, SCALE)
}

/// The number of the first month that is named, in full or by at least three letters.
fn month(text: &str) -> Option<i64> {
    let mut words = text.split(|character: char| !character.is_ascii_alphabetic()).filter(|word| word.len() >= 3);
    words.find_map(|word| {
        let is_named = |name: &str| name.get(..word.len()).is_some_and(|start| start.eq_ignore_ascii_case(word));
        (1..).zip(MONTHS.split(' ')).find(|(_, name)| is_named(name)).map(|(number, _)| number)
    })
}

fn digit_runs(text: &str) -> impl Iterator<Item = &str> {
    text.split(|character| !is_digit(character)).filter(|run| !run.is_empty())
}

/// Minutes since 1970 in UTC and seconds: with the day before the month, and with the month before the day.
fn instants(text: &str) -> [Option<(i64, f64)>; 2] {
    let clock_start = text.find(':').map_or(text.len(), |colon| text[..colon].trim_end_matches(is_digit).len());
    let (date, time) = text.split_at(clock_start);
    let Some((minutes, seconds)) = time_of_day(time) else { return [None; 2] };
    // Java writes the year after the time.
    let late_year =
        time.rsplit_once(' ').map(|(_, last)| last).filter(|last| last.len() == 4 && last.chars().all(is_digit));
    let fields: Vec<&str> = digit_runs(date).chain(late_year).collect();
    let day =
        |year: &str, month: i64, day: &str| times::days(year.parse::<u16>().ok()?.into(), month, day.parse().ok()?);
    let numbered = |year: &str, month: &str, of_month: &str| day(year, month.parse().ok()?, of_month);
    let days = match (month(date), fields.as_slice()) {
        (Some(month), [year]) => [day(year, month, "1"); 2],
        (Some(month), [year, of_month]) if year.len() == 4 => [day(year, month, of_month); 2],
        (Some(month), [of_month, year]) => [day(year, month, of_month); 2],
        (None, [year, month, of_month]) if year.len() == 4 => [numbered(year, month, of_month); 2],
        // `1.2.10` is a version.
        (None, [first, second, year]) if year.len() == 4 || date.contains('/') || first.len() + second.len() == 4 => {
            [numbered(year, second, first), numbered(year, first, second)]
        }
        (None, [month, year]) if year.len() == 4 => [numbered(year, month, "1"); 2],
        (None, []) if !time.is_empty() => [Some(0); 2],
        _ => [None; 2],
    };
    days.map(|days| Some((i64::from(days?) * 24 * 60 + minutes, seconds)))
}

/// Minutes since midnight in UTC and seconds, of `9:05`, `1:05:30.5 PM` or `02:30:00+02:00`. An empty string is midnight.
fn time_of_day(text: &str) -> Option<(i64, f64)> {
    let clock_end =
        text.find(|character| !is_digit(character) && !matches!(character, ':' | '.')).unwrap_or(text.len());
    let (clock, suffix) = text.split_at(clock_end);
    let mut fields = clock.split_terminator(':');
    let mut field = || fields.next().unwrap_or("0");
    let hour = i64::from(field().parse::<u16>().ok()?);
    let minute = i64::from(field().parse::<u8>().ok()?);
    let seconds = field().parse().ok()?;
    let hour = match suffix.trim_start().get(..2) {
        Some(half) if half.eq_ignore_ascii_case("am") => hour % 12,
        Some(half) if half.eq_ignore_ascii_case("pm") => hour % 12 + 12,
        _ => hour,
    };
    let mut offset = 0;
    if let Some((_, zone)) = suffix.split_once(['+', '-']) {
        let digits: String = digit_runs(zone).take(if zone.contains(':') { 2 } else { 1 }).collect();
        let stated = i64::from(digits.parse::<u16>().ok()?);
        let minutes = if digits.len() > 2 { stated / 100 * 60 + stated % 100 } else { stated * 60 };
        offset = if suffix.contains('+') { minutes } else { -minutes };
    }
    Some((hour * 60 + minute - offset, seconds))
}

/// The order of the first numbers in which they differ, as in `v9` and `v10`, unless other characters differ earlier.
fn by_first_numbers(one: &str, other: &str) -> Option<Ordering> {
    let is_same_kind = |byte: &u8, next: &u8| byte.is_ascii_digit() == next.is_ascii_digit();
    for (one, other) in one.as_bytes().chunk_by(is_same_kind).zip(other.as_bytes().chunk_by(is_same_kind)) {
        if one == other {
            continue;
        }
        let value = |run: &[u8]| str::from_utf8(run).ok().filter(|run| run.starts_with(is_digit))?.parse::<u128>().ok();
        let order = value(one)?.cmp(&value(other)?);
        if order.is_ne() {
            return Some(order);
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use skein_model::random::Random;
    use skein_model::time::civil::date_parts;

    use super::*;

    /// Whether the string order keeps the other one, in ascending or in descending order.
    fn is_misordered(one: &str, other: &str) -> bool {
        let (less, greater) = (one.min(other), one.max(other));
        best_rank(less, greater, true) == Some(Ordering::Less)
            || best_rank(greater, less, false) == Some(Ordering::Less)
    }

    #[test]
    fn numbers_and_times_in_another_order_than_their_strings_are_noticed() {
        for pair in [
            "9|10",
            "-1|-2",
            "9.5|10.0",
            "9999|1e4",
            "$999|$1,234.50",
            "999,5|1.234,5",
            "9,125|10,5",
            "99999999999999999|100000000000000000",
            "10|NA",
            "v9|v10",
            "1.9.12|1.10.2",
            "9h|10h",
            "2024-1-9|2024-1-10",
            "31/12/2023|02/01/2024",
            "12/31/2023|01/02/2024",
            "31.12.23|02.01.24",
            "31/12/2023|2024-01-02",
            "12/2023|01/2024",
            "Q4-2023|Q1-2024",
            "Jan 2024|Feb 2024",
            "31DEC2023|02JAN2024",
            "Jan 5, 2024|February 1, 2024",
            "Wed Jan 03 10:00:00 UTC 2024|Thu Jan 04 10:00:00 UTC 2024",
            "2024-01-01 9:05:00|2024-01-01 10:05:00",
            "2024-01-01 11:00 AM|2024-01-01 01:00 PM",
            "2024-01-01T08:00:00|2024-01-01 09:00:00",
            "2024-01-01T10:00:00Z|2024-01-01T10:00:00.5Z",
            "2024-10-27 02:30:00 +02:00|2024-10-27 02:10:00 +01:00",
            "2024-10-27T10:00:00Z|2024-10-27T07:00:00-0500",
            "2024-10-27 02:30:00 CEST|2024-10-27 02:10:00 CET",
            "2024-01-01 10:00 UTC|2024-01-01 07:00 America/New_York",
            "31122023|02012024",
            "12312023|01022024",
        ] {
            let (one, other) = pair.split_once('|').unwrap();
            assert!(is_misordered(one, other), "{pair}");
        }
    }

    #[test]
    fn strings_in_the_order_of_their_values_raise_no_question() {
        for pair in [
            "8|9",
            "10|95",
            "007|010",
            "1.25|1.5",
            "v1.2.10|v2.1.10",
            "2023-12-31|2024-01-02",
            "2024-01-01|2024-01-01 08:00:00",
            "13/01/2024|14/01/2024",
            "2024-01-01 10:00:00.25|2024-01-01 10:00:00.5",
            "2024-10-27 02:30:00 UTC|2024-10-28 12:10:00.123 UTC",
            "2024-03-01T10:00:00+01:00|2024-04-01T10:00:00+02:00",
            "2024-03-01 10:00 CET|2024-04-01 10:00 CEST",
            "2024-03-01 10:00 CET|2024-03-01 11:00 CET",
            "20231231|20240102",
            "00002023|00012000",
            "20240101T090000Z|20240101T100000Z",
            "7_9f3a|7_10bc",
            "1e50|2000",
            "abcd|1234",
            "3f2a-99c0|a1b2-c3d4",
            "new|cancelled",
            "é:1|:",
        ] {
            let (one, other) = pair.split_once('|').unwrap();
            assert!(!is_misordered(one, other), "{pair}");
        }
    }

    #[test]
    fn random_times_rank_as_their_instants_in_any_layout() {
        for seed in 0..5_000 {
            let mut random = Random(seed);
            let mut draw = || {
                let instant = 28_000_000 + random.below(3_000).cast_signed();
                let offset: i64 = random.pick(&[0, 120, -300, 330]);
                let (year, month, day) = date_parts((instant + offset) / 1440);
                let (hour, minute) = ((instant + offset) % 1440 / 60, (instant + offset) % 60);
                let zone =
                    format!("{}{:02}:{:02}", if offset < 0 { '-' } else { '+' }, offset.abs() / 60, offset.abs() % 60);
                let layouts = [
                    format!("{year}-{month:02}-{day:02}T{hour:02}:{minute:02}:00{zone}"),
                    format!("{day}/{month}/{year} {hour}:{minute:02} {zone}"),
                ];
                (instant, layouts[random.place(2)].clone())
            };
            let (one, other) = (draw(), draw());
            assert_eq!(best_rank(&one.1, &other.1, false), Some(one.0.cmp(&other.0)), "{one:?} {other:?}");
        }
    }

    #[test]
    fn no_string_causes_a_panic() {
        let pieces = ["9", "2024", "99999999999999999999", ":", "-", "+", "/", ".", ",", " ", "é", "PM", "May", "e"];
        for seed in 0..20_000 {
            let mut random = Random(seed);
            let mut draw = || (0..random.below(9)).map(|_| random.pick(&pieces)).collect::<String>();
            let (one, other) = (draw(), draw());
            let _ = best_rank(&one, &other, true);
            assert_ne!(best_rank(&one, &one, true), Some(Ordering::Greater), "{one:?}");
        }
    }
}
