//! Hosts whose mount shows an older source, and what hosts ask each other about a source in a store.

use std::time::Duration;

use serde_json::json;
use skein_ledger::Phase;
use skein_ledger::cutover::CutoverStep;
use skein_model::connection::{Connection, HiveFiles};
use skein_testing::scripted::{Call, Change, Effect, Fault, HostTrouble, LEGACY};
use tokio::time::sleep;

use crate::support::company::Company;
use crate::support::site::{Site, policy, simulate, table};

const SEVERAL_POLLS: Duration = Duration::from_secs(120);
const GLANCE: Duration = Duration::from_millis(100);

/// Three hosts follow a table. Returns the fleet and the numbers of its hosts, of which the first owns the table.
pub(super) async fn followed_table() -> (Company, Vec<usize>) {
    let company = Company::with(3, |number, config| config.name = Some(format!("host{number}"))).await;
    let site = &company.sites[0];
    company.world.add_partitioned(&table("a"), &[vec![1], vec![2], vec![3]], 3);
    company.world.expect(&table("a"), &table("a"), Default::default());
    let rules = "  follow: { every: 10s, settle: 1s, maxDropPercent: 100 }\n  cutover: { quiet: 1s, timeout: 5m }";
    site.apply(&policy(&format!("{rules}\n  approval: {{ required: false, maxRemovedPercent: 100 }}"))).await;
    site.until_committed().await;
    let owner = site.look("a", |migration| migration.owner);
    let mut hosts = vec![0, 1, 2];
    hosts.sort_by_key(|&number| company.sites[number].node.id() != owner);
    (company, hosts)
}

/// Adds a partition that stale hosts will not see. All added files have the same time.
async fn grow(company: &Company, number: u64) {
    company.world.copy_sources();
    company.world.change(&table("a"), &Change::AddPartition(vec![number]));
    sleep(SEVERAL_POLLS).await;
    company.sites[0].assert_whole("a");
}

async fn grown_table() -> (Company, Vec<usize>) {
    let (company, hosts) = followed_table().await;
    grow(&company, 4).await;
    (company, hosts)
}

#[test]
fn two_equally_stale_hosts_of_three_remove_no_row() {
    simulate(async {
        let (company, hosts) = grown_table().await;
        let site = &company.sites[0];
        company.world.trouble_host(hosts[0], HostTrouble::StaleSource);
        company.world.trouble_host(hosts[1], HostTrouble::StaleSource);
        sleep(SEVERAL_POLLS).await;
        site.assert_whole("a");
        assert_eq!(site.phase("a"), Phase::Paused);
        let why = site.look("a", |migration| migration.problem.as_ref().unwrap().why.clone());
        assert_eq!(why, format!("host{} sees other data than host{}", hosts[0], hosts[2]));
    });
}

#[test]
fn a_stale_host_holds_up_a_removal_until_it_is_drained() {
    simulate(async {
        let (company, hosts) = grown_table().await;
        let site = &company.sites[0];
        company.world.trouble_host(hosts[2], HostTrouble::StaleSource);
        company.world.change(&table("a"), &Change::DropPartition);
        site.until_phase("a", Phase::Paused).await;

        site.post(&format!("/v1/nodes/{}/drain", company.sites[hosts[2]].node.id()), "{}").await;
        site.act("resume", "a").await;
        sleep(SEVERAL_POLLS).await;
        assert_eq!(site.phase("a"), Phase::Committed);
        site.assert_whole("a");
    });
}

#[test]
fn two_stale_hosts_remove_no_row_while_the_right_one_is_down() {
    // With two added partitions, the stale copy has a file that is as new as any other.
    for added in [&[4][..], &[4, 5]] {
        simulate(async move {
            let (mut company, hosts) = followed_table().await;
            for number in added {
                grow(&company, *number).await;
            }
            company.crash(hosts[2]);
            company.world.trouble_host(hosts[0], HostTrouble::StaleSource);
            company.world.trouble_host(hosts[1], HostTrouble::StaleSource);
            sleep(SEVERAL_POLLS).await;
            let site = &company.sites[0];
            site.assert_whole("a");
            let why = site.look("a", |migration| migration.outage.as_ref().unwrap().problem().why);
            assert_eq!(why, format!("node host{} is down", hosts[2]));
        });
    }
}

async fn begin_cutover(site: &Site) {
    site.post("/v1/cutovers", json!({ "migrations": [site.id("a")] }).to_string()).await;
}

fn step_of_cutover(site: &Site) -> CutoverStep {
    site.node.read(|state| state.cutovers()[&1].step)
}

