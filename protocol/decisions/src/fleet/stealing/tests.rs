use proptest::prelude::*;
use skein_ledger::entry::{Entry, TransferReason};
use skein_ledger::scenario::{NODE, Scenario, batch_id, hosts, opened_by};
use skein_model::hash::Hash256;
use skein_model::ids::{BatchNo, SessionNo};
use uuid::Uuid;

use super::*;
use crate::fleet::load::load;
use crate::machine::{self, Step};

const THIEF: NodeId = NodeId(8);

fn peer(node: u64, slots: u32, spare: u64) -> PeerLoad {
    PeerLoad { node: NodeId(node), slots, backlog_seconds: spare, ..PeerLoad::default() }
}

fn join(scenario: &mut Scenario, node: NodeId) {
    let token = Hash256::of(&node.0.to_le_bytes());
    scenario.fact(Entry::JoinTokenIssued { token, expires_at: u64::MAX, reason: String::new(), pool: None });
    scenario.fact(Entry::MemberAdmitted { node, token, address: String::new() });
    scenario.fact(opened_by(node, 1, 1));
}

fn submit(scenario: &mut Scenario, tables: usize) -> Vec<MigrationId> {
    let names: Vec<String> = (0..tables).map(|number| format!("t{number:04}")).collect();
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    scenario.policy("p", &names, |_| ())
}

/// A fleet of two; the second takes no work when policies are applied.
fn two(tables: usize) -> (Scenario, Vec<MigrationId>) {
    let mut scenario = Scenario::default();
    scenario.fact(opened_by(NODE, 1, 1));
    let ids = submit(&mut scenario, tables);
    join(&mut scenario, THIEF);
    (scenario, ids)
}

fn loads(scenario: &Scenario) -> (PeerLoad, PeerLoad) {
    let of = |node| load(&scenario.state, node, 1, &Running::default(), false);
    (of(NODE), of(THIEF))
}

fn give(scenario: &mut Scenario, ids: &[MigrationId], to: NodeId) {
    let items = ids.iter().map(|id| scenario.fence(*id)).collect();
    scenario.fact(Entry::Transferred { items, to, reason: TransferReason::Steal });
}

#[test]
fn a_node_wants_work_when_it_has_a_free_slot_and_nothing_to_put_there() {
    let idle = PeerLoad { free: 1, ..peer(1, 2, 0) };
    assert!(wants(&idle));
    assert!(!wants(&PeerLoad { draining: true, ..idle }));
    assert!(!wants(&PeerLoad { free: 0, ..idle }));
    assert!(!wants(&PeerLoad { backlog_seconds: 1, ..idle }));
    assert!(!wants(&PeerLoad { open_seconds: 1, ..idle }));
}

#[test]
fn of_two_random_peers_the_one_with_more_for_each_slot_is_asked() {
    let me = NodeId(1);
    assert_eq!(choose_victim(&[], me, 7), None);
    assert_eq!(choose_victim(&[peer(1, 1, 900), peer(2, 1, 0)], me, 7), None, "not itself, nobody who has nothing");
    assert_eq!(choose_victim(&[PeerLoad { free: 1, ..peer(2, 4, 3) }], me, 7), None, "not worth it");
    assert_eq!(choose_victim(&[PeerLoad { free: 1, ..peer(2, 4, 4) }], me, 7), Some(NodeId(2)));
    assert_eq!(choose_victim(&[peer(2, 4, 1)], me, 7), Some(NodeId(2)), "its work waits for a slot");
    let two = [peer(2, 1, 100), peer(3, 10, 900)];
    let draining = PeerLoad { draining: true, ..peer(4, 10, 1) };
    for random in [0, 1, u64::MAX, 1 << 32, 12_345_678_901_234] {
        assert_eq!(choose_victim(&two, me, random), Some(NodeId(2)));
        assert_eq!(choose_victim(&[two[0], draining], me, random), Some(NodeId(4)), "it has no slots of its own");
    }
}

