//! Time zones as Java has them: the JVM of whoever wrote a file decides what its times mean.
//!
//! In: names (`America/New_York`, `GMT+02:00`), instants. Out: how far the clocks there are ahead of UTC.
//! Not here: which zone a file's writer was in (the engine), whose setting it is (`connection::writer_zone`).

use std::str::FromStr;

use chrono::{DateTime, Datelike, NaiveDate, TimeDelta, TimeZone, Utc};
use chrono_tz::{OffsetComponents, Tz};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// 1900-01-01T00:00:00Z: Java's old classes know no earlier change of any clock.
const YEAR_1900: i64 = -2_208_988_800;
/// Years whose rules hold for ever after. The table of changes ends some time after them.
const LAST_KNOWN_YEARS: std::ops::Range<i32> = 2_070..2_098;
/// Farthest offset that Java takes, hours.
const MOST_HOURS: i32 = 18;
/// Places whose standard time Java has otherwise than its source, in seconds: their winter time is a summer time of minus one hour there.
const OTHER_STANDARD_TIMES: [(Tz, i64); 3] =
    [(Tz::Africa__Casablanca, 0), (Tz::Africa__El_Aaiun, 0), (Tz::Africa__Windhoek, 3_600)];
/// Names of UTC.
const UTC: [&str; 12] =
    ["UTC", "Z", "GMT", "UT", "UCT", "Zulu", "Universal", "Greenwich", "Etc/UTC", "Etc/GMT", "Etc/UCT", "Etc/Zulu"];

/// Names of three letters that Java still takes, and what it takes them for.
const OLD_NAMES: [(&str, &str); 28] = [
    ("ACT", "Australia/Darwin"),
    ("AET", "Australia/Sydney"),
    ("AGT", "America/Argentina/Buenos_Aires"),
    ("ART", "Africa/Cairo"),
    ("AST", "America/Anchorage"),
    ("BET", "America/Sao_Paulo"),
    ("BST", "Asia/Dhaka"),
    ("CAT", "Africa/Harare"),
    ("CNT", "America/St_Johns"),
    ("CST", "America/Chicago"),
    ("CTT", "Asia/Shanghai"),
    ("EAT", "Africa/Addis_Ababa"),
    ("ECT", "Europe/Paris"),
    ("EST", "-05:00"),
    ("HST", "-10:00"),
    ("IET", "America/Indiana/Indianapolis"),
    ("IST", "Asia/Kolkata"),
    ("JST", "Asia/Tokyo"),
    ("MIT", "Pacific/Apia"),
    ("MST", "-07:00"),
    ("NET", "Asia/Yerevan"),
    ("NST", "Pacific/Auckland"),
    ("PLT", "Asia/Karachi"),
    ("PNT", "America/Phoenix"),
    ("PRT", "America/Puerto_Rico"),
    ("PST", "America/Los_Angeles"),
    ("SST", "Pacific/Guadalcanal"),
    ("VST", "Asia/Ho_Chi_Minh"),
];

/// A time zone, by the name that it was given.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema, derive_more::Display)]
#[serde(try_from = "String", into = "String")]
#[schemars(with = "String")]
#[display("{name}")]
pub struct Zone {
    name: String,
    clocks: Clocks,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Clocks {
    /// Seconds ahead of UTC, at all times.
    Fixed(i32),
    /// By the rules of a place.
    Of(Tz),
}

/// Which of Java's classes a writer counted with.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Classes {
    /// `java.util.TimeZone`: Hive 1 and 2, and ORC. Before 1900 it takes the standard time of today.
    Old,
    /// `java.time`: later versions of Hive, for Parquet and Avro. It knows each town's own time from before there were zones.
    New,
}

/// A text that names no time zone.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0:?} is not a time zone: write a name like Europe/Rome, or an offset like +02:00")]
pub struct NotAZone(String);

impl Zone {
    /// Whether its clocks always show UTC.
    #[must_use]
    pub fn is_utc(&self) -> bool {
        self.clocks == Clocks::Fixed(0)
    }

    /// The offset of a time on the zone's clocks. As in Java, one that occurs twice or never gets the offset from before the change.
    #[must_use]
    pub fn ahead_at_local(&self, local: i64) -> i64 {
        let offsets = [-1, 1].map(|days| self.ahead(local + days * 86_400, Classes::New));
        offsets.into_iter().find(|offset| self.ahead(local - offset, Classes::New) == *offset).unwrap_or(offsets[0])
    }

    /// How many seconds its clocks are ahead of UTC at an instant, which is given in seconds since 1970.
    #[must_use]
    pub fn ahead(&self, instant: i64, classes: Classes) -> i64 {
        let zone = match self.clocks {
            Clocks::Fixed(seconds) => return seconds.into(),
            Clocks::Of(zone) => zone,
        };
        if classes == Classes::Old && instant < YEAR_1900 {
            if let Some((_, seconds)) = OTHER_STANDARD_TIMES.iter().find(|(place, _)| *place == zone) {
                return *seconds;
            }
            let today = NaiveDate::from_ymd_opt(LAST_KNOWN_YEARS.start, 1, 1).unwrap_or_default();
            let offset = zone.offset_from_utc_datetime(&today.into());
            // Ireland's winter is no summer time of minus one hour for Java, but its standard time.
            return (offset.base_utc_offset() + offset.dst_offset().min(TimeDelta::zero())).num_seconds();
        }
        let instant = in_known_years(DateTime::from_timestamp(instant, 0).unwrap_or_default());
        let offset = zone.offset_from_utc_datetime(&instant.naive_utc());
        (offset.base_utc_offset() + offset.dst_offset()).num_seconds()
    }
}

