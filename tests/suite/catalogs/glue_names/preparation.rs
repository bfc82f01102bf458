//! The work of a cut-over in Glue before its writers stop.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use skein_model::round::EntryChange::PrepareSwap;

use super::*;

impl Tables {
    fn deny(&self, operation: &str, name: &TableName) {
        self.set_fault(json!({ "Kind": "deny", "Operation": operation, "Table": name.to_string() }));
    }

    fn create_in_source_database(&self, table: Value) {
        call(&self.aws, "CreateTable", json!({ "DatabaseName": self.source.database, "TableInput": table }));
    }
}

#[test]
fn a_missing_right_stops_no_writer_and_the_draft_is_in_nobodys_way() {
    let (tables, node) = Tables::published(2, json!({}));
    let name = tables.source.to_string();
    let original = tables.snapshot();

    tables.deny("UpdateTable", &tables.source);
    let refused = node.cli.run(&["cutover", &name, "--yes", "-o", "json"]).ended_with(3).json();
    assert_eq!(refused["step"], "aborted", "{refused:#}");
    assert!(refused["steps"].as_array().unwrap().iter().all(|step| step["step"] != "stop"), "{refused:#}");
    assert!(refused["problem"].to_string().contains(&format!("glue:UpdateTable on {name}")), "{refused:#}");

    tables.set_fault(json!({}));
    node.cli.run(&["cutover", &name, "--yes"]).ended_with(3);
    node.cli.run(&["cutover", &name, "--abort", "--yes"]).ended_with(0);
    assert_eq!(tables.snapshot(), original);
    assert_eq!(tables.partitions(&backup_name(&tables.source)).len(), 2);

    // The team selects the whole database, and gives up the old name after all.
    let rules = "approval: { required: false }\nrun: { attempts: 20 }\ncutover: { quiet: 1s, probation: 1s }";
    let text = policy("plays", &format!("{}.*", tables.source.database), rules);
    node.cli.apply(&text.replace("connection: lake", "connection: lake, name: '{database}_iceberg.{table}'"));
    node.cli.run(&["cutover", &name, "--yes"]).ended_with(3);
    node.cli.run(&["cutover", &name, "--yes", "--confirm"]).ended_with(0);
    for command in [&["list", "-o", "json"][..], &["retire", &name, "--dry-run", "-o", "json"]] {
        let answer = node.cli.run(command);
        assert!(answer.stdout.contains("plays"), "{answer:?}");
        assert!(!answer.stdout.contains("skein_backup"), "{answer:?}");
    }
}

#[test]
fn the_dry_run_prints_the_statement_for_a_view_of_athena() {
    let (tables, node) = Tables::published(2, json!({}));
    let database = &tables.source.database;
    let mut storage = crawled(&folder(&tables.place.world.warehouse().join("stars")));
    storage["Columns"][0]["Type"] = json!("smallint");
    tables.create_in_source_database(json!({
        "Name": "stars", "TableType": "EXTERNAL_TABLE", "StorageDescriptor": storage,
        "Parameters": { "skip.header.line.count": "1" },
    }));
    let view = json!({
        "originalSql": "SELECT id FROM stars", "catalog": "awsdatacatalog", "schema": database,
        "columns": [{ "name": "id", "type": "smallint" }],
    });
    let text = format!("/* Presto View: {} */", STANDARD.encode(view.to_string()));
    tables.create_in_source_database(json!({ "Name": "rated", "TableType": "VIRTUAL_VIEW", "ViewOriginalText": text }));
    let name = format!("{database}.stars");
    let text = policy("stars", &name, "approval: { required: false }\ncutover: { require: [], rename: true }");
    node.cli.apply(&text.replace("connection: lake", "connection: lake, name: '{database}_iceberg.{table}'"));
    node.cli.expect(&name, "committed", "");

    let short = node.cli.run(&["cutover", &name, "--dry-run"]);
    assert!(short.stdout.contains("--verbose prints the statements that recreate 1 view"), "{short:?}");
    let answer = node.cli.run(&["cutover", &name, "--dry-run", "--verbose"]);
    let statement = format!("VIEW \"{database}\".\"rated\" AS\nSELECT\n  CAST(\"id\" AS smallint) AS \"id\"\nFROM (\n");
    assert!(answer.stdout.contains(&statement), "{answer:?}");
}

