//! Many migrations at once: the preview says what would be done, and exactly that is done.

use axum::http::StatusCode;
use serde_json::json;
use skein_ledger::Phase;

use super::lists::company;
use crate::support::browser::{Browser, HOST, token};
use crate::support::site::{Site, simulate};

/// The value of a hidden field of a page.
fn hidden(page: &str, name: &str) -> String {
    let (_, rest) = page.split_once(&format!("name=\"{name}\" value=\"")).unwrap_or_else(|| panic!("{name}: {page}"));
    rest.split('"').next().unwrap().replace("&amp;", "&")
}

#[test]
fn a_preview_tells_the_phases_that_allow_its_action() {
    simulate(async {
        let site = Site::with_tables(&["a"], 1, 1).await;
        for (action, phases) in [
            ("retry", json!(["rolled_back", "paused", "quarantined", "cancelled", "compared"])),
            ("replay", json!(["quarantined"])),
            ("approve", json!(["approval"])),
        ] {
            let preview = site.post("/v1/actions/preview", json!({ "action": action, "filter": {} }).to_string()).await;
            assert_eq!(preview["allowedPhases"], phases, "{action}");
        }
    });
}

#[test]
fn all_that_match_are_previewed_and_what_moved_on_before_the_confirmation_is_left_alone_and_named() {
    simulate(async {
        let site = company().await;
        let browser = Browser::signed_in(&site, &site.token).await;
        let csrf = browser.csrf().await;
        let form = [("csrf", csrf.as_str()), ("query", "team=blue"), ("which", "all"), ("action", "approve")];
        let preview = browser.send("/console/bulk", &form, Some(HOST)).await.text;
        assert!(preview.contains("Approve 2 migrations?") && preview.contains("Left alone: 1"), "{preview}");
        assert!(preview.contains("it is paused"), "it says why: {preview}");
        assert_eq!(site.phase("b0"), Phase::Approval, "nothing is done yet");
        site.act("pause", "b1").await;
        let seen = hidden(&preview, "seen");
        let form =
            [("csrf", &*csrf), ("query", "team=blue"), ("action", "approve"), ("seen", &seen), ("reason", "fine")];
        let done = browser.send("/console/bulk/confirm", &form, Some(HOST)).await.text;
        assert!(done.contains("Accepted for 1 of 2.") && done.contains("db.b1"), "{done}");
        assert!(done.contains("was in phase approval and is in phase paused"), "{done}");
        site.until_phase("b0", Phase::Committed).await;
        assert_eq!(site.phase("b1"), Phase::Paused);
        let again = browser.send("/console/bulk/confirm", &form, Some(HOST)).await.text;
        assert!(again.contains("Accepted for 0 of 2."), "{again}");
    });
}

#[test]
fn a_migration_that_was_retried_meanwhile_is_not_cancelled_by_an_old_page() {
    simulate(async {
        let site = company().await;
        let request = json!({ "action": "replay", "filter": {} }).to_string();
        let preview = site.post("/v1/actions/preview", request).await;
        assert_eq!((&preview["phases"], preview["seen"].as_array().unwrap().len()), (&json!({ "quarantined": 1 }), 1));
        let refused: u64 =
            preview["refused"].as_array().unwrap().iter().map(|one| one["count"].as_u64().unwrap()).sum();
        assert_eq!(refused, 6, "{preview}");
        let seen = &preview["seen"];
        site.act("retry", "a3").await;
        site.until_phase("a3", Phase::Quarantined).await;
        let cancel = json!({ "action": "cancel", "seen": seen }).to_string();
        let answer = site.post("/v1/actions", cancel).await;
        assert_eq!((&answer["done"], &answer["refused"][0]["problem"]["code"]), (&json!(0), &json!("WRONG_PHASE")));
        assert!(answer.to_string().contains("of run 2 by now"), "{answer}");
        assert_eq!(site.phase("a3"), Phase::Quarantined);
    });
}

#[test]
fn a_preview_shows_nothing_of_other_teams_and_refuses_what_no_role_allows() {
    simulate(async {
        let site = company().await;
        let ann = Browser::signed_in(&site, &token(&site, "ann", &["operator"], Some("red")).await).await;
        let csrf = ann.csrf().await;
        let ask = async |action: &str, which: &str, chosen: &str| {
            let form = [("csrf", &*csrf), ("query", ""), ("which", which), ("action", action), ("chosen", chosen)];
            ann.send("/console/bulk", &form, Some(HOST)).await
        };
        let theirs = site.id("b0").to_string();
        let all = ask("cancel", "all", &theirs).await.text;
        assert!(all.contains("Cancel 1 migration?") && !all.contains("db.b0"), "{all}");
        let ticked = ask("cancel", "ticked", &theirs).await.text;
        assert!(ticked.contains("Cancel: nothing to do") && !ticked.contains("db.b0"), "{ticked}");
        assert_eq!(ask("approve", "all", &theirs).await.status, StatusCode::FORBIDDEN);
        assert_eq!(ask("explode", "all", &theirs).await.status, StatusCode::BAD_REQUEST);
        assert_eq!(ask("cancel", "ticked", "").await.status, StatusCode::BAD_REQUEST);
    });
}
