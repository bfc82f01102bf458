//! The weekly time slots in which a cut-over may stop the writers.

use std::ops::Range;
use std::str::FromStr;

use skein_model::time::zone::Zone;

use crate::error::PolicyCode;
use crate::quantity::TimeLimit;
use crate::yaml::decode::{BadText, Decode, Decoder, filled};
use crate::yaml::section::section;
use crate::yaml::tree::Node;
use crate::yaml::values::{as_text, choice};

const DAY_SECONDS: i64 = 24 * 3_600;
/// The longest slot.
pub(crate) const MAX_LENGTH: TimeLimit = TimeLimit::of_seconds(24 * 3_600);

section! {
    /// The times at which a cut-over may stop the writers. Skein requests the cut-over itself, and people approve it in advance.
    pub struct Slot {
        /// The days on which a slot begins; by default all.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        days: Vec<Weekday> = with(filled).unwrap_or_default(),
        /// The time at which it begins. If the clocks skip that time, it begins later by as much as they skip. If they
        /// repeat it, it begins the first time.
        at: TimeOfDay = required(),
        /// How long it lasts, at most 24h. It may end on the next day.
        length: TimeLimit = required(),
        /// The time zone of `days` and `at`, such as `Europe/Stockholm`; by default UTC.
        zone: Option<Zone> = with(zone).flatten(),
    }
}

choice! {
    /** A day of the week. */
    Weekday {
        /** Monday. */
        Monday = "mon",
        /** Tuesday. */
        Tuesday = "tue",
        /** Wednesday. */
        Wednesday = "wed",
        /** Thursday. */
        Thursday = "thu",
        /** Friday. */
        Friday = "fri",
        /** Saturday. */
        Saturday = "sat",
        /** Sunday. */
        Sunday = "sun",
    } default Monday
}

impl Slot {
    /// The slot that contains `now_millis`, or else the next one, in milliseconds since 1970.
    ///
    /// With `days: [sat]`, `at: "23:00"` and `length: 2h`, Sunday 00:30 is in Saturday's slot, and Sunday 01:00 waits for the next.
    #[must_use]
    pub fn at_or_after(&self, now_millis: u64) -> Range<u64> {
        let now = (now_millis / 1_000).cast_signed();
        let length = self.length.seconds().cast_signed();
        let millis = |seconds: i64| seconds.max(0).cast_unsigned().saturating_mul(1_000);
        // A slot that began `length` ago may still last, and its local date may be a day before that of UTC.
        let mut day = (now - length).div_euclid(DAY_SECONDS) - 1;
        loop {
            if let Some(begins) = self.beginning_on(day)
                && now < begins + length
            {
                return millis(begins)..millis(begins + length);
            }
            day += 1;
        }
    }

    /// When the slot of a local date begins. The date is counted in days since 1970, and the result in seconds.
    fn beginning_on(&self, day: i64) -> Option<i64> {
        // 1970 began on a Thursday.
        let weekday = Weekday::ALL[usize::try_from((day + 3).rem_euclid(7)).ok()?];
        if !self.days.is_empty() && !self.days.contains(&weekday) {
            return None;
        }
        let local = day * DAY_SECONDS + i64::from(self.at.hour) * 3_600 + i64::from(self.at.minute) * 60;
        let ahead = self.zone.as_ref().map_or(0, |zone| zone.ahead_at_local(local));
        Some(local - ahead)
    }
}

/// The slot of a stored policy.
#[must_use]
pub fn slot_of_document(document: &str) -> Option<Slot> {
    crate::yaml::stored::stored_part(document, "/spec/cutover/slot")
}

/// A time on a 24-hour clock.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, derive_more::Display)]
#[display("{hour:02}:{minute:02}")]
pub struct TimeOfDay {
    hour: u8,
    minute: u8,
}

as_text!(TimeOfDay, {
    "description": "A time on a 24-hour clock, such as `02:00`.",
    "type": "string",
    "pattern": "^([01][0-9]|2[0-3]):[0-5][0-9]$"
});

impl FromStr for TimeOfDay {
    type Err = BadText;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let (hour, minute) = text.split_once(':').unwrap_or_default();
        if let (Ok(hour @ 0..24), Ok(minute @ 0..60)) = (hour.parse::<u8>(), minute.parse::<u8>()) {
            let time = Self { hour, minute };
            if time.to_string() == text {
                return Ok(time);
            }
        }
        Err(BadText::new(format!("{text:?} is not a time from 00:00 to 23:59")).hint("for example \"02:00\""))
    }
}

impl Decode for TimeOfDay {
    fn decode(node: &Node, decoder: &mut Decoder<'_>) -> Self {
        decoder.parse(node, PolicyCode::PolicyOutOfRange, str::parse).unwrap_or_default()
    }
}

