//! The trait for calls to programs outside of the fleet: webhooks, the identity provider, a mail server.
//!
//! Who may be called is the caller's business; an implementation follows no redirects, so that nobody else is.

use std::fmt;
use std::time::Duration;

use async_trait::async_trait;
use serde::Deserialize;

/// The longest answer that is read; the rest is left unread. An ID token with a thousand groups fits.
pub const MAX_OUTBOUND_ANSWER_BYTES: u64 = 256 << 10;

/// How a call is made.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OutboundMethod {
    /// A POST whose status decides. The answer's body is read only to explain a refusal.
    Deliver,
    /// A POST whose answer is read.
    Post,
    /// A POST whose answer may be 64 times as long.
    Query,
    /// A GET.
    Get,
}

/// One call over HTTP.
#[derive(Clone, PartialEq, Eq, derive_more::Debug)]
// Without headers and address, which may hold secrets.
#[debug("OutboundCall({} bytes)", body.len())]
pub struct OutboundCall {
    /// How it is made.
    pub method: OutboundMethod,
    /// Where: `https://host/path`.
    pub url: String,
    /// Headers, by name.
    pub headers: Vec<(String, String)>,
    /// What is sent.
    pub body: Vec<u8>,
    /// Certificate authorities besides the system's, as PEM.
    pub authorities: Option<String>,
    /// The whole call ends within this time.
    pub timeout: Duration,
}

/// An HTTP proxy for calls over HTTPS.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Proxy {
    /// Its URL, with user and password if it wants them.
    pub url: skein_model::secret::Secret,
    /// Hosts and domains that are called directly.
    #[serde(default)]
    pub except: Vec<String>,
}

/// What the other side answered.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OutboundAnswer {
    /// HTTP status; a redirect is an answer like others.
    pub status: u16,
    /// The header `Retry-After`, if it is a number of seconds.
    pub retry_after: Option<Duration>,
    /// The beginning of the body.
    pub body: Vec<u8>,
}

/// How the connection to a mail server is encrypted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum MailTls {
    /// After the greeting. A server that does not offer it gets nothing.
    Starttls,
    /// From the first byte.
    Implicit,
    /// Not at all, for a relay on this machine.
    Off,
}

/// An SMTP server.
#[derive(Clone, PartialEq, Eq, derive_more::Debug)]
// Without the password.
#[debug("MailServer({host}:{port})")]
pub struct MailServer {
    /// Its name.
    pub host: String,
    /// Its port.
    pub port: u16,
    /// How the connection is encrypted.
    pub tls: MailTls,
    /// User and password.
    pub login: Option<(String, String)>,
    /// The sender of every e-mail.
    pub from: String,
    /// Certificate authorities besides the system's, as PEM.
    pub authorities: Option<String>,
}

/// One e-mail in plain text.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Mail {
    /// The first part of its `Message-ID`. Mailboxes drop a repetition by it.
    pub id: String,
    /// The address.
    pub to: String,
    /// The subject.
    pub subject: String,
    /// The text.
    pub body: String,
    /// When it was written, milliseconds since 1970.
    pub at_millis: u64,
    /// The whole delivery ends within this time.
    pub timeout: Duration,
}

/// A call without an answer; it may have reached the other side all the same.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct OutboundError(pub String);

/// Why a mail server has not accepted an e-mail.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum MailError {
    /// It replied with a code 5xx, so it would refuse the same e-mail again.
    #[error("the mail server refuses: {0}")]
    Refused(String),
    /// Another attempt may succeed.
    #[error(transparent)]
    Failed(#[from] OutboundError),
}

/// Calls programs outside of the fleet.
#[async_trait]
pub trait Outbound: fmt::Debug + Send + Sync + 'static {
    /// Makes one call.
    ///
    /// # Errors
    /// When there was no answer in time.
    async fn call(&self, call: OutboundCall) -> Result<OutboundAnswer, OutboundError>;

    /// Hands one e-mail to a server.
    ///
    /// # Errors
    /// When the server did not accept it in time.
    async fn mail(&self, server: &MailServer, mail: Mail) -> Result<(), MailError>;
}
