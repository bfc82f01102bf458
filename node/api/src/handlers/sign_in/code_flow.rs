//! Signing in from a browser: the authorization code flow with PKCE.
//!
//! State, nonce and verifier all follow from one secret that the browser keeps, so any node can finish what another began.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use skein_ledger::access::SessionKind;
use skein_model::hash::Hash256;
use skein_model::problem::{Code, Problem};

use super::provider::{Provider, Tokens, form};
use super::{Session, open_session};
use crate::Api;
use crate::error::ApiError;

const CALLBACK: &str = "/console/sign-in/callback";

fn derived(purpose: &str, secret: &str) -> String {
    Hash256::of(format!("{purpose} of {secret}").as_bytes()).to_string()
}

/// The provider's page for the attempt with this secret.
pub async fn begin(api: &Api, secret: &str) -> Result<String, ApiError> {
    let provider = Provider::of(api).await?;
    let (config, endpoint) = (provider.config, &provider.endpoints.authorization_endpoint);
    let query = form(&[
        ("response_type", "code"),
        ("client_id", &config.trust.client_id),
        ("redirect_uri", &format!("{}{CALLBACK}", config.public_url)),
        ("scope", &config.scopes),
        ("state", &derived("state", secret)),
        ("nonce", &derived("nonce", secret)),
        ("code_challenge", &URL_SAFE_NO_PAD.encode(Hash256::of(derived("verifier", secret).as_bytes()).0)),
        ("code_challenge_method", "S256"),
    ]);
    Ok(format!("{endpoint}{}{query}", if endpoint.contains('?') { '&' } else { '?' }))
}

/// The browser's secret, if the provider's answer belongs to it.
pub fn check_state<'a>(secret: Option<&'a str>, state: &str) -> Result<&'a str, Problem> {
    secret.filter(|secret| derived("state", secret) == state).ok_or_else(|| {
        let why = "this browser did not begin it, began another one since, or took longer than ten minutes";
        Problem::new(Code::Unauthorized, "the sign-in", why, "sign in again")
    })
}

/// Exchanges the provider's code for a session.
pub async fn finish(api: &Api, secret: &str, code: &str) -> Result<Session, ApiError> {
    let provider = Provider::of(api).await?;
    let fields = [
        ("grant_type", "authorization_code"),
        ("code", code),
        ("redirect_uri", &format!("{}{CALLBACK}", provider.config.public_url)),
        ("code_verifier", &derived("verifier", secret)),
    ];
    let answer = provider.post::<Tokens>(&provider.endpoints.token_endpoint, &fields).await?;
    let tokens = provider.granted(answer)?;
    let claims = provider.claims(&tokens, Some(&derived("nonce", secret))).await?;
    Ok(open_session(api, provider.config, &claims, secret, SessionKind::Console).await?)
}
