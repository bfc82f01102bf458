use proptest::prelude::*;

use super::*;

const MONEY: DataType = DataType::Decimal { precision: 9, scale: 2 };

fn try_reading(values: &[&str], wanted: &DataType) -> Option<Reading> {
    let column = SourceColumn { name: "x".to_owned(), data_type: DataType::String, partition: false };
    read(&column, values, wanted, None)
}

fn reading(values: &[&str], wanted: &DataType) -> Reading {
    try_reading(values, wanted).unwrap()
}

#[test]
fn a_time_has_a_doubt_unless_only_one_meaning_fits() {
    for (values, format, has_doubt) in [
        (["01/02/2024", "13/02/2024"], "d/M/yyyy", false),
        (["01/02/2024", "02/13/2024"], "M/d/yyyy", false),
        (["01/02/2024", "03/04/2024"], "d/M/yyyy", true),
        (["01022024", "02132024"], "MMddyyyy", false),
        (["2024020101", "2024020102"], "yyyyMMddHH", true),
        (["20240201010203", "20240201235959"], "yyyyMMddHHmmss", false),
        (["01/Feb/2024:10:00:00 +0200", "02/Feb/2024:10:00:00 -0700"], "d/MMM/yyyy:HH:mm:ss Z", true),
    ] {
        let found = reading(&values, &DataType::Date);
        assert_eq!((found.format.as_deref(), found.doubt.is_some()), (Some(format), has_doubt), "{values:?}");
    }
    assert_eq!(try_reading(&["01/02/24"], &DataType::Date), None);
}

#[test]
fn values_in_opposite_notations_are_contested() {
    assert!(reading(&["13/02/2024", "14/02/2024", "02/15/2024", "01/02/2024"], &DataType::Date).is_contested);
    assert!(reading(&["1,000.50", "2.000,50", "1.147"], &MONEY).is_contested);
}

#[test]
fn a_number_gets_the_wanted_type_or_a_wider_one() {
    let edit = |values: &[&str]| reading(values, &DataType::Int).edit("x").to_string();
    assert_eq!(edit(&["1", "-7"]), "cast x to int");
    assert_eq!(edit(&["1", "3000000000"]), "cast x to bigint");
    assert_eq!(edit(&["1", "0.125"]), "cast x to decimal(18,3)");
}

#[test]
fn integers_with_only_zeros_after_the_point_get_the_wanted_type() {
    for (values, data_type) in
        [(["1001.0", "1002.0"], "bigint"), (["-7.000000", "8"], "bigint"), (["1001.0", "1002.5"], "decimal(18,1)")]
    {
        assert_eq!(reading(&values, &DataType::BigInt).data_type.to_string(), data_type, "{values:?}");
    }
    assert!(reading(&["1.000", "2.000"], &DataType::BigInt).doubt.unwrap().contains("is read as 1147"));
}

#[test]
fn rare_valid_values_are_read_with_a_doubt_that_names_them() {
    for (values, wanted, told) in [
        (&["0", "-1"][..], DataType::Boolean, "-1 are kept as true"),
        (&["2024-01-31", "infinity"], DataType::Date, "infinity are kept as 9999-12-31"),
        (&["31.01.2024 10:00", "-Infinity"], DataType::Timestamp, "-infinity are kept as 0001-01-01"),
        (&["1704067200", "1704153600", "1704240000000"], DataType::Timestamp, "12 or 13 digits as milliseconds"),
    ] {
        let found = reading(values, &wanted);
        assert_eq!(found.misfits, BTreeSet::new());
        assert_eq!(found.data_type, wanted);
        assert!(found.doubt.unwrap().contains(told), "{values:?}");
    }
    assert_eq!(reading(&["0", "1", "-1"], &DataType::Boolean).misfits.len(), 1);
}

#[test]
fn a_separator_before_three_digits_is_a_doubt_unless_other_values_explain_it() {
    for (values, wanted, has_doubt) in [
        (["959", "1.147"], &DataType::Int, true),
        (["959", "-1,147"], &DataType::Int, true),
        (["2.5", "1.147"], &DataType::Int, true),
        (["959", "(1.147)"], &MONEY, true),
        (["2.5", "1.147"], &MONEY, false),
        (["0,131", "1,147"], &MONEY, false),
        (["959", "1 147"], &DataType::Int, false),
        (["0.147", "1234.147"], &DataType::Int, false),
        (["1.147", "1.147.000"], &DataType::Int, false),
    ] {
        assert_eq!(reading(&values, wanted).doubt.is_some(), has_doubt, "{values:?}");
    }
}

#[test]
fn leading_zeros_are_a_doubt() {
    for values in [["00123", "4000000006"], ["$007.50", "$1.50"]] {
        assert!(reading(&values, &DataType::Int).doubt.unwrap().contains("leading zeros"), "{values:?}");
    }
}

#[test]
fn percentages_beside_bare_numbers_are_two_notations() {
    assert!(reading(&["2%", "0.12"], &MONEY).two_notations.is_some());
    assert_eq!(reading(&["2%", "12.5 %", "0"], &MONEY).two_notations, None);
}

#[test]
fn marks_of_credits_and_debits_are_signs() {
    let credits = reading(&["7.50", "100.25 CR", "$1,100.25Cr.", "3.00 DR"], &MONEY);
    assert!(credits.misfits.is_empty() && credits.doubt.unwrap().contains("credits (CR) are read as negative"));
    assert!(reading(&["7.50", "3.00 DR"], &MONEY).doubt.unwrap().contains("debits (DR) are read as negative"));
    assert_eq!(reading(&["7.50", "3.00 IDR"], &MONEY).misfits.len(), 1);
}

#[test]
fn a_marker_is_never_a_value_of_the_wanted_type() {
    for marker in ["\\N", "NULL", "(null)", "#N/A", "n.a.", "-", "", "0", "0000-00-00 00:00:00.0", "00/00/0000"] {
        assert!(is_marker(marker, &DataType::Date), "{marker}");
    }
    for (value, wanted) in [("0.00", MONEY), ("N", DataType::Boolean), ("NaN", DataType::Double), ("seven", MONEY)] {
        assert!(!is_marker(value, &wanted), "{value}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: proptest::test_runner::RngSeed::Fixed(38), ..ProptestConfig::default() })]

    #[test]
    fn any_strings_give_valid_sql_or_no_reading(values in prop::collection::vec("[-+0-9.,/: €aPCR%()'−]{0,9}", 0..6)) {
        use skein_expr::{Expression, Kind};
        let values: Vec<&str> = values.iter().map(String::as_str).collect();
        for found in [DataType::Date, DataType::Int, DataType::Boolean].iter().filter_map(|wanted| try_reading(&values, wanted)) {
            prop_assert!(Expression::parse(&found.sql, Kind::Row).is_ok(), "{}", found.sql);
        }
    }
}
