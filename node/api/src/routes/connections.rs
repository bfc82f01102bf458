//! The routes of connections: their tables, checks, assessments and usage.

use skein_ledger::access::Permission;
use skein_protocol::assess::Assessment;

use super::{Media, Route, of};
use crate::handlers::migrations::usage;
use crate::handlers::{assessments, connections, reports};

pub(super) fn of_connections() -> Vec<Route> {
    vec![
        Route::get("/v1/connections", "Connections that policies can name, without their secrets", connections::list)
        .needs(Permission::Operate),
        Route::get("/v1/connections/{name}/tables", "Tables that a connection listed within the last half minute, and the policies that migrate them", connections::tables)
        .needs(Permission::Operate),
        Route::post("/v1/connections/{name}/check", "Tries each step that a migration needs of a connection, on every node; each writes and removes one file in the lake", connections::check)
        .needs(Permission::Administer),
        Route::post("/v1/connections/{name}/assessment", "Start an assessment of the tables that the caller may see; this node keeps the result in memory", assessments::post),
        Route::get("/v1/connections/{name}/assessment", "The progress of the caller's last assessment", assessments::progress)
            .needs(Permission::Operate),
        Route::get("/v1/connections/{name}/assessment.json", "The result of the caller's last assessment", assessments::show).answer(Media::Json(of::<Assessment>))
            .needs(Permission::Operate),
        Route::get("/v1/connections/{name}/assessment.csv", "The tables of the caller's last assessment, as CSV", assessments::table).answer(Media::Text(reports::CSV))
            .needs(Permission::Operate),
    ]
}

pub(super) fn of_usage() -> Vec<Route> {
    vec![
        Route::get("/v1/usage", "The imported query histories", usage::list).needs(Permission::Operate),
        Route::post(
            "/v1/connections/{name}/usage",
            "Import a CSV file of table, reader, count and last_read; for operators of all teams",
            usage::post,
        )
        .body(Media::File("text/csv")),
        Route::delete(
            "/v1/connections/{name}/usage",
            "Forget an import, and list the remaining ones; for operators of all teams",
            usage::delete,
        )
        .needs(Permission::Operate),
        Route::get(
            "/v1/migrations/{id}/usage",
            "The readers of a migration's old table, by the imported query histories",
            usage::show,
        ),
    ]
}
