//! Every node names the fleet's bottleneck while the work runs.

use std::time::Duration;

use skein_model::data_plane::activity::Activity;
use skein_protocol::api::{BottleneckCause, FleetBottleneck};
use skein_testing::scripted::{Call, Effect, Fault};
use tokio::time::sleep;

use crate::support::browser::{Browser, token};
use crate::support::company::Company;
use crate::support::site::{Site, add_tables, policy, simulate};

const A_WHILE: Duration = Duration::from_secs(30);
/// No call that takes this long ends during a test.
const AN_HOUR: Duration = Duration::from_secs(3600);

async fn work_with(company: &Company, call: Call, effect: Effect) {
    let names: Vec<String> = (0..16).map(|number| format!("t{number}")).collect();
    add_tables(&company.world, &names.iter().map(String::as_str).collect::<Vec<_>>(), 1, 1);
    company.world.fault(Fault::always(call, effect));
    company.sites[0].apply(&policy("")).await;
    sleep(A_WHILE).await;
}

async fn expect(site: &Site, cause: BottleneckCause, words: &str) -> FleetBottleneck {
    let found: FleetBottleneck = serde_json::from_value(site.get("/v1/fleet/bottleneck").await).unwrap();
    assert!(found.cause == cause && found.summary.contains(words), "{found:#?}");
    found
}

#[test]
fn a_throttled_source_is_named_by_every_node_before_any_batch_ends() {
    simulate(async {
        let company = Company::with(3, |_, config| config.connection_limits = [("legacy".into(), 1)].into()).await;
        work_with(&company, Call::RunBatch, Effect::WaitFor(Activity::ReadLimit, AN_HOUR)).await;
        for site in &company.sites {
            let found = expect(site, BottleneckCause::ReadLimit, "`limits.bytesPerSecond.legacy`").await;
            assert!(found.silent.is_empty() && found.shares[0].slot_seconds > 150, "{found:#?}");
        }
        let site = &company.sites[0];
        let ready = site.node.read(|state| state.ids_in_phase(skein_ledger::Phase::Ready).next().unwrap());
        let detail = site.get(&format!("/v1/migrations/{ready}")).await;
        assert!(detail["waitsFor"].as_str().unwrap().contains("connection legacy allows 1 batch"), "{detail}");
    });
}

#[test]
fn a_slow_catalog_is_named_in_the_console_but_not_to_another_team() {
    simulate(async {
        let company = Company::of(1).await;
        work_with(&company, Call::Register, Effect::Slow(Duration::from_secs(20))).await;
        let site = &company.sites[0];
        expect(site, BottleneckCause::Catalog, "the catalog of lake").await;
        let operator = Browser::signed_in(site, &site.token).await;
        let stranger = Browser::signed_in(site, &token(site, "sam", &["viewer"], Some("others")).await).await;
        for page in ["/console", "/console/fleet"] {
            assert!(operator.page(page).await.contains("catalog of lake"), "{page}");
            assert!(!stranger.page(page).await.contains("catalog of lake"), "{page}");
        }
    });
}

#[test]
fn too_few_slots_are_named_only_while_cores_are_idle() {
    for (slots, cause, words) in
        [(1, BottleneckCause::Slots, "raise `node.slots`"), (4, BottleneckCause::Cpu, "add cores")]
    {
        simulate(async {
            let company = Company::with(1, |_, config| config.slots = slots).await;
            work_with(&company, Call::RunBatch, Effect::Slow(Duration::from_secs(20))).await;
            let site = &company.sites[0];
            expect(site, cause, words).await;
            company.world.heal();
            site.until_committed().await;
            expect(site, BottleneckCause::Idle, "Idle").await;
        });
    }
}

#[test]
fn nodes_that_do_not_report_are_named_and_the_others_still_count() {
    simulate(async {
        let mut company = Company::of(3).await;
        work_with(&company, Call::RunBatch, Effect::WaitFor(Activity::Source, AN_HOUR)).await;
        let found = expect(&company.sites[1], BottleneckCause::Source, "the source legacy").await;
        assert_eq!(found.silent, []);
        company.crash(1);
        let found = expect(&company.sites[1], BottleneckCause::Source, "the source legacy").await;
        assert!(found.note.unwrap().contains("did not answer"));
    });
}
