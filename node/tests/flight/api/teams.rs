//! What a team's token gets to see of another team: nothing, over every route of the API and every page of the console.

use axum::body::Body;
use axum::http::{Method, Request, StatusCode};
use serde_json::{Value, json};
use skein_console::{Needs, places};
use skein_ledger::Phase;
use skein_ledger::access::Role;
use skein_ledger::access::tables::ConnectionRules;

use crate::support::browser::{Answer, Browser, HOST, answer, token};
use crate::support::site::{DAWN, Ground, Site, add_tables, named_policy, simulate};

/// Stands in everything that belongs to the other team.
const MARK: &str = "bluebird";

fn access() -> Value {
    json!([{ "teams": ["red"], "tables": ["db.red*"] }, { "teams": [MARK], "tables": ["db.bluebird*"] }])
}

/// A node whose source and target both have `rules`.
fn with_rules(tables: &[&str], rules: Value) -> Ground {
    let mut ground = Ground::new(1);
    add_tables(&ground.world, tables, 1, 1);
    set_rules(&mut ground, rules);
    ground
}

fn set_rules(ground: &mut Ground, rules: Value) {
    let rules: ConnectionRules = serde_json::from_value(rules).unwrap();
    ground.config.connection_rules = ["legacy", "lake"].map(|name| (name.into(), rules.clone())).into();
}

fn of_red(spec: &str) -> String {
    named_policy("ours", spec).replace("owner: team", "owner: red")
}

async fn post(site: &Site, token: &str, path: &str, body: String) -> Answer {
    ask(site, token, &Question { method: Method::POST, path: path.to_owned(), body }).await
}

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
    let site = with_rules(&tables, json!({ "access": access() })).start(DAWN).await.unwrap();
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
                let text = plain(&found, &theirs);
                assert!(!text.contains(MARK), "{}: {text}", theirs.path);
                assert_eq!(found.status, none.status, "{}", theirs.path);
            }
        }
        // What is the team's own is there.
        assert!(red.page("/console/migrations").await.contains("db.red"));
        let form =
            [("csrf", &*red.csrf().await), ("verb", "cancel"), ("chosen", &site.id("bluebird-waits").to_string())];
        let refused = red.send("/console/act", &form, Some(HOST)).await;
        assert!(refused.text.contains("Accepted for 0 of 1") && !refused.text.contains(MARK), "{}", refused.text);
        assert_eq!(site.phase("bluebird-waits"), Phase::Approval);
    });
}

#[test]
fn a_team_lists_plans_and_copies_only_the_tables_that_the_connections_give_it() {
    simulate(async {
        let site = shared().await;
        let red = token(&site, "red-max", &["operator"], Some("red")).await;
        let listing =
            Question { method: Method::GET, path: "/v1/connections/legacy/tables".to_owned(), body: String::new() };
        let listed: Value = serde_json::from_str(&ask(&site, &red, &listing).await.text).unwrap();
        assert_eq!((&listed["total"], &listed["items"][0]["name"]), (&json!(1), &json!("db.red")));
        for path in ["/v1/plan", "/v1/policies"] {
            let all = post(&site, &red, path, of_red("")).await;
            assert!(all.status.is_success() && !all.text.contains(MARK), "{path}: {}", all.text);
            let of = |table: &str| of_red(&format!("  source: {{ connection: legacy, include: ['db.{table}'] }}"));
            let (theirs, nobodys) =
                (post(&site, &red, path, of("bluebird-done")).await, post(&site, &red, path, of("starling")).await);
            assert!(theirs.text.contains("none of the 1 tables") && theirs.text == nobodys.text, "{}", theirs.text);
            let into_theirs = of_red("").replace("connection: lake", "connection: lake, name: 'db.bluebird_{table}'");
            assert_eq!(post(&site, &red, path, into_theirs).await.status, StatusCode::FORBIDDEN);
        }
    });
}

