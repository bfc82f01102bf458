//! Tests of described columns against files' footers.

use std::sync::Arc;

use parquet::schema::parser::parse_message_type;
use parquet::schema::types::SchemaDescriptor;
use skein_engine_formats::schema::calendar::{Calendar, WriterCalendar};
use skein_engine_formats::schema::reading::Typing;
use skein_model::ids::TableName;
use skein_model::note::NoteKind;

use super::*;

/// The columns of files without a description. Each keeps the type of its first file.
fn from_tails(
    format: SelfDescribing,
    unread: &[String],
    tails: &[Tail],
    paths: &[&str],
    reading: Reading<'_>,
    findings: &mut Findings,
) -> Vec<(String, DataType)> {
    let stored = stored(format, unread, tails, paths, reading, findings).into_iter();
    let columns: Vec<_> = stored.map(|column| (column.name, column.types[0].data_type.clone())).collect();
    note_stored(format, &columns, unread, tails, paths, reading, findings);
    columns
}

fn footer(fields: &str) -> Tail {
    let message = parse_message_type(&format!("message m {{ {fields} }}")).unwrap();
    let descriptor = SchemaDescriptor::new(Arc::new(message));
    let schema = FileSchema::of(&descriptor).unwrap().with_marks(&descriptor);
    Tail::of_groups(vec![1], Arc::new(schema), WriterCalendar::of(Some("parquet-rs"), None))
}

fn described(text: &str) -> Vec<(String, DataType)> {
    let column = |text: &str| {
        let (name, data_type) = text.split_once(' ').unwrap();
        (name.to_owned(), data_type.parse().unwrap())
    };
    text.split('|').map(column).collect()
}

fn against(columns: &str, files: &[&str]) -> (Vec<Problem>, Vec<String>) {
    read_against(columns, files, Reading::default())
}

fn read_against(columns: &str, files: &[&str], reading: Reading<'_>) -> (Vec<Problem>, Vec<String>) {
    let footers: Vec<Tail> = files.iter().map(|fields| footer(fields)).collect();
    let paths: Vec<String> = (0..files.len()).map(|index| format!("f{index}")).collect();
    let paths: Vec<&str> = paths.iter().map(String::as_str).collect();
    let mut findings = Findings::new(&TableName::new("d", "t"));
    let keys = ["dt".to_owned()];
    check(SelfDescribing::Parquet, &described(columns), &keys, &footers, &paths, reading, &mut findings);
    let (problems, notes) = findings.finish();
    (problems, notes.sentences())
}

fn learnt(files: &[&str]) -> (Vec<(String, DataType)>, Vec<Problem>) {
    let footers: Vec<Tail> = files.iter().map(|fields| footer(fields)).collect();
    let paths = ["f0", "f1", "f2"];
    let mut findings = Findings::new(&TableName::new("d", "t"));
    let (keys, paths) = (["dt".to_owned()], &paths[..files.len()]);
    let columns = from_tails(SelfDescribing::Parquet, &keys, &footers, paths, Reading::default(), &mut findings);
    (columns, findings.finish().0)
}

#[test]
fn missing_and_additional_columns_are_noted() {
    let (problems, notes) = against(
        "i int|s string",
        &["optional int32 I;", "optional int32 i; optional binary S (UTF8); optional int32 x;"],
    );
    assert!(problems.is_empty(), "{problems:?}");
    assert_eq!(notes.len(), 2, "{notes:?}");
    assert!(notes[0].contains("\"s\" is missing in 1 of 2 files") && notes[0].contains("f0"));
    assert!(notes[1].contains("\"x\"") && notes[1].contains("NOT migrated"));
}

#[test]
fn types_that_lose_and_names_that_clash_are_refused() {
    let (problems, _) = against("i int", &["optional int64 i;"]);
    assert_eq!(problems[0].code, Code::SchemaConflict);
    let (problems, _) = against("i int", &["optional int32 i; optional int32 I;"]);
    assert_eq!(problems[0].code, Code::ColumnAmbiguous);
}

