//! Tests of which files form a table: layout detection, patterns, manifests, and descriptions that state little.

use serde_json::json;
use skein_model::connection::{FolderKind, HiveFiles};
use skein_model::inspection::{Inspection, TargetState};
use skein_model::loss::LossKind;
use skein_model::problem::Code;
use skein_model::round::{ListRequest, PartitionScope};
use skein_model::source::ReadOptions;

use super::{Warehouse, codes, columns};
use crate::HiveSource;
use crate::read::tests::disk;

/// The tables of a folder `x` with these files. `set` changes the connection and the policy's options.
fn tables_with(files: &[(&str, &str)], set: impl Fn(&mut HiveFiles, &mut ReadOptions)) -> Vec<Inspection> {
    let warehouse = Warehouse::new(None);
    files.iter().for_each(|(path, text)| warehouse.text(&format!("in/x/{path}"), text));
    let root = warehouse.path("in/x").display().to_string();
    let mut config = HiveFiles { layout: Some(FolderKind::Auto), ..HiveFiles::at(root) };
    let mut reading = ReadOptions::of_new_table();
    set(&mut config, &mut reading);
    let source = HiveSource::new("legacy".into(), config, disk());
    let mut tables = Vec::new();
    for name in source.select().unwrap() {
        let target = TargetState { location: "/lake".to_owned(), occupied_by: None };
        let table = source.inspect_part(&name, target, (&PartitionScope::All, &reading)).unwrap();
        if table.problems.is_empty() {
            let polled = source.list_partitions(&ListRequest::all("legacy".into(), name, reading.clone())).unwrap();
            assert_eq!(polled.files.iter().map(|file| file.path).collect::<Vec<_>>(), read(&table));
        }
        tables.push(table);
    }
    tables
}

fn tables(files: &[(&str, &str)]) -> Vec<Inspection> {
    tables_with(files, |_, _| {})
}

fn only(mut tables: Vec<Inspection>) -> Inspection {
    assert_eq!(tables.len(), 1);
    tables.remove(0)
}

fn read(table: &Inspection) -> Vec<String> {
    assert_eq!(table.problems, []);
    table.files.iter().map(|file| file.path).collect()
}

fn losses(table: &Inspection) -> Vec<LossKind> {
    table.omissions.entries().iter().filter_map(|omission| omission.loss()).collect()
}

fn has_unlike_names(table: &Inspection) -> bool {
    table.notes.sentences().iter().any(|note| note.contains("unlike names"))
}

#[test]
fn names_are_checked_whatever_their_ending() {
    const ROWS: &str = "id|name\n1|a\n";
    for ending in [".csv", ".txt", ".psv", ".tbl", ""] {
        let two = |one: &str, other: &str, rows: &str| {
            tables(&[(&format!("{one}{ending}"), ROWS), (&format!("{other}{ending}"), rows)])
        };
        assert_eq!(two("customers", "orders", "no|total\n1|2\n").len(), 2, "{ending}");
        assert!(has_unlike_names(&only(two("customers", "suppliers", ROWS))), "{ending}");
        assert_eq!(losses(&only(two("year2023", "year2024", ROWS))), [LossKind::FileNames], "{ending}");
        let months = only(two("jan", "february", ROWS));
        assert!(!has_unlike_names(&months), "{ending}");
        assert_eq!(losses(&months), [LossKind::FileNames], "{ending}");
        for (one, other) in [("000000_0", "000001_0"), ("xaa", "xab")] {
            let table = only(two(one, other, ROWS));
            assert!(!has_unlike_names(&table), "{one}{ending}");
            assert_eq!(losses(&table), [], "{one}{ending}");
        }
    }
}

#[test]
fn a_month_in_a_name_is_lost_unless_a_column_has_it() {
    for (column, [january, february], is_lost) in [
        ("quantity", ["1", "2"], true),
        ("month", ["1", "2"], false),
        ("period", ["Jan", "February"], false),
        ("day", ["2024-01-15", "2024-02-15"], false),
    ] {
        let file = |value: &str| format!("id,{column}\n77,{value}\n");
        let table = only(tables(&[("sales-jan.csv", &file(january)), ("sales-feb.csv", &file(february))]));
        assert_eq!(losses(&table) == [LossKind::FileNames], is_lost, "{column}");
    }
}

