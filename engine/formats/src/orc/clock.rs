//! The wall clock that a stripe's writer saw.
//!
//! In: the zone that the stripe names, the plan's. Out: seconds that were counted from the beginning of 2015 there, as local time.

use skein_model::connection::HiveVersion;
use skein_model::time::zone::{Classes, Zone};

use crate::schema::decoding::DecodeFailure;

/// 2015-01-01T00:00:00 in seconds since 1970, from which ORC counts in the writer's zone.
const YEAR_2015: i64 = 1_420_070_400;
const MICROS: i64 = 1_000_000;
/// In nanoseconds.
const MILLISECOND: i64 = 1_000_000;

/// A writer's clock; UTC at first.
#[derive(Debug, Default)]
pub(super) struct Clock {
    /// The name that it was last turned to.
    name: Option<String>,
    /// The zone, and how far its clocks were ahead of UTC when 2015 began.
    zone: Option<(Zone, i64)>,
    turned: bool,
    /// Whether it is read as Hive 2 reads it, which takes a second away before 1970 for any fraction.
    of_hive_2: bool,
}

impl Clock {
    /// A clock as `version` of Hive reads it.
    pub(super) fn of(version: Option<HiveVersion>) -> Self {
        Self { of_hive_2: version == Some(HiveVersion::V2), ..Self::default() }
    }

    /// Turns it to the zone that a stripe names, else to the planned one.
    pub(super) fn turn_to(&mut self, name: Option<String>, planned: Option<&Zone>) -> Result<(), DecodeFailure> {
        if self.turned && self.name == name {
            return Ok(());
        }
        let zone = match &name {
            Some(name) => Some(
                name.parse::<Zone>()
                    .map_err(|_| DecodeFailure::Unsupported(format!("its writer's time zone {name:?} is not known")))?,
            ),
            None => planned.cloned(),
        };
        self.zone = zone.filter(|zone| !zone.is_utc()).map(|zone| {
            let midnight = YEAR_2015 - zone.ahead(YEAR_2015, Classes::Old);
            let ahead = zone.ahead(midnight, Classes::Old);
            (zone, ahead)
        });
        (self.name, self.turned) = (name, true);
        Ok(())
    }

    /// The local time at which a value was written; `micros` is the value as if its writer had been in UTC, and `nanos` what it has beyond.
    pub(super) fn local(&self, micros: i64, nanos: i64) -> i64 {
        if self.zone.is_none() && !self.of_hive_2 {
            return micros;
        }
        let (mut seconds, fraction) = (micros.div_euclid(MICROS), micros.rem_euclid(MICROS));
        // Java's writer cuts seconds before 1970 towards zero, and its readers take one away again where there are milliseconds. The
        // decoder did so for instants before 1970 in UTC.
        let cut = |seconds: i64, least: i64| i64::from(seconds < 0 && fraction * 1_000 + nanos >= least);
        seconds += cut(seconds, MILLISECOND) - self.zone.as_ref().map_or(0, |(_, ahead_then)| *ahead_then);
        seconds -= cut(seconds, if self.of_hive_2 { 1 } else { MILLISECOND });
        (seconds + self.zone.as_ref().map_or(0, |(zone, _)| zone.ahead(seconds, Classes::Old))) * MICROS + fraction
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_what_the_writers_clock_showed_also_around_1970_and_in_summer() {
        let mut clock = Clock::default();
        clock.turn_to(Some("America/New_York".to_owned()), None).unwrap();
        // In winter New York's clocks are as far from UTC as when 2015 began, in summer an hour less.
        let july = 1_719_835_200 * MICROS;
        assert_eq!((clock.local(0, 0), clock.local(july - 3_600 * MICROS, 0)), (0, july));
        // 1969-12-31T23:59:59.5 there was after 1970 in UTC, so nothing was cut; the decoder has taken a second away.
        assert_eq!(clock.local(-1_500_000, 0), -500_000);
        let rome = "Europe/Rome".parse().unwrap();
        clock.turn_to(None, Some(&rome)).unwrap();
        // Half a second into 1970 in Rome was before 1970 in UTC: its seconds were cut towards zero.
        assert_eq!(clock.local(1_500_000, 0), 500_000);
        assert!(clock.turn_to(Some("Mars/Olympus".to_owned()), None).is_err());
    }

    #[test]
    fn hive_2_shows_the_second_before_where_a_time_before_1970_has_less_than_a_millisecond() {
        let times = [(-1_999_500, 0), (-2_000_000, 1), (-2_000_000, 0), (-1_500_000, 0), (500, 0)];
        let read = |version| times.map(|(micros, nanos)| Clock::of(Some(version)).local(micros, nanos) - micros);
        assert_eq!(read(HiveVersion::V2), [-MICROS, -MICROS, 0, 0, 0]);
        assert_eq!(read(HiveVersion::V3), [0; 5]);
    }
}
