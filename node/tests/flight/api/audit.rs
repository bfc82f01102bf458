//! The audit log: who did what is there with the reason, for those who may see it, and whatever happens the chain holds.

use axum::body::Body;
use axum::http::{Method, Request, StatusCode};
use serde_json::{Value, json};
use skein_ledger::access::Rights;
use skein_ledger::audit::{Head, KEPT, Record, SEALED_AT_ONCE, follows};
use skein_ledger::{Entry, Phase};
use skein_model::hash::Hash256;

use crate::support::browser::{Browser, token};
use crate::support::site::{DAWN, Ground, Site, add_tables, named_policy, policy, simulate};

impl Site {
    /// Everything that somebody with this token sees, as lines, the oldest first.
    async fn export(&self, token: &str, query: &str) -> Vec<Record> {
        let request = Request::builder().uri(format!("/v1/audit/export{query}"));
        let request = request.header("authorization", format!("Bearer {token}"));
        let (status, text) = self.send(request.body(Body::empty()).unwrap()).await;
        assert_eq!(status, StatusCode::OK, "{text}");
        text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
    }

    /// The same with the node's own token: all records are there, and each follows from the one before.
    async fn whole_log(&self) -> Vec<Record> {
        let records = self.export(&self.token, "").await;
        let mut head = Head::default();
        for record in &records {
            follows(head, record).unwrap();
            head = record.head();
        }
        assert_eq!(self.get("/v1/audit/head").await, json!(head));
        records
    }

    async fn audit(&self, query: &str) -> Vec<(String, String)> {
        let page = self.get(&format!("/v1/audit?{query}")).await;
        let text = |value: &Value| value.as_str().unwrap().to_owned();
        page["items"].as_array().unwrap().iter().map(|item| (text(&item["action"]), text(&item["reason"]))).collect()
    }
}

fn said(all: &[(&str, &str)]) -> Vec<(String, String)> {
    all.iter().map(|(action, reason)| ((*action).to_owned(), (*reason).to_owned())).collect()
}

#[test]
fn who_changed_something_is_found_with_the_reason_that_was_given() {
    simulate(async {
        let site = Site::with_tables(&["a"], 1, 1).await;
        let document = policy("  approval: { required: true }");
        site.post("/v1/policies?reason=wave%203", document).await;
        site.until_phase("a", Phase::Approval).await;
        let text = token(&site, "ann", &["approver"], Some("team")).await;
        let ann = Browser::signed_in(&site, &text).await;
        ann.act("approve", "a").await;
        site.until_phase("a", Phase::Committed).await;
        site.act("rollback", "a").await;
        site.call(Method::DELETE, "/v1/tokens/ann?reason=left", "").await;
        let all = [
            ("token_revoked", "left"),
            ("rolled_back", "a test"),
            ("plans_approved", "because"),
            ("signed_in", ""),
            ("token_issued", ""),
            ("policy_applied", "wave 3"),
        ];
        assert_eq!(site.audit("").await, said(&all), "the newest first");
        assert_eq!(site.audit("actor=ann").await, said(&all[2..4]));
        assert_eq!(site.audit("actor=ANN&action=Signed_In").await, said(&all[3..4]));
        assert_eq!(site.audit("action=signed_in,token_issued").await, said(&all[3..5]));
        assert_eq!(site.audit("text=DB.A").await, said(&[all[1], all[2], all[5]]));
        assert_eq!(site.audit("text=Wave").await, said(&all[5..]));
        assert_eq!(site.audit("until=2025-12-31").await, said(&[]));
        assert_eq!(site.audit("since=2026-01-01&until=2026-01-01&limit=1").await, said(&all[..1]));
        assert_eq!(site.audit("oldestFirst=true&limit=2").await, said(&[all[5], all[4]]));
        for wrong in ["action=none", "since=today", "colour=red", "limit=0", "cursor=zz"] {
            let (status, text) = site.call(Method::GET, &format!("/v1/audit?{wrong}"), "").await;
            assert_eq!(status, StatusCode::BAD_REQUEST, "{wrong}: {text}");
        }
        let log = site.whole_log().await;
        assert_eq!(log.len(), all.len());
        assert_eq!(site.get("/v1/audit/head?at=2").await, json!(log[1].head()));
        assert_eq!(site.get("/v1/audit/head?at=0").await, json!(Head::default()));
    });
}

#[test]
fn a_node_is_found_by_its_name() {
    simulate(async {
        let site = Site::with_tables(&["a"], 1, 1).await;
        let node = site.node.read(|state| *state.members().keys().next().unwrap());
        let named = Entry::NodeNamed { node, name: Some("rack-7".to_owned()) };
        for entry in [named, Entry::DrainRequested { node, drain: true, reason: "a new disk".to_owned() }] {
            site.node.ledger().propose(entry, "ann").await.unwrap();
        }
        assert_eq!(site.audit("text=Rack-7").await, said(&[("node_drained", "a new disk")]));
        assert_eq!(site.export(&site.token, "?text=rack-7").await.len(), 1);
    });
}

