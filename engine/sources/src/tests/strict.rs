//! Tests that a new table keeps what its files hold or stops with a question, and that a published one keeps its reading.

use std::fs::{self, File};
use std::sync::Arc;

use arrow::array::{ArrayRef, DurationMillisecondArray, Int32Array, RecordBatch, TimestampMicrosecondArray};
use parquet::arrow::ArrowWriter;
use parquet::data_type::{Int96, Int96Type};
use parquet::file::properties::WriterProperties;
use parquet::file::writer::SerializedFileWriter;
use skein_model::connection::HiveVersion;
use skein_model::ids::TableName;
use skein_model::inspection::{Inspection, TargetState};
use skein_model::omission::OmissionKind;
use skein_model::problem::Code;
use skein_model::round::{ListRequest, PartitionScope, SourceListing};
use skein_model::source::{InspectionPurpose, KnownColumns, ReadOptions, SourceFormat};

use super::column_types::write;
use super::{PARQUET, TEXT, Warehouse, codes, columns};
use crate::hive::Origin;

fn strict() -> ReadOptions {
    ReadOptions::of_new_table()
}

fn of_csv(text: &str) -> Inspection {
    let warehouse = Warehouse::new(None);
    warehouse.text("t/a.csv", text);
    warehouse.inspect_with("t", &strict())
}

fn leftovers(found: &Inspection) -> Vec<&str> {
    let entries = found.omissions.entries().iter().filter(|entry| entry.kind == OmissionKind::LeftoverFiles);
    entries.flat_map(|entry| &entry.examples).map(String::as_str).collect()
}

fn poll(warehouse: &Warehouse) -> SourceListing {
    let request = ListRequest::all("legacy".into(), TableName::new("music", "t"), strict());
    warehouse.source().list_partitions(&request).unwrap()
}

#[test]
fn a_first_row_of_strings_needs_an_answer_unless_it_shows_names() {
    let many = |first: &str| format!("{first}\n{}", "Cy,Graz\n".repeat(20));
    for text in [
        "Anna,Berlin\nBo,Paris\n",
        "Anna,Berlin\n",
        "Anna,Berlin,\nBo,Paris,3\n",
        "x1,a@b.org\nBo,c@d.org\n",
        "al,rome\nCy,Graz\n",
        "Ada,Paris,n/a\nBo,Rome,12\nCy,Oslo,13\n",
        "al_b,rome\ncy_2,Graz\n",
        "Al,Kansas City\nCy,Graz\n",
        "Al,7\nCy,8\n",
        "Ann,title\nBob,other\n",
        "ann,email\nbob,phone\n",
        &many("3M,Rome"),
    ] {
        let found = of_csv(text);
        assert_eq!(codes(&found), [Code::SettingNeeded], "{text}");
        assert!(found.problems[0].next.contains("--header false"));
    }
    for text in [
        "name,country\nMalmö,SE\n",
        "First Name,Town\nAnna,Berlin\n",
        "dept_no,site\nsales,graz\n",
        "homeTown,pet\nGraz,cat\n",
        "id,total\n",
        "id,name,URL\nx,Anna,here\n",
        &many("who,where"),
    ] {
        let found = of_csv(text);
        assert_eq!(found.problems, [], "{text}");
        assert_eq!(found.omissions.entries(), [], "{text}");
        assert!(found.notes.sentences().iter().any(|note| note.contains("taken as the header")), "{text}");
    }
    let typed = of_csv("Who,Age\nAnna,3\n");
    assert_eq!(typed.problems, []);
    assert!(!typed.notes.sentences().iter().any(|note| note.contains("--header")));
}

#[test]
fn a_table_with_too_many_columns_is_refused() {
    let names: Vec<String> = (0..16_385).map(|number| format!("c{number}")).collect();
    let values: ArrayRef = Arc::new(Int32Array::from(vec![1]));
    let warehouse = Warehouse::new(None);
    write(&warehouse, "t/a", names.iter().map(|name| (name.as_str(), values.clone())).collect());
    assert_eq!(codes(&warehouse.inspect_with("t", &strict())), [Code::LayoutUnsupported]);
}

#[test]
fn the_scales_of_inferred_numbers_are_recorded() {
    let scales = |found: &Inspection, path: &str| Vec::from_iter(found.facts[path].spellings.scales.clone());
    let found = of_csv("V,price\n3.1,1.50\n7,2.25\n");
    assert_eq!(scales(&found, "price"), [(1, 2), (2, 2)]);
    assert_eq!(scales(&found, "v"), [(0, 0), (1, 1)]);
    let warehouse = Warehouse::new(None);
    warehouse.text("t/a.jsonl", "{\"app\": {\"v\": [3.10]}}\n");
    assert_eq!(scales(&warehouse.inspect("t"), "app.v[]"), [(1, 2)]);
}

