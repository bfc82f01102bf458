//! Finds the region of an S3 bucket from the first request that goes to another one, and signs all later requests for it.
//!
//! Only the region's name is taken from the store. A configured endpoint never changes, and without one the host is Amazon's for
//! that region.

use std::sync::{Mutex, MutexGuard};

use hyper::header::AUTHORIZATION;
use hyper::{Method, StatusCode};
use object_store::aws::{AmazonS3ConfigKey, AwsAuthorizer, AwsCredentialProvider};
use object_store::client::{HttpError, HttpErrorKind, HttpRequest, HttpRequestBody, HttpResponse};
use skein_model::connection::is_region;

use super::refusals::without_retry;
use super::renewal::{KeyName, SESSION_TOKEN};
use super::{StoreClient, buffered, error_field, header};
use crate::files::environment::StoreSettings;
use crate::refusal::RefusalReason;
use crate::threads::lock;

const REGION_HEADER: &str = "x-amz-bucket-region";

#[derive(Debug)]
pub(in crate::files) struct BucketRegion {
    address: BucketAddress,
    /// The region that the library addresses and signs its requests for.
    configured: String,
    /// The region that the store has named or accepted.
    known: Mutex<Option<String>>,
    credentials: AwsCredentialProvider,
}

#[derive(Debug)]
struct BucketAddress {
    bucket: String,
    endpoint: Option<String>,
    is_virtual_hosted: bool,
}

impl BucketAddress {
    /// The start of all the bucket's URLs, as the library forms it.
    fn url(&self, region: &str) -> String {
        let bucket = &self.bucket;
        match (&self.endpoint, self.is_virtual_hosted) {
            (Some(endpoint), true) => endpoint.clone(),
            (Some(endpoint), false) => format!("{}/{bucket}", endpoint.trim_end_matches('/')),
            (None, true) => format!("https://{bucket}.s3.{region}.amazonaws.com"),
            (None, false) => format!("https://s3.{region}.amazonaws.com/{bucket}"),
        }
    }
}

/// The evidence of one exchange about the bucket's region.
enum RegionHint {
    None,
    Named(String),
    /// The region may be wrong, but the store has named none.
    Doubt,
}

impl BucketRegion {
    pub(in crate::files) fn new(
        root: &str,
        settings: &StoreSettings,
        configured: String,
        credentials: AwsCredentialProvider,
    ) -> Self {
        let address = BucketAddress {
            bucket: root.trim_start_matches("s3://").to_owned(),
            endpoint: settings.endpoint().map(str::to_owned),
            is_virtual_hosted: settings.is_set(AmazonS3ConfigKey::VirtualHostedStyleRequest.as_ref()),
        };
        Self { address, configured, known: Mutex::default(), credentials }
    }

    fn known(&self) -> MutexGuard<'_, Option<String>> {
        lock(&self.known)
    }

    /// Sends a request, and once more if the bucket is in another region. The wrong region has not applied it.
    pub(super) async fn send(&self, client: &StoreClient, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let known = self.known().clone();
        let tried = known.as_ref().unwrap_or(&self.configured);
        let outcome = client.send(self.moved(request.clone(), tried).await?).await;
        let (outcome, hint) = with_hint(&request, outcome).await;
        let named = match hint {
            RegionHint::Named(region) => Some(region),
            RegionHint::Doubt if known.is_none() => self.look_up(client).await?,
            RegionHint::Doubt | RegionHint::None => None,
        };
        let Some(region) = named.filter(|region| region != tried) else {
            let response = outcome?;
            if response.status().is_success() {
                self.known().get_or_insert_with(|| tried.clone());
            }
            return Ok(response);
        };
        let outcome = client.send(self.moved(request.clone(), &region).await?).await;
        let (outcome, hint) = with_hint(&request, outcome).await;
        let response = outcome?;
        // A regional endpoint redirects again, or demands a signature for its own region.
        let is_disputed = match hint {
            RegionHint::Named(other) => other != region,
            RegionHint::Doubt => true,
            RegionHint::None => false,
        };
        if is_disputed || is_at_wrong_endpoint(&response) {
            return Err(without_retry(RefusalReason::Region(region).with(response.status().to_string())));
        }
        *self.known() = Some(region);
        Ok(response)
    }

    /// S3 names the region in every answer to this request, so it needs no signature and no right.
    async fn look_up(&self, client: &StoreClient) -> Result<Option<String>, HttpError> {
        let request = hyper::Request::head(self.address.url(&self.configured)).body(HttpRequestBody::empty());
        // If it fails too, the caller reports the first failure, whose kind tells the library whether to retry.
        let response = client.send(request.map_err(without_retry)?).await;
        Ok(response.ok().as_ref().and_then(region_in))
    }

    /// The library's request, addressed and signed for `region`.
    async fn moved(&self, mut request: HttpRequest, region: &str) -> Result<HttpRequest, HttpError> {
        if region == self.configured {
            return Ok(request);
        }
        if let Some(rest) = request.uri().to_string().strip_prefix(&self.address.url(&self.configured)) {
            *request.uri_mut() = (self.address.url(region) + rest).parse().map_err(without_retry)?;
        }
        self.sign_again(&mut request, region).await?;
        Ok(request)
    }

    /// Signs a request whose keys were refused. Returns false if there are no other keys.
    pub(super) async fn sign_with_other_keys(&self, request: &mut HttpRequest) -> Result<bool, HttpError> {
        let Some(refused) = KeyName::in_headers(request.headers()) else { return Ok(false) };
        let is_replaced = refused.replace(&self.credentials).await.map_err(without_retry)?;
        self.sign_again(request, &self.configured).await?;
        Ok(is_replaced)
    }

    /// An unsigned request stays unsigned.
    async fn sign_again(&self, request: &mut HttpRequest, region: &str) -> Result<(), HttpError> {
        if request.headers_mut().remove(AUTHORIZATION).is_some() {
            request.headers_mut().remove(SESSION_TOKEN);
            let credential = self.credentials.get_credential().await.map_err(without_retry)?;
            let digest = payload_digest(request);
            let authorizer = AwsAuthorizer::new(&credential, "s3", region).with_sign_payload(digest.is_some());
            authorizer.try_authorize(request, digest.as_deref()).map_err(without_retry)?;
        }
        Ok(())
    }
}

