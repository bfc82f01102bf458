//! Rows go into a table that exists, while others write to it.

use serde_json::{Value, json};
use skein_tests::{Node, Options, World};

use super::{applied, id_of, into, rows};

const TABLE: &str = "shop.stock";
const UPSERT: &str = "ifExists: upsert, upsert: { key: [id], orderBy: [{ column: version, direction: desc }] }";

/// A published table with ids 0 to 5 in two partitions, and a source `shop.news`.
fn stock(news: &[(&str, &str)]) -> (World, Node) {
    let old = |from: u32| format!("SELECT i AS id, 2 AS version, 'old' AS who FROM range({from}, {from} + 3) t(i)");
    let world = World::with(&[("shop.db/stock/day=1/a", &old(0)), ("shop.db/stock/day=2/a", &old(3))]);
    for (folder, values) in news {
        world.write(&[(
            &format!("shop.db/news/{folder}/a"),
            &format!("SELECT *, 'new' AS who FROM (VALUES {values}) t(id, version)"),
        )]);
    }
    let node = world.start();
    applied(&node.cli, &into("stock", TABLE, "name: shop.stock", ""), "committed", "");
    (world, node)
}

/// Plans a change, and returns its id and its notes.
fn planned(node: &Node, mode: &str) -> (String, String) {
    let policy =
        into("news", "shop.news", &format!("name: {TABLE}, {mode}"), "").replace("required: false", "required: true");
    let id = applied(&node.cli, &policy, "approval", "");
    let notes = node.cli.document(&["show", &id, "--plan"])["planned"]["ready"]["notes"].to_string();
    (id, notes)
}

fn short(world: &World) -> String {
    let row = |row: &Value| format!("{}{}", row[0], &row[2].as_str().expect("a string")[..1]);
    rows(world, TABLE).iter().map(row).collect::<Vec<_>>().join(" ")
}

#[test]
fn an_append_and_its_rollback_leave_the_commits_of_others() {
    let (world, node) = stock(&[("day=3", "(7, 1)")]);
    let (id, _) = planned(&node, "ifExists: append");
    world.outside(&["delete", TABLE, "id = 0"]);
    node.cli.approve(&id);
    assert_eq!(short(&world), "1o 2o 3o 4o 5o 7n");
    world.outside(&["delete", TABLE, "id = 4"]);
    node.cli.act("rollback", &id);
    node.cli.expect(&id, "rolled_back", "");
    assert_eq!(short(&world), "1o 2o 3o 5o");
    node.cli.act("retry", &id);
    node.cli.approve(&id);
    assert_eq!(short(&world), "1o 2o 3o 5o 7n");

    world.outside(&["compact", TABLE]);
    node.cli.act("rollback", &id);
    assert_eq!(short(&world), "1o 2o 3o 5o");
}

#[test]
fn partitions_are_replaced_unless_somebody_has_written_to_them_since_the_plan() {
    let (world, node) = stock(&[("day=2", "(8, 1)"), ("day=3", "(9, 1)")]);
    let (id, notes) = planned(&node, "ifExists: replacePartitions");
    assert!(notes.contains("2 partitions are written; 1 data files with 3 rows leave the table"), "{notes}");
    world.outside(&["delete", TABLE, "id = 4"]);
    node.cli.approve(&id);
    node.cli.expect(&id, "paused", "TARGET_MODIFIED");
    node.cli.act("retry", &id);
    world.outside(&["delete", TABLE, "id = 0"]);
    node.cli.approve(&id);
    assert_eq!(short(&world), "1o 2o 8n 9n");
    node.cli.act("rollback", &id);
    assert_eq!(short(&world), "1o 2o 3o 5o");
}

#[test]
fn an_upsert_keeps_the_first_row_of_each_key_and_plans_again_when_it_is_overtaken() {
    let (world, node) = stock(&[("day=3", "(0, 3), (0, 1), (1, 2), (3, 1), (6, 0)")]);
    let (id, notes) = planned(&node, UPSERT);
    assert!(notes.contains("the keys of 3 rows of the table; at most 2 data files with 6 rows"), "{notes}");
    world.outside(&["delete", TABLE, "id = 4"]);
    node.cli.approve(&id);
    assert_eq!(short(&world), "0n 1n 2o 3o 5o 6n");
    let report = node.cli.document(&["report", &id]);
    assert_eq!(
        json!([
            report["migration"]["row"]["run"],
            report["table"]["kept"]["rows"],
            report["table"]["change"]["carriedRows"]
        ]),
        json!([2, 3, 1])
    );
    node.cli.act("rollback", &id);
    assert_eq!(short(&world), "0o 1o 2o 3o 5o");
}

