//! Plans that wait for an approval: whose turn it is, what changed, and that what is approved is what was seen.

mod edits;
mod protection;

use axum::http::{Method, Request, StatusCode};
use serde_json::{Value, json};
use skein_ledger::Phase;
use skein_model::data_plane::Failure;
use skein_model::problem::Code;
use skein_testing::scripted::{Call, Effect, Fault};

use crate::failures::problem;
use crate::support::browser::{Browser, HOST, token};
use crate::support::site::{Site, named_policy, policy, simulate};

/// What the API lists for the holder of a token.
async fn waiting(site: &Site, token: &str, query: &str) -> Value {
    let request = Request::builder().method(Method::GET).uri(format!("/v1/approvals{query}"));
    let request = request.header("authorization", format!("Bearer {token}"));
    let (status, text) = site.send(request.body(String::new().into()).unwrap()).await;
    assert_eq!(status, StatusCode::OK, "{text}");
    serde_json::from_str(&text).unwrap()
}

fn datasets(page: &Value) -> Vec<&str> {
    page["items"].as_array().unwrap().iter().map(|item| item["row"]["dataset"].as_str().unwrap()).collect()
}

/// The value of a hidden field of a page's form.
fn hidden<'a>(page: &'a str, name: &str) -> &'a str {
    let (_, rest) = page.split_once(&format!("name=\"{name}\" value=\"")).unwrap_or_else(|| panic!("{name}: {page}"));
    rest.split('"').next().unwrap()
}

#[test]
fn a_plan_waits_for_those_who_may_approve_it_and_have_not_yet() {
    simulate(async {
        let site = Site::with_tables(&["a", "b"], 1, 1).await;
        site.apply(&policy("  approval: { required: true, count: 2, notBySubmitter: true }")).await;
        for name in ["a", "b"] {
            site.until_phase(name, Phase::Approval).await;
        }
        let (ann, bo) = (
            token(&site, "ann", &["approver"], Some("team")).await,
            token(&site, "bo", &["approver"], Some("team")).await,
        );
        let own = waiting(&site, &site.token, "").await;
        assert_eq!((datasets(&own), &own["total"]), (vec!["db.a", "db.b"], &json!(2)));
        assert!(own["items"][0]["refused"]["why"].as_str().unwrap().contains("somebody else"), "{own:#}");
        assert_eq!(waiting(&site, &site.token, "?mine=true").await["total"], 0);
        assert_eq!(datasets(&waiting(&site, &ann, "?mine=true").await), ["db.a", "db.b"]);

        let browser = Browser::signed_in(&site, &ann).await;
        let page = browser.page("/console/approvals").await;
        assert!(page.contains("2 plans wait for you") && page.contains("0 of 2"), "{page}");
        assert!(page.contains("2 tables: db.a, db.b") && page.matches("copied without changes").count() == 1, "{page}");
        assert!(page.contains("2<span class=\"unseen\"> waiting</span>"), "the navigation counts them: {page}");
        let alone = browser.page("/console/approvals?policy=p").await;
        assert!(alone.contains("class=\"unless-ticked primary\""), "approving all is the next step: {alone}");
        browser.act("approve", "a").await;
        assert_eq!(datasets(&waiting(&site, &ann, "?mine=true").await), ["db.b"]);
        let others = browser.page("/console/approvals?mine=false").await;
        assert!(others.contains("ann has approved it already"), "{others}");
        assert!(!others.contains("value=\"approve\""), "{others}");

        let page = Browser::signed_in(&site, &bo).await.page(&format!("/console/approvals/{}", site.id("a"))).await;
        assert!(page.contains("1 of 2") && page.contains("ann, <time"), "{page}");
        assert!(page.contains("the first plan of the table") && page.contains("Spark SQL</summary>"), "{page}");
        let first = waiting(&site, &bo, "?limit=1").await;
        let second = waiting(&site, &bo, &format!("?limit=1&cursor={}", first["next"].as_str().unwrap())).await;
        assert_eq!((datasets(&first), datasets(&second), &second["next"]), (vec!["db.a"], vec!["db.b"], &Value::Null));
    });
}

#[test]
fn a_plan_is_compared_with_the_one_that_was_approved_before() {
    simulate(async {
        let site = Site::with_tables(&["a"], 1, 1).await;
        site.world.fault(Fault::once(Call::RunBatch, Effect::Fail(Failure::permanent(problem(Code::CastFailed)))));
        site.apply(&policy("  approval: { required: true }")).await;
        site.until_phase("a", Phase::Approval).await;
        let path = "/v1/migrations/db.a/difference";
        let (status, text) = site.call(Method::GET, path, "").await;
        assert!(status == StatusCode::NOT_FOUND && text.contains("it is the first"), "{text}");
        let before = site.look("a", |migration| migration.plan.as_ref().unwrap().hash);
        site.approve("a").await;
        site.until_phase("a", Phase::Quarantined).await;

        site.apply(&policy("  approval: { required: true }\n  schema: { add: [{ name: mood, type: string }] }")).await;
        assert_eq!(site.phase("a"), Phase::Quarantined, "the change is not approved yet");
        let decision = json!({ "approve": true, "versions": [{ "policy": "p", "generation": 2 }] });
        site.post("/v1/decisions", decision.to_string()).await;
        site.until_phase("a", Phase::Approval).await;
        let difference = site.get(path).await;
        assert_eq!(difference["before"], before.to_string());
        let names: Vec<&str> =
            difference["changes"].as_array().unwrap().iter().map(|change| change["name"].as_str().unwrap()).collect();
        assert!(names.contains(&"mood"), "{names:?}");
        assert_eq!(site.get(&format!("{path}?from={before}")).await, difference);
        let browser = Browser::signed_in(&site, &site.token).await;
        let page = browser.page(&format!("/console/approvals/{}", site.id("a"))).await;
        assert!(page.contains("<tr class=\"add\">") && page.contains("added: "), "{page}");
        let list = browser.page("/console/approvals").await;
        assert!(list.contains("changed since an approval"), "{list}");
        for page in [page, list] {
            let (since, whole) = page.split_once("From source to target").unwrap();
            assert!(since.contains("<b>mood</b>") && whole.contains("string = null"), "{page}");
        }
    });
}

