//! Tables that Hive 3.1 and 4.0 wrote, against the rows that the same Hive shows. Hive starts slowly, so each test has several steps.

mod hive;
mod lake;
mod odd_files;
mod plans;

use serde_json::json;
use skein_tests::{Options, Readers, Store, World, policy};

use crate::cluster::Cluster;
use hive::{Hive, Tables};
use lake::Lake;
use plans::{plan, rows_by_stripes, source};

const HIVE_3: &str = "3.1.3";
const HIVE_4: &str = "4.0.1";

#[test]
fn tables_of_hive_3_have_the_rows_that_it_shows_or_pause() {
    everyday(HIVE_3);
}

#[test]
fn tables_of_hive_4_have_the_rows_that_it_shows_or_pause() {
    everyday(HIVE_4);
}

#[test]
fn hive_selects_from_a_table_that_was_published_into_its_metastore() {
    let (mut hive, world) = (Hive::start(HIVE_3), World::empty());
    let shown = hive.run(
        "CREATE EXTERNAL TABLE t (id int, title string) PARTITIONED BY (dt string) STORED AS PARQUET
         INSERT INTO t PARTITION (dt='a') VALUES (1, 'x'), (2, NULL)
         SELECT * FROM t",
    );
    let mut legacy = hive.connection();
    legacy["kind"] = json!("hive-metastore");
    let lake = json!({ "kind": "iceberg", "hive": { "uris": legacy["uris"] }, "warehouse": world.lake() }).to_string();
    let node =
        world.start_with(&Options { legacy: Some(format!("    {legacy}\n")), lake: Some(lake), ..Options::default() });
    let target = "connection: lake, name: '{database}.{table}_new', tableProperties: { engine.hive.enabled: 'true' }";
    node.cli.migrate(&policy("p", "default.t", "").replace("connection: lake", target));
    assert_eq!((shown.len(), hive.run("SELECT * FROM t_new")), (2, shown.clone()));
    let properties = hive.run("SHOW TBLPROPERTIES t_new");
    assert!(!properties.iter().any(|line| line.starts_with("numFiles")), "it has listed the folder: {properties:?}");
}

#[test]
#[ignore = "takes minutes"]
fn every_layout_of_hive_3_is_read_from_disk_and_from_a_store() {
    rare(HIVE_3);
}

#[test]
#[ignore = "takes minutes"]
fn every_layout_of_hive_4_is_read_from_disk_and_from_a_store() {
    rare(HIVE_4);
}

#[test]
#[ignore = "takes minutes"]
fn too_many_deletes_are_refused_until_the_table_is_compacted() {
    let mut hive = Hive::start(HIVE_4);
    hive.run(
        "!set mapreduce.task.io.sort.mb 200
         CREATE TABLE large (id INT) STORED AS ORC {acid}
         INSERT INTO large SELECT a * 3000 + b FROM (SELECT posexplode(split(space(2799), ' ')) AS (a, x)) t \
             LATERAL VIEW posexplode(split(space(2999), ' ')) u AS b, y
         DELETE FROM large WHERE id < 8388608",
    );
    assert_eq!(plan(&hive, "large").unwrap().source_rows(), Some(8_400_000 - 8_388_608));
    Lake::of(hive.connection()).migrates(&hive.tables());
    hive.run("DELETE FROM large WHERE id = 8388608");
    assert!(plan(&hive, "large").unwrap_err().contains("COMPACT 'major'"));
    hive.run("ALTER TABLE large COMPACT 'major'\n!compact");
    assert_eq!(rows_by_stripes(&plan(&hive, "large").unwrap()), hive.run("SELECT * FROM large"));
}

fn everyday(version: &'static str) {
    let mut hive = Hive::start(version);
    hive.run_file("everyday.sql");
    let shown = hive.tables();
    Lake::of(hive.connection()).migrates(&shown);
    hdfs_gives_the_same_rows(&hive, &shown, &format!("/everyday-{version}"));
    odd_files::what_cannot_be_read_for_certain_is_refused(&hive);
    odd_files::uncommitted_rows_among_committed_ones_are_left_out(&hive);
    odd_files::a_file_beside_the_deltas_of_an_insert_only_table_is_refused(&mut hive, &shown["default.appended"]);
    another_catalog_has_tables_of_its_own(&mut hive, &shown);
    unions_are_structs_and_constraints_and_grants_are_named_as_left_behind(&mut hive);
    commits_and_compactions_after_the_plan_pause_and_other_writes_do_not(&mut hive);
}

fn unions_are_structs_and_constraints_and_grants_are_named_as_left_behind(hive: &mut Hive) {
    hive.run(
        "CREATE EXTERNAL TABLE keyed (id INT, u UNIONTYPE<INT, STRING>, PRIMARY KEY (id) DISABLE NOVALIDATE) STORED AS ORC
         INSERT INTO keyed SELECT n, create_union(n, 7, 'x') FROM (SELECT explode(array(0, 1)) AS n) t
         GRANT SELECT ON TABLE keyed TO USER auditor",
    );
    let plan = plan(hive, "keyed").unwrap();
    assert_eq!(rows_by_stripes(&plan), ["0\t{member0: 7, member1: }", "1\t{member0: , member1: x}"]);
    let note = plan.notes.sentences().into_iter().find(|note| note.starts_with("Left behind")).unwrap();
    assert!(note.contains("primary key (id)") && note.contains("auditor"), "{note}");
    let grants = skein_protocol::report::grants(&plan, &"lake.keyed".parse().unwrap());
    assert!(grants.contains(&"GRANT SELECT ON TABLE `lake`.`keyed` TO USER `auditor`;".to_owned()), "{grants:?}");
}

