//! The routes of anomalies, lineage and consumers.

use skein_ledger::access::Permission;

use super::Route;
use crate::handlers::migrations::{anomalies, consumers, lineage, repositories};

pub(super) fn of_data() -> Vec<Route> {
    vec![
        Route::get(
            "/v1/migrations/{id}/anomalies",
            "The partitions of a table that are unlike its history, by cause",
            anomalies::show,
        ),
        Route::post(
            "/v1/migrations/{id}/anomalies",
            "Mark findings as expected, or take that back; a table that they hold is resumed",
            anomalies::post,
        ),
        Route::get(
            "/v1/migrations/{id}/lineage",
            "A migration's OpenLineage run events, the oldest first",
            lineage::events,
        ),
        Route::get(
            "/v1/data-catalogs",
            "The configured data catalogs, and how many updates wait for each",
            lineage::list_catalogs,
        )
        .needs(Permission::Administer),
        Route::get(
            "/v1/policies/{name}/mapping",
            "The old and new names, columns and partitions of a policy's tables, and its views",
            consumers::mapping,
        ),
        Route::get(
            "/v1/policies/{name}/consumers",
            "The last scan of each repository for code that uses a policy's tables",
            consumers::of_policy,
        ),
        Route::post(
            "/v1/policies/{name}/consumers",
            "Record the scan of a repository, or forget the repository",
            consumers::report,
        ),
        Route::post(
            "/v1/policies/{name}/rewrites",
            "Ask the agent's model to rewrite a statement; nothing is recorded",
            consumers::rewrite,
        ),
        Route::get(
            "/v1/policies/{name}/repositories",
            "The repositories that the fleet follows for a policy, with their commits, pull requests and questions",
            repositories::list,
        ),
        Route::post(
            "/v1/policies/{name}/answers",
            "Answer a question about the code of a followed repository",
            repositories::post_answer,
        ),
        Route::get("/v1/migrations/{id}/consumers", "The code that uses a table, by repository", consumers::show),
    ]
}
