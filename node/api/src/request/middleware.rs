//! What happens round every handler: authorization, how current an answer is, a deadline, counting, problem documents for
//! the router's own refusals.

use std::sync::Arc;
use std::time::Duration;

use axum::Extension;
use axum::extract::{Request, State};
use axum::http::header::{HOST, STRICT_TRANSPORT_SECURITY};
use axum::http::{HeaderValue, Method, Uri};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use skein_ledger::Entry;
use skein_ledger::access::Permission;
use skein_model::hash::Hash256;
use skein_model::problem::{Code, Problem};
use skein_node_config::NODE_TOKEN_NAME;
use skein_node_runtime::core::recording;
use skein_node_runtime::fleet::view::source;
use skein_protocol::api::{AGE_HEADER, APPLIED_INDEX_HEADER, CURRENT_PARAMETER};
use tokio::time::timeout;

use super::attempts::address;
use crate::error::{ApiError, explain};
use crate::server::serve::{Encrypted, Peer};
use crate::{Api, refusals};

/// A handler answers within this time, or the caller is told that it did not. Selecting datasets may list a large
/// warehouse.
const HANDLER_TIMEOUT: Duration = Duration::from_secs(120);

/// Browsers remember for half a year that this host speaks TLS.
const TLS_ALONE: &str = "max-age=15552000";

/// What stands before a route.
#[derive(Clone)]
pub(crate) struct Guard {
    pub(crate) api: Arc<Api>,
    /// What a caller needs.
    pub(crate) permission: Permission,
    /// What the route is for.
    pub(crate) what: &'static str,
}

/// Lets a call pass whose token is known and allows it, and notes whose it is.
pub(crate) async fn authorize(
    State(guard): State<Guard>,
    mut request: Request,
    next: Next,
) -> Result<Response, ApiError> {
    let api = &guard.api;
    let now = api.core.now();
    let caller = api.core.ledger.read(|state| api.tokens.caller(request.headers(), &api.core.config, state, now))?;
    refusals::note_caller(&caller.name, &caller.rights);
    let caller = caller.authorized(guard.permission, guard.what)?;
    // The nodes' own tokens still work on a stalled node, so that an operator can see what is wrong.
    if caller.token.is_some() || caller.session.is_some() {
        source::require_recent(&api.core).await?;
    }
    if let Some(token) = caller.token.filter(|token| api.uses.is_news(*token, &api.core, now)) {
        record_use(api.clone(), token);
    }
    request.extensions_mut().insert(caller);
    Ok(next.run(request).await)
}

/// Records that a token was used. Nobody waits for it: a use that is not recorded now is recorded with a later one.
fn record_use(api: Arc<Api>, token: Hash256) {
    tokio::spawn(async move {
        let entry = Entry::AccessTokensUsed(vec![token]);
        if let Err(problem) = recording::record(&api.core, entry, NODE_TOKEN_NAME).await {
            tracing::debug!(%problem, "the use of a token was not recorded");
            api.uses.forget(token);
        }
    });
}

/// Says of every answer to a GET how current it is, and makes sure that it is where that is asked for
/// (`?current=true`): the state that is read has at least the index that is said.
pub(crate) async fn date(State(api): State<Arc<Api>>, mut request: Request, next: Next) -> Result<Response, ApiError> {
    if request.method() != Method::GET {
        return Ok(next.run(request).await);
    }
    let (uri, current) = take_current(request.uri())?;
    *request.uri_mut() = uri;
    if current {
        source::read_current(&api.core).await?;
    }
    let (index, age) = (api.core.ledger.read_at(|index, _| index), source::age_millis(&api.core));
    let mut response = next.run(request).await;
    let headers = response.headers_mut();
    headers.insert(APPLIED_INDEX_HEADER, HeaderValue::from(index));
    headers.insert(AGE_HEADER, HeaderValue::from(age));
    Ok(response)
}

/// The address without the parameter that asks for a current answer, and whether it does. Handlers know nothing of it.
fn take_current(uri: &Uri) -> Result<(Uri, bool), ApiError> {
    let Some(query) = uri.query() else { return Ok((uri.clone(), false)) };
    let (mut kept, mut current) = (Vec::new(), false);
    for part in query.split('&') {
        match part.split_once('=').unwrap_or((part, "true")) {
            (CURRENT_PARAMETER, "true") => current = true,
            (CURRENT_PARAMETER, "false") => current = false,
            (CURRENT_PARAMETER, other) => {
                let why = format!("{other:?} is neither true nor false");
                return Err(ApiError::invalid("the parameter current", why, "write current=true"));
            }
            _ => kept.push(part),
        }
    }
    let query = if kept.is_empty() { String::new() } else { format!("?{}", kept.join("&")) };
    let uri = format!("{}{query}", uri.path()).parse();
    let uri = uri.map_err(|_| ApiError::invalid("the query", "it is not a query", "see /v1/openapi.json"))?;
    Ok((uri, current))
}

/// Whether browsers shall speak to this host over TLS alone. What they remember holds for all ports of a host, so `localhost`,
/// where many programs speak plain HTTP, is left out.
fn insists_on_tls(api: &Api, request: &Request) -> bool {
    let configured = api.core.config.api.tls.as_ref().is_some_and(|tls| tls.hsts);
    let host = request.headers().get(HOST).map_or(&b""[..], |host| host.as_bytes());
    configured && request.extensions().get::<Encrypted>().is_some() && !host.starts_with(b"localhost")
}

/// Bounds and counts a call.
pub(crate) async fn handle(State(api): State<Arc<Api>>, request: Request, next: Next) -> Response {
    let since = api.core.monotonic();
    let insists = insists_on_tls(&api, &request);
    let (method, path) = (request.method().clone(), request.uri().path().to_owned());
    let answer = async {
        // A replica that has fallen behind may still accept a token that was revoked.
        if !method.is_safe()
            && let Err(problem) = source::require_recent(&api.core).await
        {
            return ApiError::from(problem).into_response();
        }
        let from = address(request.extensions().get::<Peer>().copied().map(Extension));
        api.refusals.watch(request, next, from, since).await
    };
    let mut response = match timeout(HANDLER_TIMEOUT, answer).await {
        Ok(response) => explain(response),
        Err(_) => {
            let why = format!("it was not answered within {} s", HANDLER_TIMEOUT.as_secs());
            let next = "the request may have taken effect; check, then retry";
            ApiError::from(Problem::new(Code::LedgerUnavailable, format!("{method} {path}"), why, next)).into_response()
        }
    };
    let (status, took) = (response.status(), api.core.monotonic().saturating_sub(since));
    api.core.metrics.request_took(took);
    api.core.metrics.count(|stats| {
        stats.requests_good += u64::from(status.is_success());
        stats.requests_refused += u64::from(status.is_client_error());
        stats.requests_failed += u64::from(status.is_server_error());
    });
    if insists {
        response.headers_mut().insert(STRICT_TRANSPORT_SECURITY, HeaderValue::from_static(TLS_ALONE));
    }
    tracing::debug!(%method, %path, status = status.as_u16(), micros = took.as_micros(), "call");
    response
}