#[test]
fn a_policy_that_was_applied_before_its_team_lost_access_reads_nothing_further() {
    simulate(async {
        let mut ground = with_rules(&["red", "bluebird"], json!({}));
        let site = ground.start(DAWN).await.unwrap();
        site.apply(&of_red("  approval: { required: true }")).await;
        site.until_phase("bluebird", Phase::Approval).await;
        site.until_phase("red", Phase::Approval).await;
        site.node.stop().await.unwrap();
        ground.host.storage.restart();
        set_rules(&mut ground, json!({ "access": access() }));
        let site = ground.start(DAWN + 1_000).await.unwrap();
        site.approve("red").await;
        site.approve("bluebird").await;
        site.until_phase("red", Phase::Committed).await;
        for _ in ["with its plan", "when it is planned again"] {
            site.until_phase("bluebird", Phase::Quarantined).await;
            assert_eq!(site.problem("bluebird"), "FORBIDDEN");
            assert_eq!(site.look("bluebird", |migration| migration.totals().rows_in), 0);
            site.act("retry", "bluebird").await;
        }
    });
}

#[test]
fn a_connection_can_require_a_second_person_who_is_not_the_submitter_under_another_name() {
    simulate(async {
        let site = with_rules(&["red"], json!({ "approval": { "notBySubmitter": true } })).start(DAWN).await.unwrap();
        let anna = token(&site, "anna", &["operator"], Some("red")).await;
        for approval in ["", "  approval: { required: true }"] {
            let refused = post(&site, &anna, "/v1/policies", of_red(approval)).await;
            assert!(
                refused.status == StatusCode::FORBIDDEN && refused.text.contains("notBySubmitter: true"),
                "{}",
                refused.text
            );
        }
        assert_eq!(
            post(&site, &anna, "/v1/policies", of_red("  approval: { notBySubmitter: true }")).await.status,
            StatusCode::OK
        );
        site.until_phase("red", Phase::Approval).await;
        let plan = site.look("red", |migration| migration.plan.as_ref().unwrap().hash);
        let decision =
            json!({ "approve": true, "items": [{ "migration": site.id("red"), "plan": plan }], "reason": "" });
        for (name, done) in [("Anna@example.com", 0), ("ben", 1)] {
            let approver = token(&site, name, &["approver"], Some("red")).await;
            let answer = post(&site, &approver, "/v1/decisions", decision.to_string()).await;
            assert_eq!(serde_json::from_str::<Value>(&answer.text).unwrap()["done"], done, "{}", answer.text);
        }
    });
}

#[test]
fn the_console_warns_administrators_of_connections_without_rules_once_there_are_teams() {
    simulate(async {
        for (rules, warns) in [(json!({}), true), (json!({ "access": access() }), false)] {
            let site = with_rules(&["red"], rules).start(DAWN).await.unwrap();
            let admin = Browser::signed_in(&site, &site.token).await;
            assert!(!admin.page("/console").await.contains("Teams are not kept apart"));
            token(&site, "red-max", &["operator"], Some("red")).await;
            assert_eq!(admin.page("/console").await.contains("Teams are not kept apart"), warns);
        }
    });
}

#[test]
fn a_plan_cannot_be_compared_with_another_teams_plan() {
    simulate(async {
        let site = shared().await;
        let red = token(&site, "rosa", &["operator"], Some("red")).await;
        for (table, status) in [("red", StatusCode::OK), ("bluebird-done", StatusCode::NOT_FOUND)] {
            let hash = site.look(table, |migration| migration.table_plan().unwrap().hash);
            let path = format!("/v1/migrations/db.red/difference?from={hash}");
            let answer = ask(&site, &red, &Question { method: Method::GET, path, body: String::new() }).await;
            assert_eq!(answer.status, status, "{}", answer.text);
            assert!(!answer.text.contains(MARK), "{}", answer.text);
        }
    });
}
