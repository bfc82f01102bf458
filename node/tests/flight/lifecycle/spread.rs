//! Work stays spread over a fleet, and polls need no memory to find changes.

use std::time::Duration;

use serde_json::json;
use skein_ledger::cutover::CutoverStep;
use skein_ledger::{Phase, State};
use skein_model::ids::{Epoch, NodeId};
use skein_testing::scripted::{Call, Change, Effect, Fault};
use tokio::time::sleep;

use super::rounds::ground;
use crate::support::company::{Company, at};
use crate::support::site::{DAWN, Site, add_tables, policy, simulate, table};

const FOLLOW: &str = "  follow: { every: 1min, settle: 10s }\n  cutover: { quiet: 10s }";
const MINUTE: Duration = Duration::from_secs(60);
const TABLES: [&str; 6] = ["a", "b", "c", "d", "e", "f"];

fn owned_by(state: &State, node: NodeId) -> usize {
    state.migrations().values().filter(|migration| migration.owner == node).count()
}

fn owners(site: &Site) -> [(NodeId, Epoch); 6] {
    TABLES.map(|name| site.look(name, |migration| (migration.owner, migration.epoch)))
}

async fn following(nodes: usize) -> Company {
    let company = Company::of(nodes).await;
    for (number, name) in (0_u64..).zip(TABLES) {
        company.world.add_partitioned(&table(name), &[vec![number]], 1);
        company.world.expect(&table(name), &table(name), Default::default());
    }
    company.sites[0].apply(&policy(FOLLOW)).await;
    company.sites[0].until_committed().await;
    company
}

#[test]
fn a_node_that_returns_gets_its_share_and_copies_what_changed_meanwhile() {
    simulate(async {
        let company = following(3).await;
        let site = &company.sites[0];
        let absent = company.sites[2].node.id();
        company.fabric.links().partition(&[at(2)], &[at(0), at(1)]);
        site.until("its session has ended", |state| state.active().count() == 2).await;
        assert_eq!(site.node.read(|state| owned_by(state, absent)), 0);
        company.fabric.links().heal_all();
        site.until("it is back", |state| state.active().count() == 3).await;
        sleep(MINUTE - Duration::from_secs(15)).await;
        assert_eq!(site.node.read(|state| owned_by(state, absent)), 0, "it may fail again");

        for name in TABLES {
            company.world.change(&table(name), &Change::AddPartition(vec![100]));
        }
        sleep(2 * MINUTE).await;
        TABLES.iter().for_each(|name| site.assert_whole(name));
        let shares = company.sites.iter().map(|one| site.node.read(|state| owned_by(state, one.node.id())));
        assert_eq!(shares.collect::<Vec<_>>(), [2, 2, 2]);
        let spread = owners(site);
        sleep(2 * MINUTE).await;
        assert_eq!(owners(site), spread);
    });
}

#[test]
fn tables_stay_with_their_owner_during_a_round_or_a_cut_over() {
    simulate(async {
        let mut company = following(1).await;
        let site = &company.sites[0];
        let (in_round, cut_over) = (TABLES[0], &TABLES[1..]);
        let ids: Vec<_> = cut_over.iter().map(|name| site.id(name)).collect();
        site.post("/v1/cutovers", json!({ "migrations": ids }).to_string()).await;
        site.until("the writers are to be stopped", |state| state.cutovers()[&1].step == CutoverStep::Stop).await;
        let mut commit = company.world.hold(Call::Replace, Some(&table(in_round)));
        company.world.change(&table(in_round), &Change::Replace);
        commit.entered(1).await;
        let before = owners(site);

        company.grow().await;
        let site = &company.sites[0];
        sleep(2 * MINUTE).await;
        assert_eq!(owners(site), before);

        commit.release();
        let newcomer = company.sites[1].node.id();
        site.until("the table moves after its round", |state| owned_by(state, newcomer) == 1).await;
        assert_eq!(owners(site)[1..], before[1..]);
        site.post("/v1/cutovers/1/decision", json!({ "decision": "confirm" }).to_string()).await;
        site.until("it is done", |state| state.cutovers()[&1].step == CutoverStep::Done).await;
        TABLES.iter().for_each(|name| site.assert_whole(name));
    });
}

#[test]
fn an_idle_node_takes_a_short_queue_of_tables_that_are_slower_than_planned() {
    simulate(async {
        let mut company = Company::with(1, |_, config| config.slots = 5).await;
        add_tables(&company.world, &TABLES, 1, 1);
        company.sites[0].apply(&policy("  approval: { required: true }")).await;
        company.sites[0].until("all are planned", |state| state.count(Phase::Approval) == TABLES.len()).await;
        company.grow().await;
        company.world.fault(Fault::always(Call::RunBatch, Effect::Slow(MINUTE)));
        let site = &company.sites[0];
        for name in TABLES {
            site.approve(name).await;
        }
        sleep(MINUTE / 2).await;
        assert_eq!(site.node.read(|state| state.count(Phase::Execution)), TABLES.len());
        site.until_committed().await;
        TABLES.iter().for_each(|name| site.assert_whole(name));
    });
}

#[test]
fn polls_find_every_change_when_no_partition_stays_in_memory() {
    simulate(async {
        let mut ground = ground(3);
        ground.config.poll_cache_bytes = 0;
        let site = ground.start(DAWN).await.unwrap();
        site.apply(&policy(&format!("{FOLLOW}\n  approval: {{ required: false, maxRemovedPercent: 100 }}"))).await;
        site.until_committed().await;
        for change in [Change::AddPartition(vec![100]), Change::Replace, Change::DropPartition] {
            site.world.change(&table("a"), &change);
            sleep(5 * MINUTE).await;
            site.assert_whole("a");
        }
        assert_eq!(site.get("/v1/migrations/db.a").await["row"]["follow"]["rounds"], 3);
    });
}
