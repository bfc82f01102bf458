//! Tests that each file in and beside a table's folder is either read or in the list of omissions.

use serde_json::json;
use skein_model::connection::{FolderKind, HiveFiles};
use skein_model::ids::TableName;
use skein_model::inspection::{Inspection, TargetState};
use skein_model::omission::OmissionKind;
use skein_model::problem::Code;
use skein_model::random::Random;

use super::Warehouse;
use crate::HiveSource;
use crate::read::tests::disk;

fn read(inspection: &Inspection) -> Vec<String> {
    assert_eq!(inspection.problems, []);
    inspection.files.iter().map(|file| file.path).collect()
}

fn omitted(inspection: &Inspection, kind: OmissionKind) -> Vec<&str> {
    let entries = inspection.omissions.entries().iter().filter(|omission| omission.kind == kind);
    entries.flat_map(|omission| &omission.examples).map(String::as_str).collect()
}

#[test]
fn hidden_files_folders_and_unknown_markers_are_listed() {
    let warehouse = Warehouse::new(None);
    for path in ["t/d=1/a", "t/d=1/_b.parquet", "t/_old/d=1/a", "t/_temporary/0/a"] {
        warehouse.parquet(path, 1);
    }
    for marker in ["t/d=1/_READY", "t/d=1/DONE", "t/_SUCCESS", "t/d=1/.a.crc", "t/_common_metadata"] {
        warehouse.text(marker, "");
    }
    std::fs::create_dir_all(warehouse.path("t/.spark-staging-1/0")).unwrap();
    let found = warehouse.inspect("t");
    assert_eq!(read(&found), ["d=1/a"]);
    assert_eq!(omitted(&found, OmissionKind::HiddenFiles), ["_old/", "d=1/_b.parquet"]);
    assert_eq!(omitted(&found, OmissionKind::UncommittedFiles), ["_temporary/"]);
    assert_eq!(omitted(&found, OmissionKind::UnknownMarkers), ["d=1/_READY", "d=1/DONE"]);
    assert!(found.omissions.sentences().iter().all(|sentence| found.notes.sentences().contains(sentence)));
}

#[test]
fn a_data_file_in_the_log_of_a_streaming_sink_is_listed() {
    let warehouse = Warehouse::new(None);
    warehouse.parquet("t/a", 1);
    for name in ["0", "9.compact", ".0.crc", ".10.6f1c2a3b.tmp"] {
        warehouse.text(&format!("t/_spark_metadata/{name}"), "v1\n{\"path\":\"file:/x/t/a\"}");
    }
    assert!(warehouse.inspect("t").omissions.is_empty());
    warehouse.parquet("t/_spark_metadata/x.parquet", 1);
    let found = warehouse.inspect("t");
    assert_eq!(read(&found), ["a"]);
    assert_eq!(omitted(&found, OmissionKind::HiddenFiles), ["_spark_metadata/x.parquet"]);
}

#[test]
fn unfinished_uploads_are_listed_and_not_read() {
    let warehouse = Warehouse::new(None);
    for path in ["d=a.csv.tmp/a.csv", "d=1/b._COPYING_", "d=1/c.csv.part", "d=2._COPYING_/a.csv"] {
        warehouse.text(&format!("t/{path}"), "n\n1\n");
    }
    let found = warehouse.inspect("t");
    assert_eq!(read(&found), ["d=a.csv.tmp/a.csv"]);
    assert_eq!(omitted(&found, OmissionKind::UncommittedFiles), ["d=1/b._COPYING_", "d=1/c.csv.part", "d=2._COPYING_"]);
}

#[test]
fn only_the_files_that_databricks_has_committed_are_read() {
    let name = |write: u32, attempt: u32| format!("part-00000-tid-{write}-6f1c2a3b-{attempt}-c000.csv");
    let warehouse = Warehouse::new(None);
    // Write 1 was overwritten, 2 failed, 3 had a second attempt, and 4 has been vacuumed.
    for file in [name(1, 0), name(2, 0), name(3, 0), name(3, 1), name(4, 0)] {
        warehouse.text(&format!("t/d=1/{file}"), "n\n1\n");
    }
    for write in 1..=3 {
        warehouse.text(&format!("t/d=1/_started_{write}"), "");
    }
    warehouse.text("t/d=1/_committed_1", &json!({ "added": [name(1, 0)], "removed": [] }).to_string());
    warehouse.text("t/d=1/_committed_3", &json!({ "added": [name(3, 1)], "removed": [name(1, 0)] }).to_string());
    let found = warehouse.inspect("t");
    let paths = |files: &[(u32, u32)]| -> Vec<String> {
        files.iter().map(|(write, attempt)| format!("d=1/{}", name(*write, *attempt))).collect()
    };
    assert_eq!(read(&found), paths(&[(3, 1), (4, 0)]));
    assert_eq!(omitted(&found, OmissionKind::UncommittedFiles), paths(&[(1, 0), (2, 0), (3, 0)]));
}

