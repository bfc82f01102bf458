//! Followed tables in virtual time: first copies under change, commits without an answer, lag, and what stops growing.

mod record;
mod reverting;
mod stopping;
mod unchanged;

use std::time::Duration;

use axum::http::Method;
use serde_json::{Value, json};
use skein_ledger::Phase;
use skein_ledger::tasks::Comparison;
use skein_model::connection::{Connection, HiveFiles};
use skein_model::data_plane::Failure;
use skein_model::problem::Code;
use skein_testing::scripted::{Call, Change, Effect, Fault, ForeignCommit};
use tokio::time::sleep;

use crate::failures::problem;
use crate::support::site::{DAWN, Ground, Site, policy, simulate, table};

const FOLLOW: &str = "  follow: { every: 1min, settle: 10s, maxLag: 30min }";
/// A poll and the settling after it fit into this time.
const A_POLL: Duration = Duration::from_secs(90);

/// A node with one slot, and a table of so many partitions of one file each.
pub(crate) fn ground(partitions: u32) -> Ground {
    let mut ground = Ground::new(3);
    ground.config.slots = 1;
    let files: Vec<Vec<u64>> = (0..u64::from(partitions)).map(|file| vec![file * 10, file * 10 + 1]).collect();
    ground.world.add_partitioned(&table("a"), &files, partitions);
    ground.world.expect(&table("a"), &table("a"), Default::default());
    ground
}

pub(crate) async fn followed(ground: Ground) -> Site {
    let site = ground.start(DAWN).await.unwrap();
    site.apply(&policy(FOLLOW)).await;
    site.until_committed().await;
    site
}

async fn status(site: &Site) -> Value {
    site.get("/v1/migrations/db.a").await["row"]["follow"].clone()
}

async fn metric(site: &Site, name: &str) -> u64 {
    let (_, text) = site.call(Method::GET, "/metrics", "").await;
    text.lines().find(|line| line.starts_with(name)).unwrap().rsplit(' ').next().unwrap().parse().unwrap()
}

#[test]
fn a_small_table_is_verified_with_one_batch_less_and_the_same_findings() {
    for commit in [ForeignCommit::Expire, ForeignCommit::Update] {
        let is_changed = matches!(commit, ForeignCommit::Update);
        let [(in_slots, expected), (beside_slots, found)] = [0, 4].map(|small_tables| {
            simulate(async {
                let mut ground = ground(2);
                ground.config.small_tables = small_tables;
                ground.world.make_small(&table("a"));
                let site = ground.start(DAWN).await.unwrap();
                site.apply(&policy("")).await;
                site.until_committed().await;
                site.world.commit(&table("a"), commit);
                site.post("/v1/verify", json!({ "migrations": [site.id("a")] }).to_string()).await;
                site.until("it is verified", |state| state.migrations().values().all(|one| one.verified().is_some()))
                    .await;
                let verdict = site.look("a", |one| one.verified().map(|last| (last.result, last.summary.clone())));
                (metric(&site, "skein_batches_ended_total").await, verdict.unwrap())
            })
        });
        assert_eq!(beside_slots, in_slots - 1);
        assert_eq!(found, expected);
        assert_eq!(found.0, if is_changed { Comparison::Differs } else { Comparison::Equal });
    }
}

#[test]
fn a_table_whose_folder_would_be_in_a_source_is_refused_before_its_first_file() {
    simulate(async {
        let mut ground = ground(2);
        ground.config.connections.insert("legacy".into(), Connection::HiveFiles(HiveFiles::at("/lake/db")));
        let site = ground.start(DAWN).await.unwrap();
        site.apply(&policy(FOLLOW)).await;
        site.until_phase("a", Phase::Quarantined).await;
        assert_eq!(site.problem("a"), "LOCATION_FORBIDDEN");
        assert_eq!(site.world.objects(), Vec::<String>::new());
    });
}

