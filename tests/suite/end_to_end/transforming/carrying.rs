//! Unchanged column chunks are carried over beside changed columns. The tables and their checks are in `tests/python/carried`.

use serde_json::json;
use skein_tests::{Cli, World};

#[test]
fn chunks_are_carried_over_in_a_copy_and_a_round_and_readers_find_their_rows_with_filters() {
    let world = World::empty();
    let source = world.warehouse().join("carried.db").display().to_string();
    let lake = world.lake().display().to_string();
    let copy = ["copy", &source, &lake, "--policy", "-"];
    let mut rules = String::new();
    for day in ["0", "1"] {
        rules = world.readers.document("carried/tables.py", &["write", &source, day])["rules"].to_string();
        Cli::alone().run_with(&copy, &rules).ended_with(0);
    }
    let catalog = format!("{lake}/catalog.db");
    assert_eq!(world.readers.document("carried/tables.py", &["check", &source, &catalog]), json!([]));
    Cli::alone().run_with(&[&copy[..], &["--verify"]].concat(), &rules).ended_with(0);
}

#[test]
fn chunks_are_carried_over_from_delta_and_iceberg_tables_and_into_a_merge() {
    let world = World::empty();
    let folder = world.root().join("carried").display().to_string();
    let written = world.readers.document("carried/other_sources.py", &["write", &folder]);
    for name in ["delta", "iceberg", "merged"] {
        let mut rules = written["rules"].clone();
        rules["target"] = json!({ "name": "carried.{table}" });
        if name == "merged" {
            rules["target"]["name"] = json!("carried.merged");
            rules["strategy"] = json!("merge");
        }
        let source = format!("{folder}/{name}");
        let lake = format!("{folder}/lake");
        Cli::alone().run_with(&["copy", &source, &lake, "--policy", "-"], &rules.to_string()).ended_with(0);
    }
    assert_eq!(world.readers.document("carried/other_sources.py", &["check", &folder]), json!([]));
}