fn hdfs_gives_the_same_rows(hive: &Hive, shown: &Tables, folder: &str) {
    let (cluster, root) = (Cluster::shared(), format!("hdfs://cluster{folder}"));
    cluster.run(&format!("put {} {folder}", hive.warehouse().display()));
    let mut connection = cluster.connection(hive.connection());
    connection["authentication"] = "none".into();
    connection["allowedRoots"] = json!([root]);
    connection["locations"] = json!([{ "from": format!("file:{}", hive.warehouse().display()), "to": root }]);
    Lake::of(connection).migrates(shown);
}

fn another_catalog_has_tables_of_its_own(hive: &mut Hive, shown: &Tables) {
    let mut connection = hive.connection();
    connection["catalog"] = "other".into();
    assert_eq!(source(connection.clone()).select().unwrap_err().problem.why, "it has hive");
    hive.run("!catalog other plain");
    Lake::of(connection).migrates(&[("copies.plain".to_owned(), shown["default.plain"].clone())].into());
}

fn commits_and_compactions_after_the_plan_pause_and_other_writes_do_not(hive: &mut Hive) {
    let (lake, table) = (Lake::of(hive.connection()), "default.converted");
    let cli = &lake.node.cli;
    hive.run("!open DELETE FROM converted WHERE id % 4 = 0");
    cli.apply(&policy("moving", table, "approval: { maxRemovedPercent: 100 }"));
    for (orders, reason) in [
        ("!commit", "was committed"),
        ("ALTER TABLE converted COMPACT 'major'\n!compact\n!clean", "000000_0"),
        ("UPDATE converted SET v = 'again' WHERE id < 9\nDELETE FROM converted WHERE id % 5 = 0", "was committed"),
        ("ALTER TABLE converted COMPACT 'minor'\n!compact", "compaction"),
    ] {
        hive.run(orders);
        cli.approve(table);
        cli.expect(table, "paused", "SOURCE_CHANGED");
        let problem = cli.show(table)["problem"].to_string();
        assert!(problem.contains(reason), "{orders}: {problem}");
        cli.act("retry", table);
    }
    hive.run(
        "!clean\n!open DELETE FROM converted WHERE id > 9\n!abort\n!open INSERT INTO converted VALUES (100, 'open')",
    );
    cli.approve(table);
    let shown = hive.run("SELECT * FROM converted");
    assert_eq!(rows_by_stripes(&plan(hive, "converted").unwrap()), shown);
    lake.holds(&[(table.to_owned(), shown)].into());
    for orders in
        ["!commit\nDELETE FROM converted WHERE id % 2 = 1", "ALTER TABLE converted COMPACT 'major'\n!compact\n!clean"]
    {
        hive.run(orders);
        cli.run(&["sync", table, "--wait"]).ended_with(0);
        lake.holds(&[(table.to_owned(), hive.run("SELECT * FROM converted"))].into());
    }
    let rounds = cli.document(&["rounds", table]);
    assert!(
        rounds[0]["snapshot"].is_null() && rounds[1]["snapshot"].is_string(),
        "a compaction changes no row: {rounds:#}"
    );
}

fn rare(version: &'static str) {
    let mut hive = Hive::start(version);
    hive.run_file("everyday.sql");
    hive.run_file("rare.sql");
    let shown = hive.tables();
    Lake::of(hive.connection()).migrates(&shown);
    for table in ["striped", "striped_converted"] {
        let plan = plan(&hive, table).unwrap();
        assert!(plan.source.files.at(0).row_groups.len() > 2, "{table}");
        assert!(rows_by_stripes(&plan) == shown[&format!("default.{table}")], "{table}");
    }
    duplicates_are_dropped_among_the_shown_rows(&mut hive);
    a_store_gives_the_same_rows(&mut hive, shown, version);
}

fn duplicates_are_dropped_among_the_shown_rows(hive: &mut Hive) {
    let lake = Lake::of(hive.connection());
    let keyed = "clean: [{ keepOne: { key: [v], orderBy: [{ column: id, direction: asc }] } }]";
    lake.node.cli.migrate(&policy("keyed", "default.striped", keyed));
    lake.node.cli.migrate(&policy("exact", "default.loaded", "clean: [{ dropDuplicates: exact }]"));
    lake.holds(&Tables::from([
        ("default.striped".to_owned(), hive.run("SELECT min(id), v FROM striped GROUP BY v")),
        ("default.loaded".to_owned(), hive.run("SELECT DISTINCT id, v FROM loaded")),
    ]));
}

fn a_store_gives_the_same_rows(hive: &mut Hive, mut shown: Tables, version: &str) {
    // A base without any file still hides what came before it.
    std::fs::create_dir(hive.warehouse().join("managed/appended/base_0000003")).unwrap();
    shown.insert("default.appended".to_owned(), Vec::new());
    hdfs_gives_the_same_rows(hive, &shown, &format!("/rare-{version}"));
    let store = Store::start();
    let root = store.plain("warehouse");
    store.put(&Readers::default(), &hive.warehouse(), &root);
    let below = format!("file:{}/", hive.warehouse().display()).len();
    hive.run(&format!("!database UPDATE SDS SET LOCATION = '{root}' || SUBSTR(LOCATION, {below})"));
    let mut connection = hive.connection();
    connection["allowedRoots"] = json!([root]);
    connection["storage"] = json!(store.options(None));
    Lake::of(connection).migrates(&shown);
}
