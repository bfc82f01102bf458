use serde_json::{Value, json};
use skein_model::inspection::TargetState;

use super::*;
use crate::tests::Warehouse;

fn name() -> TableName {
    TableName::new("music", "t")
}

/// A table with an unknown SerDe and the partition column `p`.
fn warehouse(key_type: &str, properties: &Value, files: &[&str]) -> Warehouse {
    let table = json!({
        "serde": "com.example.Events",
        "columns": { "a": "int" },
        "partition_columns": { "p": key_type },
        "properties": properties,
    });
    let warehouse = Warehouse::new(Some(&format!(r#""t": {table}"#)));
    files.iter().for_each(|file| warehouse.text(&format!("t/{file}"), "xy"));
    warehouse
}

fn reading() -> ReadOptions {
    ReadOptions { spark: SparkReading::Always, ..ReadOptions::default() }
}

fn inspect(warehouse: &Warehouse) -> Inspection {
    let target = TargetState { location: "/lake".to_owned(), occupied_by: None };
    warehouse.source().inspect_part(&name(), target, (&PartitionScope::All, &reading())).unwrap()
}

fn list(warehouse: &Warehouse, scope: PartitionScope) -> SourceListing {
    let request = ListRequest { scope, ..ListRequest::all("legacy".into(), name(), reading()) };
    warehouse.source().list_partitions(&request).unwrap()
}

fn members(warehouse: &Warehouse) -> usize {
    let source = warehouse.source();
    let description = source.told(&name(), false, &PartitionScope::All).unwrap().0.unwrap();
    let members = OpaqueTable::open(&source, &name(), &description.tables[&name()]).unwrap().members();
    members.unwrap().values().map(Vec::len).sum()
}

#[test]
fn partitions_with_equal_values_are_one_pseudo_file_in_every_scope() {
    let warehouse = warehouse("int", &json!({}), &["p=01/a", "p=1/a", "p=1/_SUCCESS", "p=2/a", "p=2/b"]);
    let Inspection { files, problems, .. } = inspect(&warehouse);
    let files = files.to_vec();
    assert_eq!(problems, []);
    assert_eq!(
        files.iter().map(|file| (file.path.as_str(), file.bytes)).collect::<Vec<_>>(),
        [("p=01", 4), ("p=2", 4)]
    );
    let one = || vec![Some("1".to_owned())];
    assert_eq!(list(&warehouse, PartitionScope::All).files.to_vec(), files);
    assert_eq!(list(&warehouse, PartitionScope::Only([one()].into())).files.to_vec(), files[..1]);
    let others = list(&warehouse, PartitionScope::Except([one()].into()));
    assert_eq!((&others.files.to_vec()[..], others.skipped), (&files[1..], vec![one()]));
    assert_eq!(members(&warehouse), 4);

    warehouse.text("t/p=2/c", "z");
    warehouse.text("t/p=01/_temporary/0", "z");
    let now = list(&warehouse, PartitionScope::All);
    assert!(now.files.at(0) == files[0] && now.files.at(1).version != files[1].version);
    assert_eq!(now.writers[0].partition, Some(one()));
}

#[test]
fn files_that_spark_does_not_read_are_omissions() {
    let found = inspect(&warehouse("int", &json!({}), &["p=1/a", "p=1/_SUCCESS", "p=1/_old/a", "p=1/b.tmp"]));
    let listed: Vec<_> = found.omissions.entries().iter().map(|one| (one.kind, one.examples.join(" "))).collect();
    assert_eq!(listed, [(OmissionKind::HiddenFiles, "p=1/_old/".to_owned())]);
}

#[test]
fn a_table_whose_partitions_no_literal_selects_is_one_pseudo_file() {
    let warehouse = warehouse("double", &json!({}), &["p=1.5/a", "p=2/a", "_temporary/0"]);
    let found = inspect(&warehouse);
    assert_eq!((found.files.len(), found.files.at(0).bytes, found.partitioning[0].column.as_str()), (1, 4, "p"));
    assert!(found.columns.iter().all(|column| !column.partition));
    assert_eq!(list(&warehouse, PartitionScope::All).writers[0].partition, Some(Vec::new()));
}

#[test]
fn a_commit_changes_a_table_with_a_log_and_a_foreign_file_is_no_member() {
    let hudi = [".hoodie/1.commit", "x/f-0_0-1-2_20240101000000.parquet", "x/export.parquet"];
    let paimon = ["snapshot/snapshot-1", "p=x/bucket-0/data-1.orc", "old/bucket-0/data-1.orc"];
    for (key, format, files) in [("spark.sql.sources.provider", "hudi", hudi), ("table_type", "paimon", paimon)] {
        let warehouse = warehouse("string", &json!({ key: format }), &files);
        let found = inspect(&warehouse);
        assert_eq!((found.files.len(), found.partitioning.len(), members(&warehouse)), (1, 1, 2));
        assert!(found.documentation.properties.is_empty());
        warehouse.text(&format!("t/{}0", files[0]), "");
        assert_ne!(list(&warehouse, PartitionScope::All).files.at(0).version, found.files.at(0).version);
    }
}

#[test]
fn a_delta_table_with_an_unknown_feature_has_the_columns_of_its_log() {
    let warehouse = warehouse("int", &json!({ "spark.sql.sources.provider": "delta" }), &["a", "stray"]);
    let schema = json!({ "type": "struct", "fields": [{ "name": "n", "type": "long" }] }).to_string();
    let log = [
        json!({ "protocol": { "minReaderVersion": 3, "minWriterVersion": 7, "readerFeatures": ["future"] } }),
        json!({ "metaData": { "id": "1", "schemaString": schema, "partitionColumns": [] } }),
        json!({ "add": { "path": "a", "size": 2, "partitionValues": {} } }),
    ];
    warehouse.text(&format!("t/_delta_log/{:020}.json", 0), &log.map(|line| format!("{line}\n")).concat());
    assert!(warehouse.inspect("t").problems[0].next.contains("spec.spark"));
    assert_eq!((inspect(&warehouse).columns[0].name.as_str(), members(&warehouse)), ("n", 2));
}

#[test]
fn tables_that_spark_would_misread_stay_refused() {
    for (properties, file, why) in [
        (json!({ "skip.header.line.count": "1" }), "p=1/a", "header"),
        (json!({ "transactional": "true" }), "p=1/a", "transactional"),
        (json!({ "storage_handler": "x.JdbcStorageHandler" }), "p=1/a", "in its folder"),
        (json!({ "last_commit_time_sync": "1" }), "p=1/a", "outdated files"),
        (json!({ "spark.sql.sources.provider": "hudi", "hoodie.query.as.ro.table": "true" }), "a", "newest writes"),
        (json!({}), ".hoodie/1.commit", "own log"),
        (json!({}), "p=1/sub/a", "subfolder"),
        (json!({}), "_spark_metadata/0", "hide"),
    ] {
        let problems = inspect(&warehouse("int", &properties, &[file])).problems;
        assert!(problems[0].why.contains(why), "{problems:?}");
    }
}

#[test]
fn a_refusal_points_to_spark_only_for_a_missing_reader() {
    for (serde, file, bytes, points) in [
        ("com.example.Events", "a", &b"1"[..], true),
        ("LazySimpleSerDe", "a.xz", b"\xfd7zXZ\0\0\0", true),
        ("LazySimpleSerDe", "a", b"\xff\xfe1\0\n\0", false),
        ("LazySimpleSerDe", ".hoodie/a", b"1", false),
        ("ParquetHiveSerDe", "a", b"Obj\x01 and more bytes", false),
    ] {
        let warehouse = Warehouse::new(Some(&format!(r#""t": {{"serde": "{serde}", "columns": {{"a": "int"}}}}"#)));
        std::fs::write(warehouse.path(&format!("t/{file}")), bytes).unwrap();
        let problem = warehouse.inspect("t").problems.remove(0);
        assert_eq!(
            (problem.code, problem.next.contains("spec.spark")),
            (Code::FormatUnsupported, points),
            "{problem:?}"
        );
    }
}
