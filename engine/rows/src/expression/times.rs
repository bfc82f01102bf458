//! Parts of times, and times made of parts.

use skein_expr::typed::{Operation, TimePart, times};
use skein_model::time::civil::date_parts;
use skein_model::time::pattern::TimeLibrary;
use skein_model::time::zone::Classes;

use super::evaluate::Call;
use super::values::{Column, Why, decimals, texts, wholes};

const SECOND: i64 = 1_000_000;
const MINUTE: i64 = 60 * SECOND;
const HOUR: i64 = 60 * MINUTE;

fn day_number(year: i64, month: i64, day: i64) -> i64 {
    times::days(year, month, day).map_or(0, i64::from)
}

/// Days since the last Monday.
fn weekday(days: i64) -> i64 {
    (days + 3).rem_euclid(7)
}

fn part(part: TimePart, micros: i64) -> i64 {
    let (days, of_day) = (micros.div_euclid(times::DAY_MICROS), micros.rem_euclid(times::DAY_MICROS));
    let (year, month, day) = date_parts(days);
    match part {
        TimePart::Year => year,
        TimePart::Quarter => (month + 2) / 3,
        TimePart::Month => month,
        TimePart::Day => day,
        TimePart::Week => {
            // A week belongs to the year of its Thursday.
            let thursday = days - weekday(days) + 3;
            (thursday - day_number(date_parts(thursday).0, 1, 1)) / 7 + 1
        }
        TimePart::DayOfWeek => (weekday(days) + 1) % 7 + 1,
        TimePart::DayOfYear => days - day_number(year, 1, 1) + 1,
        TimePart::Hour => of_day / HOUR,
        TimePart::Minute => of_day / MINUTE % 60,
        TimePart::Second => of_day / SECOND % 60,
        TimePart::SecondWithFraction => of_day % MINUTE,
        TimePart::Millisecond => of_day / 1_000 % 1_000,
        TimePart::Microsecond => of_day % SECOND,
    }
}

fn beginning(unit: TimePart, micros: i64) -> i64 {
    let days = micros.div_euclid(times::DAY_MICROS);
    let (year, month, _) = date_parts(days);
    let of_unit = |length: i64| micros - micros.rem_euclid(length);
    let first = match unit {
        TimePart::Year => day_number(year, 1, 1),
        TimePart::Quarter => day_number(year, (month - 1) / 3 * 3 + 1, 1),
        TimePart::Month => day_number(year, month, 1),
        TimePart::Week => days - weekday(days),
        TimePart::Hour => return of_unit(HOUR),
        TimePart::Minute => return of_unit(MINUTE),
        TimePart::Second => return of_unit(SECOND),
        TimePart::Millisecond => return of_unit(1_000),
        TimePart::Microsecond => return micros,
        _ => days,
    };
    first * times::DAY_MICROS
}

pub(super) fn result(call: &Call<'_>, operation: &Operation) -> Result<Column, Why> {
    let first = call.at(0)?;
    match operation {
        Operation::Part(TimePart::SecondWithFraction) => decimals(call.rows, |row| {
            Ok(first.whole(row).map(|micros| i128::from(part(TimePart::SecondWithFraction, micros))))
        }),
        Operation::Part(wanted) => wholes(call.rows, |row| Ok(first.whole(row).map(|micros| part(*wanted, micros)))),
        Operation::Begin(unit) => wholes(call.rows, |row| Ok(first.whole(row).map(|micros| beginning(*unit, micros)))),
        Operation::Seconds => wholes(call.rows, |row| Ok(first.whole(row).map(|micros| micros.div_euclid(SECOND)))),
        Operation::TimeOf(per_second) => {
            wholes(call.rows, |row| Ok(first.whole(row).and_then(|count| count.checked_mul(SECOND / per_second))))
        }
        Operation::ReadTime(pieces) => {
            wholes(call.rows, |row| Ok(first.text(row).and_then(|text| times::by_pattern(text, pieces))))
        }
        Operation::ParseTime(pattern) => wholes(call.rows, |row| {
            let time = first.text(row).and_then(|text| pattern.parse(text, TimeLibrary::Spark));
            Ok(time.map(|time| time.micros - time.offset.unwrap_or(0) * SECOND))
        }),
        Operation::FormatTime(pattern) => texts(call.rows, |row| {
            Ok(first
                .whole(row)
                .map(|micros| pattern.format_with_millis(micros.div_euclid(SECOND), micros.rem_euclid(SECOND) / 1_000)))
        }),
        Operation::ChangeZone { zone, to_utc } => wholes(call.rows, |row| {
            Ok(first.whole(row).and_then(|micros| {
                let seconds = micros.div_euclid(SECOND);
                micros.checked_add(
                    SECOND * if *to_utc { -zone.ahead_at_local(seconds) } else { zone.ahead(seconds, Classes::New) },
                )
            }))
        }),
        Operation::AddDays(_) | Operation::DaysBetween => {
            let (other, sign) = (call.at(1)?, if let Operation::AddDays(sign) = operation { *sign } else { -1 });
            wholes(call.rows, |row| {
                let days = first
                    .whole(row)
                    .zip(other.whole(row))
                    .and_then(|(date, days)| date.checked_add(days.checked_mul(sign)?));
                Ok(days.filter(|days| i32::try_from(*days).is_ok()))
            })
        }
        _ => {
            let (month, day) = (call.at(1)?, call.at(2)?);
            wholes(call.rows, |row| {
                let parts = first.whole(row).zip(month.whole(row)).zip(day.whole(row));
                let days = parts.and_then(|((year, month), day)| times::days(year, month, day));
                Ok(days.map(i64::from))
            })
        }
    }
}
