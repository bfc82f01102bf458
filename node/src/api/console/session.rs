//! Signing in and out, and who a request of a browser is from.
//!
//! A person signs in with an access token. The browser keeps a random text in a cookie that scripts cannot read and other sites
//! cannot send; the ledger keeps its hash, so every node knows it, and it ends with its token. Forms carry a second text, made of
//! the first, and say where they come from.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr};
use std::sync::{Arc, Mutex, PoisonError};

use axum::Extension;
use axum::extract::{Form, Request, State};
use axum::http::header::{COOKIE, HOST, ORIGIN, RETRY_AFTER, SET_COOKIE};
use axum::http::{HeaderMap, Method, StatusCode};
use axum::middleware::Next;
use axum::response::{AppendHeaders, Html, IntoResponse, Redirect, Response};
use maud::{Markup, html};
use serde::Deserialize;
use skein_protocol::hash::Hash256;
use skein_protocol::ledger::{Entry, Phase};
use skein_protocol::problem::{Code, Problem};

use super::parts::page::{self, ErrorPage, MOST_COUNTED};
use super::{Needs, Place, Visitor, Waiting, check};
use crate::api::Api;
use crate::api::error::ApiError;
use crate::api::handlers::migrations::approvals;
use crate::api::request::auth::{self, Caller};
use crate::api::request::visibility::sees;
use crate::api::server::serve::{Encrypted, Peer};
use crate::fleet::view::source;

/// The cookie's name.
const COOKIE_NAME: &str = "skein_session";
/// The same over TLS: browsers take a cookie with such a name from the host itself alone, and only over TLS.
const SAFE_COOKIE_NAME: &str = "__Host-skein_session";
/// What a browser says of where a request comes from; scripts cannot set it.
const FETCH_SITE: &str = "sec-fetch-site";
/// How long one stays signed in: a working day.
const SESSION_MILLIS: u64 = 12 * 60 * 60 * 1000;
/// Wrong tokens from one address within [`WINDOW_MILLIS`]: a person who pastes the wrong thing tries less often.
const MAX_FAILURES: u32 = 10;
/// The time in which they count.
const WINDOW_MILLIS: u64 = 60 * 1000;
/// Addresses whose failures are remembered.
const ADDRESSES_KEPT: usize = 10_000;

/// Failed sign-ins by address: when the first was, and how many.
#[derive(Debug, Default)]
pub(crate) struct SignIns(Mutex<BTreeMap<IpAddr, (u64, u32)>>);

impl SignIns {
    /// Whether one more try from this address is allowed.
    fn may_try(&self, from: IpAddr, now: u64) -> bool {
        let known = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        known.get(&from).is_none_or(|(since, failures)| *failures < MAX_FAILURES || now >= since + WINDOW_MILLIS)
    }

    fn failed(&self, from: IpAddr, now: u64) {
        let mut known = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        known.retain(|_, (since, _)| now < *since + WINDOW_MILLIS);
        if known.len() < ADDRESSES_KEPT {
            known.entry(from).or_insert((now, 0)).1 += 1;
        }
    }
}

/// Lets a request pass that comes from somebody who is signed in and may ask for this place; others are shown where to sign in, or told
/// what they lack.
pub(super) async fn visit(State((api, place)): State<(Arc<Api>, Place)>, mut request: Request, next: Next) -> Response {
    let Some(visitor) = visitor(&api, request.headers()) else {
        // A script would take the form for the part of a page that it asked for: it is told to go there.
        if request.headers().contains_key("hx-request") {
            return (StatusCode::UNAUTHORIZED, [("hx-redirect", "/console/sign-in")], Html("")).into_response();
        }
        return Redirect::to("/console/sign-in").into_response();
    };
    if let Needs::SignedIn([first, others @ ..]) = place.needs
        && !others.iter().any(|permission| visitor.caller.rights.has(*permission))
        && let Err(oops) = check(&visitor, *first, place.what)
    {
        return oops.into_response();
    }
    request.extensions_mut().insert(visitor.caller.clone());
    request.extensions_mut().insert(visitor);
    next.run(request).await
}

/// Who is signed in with these headers' cookie.
pub(super) fn visitor(api: &Api, headers: &HeaderMap) -> Option<Visitor> {
    let secret = cookie(headers)?;
    // Taken before the page looks at the state: whatever came later, it is told of.
    let seen = api.core.ledger.read_at(|index, _| index);
    let (hash, now) = (Hash256::of(secret.as_bytes()), api.core.env.clock.wall_millis());
    let (caller, waiting) = api.core.ledger.read(|state| {
        let (name, rights) = state.access().signed_in(&hash, now)?;
        let caller =
            Caller { name: name.to_owned(), rights: rights.clone(), expires_at: None, token: None, grants: None };
        let quarantined = state.in_phase(Phase::Quarantined).filter(|migration| sees(state, rights, migration));
        let quarantined = quarantined.take(MOST_COUNTED).count();
        let waiting = Waiting { approvals: approvals::count(state, &caller, MOST_COUNTED), quarantined };
        Some((caller, waiting))
    })?;
    Some(Visitor { caller, csrf: csrf(secret), seen, waiting })
}

