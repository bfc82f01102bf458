//! Several policies of one ledger append one source to one table.

use skein_tests::{World, policy};

const PLAYS: &str = "music.plays";
const NO_APPROVAL: &str = "approval: { required: false }";
const HUNDRED_ROWS: &str = "SELECT i AS id FROM range(100) t(i)";

fn append(name: &str, window: &str, more: &str) -> String {
    policy(name, PLAYS, more)
        .replace("connection: legacy,", &format!("connection: legacy, partitions: \"{window}\","))
        .replace("connection: lake", "connection: lake, ifExists: append")
}

#[test]
fn no_source_file_is_appended_by_two_policies() {
    let world = World::with(&[("music.db/plays/dt=1/a", HUNDRED_ROWS), ("music.db/plays/dt=2/a", HUNDRED_ROWS)]);
    let node = world.start();
    let cli = &node.cli;
    let rows = || world.outside(&["count", PLAYS, "id >= 0"]);
    let assert_refused = |name: &str, other: &str| {
        let answer = cli.run(&["wait", "--policy", name]).ended_with(3);
        let said = format!("{}{}", answer.stdout, answer.stderr).split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(said.contains("TARGET_COLLISION"), "{said}");
        assert!(said.contains(&format!("policy {other} has already loaded")), "{said}");
    };

    cli.apply(&append("first", "dt = '1'", NO_APPROVAL));
    cli.apply(&append("renamed", "dt = '1'", NO_APPROVAL));
    assert_refused("renamed", "first");
    assert_eq!(rows(), 100);

    // Both plans are made before either is published, so only the check before the commit can refuse one.
    cli.apply(&append("second", "dt = '2'", ""));
    cli.apply(&append("twin", "dt = '2'", ""));
    for name in ["second", "twin"] {
        cli.run(&["approve", "--policy", name, "--yes"]).ended_with(0);
        cli.rest();
    }
    assert_refused("twin", "second");
    assert_eq!(rows(), 200);

    cli.apply(&append("first", "dt in ('1', '2')", NO_APPROVAL));
    cli.run(&["sync", "--policy", "first", "--wait"]).ended_with(3);
    assert_refused("first", "second");
    assert_eq!(rows(), 200);
}
