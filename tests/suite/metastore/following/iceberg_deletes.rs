//! Spark deletes from a followed Iceberg table, first with position deletes and then with vectors.

use std::fs;

use serde_json::json;
use skein_tests::{Options, World, policy};

use crate::site::Metastore;

const TABLE: &str = "music.plays";
const SOURCE: &str = "morsource.music.plays";

#[test]
fn after_each_of_sparks_deletes_the_rows_equal_its_own_and_a_damaged_vector_publishes_nothing() {
    let spark = Metastore::shared();
    let world = World::empty();
    let connection = |name: &str| {
        let warehouse = world.root().join(name);
        fs::create_dir_all(&warehouse).unwrap();
        let file = warehouse.with_extension("db");
        for (key, value) in [
            ("", "org.apache.iceberg.spark.SparkCatalog"),
            (".cache-enabled", "false"),
            (".type", "jdbc"),
            (".uri", &format!("jdbc:sqlite:{}", file.display())),
            (".warehouse", warehouse.to_str().unwrap()),
        ] {
            spark.run(&format!("SET `spark.sql.catalog.{name}{key}`={value}"));
        }
        format!(
            "    {}\n",
            json!({ "kind": "iceberg", "catalogFile": file, "catalogName": name, "warehouse": warehouse })
        )
    };
    let options =
        Options { legacy: Some(connection("morsource")), lake: Some(connection("mortarget")), ..Options::default() };
    spark.run(&format!(
        "CREATE TABLE {SOURCE} USING iceberg PARTITIONED BY (day) TBLPROPERTIES ('write.delete.mode'='merge-on-read', \
         'write.update.mode'='merge-on-read', 'write.merge.mode'='merge-on-read', 'write.parquet.row-group-size-bytes'='1000') \
         AS SELECT id, int(id % 3) AS day, concat('song ', id % 50) AS song FROM RANGE(0, 3000, 1, 1)"
    ));
    spark.run(&format!("DELETE FROM {SOURCE} WHERE id % 7 = 0"));
    let node = world.start_with(&options);
    let rows = |catalog: &str| {
        let rows = spark.ask(&format!("SELECT * FROM {catalog}.{TABLE} ORDER BY id"));
        assert!(rows.is_array(), "{rows}");
        rows
    };
    node.cli.apply(&policy(
        "music",
        TABLE,
        "approval: { required: false }\nfollow: { every: 1h }\ncutover: { require: [], quiet: 1s }",
    ));
    node.cli.expect(TABLE, "committed", "");
    assert!(rows("mortarget") == rows("morsource"));

    for statement in [
        format!("UPDATE {SOURCE} SET song = 'new' WHERE id % 11 = 0 AND day = 1"),
        format!("DELETE FROM {SOURCE} WHERE id % 3 = 2"),
        format!("ALTER TABLE {SOURCE} SET TBLPROPERTIES ('format-version'='3')"),
        format!("DELETE FROM {SOURCE} WHERE id BETWEEN 500 AND 1500 AND day = 0"),
        format!(
            "MERGE INTO {SOURCE} t USING (SELECT id FROM RANGE(2900, 3100, 1, 1)) s ON t.id = s.id WHEN MATCHED THEN DELETE \
             WHEN NOT MATCHED THEN INSERT (id, day, song) VALUES (s.id, 1, 'merged')"
        ),
        format!(
            "CALL morsource.system.rewrite_data_files(table => '{TABLE}', where => 'day = 1', options => map('rewrite-all', 'true'))"
        ),
    ] {
        spark.run(&statement);
        node.cli.run(&["sync", TABLE, "--wait"]).ended_with(0);
        assert!(rows("mortarget") == rows("morsource"), "{statement}");
    }
    node.cli.run(&["verify", TABLE]).ended_with(0);

    let published = rows("mortarget");
    spark.run(&format!("DELETE FROM {SOURCE} WHERE id = 3"));
    let vectors =
        spark.ask(&format!("SELECT file_path, content_offset FROM {SOURCE}.delete_files WHERE partition.day = 0"));
    let path = vectors[0][0].as_str().unwrap();
    let whole = fs::read(path).unwrap();
    let mut damaged = whole.clone();
    damaged[usize::try_from(vectors[0][1].as_u64().unwrap()).unwrap() + 40] ^= 1;
    fs::write(path, damaged).unwrap();
    node.cli.run(&["sync", TABLE, "--wait"]).ended_with(3);
    assert_eq!(node.cli.outcome(TABLE).1, "FILE_DAMAGED");
    assert!(rows("mortarget") == published);
    fs::write(path, whole).unwrap();
    node.cli.act("retry", TABLE);

    node.cli.run(&["cutover", "--policy", "music", "--yes"]).ended_with(3);
    spark.run(&format!("DELETE FROM {SOURCE} WHERE id = 4"));
    node.cli.run(&["cutover", "--policy", "music", "--yes", "--confirm"]).ended_with(0);
    assert!(rows("mortarget") == rows("morsource"));
}
