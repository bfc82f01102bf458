//! A programme within one metastore: its playbook on Spark in New York, and a table that its job rebuilds.

mod background;
mod printed_path;

use std::fs;

use serde_json::json;
use skein_tests::{Playbook, World, policy, until};

use crate::site::Metastore;

#[test]
fn the_metastores_playbook_keeps_the_rows_of_a_reader_a_view_and_a_writer_and_the_grant() {
    let spark = Metastore::shared();
    let world = World::empty();
    let jars = spark.ask("SET spark.driver.extraClassPath")[0][1].clone();
    let settings = [
        ("spark.master", "local[1]"),
        ("spark.driver.host", "127.0.0.1"),
        ("spark.ui.enabled", "false"),
        ("spark.driver.extraClassPath", jars.as_str().unwrap()),
        ("spark.driver.extraJavaOptions", "-Duser.timezone=America/New_York -XX:TieredStopAtLevel=1 -XX:+UseSerialGC"),
        ("spark.sql.shuffle.partitions", "1"),
        ("spark.hadoop.hive.metastore.uris", spark.uri()),
        ("spark.hadoop.hive.exec.dynamic.partition.mode", "nonstrict"),
    ];
    fs::write(
        world.root().join("spark-defaults.conf"),
        settings.map(|(key, value)| format!("{key} {value}\n")).concat(),
    )
    .unwrap();
    let variables = [
        ("TOOLS", skein_tests::spark().with_file_name("").display().to_string()),
        ("SPARK_CONF_DIR", world.root().display().to_string()),
        ("SPARK_LOCAL_IP", "127.0.0.1".to_owned()),
        ("METASTORE", spark.uri().to_owned()),
        ("WAREHOUSE", format!("{}/warehouse", spark.folder().display())),
    ];
    let grants =
        |users: &[&str]| world.readers.document("spark/grants.py", &[&[spark.uri(), "store.orders"], users].concat());

    let playbook = Playbook::new(include_str!("pages/playbook.md"));
    let before = playbook.run(..1, &variables);
    let granted = grants(&["analyst"]);
    playbook.is_shown_by(&(before.clone() + &playbook.run(1.., &variables)));
    assert!(before.contains("2024-11-03 01:30:00\t1730615400"), "Spark is in New York");
    assert_eq!(grants(&[]), granted);
    for (key, value) in [("", "org.apache.iceberg.spark.SparkCatalog"), (".type", "hive"), (".uri", spark.uri())] {
        spark.run(&format!("SET `spark.sql.catalog.swapped{key}`={value}"));
    }
    let rows = spark.ask("SELECT id, unix_seconds(at) FROM swapped.store.orders ORDER BY id");
    assert_eq!(rows, json!([[1, 1_717_293_600], [2, 1_730_611_800], [3, 1_730_615_400], [4, 1_730_700_000]]));
}

#[test]
fn a_table_that_its_job_drops_and_creates_again_needs_a_person_only_for_other_columns() {
    let spark = Metastore::shared();
    let world = World::empty();
    let create = |columns: &str| {
        // A metastore tells two tables of one name apart by the second of their creation.
        std::thread::sleep(std::time::Duration::from_secs(1));
        spark.run(&format!("CREATE TABLE rebuilt.t STORED AS PARQUET AS SELECT {columns}"));
    };
    spark.run("CREATE DATABASE rebuilt LOCATION 'file:{folder}/warehouse/rebuilt.db'");
    create("id FROM range(3)");
    let node = spark.node(&world);
    let rules = "approval: { required: false }\nfollow: { every: 1s, settle: 1s, recreated: accept }";
    node.cli.apply(&policy("rebuilt", "rebuilt.t", rules));
    let row = || node.cli.show("rebuilt.t")["row"].clone();

    spark.run("DROP TABLE rebuilt.t");
    assert!(node.cli.run(&["sync", "rebuilt.t", "--wait"]).ended_with(3).stderr.contains("no such table"));
    assert_eq!(row()["phase"], "committed");
    create("id FROM range(5)");
    until("it is copied again", || (row()["follow"]["rows"] == 5).then_some(()));
    spark.run("DROP TABLE rebuilt.t");
    create("'x' AS id");
    until("it asks", || (row()["phase"] == "approval").then_some(()));
}