#[test]
fn the_choice_falls_on_all_but_the_least_loaded() {
    let peers: Vec<PeerLoad> = (2..12).map(|node| peer(node, 1, node * 10)).collect();
    let mut asked = BTreeMap::new();
    let mut random = 1_u64;
    for _ in 0..2_000 {
        random = random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        *asked.entry(choose_victim(&peers, NodeId(1), random.rotate_left(23)).unwrap()).or_insert(0) += 1;
    }
    assert_eq!((asked.len(), asked.get(&NodeId(2))), (9, None));
    assert!(asked[&NodeId(11)] < 2 * 2_000 / 5 && asked[&NodeId(3)] > 10, "{asked:?}");
}

#[test]
fn half_of_the_seconds_are_given_also_of_what_is_not_planned_yet() {
    let (mut scenario, ids) = two(6);
    for (id, seconds) in ids.iter().zip([100, 40, 30, 20]) {
        scenario.plan(*id, 2, seconds);
    }
    let (victim, thief) = loads(&scenario);
    assert_eq!((victim.backlog_seconds, thief.backlog_seconds), (210, 0));
    let given = consent(&scenario.state, &victim, &Running::default(), &thief);
    assert_eq!(given.len(), 4, "the longest is for the victim's own slot; 100 seconds of 210 are given");
    assert!(!given.contains(&ids[0]));
    give(&mut scenario, &given, THIEF);
    let (victim, thief) = loads(&scenario);
    assert_eq!(consent(&scenario.state, &victim, &Running::default(), &thief), [], "it would not be better off");
    assert_eq!(consent(&scenario.state, &thief, &Running::default(), &victim), []);
}

#[test]
fn free_slots_of_the_victim_are_fed_first_and_what_it_has_begun_stays() {
    let (mut scenario, ids) = two(3);
    for id in &ids {
        scenario.plan(*id, 2, 50);
    }
    let (victim, thief) = loads(&scenario);
    let free = PeerLoad { free: 2, slots: 2, ..victim };
    assert_eq!(consent(&scenario.state, &free, &Running::default(), &thief).len(), 1);
    let running = Running { batches: vec![(ids[0], batch_id(0))], ..Running::default() };
    let busy = PeerLoad { free: 0, ..victim };
    let given = consent(&scenario.state, &busy, &running, &thief);
    assert!(!given.is_empty() && !given.contains(&ids[0]));
    assert_eq!(consent(&scenario.state, &busy, &running, &PeerLoad { draining: true, ..thief }), []);
    assert_eq!(consent(&scenario.state, &busy, &running, &busy), []);
}

#[test]
fn a_single_migration_behind_a_busy_slot_is_given() {
    let (mut scenario, ids) = two(1);
    scenario.plan(ids[0], 1, 1);
    let (victim, thief) = loads(&scenario);
    let busy = PeerLoad { free: 0, running_seconds: 30, ..victim };
    assert_eq!(consent(&scenario.state, &busy, &Running::default(), &thief), ids);
}

#[test]
fn who_drains_gives_everything() {
    let (scenario, ids) = two(5);
    let (victim, thief) = loads(&scenario);
    let draining = PeerLoad { draining: true, ..victim };
    let given = consent(&scenario.state, &draining, &Running::default(), &PeerLoad { running_seconds: 9_999, ..thief });
    assert_eq!(given.len(), ids.len());
}

#[test]
fn what_waits_for_another_policy_is_not_given() {
    let (mut scenario, ids) = two(2);
    let id = scenario.policy("later", &["x"], |policy| policy.after = vec!["p".into()])[0];
    for id in ids.iter().chain([&id]) {
        if scenario.migration(*id).owner != NODE {
            give(&mut scenario, &[*id], NODE);
        }
        scenario.plan(*id, 1, 10);
    }
    let (victim, thief) = loads(&scenario);
    assert_eq!(victim.backlog_seconds, 20);
    let draining = PeerLoad { draining: true, ..victim };
    assert!(!consent(&scenario.state, &draining, &Running::default(), &thief).contains(&id));
}

