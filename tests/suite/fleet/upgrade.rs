//! Upgrades a fleet of the last release to this build in the middle of its work. `tests/upgrade` builds that release and runs this.

use serde_json::Value;
use skein_tests::{Program, until};

use crate::support::{Config, Fleet, Lake, Node, Options, Scratch, policy};

const NODES: usize = 3;
const COPIED_TABLES: u32 = 40;

/// A released fleet with a followed table, a waiting plan, a waiting cut-over, and a copy that has begun.
struct Story {
    fleet: Fleet,
    lake: Lake,
    tables: Vec<String>,
    waiting_plan: Value,
    scratch: Scratch,
}

impl Story {
    fn begin(name: &str) -> Self {
        let scratch = Scratch::new(name);
        let lake = Lake::new(scratch.path());
        let mut tables = lake.write("copied", COPIED_TABLES);
        for database in ["followed", "leaving", "waiting"] {
            tables.extend(lake.write(database, 1));
        }
        let fleet = Fleet::start(scratch.path(), NODES, Options::new(Program::ReleasedNode, 1, lake.connections()));
        let client = fleet.client();
        for name in ["followed", "leaving"] {
            let following = "  follow: { every: 1s, settle: 1s }\n  cutover: { quiet: 1s }\n";
            client.apply(&(policy(name, &format!("{name}.*")) + following), name);
            client.committed(name, 1);
        }
        fleet.nodes[0].cli().run_released(&["cutover", "--policy", "leaving", "--yes"]).ended_with(3);
        client.apply(&policy("waiting", "waiting.*").replace("required: false", "required: true"), "waiting");
        until("the plan waits", || (client.count("waiting", "approval") == 1).then_some(()));
        let waiting_plan = client.migrations("waiting")[0]["plan"].clone();

        client.apply(&policy("copied", "copied.*"), "copied");
        until("some tables are published, and others are being copied", || {
            (client.count("copied", "committed") > 0 && client.count("copied", "execution") > 0).then_some(())
        });
        Self { fleet, lake, tables, waiting_plan, scratch }
    }

    /// Starts all nodes but the last with this build. They have a majority, and must still do no work.
    fn upgrade_all_but_one(&mut self) {
        for node in &mut self.fleet.nodes[..NODES - 1] {
            node.restart_as(Program::Node);
        }
        for node in &self.fleet.nodes[..NODES - 1] {
            until("it waits", || node.recent_log().contains("waits for the upgrade of others").then_some(()));
        }
        let client = self.fleet.client();
        let status = client.read("/v1/status").to_string();
        assert!(status.contains(" last ran "), "{status}");
        assert!(client.count("copied", "committed") < u64::from(COPIED_TABLES), "the copy has ended too early");
    }

    fn await_newest_format(&self) {
        until("the format is raised", || (self.fleet.client().fleet()["format"] == skein_wire::VERSION).then_some(()));
    }

    /// Finishes all work that the release has begun.
    fn finish(&self) {
        let client = self.fleet.client();
        let cli = self.fleet.nodes[0].cli();
        self.await_newest_format();
        client.committed("copied", u64::from(COPIED_TABLES));
        client.assert_published_once("copied");

        let plan = self.waiting_plan.as_str().expect("it is a hash");
        cli.run(&["approve", "waiting.t_0000", "--plan", plan]).ended_with(0);
        client.committed("waiting", 1);
        assert_eq!(client.migrations("waiting")[0]["plan"], self.waiting_plan);

        for database in ["followed", "leaving"] {
            let row = "SELECT -1::BIGINT AS id, 'late' AS title, 0::DOUBLE AS seconds";
            self.lake.write_files(std::iter::once((format!("{database}.db/t_0000/late"), row.to_owned())));
        }
        cli.run(&["sync", "--policy", "followed", "--wait"]).ended_with(0);
        cli.run(&["cutover", "--policy", "leaving", "--confirm"]).ended_with(0);
        assert_eq!(cli.document(&["cutovers"])[0]["step"], "done");

        self.lake.agrees(&self.tables);
        self.fleet.assert_agreement();
        for node in &self.fleet.nodes {
            assert!(!node.log().contains("INVARIANT_BROKEN"), "{}", node.log());
        }
    }
}

#[test]
#[ignore = "it needs the programs of the last release: run tests/upgrade"]
fn a_stopped_fleet_is_upgraded_finishes_its_work_and_refuses_the_earlier_release() {
    let mut story = Story::begin("upgrade");
    story.fleet.nodes.iter().for_each(Node::terminate);
    for node in &mut story.fleet.nodes {
        node.ended();
    }
    story.upgrade_all_but_one();
    story.fleet.nodes[NODES - 1].restart_as(Program::Node);
    story.finish();

    let fleet = &mut story.fleet;
    let join = (fleet.endpoint(), fleet.join_token(&[]));
    let mut released = Node::spawn(story.scratch.path(), "released", &fleet.config(NODES), Some((&join.0, &join.1)));
    assert_ne!(released.ended(), Some(0));
    assert!(released.log().contains("an earlier release than this fleet"), "{}", released.log());

    let node = &mut fleet.nodes[0];
    node.kill();
    node.respawn_as(Program::ReleasedNode);
    assert_ne!(node.ended(), Some(0));
    assert!(node.recent_log().contains("an earlier release than this fleet"), "{}", node.recent_log());
    let id = node.id;
    node.restart_as(Program::Node);
    assert_eq!(node.id, id, "it has kept its ledger");
}

#[test]
#[ignore = "it needs the programs of the last release: run tests/upgrade"]
fn a_fleet_that_crashes_before_during_and_after_its_upgrade_finishes_its_work() {
    let mut story = Story::begin("upgrade-crashes");
    story.fleet.nodes.iter_mut().for_each(Node::kill);
    story.upgrade_all_but_one();

    // Until the last node is upgraded, the release can be put back.
    story.fleet.nodes[0].kill();
    story.fleet.nodes[0].restart_as(Program::ReleasedNode);
    until("it has a session", || story.fleet.nodes[0].recent_log().contains("session opened").then_some(()));
    story.fleet.nodes.iter_mut().for_each(Node::kill);

    // The first crash comes about when the last session opens, and the second about when the snapshots are written.
    story.fleet.nodes.iter_mut().for_each(|node| node.restart_as(Program::Node));
    story.fleet.nodes.iter_mut().for_each(Node::kill);
    story.fleet.nodes.iter_mut().for_each(Node::restart);
    story.await_newest_format();
    story.fleet.nodes.iter_mut().for_each(Node::kill);
    story.fleet.nodes.iter_mut().for_each(Node::restart);
    story.finish();
    for node in &mut story.fleet.nodes {
        node.kill();
        assert_eq!(skein_tests::snapshot_format(&node.data), skein_wire::VERSION);
    }
}

#[test]
#[ignore = "it needs the programs of the last release: run tests/upgrade"]
fn this_build_cannot_join_a_fleet_of_the_earlier_release() {
    let scratch = Scratch::new("upgrade-join");
    let lake = Lake::new(scratch.path());
    let fleet = Fleet::start(scratch.path(), 1, Options::new(Program::ReleasedNode, 1, lake.connections()));
    let config = Config { program: Program::Node, ..fleet.config(1) };
    let mut newer = Node::spawn(scratch.path(), "newer", &config, Some((&fleet.endpoint(), &fleet.join_token(&[]))));
    assert_ne!(newer.ended(), Some(0));
    assert!(newer.log().contains("another release"), "{}", newer.log());
}
