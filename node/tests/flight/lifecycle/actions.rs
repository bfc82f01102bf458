//! An approval applies to the thing that was shown, and each action does what its confirmation says.

use std::time::Duration;

use serde_json::{Value, json};
use skein_ledger::Phase;
use skein_testing::scripted::{Call, Change};
use tokio::time::sleep;

use super::rounds::{followed, ground};
use crate::support::browser::{Browser, HOST, token};
use crate::support::site::{DAWN, Ground, Site, named_policy, policy, simulate, table};

const A_MINUTE: Duration = Duration::from_secs(60);
const A_WHILE: Duration = Duration::from_secs(300);

async fn post(site: &Site, path: &str, body: Value) -> Value {
    let answer = site.post(path, body.to_string()).await;
    sleep(A_WHILE).await;
    answer
}

/// One partition of four files, with 100 rows in each.
fn one_partition() -> Ground {
    let ground = Ground::new(3);
    let files = Vec::from_iter((0..4).map(|file| Vec::from_iter(file * 100..(file + 1) * 100)));
    ground.world.add_partitioned(&table("a"), &files, 1);
    ground.world.expect(&table("a"), &table("a"), Default::default());
    ground
}

/// A followed table whose round waits, because its source has had this change twice.
async fn waiting_round(ground: Ground, change: &Change) -> Site {
    let site = followed(ground).await;
    site.world.change(&table("a"), change);
    site.world.change(&table("a"), change);
    site.until_phase("a", Phase::Approval).await;
    site
}

async fn reject(site: &Site) {
    let plan = site.look("a", |table| table.plan_hash());
    let items = json!([{ "migration": site.id("a"), "plan": plan }]);
    assert_eq!(post(site, "/v1/decisions", json!({ "approve": false, "items": items })).await["done"], 1);
}

async fn assert_never_changed(site: &Site) {
    sleep(A_WHILE).await;
    assert_eq!(site.phase("a"), Phase::Committed);
    site.assert_whole("a");
    assert_eq!(site.world.calls(Call::Replace), 0, "{:#}", site.get("/v1/migrations/db.a/rounds").await);
}

/// The first is asked about before its batches, and the second after them.
fn removals() -> [(Ground, Change); 2] {
    [(ground(4), Change::DropPartition), (one_partition(), Change::RemoveFile)]
}

#[test]
fn a_rejected_round_is_planned_again_when_it_is_resumed() {
    for (ground, change) in removals() {
        simulate(async {
            let site = waiting_round(ground, &change).await;
            reject(&site).await;
            site.act("resume", "a").await;
            site.until_phase("a", Phase::Approval).await;
            reject(&site).await;
            site.world.put_back(&table("a"));
            site.act("resume", "a").await;
            assert_never_changed(&site).await;
        });
    }
}

#[test]
fn an_approval_removes_no_row_that_is_back_in_the_source() {
    for (ground, change) in removals() {
        simulate(async {
            let site = waiting_round(ground, &change).await;
            site.world.put_back(&table("a"));
            assert_eq!(site.approve("a").await["done"], 1);
            assert_never_changed(&site).await;
        });
    }
}

#[test]
fn an_unused_approval_does_not_cover_the_same_loss_later() {
    for (ground, change) in removals() {
        simulate(async {
            let site = waiting_round(ground, &change).await;
            site.world.put_back(&table("a"));
            site.approve("a").await;
            assert_never_changed(&site).await;
            site.world.change(&table("a"), &change);
            site.world.change(&table("a"), &change);
            sleep(A_WHILE).await;
            assert_eq!(site.phase("a"), Phase::Approval, "{change:?}");
            assert_eq!(site.world.calls(Call::Replace), 0);
        });
    }
}

#[test]
fn an_approval_does_not_cover_a_larger_removal() {
    for (ground, change) in removals() {
        simulate(async {
            let site = waiting_round(ground, &change).await;
            site.world.change(&table("a"), &change);
            site.approve("a").await;
            sleep(A_WHILE).await;
            assert_eq!(site.phase("a"), Phase::Approval);
            site.approve("a").await;
            sleep(A_WHILE).await;
            site.assert_whole("a");
        });
    }
}