#[test]
fn a_file_without_content_splits_nothing() {
    for blank in ["", "\n\n", "\u{feff}"] {
        let table = only(tables(&[("s_1.csv", "id,n\n1,2\n"), ("s_2.csv", "id,n\n2,3\n"), ("s_3.csv", blank)]));
        assert_eq!(table.files.iter().filter_map(|file| file.rows).sum::<u64>(), 2);
    }
}

#[test]
fn the_answer_about_a_header_merges_no_tables() {
    for header in [None, Some(false)] {
        let count = |one, other| {
            tables_with(&[(one, "1,Ada,Ulm\n"), (other, "7,nut,2.5\n")], |config, _| config.csv_header = header).len()
        };
        assert_eq!(count("customers.csv", "products.csv"), 2);
        assert_eq!(count("jan.csv", "feb.csv"), 1);
    }
}

#[test]
fn a_refusal_names_a_pattern_that_leaves_the_side_files_out() {
    let data = [("part-0.csv", "id,n\n1,2\n"), ("part-1.csv", "id,n\n2,3\n"), ("part-2.csv", "id,n\n3,4\n")];
    for (side_files, pattern) in [
        (&[("report.json", r#"{"rows": 3}"#)][..], "report.json"),
        (&[("summary.csv", "files,rows\n3,3\n")], "summary.csv"),
        (&[("job_1.log", "started\nended\n"), ("job_22.log", "started\nended\n")], "job_*.log"),
    ] {
        let files = [&data[..], side_files].concat();
        let next = &only(tables(&files)).problems[0].next;
        assert!(next.contains(&format!("--exclude-files '{pattern}' (")), "{next}");
        let table = only(tables_with(&files, |_, reading| reading.exclude_files = vec![pattern.to_owned()]));
        assert_eq!(read(&table), data.map(|(path, _)| path));
        assert_eq!(table.omissions.entries()[0].count, side_files.len() as u64);
    }
}

#[test]
fn a_stray_file_that_sorts_first_does_not_make_the_others_damaged() {
    let warehouse = Warehouse::new(None);
    warehouse.parquet("t/p1.parquet", 3);
    warehouse.parquet("t/p2.parquet", 3);
    warehouse.text("t/notes.txt", "ask Ann about these\n");
    let problems = warehouse.inspect("t").problems;
    let [problem] = problems.as_slice() else { panic!("{problems:?}") };
    assert!(problem.what.contains("notes.txt"), "{problem}");
    assert!(problem.next.contains("--exclude-files 'notes.txt'"), "{problem}");
}

#[test]
fn the_patterns_of_a_connection_apply_before_the_layout_is_detected() {
    let files = [("s_1.csv", "id,n\n1,2\n"), ("totals.csv", "all,sum\n1,2\n"), ("old/s_1.csv", "id,n\n1,1\n")];
    let table = only(tables_with(&files, |config, _| config.exclude_files = vec!["totals.*".into(), "old".into()]));
    assert_eq!(read(&table), ["s_1.csv"]);
    assert_eq!(table.omissions.entries()[0].examples, ["old/", "totals.csv"]);
}

#[test]
fn an_export_must_have_the_files_and_rows_of_its_manifest() {
    let summary = json!({ "itemCount": 2, "manifestFilesS3Key": "AWSDynamoDB/01-ab/manifest-files.json" }).to_string();
    let listed = json!({ "itemCount": 2, "dataFileS3Key": "AWSDynamoDB/01-ab/data/k3.json" }).to_string();
    let export = |name: &str, items: &str| {
        let files = [
            ("AWSDynamoDB/01-ab/manifest-summary.json", summary.as_str()),
            ("AWSDynamoDB/01-ab/manifest-files.json", &listed),
            ("AWSDynamoDB/01-ab/manifest-files.md5", "ktEQh0ErXPaJ7MFA+9pg5g==\n"),
            (&format!("AWSDynamoDB/01-ab/data/{name}"), items),
        ];
        only(tables_with(&files, |_, reading| reading.subfolders = true))
    };
    let item = "{\"Item\": {\"pk\": {\"S\": \"a\"}}}\n";
    assert_eq!(read(&export("k3.json", &item.repeat(2))), ["data/k3.json"]);
    for broken in [export("k3.json", item), export("k3.json", ""), export("other.json", item)] {
        assert!(codes(&broken).contains(&Code::SourceUnreadable), "{:?}", broken.problems);
    }
}

#[test]
fn the_manifest_of_a_moved_export_is_known_by_its_files() {
    let listed = json!({ "files": [{ "key": "exports/7/a.csv" }, { "key": "exports/7/b.csv" }] }).to_string();
    let files = [("manifest.json", listed.as_str()), ("a.csv", "id,n\n1,2\n"), ("b.csv", "id,n\n2,3\n")];
    assert_eq!(read(&only(tables(&files))), ["a.csv", "b.csv"]);
    for present in &files[1..] {
        assert_eq!(codes(&only(tables(&[files[0], *present]))), [Code::SourceUnreadable]);
    }
}

#[test]
fn only_the_current_version_of_each_report_is_read() {
    let mut files = Vec::new();
    for period in ["202501", "202502"] {
        let manifest = |version| json!({ "reportKeys": [format!("x/{period}/{version}/c-1.csv")] }).to_string();
        files.push((format!("{period}/c-Manifest.json"), manifest("v2")));
        for version in ["v1", "v2"] {
            files.push((format!("{period}/{version}/c-Manifest.json"), manifest(version)));
            files.push((format!("{period}/{version}/c-1.csv"), "id,cost\na,1.5\n".to_owned()));
        }
    }
    let files: Vec<_> = files.iter().map(|(path, text)| (path.as_str(), text.as_str())).collect();
    for excluded in [Vec::new(), vec!["*Manifest.json".to_owned()]] {
        let table = only(tables_with(&files, |_, reading| {
            reading.subfolders = true;
            reading.exclude_files.clone_from(&excluded);
        }));
        assert_eq!(read(&table), ["202501/v2/c-1.csv", "202502/v2/c-1.csv"]);
        assert_eq!(losses(&table), [LossKind::LeftoverFiles]);
    }
}

#[test]
fn a_table_that_is_named_like_a_manifest_is_read() {
    let rows = "{\"audio\": \"x/wavs/1.wav\", \"from\": \"elsewhere/a.csv\"}\n";
    assert_eq!(read(&only(tables(&[("train_manifest.json", rows)]))), ["train_manifest.json"]);
}

#[test]
fn rows_that_hold_the_path_of_another_file_are_no_manifest() {
    for rows in [
        "{\"id\":1,\"origin\":\"in/loads_2.json\"}\n{\"id\":2}\n",
        "{\"id\":1,\"origin\":\"in/loads_2.json\"}\n",
        "{\"id\":1,\"files\":[{\"key\":\"in/loads_2.json\"}]}\n",
        "{\"id\":1,\"dataFileS3Key\":\"in/loads_2.json\"}\n{\"id\":2}\n",
    ] {
        let files = [("manifest_1.json", rows), ("loads_2.json", rows)];
        assert_eq!(read(&only(tables(&files))), ["loads_2.json", "manifest_1.json"], "{rows}");
    }
}

#[test]
fn an_unrelated_manifest_does_not_make_a_database_one_table() {
    let count = |manifest: serde_json::Value, layout: Option<FolderKind>| {
        let manifest = manifest.to_string();
        let rows = "id,total\n1,5\n";
        let files = [("manifest.json", manifest.as_str()), ("orders/a.csv", rows), ("refunds/a.csv", rows)];
        tables_with(&files, |config, _| config.layout = layout).len()
    };
    let addresses = ["s3://b/x/orders/a.csv", "s3://b/x/refunds/a.csv"];
    for layout in [None, Some(FolderKind::Auto)] {
        assert_eq!(count(json!({ "files": addresses }), layout), 2);
        assert_eq!(count(json!({ "reportKeys": addresses }), layout), 2);
    }
    assert_eq!(count(json!({ "reportKeys": [addresses[0]] }), None), 2);
}

#[test]
fn an_unrelated_manifest_makes_no_leftovers_and_can_be_excluded() {
    let manifest = r#"{"last_written":"/data/x/part-2.csv"}"#;
    let files = [("part-1.csv", "id,n\n1,1\n"), ("part-2.csv", "id,n\n2,2\n"), ("manifest.json", manifest)];
    let table = only(tables_with(&files, |_, reading| reading.exclude_files = vec!["manifest.json".to_owned()]));
    assert_eq!(read(&table), ["part-1.csv", "part-2.csv"]);
    assert_eq!(losses(&table), []);
}

#[test]
fn a_backup_is_a_leftover_only_beside_its_original() {
    const ROWS: &str = "id,n\n1,2\n";
    for backup in ["orders.csv~", "orders.csv.bak", "orders.csv.orig", "orders.csv.OLD"] {
        let table = only(tables(&[("orders.csv", ROWS), (backup, ROWS)]));
        assert_eq!(read(&table), ["orders.csv"]);
        assert_eq!(losses(&table), [LossKind::LeftoverFiles], "{backup}");
        assert_eq!(read(&only(tables(&[(backup, ROWS)]))), [backup]);
    }
    assert_eq!(read(&only(tables(&[("orders.csv", ROWS), ("orders.csv.tmp", ROWS)]))), ["orders.csv"]);
}

#[test]
fn the_files_of_windows_explorer_are_skipped() {
    let files = [("a.csv", "id,n\n1,2\n"), ("Thumbs.db", "\u{1}\u{2}"), ("desktop.ini", "[.ShellClassInfo]\n")];
    for layout in [Some(FolderKind::Table), Some(FolderKind::Auto)] {
        let table = only(tables_with(&files, |config, _| config.layout = layout));
        assert_eq!(read(&table), ["a.csv"]);
        assert_eq!(losses(&table), []);
    }
}

#[test]
fn a_description_overrides_only_what_it_states() {
    let typed = r#""partition_columns": [{"name": "day", "type": "date"}]"#;
    let inspect = |entry: &str, write: &dyn Fn(&Warehouse, &str)| {
        let warehouse = Warehouse::new(Some(&format!(r#""t": {{{entry}}}"#)));
        write(&warehouse, "t/shop=a/day=2024-05-06/part-0");
        let table = warehouse.inspect_with("t", &ReadOptions::of_new_table());
        assert_eq!(table.problems, [], "{entry}");
        columns(&table).join(", ")
    };
    let parquet = |warehouse: &Warehouse, path: &str| warehouse.parquet(path, 2);
    let orc = |warehouse: &Warehouse, path: &str| warehouse.orc(path, ["i", "s"]);
    let csv = |warehouse: &Warehouse, path: &str| warehouse.text(path, "i,s\n1,a\nNA,b\n");
    let with_date = "shop string partition, day date partition";
    let as_strings = "shop string partition, day string partition";
    assert_eq!(inspect(typed, &parquet), format!("i int, s string, {with_date}"));
    assert_eq!(inspect(typed, &orc), format!("i int, s int, {with_date}"));
    assert_eq!(inspect(r#""comment": "Sales""#, &parquet), format!("i int, s string, {as_strings}"));
    assert_eq!(inspect(r#""csv": {"null_text": "NA"}"#, &csv), format!("i bigint, s string, {as_strings}"));
    let own = r#""columns": [{"name": "i", "type": "bigint"}, {"name": "s", "type": "string"}]"#;
    assert_eq!(inspect(own, &parquet), format!("i bigint, s string, {as_strings}"));
}
