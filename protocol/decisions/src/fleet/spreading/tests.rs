use skein_ledger::scenario::{NODE, Scenario, hosts};
use skein_ledger::{Answer, Seat};
use skein_model::hash::Hash256;
use skein_model::ids::MigrationId;
use skein_wire::Format;

use super::*;

const SECOND: NodeId = NodeId(801);

fn open(scenario: &mut Scenario, node: NodeId, session: u64, slots: u32) {
    let seat = Seat { slots, version: Seat::version_of("test", Format::NEWEST), ..Seat::default() };
    scenario.fact(Entry::SessionOpened { node, session: SessionNo(session), seat });
    hosts::declare(scenario, node, hosts::CONNECTIONS);
}

/// A node with two slots follows all tables. Then nodes with so many `slots` join.
fn fleet(tables: usize, slots: &[u32]) -> (Scenario, Vec<MigrationId>) {
    let mut scenario = Scenario::default();
    open(&mut scenario, NODE, 1, 2);
    let names: Vec<String> = (0..tables).map(|number| format!("t{number}")).collect();
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    let ids = scenario.policy("p", &names, |policy| policy.follows = true);
    ids.iter().for_each(|id| scenario.commit(*id));
    for (node, slots) in (SECOND.0..).map(NodeId).zip(slots) {
        let token = Hash256::of(&node.0.to_le_bytes());
        scenario.fact(Entry::JoinTokenIssued { token, expires_at: u64::MAX, reason: String::new(), pool: None });
        scenario.fact(Entry::MemberAdmitted { node, token, address: String::new() });
        open(&mut scenario, node, 1, *slots);
    }
    (scenario, ids)
}

fn due(scenario: &Scenario) -> Vec<Entry> {
    transfers(&scenario.state, &scenario.state.active().map(|member| member.node).collect())
}

/// The followed tables of each node.
fn counts(scenario: &Scenario) -> Vec<usize> {
    let owned = |node| scenario.state.followed_tables().filter(|table| table.owner == node).count();
    scenario.state.active().map(|member| owned(member.node)).collect()
}

fn step(scenario: &mut Scenario) {
    due(scenario).into_iter().for_each(|entry| scenario.fact(entry));
}

#[test]
fn tables_spread_in_steps_by_slots_and_each_moves_once() {
    let (mut scenario, ids) = fleet(200, &[2, 4]);
    step(&mut scenario);
    assert_eq!(counts(&scenario)[0], 200 - MOST_MOVED);
    step(&mut scenario);
    assert_eq!(counts(&scenario), [53, 49, 98]);
    assert_eq!(due(&scenario), []);
    assert!(ids.iter().all(|id| scenario.migration(*id).epoch.0 <= 2));
}

#[test]
fn a_few_tables_spread_and_an_odd_one_stays() {
    for (tables, expected) in [(1, [1, 0]), (2, [1, 1]), (3, [2, 1])] {
        let (mut scenario, _) = fleet(tables, &[2]);
        step(&mut scenario);
        assert_eq!(counts(&scenario), expected);
        assert_eq!(due(&scenario), []);
    }
}

#[test]
fn a_table_with_an_open_round_stays_even_if_the_round_opens_after_the_decision() {
    let (mut scenario, ids) = fleet(4, &[2]);
    let mut decided = due(&scenario);
    scenario.fact(Entry::SyncRequested { migrations: ids.clone(), only_settled: false });
    assert_eq!(due(&scenario), []);
    let items = vec![scenario.fence(ids[0])];
    decided.push(Entry::Transferred { items, to: SECOND, reason: TransferReason::Spread });
    for entry in decided {
        assert!(matches!(scenario.apply(entry), Answer::Partly(_)));
    }
    assert_eq!(counts(&scenario), [4, 0]);
}

#[test]
fn a_node_takes_part_a_minute_after_each_start_and_not_while_it_is_drained() {
    let (mut scenario, _) = fleet(4, &[2]);
    let mut steadiness = Steadiness::default();
    assert_eq!(steadiness.observe(&scenario.state, 0), BTreeSet::new());
    open(&mut scenario, SECOND, 2, 2);
    let steady = steadiness.observe(&scenario.state, STEADY_MILLIS);
    assert_eq!((transfers(&scenario.state, &steady), steady), (Vec::new(), BTreeSet::from([NODE])));
    assert_eq!(steadiness.observe(&scenario.state, 2 * STEADY_MILLIS), BTreeSet::from([NODE, SECOND]));
    scenario.fact(Entry::DrainRequested { node: SECOND, drain: true, reason: String::new() });
    assert_eq!(steadiness.observe(&scenario.state, 3 * STEADY_MILLIS), BTreeSet::from([NODE]));
}

#[test]
fn a_sick_node_gets_its_share_once_it_is_well() {
    let (mut scenario, _) = fleet(6, &[2, 2]);
    scenario.fact(hosts::read_only_lake(SECOND));
    step(&mut scenario);
    assert_eq!(counts(&scenario), [3, 0, 3]);
    scenario.fact(Entry::FaultsFound(SECOND, Vec::new()));
    step(&mut scenario);
    assert_eq!(counts(&scenario), [2, 2, 2]);
}
