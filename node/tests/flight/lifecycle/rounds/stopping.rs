//! Writers stop only for a cut-over that can finish.

use std::time::Duration;

use axum::http::{Method, StatusCode};
use serde_json::{Value, json};
use skein_ledger::Phase;
use skein_ledger::access::tables::{ConnectionRules, CutoverRights};
use skein_ledger::cutover::CutoverStep;
use skein_testing::scripted::{Call, Change};
use tokio::time::{Instant, sleep};

use crate::lifecycle::stale_hosts::followed_table;
use crate::support::company::Company;
use crate::support::site::{DAWN, Ground, Site, policy, simulate, table};

const MINUTE: Duration = Duration::from_secs(60);
const REQUEST: &str = "/v1/cutovers";
const DECISION: &str = "/v1/cutovers/1/decision";
const CONFIRM: &str = r#"{"decision": "confirm"}"#;
/// Changes that only a person can settle, and how a refusal names them.
const CHANGES: [(Change, &str); 2] =
    [(Change::Vanish, "its source is missing"), (Change::DropPartition, "a round of the table waits for an approval")];

/// Two tables whose next poll is hours away.
async fn rarely_polled() -> Site {
    with_cutover("quiet: 10s").await
}

async fn with_cutover(rules: &str) -> Site {
    let mut ground = Ground::new(3);
    let cutover = Some(CutoverRights { command: vec!["/writers".to_owned()], ..CutoverRights::default() });
    ground.config.connection_rules.insert("legacy".into(), ConnectionRules { cutover, ..ConnectionRules::default() });
    for name in ["a", "b"] {
        ground.world.add_partitioned(&table(name), &[vec![1], vec![2]], 2);
        ground.world.expect(&table(name), &table(name), Default::default());
    }
    let site = ground.start(DAWN).await.unwrap();
    site.apply(&policy(&format!("  follow: {{ every: 24h, maxLag: 48h }}\n  cutover: {{ {rules} }}"))).await;
    site.until_committed().await;
    sleep(MINUTE).await;
    site
}

fn all_tables(site: &Site) -> Value {
    json!({ "migrations": site.node.read(|state| Vec::from_iter(state.migrations().keys().copied())) })
}

async fn reach(site: &Site, step: CutoverStep) {
    site.until(step.name(), |state| state.cutovers().get(&1).is_some_and(|one| one.step == step)).await;
}

async fn verify(site: &Site) {
    site.post(REQUEST, all_tables(site).to_string()).await;
    reach(site, CutoverStep::Stop).await;
}

async fn refusal(site: &Site, path: &str, body: String) -> String {
    let (status, text) = site.call(Method::POST, path, body).await;
    assert_eq!(status, StatusCode::CONFLICT, "{text}");
    text
}

#[track_caller]
fn assert_names(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "{part} in {text}");
    }
}

#[test]
fn a_change_since_the_last_poll_refuses_the_request_or_is_skipped() {
    for (change, _) in CHANGES {
        simulate(async {
            let site = rarely_polled().await;
            site.world.change(&table("b"), &change);
            assert_names(&refusal(&site, REQUEST, all_tables(&site).to_string()).await, &["db.b"]);
            assert_eq!(site.get(REQUEST).await, json!([]));
        });
        simulate(async {
            let site = rarely_polled().await;
            site.world.change(&table("b"), &change);
            let mut request = all_tables(&site);
            request["skipBlocked"] = json!(true);
            let begun = site.post(REQUEST, request.to_string()).await;
            assert_eq!(begun["tables"].as_array().unwrap().len(), 1);
            assert_eq!(begun["skipped"][0]["dataset"], "db.b");
        });
    }
}

#[test]
fn a_partition_that_has_not_settled_is_published_only_once_the_writers_are_stopped() {
    /// The time of every file that a scripted change writes.
    const WRITTEN_AT: u64 = 1_800_000_000_000;
    simulate(async {
        let site = super::ground(2).start(WRITTEN_AT).await.unwrap();
        site.apply(&policy("  follow: { every: 24h, settle: 1h }\n  cutover: { quiet: 10s }")).await;
        site.until_committed().await;
        let settled = site.world.visible(&table("a"));
        site.world.change(&table("a"), &Change::AddPartition(vec![100]));
        verify(&site).await;
        assert_eq!(site.world.visible(&table("a")), settled);
        site.post(DECISION, CONFIRM).await;
        reach(&site, CutoverStep::Done).await;
        site.assert_whole("a");
    });
}