#[test]
fn an_intent_from_before_a_restart_must_pass_the_guard_again() {
    for commit in [Call::Register, Call::Replace] {
        simulate(async {
            let mut ground = ground(2);
            let site = ground.start(DAWN).await.unwrap();
            let refusal = Failure::permanent(problem(Code::CatalogUnavailable));
            site.world.fault(Fault::always(commit, Effect::Fail(refusal)));
            site.apply(&policy(FOLLOW)).await;
            if commit == Call::Replace {
                site.until_committed().await;
                site.world.grow(&table("a"), &[100]);
            }
            site.until_phase("a", Phase::Paused).await;
            site.world.heal();
            let sent = site.world.calls(commit);
            site.node.stop().await.unwrap();

            // The target is inside the source now, so the intent breaks a rule that it once kept.
            let connections = ground.config.connections.clone();
            ground.config.connections.insert("legacy".into(), Connection::HiveFiles(HiveFiles::at("/lake/db")));
            let site = ground.start(DAWN + 3_600_000).await.unwrap();
            site.act("resume", "a").await;
            site.until_phase("a", Phase::Paused).await;
            assert_eq!(site.problem("a"), "LOCATION_FORBIDDEN");
            assert_eq!(site.world.calls(commit), sent);
            site.node.stop().await.unwrap();

            ground.config.connections = connections;
            let site = ground.start(DAWN + 7_200_000).await.unwrap();
            site.act("resume", "a").await;
            sleep(2 * A_POLL).await;
            site.assert_whole("a");
        });
    }
}

#[test]
fn metrics_name_no_policy_of_another_team() {
    simulate(async {
        let site = followed(ground(1)).await;
        let token = crate::support::browser::token(&site, "other", &["viewer"], Some("team-other")).await;
        let (_, text) = site.get_as(&token, "/metrics").await;
        let text = text.as_str().unwrap();
        assert!(text.contains("skein_slots") && !text.contains("policy=\""), "{text}");
        assert!(site.call(Method::GET, "/metrics", "").await.1.contains("policy=\""));
    });
}

/// Changes the last file while the second of four batches runs.
async fn changed_half_way(spec: &str) -> Site {
    let site = ground(4).start(DAWN).await.unwrap();
    site.world.fault(Fault::once(Call::RunBatch, Effect::Slow(Duration::from_secs(60))).after(2));
    site.apply(&policy(spec)).await;
    site.until("two batches are done", |state| state.migrations().values().any(|one| one.batch_counts().0 == 2)).await;
    site.world.change(&table("a"), &Change::Replace);
    site
}

#[test]
fn a_partition_that_changes_during_the_first_copy_costs_only_its_batch() {
    simulate(async {
        let site = changed_half_way(FOLLOW).await;
        site.until_committed().await;
        site.assert_whole("a");
        assert_eq!(site.world.calls(Call::RunBatch), 5);
    });
}

#[test]
fn a_retry_after_a_changed_source_keeps_finished_batches_and_names_the_partition() {
    simulate(async {
        let site = changed_half_way("").await;
        site.until_phase("a", Phase::Paused).await;
        assert_eq!(site.problem("a"), "SOURCE_CHANGED");
        let before = site.world.calls(Call::RunBatch);
        site.act("retry", "a").await;
        site.until_committed().await;
        site.assert_whole("a");
        assert_eq!(site.world.calls(Call::RunBatch) - before, 1);
        assert_eq!(site.get("/v1/migrations/db.a/difference").await["partitions"]["changed"], json!(["part=p3"]));
    });
}

#[test]
fn a_day_of_idle_polls_records_nothing_and_moves_the_time_on() {
    simulate(async {
        let site = followed(ground(2)).await;
        sleep(A_POLL).await;
        let before = (site.node.status().applied_index, site.world.objects());
        sleep(Duration::from_secs(24 * 3_600)).await;
        assert_eq!((site.node.status().applied_index, site.world.objects()), before);
        assert!(status(&site).await["summary"].as_str().unwrap().starts_with("in sync as of 2026-01-02 00:0"));
        assert!(metric(&site, "skein_follow_lag_seconds").await <= 60);
    });
}

