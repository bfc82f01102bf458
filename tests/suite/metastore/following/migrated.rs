//! Spark's `migrate` converts an ORC and an Avro table in place. Skein compares them, and then moves them while Spark writes.

use serde_json::{Value, json};
use skein_tests::{Cli, Options, World, policy, until};

use crate::scripts::add_catalogs;
use crate::site::Metastore;

const FORMATS: [&str; 2] = ["orc", "avro"];
const COLUMNS: &str = "id INT, word STRING, flag CHAR(4), ratio FLOAT, fee DECIMAL(9,2), day DATE, \
                       parts ARRAY<STRUCT<n:INT>>, votes MAP<STRING,INT>";
/// The least `flag` of each file needs no padding, so its bounds cover the others.
const VALUES: &str = "id, if(id = 3, NULL, concat('é', id)), if(id < 2, 'aaaa', 'ab'), id / 10, id / 4, \
                      date_add(date '1969-12-20', int(id)), \
                      array(named_struct('n', id), NULL), map('a', id, 'b', NULL), string(id % 2)";

/// The tables are external, so each Iceberg table shares the folder of its backup. Only the ORC table has partitions.
fn migrate(spark: &Metastore) {
    spark.run("CREATE DATABASE inplace LOCATION 'file:{folder}/warehouse/inplace.db'");
    for (table, definition, values) in [
        ("orc", format!("({COLUMNS}) PARTITIONED BY (dt STRING) STORED AS ORC"), VALUES),
        ("avro", format!("({COLUMNS}, dt STRING) STORED AS AVRO"), VALUES),
        ("clocks", "(at TIMESTAMP) STORED AS ORC".to_owned(), "timestamp_seconds(id)"),
        ("padded", "(flag CHAR(4)) STORED AS ORC".to_owned(), "'ab'"),
    ] {
        let location = format!("file:{{folder}}/warehouse/inplace.db/{table}");
        spark.run(&format!("CREATE EXTERNAL TABLE inplace.{table} {definition} LOCATION '{location}'"));
        spark.run(&format!("INSERT INTO inplace.{table} SELECT {values} FROM range(0, 40, 1, 1)"));
    }
    // The procedure needs Iceberg's session catalog, which the other tests must not get.
    spark.run(
        "!python spark.conf.set('spark.sql.catalog.spark_catalog', 'org.apache.iceberg.spark.SparkSessionCatalog')\n\
         spark.conf.set('spark.sql.catalog.spark_catalog.type', 'hive')\n\
         for name in ('orc', 'avro', 'clocks', 'padded'): spark.sql(f\"CALL spark_catalog.system.migrate('inplace.{name}')\")",
    );
    for (key, value) in [("", "org.apache.iceberg.spark.SparkCatalog"), (".type", "hive"), (".cache-enabled", "false")]
    {
        spark.run(&format!("SET `spark.sql.catalog.migrated{key}`={value}"));
    }
}

/// The report on a table and its backup.
#[track_caller]
fn compare(spark: &Metastore, table: &str, code: i32) -> Value {
    let folder = format!("{}/warehouse/inplace.db/{table}", spark.folder().display());
    let backup = format!("inplace.{table}_backup_");
    let answer = Cli::alone().run(&["compare", spark.uri(), &folder, "--include", &backup, "-o", "json"]);
    answer.ended_with(code).json()["tables"][0].clone()
}

#[track_caller]
fn assert_copied(spark: &Metastore) {
    for table in FORMATS {
        let rows =
            |catalog: &str| spark.ask(&format!("SELECT to_json(struct(*)) FROM {catalog}.inplace.{table} ORDER BY id"));
        let source = rows("migrated");
        assert!(source[0].is_array(), "{source}");
        assert_eq!(rows("recopied"), source, "{table}");
    }
}