#[test]
fn no_caller_is_recorded_as_skein_itself() {
    simulate(async {
        let site = Site::with_tables(&["a"], 1, 1).await;
        for name in ["node", "Node", "agent", "ADMIN"] {
            let request = json!({ "name": name, "roles": ["operator"] }).to_string();
            assert_eq!(site.call(Method::POST, "/v1/tokens", request).await.0, StatusCode::BAD_REQUEST, "{name}");
        }
        // Release 0.6 issued such tokens.
        let issued = Entry::AccessTokenIssued {
            token: Hash256::of(b"old"),
            name: "node".to_owned(),
            rights: Rights::all(),
            expires_at: None,
            reason: String::new(),
        };
        site.node.ledger().propose(issued, "admin").await.unwrap();
        Browser::signed_in(&site, "old").await;
        assert_eq!(site.audit("actor=token:node").await, said(&[("signed_in", "")]));
    });
}

#[test]
fn a_team_sees_what_concerns_its_policies_and_nobody_but_administrators_what_concerns_all() {
    simulate(async {
        let site = Site::with_tables(&["a", "b"], 1, 1).await;
        for (name, table, team) in [("ours", "a", "red"), ("theirs", "b", "blue")] {
            let source = format!("  source: {{ connection: legacy, include: [db.{table}] }}");
            site.apply(&named_policy(name, &source).replace("owner: team", &format!("owner: {team}"))).await;
        }
        let red = token(&site, "ann", &["admin"], Some("red")).await;
        let viewer = token(&site, "bo", &["viewer"], None).await;
        let seen = |records: Vec<Record>| records.into_iter().map(|record| record.sequence).collect::<Vec<_>>();
        assert_eq!(seen(site.export(&red, "").await), [1]);
        assert_eq!(seen(site.export(&viewer, "").await), [1, 2]);
        assert_eq!(seen(site.whole_log().await), [1, 2, 3, 4]);
        let page = Browser::signed_in(&site, &red).await.page("/console/audit").await;
        assert!(page.contains("policy ours") && !page.contains("theirs") && !page.contains("token bo"), "{page}");
    });
}

#[test]
fn thousands_of_records_go_into_blobs_and_are_found_there_after_a_restart() {
    simulate(async {
        let ground = Ground::new(7);
        let names: Vec<String> = (0..64).map(|number| format!("t{number}")).collect();
        let names: Vec<&str> = names.iter().map(String::as_str).collect();
        add_tables(&ground.world, &names, 1, 1);
        let site = ground.start(DAWN).await.unwrap();
        for name in &names {
            let spec =
                format!("  source: {{ connection: legacy, include: [db.{name}] }}\n  approval: {{ required: true }}");
            site.apply(&named_policy(name, &spec)).await;
        }
        site.until("planned", |state| state.count(Phase::Approval) == names.len()).await;
        let ids: Vec<_> = names.iter().map(|name| site.id(name)).collect();
        let mut round = 0;
        while site.node.read(|state| state.audit().recent().len()) < SEALED_AT_ONCE + KEPT {
            let action = if round % 2 == 0 { "pause" } else { "resume" };
            let request = json!({ "action": action, "migrations": ids, "reason": format!("round {round}") });
            site.post("/v1/actions", request.to_string()).await;
            round += 1;
        }
        site.until("sealed", |state| !state.audit().sealed().is_empty()).await;
        assert!(site.node.read(|state| state.audit().recent().len()) < KEPT + names.len());
        let log = site.whole_log().await;
        assert!(log.len() >= SEALED_AT_ONCE + KEPT);
        assert_eq!(site.get("/v1/audit/head?at=100").await, json!(log[99].head()));
        let first = site.audit("text=round+0").await;
        assert_eq!(first.len(), names.len(), "old ones are searched, too");
        let wall = site.clock.wall_millis();
        site.node.stop().await.unwrap();

        let site = ground.start(wall + 1000).await.unwrap();
        assert_eq!(site.whole_log().await, log);
        // Page after page, in both directions, each record comes once.
        for order in ["oldestFirst=true", "oldestFirst=false"] {
            let (mut seen, mut cursor) = (Vec::new(), String::new());
            loop {
                let page = site.get(&format!("/v1/audit?limit=1000&{order}{cursor}")).await;
                seen.extend(page["items"].as_array().unwrap().iter().map(|item| item["sequence"].as_u64().unwrap()));
                match page["next"].as_str() {
                    Some(next) => cursor = format!("&cursor={next}"),
                    None => break,
                }
            }
            if order.ends_with("false") {
                seen.reverse();
            }
            assert_eq!(seen, (1..=log.len() as u64).collect::<Vec<_>>(), "{order}");
        }
    });
}
