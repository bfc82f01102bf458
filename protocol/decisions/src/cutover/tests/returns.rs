//! Writers never go back to the old tables with the new code.

use super::*;
use crate::repositories::branch_of;

impl Shop {
    fn needs_opposite(&self, found: &PullStatus) -> Result<bool, PullFinding> {
        pulls::needs_opposite(self.cutover(), "data/etl", &self.cutover().live_pulls()["data/etl"], Some(found))
    }

    fn revert_to_merge_back(&mut self) {
        while self.advance(INSIDE) != S::Done {}
        assert_eq!(self.revert(2), Answer::Applied);
        self.finish_work();
        assert_eq!(self.advance(AFTER), S::MergeBack);
    }
}

#[test]
fn an_abort_after_an_early_merge_waits_for_the_old_code_and_keeps_its_reason() {
    let mut shop = Shop::at(S::Quiet, settings());
    shop.read("one", PullState::Merged);
    assert_eq!(shop.advance(1_000_000 * HOUR), S::MergeBack);
    assert_eq!(shop.cutover().problem, None);
    assert_eq!(shop.needs_opposite(&status(PullState::Merged, "one")), Ok(true));
    shop.record_obstacle();
    assert_eq!(shop.advance(AFTER), S::Resume);
    assert_refused(shop.go(S::MergeBack, None), Code::WrongPhase);
    assert_eq!(shop.advance(AFTER), S::Aborted);
    assert!(shop.cutover().problem.as_ref().unwrap().why.contains("waited for longer"));
    assert_eq!(branch_of(&shop.scenario.state, &"p".into()), "skein/p_2");
}

#[test]
fn an_abort_without_a_known_merge_needs_no_forge_but_heeds_one_that_shows_a_merge() {
    let mut shop = Shop::at(S::Quiet, settings());
    assert_eq!(shop.decide("ann", D::Abort, None), Answer::Applied);
    assert_eq!(shop.next(INSIDE), Next::Run("resume", S::Aborted));
    assert_eq!(shop.go(S::MergeBack, None), Answer::Applied);
    assert_eq!(shop.advance(INSIDE), S::Resume);
    assert_eq!(shop.cutover().problem.as_ref().unwrap().code, Code::ByRequest);
}

#[test]
fn a_revert_rolls_back_a_pull_request_that_was_merged_before_the_request() {
    let mut shop = Shop::new();
    shop.read("one", PullState::Merged);
    shop.request(settings());
    assert_eq!(shop.decide("ann", D::Approve, None), Answer::Applied);
    shop.revert_to_merge_back();
    assert_eq!(shop.needs_opposite(&status(PullState::Merged, "one")), Ok(true));

    let mut later = status(PullState::Merged, "two");
    later.pull.url.push('0');
    assert!(shop.needs_opposite(&later).is_err(), "one opposite cannot roll back two pull requests");
}

#[test]
fn code_that_a_person_has_put_in_place_is_restored_by_a_person() {
    let mut shop = Shop::at(S::Merge, settings());
    assert_eq!(shop.needs_opposite(&status(PullState::Open, "one")), Ok(false));
    shop.record_obstacle();
    assert_eq!(shop.decide("ann", D::Confirm, None), Answer::Applied);
    shop.revert_to_merge_back();
    assert!(shop.needs_opposite(&status(PullState::Open, "one")).is_err());
    assert_eq!(shop.needs_opposite(&status(PullState::Merged, "one")), Ok(true));
}