#[test]
fn one_approval_is_enough_for_a_table_that_is_written_every_minute() {
    for (ground, change) in removals() {
        simulate(async {
            let site = waiting_round(ground, &change).await;
            for minute in 0..10 {
                if minute == 3 {
                    assert_eq!(site.approve("a").await["done"], 1);
                }
                site.world.grow(&table("a"), &[1_000 + minute]);
                sleep(A_MINUTE).await;
                assert_eq!(site.phase("a") == Phase::Approval, minute < 3, "{change:?}, minute {minute}");
            }
            sleep(A_WHILE).await;
            site.assert_whole("a");
        });
    }
}

#[test]
fn a_first_plan_never_publishes_a_source_that_changed_while_it_waited() {
    simulate(async {
        let site = ground(4).start(DAWN).await.unwrap();
        site.apply(&policy("  approval: { required: true }")).await;
        site.until_phase("a", Phase::Approval).await;
        site.world.grow(&table("a"), &[100]);
        site.approve("a").await;
        site.until_phase("a", Phase::Paused).await;
        assert_eq!(site.world.visible(&table("a")), None);
        site.act("retry", "a").await;
        site.until_phase("a", Phase::Approval).await;
        site.approve("a").await;
        site.until_committed().await;
        site.assert_whole("a");
    });
}

/// The effect of an action on the table, which the API and the console's two confirmations must all give.
async fn effect(site: &Site, visitor: &Browser<'_>, action: &str) -> String {
    let id = site.id("a").to_string();
    let preview = site.post("/v1/actions/preview", json!({ "action": action, "migrations": [id] }).to_string()).await;
    let effect = preview["effect"].as_str().unwrap_or_else(|| panic!("{preview:#}")).to_owned();
    let csrf = visitor.csrf().await;
    for (path, field) in [("/console/act", "verb"), ("/console/bulk", "action")] {
        let form = [("csrf", csrf.as_str()), (field, action), ("chosen", id.as_str())];
        let page = visitor.press(path, &form, Some(HOST)).await.text;
        assert!(page.contains(&effect), "{path} lacks {effect:?}: {page}");
    }
    effect
}

async fn signed_in(site: &Site) -> Browser<'_> {
    Browser::signed_in(site, &token(site, "olga", &["operator", "approver"], Some("team")).await).await
}

#[test]
fn the_confirmations_of_a_waiting_round_name_its_rows_and_the_pause() {
    for ((ground, change), rows) in removals().into_iter().zip(["4 of 8 rows", "200 of 400 rows"]) {
        simulate(async {
            let site = waiting_round(ground, &change).await;
            let olga = signed_in(&site).await;
            let approval = effect(&site, &olga, "approve").await;
            assert!(approval.contains(&format!("would remove {rows}")), "{approval}");
            let rejection = effect(&site, &olga, "reject").await;
            assert!(rejection.starts_with("Skein pauses db.a"), "{rejection}");
            olga.act("reject", "a").await;
            assert_eq!(site.phase("a"), Phase::Paused);
        });
    }
}

#[test]
fn the_confirmation_of_a_cancellation_names_the_cut_over_that_it_aborts() {
    simulate(async {
        let site = followed(ground(2)).await;
        let olga = signed_in(&site).await;
        let verification = site.world.hold(Call::RunBatch, None);
        post(&site, "/v1/cutovers", json!({ "migrations": [site.id("a")] })).await;
        let cancellation = effect(&site, &olga, "cancel").await;
        assert!(cancellation.contains("This aborts cut-over 1"), "{cancellation}");
        olga.act("cancel", "a").await;
        drop(verification);
        sleep(A_WHILE).await;
        assert_eq!(site.get("/v1/cutovers/1").await["step"], "aborted");
        site.assert_whole("a");
    });
}

async fn on_probation() -> Site {
    let site = ground(2).start(DAWN).await.unwrap();
    site.apply(&policy("  follow: { every: 1min, settle: 10s }\n  cutover: { quiet: 1s, probation: 2h }")).await;
    site.until_committed().await;
    post(&site, "/v1/cutovers", json!({ "migrations": [site.id("a")] })).await;
    post(&site, "/v1/cutovers/1/decision", json!({ "decision": "confirm" })).await;
    site
}

