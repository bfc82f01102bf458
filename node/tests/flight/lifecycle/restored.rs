//! Data folders that go back to an older copy, and clocks that differ.

use std::time::Duration;

use serde_json::json;
use skein_ledger::cutover::CutoverStep;
use skein_ledger::tasks::Comparison;
use skein_ledger::{Phase, Standing};
use skein_model::problem::Code;
use skein_node::NodeError;
use skein_node::recovery::recover;
use skein_node_cluster::fabric::CallError;
use skein_node_cluster::ledger::LedgerError;
use skein_node_cluster::pki;
use skein_rpc::peer::{RenewRequest, Signed};
use skein_testing::scripted::{Change, ForeignCommit};
use skein_wire::Kind;
use tokio::time::{sleep, timeout};

use super::rounds::{followed, ground};
use crate::support::company::Company;
use crate::support::site::{Ground, Site, add_tables, policy, simulate, table};

const MINUTE: Duration = Duration::from_secs(60);
const HOUR_MILLIS: u64 = 3_600_000;

async fn issue_token(site: &Site, name: &str) {
    site.post("/v1/tokens", json!({ "name": name, "roles": ["viewer"] }).to_string()).await;
}

/// Cuts the power of a node's machine, and returns the time.
fn switch_off(machine: &Ground, site: Site) -> u64 {
    machine.host.storage.crash();
    machine.host.storage.restart();
    site.clock.wall_millis()
}

async fn assert_detected(site: &Site) {
    let error = timeout(MINUTE, site.node.failed()).await.expect("the restore goes unnoticed");
    assert!(matches!(error, NodeError::Ledger(LedgerError::OutdatedCopy)), "{error}");
}

#[test]
fn a_snapshot_of_a_leader_or_a_follower_rejoins_each_time_that_it_is_restored() {
    for number in [0, 2] {
        simulate(async {
            let mut company = Company::of(3).await;
            sleep(MINUTE).await;
            let machine = company.ground(number);
            let snapshot = machine.host.storage.back_up();
            let mut site = company.sites.remove(number);
            for attempt in 0..3 {
                let before = site.node.id();
                issue_token(&site, &format!("token-{attempt}")).await;
                sleep(MINUTE).await;
                let now = switch_off(&machine, site);
                machine.host.storage.restore(&snapshot);
                let restored = machine.start(now).await.unwrap();
                assert_detected(&restored).await;
                site = machine.start(switch_off(&machine, restored)).await.unwrap();
                site.until("replaced", |state| {
                    state.member(before).is_some_and(|old| old.standing == Standing::Removed)
                })
                .await;
                for _ in 0..600 {
                    assert!(company.sites[0].node.voters().len() >= 3);
                    sleep(Duration::from_millis(100)).await;
                }
                assert!(site.node.voters().contains(&site.node.id()));
                assert_eq!(site.node.digest().unwrap(), company.sites[0].node.digest().unwrap());
            }
        });
    }
}

#[test]
fn a_restored_voter_does_not_elect_a_lagging_one_that_has_heard_of_its_later_writes() {
    simulate(async {
        let mut company = Company::of(3).await;
        sleep(MINUTE).await;
        let [leader, lagging, restored] = [0, 1, 2].map(|number| company.ground(number));
        let snapshot = restored.host.storage.back_up();
        for name in ["first", "second"] {
            issue_token(&company.sites[0], name).await;
            sleep(MINUTE).await;
        }
        switch_off(&lagging, company.sites.remove(1));
        issue_token(&company.sites[0], "missed").await;
        switch_off(&leader, company.sites.remove(0));
        let now = switch_off(&restored, company.sites.remove(0));
        restored.host.storage.restore(&snapshot);

        let lagging = lagging.start(now).await.unwrap();
        let restored = restored.start(now).await.unwrap();
        assert_detected(&restored).await;
        sleep(MINUTE).await;
        assert_eq!(lagging.node.ledger().leader(), None);
        let _leader = leader.start(lagging.clock.wall_millis()).await.unwrap();
        sleep(MINUTE).await;
        assert!(lagging.get("/v1/tokens?current=true").await.to_string().contains("missed"));
    });
}