#[test]
fn decimals_that_may_not_fit_are_noted() {
    let file = ["optional fixed_len_byte_array(5) d (DECIMAL(10,2));"];
    let (problems, notes) = against("d decimal(10,3)", &file);
    assert!(
        problems.is_empty() && notes[0].contains("decimal(10,2) is rounded to decimal(10,3)"),
        "{problems:?} {notes:?}"
    );
    assert!(against("d decimal(12,2)", &file).1.is_empty() && against("d decimal(11,3)", &file).1.is_empty());
}

#[test]
fn fields_inside_of_structs_are_compared_too() {
    let (problems, notes) =
        against("st struct<x:int,z:string>", &["optional group st { optional int32 x; optional int32 y; }"]);
    assert!(problems.is_empty(), "{problems:?}");
    assert!(notes[0].contains("\"st.z\"") && notes[1].contains("\"st.y\""), "{notes:?}");
}

#[test]
fn columns_without_a_description_are_those_of_the_footers() {
    let (columns, problems) =
        learnt(&["optional int32 i; optional int32 dt;", "optional binary s (UTF8); optional int32 I;"]);
    assert!(problems.is_empty(), "{problems:?}");
    assert_eq!(columns, described("i int|s string"));
    let (_, problems) = learnt(&["optional fixed_len_byte_array(12) t (INTERVAL);"]);
    assert_eq!(problems[0].code, Code::TypeUnsupported);
}

#[test]
fn types_that_hive_has_and_iceberg_has_not_are_named() {
    let codes = |text: &str| {
        let mut findings = Findings::new(&TableName::new("d", "t"));
        let columns = typed(
            &[DescribedColumn { name: "c".to_owned(), type_text: text.to_owned() }],
            TypeSet::Hive,
            &[],
            &mut findings,
        );
        (columns.len(), findings.finish().0.first().map(|problem| problem.code))
    };
    for text in ["interval_day_time", "interval day to second", "timestamp with local time zone", "map<string,void>"] {
        assert_eq!(codes(text), (0, Some(Code::TypeUnsupported)), "{text}");
    }
    assert_eq!(codes("strnig"), (0, Some(Code::DescriptionInvalid)));
    for text in ["struct<interval:int,void:string>", "struct<null count:int>", "timestamp", "array<string>"] {
        assert_eq!(codes(text), (1, None), "{text}");
    }
}

#[test]
fn what_is_assumed_of_writers_is_said_and_a_zone_that_nobody_named_first() {
    let notes = |created_by: &str, zone: Option<&str>, keys: Option<Vec<::parquet::file::metadata::KeyValue>>| {
        let mut old = footer("optional int32 dd (DATE); optional int96 ts;");
        old.calendar = WriterCalendar::of(Some(created_by), keys.as_ref());
        let zone = zone.map(|zone| zone.parse().unwrap());
        let reading = Reading { writer_zone: zone.as_ref(), ..Reading::default() };
        let mut findings = Findings::new(&TableName::new("d", "t"));
        findings.note(NoteKind::LegacyText { text: "something else".to_owned() });
        check(SelfDescribing::Parquet, &described("ts timestamp|dd date"), &[], &[old], &["f"], reading, &mut findings);
        findings.finish().1.sentences()
    };
    let hive = "parquet-mr version 1.6";
    let assumed = notes(hive, None, None);
    for word in ["microsecond", "Julian"] {
        assert!(assumed.iter().any(|note| note.contains(word)), "{word}: {assumed:?}");
    }
    assert!(assumed[0].contains("UTC") && assumed[0].contains("writerTimeZone"), "{assumed:?}");
    let set = notes(hive, Some("Europe/Rome"), None);
    assert!(set[0] == "something else" && set.iter().any(|note| note.contains("Europe/Rome")), "{set:?}");
    let named = ::parquet::file::metadata::KeyValue::new("writer.time.zone".to_owned(), "Asia/Tokyo".to_owned());
    let said = notes(hive, Some("Europe/Rome"), Some(vec![named]));
    assert!(said.iter().any(|note| note.contains("Asia/Tokyo")) && !said.join(" ").contains("Rome"), "{said:?}");
    assert!(!notes("impala version 3.4", None, None).join(" ").contains("zone"), "wall clocks need no zone");
}

