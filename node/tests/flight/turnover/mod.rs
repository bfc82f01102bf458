//! Nodes that come and go: documents, voters and sessions hold, and no table uses up its attempts.

mod certificates;

use std::time::Duration;

use axum::http::{Method, StatusCode};
use skein_decisions::round::Settled;
use skein_ledger::following::Lag;
use skein_ledger::{Answer, Entry, Phase, State};
use skein_model::data_plane::Failure;
use skein_model::problem::{Code, Problem};
use skein_node_config::FleetConfig;
use skein_testing::scripted::{Call, Effect, Fault};
use tokio::time::{Instant, sleep, timeout};

use crate::support::company::{Company, at};
use crate::support::site::{Site, add_tables, policy, simulate};

/// Any failure that counts quarantines the table.
const ONE_ATTEMPT: &str = "  run: { attempts: 1 }";

async fn plan_tables(company: &Company) -> Vec<String> {
    let tables: Vec<String> = (0..20).map(|number| format!("t{number}")).collect();
    add_tables(&company.world, &tables.iter().map(String::as_str).collect::<Vec<_>>(), 1, 1);
    company.sites[0].apply(&policy("  approval: { required: true }")).await;
    company.sites[0].until("all are planned", |state| state.count(Phase::Approval) == tables.len()).await;
    tables
}

async fn publish(site: &Site, tables: &[String]) {
    for table in tables {
        site.approve(table).await;
    }
    site.until_committed().await;
    tables.iter().for_each(|table| site.assert_whole(table));
}

#[test]
fn plans_survive_when_every_node_that_stored_them_leaves_for_good() {
    for voters in [1, 3] {
        simulate(async {
            let mut company = Company::of(voters).await;
            let tables = plan_tables(&company).await;
            for _ in 0..voters {
                company.grow().await;
            }
            company.fabric.links().set_latency(Duration::from_millis(100), Duration::from_millis(120));
            for _ in 0..voters {
                company.stop(0).await;
            }
            publish(&company.sites[0], &tables).await;
        });
    }
}

#[test]
fn a_node_that_stops_gives_its_documents_to_learners_before_they_vote() {
    simulate(async {
        let mut company = Company::of(1).await;
        company.grow().await;
        let tables = plan_tables(&company).await;
        company.grow().await;
        sleep(Duration::from_secs(10)).await;
        assert!(!holds_all(&company.sites[2]).await);
        company.stop(1).await;
        assert!(holds_all(&company.sites[1]).await);
        company.stop(0).await;
        let heir = &company.sites[0];
        sleep(Duration::from_secs(10)).await;
        assert_eq!(heir.node.stats().documents_fetched, 0);
        publish(heir, &tables).await;
    });
}

#[test]
fn the_other_nodes_keep_their_batches_when_the_leader_dies() {
    // A split vote takes longer than this, and then the nodes are right to stop.
    const ONE_BALLOT: Duration = Duration::from_millis(2800);
    let mut prompt_elections = 0;
    // The leader dies at different moments between two heartbeats.
    for delay_millis in [0, 200, 400, 600, 800] {
        simulate(async {
            let mut company = Company::with(3, |_, config| {
                config.slots = 1;
                config.fleet.as_mut().unwrap().session_millis = FleetConfig::default().session_millis;
            })
            .await;
            add_tables(&company.world, &["a", "b", "c", "d", "e", "f"], 1, 1);
            company.world.fault(Fault::always(Call::RunBatch, Effect::Slow(Duration::from_secs(60))));
            company.sites[0].apply(&policy("")).await;
            company.sites[0].until("each node runs a batch", |state| state.count(Phase::Execution) == 3).await;
            sleep(Duration::from_millis(delay_millis)).await;
            assert!(company.sites[0].node.leads());
            company.crash(0);
            let died = Instant::now();
            let election = async {
                while !company.sites.iter().any(|site| site.node.leads()) {
                    sleep(Duration::from_millis(10)).await;
                }
                died.elapsed()
            };
            let proposal = company.sites[0].node.ledger().propose(Entry::PreparationStarted(Vec::new()), "test");
            let (elected_after, answer) = tokio::join!(timeout(Duration::from_secs(30), election), proposal);
            let elected_after = elected_after.unwrap();
            answer.unwrap();
            assert!(died.elapsed() < elected_after + Duration::from_secs(1), "the proposal waited for the dead node");
            if elected_after >= ONE_BALLOT {
                return;
            }
            prompt_elections += 1;
            company.sites[0].until("the dead node has expired", |state| state.active().count() == 2).await;
            for site in &company.sites {
                let stats = site.node.stats();
                assert_eq!((stats.batches_started, stats.aborted), (1, 0), "after {delay_millis} ms");
            }
        });
    }
    assert!(prompt_elections >= 3, "{prompt_elections}");
}

