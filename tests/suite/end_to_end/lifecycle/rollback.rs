//! Rollbacks of partitions, of rounds and of waves.

use std::fs;

use skein_tests::{World, contents, policy};

use super::{NO_APPROVAL, PLAYS, drop_day, follow, followed, sync, three_days, write};

fn count(world: &World, filter: &str) -> u64 {
    world.outside(&["count", PLAYS, filter]).as_u64().expect("a count")
}

#[test]
fn a_partition_goes_back_in_one_commit_and_stays_there_until_it_is_resumed() {
    let world = three_days();
    let node = world.start();
    node.cli.apply(&followed(""));
    write(&world, &[("dt=2/a", 900), ("dt=4/a", 400)], "");
    sync(&node.cli);
    let preview = node.cli.run(&["rollback", PLAYS, "--partition", "dt=2", "--dry-run"]).ended_with(0).stdout;
    assert!(preview.contains("back to its state before round 1: 100 rows in place of 100"), "{preview}");
    assert_eq!(count(&world, "id >= 900"), 100);

    node.cli.run(&["rollback", PLAYS, "--partition", "dt=2", "--yes"]).ended_with(0);
    assert_eq!(world.tables()[PLAYS]["snapshots"], 3);
    write(&world, &[("dt=5/a", 500)], "");
    node.cli.run(&["sync", PLAYS, "--wait"]);
    assert_eq!(
        [count(&world, "dt = '2' and id < 300"), count(&world, "id >= 900"), count(&world, "id >= 400")],
        [100, 0, 200]
    );
    assert_eq!(follow(&node.cli)["held"], 1);
    assert!(node.cli.run(&["verify", PLAYS]).ended_with(3).stdout.contains("dt=2: it is rolled back"));

    node.cli.act("resume", PLAYS);
    sync(&node.cli);
    node.cli.run(&["verify", PLAYS]).ended_with(0);
    world.agrees(&[PLAYS], &[]);
}

#[test]
fn a_round_is_undone_whole_and_not_past_a_later_change() {
    let world = three_days();
    let node = world.start();
    node.cli.apply(&followed(""));
    write(&world, &[("dt=1/late", 150), ("dt=4/a", 400)], "");
    drop_day(&world, 3);
    sync(&node.cli);
    write(&world, &[("dt=4/a", 900)], "");
    sync(&node.cli);
    let refused = node.cli.run(&["rollback", PLAYS, "--round", "1", "--yes"]).ended_with(1).stderr;
    assert!(refused.contains("round 2 has changed dt=4 since"), "{refused}");
    world.outside(&["compact", PLAYS]);
    for round in ["2", "1"] {
        node.cli.run(&["rollback", PLAYS, "--round", round, "--yes"]).ended_with(0);
    }
    assert_eq!(["1", "2", "3", "4"].map(|day| count(&world, &format!("dt = '{day}'"))), [100, 100, 100, 0]);
}

#[test]
fn a_partition_leaves_a_table_that_was_published_without_follow() {
    let world = three_days();
    let node = world.start();
    node.cli.apply(&policy("music", "music.*", NO_APPROVAL));
    let unknown = node.cli.run(&["rollback", PLAYS, "--partition", "dt=9", "--yes"]).ended_with(1).stderr;
    assert!(unknown.contains("no partition dt=9; one is dt=3"), "{unknown}");
    node.cli.run(&["rollback", PLAYS, "--partition", "dt=2", "--remove", "--yes"]).ended_with(0);
    assert_eq!([count(&world, "dt = '2'"), count(&world, "id >= 0")], [0, 200]);
    assert!(
        node.cli.run(&["wait", "music"]).ended_with(3).stderr.contains("1 table has partitions that are rolled back")
    );
    node.cli.run(&["sync", PLAYS, "--wait"]).ended_with(3);
    node.cli.act("resume", PLAYS);
    sync(&node.cli);
    world.agrees(&[PLAYS], &[]);
}

#[test]
fn a_partition_can_be_named_as_its_folder_is() {
    let world = three_days();
    write(&world, &[("dt=us%2Feast/a", 400)], "");
    let node = world.start();
    node.cli.apply(&policy("music", "music.*", NO_APPROVAL));
    node.cli.run(&["rollback", PLAYS, "--partition", "dt=us%2Feast", "--remove", "--yes"]).ended_with(0);
    assert_eq!([count(&world, "dt = 'us/east'"), count(&world, "id >= 0")], [0, 300]);
}

#[test]
fn a_rollback_is_refused_when_the_earlier_files_are_gone_or_others_have_written() {
    let world = three_days();
    let node = world.start();
    node.cli.apply(&followed(""));
    let first = contents(&world.lake().join("music/plays/data"));
    write(&world, &[("dt=1/a", 700), ("dt=2/a", 800), ("dt=3/a", 900)], "");
    sync(&node.cli);
    first.keys().for_each(|file| fs::remove_file(file).unwrap());
    let refused = node.cli.run(&["rollback", PLAYS, "--partition", "dt=2", "--yes"]).ended_with(1).stderr;
    assert!(refused.contains("STAGED_FILE_CHANGED"), "{refused}");
    world.agrees(&[PLAYS], &[]);

    world.outside(&["append", PLAYS]);
    let refused = node.cli.run(&["rollback", PLAYS, "--partition", "dt=2", "--remove", "--yes"]).ended_with(1).stderr;
    assert!(refused.contains("TARGET_MODIFIED"), "{refused}");
    assert_eq!(count(&world, "id >= 0"), 301);
}

#[test]
fn a_wave_is_shown_first_and_rolled_back_by_its_label() {
    let world = three_days();
    world.write(&[("music.db/songs/a", "SELECT 1 AS id")]);
    let node = world.start();
    node.cli.apply(&policy("music", "music.*", NO_APPROVAL));
    let preview = node.cli.run(&["rollback", "--label", "wave=3", "--dry-run"]).ended_with(0).stdout;
    assert!(preview.contains(PLAYS) && preview.contains("music.songs") && preview.contains("300"), "{preview}");
    node.cli.expect(PLAYS, "committed", "");
    node.cli.run(&["rollback", "--label", "wave=3", "--yes"]).ended_with(0);
    node.cli.expect("music.songs", "rolled_back", "");
}

#[test]
fn a_rollback_of_a_policy_includes_paused_tables_and_commands_name_the_tables_that_they_skip() {
    let world = three_days();
    world.write(&[("music.db/songs/a", "SELECT 1 AS id")]);
    let node = world.start();
    node.cli.apply(&policy("music", "music.*", &format!("{NO_APPROVAL}\nfollow: {{ every: 1h, settle: 1s }}")));
    node.cli.act("pause", PLAYS);
    let paused = node.cli.run(&["pause", "--policy", "music", "--yes", "-o", "json"]).ended_with(0).json();
    assert!(paused["done"] == 1 && paused["skipped"][0]["dataset"] == PLAYS, "{paused:#}");
    node.cli.act("resume", "music.songs");

    node.cli.run(&["rollback", "--policy", "music", "--yes"]).ended_with(0);
    node.cli.expect(PLAYS, "rolled_back", "");
    node.cli.expect("music.songs", "rolled_back", "");
    for verb in ["sync", "verify", "cutover", "retire", "resume", "cancel", "approve", "rollback"] {
        let answer = node.cli.run(&[verb, "--policy", "music", "-o", "json"]).ended_with(1);
        assert!(answer.stderr.contains("2 skipped: music.plays, music.songs"), "{verb}: {}", answer.stderr);
        assert!(answer.json()["skipped"][1]["why"].to_string().contains("rolled back"), "{verb}: {}", answer.stdout);
    }
}
