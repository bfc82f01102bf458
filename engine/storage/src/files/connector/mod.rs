//! The HTTP client of object stores. Unlike the library's, its timeout measures stalls and not whole requests, redirects stay with
//! the store, and a store cannot have a link-local address. It also finds a bucket's region, gives refusals their types,
//! slows down when the store throttles, and replaces refused keys.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use hyper::header::{ACCEPT_ENCODING, HeaderValue, RANGE};
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse, HttpService,
};
use object_store::{ClientConfigKey, ClientOptions};
use reqwest::Url;
use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use reqwest::redirect::{Attempt, Policy};
use skein_trust::Authorities;

use super::environment::identity::host_of;
use super::environment::{Cloud, StoreSettings};
use super::store_errors::generic;
use crate::classify::FailureCause;
use crate::failure::cause_of;
use crate::outgoing::{Retries, meant};
use crate::refusal::RefusalReason;
pub(super) use builder::{configured, retries};
pub(super) use empty_names::EMPTY_NAME;
pub use empty_names::NAMELESS_FOLDER;
use refusals::{Operation, without_retry};
pub(super) use region::BucketRegion;
pub use renewal::KeyName;
use window::RequestWindow;

mod billing;
mod blob_batch;
mod builder;
mod empty_names;
mod progress;
mod refusals;
mod region;
mod renewal;
#[cfg(test)]
mod tests;
mod window;

/// A longer `timeout` is as good as none, and would not fit a socket's option.
const MAX_TIMEOUT: Duration = Duration::from_secs(7 * 24 * 3600);
/// A store sends its callers to another of its places once or twice, for a bucket that is new or in another region.
const MOST_REDIRECTS: usize = 3;
/// Whose machines are one store under many names.
const OF_ONE_STORE: [&str; 2] = [".amazonaws.com", ".amazonaws.com.cn"];

/// Makes clients for one store each.
#[derive(Debug)]
pub(super) struct Connector {
    root: Arc<str>,
    authorities: Authorities,
    addresses: AddressRule,
    region: Option<Arc<BucketRegion>>,
}

impl Connector {
    pub(super) fn new(settings: &StoreSettings, root: &str) -> object_store::Result<Self> {
        let addresses = AddressRule { identity_hosts: settings.identity_hosts.clone() };
        Ok(Self { root: root.into(), authorities: settings.authorities()?, addresses, region: None })
    }

    /// The same for clients that call only one bucket of S3.
    pub(super) fn in_region(self, region: BucketRegion) -> Self {
        Self { region: Some(Arc::new(region)), ..self }
    }
}

