//! The logins of the clouds' own REST catalogs, made with the identity of the connection's `storage`.

use object_store::gcp::GcpCredentialProvider;
use reqwest::header::{AUTHORIZATION, HeaderValue};
use skein_engine_storage::classify::ServiceError;
use skein_engine_storage::files::{AwsSigner, KeyName, google_tokens, no_credentials};
use skein_model::connection::{CloudLogin, StorageOptions};
use skein_model::secret::Secrets;

#[derive(Debug)]
pub(super) enum CloudIdentity {
    Aws(AwsSigner),
    Google(GcpCredentialProvider),
}

impl CloudIdentity {
    pub(super) fn of(login: &CloudLogin, storage: &StorageOptions) -> Result<Self, String> {
        match login {
            CloudLogin::Sigv4 { service, region } => AwsSigner::new(service, region.as_deref(), storage).map(Self::Aws),
            CloudLogin::Google => google_tokens(storage).map(Self::Google).map_err(|error| error.to_string()),
        }
    }

    /// Authorises a request. Returns the secrets that a refusal may quote, and the keys if they are of AWS.
    pub(super) async fn authorise(
        &self,
        request: &mut reqwest::Request,
    ) -> Result<(Secrets, Option<KeyName>), ServiceError> {
        let tokens = match self {
            Self::Aws(signer) => return signer.sign(request).await.map(|keys| (keys.secrets(), Some(keys))),
            Self::Google(tokens) => tokens,
        };
        let token = tokens.get_credential().await;
        let token = token.map_err(|error| no_credentials("Google", &error))?;
        let header = HeaderValue::from_str(&format!("Bearer {}", token.bearer));
        request
            .headers_mut()
            .insert(AUTHORIZATION, header.map_err(|_| "Google's token does not fit a header".to_owned())?);
        Ok((Secrets::new([token.bearer.as_str()]), None))
    }
}
