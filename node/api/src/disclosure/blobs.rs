//! Serves stored documents by their hashes.

use std::collections::BTreeSet;

use axum::extract::Path;
use axum::http::header;
use axum::response::{IntoResponse, Response};
use skein_ledger::Migration;
use skein_ledger::access::{Permission, forbidden};
use skein_model::hash::{Hash256, canonical_json};
use skein_model::pages;
use skein_model::problem::Problem;
use skein_node_runtime::core::Core;
use skein_protocol::api::ProposalBody;
use skein_protocol::redaction::StoredDocument;

use super::Disclosure;
use crate::error::ApiError;
use crate::request::auth::Caller;
use crate::request::extract::Call;
use crate::request::visibility::sees;

/// A document that the caller sees.
pub async fn show(Call(api, caller): Call, Path(hash): Path<String>) -> Result<Response, ApiError> {
    let core = &api.core;
    let hash: Hash256 = hash
        .parse()
        .map_err(|error| ApiError::invalid("the blob", format!("{error}"), "take it from a detail or report"))?;
    let what = format!("blob {hash}");
    let unknown = || ApiError::not_found(&what, "take its hash from a detail or report");
    let bytes = core.ledger.blobs().get(hash).await?.ok_or_else(unknown)?;
    let (disclosure, stored) = match owner_of(core, &caller, hash).await?.ok_or_else(unknown)? {
        Owner::Migration(migration) => {
            (Disclosure::of_migration(core, &migration).await?, StoredDocument::Exact(bytes))
        }
        Owner::Plan(migration) => (Disclosure::of_migration(core, &migration).await?, StoredDocument::PlanPage(bytes)),
        Owner::Proposal(disclosure) => (disclosure, StoredDocument::Redacted(without_exchanges(core, hash).await?)),
        // It has nothing of a table.
        Owner::AuditLog => return Ok(response(bytes)),
    };
    let served = disclosure.serve(core, &caller, &what, stored).await?;
    let withheld = || forbidden(&what, "it may have values that Skein hides", "read the table's report instead");
    Ok(response(served.into_bytes().ok_or_else(withheld)?))
}

fn response(json: Vec<u8>) -> Response {
    // A later mask changes the answer, so no browser may keep it.
    ([(header::CONTENT_TYPE, "application/json"), (header::CACHE_CONTROL, "no-store")], json).into_response()
}

/// The calls to a model can have rows, so only the proposal's own route shows them.
async fn without_exchanges(core: &Core, hash: Hash256) -> Result<Vec<u8>, Problem> {
    let mut body: ProposalBody = core.document("the proposal", hash).await?;
    body.exchanges.clear();
    let json = canonical_json(&body).map_err(|error| Problem::bug("the proposal", error.to_string()))?;
    Ok(json.into_bytes())
}

/// The thing that names a blob.
enum Owner {
    Migration(Box<Migration>),
    /// The blob is a page of this migration's plan.
    Plan(Box<Migration>),
    Proposal(Disclosure),
    AuditLog,
}

/// A blob's owner, if the caller sees it.
async fn owner_of(core: &Core, caller: &Caller, hash: Hash256) -> Result<Option<Owner>, ApiError> {
    let named = core.ledger.read(|state| {
        if state.audit().sealed().iter().any(|sealed| sealed.blob == hash) {
            return caller.rights.has_for_all(Permission::Administer).then_some(Owner::AuditLog);
        }
        for (number, record) in state.proposals() {
            let made = &record.made;
            if made.body == Some(hash) && caller.rights.cover(&made.team) {
                return Some(Owner::Proposal(Disclosure::new(
                    core,
                    &made.team,
                    &made.policy,
                    format!("proposal {number}"),
                )));
            }
        }
        let mut seen = state.migrations().values().filter(|one| sees(state, &caller.rights, one));
        seen.find(|one| one.documents().any(|named| named == hash)).cloned().map(Box::new).map(Owner::Migration)
    });
    match named {
        Some(owner) => Ok(Some(owner)),
        None => owner_of_page(core, caller, hash).await,
    }
}

/// The ledger does not name pages, so this searches the tables that the caller sees. Only the largest have pages.
async fn owner_of_page(core: &Core, caller: &Caller, hash: Hash256) -> Result<Option<Owner>, ApiError> {
    let mut tables: BTreeSet<_> = core.ledger.read(|state| {
        let seen = state.migrations().values().filter(|one| sees(state, &caller.rights, one));
        seen.map(|one| (one.first_plan().map(|plan| plan.files), one.id)).collect()
    });
    let blobs = core.ledger.blobs();
    while let Some((_, id)) = tables.pop_last() {
        let Some(migration) = core.ledger.read(|state| state.migration(id).cloned().map(Box::new)) else { continue };
        let plans: BTreeSet<Hash256> =
            migration.first_plan().into_iter().chain(migration.table_plan()).map(|plan| plan.hash).collect();
        for plan in plans {
            if let Some(root) = blobs.get(plan).await?
                && pages::named_by(&root).into_iter().any(|page| page.hash() == hash)
            {
                return Ok(Some(Owner::Plan(migration)));
            }
        }
        let documents: Vec<Hash256> = migration.documents().collect();
        if blobs.with_parts(documents).await?.contains(&hash) {
            return Ok(Some(Owner::Migration(migration)));
        }
    }
    Ok(None)
}
