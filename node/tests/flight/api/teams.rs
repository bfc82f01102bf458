//! What a team's token gets to see of another team: nothing, over every route of the API and every page of the console.

use axum::body::Body;
use axum::http::{Method, Request, StatusCode};
use serde_json::{Value, json};
use skein_console::{Needs, places};
use skein_protocol::access::Role;
use skein_protocol::ledger::Phase;

use crate::support::browser::{Answer, Browser, HOST, answer, token};
use crate::support::site::{Site, named_policy, simulate};

/// Stands in everything that belongs to the other team.
const MARK: &str = "bluebird";

/// Addresses that differ in one name are answered alike.
struct Question {
    method: Method,
    path: String,
    body: String,
}

async fn ask(site: &Site, token: &str, question: &Question) -> Answer {
    let request = Request::builder().method(question.method.clone()).uri(&question.path);
    let request = request.header("authorization", format!("Bearer {token}"));
    answer(site, request.body(Body::from(question.body.clone())).unwrap()).await
}

/// A site on which two teams have worked; the other one's migrations are in all sorts of phases.
async fn shared() -> Site {
    let tables = ["red", "bluebird-done", "bluebird-waits", "bluebird-off"];
    let site = Site::with_tables(&tables, 1, 1).await;
    let of = |team: &str, name: &str, table: &str, more: &str| {
        let spec = format!("  source: {{ connection: legacy, include: ['db.{table}'] }}\n{more}");
        let policy = named_policy(name, &spec).replace("owner: team", &format!("owner: {team}"));
        policy
            .replace("wave: \"3\"", &format!("wave: {team}-wave"))
            .replace("labels:", &format!("description: of {team}, labels:"))
    };
    site.apply(&of("red", "ours", "red", "")).await;
    site.until_phase("red", Phase::Committed).await;
    site.apply(&of(MARK, "bluebird-one", "bluebird-done", "")).await;
    site.until_phase("bluebird-done", Phase::Committed).await;
    let waits = "  approval: { required: true }";
    site.apply(&of(MARK, "bluebird-two", "bluebird-waits", waits)).await;
    site.apply(&of(MARK, "bluebird-three", "bluebird-off", waits)).await;
    site.until_phase("bluebird-waits", Phase::Approval).await;
    site.until_phase("bluebird-off", Phase::Approval).await;
    let person = token(&site, "bluebird-ann", &["operator", "approver"], Some(MARK)).await;
    let cancel = json!({ "action": "cancel", "migrations": [site.id("bluebird-off")], "reason": "a bluebird said so" });
    let cancel = Question { method: Method::POST, path: "/v1/actions".to_owned(), body: cancel.to_string() };
    assert_eq!(ask(&site, &person, &cancel).await.status, StatusCode::OK);
    site.until_phase("bluebird-off", Phase::Cancelled).await;
    site
}

/// The same question about something of the other team and about nothing: path parameters and bodies with ids.
fn questions(site: &Site, path: &str, method: &Method) -> Vec<(Question, Question)> {
    let nothing = "00000000-0000-5000-8000-000000000000";
    let mut pairs = Vec::new();
    for dataset in ["bluebird-done", "bluebird-waits", "bluebird-off"] {
        let id = site.id(dataset).to_string();
        let plan = site.look(dataset, |migration| migration.plan.as_ref().map(|plan| plan.hash)).unwrap_or_default();
        let question = |id: &str, name: &str| {
            let body = match path {
                "/v1/decisions" => {
                    json!({ "approve": true, "items": [{ "migration": id, "plan": plan }], "reason": "" })
                }
                "/v1/actions" => json!({ "action": "pause", "migrations": [id], "reason": "" }),
                _ => json!({ "migrations": [id], "reason": "" }),
            };
            let body = if *method == Method::GET { String::new() } else { body.to_string() };
            let path = path.replace("{id}", id).replace("{name}", name).replace(['{', '}', '*'], "");
            Question { method: method.clone(), path, body }
        };
        pairs.push((question(&id, "bluebird-one"), question(nothing, "starling-one")));
        pairs.push((question(&format!("db.{dataset}"), "bluebird-two"), question("db.starling-done", "starling-two")));
    }
    pairs
}