#[test]
fn a_file_of_databricks_is_read_listed_or_refused_whatever_its_marker_has_become() {
    let file = "part-00000-tid-7-6f1c2a3b-0-c000.csv";
    let marker = json!({ "added": [file], "removed": [] }).to_string();
    let warehouse = Warehouse::new(None);
    warehouse.text("t/other.csv", "n\n1\n");
    warehouse.text(&format!("t/{file}"), "n\n1\n");
    warehouse.text("t/_committed_7", &marker);
    assert!(warehouse.inspect("t").omissions.is_empty());
    for seed in 0..100 {
        let mut random = Random(seed);
        let changed: String = marker.chars().filter(|_| !random.one_in(40)).collect();
        warehouse.text("t/_committed_7", &changed);
        let found = warehouse.inspect("t");
        if !serde_json::from_str::<serde_json::Value>(&changed).is_ok_and(|marker| marker["added"].is_array()) {
            assert_eq!(super::codes(&found), [Code::SourceUnreadable], "{changed}");
            continue;
        }
        let is_listed = omitted(&found, OmissionKind::UncommittedFiles) == [file];
        assert_ne!(read(&found).contains(&file.to_owned()), is_listed, "{changed}");
    }
}

#[test]
fn files_beside_tables_are_listed_with_the_tables_of_their_database() {
    let warehouse = Warehouse::new(None);
    for path in [
        "t/a.csv",
        "buyers.csv",
        "stock.txt",
        "report.xlsx",
        "_SUCCESS",
        "../top.zip",
        "../x.db/t/a.csv",
        "../x.db/y.gz",
    ] {
        warehouse.text(path, "n\n1\n");
    }
    let root = warehouse.path("t").parent().unwrap().parent().unwrap().display().to_string();
    let config = HiveFiles { layout: Some(FolderKind::Auto), ..HiveFiles::at(root) };
    let source = HiveSource::new("legacy".into(), config, disk());
    let target = TargetState { location: "/lake".to_owned(), occupied_by: None };
    let inspect = || source.inspect(&TableName::new("music", "t"), target.clone()).unwrap();
    let expected = ["music.db/report.xlsx", "music.db/stock.txt", "top.zip"];
    assert_eq!(omitted(&inspect(), OmissionKind::FilesBesideTables), expected);

    warehouse.text("a.bin", "x");
    source.select().unwrap();
    assert_eq!(omitted(&inspect(), OmissionKind::FilesBesideTables)[0], "music.db/a.bin");
}

#[test]
fn a_parquet_footer_whose_total_is_not_that_of_its_row_groups_stops_the_table() {
    let warehouse = Warehouse::new(None);
    warehouse.parquet("t/a", 3);
    let mut bytes = std::fs::read(warehouse.path("t/a")).unwrap();
    // Thrift's field of type i64 with the value 3, and the list of one row group that follows it.
    let total = bytes.windows(4).rposition(|window| window == [0x16, 0x06, 0x19, 0x1c]).unwrap();
    bytes[total + 1] = 0x08;
    std::fs::write(warehouse.path("t/a"), &bytes).unwrap();
    let problem = warehouse.inspect("t").problems.remove(0);
    assert!(problem.code == Code::FileDamaged && problem.what.contains("\"a\""), "{problem:?}");
    assert!(problem.why.contains("4 rows"), "{problem:?}");
}

#[test]
fn joined_parquet_files_stop_the_table_and_a_padded_file_does_not() {
    let warehouse = Warehouse::new(None);
    warehouse.parquet("t/a", 3);
    let bytes = std::fs::read(warehouse.path("t/a")).unwrap();
    let trailer = bytes.len() - 8;
    let footer_bytes = u32::from_le_bytes(bytes[trailer..trailer + 4].try_into().unwrap());
    let (data, footer) = bytes.split_at(trailer - usize::try_from(footer_bytes).unwrap());
    let padding = vec![0_u8; 10_000];
    std::fs::write(warehouse.path("padded/a"), [data, padding.as_slice(), footer].concat()).unwrap();
    assert_eq!(read(&warehouse.inspect("padded")), ["a"]);

    std::fs::write(warehouse.path("t/a"), bytes.repeat(2)).unwrap();
    let problem = warehouse.inspect("t").problems.remove(0);
    assert!(problem.code == Code::FileDamaged && problem.why.contains("several Parquet files"), "{problem:?}");
}
