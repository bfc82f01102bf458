//! The team that masks a source finds another team's plan in its inbox and in the console, and decides about it there.

use axum::http::Request;
use serde_json::Value;
use skein_ledger::Phase;

use crate::support::browser::{Browser, HOST, token};
use crate::support::site::{Site, named_policy, policy, simulate};

async fn inbox(site: &Site, token: &str) -> Value {
    let request = Request::get("/v1/inbox").header("authorization", format!("Bearer {token}"));
    serde_json::from_str(&site.send(request.body(String::new().into()).unwrap()).await.1).unwrap()
}

#[test]
fn a_plan_of_another_team_waits_in_the_masking_teams_inbox_and_console() {
    simulate(async {
        let site = Site::with_tables(&["a"], 1, 3).await;
        site.apply(&policy("  schema: { mask: [{ column: plays, with: redact }] }")).await;
        site.until_committed().await;
        let clear = named_policy("q", "").replace("owner: team", "owner: ads");
        site.apply(&clear.replace("connection: lake", "connection: lake, name: 'ads.{table}'")).await;
        site.until("it waits", |state| state.count(Phase::Approval) == 1).await;
        let (id, plan) = site.node.read(|state| {
            let waiting = state.in_phase(Phase::Approval).next().unwrap();
            (waiting.id, waiting.plan_hash().unwrap())
        });

        let ann = token(&site, "ann", &["approver"], Some("team")).await;
        let bo = token(&site, "bo", &["approver"], Some("ads")).await;
        for (token, is_mine) in [(&ann, true), (&bo, false)] {
            let item = &inbox(&site, token).await[0];
            assert_eq!(item["isMine"], is_mine, "{item:#}");
            assert!(item["example"]["why"].as_str().unwrap().contains("an approver of team"), "{item:#}");
        }
        let cy = token(&site, "cy", &["approver"], Some("others")).await;
        assert_eq!(inbox(&site, &cy).await, Value::Array(Vec::new()));

        let browser = Browser::signed_in(&site, &ann).await;
        for path in ["/console/approvals", "/console/approvals?policy=q", &format!("/console/approvals/{id}")] {
            let page = browser.page(path).await;
            assert!(page.contains("masks columns of db.a (plays)"), "{page}");
            assert!(page.contains("value=\"approve\""), "{page}");
        }
        let chosen = format!("{id}:{plan}");
        let csrf = browser.csrf().await;
        let form = [("csrf", csrf.as_str()), ("policy", "q"), ("chosen", &chosen), ("verb", "approve")];
        browser.send("/console/approvals", &form, Some(HOST)).await;
        site.until_committed().await;
        browser.page(&format!("/console/approvals/{id}")).await;
        browser.page(&format!("/console/migrations/{id}")).await;
    });
}
