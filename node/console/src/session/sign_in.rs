//! The sign-in page, signing in with a token, and signing out.

use std::sync::Arc;

use axum::Extension;
use axum::extract::{Form, State};
use axum::http::header::{REFRESH, RETRY_AFTER, SET_COOKIE};
use axum::http::{HeaderMap, StatusCode};
use axum::response::{AppendHeaders, IntoResponse, Redirect, Response};
use maud::{Markup, html};
use serde::Deserialize;
use skein_ledger::Entry;
use skein_model::hash::Hash256;
use skein_node_api::Api;
use skein_node_api::error::ApiError;
use skein_node_api::handlers::sign_in::end_own;
use skein_node_api::request::attempts::{WINDOW_MILLIS, address};
use skein_node_api::request::auth;
use skein_node_api::request::extract::Params;
use skein_node_api::server::serve::{Encrypted, Peer};
use skein_node_runtime::core::recording;
use skein_protocol::api::encoded;

use super::cookie::SESSION;
use super::origin;
use crate::Visit;
use crate::parts::back::is_local;
use crate::parts::form::{Fields, hidden};
use crate::parts::page;

/// How long one stays signed in with a token: a working day.
const SESSION_MILLIS: u64 = 12 * 60 * 60 * 1000;
/// The page that a sign-in leads to, unless the person wanted another.
pub(super) const HOME: &str = "/console";

/// The page that the person wanted before they had to sign in.
#[derive(Deserialize)]
pub(crate) struct Next {
    #[serde(default)]
    pub(super) next: String,
    /// Whether they come from a form that was sent without a session.
    #[serde(default)]
    unsent: bool,
}

/// The form of somebody who wants in.
#[derive(Deserialize)]
pub(crate) struct Wanted {
    token: String,
    #[serde(default)]
    next: String,
}

/// `next` if it is a page of the console; otherwise the first page.
pub(super) fn local(next: &str) -> &str {
    if is_local(next) && !next.starts_with("/console/sign-") { next } else { HOME }
}

/// A page that loads `next` at once. Unlike a redirect, it makes the request one of this site, so the session's cookie goes with it.
pub(super) fn go_on(next: &str) -> Response {
    let page = page::outside("One moment", html! { p { a href=(next) { "Continue to Skein" } } });
    ([(REFRESH, format!("0; url={next}"))], page).into_response()
}

pub(crate) async fn ask(State(api): State<Arc<Api>>, Params(Next { next, unsent }): Params<Next>) -> Markup {
    let notice = html! { @if unsent { p.problem role="alert" {
        "Your session has ended, so nothing was done. Sign in, go back to the form, and send it again."
    } } };
    sign_in_page(&api, local(&next), notice, false)
}

/// The sign-in page with the reason why the identity provider's way failed.
pub(super) fn refusal(api: &Api, next: &str, error: ApiError) -> Response {
    let (status, problem) = (error.status, error.into_problem());
    tracing::info!(code = %problem.code, what = %problem.what, why = %problem.why, "a sign-in was refused");
    (status, sign_in_page(api, next, page::explained(&problem), false)).into_response()
}

fn sign_in_page(api: &Api, next: &str, wrong: Markup, tried_token: bool) -> Markup {
    let provider = api.core.config.sign_in.as_ref();
    let token = html! {
        form.sign-in method="post" action="/console/sign-in" {
            @if next != HOME { (hidden("next", next)) }
            label for="token" { "Access token" }
            input #token name="token" type="password" autocomplete="current-password" required
                autofocus[provider.is_none() || tried_token];
            button type="submit" { "Sign in" }
        }
        p { "An administrator makes one with " code { "skein token create NAME --role ROLE --team TEAM" } "." }
    };
    let content = html! {
        (wrong)
        @if let Some(provider) = provider {
            // The provider answers to the public address, so the attempt's cookie must be set there.
            p { a.button.primary href={ (provider.public_url) "/console/sign-in/provider?next=" (encoded(next)) } {
                "Sign in with " (provider.label)
            } }
            details open[tried_token] { summary { "Use an access token" } (token) }
        } @else { (token) }
    };
    page::outside("Sign in", content)
}

pub(crate) async fn sign_in(
    State(api): State<Arc<Api>>,
    peer: Option<Extension<Peer>>,
    encrypted: Option<Extension<Encrypted>>,
    headers: HeaderMap,
    Form(wanted): Form<Wanted>,
) -> Response {
    let (core, now, from, next) = (&api.core, api.core.now(), address(peer), local(&wanted.next));
    let again = |why: &str| sign_in_page(&api, next, html! { p.problem role="alert" { (why) } }, true);
    if api.wrong_tokens.check(from, now).is_err() {
        let page = again("Too many wrong tokens: wait a minute, then try again.");
        let wait = [(RETRY_AFTER, (WINDOW_MILLIS / 1000).to_string())];
        return (StatusCode::TOO_MANY_REQUESTS, wait, page).into_response();
    }
    let caller = match core.ledger.read(|state| api.tokens.holder(wanted.token.trim(), state, now)) {
        Ok(caller) => caller,
        Err(error) => {
            api.wrong_tokens.count(from, now);
            let why = format!("That token does not open the console: {}.", error.into_problem().why);
            return (StatusCode::UNAUTHORIZED, again(&why)).into_response();
        }
    };
    let secret = auth::session_secret(&core.env, wanted.token.trim());
    let expires_at = caller.expires_at.unwrap_or(u64::MAX).min(now + SESSION_MILLIS);
    let entry = Entry::SignedIn {
        session: Hash256::of(secret.as_bytes()),
        name: caller.name.clone(),
        rights: caller.rights,
        token: caller.token,
        expires_at,
    };
    if let Err(problem) = recording::record(core, entry, &caller.name).await {
        return ApiError::from(problem).into_response();
    }
    // Behind a proxy, the page alone knows that it came over TLS.
    let safe = encrypted.is_some() || origin(&headers).is_some_and(|(scheme, _)| scheme == "https");
    ([(SET_COOKIE, SESSION.set(&secret, (expires_at - now) / 1000, safe))], Redirect::to(next)).into_response()
}

/// The browser forgets the session even if the ledger cannot end it, so that nobody has to leave a computer signed in.
pub(crate) async fn sign_out(Visit(api, visitor): Visit, headers: HeaderMap, _: Fields) -> Response {
    let recorded = if visitor.caller.session.is_some() {
        end_own(&api, &visitor.caller).await.map_err(ApiError::into_problem)
    } else {
        let session = Hash256::of(SESSION.read(&headers).unwrap_or_default().as_bytes());
        recording::record(&api.core, Entry::SignedOut { session }, &visitor.caller.name).await
    };
    let gone = AppendHeaders([true, false].map(|safe| (SET_COOKIE, SESSION.set("", 0, safe))));
    let Err(problem) = recorded else { return (gone, Redirect::to("/console/sign-in")).into_response() };
    let notice = html! { p.notice role="status" {
        "This browser is signed out. The fleet could not record that (" (problem.why) "), so a copy of its cookie would stay valid until it expires."
    } };
    (gone, sign_in_page(&api, HOME, notice, false)).into_response()
}