/// Whether a node's own disk has every document that its state refers to.
async fn holds_all(site: &Site) -> bool {
    let stored = site.node.ledger().blobs().hashes().await.unwrap();
    let documents = site.node.ledger().blobs().with_parts(site.node.read(State::documents)).await.unwrap();
    documents.iter().all(|document| stored.contains(document))
}

/// One voter, which is going to promote the next two nodes that join.
async fn founder_of_three() -> Company {
    let mut company = Company::with(1, |_, config| config.fleet.as_mut().unwrap().voters = 3).await;
    company.voters = 3;
    company
}

#[test]
fn plans_survive_the_death_of_the_founder_just_after_two_more_nodes_vote() {
    simulate(async {
        let mut company = founder_of_three().await;
        let tables = plan_tables(&company).await;
        company.grow().await;
        company.grow().await;
        let has_three_voters = |site: &Site| site.node.voters().len() == 3 && !site.node.is_changing_voters();
        poll_until("three nodes vote", || company.sites.iter().all(has_three_voters)).await;
        company.crash(0);
        company.sites[0].until("the founder has expired", |state| state.active().count() == 2).await;
        publish(&company.sites[0], &tables).await;
    });
}

#[test]
fn a_document_that_was_stored_before_a_change_of_voters_reaches_them_before_its_entry() {
    simulate(async {
        let mut company = founder_of_three().await;
        add_tables(&company.world, &["a"], 1, 1);
        company.sites[0].apply(&policy("  follow: { every: 1h, settle: 1s }")).await;
        company.sites[0].until_committed().await;
        let ledger = company.sites[0].node.ledger().clone();
        let settled = ledger.blobs().put(serde_json::to_vec(&Settled::default()).unwrap()).await.unwrap();
        company.grow().await;
        company.grow().await;
        let founder = &company.sites[0];
        poll_until("three nodes vote", || founder.node.voters().len() == 3 && !founder.node.is_changing_voters()).await;

        let fence = founder.look("a", |migration| migration.fence());
        let entry = Entry::RoundOpened { fence, settled, polled_at: founder.clock.wall_millis(), lag: Lag::default() };
        assert_eq!(ledger.propose(entry, "a slow poll").await.unwrap().1, Answer::Applied);
        let mut holders = 0;
        for site in &company.sites {
            holders += usize::from(site.node.ledger().blobs().has(settled).await.unwrap());
        }
        assert!(holders >= 2, "{holders} of 3 voters hold the document");
    });
}

fn runs_a_batch(state: &State) -> bool {
    state.migrations().values().any(|migration| migration.running() > 0)
}

#[test]
fn a_batch_that_is_given_up_while_the_fleet_has_no_quorum_uses_up_no_attempt() {
    simulate(async {
        let company = Company::of(3).await;
        add_tables(&company.world, &["a"], 1, 1);
        company.world.fault(Fault::once(Call::RunBatch, Effect::Slow(Duration::from_secs(5))));
        let site = &company.sites[0];
        site.apply(&policy(ONE_ATTEMPT)).await;
        site.until("a batch runs", runs_a_batch).await;
        (0..3).for_each(|number| company.fabric.links().cut_both(at(number), at((number + 1) % 3)));
        sleep(Duration::from_secs(60)).await;
        company.fabric.links().heal_all();
        site.until_committed().await;
        site.assert_whole("a");
        let started: u64 = company.sites.iter().map(|site| site.node.stats().batches_started).sum();
        assert!(started > 1, "no batch was given up");
    });
}

