//! Merges after the hand-over, and their reverts.

use serde_json::json;
use skein_ledger::consumers::PullState::{Merged, Open};
use skein_ledger::cutover::CutoverStep;
use skein_testing::forge::{ForgeCall, ForgeFault};
use tokio::time::sleep;

use super::{A_WHILE, assert_names};
use crate::support::forge::{ETL, REPORTS, Shop};
use crate::support::site::simulate;

const FAULTS: [ForgeFault; 3] = [ForgeFault::Outage, ForgeFault::AnswerLost, ForgeFault::AppliedLate];

#[test]
fn a_lost_or_late_answer_to_a_merge_needs_no_person() {
    for fault in FAULTS {
        simulate(async {
            let shop = Shop::approved().await;
            (0..2).for_each(|_| shop.forge.fail_next(ForgeCall::Merge, fault));
            shop.skip_to(2);
            shop.finish(1).await;
            assert!(shop.cutover(1).await["problem"].is_null());
        });
    }
}

/// A cut-over of which one pull request is merged, and the other is refused.
async fn half_merged() -> Shop {
    let shop = Shop::approved().await;
    shop.forge.set_refusing_merges(REPORTS, true);
    shop.skip_to(2);
    shop.reach(1, CutoverStep::Merge).await;
    // Neither the end of the slot nor the cut-over's timeout starts the writers.
    shop.skip_to(5);
    sleep(A_WHILE).await;
    assert_eq!(shop.pull_states(ETL), [Merged]);
    assert_eq!(shop.pull_states(REPORTS), [Open]);
    assert_eq!(shop.forge.writer_actions(), ["stop"]);
    shop
}

#[test]
fn the_writers_stay_stopped_after_half_of_the_merges_and_the_inbox_says_why() {
    simulate(async {
        let shop = half_merged().await;
        assert_names(&shop.inbox().await, &[REPORTS, "protected"]);
        assert!(shop.forge.merge_by_hand(REPORTS));
        shop.finish(1).await;
        assert_eq!(shop.forge.writer_actions(), ["stop", "switch"]);
    });
}

#[test]
fn a_head_that_changes_after_the_hand_over_is_left_to_people() {
    simulate(async {
        let shop = half_merged().await;
        assert!(shop.forge.amend(REPORTS));
        shop.forge.heal();
        sleep(A_WHILE).await;
        assert_eq!(shop.pull_states(REPORTS), [Open]);
        assert!(shop.forge.merge_by_hand(REPORTS));
        sleep(A_WHILE).await;
        assert_names(&shop.inbox().await, &[REPORTS, "not approved"]);
        assert_eq!(shop.forge.writer_actions(), ["stop"]);
        shop.site.post("/v1/cutovers/1/decision", r#"{"decision": "confirm"}"#).await;
        shop.finish(1).await;
    });
}

#[test]
fn checks_that_fail_after_the_hand_over_delay_the_merge() {
    simulate(async {
        let shop = half_merged().await;
        shop.forge.set_failing_checks(REPORTS, true);
        sleep(A_WHILE).await;
        shop.forge.set_refusing_merges(REPORTS, false);
        sleep(A_WHILE).await;
        assert_eq!(shop.pull_states(REPORTS), [Open]);
        assert_names(&shop.inbox().await, &["`build`"]);
        shop.forge.heal();
        shop.finish(1).await;
    });
}

#[test]
fn a_commit_to_the_base_branch_after_the_hand_over_leaves_the_merge_to_people() {
    simulate(async {
        let shop = half_merged().await;
        shop.forge.commit(REPORTS, &[]);
        shop.forge.heal();
        sleep(A_WHILE).await;
        assert_eq!(shop.pull_states(REPORTS), [Open]);
        assert_names(&shop.inbox().await, &[REPORTS, "not scanned"]);
        assert!(shop.forge.merge_by_hand(REPORTS));
        shop.finish(1).await;
    });
}

#[test]
fn an_abort_after_a_merge_that_no_poll_has_seen_waits_for_the_opposite_pull_request() {
    simulate(async {
        let shop = Shop::approved().await;
        shop.skip_to(2);
        shop.reach(1, CutoverStep::Quiet).await;
        assert!(shop.forge.merge_by_hand(ETL));
        shop.site.post("/v1/cutovers/1/decision", r#"{"decision": "abort"}"#).await;
        sleep(A_WHILE).await;
        assert_eq!(shop.pull_states(ETL), [Merged, Open]);
        assert_eq!(shop.forge.writer_actions(), ["stop"]);
        assert_names(&shop.inbox().await, &[ETL]);
        assert!(shop.forge.merge_by_hand(ETL));
        shop.reach(1, CutoverStep::Aborted).await;
        assert_eq!(shop.forge.writer_actions(), ["stop", "resume"]);
        assert_eq!(shop.forge.unmoved_jobs(ETL), ["load.sql"; 2]);
    });
}

#[test]
fn an_outage_does_not_keep_the_writers_of_an_aborted_cutover_stopped() {
    simulate(async {
        let shop = Shop::approved().await;
        shop.skip_to(2);
        shop.reach(1, CutoverStep::Quiet).await;
        shop.forge.set_down(true);
        shop.site.post("/v1/cutovers/1/decision", r#"{"decision": "abort"}"#).await;
        shop.reach(1, CutoverStep::Aborted).await;
        assert_eq!(shop.forge.writer_actions(), ["stop", "resume"]);
    });
}

#[test]
fn people_merge_unless_the_policy_lets_skein() {
    simulate(async {
        let shop = Shop::start("stop: command, slot: { at: \"02:00\", length: 1h }").await;
        shop.approve(1).await;
        shop.skip_to(2);
        shop.reach(1, CutoverStep::Merge).await;
        for repository in [ETL, REPORTS] {
            sleep(A_WHILE).await;
            assert_names(&shop.inbox().await, &[repository]);
            assert_eq!(shop.forge.writer_actions(), ["stop"]);
            assert!(!shop.forge.pulls(repository)[0].is_draft);
            assert!(shop.forge.merge_by_hand(repository));
        }
        shop.finish(1).await;
        assert_eq!(shop.count(ForgeCall::Merge), 0);
    });
}

#[test]
fn a_revert_opens_the_opposite_pull_requests_once() {
    for fault in FAULTS {
        simulate(async {
            let shop = Shop::approved().await;
            shop.skip_to(2);
            shop.finish(1).await;
            shop.forge.fail_next(ForgeCall::PrepareRevert, fault);
            shop.forge.fail_next(ForgeCall::Open, fault);
            shop.site.post("/v1/revert", json!({ "migrations": shop.all_tables() }).to_string()).await;
            shop.reach(1, CutoverStep::MergeBack).await;
            for repository in [ETL, REPORTS] {
                sleep(A_WHILE).await;
                assert_eq!(shop.pull_states(repository), [Merged, Open]);
                assert_names(&shop.inbox().await, &[repository]);
                assert_eq!(shop.forge.writer_actions(), ["stop", "switch", "stop"]);
                assert!(shop.forge.merge_by_hand(repository));
            }
            shop.reach(1, CutoverStep::Done).await;
            sleep(A_WHILE).await;
            assert_eq!(shop.forge.writer_actions(), ["stop", "switch", "stop", "revert"]);
            assert_eq!(shop.forge.unmoved_jobs(REPORTS), ["daily.sql"]);
            assert_eq!(shop.count(ForgeCall::Merge), 2);
            assert_eq!(shop.step(2), None);
            assert_eq!(shop.forge.violations(), [""; 0]);
        });
    }
}
