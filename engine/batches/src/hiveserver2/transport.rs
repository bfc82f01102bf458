//! How messages travel to a HiveServer2 and back: over TCP, with or without SASL and TLS, or as bodies of HTTP requests.
//!
//! In: a request's bytes, a deadline. Out: the answer's bytes as they come. Not here: what they mean (`message`).

use std::collections::BTreeMap;
use std::io::{self, Cursor, Read};
use std::sync::Arc;
use std::time::{Duration, Instant};

use base64::prelude::{BASE64_STANDARD, Engine as _};
use reqwest::RequestBuilder;
use reqwest::header::{COOKIE, HeaderMap, SET_COOKIE};
use skein_engine_storage::io_runtime::IoRuntime;
use skein_engine_storage::transport::{Link, Stream};
use skein_engine_storage::{kerberos, outgoing};
use skein_model::connection::{HiveServer2, ServerAuthentication, Transport as Kind};
use skein_trust::Authorities;

use super::message::MAX_ANSWER_BYTES;

/// How long a connection may take to come about; a login may take as long again.
const CONNECT_TIME: Duration = Duration::from_secs(10);

/// The server's cookies, which spare it a login for each request and keep a load balancer on one server.
#[derive(Default)]
pub(super) struct Cookies(BTreeMap<String, String>);

impl Cookies {
    fn keep(&mut self, headers: &HeaderMap) {
        let pairs = headers.get_all(SET_COOKIE).iter().filter_map(|line| line.to_str().ok()?.split(';').next());
        self.0.extend(pairs.filter_map(|pair| Some((pair.split_once('=')?.0.to_owned(), pair.to_owned()))));
    }

    fn add_to(&self, request: RequestBuilder) -> RequestBuilder {
        let pairs: Vec<&str> = self.0.values().map(String::as_str).collect();
        if pairs.is_empty() { request } else { request.header(COOKIE, pairs.join("; ")) }
    }
}

/// A way to a server.
pub(super) enum Transport {
    /// Messages over one connection.
    Binary(Link),
    /// Each message in a request of its own.
    Http { client: reqwest::Client, config: Box<HiveServer2>, host: String, runtime: Arc<IoRuntime>, cookies: Cookies },
}

impl Transport {
    /// Connects, and says who asks.
    pub(super) fn open(config: &HiveServer2, runtime: &Arc<IoRuntime>) -> io::Result<Self> {
        let place = config.destination().map_err(|unfit| io::Error::new(io::ErrorKind::InvalidInput, unfit))?;
        if config.transport == Kind::Http {
            let (client, runtime) = (http(config)?, Arc::clone(runtime));
            return Ok(Self::Http {
                client,
                config: Box::new(config.clone()),
                host: place.host,
                runtime,
                cookies: Cookies::default(),
            });
        }
        let address = (place.host.as_str(), place.port.unwrap_or_default());
        let mut stream =
            Stream::open(address, config.is_encrypted(), config.ca_file.as_deref(), Instant::now() + CONNECT_TIME)?;
        stream.until(Instant::now() + CONNECT_TIME);
        let (user, password) = config.credentials();
        Ok(Self::Binary(match config.kerberos() {
            Some(service) => Link::with_kerberos(stream, service, &place.host, CONNECT_TIME)?,
            None if config.authentication == ServerAuthentication::NoSasl => Link::bare(stream),
            None => Link::with_password(stream, user, password)?,
        }))
    }

    /// Sends a request; the answer must be there at `until`.
    pub(super) fn exchange(&mut self, request: &[u8], until: Instant) -> io::Result<Box<dyn Read + '_>> {
        match self {
            Self::Binary(link) => {
                link.send(request, until)?;
                Ok(Box::new(link))
            }
            Self::Http { client, config, host, runtime, cookies } => {
                let scheme = if config.is_encrypted() { "https" } else { "http" };
                let url = format!("{scheme}://{}/{}", config.address, config.http_path());
                let sent = authorised(cookies.add_to(client.post(url)), config, host)?
                    .timeout(until.saturating_duration_since(Instant::now()))
                    .header("Content-Type", "application/x-thrift")
                    // Servers that protect browsers from each other's pages want it, whatever it says.
                    .header("X-XSRF-HEADER", "skein")
                    .body(request.to_vec());
                let body = runtime.wait(async {
                    let mut answer = sent.send().await.map_err(io::Error::other)?;
                    cookies.keep(answer.headers());
                    let status = answer.status();
                    if !status.is_success() {
                        return Err(io::Error::new(kind_of(status), format!("HTTP {status}")));
                    }
                    let mut body = Vec::new();
                    while let Some(part) = answer.chunk().await.map_err(io::Error::other)? {
                        if (body.len() + part.len()) as u64 > MAX_ANSWER_BYTES {
                            return Err(io::Error::new(io::ErrorKind::InvalidData, "the answer is too long"));
                        }
                        body.extend_from_slice(&part);
                    }
                    Ok(body)
                })??;
                Ok(Box::new(Cursor::new(body)))
            }
        }
    }
}

/// Says who asks. A server accepts a Kerberos token once, so each request gets its own.
fn authorised(request: RequestBuilder, config: &HiveServer2, host: &str) -> io::Result<RequestBuilder> {
    let Some(service) = config.kerberos() else {
        let (user, password) = config.credentials();
        return Ok(request.basic_auth(user, Some(password)));
    };
    let (_, token) = kerberos::initiate(service.client, &service.principal_on(host))?;
    Ok(request.header("Authorization", format!("Negotiate {}", BASE64_STANDARD.encode(token))))
}

/// Who is not let in is not let in a minute later either.
fn kind_of(status: reqwest::StatusCode) -> io::ErrorKind {
    if status.is_client_error() { io::ErrorKind::PermissionDenied } else { io::ErrorKind::Other }
}

fn http(config: &HiveServer2) -> io::Result<reqwest::Client> {
    let authorities = Authorities::with_file(config.ca_file.as_ref()).map_err(io::Error::other)?;
    outgoing::client_without_timeout(&authorities).build().map_err(io::Error::other)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_newest_value_of_each_cookie_is_sent_back() {
        let mut cookies = Cookies::default();
        for line in ["hive.server2.auth=a=1; Path=/", "lb=2", "hive.server2.auth=a=3; HttpOnly"] {
            cookies.keep(&[(SET_COOKIE, line.parse().unwrap())].into_iter().collect());
        }
        let request = cookies.add_to(reqwest::Client::new().post("http://127.0.0.1/")).build().unwrap();
        assert_eq!(request.headers()[COOKIE], "hive.server2.auth=a=3; lb=2");
    }
}
