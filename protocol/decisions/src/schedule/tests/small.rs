//! Small tables run beside the slots, and their preparations are limited only by the connection's budget.

use skein_ledger::migration::tasks::{Depth, Task};
use skein_ledger::scenario::Doctor;

use super::*;

pub(super) fn make_large(scenario: &mut Scenario, id: MigrationId) {
    let migration = scenario.state.doctor().migrations.get_mut(&id).unwrap();
    migration.plan.as_mut().unwrap().bytes = 1 << 30;
}

/// Forty published tables that wait for the preparation of a verification.
fn verifications(are_large: bool) -> Scenario {
    let names: Vec<String> = (0..40).map(|number| format!("t{number}")).collect();
    let mut scenario = Scenario::default();
    let ids = scenario.policy("p", &names.iter().map(String::as_str).collect::<Vec<_>>(), |_| ());
    for id in &ids {
        scenario.commit(*id);
        if scenario.migration(*id).collects() {
            scenario.fact(Entry::Collected { fence: scenario.fence(*id), files: 0, bytes: 0 });
        }
        if are_large {
            make_large(&mut scenario, *id);
        }
    }
    let task = Task::Verify { depth: Depth::Quick, repair: false };
    scenario.fact(Entry::TaskRequested { migrations: ids, task, reason: String::new() });
    scenario
}

#[test]
fn tasks_of_small_tables_fill_the_budget_and_those_of_large_ones_two_for_each_slot() {
    for (are_large, expected) in [(false, 32), (true, 4)] {
        let decision = decide_all(&verifications(are_large), &Running::default());
        let [Dispatch::StartPreparations(chosen)] = decision.dispatches.as_slice() else { panic!("{decision:?}") };
        assert_eq!(chosen.len(), expected);
    }
}

#[test]
fn small_batches_begin_while_large_ones_hold_all_slots_and_large_ones_stay_in_the_slots() {
    let mut scenario = Scenario::default();
    let large = scenario.policy("large", &["a"], |policy| policy.priority = 90)[0];
    let small = scenario.policy("small", &["a"], |_| ())[0];
    scenario.plan(large, 9, 900);
    make_large(&mut scenario, large);
    scenario.plan(small, 9, 1);
    let limits = Limits { small_tables: 3, ..slots(2) };
    let begun = |running: &[(MigrationId, BatchId)]| {
        let running = Running { batches: running.to_vec(), ..Running::default() };
        batches(&decide(&scenario.state, &running, &limits, 0, |_| true))
    };
    let all = begun(&[]);
    assert_eq!(all.iter().map(|(id, _)| *id).collect::<Vec<_>>(), [large, large, small, small, small]);
    assert_eq!(begun(&all[..2]), all[2..]);
    assert_eq!(begun(&all[2..]), all[..2]);
    assert_eq!(begun(&all), []);
}

#[test]
fn validations_of_small_tables_take_no_place_from_their_batches() {
    let mut scenario = Scenario::default();
    let ids = scenario.policy("p", &["a", "b", "c", "d", "copies"], |_| ());
    ids[..4].iter().for_each(|id| scenario.plan(*id, 0, 1));
    scenario.plan(ids[4], 9, 1);
    let limits = Limits { small_tables: 2, small_steps: 4, ..slots(1) };
    let begun = |running: &Running| {
        let decision = decide(&scenario.state, running, &limits, 0, |_| true);
        (decision.dispatches.len(), batches(&decision).len())
    };
    assert_eq!(begun(&Running::default()), (7, 3));
    assert_eq!(begun(&Running { finishing: ids[..4].to_vec(), ..Running::default() }), (3, 3));
}
