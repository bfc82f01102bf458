//! Spark changes a Delta table in a metastore while it is followed, until it is cut over and retired.

use std::fs;

use serde_json::{Value, json};
use skein_tests::{Options, World, policy, until};

use crate::site::Metastore;

const TABLE: &str = "music.plays";
const TARGET: &str = "lake.music.plays";
const CHANGES: [&str; 6] = [
    "DELETE FROM music.plays WHERE id % 7 = 0",
    "UPDATE music.plays SET song = 'new' WHERE id % 11 = 0",
    "MERGE INTO music.plays t USING (SELECT * FROM RANGE(290, 310)) s ON t.id = s.id WHEN MATCHED THEN DELETE \
     WHEN NOT MATCHED THEN INSERT (id, day, song) VALUES (s.id, 'x', 'merged')",
    "INSERT INTO music.plays (id, day) VALUES (-1, 'late')",
    "OPTIMIZE music.plays",
    "VACUUM music.plays RETAIN 0 HOURS",
];

fn create(spark: &Metastore, world: &World) -> Options {
    for (key, value) in [
        ("catalog.lake", "org.apache.iceberg.spark.SparkCatalog"),
        ("catalog.lake.cache-enabled", "false"),
        ("catalog.lake.type", "jdbc"),
        ("catalog.lake.uri", &format!("jdbc:sqlite:{}", world.catalog().display())),
        ("catalog.lake.warehouse", &world.lake().display().to_string()),
        ("parquet.int96RebaseModeInWrite", "LEGACY"),
        ("parquet.datetimeRebaseModeInWrite", "LEGACY"),
        ("session.timeZone", "America/Los_Angeles"),
    ] {
        spark.run(&format!("SET `spark.sql.{key}`={value}"));
    }
    spark.run("CREATE DATABASE music LOCATION 'file:{folder}/warehouse/music.db'");
    spark.run(
        "CREATE TABLE music.plays USING delta PARTITIONED BY (day) LOCATION 'file:{folder}/elsewhere/plays' TBLPROPERTIES (\
         'delta.enableDeletionVectors'='true', 'delta.columnMapping.mode'='name', 'delta.enableTypeWidening'='true', \
         'delta.feature.timestampNtz'='supported', 'delta.checkpointPolicy'='v2', 'delta.checkpointInterval'='2') AS \
         SELECT int(id) id, array('a/b 100%', 'x', NULL)[int(id % 3)] day, concat('song ', id) song, \
         make_timestamp(1400 + id * 2, 3, 1, 2, 3, 4.5) at, make_date(1400 + id * 2, 3, 1) born, \
         array(named_struct('n', int(id))) parts FROM RANGE(0, 300, 1, 1)",
    );
    let lake =
        json!({ "kind": "iceberg", "catalogFile": world.catalog(), "catalogName": "lake", "warehouse": world.lake() });
    let legacy = format!("{}    cutover: {{ drop: true }}\n", spark.source());
    Options { legacy: Some(legacy), lake: Some(format!("    {lake}\n")), ..Options::default() }
}

#[track_caller]
fn assert_equal(spark: &Metastore, after: &str) {
    let rows = |table: &str| -> Vec<Value> {
        let rows = spark.ask(&format!("SELECT to_json(struct(*)) FROM {table} ORDER BY id"));
        rows.as_array().unwrap_or_else(|| panic!("{rows}")).clone()
    };
    let [source, target] = [TABLE, TARGET].map(rows);
    assert_eq!(source.iter().zip(&target).find(|(one, other)| one != other), None, "{after}");
    assert_eq!(source.len(), target.len(), "{after}");
}

#[test]
fn a_delta_table_has_sparks_rows_after_each_round_and_is_retired_only_when_nothing_else_needs_its_folder() {
    let spark = Metastore::with_delta();
    let world = World::empty();
    let node = world.start_with(&create(&spark, &world));
    let cli = &node.cli;
    let rules =
        "approval: { required: false }\nfollow: { every: 1h }\ncutover: { require: [], quiet: 1s, probation: 1s }";
    cli.apply(&policy("music", TABLE, rules));
    cli.expect(TABLE, "committed", "");
    assert_equal(&spark, "the first copy");
    for statement in CHANGES {
        spark.run(statement);
        cli.run(&["sync", TABLE, "--wait"]).ended_with(0);
        assert_equal(&spark, statement);
    }

    for change in ["RENAME COLUMN song TO title", "ALTER COLUMN id TYPE double", "ALTER COLUMN born TYPE timestamp_ntz"]
    {
        spark.run(&format!("ALTER TABLE {TABLE} {change}"));
    }
    cli.run(&["sync", TABLE, "--wait"]).ended_with(3);
    cli.run(&["approve", TABLE, "--yes"]).ended_with(0);
    cli.run(&["sync", TABLE, "--wait"]).ended_with(0);
    assert_equal(&spark, "new names and types");
    cli.run(&["verify", TABLE]).ended_with(0);

    cli.run(&["cutover", TABLE, "--yes"]).ended_with(3);
    spark.run("DELETE FROM music.plays WHERE id IN (-1, 4)");
    cli.run(&["cutover", TABLE, "--confirm"]).ended_with(0);
    assert_equal(&spark, "the cut-over");

    let retire = || {
        let answer = until("its probation ends", || {
            Some(cli.run(&["retire", TABLE, "--yes", "-o", "json"])).filter(|answer| answer.code == 0)
        });
        answer.json()["tables"][0].clone()
    };
    spark.run("CREATE TABLE music.twin SHALLOW CLONE music.plays");
    let advice = retire();
    assert!(advice["withheld"].to_string().contains("music.twin"), "{advice:#}");
    spark.run("DROP TABLE music.twin");
    let advice = retire();
    assert!(advice["commands"].to_string().contains("elsewhere/plays"), "{advice:#}");

    fs::write(spark.folder().join("elsewhere/plays/stray.parquet"), "rows").unwrap();
    let advice = retire();
    assert!(advice["withheld"].to_string().contains("stray.parquet"), "{advice:#}");
}
