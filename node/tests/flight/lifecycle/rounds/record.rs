//! Ended cut-overs stay visible, and bundles say what they lack.

use std::time::Duration;

use serde_json::json;
use skein_ledger::cutover::CutoverStep;
use skein_ledger::following::ROUNDS_KEPT;
use tokio::time::sleep;

use super::{followed, ground};
use crate::api::reports::{download, unpacked};
use crate::support::browser::Browser;
use crate::support::site::{Site, policy, simulate, table};

/// Requests cut-over `number` of both tables, and answers its question about the writers.
pub(super) async fn cut_over(site: &Site, number: u64, decision: &str) {
    site.post("/v1/cutovers", json!({ "migrations": [site.id("a"), site.id("b")] }).to_string()).await;
    site.until("it is verified", |state| state.cutovers()[&number].step == CutoverStep::Stop).await;
    site.post(&format!("/v1/cutovers/{number}/decision"), json!({ "decision": decision }).to_string()).await;
    site.until("it has ended", |state| state.cutovers()[&number].step.is_end()).await;
}

async fn revert(site: &Site, dataset: &str) {
    let id = site.id(dataset);
    site.post("/v1/revert", json!({ "migrations": [id], "others": "stay" }).to_string()).await;
    site.until("it is reverted", |state| state.cutovers().values().all(|cutover| cutover.step.is_end())).await;
}

#[test]
fn cutovers_that_were_given_up_or_reverted_stay_visible_as_such() {
    simulate(async {
        let site = Site::with_tables(&["a", "b"], 1, 2).await;
        site.apply(&policy("")).await;
        site.until_committed().await;
        cut_over(&site, 1, "abort").await;
        cut_over(&site, 2, "confirm").await;
        revert(&site, "a").await;
        let partly = site.get("/v1/cutovers/2").await;
        assert_eq!(partly["step"], "partly_reverted");
        assert!(partly["tables"][0]["summary"].as_str().unwrap().starts_with("reverted"), "{partly:#}");
        assert!(partly["tables"][1]["summary"].as_str().unwrap().starts_with("cut over"), "{partly:#}");
        for (dataset, step) in [("a", "reverted"), ("b", "done")] {
            let shown = site.get(&format!("/v1/migrations/db.{dataset}")).await;
            assert_eq!(shown["row"]["follow"]["cutover"], json!([2, step]));
        }

        revert(&site, "b").await;
        cut_over(&site, 3, "confirm").await;
        let all = site.get("/v1/cutovers").await;
        let steps: Vec<_> = all.as_array().unwrap().iter().map(|one| one["step"].as_str().unwrap()).collect();
        assert_eq!(steps, ["done", "reverted", "aborted"]);
        let browser = Browser::signed_in(&site, &site.token).await;
        for (number, words) in [(1, "given up at"), (2, "reverted after")] {
            let page = browser.page(&format!("/console/cutovers/{number}")).await;
            assert!(page.contains(words), "{page}");
            assert!(!page.contains("done at"), "{page}");
            assert!(site.get(&format!("/v1/cutovers/{number}")).await["next"].is_null());
        }
    });
}

#[test]
fn a_bundle_names_the_rounds_that_are_no_longer_kept() {
    simulate(async {
        let site = followed(ground(1)).await;
        for value in 0..ROUNDS_KEPT as u64 + 2 {
            site.world.grow(&table("a"), &[1_000 + value]);
            sleep(Duration::from_secs(90)).await;
        }
        let rounds = site.look("a", |migration| migration.round_count());
        let files = unpacked(&download(&site, &site.token, "/v1/migrations/db.a/bundle").await.1);
        let text = |name: &str| {
            let (_, bytes) = files.iter().find(|(path, _)| path.ends_with(name)).expect(name);
            String::from_utf8_lossy(bytes)
        };
        assert_eq!(files.keys().filter(|path| path.contains("/rounds/")).count(), ROUNDS_KEPT);
        assert!(text(&format!("/rounds/{rounds}.json")).contains(&format!("\"number\":{rounds},")));
        let forgotten = rounds - ROUNDS_KEPT as u64;
        assert!(text("/missing.txt").contains(&format!("rounds 1 to {forgotten} ")), "{}", text("/missing.txt"));
        assert!(text("/index.json").starts_with('{'));
        assert!(text("/target.expected").ends_with(&format!(" {}\n", ROUNDS_KEPT + 4)), "{}", text("/target.expected"));
    });
}
