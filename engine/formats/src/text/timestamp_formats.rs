//! Timestamps in the forms of a table's `timestamp.formats`.

use skein_model::connection::HiveVersion;
use skein_model::source::{TextFormat, TimestampFormats};
use skein_model::time::civil::date_parts;
use skein_model::time::pattern::TimeLibrary;
use skein_model::time::zone::{Classes, Zone};

use crate::schema::calendar::micros_from_julian;
use crate::schema::scalars::{self, DAY_MICROS, Read, SHORTEST};

/// A timestamp in one of the table's own forms, else in Hive's usual one.
#[inline]
pub(crate) fn timestamp(text: &[u8], format: &TextFormat) -> Option<Read<i64>> {
    let version = format.version();
    if text.len() < SHORTEST {
        return None;
    }
    if let Some((formats, text)) =
        format.timestamps.as_ref().and_then(|formats| Some((formats, str::from_utf8(text).ok()?)))
    {
        let own = in_own_form(text, formats, version);
        // The library of Hive 2 and 3 throws before the usual form is tried, unless it has several forms to choose from.
        let throws = matches!(version, HiveVersion::V2 | HiveVersion::V3)
            && !formats.millis
            && matches!(&formats.patterns[..], [only] if only.begins_out_of_range(text));
        if own.is_some() || throws {
            return own;
        }
    }
    scalars::timestamp(text, version)
}

fn in_own_form(text: &str, formats: &TimestampFormats, version: HiveVersion) -> Option<Read<i64>> {
    let libraries: &[TimeLibrary] = match version {
        HiveVersion::V2 | HiveVersion::V3 => &[TimeLibrary::Joda],
        HiveVersion::V4 => &[TimeLibrary::JavaTime],
        HiveVersion::Any => &[TimeLibrary::JavaTime, TimeLibrary::Joda],
    };
    let by_pattern = || {
        let time = libraries
            .iter()
            .find_map(|library| formats.patterns.iter().find_map(|pattern| pattern.parse(text, *library)))?;
        // Hive 4 sets the day in a year without a leap day, and the year after it.
        let is_moved = version == HiveVersion::V4
            && time.offset.is_none()
            && matches!(date_parts(time.micros.div_euclid(DAY_MICROS)), (_, 2, 29));
        let micros = time.micros - i64::from(is_moved) * DAY_MICROS;
        let micros =
            time.offset.map_or(micros, |offset| wall_clock(micros - offset * 1_000_000, formats.zone.as_ref()));
        let micros = if version == HiveVersion::V2 { micros_from_julian(micros) } else { micros };
        // Hive keeps milliseconds here.
        Some(Read { value: micros.div_euclid(1_000) * 1_000, shortened: is_moved || micros % 1_000 != 0 })
    };
    let as_millis = || {
        // Hive 4 takes any decimal number, the others only digits behind an optional minus.
        let millis = match libraries[0] {
            _ if !formats.millis => None,
            TimeLibrary::Joda => {
                scalars::integer(text.as_bytes()).filter(|_| !text.starts_with('+') && !text.ends_with('.'))
            }
            _ => scalars::integer(text.as_bytes()).or_else(|| {
                let number = scalars::decimal(text.as_bytes(), 38, 18, HiveVersion::V3)?.value;
                Some(Read { value: i64::try_from(number / 10_i128.pow(18)).ok()?, shortened: true })
            }),
        }?;
        Some(Read { value: wall_clock(millis.value.checked_mul(1_000)?, formats.zone.as_ref()), ..millis })
    };
    if libraries[0] == TimeLibrary::JavaTime {
        as_millis().or_else(by_pattern)
    } else {
        by_pattern().or_else(as_millis)
    }
}

/// The wall clock at an instant, both in microseconds since 1970.
pub(super) fn wall_clock(instant: i64, zone: Option<&Zone>) -> i64 {
    let ahead = zone.map_or(0, |zone| zone.ahead(instant.div_euclid(1_000_000), Classes::Old));
    instant.saturating_add(ahead * 1_000_000)
}
