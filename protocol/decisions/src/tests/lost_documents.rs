//! Decisions about a table whose documents are lost.

use skein_ledger::cutover::CutoverStep;
use skein_ledger::scenario::documents::{lose, published, stuck_in_hand_over};
use skein_ledger::tasks::Task;
use skein_ledger::{Entry, State};

use crate::cutover::{Next, next};
use crate::machine;
use crate::machine::Step;

#[test]
fn a_cut_over_ends_without_a_table_that_can_be_neither_handed_over_nor_reverted() {
    let (mut scenario, id) = stuck_in_hand_over();
    let decided = |state: &State| next(state, &state.cutovers()[&1], 0);
    assert_eq!(decided(&scenario.state), Next::Wait);
    scenario.fact(Entry::TaskRequested { migrations: vec![id], task: Task::Unfollow, reason: String::new() });
    assert_eq!(decided(&scenario.state), Next::Go(CutoverStep::Done, None));
    assert!(!scenario.migration(id).is_handed_over());
}

#[test]
fn files_are_collected_again_when_a_document_returns() {
    let (mut scenario, id) = published();
    let plan = scenario.migration(id).plan.as_ref().unwrap().hash;
    lose(&mut scenario, &[plan]);
    scenario.fact(Entry::Collected { fence: scenario.fence(id), files: 0, bytes: 0 });
    assert_eq!(machine::next(scenario.migration(id), 0), Step::Wait);
    lose(&mut scenario, &[]);
    assert_eq!(machine::next(scenario.migration(id), 0), Step::Collect);
}