#[test]
fn a_copied_folder_elects_nobody_while_the_only_voter_that_knows_better_is_down() {
    simulate(async {
        let mut company = Company::of(3).await;
        sleep(MINUTE).await;
        let [leader, lagging, restored] = [0, 1, 2].map(|number| company.ground(number));
        switch_off(&lagging, company.sites.remove(1));
        let backup = restored.host.storage.back_up();
        for name in ["missed", "second", "third"] {
            issue_token(&company.sites[0], name).await;
        }
        switch_off(&leader, company.sites.remove(0));
        let now = switch_off(&restored, company.sites.remove(0));
        restored.host.storage.restore(&backup);
        restored.host.storage.copy_files();

        let lagging = lagging.start(now).await.unwrap();
        let mut copy = restored.start(now).await.unwrap();
        for _ in 0..4 {
            sleep(MINUTE / 4).await;
            assert_eq!(lagging.node.ledger().leader(), None);
            copy = restored.start(switch_off(&restored, copy)).await.unwrap();
        }
        let _leader = leader.start(lagging.clock.wall_millis()).await.unwrap();
        assert_detected(&copy).await;
        sleep(MINUTE).await;
        assert!(lagging.get("/v1/tokens?current=true").await.to_string().contains("missed"));
    });
}

#[test]
fn a_fleet_that_moved_to_new_disks_works_and_then_reboots_with_a_majority() {
    for size in [1, 3] {
        simulate(async {
            let mut company = Company::of(size).await;
            sleep(MINUTE).await;
            let machines: Vec<_> = (0..company.sites.len()).map(|number| company.ground(number)).collect();
            for is_move in [true, false] {
                let now = company.sites[0].clock.wall_millis();
                for machine in &machines {
                    switch_off(machine, company.sites.remove(0));
                    if is_move {
                        machine.host.storage.copy_files();
                    }
                }
                for machine in machines.iter().take(if is_move { 3 } else { 2 }) {
                    company.sites.push(machine.start(now).await.unwrap());
                }
                sleep(MINUTE).await;
                issue_token(&company.sites[0], &format!("moved-{is_move}")).await;
            }
        });
    }
}

#[test]
fn a_leader_with_a_quorum_of_its_own_confirms_a_copy_while_a_voter_is_down() {
    simulate(async {
        let mut company = Company::of(5).await;
        sleep(MINUTE).await;
        let [leader, moved] = [0, 3].map(|number| company.ground(number));
        company.crash(4);
        let now = switch_off(&moved, company.sites.remove(3));
        moved.host.storage.copy_files();
        issue_token(&company.sites[0], "missed").await;

        let copy = moved.start(now).await.unwrap();
        sleep(MINUTE / 6).await;
        // The next leader needs the copy's vote.
        switch_off(&leader, company.sites.remove(0));
        sleep(MINUTE).await;
        assert!(copy.get("/v1/tokens?current=true").await.to_string().contains("missed"));
    });
}

/// The silent voter may know that the node was restored, and that the leader has been deposed.
#[test]
fn a_restarted_voter_takes_no_entries_while_it_asks_the_other_voters() {
    simulate(async {
        let mut company = Company::of(3).await;
        sleep(MINUTE).await;
        let [silent, restarted] = [1, 2].map(|number| company.ground(number));
        switch_off(&restarted, company.sites.remove(2));
        issue_token(&company.sites[0], "missed").await;
        let now = switch_off(&silent, company.sites.remove(1));

        let site = restarted.start(now).await.unwrap();
        let has_token = || site.node.read(|state| state.access().tokens().values().any(|token| token.name == "missed"));
        sleep(std::time::Duration::from_millis(1_800)).await;
        assert!(!has_token());
        sleep(MINUTE).await;
        assert!(has_token());
    });
}

