//! Catalogs that choose their tables' locations. Their stand-ins lose the answer to every change of the target.

use std::time::{Duration, Instant};

use serde_json::{Value, json};
use skein_tests::{Options, Service, policy, until};

use crate::lake::Lake;
use crate::life::a_table_lives_from_its_copy_to_its_handover;
use crate::place::Place;

/// Java numbers these nested fields in another order than Skein.
const ROWS: &str = "SELECT i AS id, {'a': {'x': i}, 'b': 'b' || i} AS parts FROM range(10) t(i)";
const RULES: &str = "validate: { rows: [{ name: positive, sql: id > 0 }] }\nrejects: { maxPercent: 50 }";

#[test]
fn a_table_lives_in_s3_tables_and_only_an_aws_login_reaches_its_bucket() {
    let (mut place, catalog) = Place::placed_by("s3tables");
    let with_login = place.target.clone();
    place.target.rest.as_mut().expect("it is a REST catalog").login = None;
    let without_login = Lake::of(&place);
    place.target = with_login;
    a_table_lives_from_its_copy_to_its_handover(&place, &["tag"]);
    assert!(without_login.load().expect("it is published").is_unreadable());
    assert_eq!(faults(&catalog), "");
}

/// The listings, deletes and tags that the stand-in for S3 Tables has seen.
fn faults(catalog: &Service) -> String {
    std::fs::read_to_string(catalog.folder().join("faults")).expect("it is readable")
}

#[test]
fn a_source_in_s3_tables_is_followed_cut_over_and_retired_beside_a_forbidden_namespace() {
    let (place, catalog) = Place::placed_by("s3tables");
    let forbid = |paths: &str| std::fs::write(catalog.folder().join("forbidden"), paths).expect("it can be written");
    let append = |tables: &[&str]| place.run("writers/append_day.py", tables);
    let table = "shop.orders";
    append(&[table, table, "hr.salaries"]);
    forbid("/hr/tables /shop/tables/secret /default/tables/skein_check");
    let legacy = Some(format!("    {}\n", place.connection()));
    let node = place.world.start_with(&Options { legacy, ..Options::default() });
    let cli = &node.cli;
    cli.run(&["connections", "check", "legacy"]).ended_with(0);
    let refusal = cli.run_with(&["apply", "-"], &policy("all", "*.*", "")).ended_with(1).stderr;
    assert!(refusal.contains("hr.*"), "{refusal}");

    let rules =
        "approval: { required: false }\nfollow: { every: 1s, settle: 1s }\ncutover: { quiet: 1s, probation: 1s }";
    cli.apply(&policy("shop", "shop.*", rules));
    cli.expect(table, "committed", "");
    append(&[table, "--empty", "shop.secret"]);
    until("the forbidden table shows the refusal", || {
        cli.run(&["show", "shop.secret", "-o", "json"]).stdout.contains("403 Forbidden").then_some(())
    });
    until("the new rows are published", || (cli.show(table)["row"]["follow"]["rows"] == 6).then_some(()));
    cli.run(&["verify", table]).ended_with(0);
    cli.run(&["cutover", table, "--yes"]).ended_with(3);
    append(&[table]);
    cli.run(&["cutover", table, "--yes", "--confirm"]).ended_with(0);
    let lake = place.world.catalog().display().to_string();
    place.run("iceberg_source.py", &["compare", &lake, "shop.orders=shop.orders"]);

    // A table that Skein cannot see may use the source's files.
    let advice = cli.document(&["retire", table, "--dry-run"])["tables"][0].clone();
    assert!(advice["drop"].is_null() && advice["withheld"].to_string().contains("legacy"), "{advice:#}");
    forbid("");
    until("the probation ends", || (cli.show(table)["next"]["kind"] == "retire").then_some(()));
    let advice = cli.document(&["retire", table, "--yes"])["tables"][0].clone();
    assert_eq!(advice["drop"], "DROP TABLE `shop`.`orders` PURGE;", "{advice:#}");
    assert_eq!(faults(&catalog), "");
    node.stop();
}