#[test]
fn a_table_is_sorted_in_merging_stages_and_upserted_through_shuffles() {
    let ids = |range: &str, version: u32| {
        format!("SELECT i AS id, {version} AS version, sha256(i::text) AS who FROM range({range}) t(i)")
    };
    let world = World::with(&[
        ("shop.db/stock/a", &ids("0, 300, 3", 2)),
        ("shop.db/stock/b", &ids("1, 300, 3", 2)),
        ("shop.db/stock/c", &ids("2, 300, 3", 2)),
        // The table has this key twice. That is no obstacle, because no upsert has it.
        ("shop.db/stock/d", &ids("1", 2)),
        // Too many keys for the matching batches, unlike those of `few`.
        ("shop.db/many/a", &ids("200, 400", 3)),
        ("shop.db/many/b", &ids("100, 250", 1)),
        ("shop.db/few/a", &ids("390, 410", 4)),
    ]);
    let launcher = ["env", "SKEIN_TEST_GRANULARITY=tiny"].map(str::to_owned).to_vec();
    let node = world.start_with(&Options { launcher, ..Options::default() });
    let upsert = format!("name: {TABLE}, {UPSERT}");
    let steps =
        [("stock", "sortBy: [{ column: id }]", "merge"), ("many", &upsert, "shuffle"), ("few", &upsert, "match")];
    for (name, target, stage) in steps {
        let id = applied(&node.cli, &into(name, &format!("shop.{name}"), target, ""), "committed", "");
        let stages = node.cli.document(&["show", &id, "--plan"])["planned"]["ready"]["stages"].to_string();
        assert!(stages.contains(stage), "{stages}");
        node.cli.run(&["verify", &id]).ended_with(0);
    }
    let version = |id: u32| match id {
        ..200 => 2,
        200..390 => 3,
        390.. => 4,
    };
    let wanted: Vec<Value> = [0].into_iter().chain(0..410).map(|id| json!([id, version(id)])).collect();
    let found: Vec<Value> = rows(&world, TABLE).iter().map(|row| json!([row[0], row[1]])).collect();
    assert_eq!(found, wanted);
}

#[test]
fn a_source_that_does_not_fit_the_table_is_refused_by_column_and_a_missing_table_is_created() {
    let (world, node) = stock(&[("day=3", "(0, 3), (0, 1)")]);
    for (rules, why) in [
        ("drop: [who]", "an upsert would erase its values"),
        ("add: [{ name: extra, type: int }]", "the existing table has no such column"),
        ("cast: [{ column: id, type: string }]", "it is string, and the existing table has bigint"),
    ] {
        let policy = into("news", "shop.news", &format!("name: {TABLE}, {UPSERT}"), &format!("schema: {{ {rules} }}"));
        let answer = node.cli.run_with(&["plan", "-"], &policy);
        assert!(answer.code == 1 && answer.stdout.contains(why), "{}", answer.stdout);
    }
    node.cli.apply(&into("fresh", "shop.news", &format!("name: shop.fresh, {UPSERT}"), ""));
    node.cli.expect(&id_of(&node.cli, "fresh"), "committed", "");
    assert_eq!(json!(rows(&world, "shop.fresh")), json!([[0, 3, "new", "3"]]));
}

#[test]
fn the_first_change_after_an_upgrade_to_format_3_numbers_the_old_rows_too() {
    let (world, node) = stock(&[("day=3", "(7, 1)")]);
    let file = || world.tables()[TABLE]["metadata"].as_str().unwrap().to_owned();
    let metadata = || serde_json::from_slice::<Value>(&std::fs::read(file()).unwrap()).unwrap();
    let mut upgraded = metadata();
    upgraded["format-version"] = json!(3);
    upgraded["next-row-id"] = json!(0);
    std::fs::write(file(), upgraded.to_string()).unwrap();
    let (id, _) = planned(&node, "ifExists: append");
    node.cli.approve(&id);
    node.cli.expect(&id, "committed", "");
    assert_eq!(metadata()["next-row-id"], 7);
    node.cli.act("rollback", &id);
    assert_eq!(short(&world), "0o 1o 2o 3o 4o 5o");
    assert_eq!(metadata()["next-row-id"], 7, "the old rows keep their ids");
}

