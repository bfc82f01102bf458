//! The two jobs of `docs/migrate/window.md` run on Spark, and the page's command compares one day of their tables.

use std::fs;
use std::path::Path;

use serde_json::json;
use skein_tests::{Answer, Cli, Playbook, commands, contents, run};

use crate::site::Metastore;

const PAGE: &str = include_str!("../../../../docs/migrate/window.md");
const DAYS: [&str; 3] = ["2025-01-01", "2025-01-02", "2025-01-03"];
const PLANTED_DAY: &str = DAYS[1];

/// Runs SQL in a session of its own, because other tests have another catalog called `lake`.
fn run_sql(spark: &Metastore, script: &str) {
    let statements: Vec<&str> = script.split(';').map(str::trim).filter(|statement| !statement.is_empty()).collect();
    spark.run(&format!(
        "!python spark.conf.set('spark.sql.catalog.lake', 'org.apache.iceberg.spark.SparkCatalog')\n\
         spark.conf.set('spark.sql.catalog.lake.type', 'hive')\n\
         for statement in {}: spark.sql(statement)",
        json!(statements)
    ));
}

/// Overwrites the data files of all other days, and returns how many there are.
fn spoil_other_days(table: &Path) -> usize {
    let mut files = contents(table);
    files.retain(|path, bytes| bytes.starts_with(b"PAR1") && !path.to_string_lossy().contains(PLANTED_DAY));
    for (path, bytes) in &files {
        fs::write(path, vec![b'x'; bytes.len()]).expect("the file can be written");
    }
    files.len()
}

#[test]
fn comparing_one_day_of_two_jobs_finds_a_planted_difference_and_reads_no_other_day() {
    let section = PAGE.split_once("## Run the old and the new job side by side").unwrap().1;
    let sql: Vec<&str> = section.split("```").filter_map(|block| block.strip_prefix("sql\n")).collect();
    let [tables, old_job, new_job] = sql[..] else { panic!("a block of SQL is not run") };
    let spark = Metastore::shared();
    for database in ["web", "web_iceberg"] {
        spark.run(&format!("CREATE DATABASE {database} LOCATION 'file:{{folder}}/warehouse/{database}.db'"));
    }
    spark.run(&format!(
        "CREATE TABLE web.orders STORED AS PARQUET AS
         SELECT if(id % 2 = 0, 'de', 'se') AS country, CAST(10 + id AS DECIMAL(9,2)) AS amount, dt,
                CASE WHEN id = 0 THEN 'cancelled' WHEN id = 5 AND dt = '{PLANTED_DAY}' THEN NULL ELSE 'paid' END AS status
         FROM range(6) LATERAL VIEW explode(split('{}', ' ')) AS dt",
        DAYS.join(" ")
    ));
    let nights = DAYS.map(|day| format!("SET day={day}; {old_job} {new_job}"));
    run_sql(spark, &(tables.to_owned() + &nights.concat()));

    let playbook = Playbook::new(section);
    let warehouse = spark.folder().join("warehouse");
    let compare = |day: &str| -> Answer {
        let mut shell = Cli::alone().shell(&format!("set -eu\n{}", commands(section).concat()));
        shell.current_dir(playbook.folder()).env("METASTORE", spark.uri()).env("WAREHOUSE", &warehouse).env("DAY", day);
        run(shell, "")
    };
    let equal = compare(DAYS[0]).ended_with(0).stdout;
    assert!(equal.contains(&format!("(window: dt = '{}')", DAYS[0])), "{equal}");
    let unwritten = compare("2025-01-04").ended_with(3).stderr;
    assert!(unwritten.contains("has no data in it"), "{unwritten}");

    for table in ["web.db/revenue", "web_iceberg.db/revenue"] {
        assert_eq!(spoil_other_days(&warehouse.join(table)), DAYS.len() - 1, "{table}");
    }
    let found = compare(PLANTED_DAY).ended_with(3).stdout;
    println!("{found}");
    playbook.is_shown_by(&found);
    let samples = |text: &str| -> Vec<String> {
        let lines = text.lines().filter(|line| line.starts_with("source ") || line.starts_with("target "));
        lines.map(str::to_owned).collect()
    };
    assert_eq!(samples(&found), samples(section));
    assert_eq!(samples(&found).len(), 2);
    let spoilt = compare(DAYS[0]).ended_with(3).stdout;
    assert!(spoilt.contains("could not be compared"), "reading a spoilt file does not go unnoticed: {spoilt}");
}
