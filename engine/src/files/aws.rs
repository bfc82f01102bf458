//! The AWS identity of a connection, which its stores and its catalog share, and the signatures made with it.

use std::sync::Arc;
use std::time::{Duration, Instant};

use async_trait::async_trait;
use object_store::CredentialProvider;
use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey, AwsAuthorizer, AwsCredential, AwsCredentialProvider};
use object_store::client::HttpRequest;
use skein_model::connection::{StorageOptions, is_region};
use skein_model::secret::Secrets;
use tokio::sync::Mutex;

use super::objects::{configured, generic};
use crate::failure::sentence;
use crate::outgoing;

/// Options of `storage` that `object_store` does not have.
pub(super) const ASSUMED_ROLE: &str = "aws_assume_role_arn";
const EXTERNAL_ID: &str = "aws_assume_role_external_id";
/// The longest session that a role may get from another role.
const SESSION: Duration = Duration::from_secs(3_600);
const RENEWED_AFTER: Duration = Duration::from_secs(2_700);

/// Signs requests to a service of AWS.
#[derive(Debug, Clone)]
pub(crate) struct AwsSigner {
    credentials: AwsCredentialProvider,
    service: String,
    pub(crate) region: String,
}

impl AwsSigner {
    /// A signer with the identity that `storage` and the environment give. Nothing is called yet.
    pub(crate) fn new(service: &str, region: Option<&str>, storage: &StorageOptions) -> Result<Self, String> {
        let builder = s3_builder("s3://identity", storage, None).map_err(|error| error.to_string())?;
        let region = region.map(str::to_owned).or_else(|| builder.get_config_value(&AmazonS3ConfigKey::Region));
        let region = region.filter(|region| is_region(region));
        let region = region.ok_or("it has no region; set `region` in the connection, or AWS_REGION")?;
        let store = builder.build().map_err(|error| error.to_string())?;
        Ok(Self { credentials: Arc::clone(store.credentials()), service: service.to_owned(), region })
    }

    /// The service's URL in its region.
    pub(crate) fn endpoint(&self) -> String {
        let country = if self.region.starts_with("cn-") { ".cn" } else { "" };
        format!("https://{}.{}.amazonaws.com{country}/", self.service, self.region)
    }

    /// Adds the headers of Signature Version 4. Returns the secrets that a refusal may quote.
    pub(crate) async fn sign(&self, request: &mut reqwest::Request) -> Result<Secrets, String> {
        let credential = self.credentials.get_credential().await;
        let credential = credential.map_err(|error| format!("AWS gave no credentials: {}", sentence(&error)))?;
        let parts = [&credential.key_id].into_iter().chain(&credential.token);
        // The library panics at a value that no header can hold.
        if parts.flat_map(|part| part.bytes()).any(|byte| !byte.is_ascii_graphic()) {
            return Err("the AWS key or session token has a space or a line break in it".to_owned());
        }
        let body = request.body().and_then(reqwest::Body::as_bytes).unwrap_or_default();
        let mut signed = HttpRequest::new(body.to_vec().into());
        *signed.uri_mut() = request.url().as_str().parse().map_err(|error| format!("its URL is invalid: {error}"))?;
        *signed.method_mut() = request.method().clone();
        *signed.headers_mut() = request.headers().clone();
        AwsAuthorizer::new(&credential, &self.service, &self.region).authorize(&mut signed, None);
        *request.headers_mut() = std::mem::take(signed.headers_mut());
        Ok(Secrets::new(credential.token.as_deref()))
    }
}

