//! Outages are waited out in every job, are named from their first failure, and hide no fault of a table.

mod continuing;
mod drops;
mod month;

use std::time::Duration;

use serde_json::{Value, json};
use skein_ledger::Phase;
use skein_model::data_plane::{Failure, Service};
use skein_model::problem::Code;
use skein_model::secret::Secret;
use skein_node_config::AlertConfig;
use skein_testing::memory::MemoryOutbound;
use skein_testing::scripted::{Call, Change, Effect, Fault, Outage};
use tokio::time::sleep;

use crate::failures::problem;
use crate::lifecycle::rounds::ground;
use crate::support::site::{DAWN, Site, policy, simulate, table};

const MINUTE: Duration = Duration::from_secs(60);
/// With one attempt, any failure that counts stops the table.
const SPEC: &str = "  run: { attempts: 1 }\n  follow: { every: 1min, settle: 10s }";

fn webhook() -> AlertConfig {
    AlertConfig {
        authorities: None,
        url: Secret::new("https://hooks.example/T0".to_owned()),
        host: "hooks.example".to_owned(),
        secret: Secret::new("a secret of a test".to_owned()),
    }
}

/// Each incident that was sent: its event, kind and connection.
fn alerts(outbound: &MemoryOutbound) -> Vec<String> {
    let mut lines = Vec::new();
    for call in outbound.calls() {
        let message: Value = serde_json::from_slice(&call.body).unwrap();
        for incident in message["incidents"].as_array().unwrap() {
            let words = [&message["event"], &incident["kind"], &incident["connection"]];
            lines.push(words.map(|word| word.as_str().unwrap_or_default()).join(" "));
        }
    }
    lines
}

/// Waits for the first failure, and asserts that every view names the connection and its error at once.
async fn assert_named(site: &Site, outage: Outage) {
    site.until("it waits", |state| state.migrations().values().any(|one| one.outage.is_some())).await;
    for path in ["/v1/status", "/v1/migrations/db.a", "/v1/inbox"] {
        let shown = site.get(path).await.to_string();
        let is_named = shown.contains(&format!("connection {}", outage.connection())) && shown.contains(outage.name());
        assert!(is_named, "{outage:?} in {path}: {shown}");
    }
}

async fn wait_out(site: &Site, outage: Outage) {
    assert_named(site, outage).await;
    sleep(5 * MINUTE).await;
    site.world.heal();
    sleep(5 * MINUTE).await;
    assert_eq!(site.get("/v1/status").await["trouble"], Value::Null, "{outage:?}");
    assert_eq!(site.get("/v1/inbox").await, json!([]), "{outage:?}");
}

async fn published() -> Site {
    let site = ground(2).start(DAWN).await.unwrap();
    site.apply(&policy(SPEC)).await;
    site.until_committed().await;
    site
}

#[test]
fn a_first_copy_waits_in_each_of_its_steps() {
    let cases = [
        (Call::ListSource, Outage::SourceDown),
        (Call::Inspect, Outage::LakeFull),
        (Call::RunBatch, Outage::SourceDown),
        (Call::Stage, Outage::LakeDown),
        (Call::ReadStaged, Outage::LakeReadOnly),
        (Call::ReadStaged, Outage::CatalogReadOnly),
    ];
    for (after, outage) in cases {
        simulate(async {
            let site = ground(2).start(DAWN).await.unwrap();
            let mut hold = site.world.hold(after, None);
            site.apply(&policy(SPEC)).await;
            hold.entered(1).await;
            site.world.begin_outage(outage);
            hold.release();
            wait_out(&site, outage).await;
            site.assert_whole("a");
        });
    }
}

#[test]
fn a_followed_table_waits_for_each_kind_of_outage_which_raises_one_alert() {
    for outage in Outage::ALL {
        simulate(async {
            let mut ground = ground(2);
            ground.config.alerts = Some(webhook());
            let site = ground.start(DAWN).await.unwrap();
            site.apply(&policy(SPEC)).await;
            site.until_committed().await;
            let history = site.history("a");
            site.world.begin_outage(outage);
            site.world.change(&table("a"), &Change::AddPartition(vec![100]));
            wait_out(&site, outage).await;
            site.assert_whole("a");
            assert_eq!(site.history("a"), history);
            let expected = ["opened", "resolved"].map(|event| format!("{event} outage {}", outage.connection()));
            assert_eq!(alerts(&ground.host.outbound), expected);
        });
    }
}

#[test]
fn a_verification_waits_instead_of_giving_a_verdict() {
    for outage in [Outage::SourceDown, Outage::LakeDown] {
        simulate(async {
            let site = published().await;
            site.world.begin_outage(outage);
            site.post("/v1/verify", json!({ "migrations": [site.id("a")] }).to_string()).await;
            wait_out(&site, outage).await;
            assert_eq!(site.get("/v1/migrations/db.a").await["row"]["follow"]["verified"]["result"], "equal");
        });
    }
}

