//! Who a request of a browser is from.
//!
//! A person signs in with an access token or at the identity provider. The browser keeps a random text in a cookie that scripts
//! cannot read and other sites cannot send; the ledger keeps its hash, so every node knows it. Forms carry a second text, made of
//! the first, and say where they come from.

mod cookie;
pub(super) mod provider;
mod sign_in;

use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::{FromRequest, Request, State};
use axum::http::header::{ACCEPT, HOST, ORIGIN};
use axum::http::{HeaderMap, Method, StatusCode};
use axum::middleware::Next;
use axum::response::{Html, IntoResponse, Redirect, Response};
use axum::{Extension, RequestExt};
use skein_ledger::Phase;
use skein_ledger::access::SessionKind;
use skein_ledger::proposals::ProposalState;
use skein_model::hash::Hash256;
use skein_model::problem::{Code, Problem};
use skein_node_api::Api;
use skein_node_api::error::ApiError;
use skein_node_api::handlers::migrations::{approvals, programme};
use skein_node_api::refusals;
use skein_node_api::request::auth::Caller;
use skein_node_api::request::visibility::sees;
use skein_node_runtime::fleet::view::source;
use skein_protocol::api::encoded;

use super::parts::form::Fields;
use super::parts::page::{MOST_COUNTED, error_as_page};
use super::{Needs, Place, Visitor, Waiting};
use cookie::SESSION;
use sign_in::{HOME, go_on, local};
pub(super) use sign_in::{ask, sign_in, sign_out};

/// What a browser says of where a request comes from; scripts cannot set it.
const FETCH_SITE: &str = "sec-fetch-site";

/// Lets a request pass that comes from somebody who is signed in and may ask for this place; others are shown where to sign in, or told
/// what they lack.
pub(super) async fn visit(State((api, place)): State<(Arc<Api>, Place)>, mut request: Request, next: Next) -> Response {
    // A stalled node would not learn that a session has ended.
    if let Err(problem) = source::require_recent(&api.core).await {
        return ApiError::from(problem).into_response();
    }
    let Some(visitor) = visitor(&api, request.headers()) else {
        if SESSION.read(request.headers()).is_some() {
            refusals::note(&Problem::new(Code::Unauthorized, place.what, "its session has ended", "sign in again"));
        }
        return to_sign_in(&request);
    };
    refusals::note_caller(&visitor.caller.name, &visitor.caller.rights);
    if let Needs::SignedIn([first, others @ ..]) = place.needs
        && !others.iter().any(|permission| visitor.caller.rights.has(*permission))
        && let Err(problem) = visitor.caller.check(*first, place.what)
    {
        return error_as_page(ApiError::from(problem).into_response(), Some(&visitor));
    }
    request.extensions_mut().insert(visitor.caller.clone());
    request.extensions_mut().insert(visitor.clone());
    error_as_page(next.run(request).await, Some(&visitor))
}

/// The answer to a request without a session.
fn to_sign_in(request: &Request) -> Response {
    let header = |name: &str| request.headers().get(name).and_then(|value| value.to_str().ok()).unwrap_or_default();
    let sign_in = if request.method() == Method::POST { "/console/sign-in?unsent=true" } else { "/console/sign-in" };
    // A script would take the form for the part of a page that it asked for: it is told to go there.
    if request.headers().contains_key("hx-request") {
        return (StatusCode::UNAUTHORIZED, [("hx-redirect", sign_in)], Html("")).into_response();
    }
    let is_page = request.method() == Method::GET && header(ACCEPT.as_str()).contains("text/html");
    let wanted = local(request.uri().path_and_query().map_or("", |address| address.as_str()));
    // With a link in a chat or an e-mail the browser withheld the cookie, so the person may well have a session.
    if is_page && header(FETCH_SITE) == "cross-site" {
        return go_on(wanted);
    }
    let query = if is_page && wanted != HOME { format!("?next={}", encoded(wanted)) } else { String::new() };
    Redirect::to(&format!("{sign_in}{query}")).into_response()
}

/// Who is signed in with these headers' cookie.
pub(super) fn visitor(api: &Api, headers: &HeaderMap) -> Option<Visitor> {
    let secret = SESSION.read(headers)?;
    // Taken before the page looks at the state: whatever came later, it is told of.
    let seen = api.core.ledger.read_at(|index, _| index);
    let now = api.core.now();
    let caller = caller(api, headers)?;
    // Counting the inbox visits every table that waits. Live updates are frequent and discard the navigation, so they skip it.
    let waiting = if headers.contains_key("hx-request") { Waiting::default() } else { count_waiting(api, &caller) };
    Some(Visitor { caller, csrf: csrf(secret), seen, now, waiting })
}

