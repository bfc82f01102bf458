//! In which order batches and preparations go: fairness between teams, what has begun, bounded bypass.

use proptest::prelude::*;
use skein_model::ids::NodeId;

use super::*;

fn of_team(team: &'static str, priority: u8) -> impl FnOnce(&mut AppliedPolicy) {
    move |policy| (policy.owner, policy.priority) = (team.to_owned(), priority)
}

#[test]
fn teams_of_equal_priority_take_turns_and_within_a_team_the_longest_goes_first() {
    let mut scenario = Scenario::default();
    let a = scenario.policy("a", &["x", "y"], of_team("red", 50));
    let b = scenario.policy("b", &["x"], of_team("blue", 50))[0];
    scenario.plan(a[0], 3, 900);
    scenario.plan(a[1], 3, 1_000);
    scenario.plan(b, 3, 1);
    let decision = decide(&scenario.state, &Running::default(), &slots(5), 0, |_| true);
    let first = batch_id(0);
    let expected = [(a[1], first), (b, first), (a[1], batch_id(1)), (b, batch_id(1)), (a[1], batch_id(2))];
    assert_eq!(batches(&decision), expected);
}

#[test]
fn what_a_team_runs_on_other_nodes_counts_for_its_share() {
    let mut scenario = Scenario::default();
    let red = scenario.policy("a", &["x"], of_team("red", 50))[0];
    let blue = scenario.policy("b", &["x"], of_team("blue", 50))[0];
    scenario.plan(red, 9, 900);
    scenario.plan(blue, 9, 9);
    let (fence, attempt) = (scenario.fence(red), scenario.migration(red).next_attempt);
    scenario.fact(Entry::BatchStarted { fence, batch: batch_id(8), attempt, runner: NodeId(99) });
    let one_slot = decide(&scenario.state, &Running::default(), &slots(1), 0, |_| true);
    assert_eq!(batches(&one_slot), [(blue, batch_id(0))]);
}

#[test]
fn a_higher_priority_goes_before_fairness_and_before_what_has_begun() {
    let mut scenario = Scenario::default();
    let low = scenario.policy("low", &["x"], of_team("red", 10))[0];
    scenario.plan(low, 9, 900);
    scenario.start(low, 0);
    let high = scenario.policy("high", &["x"], of_team("blue", 90))[0];
    scenario.plan(high, 3, 1);
    let decision = decide(&scenario.state, &Running::default(), &slots(4), 0, |_| true);
    let taken: Vec<MigrationId> = batches(&decision).into_iter().map(|(id, _)| id).collect();
    assert_eq!(taken, [high, high, high, low]);
}

#[test]
fn of_equal_ones_that_goes_first_which_has_begun() {
    let mut scenario = Scenario::default();
    let ids = scenario.policy("p", &["x", "y"], |_| ());
    scenario.plan(ids[0], 3, 900);
    scenario.plan(ids[1], 3, 9);
    scenario.start(ids[1], 0);
    let decision = decide(&scenario.state, &Running::default(), &slots(3), 0, |_| true);
    assert_eq!(batches(&decision), [(ids[1], batch_id(1)), (ids[1], batch_id(2)), (ids[0], batch_id(0))]);
}

#[test]
fn teams_share_the_preparations_too() {
    let mut scenario = Scenario::default();
    scenario.policy("a", &["1", "2", "3", "4", "5"], of_team("red", 50));
    let blue = scenario.policy("b", &["1", "2", "3"], of_team("blue", 50));
    let decision = decide_all(&scenario, &Running::default());
    let [Dispatch::StartPreparations(chosen)] = decision.dispatches.as_slice() else { panic!("{decision:?}") };
    assert_eq!(chosen.iter().filter(|id| blue.contains(id)).count(), 2);
    assert_eq!(decision.turns.preparations, 4);
}

/// Hands out one batch after the other on one slot, for policies that never run dry before the poor one is served; tells how
/// many went before it.
fn bypassed(streams: &[(u8, u64)], poor: (u8, u64)) -> u64 {
    let mut scenario = Scenario::default();
    for (number, (priority, seconds)) in streams.iter().enumerate() {
        let id = scenario.policy(&format!("stream{number}"), &["t"], |policy| policy.priority = *priority)[0];
        scenario.plan(id, 200, *seconds * 200);
    }
    let id = scenario.policy("poor", &["t"], |policy| policy.priority = poor.0)[0];
    scenario.plan(id, 1, poor.1);
    let mut running = Running::default();
    for handed_out in 0..200 {
        let now = scenario.entries * 1000 + PATIENCE_MILLIS;
        let decision = decide(&scenario.state, &running, &slots(1), now, |_| true);
        let [(taken, batch)] = batches(&decision)[..] else { panic!("{decision:?}") };
        if taken == id {
            return handed_out;
        }
        running.turns = decision.turns;
        let started = scenario.start(taken, batch.batch.0);
        scenario.finish(taken, started);
    }
    panic!("it was never served");
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]

    #[test]
    fn who_waits_for_long_is_served_within_so_many_turns_as_others_wait_longer(
        streams in prop::collection::vec((0_u8..=100, 1_u64..1_000), 1..4),
        poor in (0_u8..=100, 0_u64..1_000),
    ) {
        // Each of the others may have been waiting for longer once; after its turn it has not.
        prop_assert!(bypassed(&streams, poor) < BYPASS * (streams.len() as u64 + 1));
    }
}

#[test]
fn who_does_not_wait_for_long_gets_no_turn_of_its_own() {
    let mut scenario = Scenario::default();
    let high = scenario.policy("high", &["a"], |policy| policy.priority = 90)[0];
    let low = scenario.policy("low", &["a"], |policy| policy.priority = 10)[0];
    scenario.plan(high, 30, 30);
    scenario.plan(low, 1, 1);
    let now = scenario.entries * 1000;
    let decide = |now| decide(&scenario.state, &Running::default(), &slots(16), now, |_| true);
    assert!(batches(&decide(now)).iter().all(|(id, _)| *id == high));
    let taken = batches(&decide(now + PATIENCE_MILLIS));
    assert_eq!(taken.iter().position(|(id, _)| *id == low), Some(7));
}

#[test]
fn a_queue_of_high_priority_lets_others_be_prepared_now_and_then() {
    let mut scenario = Scenario::default();
    let low = scenario.policy("low", &["a"], |policy| policy.priority = 10)[0];
    let tables: Vec<String> = (0..40).map(|number| format!("t{number}")).collect();
    let tables: Vec<&str> = tables.iter().map(String::as_str).collect();
    scenario.policy("high", &tables, |policy| policy.priority = 90);
    let decide = |now| decide(&scenario.state, &Running::default(), &slots(10), now, |_| true);
    let chosen = |now| match decide(now).dispatches.remove(0) {
        Dispatch::StartPreparations(chosen) => chosen,
        other => panic!("{other:?}"),
    };
    assert!(!chosen(5_000).contains(&low));
    assert_eq!(chosen(5_000 + PATIENCE_MILLIS).iter().position(|id| *id == low), Some(7));
}