#[test]
fn a_decimal_that_is_stored_as_an_integer_must_have_the_tables_scale() {
    let file = "optional group s { optional int32 m (DECIMAL(5,2)); }";
    assert_eq!(against("s struct<m:decimal(12,2)>", &[file]).0, []);
    let (problems, _) = against("s struct<m:decimal(12,4)>", &[file]);
    assert_eq!(problems[0].code, Code::SchemaConflict);
    assert!(problems[0].what.contains("s.m") && problems[0].why.contains("decimal(5,2)"), "{problems:?}");
    assert_eq!(against("m decimal(12,4)", &["optional fixed_len_byte_array(3) m (DECIMAL(5,2));"]).0, []);
}

#[test]
fn the_plan_names_a_column_whose_integers_are_rounded() {
    let (problems, notes) = read_against("n double", &["optional int32 n;"], Reading::of_parquet(&Default::default()));
    assert!(problems.is_empty() && notes[0].contains("with the digits of a float"), "{notes:?}");
}

#[test]
fn the_plan_says_where_hive_counts_old_days_in_another_calendar_than_their_writer() {
    let notes =
        |calendar| read_against("d date", &["optional int32 d (DATE);"], Reading { calendar, ..Reading::default() }).1;
    assert!(notes(Calendar::Julian)[0].contains("0001-01-01 becomes 0001-01-03 (d)"));
    assert!(notes(Calendar::Gregorian).is_empty() && notes(Calendar::Writers).is_empty());
}

#[test]
fn types_that_hive_lacks_get_one_that_holds_their_values() {
    let file = "optional int64 t (TIME(NANOS,false)); optional int64 u (INTEGER(64,false));
        optional fixed_len_byte_array(2) h (FLOAT16);";
    assert_eq!(learnt(&[file]), (described("t time|u decimal(20,0)|h float"), Vec::new()));
}

#[test]
fn nulls_and_empty_lists_have_the_type_of_other_files_or_string() {
    let nulls = "optional int32 a (UNKNOWN); optional group b (LIST) { repeated group list { optional int32 element (UNKNOWN); } }";
    let values = "optional double a; optional group b (LIST) { repeated group list { optional int64 element; } }";
    assert_eq!(learnt(&[nulls]).0, described("a string|b array<string>"));
    for files in [[nulls, values], [values, nulls]] {
        assert_eq!(learnt(&files), (described("a double|b array<bigint>"), Vec::new()));
    }
}

#[test]
fn instants_uuids_and_partitions_keep_their_types_on_request_and_the_notes_name_the_flag() {
    let tails = [footer(
        "optional int64 at (TIMESTAMP(MICROS,true)); optional fixed_len_byte_array(16) id (UUID); optional int64 year;",
    )];
    let keys = ["year".to_owned()];
    for (typing, expected, hints) in [
        (Typing::Footers, "at timestamp|id binary|year string", 3),
        (Typing::FileTypes, "at timestamptz|id uuid|year bigint", 0),
    ] {
        let mut findings = Findings::new(&TableName::new("d", "t"));
        let reading = Reading { typing, ..Reading::default() };
        let mut columns = from_tails(SelfDescribing::Parquet, &keys, &tails, &["f"], reading, &mut findings);
        columns.extend(parquet_types::of_partitions(&keys, &tails, &Default::default(), typing, &mut findings));
        assert_eq!(columns, described(expected));
        let notes = findings.finish().1.sentences().join(" ");
        assert_eq!(notes.matches("--file-types").count(), hints, "{notes}");
        assert!(!notes.contains("Hive"), "{notes}");
    }
}

#[test]
fn intervals_are_refused_and_the_units_of_durations_reported_unless_they_are_dropped() {
    use arrow::datatypes::TimeUnit::{Millisecond, Second};
    let file = footer("optional int32 id; optional int64 took; optional fixed_len_byte_array(12) gap (INTERVAL);");
    let tails = [Second, Millisecond].map(|unit| Tail { durations: vec![("took".to_owned(), unit)], ..file.clone() });
    let read = |dropped: &[String]| {
        let mut findings = Findings::new(&TableName::new("d", "t"));
        let unread = unreadable(SelfDescribing::Parquet, dropped, &[], &tails, Reading::default(), &mut findings);
        let columns =
            from_tails(SelfDescribing::Parquet, &unread, &tails, &["a", "b"], Reading::default(), &mut findings);
        let units = findings.facts.get("took").map_or(0, |facts| facts.units.len());
        let codes: Vec<Code> = findings.finish().0.iter().map(|problem| problem.code).collect();
        (columns, codes, units)
    };
    assert_eq!(read(&[]).1, [Code::TypeUnsupported]);
    assert_eq!(read(&[]).2, 2);
    assert_eq!(read(&["id", "took", "GAP"].map(str::to_owned)), (described("id int"), Vec::new(), 0));
}