#[test]
fn a_verification_ends_without_a_source_that_stays_away() {
    for is_running in [false, true] {
        simulate(async {
            let site = published().await;
            let mut hold = site.world.hold(Call::Inspect, None);
            if !is_running {
                site.world.begin_outage(Outage::SourceDown);
            }
            site.post("/v1/verify", json!({ "migrations": [site.id("a")] }).to_string()).await;
            if is_running {
                hold.entered(1).await;
                site.world.begin_outage(Outage::SourceDown);
            }
            hold.release();
            sleep(55 * MINUTE).await;
            assert!(site.look("a", |one| one.verified().is_none()));
            sleep(if is_running { 80 * MINUTE } else { 15 * MINUTE }).await;
            assert_eq!(site.get("/v1/migrations/db.a").await["row"]["follow"]["verified"]["result"], "unknown");
            assert_eq!(site.phase("a"), Phase::Committed);
        });
    }
}

#[test]
fn a_rollback_waits() {
    simulate(async {
        let site = published().await;
        site.world.begin_outage(Outage::LakeReadOnly);
        site.act("rollback", "a").await;
        wait_out(&site, Outage::LakeReadOnly).await;
        assert_eq!(site.phase("a"), Phase::RolledBack);
    });
}

#[test]
fn a_cut_over_waits_with_its_verification_and_its_probation_names_an_outage() {
    simulate(async {
        let site = published().await;
        site.post("/v1/cutovers", json!({ "migrations": [site.id("a")] }).to_string()).await;
        site.world.begin_outage(Outage::LakeDown);
        assert_named(&site, Outage::LakeDown).await;
        sleep(2 * MINUTE).await;
        site.world.heal();
        sleep(2 * MINUTE).await;
        site.post("/v1/cutovers/1/decision", json!({ "decision": "confirm" }).to_string()).await;
        site.until("handed over", |state| state.cutovers()[&1].step.is_end()).await;
        assert!(site.look("a", |one| one.is_handed_over()));
        site.world.begin_outage(Outage::SourceDown);
        wait_out(&site, Outage::SourceDown).await;
        assert_eq!(site.phase("a"), Phase::Committed);
    });
}

#[test]
fn the_clean_up_of_a_cancelled_run_waits() {
    simulate(async {
        let site = ground(2).start(DAWN).await.unwrap();
        let mut hold = site.world.hold(Call::Stage, None);
        site.apply(&policy(SPEC)).await;
        hold.entered(1).await;
        site.world.begin_outage(Outage::LakeReadOnly);
        site.act("cancel", "a").await;
        sleep(MINUTE).await;
        assert!(site.get("/v1/status").await["trouble"].to_string().contains("connection lake is unavailable"));
        site.world.heal();
        site.until_at_rest().await;
        assert_eq!(site.get("/v1/status").await["trouble"], Value::Null);
    });
}

#[test]
fn a_clean_up_that_fails_for_another_reason_no_longer_names_the_outage() {
    simulate(async {
        let site = ground(2).start(DAWN).await.unwrap();
        let mut hold = site.world.hold(Call::Stage, None);
        site.apply(&policy(SPEC)).await;
        hold.entered(1).await;
        site.world.begin_outage(Outage::LakeReadOnly);
        site.act("cancel", "a").await;
        sleep(MINUTE).await;
        assert!(site.look("a", |one| one.outage.is_some()));
        site.world.heal();
        site.world.fault(Fault::always(Call::Collect, Effect::Fail(Failure::transient(problem(Code::Io)))));
        sleep(5 * MINUTE).await;
        assert!(site.look("a", |one| one.collects() && one.outage.is_none()));
    });
}

#[test]
fn a_fault_of_the_table_ends_in_a_problem_once_the_outage_is_over() {
    simulate(async {
        let site = published().await;
        site.world.begin_outage(Outage::LakeReadOnly);
        site.world.change(&table("a"), &Change::AddPartition(vec![100]));
        assert_named(&site, Outage::LakeReadOnly).await;
        site.world.heal();
        site.world.fault(Fault::always(Call::RunBatch, Effect::Fail(Failure::transient(problem(Code::Io)))));
        site.until_phase("a", Phase::Quarantined).await;
        assert_eq!(site.problem("a"), "ATTEMPTS_EXHAUSTED");
    });
}

#[test]
fn a_table_that_never_has_room_holds_up_no_other() {
    for service in [Service::Target, Service::NodeDisk] {
        simulate(async {
            let site = Site::with_tables(&["a", "b"], 8, 3).await;
            let full = Failure::transient(problem(Code::DiskFull)).outage_of(service);
            site.world.fault(Fault::always(Call::RunBatch, Effect::Fail(full)).of(&table("a")));
            site.apply(&policy(SPEC)).await;
            site.until_phase("b", Phase::Committed).await;
            sleep(5 * MINUTE).await;
            assert_eq!((site.phase("a"), site.node.stats().connections_resting), (Phase::Execution, 0));
            let trouble = site.get("/v1/status").await["trouble"].to_string();
            assert_eq!(trouble.contains("the disk of node"), service == Service::NodeDisk, "{trouble}");
        });
    }
}

#[test]
fn the_node_of_a_single_command_gives_up() {
    simulate(async {
        let mut ground = ground(2);
        ground.config.outage_patience_millis = Some(90_000);
        ground.world.begin_outage(Outage::LakeFull);
        let site = ground.start(DAWN).await.unwrap();
        site.apply(&policy(SPEC)).await;
        site.until_phase("a", Phase::Quarantined).await;
        assert_eq!(site.problem("a"), "DISK_FULL");
    });
}