#[test]
fn a_node_without_a_quorum_serves_reports_but_no_rows() {
    simulate(async {
        let company = Company::of(3).await;
        add_tables(&company.world, &["a"], 1, 1);
        let site = &company.sites[0];
        site.apply(&policy("")).await;
        site.until_committed().await;
        site.get("/v1/migrations/db.a/report").await;
        (1..3).for_each(|number| company.fabric.links().cut_both(at(0), at(number)));
        sleep(Duration::from_secs(60)).await;
        let (status, answer) = site.call(Method::GET, "/v1/migrations/db.a/preview", "").await;
        assert_eq!(status, StatusCode::SERVICE_UNAVAILABLE, "{answer}");
        assert!(answer.contains("cannot record the read"), "{answer}");
        site.get("/v1/migrations/db.a/report").await;
    });
}

#[test]
fn work_that_fails_for_the_state_of_its_node_uses_up_no_attempt() {
    simulate(async {
        let site = Site::with_tables(&["a"], 1, 1).await;
        for call in [Call::RunBatch, Call::Stage] {
            for code in [Code::NoSession, Code::ShuttingDown, Code::LedgerUnavailable] {
                let failure = Failure::transient(Problem::new(code, "the node", "it cannot act", "nothing"));
                site.world.fault(Fault::once(call, Effect::Fail(failure)));
            }
        }
        site.apply(&policy(ONE_ATTEMPT)).await;
        site.until_committed().await;
        site.assert_whole("a");
    });
}

#[test]
fn a_plan_survives_the_death_of_the_node_that_has_just_made_it() {
    simulate(async {
        let mut company = Company::of(3).await;
        add_tables(&company.world, &["a"], 1, 1);
        company.sites[0].apply(&policy("  approval: { required: true }")).await;
        company.sites[0].until_phase("a", Phase::Approval).await;
        let owner = company.sites[0].look("a", |migration| migration.owner);
        company.crash(company.sites.iter().position(|site| site.node.id() == owner).unwrap());
        let site = &company.sites[0];
        site.until("another node owns it", |state| state.migrations().values().all(|one| one.owner != owner)).await;
        site.approve("a").await;
        site.until("it has ended", |state| state.migrations().values().all(|one| one.phase.is_end())).await;
        assert_eq!(site.phase("a"), Phase::Committed);
    });
}

async fn poll_until(what: &str, holds: impl Fn() -> bool) {
    let polling = async {
        while !holds() {
            sleep(Duration::from_millis(10)).await;
        }
    };
    timeout(Duration::from_secs(120), polling).await.unwrap_or_else(|_| panic!("never: {what}"));
}

#[test]
fn a_change_of_voters_that_is_interrupted_between_its_two_entries_is_completed() {
    simulate(async {
        let mut company = founder_of_three().await;
        company.grow().await;
        company.grow().await;
        let links = company.fabric.links();
        links.set_latency(Duration::from_millis(50), Duration::from_millis(50));
        let founder = &company.sites[0].node;
        poll_until("the change begins", || founder.is_changing_voters()).await;
        links.partition(&[at(0)], &[at(1), at(2)]);
        sleep(Duration::from_secs(15)).await;
        assert!(founder.is_changing_voters());
        links.heal_all();
        poll_until("the change ends", || !founder.is_changing_voters() && founder.voters().len() == 3).await;
    });
}

#[test]
fn a_new_session_does_not_expire_before_its_first_heartbeat() {
    simulate(async {
        let mut company = Company::of(1).await;
        sleep(Duration::from_secs(60)).await;
        company.fabric.links().set_latency(Duration::from_millis(150), Duration::from_millis(150));
        company.grow().await;
        sleep(Duration::from_secs(10)).await;
        assert_eq!(company.sites[0].node.stats().sessions_expired, 0);
    });
}

#[test]
fn three_voters_stay_during_a_long_reboot_and_become_one_when_the_node_is_removed() {
    simulate(async {
        let mut company = Company::of(3).await;
        let stopped = company.sites[2].node.id();
        company.stop(2).await;
        sleep(Duration::from_secs(120)).await;
        let founder = &company.sites[0].node;
        assert_eq!(founder.voters().len(), 3);

        let removal = Entry::MemberRemoved { node: stopped, reason: "sold".to_owned() };
        founder.ledger().propose(removal, "test").await.unwrap();
        poll_until("one node votes", || founder.voters().len() == 1).await;
    });
}
