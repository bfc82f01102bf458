//! A provider that signs whatever a test wants, which no real one does. The real one is in `tests/browser/company`.

use std::cell::Cell;
use std::collections::BTreeMap;

use axum::body::Body;
use axum::http::{Method, Request, StatusCode};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use ring::signature::{Ed25519KeyPair, KeyPair};
use serde_json::{Value, json};
use skein_node_config::{Config, parse};
use skein_testing::memory::MemoryOutbound;

use crate::support::browser::{Answer, Browser, HOST, answer};
use crate::support::site::Site;

pub(super) const ISSUER: &str = "https://id.example";

pub(super) fn configure(config: &mut Config) {
    configure_with(config, "");
}

pub(super) fn configure_with(config: &mut Config, more: &str) {
    let text = format!(
        "node: {{ dataDir: /data, publicUrl: 'https://{HOST}' }}
signIn:
  issuer: {ISSUER}
  clientId: skein
  clientSecret: the-secret-of-the-client
  sessionMinutes: 60
  {more}
  groups:
    - {{ group: viewer, roles: [viewer] }}
    - {{ group: operator, roles: [operator] }}
    - {{ group: approver, roles: [approver] }}
    - {{ group: admin, roles: [admin] }}
    - {{ group: 'admins-of-{{team}}', roles: [admin] }}"
    );
    config.sign_in = parse(&text, 1, &|_| Err(String::new())).unwrap().sign_in;
}

pub(super) fn key(seed: u8) -> Ed25519KeyPair {
    Ed25519KeyPair::from_seed_unchecked(&[seed; 32]).unwrap()
}

pub(super) fn unsigned(algorithm: &str, claims: &Value) -> String {
    let header = json!({ "alg": algorithm, "kid": "one" });
    [&header, claims].map(|part| URL_SAFE_NO_PAD.encode(part.to_string())).join(".")
}

pub(super) fn signed(key: &Ed25519KeyPair, claims: &Value) -> String {
    let text = unsigned("EdDSA", claims);
    format!("{text}.{}", URL_SAFE_NO_PAD.encode(key.sign(text.as_bytes())))
}

/// The provider, as one node reaches it.
pub(super) struct Provider<'a> {
    pub(super) site: &'a Site,
    pub(super) outbound: MemoryOutbound,
    codes: Cell<u32>,
}

/// A browser that is on its way to the provider.
pub(super) struct Attempt {
    pub(super) cookie: String,
    pub(super) query: BTreeMap<String, String>,
}

impl<'a> Provider<'a> {
    pub(super) fn of(site: &'a Site, outbound: &MemoryOutbound) -> Self {
        let at = |path: &str| format!("{ISSUER}/{path}");
        let endpoints = json!({
            "issuer": ISSUER, "authorization_endpoint": at("auth"), "token_endpoint": at("token"), "jwks_uri": at("keys"),
            "userinfo_endpoint": at("me"), "device_authorization_endpoint": at("device"),
        });
        outbound.serve(&at(".well-known/openid-configuration"), endpoints.to_string());
        let public = URL_SAFE_NO_PAD.encode(key(1).public_key());
        let keys = json!({ "keys": [{ "kty": "unknown", "kid": "one" }, { "kty": "OKP", "kid": "one", "x": public }] });
        outbound.serve(&at("keys"), keys.to_string());
        Self { site, outbound: outbound.clone(), codes: Cell::new(0) }
    }

    /// Good claims of Anna, with some changed.
    pub(super) fn claims(&self, changes: Value) -> Value {
        let now = self.site.clock.wall_millis() / 1000;
        let mut claims = json!({
            "iss": ISSUER, "aud": "skein", "sub": "7", "sid": "s", "iat": now, "exp": now + 300,
            "email": "anna@example.com", "groups": ["viewer"],
        });
        claims.as_object_mut().unwrap().extend(changes.as_object().unwrap().clone());
        claims
    }

    pub(super) fn issue(&self, id_token: &str) {
        let tokens = json!({ "id_token": id_token, "access_token": "access" });
        self.outbound.serve(&format!("{ISSUER}/token"), tokens.to_string());
    }

    pub(super) async fn poll(&self, device_code: &str) -> (StatusCode, Value) {
        let body = json!({ "deviceCode": device_code }).to_string();
        self.site.call_as("", Method::POST, "/v1/sign-in/device/poll", body).await
    }

    /// The token of a terminal's session.
    pub(super) async fn terminal(&self, changes: Value) -> String {
        self.issue(&signed(&key(1), &self.claims(changes)));
        let (status, answer) = self.poll(&format!("code-{}", self.codes.replace(self.codes.get() + 1))).await;
        assert_eq!(status, StatusCode::OK, "{answer}");
        answer["token"].as_str().unwrap().to_owned()
    }

    pub(super) async fn begin(&self, next: &str) -> Attempt {
        let nobody = Browser { site: self.site, cookie: String::new() };
        let answer = nobody.get(&format!("/console/sign-in/provider?next={next}")).await;
        let query = answer.headers["location"].to_str().unwrap().strip_prefix(&format!("{ISSUER}/auth?")).unwrap();
        let pairs = query.split('&').map(|pair| pair.split_once('=').unwrap());
        Attempt { cookie: cookie(&answer), query: pairs.map(|(name, value)| (name.into(), value.into())).collect() }
    }

    pub(super) async fn come_back(&self, attempt: &Attempt) -> Answer {
        let address = format!("/console/sign-in/callback?code=c&state={}", attempt.query["state"]);
        Browser { site: self.site, cookie: attempt.cookie.clone() }.get(&address).await
    }

    pub(super) async fn browser(&self, groups: &[&str]) -> Browser<'a> {
        let attempt = self.begin("").await;
        self.issue(&signed(&key(1), &self.claims(json!({ "groups": groups, "nonce": attempt.query["nonce"] }))));
        let answer = self.come_back(&attempt).await;
        assert_eq!(answer.status, StatusCode::OK, "{}", answer.text);
        Browser { site: self.site, cookie: cookie(&answer) }
    }

    pub(super) async fn log_out(&self, token: &str) -> StatusCode {
        let request = Request::post("/v1/sign-in/logout").header("content-type", "application/x-www-form-urlencoded");
        answer(self.site, request.body(Body::from(format!("logout_token={token}"))).unwrap()).await.status
    }
}

fn cookie(answer: &Answer) -> String {
    answer.headers["set-cookie"].to_str().unwrap().split(';').next().unwrap().to_owned()
}