#[test]
fn a_change_since_the_verification_refuses_the_confirmation() {
    for (change, cause) in CHANGES {
        simulate(async {
            let site = rarely_polled().await;
            verify(&site).await;
            site.world.change(&table("b"), &change);
            assert_names(&refusal(&site, DECISION, CONFIRM.into()).await, &["db.b", cause, "let the writers go on"]);
            assert_eq!(site.node.read(|state| state.cutovers()[&1].stopped_at), None);
            assert_names(&site.get("/v1/inbox").await.to_string(), &["db.b"]);
        });
    }
}

#[test]
fn the_command_stops_no_writer_after_a_change_during_the_verification() {
    simulate(async {
        let site = with_cutover("quiet: 10s, stop: command").await;
        site.post(REQUEST, all_tables(&site).to_string()).await;
        site.world.change(&table("b"), &Change::DropPartition);
        reach(&site, CutoverStep::Aborted).await;
        let cutover = site.get("/v1/cutovers/1").await;
        assert_names(&cutover["problem"].to_string(), &["db.b", "waits for an approval"]);
        assert_eq!(cutover["waitedMillis"], Value::Null);
    });
}

#[test]
fn a_source_that_is_back_can_be_confirmed() {
    simulate(async {
        let site = rarely_polled().await;
        verify(&site).await;
        site.world.change(&table("b"), &Change::Vanish);
        refusal(&site, DECISION, CONFIRM.into()).await;
        site.world.change(&table("b"), &Change::ComeBack);
        site.post(DECISION, CONFIRM).await;
        reach(&site, CutoverStep::Done).await;
    });
}

#[test]
fn a_change_after_the_stop_aborts_at_the_next_listing_and_names_the_table() {
    // The next listing is the final proof's after a short quiet time, and a poll's in a long one.
    for (rules, listed_within_millis) in [("quiet: 10s", 10_000), ("quiet: 15min", 120_000)] {
        for (change, cause) in CHANGES {
            simulate(async {
                let site = with_cutover(rules).await;
                verify(&site).await;
                site.post(DECISION, CONFIRM).await;
                site.world.change(&table("b"), &change);
                reach(&site, CutoverStep::Aborted).await;
                let cutover = site.get("/v1/cutovers/1").await;
                assert_names(cutover["problem"]["why"].as_str().unwrap(), &["db.b", cause]);
                assert!(cutover["waitedMillis"].as_u64().unwrap() < listed_within_millis + 5_000, "{cutover}");
                assert_names(&site.get("/v1/inbox").await.to_string(), &["db.b"]);
            });
        }
    }
}

/// Two tables whose quiet time has just begun.
async fn in_quiet_time(spec: &str) -> Site {
    let site = Site::with_tables(&["a", "b"], 1, 2).await;
    site.apply(&policy(spec)).await;
    site.until_committed().await;
    verify(&site).await;
    site.post(DECISION, CONFIRM).await;
    reach(&site, CutoverStep::Quiet).await;
    site
}

/// The default quiet time of 15 minutes, for tables that are followed and for tables that are not.
const LONG_QUIET_TIMES: [&str; 2] = ["  follow: { every: 24h, maxLag: 48h }", ""];

#[test]
fn unchanged_tables_are_polled_in_the_quiet_time_and_get_no_round() {
    for spec in LONG_QUIET_TIMES {
        simulate(async {
            let site = in_quiet_time(spec).await;
            let runs = || ["a", "b"].map(|name| site.look(name, |table| table.run));
            let runs_before = runs();
            let listings_before = site.world.calls(Call::ListSource);
            sleep(14 * MINUTE).await;
            assert_eq!(runs(), runs_before);
            let listings = site.world.calls(Call::ListSource) - listings_before;
            assert!((16..=20).contains(&listings), "{listings} listings of two tables");
            reach(&site, CutoverStep::Done).await;
        });
    }
}

#[test]
fn a_write_in_the_middle_of_the_quiet_time_begins_it_again() {
    let polled = LONG_QUIET_TIMES.map(|spec| (spec, 15 * MINUTE));
    for (spec, quiet) in polled.into_iter().chain([("  cutover: { quiet: 20s }", MINUTE / 3)]) {
        simulate(async {
            let site = in_quiet_time(spec).await;
            sleep(quiet / 2).await;
            site.world.grow(&table("b"), &[100]);
            let written = Instant::now();
            reach(&site, CutoverStep::Done).await;
            let waited = written.elapsed();
            assert!((quiet..quiet + 2 * MINUTE).contains(&waited), "{spec}: {waited:?}");
            site.assert_whole("b");
        });
    }
}