impl HttpConnector for Connector {
    fn connect(&self, options: &ClientOptions) -> object_store::Result<HttpClient> {
        let failed = |error: reqwest::Error| object_store::Error::Generic { store: "client", source: Box::new(error) };
        let said = |key: ClientConfigKey| options.get_config_value(&key);
        let is = |key: ClientConfigKey| said(key).is_some_and(|value| value == "true");
        let time = |key: ClientConfigKey| -> Option<Duration> { humantime::parse_duration(&said(key)?).ok() };
        let mut client = reqwest::Client::builder()
            .user_agent(
                said(ClientConfigKey::UserAgent)
                    .unwrap_or_else(|| concat!("skein/", env!("CARGO_PKG_VERSION")).to_owned()),
            )
            .https_only(!is(ClientConfigKey::AllowHttp))
            .redirect(Policy::custom(redirect))
            .dns_resolver(Arc::new(self.addresses.clone()))
            // What is compressed on its way has another length than the object.
            .no_gzip()
            .no_brotli()
            .no_zstd()
            .no_deflate()
            .http1_only();
        let timeout = time(ClientConfigKey::Timeout).unwrap_or(MAX_TIMEOUT).min(MAX_TIMEOUT);
        // Only the kernel sees whether the bytes in a socket's buffer still move.
        #[cfg(target_os = "linux")]
        {
            client = client.tcp_user_timeout(timeout);
        }
        if let Some(time) = time(ClientConfigKey::ConnectTimeout) {
            client = client.connect_timeout(time);
        }
        if let Some(time) = time(ClientConfigKey::PoolIdleTimeout) {
            client = client.pool_idle_timeout(time);
        }
        if let Some(proxy) = said(ClientConfigKey::ProxyUrl) {
            let excluded = said(ClientConfigKey::ProxyExcludes).and_then(|names| reqwest::NoProxy::from_string(&names));
            client = client.proxy(reqwest::Proxy::all(proxy).map_err(failed)?.no_proxy(excluded));
        }
        if is(ClientConfigKey::AllowInvalidCertificates) {
            client = client.danger_accept_invalid_certs(true);
        } else {
            let authorities = self.authorities.clone().and_pem(said(ClientConfigKey::ProxyCaCertificate).as_deref());
            let authorities = authorities.map_err(|why| generic("proxy_ca_certificate", why))?;
            client = client.use_preconfigured_tls(authorities.tls());
        }
        let client = client.build().map_err(failed)?;
        Ok(HttpClient::new(StoreClient {
            client,
            root: Arc::clone(&self.root),
            addresses: self.addresses.clone(),
            region: self.region.clone(),
            allows_http: is(ClientConfigKey::AllowHttp),
            timeout,
            window: RequestWindow::new(),
        }))
    }
}

#[derive(Debug)]
struct StoreClient {
    client: reqwest::Client,
    /// The bucket, as in `s3://bucket`.
    root: Arc<str>,
    addresses: AddressRule,
    region: Option<Arc<BucketRegion>>,
    allows_http: bool,
    /// How long a request may go without progress.
    timeout: Duration,
    window: RequestWindow,
}

#[async_trait]
impl HttpService for StoreClient {
    async fn call(&self, mut request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let allowed = self.addresses.check_literal(&request.uri().to_string());
        allowed.map_err(|error| HttpError::new(HttpErrorKind::Unknown, error))?;
        let host = request.uri().host().unwrap_or_default();
        if request.uri().scheme_str() == Some("http") && !self.allows_http {
            return Err(without_retry(RefusalReason::PlainHttp.with(format!("http://{host}"))));
        }
        // The library chooses among the platform's ways to credentials by the status of these answers.
        if self.addresses.identity_hosts.iter().any(|known| known == host) {
            return self.send(request).await;
        }
        let operation = Operation::of(&request);
        let has_range = request.headers().contains_key(RANGE);
        let may_transcode =
            Cloud::of_root(&self.root) == Cloud::Google && matches!(operation, Operation::Read | Operation::Head);
        if may_transcode {
            // Otherwise Google decompresses an object that has this encoding, and ignores the range.
            request.headers_mut().insert(ACCEPT_ENCODING, HeaderValue::from_static("gzip"));
        }
        let response = self.send_with_retries(request, operation).await?;
        if !response.status().is_success() {
            return Ok(response);
        }
        if may_transcode {
            refusals::check_encoding(&response, has_range)?;
        }
        if operation == Operation::List { empty_names::fill_in(response).await } else { Ok(response) }
    }
}

impl StoreClient {
    /// Repeats a request while the store throttles it, and once with other keys if its keys are refused.
    async fn send_with_retries(
        &self,
        mut request: HttpRequest,
        operation: Operation,
    ) -> Result<HttpResponse, HttpError> {
        let mut retries = Retries::default();
        let mut signer = self.region.as_ref();
        loop {
            let slot = self.window.enter().await;
            let outcome = self.exchange(request.clone(), operation).await;
            let cause = outcome.as_ref().err().map(|error| cause_of(error));
            let repeats = if cause == Some(FailureCause::Throttled) {
                self.window.throttled(slot).await && retries.back_off().await
            } else if cause == Some(FailureCause::Credentials)
                && let Some(signer) = signer.take()
            {
                signer.sign_with_other_keys(&mut request).await?
            } else {
                self.window.accepted();
                false
            };
            if !repeats {
                return outcome;
            }
        }
    }

