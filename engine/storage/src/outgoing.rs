//! HTTP clients for services. Names lead only to addresses that a service may have, whatever a name server answers.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use skein_model::outgoing::is_meant;
use skein_model::time::backoff::Backoff;
use skein_trust::Authorities;
use tokio::time::Instant;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a request may take until its response begins: far below the life of a tombstone, which outlives every request.
/// The response's body may take longer, and fails only when it stalls for this time.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(60);
/// Most bytes of a response, such as a table's metadata with its schema and references.
pub const MAX_ANSWER_BYTES: usize = 64 * 1024 * 1024;

/// How long a request is retried. Longer waits are left to the control plane, where they hold no slot.
pub(crate) const RETRY_FOR: Duration = Duration::from_secs(45);
const RETRY_DELAYS: Backoff = Backoff::from_millis(50, 5_000);

/// The retries of one request, which only time limits.
#[derive(Debug, Default)]
pub struct Retries {
    first_failure: Option<Instant>,
    count: u32,
}

impl Retries {
    /// Sleeps until the next retry. Returns false at once if the time is up.
    pub async fn back_off(&mut self) -> bool {
        if self.first_failure.get_or_insert_with(Instant::now).elapsed() > RETRY_FOR {
            return false;
        }
        let (random, _) = uuid::Uuid::new_v4().as_u64_pair();
        tokio::time::sleep(Duration::from_millis(RETRY_DELAYS.jittered_millis(self.count, random))).await;
        self.count += 1;
        true
    }
}

/// A client that follows no redirects, because its credentials are for one service.
pub fn client(authorities: &Authorities) -> reqwest::ClientBuilder {
    client_without_timeout(authorities).read_timeout(REQUEST_TIMEOUT)
}

/// The same for a caller that gives each request its own deadline.
pub fn client_without_timeout(authorities: &Authorities) -> reqwest::ClientBuilder {
    reqwest::Client::builder()
        .use_preconfigured_tls(authorities.tls())
        .connect_timeout(CONNECT_TIMEOUT)
        .redirect(reqwest::redirect::Policy::none())
        .dns_resolver(Arc::new(Resolver))
        .user_agent(concat!("skein/", env!("CARGO_PKG_VERSION")))
}

/// The body of a response; none if it is too long.
pub async fn body_of(mut response: reqwest::Response) -> reqwest::Result<Option<Vec<u8>>> {
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await? {
        if body.len() + chunk.len() > MAX_ANSWER_BYTES {
            return Ok(None);
        }
        body.extend_from_slice(&chunk);
    }
    Ok(Some(body))
}

/// The time of a response by its server's clock, in milliseconds since 1970. None without a valid `Date` header.
pub fn date_of(response: &reqwest::Response) -> Option<u64> {
    let date = response.headers().get(reqwest::header::DATE)?.to_str().ok()?;
    chrono::DateTime::parse_from_rfc2822(date).ok()?.timestamp_millis().try_into().ok()
}

/// Resolves names for HTTP clients.
#[derive(Debug)]
struct Resolver;

impl Resolve for Resolver {
    fn resolve(&self, name: Name) -> Resolving {
        Box::pin(async move {
            let found = tokio::net::lookup_host((name.as_str(), 0)).await?;
            Ok(Box::new(meant(name.as_str(), found)?.into_iter()) as Addrs)
        })
    }
}

/// Those of the addresses of a name that a service may have.
///
/// # Errors
/// When there are none.
pub(crate) fn meant(name: &str, found: impl Iterator<Item = SocketAddr>) -> io::Result<Vec<SocketAddr>> {
    let meant: Vec<SocketAddr> = found.filter(|address| is_meant(address.ip())).collect();
    if meant.is_empty() {
        let why = format!("{name} leads to no address that a service may have");
        return Err(io::Error::new(io::ErrorKind::AddrNotAvailable, why));
    }
    Ok(meant)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_that_leads_to_a_machines_own_credentials_leads_nowhere() {
        let addresses = |all: &[&str]| all.iter().map(|one| one.parse().unwrap()).collect::<Vec<SocketAddr>>();
        let of = |all: &[&str]| meant("catalog.example.com", addresses(all).into_iter());
        assert!(of(&["169.254.169.254:80", "[fe80::1]:80"]).is_err());
        assert_eq!(of(&["169.254.169.254:80", "10.0.0.1:80"]).unwrap(), addresses(&["10.0.0.1:80"]));
    }
}