#[test]
fn times_become_durations_in_all_files_if_one_has_a_value_outside_of_a_day() {
    let file = footer(
        "optional int64 opens (TIME(MICROS,true));
        optional group laps (LIST) { repeated group list { optional int32 element (TIME(MILLIS,true)); } }",
    );
    let mut tails = [file.clone(), Tail { long_times: vec!["laps".to_owned()], ..file }];
    parquet_types::read_long_times_as_durations(&mut tails);
    let mut findings = Findings::new(&TableName::new("d", "t"));
    let columns = from_tails(SelfDescribing::Parquet, &[], &tails, &["a", "b"], Reading::default(), &mut findings);
    let types: Vec<String> = columns.iter().map(|(_, data_type)| data_type.to_string()).collect();
    assert_eq!(types, ["time", "array<bigint>"]);
    let listed = Omission::logical_type("laps", "duration").with_detail("counted in milliseconds");
    assert_eq!(findings.omissions().entries(), [listed]);
}

#[test]
fn times_that_are_described_as_bigint_are_listed_with_their_units() {
    let micros = "optional int64 opens (TIME(MICROS,true));";
    let (problems, notes) = against("opens bigint", &[micros, micros]);
    assert_eq!(problems, []);
    assert!(notes.iter().any(|note| note.contains("opens") && note.contains("counted in microseconds")), "{notes:?}");
    let tails = [footer(micros), footer("optional int32 opens (TIME(MILLIS,true));")];
    let mut findings = Findings::new(&TableName::new("d", "t"));
    let columns = described("opens bigint");
    check(SelfDescribing::Parquet, &columns, &[], &tails, &["f0", "f1"], Reading::default(), &mut findings);
    let units = format!("{:?}", findings.facts["opens"].units);
    assert_eq!(units, r#"{"times in microseconds": "f0", "times in milliseconds": "f1"}"#);
}

#[test]
fn a_declared_type_is_listed_once_and_is_not_united_where_files_store_it_differently() {
    let variant = Omission::logical_type("payload", "VARIANT");
    let file = |shredded: &str| Tail {
        omissions: vec![variant.clone()],
        ..footer(&format!("optional group payload {{ required binary metadata; optional {shredded} typed_value; }}"))
    };
    let read = |tails: &[Tail]| {
        let mut findings = Findings::new(&TableName::new("d", "t"));
        from_tails(SelfDescribing::Parquet, &[], tails, &["a", "b"], Reading::default(), &mut findings);
        assert_eq!(findings.omissions().entries(), std::slice::from_ref(&variant));
        findings.finish().0
    };
    assert_eq!(read(&[file("int32"), file("int32")]), []);
    let is_declared = |tails: &[Tail], declared: &str| {
        let mut findings = Findings::new(&TableName::new("d", "t"));
        let columns = stored(SelfDescribing::Parquet, &[], tails, &["a", "b"], Reading::default(), &mut findings);
        let disputed = uniting::disputed_parts(columns[0].types.iter().map(|stored| &stored.data_type));
        uniting::is_disputed_inside("payload", &disputed, declared)
    };
    assert!(is_declared(&[file("int32"), file("double")], "payload"));
    assert!(!is_declared(&[file("int32"), file("double")], "payload.metadata"));
}

#[test]
fn a_dropped_column_whose_files_conflict_stays_unread_when_only_some_files_are_inspected() {
    let tails = [footer("optional int32 x;"), footer("optional binary x (UTF8);")];
    let unread = |tails: &[Tail], known: &[String]| {
        let mut findings = Findings::new(&TableName::new("d", "t"));
        unreadable(SelfDescribing::Parquet, &["x".to_owned()], known, tails, Reading::default(), &mut findings)
    };
    assert!(unread(&tails[..1], &[]).is_empty());
    assert_eq!(unread(&tails[..1], &unread(&tails, &[])), ["x"]);
}
