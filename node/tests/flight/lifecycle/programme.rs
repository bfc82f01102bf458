//! Stages, the inbox and readiness, with tables at every step of their lives.

use std::time::Duration;

use axum::body::Body;
use axum::http::Request;
use serde_json::{Value, json};
use skein_ledger::Phase;
use skein_ledger::cutover::CutoverStep;
use skein_model::data_plane::Failure;
use skein_model::problem::Code;
use skein_protocol::consumers::{JudgedScan, SeenCommits};
use skein_testing::scripted::{Call, Change, Effect, Fault};
use tokio::time::{Instant, sleep};

use crate::failures::problem;
use crate::support::browser::{Browser, token};
use crate::support::site::{Site, policy, simulate, table};

const A_WHILE: Duration = Duration::from_secs(300);
const RULES: &str = "  follow: { every: 1min, settle: 10s }\n  cutover: { quiet: 1s, probation: 1s }";

fn confirmed_scans(site: &Site) -> Value {
    let scans = site.node.read(|state| JudgedScan::all(state, &"p".into(), u64::MAX));
    json!(SeenCommits::confirming(&scans))
}

async fn post(site: &Site, path: &str, mut body: Value) {
    if path.starts_with("/v1/cutovers") {
        body["commits"] = confirmed_scans(site);
    }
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
        let inbox = site.get("/v1/inbox").await;
        let writers = inbox.as_array().unwrap().iter().find(|item| item["kind"] == "writers").unwrap();
        let list = site.get(&format!("/v1/migrations?{}", writers["query"].as_str().unwrap())).await;
        assert_eq!(each(&list["items"], "dataset"), json!(["db.d"]));
        assert_eq!(site.get("/v1/status").await["rowsIn"], 25);
        assert!(site.get("/v1/migrations/facets").await.to_string().contains("handed-over"));

        assert_eq!(programme["projectedEnd"], Value::Null, "a rate of some minutes is no basis for a forecast");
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
            assert_eq!(site.get("/v1/migrations/db.a/readiness").await, dry_run["readiness"]);
            each(&json!(dry_run["readiness"].as_array().unwrap()[..5]), "state")
        };
        assert_eq!(states().await, json!(["met", "unknown", "open", "unknown", "unknown"]));
        scan(&site, &["db.a"], 1).await;
        assert_eq!(states().await, json!(["met", "unknown", "open", "open", "unknown"]));
        scan(&site, &[], 0).await;
        post(&site, "/v1/verify", json!({ "migrations": [site.id("a")] })).await;
        assert_eq!(states().await, json!(vec!["met"; 5]));
    });
}

#[test]
fn a_cutover_is_no_evidence_that_consumers_have_moved() {
    simulate(async {
        let site = followed(&["a", "b"]).await;
        post(&site, "/v1/cutovers", json!({ "migrations": [site.id("a"), site.id("b")] })).await;
        post(&site, "/v1/cutovers/1/decision", json!({ "decision": "confirm" })).await;
        let moved = async || {
            let stages = site.get("/v1/programme").await["all"]["stages"].clone();
            assert_eq!(each(&stages, "current"), json!([0, 0, 0, 0, 2, 0]));
            let list = site.get(&format!("/v1/migrations?{}", stages[3]["query"].as_str().unwrap())).await;
            assert_eq!(list["total"], stages[3]["tables"]);
            assert_eq!(site.get("/v1/reports").await["programme"]["all"]["consumersMoved"]["tables"], list["total"]);
            each(&list["items"], "dataset")
        };
        assert_eq!(moved().await, json!([]));
        scan(&site, &["db.b"], 0).await;
        assert_eq!(moved().await, json!(["db.a"]));
        scan(&site, &[], 1).await;
        assert_eq!(moved().await, json!([]));
    });
}

#[test]
fn the_advice_for_an_unmoved_writer_stops_its_job_before_the_merge() {
    simulate(async {
        let site = followed(&["a"]).await;
        scan(&site, &["db.a"], 0).await;
        let request = json!({ "migrations": [site.id("a")], "dryRun": true });
        let dry_run = site.post("/v1/cutovers", request.to_string()).await;
        for advice in [&dry_run["readiness"][3]["cure"], &dry_run["problem"]["next"]] {
            assert!(advice.as_str().unwrap().contains("Merge it when the jobs are stopped"), "{advice}");
        }
    });
}

