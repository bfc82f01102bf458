//! Several policies of one ledger append one source to one table.

use skein_tests::{Cli, World, policy};

const PLAYS: &str = "music.plays";
const NO_APPROVAL: &str = "approval: { required: false }";
const HUNDRED_ROWS: &str = "SELECT i AS id FROM range(100) t(i)";

fn append(name: &str, window: &str, more: &str) -> String {
    policy(name, PLAYS, more)
        .replace("connection: legacy,", &format!("connection: legacy, partitions: \"{window}\","))
        .replace("connection: lake", "connection: lake, ifExists: append")
}

/// Returns the refusal.
#[track_caller]
fn assert_refused(cli: &Cli, name: &str, other: &str) -> String {
    let answer = cli.run(&["wait", "--policy", name]).ended_with(3);
    let said = format!("{}{}", answer.stdout, answer.stderr).split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(said.contains("TARGET_COLLISION"), "{said}");
    assert!(said.contains(&format!("policy {other} has already loaded")), "{said}");
    said
}

#[test]
fn no_source_file_is_appended_by_two_policies() {
    let world = World::with(&[("music.db/plays/dt=1/a", HUNDRED_ROWS), ("music.db/plays/dt=2/a", HUNDRED_ROWS)]);
    let node = world.start();
    let cli = &node.cli;
    let rows = || world.outside(&["count", PLAYS, "id >= 0"]);

    cli.apply(&append("first", "dt = '1'", NO_APPROVAL));
    cli.apply(&append("renamed", "dt = '1'", NO_APPROVAL));
    assert_refused(cli, "renamed", "first");
    assert_eq!(rows(), 100);

    // Both plans are made before either is published, so only the check before the commit can refuse one.
    cli.apply(&append("second", "dt = '2'", ""));
    cli.apply(&append("twin", "dt = '2'", ""));
    for name in ["second", "twin"] {
        cli.run(&["approve", "--policy", name, "--yes"]).ended_with(0);
        cli.rest();
    }
    assert_refused(cli, "twin", "second");
    assert_eq!(rows(), 200);

    cli.apply(&append("first", "dt in ('1', '2')", NO_APPROVAL));
    cli.run(&["sync", "--policy", "first", "--wait"]).ended_with(3);
    assert_refused(cli, "first", "second");
    assert_eq!(rows(), 200);
}

#[test]
fn two_filters_share_a_partition_only_after_a_person_has_said_that_they_share_no_row() {
    let world = World::with(&[("music.db/plays/dt=1/a", HUNDRED_ROWS)]);
    let node = world.start();
    let cli = &node.cli;
    let rows = || world.outside(&["count", PLAYS, "id >= 0"]);
    let filtered = |name: &str, sql: &str| append(name, "dt > '0'", &format!("{NO_APPROVAL}\nfilter: {sql}"));

    cli.apply(&filtered("low", "id < 50"));
    cli.apply(&filtered("high", "id >= 50"));
    let refusal = assert_refused(cli, "high", "low");
    assert_eq!(rows(), 50);

    let property = refusal.split(' ').find(|word| word.starts_with("skein.disjoint.")).expect("it names a property");
    let statement = format!("table.transaction().set_properties({{'{property}': 'true'}})");
    world.outside(&["eval", PLAYS, &format!("{statement}.commit_transaction() and None")]);
    cli.run(&["retry", "--policy", "high", "--yes"]).ended_with(0);
    cli.run(&["wait", "--policy", "high"]).ended_with(0);
    assert_eq!(rows(), 100);

    world.write(&[("music.db/plays/dt=2/a", HUNDRED_ROWS)]);
    for name in ["high", "low"] {
        cli.run(&["sync", "--policy", name, "--wait"]).ended_with(0);
    }
    assert_eq!(rows(), 200);

    cli.apply(&filtered("low", "id < 60"));
    cli.run(&["sync", "--policy", "low", "--wait"]).ended_with(3);
    assert_refused(cli, "low", "high");
    assert_eq!(rows(), 200);
}

#[test]
fn a_rollback_does_not_bring_back_a_partition_that_another_policy_has_appended_since() {
    let world = World::with(&[("music.db/plays/dt=1/a", HUNDRED_ROWS), ("music.db/plays/dt=2/a", HUNDRED_ROWS)]);
    let node = world.start();
    let cli = &node.cli;
    let rows = || world.outside(&["count", PLAYS, "id >= 0"]);

    cli.apply(&append("first", "dt in ('1', '2')", NO_APPROVAL));
    let id = cli.show(PLAYS)["row"]["id"].as_str().expect("it has an id").to_owned();
    cli.apply(&append("first", "dt = '1'", NO_APPROVAL));
    cli.run(&["sync", &id, "--wait"]).ended_with(3);
    cli.approve(&id);
    assert_eq!(rows(), 100);
    cli.apply(&append("second", "dt = '2'", NO_APPROVAL));
    assert_eq!(rows(), 200);

    let answer = cli.run(&["rollback", &id, "--round", "1", "--yes"]);
    assert_eq!(rows(), 200);
    let refused = answer.ended_with(1).stderr;
    assert!(refused.contains("TARGET_COLLISION"), "{refused}");
    cli.run(&["sync", &id, "--wait"]).ended_with(0);
}
