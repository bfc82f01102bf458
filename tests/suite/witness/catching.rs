//! A source that is described wrongly is caught before anything is published.

use serde_json::{Value, json};
use skein_tests::{Options, World, policy};

use crate::site::Metastore;

/// Migrates a table of the metastore's database `hub` from the connection `legacy`; the problem that it ends with.
#[track_caller]
fn problem(world: &World, legacy: String, table: &str) -> Value {
    let further = json!({ "hs2": Metastore::shared().engine() });
    let node = world.start_with(&Options { legacy: Some(legacy), further: Some(further), ..Options::default() });
    let dataset = format!("hub.{table}");
    node.cli.migrate(&policy("told-wrongly", &dataset, "validate: { witness: { connection: hs2 } }"));
    node.cli.expect(&dataset, "paused", "DIFFERENCE");
    assert!(world.names().is_empty(), "nothing is published");
    let report = node.cli.document(&["report", &dataset]);
    // Both values, and the column.
    let difference = &report["difference"];
    assert!(difference["column"].is_string() && difference["expected"] != difference["found"], "{report:#}");
    let shown = node.cli.run(&["report", &dataset]).ended_with(0).stdout;
    assert!(shown.contains("the legacy engine itself computed something else"), "{shown}");
    node.cli.show(&dataset)["problem"].clone()
}

#[test]
fn a_wrong_time_zone_is_caught() {
    let source = Metastore::shared().source().replace("writerTimeZone: UTC", "writerTimeZone: America/New_York");
    let problem = problem(&World::empty(), source, "every_parquet");
    let why = problem["why"].as_str().unwrap_or_default();
    assert!(
        why.contains("column at: what the legacy engine computes, against the new table: least value"),
        "{problem:#}"
    );
}

#[test]
fn a_lost_escape_is_caught() {
    let columns = json!([
        { "name": "id", "type": "int" }, { "name": "big", "type": "bigint" }, { "name": "ratio", "type": "double" },
        { "name": "fee", "type": "decimal(12,3)" }, { "name": "word", "type": "string" }, { "name": "day", "type": "date" },
        { "name": "at", "type": "timestamp" }
    ]);
    let told = json!({
        "columns": columns,
        "serde": "org.apache.hadoop.hive.serde2.lazy.LazySimpleSerDe",
        "storage": { "field.delim": "," },
    });
    let world = World::empty();
    let file = world.root().join("described.json");
    std::fs::write(&file, json!({ "database": "hub", "tables": { "piped": told } }).to_string())
        .expect("it can be written");
    let warehouse = Metastore::shared().folder().join("warehouse");
    let legacy =
        format!("    kind: hive-files\n    warehouse: {}\n    description: {}\n", warehouse.display(), file.display());
    let problem = problem(&world, legacy, "piped");
    let why = problem["why"].as_str().unwrap_or_default();
    assert!(why.contains("column word: what the legacy engine computes, against the new table"), "{problem:#}");
}
