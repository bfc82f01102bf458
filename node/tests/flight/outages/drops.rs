//! A catalog does not answer a drop that has no condition. No table may take the name while that drop can still arrive.

use std::time::Duration;

use skein_decisions::machine::publishing::TOMBSTONE_MILLIS;
use skein_ledger::Phase;
use skein_model::connection::Connection;
use skein_model::data_plane::{Failure, Outcome};
use skein_model::ids::{ConnectionName, TableUuid};
use skein_model::plan::change::ChangeMode;
use skein_model::problem::Code;
use skein_testing::scripted::{Arrival, Call, Effect, Fault, Recipe};

use crate::failures::problem;
use crate::support::site::{DAWN, Ground, Site, add_tables, named_policy, policy, simulate, table};

/// Leaves the next `call` for the table `name` without an answer, as if its drop were still on its way.
fn lost_answer(call: Call, name: &str) -> Fault {
    let failure = Failure { outcome: Outcome::DropInFlight, ..Failure::unknown(problem(Code::CatalogUnavailable)) };
    Fault::once(call, Effect::Fail(failure)).of(&table(name))
}

/// Waits until an answer is lost, and returns the time. The ledger does not change then, so this polls in virtual time.
async fn until_answer_is_lost(site: &Site) -> u64 {
    for _ in 0..3600 {
        if !site.world.inflicted().is_empty() {
            return site.clock.wall_millis();
        }
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
    panic!("no drop was sent");
}

/// Runs `before` until it has lost an answer, crashes the node, and runs `after` on the restarted node.
/// Returns the milliseconds from the drop to the end of `after`.
fn across_a_crash(ground: &Ground, before: impl AsyncFnOnce(&Site), after: impl AsyncFnOnce(&Site)) -> u64 {
    let sent_at = simulate(async {
        let site = ground.start(DAWN).await.unwrap();
        before(&site).await;
        let sent_at = until_answer_is_lost(&site).await;
        ground.host.storage.crash();
        sent_at
    });
    ground.host.storage.restart();
    simulate(async {
        let site = ground.start(sent_at + 1000).await.unwrap();
        after(&site).await;
        site.clock.wall_millis() - sent_at
    })
}

/// A machine with the table `a`, whose lake has a catalog that drops tables without a condition.
fn ground_with_rest_catalog() -> Ground {
    let mut ground = Ground::new(7);
    add_tables(&ground.world, &["a"], 2, 3);
    let Some(Connection::Iceberg(lake)) = ground.config.connections.get_mut(&ConnectionName::from("lake")) else {
        panic!("there is no lake");
    };
    lake.catalog_file = None;
    lake.rest = Some(serde_json::from_str(r#"{"uri": "http://127.0.0.1:1"}"#).unwrap());
    ground
}

/// The same with an existing target, and a policy that appends to that target and keeps a table of rejects.
fn append_with_rejects() -> (Ground, String) {
    let ground = ground_with_rest_catalog();
    let recipe = Recipe { rejects_below: Some(3), ..Recipe::default() };
    let document = policy(&recipe.spec()).replace("connection: lake", "connection: lake, ifExists: append");
    let uuid: TableUuid = "00000000-0000-0000-0000-000000000001".parse().unwrap();
    ground.world.expect_as(Arrival::Change(ChangeMode::Append), &table("a"), &table("a"), recipe);
    ground.world.add_existing(&table("a"), uuid, &[vec![100]], 0);
    (ground, document)
}

async fn publish(site: &Site, document: &str) {
    site.apply(document).await;
    site.until_committed().await;
}

async fn roll_back(site: &Site) {
    site.act("rollback", "a").await;
    site.until_phase("a", Phase::RolledBack).await;
}

async fn retry(site: &Site) {
    site.until_phase("a", Phase::RolledBack).await;
    site.act("retry", "a").await;
    site.until_committed().await;
}

#[test]
fn no_table_takes_a_name_while_an_unconditional_drop_may_still_arrive() {
    simulate(async {
        let site = Site::with_tables(&["a"], 2, 3).await;
        publish(&site, &policy("")).await;

        site.world.fault(lost_answer(Call::Replace, "a"));
        let began = site.clock.wall_millis();
        roll_back(&site).await;
        assert!(site.clock.wall_millis() >= began + TOMBSTONE_MILLIS, "a retry could follow at once");

        site.world.fault(lost_answer(Call::Register, "a"));
        let began = site.clock.wall_millis();
        retry(&site).await;
        assert!(site.clock.wall_millis() >= began + TOMBSTONE_MILLIS, "the drop of the tombstone could hit the table");
        site.assert_whole("a");
    });
}

#[test]
fn a_retry_waits_for_the_unanswered_drop_of_the_tombstone() {
    simulate(async {
        let site = Site::with_tables(&["a"], 2, 3).await;
        publish(&site, &policy("")).await;
        roll_back(&site).await;
        site.world.fault(lost_answer(Call::Replace, "a"));
        let released_at = site.look("a", |migration| migration.tombstone.as_ref().map(|one| one.until)).unwrap();
        until_answer_is_lost(&site).await;
        retry(&site).await;
        assert!(site.clock.wall_millis() >= released_at + TOMBSTONE_MILLIS);
        site.assert_whole("a");
    });
}

#[test]
fn a_retry_waits_for_a_drop_whose_job_it_has_ended() {
    simulate(async {
        let site = ground_with_rest_catalog().start(DAWN).await.unwrap();
        publish(&site, &policy("")).await;
        roll_back(&site).await;
        let mut dropping = site.world.hold(Call::Replace, None);
        dropping.entered(1).await;
        let sent_at = site.clock.wall_millis();
        site.world.heal();
        retry(&site).await;
        assert!(site.clock.wall_millis() >= sent_at + TOMBSTONE_MILLIS);
        site.assert_whole("a");
    });
}

#[test]
fn a_retry_does_not_wait_for_drops_that_were_answered() {
    simulate(async {
        let site = ground_with_rest_catalog().start(DAWN).await.unwrap();
        publish(&site, &policy("")).await;
        roll_back(&site).await;
        retry(&site).await;
        assert!(site.clock.wall_millis() < DAWN + TOMBSTONE_MILLIS);
    });
}

#[test]
fn a_restarted_node_waits_for_the_drop_of_a_rollback() {
    let before = async |site: &Site| {
        publish(site, &policy("")).await;
        site.world.fault(lost_answer(Call::Replace, "a"));
        site.act("rollback", "a").await;
    };
    let after = async |site: &Site| {
        retry(site).await;
        site.assert_whole("a");
    };
    assert!(across_a_crash(&ground_with_rest_catalog(), before, after) >= TOMBSTONE_MILLIS);
}

#[test]
fn a_restarted_node_waits_for_the_drop_that_releases_a_tombstone() {
    let before = async |site: &Site| {
        publish(site, &policy("")).await;
        roll_back(site).await;
        site.world.fault(lost_answer(Call::Replace, "a"));
    };
    let after = async |site: &Site| {
        retry(site).await;
        site.assert_whole("a");
    };
    assert!(across_a_crash(&ground_with_rest_catalog(), before, after) >= TOMBSTONE_MILLIS);
}

#[test]
fn a_restarted_node_waits_for_the_drop_with_which_a_retry_replaces_its_tombstone() {
    let before = async |site: &Site| {
        publish(site, &policy("")).await;
        roll_back(site).await;
        site.world.fault(lost_answer(Call::Register, "a"));
        site.act("retry", "a").await;
    };
    let after = async |site: &Site| {
        site.until_committed().await;
        site.assert_whole("a");
    };
    assert!(across_a_crash(&ground_with_rest_catalog(), before, after) >= TOMBSTONE_MILLIS);
}

#[test]
fn a_restarted_node_waits_for_the_drop_of_another_policys_tombstone() {
    let before = async |site: &Site| {
        publish(site, &policy("")).await;
        roll_back(site).await;
        site.world.fault(lost_answer(Call::Register, "a"));
        site.apply(&named_policy("renamed", "")).await;
    };
    let after = async |site: &Site| site.until("published", |state| state.count(Phase::Committed) == 1).await;
    assert!(across_a_crash(&ground_with_rest_catalog(), before, after) >= TOMBSTONE_MILLIS);
}

#[test]
fn another_policy_waits_for_the_drop_that_releases_the_tombstone_of_an_old_table() {
    let before = async |site: &Site| {
        publish(site, &policy("")).await;
        tokio::time::sleep(Duration::from_secs(24 * 3600)).await;
        // The first call places the tombstone, which is due at once.
        site.world.fault(lost_answer(Call::Replace, "a").after(1));
        roll_back(site).await;
    };
    let after = async |site: &Site| {
        site.apply(&named_policy("renamed", "")).await;
        site.until("published", |state| state.count(Phase::Committed) == 1).await;
    };
    assert!(across_a_crash(&ground_with_rest_catalog(), before, after) >= TOMBSTONE_MILLIS);
}

#[test]
fn a_tombstone_is_not_released_while_another_policy_replaces_it() {
    simulate(async {
        let site = ground_with_rest_catalog().start(DAWN).await.unwrap();
        publish(&site, &policy("")).await;
        roll_back(&site).await;
        let mut replacing = site.world.hold(Call::Register, None);
        site.apply(&named_policy("renamed", "")).await;
        replacing.entered(1).await;
        let drops = site.world.calls(Call::Replace);
        tokio::time::sleep(Duration::from_millis(TOMBSTONE_MILLIS + 10_000)).await;
        assert_eq!(site.world.calls(Call::Replace), drops, "a second drop could hit the new table");

        site.world.heal();
        replacing.release();
        site.until("released", |state| state.migrations().values().all(|one| one.tombstone.is_none())).await;
        site.until("published", |state| state.count(Phase::Committed) == 1).await;
        assert_eq!(site.world.visible(&table("a")), Some(site.world.source(&table("a"))));
    });
}

#[test]
fn a_restarted_node_waits_for_the_drop_of_the_rejects_of_an_undone_append() {
    let (ground, document) = append_with_rejects();
    let before = async |site: &Site| {
        publish(site, &document).await;
        site.world.fault(lost_answer(Call::Replace, "a_rejects"));
        site.act("rollback", "a").await;
    };
    let after = async |site: &Site| {
        retry(site).await;
        assert!(site.world.points_at(&table("a_rejects")).is_some());
    };
    assert!(across_a_crash(&ground, before, after) >= TOMBSTONE_MILLIS, "the drop could hit the rejects of the retry");
}

#[test]
fn a_rollback_that_begins_after_a_restart_does_not_wait() {
    for (ground, document) in [(ground_with_rest_catalog(), policy("")), append_with_rejects()] {
        let stopped_at = simulate(async {
            let site = ground.start(DAWN).await.unwrap();
            publish(&site, &document).await;
            site.until_at_rest().await;
            ground.host.storage.crash();
            site.clock.wall_millis()
        });
        ground.host.storage.restart();
        simulate(async {
            let site = ground.start(stopped_at + 1000).await.unwrap();
            roll_back(&site).await;
            assert_eq!(site.world.points_at(&table("a_rejects")), None);
            assert!(site.clock.wall_millis() < stopped_at + TOMBSTONE_MILLIS, "{document}");
        });
    }
}