#[test]
fn orc_and_avro_tables_of_sparks_migrate_are_proved_and_then_followed_until_they_are_retired() {
    let spark = Metastore::shared();
    migrate(spark);
    for format in FORMATS {
        assert_eq!(compare(spark, format, 0)["comparison"]["result"], "equal");
        spark.run(&format!(
            "ALTER TABLE migrated.inplace.{format} SET TBLPROPERTIES ('write.format.default'='{format}', \
             'write.update.mode'='merge-on-read', 'write.delete.mode'='merge-on-read')"
        ));
        spark.run(&format!("UPDATE migrated.inplace.{format} SET fee = 77 WHERE id = 7"));
        let report = compare(spark, format, 3);
        let findings = &report["comparison"]["findings"];
        assert!(findings[0]["columns"] == json!(["fee"]) && findings[1].is_null(), "{report:#}");
        assert!(findings[0]["samples"].to_string().contains("77.00"), "{findings:#}");
    }
    // A table that Spark cannot read is not called equal.
    assert!(spark.ask("SELECT string(at) FROM migrated.inplace.clocks").to_string().contains("Can not promote"));
    assert_eq!(compare(spark, "clocks", 3)["migration"]["problem"]["code"], "SCHEMA_CONFLICT");
    spark.run("DROP TABLE migrated.inplace.clocks");
    // Nor is one whose rows Spark's filters miss.
    assert_eq!(spark.ask("SELECT count(*) FROM migrated.inplace.padded WHERE flag = 'ab'"), json!([[0]]));
    let findings = &compare(spark, "padded", 3)["comparison"]["findings"];
    assert!(findings.to_string().contains("padding of a char column"), "{findings:#}");
    spark.run("DROP TABLE migrated.inplace.padded");

    let world = World::empty();
    let warehouse = spark.folder().join("warehouse/inplace.db");
    let source = json!({ "kind": "iceberg", "hive": { "uris": [spark.uri()] }, "warehouse": warehouse });
    let lake = json!({ "kind": "iceberg", "catalogFile": world.catalog(), "catalogName": "recopied", "warehouse": world.lake() });
    let [legacy, lake] = [source, lake].map(|connection| Some(format!("    {connection}\n")));
    let node = world.start_with(&Options { legacy, lake, ..Options::default() });
    let cli = &node.cli;
    for format in FORMATS {
        for change in ["RENAME COLUMN word TO title", "ALTER COLUMN ratio TYPE double", "ADD COLUMN at timestamp"] {
            spark.run(&format!("ALTER TABLE migrated.inplace.{format} {change}"));
        }
    }
    let rules =
        "approval: { required: false }\nfollow: { every: 1h }\ncutover: { require: [], quiet: 1s, probation: 1s }";
    cli.apply(&policy("inplace", "inplace.*", rules));
    for table in ["inplace.orc", "inplace.avro"] {
        cli.expect(table, "committed", "");
    }
    add_catalogs(spark, &world, "recopied", "unused");
    assert_copied(spark);

    for (table, format) in [("migrated.inplace.orc", "avro"), ("migrated.inplace.avro", "orc")] {
        spark.run(&format!("ALTER TABLE {table} SET TBLPROPERTIES ('write.format.default'='{format}')"));
        spark.run(&format!("UPDATE {table} SET at = make_timestamp(1400 + id * 20, 3, 1, 2, 3, 4.5) WHERE id % 7 = 0"));
    }
    cli.run(&["sync", "--policy", "inplace", "--wait"]).ended_with(0);
    cli.run(&["verify", "--policy", "inplace"]).ended_with(0);
    cli.run(&["cutover", "--policy", "inplace", "--yes"]).ended_with(3);
    spark.run("ALTER TABLE migrated.inplace.avro SET TBLPROPERTIES ('format-version'='3')");
    spark.run("DELETE FROM migrated.inplace.avro WHERE id IN (4, 14)");
    cli.run(&["cutover", "--policy", "inplace", "--yes", "--confirm"]).ended_with(0);
    assert_copied(spark);
    for table in ["inplace.orc", "inplace.avro"] {
        let advice = until("its probation ends", || {
            Some(cli.run(&["retire", table, "--yes", "-o", "json"])).filter(|answer| answer.code == 0)
        });
        // The backup reads the files that a purge would delete, and this node sees no Hive table.
        let is_withheld = advice.stdout.contains(&format!("{table}_backup_")) && !advice.stdout.contains("DROP TABLE");
        assert!(is_withheld, "{}", advice.stdout);
        spark.run(&format!("ALTER TABLE migrated.{table} SET TBLPROPERTIES ('migrated'='false')"));
        let advice = cli.run(&["retire", table, "--yes", "-o", "json"]).ended_with(0);
        assert!(advice.stdout.contains("DROP TABLE"), "{}", advice.stdout);
    }
}
