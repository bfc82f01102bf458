use serde_json::json;
use skein_model::connection::HiveVersion;
use skein_model::hash::Hash256;
use skein_model::source::{OrcFormat, ParquetFormat, SourceColumn};
use skein_planner::samples::{inspection, reading, ready};

use super::*;

fn with_format(format: SourceFormat) -> Plan {
    let mut plan = ready("");
    plan.source.format = format;
    plan
}

fn recorded(reading: RecordedReading) -> Plan {
    Plan { readings: vec![reading], ..ready("") }
}

fn units(names: &[&str]) -> RecordedReading {
    RecordedReading {
        notations: [("i".to_owned(), names.iter().map(ToString::to_string).collect())].into(),
        ..reading()
    }
}

#[test]
fn a_table_of_an_earlier_release_notices_each_setting_also_beside_a_new_column() {
    let zone = serde_json::from_value(json!("Europe/Rome")).unwrap();
    for format in [
        ParquetFormat { writer_time_zone: Some(zone), ..ParquetFormat::default() },
        ParquetFormat { hive_version: Some(HiveVersion::V2), ..ParquetFormat::default() },
        ParquetFormat { by_position: true, ..ParquetFormat::default() },
    ] {
        let mut new = with_format(SourceFormat::Parquet(format));
        assert!(has_changed(&ready(""), &new));
        let added = SourceColumn { name: "added".to_owned(), ..new.source.columns[0].clone() };
        new.source.columns.insert(5, added);
        assert!(has_changed(&ready(""), &new));
    }
}

#[test]
fn defaults_that_the_first_release_did_not_write_are_no_change() {
    let released = with_format(SourceFormat::Orc(OrcFormat::default()));
    for (version, is_changed) in [(HiveVersion::Any, false), (HiveVersion::V2, true)] {
        let format = OrcFormat { case_sensitive: true, hive_version: Some(version), ..OrcFormat::default() };
        assert_eq!(has_changed(&released, &with_format(SourceFormat::Orc(format))), is_changed);
    }
}

#[test]
fn a_setting_counts_if_it_changes_the_format_of_any_file() {
    let other = Hash256::of(b"other");
    let is_changed = |now| has_changed(&recorded(reading()), &recorded(now));
    assert!(!is_changed(RecordedReading { settings: other, ..reading() }));
    assert!(!is_changed(RecordedReading { formats: [other].into(), ..reading() }));
    assert!(is_changed(RecordedReading { settings: other, formats: [other].into(), ..reading() }));
}

#[test]
fn strings_that_gain_or_lose_their_quotes_are_read_in_another_way() {
    let plain = recorded(units(&[PlainFormat::PLAIN_STRINGS]));
    let quoted = recorded(units(&[PlainFormat::JSON_TEXT]));
    assert!(has_changed(&plain, &quoted));
    assert!(has_changed(&quoted, &plain));
    assert!(!has_changed(&quoted, &quoted));
    assert!(!has_changed(&recorded(reading()), &quoted), "the column had no values");
}

#[test]
fn a_new_column_with_a_suffix_takes_values_from_the_column_of_another_spelling() {
    let notations = [("i_2".to_owned(), [RecordedReading::SUFFIXED.to_owned()].into())].into();
    let new = recorded(RecordedReading { notations, ..reading() });
    assert!(may_take_values(&ready(""), &new, "I_2"));
    assert!(!may_take_values(&ready(""), &new, "i_2"), "a single i stays in its column");
    assert!(!may_take_values(&ready(""), &recorded(reading()), "I_2"), "the files have this name");
}

#[test]
fn a_new_notation_must_be_seen_beside_the_published_ones() {
    let approved = recorded(units(&["ns"]));
    for (found, is_new, replaces) in [(&["ns"][..], false, false), (&["us"], true, true), (&["ns", "us"], true, false)]
    {
        let found = Inspection { readings: vec![units(found)], ..inspection() };
        assert_eq!(shows_something_new(&approved, &found), is_new);
        assert_eq!(replaces_notation(&approved, &found), replaces);
        assert!(shows_something_new(&ready(""), &found), "earlier releases have recorded none");
    }
}

#[test]
fn a_round_of_some_partitions_keeps_the_notations_of_the_others() {
    let mut plan = recorded(reading());
    add_published(&mut plan, &recorded(units(&["ns"])));
    assert_eq!(plan.readings, [units(&["ns"])]);
}
