//! Approvals and time slots: everything that is checked before the hand-over.

use std::time::Duration;

use axum::http::{Method, StatusCode};
use serde_json::json;
use skein_ledger::cutover::CutoverStep;
use skein_testing::forge::{self, Event, ForgeCall, Job, LATENCY};
use tokio::time::sleep;

use super::{A_WHILE, assert_names};
use crate::support::company::Company;
use crate::support::forge::{ETL, REPORTS, Shop, UNATTENDED, decision, policy_with};
use crate::support::site::{simulate, table};

type Trouble = fn(&Shop);

const DECISION: &str = "/v1/cutovers/1/decision";

/// The two ways in which a pull request gets another head.
const NEW_HEADS: [Trouble; 2] =
    [|shop| assert!(shop.forge.amend(ETL)), |shop| shop.forge.commit(ETL, &[Job::writing("new.sql", &[table("a")])])];

#[test]
fn an_approval_of_a_commit_that_is_no_longer_the_head_is_refused() {
    for change in NEW_HEADS {
        simulate(async {
            let shop = Shop::start(UNATTENDED).await;
            shop.reach(1, CutoverStep::Approval).await;
            let seen = shop.cutover(1).await;
            change(&shop);
            sleep(A_WHILE).await;
            let (status, text) = shop.site.call(Method::POST, DECISION, decision("approve", &seen)).await;
            assert_eq!(status, StatusCode::CONFLICT, "{text}");
            shop.approve(1).await;
            shop.skip_to(2);
            shop.finish(1).await;
        });
    }
}

#[test]
fn a_new_head_after_the_approval_needs_another_and_stops_no_writer() {
    for change in NEW_HEADS {
        // Without a pause, the slot begins before any poll has seen the commit.
        for is_polled in [true, false] {
            simulate(async {
                let shop = Shop::approved().await;
                change(&shop);
                if is_polled {
                    sleep(A_WHILE).await;
                }
                shop.skip_to(2);
                sleep(A_WHILE).await;
                shop.assert_untouched();
                let cutover = shop.cutover(1).await;
                assert_eq!(cutover["waitsFor"], "approve", "{cutover}");
                assert_names(&cutover["problem"].to_string(), &[ETL]);
                shop.approve(1).await;
                shop.finish(1).await;
            });
        }
    }
}

#[test]
fn a_new_head_while_the_writers_are_stopped_lets_them_go_on() {
    for change in NEW_HEADS {
        simulate(async {
            let shop = Shop::approved().await;
            shop.skip_to(2);
            shop.reach(1, CutoverStep::Quiet).await;
            change(&shop);
            shop.reach(1, CutoverStep::Aborted).await;
            sleep(A_WHILE).await;
            assert_eq!(shop.forge.writer_actions(), ["stop", "resume"]);
            assert_eq!(shop.count(ForgeCall::Merge), 0);
            assert_names(&shop.cutover(1).await["problem"].to_string(), &[ETL]);
            assert!(shop.forge.pulls(REPORTS)[0].is_draft);

            shop.approve(2).await;
            shop.skip_to(2);
            shop.finish(2).await;
        });
    }
}