#[test]
fn a_refused_copy_of_late_writes_leaves_the_probation_as_it_is() {
    simulate(async {
        let site = on_probation().await;
        site.world.change(&table("a"), &Change::AddPartition(vec![100]));
        site.until_phase("a", Phase::Paused).await;
        let end = || site.look("a", |table| table.handover().unwrap().probation_until);
        let first_end = end();
        for _ in 0..2 {
            sleep(A_WHILE).await;
            post(&site, "/v1/late", json!({ "migrations": [site.id("a")], "partitions": ["part=none"] })).await;
            assert_eq!(site.phase("a"), Phase::Paused);
            assert_eq!(end(), first_end);
        }
        site.world.change(&table("a"), &Change::AddPartition(vec![200]));
        post(&site, "/v1/late", json!({ "migrations": [site.id("a")], "partitions": ["part=none"] })).await;
        assert!(end() > first_end, "a further late write begins a new probation");
    });
}

#[test]
fn the_console_copies_the_late_partitions_that_are_named() {
    simulate(async {
        let site = on_probation().await;
        site.world.change(&table("a"), &Change::AddPartition(vec![100]));
        site.world.change(&table("a"), &Change::AddPartition(vec![200]));
        site.until_phase("a", Phase::Paused).await;
        let late = || site.look("a", |table| table.late_files().unwrap().partitions.clone());
        let both = late();
        let olga = signed_in(&site).await;
        let csrf = olga.csrf().await;
        let id = site.id("a").to_string();
        let mut form = vec![("csrf", csrf.as_str()), ("verb", "copyLate"), ("chosen", id.as_str())];
        assert!(olga.press("/console/act", &form, Some(HOST)).await.text.contains(r#"name="partitions""#));
        form.push(("partitions", &both[0]));
        olga.send("/console/act", &form, Some(HOST)).await;
        sleep(A_WHILE).await;
        assert_eq!(late(), both[1..]);
    });
}

#[test]
fn a_retirement_is_offered_after_the_probation_and_shows_its_checks_first() {
    simulate(async {
        let site = on_probation().await;
        let olga = signed_in(&site).await;
        let id = site.id("a").to_string();
        let is_offered = async || olga.page(&format!("/console/migrations/{id}")).await.contains(r#"value="retire""#);
        assert!(!is_offered().await);
        sleep(120 * A_MINUTE).await;
        assert!(is_offered().await);
        site.world.change(&table("a"), &Change::AddPartition(vec![100]));
        let csrf = olga.csrf().await;
        let form = [("csrf", csrf.as_str()), ("verb", "retire"), ("chosen", id.as_str())];
        let question = olga.press("/console/act", &form, Some(HOST)).await.text;
        assert!(question.contains("No removal is advised"), "{question}");
        assert!(!site.look("a", |table| table.has_retired_source()));
    });
}

#[test]
fn a_new_description_or_a_rejected_version_asks_for_no_sync() {
    simulate(async {
        let site = ground(2).start(DAWN).await.unwrap();
        let spec = "  approval: { required: true }";
        site.apply(&policy(spec)).await;
        site.until_phase("a", Phase::Approval).await;
        site.approve("a").await;
        site.until_committed().await;
        sleep(A_WHILE).await;
        let step = async || site.get("/v1/migrations/db.a").await["next"]["kind"].clone();
        let before = step().await;
        assert_ne!(before, "sync");

        let described = |spec: &str| named_policy("p", spec).replace("owner: team", "owner: team, description: new");
        site.apply(&described(spec)).await;
        assert_eq!(step().await, before);
        site.apply(&described(&format!("{spec}\n  schema: {{ drop: [name] }}"))).await;
        let versions = json!([{ "policy": "p", "generation": 3 }]);
        let answer = post(&site, "/v1/decisions", json!({ "approve": false, "items": [], "versions": versions })).await;
        assert!(answer["versions"][0]["refused"].is_null(), "{answer:#}");
        assert_eq!(step().await, before);
    });
}
