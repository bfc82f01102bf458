//! What callers hear that speak plain HTTP where TLS is spoken: browsers are led on, programs are told.
//!
//! Nothing of the API is answered, and programs are not led on: their next call would have its token in the open again.

use axum::Router;
use axum::extract::Request;
use axum::http::header::{ACCEPT, HOST};
use axum::http::uri::Authority;
use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Redirect, Response};

use crate::error::ApiError;

/// Answers everything.
pub(crate) fn router() -> Router {
    Router::new().fallback(async |request: Request| answer(&request))
}

fn answer(request: &Request) -> Response {
    let text = |name| request.headers().get(name).and_then(|value| value.to_str().ok());
    // What is not plainly the name of a host leads nowhere.
    let host = text(HOST).and_then(|host| host.parse::<Authority>().ok()).filter(|host| !host.as_str().contains('@'));
    let person = text(ACCEPT).is_some_and(|kinds| kinds.contains("text/html"));
    match host {
        Some(host) if person && request.method() == Method::GET => {
            let path = request.uri().path_and_query().map_or("/", |path| path.as_str());
            // For now: what a browser remembers for ever is wrong when TLS is turned off.
            Redirect::temporary(&format!("https://{host}{path}")).into_response()
        }
        host => {
            let host = host.map_or_else(|| "HOST:PORT".to_owned(), |host| host.to_string());
            let next = format!("call https://{host}; `skein` wants it as --server or SKEIN_SERVER");
            let error = ApiError::invalid("the call", "it is plain HTTP, and this port speaks TLS", next);
            error.with_status(StatusCode::BAD_REQUEST).into_response()
        }
    }
}
