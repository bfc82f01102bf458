//! Rows that were written to the old table after the cut-over stay visible until they are copied.

use std::time::Duration;

use serde_json::{Value, json};
use skein_ledger::Phase;
use skein_ledger::cutover::CutoverStep;
use skein_testing::scripted::{Call, Change};
use tokio::time::sleep;

use super::rounds::ground;
use crate::support::browser::{Browser, HOST, token};
use crate::support::site::{DAWN, Ground, Site, policy, simulate, table};

const A_WHILE: Duration = Duration::from_secs(300);
const PROBATION: Duration = Duration::from_secs(2 * 3600);

async fn post(site: &Site, path: &str, body: Value) -> Value {
    let answer = site.post(path, body.to_string()).await;
    sleep(A_WHILE).await;
    answer
}

/// A table past its probation, which is paused because its source has two new partitions.
async fn written_late(ground: &Ground) -> Site {
    let site = ground.start(DAWN).await.unwrap();
    site.apply(&policy("  follow: { every: 1min, settle: 10s }\n  cutover: { quiet: 1s, probation: 1s }")).await;
    site.until_committed().await;
    post(&site, "/v1/cutovers", json!({ "migrations": [site.id("a")] })).await;
    post(&site, "/v1/cutovers/1/decision", json!({ "decision": "confirm" })).await;
    assert_views(&site, None).await;
    site.world.change(&table("a"), &Change::AddPartition(vec![100]));
    site.until_phase("a", Phase::Paused).await;
    assert_views(&site, Some(1)).await;
    site.world.change(&table("a"), &Change::AddPartition(vec![200]));
    sleep(A_WHILE).await;
    site
}

/// Checks that every view of the API shows missing rows in so many partitions, or shows none.
async fn assert_views(site: &Site, partitions: Option<u64>) {
    let lacks_rows = partitions.is_some();
    let row = site.get("/v1/migrations/db.a").await["row"].clone();
    assert_eq!(row["follow"]["missingRows"]["files"]["partitionCount"], json!(partitions), "{row:#}");
    assert_eq!(row["follow"]["verified"]["result"], if lacks_rows { "behind" } else { "equal" });
    assert_eq!(row["problem"] == "LATE_WRITE", lacks_rows);
    assert_eq!(site.get("/v1/status").await["lackingRows"], u32::from(lacks_rows));
    assert_eq!(site.get("/v1/migrations?state=attention&code=LATE_WRITE").await["total"], u32::from(lacks_rows));
    assert_eq!(site.get("/v1/programme").await["grid"][0]["lacksRows"], lacks_rows);
    let of_table = ["/v1/migrations/db.a/verification", "/v1/migrations/db.a/report"];
    for path in ["/v1/migrations", "/v1/inbox", "/v1/programme", "/v1/reports"].into_iter().chain(of_table) {
        let answer = site.get(path).await.to_string();
        assert_eq!(answer.contains("rows are missing: after the cut-over"), lacks_rows, "{path}: {answer}");
    }
    if lacks_rows {
        let inbox = site.get("/v1/inbox").await;
        assert!(inbox.as_array().unwrap().iter().all(|item| item["kind"] != "retirement"), "{inbox:#}");
    }
}

#[test]
fn missing_rows_outlast_a_resume_a_restart_and_a_copy_of_other_partitions() {
    simulate(async {
        let ground = ground(2);
        let site = written_late(&ground).await;
        assert_views(&site, Some(2)).await;
        // The second partition came during the pause, so it gets an alert of its own.
        for _ in 0..2 {
            site.until_phase("a", Phase::Paused).await;
            site.act("resume", "a").await;
            sleep(A_WHILE).await;
        }
        site.node.stop().await.unwrap();
        ground.host.storage.restart();
        let site = ground.start(DAWN + 3_600_000).await.unwrap();
        sleep(10 * A_WHILE).await;
        assert_eq!(site.phase("a"), Phase::Committed);
        assert_views(&site, Some(2)).await;

        let first = site.look("a", |table| table.late_files().unwrap().partitions[0].clone());
        post(&site, "/v1/late", json!({ "migrations": [site.id("a")], "partitions": [first] })).await;
        assert_views(&site, Some(1)).await;
        site.post("/v1/late", json!({ "migrations": [site.id("a")] }).to_string()).await;
        let id = site.id("a");
        site.until("the copy ends", |state| state.migration(id).is_some_and(|table| table.task().is_none())).await;
        assert_views(&site, None).await;
        sleep(A_WHILE).await;
        assert_views(&site, None).await;
        assert_eq!(site.get("/v1/inbox").await[0]["kind"], "retirement");
    });
}