#[test]
fn stale_hosts_do_not_finish_a_cutover_while_the_right_one_is_down() {
    simulate(async {
        let (mut company, hosts) = followed_table().await;
        begin_cutover(&company.sites[0]).await;
        company.sites[0].until("it is verified", |state| state.cutovers()[&1].step == CutoverStep::Stop).await;

        // The last write reaches only the host that then goes down.
        company.world.copy_sources();
        company.world.trouble_host(hosts[0], HostTrouble::StaleSource);
        company.world.trouble_host(hosts[1], HostTrouble::StaleSource);
        company.sites[0].post("/v1/cutovers/1/decision", r#"{"decision": "confirm"}"#).await;
        company.crash(hosts[2]);
        company.world.change(&table("a"), &Change::AddPartition(vec![4]));
        sleep(SEVERAL_POLLS).await;
        let site = &company.sites[0];
        site.until("it has ended", |state| state.cutovers()[&1].step.is_end()).await;
        assert_eq!(step_of_cutover(site), CutoverStep::Aborted);
    });
}

#[test]
fn a_cutover_stops_no_writer_until_an_absent_host_is_drained() {
    simulate(async {
        let (mut company, hosts) = followed_table().await;
        let absent = company.sites[hosts[2]].node.id();
        begin_cutover(&company.sites[hosts[0]]).await;
        company.crash(hosts[2]);
        sleep(SEVERAL_POLLS).await;
        let site = &company.sites[0];
        assert_eq!(step_of_cutover(site), CutoverStep::Verify);

        site.post(&format!("/v1/nodes/{absent}/drain"), "{}").await;
        site.until("it is verified", |state| state.cutovers()[&1].step == CutoverStep::Stop).await;
        site.post("/v1/cutovers/1/decision", r#"{"decision": "confirm"}"#).await;
        site.until("it is done", |state| state.cutovers()[&1].step == CutoverStep::Done).await;
    });
}

#[test]
fn while_a_host_is_down_an_old_partition_expires_with_the_next_new_file() {
    simulate(async {
        let (mut company, hosts) = followed_table().await;
        company.crash(hosts[2]);
        company.world.change(&table("a"), &Change::DropPartition);
        sleep(SEVERAL_POLLS).await;
        let site = &company.sites[0];
        assert!(site.look("a", |migration| migration.outage.is_some()));

        company.world.change(&table("a"), &Change::AddPartition(vec![4]));
        sleep(SEVERAL_POLLS).await;
        site.assert_whole("a");
    });
}

#[test]
fn a_mount_that_is_repaired_beside_a_writer_removes_no_row() {
    // One of these counts puts the repair between the round's listing and its comparison with the other hosts.
    for stale_reads in 3..=7 {
        simulate(async move {
            let (company, hosts) = grown_table().await;
            let world = &company.world;
            let site = &company.sites[0];
            grow(&company, 5).await;

            world.fault(Fault::always(Call::ListSource, Effect::Slow(Duration::from_secs(1))));
            world.trouble_host(hosts[0], HostTrouble::StaleSource);
            while world.inflicted().get("old-source-read").is_none_or(|reads| *reads < stale_reads) {
                sleep(GLANCE).await;
            }
            world.heal_host(hosts[0]);
            world.change(&table("a"), &Change::Touch);
            for _ in 0..SEVERAL_POLLS.as_millis() / GLANCE.as_millis() {
                site.assert_whole("a");
                sleep(GLANCE).await;
            }
        });
    }
}

/// Three hosts have verified the cut-over of a table whose source is in a store.
async fn cutover_from_store() -> Company {
    let source = Connection::HiveFiles(HiveFiles::at("s3://legacy"));
    let company = Company::with(3, |_, config| drop(config.connections.insert(LEGACY.into(), source.clone()))).await;
    let site = &company.sites[0];
    company.world.add_partitioned(&table("a"), &[vec![1]], 3);
    company.world.expect(&table("a"), &table("a"), Default::default());
    site.apply(&policy("  cutover: { quiet: 1s }")).await;
    site.until_committed().await;
    begin_cutover(site).await;
    site.until("it is verified", |state| state.cutovers()[&1].step == CutoverStep::Stop).await;
    company
}

async fn finish_cutover(site: &Site) {
    site.post("/v1/cutovers/1/decision", r#"{"decision": "confirm"}"#).await;
    site.until("it is done", |state| state.cutovers()[&1].step == CutoverStep::Done).await;
}

#[test]
fn a_second_node_lists_even_a_source_in_a_store_for_the_final_proof() {
    simulate(async {
        let company = cutover_from_store().await;
        let owner = company.sites[0].look("a", |migration| migration.owner);
        company.world.copy_sources();
        for number in (0..3).filter(|&number| company.sites[number].node.id() != owner) {
            company.world.trouble_host(number, HostTrouble::StaleSource);
        }
        finish_cutover(&company.sites[0]).await;
        assert!(company.world.inflicted().contains_key("old-source-read"));
    });
}

#[test]
fn a_shared_inventory_keeps_the_age_that_it_had_on_its_reader() {
    simulate(async {
        let company = cutover_from_store().await;
        finish_cutover(&company.sites[0]).await;
        sleep(SEVERAL_POLLS).await;
        let reader = company.sites.iter().min_by_key(|site| site.node.id()).unwrap();
        let other = company.sites.iter().max_by_key(|site| site.node.id()).unwrap();
        let advice_since = |since: u64| format!("/v1/migrations/db.a/retirement?since={since}");
        let first = reader.clock.wall_millis();
        reader.get(&advice_since(first)).await;
        sleep(Duration::from_secs(20)).await;
        other.get(&advice_since(first - 5_000)).await;

        let before = company.world.calls(Call::Select);
        other.get(&advice_since(first + 10_000)).await;
        assert_eq!(company.world.calls(Call::Select) - before, 1 + 2, "the source again, and the lake on both nodes");
    });
}

#[test]
fn nodes_share_the_inventory_of_a_store_but_each_reads_its_own_mounts() {
    simulate(async {
        let mut company = cutover_from_store().await;
        finish_cutover(&company.sites[0]).await;
        sleep(SEVERAL_POLLS).await;
        let since = company.sites[0].clock.wall_millis() - 10_000;
        let before = company.world.calls(Call::Select);
        for site in &company.sites {
            let advice = site.get(&format!("/v1/migrations/db.a/retirement?since={since}")).await;
            assert!(advice["commands"][0].is_string(), "{advice}");
        }
        assert_eq!(company.world.calls(Call::Select) - before, 1 + 3, "the source once, and the lake on each node");

        // The others still ask the reader, because its session has not ended yet.
        let reader = (0..3).min_by_key(|&number| company.sites[number].node.id()).unwrap();
        company.crash(reader);
        sleep(GLANCE).await;
        let advice = company.sites[0].get("/v1/migrations/db.a/retirement").await;
        assert!(advice["commands"][0].is_string(), "{advice}");
    });
}