pub(super) fn caller(api: &Api, headers: &HeaderMap) -> Option<Caller> {
    let secret = SESSION.read(headers)?;
    let hash = Hash256::of(secret.as_bytes());
    let now = api.core.now();
    api.core.ledger.read(|state| {
        let with_token = api.tokens.of_session(secret, state, now);
        with_token.or_else(|| Caller::of_session(hash, SessionKind::Console, &api.core.config, state, now))
    })
}

fn count_waiting(api: &Api, caller: &Caller) -> Waiting {
    let inbox = programme::inbox(api, caller).iter().filter(|item| item.is_mine).count();
    api.core.ledger.read(|state| {
        let rights = &caller.rights;
        let quarantined = state.in_phase(Phase::Quarantined).filter(|migration| sees(state, rights, migration));
        let quarantined = quarantined.take(MOST_COUNTED).count();
        let cutovers = state.cutovers().values().filter(|cutover| cutover.waits_for().is_some());
        let cutovers =
            cutovers.filter(|one| one.migrations(state).take(1).any(|table| sees(state, rights, table))).count();
        let proposals = state.proposals().values().filter(|one| rights.cover(&one.made.team));
        let proposals = proposals.filter(|one| one.shown_state(state) == ProposalState::Open).count();
        Waiting { approvals: approvals::count(state, caller, MOST_COUNTED), quarantined, cutovers, inbox, proposals }
    })
}

/// What forms carry: it follows from the cookie's text, which does not follow from it.
fn csrf(secret: &str) -> String {
    Hash256::of(format!("form of {secret}").as_bytes()).to_string()
}

/// Refuses changes that a page of another site asks for. Browsers say with every form where it comes from.
pub(super) async fn same_origin(request: Request, next: Next) -> Response {
    if request.method() == Method::GET || request.method() == Method::HEAD {
        return next.run(request).await;
    }
    if is_own(request.headers()) {
        return next.run(request).await;
    }
    let why = "it comes from a page of another site, or does not say where it comes from";
    let problem = Problem::new(Code::Forbidden, "the form", why, "use the console's own pages");
    ApiError::from(problem).into_response()
}

/// Browsers compare themselves where they come over TLS or from this machine, whatever name a proxy calls this node by; elsewhere the
/// page's host must be the one that was called.
fn is_own(headers: &HeaderMap) -> bool {
    let text = |name: &str| headers.get(name).and_then(|value| value.to_str().ok());
    match text(FETCH_SITE) {
        // `none`: no page asked for it, but the person, who loads the answer to a form again.
        Some(site) => matches!(site, "same-origin" | "none"),
        None => {
            let origin = origin(headers).map(|(_, host)| host);
            origin.is_some() && origin == text(HOST.as_str())
        }
    }
}

/// Scheme and host of the page that a form comes from.
fn origin(headers: &HeaderMap) -> Option<(&str, &str)> {
    headers.get(ORIGIN)?.to_str().ok()?.split_once("://")
}

/// Whether a form carries what its session's forms carry.
pub(super) fn check_form(visitor: &Visitor, given: &str) -> Result<(), ApiError> {
    if Hash256::of(given.as_bytes()) == Hash256::of(visitor.csrf.as_bytes()) {
        return Ok(());
    }
    let why = "it was made for another session";
    let problem = Problem::new(Code::Forbidden, "the form", why, "load the page again, and send it from there");
    Err(problem.into())
}

/// A handler gets a form only if the form was made for the visitor's session.
impl<S: Send + Sync> FromRequest<S> for Fields {
    type Rejection = Response;

    async fn from_request(mut request: Request, state: &S) -> Result<Self, Response> {
        let visitor = request.extract_parts::<Extension<Visitor>>().await.map_err(IntoResponse::into_response)?;
        let body = Bytes::from_request(request, state).await.map_err(IntoResponse::into_response)?;
        let fields = Self::read(&body).map_err(IntoResponse::into_response)?;
        check_form(&visitor, fields.one("csrf")).map_err(IntoResponse::into_response)?;
        Ok(fields)
    }
}