#[test]
fn the_first_poll_stores_a_large_index_in_pages_and_a_round_replaces_few_of_them() {
    simulate(async {
        let site = followed(ground(40)).await;
        sleep(A_POLL).await;
        let sections = async || {
            let root = site.node.read(|state| state.migrations().values().next()?.following.as_ref()?.index);
            site.get(&format!("/v1/blobs/{}", root.unwrap())).await["groups"]["sections"].as_array().unwrap().clone()
        };
        assert_eq!(status(&site).await["rounds"], 0);
        for change in [Change::AddPartition(vec![1000]), Change::Replace, Change::DropPartition] {
            let before = sections().await;
            site.world.change(&table("a"), &change);
            sleep(2 * A_POLL).await;
            site.assert_whole("a");
            let after = sections().await;
            assert!(before.len() >= 20);
            assert_ne!(before, after);
            assert!(before.iter().filter(|section| !after.contains(section)).count() <= 1);
        }
        let documents = site.look("a", |migration| migration.documents().collect());
        for hash in site.node.ledger().blobs().with_parts(documents).await.unwrap() {
            let (status, answer) = site.call(Method::GET, &format!("/v1/blobs/{hash}"), "").await;
            assert!(status.is_success(), "every document and page is served: {answer}");
        }
        assert_eq!(status(&site).await["rounds"], 3);
    });
}

#[test]
fn a_round_commits_once_whatever_becomes_of_the_answer() {
    let lost = || Failure::unknown(problem(Code::CatalogUnavailable));
    for effect in [Effect::FailAfter(lost()), Effect::Fail(lost()), Effect::LateBy(lost(), A_POLL), Effect::Conflict] {
        simulate(async {
            let site = followed(ground(2)).await;
            site.world.fault(Fault::once(Call::Replace, effect));
            for value in [100, 200, 300] {
                site.world.grow(&table("a"), &[value]);
                sleep(A_POLL).await;
                site.assert_whole("a");
            }
            assert_eq!(status(&site).await["rounds"], 3);
        });
    }
}

#[test]
fn a_compaction_between_a_rounds_validation_and_its_commit_costs_no_second_copy() {
    simulate(async {
        let site = followed(ground(2)).await;
        let mut commit = site.world.hold(Call::Replace, None);
        site.world.change(&table("a"), &Change::AddPartition(vec![100]));
        commit.entered(1).await;
        site.world.commit(&table("a"), ForeignCommit::Compact);
        commit.release();
        sleep(A_POLL).await;
        site.assert_whole("a");
        assert_eq!(site.world.calls(Call::RunBatch), 3);
    });
}

#[test]
fn a_changed_value_pauses_the_table_and_refuses_its_rollback() {
    simulate(async {
        let site = followed(ground(2)).await;
        site.world.commit(&table("a"), ForeignCommit::Update);
        site.until_phase("a", Phase::Paused).await;
        assert_eq!(site.problem("a"), "TARGET_MODIFIED");
        let foreign = site.world.read(&table("a"));
        site.act("rollback", "a").await;
        sleep(A_POLL).await;
        assert_eq!((site.phase("a"), site.world.read(&table("a"))), (Phase::Paused, foreign));
    });
}

#[test]
fn an_old_partition_of_a_large_table_is_seen_by_the_rescan() {
    simulate(async {
        let site = ground(600).start(DAWN).await.unwrap();
        site.apply(&policy(&FOLLOW.replace("maxLag", "rescan"))).await;
        site.until_committed().await;
        sleep(A_POLL).await;
        site.world.change(&table("a"), &Change::DropPartition);
        site.world.change(&table("a"), &Change::AddPartition(vec![9_000]));
        sleep(A_POLL).await;
        site.assert_whole("a");
        // By its number, this file goes to the second partition.
        site.world.grow(&table("a"), &[9_001]);
        sleep(5 * A_POLL).await;
        assert_eq!(status(&site).await["rounds"], 1);
        sleep(20 * A_POLL).await;
        site.assert_whole("a");
    });
}