#[test]
fn each_right_is_tried_and_the_swap_copies_only_the_last_changes() {
    let swapper = Swapper::new(json!({}));
    let tables = &swapper.tables;
    let backup = backup_name(&tables.source);
    let before = tables.entries();
    for (operation, name) in [
        ("CreateTable", &backup),
        ("UpdateTable", &tables.source),
        ("UpdateTable", &tables.target),
        ("DeletePartitionIndex", &tables.source),
        ("UpdateTable", &backup),
        ("BatchCreatePartition", &backup),
        ("BatchUpdatePartition", &backup),
        ("BatchDeletePartition", &backup),
    ] {
        tables.deny(operation, name);
        let failure = swapper.change(&PrepareSwap).unwrap_err();
        assert_eq!(failure.class, Class::Permanent);
        assert!(format!("{failure:?}").contains(&format!("glue:{operation}")), "{failure:?}");
    }
    tables.set_fault(json!({}));
    swapper.change(&PrepareSwap).unwrap();
    assert!(before.iter().all(|entry| tables.entries().contains(entry)), "a trial has changed an entry");

    tables.add_partitions(&tables.source, &[2]);
    tables.delete_partition(&tables.source, 0);
    let original = tables.snapshot();
    tables.deny("DeleteTable", &tables.target);
    swapper.change(&Swap).unwrap();
    let counts = call(&tables.aws, "GetFault", json!({}));
    assert_eq!(counts["Listings"], 4);
    assert_eq!(counts["Partitions"], 1);
    assert_eq!(tables.pointers(), [json!(tables.source.database)]);
    assert_eq!(json!(tables.partitions(&backup)), original["partitions"]);
    swapper.change(&SwapBack).unwrap();
    tables.assert_after(&SwapBack, &original);
}

#[test]
fn a_preparation_goes_on_after_each_write_and_replaces_a_draft_with_other_keys() {
    const WRITES: usize = 11;
    let swapper = Swapper::new(json!({}));
    let tables = &swapper.tables;
    let original = tables.snapshot();
    let finish = || {
        swapper.change(&PrepareSwap).unwrap();
        for change in [Swap, SwapBack] {
            swapper.change(&change).unwrap();
            tables.set_fault(json!({}));
            tables.assert_after(&change, &original);
        }
    };
    for step in 0..WRITES {
        for kind in ["lose", "delay"] {
            swapper.interrupt(&PrepareSwap, kind, step);
            finish();
        }
    }
    let name = backup_name(&tables.source).table;
    tables.create_in_source_database(json!({ "Name": name, "Parameters": { "skein.backup-draft": "true" } }));
    finish();
}

#[test]
fn a_swap_is_refused_while_a_delayed_batch_could_bring_a_dropped_partition_back() {
    let swapper = Swapper::new(json!({}));
    let tables = &swapper.tables;
    swapper.interrupt(&PrepareSwap, "delay", 9);
    assert_eq!(tables.struck().as_deref(), Some("BatchCreatePartition"));
    swapper.change(&PrepareSwap).unwrap();
    tables.delete_partition(&tables.source, 0);
    // The first try turns the draft into the backup, which must remember the batch.
    for _ in 0..2 {
        let refusal = swapper.change(&Swap).unwrap_err().problem;
        assert!(refusal.why.contains("may still write outdated partitions"), "{refusal}");
        assert_eq!(tables.pointers(), [json!(tables.target.database)]);
    }

    tables.add_partitions(&tables.source, &[0, 2]);
    let original = tables.snapshot();
    swapper.change(&Swap).unwrap();
    tables.set_fault(json!({}));
    tables.assert_after(&Swap, &original);
}
