//! The browser's way to the identity provider, and back.

use std::sync::Arc;

use axum::Extension;
use axum::extract::State;
use axum::http::HeaderMap;
use axum::http::header::SET_COOKIE;
use axum::response::{AppendHeaders, IntoResponse, Redirect, Response};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde::Deserialize;
use skein_model::problem::{Code, Problem};
use skein_model::shown;
use skein_node_api::Api;
use skein_node_api::error::ApiError;
use skein_node_api::handlers::sign_in::code_flow;
use skein_node_api::handlers::sign_in::provider::SHOWN_CHARS;
use skein_node_api::request::attempts::address;
use skein_node_api::request::auth;
use skein_node_api::request::extract::Params;
use skein_node_api::server::serve::Peer;

use super::cookie::{ATTEMPT, SESSION};
use super::sign_in::{Next, go_on, local, refusal};

/// How long a person may take at the provider.
const ATTEMPT_SECONDS: u64 = 600;

/// The provider's answer.
#[derive(Deserialize)]
pub(crate) struct Callback {
    #[serde(default)]
    state: String,
    code: Option<String>,
    error: Option<String>,
    error_description: Option<String>,
}

fn is_encrypted(api: &Api) -> bool {
    api.core.config.sign_in.as_ref().is_some_and(|config| config.public_url.starts_with("https:"))
}

pub(crate) async fn start(State(api): State<Arc<Api>>, Params(Next { next, .. }): Params<Next>) -> Response {
    let (secret, next) = (auth::random(&api.core.env), local(&next));
    match code_flow::begin(&api, &secret).await {
        Ok(page) => {
            let value = format!("{secret}.{}", URL_SAFE_NO_PAD.encode(next));
            ([(SET_COOKIE, ATTEMPT.set(&value, ATTEMPT_SECONDS, is_encrypted(&api)))], Redirect::to(&page))
                .into_response()
        }
        Err(error) => refusal(&api, next, error),
    }
}

pub(crate) async fn finish(
    State(api): State<Arc<Api>>,
    peer: Option<Extension<Peer>>,
    headers: HeaderMap,
    Params(answer): Params<Callback>,
) -> Response {
    let (secret, next) = ATTEMPT.read(&headers).and_then(|value| value.split_once('.')).unzip();
    let next = next.and_then(|next| String::from_utf8(URL_SAFE_NO_PAD.decode(next).ok()?).ok()).unwrap_or_default();
    let opening = async {
        let secret = code_flow::check_state(secret, &answer.state)?;
        api.provider_attempts.check(address(peer), api.core.now())?;
        let opened = code_flow::finish(&api, secret, code(&answer)?).await;
        opened.inspect_err(|_| api.provider_attempts.count(address(peer), api.core.now()))
    };
    match opening.await {
        Ok(session) => {
            let (life, safe) = (session.expires_at.saturating_sub(api.core.now()) / 1000, is_encrypted(&api));
            let cookies = [SESSION.set(&session.secret, life, safe), ATTEMPT.set("", 0, safe)];
            (AppendHeaders(cookies.map(|cookie| (SET_COOKIE, cookie))), go_on(local(&next))).into_response()
        }
        Err(error) => refusal(&api, local(&next), error),
    }
}

fn code(answer: &Callback) -> Result<&str, ApiError> {
    answer.code.as_deref().ok_or_else(|| {
        let said = answer.error_description.as_deref().or(answer.error.as_deref()).unwrap_or("without a code");
        let why = format!("the identity provider answered: {}", shown::shortened(said, SHOWN_CHARS));
        Problem::new(Code::Unauthorized, "the sign-in", why, "sign in again, or ask whoever runs the provider").into()
    })
}
