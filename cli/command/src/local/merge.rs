//! The steps of `copy` and `compare` that differ for a merge.

use std::collections::BTreeMap;

use anyhow::{Result, bail};
use serde_json::{Value, json};
use skein_model::ids::TableName;
use skein_model::plan::Planned;
use skein_protocol::api::{MigrationRow, PlannedDataset};

use crate::client::Client;

/// The sources of a migration. Its row names only the first source of a merge.
pub(super) fn sources_of(client: &Client, row: &MigrationRow) -> Result<Vec<TableName>> {
    let mut sources = vec![row.dataset.clone()];
    // A round that has stopped before its plan leaves the row without a strategy.
    if row.strategy.as_deref().is_none_or(|strategy| strategy == "merge") {
        let detail = client.migration(row.id)?;
        sources.extend(detail.merged.into_iter().filter(|source| *source != row.dataset));
    }
    Ok(sources)
}

/// The location of each table that is the only source of its plan.
pub(super) fn locations_of_whole_sources(planned: &[PlannedDataset]) -> BTreeMap<TableName, String> {
    let mut locations = BTreeMap::new();
    for one in planned {
        if let Planned::Ready(plan) = &one.planned
            && let [only] = plan.sources()
        {
            locations.insert(only.dataset.clone(), only.location.clone());
        }
    }
    locations
}

/// Lets the policy of a migration serve for its comparison. The keys that it removes do not decide which rows a table has.
pub(super) fn make_comparison(spec: &mut Value, name: &str) -> Result<()> {
    if spec["strategy"] == "merge" {
        bail!(
            "{name} has `strategy: merge`, and a comparison has one source for each table\nnext: a merge that Skein made is proved by `skein copy --verify`"
        );
    }
    if let Some(keys) = spec.as_object_mut() {
        keys.retain(|key, _| !["follow", "verify", "cutover", "spark"].contains(&key.as_str()));
    }
    spec["strategy"] = json!("compare");
    Ok(())
}
