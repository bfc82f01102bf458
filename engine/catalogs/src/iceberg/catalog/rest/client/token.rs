//! The token that a client shows, exchanged for the connection's credential.

use std::time::{Duration, Instant};

use serde::Deserialize;
use skein_engine_storage::files::KeyName;
use skein_model::data_plane::Failure;
use skein_model::secret::Secret;

use super::cloud::CloudIdentity;
use super::{Answer, Client, Effect, extend};

/// A token is renewed when this share of its life is left (a fifth).
const RENEW_SHARE: u32 = 5;
/// The life of a token whose giver does not tell: RFC 6749 leaves it to documentation, an hour is usual.
const DEFAULT_TOKEN_SECONDS: u64 = 3_600;

/// A token and when to ask for the next.
#[derive(Debug)]
pub(super) struct Token {
    text: Secret,
    renew_at: Instant,
}

#[derive(Deserialize)]
struct TokenAnswer {
    access_token: String,
    expires_in: Option<u64>,
}

impl Client {
    /// The token of the next request; none if the catalog wants none.
    pub(super) fn token(&self) -> Result<Option<Secret>, Failure> {
        if let Some(token) = &self.config.token {
            return Ok(Some(token.clone()));
        }
        let Some(credential) = &self.config.credential else { return Ok(None) };
        if let Some(token) = self.held_token().as_ref()
            && Instant::now() < token.renew_at
        {
            return Ok(Some(token.text.clone()));
        }
        let url = match &self.config.oauth2_uri {
            Some(uri) => uri.parse().map_err(|error| self.refused(&format!("{uri:?} is not a URL: {error}")))?,
            None => {
                let mut url = self.base(&self.config.uri)?;
                extend(&mut url, &["oauth", "tokens"]);
                url
            }
        };
        let (id, secret) = credential.expose().split_once(':').unwrap_or(("", credential.expose()));
        let mut form =
            vec![("grant_type", "client_credentials"), ("client_secret", secret), ("scope", &self.config.scope)];
        if !id.is_empty() {
            form.push(("client_id", id));
        }
        let asked_at = Instant::now();
        let response = self.send(self.http()?.post(url).form(&form), Effect::Repeatable)?;
        let status = response.status;
        let Answer::Ok(body) = self.meaning("a token", response, Effect::Repeatable)? else {
            return Err(self.refused(&format!("it gives no token: {status}")));
        };
        // The answer has a token in it: what is wrong with it is not shown.
        let answer: TokenAnswer =
            serde_json::from_slice(&body).map_err(|_| self.refused("its answer has no access_token"))?;
        let life = Duration::from_secs(answer.expires_in.unwrap_or(DEFAULT_TOKEN_SECONDS));
        let text = Secret::new(answer.access_token);
        *self.held_token() = Some(Token { text: text.clone(), renew_at: asked_at + life - life / RENEW_SHARE });
        Ok(Some(text))
    }

    /// Gives up the token or the keys that the catalog has refused. Returns whether there are others.
    pub(super) fn give_up(&self, refused: Option<&Secret>, keys: Option<KeyName>) -> Result<bool, Failure> {
        if let Some(Ok(CloudIdentity::Aws(signer))) = &self.cloud {
            return self
                .wait(signer.renew(keys))?
                .map_err(|error| self.failure(error.cause, Effect::Repeatable, &error.why));
        }
        let mut held = self.held_token();
        // Another thread may have replaced it already.
        if held.as_ref().map(|token| &token.text) == refused {
            *held = None;
        }
        Ok(self.config.token.is_none() && self.config.credential.is_some())
    }

    /// Whether the connection has any way to log in.
    pub(super) fn has_login(&self) -> bool {
        self.config.token.is_some() || self.config.credential.is_some() || self.cloud.is_some()
    }
}
