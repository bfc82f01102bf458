//! Rounds that remove many rows, and reports on tables that wait.

use std::time::Duration;

use axum::http::Method;
use serde_json::json;
use skein_ledger::Phase;
use skein_testing::scripted::Change;
use tokio::time::sleep;

use super::rounds::{followed, ground};
use crate::support::site::{DAWN, policy, simulate, table};

#[test]
fn each_round_above_the_limit_waits_with_and_without_follow() {
    for follow in ["", "  follow: { every: 1h, settle: 10s }"] {
        simulate(async {
            let site = ground(4).start(DAWN).await.unwrap();
            site.apply(&policy(&format!("  approval: {{ required: false, maxRemovedPercent: 25 }}\n{follow}"))).await;
            site.until_committed().await;
            for (rows_before, waits) in [(8, false), (6, true), (4, true)] {
                site.world.change(&table("a"), &Change::DropPartition);
                site.post("/v1/sync", json!({ "migrations": [site.id("a")] }).to_string()).await;
                if waits {
                    site.until_phase("a", Phase::Approval).await;
                    assert_eq!(site.get("/v1/migrations/db.a").await["row"]["rows"], rows_before);
                    site.approve("a").await;
                }
                sleep(Duration::from_secs(60)).await;
                site.assert_whole("a");
                let rounds = site.get("/v1/migrations/db.a/rounds").await;
                assert_eq!(rounds[0]["removal"]["rows"], 2);
                assert_eq!(rounds[0]["removal"]["rowsBefore"], rows_before);
                assert_eq!(site.get("/v1/status").await["rowsRemovedFromTables"], 2);
            }
        });
    }
}

#[test]
fn a_published_table_that_has_paused_is_proven_in_both_forms_of_a_report() {
    simulate(async {
        let site = followed(ground(2)).await;
        site.act("pause", "a").await;
        assert_eq!(site.get("/v1/reports").await["totals"]["proven"], 1);
        let (_, csv) = site.call(Method::GET, "/v1/reports.csv", "").await;
        assert!(csv.ends_with(",yes,4\r\n"), "{csv}");
    });
}
