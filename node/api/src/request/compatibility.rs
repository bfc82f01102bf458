//! Finds out which release a caller was written for.

use axum::extract::Request;
use axum::http::HeaderMap;
use axum::http::header::USER_AGENT;
use axum::middleware::Next;
use axum::response::Response;
use skein_protocol::api::compatibility::{API_VERSION_HEADER, ApiVersion};

use crate::error::ApiError;

/// Marks a request of a program that does not announce 0.5, and so expects a plan to list its files itself.
#[derive(Debug, Clone, Copy)]
pub struct InlineClient;

pub(crate) async fn identify(mut request: Request, next: Next) -> Result<Response, ApiError> {
    check_command_line(request.headers())?;
    if announced(request.headers())?.is_none_or(|version| version < ApiVersion::V0_5) {
        request.extensions_mut().insert(InlineClient);
    }
    Ok(next.run(request).await)
}

fn announced(headers: &HeaderMap) -> Result<Option<ApiVersion>, ApiError> {
    let Some(given) = headers.get(API_VERSION_HEADER) else { return Ok(None) };
    given.to_str().ok().and_then(ApiVersion::parse).map(Some).ok_or_else(|| {
        let next = format!("write the number of a release, such as {}", ApiVersion::NEWEST);
        ApiError::invalid(format!("the header {API_VERSION_HEADER}"), format!("{given:?} is no release"), next)
    })
}

/// Refuses a command line from before 0.6, whose `skein wait` would report a success while a version of the policy is pending.
fn check_command_line(headers: &HeaderMap) -> Result<(), ApiError> {
    let agent = headers.get(USER_AGENT).and_then(|agent| agent.to_str().ok());
    match agent.and_then(|agent| agent.strip_prefix("skein/")).and_then(ApiVersion::parse) {
        Some(version) if version < ApiVersion::V0_6 => {
            let why = format!("it has version {version}, and this node has {}", env!("CARGO_PKG_VERSION"));
            Err(ApiError::invalid("the command line", why, "install the `skein` of the node's release"))
        }
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn headers(name: &'static str, value: &str) -> HeaderMap {
        HeaderMap::from_iter([(name.parse().unwrap(), value.parse().unwrap())])
    }

    #[test]
    fn a_caller_may_announce_any_release() {
        assert_eq!(announced(&HeaderMap::new()).ok(), Some(None));
        assert_eq!(announced(&headers(API_VERSION_HEADER, "0.5")).ok(), Some(Some(ApiVersion::V0_5)));
        assert!(announced(&headers(API_VERSION_HEADER, "newest")).is_err());
    }

    #[test]
    fn only_a_command_line_from_before_0_6_is_refused() {
        for (agent, is_refused) in [("skein/0.5.0", true), ("skein/0.6.0", false), ("curl/0.1", false)] {
            assert_eq!(check_command_line(&headers("user-agent", agent)).is_err(), is_refused, "{agent}");
        }
    }
}