/// The text in the cookie.
fn cookie(headers: &HeaderMap) -> Option<&str> {
    let named = |name| {
        let all = headers.get_all(COOKIE).iter().filter_map(|value| value.to_str().ok());
        all.flat_map(|value| value.split(';')).find_map(|pair| pair.trim().strip_prefix(name)?.strip_prefix('='))
    };
    named(SAFE_COOKIE_NAME).or_else(|| named(COOKIE_NAME))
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
    ErrorPage::outside(ApiError::from(problem)).into_response()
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
pub(super) fn check_form(visitor: &Visitor, given: &str) -> Result<(), ErrorPage> {
    if Hash256::of(given.as_bytes()) == Hash256::of(visitor.csrf.as_bytes()) {
        return Ok(());
    }
    let why = "it was made for another session";
    let problem = Problem::new(Code::Forbidden, "the form", why, "load the page again, and send it from there");
    Err(ErrorPage::new(visitor, ApiError::from(problem)))
}

/// The form of somebody who wants in.
#[derive(Deserialize)]
pub(super) struct Wanted {
    token: String,
}

/// The form of somebody who wants out.
#[derive(Deserialize)]
pub(super) struct Leaving {
    csrf: String,
}

pub(super) async fn ask() -> Markup {
    page::outside("Sign in", form(None))
}

fn form(wrong: Option<&str>) -> Markup {
    html! {
        @if let Some(wrong) = wrong { p.problem role="alert" { (wrong) } }
        form.sign-in method="post" action="/console/sign-in" {
            label for="token" { "Access token" }
            input #token name="token" type="password" autocomplete="current-password" required autofocus;
            button type="submit" { "Sign in" }
        }
        p { "An administrator makes one with " code { "skein token create NAME --role ROLE --team TEAM" } "." }
    }
}

pub(super) async fn sign_in(
    State(api): State<Arc<Api>>,
    peer: Option<Extension<Peer>>,
    encrypted: Option<Extension<Encrypted>>,
    headers: HeaderMap,
    Form(wanted): Form<Wanted>,
) -> Response {
    let (core, now) = (&api.core, api.core.env.clock.wall_millis());
    // A call that came through no socket comes from this machine.
    let from = peer.map_or(IpAddr::V4(Ipv4Addr::LOCALHOST), |Extension(Peer(peer))| peer.ip());
    if !api.sign_ins.may_try(from, now) {
        let page = page::outside("Sign in", form(Some("Too many wrong tokens: wait a minute, then try again.")));
        let wait = [(RETRY_AFTER, (WINDOW_MILLIS / 1000).to_string())];
        return (StatusCode::TOO_MANY_REQUESTS, wait, page).into_response();
    }
    let token = wanted.token.trim();
    let caller = match core.ledger.read(|state| api.tokens.holder(token, state, now)) {
        Ok(caller) => caller,
        Err(error) => {
            api.sign_ins.failed(from, now);
            let why = format!("That token does not open the console: {}.", error.into_problem().why);
            return (StatusCode::UNAUTHORIZED, page::outside("Sign in", form(Some(&why)))).into_response();
        }
    };
    let secret = auth::random(&core.env);
    let expires_at = caller.expires_at.unwrap_or(u64::MAX).min(now + SESSION_MILLIS);
    let entry = Entry::SignedIn {
        session: Hash256::of(secret.as_bytes()),
        name: caller.name.clone(),
        rights: caller.rights,
        token: caller.token,
        expires_at,
    };
    if let Err(problem) = source::record(core, entry, &caller.name).await {
        return ErrorPage::outside(ApiError::from(problem)).into_response();
    }
    let life = (expires_at - now) / 1000;
    // Behind a proxy, the page alone knows that it came over TLS.
    let safe = encrypted.is_some() || origin(&headers).is_some_and(|(scheme, _)| scheme == "https");
    ([(SET_COOKIE, kept(&secret, life, safe))], Redirect::to("/console")).into_response()
}

/// The cookie as the browser is told to keep it.
fn kept(secret: &str, seconds: u64, safe: bool) -> String {
    let (name, secure) = if safe { (SAFE_COOKIE_NAME, "; Secure") } else { (COOKIE_NAME, "") };
    format!("{name}={secret}; HttpOnly; SameSite=Strict; Path=/; Max-Age={seconds}{secure}")
}

pub(super) async fn sign_out(
    State(api): State<Arc<Api>>,
    Extension(visitor): Extension<Visitor>,
    headers: HeaderMap,
    Form(leaving): Form<Leaving>,
) -> Result<Response, ErrorPage> {
    check_form(&visitor, &leaving.csrf)?;
    if let Some(secret) = cookie(&headers) {
        let entry = Entry::SignedOut { session: Hash256::of(secret.as_bytes()) };
        let recorded = source::record(&api.core, entry, &visitor.caller.name).await;
        recorded.map_err(|problem| ErrorPage::new(&visitor, ApiError::from(problem)))?;
    }
    let gone = [true, false].map(|safe| (SET_COOKIE, kept("", 0, safe)));
    Ok((AppendHeaders(gone), Redirect::to("/console/sign-in")).into_response())
}
