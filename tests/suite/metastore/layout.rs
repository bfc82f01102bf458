//! Spark finds nothing to compact in a table that is handed over after many small rounds, and agrees with its statistics.
//! It also reads the column chunks that were carried over from several writers.

use serde_json::{Value, json};
use skein_tests::{Options, World, contents, policy, sized};

use crate::scripts::add_catalogs;
use crate::site::Metastore;

/// The distinct counts of the current snapshot.
fn distinct_counts(world: &World) -> Value {
    let files = contents(&world.lake().join("music/plays/metadata"));
    let newest =
        files.keys().rfind(|file| file.to_string_lossy().ends_with(".metadata.json")).expect("it is published");
    let metadata: Value = serde_json::from_slice(&std::fs::read(newest).expect("it is readable")).expect("it is JSON");
    let mut statistics = metadata["statistics"].as_array().expect("a list").iter();
    let current =
        statistics.find(|file| file["snapshot-id"] == metadata["current-snapshot-id"]).expect("it has statistics");
    current["blob-metadata"].as_array().expect("a list").iter().map(|blob| blob["properties"]["ndv"].clone()).collect()
}

#[test]
fn a_table_that_is_handed_over_after_many_small_rounds_needs_no_compaction() {
    let rounds: u32 = sized(22, 200);
    let world = World::empty();
    let day = |day: u32| {
        let rows = format!(
            "SELECT i + {day} * 20 AS id, i % 2 AS kind, md5(i::text) AS title, [i] AS tags FROM range(20) t(i)"
        );
        (format!("waiting.db/plays/dt={day}/a"), rows)
    };
    let days: Vec<_> = (0..=rounds).map(day).collect();
    world.write(&days.iter().map(|(path, rows)| (path.as_str(), rows.as_str())).collect::<Vec<_>>());
    let folder = |database: &str, day: u32| world.warehouse().join(format!("{database}.db/plays/dt={day}"));
    let arrive = |day: u32| {
        std::fs::create_dir_all(folder("music", day)).unwrap();
        std::fs::rename(folder("waiting", day), folder("music", day)).unwrap();
    };
    arrive(0);
    let lake = json!({ "kind": "iceberg", "catalogFile": world.catalog(), "catalogName": "layout", "warehouse": world.lake() });
    let node = world.start_with(&Options { further: Some(json!({ "layout": lake })), ..Options::default() });
    let rules = "approval: { required: false }\ncutover: { require: [], quiet: 1s }";
    let target =
        "connection: layout, partitioning: [{ column: kind }], sortBy: [{ column: title }], distinctCounts: true";
    node.cli.apply(&policy("music", "music.*", rules).replace("connection: lake", target));
    for day in 1..rounds {
        arrive(day);
        node.cli.run(&["sync", "music.plays", "--wait"]).ended_with(0);
    }
    assert!(node.cli.run(&["rounds", "music.plays"]).stdout.contains("compacted 30 files into 2"));
    node.cli.run(&["rollback", "music.plays", "--partition", "dt=3", "--remove", "--yes"]).ended_with(0);
    node.cli.act("resume", "music.plays");
    skein_tests::until("the partition is back", || {
        (node.cli.show("music.plays")["row"]["follow"]["task"].is_null()).then_some(())
    });
    node.cli.run(&["cutover", "music.plays", "--yes"]).ended_with(3);
    arrive(rounds);
    node.cli.run(&["cutover", "music.plays", "--confirm"]).ended_with(0);

    let spark = Metastore::shared();
    add_catalogs(spark, &world, "layout", "unused");
    let source = format!("parquet.`{}`", world.warehouse().join("music.db/plays").display());
    for filter in ["true", "title = md5('7')"] {
        let sums = |table: &str| {
            spark.ask(&format!(
                "SELECT count(*), sum(hash(id, kind, title, tags, string(dt))) FROM {table} WHERE {filter}"
            ))
        };
        assert!(sums(&source)[0][0].as_u64() > Some(rounds.into()));
        assert_eq!(sums("layout.music.plays"), sums(&source));
    }
    assert_eq!(spark.ask("CALL layout.system.rewrite_data_files('music.plays')")[0][0], 0);
    let counts = distinct_counts(&world);
    spark.run("CALL layout.system.compute_table_stats('music.plays')");
    assert_eq!(counts, distinct_counts(&world));
}

#[test]
fn spark_finds_the_rows_of_chunks_that_were_carried_over_from_hive_spark_pyarrow_and_duckdb() {
    let spark = Metastore::shared();
    let world = World::empty();
    let source = world.warehouse().join("carried.db").display().to_string();
    let tables =
        |command: &str, argument: &str| world.readers.document("carried/tables.py", &[command, &source, argument]);
    tables("write", "0");
    let written = tables("write", "1");
    let writer = concat!(env!("CARGO_MANIFEST_DIR"), "/python/carried/by_spark.py");
    spark.run(&format!("!python import runpy\nrunpy.run_path({})['write'](spark, {})", json!(writer), json!(source)));

    let legacy =
        format!("    kind: hive-files\n    warehouse: {}\n    writerTimeZone: UTC\n", world.warehouse().display());
    let lake = json!({ "kind": "iceberg", "catalogFile": world.catalog(), "catalogName": "carrying", "warehouse": world.lake() });
    let options = Options { legacy: Some(legacy), further: Some(json!({ "carrying": lake })), ..Options::default() };
    let node = world.start_with(&options);
    let rules = format!("schema: {}", written["rules"]["schema"]);
    node.cli.migrate(&policy("carried", "carried.*", &rules).replace("connection: lake", "connection: carrying"));
    let catalog = world.catalog().display().to_string();
    assert_eq!(tables("check", &catalog), json!([]));

    add_catalogs(spark, &world, "carrying", "unused");
    // Tables from INT96 can have other types of timestamp than the reference.
    let checksum = |table: &str| {
        let row = "to_json(struct(* EXCEPT (played, seen))), string(played), string(seen)";
        spark.ask(&format!("SELECT sum(hash({row})) FROM carrying.carried.{table}"))
    };
    let reference = checksum("snappy");
    assert!(reference[0][0].is_i64(), "{reference}");
    let filters = tables("filters", "spark");
    for table in ["hive", "spark", "legacy", "pyarrow", "duckdb"] {
        assert_eq!(checksum(table), reference, "{table}");
        for (filter, totals) in filters.as_object().expect("it has totals by filter") {
            let query = format!("SELECT count(*), coalesce(sum(id), 0) FROM carrying.carried.{table} WHERE {filter}");
            assert_eq!(spark.ask(&query), json!([totals]), "{query}");
        }
    }
}
