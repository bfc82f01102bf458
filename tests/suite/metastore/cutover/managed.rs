//! A managed table keeps its name, and its job overwrites it with `saveAsTable` before the cut-over and after a revert.

use serde_json::{Value, json};
use skein_tests::{Options, World, contents, policy, until};

use crate::site::Metastore;

fn overwrite(spark: &Metastore, rows: u64) {
    spark.run(&format!("!python spark.range({rows}).write.mode('overwrite').saveAsTable('kept.daily')"));
    spark.run("REFRESH TABLE kept.daily");
    assert_eq!(spark.ask("SELECT count(*) FROM kept.daily")[0][0], rows);
}

/// The kind, the location and the properties of an entry.
fn entry(spark: &Metastore, table: &str) -> Vec<Value> {
    let described = spark.ask(&format!("DESCRIBE EXTENDED {table}"));
    let field = |name: &str| {
        described.as_array().expect("it is there").iter().find(|row| row[0] == name).map(|row| row[1].clone())
    };
    ["Type", "Location", "Table Properties"].map(|name| field(name).unwrap_or_default()).into()
}

#[test]
fn a_managed_table_is_external_only_while_its_writers_have_left_it() {
    let spark = Metastore::shared();
    let world = World::empty();
    spark.run("CREATE DATABASE kept LOCATION 'file:{folder}/warehouse/kept.db'");
    spark.run(&format!("CREATE DATABASE kept_stage LOCATION 'file:{}/kept_stage'", world.lake().display()));
    overwrite(spark, 3);
    let node = world.start_with(&Options {
        legacy: Some(format!("{}    cutover: {{ rename: true, drop: true }}\n", spark.source())),
        lake: Some(
            json!({ "kind": "iceberg", "hive": { "uris": [spark.uri()] }, "warehouse": world.lake() }).to_string(),
        ),
        ..Default::default()
    });
    let rules = "approval: { required: false }\nfollow: { every: 1s, settle: 1s, recreated: accept }\n\
                 cutover: { require: [external], quiet: 1s, probation: 1s, rename: true }";
    let policy = policy("kept", "kept.daily", rules);
    node.cli.apply(&policy.replace("connection: lake", "connection: lake, name: 'kept_stage.{table}'"));
    let cutover = |more: &[&str], code| node.cli.run(&[&["cutover", "kept.daily"], more].concat()).ended_with(code);
    let folder = spark.folder().join("warehouse/kept.db/daily");

    let preview = cutover(&["--dry-run"], 0).stdout;
    assert!(!preview.contains("ALTER TABLE"), "{preview}");
    cutover(&["--yes"], 3);
    overwrite(spark, 5);
    let (managed, files) = (entry(spark, "kept.daily"), contents(&folder));
    assert_eq!(managed[0], "MANAGED");
    cutover(&["--confirm"], 0);
    assert_eq!(node.cli.show("kept.daily")["row"]["follow"]["rows"], 5);
    assert_eq!(entry(spark, "kept.daily_skein_backup")[..2], [json!("EXTERNAL"), managed[1].clone()]);
    assert_eq!(contents(&folder), files);

    cutover(&["--revert", "--yes"], 0);
    assert_eq!(entry(spark, "kept.daily"), managed);
    assert_eq!(contents(&folder), files);
    overwrite(spark, 7);

    // The backup is external, so dropping it deletes nothing, and the retirement must name its folder.
    cutover(&["--yes"], 3);
    cutover(&["--confirm"], 0);
    assert_eq!(node.cli.show("kept.daily")["row"]["follow"]["rows"], 7);
    let files = contents(&folder);
    let retired = until("its probation ends", || {
        Some(node.cli.run(&["retire", "kept.daily", "--yes"])).filter(|one| !one.stderr.contains("probation"))
    });
    let printed = retired.ended_with(0).stdout;
    assert!(printed.contains("The catalog entry is dropped for kept.daily."), "{printed}");
    assert!(printed.contains("kept.db/.daily.skein-retired'"), "{printed}");
    assert_eq!(contents(&folder), files);
}
