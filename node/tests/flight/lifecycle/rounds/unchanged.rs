//! The shortcut of a repeated copy never passes a table that a sync would stop.

use serde_json::json;
use skein_testing::scripted::Change;

use crate::lifecycle::stale_hosts::followed_table;
use crate::support::site::{Site, simulate, table};

/// Syncs the table, so that its index has the source's definition.
async fn sync(site: &Site) {
    let id = site.id("a");
    site.post("/v1/sync", json!({ "migrations": [id] }).to_string()).await;
    site.until("the sync is answered", |state| {
        let following = state.migration(id).unwrap().following.as_ref();
        following.is_some_and(|following| following.syncs_answered > 0)
    })
    .await;
    site.until_at_rest().await;
}

async fn is_unchanged(site: &Site) -> bool {
    site.post("/v1/unchanged", json!({ "migrations": [site.id("a")] }).to_string()).await != json!([])
}

#[test]
fn a_table_that_a_second_node_could_see_differently_is_left_to_the_sync() {
    simulate(async {
        let (company, hosts) = followed_table().await;
        let owner = &company.sites[hosts[0]];
        sync(owner).await;
        assert!(!is_unchanged(owner).await);
    });
}

#[test]
fn an_outline_has_the_source_of_the_plan_and_is_not_plain_after_a_round() {
    simulate(async {
        let (company, hosts) = followed_table().await;
        let owner = &company.sites[hosts[0]];
        let id = owner.id("a");
        let plan = owner.look("a", |migration| migration.first_plan().unwrap().hash);
        let source = &owner.get(&format!("/v1/blobs/{plan}")).await["source"];
        company.world.change(&table("a"), &Change::AddPartition(vec![100]));
        owner.until("a round has ended", |state| state.migration(id).unwrap().round_count() > 0).await;
        owner.until_at_rest().await;

        let outlines = owner.post("/v1/outlines", json!({ "migrations": [id] }).to_string()).await;
        assert_eq!(outlines, json!([{ "migration": id, "sources": [["db.a", source["location"]]], "isPlain": false }]));
    });
}
