//! A fleet does no work between the first start of a new release and the upgrade, or the removal, of its last member.

use std::time::Duration;

use axum::http::{Method, StatusCode};
use skein_ledger::fold::Fold;
use skein_testing::scripted::Call;
use skein_wire::Format;

use crate::support::company::Company;
use crate::support::site::{Site, add_tables, policy, simulate};

const EARLIER: Format = Format(Format::NEWEST.0 - 1);

/// Three nodes, of which the last has not been upgraded.
async fn partly_upgraded() -> Company {
    let mut company = Company::with(3, |_, config| config.reads = EARLIER).await;
    add_tables(&company.world, &["a"], 2, 3);
    for number in [0, 1] {
        company.reconfigure(number, |config| config.reads = Format::NEWEST).await;
    }
    tokio::time::sleep(Duration::from_secs(30)).await;
    company
}

async fn assert_works(site: &Site) {
    site.until("the format is raised", |state| state.format() == Format::NEWEST).await;
    site.apply(&policy("")).await;
    site.until_committed().await;
    assert_eq!(site.node.ledger().metrics().stats().snapshots, 1, "one snapshot follows the upgrade");
}

#[test]
fn a_new_fleet_has_nothing_to_upgrade_and_writes_no_snapshot() {
    simulate(async {
        let company = Company::with(3, |_, _| ()).await;
        tokio::time::sleep(Duration::from_secs(30)).await;
        for site in &company.sites {
            assert_eq!(site.node.read(Fold::format), Format::NEWEST);
            assert_eq!(site.node.ledger().metrics().stats().snapshots, 0);
        }
    });
}

#[test]
fn a_fleet_refuses_work_and_names_both_formats_until_its_last_node_is_upgraded() {
    simulate(async {
        let mut company = partly_upgraded().await;
        let site = &company.sites[0];
        let last = site.node.read(|state| state.node_label(company.sites[2].node.id()));
        let (status, refusal) = site.call(Method::POST, "/v1/policies", policy("")).await;
        assert_eq!(status, StatusCode::SERVICE_UNAVAILABLE, "{refusal}");
        for text in [refusal, site.get("/v1/status").await.to_string()] {
            for part in [
                format!("node {last} last ran"),
                format!("format {}", EARLIER.0),
                format!("format {}", Format::NEWEST.0),
            ] {
                assert!(text.contains(&part), "{part} is not in {text}");
            }
        }
        assert_eq!(company.world.calls(Call::Inspect), 0);
        assert_eq!(site.call(Method::GET, "/readyz", "").await.0, StatusCode::OK, "an orchestrator must go on");

        company.reconfigure(2, |config| config.reads = Format::NEWEST).await;
        assert_works(&company.sites[0]).await;
    });
}

#[test]
fn the_removal_of_a_node_that_never_comes_back_finishes_the_upgrade() {
    simulate(async {
        let mut company = partly_upgraded().await;
        let lost = company.sites[2].node.id();
        company.crash(2);
        let site = &company.sites[0];
        site.until("its session has expired", |state| state.active().count() == 2).await;
        assert_eq!(site.node.read(Fold::format), EARLIER);

        let (status, text) = site.call(Method::DELETE, &format!("/v1/nodes/{lost}?reason=lost"), "").await;
        assert_eq!(status, StatusCode::OK, "{text}");
        assert_works(site).await;
    });
}