#[test]
fn documents_of_old_rounds_are_removed_and_history_does_not_grow() {
    simulate(async {
        let site = followed(ground(1)).await;
        let history = site.history("a");
        let mut records = Vec::new();
        for _ in 0..130 {
            site.world.change(&table("a"), &Change::Replace);
            sleep(A_POLL).await;
            records
                .push(site.get("/v1/migrations/db.a/rounds?limit=1").await[0]["record"].as_str().unwrap().to_owned());
        }
        sleep(20 * A_POLL).await;
        let mut kept = Vec::new();
        for record in &records {
            kept.push(site.node.ledger().blobs().get(record.parse().unwrap()).await.unwrap().is_some());
        }
        assert_eq!(kept, [[false; 30].as_slice(), &[true; 100]].concat());
        assert!(
            metric(&site, "skein_documents_removed_total").await >= 3 * 130,
            "a round's partitions, plan and result go"
        );
        assert_eq!(site.history("a"), history);
        site.get("/v1/migrations/db.a/report").await;
        site.world.change(&table("a"), &Change::Replace);
        sleep(A_POLL).await;
        site.assert_whole("a");
    });
}

#[test]
fn a_listing_that_fails_drops_no_partition() {
    simulate(async {
        let site = followed(ground(2)).await;
        site.world
            .fault(Fault::always(Call::ListSource, Effect::Fail(Failure::transient(problem(Code::SourceUnreadable)))));
        sleep(3 * A_POLL).await;
        site.assert_whole("a");
        assert_eq!((site.phase("a"), &status(&site).await["rounds"]), (Phase::Committed, &json!(0)));
    });
}

#[test]
fn a_partition_that_is_rolled_back_shows_its_earlier_rows_and_stays_so() {
    simulate(async {
        let site = followed(ground(2)).await;
        let earlier = site.world.visible(&table("a"));
        site.world.change(&table("a"), &Change::Replace);
        sleep(A_POLL).await;
        assert_ne!(site.world.visible(&table("a")), earlier);
        site.post("/v1/migrations/db.a/rollback", json!({ "partitions": ["part=p1"] }).to_string()).await;
        sleep(3 * A_POLL).await;
        assert_eq!(site.world.visible(&table("a")), earlier);
    });
}

#[test]
fn a_shorter_settle_releases_a_first_plan_and_a_round_that_already_wait() {
    simulate(async {
        let slow = policy("  follow: { every: 24h, settle: 12h }");
        let quick = policy("  follow: { every: 24h, settle: 10s }");
        let site = ground(1).start(DAWN).await.unwrap();
        site.world.change(&table("a"), &Change::BeginOverwrite(vec![100], vec![101]));
        site.apply(&slow).await;
        sleep(A_POLL).await;
        site.world.change(&table("a"), &Change::FinishJobs);
        sleep(A_POLL).await;
        assert_eq!(site.phase("a"), Phase::Preparation);
        site.apply(&quick).await;
        sleep(A_POLL).await;
        site.assert_whole("a");

        site.apply(&slow).await;
        site.world.grow(&table("a"), &[102]);
        let published = site.world.visible(&table("a"));
        let is_behind = || site.look("a", |one| one.following.as_ref().is_some_and(|one| one.lag.behind > 0));
        for _ in 0..25 {
            if !is_behind() {
                sleep(Duration::from_secs(3_600)).await;
            }
        }
        assert!(is_behind());
        assert_eq!(site.world.visible(&table("a")), published);
        site.apply(&quick).await;
        sleep(A_POLL).await;
        site.assert_whole("a");
    });
}
