//! Whatever people, sources and programs write is refused with a reason, or stays text: each line of `payloads/corpus.jsonl` in each text
//! field of the API's document and of the console's forms, and then every page and list that shows it.

use std::collections::{BTreeSet, VecDeque};

use axum::body::Body;
use axum::http::{Method, Request};
use serde_json::{Value, json};
use skein_ledger::Phase;

use crate::support::browser::{Answer, Browser, answer};
use crate::support::markup::assert_ours;
use crate::support::site::{Site, named_policy, simulate};

/// Texts with which browsers, spreadsheets, terminals, databases and parsers were ever tricked.
fn corpus() -> Vec<String> {
    let lines = include_str!("corpus.jsonl").lines();
    lines.map(|line| serde_json::from_str(line).unwrap()).collect()
}

fn encoded(text: &str) -> String {
    text.bytes().map(|byte| format!("%{byte:02X}")).collect()
}

impl Site {
    async fn ask(&self, method: &Method, path: &str, body: String) -> Answer {
        let request =
            Request::builder().method(method).uri(path).header("authorization", format!("Bearer {}", self.token));
        answer(self, request.body(Body::from(body)).unwrap()).await
    }
}

/// What the API says is data, whatever is in it.
#[track_caller]
fn assert_data(answer: &Answer, what: &str) {
    // No node of these tests has a fleet's authority.
    let failed = answer.status.is_server_error() && !answer.text.contains("AUTHORITY_UNAVAILABLE");
    assert!(!failed, "{what}: {} {}", answer.status, answer.text);
    assert_eq!(answer.headers["x-content-type-options"], "nosniff", "{what}");
    let kind = answer.headers.get("content-type").map_or("", |kind| kind.to_str().unwrap());
    assert!(!kind.contains("html") && !kind.contains("svg"), "{what}: {kind}: {}", answer.text);
    if kind.contains("json") && !kind.contains("ndjson") {
        serde_json::from_str::<Value>(&answer.text).unwrap_or_else(|error| panic!("{what}: {error}: {}", answer.text));
    }
}

/// Places of all texts in a document, as JSON pointers.
fn texts(document: &Value, at: &str, found: &mut Vec<String>) {
    match document {
        Value::String(_) => found.push(at.to_owned()),
        Value::Array(items) => (0..).zip(items).for_each(|(index, item)| texts(item, &format!("{at}/{index}"), found)),
        Value::Object(fields) => fields.iter().for_each(|(name, value)| texts(value, &format!("{at}/{name}"), found)),
        _ => {}
    }
}

