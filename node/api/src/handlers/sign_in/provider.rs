//! Calls to the OpenID Connect provider. Nothing that it answers is kept, except where its endpoints are.

use std::sync::Arc;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use parking_lot::Mutex;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use skein_ledger::access::identity::{self, Claims};
use skein_model::problem::{Code, Problem};
use skein_model::secret::Secrets;
use skein_model::shown;
use skein_node_cluster::host::{OutboundAnswer, OutboundCall, OutboundMethod};
use skein_node_config::{SignInConfig, service_host};
use skein_protocol::api::encoded;

use super::signature::SignedToken;
use crate::Api;
use crate::error::ApiError;
use crate::jwt::JwtKind;

const TIMEOUT: Duration = Duration::from_secs(15);
const ENDPOINTS_KEPT: Duration = Duration::from_secs(300);
/// Characters of the provider's own words that are shown.
pub const SHOWN_CHARS: usize = 300;

/// The provider's discovery document.
#[derive(Debug, Deserialize)]
pub(super) struct Endpoints {
    issuer: String,
    pub(super) authorization_endpoint: String,
    pub(super) token_endpoint: String,
    pub(super) device_authorization_endpoint: Option<String>,
    jwks_uri: String,
    userinfo_endpoint: Option<String>,
    token_endpoint_auth_methods_supported: Option<Vec<String>>,
}

/// The last discovery document, with the monotonic time at which it was read.
#[derive(Debug, Default)]
pub(crate) struct Discovered(Mutex<Option<(Duration, Arc<Endpoints>)>>);

/// An error of OAuth 2.
#[derive(Debug, Deserialize)]
pub(super) struct Refusal {
    pub(super) error: String,
    pub(super) error_description: Option<String>,
}

/// The provider's answer to a form.
pub(super) enum FormAnswer<T> {
    Granted(T),
    Refused(Refusal),
}

#[derive(Deserialize)]
pub(super) struct Tokens {
    id_token: String,
    access_token: String,
}

#[derive(Deserialize)]
struct KeySet {
    keys: Vec<Value>,
}

pub(super) struct Provider<'a> {
    api: &'a Api,
    pub(super) config: &'a SignInConfig,
    pub(super) endpoints: Arc<Endpoints>,
}

impl<'a> Provider<'a> {
    pub(super) async fn of(api: &'a Api) -> Result<Self, ApiError> {
        let Some(config) = &api.core.config.sign_in else {
            let next = "use a token, or add the section signIn to the node's configuration; see `skein docs sign-in`";
            return Err(ApiError::not_found("the identity provider", next));
        };
        let now = api.core.monotonic();
        let kept = || api.discovered.0.lock();
        let fresh = kept().clone().filter(|(at, _)| now < *at + ENDPOINTS_KEPT);
        if let Some((_, endpoints)) = fresh {
            return Ok(Self { api, config, endpoints });
        }
        let endpoints = Arc::new(discover(api, config).await?);
        *kept() = Some((now, endpoints.clone()));
        Ok(Self { api, config, endpoints })
    }

    /// The provider for the device flow. Okta, Google and Entra ID allow that flow only to a client of another type.
    pub(super) async fn of_devices(api: &'a Api) -> Result<Self, ApiError> {
        let provider = Self::of(api).await?;
        Ok(Self { config: provider.config.device.as_deref().unwrap_or(provider.config), ..provider })
    }

    /// Posts a form as Skein's client.
    pub(super) async fn post<T: DeserializeOwned>(
        &self,
        url: &str,
        fields: &[(&str, &str)],
    ) -> Result<FormAnswer<T>, Problem> {
        let client = self.config.trust.client_id.as_str();
        let mut fields = [fields, &[("client_id", client)]].concat();
        let mut headers = vec![("content-type".to_owned(), "application/x-www-form-urlencoded".to_owned())];
        let methods = self.endpoints.token_endpoint_auth_methods_supported.as_ref();
        match self.config.client_secret.as_ref().map(|secret| secret.expose()) {
            Some(secret) if methods.is_none_or(|all| all.iter().any(|method| method == "client_secret_basic")) => {
                let pair = STANDARD.encode(format!("{}:{}", encoded(client), encoded(secret)));
                headers.push(("authorization".to_owned(), format!("Basic {pair}")));
                // Okta takes the id beside the header for a second credential, and refuses.
                fields.retain(|(name, _)| *name != "client_id" || url != self.endpoints.token_endpoint);
            }
            Some(secret) => fields.push(("client_secret", secret)),
            None => {}
        }
        let answer = call(self.api, self.config, url, headers, Some(form(&fields))).await?;
        match serde_json::from_slice::<Refusal>(&answer.body) {
            Ok(refusal) if answer.status < 500 => Ok(FormAnswer::Refused(refusal)),
            _ => document(url, &answer).map(FormAnswer::Granted),
        }
    }

    pub(super) fn granted<T>(&self, answer: FormAnswer<T>) -> Result<T, Problem> {
        match answer {
            FormAnswer::Granted(granted) => Ok(granted),
            FormAnswer::Refused(refusal) => Err(self.refused(refusal)),
        }
    }

