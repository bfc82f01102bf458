//! Demand, hysteresis, and the way of a node into and out of the pool.

use std::collections::BTreeSet;

use skein_ledger::entry::{AppliedPolicy, Request};
use skein_ledger::members::pool::PoolLimits;
use skein_ledger::scenario::{NODE, Scenario};
use skein_ledger::{Answer, Entry, Seat, Standing};
use skein_model::hash::Hash256;
use skein_model::ids::{MigrationId, NodeId, SessionNo};

use super::*;

const HOUR: u64 = 3600;
const TOKEN: Hash256 = Hash256([1; 32]);

fn settings() -> Settings {
    Settings { max_nodes: 50, finish_within_millis: 3 * HOUR * 1000, startup_millis: 60_000, ..Settings::default() }
}

trait PoolScenario {
    fn with_pool() -> Self;
    fn hours_of_work(&mut self, name: &str, hours: u64, change: impl FnOnce(&mut AppliedPolicy)) -> MigrationId;
    fn admit_machine(&mut self, node: u64) -> Answer;
    fn add_machine(&mut self, node: u64);
    fn reason(&self, settings: &Settings) -> String;
    fn scale(&mut self, scaler: &mut Scaler, voters: &[u64], seconds: u64) -> Order;
}

impl PoolScenario for Scenario {
    /// One fixed node with one slot, and a token for two nodes of the pool.
    fn with_pool() -> Self {
        let mut fleet = Self::default();
        let seat = Seat { slots: 1, version: Seat::version_of("", skein_wire::Format::NEWEST), ..Seat::default() };
        fleet.fact(Entry::SessionOpened { node: NODE, session: SessionNo(1), seat });
        let pool = Some(PoolLimits { nodes: 2, networks: Vec::new() });
        fleet.fact(Entry::JoinTokenIssued { token: TOKEN, expires_at: u64::MAX, reason: String::new(), pool });
        fleet
    }

    fn hours_of_work(&mut self, name: &str, hours: u64, change: impl FnOnce(&mut AppliedPolicy)) -> MigrationId {
        let id = self.policy(name, &["t"], change)[0];
        self.plan(id, 1000, hours * HOUR);
        id
    }

    fn admit_machine(&mut self, node: u64) -> Answer {
        self.apply(Entry::MemberAdmitted { node: NodeId(node), token: TOKEN, address: String::new() })
    }

    fn add_machine(&mut self, node: u64) {
        self.admit_machine(node);
        let seat = Seat { slots: 1, machine: format!("m{node}"), ..Seat::default() };
        self.fact(Entry::SessionOpened { node: NodeId(node), session: SessionNo(1), seat });
    }

    fn reason(&self, settings: &Settings) -> String {
        demand(&self.state, settings, self.entries * 1000).reason
    }

    /// Lets the scaler decide every ten seconds, for so long.
    fn scale(&mut self, scaler: &mut Scaler, voters: &[u64], seconds: u64) -> Order {
        let voters: BTreeSet<NodeId> = voters.iter().copied().map(NodeId).collect();
        for _ in 0..seconds / 10 {
            self.entries += 10;
            scaler.decide(&self.state, &voters, self.entries * 1000).into_iter().for_each(|entry| self.fact(entry));
        }
        scaler.order(&self.state)
    }
}

#[test]
fn work_over_the_wished_time_gives_the_nodes_and_each_limit_names_itself() {
    let mut fleet = Scenario::with_pool();
    fleet.hours_of_work("a", 41, |_| {});
    assert_eq!(fleet.reason(&settings()), "14 nodes: 1 day 17 h of work, 3 h wished");
    let budget = Settings { node_hour_cost: Some(500), max_hour_cost: Some(2000), ..settings() };
    for (settings, nodes, limit) in [
        (Settings { connections: [("lake".into(), 12)].into(), ..settings() }, 12, "lake allows 12 batches"),
        (Settings { max_nodes: 6, ..settings() }, 6, "maxNodes is 6"),
        (Settings { min_nodes: 20, ..settings() }, 20, "minNodes is 20"),
        (budget, 4, "maxCostPerHour allows 4, the work costs about 20.50"),
    ] {
        assert_eq!(fleet.reason(&settings), format!("{nodes} nodes: 1 day 17 h of work, 3 h wished, {limit}"));
    }
}