/// A request to each route that takes a document, with every text that may stand in it.
fn requests(site: &Site) -> Vec<(&'static str, Value)> {
    let (id, node) = (site.id("a"), site.node.id().to_string());
    let plan = site.look("a", |migration| migration.plan.as_ref().map(|plan| plan.hash));
    let seen = json!([{ "migration": id, "run": 1, "phase": "approval", "plan": plan }]);
    let few = json!({ "policy": "p", "label": "wave=3", "text": "x", "code": "IO", "cause": "x", "cursor": "x" });
    let filter = json!({
        "state": "active", "phase": "approval", "team": "team", "policy": "p", "label": "wave=3", "code": "IO", "strategy": "copy",
        "connection": "lake", "owner": node, "text": "x", "sort": "dataset", "cursor": "x",
    });
    let policy = json!({
        "apiVersion": "skein/v1", "kind": "MigrationPolicy",
        "metadata": { "name": "q", "owner": "team", "labels": { "wave": "3" }, "description": "x" },
        "spec": {
            "source": { "connection": "legacy", "include": ["db.b"], "exclude": ["db.tmp_*"] },
            "target": { "connection": "lake", "name": "other.{table}", "tableProperties": { "note": "x" } },
            "schema": {
                "add": [{ "name": "added", "type": "string", "default": "x", "doc": "x" }],
                "rename": [{ "from": "name", "to": "title", "ifMissing": "skip" }],
                "describe": [{ "column": "id", "doc": "x", "ifMissing": "skip" }],
                "cast": [{ "column": "plays", "type": "string", "ifMissing": "skip" }],
                "drop": [{ "column": "none", "ifMissing": "skip" }],
            },
            "exceptions": [{ "datasets": ["db.none"], "schema": {} }],
            "filter": "id >= 0",
            "clean": [{ "keepOne": { "key": ["id"], "orderBy": [{ "column": "id" }] } }],
            "validate": { "checks": [{ "name": "x", "sql": "count(*) >= 0" }] },
            "run": { "after": ["p"], "memory": "1GiB" },
        },
    });
    vec![
        ("/v1/lint", policy.clone()),
        ("/v1/plan", policy.clone()),
        ("/v1/preview", json!({ "apiVersion": "skein/v1" })),
        ("/v1/policies", policy),
        ("/v1/connections/{name}/assessment", json!({ "include": ["db.*"], "team": "team", "target": "lake" })),
        ("/v1/connections/{name}/usage", json!("x")),
        ("/v1/proposals", json!({ "wish": "x", "policy": "p", "dataset": "db.a" })),
        ("/v1/proposals/{number}/accept", json!({ "reason": "x" })),
        ("/v1/proposals/{number}/dismiss", json!({ "reason": "x" })),
        ("/v1/actions", json!({ "action": "pause", "migrations": [id], "reason": "x" })),
        ("/v1/actions", json!({ "action": "resume", "migrations": [id], "seen": seen, "reason": "x" })),
        ("/v1/outlines", json!({ "migrations": [id] })),
        ("/v1/unchanged", json!({ "migrations": [id] })),
        ("/v1/sync", json!({ "migrations": [id] })),
        ("/v1/verify", json!({ "migrations": [id] })),
        ("/v1/migrations/{id}/rollback", json!({ "partitions": ["dt=1"], "reason": "x" })),
        ("/v1/migrations/{id}/anomalies", json!({ "partitions": ["dt=1"], "reason": "x" })),
        ("/v1/policies/{name}/consumers", json!({ "repository": "x", "scan": { "consumers": [], "unreadFiles": 1 } })),
        ("/v1/policies/{name}/accept", json!({ "answer": "fileNames", "reason": "x" })),
        ("/v1/policies/{name}/answers", json!({ "repository": "x", "question": "x", "choice": 0, "reason": "x" })),
        ("/v1/policies/{name}/rewrites", json!({ "sql": "x", "reasons": ["x"], "catalog": "x", "tables": [] })),
        ("/v1/cutovers", json!({ "migrations": [id], "reason": "x" })),
        ("/v1/cutovers/{number}/decision", json!({ "decision": "abort", "reason": "x" })),
        ("/v1/revert", json!({ "migrations": [id], "reason": "x" })),
        ("/v1/unfollow", json!({ "migrations": [id], "reason": "x" })),
        ("/v1/follow", json!({ "migrations": [id], "reason": "x" })),
        ("/v1/late", json!({ "migrations": [id], "partitions": ["x"], "reason": "x" })),
        ("/v1/detach", json!({ "migrations": [id], "reason": "x" })),
        ("/v1/retire", json!({ "migrations": [id], "reason": "x" })),
        ("/v1/retire/results", json!({ "migrations": [id] })),
        ("/v1/actions/preview", json!({ "action": "pause", "migrations": [id], "filter": filter })),
        (
            "/v1/decisions",
            json!({ "approve": false, "items": [{ "migration": id, "plan": plan }], "seen": seen, "reason": "x" }),
        ),
        ("/v1/views", json!({ "name": "x", "query": "text=x", "audience": { "team": "team" } })),
        ("/v1/quarantine/replay", json!({ "migrations": [id], "filter": few, "reason": "x" })),
        ("/v1/quarantine/discard", json!({ "migrations": [id], "filter": few, "reason": "x" })),
        ("/v1/tokens", json!({ "name": "ann", "roles": ["viewer"], "teams": ["team"], "reason": "x" })),
        ("/v1/connections/{name}/check", json!({ "table": "db.a", "target": "lake" })),
        ("/v1/sign-in/device/poll", json!({ "deviceCode": "x" })),
        ("/v1/sign-in/logout", json!({ "logout_token": "x" })),
        ("/v1/messages/test", json!({ "receiver": "x" })),
        ("/v1/fleet/tokens", json!({ "reason": "x" })),
        ("/v1/nodes/{id}/drain", json!({ "cancel": true, "reason": "x" })),
    ]
}

/// A site with a migration that waits and one that failed.
async fn site() -> Site {
    let site = Site::with_tables(&["a", "b"], 1, 2).await;
    let spec = "  source: { connection: legacy, include: [\"db.a\"] }\n  approval: { required: true }";
    site.apply(&named_policy("p", spec)).await;
    site.until_phase("a", Phase::Approval).await;
    site
}

#[test]
fn in_every_text_field_of_the_api_whatever_is_written_is_refused_or_stays_text() {
    simulate(async {
        let (site, corpus) = (site().await, corpus());
        assert!(corpus.len() >= 200, "{} payloads", corpus.len());
        let (mut fields, mut taken) = (0, 0);
        let templates = requests(&site);
        let document = site.get("/v1/openapi.json").await;
        for (path, operations) in document["paths"].as_object().unwrap() {
            let takes = operations["post"].get("requestBody").is_some();
            assert!(
                !takes || templates.iter().any(|(known, _)| known == path),
                "{path} takes a document, and none is here"
            );
        }
        for (path, template) in templates {
            let path = path
                .replace("migrations/{id}", "migrations/db.a")
                .replace("{number}", "1")
                .replace("{id}", &site.node.id().to_string())
                .replace("{name}", "legacy");
            let mut places = Vec::new();
            texts(&template, "", &mut places);
            for place in places {
                fields += 1;
                for payload in &corpus {
                    let mut document = template.clone();
                    *document.pointer_mut(&place).unwrap() = json!(payload);
                    let answer = site.ask(&Method::POST, &path, document.to_string()).await;
                    assert_data(&answer, &format!("{path} with {payload:?} at {place}"));
                    taken += u32::from(answer.status.is_success());
                    site.until("wishes are answered", |state| {
                        state.proposals().values().all(|one| one.made.body.is_some())
                    })
                    .await;
                }
            }
        }
        assert!(fields > 100 && taken > 5_000, "{fields} fields, {taken} requests were taken");
        let shown = look_at_all(&site).await;
        assert!(shown > 20, "{shown} pages");
    });
}

