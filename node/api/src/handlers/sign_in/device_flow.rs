//! Signing in from a terminal: the device flow. The node talks to the provider, so the client's secret stays on the node.

use std::sync::Arc;

use axum::extract::State;
use axum::{Extension, Json};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde::Deserialize;
use serde_json::Value;
use skein_ledger::access::SessionKind;
use skein_model::hash::Hash256;
use skein_protocol::api::{DeviceAnswer, DevicePoll, DeviceStart, DeviceState};

use super::open_session;
use super::provider::{FormAnswer, Provider, Tokens};
use crate::Api;
use crate::error::{ApiError, JsonResult};
use crate::request::attempts::address;
use crate::request::auth;
use crate::request::extract::JsonBody;
use crate::server::serve::Peer;

const GRANT: &str = "urn:ietf:params:oauth:grant-type:device_code";
/// Begins a device code that carries its verifier, so that any node can finish the sign-in.
const WITH_VERIFIER: &str = "skein-pkce.";
/// RFC 8628's default.
const INTERVAL_SECONDS: u64 = 5;

#[derive(Deserialize)]
struct Begun {
    device_code: String,
    user_code: String,
    /// Google has its own name for it.
    #[serde(alias = "verification_url")]
    verification_uri: String,
    verification_uri_complete: Option<String>,
    expires_in: u64,
    #[serde(default)]
    interval: Value,
}

pub(crate) async fn start(State(api): State<Arc<Api>>, peer: Option<Extension<Peer>>) -> JsonResult<DeviceStart> {
    let provider = Provider::of_devices(&api).await?;
    let Some(url) = &provider.endpoints.device_authorization_endpoint else {
        let next = "turn it on at the identity provider, or use a token";
        return Err(ApiError::not_found("the identity provider's device flow", next));
    };
    // Anybody can call this, and each call is one to the provider.
    api.provider_attempts.check(address(peer), api.core.now())?;
    api.provider_attempts.count(address(peer), api.core.now());
    let (scope, mut prefix) = (("scope", provider.config.scopes.as_str()), String::new());
    let mut answer = provider.post::<Begun>(url, &[scope]).await?;
    // PKCE is no part of this flow's standard, so it is sent only to a provider that demands it, as Keycloak can.
    if let FormAnswer::Refused(refusal) = &answer
        && refusal.error_description.as_ref().is_some_and(|said| said.contains("code_challenge"))
    {
        let verifier = Hash256::of(auth::random(&api.core.env).as_bytes()).to_string();
        let challenge = URL_SAFE_NO_PAD.encode(Hash256::of(verifier.as_bytes()).0);
        answer =
            provider.post(url, &[scope, ("code_challenge", &challenge), ("code_challenge_method", "S256")]).await?;
        prefix = format!("{WITH_VERIFIER}{verifier}.");
    }
    let begun = provider.granted(answer)?;
    Ok(Json(DeviceStart {
        device_code: prefix + &begun.device_code,
        user_code: begun.user_code,
        verification_uri: begun.verification_uri,
        verification_uri_complete: begun.verification_uri_complete,
        expires_in_seconds: begun.expires_in,
        interval_seconds: begun.interval.as_u64().unwrap_or(INTERVAL_SECONDS),
    }))
}

pub(crate) async fn poll(
    State(api): State<Arc<Api>>,
    peer: Option<Extension<Peer>>,
    JsonBody(DevicePoll { device_code }): JsonBody<DevicePoll>,
) -> JsonResult<DeviceAnswer> {
    let waiting = |state| Ok(Json(DeviceAnswer { state, token: None, name: None, expires_at: None }));
    if api.provider_attempts.check(address(peer), api.core.now()).is_err() {
        return waiting(DeviceState::SlowDown);
    }
    let provider = Provider::of_devices(&api).await?;
    let fields = match device_code.strip_prefix(WITH_VERIFIER).and_then(|rest| rest.split_once('.')) {
        Some((verifier, code)) => vec![("grant_type", GRANT), ("device_code", code), ("code_verifier", verifier)],
        None => vec![("grant_type", GRANT), ("device_code", &device_code)],
    };
    let tokens = match provider.post::<Tokens>(&provider.endpoints.token_endpoint, &fields).await? {
        FormAnswer::Granted(tokens) => tokens,
        FormAnswer::Refused(refusal) if refusal.error == "authorization_pending" => {
            return waiting(DeviceState::Pending);
        }
        FormAnswer::Refused(refusal) if refusal.error == "slow_down" => return waiting(DeviceState::SlowDown),
        FormAnswer::Refused(refusal) => {
            api.provider_attempts.count(address(peer), api.core.now());
            return Err(provider.refused(refusal).into());
        }
    };
    let claims = provider.claims(&tokens, None).await?;
    let session = open_session(&api, provider.config, &claims, &device_code, SessionKind::CommandLine).await?;
    let (token, name, expires_at) = (Some(session.secret), Some(session.name), Some(session.expires_at));
    Ok(Json(DeviceAnswer { state: DeviceState::SignedIn, token, name, expires_at }))
}
