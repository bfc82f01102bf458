//! The pages of one migration: what each says, and that it offers what can be done and nothing else.

use axum::http::StatusCode;
use serde_json::Value;
use skein_ledger::Phase;
use skein_testing::scripted::{Call, Effect, Fault};

use crate::support::browser::{Browser, token};
use crate::support::site::{Site, policy, simulate};

/// The buttons of a page.
fn verbs(page: &str) -> Vec<&str> {
    page.split("name=\"verb\" value=\"").skip(1).map(|rest| rest.split('"').next().unwrap()).collect()
}

#[test]
fn a_page_offers_what_phase_and_rights_allow_and_the_api_says_the_same() {
    simulate(async {
        let site = Site::with_tables(&["a"], 1, 1).await;
        site.apply(&policy("  approval: { required: true }")).await;
        site.until_phase("a", Phase::Approval).await;
        let both = Browser::signed_in(&site, &token(&site, "b", &["operator", "approver"], Some("team")).await).await;
        let operator = Browser::signed_in(&site, &token(&site, "o", &["operator"], Some("team")).await).await;
        let viewer = Browser::signed_in(&site, &token(&site, "v", &["viewer"], Some("team")).await).await;
        let path = format!("/console/migrations/{}", site.id("a"));
        let page = both.page(&path).await;
        assert_eq!(verbs(&page), ["approve", "reject", "pause", "cancel"]);
        assert!(page.contains("Waits for an approval of its plan."), "{page}");
        assert_eq!(verbs(&operator.page(&path).await), ["pause", "cancel"]);
        assert!(verbs(&viewer.page(&path).await).is_empty());
        operator.act("pause", "a").await;
        assert_eq!(verbs(&operator.page(&path).await), ["resume", "retry", "cancel"]);
        operator.act("resume", "a").await;
        both.act("approve", "a").await;
        site.until_phase("a", Phase::Committed).await;
        assert_eq!(verbs(&operator.page(&path).await), ["cutOver", "sync", "unfollow", "rollback"]);
        let detail = site.get("/v1/migrations/db.a").await;
        assert_eq!((&detail["allowed"], &detail["waitsFor"]), (&serde_json::json!(["rollback"]), &Value::Null));
        let phases: Vec<&str> =
            detail["spans"].as_array().unwrap().iter().map(|span| span["phase"].as_str().unwrap()).collect();
        assert_eq!(phases.last(), Some(&"committed"), "{phases:?}");
    });
}

#[test]
fn a_difference_comes_first_and_leads_to_its_recorded_evidence() {
    simulate(async {
        let site = Site::with_tables(&["a"], 3, 5).await;
        site.world.fault(Fault::once(Call::RunBatch, Effect::LoseRow).after(1));
        site.apply(&policy("")).await;
        site.until_phase("a", Phase::Paused).await;
        let browser = Browser::signed_in(&site, &site.token).await;
        let page = browser.page(&format!("/console/migrations/{}/report", site.id("a"))).await;
        assert!(page.contains("The first difference: batch 0.") && page.contains("1 missing"), "{page}");
        let (_, rest) = page.split_once("/console/blobs/").expect("a link to the evidence");
        let blob = browser.get(&format!("/console/blobs/{}", rest.split('"').next().unwrap())).await;
        assert_eq!(blob.headers["content-type"], "application/json");
        let recorded: Value = serde_json::from_str(&blob.text).unwrap();
        assert_eq!(recorded["evidence"]["expected"]["rows"], 5, "{recorded:#}");
        let report = site.get("/v1/migrations/db.a/report").await;
        assert_eq!(report["batches"][0][1]["found"]["rows"], 4, "the batch that differs is the first: {report:#}");
    });
}

#[test]
fn every_document_behind_the_pages_can_be_had_whole() {
    simulate(async {
        let site = Site::with_tables(&["a"], 1, 1).await;
        site.apply(&policy("")).await;
        site.until_committed().await;
        let browser = Browser::signed_in(&site, &token(&site, "v", &["viewer"], Some("team")).await).await;
        let path = format!("/console/migrations/{}/json", site.id("a"));
        assert!(browser.page(&path).await.contains("<span class=\"k\">&quot;waitsFor&quot;</span>"));
        for (document, of_api) in [("migration", ""), ("plan", "/plan"), ("report", "/report")] {
            let text = browser.page(&format!("{path}/{document}")).await;
            let found: Value = serde_json::from_str(&text).unwrap();
            assert_eq!(found, site.get(&format!("/v1/migrations/db.a{of_api}")).await, "{document}");
        }
        assert_eq!(browser.get(&format!("{path}/secrets")).await.status, StatusCode::NOT_FOUND);
        let stranger = Browser::signed_in(&site, &token(&site, "s", &["viewer"], Some("others")).await).await;
        assert_eq!(stranger.get(&format!("{path}/migration")).await.status, StatusCode::NOT_FOUND);
    });
}

#[test]
fn a_code_is_explained_to_whoever_asks() {
    simulate(async {
        let site = Site::with_tables(&["a"], 1, 1).await;
        let nobody = Browser { site: &site, cookie: String::new() };
        assert!(nobody.page("/console/errors/SOURCE_CHANGED").await.contains("<strong>What to do.</strong>"));
        assert!(nobody.page("/console/errors").await.contains("href=\"/console/errors/POISON\""));
        assert_eq!(nobody.get("/console/errors/NONE").await.status, StatusCode::NOT_FOUND);
        let somebody = Browser::signed_in(&site, &site.token).await;
        assert!(somebody.page("/console/errors/io").await.contains("Sign out"));
    });
}

#[test]
fn after_a_change_of_the_source_the_page_highlights_retry_and_not_resume() {
    simulate(async {
        let site = Site::with_tables(&["a"], 2, 5).await;
        site.world.fault(Fault::once(Call::ReadStaged, Effect::GrowSource));
        site.apply(&policy("")).await;
        site.until_phase("a", Phase::Paused).await;
        let page =
            Browser::signed_in(&site, &site.token).await.page(&format!("/console/migrations/{}", site.id("a"))).await;
        let buttons = page.split("<button").skip(1).map(|rest| rest.split_once("</button>").unwrap().0);
        let highlighted: Vec<&str> = buttons.filter(|button| button.contains("primary")).collect();
        assert!(matches!(highlighted[..], [only] if only.contains("Retry")), "{highlighted:?}");
    });
}