#[test]
fn a_late_write_and_its_copy_each_begin_a_new_probation() {
    simulate(async {
        let ground = ground(2);
        let site = ground.start(DAWN).await.unwrap();
        site.apply(&policy("  follow: { every: 1min, settle: 10s }\n  cutover: { quiet: 1s, probation: 2h }")).await;
        site.until_committed().await;
        let ids = json!({ "migrations": [site.id("a")] });
        let next_step = async || site.get("/v1/migrations/db.a").await["next"].clone();
        post(&site, "/v1/cutovers", ids.clone()).await;
        post(&site, "/v1/cutovers/1/decision", json!({ "decision": "confirm" })).await;
        assert!(next_step().await["summary"].as_str().unwrap().contains("Start the writers"));
        sleep(PROBATION).await;
        assert_eq!(next_step().await["kind"], "retire");

        site.world.change(&table("a"), &Change::AddPartition(vec![100]));
        site.until_phase("a", Phase::Paused).await;
        site.act("resume", "a").await;
        assert!(post(&site, "/v1/retire", ids.clone()).await.to_string().contains("its probation lasts until"));

        sleep(PROBATION).await;
        post(&site, "/v1/late", ids.clone()).await;
        assert_eq!(next_step().await["kind"], "probation");
        sleep(PROBATION).await;
        assert_eq!(next_step().await["kind"], "retire");
        assert_eq!(post(&site, "/v1/retire", ids).await["done"], 1);
    });
}

#[test]
fn a_source_that_cannot_be_listed_or_is_retired_keeps_its_missing_rows() {
    simulate(async {
        let ground = ground(2);
        let site = written_late(&ground).await;
        let ids = json!({ "migrations": [site.id("a")] });
        site.world.change(&table("a"), &Change::Vanish);
        sleep(A_WHILE).await;
        assert_views(&site, Some(2)).await;
        site.world.change(&table("a"), &Change::ComeBack);
        for _ in 0..2 {
            site.until_phase("a", Phase::Paused).await;
            site.act("resume", "a").await;
            sleep(A_WHILE).await;
        }
        assert_eq!(post(&site, "/v1/retire", ids.clone()).await["done"], 1);
        assert_eq!(site.get("/v1/migrations/db.a").await["row"]["stage"], "retired");
        assert_views(&site, Some(2)).await;
        assert_eq!(post(&site, "/v1/late", ids).await["done"], 1);
        assert_views(&site, None).await;
    });
}

#[test]
fn the_console_leads_to_the_copy_and_says_that_a_resume_leaves_the_rows_missing() {
    simulate(async {
        let ground = ground(2);
        let site = written_late(&ground).await;
        let olga = Browser::signed_in(&site, &token(&site, "olga", &["operator"], Some("team")).await).await;
        let address = format!("/console/migrations/{}", site.id("a"));
        let copy = r#"value="copyLate" class="primary">Copy late writes"#;
        let page = olga.page(&address).await;
        assert!(page.contains(copy), "{page}");
        let resume = r#"class="" type="submit" name="verb" value="resume">Resume without the missing rows"#;
        assert!(page.contains(resume), "{page}");

        let (csrf, id) = (olga.csrf().await, site.id("a").to_string());
        let form = [("csrf", csrf.as_str()), ("verb", "resume"), ("chosen", id.as_str())];
        let question = olga.press("/console/act", &form, Some(HOST)).await.text;
        assert!(question.contains("db.a are not copied") && question.contains("These rows stay missing"), "{question}");
        for _ in 0..2 {
            olga.act("resume", "a").await;
            sleep(A_WHILE).await;
        }
        assert_eq!(site.phase("a"), Phase::Committed);
        let page = olga.page(&address).await;
        assert!(page.contains(copy) && !page.contains(r#"value="retire""#) && !page.contains(": equal"), "{page}");
        for path in [address.as_str(), "/console", "/console/migrations", "/console/inbox", "/console/reports"] {
            let page = olga.page(path).await;
            assert!(page.contains("rows missing") && !page.contains("badge handed-over"), "{path}: {page}");
        }
        let form = [("csrf", csrf.as_str()), ("verb", "verify"), ("policy", "p")];
        let skipped = olga.press("/console/act", &form, Some(HOST)).await.text;
        assert!(skipped.contains("db.a: it is cut over, and lacks rows"), "{skipped}");

        olga.act("copyLate", "a").await;
        sleep(A_WHILE).await;
        let page = olga.page(&address).await;
        assert!(!page.contains(copy), "{page}");
        // Its probation has ended, so the badge asks for a person.
        assert!(page.contains(r#"badge asks"><span aria-hidden="true">! </span>cut over"#), "{page}");
    });
}

#[test]
fn the_first_listing_of_a_probation_gives_way_to_other_hand_overs_for_a_minute() {
    simulate(async {
        let site = Site::with_tables(&["a", "b"], 1, 2).await;
        site.apply(&policy("  cutover: { quiet: 1s }")).await;
        site.until_committed().await;
        let (a, b) = (site.id("a"), site.id("b"));
        site.post("/v1/cutovers", json!({ "migrations": [a, b] }).to_string()).await;
        site.until("it is verified", |state| state.cutovers()[&1].step == CutoverStep::Stop).await;
        let _stalled_tag = site.world.hold(Call::Replace, Some(&table("b")));
        site.post("/v1/cutovers/1/decision", json!({ "decision": "confirm" }).to_string()).await;
        site.until("a is handed over", |state| state.migration(a).unwrap().handover().is_some()).await;
        site.world.change(&table("a"), &Change::AddPartition(vec![100]));

        site.until_phase("a", Phase::Paused).await;
        let cutover = site.node.read(|state| state.cutovers()[&1].clone());
        assert_eq!(cutover.step, CutoverStep::HandOver);
        let waited = site.look("a", |table| table.changed_at) - cutover.since();
        assert!((60_000..65_000).contains(&waited), "the write was found after {waited} ms");
    });
}
