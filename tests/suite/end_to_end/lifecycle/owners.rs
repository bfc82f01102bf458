//! What belongs to a table's owners stays: their branches, comments and history, and a table that was handed over.

use std::fs;
use std::path::Path;

use serde_json::{Value, json};
use skein_tests::{Cli, World, contents, policy, until};

use super::{NO_APPROVAL, PLAYS, drop_day, followed, sync, three_days, write};

/// Evaluates Python expressions over pyiceberg's `table`; the value of the last.
fn as_owners(world: &World, expressions: &[&str]) -> Value {
    world.outside(&[&["eval", PLAYS], expressions].concat())
}

#[track_caller]
fn assert_refused(cli: &Cli, command: &[&str], why: &str) {
    let answer = cli.run(command);
    assert!(answer.code != 0 && format!("{answer:?}{}", cli.show(PLAYS)).contains(why), "{command:?}: {answer:?}");
}

fn hand_over(cli: &Cli) {
    cli.run(&["cutover", PLAYS, "--yes"]).ended_with(3);
    cli.run(&["cutover", PLAYS, "--yes", "--confirm"]).ended_with(0);
}

#[test]
fn a_restored_ledger_changes_no_table_whose_handover_it_has_forgotten() {
    let world = three_days();
    let node = world.start();
    node.cli.apply(&followed("cutover: { quiet: 1s }"));
    // The backup knows an earlier hand-over of the same snapshot, and its revert.
    hand_over(&node.cli);
    node.cli.run(&["cutover", PLAYS, "--yes", "--revert"]).ended_with(0);
    node.stop();
    let backup = contents(&world.root().join("node/ledger"));
    let node = world.start();
    hand_over(&node.cli);
    node.stop();
    backup.iter().for_each(|(path, bytes)| fs::write(path, bytes).unwrap());
    drop_day(&world, 1);

    let lake = world.tables();
    let node = world.start();
    for command in [
        &["rollback", PLAYS, "--yes", "--partition", "dt=2", "--remove"][..],
        &["verify", PLAYS, "--repair"],
        &["rollback", PLAYS, "--yes"],
        &["sync", PLAYS, "--wait"],
    ] {
        assert_refused(&node.cli, command, "does not know that hand-over");
    }
    node.cli.expect(PLAYS, "paused", "TARGET_MODIFIED");
    assert_eq!(world.tables(), lake);

    as_owners(&world, &["table.transaction().set_properties({'skein.handover': 'reverted'}).commit_transaction()"]);
    node.cli.act("resume", PLAYS);
    sync(&node.cli);
    world.agrees(&[PLAYS], &[]);
}

#[test]
fn rounds_keep_the_owners_comments_properties_and_history() {
    let world = World::empty();
    let nested = ", [{'city': 'Oslo'}] AS places";
    write(&world, &[("dt=1/a", 100)], nested);
    let described = |text: &str| {
        let rules = format!(
            "{NO_APPROVAL}\nfollow: {{ every: 7d, settle: 1s, keep: 1s }}\n\
            schema: {{ describe: [{{ column: id, doc: {text} }}, {{ column: title, doc: {text} }}] }}"
        );
        let target = format!("connection: lake, tableProperties: {{ tier: {text}, domain: {text} }}");
        policy("music", "music.*", &rules).replace("connection: lake", &target)
    };
    let node = world.start();
    node.cli.apply(&described("old"));
    as_owners(
        &world,
        &[
            "table.update_schema().update_column('id', doc='mine').update_column('places.element.city', doc='mine').commit()",
            "table.transaction().set_properties({'tier': 'mine', 'history.expire.min-snapshots-to-keep': '50'}).commit_transaction()",
        ],
    );
    node.cli.apply(&described("new"));
    for path in ["dt=2/a", "dt=3/a"] {
        write(&world, &[(path, 200)], &format!("{nested}, 'calm' AS mood"));
        if path == "dt=2/a" {
            node.cli.run(&["sync", PLAYS, "--wait"]);
            node.cli.approve(PLAYS);
        }
        sync(&node.cli);
    }
    let comments = "[table.schema().find_field(name).doc for name in ['id', 'places.element.city', 'title', 'mood']]";
    let found = format!("[{comments}, table.properties['tier'], table.properties['domain'], len(table.snapshots())]");
    assert_eq!(as_owners(&world, &[&found]), json!([["mine", "mine", "new", null], "mine", "new", 3]));
}