#[test]
fn a_required_item_keeps_a_cutover_from_beginning_and_the_other_tables_can_go_ahead() {
    simulate(async {
        let site = followed(&["a", "b", "c", "d"]).await;
        let all = ["a", "b", "c", "d"].map(|name| site.id(name));
        let ask = async |dry_run: bool, skip_blocked: bool| {
            site.post(
                "/v1/cutovers",
                json!({ "migrations": all, "dryRun": dry_run, "skipBlocked": skip_blocked, "commits": confirmed_scans(&site) }).to_string(),
            )
            .await
        };
        assert_eq!(ask(true, false).await["summary"], "it can begin", "a policy without the key only warns");
        site.apply(&policy(&RULES.replace("quiet", "require: [consumersScanned, writersMoved], quiet"))).await;
        let refused = ask(true, true).await;
        assert!(refused["problem"]["why"].to_string().contains("consumers scanned"), "{refused:#}");

        site.world.change(&table("c"), &Change::Vanish);
        site.act("pause", "d").await;
        scan(&site, &["db.b"], 0).await;
        assert_eq!(ask(true, false).await["summary"], "it cannot begin");
        let begun = ask(false, true).await;
        assert_eq!(each(&begun["tables"], "dataset"), json!(["db.a"]));
        assert_eq!(each(&begun["skipped"], "dataset"), json!(["db.b", "db.c", "db.d"]));
    });
}

#[test]
fn a_table_that_is_unfollowed_or_excluded_stays_as_it_is_and_needs_nobody_until_it_comes_back() {
    for is_excluded in [false, true] {
        simulate(async {
            let site = followed(&["a", "b"]).await;
            let ids = json!({ "migrations": [site.id("a")] });
            let unreadable = Effect::Fail(Failure::permanent(problem(Code::SourceUnreadable)));
            site.world.fault(Fault { table: Some(table("a")), ..Fault::always(Call::ListSource, unreadable) });
            post(&site, "/v1/sync", ids.clone()).await;
            site.until_phase("a", Phase::Quarantined).await;
            if is_excluded {
                site.apply(&policy(RULES).replace("include:", "exclude: [db.a], include:")).await;
            } else {
                post(&site, "/v1/unfollow", ids.clone()).await;
            }
            let kept = site.world.visible(&table("a"));
            sleep(30 * A_WHILE).await;
            assert_eq!(site.get("/v1/inbox").await, json!([]));
            site.world.heal();
            site.world.grow(&table("a"), &[100]);
            sleep(A_WHILE).await;
            assert_eq!(site.world.visible(&table("a")), kept);
            assert_eq!(site.get("/v1/migrations/db.a").await["row"]["stage"], "copied");

            let answer = site.post("/v1/follow", ids.to_string()).await;
            assert_eq!(answer["done"], u8::from(!is_excluded), "{answer}");
            site.apply(&policy(RULES)).await;
            sleep(A_WHILE).await;
            site.assert_whole("a");
        });
    }
}

#[test]
fn a_source_that_goes_missing_under_a_round_is_waited_for() {
    simulate(async {
        let site = followed(&["a"]).await;
        let id = site.id("a");
        site.world.grow(&table("a"), &[100]);
        site.until("a round opens", |state| state.migration(id).unwrap().round().is_some()).await;
        site.world.change(&table("a"), &Change::Vanish);
        sleep(6 * A_WHILE).await;
        assert_eq!(site.get("/v1/inbox").await, json!([]));
        sleep(12 * A_WHILE).await;
        assert_eq!(each(&site.get("/v1/inbox").await, "kind"), json!(["lagging"]));
        site.world.change(&table("a"), &Change::ComeBack);
        sleep(A_WHILE).await;
        site.assert_whole("a");
    });
}

#[test]
fn rounds_go_before_all_other_work_only_while_their_writers_wait() {
    simulate(async {
        let site = followed(&["a"]).await;
        let priority = || site.look("a", |migration| migration.priority);
        post(&site, "/v1/cutovers", json!({ "migrations": [site.id("a")] })).await;
        assert_eq!(priority(), 50);
        site.post("/v1/cutovers/1/decision", json!({ "decision": "confirm" }).to_string()).await;
        site.until("the final proof begins", |state| state.cutovers()[&1].step >= CutoverStep::Proof).await;
        assert!(priority() > 100);
        sleep(A_WHILE).await;
        post(&site, "/v1/retire", json!({ "migrations": [site.id("a")] })).await;
        assert_eq!(priority(), 50);
    });
}

