//! Every table of the metastore is migrated and equals what Spark counts, or is refused by name for a reason.

use serde_json::{Value, json};
use skein_tests::{Node, Options, World, policy};

use crate::site::Metastore;

const MIGRATED: [&str; 20] = [
    "camelcase",
    "drawers",
    "drifting",
    "every_avro",
    "every_orc",
    "every_parquet",
    "every_rc",
    "every_sequence",
    "every_text",
    "lined",
    "many",
    "mixed",
    "notes",
    "outlying",
    "piped",
    "plays",
    "quoted",
    "silence",
    "spark_csv",
    "widened",
];
const REFUSED: [(&str, &str); 2] = [("forbidden", "LOCATION_FORBIDDEN"), ("merging", "LAYOUT_UNSUPPORTED")];

/// The notes of a migration's plan.
fn notes(node: &Node, dataset: &str) -> Vec<String> {
    let plan = node.cli.document(&["show", dataset, "--plan"]);
    let notes = plan["planned"]["ready"]["notes"].as_array().unwrap_or_else(|| panic!("a plan has notes: {plan:#}"));
    notes.iter().map(|note| note.as_str().expect("a text").to_owned()).collect()
}

#[track_caller]
fn told(notes: &[String], beginning: &str) {
    assert!(notes.iter().any(|note| note.starts_with(beginning)), "{beginning:?} in {notes:#?}");
}

#[test]
fn what_the_metastore_knows_migrates_as_spark_counts_it_and_the_rest_is_refused_by_name() {
    let (metastore, world) = (Metastore::shared(), World::empty());
    let node = metastore.node(&world);
    // The others are for tests that change them.
    let all = "include: [\"hub.*\"], exclude: [hub.moving, hub.wandering, hub.leaving]";
    node.cli.migrate(&policy("hub", "hub.*", "accept: [skippedText]").replace("include: [\"hub.*\"]", all));
    for name in MIGRATED {
        node.cli.expect(&format!("hub.{name}"), "committed", "");
    }
    for (name, code) in REFUSED {
        node.cli.expect(&format!("hub.{name}"), "quarantined", code);
    }
    assert_eq!(world.names(), MIGRATED.map(|name| format!("hub.{name}")));
    metastore.agrees(&world, skein_tests::sized(&["every_orc", "mixed", "notes", "plays"][..], &MIGRATED));

    let plays = notes(&node, "hub.plays");
    told(&plays, "1 partitions have no folder and hold no rows (\"gone/1\")");
    told(&plays, "1 partitions lie outside of the table's folder (\"else/7\")");
    told(&plays, "Files or folders that are not migrated (they belong to no partition of the metastore");
    told(&notes(&node, "hub.notes"), "1 partitions have only the first of the table's columns");
    told(&notes(&node, "hub.many"), "1188 partitions have no folder");
    assert_eq!(node.cli.document(&["list"])["total"], MIGRATED.len() + REFUSED.len(), "the view has no migration");
}

#[test]
fn owner_and_comments_are_carried_over() {
    let (metastore, world) = (Metastore::shared(), World::empty());
    let node = metastore.node(&world);
    node.cli.migrate(&policy("words", "hub.plays", ""));
    let table = &world.tables()["hub.plays"];
    let metadata = table["metadata"].as_str().expect("a location");
    let metadata = std::fs::read(metadata.trim_start_matches("file://")).expect("it is readable");
    let metadata: Value = serde_json::from_slice(&metadata).expect("it is JSON");
    assert_eq!(metadata["properties"]["comment"], "What was played");
    assert!(metadata["properties"]["owner"].as_str().is_some_and(|owner| !owner.is_empty()), "{metadata:#}");
    let fields = metadata["schemas"][0]["fields"].as_array().expect("a list");
    let doc = |name: &str| fields.iter().find(|field| field["name"] == name).map(|field| field["doc"].clone());
    assert_eq!(doc("id"), Some(Value::from("the number")));
    assert_eq!(doc("country"), Some(Value::from("where")));
    assert_eq!(doc("big"), Some(Value::Null));
}

