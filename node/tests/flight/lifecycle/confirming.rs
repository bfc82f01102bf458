//! Readers do not find what Skein has committed: other writers commit right after it, or the catalog misreports the table.

use ForeignCommit::{Append, Compact, Expire, Reset, Update};
use serde_json::json;
use skein_ledger::Phase;
use skein_ledger::tasks::Comparison;
use skein_model::ids::TableUuid;
use skein_model::plan::change::ChangeMode;
use skein_testing::scripted::{Arrival, Call, Change, ForeignCommit};

use super::rounds::{followed, ground};
use crate::support::site::{DAWN, Ground, Site, policy, simulate, table};

/// Lets others commit right after Skein's next `call`, and waits until the migration is published or paused.
pub(crate) async fn interfere(site: &Site, call: Call, start: impl Future, commits: &[ForeignCommit]) -> Phase {
    let mut sending = site.world.hold(call, None);
    start.await;
    sending.entered(1).await;
    let mut reading = site.world.hold(Call::Load, None);
    let before = site.world.points_at(&table("a"));
    sending.release();
    reading.entered(1).await;
    assert_ne!(site.world.points_at(&table("a")), before);
    for commit in commits {
        assert!(site.world.commit(&table("a"), *commit));
    }
    site.world.heal();
    reading.release();
    site.until("the commit is judged", |state| state.migrations().values().all(|one| one.step() != Phase::Commit))
        .await;
    site.phase("a")
}

async fn appended(commits: &[ForeignCommit]) -> Site {
    let ground = Ground::new(3);
    let uuid: TableUuid = "00000000-0000-0000-0000-000000000001".parse().unwrap();
    ground.world.add_table(&table("a"), &[vec![1, 2], vec![3]]);
    ground.world.expect_as(Arrival::Change(ChangeMode::Append), &table("a"), &table("a"), Default::default());
    ground.world.add_existing(&table("a"), uuid, &[vec![100]], 0);
    let site = ground.start(DAWN).await.unwrap();
    let document = policy("").replace("connection: lake", "connection: lake, ifExists: append");
    interfere(&site, Call::Replace, site.apply(&document), commits).await;
    site
}

#[test]
fn a_new_table_is_published_after_a_compaction_but_not_after_a_change_of_its_rows() {
    for (commits, phase) in [([Compact, Expire], Phase::Committed), ([Update, Expire], Phase::Paused)] {
        simulate(async {
            let site = ground(2).start(DAWN).await.unwrap();
            assert_eq!(interfere(&site, Call::Register, site.apply(&policy("")), &commits).await, phase);
        });
    }
}

#[test]
fn a_round_is_recorded_only_if_the_table_shows_its_rows() {
    let cases = [(&[Compact][..], true), (&[Compact, Expire], true), (&[Update, Expire], false), (&[Reset], false)];
    for (commits, has_arrived) in cases {
        simulate(async {
            let site = followed(ground(2)).await;
            let change = async { site.world.change(&table("a"), &Change::AddPartition(vec![1000])) };
            let phase = interfere(&site, Call::Replace, change, commits).await;
            assert_eq!(phase == Phase::Paused, !has_arrived, "{commits:?}");
            let rounds = site.look("a", |migration| migration.following.as_ref().unwrap().rounds);
            assert_eq!(rounds, u64::from(has_arrived), "{commits:?}");
        });
    }
}

#[test]
fn an_append_is_confirmed_after_appends_and_compactions_of_others() {
    for commits in [&[Append(101)][..], &[Compact], &[Append(101), Compact, Expire]] {
        simulate(async {
            let site = appended(commits).await;
            assert_eq!(site.phase("a"), Phase::Committed, "{commits:?}");
            assert_eq!(site.world.calls(Call::Replace), 1);
        });
    }
}

#[test]
fn a_marker_without_its_rows_is_no_publication_even_after_a_refused_cancellation() {
    simulate(async {
        let site = appended(&[Reset]).await;
        assert_eq!(site.phase("a"), Phase::Paused);
        assert_eq!(site.problem("a"), "TARGET_MODIFIED");
        site.act("cancel", "a").await;
        site.until("the cancellation is judged", |state| state.count(Phase::RollingBack) == 0).await;
        assert_eq!(site.phase("a"), Phase::Paused);
        assert_eq!(site.look("a", |migration| migration.committed_at), None);
    });
}

#[test]
fn a_table_that_its_catalog_misreports_is_neither_published_nor_loaded() {
    simulate(async {
        let site = ground(2).start(DAWN).await.unwrap();
        site.world.misreport_tables(true);
        site.apply(&policy("")).await;
        site.until_at_rest().await;
        assert_eq!(site.phase("a"), Phase::Paused);
        assert_eq!(site.problem("a"), "DIFFERENCE");
        assert_eq!(site.look("a", |migration| migration.committed_at), None);

        site.act("cancel", "a").await;
        site.until_phase("a", Phase::Cancelled).await;
        site.world.misreport_tables(false);
        site.act("retry", "a").await;
        site.until_phase("a", Phase::Committed).await;
        site.assert_whole("a");
    });
    simulate(async {
        let ground = ground(2);
        ground.world.add_existing(
            &table("a"),
            "00000000-0000-0000-0000-000000000001".parse().unwrap(),
            &[vec![100]],
            0,
        );
        ground.world.misreport_tables(true);
        let site = ground.start(DAWN).await.unwrap();
        site.apply(&policy("").replace("connection: lake", "connection: lake, ifExists: append")).await;
        site.until_at_rest().await;
        assert_eq!(site.problem("a"), "DIFFERENCE");
        assert_eq!(site.world.calls(Call::Replace), 0);
    });
}

/// An earlier release may have published such a table.
#[test]
fn a_published_table_that_its_catalog_misreports_is_paused_by_a_poll_a_sync_or_a_verification() {
    for route in [None, Some("/v1/sync"), Some("/v1/verify")] {
        simulate(async {
            let site = if route.is_none() { followed(ground(2)).await } else { published_once().await };
            site.world.misreport_tables(true);
            if let Some(route) = route {
                site.post(route, json!({ "migrations": [site.id("a")] }).to_string()).await;
            }
            site.until_phase("a", Phase::Paused).await;
            assert_eq!(site.problem("a"), "DIFFERENCE", "{route:?}");
            let advice = site.look("a", |migration| migration.problem.as_ref().unwrap().next.clone());
            assert!(advice.contains("managedLocations"), "{advice}");
            site.act("rollback", "a").await;
            site.until_phase("a", Phase::RolledBack).await;
        });
    }
}

#[test]
fn neither_a_repair_nor_a_resume_clears_the_verdict_on_a_misreported_table() {
    simulate(async {
        let site = published_once().await;
        site.world.misreport_tables(true);
        let before = site.world.points_at(&table("a"));
        site.post("/v1/verify", json!({ "migrations": [site.id("a")], "repair": true }).to_string()).await;
        site.until_at_rest().await;
        site.try_to("resume", "a").await;
        site.until_at_rest().await;
        let verdict = site.look("a", |migration| migration.verified().map(|verified| verified.result));
        assert_eq!(verdict, Some(Comparison::Differs));
        assert_eq!(site.world.points_at(&table("a")), before);
    });
}

async fn published_once() -> Site {
    let site = ground(2).start(DAWN).await.unwrap();
    site.apply(&policy("")).await;
    site.until_committed().await;
    site
}
