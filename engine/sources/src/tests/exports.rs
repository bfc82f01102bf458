//! Tests of folders as Redshift, Athena, Snowflake, RDS, Firehose and EMR write them.

use serde_json::json;
use skein_model::connection::{FolderKind, HiveFiles};
use skein_model::ids::ConnectionName;
use skein_model::inspection::{Inspection, TargetState};
use skein_model::problem::Code;

use super::{TEXT, Warehouse, codes, columns};
use crate::HiveSource;
use crate::read::tests::disk;

const ROWS: &str = "id|note\n1|a\n";
const RDS_TASK: (&str, &str) = ("export_info_x.json", r#"{"exportTaskIdentifier": "x", "status": "COMPLETE"}"#);

/// The tables of a folder `x` with these files, whose layout is detected.
fn tables(files: &[(&str, &str)]) -> Vec<Inspection> {
    let warehouse = Warehouse::new(None);
    files.iter().for_each(|(path, text)| warehouse.text(&format!("in/x/{path}"), text));
    let root = warehouse.path("in/x").display().to_string();
    let config = HiveFiles { layout: Some(FolderKind::Auto), ..HiveFiles::at(root) };
    let source = HiveSource::new(ConnectionName::from("legacy"), config, disk());
    let target = || TargetState { location: "/lake".to_owned(), occupied_by: None };
    source.select().unwrap().iter().map(|name| source.inspect(name, target()).unwrap()).collect()
}

fn table(files: &[(&str, &str)]) -> Inspection {
    let mut found = tables(files);
    assert_eq!(names(&found), ["default.x"]);
    found.remove(0)
}

fn names(tables: &[Inspection]) -> Vec<String> {
    tables.iter().map(|table| table.dataset.to_string()).collect()
}

fn read(table: &Inspection) -> Vec<String> {
    assert_eq!(table.problems, []);
    table.files.iter().map(|file| file.path).collect()
}

fn tells(table: &Inspection, words: &str) -> bool {
    table.notes.sentences().iter().any(|note| note.contains(words))
}

fn manifest(paths: &[&str]) -> String {
    let entries: Vec<_> = paths.iter().map(|path| json!({ "url": format!("s3://bucket/unload/{path}") })).collect();
    format!("{:#}", json!({ "entries": entries, "author": { "name": "Amazon Redshift" } }))
}

#[test]
fn a_side_file_is_named_and_a_data_file_of_its_name_is_read() {
    for data in ["a.csv", "dt=1/a.csv", "2025/a.csv"] {
        let manifest = manifest(&[data]);
        for (name, text) in [
            ("manifest", manifest.as_str()),
            ("venue_manifest", manifest.as_str()),
            ("a.csv.metadata", "\n\x1b20250309_101500_00007_abcde\"\x06\n\x04hive"),
            ("7f3a0c1e-1111-4222-8333-444455556666-manifest.csv", "s3://bucket/a\ns3://bucket/b\n"),
            RDS_TASK,
        ] {
            let found = table(&[(data, ROWS), (name, text)]);
            assert_eq!(read(&found), [data]);
            assert_eq!(found.omissions.entries()[0].examples, [name]);
            assert_eq!(read(&table(&[(name, r#"{"entries": [], "ship": 1}"#)])), [name]);
        }
    }
    assert_eq!(read(&table(&[("images-manifest.csv", "s3://bucket/a\ns3://bucket/b\n")])).len(), 1);
}

#[test]
fn a_manifest_is_compared_with_the_folder() {
    let listed = manifest(&["d=1/a", "d=1/b", "d=2/a"]);
    let whole = table(&[("manifest", &listed), ("d=1/a", ROWS), ("d=1/b", ""), ("d=2/a", ROWS)]);
    assert!(!tells(&whole, "Redshift's manifest"));
    let changed = table(&[("manifest", &listed), ("d=1/a", ROWS), ("d=1/b", ""), ("d=3/a", ROWS)]);
    assert_eq!(codes(&changed), [Code::SourceUnreadable]);
    assert!(tells(&changed, r#"lacks ("s3://bucket/unload/d=2/a")"#));
    assert!(tells(&changed, r#"(Redshift's manifest does not list them): "d=3/a""#));
}

#[test]
fn a_text_table_of_hive_has_its_side_files_as_rows_and_no_folder_markers() {
    let description = format!(r#""t": {{{TEXT}, "columns": {{"a": "string"}}, "partition_columns": {{"d": "int"}}}}"#);
    let warehouse = Warehouse::new(Some(&description));
    warehouse.text("t/d=1/manifest", &manifest(&[]));
    warehouse.text("t/d=1_$folder$", "");
    assert_eq!(read(&warehouse.inspect("t")), ["d=1/manifest"]);
}

#[test]
fn folder_markers_change_no_layout() {
    let files = [("db_$folder$", ""), ("db/t_$folder$", ""), ("db/t/d=1_$folder$", ""), ("db/t/d=1/a", ROWS)];
    assert_eq!(names(&tables(&files)), ["db.t"]);
    let warehouse = Warehouse::new(None);
    files.iter().for_each(|(path, text)| warehouse.text(&format!("../{path}"), text));
    assert_eq!(warehouse.source().select().unwrap()[0].to_string(), "db.t");
}

#[test]
fn other_parts_show_that_a_first_row_is_a_header() {
    let parts = |one, other| table(&[("0000_part_00", one), ("0001_part_00", other)]);
    for (one, other) in
        [("id|note\n", ROWS), (ROWS, "id|note\nx|y\n"), ("id\n", "id\n1\n"), ("id|note\n", "id|note\nx|y\n")]
    {
        assert_eq!(read(&parts(one, other)).len(), 2);
    }
    for (one, other) in
        [("x|y\n", ROWS), ("v|w\n", "x|y\n"), ("a|b\nv|w\n", "a|b\nx|y\n"), ("open\nshut\n", "open\nshut\n")]
    {
        let found = parts(one, other);
        assert_eq!(codes(&found), [Code::SettingNeeded]);
        assert!(found.problems[0].next.contains("--header true"));
    }
    assert_eq!(codes(&parts("v|w\n", "v|w\n")), [Code::SettingNeeded]);
    for snapshots in [
        ["000000_0", "000000_0_copy_1"],
        ["d=1/0000_part_00", "d=2/0000_part_00"],
        ["day10000_part_00", "day20000_part_00"],
    ] {
        assert_eq!(codes(&table(&snapshots.map(|path| (path, "v,w\nx,y\n")))), [Code::SettingNeeded]);
    }
}

#[test]
fn an_rds_export_is_a_warehouse_whose_failed_tables_are_refused() {
    let report = r#"{"perTableStatus": [{"status": "FAILED", "target": "shop.public.cut"}]}"#;
    let found = tables(&[
        RDS_TASK,
        ("export_tables_info_x_from_1_to_3.json", report),
        ("crm/crm.users/part-0", ROWS),
        ("shop/public.cut/1/part-0", ROWS),
        ("shop/public.orders/1/part-0", ROWS),
    ]);
    assert_eq!(names(&found), ["crm.crm_users", "shop.public_cut", "shop.public_orders"]);
    assert_eq!(found.iter().map(codes).collect::<Vec<_>>(), [vec![], vec![Code::SourceUnreadable], vec![]]);
    assert!(tells(&found[0], RDS_TASK.0) && tells(&found[0], "shop.public.cut"));

    let above = tables(&[("nightly/export_info_x.json", RDS_TASK.1), ("nightly/crm/crm.users/part-0", ROWS)]);
    assert_eq!(codes(&above[0]), [Code::LayoutUnsupported]);
}

#[test]
fn snowflakes_null_folder_is_a_partition_and_its_null_marks_are_named() {
    for other in ["day=1/hour=2/data_0_0_0.csv", "2025/03/data_0_0_0.csv"] {
        let found = table(&[(other, "id|note\n1|\\N\n"), ("_NULL_/data_0_0_0.csv", ROWS)]);
        assert_eq!(read(&found).len(), 2);
        assert!(found.files.iter().any(|file| file.partition == [None, None]));
        assert!(tells(&found, "null_text"));
    }
}

#[test]
fn the_records_that_firehose_could_not_deliver_are_named() {
    let found = table(&[("2025/a", r#"{"id":1}{"id":2}"#), ("processing-failed/2025/a", r#"{"rawData":"eA=="}"#)]);
    assert_eq!(columns(&found), ["id bigint", "dir0 string partition"]);
    assert_eq!(found.files.at(0).rows, Some(2));
    assert_eq!(found.omissions.entries()[0].examples, ["processing-failed/"]);
    assert_eq!(found.omissions.entries()[0].loss(), Some(skein_model::loss::LossKind::LeftoverFiles));
}

#[test]
fn the_files_of_one_firehose_stream_may_have_any_keys() {
    let first = ("14/web-clicks-1-2025-03-09-14-00-01-aa11", r#"{"id":1,"a":1,"b":1}"#);
    let with = |path| table(&[first, (path, r#"{"id":2,"c":1,"d":1}"#)]);
    assert_eq!(read(&with("15/web-clicks-2-2025-03-09-15-00-01-bb22")).len(), 2);
    assert_eq!(codes(&with("15/web-orders-1-2025-03-09-15-00-01-bb22")), [Code::SchemaConflict]);
}