#[test]
fn no_node_rejoins_under_the_id_of_another_member() {
    simulate(async {
        let company = Company::of(3).await;
        let [signer, other, caller] = [0, 1, 2].map(|number| &company.sites[number].node);
        let csr = pki::prepare_key(company.ground(2).env(0).files.as_ref()).unwrap().request().unwrap();
        let request = RenewRequest { node: other.id(), csr };
        let answer = caller.ledger().peers().call::<_, Signed>(signer.id(), Kind::Renew, &request, MINUTE).await;
        assert!(matches!(answer, Err(CallError::Refused(problem)) if problem.code == Code::JoinRefused));
    });
}

#[test]
fn a_quiet_time_lasts_while_one_node_after_the_other_returns_with_a_fast_clock() {
    simulate(async {
        let mut company = Company::of(3).await;
        add_tables(&company.world, &["a"], 1, 3);
        let site = &company.sites[0];
        site.apply(&policy("  follow: { every: 1min, settle: 10s }\n  cutover: { quiet: 15min, timeout: 3h }")).await;
        site.until_committed().await;
        site.post("/v1/cutovers", json!({ "migrations": [site.id("a")] }).to_string()).await;
        sleep(MINUTE).await;
        site.post("/v1/cutovers/1/decision", json!({ "decision": "confirm" }).to_string()).await;
        site.until("quiet", |state| state.cutovers()[&1].step == CutoverStep::Quiet).await;

        for number in 0..3 {
            let machine = company.ground(number);
            let now = switch_off(&machine, company.sites.remove(number));
            company.sites.insert(number, machine.start(now + HOUR_MILLIS).await.unwrap());
            sleep(4 * MINUTE).await;
        }
        let step = || company.sites[0].node.read(|state| state.cutovers()[&1].step);
        assert_eq!(step(), CutoverStep::Quiet);
        sleep(4 * MINUTE).await;
        assert_eq!(step(), CutoverStep::Done);
    });
}

/// A node that was recovered from a backup which lacks the round for `change`.
async fn recovered_before(change: &Change) -> Site {
    let first = ground(2);
    let machine = Ground { host: first.host.clone(), world: first.world.clone(), config: first.config.clone() };
    let site = followed(first).await;
    sleep(MINUTE).await;
    let backup = machine.host.storage.back_up();
    site.world.change(&table("a"), change);
    sleep(5 * MINUTE).await;
    site.assert_whole("a");
    let now = switch_off(&machine, site);
    machine.host.storage.restore(&backup);
    machine.world.expect_forgotten_rounds(&table("a"));
    recover(&machine.env(now), machine.config.ledger.clone(), "a test").await.unwrap();
    let site = machine.start(now).await.unwrap();
    site.until_phase("a", Phase::Paused).await;
    sleep(MINUTE).await;
    site.assert_whole("a");
    site
}

async fn verify(site: &Site, repair: bool) -> Comparison {
    site.post("/v1/verify", json!({ "migrations": [site.id("a")], "repair": repair }).to_string()).await;
    sleep(5 * MINUTE).await;
    site.look("a", |migration| migration.verified().unwrap().result)
}

#[test]
fn a_table_with_forgotten_rounds_verifies_as_equal_and_syncs_again_after_a_repair() {
    for change in [Change::AddPartition(vec![70, 71]), Change::Append(vec![70]), Change::Replace] {
        simulate(async {
            let site = recovered_before(&change).await;
            assert_eq!(verify(&site, false).await, Comparison::Equal, "{change:?}");
            assert_eq!(verify(&site, true).await, Comparison::Equal, "{change:?}");
            site.world.change(&table("a"), &Change::AddPartition(vec![80]));
            sleep(5 * MINUTE).await;
            assert_eq!(site.world.visible(&table("a")), Some(site.world.source(&table("a"))), "{change:?}");
        });
    }
}

#[test]
fn forgotten_rounds_hide_no_change_of_either_side() {
    for commit in [Some(ForeignCommit::Insert), Some(ForeignCommit::Update), None] {
        simulate(async {
            let site = recovered_before(&Change::AddPartition(vec![70, 71])).await;
            if let Some(commit) = commit {
                site.world.commit(&table("a"), commit);
            } else {
                site.world.change(&table("a"), &Change::Replace);
            }
            assert_ne!(verify(&site, false).await, Comparison::Equal, "{commit:?}");
        });
    }
}
