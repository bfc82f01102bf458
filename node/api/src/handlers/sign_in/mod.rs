//! Sessions of people who sign in at the identity provider: how they open, and how they end.

pub mod code_flow;
pub(crate) mod device_flow;
pub mod provider;
mod signature;

use std::sync::Arc;

use axum::extract::rejection::FormRejection;
use axum::extract::{Form, Path, State};
use axum::http::StatusCode;
use axum::{Extension, Json};
use schemars::JsonSchema;
use serde::Deserialize;
use skein_ledger::Entry;
use skein_ledger::access::identity::{self, Claims, Logout};
use skein_ledger::access::{PersonSession, SessionKind};
use skein_model::hash::Hash256;
use skein_model::problem::Problem;
use skein_node_config::{PROVIDER_ACTOR, SignInConfig};
use skein_node_runtime::fleet::view::source;
use skein_protocol::api::{RevokeQuery, SignedOut};

use crate::Api;
use crate::error::{ApiError, JsonResult};
use crate::jwt::JwtKind;
use crate::request::attempts::address;
use crate::request::auth::{self, Caller, SESSION_PREFIX};
use crate::request::extract::{Call, Params, reason};
use crate::server::serve::Peer;
use provider::Provider;
use skein_node_runtime::core::recording;

/// A session that was just opened.
pub struct Session {
    pub secret: String,
    pub(crate) name: String,
    /// Milliseconds since 1970.
    pub expires_at: u64,
}

/// Records a session for checked claims. `attempt` is the secret with which the sign-in began.
async fn open_session(
    api: &Api,
    config: &SignInConfig,
    claims: &Claims,
    attempt: &str,
    kind: SessionKind,
) -> Result<Session, Problem> {
    let (trust, expires_at) = (&config.trust, api.core.now() + config.session_millis);
    let (name, groups) = trust.person(claims)?;
    let person = PersonSession {
        name: name.clone(),
        issuer: trust.issuer.clone(),
        account: trust.key(identity::text(claims, "sub").unwrap_or_default()),
        provider_session: identity::text(claims, "sid").map(|id| trust.key(id)),
        groups,
        kind,
        expires_at,
    };
    let secret = format!("{SESSION_PREFIX}{}", auth::random(&api.core.env));
    let (session, attempt) = (Hash256::of(secret.as_bytes()), Hash256::of(attempt.as_bytes()));
    recording::record(&api.core, Entry::PersonSignedIn { session, attempt, person: Box::new(person) }, &name).await?;
    Ok(Session { secret, name, expires_at })
}

/// Ends the session with which the caller calls, if it is one of the identity provider's.
pub async fn end_own(api: &Api, caller: &Caller) -> Result<(), ApiError> {
    let Some(session) = caller.session else {
        let why = "the caller has a token, not a session of `skein login`";
        return Err(ApiError::invalid("the sign-out", why, "revoke a token with `skein token revoke`"));
    };
    let entry = Entry::PersonSignedOut { name: caller.name.clone(), sessions: vec![session], reason: String::new() };
    Ok(recording::record(&api.core, entry, &caller.name).await?)
}

pub(crate) async fn sign_out(Call(api, caller): Call) -> JsonResult<SignedOut> {
    end_own(&api, &caller).await?;
    Ok(Json(SignedOut { name: caller.name }))
}

/// An administrator ends all sessions of a person, named with or without `user:`.
pub(crate) async fn end_all(
    Call(api, caller): Call,
    Path(named): Path<String>,
    Params(query): Params<RevokeQuery>,
) -> JsonResult<SignedOut> {
    let names = [named.to_lowercase(), identity::person_name(&named)];
    let ended = end(&api, |person| names.contains(&person.name), &caller.name, reason(&query.reason)?).await?;
    let none = || ApiError::not_found(format!("a session of {named}"), "see who signed in with `skein audit list`");
    ended.map(|name| Json(SignedOut { name })).ok_or_else(none)
}

/// The form of OpenID Connect Back-Channel Logout.
#[derive(Deserialize, JsonSchema)]
pub(crate) struct LogoutForm {
    /// The provider's signed logout token.
    logout_token: String,
}

/// The provider says that a person signed out there, or was disabled.
pub(crate) async fn provider_logout(
    State(api): State<Arc<Api>>,
    peer: Option<Extension<Peer>>,
    form: Result<Form<LogoutForm>, FormRejection>,
) -> Result<(), ApiError> {
    let wrong =
        |error: FormRejection| ApiError::invalid("the body", error.body_text(), "send a form with logout_token");
    let Form(LogoutForm { logout_token }) = form.map_err(wrong)?;
    api.provider_attempts.check(address(peer), api.core.now())?;
    let provider = Provider::of(&api).await?;
    let claims = provider.verified(&logout_token, JwtKind::LogoutToken).await;
    let logout = claims.and_then(|claims| {
        let check = |client: &SignInConfig| client.trust.check_logout_token(&claims, api.core.env.clock.wall_millis());
        check(provider.config).or_else(|problem| provider.config.device.as_deref().map_or(Err(problem), check))
    });
    let logout = logout.map_err(|problem| {
        api.provider_attempts.count(address(peer), api.core.now());
        ApiError::from(problem).with_status(StatusCode::BAD_REQUEST)
    })?;
    let is_meant = |person: &PersonSession| match logout {
        Logout::Account(account) => person.account == account,
        Logout::ProviderSession(session) => person.provider_session == Some(session),
    };
    end(&api, is_meant, PROVIDER_ACTOR, "the session at the identity provider ended".to_owned()).await?;
    Ok(())
}

/// Ends some sessions of one person, and returns the person's name if there were any.
async fn end(
    api: &Api,
    is_meant: impl Fn(&PersonSession) -> bool,
    actor: &str,
    reason: String,
) -> Result<Option<String>, Problem> {
    // Another node may have opened one a moment ago.
    source::read_current(&api.core).await?;
    let (sessions, mut names): (Vec<Hash256>, Vec<String>) = api.core.ledger.read(|state| {
        let meant = state.access().people().iter().filter(|(_, person)| is_meant(person));
        meant.map(|(session, person)| (*session, person.name.clone())).unzip()
    });
    let Some(name) = names.pop() else { return Ok(None) };
    recording::record(&api.core, Entry::PersonSignedOut { name: name.clone(), sessions, reason }, actor).await?;
    Ok(Some(name))
}