#[test]
fn numbers_stay_strings_only_if_two_spellings_would_become_one() {
    let found = of_csv("version,price,count\n3.1,19.90,7\n3.10,5.25,7\n");
    assert_eq!(columns(&found), ["version string", "price double", "count bigint"]);
    let warehouse = Warehouse::new(None);
    warehouse.text("t/a.jsonl", "{\"app\": {\"v\": 3.1, \"n\": 1.5}}\n{\"app\": {\"v\": 3.10, \"n\": 2}}\n");
    assert_eq!(columns(&warehouse.inspect_with("t", &strict())), ["app struct<v:string,n:double>"]);
}

#[test]
fn an_encoding_is_never_guessed_but_a_published_table_keeps_the_one_that_was() {
    let warehouse = Warehouse::new(None);
    fs::write(warehouse.path("t/a.csv"), b"id,town\n1,Bern\n2,Malm\xf6\n").unwrap();
    let refused = warehouse.inspect_with("t", &strict());
    assert_eq!(codes(&refused), [Code::SettingNeeded]);
    assert_eq!(refused.problems[0].why, "\"a.csv\": line 3 is not UTF-8");

    let named = warehouse.inspect_with("t", &ReadOptions { encoding: Some("windows-1252".to_owned()), ..strict() });
    let published = named.as_source().unwrap();
    let known = KnownColumns::published(&published, &[], &ReadOptions::default(), InspectionPurpose::Round);
    let round = warehouse.inspect_with("t", &ReadOptions { known: known.map(Box::new), ..ReadOptions::default() });
    assert_eq!(round.problems, []);
    assert_eq!(round.format, named.format);
}

