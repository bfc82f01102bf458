//! Refuses the command line of another release.

use axum::extract::Request;
use axum::http::header::USER_AGENT;
use axum::middleware::Next;
use axum::response::Response;

use crate::error::ApiError;

const VERSION: &str = env!("CARGO_PKG_VERSION");

/// Such a command line ignores the fields that it does not know, so a person could approve a plan without having seen all of it.
pub(crate) async fn require_same_release(request: Request, next: Next) -> Result<Response, ApiError> {
    let agent = request.headers().get(USER_AGENT).and_then(|agent| agent.to_str().ok());
    if let Some(version) = agent.and_then(|agent| agent.strip_prefix("skein/"))
        && !release(version).eq(release(VERSION))
    {
        let why = format!("it has version {version}, and this node has {VERSION}");
        return Err(ApiError::invalid("the command line", why, "install the `skein` of the node's release"));
    }
    Ok(next.run(request).await)
}

/// The numbers of a version without that of its patch.
fn release(version: &str) -> impl Iterator<Item = &str> {
    version.split('.').take(2)
}
