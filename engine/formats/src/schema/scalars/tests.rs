//! Tests of single values' text forms. What each version of Hive shows was asked of its own classes.

use skein_model::connection::HiveVersion;

use super::*;
use crate::schema::calendar::days_from_civil;

const VERSIONS: [HiveVersion; 4] = [HiveVersion::V2, HiveVersion::V3, HiveVersion::V4, HiveVersion::Any];

#[test]
fn integers_are_read_as_hive_reads_them() {
    let table: &[(&str, Option<(i64, bool)>)] = &[
        ("0", Some((0, false))),
        ("-007", Some((-7, false))),
        ("+12", Some((12, false))),
        ("9223372036854775807", Some((i64::MAX, false))),
        ("-9223372036854775808", Some((i64::MIN, false))),
        ("9223372036854775808", None),
        ("1.75", Some((1, true))),
        ("1.", Some((1, true))),
        (".5", Some((0, true))),
        ("-.5", Some((0, true))),
        // As SAS writes a missing number.
        (".", None),
        ("-.", None),
        ("+.", None),
        ("", None),
        ("-", None),
        (" 1", None),
        ("1e3", None),
        ("1.x", None),
        ("1.5.5", None),
    ];
    for (text, expected) in table {
        assert_eq!(integer(text.as_bytes()).map(|read| (read.value, read.shortened)), *expected, "{text:?}");
    }
}

#[test]
fn floating_point_texts_follow_javas_grammar() {
    assert!(double(b"NaN").unwrap().is_nan());
    let table = [
        ("-Infinity", f64::NEG_INFINITY),
        ("1.0E-5", 1.0e-5),
        (" 7.5d ", 7.5),
        ("-0.0", -0.0),
        ("1f", 1.0),
        ("0x1p3", 8.0),
        ("-0x1.8p-1", -0.75),
        ("0x.8p0f", 0.5),
        ("0x1.fffffffffffffp1023", f64::MAX),
        ("0x1.fffffffffffff8p1023", f64::INFINITY),
        ("0x1p-1074", 5e-324),
        ("0x1p-1075", 0.0),
        ("0x1.8p-1075", 5e-324),
        ("0x1p99999999999999999999", f64::INFINITY),
        ("0x1p-99999999999999999999", 0.0),
        ("0x10000000000000000000000000000000p-124", 1.0),
        ("0x00000000000000000000000000000000000001p0", 1.0),
        ("0x1.00000000000008p0", 1.0),
        ("0x1.000000000000080000000000000001p0", 1.000_000_000_000_000_2),
    ];
    for (text, value) in table {
        assert_eq!(double(text.as_bytes()).map(f64::to_bits), Some(value.to_bits()), "{text:?}");
    }
    assert_eq!(float(b"0.1"), Some(0.1_f32));
    assert_eq!(float(b"0x1.fffffefffffffp127"), Some(f32::MAX));
    assert_eq!(float(b"0x1.ffffffp127"), Some(f32::INFINITY));
    for text in ["inf", "nan", "", "1,5", "0x1", "0xp1", "0x1p", "f", ".", "-.", "NaN ", "1_0", "++1"] {
        assert_eq!(double(text.as_bytes()), None, "{text:?}");
    }
}

#[test]
fn decimals_round_half_up_and_refuse_what_has_no_room() {
    #[allow(clippy::type_complexity, reason = "a table of cases")]
    let table: &[(&str, u8, u8, Option<(i128, bool)>)] = &[
        ("1.2345", 18, 4, Some((12_345, false))),
        ("1.23455", 18, 4, Some((12_346, true))),
        ("-1.23455", 18, 4, Some((-12_346, true))),
        ("1.50000", 18, 4, Some((15_000, false))),
        ("12", 4, 2, Some((1_200, false))),
        ("99.995", 4, 2, None),
        ("100", 4, 2, None),
        ("1E2", 5, 2, Some((10_000, false))),
        ("125e-3", 5, 2, Some((13, true))),
        ("0.004", 3, 2, Some((0, true))),
        (".5", 3, 1, Some((5, false))),
        ("0e99", 3, 1, Some((0, false))),
        ("0e100", 3, 1, None),
        (
            "12345678901234567890123456789012345678",
            38,
            0,
            Some((12_345_678_901_234_567_890_123_456_789_012_345_678, false)),
        ),
        ("123456789012345678901234567890123456789", 38, 0, None),
        ("0.57761552810180344475377988576528904515", 38, 0, Some((1, true))),
        (".038226214640981807395767391867797670873E1", 38, 0, Some((0, true))),
        (".", 3, 1, None),
        ("", 3, 1, None),
        ("1.2.3", 3, 1, None),
    ];
    for (text, precision, scale, expected) in table {
        for version in VERSIONS {
            assert_eq!(
                decimal(text.as_bytes(), *precision, *scale, version).map(|read| (read.value, read.shortened)),
                *expected,
                "{text:?} {version}"
            );
        }
    }
    // Only the last version takes blanks.
    for (text, [old, new]) in [(" 1.5\t", [None, Some(15)]), (".5e1", [None, Some(50)]), ("\n1", [None, None])] {
        for (version, expected) in VERSIONS.into_iter().zip([old, old, new, new]) {
            assert_eq!(decimal(text.as_bytes(), 3, 1, version).map(|read| read.value), expected, "{text:?} {version}");
        }
    }
}