/// Another job appends a row with an old version to the first partition.
fn append(world: &World, id: u32) {
    let row = format!("[dict(id={id}, version=0, who='job', day='1')]");
    let rows = format!("table.schema().as_arrow().empty_table().from_pylist({row}, table.schema().as_arrow())");
    world.outside(&["eval", TABLE, &format!("table.append({rows})")]);
}

#[test]
fn an_upsert_is_not_rolled_back_while_that_would_leave_a_key_twice() {
    let (world, node) = stock(&[("day=3", "(0, 3)")]);
    let id = applied(&node.cli, &into("news", "shop.news", &format!("name: {TABLE}, {UPSERT}"), ""), "committed", "");
    let is_refused = |options: &[&str]| {
        let answer = node.cli.run(&[&["rollback", &id, "--yes"], options].concat()).ended_with(1);
        assert!(answer.stderr.contains("it would leave a key twice"), "{}", answer.stderr);
    };
    append(&world, 0);
    is_refused(&[]);
    world.outside(&["delete", TABLE, "who = 'job'"]);
    append(&world, 9);
    node.cli.act("rollback", &id);
    assert_eq!(short(&world), "0o 1o 2o 3o 4o 5o 9j");

    // The job's row loses against the source's, so a rollback would return both earlier rows.
    node.cli.act("retry", &id);
    node.cli.expect(&id, "committed", "");
    append(&world, 0);
    node.cli.run(&["sync", &id, "--wait"]).ended_with(0);
    is_refused(&[]);
    is_refused(&["--partition", "day=3", "--remove"]);
    assert_eq!(short(&world), "0n 1o 2o 3o 4o 5o 9j");
}

#[test]
fn resuming_a_replaced_partition_asks_before_it_displaces_later_rows_of_others() {
    let (world, node) = stock(&[("day=1", "(7, 1)")]);
    let policy = into("news", "shop.news", &format!("name: {TABLE}, ifExists: replacePartitions"), "");
    let id = applied(&node.cli, &policy.replace("maxRemovedPercent: 100", "maxRemovedPercent: 90"), "committed", "");
    node.cli.run(&["rollback", &id, "--partition", "day=1", "--remove", "--yes"]).ended_with(0);
    append(&world, 9);
    node.cli.run(&["resume", &id]);
    node.cli.run(&["sync", &id, "--wait"]).ended_with(3);
    assert_eq!(short(&world), "0o 1o 2o 3o 4o 5o 9j");
    let question = node.cli.show(&id)["row"]["follow"]["question"].to_string();
    assert!(question.contains("displace 4 rows that other writers added"), "{question}");
    node.cli.approve(&id);
    node.cli.run(&["sync", &id, "--wait"]).ended_with(0);
    assert_eq!(short(&world), "3o 4o 5o 7n");
}

#[test]
fn damage_to_the_rows_that_an_upsert_carried_over_is_a_difference_that_no_quick_verification_clears() {
    let (world, node) = stock(&[("day=1", "(1, 3)")]);
    let id = applied(&node.cli, &into("news", "shop.news", &format!("name: {TABLE}, {UPSERT}"), ""), "committed", "");
    let files = world.tables()[TABLE]["data_files"].take();
    let files = files.as_array().unwrap().iter().map(|file| file.as_str().unwrap());
    let written: Vec<_> =
        files.filter(|file| file.contains(&id)).map(|file| (file, std::fs::read(file).unwrap())).collect();
    assert_eq!(written.len(), 2, "one file has the new row, and one the other rows of the file that it replaced");

    for (file, intact) in written {
        let mut damaged = intact.clone();
        damaged[4..44].fill(0xFF);
        std::fs::write(file, damaged).unwrap();
        node.cli.run(&["verify", &id]).ended_with(3);
        node.cli.run(&["verify", &id, "--quick"]).ended_with(3);
        assert_eq!(node.cli.phase(&id), "paused");

        std::fs::write(file, intact).unwrap();
        node.cli.run(&["verify", &id]).ended_with(0);
    }
}

#[test]
fn a_verification_leaves_a_table_paused_whose_owners_have_changed_its_partitioning() {
    let (world, node) = stock(&[("day=3", "(7, 1)")]);
    let id = applied(
        &node.cli,
        &into("news", "shop.news", &format!("name: {TABLE}, ifExists: append"), ""),
        "committed",
        "",
    );
    world.outside(&["eval", TABLE, "table.update_spec().add_identity('who').commit()"]);
    node.cli.run(&["sync", &id, "--wait"]).ended_with(3);
    node.cli.run(&["verify", &id]);
    node.cli.expect(&id, "paused", "TARGET_MODIFIED");
}