/// An answer without what differs because the questions do.
fn plain(answer: &Answer, question: &Question) -> String {
    let mut text = answer.text.clone();
    for asked in question.path.split(['/', '?', '=', '&']).filter(|part| part.len() > 8 && !part.contains("migrations"))
    {
        text = text.replace(asked, "…");
    }
    for asked in question.body.split('"').filter(|part| part.len() == 36) {
        text = text.replace(asked, "…");
    }
    text
}

#[test]
fn nothing_of_another_team_is_in_any_answer_of_the_api() {
    simulate(async {
        let site = shared().await;
        let document: Value = site.get("/v1/openapi.json").await;
        let roles: Vec<&str> = Role::ALL.iter().map(|role| role.as_str()).collect();
        let red = token(&site, "red-max", &roles, Some("red")).await;
        let mut asked = 0;
        for (path, operations) in document["paths"].as_object().unwrap() {
            for method in operations.as_object().unwrap().keys() {
                let method = Method::from_bytes(method.to_uppercase().as_bytes()).unwrap();
                for (theirs, nobodys) in questions(&site, path, &method) {
                    let (theirs, nobodys) =
                        ((ask(&site, &red, &theirs).await, theirs), (ask(&site, &red, &nobodys).await, nobodys));
                    asked += 1;
                    let what = format!("{method} {}", theirs.1.path);
                    let text = plain(&theirs.0, &theirs.1);
                    assert!(!text.contains(MARK), "{what}: {text}");
                    assert_eq!(theirs.0.status, nobodys.0.status, "{what}");
                    if path.contains('{') {
                        assert_eq!(text, plain(&nobodys.0, &nobodys.1), "{what}: as if it did not exist");
                    }
                }
            }
        }
        assert!(asked > 150, "{asked}");
        assert_eq!([site.phase("bluebird-done"), site.phase("bluebird-waits")], [Phase::Committed, Phase::Approval]);
    });
}

#[test]
fn nothing_of_another_team_is_on_any_page_of_the_console() {
    simulate(async {
        let site = shared().await;
        let roles: Vec<&str> = Role::ALL.iter().map(|role| role.as_str()).collect();
        let red = Browser::signed_in(&site, &token(&site, "red-max", &roles, Some("red")).await).await;
        for place in places().into_iter().filter(|place| place.needs != Needs::Nothing && place.method == Method::GET) {
            for (theirs, nobodys) in questions(&site, place.path, &Method::GET) {
                let (found, none) = (red.get(&theirs.path).await, red.get(&nobodys.path).await);
                let mut text = plain(&found, &theirs);
                if place.path == "/console/new" {
                    // The tables of a source belong to nobody: whoever may migrate chooses among all of them.
                    text = ["done", "waits", "off"]
                        .iter()
                        .fold(text, |text, name| text.replace(&format!("db.{MARK}-{name}"), "…"));
                }
                assert!(!text.contains(MARK), "{}: {text}", theirs.path);
                assert_eq!(found.status, none.status, "{}", theirs.path);
            }
        }
        // What is the team's own is there.
        assert!(red.page("/console/migrations").await.contains("db.red"));
        let form =
            [("csrf", &*red.csrf().await), ("verb", "cancel"), ("chosen", &site.id("bluebird-waits").to_string())];
        let refused = red.send("/console/act", &form, Some(HOST)).await;
        assert!(refused.text.contains("done for 0 of 1") && !refused.text.contains(MARK), "{}", refused.text);
        assert_eq!(site.phase("bluebird-waits"), Phase::Approval);
    });
}