fn zone(node: &Node, decoder: &mut Decoder<'_>) -> Option<Zone> {
    let parse = |text: &str| text.parse::<Zone>().map_err(|error| BadText::new(error.to_string()));
    decoder.parse(node, PolicyCode::PolicyBadName, parse)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};
    use skein_model::random::Random;
    use skein_model::time::zone::Classes;

    use super::*;

    fn slot(keys: Value) -> Slot {
        serde_json::from_value(keys).unwrap()
    }

    fn millis(utc: &str) -> u64 {
        let time = humantime::parse_rfc3339(&format!("{utc}:00Z")).unwrap();
        time.duration_since(std::time::UNIX_EPOCH).unwrap().as_secs() * 1_000
    }

    #[test]
    fn a_slot_belongs_to_the_day_on_which_it_begins() {
        let saturday = slot(json!({ "days": ["sat"], "at": "23:00", "length": "2h" }));
        let first = millis("2027-01-09T23:00")..millis("2027-01-10T01:00");
        for now in [millis("2027-01-04T12:00"), first.start, millis("2027-01-10T00:30"), first.end - 1] {
            assert_eq!(saturday.at_or_after(now), first);
        }
        assert_eq!(saturday.at_or_after(first.end).start, millis("2027-01-16T23:00"));
        assert_eq!(slot(json!({ "at": "23:00", "length": "2h" })).at_or_after(0), 0..3_600_000);
    }

    #[test]
    fn a_time_that_the_clocks_skip_or_repeat_has_one_slot() {
        let night = slot(json!({ "at": "02:30", "length": "20m", "zone": "Europe/Stockholm" }));
        for (now, begins) in [
            ("2027-03-27T00:00", "2027-03-27T01:30"),
            // 02:30 does not exist, so the slot begins at 03:30 summer time.
            ("2027-03-28T00:00", "2027-03-28T01:30"),
            ("2027-03-29T00:00", "2027-03-29T00:30"),
            ("2027-10-31T00:00", "2027-10-31T00:30"),
            // The second 02:30 of that night is no slot.
            ("2027-10-31T01:30", "2027-11-01T01:30"),
        ] {
            assert_eq!(night.at_or_after(millis(now)), millis(begins)..millis(begins) + 20 * 60_000, "{now}");
        }
    }

    /// Finds the slot by reading the zone's clock every quarter of an hour.
    fn by_watching_the_clock(slot: &Slot, now: i64) -> i64 {
        let zone = slot.zone.as_ref().unwrap();
        let first = now - now % 900 - 3 * DAY_SECONDS;
        let mut latest = first + zone.ahead(first, Classes::New);
        for instant in (first..).step_by(900) {
            let clock = instant + zone.ahead(instant, Classes::New);
            // Several times pass at once when the clock jumps ahead, and none while it repeats an hour.
            for local in (latest + 900..=clock).step_by(900) {
                let delay = if local == clock { 0 } else { local - latest - 900 };
                let time = format!("{:02}:{:02}", local % DAY_SECONDS / 3_600, local % 3_600 / 60);
                let name = ["thu", "fri", "sat", "sun", "mon", "tue", "wed"][(local / DAY_SECONDS % 7) as usize];
                let is_day = slot.days.is_empty() || slot.days.iter().any(|day| day.as_str() == name);
                if is_day && time == slot.at.to_string() && now < instant + delay + slot.length.seconds().cast_signed()
                {
                    return instant + delay;
                }
            }
            latest = latest.max(clock);
        }
        unreachable!("every week has a slot")
    }

    #[test]
    fn the_next_slot_is_the_one_that_a_watcher_of_the_clock_finds() {
        let changes = [
            ("Europe/Stockholm", "2027-03-28"),
            ("Europe/Stockholm", "2027-10-31"),
            ("America/Los_Angeles", "2027-11-07"),
            // The clocks change at midnight, and by half an hour.
            ("America/Santiago", "2024-09-08"),
            ("America/Santiago", "2024-04-07"),
            ("Australia/Lord_Howe", "2027-10-03"),
            ("Pacific/Kiritimati", "2027-01-01"),
            ("-12:00", "2027-01-01"),
        ];
        for seed in 0..2_000 {
            let mut random = Random(seed);
            let (zone, date) = random.pick(&changes);
            let days: Vec<Weekday> = Weekday::ALL.into_iter().filter(|_| random.one_in(3)).collect();
            let at = format!("{:02}:{:02}", random.pick(&[0, 1, 2, 3, 12, 23]), 15 * random.below(4));
            let length = random.pick(&["1s", "45m", "2h", "13h", "24h"]);
            let slot = slot(json!({ "days": days, "at": at, "length": length, "zone": zone }));
            let now = millis(&format!("{date}T00:00")) - 2 * 86_400_000 + random.below(4 * 86_400_000);
            let begins = by_watching_the_clock(&slot, (now / 1_000).cast_signed()).cast_unsigned() * 1_000;
            assert_eq!(slot.at_or_after(now), begins..begins + slot.length.millis(), "seed {seed}: {slot:?} at {now}");
        }
    }
}
