//! Following repositories, before any cut-over.

use axum::http::{Method, StatusCode};
use serde_json::json;
use skein_ledger::consumers::{ConsumersReport, PullState, RepositoryScan, VIEWS_REPOSITORY};
use skein_testing::forge::{Event, ForgeCall, ForgeFault, Job, RETRY_AFTER};
use tokio::time::sleep;

use super::{A_WHILE, assert_names};
use crate::support::forge::{ETL, POLL, REPORTS, Shop, policy_with};
use crate::support::site::{simulate, table};

/// The number of entries about a repository.
fn turn(shop: &Shop, repository: &str) -> u64 {
    shop.site.node.read(|state| state.followed(&"p".into(), repository).unwrap().turn)
}

#[test]
fn a_poll_without_a_change_is_one_request_and_no_entry() {
    simulate(async {
        let shop = Shop::start("").await;
        sleep(A_WHILE).await;
        let earlier_calls = shop.forge.calls().len();
        let earlier_turn = turn(&shop, ETL);
        shop.site.world.grow(&table("a"), &[3]);
        shop.site.post("/v1/sync", json!({ "migrations": shop.all_tables() }).to_string()).await;
        sleep(30 * POLL).await;

        shop.site.assert_whole("a");
        let calls = shop.forge.calls().split_off(earlier_calls);
        let count = |kind| calls.iter().filter(|(call, repository)| *call == kind && repository == ETL).count();
        assert!((29..=30).contains(&count(ForgeCall::Heads)), "{calls:?}");
        assert!(calls.iter().all(|(call, _)| *call == ForgeCall::Heads), "{calls:?}");
        assert_eq!(turn(&shop, ETL), earlier_turn);
    });
}

#[test]
fn an_outage_is_recorded_once_and_ends_by_itself() {
    simulate(async {
        let shop = Shop::start("").await;
        sleep(A_WHILE).await;
        let earlier_turn = turn(&shop, ETL);
        let earlier_head = shop.forge.pulls(ETL)[0].head.clone();
        shop.forge.set_down(true);
        shop.forge.commit(ETL, &[Job::writing("new.sql", &[table("a")])]);
        sleep(4 * A_WHILE).await;
        assert_eq!(turn(&shop, ETL), earlier_turn + 1);
        assert_names(&shop.inbox().await, &["CONNECTION_RESTING"]);

        shop.forge.set_down(false);
        shop.until("the new job is edited", async || shop.forge.pulls(ETL)[0].head != earlier_head).await;
        shop.until_read().await;
        assert!(shop.repositories().await.iter().all(|view| view["problem"].is_null()));
        assert_eq!(shop.pull_states(ETL), [PullState::Open]);
    });
}

#[test]
fn a_merge_is_noticed_at_the_next_poll_and_a_closed_pull_request_at_the_request_of_a_cutover() {
    simulate(async {
        let shop = Shop::start("").await;
        let reviewed = || shop.site.node.read(|state| state.reviewed_commits(&"p".into()));
        let closed = reviewed()[ETL].clone();
        shop.forge.close_by_hand(ETL);
        assert!(shop.forge.merge_by_hand(REPORTS));
        sleep(2 * POLL).await;
        assert_eq!(reviewed().get(REPORTS), None);
        shop.site.post("/v1/cutovers", json!({ "migrations": shop.all_tables() }).to_string()).await;
        sleep(POLL).await;
        assert_ne!(reviewed().get(ETL), Some(&closed));
    });
}

#[test]
fn two_hundred_repositories_get_one_pull_request_each_and_are_then_only_polled() {
    simulate(async {
        let shop = Shop::new().await;
        let names: Vec<String> = (0..200).map(|number| format!("data/r{number}")).collect();
        for name in &names {
            shop.forge.commit(name, &[Job::writing("load.sql", &[table("a")])]);
        }
        shop.site.apply(&policy_with(&Vec::from_iter(names.iter().map(String::as_str)), "")).await;
        shop.site.until_committed().await;
        sleep(9 * POLL).await;
        assert_eq!(shop.site.node.read(|state| state.reviewed_commits(&"p".into())).len(), names.len());
        assert!(names.iter().all(|name| shop.pull_states(name) == [PullState::Open]));

        let earlier = shop.forge.calls().len();
        sleep(3 * POLL).await;
        let calls = shop.forge.calls().split_off(earlier);
        assert!(calls.iter().all(|(call, _)| *call == ForgeCall::Heads), "{calls:?}");
        assert!(calls.len() >= 2 * names.len());
    });
}