#[test]
fn no_more_than_a_bounded_number_is_given_at_once() {
    let (scenario, ids) = two(1_000);
    let (victim, thief) = loads(&scenario);
    assert_eq!(victim.backlog_seconds, ids.len() as u64 * UNPLANNED_SECONDS);
    assert_eq!(consent(&scenario.state, &victim, &Running::default(), &thief).len(), MOST_GIVEN);
}

#[test]
fn batches_are_lent_from_the_end_of_the_longest_and_own_slots_are_fed_first() {
    let (mut scenario, ids) = two(2);
    scenario.plan(ids[0], 6, 600);
    scenario.plan(ids[1], 3, 30);
    scenario.start(ids[0], 0);
    let running = Running { batches: vec![(ids[0], batch_id(0))], ..Running::default() };
    let owner = load(&scenario.state, NODE, 1, &running, false);
    assert_eq!((owner.free, owner.open_seconds, owner.running_seconds, owner.backlog_seconds), (0, 500, 100, 30));
    let lent = |owner: &PeerLoad, free| lend(&scenario.state, owner, &running, &BTreeMap::new(), THIEF, free, 0);
    assert_eq!(lent(&owner, 2), [(ids[0], batch_id(5)), (ids[0], batch_id(4))]);
    assert_eq!(lent(&owner, 100).len(), 8, "all that nobody runs");
    assert_eq!(lent(&PeerLoad { free: 7, ..owner }, 100).len(), 1);
    assert_eq!(lent(&PeerLoad { free: 8, ..owner }, 100).len(), 0);
    assert_eq!(lent(&PeerLoad { free: 8, draining: true, ..owner }, 100).len(), 8);
    let lent_already = Running { lent: vec![(ids[0], batch_id(5))], ..running.clone() };
    assert_eq!(lend(&scenario.state, &owner, &lent_already, &BTreeMap::new(), THIEF, 1, 0), [(ids[0], batch_id(4))]);
}

#[test]
fn the_longest_is_brought_to_its_end_before_another_is_lent_from() {
    let (mut scenario, ids) = two(2);
    scenario.plan(ids[0], 6, 600);
    scenario.plan(ids[1], 3, 300);
    for batch in 0..4 {
        let started = scenario.start(ids[0], batch);
        scenario.finish(ids[0], started);
    }
    let owner = load(&scenario.state, NODE, 1, &Running::default(), false);
    let lent =
        lend(&scenario.state, &PeerLoad { free: 0, ..owner }, &Running::default(), &BTreeMap::new(), THIEF, 3, 0);
    assert_eq!(lent, [(ids[0], batch_id(5)), (ids[0], batch_id(4)), (ids[1], batch_id(2))]);
}

#[test]
fn lending_keeps_to_the_limits_of_the_policy_and_its_connections() {
    let mut scenario = Scenario::default();
    scenario.fact(opened_by(NODE, 1, 1));
    let id = scenario.policy("narrow", &["a"], |policy| policy.max_parallel = 3)[0];
    scenario.plan(id, 9, 90);
    scenario.start(id, 0);
    let running = Running { batches: vec![(id, batch_id(0))], ..Running::default() };
    let owner = load(&scenario.state, NODE, 1, &running, false);
    let lent = lend(&scenario.state, &owner, &running, &BTreeMap::new(), THIEF, 9, 0);
    assert_eq!(lent.iter().map(|(_, batch)| batch.batch).collect::<Vec<_>>(), [BatchNo(8), BatchNo(7)]);
    let policy = &scenario.state.policies().values().next().unwrap().policy;
    for connection in [&policy.source_connection, &policy.target_connection] {
        assert_eq!(lend(&scenario.state, &owner, &running, &[(connection.clone(), 2)].into(), THIEF, 9, 0).len(), 1);
    }
}