#[test]
fn a_table_lives_in_unity_catalog() {
    let (place, _catalog) = Place::placed_by("unity");
    a_table_lives_from_its_copy_to_its_handover(&place, &[]);
}

#[test]
fn a_table_lives_where_lakekeeper_places_it() {
    let (place, _catalog) = Place::placed_by("lakekeeper");
    a_table_lives_from_its_copy_to_its_handover(&place, &[]);
}

/// SeaweedFS numbers the nested fields before the partition column that follows them.
#[test]
fn a_partitioned_table_with_nested_columns_is_published_and_synced_in_seaweedfs() {
    let place = Place::placing_rest_on_s3();
    let table = format!("{}.t", place.database);
    let write = |day: u8| place.world.write(&[(&format!("{}.db/t/dt=2024-01-0{day}/part-0", place.database), ROWS)]);
    write(1);
    write(2);
    let node = place.world.start_with(&Options { lake: Some(place.connection()), ..Options::default() });
    node.cli.migrate(&policy("music", &table, RULES));
    node.cli.expect(&table, "committed", "");
    write(3);
    node.cli.run(&["sync", &table, "--wait"]).ended_with(0);
    place.assert_agrees(&["--sql", "SELECT * FROM source WHERE id > 0"]);

    // A new column must not get the id of a nested field.
    let wider = format!("SELECT *, 'new' AS remark FROM ({ROWS})");
    place.world.write(&[(&format!("{}.db/t/dt=2024-01-04/part-0", place.database), &wider)]);
    node.cli.run(&["sync", &table, "--wait"]).ended_with(3);
    node.cli.run(&["approve", &table, "--yes"]).ended_with(0);
    node.cli.run(&["sync", &table, "--wait"]).ended_with(0);
    node.cli.run(&["verify", &table]).ended_with(0);
    place.assert_agrees(&["--sql", "SELECT * FROM source WHERE id > 0"]);
    node.stop();
}

#[test]
fn a_table_and_its_rejects_are_empty_until_their_commit_and_outlast_a_crash() {
    let (place, catalog) = Place::placed_by("unity");
    let table = format!("{}.t", place.database);
    let write = |day: u8| place.world.write(&[(&format!("{}.db/t/dt=2024-01-0{day}/part-0", place.database), ROWS)]);
    let rows = || -> Value {
        serde_json::from_str(&place.run("checks/placed_rows.py", &[&place.database])).expect("it prints JSON")
    };
    write(1);
    write(2);
    // The catalog loses its answer to the rollback's drop, which the node then waits out.
    let options = Options { lake: Some(place.connection()), tombstone_seconds: Some(2), ..Options::default() };
    let mut node = place.world.start_with(&options);
    node.cli.apply(&policy("music", &table, RULES));
    node.cli.rest();
    assert_eq!(rows(), json!({}), "nothing is created before the approval");

    let hold = catalog.folder().join("hold");
    std::fs::write(&hold, "").expect("it can be written");
    node.cli.run(&["approve", &table, "--yes"]).ended_with(0);
    let began = Instant::now();
    while !catalog.folder().join("held").exists() {
        assert!(began.elapsed() < Duration::from_secs(120), "no commit is sent: {}", node.log());
        std::thread::sleep(Duration::from_millis(20));
    }
    node.kill();
    assert_eq!(rows(), json!({ "t": 0, "t_rejects": 0 }));
    std::fs::remove_file(hold).expect("it is there");
    node = place.world.start_with(&options);
    node.cli.rest();
    node.cli.expect(&table, "committed", "");

    write(3);
    node.cli.run(&["sync", &table, "--wait"]).ended_with(0);
    assert_eq!(rows(), json!({ "t": 27, "t_rejects": 3 }));
    place.assert_agrees(&["--sql", "SELECT * FROM source WHERE id > 0"]);
    node.cli.act("rollback", &table);
    node.cli.expect(&table, "rolled_back", "");
    assert_eq!(rows(), json!({}));
    node.stop();
}