async fn with_hint(
    request: &HttpRequest,
    outcome: Result<HttpResponse, HttpError>,
) -> (Result<HttpResponse, HttpError>, RegionHint) {
    let response = match outcome {
        Ok(response) if matches!(response.status(), StatusCode::MOVED_PERMANENTLY | StatusCode::BAD_REQUEST) => {
            response
        }
        // The wrong region may close the connection while a large body is still being sent.
        Err(error)
            if request.method() == Method::PUT
                && matches!(error.kind(), HttpErrorKind::Request | HttpErrorKind::Interrupted) =>
        {
            return (Err(error), RegionHint::Doubt);
        }
        other => return (other, RegionHint::None),
    };
    let (response, body) = match buffered(response).await {
        Ok(read) => read,
        Err(error) => return (Err(error), RegionHint::Doubt),
    };
    let in_body = || error_field(&body, "Region").filter(|region| is_region(region));
    let is_elsewhere = error_field(&body, "Code").as_deref() == Some("IllegalLocationConstraintException");
    let hint = match region_in(&response).or_else(in_body) {
        Some(region) => RegionHint::Named(region),
        None if body.is_empty() || is_elsewhere || is_at_wrong_endpoint(&response) => RegionHint::Doubt,
        None => RegionHint::None,
    };
    (Ok(response), hint)
}

fn is_at_wrong_endpoint(response: &HttpResponse) -> bool {
    response.status() == StatusCode::MOVED_PERMANENTLY
}

fn region_in(response: &HttpResponse) -> Option<String> {
    header(response, REGION_HEADER).filter(|region| is_region(region)).map(str::to_owned)
}

/// The SHA-256 of the body, which the library has computed. `None` for an unsigned body.
fn payload_digest(request: &HttpRequest) -> Option<Vec<u8>> {
    hex::decode(request.headers().get("x-amz-content-sha256")?).ok()
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use object_store::StaticCredentialProvider;
    use object_store::aws::AwsCredential;

    use super::*;

    /// These requests are only built, and never sent.
    #[tokio::test]
    async fn only_amazons_own_host_changes_with_the_region() {
        for (endpoint, is_virtual_hosted, url) in [
            (None, false, "https://s3.REGION.amazonaws.com/b/us-east-1"),
            (None, true, "https://b.s3.REGION.amazonaws.com/?list-type=2"),
            (Some("https://s3.us-east-1.amazonaws.com"), false, "https://s3.us-east-1.amazonaws.com/b/k"),
        ] {
            let keys = AwsCredential { key_id: "a".into(), secret_key: "b".into(), token: None };
            let region = BucketRegion {
                address: BucketAddress { bucket: "b".into(), endpoint: endpoint.map(str::to_owned), is_virtual_hosted },
                configured: "us-east-1".into(),
                known: Mutex::default(),
                credentials: Arc::new(StaticCredentialProvider::new(keys)),
            };
            let request = hyper::Request::get(url.replace("REGION", "us-east-1")).body(HttpRequestBody::empty());
            let moved = region.moved(request.unwrap(), "eu-west-1").await.unwrap();
            assert_eq!(moved.uri().to_string(), url.replace("REGION", "eu-west-1"));
            assert!(moved.headers().is_empty(), "an unsigned request stays unsigned");
        }
    }

    #[test]
    fn a_region_cannot_name_a_host() {
        let response = hyper::Response::builder().header(REGION_HEADER, "store.example/").body(String::new().into());
        assert_eq!(region_in(&response.unwrap()), None);
    }
}