/// The seconds of `count` tables. The first has 30 % of `total`, and the others follow Zipf's law.
fn skewed(count: u64, total: u64) -> Vec<u64> {
    let harmonic: f64 = (1..count).map(|rank| 1.0 / rank as f64).sum();
    let rest = (1..count).map(|rank| (total as f64 * 0.7 / harmonic / rank as f64).ceil() as u64);
    std::iter::once(total * 3 / 10).chain(rest).collect()
}

#[test]
fn skewed_work_on_one_of_five_nodes_is_evened_out_and_the_largest_table_is_lent() {
    let nodes: Vec<NodeId> = (0..5).map(|number| NodeId(NODE.0 + number)).collect();
    for (count, total) in [(40, 6_000), (300, 10_000), (1_000, 20_000)] {
        let sizes = skewed(count, total);
        let (mut scenario, ids) = two(sizes.len());
        nodes[2..].iter().for_each(|node| join(&mut scenario, *node));
        for (id, seconds) in ids.iter().zip(&sizes) {
            scenario.plan(*id, u32::try_from(seconds.div_ceil(30)).unwrap(), *seconds);
        }
        let idle = Running::default();
        let load_of = |scenario: &Scenario, node| load(&scenario.state, node, 1, &idle, false);
        let mut has_moved = true;
        while has_moved {
            has_moved = false;
            for (victim, thief) in nodes.iter().flat_map(|victim| nodes.iter().map(move |thief| (*victim, *thief))) {
                let given = consent(&scenario.state, &load_of(&scenario, victim), &idle, &load_of(&scenario, thief));
                if !given.is_empty() {
                    give(&mut scenario, &given, thief);
                    has_moved = true;
                }
            }
        }

        // The largest table exceeds a node's share, so its owner keeps nothing else and lends its batches.
        let owner = load_of(&scenario, scenario.migration(ids[0]).owner);
        assert_eq!(owner.backlog_seconds, sizes[0]);
        let lent = lend(&scenario.state, &owner, &idle, &BTreeMap::new(), THIEF, 4, 0);
        assert_eq!(lent.iter().map(|(id, _)| *id).collect::<Vec<_>>(), [ids[0]; 4]);
        let share = sizes[1..].iter().sum::<u64>() / 4;
        for node in nodes.iter().filter(|node| **node != owner.node) {
            let seconds = load_of(&scenario, *node).backlog_seconds;
            assert!(
                seconds * 100 <= share * 105,
                "{count} tables: node {node} has {seconds} s, its share is {share} s"
            );
        }
    }
}

#[test]
fn one_large_table_keeps_ten_nodes_busy_and_no_batch_is_lent_twice() {
    let (mut scenario, ids) = two(1);
    scenario.plan(ids[0], 400, 8_000);
    for turn in 0..40 {
        let own = scenario.start(ids[0], turn);
        let mut running = Running { batches: vec![(ids[0], own.0)], ..Running::default() };
        for _thief in 0..9 {
            let owner = load(&scenario.state, NODE, 1, &running, false);
            let lent = lend(&scenario.state, &owner, &running, &BTreeMap::new(), THIEF, 1, 0);
            assert_eq!(lent.len(), 1, "turn {turn}");
            running.lent.extend(lent);
        }
        scenario.finish(ids[0], own);
        for (id, batch) in running.lent {
            let started = scenario.start(id, batch.batch.0);
            scenario.finish(id, started);
        }
    }
    assert_eq!(machine::next(scenario.migration(ids[0]), 0), Step::Validate);
}