/// The day that `text` names, and none for a dash.
fn day(text: &str) -> Option<i32> {
    let parts: Vec<i32> = text.split('-').filter_map(|part| part.parse().ok()).collect();
    let [year, month, day] = parts.as_slice() else { return None };
    Some(days_from_civil(*year, *month, *day))
}

#[test]
fn dates_are_read_as_each_version_reads_them() {
    // The text, then what 2.3, 3.1 and 4.0 show, then what counts if nobody said which.
    let table = "
        2024-02-29           |2024-02-29|2024-02-29|2024-02-29|2024-02-29
        2024-2-9             |2024-02-09|2024-02-09|2024-02-09|2024-02-09
        1969-12-31           |1969-12-31|1969-12-31|1969-12-31|1969-12-31
        2024-01-02 10:11:12  |-         |2024-01-02|2024-01-02|2024-01-02
        2024-01-02 00:00:00  |-         |2024-01-02|2024-01-02|2024-01-02
        2024-01-02T10:11:12  |-         |-         |2024-01-02|2024-01-02
        2024-01-02x          |-         |-         |2024-01-02|2024-01-02
        2023-02-29           |2023-03-01|2023-03-01|-         |2023-03-01
        2024-13-01           |-         |2025-01-01|-         |-
        0000-00-00           |-         |-1-11-30  |-         |-
        202-01-02            |-         |202-01-02 |202-01-02 |202-01-02
        +202-01-02           |202-01-02 |-         |-         |-
        1582-10-05           |1582-10-15|1582-10-05|1582-10-05|1582-10-05
        1500-02-29           |1500-03-01|1500-03-01|-         |1500-03-01
        24-1-1               |-         |-         |-         |-
        2024-01              |-         |-         |-         |-
        2024-001-02          |-         |-         |-         |-
        2024-01-021          |-         |-         |-         |-
        20240102             |-         |-         |-         |-";
    for line in table.lines().skip(1) {
        let mut fields = line.split('|').map(str::trim);
        let text = fields.next().unwrap();
        for (version, expected) in VERSIONS.into_iter().zip(fields) {
            let expected = match expected {
                "-1-11-30" => Some(days_from_civil(-1, 11, 30)),
                expected => day(expected),
            };
            assert_eq!(date(text.as_bytes(), version).map(|read| read.value), expected, "{text} {version}");
        }
    }
    let lost = |text: &str| date(text.as_bytes(), HiveVersion::Any).unwrap().shortened;
    assert!(!lost("2024-01-02 00:00:00"));
    assert!(lost("2024-01-02 00:00:01"));
    assert!(lost("2023-02-29"));
}

#[test]
fn timestamps_are_read_as_each_version_reads_them() {
    // Microseconds behind 2024-01-02.
    let second = 1_000_000;
    let noon = 12 * 3_600 * second;
    #[allow(clippy::type_complexity, reason = "a table of cases")]
    let table: &[(&str, [Option<i64>; 4])] = &[
        ("2024-01-02 12:00:00", [Some(noon); 4]),
        ("2024-1-2 12:0:0.5", [Some(noon + second / 2); 4]),
        (" 2024-01-02 12:00:00.000001 ", [Some(noon + 1); 4]),
        ("2024-01-02T12:00:00", [None, Some(noon), Some(noon), Some(noon)]),
        ("2024-01-02T12:00", [None, Some(noon), Some(noon), Some(noon)]),
        ("2024-01-02t12:00:00.000001", [None, Some(noon + 1), Some(noon + 1), Some(noon + 1)]),
        ("2024-01-02T12:00:00Z", [None; 4]),
        ("2024-1-2T12:00:00", [None; 4]),
        ("2024-01-02", [None; 4]),
        ("2024-01-02 12:00", [None; 4]),
        ("2024-01-02 12:00:00.", [None; 4]),
        ("2024-01-02 12:00:00.1234567890", [None; 4]),
        ("2024-01-01 36:00:00", [Some(noon), Some(noon), None, Some(noon)]),
        ("2024-01-01 24:00:00", [Some(0), Some(0), None, Some(0)]),
        ("2023-12-33 12:00:00", [None, Some(noon), None, None]),
        ("2024-01-02 012:00:00", [Some(noon), None, None, None]),
        ("0000-00-00 00:00:00", [None, Some((-719_560 - 19_724) * DAY_MICROS), None, None]),
    ];
    let start = i64::from(days_from_civil(2024, 1, 2)) * DAY_MICROS;
    for (text, expected) in table {
        for (version, expected) in VERSIONS.into_iter().zip(expected) {
            let read = timestamp(text.as_bytes(), version).map(|read| read.value - start);
            assert_eq!(read, *expected, "{text:?} {version}");
        }
    }
    assert!(timestamp(b"2024-01-02 12:00:00.0000019", HiveVersion::Any).unwrap().shortened);
}