/// A builder for the bucket at `root`, with the credentials of a catalog, an assumed role, or the library's own chain.
pub(super) fn s3_builder(
    root: &str,
    options: &StorageOptions,
    vended: Option<AwsCredentialProvider>,
) -> object_store::Result<AmazonS3Builder> {
    let mut options: StorageOptions =
        options.iter().map(|(name, value)| (name.to_ascii_lowercase(), value.clone())).collect();
    let mut take = |name: &str| options.remove(name).map(|value| value.expose().to_owned());
    let (role, external_id, checksum) = (take(ASSUMED_ROLE), take(EXTERNAL_ID), take("aws_checksum_algorithm"));
    let mut builder = AmazonS3Builder::new();
    if checksum.as_deref() != Some("none") {
        builder = builder.with_config(AmazonS3ConfigKey::Checksum, checksum.unwrap_or_else(|| "sha256".to_owned()));
    }
    let builder = configured!(builder, root, "AWS_", &options, vended.is_some());
    if let Some(vended) = vended {
        return Ok(builder.with_credentials(vended));
    }
    let Some(role) = role else { return Ok(builder) };
    let region = builder.get_config_value(&AmazonS3ConfigKey::Region).filter(|region| is_region(region));
    let signer = AwsSigner {
        credentials: Arc::clone(builder.clone().build()?.credentials()),
        service: "sts".to_owned(),
        region: region.unwrap_or_else(|| "us-east-1".to_owned()),
    };
    let endpoint = builder.get_config_value(&AmazonS3ConfigKey::StsEndpoint).unwrap_or_else(|| signer.endpoint());
    Ok(builder.with_credentials(Arc::new(AssumedRole { role, external_id, signer, endpoint, held: Mutex::default() })))
}

/// Temporary keys of a role, renewed before they end.
#[derive(Debug)]
struct AssumedRole {
    role: String,
    external_id: Option<String>,
    signer: AwsSigner,
    endpoint: String,
    held: Mutex<Option<(Instant, Arc<AwsCredential>)>>,
}

impl AssumedRole {
    async fn assume(&self) -> Result<AwsCredential, String> {
        let seconds = SESSION.as_secs().to_string();
        let mut form = vec![
            ("Action", "AssumeRole"),
            ("Version", "2011-06-15"),
            ("RoleArn", &self.role),
            ("RoleSessionName", "skein"),
            ("DurationSeconds", &seconds),
        ];
        form.extend(self.external_id.as_deref().map(|id| ("ExternalId", id)));
        let failed = |error: reqwest::Error| sentence(&error);
        let client = outgoing::client().build().map_err(failed)?;
        let mut request = client.post(&self.endpoint).form(&form).build().map_err(failed)?;
        let secrets = self.signer.sign(&mut request).await?;
        let response = client.execute(request).await.map_err(failed)?;
        let status = response.status();
        let body = outgoing::body_of(response).await.map_err(failed)?.unwrap_or_default();
        let text = String::from_utf8_lossy(&body);
        let document = roxmltree::Document::parse(&text).map_err(|_| format!("STS answered {status}, without XML"))?;
        let field = |name: &str| Some(document.descendants().find(|node| node.has_tag_name(name))?.text()?.to_owned());
        match (field("AccessKeyId"), field("SecretAccessKey")) {
            (Some(key_id), Some(secret_key)) => Ok(AwsCredential { key_id, secret_key, token: field("SessionToken") }),
            _ => Err(secrets.hide(&format!("STS answered {status}: {}", field("Message").unwrap_or_default()))),
        }
    }
}

#[async_trait]
impl CredentialProvider for AssumedRole {
    type Credential = AwsCredential;

    async fn get_credential(&self) -> object_store::Result<Arc<AwsCredential>> {
        let mut held = self.held.lock().await;
        if let Some((_, credential)) = held.as_ref().filter(|(asked_at, _)| asked_at.elapsed() < RENEWED_AFTER) {
            return Ok(Arc::clone(credential));
        }
        let asked_at = Instant::now();
        let refused = |why| generic("role", format!("{} cannot be assumed: {why}", self.role));
        let credential = Arc::new(self.assume().await.map_err(refused)?);
        *held = Some((asked_at, Arc::clone(&credential)));
        Ok(credential)
    }
}