#[test]
fn a_rollback_spares_a_table_with_branches_or_tags_of_others() {
    let world = three_days();
    let node = world.start();
    node.cli.apply(&followed(""));
    node.cli.run(&["verify", PLAYS, "--quick"]).ended_with(0);
    as_owners(
        &world,
        &[
            "table.manage_snapshots().create_tag(table.current_snapshot().snapshot_id, 'closing').commit()",
            "table.manage_snapshots().create_branch(table.current_snapshot().snapshot_id, 'audit').commit()",
            "table.append(table.scan().to_arrow(), branch='audit')",
        ],
    );
    assert_refused(&node.cli, &["rollback", PLAYS, "--yes"], "would be lost: audit, closing");
    as_owners(&world, &["table.manage_snapshots().remove_branch('audit').remove_tag('closing').commit()"]);
    node.cli.act("rollback", PLAYS);
}

#[test]
fn a_retry_spares_a_table_of_rejects_that_others_have_written() {
    let world = three_days();
    let node = world.start();
    let rules = "validate: { rows: [{ sql: id > 100 }] }\nrejects: { maxPercent: 10 }";
    node.cli.apply(&policy("music", "music.*", &format!("{NO_APPROVAL}\n{rules}")));
    world.outside(&["append", "music.plays_rejects"]);
    node.cli.act("rollback", PLAYS);
    node.cli.act("retry", PLAYS);
    node.cli.expect(PLAYS, "paused", "TARGET_MODIFIED");
    assert_eq!(world.tables()["music.plays_rejects"]["rows"], 2);
    world.outside(&["remove", "music.plays_rejects"]);
    node.cli.act("resume", PLAYS);
    node.cli.expect(PLAYS, "committed", "");
}

#[test]
fn compressed_metadata_is_read_and_unreadable_metadata_fails_a_rollback() {
    let world = three_days();
    let node = world.start();
    node.cli.apply(&followed(""));
    let mut metadata = Value::Null;
    for path in ["dt=4/a", "dt=5/a"] {
        write(&world, &[(path, 400)], "");
        sync(&node.cli);
        metadata = world.outside(&["gzip", PLAYS]);
    }
    let metadata = Path::new(metadata.as_str().unwrap());
    let compressed = fs::read(metadata).unwrap();
    for damaged in [&compressed[..40], b"{}"] {
        fs::write(metadata, damaged).unwrap();
        assert_refused(&node.cli, &["rollback", PLAYS, "--yes"], "cannot tell whose table it is");
    }
    fs::write(metadata, compressed).unwrap();
    node.cli.act("rollback", PLAYS);
    assert_eq!(world.tables()[PLAYS]["rows"], 0);
}

#[test]
fn a_restored_ledger_collects_no_file_that_an_earlier_snapshot_has() {
    let world = three_days();
    let node = world.start();
    node.cli.apply(&policy("music", "music.*", ""));
    node.stop();
    let backup = contents(&world.root().join("node/ledger"));
    let node = world.start();
    node.cli.approve(PLAYS);
    node.stop();
    let orphan =
        Path::new(world.tables()[PLAYS]["data_files"][0].as_str().unwrap()).with_file_name("1-0.0-1-9.parquet");
    fs::write(&orphan, "of a failed attempt").unwrap();
    world.outside(&["compact", PLAYS]);
    backup.iter().for_each(|(path, bytes)| fs::write(path, bytes).unwrap());

    let node = world.start();
    node.cli.act("cancel", PLAYS);
    until("the run's folder is collected", || (!orphan.exists()).then_some(()));
    let first = "table.scan(snapshot_id=table.snapshots()[0].snapshot_id).to_arrow().num_rows";
    assert_eq!(as_owners(&world, &[first]), 300);
}
