//! Shows what applying a policy would do, dataset by dataset, as lines of JSON. Neither the ledger nor a target is written to.
//!
//! `planning` selects the datasets, `dataset` plans one of them, and `lines` puts the answer together. The answer is a lazy stream:
//! only a few datasets are inspected ahead of the caller's reading, and the work ends when the caller disconnects.

mod dataset;
pub mod diffs;
mod lines;
mod planning;

use std::convert::Infallible;

use axum::body::{Body, Bytes};
use axum::http::header;
use axum::response::{IntoResponse, Response};
use futures::stream::StreamExt;
use skein_protocol::api::{PlanLine, PlanQuery};

use super::policies::document;
use crate::error::ApiError;
use crate::request::extract::{Call, Params};
use crate::request::headers::JSON_LINES;
pub(crate) use dataset::shown;
pub use lines::add;
pub use planning::Planning;

pub(crate) async fn plan(
    Call(api, caller): Call,
    Params(query): Params<PlanQuery>,
    body: Body,
) -> Result<Response, ApiError> {
    let (policy, _) = document(&api.core, body).await?;
    let mut planning = Planning::of(&api.core, &caller, policy).await?;
    planning.is_sampled = query.sample;
    planning.has_pages = query.pages;
    let unused_masks = planning.unused_masks().await?;
    let published = planning.published().await;
    let body = lines::answer(planning, published, unused_masks, &query).map(|line| Ok::<_, Infallible>(encoded(&line)));
    Ok(([(header::CONTENT_TYPE, JSON_LINES)], Body::from_stream(body)).into_response())
}

/// The status has been sent already, so an error becomes a line too.
fn encoded(line: &PlanLine) -> Bytes {
    let mut json = serde_json::to_vec(line).unwrap_or_else(|error| format!("{{\"error\":\"{error}\"}}").into_bytes());
    json.push(b'\n');
    Bytes::from(json)
}
