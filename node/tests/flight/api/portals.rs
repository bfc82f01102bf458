//! People who call through a portal.

use axum::http::{Method, StatusCode};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use ring::hmac;
use serde_json::{Value, json};
use skein_ledger::Phase;

use crate::support::site::{DAWN, Ground, Site, add_tables, simulate};

const SECRET: &str = "0123456789abcdef0123456789abcdef";

fn policy(name: &str, team: &str, table: &str) -> String {
    let spec = json!({
        "source": { "connection": "legacy", "include": [format!("db.{table}")] },
        "target": { "connection": "lake" },
        "approval": { "required": true, "by": "owner" },
    });
    json!({ "apiVersion": "skein/v1", "kind": "MigrationPolicy", "metadata": { "name": name, "owner": team }, "spec": spec }).to_string()
}

/// A node at which plans of the teams `red` and `blue` wait.
async fn site() -> Site {
    let config = format!(
        "node: {{ dataDir: /d }}\nportals: [{{ name: portal, signingSecret: {SECRET}, groups: [\
         {{ group: '{{team}}-leads', roles: [approver] }}, {{ group: 'team-{{team}}', roles: [operator] }}] }}]"
    );
    let mut ground = Ground::new(1);
    ground.config.portals = skein_node_config::parse(&config, 1, &|_| Err(String::new())).unwrap().portals;
    add_tables(&ground.world, &["red", "blue", "free"], 1, 1);
    let site = ground.start(DAWN).await.unwrap();
    for team in ["red", "blue"] {
        site.apply(&policy(team, team, team)).await;
        site.until_phase(team, Phase::Approval).await;
    }
    site
}

fn claims(groups: &[&str]) -> Value {
    json!({ "iss": "portal", "aud": "skein", "sub": "user:default/Ann", "exp": DAWN / 1000 + 300, "groups": groups })
}

fn sign(algorithm: &str, claims: &Value, secret: &str) -> String {
    let signed = [&json!({ "alg": algorithm }), claims].map(|part| URL_SAFE_NO_PAD.encode(part.to_string())).join(".");
    let signature = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes()), signed.as_bytes());
    format!("{signed}.{}", URL_SAFE_NO_PAD.encode(signature))
}

fn member_of(groups: &[&str]) -> String {
    sign("HS256", &claims(groups), SECRET)
}

#[test]
fn forged_expired_and_foreign_assertions_are_refused() {
    simulate(async {
        let site = site().await;
        let good = claims(&["team-red"]);
        let with = |key: &str, value: Value| {
            let mut claims = good.clone();
            claims[key] = value;
            sign("HS256", &claims, SECRET)
        };
        assert_eq!(site.get_as(&member_of(&["team-red"]), "/v1/whoami").await.1["name"], "user:default/ann");
        for bad in [
            sign("HS256", &good, "another secret"),
            sign("none", &good, SECRET),
            with("iss", json!("another")),
            with("aud", json!("another")),
            with("exp", json!(DAWN / 1000 - 1)),
            with("exp", json!(u64::MAX)),
            with("nbf", json!(DAWN / 1000 + 200)),
            with("sub", json!("admin")),
            with("sub", json!("user:a\nb")),
            with("groups", json!(vec!["team-red"; 10_000])),
        ] {
            let (status, answer) = site.get_as(&bad, "/v1/whoami").await;
            assert_eq!(status, StatusCode::UNAUTHORIZED, "{answer}");
        }
    });
}

#[test]
fn a_person_has_each_role_only_in_the_team_that_gives_it_and_the_audit_log_names_them() {
    simulate(async {
        let site = site().await;
        let ann = member_of(&["team-red", "blue-leads"]);
        let post = async |path: &str, body: Value| site.call_as(&ann, Method::POST, path, body.to_string()).await.1;
        for (action, table) in [("approve", "db.blue"), ("cancel", "db.red")] {
            let preview = post("/v1/actions/preview", json!({ "action": action, "filter": {} })).await;
            assert_eq!(preview["datasets"], json!([table]), "{preview}");
            assert_eq!(preview["refused"][0]["problem"]["code"], "FORBIDDEN");
        }
        assert_eq!(site.get_as(&ann, "/v1/approvals?mine=true").await.1["total"], 1);
        assert_eq!(site.get_as(&ann, "/v1/migrations/db.red/approval").await.1["mayReject"], false);
        assert_eq!(
            post("/v1/actions", json!({ "action": "cancel", "migrations": [site.id("blue")] })).await["done"],
            0
        );
        let foreign = site.call_as(&ann, Method::POST, "/v1/policies", policy("more", "blue", "free")).await;
        assert_eq!(foreign.0, StatusCode::FORBIDDEN);

        let plan = |table| site.look(table, |migration| migration.plan.as_ref().unwrap().hash);
        let items = ["red", "blue"].map(|table| json!({ "migration": site.id(table), "plan": plan(table) }));
        assert_eq!(post("/v1/decisions", json!({ "approve": true, "items": items })).await["done"], 1);
        site.until_phase("blue", Phase::Committed).await;
        assert_eq!(site.phase("red"), Phase::Approval);
        let audit = site.get("/v1/audit?limit=1").await.to_string();
        assert!(audit.contains("user:default/ann") && audit.contains("plans_approved"), "{audit}");
    });
}

#[test]
fn a_person_learns_nothing_of_tables_that_another_team_migrates() {
    simulate(async {
        let site = site().await;
        let ann = member_of(&["team-red"]);
        for path in ["/v1/migrations", "/v1/migrations/facets", "/v1/connections/legacy/tables", "/v1/events"] {
            let (status, answer) = site.get_as(&ann, path).await;
            assert!(status.is_success() && !answer.to_string().contains("blue"), "{path}: {answer}");
            assert_eq!(site.get_as(&member_of(&["guests"]), path).await.0, StatusCode::FORBIDDEN, "{path}");
        }
        for path in ["/v1/plan", "/v1/policies"] {
            let (status, answer) = site.call_as(&ann, Method::POST, path, policy("all", "red", "*")).await;
            assert!(status == StatusCode::FORBIDDEN && !answer.to_string().contains("blue"), "{path}: {answer}");
        }
        assert_eq!(site.get_as(&ann, "/v1/portals").await.1, json!([]));
        assert!(!site.get("/v1/portals").await.to_string().contains(SECRET));
    });
}
