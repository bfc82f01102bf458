//! After an action one is back where one was, and is told once what it did.

use axum::http::StatusCode;
use skein_ledger::Phase;

use crate::support::browser::{Answer, Browser, HOST, token};
use crate::support::markup::{Form, Markup};
use crate::support::site::{Site, policy, simulate};

async fn waiting() -> Site {
    let site = Site::with_tables(&["a", "b", "c"], 1, 1).await;
    site.apply(&policy("  approval: { required: true }")).await;
    site.until("all wait", |state| state.count(Phase::Approval) == 3).await;
    site
}

fn form(page: &str, action: &str) -> Form {
    let found = Markup::of(page).forms.into_iter().rfind(|form| form.action == action);
    found.unwrap_or_else(|| panic!("no form for {action} in {page}"))
}

/// Follows a redirect, which must lead to `address`, with the cookie that came with it.
async fn followed(browser: &Browser<'_>, answer: &Answer, address: &str) -> Answer {
    assert_eq!(answer.status, StatusCode::SEE_OTHER, "{}", answer.text);
    assert_eq!(answer.headers["location"], address);
    let notice = answer.headers["set-cookie"].to_str().unwrap().split(';').next().unwrap();
    Browser { site: browser.site, cookie: format!("{}; {notice}", browser.cookie) }.get(address).await
}

#[test]
fn an_action_on_a_migration_leads_back_to_its_tab_and_is_told_once() {
    simulate(async {
        let site = waiting().await;
        let ann = Browser::signed_in(&site, &site.token).await;
        let tab = format!("/console/migrations/{}/plan", site.id("a"));
        let done = form(&ann.page(&tab).await, "/console/act").and("verb", "cancel").send(&ann, "/console/act").await;
        let page = followed(&ann, &done, &tab).await;
        assert!(page.text.contains("Cancelled 1 migration."), "{}", page.text);
        assert!(page.headers["set-cookie"].to_str().unwrap().contains("Max-Age=0"));
    });
}

#[test]
fn an_action_on_ticked_migrations_touches_no_others_and_leads_back_to_the_same_page_of_the_list() {
    simulate(async {
        let site = waiting().await;
        let ann = Browser::signed_in(&site, &site.token).await;
        let first = Markup::of(&ann.page("/console/migrations?policy=p&limit=1").await);
        let second = first.links.into_iter().find(|link| link.contains("cursor=")).unwrap();
        let mut ticks = form(&ann.page(&second).await, "/console/bulk");
        let asked =
            ticks.and("chosen", &site.id("b").to_string()).and("action", "pause").send(&ann, "/console/bulk").await;
        let done = form(&asked.text, "/console/bulk/confirm").send(&ann, "/console/bulk/confirm").await;
        assert!(followed(&ann, &done, &second).await.text.contains("Paused 1 migration."));
        assert_eq!(["a", "b", "c"].map(|name| site.phase(name)), [Phase::Approval, Phase::Paused, Phase::Approval]);
    });
}

#[test]
fn a_decision_leads_back_to_its_review_which_offers_the_next_plan() {
    simulate(async {
        let site = waiting().await;
        let ann = Browser::signed_in(&site, &site.token).await;
        let review = format!("/console/approvals/{}", site.id("a"));
        let mut decision = form(&ann.page(&review).await, "/console/approvals");
        let done = decision.and("verb", "approve").send(&ann, "/console/approvals").await;
        let page = followed(&ann, &done, &review).await.text;
        assert!(page.contains("Approved 1 plan.") && page.contains("Next: db.b"), "{page}");
    });
}

#[test]
fn the_first_of_two_approvals_says_so() {
    simulate(async {
        let site = Site::with_tables(&["a"], 1, 1).await;
        site.apply(&policy("  approval: { required: true, count: 2 }")).await;
        site.until_phase("a", Phase::Approval).await;
        approve_twice(&site, "approve").await;
        site.until_committed().await;
        site.apply(&policy("  approval: { required: true, count: 1 }")).await;
        approve_twice(&site, "approve-version").await;
    });
}

async fn approve_twice(site: &Site, verb: &str) {
    for (name, is_first) in [("ann", true), ("bo", false)] {
        let token = token(site, &format!("{name}-{verb}"), &["approver"], Some("team")).await;
        let approver = Browser::signed_in(site, &token).await;
        let mut decision = form(&approver.page("/console/approvals?policy=p").await, "/console/approvals");
        let done = decision.and("verb", verb).send(&approver, "/console/approvals").await;
        let page = followed(&approver, &done, "/console/policies/p").await.text;
        assert_eq!(page.contains("Approvals so far: 1 of 2."), is_first, "{verb} by {name}: {page}");
    }
}

#[test]
fn a_refusal_is_explained_and_no_form_leads_out_of_the_console() {
    simulate(async {
        let site = waiting().await;
        let ann = Browser::signed_in(&site, &site.token).await;
        let csrf = ann.csrf().await;
        for (name, verb, back, said) in [
            ("a", "pause", "//example.com/console", "Accepted for 1 of 1"),
            ("b", "pause", "/console/..//example.com", "Accepted for 1 of 1"),
            ("c", "resume", "/console/migrations", "WRONG_PHASE"),
        ] {
            let fields = [("csrf", &*csrf), ("verb", verb), ("chosen", &site.id(name).to_string()), ("back", back)];
            let answer = ann.send("/console/act", &fields, Some(HOST)).await;
            assert_eq!(answer.status, StatusCode::OK, "{back}");
            assert!(answer.text.contains(said) && !answer.text.contains("example.com"), "{back}: {}", answer.text);
        }
    });
}
