//! Replaces AWS keys that a service has refused before their stated expiry.
//!
//! The library's providers of credentials have only one call, without arguments. So the refused keys are named in a task-local
//! variable during that call, and the providers that can get other keys read it.

use hyper::HeaderMap;
use hyper::header::AUTHORIZATION;
use object_store::aws::{AwsCredential, AwsCredentialProvider};
use serde::{Deserialize, Serialize};
use skein_model::secret::{Secret, Secrets};

pub(super) const SESSION_TOKEN: &str = "x-amz-security-token";

tokio::task_local! {
    static REFUSED: KeyName;
}

/// The part of a set of keys that a signed request shows.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyName {
    pub(in crate::files) id: String,
    pub(in crate::files) token: Option<Secret>,
}

impl KeyName {
    pub(in crate::files) fn of(keys: &AwsCredential) -> Self {
        Self { id: keys.key_id.clone(), token: keys.token.as_deref().map(Secret::new) }
    }

    /// The secrets that a refusal of these keys may quote.
    pub fn secrets(&self) -> Secrets {
        Secrets::new(self.token.as_ref().map(Secret::expose))
    }

    /// The keys that signed a request with these headers.
    pub(super) fn in_headers(headers: &HeaderMap) -> Option<Self> {
        let (_, scope) = headers.get(AUTHORIZATION)?.to_str().ok()?.split_once("Credential=")?;
        let token = headers.get(SESSION_TOKEN).and_then(|token| token.to_str().ok());
        Some(Self { id: scope.split('/').next()?.to_owned(), token: token.map(Secret::new) })
    }

    /// The keys that the present caller of a provider wants replaced.
    pub(in crate::files) fn refused() -> Option<Self> {
        REFUSED.try_with(Self::clone).ok()
    }

    /// Asks `provider` for other keys than these. Returns whether it has any now.
    pub(in crate::files) async fn replace(self, provider: &AwsCredentialProvider) -> object_store::Result<bool> {
        let keys = REFUSED.scope(self.clone(), provider.get_credential()).await?;
        Ok(Self::of(&keys) != self)
    }
}
