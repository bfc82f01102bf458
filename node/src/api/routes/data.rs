//! The routes of anomalies and lineage.

use axum::routing::{get, post};
use serde_json::Value;
use skein_protocol::access::Permission;
use skein_protocol::api::{Anomalies, ExpectRequest};
use skein_protocol::lineage::DataCatalogRow;

use super::{Route, json};
use crate::api::handlers::migrations::{anomalies, lineage};

pub(super) fn of_data() -> Vec<Route> {
    vec![
        Route::get(
            "/v1/migrations/{id}/anomalies",
            "The partitions of a table that are unlike its history, by cause",
            json::<Anomalies>(),
            get(anomalies::show),
        ),
        Route::post(
            "/v1/migrations/{id}/anomalies",
            "Mark findings as expected, or take that back; a table that they hold is resumed",
            (json::<ExpectRequest>(), json::<Anomalies>()),
            post(anomalies::post),
        ),
        Route::get(
            "/v1/migrations/{id}/lineage",
            "A migration's OpenLineage run events, the oldest first",
            json::<Vec<Value>>(),
            get(lineage::events),
        ),
        Route::get(
            "/v1/data-catalogs",
            "The configured data catalogs, and how many updates wait for each",
            json::<Vec<DataCatalogRow>>(),
            get(lineage::list_catalogs),
        )
        .needs(Permission::Administer),
    ]
}