#[test]
fn a_table_that_is_meant_for_hive_is_registered_with_its_storage_handler() {
    let (metastore, world) = (Metastore::shared(), World::empty());
    let lake = json!({ "kind": "iceberg", "hive": { "uris": [metastore.uri()] }, "warehouse": world.lake() });
    let node = world.start_with(&Options {
        legacy: Some(metastore.source()),
        lake: Some(lake.to_string()),
        ..Options::default()
    });
    let target = "connection: lake, name: \"handled.{table}\", tableProperties: { engine.hive.enabled: \"true\" }";
    node.cli.migrate(&policy("handled", "hub.outlying", "").replace("connection: lake", target));
    node.cli.expect("hub.outlying", "committed", "");
    let handler = metastore.try_run("!handler handled outlying");
    assert_eq!(handler, "org.apache.iceberg.mr.hive.HiveIcebergStorageHandler");
}

#[test]
fn a_table_is_fitted_to_the_widths_of_the_metastore_or_refused_before_its_copy() {
    let (metastore, world) = (Metastore::shared(), World::empty());
    let comment = "x".repeat(257);
    world.write(&[("wide.db/commented/a", "SELECT 1 AS id"), ("wide.db/with-hyphen/a", "SELECT 1 AS id")]);
    let description = world.root().join("tables.json");
    let table = |name: &str| {
        json!({
            "location": world.warehouse().join("wide.db").join(name),
            "columns": [{ "name": "id", "type": "int", "comment": comment }],
            "serde": "org.apache.hadoop.hive.ql.io.parquet.serde.ParquetHiveSerDe",
            "input_format": "org.apache.hadoop.hive.ql.io.parquet.MapredParquetInputFormat",
        })
    };
    let tables =
        json!({ "tables": { "wide.commented": table("commented"), "wide.with-hyphen": table("with-hyphen") } });
    std::fs::write(&description, tables.to_string()).expect("it can be written");
    let [warehouse, lake, description] =
        [world.warehouse(), world.lake(), description].map(|path| path.display().to_string());
    let copy = |include: &str| {
        let source = ["copy", &warehouse, &lake, "--description", &description, "--include", include];
        skein_tests::Cli::alone().run(&[&source[..], &["--catalog", metastore.uri()]].concat())
    };

    copy("wide.commented").ended_with(0);
    let files = skein_tests::contents(&world.lake().join("wide/commented/metadata"));
    let published =
        files.keys().find(|file| file.to_string_lossy().ends_with(".metadata.json")).expect("it is published");
    let metadata: Value =
        serde_json::from_slice(&std::fs::read(published).expect("it is readable")).expect("it is JSON");
    assert_eq!(metadata["schemas"][0]["fields"][0]["doc"], comment);

    let refused = copy("wide.with-hyphen").ended_with(3);
    assert!(format!("{}{}", refused.stdout, refused.stderr).contains("before Hive 4"), "{refused:?}");
    assert!(!world.lake().join("wide/with-hyphen").exists());
}

#[test]
fn one_command_copies_the_tables_that_it_selects_from_a_metastore() {
    let (metastore, world) = (Metastore::shared(), World::empty());
    metastore.run("CREATE DATABASE copied LOCATION 'file:{folder}/warehouse/copied.db'");
    metastore.run("CREATE TABLE copied.near STORED AS ORC AS SELECT id FROM range(3)");
    metastore.run("CREATE TABLE copied.far STORED AS TEXTFILE LOCATION 'file:{folder}/elsewhere/copied' AS SELECT id FROM range(5)");
    let lake = world.lake().display().to_string();
    let answer = skein_tests::Cli::alone()
        .run(&["copy", metastore.uri(), &lake, "--include", "copied.*", "-o", "json"])
        .ended_with(0)
        .json();
    assert_eq!([0, 1].map(|table| answer["tables"][table]["table"]["found"]["rows"].clone()), [5, 3]);
}
