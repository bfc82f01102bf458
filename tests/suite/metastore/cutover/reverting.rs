//! Spark has written to some tables of a cut-over under their old names, and the cut-over is reverted.

use serde_json::{Value, json};
use skein_tests::{Options, World, policy};

use crate::site::{CALL_SECONDS, Metastore};

const TABLES: [&str; 3] = ["back.idle", "back.orders", "back.users"];

#[test]
fn a_revert_after_the_first_night_changes_no_table_until_its_rows_are_given_up() {
    let (spark, world) = (Metastore::shared(), World::empty());
    let insert = |table: &str, day: u32, rows: u32| {
        spark.run(&format!("INSERT INTO {table} PARTITION (dt='{day}') SELECT id FROM RANGE(0, {rows}, 1, 1)"));
    };
    let count = |table: &str| spark.ask(&format!("SELECT count(*) FROM {table}"))[0][0].clone();
    for (key, value) in [
        ("", "org.apache.iceberg.spark.SparkCatalog"),
        (".cache-enabled", "false"),
        (".type", "hive"),
        (".uri", spark.uri()),
    ] {
        spark.run(&format!("SET `spark.sql.catalog.backhive{key}`={value}"));
    }
    spark.run("CREATE DATABASE back LOCATION 'file:{folder}/warehouse/back.db'");
    for table in TABLES {
        let folder = spark.folder().join("warehouse/back.db").join(table.trim_start_matches("back."));
        spark.run(&format!(
            "CREATE EXTERNAL TABLE {table} (id BIGINT) PARTITIONED BY (dt STRING) STORED AS PARQUET LOCATION 'file:{}'",
            folder.display()
        ));
        insert(table, 1, 10);
    }
    let calls = world.root().join("calls");
    let command = json!(["/bin/sh", "-c", "echo $SKEIN_ACTION $(wc -l) >> \"$0\"", calls]);
    let hive = json!({ "uris": [spark.uri()], "callSeconds": CALL_SECONDS });
    let node = world.start_with(&Options {
        legacy: Some(format!("{}    cutover: {{ rename: true, command: {command} }}\n", spark.source())),
        lake: Some(json!({ "kind": "iceberg", "hive": hive, "warehouse": world.lake() }).to_string()),
        ..Options::default()
    });
    let rules = "approval: { required: false }\ncutover: { require: [], stop: command, quiet: 1s, rename: true }";
    let document = policy("back", "back.*", rules);
    let document = document.replace("connection: lake", "connection: lake, name: 'back_new.{table}'");
    node.cli.run_with(&["apply", "-", "--wait"], &document).ended_with(0);
    node.cli.run(&["cutover", "--policy", "back", "--yes"]).ended_with(0);

    insert("backhive.back.orders", 2, 7);
    spark.run("ALTER TABLE backhive.back.users ADD COLUMN note STRING");
    spark.run("UPDATE backhive.back.users SET note = 'seen'");
    let revert = |more: &[&str]| node.cli.run(&[&["cutover", "--policy", "back", "--revert"], more].concat());
    let cut_over = || TABLES.map(|table| !node.cli.show(table)["row"]["follow"]["handover"].is_null());
    let refused = revert(&["--yes"]).ended_with(1);
    assert_eq!(cut_over(), [true; 3], "{refused:?}");
    assert!(!format!("{refused:?}").contains("done"), "{refused:?}");
    assert!(refused.stdout.contains("dt=2: 7 rows"), "{refused:?}");
    let alone = node.cli.run(&["cutover", "back.idle", "--revert", "--yes"]).ended_with(1);
    assert!(alone.stdout.contains("back.orders, back.users would stay"), "{alone:?}");

    let dry_run = || revert(&["--dry-run", "-o", "json"]).json();
    let outdated = dry_run();
    insert("backhive.back.orders", 3, 5);
    revert(&["--yes", "--give-up", outdated["giveUp"].as_str().unwrap()]).ended_with(1);
    assert_eq!(cut_over(), [true; 3]);

    let shown = dry_run();
    let losses: Vec<&Value> = shown["tables"].as_array().unwrap().iter().map(|table| &table["loss"]).collect();
    assert_eq!(Vec::from_iter(losses.iter().map(|loss| loss["rows"].as_u64())), [None, Some(12), Some(10)]);
    let done = revert(&["--yes", "--give-up", shown["giveUp"].as_str().unwrap()]).ended_with(0);
    assert_eq!(cut_over(), [false; 3]);
    assert_eq!(std::fs::read_to_string(&calls).unwrap(), "stop 3\nswitch 3\nrevert 3\n");

    for table in TABLES {
        spark.run(&format!("REFRESH TABLE {table}"));
        insert(table, 4, 3);
        assert_eq!(count(table), 13, "{table} is the old table");
    }
    node.cli.run(&["sync", "--policy", "back"]).ended_with(0);
    node.cli.run(&["verify", "--policy", "back"]).ended_with(0);
    for (table, loss, filter, rows) in
        [("orders", losses[1], "dt > '1'", 12), ("users", losses[2], "note = 'seen'", 10)]
    {
        let tag = loss["tag"].as_str().unwrap();
        assert!(format!("{done:?}").contains(tag), "{done:?}");
        assert_eq!(count(&format!("backhive.back_new.{table}")), 13);
        assert_eq!(count(&format!("backhive.back_new.{table} VERSION AS OF '{tag}' WHERE {filter}")), rows);
    }
    let audit = node.cli.document(&["audit", "list"]).to_string();
    assert!(audit.contains("gives up the changes to 2 tables in 3 partitions (22 rows written)"), "{audit}");
}
