//! A person reviews one doubt of a job, and the job then runs on Spark after the cut-over.

use std::fs;

use serde_json::json;
use skein_tests::{Options, World, policy, run};

use crate::site::{CALL_SECONDS, Metastore};

const JOB: &str = "INSERT OVERWRITE TABLE review.daily PARTITION (dt)
SELECT id, 'new' FROM review.users WHERE email IS NOT NULL;
";

#[test]
fn a_review_of_a_masked_column_leaves_the_edit_that_keeps_the_other_partitions() {
    let (spark, world) = (Metastore::shared(), World::empty());
    spark.run("CREATE DATABASE review LOCATION 'file:{folder}/warehouse/review.db'");
    for (table, columns, rows) in [
        ("users", "(id INT, email STRING)", "(1, 'a@example.org'), (2, NULL)"),
        ("daily", "(id INT) PARTITIONED BY (dt STRING)", "(7, 'first'), (8, 'second')"),
    ] {
        spark.run(&format!(
            "CREATE EXTERNAL TABLE review.{table} {columns} STORED AS PARQUET LOCATION 'file:{{folder}}/warehouse/review.db/{table}'"
        ));
        spark.run(&format!("INSERT INTO review.{table} VALUES {rows}"));
    }
    let hive = json!({ "uris": [spark.uri()], "callSeconds": CALL_SECONDS });
    let node = world.start_with(&Options {
        legacy: Some(format!("{}    cutover: {{ rename: true, command: [/bin/cat] }}\n", spark.source())),
        lake: Some(json!({ "kind": "iceberg", "hive": hive, "warehouse": world.lake() }).to_string()),
        ..Options::default()
    });
    let rules = "approval: { required: false }\ncutover: { require: [], stop: command, quiet: 1s, rename: true }\naccept: [unkeyedHashes]\n\
                 exceptions: [{ datasets: [review.users], schema: { mask: [{ column: email, with: hash }] } }]";
    let document = policy("review", "review.*", rules);
    let document = document.replace("connection: lake", "connection: lake, name: 'review_new.{table}'");
    node.cli.run_with(&["apply", "-", "--wait"], &document).ended_with(0);

    let repository = tempfile::tempdir().unwrap();
    let file = repository.path().join("daily.sql");
    fs::write(repository.path().join(".skein-engines"), "*: spark").unwrap();
    fs::write(&file, JOB).unwrap();
    let consumers = |verb: &str| {
        let mut shell = node.cli.shell(&format!("skein consumers {verb} . --policy review --catalog iceberg -o json"));
        shell.current_dir(repository.path());
        run(shell, "")
    };
    let scan = consumers("scan").ended_with(2).json();
    let read = scan["uses"].as_array().unwrap().iter().find(|one| one["writes"] == false).unwrap().to_string();
    assert!(read.contains("computes with email"), "{read}");
    let mark = read.split('"').find(|text| text.starts_with("skein:checked")).unwrap();
    fs::write(&file, format!("-- {mark}\n{JOB}")).unwrap();
    let reviewed = consumers("scan");
    consumers("rewrite");
    consumers("scan --report etl").ended_with(0);
    node.cli.run(&["cutover", "--policy", "review", "--yes"]).ended_with(0);

    let job = fs::read_to_string(&file).unwrap();
    let statements: Vec<&str> = job.split(';').filter(|statement| !statement.trim().is_empty()).collect();
    spark.run(&format!(
        "!python spark.conf.set('spark.sql.catalog.iceberg', 'org.apache.iceberg.spark.SparkCatalog')\n\
         spark.conf.set('spark.sql.catalog.iceberg.type', 'hive')\n\
         spark.sql('USE iceberg.review')\n\
         for statement in {}: spark.sql(statement)\n\
         days = sorted(row.dt for row in spark.table('review.daily').collect())\n\
         assert days == ['first', 'new', 'second'], f'the table has only {{days}}'",
        json!(statements)
    ));
    assert_eq!(reviewed.ended_with(2).json()["uses"][0]["state"], "needsEdit");
}
