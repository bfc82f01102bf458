//! Periods as people write them: days and moments, UTC.
//!
//! In: text. Out: milliseconds since 1970, or why it is none.

use chrono::NaiveDateTime;
use skein_model::shown;

const DAY_MILLIS: u64 = 24 * 60 * 60 * 1000;

/// When a period begins that is said to begin with this day or at this moment.
///
/// # Errors
/// A sentence, when it is neither.
pub fn begin(text: &str) -> Result<u64, String> {
    moment(text).map(|(at, _)| at)
}

/// When a period ends that is said to end with this day or at this moment: a day counts as a whole.
///
/// # Errors
/// A sentence, when it is neither.
pub fn end(text: &str) -> Result<u64, String> {
    moment(text).map(|(at, day)| if day { at + DAY_MILLIS } else { at })
}

/// A moment, and whether it stands for a day.
fn moment(text: &str) -> Result<(u64, bool), String> {
    let text = text.trim();
    let wrong = || format!("{text:?} is neither a day (2026-01-31) nor a moment (2026-01-31T08:00:00Z)");
    let day = text.len() == "2026-01-31".len();
    let whole = if day { format!("{text} 00:00:00Z") } else { text.replacen('T', " ", 1) };
    let time = NaiveDateTime::parse_from_str(&whole, "%Y-%m-%d %H:%M:%SZ").map_err(|_| wrong())?;
    let at = u64::try_from(time.and_utc().timestamp_millis()).map_err(|_| wrong())?;
    // The parser also takes short numbers and leap seconds.
    if shown::time(at) == whole { Ok((at, day)) } else { Err(wrong()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn days_and_moments_are_understood_and_a_last_day_counts_as_a_whole() {
        assert_eq!(begin("1970-01-01"), Ok(0));
        assert_eq!(begin("2000-02-29T12:34:56Z"), Ok(951_827_696_000));
        assert_eq!(end("2000-02-29 12:34:56Z"), Ok(951_827_696_000));
        assert_eq!(end("2026-01-31").unwrap(), begin("2026-02-01").unwrap());
        for day in 0..20_000 {
            let text = shown::time(day * DAY_MILLIS);
            assert_eq!(begin(text.get(..10).unwrap()), Ok(day * DAY_MILLIS), "{text}");
        }
    }

    #[test]
    fn what_is_no_day_is_refused_with_what_one_looks_like() {
        for wrong in [
            "",
            "today",
            "2026-02-30",
            "2026-13-01",
            "2026-00-10",
            "1969-12-31",
            "2026-01-31T25:00:00Z",
            "2026-1-31",
            "２０２６-01-31",
        ] {
            assert!(begin(wrong).unwrap_err().contains("2026-01-31"), "{wrong}");
        }
    }
}