    /// A refusal of the provider, as people read it.
    pub(super) fn refused(&self, Refusal { error, error_description }: Refusal) -> Problem {
        let next = match error.as_str() {
            "invalid_client" => {
                "correct signIn.clientId and signIn.clientSecret; `skein login` may need a client of its own, signIn.device"
            }
            "unauthorized_client" | "unsupported_grant_type" => {
                "allow this flow for Skein's client at the provider, or set signIn.device"
            }
            "invalid_scope" => "correct signIn.scopes",
            _ => "sign in again",
        };
        let said = format!("{error}{}", error_description.map(|text| format!(" ({text})")).unwrap_or_default());
        let said = Secrets::new(self.config.client_secret.iter().map(|secret| secret.expose())).hide(&said);
        let why = format!("the identity provider answered {}", shown::shortened(&said, SHOWN_CHARS));
        Problem::new(Code::Unauthorized, "the sign-in", why, next)
    }

    /// The claims of a token that the provider signed. Its keys are read each time, so rotation needs no care.
    pub(super) async fn verified(&self, token: &str, kind: JwtKind) -> Result<Claims, Problem> {
        let token = SignedToken::parse(token, kind, self.api.core.env.clock.wall_millis())?;
        let url = &self.endpoints.jwks_uri;
        let KeySet { keys } = document(url, &call(self.api, self.config, url, Vec::new(), None).await?)?;
        token.verify(&keys)
    }

    /// The checked claims of an ID token, completed from the user info where they lack name or groups.
    pub(super) async fn claims(&self, tokens: &Tokens, nonce: Option<&str>) -> Result<Claims, Problem> {
        let (trust, claims) = (&self.config.trust, self.verified(&tokens.id_token, JwtKind::IdToken).await?);
        let subject = trust.check_id_token(&claims, nonce, self.api.core.env.clock.wall_millis())?;
        let Some(url) = self.endpoints.userinfo_endpoint.as_ref().filter(|_| trust.needs_user_info(&claims)) else {
            return Ok(claims);
        };
        let bearer = vec![("authorization".to_owned(), format!("Bearer {}", tokens.access_token))];
        let mut all: Claims = document(url, &call(self.api, self.config, url, bearer, None).await?)?;
        if identity::text(&all, "sub") != Some(subject) {
            return Err(identity::refused("the user info is of another person", "sign in again"));
        }
        all.extend(claims.into_iter().filter(|(_, value)| !value.is_null()));
        Ok(all)
    }
}

async fn discover(api: &Api, config: &SignInConfig) -> Result<Endpoints, Problem> {
    let issuer = &config.trust.issuer;
    let url = format!("{}/.well-known/openid-configuration", issuer.trim_end_matches('/'));
    let found: Endpoints = document(&url, &call(api, config, &url, Vec::new(), None).await?)?;
    if found.issuer != *issuer {
        let why = format!("it calls itself {:?}; expected {issuer:?}", shown::shortened(&found.issuer, SHOWN_CHARS));
        return Err(unavailable(&url, why));
    }
    let needed = [&found.authorization_endpoint, &found.token_endpoint, &found.jwks_uri];
    for endpoint in needed.into_iter().chain(&found.userinfo_endpoint).chain(&found.device_authorization_endpoint) {
        service_host(endpoint).map_err(|why| unavailable(&url, format!("one of its endpoints is refused: {why}")))?;
    }
    Ok(found)
}

async fn call(
    api: &Api,
    config: &SignInConfig,
    url: &str,
    mut headers: Vec<(String, String)>,
    body: Option<String>,
) -> Result<OutboundAnswer, Problem> {
    headers.push(("accept".to_owned(), "application/json".to_owned()));
    let call = OutboundCall {
        method: if body.is_some() { OutboundMethod::Post } else { OutboundMethod::Get },
        url: url.to_owned(),
        headers,
        body: body.unwrap_or_default().into_bytes(),
        authorities: config.authorities.clone(),
        timeout: TIMEOUT,
    };
    api.core.env.outbound.call(call).await.map_err(|error| unavailable(url, error.to_string()))
}

/// The body is never quoted: it may hold tokens.
fn document<T: DeserializeOwned>(url: &str, answer: &OutboundAnswer) -> Result<T, Problem> {
    if answer.status != 200 {
        return Err(unavailable(url, format!("it answered {}; expected 200", answer.status)));
    }
    serde_json::from_slice(&answer.body).map_err(|error| {
        let text = error.to_string();
        let detail = if text.starts_with("missing field") { text.as_str() } else { "it is not the expected JSON" };
        unavailable(url, format!("its answer cannot be read: {detail}"))
    })
}

fn unavailable(url: &str, why: String) -> Problem {
    let next = "try again, or use a token; if this repeats, check signIn.issuer and signIn.caFile";
    Problem::new(Code::IdentityProviderUnavailable, format!("the identity provider at {url}"), why, next)
}

pub(super) fn form(fields: &[(&str, &str)]) -> String {
    fields.iter().map(|(name, value)| format!("{name}={}", encoded(value))).collect::<Vec<_>>().join("&")
}
