//! A report counts the requests of all nodes. In the scripted world, a batch costs one write and an inspection one listing.

use std::time::Duration;

use skein_model::data_plane::Failure;
use skein_model::problem::Code;
use skein_testing::scripted::{Call, Effect, Fault};

use crate::failures::problem;
use crate::support::browser::Browser;
use crate::support::company::Company;
use crate::support::site::{add_tables, policy, simulate};

/// Copies a table with one failed batch, slowly enough that other nodes steal batches.
async fn copy_in_fleet() -> Company {
    let company = Company::of(3).await;
    add_tables(&company.world, &["a"], 40, 3);
    company.world.fault(Fault::once(Call::RunBatch, Effect::Fail(Failure::transient(problem(Code::Io)))));
    company.world.fault(Fault::always(Call::RunBatch, Effect::Slow(Duration::from_secs(10))));
    company.sites[0].apply(&policy("")).await;
    for site in &company.sites {
        site.until_committed().await;
    }
    assert!(company.sites.iter().any(|site| site.node.stats().batches_borrowed > 0));
    company
}

#[test]
fn every_node_reports_the_traffic_of_stolen_and_failed_batches() {
    simulate(async {
        let company = copy_in_fleet().await;
        for site in &company.sites {
            let report = site.get("/v1/migrations/db.a/report").await;
            let rows = &report["traffic"]["connections"];
            assert_eq!(rows[0]["connection"], "legacy");
            assert_eq!(rows[0]["listings"], company.world.calls(Call::Inspect));
            assert_eq!(rows[1]["connection"], "lake");
            assert_eq!(rows[1]["writes"], company.world.calls(Call::RunBatch));
        }
        let site = &company.sites[0];
        let page = Browser::signed_in(site, &site.token).await.page("/console/migrations/db.a/report").await;
        assert!(page.contains(&format!("data-label=\"Writes\">{}<", company.world.calls(Call::RunBatch))), "{page}");
        assert!(page.contains("Not included: polls"), "{page}");
    });
}