/// The same date, time and day of the week in a year whose changes are known.
fn in_known_years(instant: DateTime<Utc>) -> DateTime<Utc> {
    if instant.year() < LAST_KNOWN_YEARS.end {
        return instant;
    }
    let form = |year: i32| NaiveDate::from_ymd_opt(year, 1, 1).map(|first| (first.leap_year(), first.weekday()));
    let wanted = form(instant.year());
    let like = LAST_KNOWN_YEARS.into_iter().find(|year| form(*year) == wanted);
    like.and_then(|year| instant.with_year(year)).unwrap_or(instant)
}

impl FromStr for Zone {
    type Err = NotAZone;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let name = text.trim();
        let meant = OLD_NAMES.iter().find(|(old, _)| *old == name).map_or(name, |(_, meant)| *meant);
        let clocks = if UTC.contains(&meant) {
            Some(Clocks::Fixed(0))
        } else {
            offset(meant).map(Clocks::Fixed).or_else(|| meant.parse().ok().map(Clocks::Of))
        };
        clocks.map(|clocks| Self { name: name.to_owned(), clocks }).ok_or_else(|| NotAZone(text.to_owned()))
    }
}

/// The seconds of `+02:00`, `GMT+2`, `UTC-0330` and the like.
fn offset(text: &str) -> Option<i32> {
    let digits = ["GMT", "UTC", "UT"].into_iter().find_map(|word| text.strip_prefix(word)).unwrap_or(text);
    let (sign, digits) = match digits.split_at_checked(1)? {
        ("+", rest) => (1, rest),
        ("-", rest) => (-1, rest),
        _ => return None,
    };
    let number = |text: &str| {
        (text.len() <= 2 && text.bytes().all(|byte| byte.is_ascii_digit())).then(|| text.parse::<i32>().ok())?
    };
    let (hours, minutes, seconds) = match *digits.split(':').collect::<Vec<_>>().as_slice() {
        [hours] if hours.len() <= 2 => (number(hours)?, 0, 0),
        [both] => (number(both.get(..both.len() - 2)?)?, number(both.get(both.len() - 2..)?)?, 0),
        [hours, minutes] => (number(hours)?, number(minutes)?, 0),
        [hours, minutes, seconds] => (number(hours)?, number(minutes)?, number(seconds)?),
        _ => return None,
    };
    let all = hours * 3_600 + minutes * 60 + seconds;
    (minutes < 60 && seconds < 60 && all <= MOST_HOURS * 3_600).then_some(sign * all)
}

impl TryFrom<String> for Zone {
    type Error = NotAZone;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        text.parse()
    }
}

impl From<Zone> for String {
    fn from(zone: Zone) -> Self {
        zone.name
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Hours that clocks in `zone` are ahead of `utc`.
    fn ahead(zone: &str, utc: &str, classes: Classes) -> f64 {
        let (zone, utc): (Zone, DateTime<Utc>) = (zone.parse().unwrap(), utc.parse().unwrap());
        f64::from(i32::try_from(zone.ahead(utc.timestamp(), classes)).unwrap()) / 3_600.0
    }

    #[test]
    fn clocks_go_as_java_has_them() {
        let (new_york, sydney) = ("America/New_York", "Australia/Sydney");
        for (zone, utc, old, new) in [
            (new_york, "2024-01-01T17:00:00Z", -5.0, -5.0),
            (new_york, "2024-07-01T16:00:00Z", -4.0, -4.0),
            (new_york, "2024-03-10T06:59:59Z", -5.0, -5.0),
            (new_york, "2024-03-10T07:00:00Z", -4.0, -4.0),
            // Before there were zones each town had its own time, which the old classes do not know.
            ("Africa/Casablanca", "1800-01-01T00:00:00Z", 0.0, -1_820.0 / 3_600.0),
            (new_york, "1800-01-01T05:00:00Z", -5.0, -17_762.0 / 3_600.0),
            ("Europe/Rome", "1890-01-01T00:00:00Z", 1.0, 2_996.0 / 3_600.0),
            ("Europe/Dublin", "1890-01-01T00:00:00Z", 0.0, -1_521.0 / 3_600.0),
            // Rules go on for ever, also those of the south, where the year ends in summer.
            (sydney, "9999-12-31T12:00:00Z", 11.0, 11.0),
            (sydney, "2150-07-04T00:00:00Z", 10.0, 10.0),
            ("+05:30", "2024-01-01T00:00:00Z", 5.5, 5.5),
        ] {
            assert_eq!((ahead(zone, utc, Classes::Old), ahead(zone, utc, Classes::New)), (old, new), "{zone} {utc}");
        }
    }

    #[test]
    fn zones_have_the_names_that_java_takes() {
        let hours = |name: &str| ahead(name, "2024-01-01T00:00:00Z", Classes::Old);
        for (name, expected) in
            [("GMT+2", 2.0), ("UTC+02:00", 2.0), ("GMT-0330", -3.5), ("-07", -7.0), ("PST", -8.0), ("US/Pacific", -8.0)]
        {
            assert_eq!(hours(name), expected, "{name}");
        }
        assert!(["UTC", "Z", "GMT", "Etc/UTC", "+00:00"].iter().all(|name| name.parse::<Zone>().unwrap().is_utc()));
        for name in ["", "Mars/Olympus", "+25", "GMT+1:99", "+1é", "GMT+"] {
            assert!(name.parse::<Zone>().is_err(), "{name}");
        }
    }
}
