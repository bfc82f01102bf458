//! Tables that lose data in reading wait for a person's consent.

use serde_json::{Value, json};
use skein_ledger::Phase;
use skein_model::evidence::ColumnReading;
use skein_testing::scripted::Change;

use super::rounds::ground;
use crate::support::site::{DAWN, Site, policy, simulate, table};

fn lose(site: &Site, name: &str, nulled: u64, shortened: u64) {
    site.world.misread(&table(name), &ColumnReading { nulled, shortened, ..ColumnReading::default() });
}

async fn accept(site: &Site, answer: &str) -> Value {
    site.post("/v1/policies/p/accept", json!({ "answer": answer }).to_string()).await
}

/// The answer, the count and the number of tables of each question in the inbox.
async fn questions(site: &Site) -> Value {
    let inbox = site.get("/v1/inbox").await;
    let items = inbox.as_array().unwrap().iter().filter(|item| item["loss"].is_object());
    items.map(|item| json!([item["loss"]["answer"], item["loss"]["count"], item["tables"]])).collect()
}

async fn until_paused(site: &Site, names: &[&str]) {
    for name in names {
        site.until_phase(name, Phase::Paused).await;
    }
}

#[test]
fn a_policy_has_one_question_for_each_kind_and_an_answer_starts_no_other_table() {
    simulate(async {
        let site = Site::with_tables(&["a", "b", "c", "sound"], 2, 5).await;
        lose(&site, "a", 1, 0);
        lose(&site, "b", 2, 3);
        lose(&site, "c", 1, 0);
        site.apply(&policy("  approval: { required: false }")).await;
        until_paused(&site, &["a", "b", "c"]).await;
        site.until_phase("sound", Phase::Committed).await;
        site.act("cancel", "c").await;
        assert_eq!(questions(&site).await, json!([["nulledValues", 3, 2], ["shortenedValues", 3, 1]]));
        assert!(site.world.read(&table("a")).is_none());

        assert_eq!(accept(&site, "nulledValues").await["created"], 0);
        site.until_phase("a", Phase::Committed).await;
        until_paused(&site, &["b"]).await;
        site.assert_whole("a");
        assert_eq!(questions(&site).await, json!([["shortenedValues", 3, 1]]));
        assert_eq!(site.phase("c"), Phase::Cancelled);
        assert_eq!(site.get("/v1/status").await["acceptedLosses"], json!(["nulledValues"]));
        let report = site.get("/v1/migrations/db.a/report").await;
        assert_eq!(
            report["table"]["acceptedLosses"],
            json!({ "nulledValues": { "share": { "count": 1, "rows": 10 } } })
        );
    });
}

#[test]
fn an_answer_needs_the_approval_of_its_policy_and_keeps_the_finished_batches() {
    simulate(async {
        let site = Site::with_tables(&["a"], 2, 5).await;
        lose(&site, "a", 0, 1);
        site.apply(&policy("  approval: { required: true }")).await;
        site.until_phase("a", Phase::Approval).await;
        site.approve("a").await;
        until_paused(&site, &["a"]).await;
        let run = site.look("a", |migration| migration.run);

        let pending = accept(&site, "shortenedValues").await;
        assert!(pending["pending"].is_object(), "{pending}");
        assert_eq!(site.phase("a"), Phase::Paused);
        let decision = json!({ "approve": true, "versions": [{ "policy": "p", "generation": 2 }] });
        site.post("/v1/decisions", decision.to_string()).await;
        site.until_committed().await;
        site.assert_whole("a");
        assert_eq!(site.look("a", |migration| migration.run), run);
    });
}

#[test]
fn a_round_asks_only_about_a_new_kind_or_a_larger_share() {
    simulate(async {
        let site = ground(20).start(DAWN).await.unwrap();
        lose(&site, "a", 1, 0);
        site.apply(&policy("  approval: { required: false }\n  accept: [nulledValues]")).await;
        site.until_committed().await;
        // The table has recorded its consent.
        site.apply(&policy("  approval: { required: false }")).await;
        let rounds = [((1, 0), None), ((8, 0), Some("nulledValues=100%")), ((8, 1), Some("shortenedValues"))];
        for (number, ((nulled, shortened), question)) in (1_u64..).zip(rounds) {
            lose(&site, "a", nulled, shortened);
            site.world.change(&table("a"), &Change::AddPartition((0..10).map(|row| number * 1_000 + row).collect()));
            site.post("/v1/sync", json!({ "migrations": [site.id("a")] }).to_string()).await;
            if let Some(answer) = question {
                until_paused(&site, &["a"]).await;
                assert_eq!(questions(&site).await[0][0], answer);
                accept(&site, answer).await;
            }
            let id = site.id("a");
            let has_round = |state: &skein_ledger::State| {
                state.migration(id).and_then(|one| one.following.as_ref()).is_some_and(|one| one.rounds == number)
            };
            site.until("the round", has_round).await;
            site.assert_whole("a");
        }
    });
}
