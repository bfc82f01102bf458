//! Validations that leave their reading to batches.

use std::time::Duration;

use serde_json::json;
use skein_ledger::Phase;
use skein_ledger::cutover::CutoverStep;
use skein_testing::scripted::{Call, Hold};
use tokio::time::sleep;

use crate::support::site::{DAWN, Ground, Site, add_tables, policy, simulate, table};

const DISTINCT: &str = "  validate: { checks: [{ sql: count(distinct id) = count(*) }] }";
/// Six files give two batches that hash, two that aggregate, and two ranges.
const BATCHES: u64 = 6;

/// A migration of six files that has reached `call`.
async fn held_at(call: Call) -> (Ground, Site, Hold) {
    let ground = Ground::new(7);
    add_tables(&ground.world, &["a"], 6, 3);
    let site = ground.start(DAWN).await.unwrap();
    let mut hold = site.world.hold(call, None);
    site.apply(&policy(DISTINCT)).await;
    hold.entered(1).await;
    (ground, site, hold)
}

#[test]
fn a_small_table_has_no_check_batches() {
    simulate(async {
        let site = Site::with_tables(&["a"], 2, 3).await;
        site.apply(&policy(DISTINCT)).await;
        site.until_committed().await;
        assert_eq!(site.world.calls(Call::RunCheck), 0);
    });
}

#[test]
fn check_batches_show_as_a_validation_and_leave_nothing_behind() {
    simulate(async {
        let (_ground, site, hold) = held_at(Call::RunCheck).await;
        let shown = async || {
            let row = &site.get("/v1/migrations").await["items"][0];
            json!([row["phase"], row["rowsOut"], row["batchesDone"], row["batches"]])
        };
        assert_eq!(shown().await, json!(["validation", 18, 6, 6 + BATCHES]));
        site.world.heal();
        hold.release();
        site.until_committed().await;
        site.until_at_rest().await;
        assert_eq!(shown().await, json!(["committed", 18, 6, 6]));
        site.assert_whole("a");
        assert_eq!(site.world.objects(), Vec::from_iter(site.world.reachable(&table("a"))));
    });
}

#[test]
fn a_restart_keeps_the_finished_check_batches_and_the_staged_metadata() {
    simulate(async {
        let (ground, site, _hold) = held_at(Call::ReadStaged).await;
        site.node.stop().await.unwrap();
        ground.world.heal();
        let site = ground.start(DAWN + 3_600_000).await.unwrap();
        site.until_committed().await;
        site.assert_whole("a");
        assert_eq!((site.world.calls(Call::RunCheck), site.world.calls(Call::Stage)), (BATCHES, 1));
    });
}

#[test]
fn every_file_is_read_again_after_a_pause() {
    for call in [Call::RunCheck, Call::ReadStaged] {
        simulate(async {
            let (_ground, site, _hold) = held_at(call).await;
            site.act("pause", "a").await;
            site.until("aborted", |_| site.node.stats().aborted > 0).await;
            assert_eq!(site.look("a", |one| one.from), Some(Phase::Validation));
            site.world.heal();
            let before = site.world.calls(Call::RunCheck);
            site.act("resume", "a").await;
            site.until_committed().await;
            site.assert_whole("a");
            assert_eq!((site.world.calls(Call::RunCheck) - before, site.world.calls(Call::RunBatch)), (BATCHES, 6));
        });
    }
}

#[test]
fn the_owner_reads_no_rows_for_the_checks_of_a_cut_over() {
    for has_last_round in [false, true] {
        simulate(async {
            let site = Site::with_tables(&["a"], 6, 3).await;
            site.apply(&policy(DISTINCT)).await;
            site.until_committed().await;
            site.post("/v1/cutovers", json!({ "migrations": [site.id("a")] }).to_string()).await;
            sleep(Duration::from_secs(60)).await;
            assert!(site.world.calls(Call::RunCheck) > BATCHES);
            if has_last_round {
                site.world.grow(&table("a"), &[100]);
            }
            site.post("/v1/cutovers/1/decision", json!({ "decision": "confirm" }).to_string()).await;
            site.until("it is done", |state| state.cutovers()[&1].step == CutoverStep::Done).await;
            site.assert_whole("a");
            assert_eq!(site.world.marks().get("rows checked by the owner"), None);
        });
    }
}
