//! Stages, the inbox and readiness, with tables at every step of their lives.

use std::time::Duration;

use axum::body::Body;
use axum::http::Request;
use serde_json::{Value, json};
use tokio::time::sleep;

use crate::support::browser::{Browser, token};
use crate::support::site::{Site, policy, simulate};

const A_WHILE: Duration = Duration::from_secs(300);
const RULES: &str = "  follow: { every: 1min, settle: 10s }\n  cutover: { quiet: 1s, probation: 1s }";

async fn post(site: &Site, path: &str, body: Value) {
    site.post(path, body.to_string()).await;
    sleep(A_WHILE).await;
}

async fn scan(site: &Site, writers_of: &[&str], unread_files: u32) {
    let writer = |table| json!({ "table": table, "file": "job.sql", "line": 1, "writes": true, "state": "needsEdit", "byModel": false, "note": "" });
    let scan = json!({ "consumers": Vec::from_iter(writers_of.iter().map(writer)), "unreadFiles": unread_files });
    post(site, "/v1/policies/p/consumers", json!({ "repository": "jobs", "scan": scan })).await;
}

async fn followed(tables: &[&str]) -> Site {
    let site = Site::with_tables(tables, 1, 5).await;
    site.apply(&policy(RULES)).await;
    site.until_committed().await;
    sleep(A_WHILE).await;
    site
}

/// `a` is retired, `b` is handed over, the cut-over of `c` waits, `d` has a writer, and `e` is paused.
async fn at_every_step() -> Site {
    let site = followed(&["a", "b", "c", "d", "e"]).await;
    scan(&site, &["db.d"], 0).await;
    post(&site, "/v1/cutovers", json!({ "migrations": [site.id("a"), site.id("b")] })).await;
    post(&site, "/v1/cutovers/1/decision", json!({ "decision": "confirm" })).await;
    post(&site, "/v1/retire", json!({ "migrations": [site.id("a")] })).await;
    post(&site, "/v1/cutovers", json!({ "migrations": [site.id("c")] })).await;
    site.act("pause", "e").await;
    site
}

fn each(list: &Value, field: &str) -> Value {
    list.as_array().unwrap().iter().map(|item| item[field].clone()).collect()
}

#[test]
fn every_number_of_the_programme_leads_to_a_list_of_as_many_tables_and_no_total_shrinks() {
    simulate(async {
        let site = at_every_step().await;
        let programme = site.get("/v1/programme").await;
        let stages = json!(["retired", "handed-over", "consumers-moved", "in-step", "copied"]);
        assert_eq!(each(&programme["grid"], "stage"), stages);
        assert_eq!(each(&site.get("/v1/migrations").await["items"], "stage"), stages);
        assert_eq!(each(&programme["all"]["stages"], "tables"), json!([5, 5, 4, 3, 2, 1]));
        for group in [&programme["all"], &programme["waves"][0], &programme["teams"][0]] {
            for total in group["stages"].as_array().unwrap() {
                let list = site.get(&format!("/v1/migrations?{}", total["query"].as_str().unwrap())).await;
                assert_eq!(list["total"], total["tables"], "{total}");
            }
        }
        assert!(programme["projectedEnd"].as_u64() > programme["overTime"][39][0].as_u64());
        assert_eq!(site.get("/v1/status").await["rowsIn"], 25);
        assert!(!site.get("/v1/migrations/facets").await.to_string().contains("stage"), "released clients read it");
        assert!(site.get("/v1/migrations/facets?stage=").await.to_string().contains("handed-over"));
    });
}

#[test]
fn the_inbox_has_all_that_waits_and_knows_whose_turn_it_is() {
    simulate(async {
        let site = at_every_step().await;
        let inbox = site.get("/v1/inbox").await;
        assert_eq!(each(&inbox, "kind"), json!(["cutover", "paused", "writers", "retirement"]));
        for (role, team, mine) in
            [("operator", "team", vec![true; 4]), ("viewer", "team", vec![false; 4]), ("admin", "other", vec![])]
        {
            let token = token(&site, &format!("an-{role}"), &[role], Some(team)).await;
            let request = Request::get("/v1/inbox").header("authorization", format!("Bearer {token}"));
            let (_, text) = site.send(request.body(Body::empty()).unwrap()).await;
            assert_eq!(each(&serde_json::from_str(&text).unwrap(), "isMine"), json!(mine), "{role}");
            let page = Browser::signed_in(&site, &token).await.page("/console").await;
            for part in ["Cut-over 2 of 1 table waits until its writers are stopped", "db.a: retired"] {
                assert_eq!(page.contains(part), team == "team", "{page}");
            }
            assert!(!page.contains("Nothing needs a person"));
        }
    });
}

#[test]
fn consumers_count_as_moved_only_after_a_scan_that_understood_every_file() {
    simulate(async {
        let site = followed(&["a"]).await;
        let states = async || {
            let dry_run =
                site.post("/v1/cutovers", json!({ "migrations": [site.id("a")], "dryRun": true }).to_string()).await;
            assert_eq!(site.get("/v1/migrations/db.a").await["readiness"], dry_run["readiness"]);
            each(&dry_run["readiness"], "state")
        };
        assert_eq!(states().await, json!(["met", "unknown", "open", "unknown", "unknown"]));
        scan(&site, &["db.a"], 1).await;
        assert_eq!(states().await, json!(["met", "unknown", "open", "open", "unknown"]));
        scan(&site, &[], 0).await;
        post(&site, "/v1/verify", json!({ "migrations": [site.id("a")] })).await;
        assert_eq!(states().await, json!(vec!["met"; 5]));
    });
}