#[test]
fn work_that_waits_for_a_person_or_a_policy_needs_no_node() {
    let mut fleet = Scenario::with_pool();
    fleet.hours_of_work("unapproved", 100, |policy| policy.approval_required = true);
    fleet.hours_of_work("later", 100, |policy| policy.after = vec!["unapproved".into()]);
    let paused = fleet.hours_of_work("paused", 100, |_| {});
    fleet.request(paused, Request::Pause);
    assert_eq!(fleet.reason(&settings()), "1 node: no work can run");
    assert_eq!(demand(&fleet.state, &settings(), 0).blocked_seconds, 300 * HOUR);
}

#[test]
fn much_work_that_cannot_be_spread_does_not_raise_the_demand_of_other_work() {
    let mut fleet = Scenario::with_pool();
    fleet.hours_of_work("narrow", 1000, |policy| policy.max_parallel = 2);
    fleet.hours_of_work("wide", 2, |_| {});
    assert_eq!(demand(&fleet.state, &settings(), 0).nodes, 3);
}

#[test]
fn the_deadline_counts_from_the_approval_and_does_not_move() {
    let mut fleet = Scenario::with_pool();
    let id = fleet.hours_of_work("a", 10, |policy| policy.approval_required = true);
    fleet.entries += 48 * HOUR;
    fleet.fact(Entry::Approved {
        items: vec![(id, fleet.migration(id).plan.as_ref().unwrap().hash)],
        reason: String::new(),
        teams: Vec::new(),
    });
    let after = |hours: u64| demand(&fleet.state, &settings(), (fleet.entries + hours * HOUR) * 1000).nodes;
    assert_eq!([after(0), after(2), after(3)], [4, 11, 50]);
}

#[test]
fn estimates_follow_the_batches_that_were_measured() {
    let mut fleet = Scenario::with_pool();
    let id = fleet.policy("a", &["t"], |_| {})[0];
    fleet.plan(id, 110, 440);
    for batch in 0..10 {
        let started = fleet.start(id, batch);
        fleet.finish(id, started);
    }
    assert_eq!(demand(&fleet.state, &settings(), fleet.entries * 1000).runnable_seconds, 100);
}

#[test]
fn a_short_gap_changes_nothing_and_a_new_leader_keeps_the_cooldown() {
    let (mut fleet, mut scaler) = (Scenario::with_pool(), Scaler::new(settings()));
    let id = fleet.hours_of_work("a", 10, |_| {});
    assert_eq!(fleet.scale(&mut scaler, &[], 300).machines, 3);
    fleet.request(id, Request::Pause);
    assert_eq!(fleet.scale(&mut scaler, &[], 100).machines, 3);
    assert_eq!(fleet.scale(&mut scaler, &[], 40).machines, 0);
    fleet.request(id, Request::Resume);
    let mut next = Scaler::new(settings());
    assert_eq!(fleet.scale(&mut next, &[], 250).machines, 0);
    assert_eq!(fleet.scale(&mut next, &[], 50).machines, 3);
}

