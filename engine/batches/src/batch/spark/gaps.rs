//! Counts the timestamps that Spark may have moved out of a daylight saving gap.
//!
//! Spark parses a wall clock in the zone of its JVM. New York had no 02:30 on 2024-03-10, so that value becomes 03:30. An export
//! does not tell it from a stored 03:30, so both are counted.

use arrow::array::{Array, AsArray};
use arrow::datatypes::{DataType as ArrowType, TimeUnit, TimestampMicrosecondType};
use skein_engine_rows::dictionaries::children;
use skein_model::time::zone::{Classes, Zone};

const DAY_SECONDS: i64 = 86_400;

/// The number of timestamps without a zone, at any depth, that follow a gap of `zone` by less than its length.
pub(super) fn count_after_gaps(values: &dyn Array, zone: &Zone) -> u64 {
    match values.data_type() {
        ArrowType::Timestamp(TimeUnit::Microsecond, None) => {
            let times = values.as_primitive::<TimestampMicrosecondType>().iter().flatten();
            times.filter(|micros| follows_gap(micros.div_euclid(1_000_000), zone)).count() as u64
        }
        _ => children(values).iter().map(|child| count_after_gaps(child, zone)).sum(),
    }
}

/// `wall_clock` is in seconds.
fn follows_gap(wall_clock: i64, zone: &Zone) -> bool {
    let ahead = |instant| zone.ahead(instant, Classes::New);
    let before = ahead(wall_clock - 2 * DAY_SECONDS);
    let after = ahead(wall_clock + DAY_SECONDS);
    let instant = wall_clock - after;
    after > before && ahead(instant) == after && ahead(instant - (after - before)) == before
}

#[cfg(test)]
mod tests {
    use arrow::array::{ArrayRef, StringArray, StructArray};
    use arrow::compute::cast;

    use super::*;

    #[test]
    fn only_the_times_that_a_gap_is_moved_to_are_counted() {
        for (zone, time, count) in [
            ("America/New_York", "2024-03-10 01:59:59", 0),
            ("America/New_York", "2024-03-10 03:00:00", 1),
            ("America/New_York", "2024-03-10 03:59:59.9", 1),
            ("America/New_York", "2024-03-10 04:00:00", 0),
            ("America/New_York", "2024-11-03 01:30:00", 0),
            ("America/New_York", "2024-11-03 02:30:00", 0),
            ("Australia/Lord_Howe", "2024-10-06 02:45:00", 1),
            ("Australia/Lord_Howe", "2024-10-06 03:00:00", 0),
            ("Etc/UTC", "2024-03-10 03:30:00", 0),
            ("GMT+08:00", "2024-03-10 03:30:00", 0),
        ] {
            let times = StringArray::from(vec![Some(time), None]);
            let times: ArrayRef = cast(&times, &ArrowType::Timestamp(TimeUnit::Microsecond, None)).unwrap();
            let nested = StructArray::try_from(vec![("at", times)]).unwrap();
            assert_eq!(count_after_gaps(&nested, &Zone::try_from(zone.to_owned()).unwrap()), count, "{zone} {time}");
        }
    }
}
