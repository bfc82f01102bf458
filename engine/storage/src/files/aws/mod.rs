//! The AWS identity of a connection, which its stores and its catalog share, and the signatures made with it.

use std::sync::Arc;

use object_store::StaticCredentialProvider;
use object_store::aws::{
    AmazonS3, AmazonS3Builder, AmazonS3ConfigKey, AwsAuthorizer, AwsCredential, AwsCredentialProvider,
};
use object_store::client::HttpRequest;
use skein_model::connection::{StorageOptions, is_region};
use skein_model::secret::Secret;
use skein_trust::Authorities;

use super::connector::{BucketRegion, Connector, KeyName, configured};
use super::environment::profile::ProfileKeys;
use super::environment::{CHECKSUM, Cloud, Purpose, STS_ENDPOINT, StoreSettings};
use super::store_errors::generic;
use crate::classify::{FailureCause, ServiceError};
use crate::failure::{cause_of, sentence};
use temporary::KeyIssuer;
pub use temporary::{IssuedKeys, KeyRequest};

mod temporary;

/// The region of a connection that names none.
const DEFAULT_REGION: &str = "us-east-1";

/// Signs requests to a service of AWS.
#[derive(Debug, Clone)]
pub struct AwsSigner {
    credentials: AwsCredentialProvider,
    service: String,
    /// The region in which the signatures are valid.
    pub region: String,
    /// The certificate authorities that calls to the service trust.
    pub authorities: Authorities,
}

impl AwsSigner {
    /// A signer with the identity that `storage` and the environment give. Nothing is called yet.
    pub fn new(service: &str, region: Option<&str>, storage: &StorageOptions) -> Result<Self, String> {
        let settings = StoreSettings::here(Cloud::Aws, storage, Purpose::Catalog).map_err(|error| error.to_string())?;
        let authorities = settings.authorities().map_err(|error| error.to_string())?;
        let builder = s3_builder("s3://identity", &settings, None).map_err(|error| error.to_string())?;
        let region = region.map(str::to_owned).or_else(|| builder.get_config_value(&AmazonS3ConfigKey::Region));
        let region = region.filter(|region| is_region(region));
        let region = region.ok_or("it has no region; set `region` in the connection, or AWS_REGION")?;
        let store = builder.build().map_err(|error| error.to_string())?;
        Ok(Self { credentials: Arc::clone(store.credentials()), service: service.to_owned(), region, authorities })
    }

    /// The service's URL in its region.
    pub fn endpoint(&self) -> String {
        let country = if self.region.starts_with("cn-") { ".cn" } else { "" };
        format!("https://{}.{}.amazonaws.com{country}/", self.service, self.region)
    }

    /// Adds the headers of Signature Version 4. Returns the keys that it used.
    pub async fn sign(&self, request: &mut reqwest::Request) -> Result<KeyName, ServiceError> {
        let credential = self.credentials.get_credential().await;
        let credential = credential.map_err(|error| no_credentials("AWS", &error))?;
        check_fits_headers(&credential)?;
        let body = request.body().and_then(reqwest::Body::as_bytes).unwrap_or_default();
        let mut signed = HttpRequest::new(body.to_vec().into());
        *signed.uri_mut() = request.url().as_str().parse().map_err(|error| format!("its URL is invalid: {error}"))?;
        *signed.method_mut() = request.method().clone();
        *signed.headers_mut() = request.headers().clone();
        let authorizer = AwsAuthorizer::new(&credential, &self.service, &self.region);
        authorizer.try_authorize(&mut signed, None).map_err(|error| format!("it cannot be signed: {error}"))?;
        *request.headers_mut() = std::mem::take(signed.headers_mut());
        Ok(KeyName::of(&credential))
    }

    /// Replaces keys that a service has refused, unless another caller has done so. Returns whether there are other keys now.
    pub async fn renew(&self, refused: Option<KeyName>) -> Result<bool, ServiceError> {
        let Some(refused) = refused else { return Ok(false) };
        refused.replace(&self.credentials).await.map_err(|error| no_credentials("AWS", &error))
    }
}