#[test]
fn all_plans_of_a_policy_are_decided_about_as_they_were_seen() {
    simulate(async {
        let site = Site::with_tables(&["a", "b", "c"], 1, 1).await;
        let of = |tables: &str| {
            let source = format!("  source: {{ connection: legacy, include: [{tables}] }}\n");
            policy(&format!("{source}  approval: {{ required: true }}"))
        };
        site.apply(&of("db.a, db.b")).await;
        for name in ["a", "b"] {
            site.until_phase(name, Phase::Approval).await;
        }
        let browser = Browser::signed_in(&site, &token(&site, "ann", &["approver"], Some("team")).await).await;
        let decide = async |seen: &str| {
            let form = [
                ("csrf", &*browser.csrf().await),
                ("policy", "p"),
                ("seen", seen),
                ("verb", "approve-all"),
                ("reason", "fine"),
            ];
            browser.send("/console/approvals", &form, Some(HOST)).await
        };
        let seen = hidden(&browser.page("/console/approvals").await, "seen").to_owned();
        site.apply(&of("db.a, db.b, db.c")).await;
        site.until("all three wait", |state| state.count(Phase::Approval) == 3).await;
        let stale = decide(&seen).await;
        assert!(stale.status == StatusCode::CONFLICT && stale.text.contains("PLAN_CHANGED"), "{}", stale.text);
        assert_eq!(site.phase("a"), Phase::Approval);
        let seen = hidden(&browser.page("/console/approvals").await, "seen").to_owned();
        let done = decide(&seen).await;
        assert!(done.text.contains("Accepted for 3 of 3"), "{}", done.text);
        site.until_committed_now(&["a", "b", "c"]).await;
    });
}

#[test]
fn a_rejection_names_its_plans_and_leads_to_the_next_one() {
    simulate(async {
        let site = Site::with_tables(&["a", "b"], 1, 1).await;
        site.apply(&policy("  approval: { required: true }")).await;
        for name in ["a", "b"] {
            site.until_phase(name, Phase::Approval).await;
        }
        let plan = site.look("a", |migration| migration.plan.as_ref().unwrap().hash);
        let chosen = format!("{}:{plan}", site.id("a"));
        let send = async |browser: &Browser<'_>, chosen: &str| {
            let form = [
                ("csrf", &*browser.csrf().await),
                ("policy", "p"),
                ("verb", "reject"),
                ("reason", "too early"),
                ("chosen", chosen),
            ];
            browser.send("/console/approvals", &form, Some(HOST)).await
        };
        let viewer = Browser::signed_in(&site, &token(&site, "v", &["viewer"], None).await).await;
        let page = viewer.page("/console/approvals").await;
        assert!(page.contains("2 plans wait for an approval") && !page.contains("name=\"verb\""), "{page}");
        assert_eq!(send(&viewer, &chosen).await.status, StatusCode::FORBIDDEN);
        let ann = Browser::signed_in(&site, &token(&site, "ann", &["approver"], Some("team")).await).await;
        for wrong in ["", "x", &chosen[..40]] {
            assert_eq!(send(&ann, wrong).await.status, StatusCode::BAD_REQUEST, "{wrong}");
        }
        let done = send(&ann, &chosen).await;
        assert!(done.text.contains("Accepted for 1 of 1") && done.text.contains("Next: db.b"), "{}", done.text);
        assert_eq!((site.phase("a"), site.phase("b")), (Phase::Cancelled, Phase::Approval));
        assert!(site.history("a").iter().any(|line| line.contains("too early")));
    });
}

#[test]
fn of_another_teams_policies_nothing_waits() {
    simulate(async {
        let site = Site::with_tables(&["a"], 1, 1).await;
        site.apply(&named_policy("p", "  approval: { required: true }")).await;
        site.until_phase("a", Phase::Approval).await;
        let stranger = token(&site, "s", &["approver"], Some("others")).await;
        assert_eq!(waiting(&site, &stranger, "").await["total"], 0);
        let browser = Browser::signed_in(&site, &stranger).await;
        assert!(browser.page("/console/approvals").await.contains("Nothing waits for you"));
        assert_eq!(browser.get(&format!("/console/approvals/{}", site.id("a"))).await.status, StatusCode::NOT_FOUND);
    });
}