#[test]
fn a_check_that_fails_while_the_writers_are_stopped_is_in_the_teams_inbox() {
    simulate(async {
        let shop = Shop::approved().await;
        shop.skip_to(2);
        shop.reach(1, CutoverStep::Quiet).await;
        shop.forge.set_failing_checks(REPORTS, true);
        shop.until("the inbox names the check", async || shop.inbox().await.contains("`build`")).await;
        assert_names(&shop.inbox().await, &[r#""isMine":true"#]);
        assert_eq!(shop.forge.writer_actions(), ["stop"]);

        shop.forge.heal();
        shop.finish(1).await;
    });
}

#[test]
fn an_unrelated_commit_keeps_the_approval() {
    for is_stopped in [false, true] {
        simulate(async {
            let shop = Shop::approved().await;
            shop.skip_to(2);
            if is_stopped {
                shop.reach(1, CutoverStep::Quiet).await;
            }
            shop.forge.commit(ETL, &[]);
            shop.finish(1).await;
            assert_eq!(shop.forge.writer_actions(), ["stop", "switch"]);
        });
    }
}

#[test]
fn failing_checks_or_an_outage_stop_no_writer_and_the_missed_slot_says_why() {
    let causes: [(Trouble, &str); 2] = [
        (|shop| shop.forge.set_failing_checks(REPORTS, true), "`build`"),
        (|shop| shop.forge.set_down(true), "did not answer"),
    ];
    for (cause, words) in causes {
        simulate(async {
            let shop = Shop::approved().await;
            cause(&shop);
            shop.skip_to(2);
            sleep(A_WHILE).await;
            shop.skip_to(3);
            sleep(A_WHILE).await;
            assert_names(&shop.cutover(1).await["problem"].to_string(), &[words]);
            assert_names(&shop.inbox().await, &[r#""isMine":true"#]);

            shop.forge.heal();
            sleep(4 * A_WHILE).await;
            shop.assert_untouched();
            assert!(shop.forge.pulls(ETL)[0].is_draft);
            shop.skip_to(2);
            shop.finish(1).await;
        });
    }
}

#[test]
fn an_unapproved_cutover_lets_its_slot_pass() {
    simulate(async {
        let shop = Shop::start(UNATTENDED).await;
        shop.skip_to(2);
        sleep(A_WHILE).await;
        shop.skip_to(3);
        shop.approve(1).await;
        sleep(A_WHILE).await;
        shop.assert_untouched();
        shop.skip_to(2);
        shop.finish(1).await;
    });
}

#[test]
fn without_a_command_a_person_confirms_the_stop_in_the_slot() {
    simulate(async {
        let shop = Shop::start("merge: true, slot: { at: \"02:00\", length: 1h }").await;
        shop.approve(1).await;
        sleep(A_WHILE).await;
        let early = shop.cutover(1).await;
        assert!(early["waitsFor"].is_null(), "{early}");
        let (status, text) = shop.site.call(Method::POST, DECISION, decision("confirm", &early)).await;
        assert_eq!(status, StatusCode::CONFLICT, "{text}");

        shop.skip_to(2);
        shop.until("it asks for the stop", async || shop.cutover(1).await["waitsFor"] == "confirm").await;
        shop.assert_untouched();
        shop.forge.note(Event::Writers { action: "stop".to_owned() });
        shop.site.post(DECISION, decision("confirm", &shop.cutover(1).await)).await;
        shop.finish(1).await;
        assert_eq!(shop.forge.writer_actions(), ["stop"]);
    });
}

#[test]
fn a_scan_that_is_recorded_during_a_confirmation_can_refuse_it() {
    simulate(async {
        let shop = Shop::start("merge: true, slot: { at: \"02:00\", length: 1h }").await;
        shop.approve(1).await;
        shop.skip_to(2);
        shop.until("it asks for the stop", async || shop.cutover(1).await["waitsFor"] == "confirm").await;
        let confirmation = decision("confirm", &shop.cutover(1).await);
        let scans = shop.count(ForgeCall::Prepare);
        // The doubt needs no edit, so the pull request keeps its head and its approval.
        shop.forge.commit(REPORTS, &[Job::writing("daily.sql", &[table("c")]).with_doubt()]);
        while shop.count(ForgeCall::Prepare) == scans {
            sleep(Duration::from_millis(1)).await;
        }
        sleep(LATENCY - Duration::from_millis(2)).await;
        let (status, text) = shop.site.call(Method::POST, DECISION, confirmation).await;
        assert_eq!(status, StatusCode::CONFLICT, "{text}");
        assert_names(&text, &["daily.sql"]);
    });
}

#[test]
fn another_node_asks_the_forge_if_the_leader_lacks_its_connection() {
    simulate(async {
        let company = Company::with(3, |number, config| {
            if number > 0 {
                config.connections.insert("git".into(), forge::connection());
                config.connection_rules.insert("git".into(), forge::access());
            }
        })
        .await;
        company.world.add_partitioned(&table("a"), &[vec![1]], 2);
        company.forge.commit(ETL, &[Job::writing("load.sql", &[table("a")])]);
        let site = &company.sites[1];
        site.apply(&policy_with(&[ETL], "stop: confirm")).await;
        site.until_committed().await;
        sleep(A_WHILE).await;
        site.post("/v1/cutovers", json!({ "migrations": [site.id("a")] }).to_string()).await;
        site.until("the forge was asked", |state| state.cutovers()[&1].step == CutoverStep::Stop).await;
        assert!(!site.node.ledger().is_leader());
    });
}

#[test]
fn a_moved_slot_needs_a_new_cutover_with_a_new_approval() {
    simulate(async {
        let shop = Shop::approved().await;
        shop.apply(&UNATTENDED.replace("02:00", "05:00")).await;
        shop.reach(1, CutoverStep::Aborted).await;
        shop.skip_to(5);
        sleep(A_WHILE).await;
        shop.assert_untouched();
        shop.approve(2).await;
        shop.finish(2).await;
    });
}

#[test]
fn the_fleet_does_not_ask_again_after_a_persons_abort() {
    simulate(async {
        let shop = Shop::approved().await;
        shop.site.post(DECISION, r#"{"decision": "abort"}"#).await;
        shop.skip_to(2);
        sleep(A_WHILE).await;
        assert_eq!(shop.step(2), None);
        shop.assert_untouched();
    });
}
