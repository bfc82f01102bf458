//! Sources that change after their publication: `sync`, rounds, approvals, and a retry that keeps batches.

use std::fs;

use serde_json::{Value, json};
use skein_tests::{contents, policy, sized, until};

use super::{NO_APPROVAL, PLAYS, drop_day, follow, followed, rows, sync, three_days, write};

#[test]
fn plan_tells_that_a_table_published_without_follow_is_behind_and_sync_catches_up() {
    let world = three_days();
    let (node, music) = (world.start(), policy("music", "music.*", NO_APPROVAL));
    node.cli.apply(&music);
    write(&world, &[("dt=4/a", 400), ("dt=2/a", 900)], "");
    let plan = node.cli.run_with(&["plan", "-"], &music).ended_with(0);
    assert!(plan.stdout.contains("music.plays is published, and 2 partitions behind its source"), "{}", plan.stdout);
    assert_eq!(sync(&node.cli)["partitions"], json!({ "added": ["dt=4"], "changed": ["dt=2"], "dropped": [] }));
    world.agrees(&[PLAYS], &[]);
    assert_eq!(node.cli.run_with(&["plan", "-", "-o", "json"], &music).json()["behind"], json!([]));

    let metadata = world.tables()[PLAYS]["metadata"].clone();
    assert!(
        node.cli.run(&["report", PLAYS]).stdout.contains(metadata.as_str().unwrap()),
        "readers get the newest rows"
    );

    let before = contents(&world.lake());
    assert_eq!(sync(&node.cli)["number"], 1);
    assert!(contents(&world.lake()) == before, "a sync of an unchanged source writes nothing");
    node.cli.run(&["bundle", PLAYS, "--file", &world.root().join("evidence.zip").display().to_string()]).ended_with(0);
    node.cli.act("rollback", PLAYS);
    node.cli.expect(PLAYS, "rolled_back", "");
    node.cli.act("retry", PLAYS);
    world.agrees(&[PLAYS], &[]);
}

#[test]
fn a_round_touches_only_the_partitions_that_changed_in_both_format_versions() {
    for version in [2, 3] {
        let world = three_days();
        let node = world.start();
        node.cli
            .apply(&followed("").replace("connection: lake", &format!("connection: lake, formatVersion: {version}")));
        write(&world, &[("dt=1/late", 150), ("dt=2/a", 900), ("dt=4/a", 400)], "");
        drop_day(&world, 3);
        let round = sync(&node.cli);
        assert_eq!([&round["rowsAdded"], &round["rowsRemoved"], &round["rows"]], [300, 200, 400], "{round:#}");
        assert_eq!(round["evidence"]["found"], round["evidence"]["expected"]);
        world.agrees(&[PLAYS], &[]);

        let day = world.warehouse().join("music.db/plays/dt=4");
        fs::rename(day.join("a"), day.join("compacted")).unwrap();
        assert_eq!(sync(&node.cli)["snapshot"], Value::Null, "the same rows need no snapshot");
        assert_eq!(world.tables()[PLAYS]["snapshots"], 2);
    }
}

#[test]
fn a_late_duplicate_is_removed_among_the_rows_that_were_published_before() {
    let world = three_days();
    let node = world.start();
    node.cli.apply(&followed("clean: [{ dropDuplicates: exact }]"));
    write(&world, &[("dt=1/again", 100), ("dt=1/late", 150)], "");
    assert_eq!(sync(&node.cli)["rowsRemoved"], 100);
    world.agrees(&[PLAYS], &["--distinct"]);

    node.cli.apply(&followed("clean: [{ keepOne: { key: [id], orderBy: [{ column: dt, direction: desc }] } }]"));
    assert_eq!(sync(&node.cli)["rows"], 300, "new rules reach the published table");
    write(&world, &[("dt=5/a", 100)], "");
    assert_eq!(sync(&node.cli)["rows"], 300);
    let count = |day: &str| world.outside(&["count", PLAYS, &format!("dt = '{day}'")]);
    assert_eq!([count("1"), count("5")], [0, 100], "a key spans partitions");
}

#[test]
fn a_new_column_and_a_large_drop_wait_for_an_approval() {
    let world = three_days();
    let node = world.start();
    node.cli.apply(&followed(""));
    write(&world, &[("dt=4/a", 400)], ", i % 5 AS stars");
    let asked = node.cli.run(&["sync", PLAYS, "--wait"]).ended_with(3);
    assert!(asked.stdout.contains("the source has new columns: stars"), "{}", asked.stdout);
    let difference = node.cli.run(&["show", PLAYS, "--diff"]).ended_with(2).stdout;
    assert!(
        difference.contains("+ stars  bigint, from stars") && difference.contains("partition dt=4 added"),
        "{difference}"
    );
    assert_eq!(world.tables()[PLAYS]["rows"], 300);
    node.cli.approve(PLAYS);
    assert_eq!(sync(&node.cli)["rowsAdded"], 100, "files without the column are not copied again");
    world.agrees(&[PLAYS], &[]);
    let unchanged = node.cli.run(&["show", PLAYS, "--diff"]).ended_with(0).stdout;
    assert!(unchanged.contains("The columns, rules and checks are the same."), "{unchanged}");

    drop_day(&world, 1);
    drop_day(&world, 2);
    node.cli.run(&["sync", "--policy", "music", "--wait"]).ended_with(3);
    let plan = node.cli.run(&["show", PLAYS, "--plan"]).ended_with(0).stdout;
    assert!(plan.lines().any(|line| line.starts_with("dropped") && line.ends_with("dt=1, dt=2")), "{plan}");
    assert_eq!(
        follow(&node.cli)["question"],
        "2 of 4 partitions are gone from the source; it would remove 200 of 400 rows (50 %)"
    );
    node.cli.run(&["reject", PLAYS, "--yes"]).ended_with(0);
    node.cli.expect(PLAYS, "paused", "BY_REQUEST");
    node.cli.run(&["sync", "--policy", "music"]).ended_with(1);
    assert_eq!(world.tables()[PLAYS]["rows"], 400);
}

