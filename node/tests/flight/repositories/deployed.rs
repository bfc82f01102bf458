//! Code on the base branches that writes a new table which is not cut over.

use std::time::Duration;

use axum::http::{Method, StatusCode};
use serde_json::json;
use skein_ledger::consumers::PullState::{Merged, Open};
use skein_ledger::cutover::CutoverStep;
use skein_testing::forge::{ForgeCall, ForgeFault, Job};
use tokio::time::sleep;

use super::{A_WHILE, assert_names};
use crate::support::forge::{ETL, REPORTS, Shop, UNATTENDED, decision, policy_with};
use crate::support::site::{simulate, table};

const DECISION: &str = "/v1/cutovers/1/decision";
const ABORT: &str = r#"{"decision": "abort"}"#;

fn new_job() -> Job {
    Job::writing("new.sql", &[table("a")])
}

impl Shop {
    async fn on_probation() -> Self {
        let shop = Self::approved().await;
        shop.skip_to(2);
        shop.finish(1).await;
        shop
    }

    async fn revert(&self) {
        self.site.post("/v1/revert", json!({ "migrations": self.all_tables() }).to_string()).await;
        self.reach(1, CutoverStep::MergeBack).await;
        sleep(A_WHILE).await;
    }
}

#[test]
fn an_early_writer_is_in_the_inbox_until_a_commit_or_the_cutover_settles_it() {
    simulate(async {
        let shop = Shop::start(UNATTENDED).await;
        shop.forge.commit_moved(ETL, &new_job());
        shop.until("the inbox names the job", async || shop.inbox().await.contains("new.sql:1")).await;
        assert_names(&shop.repositories().await[0]["problem"].to_string(), &["new.sql:1", "db.a"]);
        shop.forge.restore_old_code(ETL);
        shop.until("the item is gone", async || !shop.inbox().await.contains("new.sql:1")).await;

        shop.forge.commit_moved(REPORTS, &new_job());
        sleep(A_WHILE).await;
        assert_names(&shop.inbox().await, &[REPORTS, "new.sql:1"]);
        shop.approve(1).await;
        shop.skip_to(2);
        shop.finish(1).await;
        assert_eq!(shop.site.get("/v1/inbox").await, json!([]));
    });
}

