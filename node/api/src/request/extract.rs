//! What handlers take out of a request, with bounds on length and time, and errors that are problem documents.

use std::sync::Arc;
use std::time::Duration;

use axum::Extension;
use axum::body::{Body, to_bytes};
use axum::extract::rejection::ExtensionRejection;
use axum::extract::{FromRequest, FromRequestParts, Query, Request};
use axum::http::request::Parts;
use axum::http::{HeaderMap, StatusCode};
use serde::de::DeserializeOwned;
use skein_model::text::decode;
use tokio::time::timeout;

use super::auth::Caller;
use crate::Api;
use crate::error::ApiError;

/// A request's body must have come within this time.
const BODY_TIMEOUT: Duration = Duration::from_secs(30);
/// Longest JSON request: ten thousand migrations, named by id and plan, are 1.2 MB.
const MAX_JSON_BYTES: usize = 4 << 20;
/// Longest reason that a person may give.
pub(crate) const MAX_REASON_CHARS: usize = 1000;
/// Longest idempotency key.
const MAX_KEY_CHARS: usize = 200;

/// The node's API, and the caller whom the route's guard has admitted.
pub struct Call(pub Arc<Api>, pub Caller);

impl FromRequestParts<Arc<Api>> for Call {
    type Rejection = ExtensionRejection;

    async fn from_request_parts(parts: &mut Parts, api: &Arc<Api>) -> Result<Self, ExtensionRejection> {
        let Extension(caller) = Extension::from_request_parts(parts, api).await?;
        Ok(Self(api.clone(), caller))
    }
}

/// The query of a request's address.
pub struct Params<T>(pub T);

impl<S: Sync, T: DeserializeOwned> FromRequestParts<S> for Params<T> {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, ApiError> {
        match Query::<T>::try_from_uri(&parts.uri) {
            Ok(Query(params)) => Ok(Self(params)),
            Err(error) => Err(ApiError::invalid("the query", error.body_text(), "correct or remove that parameter")),
        }
    }
}

/// A body as text.
pub(crate) async fn text(body: Body, most: usize) -> Result<String, ApiError> {
    let bytes = bytes(body, most).await?;
    decode(&bytes).map_err(|error| ApiError::invalid("the body", error.to_string(), "send text in UTF-8"))
}

/// A request's body, as a JSON document.
pub struct JsonBody<T>(pub T);

impl<S: Sync, T: DeserializeOwned> FromRequest<S> for JsonBody<T> {
    type Rejection = ApiError;

    async fn from_request(request: Request, _: &S) -> Result<Self, ApiError> {
        let bytes = bytes(request.into_body(), MAX_JSON_BYTES).await?;
        let wrong = |error: serde_json::Error| {
            ApiError::invalid("the body", error.to_string(), "see /v1/openapi.json for its form")
        };
        serde_json::from_slice(&bytes).map(Self).map_err(wrong)
    }
}

pub(crate) async fn bytes(body: Body, most: usize) -> Result<Vec<u8>, ApiError> {
    match timeout(BODY_TIMEOUT, to_bytes(body, most)).await {
        Ok(Ok(bytes)) => Ok(bytes.into()),
        Ok(Err(error)) if error.to_string().contains("limit") => {
            let error = ApiError::invalid("the body", format!("it is longer than {most} bytes"), "send less at once");
            Err(error.with_status(StatusCode::PAYLOAD_TOO_LARGE))
        }
        Ok(Err(error)) => Err(ApiError::invalid("the body", error.to_string(), "send it again")),
        Err(_) => {
            let why = format!("it did not arrive within {} s", BODY_TIMEOUT.as_secs());
            Err(ApiError::invalid("the body", why, "send it again").with_status(StatusCode::REQUEST_TIMEOUT))
        }
    }
}

/// The key under which a repeated request gets its first answer.
pub(crate) fn idempotency_key(headers: &HeaderMap) -> Result<Option<String>, ApiError> {
    let Some(key) = headers.get("idempotency-key") else { return Ok(None) };
    match key.to_str() {
        Ok(key) if !key.is_empty() && key.len() <= MAX_KEY_CHARS => Ok(Some(key.to_owned())),
        _ => {
            let why = format!("expected 1 to {MAX_KEY_CHARS} printable characters");
            Err(ApiError::invalid("Idempotency-Key", why, "send a UUID"))
        }
    }
}

/// A reason in a person's words.
pub fn reason(text: &str) -> Result<String, ApiError> {
    let text = text.trim();
    if text.chars().count() > MAX_REASON_CHARS {
        let why = format!("it has more than {MAX_REASON_CHARS} characters");
        return Err(ApiError::invalid("the reason", why, "say it shorter"));
    }
    Ok(text.to_owned())
}