#[test]
fn the_readiness_of_a_dry_run_leaves_out_the_skipped_tables() {
    simulate(async {
        let site = followed(&["a", "b"]).await;
        scan(&site, &["db.b"], 0).await;
        for skips in [false, true] {
            let asked = json!({ "migrations": [site.id("a"), site.id("b")], "dryRun": true, "skipBlocked": skips });
            let preview = site.post("/v1/cutovers", asked.to_string()).await;
            assert_eq!(preview["readiness"].to_string().contains("db.b"), !skips, "{preview:#}");
        }
    });
}

#[test]
fn a_cutover_of_many_tables_in_a_slow_catalog_is_requested_at_once_and_probes_each_table_once() {
    simulate(async {
        let names = Vec::from_iter((0..100).map(|number| format!("t{number}")));
        let site = followed(&Vec::from_iter(names.iter().map(String::as_str))).await;
        let ids = Vec::from_iter(names.iter().map(|name| site.id(name)));
        let delay = Duration::from_secs(10);
        site.world.fault(Fault::always(Call::ProbeCommit, Effect::Slow(delay)));
        let before = site.world.calls(Call::ProbeCommit);

        let began = Instant::now();
        let dry_run = site.post("/v1/cutovers", json!({ "migrations": ids, "dryRun": true }).to_string()).await;
        assert_eq!(dry_run["summary"], "it can begin");
        assert!(began.elapsed() < 6 * delay, "the dry run took {:?}", began.elapsed());
        assert_eq!(site.world.calls(Call::ProbeCommit) - before, 100);

        let began = Instant::now();
        site.post("/v1/cutovers", json!({ "migrations": ids }).to_string()).await;
        assert!(began.elapsed() < 5 * delay, "the request took {:?}", began.elapsed());
        site.until("the tables are verified", |state| state.cutovers()[&1].step == CutoverStep::Stop).await;
        assert_eq!(site.world.calls(Call::ProbeCommit) - before, 100 + 1 + 100);
    });
}

#[test]
fn a_table_that_takes_no_commit_aborts_its_cutover_before_the_stop_or_is_skipped() {
    simulate(async {
        let site = followed(&["a", "b"]).await;
        let ids = [site.id("a"), site.id("b")];
        // The request itself probes the table with the least id.
        let (accepted, refused) = if ids[0] < ids[1] { ("a", "b") } else { ("b", "a") };
        let refusal = Effect::Fail(Failure::permanent(problem(Code::Io)));
        site.world.fault(Fault::always(Call::ProbeCommit, refusal).of(&table(refused)));

        post(&site, "/v1/cutovers", json!({ "migrations": ids })).await;
        let aborted = site.get("/v1/cutovers/1").await;
        assert_eq!(aborted["step"], "aborted");
        let why = aborted["problem"]["why"].as_str().unwrap();
        assert!(why.starts_with(&format!("db.{refused}: ")), "{why}");
        assert!(why.contains("the catalog takes no commit to the table"), "{why}");
        assert!(site.node.read(|state| !state.cutovers()[&1].began.contains_key(&CutoverStep::Stop)));

        let begun = site.post("/v1/cutovers", json!({ "migrations": ids, "skipBlocked": true }).to_string()).await;
        assert_eq!(each(&begun["tables"], "dataset"), json!([format!("db.{accepted}")]));
        assert_eq!(each(&begun["skipped"], "dataset"), json!([format!("db.{refused}")]));
    });
}

#[test]
fn a_plan_with_a_filter_names_the_tables_downstream_wherever_it_is_shown() {
    simulate(async {
        for (rule, expected) in [("  filter: id >= 0\n", json!(["db.b"])), ("", Value::Null)] {
            let site = Site::with_tables(&["a", "b"], 1, 2).await;
            let document = policy(&format!("{rule}  approval: {{ required: true }}"));
            site.apply(&document).await;
            site.until_phase("a", Phase::Approval).await;
            assert_eq!(site.get("/v1/approvals").await["items"][0]["downstream"], Value::Null);
            let uses = [("db.a", false), ("db.b", true)].map(|(table, writes)| {
                json!({ "table": table, "file": "x.sql", "line": 1, "writes": writes, "state": "needsEdit",
                        "byModel": false, "note": "" })
            });
            let report = json!({ "repository": "etl", "scan": { "consumers": uses, "unreadFiles": 0 } });
            site.post("/v1/policies/p/consumers", report.to_string()).await;

            assert_eq!(site.get("/v1/approvals").await["items"][0]["downstream"], expected);
            assert_eq!(site.get("/v1/migrations/db.a/plan").await["downstream"], expected);
            let (_, lines) = site.call(axum::http::Method::POST, "/v1/plan", document).await;
            assert_eq!(lines.contains(r#""downstream":["db.b"]"#), !expected.is_null(), "{lines}");
        }
    });
}