#[test]
fn a_partition_with_a_staging_folder_waits_and_a_missing_table_is_no_drop() {
    let world = three_days();
    let (node, table) = (world.start(), world.warehouse().join("music.db/plays"));
    node.cli.apply(&policy("music", "music.*", &format!("{NO_APPROVAL}\nfollow: {{ every: 1s, settle: 1s }}")));
    fs::create_dir_all(table.join("dt=4/_temporary/0")).unwrap();
    write(&world, &[("dt=4/a", 400), ("dt=5/a", 500)], "");
    until("the finished partition is published", || (follow(&node.cli)["rows"] == 400).then_some(()));
    node.cli.run(&["sync", PLAYS, "--wait"]).ended_with(3);
    assert!(node.cli.run(&["list"]).stdout.contains("1 partition behind"));
    fs::remove_dir_all(table.join("dt=4/_temporary")).unwrap();
    until("the other one is published", || (follow(&node.cli)["rows"] == 500).then_some(()));

    let away = world.root().join("unmounted");
    fs::rename(&table, &away).unwrap();
    until("the poll's failure is shown", || follow(&node.cli)["problem"]["code"].as_str().map(drop));
    assert_eq!(world.tables()[PLAYS]["rows"], 500);
    fs::rename(&away, &table).unwrap();
    world.write(&[("music.db/songs/a", &rows(0, ""))]);
    until("the new table is published", || {
        (node.cli.document(&["list", "--phase", "committed"])["total"] == 2).then_some(())
    });
    world.agrees(&[PLAYS, "music.songs"], &[]);
}

#[test]
fn a_lake_or_a_source_whose_disk_is_not_mounted_is_waited_for() {
    let world = three_days();
    let node = world.start();
    let spec = format!("{NO_APPROVAL}\nrun: {{ attempts: 1 }}\nfollow: {{ every: 1s, settle: 1s }}");
    node.cli.apply(&policy("music", "music.*", &spec));
    let away = world.root().join("unmounted");
    let until_named = |connection: &str| {
        let named = format!("connection {connection} is unavailable");
        until("the outage is named", || node.cli.status()["trouble"].to_string().contains(&named).then_some(()));
    };

    fs::rename(world.lake(), &away).unwrap();
    write(&world, &[("dt=4/a", 400)], "");
    world.write(&[("music.db/songs/a", &rows(0, ""))]);
    until("both tables wait", || (node.cli.status()["waitingForOutages"] == 2).then_some(()));
    until_named("lake");
    assert!(node.cli.run(&["connections", "check", "lake"]).ended_with(1).stdout.contains("missing or empty"));
    assert!(!world.lake().exists());
    fs::rename(&away, world.lake()).unwrap();
    until("the work goes on", || {
        (follow(&node.cli)["rows"] == 400 && node.cli.status()["phases"]["committed"] == 2).then_some(())
    });
    assert!(node.log().contains("the work no longer waits for the connection"));

    fs::rename(world.warehouse(), &away).unwrap();
    fs::create_dir(world.warehouse()).unwrap();
    until_named("legacy");
    assert_ne!(node.cli.run(&["verify", PLAYS]).code, 0);
    assert_eq!(follow(&node.cli)["verified"]["result"], "unknown");
    assert_eq!(world.tables()[PLAYS]["rows"], 400);
    fs::rename(&away, world.warehouse()).unwrap();
    until("the outage is over", || node.cli.status()["trouble"].is_null().then_some(()));
    world.agrees(&[PLAYS, "music.songs"], &[]);
}

#[test]
fn the_metadata_of_a_table_stops_growing_with_the_rounds_and_no_published_file_is_deleted() {
    let world = three_days();
    let (node, table) = (world.start(), world.warehouse().join("music.db/plays"));
    node.cli.apply(&followed("").replace("settle: 1s", "settle: 1s, keep: 1s"));
    let rounds = sized(55, 160);
    for day in 10..10 + rounds {
        fs::create_dir(table.join(format!("dt={day}"))).unwrap();
        fs::copy(table.join("dt=1/a"), table.join(format!("dt={day}/a"))).unwrap();
        node.cli.run(&["sync", PLAYS, "--wait"]).ended_with(0);
    }
    world.agrees(&[PLAYS], &[]);
    let metadata = contents(&world.lake().join("music/plays/metadata"));
    let count = |ending: &str| metadata.keys().filter(|path| path.to_string_lossy().ends_with(ending)).count();
    assert_eq!(count(".metadata.json"), rounds + 1);
    let lists = metadata.keys().filter(|path| path.to_string_lossy().contains("snap-"));
    assert_eq!(lists.count(), rounds + 1);
    let (_, newest) = metadata.iter().rfind(|(path, _)| path.to_string_lossy().ends_with(".metadata.json")).unwrap();
    let newest: serde_json::Value = serde_json::from_slice(newest).unwrap();
    assert_eq!(newest["metadata-log"].as_array().unwrap().len(), 10);
    assert!(newest["snapshots"].as_array().unwrap().len() < rounds / 2);
    let kept = node.cli.document(&["rounds", PLAYS, "--limit", "1000"]);
    assert_eq!(kept.as_array().unwrap().len(), rounds.min(100));
}