    /// Sends a request in the form that the store needs. A refusal becomes an error.
    async fn exchange(&self, request: HttpRequest, operation: Operation) -> Result<HttpResponse, HttpError> {
        let response = match (&self.region, blob_batch::only_delete(&request)) {
            (Some(region), _) => region.send(self, request).await?,
            (None, Some(delete)) => blob_batch::send(self, request, delete).await?,
            (None, None) => self.send(request).await?,
        };
        if response.status().is_success() {
            return Ok(response);
        }
        refusals::unless_refused(&self.root, operation, response).await
    }

    /// Sends one request as it is.
    async fn send(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        progress::send(&self.client, &self.root, request, self.timeout).await.map_err(refusals::of_transport)
    }
}

/// Reads the body of a response, which keeps it for the library.
async fn buffered(response: HttpResponse) -> Result<(HttpResponse, Bytes), HttpError> {
    let (head, body) = response.into_parts();
    let body = body.bytes().await?;
    Ok((HttpResponse::from_parts(head, body.clone().into()), body))
}

fn header<'a>(response: &'a HttpResponse, name: &str) -> Option<&'a str> {
    response.headers().get(name)?.to_str().ok()
}

/// The text of an element in the XML body of an error.
fn error_field(body: &[u8], name: &str) -> Option<String> {
    let document = roxmltree::Document::parse(std::str::from_utf8(body).ok()?).ok()?;
    Some(document.descendants().find(|node| node.has_tag_name(name))?.text()?.to_owned())
}

/// The addresses that a store's clients may call. The library fetches a machine's credentials with these clients too.
#[derive(Debug, Clone)]
struct AddressRule {
    identity_hosts: Vec<String>,
}

impl AddressRule {
    /// Those of a host's addresses that may be called. It is an error if there are none.
    fn usable(&self, host: &str, found: impl Iterator<Item = SocketAddr>) -> io::Result<Vec<SocketAddr>> {
        if self.identity_hosts.iter().any(|known| known == host) { Ok(found.collect()) } else { meant(host, found) }
    }

    /// Checks a URL whose host is an IP address, which never reaches the resolver.
    fn check_literal(&self, url: &str) -> io::Result<()> {
        let host = host_of(url).unwrap_or_default();
        match format!("{host}:0").parse() {
            Ok(address) => self.usable(&host, std::iter::once(address)).map(drop),
            Err(_) => Ok(()),
        }
    }
}

impl Resolve for AddressRule {
    fn resolve(&self, name: Name) -> Resolving {
        let rule = self.clone();
        Box::pin(async move {
            let found = tokio::net::lookup_host((name.as_str(), 0)).await?;
            Ok(Box::new(rule.usable(name.as_str(), found)?.into_iter()) as Addrs)
        })
    }
}

fn redirect(attempt: Attempt<'_>) -> reqwest::redirect::Action {
    let of_store = attempt.previous().first().is_some_and(|first| is_same_store(first, attempt.url()));
    if of_store && attempt.previous().len() <= MOST_REDIRECTS {
        attempt.follow()
    } else {
        attempt.error("the store sends its callers to another machine, which no connection names")
    }
}

/// Whether both are machines of one store, and nothing that was encrypted is sent in the open.
fn is_same_store(first: &Url, next: &Url) -> bool {
    let (Some(one), Some(other)) = (first.host_str(), next.host_str()) else { return false };
    let together = one == other || OF_ONE_STORE.iter().any(|of| one.ends_with(of) && other.ends_with(of));
    let same_port = first.port_or_known_default() == next.port_or_known_default();
    together && first.scheme() == next.scheme() && same_port
}