#[test]
fn a_machine_is_stopped_only_after_its_batch_has_ended_and_its_vote_has_moved() {
    let (mut fleet, mut scaler) = (Scenario::with_pool(), Scaler::new(settings()));
    let id = fleet.hours_of_work("a", 1, |_| {});
    fleet.add_machine(20);
    scaler.answered(Ok(vec!["m20".to_owned()]), 0);
    let (batch, attempt) = (skein_ledger::scenario::batch_id(0), fleet.migration(id).next_attempt);
    fleet.fact(Entry::BatchStarted { fence: fleet.fence(id), batch, attempt, runner: NodeId(20) });
    assert_eq!(fleet.scale(&mut scaler, &[], 600), Order { machines: 1, stop: Vec::new() });
    assert!(fleet.state.member(NodeId(20)).unwrap().draining);
    fleet.finish(id, (batch, attempt));
    assert_eq!(fleet.scale(&mut scaler, &[20], 600), Order { machines: 1, stop: Vec::new() });
    assert_eq!(fleet.scale(&mut scaler, &[], 10), Order { machines: 0, stop: vec!["m20".to_owned()] });
    assert_eq!(fleet.state.member(NODE).unwrap().standing, Standing::Active);
}

#[test]
fn a_machine_that_does_not_join_is_replaced_and_gets_no_work_if_it_joins_after_all() {
    let (mut fleet, mut scaler) = (Scenario::with_pool(), Scaler::new(Settings { min_nodes: 2, ..settings() }));
    scaler.answered(Ok(vec!["m20".to_owned()]), 0);
    assert!(fleet.scale(&mut scaler, &[], 150).stop.is_empty());
    assert_eq!(fleet.scale(&mut scaler, &[], 50), Order { machines: 1, stop: vec!["m20".to_owned()] });
    assert!(fleet.state.pool().target.trouble.as_ref().unwrap().contains("do not join"));
    fleet.add_machine(20);
    assert!(!fleet.state.member(NodeId(20)).unwrap().takes_work());
}

#[test]
fn a_node_whose_machine_has_another_name_at_the_provider_is_reported_and_not_stopped() {
    let (mut fleet, mut scaler) = (Scenario::with_pool(), Scaler::new(Settings { min_nodes: 2, ..settings() }));
    fleet.add_machine(20);
    scaler.answered(Ok(vec!["i-0abc".to_owned()]), 10_000);
    assert!(fleet.scale(&mut scaler, &[], 600).stop.is_empty());
    assert!(fleet.state.pool().target.trouble.as_ref().unwrap().contains("fleet.machine"));
}

#[test]
fn a_pool_token_admits_up_to_its_number_and_never_the_name_of_a_member() {
    let mut fleet = Scenario::with_pool();
    fleet.add_machine(20);
    for member in [NODE.0, 20] {
        assert!(matches!(fleet.admit_machine(member), Answer::Refused(_)));
    }
    assert_eq!([fleet.admit_machine(21), fleet.admit_machine(21)], [Answer::Applied, Answer::Unchanged]);
    assert!(matches!(fleet.admit_machine(22), Answer::Refused(_)));
    fleet.fact(Entry::MemberRemoved { node: NodeId(20), reason: String::new() });
    assert_eq!(fleet.admit_machine(22), Answer::Applied);
}

#[test]
fn nodes_of_the_pool_vote_only_where_the_smallest_fleet_needs_them() {
    let state = Scenario::with_pool().state;
    assert_eq!(voting(&state, 2, 5), Voting { most: 1, pool: false });
    assert_eq!(voting(&state, 4, 5), Voting { most: 3, pool: true });
}

#[test]
fn a_node_whose_machine_was_taken_away_makes_room_at_once() {
    let (mut fleet, mut scaler) = (Scenario::with_pool(), Scaler::new(Settings { min_nodes: 3, ..settings() }));
    for node in [20, 21] {
        fleet.add_machine(node);
        fleet.fact(Entry::SessionClosed { node: NodeId(node), session: SessionNo(1) });
    }
    scaler.answered(Ok(vec!["m21".to_owned()]), 10_000);
    fleet.scale(&mut scaler, &[], 10);
    assert_eq!(fleet.state.pool_members().map(|member| member.node.0).collect::<Vec<_>>(), [21]);
    assert_eq!(fleet.scale(&mut scaler, &[], 60), Order { machines: 2, stop: vec!["m21".to_owned()] });
}
