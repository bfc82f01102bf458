//! Servers of HDFS stop in the middle of a migration.

use std::net::TcpListener;

use serde_json::json;
use skein_tests::{World, policy, until};

use crate::cluster::{Cluster, start};

/// Starts the stopped servers again, also after a failed assertion.
struct Restores<'a>(&'a Cluster);

impl Drop for Restores<'_> {
    fn drop(&mut self) {
        self.0.run("restore");
    }
}

#[test]
fn nothing_is_lost_when_the_active_name_node_and_a_data_node_stop_in_the_middle() {
    const TABLES: u64 = 12;
    let paths: Vec<String> = (0..TABLES * 2).map(|file| format!("d.db/t{}/p={file}/0.parquet", file / 2)).collect();
    let files: Vec<(&str, &str)> =
        paths.iter().map(|path| (path.as_str(), "SELECT range id FROM range(5000)")).collect();
    let (cluster, mut world) = (Cluster::exclusive(), World::with(&files));
    let restores = Restores(&cluster);
    let mut connections = json!({ "legacy": cluster.upload(&world, "/shaken"), "lake": cluster.lake(&world, "hdfs://cluster/lake/shaken") });
    for name in ["legacy", "lake"] {
        // Slow enough for both faults to meet running batches.
        connections[name]["hadoop"]["callsPerSecond"] = 60.into();
    }
    let node = start(&world, connections);
    node.cli.apply(&policy("p", "d.*", ""));
    node.cli.run(&["approve", "--policy", "p", "--yes"]).ended_with(0);
    let committed = || node.cli.status()["phases"]["committed"].as_u64().unwrap_or(0);
    for (after, fault) in [(1, "stop-datanode"), (3, "kill-namenode")] {
        until("tables are committed", || (committed() >= after).then_some(()));
        assert!(committed() < TABLES, "{fault} comes too late");
        cluster.run(fault);
    }
    node.cli.rest();
    assert_eq!(committed(), TABLES, "{:#}", node.cli.document(&["list"]));
    drop(restores);
    cluster.download(&mut world, "/lake/shaken");
    let names: Vec<String> = (0..TABLES).map(|table| format!("d.t{table}")).collect();
    world.agrees(&names.iter().map(String::as_str).collect::<Vec<_>>(), &[]);
}

#[test]
fn a_name_node_that_accepts_connections_and_never_answers_is_left_for_the_next() {
    let (cluster, world, silent) = (Cluster::shared(), World::empty(), TcpListener::bind("127.0.0.1:0").unwrap());
    let properties = json!({
        "dfs.ha.namenodes.cluster": "silent, nn1, nn2",
        "dfs.namenode.rpc-address.cluster.silent": silent.local_addr().unwrap(),
        "ipc.client.rpc-timeout.ms": 3000,
    });
    let legacy = json!({ "kind": "hive-files", "warehouse": "hdfs://cluster/warehouse", "hadoop": { "properties": properties } });
    let node = start(&world, json!({ "legacy": cluster.connection(legacy) }));
    assert!(node.cli.document(&["connections", "legacy"])["total"].as_u64().unwrap() > 10);
}

#[test]
fn erasure_coded_files_are_written_only_as_reed_solomon_and_survive_a_lost_data_node() {
    let rows = "SELECT range id, CAST(hash(range) >> 1 AS BIGINT) noise FROM range(300000)";
    let files = ["d.db/t/p=1/0.parquet", "d.db/t/p=2/0.parquet", "d.db/t/p=3/0.parquet"].map(|path| (path, rows));
    let (cluster, mut written, read) = (Cluster::exclusive(), World::with(&files), World::with(&files));
    let _restores = Restores(&cluster);
    let (legacy, mut lake) = (cluster.upload(&read, "/ec/source"), cluster.lake(&written, "hdfs://cluster/ec/lake"));
    let refused =
        start(&World::empty(), json!({ "lake": lake })).cli.run(&["connections", "check", "lake"]).ended_with(1);
    assert!(refused.stdout.contains("hadoop.reedSolomon"), "{refused:?}");
    lake["hadoop"]["reedSolomon"] = true.into();
    start(&written, json!({ "lake": lake })).cli.migrate(&policy("p", "d.*", ""));

    cluster.run("stop-datanode");
    // Hadoop rebuilds cells from our parity, and we from Hadoop's.
    cluster.download(&mut written, "/ec/lake");
    written.agrees(&["d.t"], &[]);
    start(&read, json!({ "legacy": legacy })).cli.migrate(&policy("p", "d.*", ""));
    read.agrees(&["d.t"], &[]);
}