#[test]
fn int96_needs_a_zone_only_if_its_writer_converted_it() {
    let warehouse = Warehouse::new(Some(&format!(r#""t": {{{PARQUET}, "columns": {{"at": "timestamp"}}}}"#)));
    let write = |created_by: &str| {
        let schema = parquet::schema::parser::parse_message_type("message hive_schema { required int96 at; }").unwrap();
        let properties = WriterProperties::builder().set_created_by(created_by.to_owned()).build();
        let file = File::create(warehouse.path("t/000000_0")).unwrap();
        let mut writer = SerializedFileWriter::new(file, schema.into(), properties.into()).unwrap();
        let mut group = writer.next_row_group().unwrap();
        let mut column = group.next_column().unwrap().unwrap();
        column.typed::<Int96Type>().write_batch(&[Int96::from(vec![0, 0, 2_460_000])], None, None).unwrap();
        column.close().unwrap();
        group.close().unwrap();
        writer.close().unwrap();
    };
    write("parquet-mr version 1.8.1");
    assert_eq!(codes(&warehouse.inspect_with("t", &strict())), [Code::SettingNeeded]);
    assert_eq!(warehouse.inspect("t").problems, []);
    for reading in
        [ReadOptions { dropped: vec!["at".to_owned()], ..strict() }, ReadOptions { instants: true, ..strict() }]
    {
        assert_eq!(warehouse.inspect_with("t", &reading).problems, []);
    }
    write("impala version 2.12");
    let without_zone = warehouse.inspect_with("t", &strict());
    assert_eq!(without_zone.problems, []);

    // The answer for another table does not change this one.
    let mut source = warehouse.source();
    if let Origin::Files { config, .. } = &mut source.origin {
        config.writer_time_zone = Some("America/New_York".parse().unwrap());
    }
    let with_zone = source.inspect_part(&without_zone.dataset, without_zone.target, (&PartitionScope::All, &strict()));
    assert_eq!(with_zone.unwrap().format, without_zone.format);
}

#[test]
fn instants_need_a_zone_only_in_a_column_of_local_times() {
    let warehouse = Warehouse::new(Some(&format!(r#""t": {{{PARQUET}, "columns": {{"at": "timestamp"}}}}"#)));
    let of_numbers = Warehouse::new(Some(&format!(r#""t": {{{PARQUET}, "columns": {{"at": "bigint"}}}}"#)));
    let undescribed = Warehouse::new(None);
    let times: ArrayRef = Arc::new(TimestampMicrosecondArray::from(vec![5]).with_timezone("+00:00"));
    let batch = RecordBatch::try_from_iter([("at", times)]).unwrap();
    for path in [warehouse.path("t/a"), of_numbers.path("t/a"), undescribed.path("t/a")] {
        let mut writer = ArrowWriter::try_new(File::create(path).unwrap(), batch.schema(), None).unwrap();
        writer.write(&batch).unwrap();
        writer.close().unwrap();
    }
    assert_eq!(codes(&warehouse.inspect_with("t", &strict())), [Code::SettingNeeded]);
    assert_eq!(warehouse.inspect("t").problems, []);
    assert_eq!(of_numbers.inspect_with("t", &strict()).problems, []);
    assert_eq!(warehouse.inspect_with("t", &ReadOptions { instants: true, ..strict() }).problems, []);
    for file_types in [true, false] {
        assert_eq!(undescribed.inspect_with("t", &ReadOptions { file_types, ..strict() }).problems, []);
    }
}

#[test]
fn a_day_that_does_not_exist_needs_hives_version() {
    let warehouse = Warehouse::new(Some(&format!(r#""t": {{{TEXT}, "columns": {{"day": "date"}}}}"#)));
    warehouse.text("t/a", "2024-02-29\n2024-03-01 10:00:00\n");
    assert_eq!(warehouse.inspect_with("t", &strict()).problems, []);
    warehouse.text("t/b", "2023-02-29\n");
    assert!(warehouse.inspect_with("t", &strict()).problems[0].why.contains("--hive-version"));
    assert_eq!(warehouse.inspect("t").problems, []);
    let target = TargetState { location: String::new(), occupied_by: None };
    let source = warehouse.source_of(HiveVersion::V3);
    let answered = source.inspect_part(&TableName::new("music", "t"), target, (&PartitionScope::All, &strict()));
    assert_eq!(answered.unwrap().problems, []);
}

#[test]
fn a_missing_folder_is_an_empty_table_only_if_the_description_says_so() {
    let table = |more: &str| format!(r#"{{{PARQUET}, "columns": {{"i": "int"}} {more}}}"#);
    let counted = table(r#", "properties": {"numFiles": "0"}"#);
    let unpartitioned = table(r#", "partitions": []"#);
    let partitioned = table(r#", "partition_columns": {"dt": "string"}, "partitions": []"#);
    let tables = format!(r#""a": {}, "b": {unpartitioned}, "c": {counted}, "d": {partitioned}"#, table(""));
    let warehouse = Warehouse::new(Some(&tables));
    warehouse.parquet("other/a", 1);
    for name in ["a", "b"] {
        assert_eq!(codes(&warehouse.inspect_with(name, &strict())), [Code::SourceUnreadable], "{name}");
    }
    for name in ["c", "d"] {
        assert_eq!(warehouse.inspect_with(name, &strict()).problems, [], "{name}");
    }
}

#[test]
fn an_orc_column_is_found_in_another_case() {
    let serde = r#""serde": "org.apache.hadoop.hive.ql.io.orc.OrcSerde""#;
    let warehouse = Warehouse::new(Some(&format!(r#""t": {{{serde}, "columns": {{"id": "int", "userid": "int"}}}}"#)));
    warehouse.orc("t/a", ["id", "userId"]);
    let found = warehouse.inspect_with("t", &strict());
    assert!(matches!(found.format, Some(SourceFormat::Orc(format)) if !format.case_sensitive));
    assert_eq!(found.omissions.entries(), []);
    assert!(warehouse.inspect("t").absent_columns.contains_key("userid"));
}

#[test]
fn the_unit_of_a_duration_becomes_the_comment() {
    let warehouse = Warehouse::new(None);
    let waits: ArrayRef = Arc::new(DurationMillisecondArray::from(vec![5]));
    let batch = RecordBatch::try_from_iter([("wait", waits)]).unwrap();
    let mut writer = ArrowWriter::try_new(File::create(warehouse.path("t/a")).unwrap(), batch.schema(), None).unwrap();
    writer.write(&batch).unwrap();
    writer.close().unwrap();
    assert_eq!(
        warehouse.inspect_with("t", &strict()).documentation.columns["wait"],
        "duration, counted in milliseconds"
    );
}

#[test]
fn files_that_a_streaming_sink_has_not_committed_are_left_out() {
    let warehouse = Warehouse::new(None);
    warehouse.parquet("t/failed", 1);
    warehouse.parquet("t/second try", 1);
    warehouse.text("t/_spark_metadata/9.compact", "v1\n{\"path\":\"file:/x/t/second%20try\"}");
    assert_eq!(leftovers(&warehouse.inspect("t")), ["failed"]);
    assert_eq!(poll(&warehouse).files.len(), 1);
    warehouse.text("t/_spark_metadata/10", "v1\n{\"pa");
    assert_eq!(codes(&warehouse.inspect("t")), [Code::SourceUnreadable]);
}

#[test]
fn a_compressed_twin_is_left_out_and_a_poll_notices_it() {
    let warehouse = Warehouse::new(None);
    for name in ["a.csv", "a.csv-2.csv", "b.csv"] {
        warehouse.text(&format!("t/{name}"), "id\n1\n");
    }
    let before = poll(&warehouse);
    warehouse.text("t/a.csv.gz", "never opened");
    assert_eq!(leftovers(&warehouse.inspect("t")), ["a.csv.gz"]);
    let after = poll(&warehouse);
    assert_eq!(after.files, before.files);
    assert_ne!(after.partitions(), before.partitions());
}

#[test]
fn a_partition_that_a_manifest_lacks_is_left_out_and_a_poll_notices_it() {
    let warehouse = Warehouse::new(None);
    warehouse.parquet("t/d=1/a", 1);
    warehouse.text("t/manifest", r#"{"entries": [{"url": "s3://exports/t/d=1/a"}]}"#);
    let before = poll(&warehouse);
    warehouse.parquet("t/d=2/a", 1);
    assert_eq!(leftovers(&warehouse.inspect("t")), ["d=2/a"]);
    let after = poll(&warehouse);
    assert_eq!(after.files, before.files);
    assert_ne!(after.definition, before.definition);
}
