//! The rounds of a published table.

use axum::Json;
use axum::extract::Path;
use skein_decisions::index::RoundRecord;
use skein_model::hash::Hash256;
use skein_node_runtime::published::documents;
use skein_protocol::api::{RoundRow, RoundsQuery};

use super::{Api, ApiError, Caller, Disclosure, Params, seen};
use crate::error::JsonResult;
use crate::request::extract::Call;

pub(crate) async fn list(
    Call(api, caller): Call,
    Path(name): Path<String>,
    Params(query): Params<RoundsQuery>,
) -> JsonResult<Vec<RoundRow>> {
    newest(&api, &caller, &name, query.limit.map_or(usize::MAX, |limit| limit as usize)).await.map(Json)
}

/// The newest rounds of a migration, the newest first.
///
/// # Errors
/// When the caller sees no such migration, or a record cannot be read.
pub async fn newest(api: &Api, caller: &Caller, name: &str, limit: usize) -> Result<Vec<RoundRow>, ApiError> {
    let migration = seen(api, caller, name)?;
    let blobs: Vec<Hash256> =
        migration.following.iter().flat_map(|one| one.records.iter().rev()).take(limit).copied().collect();
    let records: Vec<RoundRecord> = documents(&api.core, "a round's record", blobs.clone()).await?;
    let rows: Vec<RoundRow> =
        blobs.into_iter().zip(records).map(|(blob, record)| RoundRow::of(migration.id, blob, record)).collect();
    let disclosure = Disclosure::of_migration(&api.core, &migration).await?;
    Ok(disclosure.serve(&api.core, caller, "the rounds", rows).await?)
}
