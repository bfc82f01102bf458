//! A decision visits only the tables that it can begin, and a kept agenda decides as a new one does.

use std::cell::Cell;

use super::small::make_large;
use super::*;

const LATER: u64 = 10_000_000;

/// A node that keeps its agenda.
#[derive(Default)]
struct Node {
    agenda: Agenda,
    running: Running,
}

impl Node {
    /// The decision, and the number of tables that it has visited.
    fn decide(&mut self, scenario: &Scenario, limits: &Limits, now: u64) -> (Decision, usize) {
        let visits = Cell::new(0);
        let decision = crate::schedule::decide(&scenario.state, &mut self.agenda, &self.running, limits, now, |_| {
            visits.set(visits.get() + 1);
            true
        });
        (decision, visits.get())
    }
}

fn tables(scenario: &mut Scenario, policy: &str, count: usize) -> Vec<MigrationId> {
    let names: Vec<String> = (0..count).map(|number| format!("t{number}")).collect();
    scenario.policy(policy, &names.iter().map(String::as_str).collect::<Vec<_>>(), |_| ())
}

fn postpone(scenario: &mut Scenario, ids: &[MigrationId], until: u64) {
    for id in ids {
        let fence = scenario.fence(*id);
        scenario.fact(Entry::PreparationStarted(vec![fence]));
        scenario.fact(Entry::Postponed { fence, until, why: String::new() });
    }
}

#[test]
fn postponed_tables_are_not_visited_and_later_only_as_many_as_can_begin() {
    let mut scenario = Scenario::default();
    let ids = tables(&mut scenario, "p", 2_000);
    postpone(&mut scenario, &ids, LATER);
    let mut node = Node::default();
    let waiting = Decision { wake_at: Some(LATER), ..Decision::default() };
    assert_eq!(node.decide(&scenario, &slots(2), LATER - 1), (waiting, 0));

    let (decision, visits) = node.decide(&scenario, &slots(2), LATER);
    assert_eq!(decision.dispatches.len(), 4);
    assert_eq!(decision.wake_at, None);
    assert_eq!(visits, 5, "four begin, and the fifth has no room");
}

#[test]
fn large_tables_without_a_slot_are_not_visited_on_the_way_to_a_small_one() {
    let mut scenario = Scenario::default();
    let ids = tables(&mut scenario, "p", 500);
    for id in &ids {
        scenario.plan(*id, 0, if *id == ids[0] { 1 } else { 900 });
    }
    ids[1..].iter().for_each(|id| make_large(&mut scenario, *id));
    let mut node = Node::default();
    node.running.finishing = ids[1..3].to_vec();
    let (decision, visits) = node.decide(&scenario, &Limits { small_steps: 3, ..slots(2) }, 0);
    assert_eq!(decision.dispatches, [Dispatch::Work(ids[0], Step::Validate)]);
    assert!(visits <= 4, "{visits} of 500 were visited");
}

#[test]
fn a_kept_agenda_follows_the_ledger_and_the_clock_in_both_directions() {
    let mut scenario = Scenario::default();
    let ids = tables(&mut scenario, "p", 3);
    let mut node = Node::default();
    let mut compare = |scenario: &Scenario, now: u64, steps: usize| {
        let (kept, _) = node.decide(scenario, &slots(2), now);
        assert_eq!(kept, decide(&scenario.state, &Running::default(), &slots(2), now, |_| true));
        assert_eq!(kept.dispatches.len(), steps, "{kept:?}");
    };
    postpone(&mut scenario, &ids, LATER);
    compare(&scenario, 0, 0);
    compare(&scenario, LATER, 3);
    compare(&scenario, LATER - 1, 0);
    scenario.request(ids[0], Request::Pause);
    compare(&scenario, LATER, 2);
    scenario.fact(Entry::Postponed { fence: scenario.fence(ids[1]), until: 2 * LATER, why: String::new() });
    compare(&scenario, LATER, 1);
    scenario.request(ids[1], Request::Pause);
    compare(&scenario, LATER, 1);
}
