//! Serves a migration's stored documents by their hashes.

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::Extension;
use axum::extract::{Path, State};
use axum::http::header;
use axum::response::{IntoResponse, Response};
use skein_ledger::Migration;
use skein_ledger::access::forbidden;
use skein_model::hash::Hash256;
use skein_model::pages;
use skein_node_runtime::core::Core;
use skein_protocol::redaction::StoredDocument;

use super::Disclosure;
use crate::Api;
use crate::error::ApiError;
use crate::request::auth::Caller;
use crate::request::visibility::sees;

pub(crate) async fn show(
    State(api): State<Arc<Api>>,
    Extension(caller): Extension<Caller>,
    Path(hash): Path<String>,
) -> Result<Response, ApiError> {
    by_hash(&api.core, &caller, &hash).await
}

/// A document of a migration that the caller sees.
pub async fn by_hash(core: &Core, caller: &Caller, hash: &str) -> Result<Response, ApiError> {
    let hash: Hash256 = hash
        .parse()
        .map_err(|error| ApiError::invalid("the blob", format!("{error}"), "take it from a detail or report"))?;
    let what = format!("blob {hash}");
    let unknown = || ApiError::not_found(&what, "take its hash from a detail or report");
    let bytes = core.ledger.blobs().get(hash).await?.ok_or_else(unknown)?;
    let owner = core.ledger.read(|state| {
        let mut seen = state.migrations().values().filter(|one| sees(state, &caller.rights, one));
        seen.find(|one| one.documents().any(|named| named == hash)).cloned()
    });
    let (migration, stored) = match owner {
        Some(migration) => (migration, StoredDocument::Exact(bytes)),
        None => (owner_of_page(core, caller, hash).await?.ok_or_else(unknown)?, StoredDocument::PlanPage(bytes)),
    };
    let served = Disclosure::of_migration(core, &migration).await?.serve(core, caller, &what, stored).await?;
    let withheld = || forbidden(&what, "it may have values that Skein hides", "read the table's report instead");
    // A later mask changes the answer, so no browser may keep it.
    let headers = [(header::CONTENT_TYPE, "application/json"), (header::CACHE_CONTROL, "no-store")];
    Ok((headers, served.into_bytes().ok_or_else(withheld)?).into_response())
}

/// The ledger does not name the pages of plans, so this searches the plans that the caller sees. Only the largest have pages.
async fn owner_of_page(core: &Core, caller: &Caller, hash: Hash256) -> Result<Option<Migration>, ApiError> {
    let mut plans = BTreeSet::new();
    core.ledger.read(|state| {
        for migration in state.migrations().values().filter(|one| sees(state, &caller.rights, one)) {
            let own = migration.first_plan().into_iter().chain(migration.table_plan());
            plans.extend(own.map(|plan| (plan.files, plan.hash, migration.id)));
        }
    });
    while let Some((_, plan, id)) = plans.pop_last() {
        if let Some(root) = core.ledger.blobs().get(plan).await?
            && pages::named_by(&root).into_iter().any(|page| page.hash() == hash)
        {
            return Ok(core.ledger.read(|state| state.migration(id).cloned()));
        }
    }
    Ok(None)
}