#[test]
fn a_job_from_the_probation_keeps_the_writers_of_a_revert_stopped() {
    for is_confirmed in [false, true] {
        simulate(async {
            let shop = Shop::on_probation().await;
            shop.forge.commit_moved(ETL, &new_job());
            shop.revert().await;
            assert!(shop.forge.merge_by_hand(ETL));
            assert!(shop.forge.merge_by_hand(REPORTS));
            sleep(A_WHILE).await;
            assert_names(&shop.inbox().await, &[ETL, "new.sql:1"]);
            assert_eq!(shop.forge.writer_actions(), ["stop", "switch", "stop"]);
            assert_eq!(shop.pull_states(ETL), [Merged, Merged], "no new one is opened meanwhile");

            if is_confirmed {
                shop.site.post(DECISION, r#"{"decision": "confirm"}"#).await;
            } else {
                shop.forge.restore_old_code(ETL);
            }
            shop.reach(1, CutoverStep::Done).await;
            assert_eq!(shop.forge.writer_actions(), ["stop", "switch", "stop", "revert"]);
            assert_eq!(shop.inbox().await.contains("new.sql:1"), is_confirmed);
        });
    }
}

#[test]
fn a_repository_that_had_no_pull_request_holds_a_revert_up_too() {
    const ADHOC: &str = "data/adhoc";
    simulate(async {
        let shop = Shop::on_probation().await;
        shop.forge.commit_moved(ADHOC, &new_job());
        shop.site.apply(&policy_with(&[ETL, REPORTS, ADHOC], UNATTENDED)).await;
        shop.revert().await;
        assert!(shop.forge.merge_by_hand(ETL));
        assert!(shop.forge.merge_by_hand(REPORTS));
        sleep(A_WHILE).await;
        assert_names(&shop.inbox().await, &[ADHOC, "new.sql:1"]);
        assert_eq!(shop.step(1), Some(CutoverStep::MergeBack));
    });
}

#[test]
fn a_revert_ends_once_a_repository_that_left_the_policy_has_its_opposite() {
    simulate(async {
        let shop = Shop::on_probation().await;
        shop.site.apply(&policy_with(&[ETL], UNATTENDED)).await;
        shop.revert().await;
        assert!(shop.forge.merge_by_hand(ETL));
        assert!(shop.forge.merge_by_hand(REPORTS));
        shop.reach(1, CutoverStep::Done).await;
        assert_eq!(shop.forge.writer_actions(), ["stop", "switch", "stop", "revert"]);
    });
}

#[test]
fn code_that_was_put_in_place_without_its_pull_request_must_be_restored_by_a_person() {
    simulate(async {
        let shop = Shop::approved().await;
        shop.forge.set_refusing_merges(ETL, true);
        shop.skip_to(2);
        shop.reach(1, CutoverStep::Merge).await;
        sleep(A_WHILE).await;
        shop.site.post(DECISION, r#"{"decision": "confirm"}"#).await;
        shop.reach(1, CutoverStep::Done).await;
        shop.revert().await;
        assert!(shop.forge.merge_by_hand(REPORTS));
        sleep(A_WHILE).await;
        assert_names(&shop.inbox().await, &[ETL, "restore the old code"]);
        assert_eq!(shop.forge.writer_actions(), ["stop", "switch", "stop"]);
    });
}

#[test]
fn a_commit_that_cannot_be_scanned_keeps_the_writers_of_an_abort_stopped() {
    simulate(async {
        let shop = Shop::approved().await;
        shop.skip_to(2);
        shop.reach(1, CutoverStep::Quiet).await;
        (0..1_000).for_each(|_| shop.forge.fail_next(ForgeCall::Prepare, ForgeFault::Outage));
        shop.forge.commit_moved(ETL, &new_job());
        shop.site.post(DECISION, ABORT).await;
        sleep(2 * A_WHILE).await;
        assert_names(&shop.inbox().await, &[ETL, "not scanned"]);
        assert_eq!(shop.forge.writer_actions(), ["stop"]);
    });
}

#[test]
fn an_early_merge_that_another_pull_request_hides_keeps_the_writers_of_an_abort_stopped() {
    simulate(async {
        let shop = Shop::start(UNATTENDED).await;
        assert!(shop.forge.merge_by_hand(ETL));
        shop.forge.commit(ETL, &[new_job()]);
        sleep(A_WHILE).await;
        assert_eq!(shop.pull_states(ETL), [Merged, Open]);
        shop.approve(1).await;
        shop.skip_to(2);
        shop.reach(1, CutoverStep::Quiet).await;
        shop.forge.set_down(true);
        shop.site.post(DECISION, ABORT).await;
        sleep(2 * A_WHILE).await;
        shop.forge.heal();
        sleep(A_WHILE).await;
        assert_names(&shop.inbox().await, &[ETL, "load.sql:1"]);
        assert_eq!(shop.forge.writer_actions(), ["stop"]);

        shop.forge.restore_old_code(ETL);
        shop.reach(1, CutoverStep::Aborted).await;
        assert_eq!(shop.forge.writer_actions(), ["stop", "resume"]);
        assert_eq!(shop.forge.violations(), [""; 0]);
    });
}

#[test]
fn an_early_merge_stays_in_the_inbox_after_an_abort_before_the_stop() {
    simulate(async {
        let shop = Shop::approved().await;
        assert!(shop.forge.merge_by_hand(ETL));
        shop.site.post(DECISION, ABORT).await;
        sleep(A_WHILE).await;
        assert_eq!(shop.step(1), Some(CutoverStep::Aborted));
        assert_names(&shop.inbox().await, &[ETL, "load.sql:1"]);
    });
}

#[test]
fn a_revert_stops_the_writers_before_any_table_goes_back_and_its_dry_run_says_so() {
    simulate(async {
        let shop = Shop::on_probation().await;
        let dry_run = json!({ "migrations": shop.all_tables(), "dryRun": true });
        let notes = shop.site.post("/v1/revert", dry_run.to_string()).await["notes"].to_string();
        assert_names(&notes, &["first stops the writers", "opposite"]);

        shop.site.post("/v1/revert", json!({ "migrations": shop.all_tables() }).to_string()).await;
        shop.site.until("the writers are stopped", |state| state.cutovers()[&1].step != CutoverStep::StopBack).await;
        assert_eq!(shop.forge.writer_actions(), ["stop", "switch", "stop"]);
        assert!(shop.site.look("a", |table| table.handover().is_some()));
    });
}

#[test]
fn a_pull_request_that_the_forge_opens_after_the_merge_of_its_twin_stays_a_draft() {
    for squashes in [false, true] {
        simulate(async {
            let shop = Shop::new().await;
            if squashes {
                shop.forge.set_squashing(ETL);
                shop.forge.set_squashing(REPORTS);
            }
            let lateness = Duration::from_mins(30);
            (0..2).for_each(|_| shop.forge.fail_next(ForgeCall::Open, ForgeFault::AppliedAfter(lateness)));
            shop.apply(UNATTENDED).await;
            shop.approve(1).await;
            shop.skip_to(2);
            shop.finish(1).await;
            sleep(lateness).await;
            let late = Vec::from_iter([ETL, REPORTS].into_iter().flat_map(|name| shop.forge.pulls(name).split_off(1)));
            assert_eq!(!late.is_empty(), squashes);
            assert!(late.iter().all(|pull| pull.is_draft), "{late:?}");
            assert_eq!(shop.count(ForgeCall::Merge), 2);

            // It hides the merged one from a revert, but not its code.
            shop.revert().await;
            assert_eq!(shop.inbox().await.contains(".sql:1"), squashes);
            assert_eq!(shop.forge.writer_actions(), ["stop", "switch", "stop"]);
        });
    }
}

#[test]
fn the_reason_for_a_new_approval_names_every_changed_pull_request() {
    simulate(async {
        let shop = Shop::approved().await;
        for repository in [REPORTS, ETL] {
            assert!(shop.forge.amend(repository));
            sleep(A_WHILE).await;
        }
        assert_names(&shop.cutover(1).await["problem"].to_string(), &[ETL, REPORTS]);
    });
}

#[test]
fn an_approval_is_refused_until_the_pull_requests_are_narrowed_to_its_tables() {
    simulate(async {
        let shop = Shop::start("stop: command, merge: true").await;
        let request = json!({ "migrations": [shop.site.id("c")] });
        let seen = shop.site.post("/v1/cutovers", request.to_string()).await;
        let (status, text) = shop.site.call(Method::POST, DECISION, decision("approve", &seen)).await;
        assert_eq!(status, StatusCode::CONFLICT, "{text}");
        assert_names(&text, &["has not been scanned"]);
    });
}