/// The error of a cloud's provider of credentials. It never concerns one table.
pub fn no_credentials(cloud: &str, error: &object_store::Error) -> ServiceError {
    let cause = match cause_of(error) {
        FailureCause::Passing => FailureCause::Unavailable,
        cause => cause,
    };
    ServiceError { cause, why: format!("{cloud} gave no credentials: {}", sentence(error)) }
}

/// The library's own error would not say which value is wrong.
fn check_fits_headers(credential: &AwsCredential) -> Result<(), String> {
    let parts = [&credential.key_id].into_iter().chain(&credential.token);
    if parts.flat_map(|part| part.bytes()).any(|byte| !byte.is_ascii_graphic()) {
        return Err("the AWS key or session token has a space or a line break in it".to_owned());
    }
    Ok(())
}

/// The client of the bucket at `root`, which finds the bucket's region.
pub(super) fn s3_store(
    root: &str,
    settings: &StoreSettings,
    vended: Option<AwsCredentialProvider>,
) -> object_store::Result<AmazonS3> {
    let builder = s3_builder(root, settings, vended.clone())?;
    // A directory bucket has its zone in its name, and signatures of another kind.
    if settings.is_set(AmazonS3ConfigKey::S3Express.as_ref()) {
        return builder.build();
    }
    // The credentials keep a client of their own, whose requests do not follow the bucket.
    let credentials = match vended {
        Some(vended) => vended,
        None => Arc::clone(builder.clone().build()?.credentials()),
    };
    let configured = builder.get_config_value(&AmazonS3ConfigKey::Region).unwrap_or_else(|| DEFAULT_REGION.to_owned());
    let region = BucketRegion::new(root, settings, configured, Arc::clone(&credentials));
    let connector = Connector::new(settings, root)?.in_region(region);
    builder.with_credentials(credentials).with_http_connector(connector).build()
}

/// A builder for the bucket at `root`, with the credentials of a catalog, a profile, a role, or the library's own chain.
pub(super) fn s3_builder(
    root: &str,
    settings: &StoreSettings,
    vended: Option<AwsCredentialProvider>,
) -> object_store::Result<AmazonS3Builder> {
    // Objects are removed one by one, and a batch would report a denial with the status 200.
    let mut builder = configured!(AmazonS3Builder::new().with_disable_bulk_delete(true), root, settings);
    let checksum = settings.get(CHECKSUM).unwrap_or("sha256");
    if checksum != "none" {
        builder = builder.with_config(AmazonS3ConfigKey::Checksum, checksum);
    }
    if let Some(vended) = vended {
        return Ok(builder.with_credentials(vended));
    }
    if let Some(profile) = &settings.profile {
        builder = builder.with_credentials(provider_of(&profile.keys)?);
    } else if let Some((uri, token)) = settings.container_endpoint() {
        let authorities = settings.authorities()?;
        let issuer = KeyIssuer::Container { uri: uri.to_owned(), token: token.map(Secret::new), authorities };
        builder = builder.with_credentials(issuer.into_provider());
    }
    for role in settings.roles() {
        let region = builder.get_config_value(&AmazonS3ConfigKey::Region).filter(|region| is_region(region));
        let signer = AwsSigner {
            credentials: Arc::clone(builder.clone().build()?.credentials()),
            service: "sts".to_owned(),
            region: region.unwrap_or_else(|| DEFAULT_REGION.to_owned()),
            authorities: settings.authorities()?,
        };
        let endpoint = settings.get(STS_ENDPOINT).map_or_else(|| signer.endpoint(), str::to_owned);
        builder = builder.with_credentials(KeyIssuer::Sts { role, signer, endpoint }.into_provider());
    }
    Ok(builder)
}

fn provider_of(keys: &ProfileKeys) -> object_store::Result<AwsCredentialProvider> {
    match keys {
        ProfileKeys::Program(program) => Ok(temporary::of_program(program)),
        ProfileKeys::Stored { id, secret, token } => {
            let credential = AwsCredential {
                key_id: id.clone(),
                secret_key: secret.expose().to_owned(),
                token: token.as_ref().map(|token| token.expose().to_owned()),
            };
            check_fits_headers(&credential).map_err(|why| generic("profile", why))?;
            Ok(Arc::new(StaticCredentialProvider::new(credential)))
        }
    }
}