#[test]
fn in_every_parameter_of_the_api_whatever_is_written_is_refused_or_stays_text() {
    simulate(async {
        let (site, corpus) = (site().await, corpus());
        let document = site.get("/v1/openapi.json").await;
        let mut parameters = 0;
        for (path, operations) in document["paths"].as_object().unwrap() {
            for (method, operation) in operations.as_object().unwrap() {
                let method = Method::from_bytes(method.to_uppercase().as_bytes()).unwrap();
                for parameter in operation["parameters"].as_array().into_iter().flatten() {
                    let name = parameter["name"].as_str().unwrap();
                    parameters += 1;
                    for payload in &corpus {
                        let place = match parameter["in"].as_str() {
                            Some("path") => path.replace(&format!("{{{name}}}"), &encoded(payload)),
                            _ => format!("{}?{name}={}", path.replace(['{', '}'], ""), encoded(payload)),
                        };
                        let answer = site.ask(&method, &place, String::new()).await;
                        assert_data(&answer, &format!("{method} {path} with {payload:?} as {name}"));
                    }
                }
            }
        }
        assert!(parameters > 80, "{parameters} parameters");
    });
}

#[test]
fn in_every_form_of_the_console_whatever_is_written_stays_text() {
    simulate(async {
        let (site, corpus) = (site().await, corpus());
        let ann = Browser::signed_in(&site, &site.token).await;
        let (mut forms, mut fields) = (BTreeSet::new(), 0);
        for (_, markup) in crawl(&ann).await {
            for form in markup.forms.into_iter().filter(|form| !form.action.contains("sign-out")) {
                let names: Vec<&str> = form.written.iter().map(String::as_str).collect();
                if !forms.insert((kind(&form.action), names.join(" "))) {
                    continue;
                }
                fields += names.len();
                // Each field gets each payload once, and its neighbours others.
                for turn in 0..corpus.len() {
                    let mut form = form.clone();
                    for (place, name) in names.iter().enumerate() {
                        let value = &corpus[(turn + place * 7) % corpus.len()];
                        form.fields.retain(|(known, _)| known != name);
                        form.and(name, value);
                    }
                    let button = form.buttons.get(turn % form.buttons.len().max(1)).cloned();
                    button.filter(|(name, _)| !name.is_empty()).iter().for_each(|(name, value)| {
                        form.and(name, value);
                    });
                    let query = form.fields.iter().map(|(name, value)| format!("{}={}", encoded(name), encoded(value)));
                    let read = ann.get(&format!("{}?{}", form.action, query.collect::<Vec<_>>().join("&"))).await;
                    assert_ours(&read, &format!("{} read with payload {turn}", form.action));
                    let sent = form.send(&ann, &form.action).await;
                    assert_ours(&sent, &format!("{} sent with payload {turn}", form.action));
                }
            }
        }
        assert!(forms.len() > 8 && fields > 40, "{fields} fields in {forms:?}");
    });
}

/// Looks at everything that shows what people wrote; the number of pages.
async fn look_at_all(site: &Site) -> usize {
    let ann = Browser::signed_in(site, &site.token).await;
    let table = ann.get("/console/reports.csv").await;
    for line in table.text.lines().skip(1) {
        assert!(
            !line.starts_with(['=', '+', '-', '@']) && !line.contains(",=") && !line.contains(",\"="),
            "a formula: {line}"
        );
    }
    crawl(&ann).await.len()
}

/// Parts of addresses that are names.
fn kind(address: &str) -> String {
    let path = address.split(['?', '#']).next().unwrap_or_default();
    let is_name =
        |(place, part): (usize, &str)| place > 2 && part.len() > 20 || part.contains('%') || part.contains("db.");
    let parts = path.split('/').enumerate().map(|one| if is_name(one) { "…" } else { one.1 });
    parts.collect::<Vec<_>>().join("/")
}

/// One page of each kind that links lead to.
async fn crawl(browser: &Browser<'_>) -> Vec<(String, crate::support::markup::Markup)> {
    let mut open = VecDeque::from(["/console".to_owned()]);
    let (mut seen, mut pages) = (BTreeSet::new(), Vec::new());
    while let Some(address) = open.pop_front() {
        if address.contains("/events") || !seen.insert(kind(&address)) {
            continue;
        }
        let answer = browser.get(address.split('#').next().unwrap_or_default()).await;
        let markup = assert_ours(&answer, &address);
        open.extend(markup.links.iter().filter(|link| link.starts_with("/console")).cloned());
        pages.push((address, markup));
    }
    pages
}
