//! Damaged data files are found whatever the source and the table's owners do meanwhile.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use skein_tests::{World, policy, until};

use super::verifying::{assert_repaired, verify};
use super::{NO_APPROVAL, PLAYS, follow, followed, rows, sync, three_days, write};

fn live_file(world: &World) -> PathBuf {
    world.tables()[PLAYS]["data_files"][0].as_str().expect("a location").trim_start_matches("file://").into()
}

/// Overwrites bytes of the first page, and keeps the length.
fn corrupt(file: &Path) {
    let mut bytes = fs::read(file).expect("it is there");
    bytes[20..70].fill(0xff);
    fs::write(file, bytes).expect("it can be written");
}

fn source_file(world: &World, day: u32) -> PathBuf {
    world.warehouse().join(format!("music.db/plays/dt={day}/a"))
}

fn unfollowed(more: &str) -> String {
    policy("music", "music.*", &format!("{NO_APPROVAL}\n{more}"))
}

#[test]
fn a_corrupt_file_ends_a_cutover_when_the_source_was_touched_and_when_it_breaks_after_the_verification() {
    let world = three_days();
    let node = world.start();
    let cutover = |more: &[&str], code| {
        node.cli.run(&[&["cutover", PLAYS, "--yes", "-o", "json"], more].concat()).ended_with(code).json()
    };
    node.cli.apply(&followed("cutover: { quiet: 1s }"));
    until("the first poll has ended", || follow(&node.cli)["asOf"].as_u64());
    corrupt(&live_file(&world));
    for day in 1..=3 {
        fs::set_permissions(source_file(&world, day), fs::Permissions::from_mode(0o444)).unwrap();
    }
    assert_eq!(cutover(&[], 3)["step"], "aborted");
    assert_repaired(&world, &node.cli);

    assert_eq!(cutover(&[], 3)["waitsFor"], "confirm");
    corrupt(&live_file(&world));
    assert_eq!(cutover(&["--confirm"], 3)["step"], "aborted");
    node.cli.expect(PLAYS, "paused", "DIFFERENCE");
}

#[test]
fn under_keep_one_a_new_partition_is_only_behind_and_hides_no_lost_file() {
    let rule = "clean: [{ keepOne: { key: [id], orderBy: [{ column: dt, direction: desc }] } }]";
    for document in [unfollowed(rule), followed(rule)] {
        let world = three_days();
        let node = world.start();
        node.cli.apply(&document);
        sync(&node.cli);
        write(&world, &[("dt=4/a", 150)], "");
        assert_eq!(verify(&node.cli, &[], 3)["result"], "behind");
        fs::remove_file(live_file(&world)).unwrap();
        assert_eq!(verify(&node.cli, &[], 3)["result"], "differs");
    }
}

#[test]
fn a_compacted_file_that_is_lost_or_corrupt_differs_and_only_its_partition_is_copied_again() {
    let world = three_days();
    let node = world.start();
    node.cli.apply(&unfollowed(""));
    world.outside(&["compact", PLAYS]);
    fs::remove_file(live_file(&world)).unwrap();
    assert_eq!(verify(&node.cli, &[], 3)["result"], "differs");
    assert_repaired(&world, &node.cli);

    world.outside(&["compact", PLAYS]);
    corrupt(&live_file(&world));
    assert!(verify(&node.cli, &[], 3)["summary"].to_string().contains("cannot be decoded"));
    assert_repaired(&world, &node.cli);
    assert_eq!(node.cli.document(&["rounds", PLAYS])[0]["rowsAdded"], 100);
}

#[test]
fn an_adopted_file_that_is_rewritten_at_its_size_differs_and_never_returns() {
    let world = three_days();
    let node = world.start();
    node.cli.apply(&unfollowed("strategy: adopt"));
    let length = || fs::metadata(source_file(&world, 1)).unwrap().len();
    let before = length();
    world.write(&[("music.db/plays/dt=1/a", &rows(100, "").replace("song", "tune"))]);
    assert_eq!(length(), before);
    let summary = verify(&node.cli, &[], 3)["summary"].to_string();
    assert!(summary.contains("different: dt=1") && summary.contains("other rows"), "{summary}");

    node.cli.run(&["retry", PLAYS]).ended_with(0);
    sync(&node.cli);
    let refused = node.cli.run(&["rollback", PLAYS, "--partition", "dt=1", "--yes"]).ended_with(1);
    assert!(refused.stderr.contains("STAGED_FILE_CHANGED"), "{refused:?}");
    world.agrees(&[PLAYS], &[]);
}

#[test]
fn an_adopted_file_that_a_compaction_of_the_source_has_replaced_leaves_the_table() {
    let world = World::empty();
    write(&world, &[("dt=1/a", 100)], "");
    let node = world.start();
    node.cli.apply(&unfollowed("strategy: adopt"));
    fs::rename(source_file(&world, 1), source_file(&world, 1).with_file_name("b")).unwrap();
    sync(&node.cli);
    world.agrees(&[PLAYS], &[]);
}
