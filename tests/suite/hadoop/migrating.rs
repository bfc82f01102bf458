//! The kerberised warehouse migrates, and equals what Spark counted in it.

use std::path::Path;

use serde_json::{Value, json};
use skein_tests::{Node, Store, World, policy, until};

use crate::cluster::{Cluster, start};

/// The tables that Spark counted, without views.
fn tables(cluster: &Cluster) -> Vec<String> {
    let facts: Value = serde_json::from_slice(&std::fs::read(cluster.text("facts")).unwrap()).unwrap();
    let counted = facts.as_object().unwrap().iter().filter(|(_, facts)| facts["rows"].is_number());
    let description = Path::new(cluster.text("facts")).with_file_name("metastore.json");
    let description: Value = serde_json::from_slice(&std::fs::read(description).unwrap()).unwrap();
    let stored = counted.filter(|(name, _)| description["tables"][name]["location"].is_string());
    let names: Vec<String> = stored.map(|(name, _)| format!("{}.{name}", cluster.text("database"))).collect();
    assert!(names.len() > 10, "{names:?}");
    names
}

#[track_caller]
fn migrate_all(cluster: &Cluster, world: &World, connections: Value) -> Node {
    let node = start(world, connections);
    node.cli.migrate(&policy("all", &format!("{}.*", cluster.text("database")), "accept: [skippedText]"));
    for table in tables(cluster) {
        node.cli.expect(&table, "committed", "");
    }
    node
}

#[track_caller]
fn assert_facts(cluster: &Cluster, world: &World, catalog: &Path) {
    let tables = tables(cluster);
    let mut arguments = vec!["--catalog", catalog.to_str().unwrap(), "--against", cluster.text("facts")];
    arguments.extend(tables.iter().flat_map(|name| ["--table", name]));
    let (code, report) = world.readers.run("read_table.py", &arguments, "");
    assert_eq!(code, 0, "{report}");
}

#[test]
fn the_warehouse_migrates_to_a_disk() {
    let (cluster, world) = (Cluster::shared(), World::empty());
    migrate_all(&cluster, &world, json!({ "legacy": cluster.metastore() }));
    assert_facts(&cluster, &world, &world.catalog());
}

#[test]
fn the_warehouse_migrates_to_s3() {
    let (cluster, world, store) = (Cluster::shared(), World::empty(), Store::start());
    let node = migrate_all(&cluster, &world, json!({ "legacy": cluster.metastore(), "lake": store.lake() }));
    node.cli.run(&["connections", "check", "lake"]).ended_with(0);
    let catalog = world.root().join("catalog.json");
    std::fs::write(&catalog, json!(store.rest_properties()).to_string()).unwrap();
    assert_facts(&cluster, &world, &catalog);
}

#[test]
fn the_warehouse_migrates_to_hdfs_for_longer_than_a_ticket_lives() {
    /// The migration makes more calls than this.
    const CALLS: u64 = 800;
    let (cluster, mut world) = (Cluster::shared(), World::empty());
    let mut connections =
        json!({ "legacy": cluster.metastore(), "lake": cluster.lake(&world, "hdfs://cluster/lake/all") });
    for name in ["legacy", "lake"] {
        connections[name]["hadoop"]["callsPerSecond"] = (CALLS / (cluster.ticket_seconds + 10)).into();
    }
    let began = std::time::Instant::now();
    migrate_all(&cluster, &world, connections);
    println!("the migration took {:?}", began.elapsed());
    assert!(began.elapsed().as_secs() > cluster.ticket_seconds + 5, "no ticket expired meanwhile");
    cluster.download(&mut world, "/lake/all");
    assert_facts(&cluster, &world, &world.catalog());
}

#[test]
fn a_warehouse_that_was_copied_is_read_at_the_copy_and_the_plan_says_so() {
    let (cluster, world) = (Cluster::shared(), World::empty());
    let (copy, mut legacy) = (world.root().join("copy"), cluster.metastore());
    cluster.run(&format!("get /warehouse {}", copy.display()));
    legacy["allowedRoots"] = json!([copy]);
    legacy["locations"] = json!([{ "from": "hdfs://cluster/warehouse", "to": copy }]);
    let node = migrate_all(&cluster, &world, json!({ "legacy": legacy }));
    assert_facts(&cluster, &world, &world.catalog());
    let plan = node.cli.document(&["show", &tables(&cluster)[0], "--plan"]).to_string();
    assert!(plan.contains(&format!("is read at {}", copy.display())), "{plan}");
}

/// Migrates one table into the cluster's own metastore and HDFS, and takes it back.
fn witness_over(transport: &str) {
    let (cluster, world) = (Cluster::shared(), World::empty());
    let address = format!("localhost:{}", cluster.run(&format!("hiveserver2 {transport}"))["port"]);
    let witness = cluster.connection(json!({ "kind": "hiveserver2", "address": address, "transport": transport }));
    let lake = cluster.connection(json!({ "kind": "iceberg", "hive": {}, "warehouse": "hdfs://cluster/lake/hive" }));
    let node = start(&world, json!({ "legacy": cluster.metastore(), "lake": lake, "hs2": witness }));
    node.cli.run(&["connections", "check", "hs2"]).ended_with(0);
    let table = &tables(&cluster)[0];
    let target = format!("connection: lake, name: \"via_{transport}.{{table}}\"");
    node.cli.migrate(
        &policy("p", table, "validate: { witness: { connection: hs2 } }").replace("connection: lake", &target),
    );
    node.cli.expect(table, "committed", "");
    assert!(node.cli.document(&["report", table])["table"]["witness"]["expected"].is_object());
    node.cli.act("rollback", table);
    until("it is rolled back", || (node.cli.phase(table) == "rolled_back").then_some(()));
}

#[test]
fn a_kerberised_witness_confirms_a_table_that_is_published_in_the_same_metastore() {
    witness_over("binary");
}

#[test]
#[ignore = "starts a second Spark; run by hand"]
fn a_kerberised_witness_answers_over_http() {
    witness_over("http");
}
