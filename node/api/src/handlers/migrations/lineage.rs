//! A migration's OpenLineage events, and the state of the data catalogs' outboxes.

use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, State};
use serde_json::Value;
use skein_node_config::{DataCatalog, DataCatalogKind};
use skein_node_runtime::core::Core;
use skein_protocol::lineage::DataCatalogRow;

use super::Api;
use crate::error::JsonResult;
use crate::request::extract::Call;

/// The events, the oldest first.
///
/// # Errors
/// When the caller sees no such migration, or one of its documents cannot be read.
pub async fn events(Call(api, caller): Call, Path(name): Path<String>) -> JsonResult<Vec<Value>> {
    let migration = super::seen(&api, &caller, &name)?;
    Ok(Json(skein_node_runtime::data_catalogs::lineage(&api.core, &migration).await?))
}

pub(crate) async fn list_catalogs(State(api): State<Arc<Api>>) -> Json<Vec<DataCatalogRow>> {
    Json(catalogs(&api.core))
}

/// The configured data catalogs. Their counts and failures are of all teams' tables.
#[must_use]
pub fn catalogs(core: &Core) -> Vec<DataCatalogRow> {
    let row = |catalog: &DataCatalog| {
        core.ledger.read(|state| {
            let queue = state.exports().get(&catalog.name);
            DataCatalogRow {
                name: catalog.name.clone(),
                kind: if matches!(catalog.kind, DataCatalogKind::DataHub(_)) { "datahub" } else { "openlineage" }
                    .to_owned(),
                sent: queue.map_or(0, |queue| queue.sent),
                waiting: queue.map_or(0, |queue| queue.waiting.len() as u64),
                failure: queue.and_then(|queue| queue.failure.clone()),
                lost: queue.map_or(0, |queue| queue.lost),
                loss: queue.and_then(|queue| queue.loss.clone()),
            }
        })
    };
    core.config.data_catalogs.iter().map(row).collect()
}