#[test]
fn partitions_have_dates_and_times_that_exist() {
    assert_eq!(partition_date(b"2024-1-2"), day("2024-01-02"));
    assert_eq!(partition_date(b"2024-01-02T10:00:00"), day("2024-01-02"));
    assert_eq!(partition_date(b"2024-01-02 10:00:00.5"), day("2024-01-02"));
    assert_eq!(partition_timestamp(b"1970-01-02"), Some(Read { value: DAY_MICROS, shortened: false }));
    assert_eq!(partition_timestamp(b"1970-01-02 00:00:01").unwrap().value, DAY_MICROS + 1_000_000);
    for text in ["2024-02-30", "2024-01-02x", "24-01-02", "2024-01-02 x", "x", ""] {
        assert_eq!(partition_date(text.as_bytes()), None, "{text}");
        assert_eq!(partition_timestamp(text.as_bytes()), None, "{text}");
    }
}

#[test]
fn binary_is_base64_where_it_can_be() {
    // The text, then what versions before 4 make of it, then 4.
    let table: &[(&[u8], &[u8], &[u8])] = &[
        (b"YWIw", b"ab0", b"ab0"),
        (b"YWI=", b"ab", b"ab"),
        (b"YWI", b"ab", b"ab"),
        (b"-_-_", &[0xfb, 0xff, 0xbf], b"-_-_"),
        (b"YW Iw", b"ab0", b"YW Iw"),
        (b"YWIwY", b"ab0", b"YWIwY"),
        (b"YWI==", b"ab", b"YWI=="),
        (b"Y", b"Y", b"Y"),
        (b"", b"", b""),
        (b"=", b"=", b"="),
        (b"n\xc3\xa4", b"n\xc3\xa4", b"n\xc3\xa4"),
    ];
    for (text, older, newer) in table {
        assert_eq!(binary(text, HiveVersion::V2).as_ref(), *older, "{text:?}");
        assert_eq!(binary(text, HiveVersion::Any).as_ref(), *older, "{text:?}");
        assert_eq!(binary(text, HiveVersion::V4).as_ref(), *newer, "{text:?}");
    }
}

#[test]
fn hive_4_takes_a_blank_for_the_digits_of_an_exponent() {
    let read = |text: &str| VERSIONS.map(|version| decimal(text.as_bytes(), 5, 0, version).map(|read| read.value));
    assert_eq!(read("8e "), [None, None, Some(8), Some(8)]);
    assert_eq!(read("8e"), [None; 4]);
}

#[test]
fn hours_beyond_a_day_run_over_in_the_hybrid_calendar_of_hive_2() {
    let read = |text: &str| timestamp(text.as_bytes(), HiveVersion::V2).unwrap().value;
    for (text, shown) in [
        ("1582-10-04 25:00:00", "1582-10-15 01:00:00"),
        ("1582-10-14 25:00:00", "1582-10-15 01:00:00"),
        ("1500-02-29 25:00:00", "1500-03-01 01:00:00"),
        ("0001-01-01 -1:00:00", "0001-12-31 23:00:00"),
    ] {
        assert_eq!(read(text), read(shown), "{text}");
    }
}

#[test]
fn a_double_between_two_digits_is_read_as_the_standard_library_reads_it() {
    const PIECES: [&str; 14] =
        ["0", "1", "5", "9", "308", "324", "0000000000", "9007199254740993", ".", "e", "E", "-", "+", "_"];
    let mut random = skein_model::random::Random(3);
    for _ in 0..50_000 {
        let middle: String = (0..random.below(7)).map(|_| PIECES[random.below(14) as usize]).collect();
        let text = format!("{}{middle}{}", random.below(19).cast_signed() - 9, random.below(10));
        assert_eq!(super::double(text.as_bytes()).map(f64::to_bits), text.parse().ok().map(f64::to_bits), "{text}");
    }
}
