//! Tables that share files with their source: adoption, and all that may follow it.

use std::fs;

use serde_json::{Value, json};
use skein_tests::{World, contents, policy, until};

use super::{NO_APPROVAL, PLAYS, rows, sync, three_days, write};

fn adopting(more: &str) -> String {
    policy("music", "music.*", &format!("{NO_APPROVAL}\nstrategy: adopt\n{more}"))
}

/// The source's files that the table refers to, by their paths within the source.
fn shared(world: &World) -> Vec<String> {
    let (tables, source) = (world.tables(), format!("{}/music.db/plays/", world.warehouse().display()));
    let files = tables[PLAYS]["data_files"].as_array().expect("a list").iter().filter_map(Value::as_str);
    let mut shared: Vec<String> = files.filter_map(|file| file.strip_prefix(&source)).map(str::to_owned).collect();
    shared.sort();
    shared
}

#[test]
fn files_that_iceberg_reads_as_hive_does_stay_and_the_other_partitions_are_copied() {
    let world = three_days();
    world.write(&[("music.db/plays/dt=4/a", &rows(400, "").replace("AS title", "AS \"Title\""))]);
    write(&world, &[("dt=5/a", 0)], ", 1 AS dropped");
    let columns = json!({ "id": "bigint", "title": "string" });
    let table =
        json!({ "columns": columns, "partition_columns": { "dt": "string" }, "location": "warehouse/music.db/plays" });
    world.describe(&json!({ "database": "music", "tables": { "plays": table } }));
    let (node, source) = (world.start(), contents(&world.warehouse()));
    let copying = node.cli.run_with(&["plan", "-"], &policy("music", "music.*", "")).ended_with(2).stdout;
    assert!(copying.contains("`strategy: adopt` would not copy"), "{copying}");

    node.cli.apply(&adopting("accept: [missingColumns]"));
    let plan = node.cli.run(&["show", PLAYS, "--plan"]).ended_with(0).stdout;
    for told in ["spells the column title otherwise: dt=4", "which the table lacks: dt=5", "must stay", "purge_table"] {
        assert!(plan.contains(told), "{told}: {plan}");
    }
    assert_eq!(shared(&world), ["dt=1/a", "dt=2/a", "dt=3/a"]);
    assert_eq!(
        [
            &world.outside(&["count", PLAYS, "id >= 250 and title = 'song 0'"]),
            &world.outside(&["count", PLAYS, "dt = '2'"])
        ],
        [37, 100]
    );
    node.cli.run(&["verify", PLAYS]).ended_with(0);
    node.cli.run(&["rollback", PLAYS, "--yes"]).ended_with(0);
    node.cli.expect(PLAYS, "rolled_back", "");
    assert!(contents(&world.warehouse()) == source);
}

#[test]
fn a_file_whose_stored_values_are_not_those_that_hive_shows_is_copied() {
    let world = World::with(&[("music.db/plays/a", "SELECT 'longer than four' AS title")]);
    let table =
        json!({ "columns": { "title": "varchar(4)" }, "location": "warehouse/music.db/plays", "type": "EXTERNAL" });
    world.describe(&json!({ "database": "music", "tables": { "plays": table } }));
    let node = world.start();
    node.cli.apply(&adopting("accept: [shortenedValues=100%]"));
    assert_eq!((shared(&world), world.outside(&["count", PLAYS, "title = 'long'"])), (vec![], json!(1)));
}

#[test]
fn a_file_is_adopted_only_if_readers_can_trust_its_footer() {
    let world = World::empty();
    let folder = world.warehouse().join("music.db").display().to_string();
    let reasons = world.readers.document("footers.py", &["write", &folder]);
    let node = world.start();
    node.cli.apply(&adopting(""));
    let mut wrong = Vec::new();
    for (name, reason) in reasons.as_object().unwrap() {
        let table = format!("music.{name}");
        let checks = &node.cli.document(&["report", &table])["table"]["checks"];
        let told = format!("{checks} {}", node.cli.run(&["show", &table, "--plan"]).ended_with(0).stdout);
        let written = contents(&world.lake().join("music").join(name));
        let is_copied = written.keys().any(|file| file.extension().is_some_and(|ending| ending == "parquet"));
        if is_copied != reason.is_string() || !told.contains(reason.as_str().unwrap_or_default()) {
            wrong.push(format!("{name}: copied is {is_copied}, with {checks}"));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
    let catalog = world.catalog().display().to_string();
    assert_eq!(world.readers.document("footers.py", &["check", &folder, &catalog]), json!([]));
}

#[test]
fn an_adopted_table_is_synced_and_detached_and_then_needs_its_source_no_more() {
    let world = three_days();
    let node = world.start();
    node.cli.apply(&adopting(""));
    world.agrees(&[PLAYS], &[]);
    write(&world, &[("dt=4/a", 400)], "");
    sync(&node.cli);
    assert_eq!(shared(&world), ["dt=1/a", "dt=2/a", "dt=3/a"]);

    let source = contents(&world.warehouse());
    node.cli.run(&["detach", PLAYS]).ended_with(0);
    assert!(shared(&world).is_empty() && contents(&world.warehouse()) == source);
    world.agrees(&[PLAYS], &[]);
    node.cli.run(&["verify", PLAYS]).ended_with(0);
    assert!(node.cli.run(&["detach", PLAYS]).ended_with(1).stderr.contains("shares no file"));
    fs::remove_dir_all(world.warehouse().join("music.db")).unwrap();
    assert_eq!(world.outside(&["count", PLAYS, "title is not null"]), 400);
}

#[test]
fn a_shared_file_that_was_overwritten_is_found_by_a_verification_and_never_restored() {
    let world = three_days();
    let node = world.start();
    node.cli.apply(&adopting(""));
    world.write(&[("music.db/plays/dt=2/a", "SELECT 1::BIGINT AS id, 'other' AS title")]);
    let found = node.cli.run(&["verify", PLAYS]);
    assert!(found.code != 0 && format!("{found:?}").contains("dt=2"), "{found:?}");
    node.cli.run(&["verify", PLAYS, "--repair"]).ended_with(0);
    let refused = node.cli.run(&["rollback", PLAYS, "--partition", "dt=2", "--yes"]);
    assert_ne!(refused.code, 0, "the file that it would go back to is another one now: {refused:?}");
    world.agrees(&[PLAYS], &[]);
}

#[test]
fn a_source_whose_files_are_shared_is_retired_without_commands_that_delete_them() {
    let world = three_days();
    let node = world.start();
    node.cli.apply(&adopting("cutover: { quiet: 1s, probation: 1s }"));
    node.cli.run(&["cutover", PLAYS, "--yes"]).ended_with(3);
    node.cli.run(&["cutover", PLAYS, "--yes", "--confirm"]).ended_with(0);
    assert!(node.cli.run(&["detach", PLAYS]).ended_with(1).stderr.contains("rewrite_data_files"));
    let retired = until("the probation ends", || {
        Some(node.cli.run(&["retire", PLAYS, "--yes"])).filter(|answer| answer.code == 0)
    });
    assert!(!retired.stdout.contains("rm ") && retired.stdout.contains("3 "), "{retired:?}");
    world.agrees(&[PLAYS], &[]);
}
