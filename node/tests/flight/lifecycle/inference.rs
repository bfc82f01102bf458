//! Tables whose column types are inferred in batches before they are planned.

use serde_json::json;
use skein_ledger::cutover::CutoverStep;
use skein_ledger::{Migration, Phase};
use skein_testing::scripted::{Call, Change};

use super::rounds::{followed, ground};
use crate::support::site::{DAWN, Ground, Site, add_tables, policy, simulate, table};

const FILES: u64 = 6;
const APPROVAL: &str = "  approval: { required: true }";

async fn start() -> Site {
    let ground = Ground::new(1);
    add_tables(&ground.world, &["a"], FILES, 3);
    ground.world.make_undescribed(&table("a"));
    ground.start(DAWN).await.unwrap()
}

fn inferences(site: &Site) -> usize {
    site.history("a").iter().filter(|line| line.contains("its column types are inferred")).count()
}

#[test]
fn inference_needs_no_approval_and_gives_none_to_the_copy() {
    simulate(async {
        let site = start().await;
        site.apply(&policy(APPROVAL)).await;
        site.until_phase("a", Phase::Approval).await;
        assert_eq!(site.world.calls(Call::RunBatch), FILES);
        assert_eq!(site.world.objects(), Vec::<String>::new());
        assert!(site.look("a", |migration| !migration.is_inferring() && migration.inferred.is_empty()));
        site.approve("a").await;
        site.until_committed().await;
        site.assert_whole("a");
        assert_eq!(inferences(&site), 1);
    });
}

#[test]
fn a_table_gets_its_plan_while_its_policy_waits_for_another() {
    simulate(async {
        let site = start().await;
        site.apply(&policy(&format!("{APPROVAL}\n  run: {{ after: [other] }}"))).await;
        site.until_phase("a", Phase::Approval).await;
        assert_eq!(site.world.calls(Call::RunBatch), 0);
    });
}

#[test]
fn no_summary_of_a_dropped_column_is_stored() {
    simulate(async {
        let site = start().await;
        let rules = "  schema: { drop: [{ column: contacts, ifMissing: skip }] }";
        site.apply(&policy(&format!("{APPROVAL}\n{rules}"))).await;
        site.until_phase("a", Phase::Approval).await;
        assert_eq!(inferences(&site), 0);
    });
}

#[test]
fn an_inference_continues_after_a_pause_and_a_change_of_its_source() {
    simulate(async {
        let site = start().await;
        site.apply(&policy("")).await;
        let id = site.id("a");
        site.until("a batch is done", |state| state.migration(id).unwrap().batch_counts().0 > 0).await;
        site.act("pause", "a").await;
        assert!(site.look("a", Migration::is_inferring));
        assert!(site.get("/v1/migrations").await["items"][0]["plan"].is_null());
        site.world.change(&table("a"), &Change::Append(vec![900]));
        site.act("resume", "a").await;
        site.until_committed().await;
        site.assert_whole("a");
        assert_eq!(inferences(&site), 1);
    });
}

#[test]
fn the_verification_and_the_last_round_of_a_cutover_infer_in_batches() {
    simulate(async {
        let ground = ground(2);
        ground.world.make_undescribed(&table("a"));
        let site = followed(ground).await;
        site.post("/v1/cutovers", json!({ "migrations": [site.id("a")] }).to_string()).await;
        let id = site.id("a");
        site.until("the verification infers", |state| state.migration(id).unwrap().is_inferring()).await;
        tokio::time::sleep(std::time::Duration::from_secs(60)).await;
        site.post("/v1/cutovers/1/decision", json!({ "decision": "confirm" }).to_string()).await;
        site.world.grow(&table("a"), &[100]);
        site.until("the last round infers", |state| state.migration(id).unwrap().is_inferring()).await;
        site.until("the cut-over is done", |state| state.cutovers()[&1].step == CutoverStep::Done).await;
        site.assert_whole("a");
    });
}