#[test]
fn a_scan_that_fails_after_the_agent_has_run_does_not_run_it_again() {
    simulate(async {
        let shop = Shop::new().await;
        (0..4).for_each(|_| shop.forge.fail_next(ForgeCall::Prepare, ForgeFault::AnswerLost));
        shop.apply("").await;
        assert_eq!([ETL, REPORTS].map(|name| shop.forge.agent_runs(name)), [1, 1]);
    });
}

#[test]
fn only_the_first_repository_records_the_sources_views() {
    for (repository, is_first) in [(ETL, true), (REPORTS, false)] {
        simulate(async {
            let shop = Shop::new().await;
            let scan = Some(RepositoryScan::default());
            let report = ConsumersReport { repository: VIEWS_REPOSITORY.to_owned(), scan, ..Default::default() };
            shop.forge.set_views(repository, report);
            shop.apply("").await;
            let policy = "p".into();
            let is_recorded =
                shop.site.node.read(|state| state.repositories(&policy).any(|one| one.repository == VIEWS_REPOSITORY));
            assert_eq!(is_recorded, is_first);
        });
    }
}

#[test]
fn a_rate_limit_is_honoured() {
    simulate(async {
        let shop = Shop::new().await;
        shop.site.apply(&policy_with(&[ETL], "")).await;
        sleep(A_WHILE).await;
        let earlier = shop.forge.events().len();
        shop.forge.fail_next(ForgeCall::Heads, ForgeFault::RateLimit);
        shop.until("two more calls", async || shop.forge.events().len() >= earlier + 2).await;
        let events = shop.forge.events().split_off(earlier);
        assert!(matches!(events[1].1, Event::Called { .. }));
        assert!(events[1].0 - events[0].0 >= RETRY_AFTER, "{events:?}");
    });
}

#[test]
fn no_lost_or_late_answer_opens_a_second_pull_request() {
    for call in [ForgeCall::Prepare, ForgeCall::Open] {
        for fault in [ForgeFault::Outage, ForgeFault::AnswerLost, ForgeFault::AppliedLate] {
            simulate(async {
                let shop = Shop::new().await;
                (0..4).for_each(|_| shop.forge.fail_next(call, fault));
                shop.apply("").await;
                sleep(A_WHILE).await;
                for repository in [ETL, REPORTS] {
                    assert_eq!(shop.pull_states(repository), [PullState::Open], "{call:?} {fault:?}");
                }
                assert!(shop.repositories().await.iter().all(|view| view["problem"].is_null()));
            });
        }
    }
}

#[test]
fn a_cutover_that_would_split_the_tables_of_a_job_is_refused() {
    simulate(async {
        let shop = Shop::start("").await;
        let request = json!({ "migrations": [shop.site.id("a")] });
        let (status, text) = shop.site.call(Method::POST, "/v1/cutovers", request.to_string()).await;
        assert_eq!(status, StatusCode::CONFLICT, "{text}");
        assert_names(&text, &["db.b", "load.sql"]);
        assert_eq!(shop.step(1), None);
    });
}

#[test]
fn a_repository_that_the_policy_drops_is_forgotten_and_left_alone() {
    simulate(async {
        let shop = Shop::start("").await;
        shop.site.apply(&policy_with(&[ETL], "")).await;
        sleep(POLL).await;
        let earlier = shop.forge.calls().len();
        sleep(A_WHILE).await;
        assert!(shop.forge.calls()[earlier..].iter().all(|(_, repository)| repository == ETL));
        shop.site.node.read(|state| {
            assert!(state.followed(&"p".into(), REPORTS).is_none());
            assert_eq!(Vec::from_iter(state.repositories(&"p".into()).map(|one| one.repository.as_str())), [ETL]);
        });
    });
}