#[test]
fn only_the_table_that_is_behind_is_synced_again() {
    simulate(async {
        let site = rarely_polled().await;
        verify(&site).await;
        site.world.change(&table("b"), &Change::BeginOverwrite(vec![3], vec![4]));
        site.post(DECISION, CONFIRM).await;
        sleep(MINUTE).await;
        let run = site.look("a", |table| table.run);
        sleep(MINUTE).await;
        assert_eq!(site.get("/v1/cutovers/1").await["step"], "last_round");
        assert_eq!(site.look("a", |table| table.run), run);
        site.world.change(&table("b"), &Change::FinishJobs);
        reach(&site, CutoverStep::Done).await;
        site.assert_whole("b");
    });
}

#[test]
fn a_dead_node_refuses_the_request_and_the_confirmation_until_it_is_drained() {
    for is_verified in [false, true] {
        simulate(async {
            let (mut company, hosts) = followed_table().await;
            if is_verified {
                verify(&company.sites[0]).await;
            }
            let absent = company.sites[hosts[2]].node.id();
            company.crash(hosts[2]);
            sleep(2 * MINUTE).await;
            let site = &company.sites[0];
            let (path, body) =
                if is_verified { (DECISION, CONFIRM.to_owned()) } else { (REQUEST, all_tables(site).to_string()) };
            let down = format!("node host{} is down", hosts[2]);
            assert_names(&refusal(site, path, body.clone()).await, &[&down, "skein node drain"]);
            if is_verified {
                let cutover = site.get("/v1/cutovers/1").await;
                assert_eq!(cutover["waitsFor"], Value::Null);
                assert_eq!(cutover["allowed"], json!(["abort"]));
                assert_names(&cutover["next"].to_string(), &[&down, "skein node drain"]);
                assert_names(&site.get("/v1/inbox").await.to_string(), &["db.a", &down]);
            }
            site.post(&format!("/v1/nodes/{absent}/drain"), "{}").await;
            site.post(path, body).await;
            reach(site, if is_verified { CutoverStep::Done } else { CutoverStep::Stop }).await;
        });
    }
}

#[test]
fn a_cutover_goes_on_as_soon_as_a_node_is_back() {
    simulate(async {
        let (mut company, hosts) = followed_table().await;
        verify(&company.sites[0]).await;
        company.sites[0].post(DECISION, CONFIRM).await;
        let ground = company.ground(hosts[2]);
        company.crash(hosts[2]);
        let site = &company.sites[0];
        sleep(3 * MINUTE).await;
        // The next try is now most of a minute away.
        let tried = site.look("a", |table| table.work.not_before);
        site.until("it has tried again", |state| state.migrations().values().all(|one| one.work.not_before > tried))
            .await;
        assert_eq!(site.phase("a"), Phase::Committed);
        assert_names(&site.get("/v1/cutovers/1").await["problem"].to_string(), &["db.a", "is down"]);

        ground.host.storage.restart();
        let _back = ground.start(site.clock.wall_millis()).await.unwrap();
        let returned = Instant::now();
        reach(site, CutoverStep::Done).await;
        assert!(returned.elapsed() < Duration::from_secs(15), "{:?}", returned.elapsed());
    });
}

#[test]
fn a_cutover_calls_no_node_down_once_the_quorum_is_back() {
    simulate(async {
        let (mut company, _) = followed_table().await;
        verify(&company.sites[0]).await;
        company.sites[0].post(DECISION, CONFIRM).await;
        let grounds = [company.ground(1), company.ground(2)];
        company.crash(2);
        company.crash(1);
        let site = &company.sites[0];
        sleep(MINUTE).await;

        grounds[0].host.storage.restart();
        let _second = grounds[0].start(site.clock.wall_millis()).await.unwrap();
        sleep(MINUTE).await;
        assert_names(&site.get("/v1/cutovers/1").await["problem"].to_string(), &["host2 is down"]);

        grounds[1].host.storage.restart();
        let _third = grounds[1].start(site.clock.wall_millis()).await.unwrap();
        site.until("all nodes are back", |state| state.active().count() == 3).await;
        sleep(Duration::from_secs(5)).await;
        let cutover = site.get("/v1/cutovers/1").await;
        assert!(!cutover.to_string().contains("is down"), "{cutover:#}");
        reach(site, CutoverStep::Done).await;
    });
}

#[test]
fn a_fleet_whose_nodes_are_all_drained_is_not_healthy() {
    simulate(async {
        let company = Company::of(3).await;
        let site = &company.sites[0];
        for node in &company.sites {
            site.post(&format!("/v1/nodes/{}/drain", node.node.id()), "{}").await;
        }
        assert_names(&site.get("/v1/fleet").await["causes"].to_string(), &["every node is drained"]);
    });
}