#[test]
fn fifty_nodes_all_get_work_and_the_dead_keep_none() {
    let mut scenario = Scenario::default();
    scenario.fact(opened_by(NODE, 1, 1));
    let node = |number: u64| NodeId(NODE.0 + number);
    (1..50).for_each(|number| join(&mut scenario, node(number)));
    submit(&mut scenario, 1_500);
    let owners = |scenario: &Scenario| -> BTreeSet<NodeId> {
        scenario.state.migrations().values().map(|migration| migration.owner).collect()
    };
    let mut living: BTreeSet<NodeId> = (0..50).map(node).collect();
    assert_eq!(owners(&scenario), living);
    for (dead, mass) in [(10..11, false), (20..23, false), (30..50, true)] {
        let sessions = dead.clone().map(|number| (node(number), SessionNo(1))).collect();
        scenario.fact(Entry::SessionsExpired { sessions, mass });
        living.retain(|one| !dead.contains(&(one.0 - NODE.0)));
        assert_eq!(owners(&scenario), living);
    }
}

proptest! {
    #[test]
    fn two_nodes_that_steal_from_each_other_come_to_rest(
        first in prop::collection::vec(1_u64..500, 0..60),
        second in prop::collection::vec(1_u64..500, 0..60),
        slots in (1_u32..9, 1_u32..9),
    ) {
        let mut number = 0;
        let mut list = |seconds: &[u64]| -> Vec<(MigrationId, u64)> {
            let mut items: Vec<_> = seconds.iter().map(|seconds| {
                number += 1;
                (MigrationId(Uuid::from_u128(number)), *seconds)
            }).collect();
            items.sort_by_key(|(_, seconds)| Reverse(*seconds));
            items
        };
        let mut sides = [(slots.0, list(&first)), (slots.1, list(&second))];
        let all = sides[0].1.len() + sides[1].1.len();
        let mut idle = 0;
        let mut moves = 0;
        for turn in 0.. {
            let (from, to) = (turn % 2, (turn + 1) % 2);
            let side = |(slots, items): &(u32, Vec<(MigrationId, u64)>)| Side {
                slots: *slots, free: 0, seconds: items.iter().map(|(_, seconds)| seconds).sum(), draining: false,
            };
            let given = divide(&side(&sides[from]), &side(&sides[to]), &sides[from].1);
            idle = if given.is_empty() { idle + 1 } else { 0 };
            if idle == 2 {
                break;
            }
            moves += given.len();
            prop_assert!(moves <= 4 * all + 4, "{moves} moves of {all} items");
            let (stay, go): (Vec<_>, Vec<_>) = sides[from].1.iter().partition(|(id, _)| !given.contains(id));
            sides[from].1 = stay;
            sides[to].1.extend(go);
            sides[to].1.sort_by_key(|(_, seconds)| Reverse(*seconds));
        }
        prop_assert_eq!(sides[0].1.len() + sides[1].1.len(), all);
        // At rest: nothing could move so that the later of the two would end earlier.
        let time = |side: &(u32, Vec<(MigrationId, u64)>), more: u64| {
            (side.1.iter().map(|(_, seconds)| seconds).sum::<u64>() + more) as f64 / f64::from(side.0)
        };
        for (from, to) in [(0, 1), (1, 0)] {
            if let Some((_, least)) = sides[from].1.last() {
                prop_assert!(time(&sides[to], *least) * 1.000_001 >= time(&sides[from], 0));
            }
        }
    }
}

#[test]
fn a_sick_thief_gets_neither_tables_nor_batches() {
    let mut scenario = hosts::fleet();
    for id in submit(&mut scenario, 6) {
        scenario.plan(id, 4, 100);
    }
    let begun = scenario.state.due_of(NODE, Phase::Ready).next().unwrap().id;
    scenario.start(begun, 0);
    let owner = PeerLoad { draining: true, ..peer(NODE.0, 2, 200) };
    let given = |state: &State| {
        let tables = consent(state, &owner, &Running::default(), &peer(THIEF.0, 2, 0));
        (tables.len(), lend(state, &owner, &Running::default(), &BTreeMap::new(), THIEF, 2, 0).len())
    };
    assert_eq!(given(&scenario.state), (1, 2));
    scenario.fact(hosts::read_only_lake(THIEF));
    assert_eq!(given(&scenario.state), (0, 0));
}
