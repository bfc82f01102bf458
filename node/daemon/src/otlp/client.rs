//! Calls to the collector.
//!
//! In: bodies. Out: answers. Holds: since when the collector is away. A collector that is away is said so now and then.

use std::io::Read;
use std::time::{Duration, Instant};

use async_trait::async_trait;
use opentelemetry_http::{Bytes, HttpClient, HttpError, Request, Response};
use parking_lot::Mutex;
use reqwest::Url;
use reqwest::blocking::{Client, ClientBuilder};
use skein_node_cluster::env::system::http_client;
use skein_trust::Authorities;

/// One try of a call takes no longer; two fit into what a call has.
const TRY_DEADLINE: Duration = Duration::from_secs(4);
/// A collector's answer is some bytes; what is longer is no collector's.
const ANSWER_BYTES: u64 = 64 * 1024;
/// The log says no more often that the collector is away.
const SAY_EVERY: Duration = Duration::from_secs(60);

/// A collector.
#[derive(Debug)]
pub(super) struct Collector {
    client: Client,
    /// Host and port: the log's name for it. What else is in the address may be secret.
    name: String,
    standing: Mutex<Standing>,
}

#[derive(Debug, Default)]
struct Standing {
    away: bool,
    said: Option<Instant>,
}

impl Collector {
    pub(super) fn new(url: &Url, authorities: &Authorities) -> reqwest::Result<Self> {
        let client = ClientBuilder::from(http_client(authorities)).timeout(TRY_DEADLINE).build()?;
        Ok(Self { client, name: url.authority().to_owned(), standing: Mutex::default() })
    }

    fn post(&self, request: Request<Bytes>) -> Result<Response<Bytes>, HttpError> {
        let sent = request.try_into().and_then(|request| self.client.execute(request));
        let mut answer = sent.map_err(|error| format!("{:#}", anyhow::Error::new(error.without_url())))?;
        let mut body = Vec::new();
        answer.by_ref().take(ANSWER_BYTES).read_to_end(&mut body)?;
        let mut response = Response::new(Bytes::from(body));
        *response.status_mut() = answer.status();
        *response.headers_mut() = answer.headers().clone();
        Ok(response)
    }

    fn note(&self, trouble: Option<String>) {
        let mut standing = self.standing.lock();
        match trouble {
            Some(error) => {
                standing.away = true;
                if standing.said.is_none_or(|said| said.elapsed() >= SAY_EVERY) {
                    standing.said = Some(Instant::now());
                    tracing::warn!(collector = %self.name, %error, "the collector takes no traces; some will be missing");
                }
            }
            None if standing.away => {
                *standing = Standing::default();
                tracing::info!(collector = %self.name, "the collector takes traces again");
            }
            None => {}
        }
    }
}

#[async_trait]
impl HttpClient for Collector {
    // It blocks: it is called in a thread that does nothing else.
    async fn send_bytes(&self, request: Request<Bytes>) -> Result<Response<Bytes>, HttpError> {
        let answer = self.post(request);
        self.note(match &answer {
            Ok(answer) if answer.status().is_success() => None,
            Ok(answer) => Some(format!("it answered {}", answer.status())),
            Err(error) => Some(error.to_string()),
        });
        answer
    }
}
