//! What is special about files on HDFS: mount tables, changes, the limit on calls.

use std::time::Instant;

use serde_json::json;
use skein_tests::{World, contents, policy};

use crate::cluster::{Cluster, start};

#[test]
fn a_mount_table_without_a_fallback_serves_as_source_and_lake_and_no_unfinished_file_stays() {
    // Twelve megabytes: several blocks, and more than a writer keeps in memory.
    let large = "SELECT range id, CAST(hash(range) >> 1 AS BIGINT) noise FROM range(1500000)";
    let files = [("d.db/t/k=a%2Fb é/0.parquet", large), ("d.db/t/k=c/0.parquet", &large.replace("1500000", "3"))];
    let (cluster, mut world) = (Cluster::shared(), World::with(&files));
    std::fs::create_dir(world.warehouse().join("d.db/t/k=empty")).unwrap();
    let mut legacy = cluster.upload(&world, "/lake/viewed");
    legacy["warehouse"] = "viewfs://view/lake/viewed".into();
    let node = start(&world, json!({ "legacy": legacy, "lake": cluster.lake(&world, "viewfs://view/lake/view") }));
    node.cli.migrate(&policy("p", "d.*", ""));
    node.cli.expect("d.t", "committed", "");
    cluster.download(&mut world, "/lake/view");
    world.agrees(&["d.t"], &[]);
    assert_eq!(
        contents(&world.root().join("hdfs")).keys().find(|path| path.extension().is_some_and(|end| end == "part")),
        None
    );
}

#[test]
fn a_file_that_grows_or_appears_after_the_plan_pauses_the_migration() {
    let files = [("d.db/grows/0.parquet", "SELECT 1 id"), ("d.db/appears/0.parquet", "SELECT 1 id")];
    let (cluster, world) = (Cluster::shared(), World::with(&files));
    let node = start(&world, json!({ "legacy": cluster.upload(&world, "/changing") }));
    node.cli.apply(&policy("p", "d.*", ""));
    cluster.run("append /changing/d.db/grows/0.parquet more");
    cluster.run(&format!("put {} /changing/d.db/appears/1.parquet", world.warehouse().join(files[0].0).display()));
    for table in ["d.grows", "d.appears"] {
        node.cli.approve(table);
        node.cli.expect(table, "paused", "SOURCE_CHANGED");
    }
}

#[test]
fn a_node_and_its_workers_together_keep_the_limit_on_calls() {
    const RATE: f64 = 100.0;
    let (cluster, world) = (Cluster::exclusive(), World::with(&[("one.parquet", "SELECT 1 id")]));
    for table in ["a", "b"] {
        cluster.run(&format!("partitions /limited/d.db/{table} 60 {}/one.parquet", world.warehouse().display()));
    }
    let legacy = json!({ "kind": "hive-files", "warehouse": "hdfs://cluster/limited", "hadoop": { "callsPerSecond": RATE as u32 } });
    let node = start(&world, json!({ "legacy": cluster.connection(legacy) }));
    let calls = || cluster.run("calls")["calls"].as_f64().unwrap();
    let (before, began) = (calls(), Instant::now());
    node.cli.apply(&policy("p", "d.*", ""));
    let (seconds, made) = (began.elapsed().as_secs_f64(), calls() - before);
    node.cli.expect("d.b", "approval", "");
    // Each process makes a few calls of its own when it connects.
    assert!(made > 300.0 && made < RATE * seconds + 20.0, "{made} calls in {seconds} s");
}
