use super::*;

fn keys(pairs: &[(&str, &str)]) -> Vec<KeyValue> {
    pairs.iter().map(|(key, value)| KeyValue::new((*key).to_owned(), Some((*value).to_owned()))).collect()
}

#[test]
fn labels_of_the_julian_calendar_are_kept() {
    // (year, month, day) in the Julian calendar, and the day's true number.
    let table = [
        (1582, 10, 4, -141_428),
        (1500, 3, 1, -171_595),
        (1500, 2, 28, -171_597),
        (1458, 5, 7, -186_869),
        (1000, 12, 31, -353_915),
        (1, 1, 1, -719_164),
    ];
    for (year, month, day, number) in table {
        assert_eq!(day_from_julian(number), days_from_civil(year, month, day), "{year}-{month}-{day}");
    }
    assert_eq!(day_from_julian(-171_596), days_from_civil(1500, 3, 1), "1500-02-29 is the next day's label");
    assert_eq!(day_from_julian(REFORM_DAY), REFORM_DAY);
    assert_eq!(day_from_julian(0), 0);
}

#[test]
fn consecutive_julian_days_have_consecutive_labels_outside_of_lost_leap_days() {
    let mut previous = day_from_julian(-719_164);
    for day in -719_163..REFORM_DAY {
        let rebased = day_from_julian(day);
        assert!(rebased == previous + 1 || rebased == previous, "{day}");
        previous = rebased;
    }
}

#[test]
fn the_time_of_day_survives() {
    let day = 86_400_000_000_i64;
    assert_eq!(micros_from_julian(-171_595 * day + 5), i64::from(days_from_civil(1500, 3, 1)) * day + 5);
    assert_eq!(micros_from_julian(-1), -1);
    assert_eq!(day_from_julian(i32::MIN), day_from_julian(i32::MIN), "no overflow in slots of null values");
    assert!(micros_from_julian(i64::MIN) < 0);
    assert_eq!(
        micros_from_julian(-171_595 * day - 1),
        i64::from(days_from_civil(1500, 3, 1)) * day + day - 1,
        "on the lost leap day"
    );
}

#[test]
fn the_writer_decides_the_calendar() {
    let mr = Some("parquet-mr version 1.10.0");
    let julian = |created_by, pairs: &[(&str, &str)]| {
        let calendar = WriterCalendar::of(created_by, Some(&keys(pairs)));
        (calendar.julian_dates, calendar.julian_int96)
    };
    assert_eq!(julian(mr, &[]), (true, true), "Hive before it said so");
    assert_eq!(julian(mr, &[("writer.date.proleptic", "true")]), (false, false));
    assert_eq!(julian(mr, &[("writer.date.proleptic", "false")]), (true, true));
    assert_eq!(julian(mr, &[("org.apache.spark.version", "2.4.8")]), (true, true));
    assert_eq!(julian(mr, &[("org.apache.spark.version", "3.0.1")]), (false, true));
    assert_eq!(julian(mr, &[("org.apache.spark.version", "3.5.1")]), (false, false));
    assert_eq!(
        julian(mr, &[("org.apache.spark.version", "3.5.1"), ("org.apache.spark.legacyDateTime", "")]),
        (true, false)
    );
    assert_eq!(
        julian(mr, &[("org.apache.spark.version", "3.5.1"), ("org.apache.spark.legacyINT96", "")]),
        (false, true)
    );
    assert_eq!(julian(Some("parquet-cpp-arrow version 14.0.0"), &[]), (false, false));
    assert_eq!(julian(Some("parquet-mr version 1.13 (build Trino)"), &[]), (false, false));
}

#[test]
fn avro_headers_tell_the_calendar_and_the_zone() {
    let of = |pairs: &[(&str, &str)]| {
        let keys: Vec<(String, String)> =
            pairs.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect();
        WriterCalendar::of_avro(&keys)
    };
    assert!(of(&[]).julian_dates, "Hive before it said so");
    assert!(!of(&[("org.apache.spark.version", "3.5.1")]).julian_dates);
    assert!(of(&[("org.apache.spark.version", "3.5.1"), ("org.apache.spark.legacyDateTime", "")]).julian_int96);
    let hive = of(&[("writer.proleptic", "true"), ("writer.time.zone", "Europe/Paris")]);
    assert_eq!((hive.julian_int96, hive.zone), (false, WriterZone::Said("Europe/Paris".to_owned(), Classes::New)));
}

#[test]
fn files_name_their_writers_zone_or_leave_it_to_the_plan_or_need_none() {
    let mr = "parquet-mr version 1.10.0";
    let of = |created_by: &str, pairs: &[(&str, &str)]| WriterCalendar::of(Some(created_by), Some(&keys(pairs)));
    assert_eq!(of(mr, &[]).zone, WriterZone::Unsaid);
    assert_eq!(of("impala version 2.12", &[]).zone, WriterZone::Kept);
    assert_eq!(WriterCalendar::of(None, None).zone, WriterZone::Kept);
    let old = [("writer.time.zone", "Europe/Rome"), ("writer.zone.conversion.legacy", "true")];
    assert_eq!(of(mr, &old).zone, WriterZone::Said("Europe/Rome".to_owned(), Classes::Old));
    assert_eq!(of(mr, &old[..1]).zone, WriterZone::Said("Europe/Rome".to_owned(), Classes::New));
    let rome: Zone = "Europe/Rome".parse().unwrap();
    let clock = |calendar: WriterCalendar| calendar.clock(Some(&rome)).unwrap().map(|(zone, _)| zone.to_string());
    assert_eq!(clock(of(mr, &[])), Some("Europe/Rome".to_owned()));
    assert_eq!(clock(of(mr, &[("writer.time.zone", "UTC")])), None, "a file that says UTC means UTC");
    assert!(of(mr, &[("writer.time.zone", "Mars/Olympus")]).clock(None).is_err());
}
