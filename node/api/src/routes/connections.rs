//! The routes of connections: their tables, checks, assessments and usage.

use axum::routing::{delete, get, post};
use skein_ledger::access::Permission;
use skein_model::connection::{CheckOptions, CheckStep};
use skein_protocol::api::{ConnectionRow, Page, SourceTable, TableFilter};
use skein_protocol::assess::{AssessProgress, AssessRequest, Assessment};
use skein_protocol::usage::{TableUsage, UsageForgetQuery, UsageImportQuery, UsageImportRow};

use super::{Media, Route, json, of};
use crate::handlers::migrations::usage;
use crate::handlers::{assessments, connections, reports};

pub(super) fn of_connections() -> Vec<Route> {
    vec![
        Route::get(
            "/v1/connections",
            "Connections that policies can name, without their secrets",
            json::<Vec<ConnectionRow>>(),
            get(connections::list),
        )
        .needs(Permission::Operate),
        Route::get(
            "/v1/connections/{name}/tables",
            "Tables that a connection listed within the last half minute, and the policies that migrate them",
            json::<Page<SourceTable>>(),
            get(connections::tables),
        )
        .query(of::<TableFilter>)
        .needs(Permission::Operate),
        Route::post(
            "/v1/connections/{name}/check",
            "Tries each step that a migration needs of a connection, on every node; each writes and removes one file in the lake",
            (json::<CheckOptions>(), json::<Vec<CheckStep>>()),
            post(connections::check),
        )
        .needs(Permission::Administer),
        Route::post(
            "/v1/connections/{name}/assessment",
            "Start an assessment of the tables that the caller may see; this node keeps the result in memory",
            (json::<AssessRequest>(), json::<AssessProgress>()),
            post(assessments::post),
        ),
        Route::get("/v1/connections/{name}/assessment", "The progress of the caller's last assessment", json::<AssessProgress>(), get(assessments::progress))
            .needs(Permission::Operate),
        Route::get("/v1/connections/{name}/assessment.json", "The result of the caller's last assessment", json::<Assessment>(), get(assessments::show))
            .needs(Permission::Operate),
        Route::get("/v1/connections/{name}/assessment.csv", "The tables of the caller's last assessment, as CSV", Media::Text(reports::CSV), get(assessments::table))
            .needs(Permission::Operate),
    ]
}

pub(super) fn of_usage() -> Vec<Route> {
    vec![
        Route::get("/v1/usage", "The imported query histories", json::<Vec<UsageImportRow>>(), get(usage::list))
            .needs(Permission::Operate),
        Route::post(
            "/v1/connections/{name}/usage",
            "Import a CSV file of table, reader, count and last_read; for operators of all teams",
            (Media::File("text/csv"), json::<UsageImportRow>()),
            post(usage::post),
        )
        .query(of::<UsageImportQuery>),
        Route::delete(
            "/v1/connections/{name}/usage",
            "Forget an import, and list the remaining ones; for operators of all teams",
            json::<Vec<UsageImportRow>>(),
            delete(usage::delete),
        )
        .query(of::<UsageForgetQuery>)
        .needs(Permission::Operate),
        Route::get(
            "/v1/migrations/{id}/usage",
            "The readers of a migration's old table, by the imported query histories",
            json::<TableUsage>(),
            get(usage::show),
        ),
    ]
}
