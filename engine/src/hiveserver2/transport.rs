//! How messages travel to a HiveServer2 and back: over TCP, with or without SASL and TLS, or as bodies of HTTP requests.
//!
//! In: a request's bytes, a deadline. Out: the answer's bytes as they come. Not here: what they mean (`message`).

use std::io::{self, Cursor, Read, Write};
use std::net::TcpStream;
use std::sync::Arc;
use std::time::{Duration, Instant};

use rustls::pki_types::ServerName;
use rustls::{ClientConnection, StreamOwned};
use skein_protocol::connection::{HiveServer2, ServerAuthentication, Transport as Kind};

use super::message::MAX_ANSWER_BYTES;
use crate::io_runtime::IoRuntime;
use crate::outgoing::Resolver;
use crate::{sockets, tls};

/// How long a connection may take to come about.
const CONNECT_TIME: Duration = Duration::from_secs(10);

/// Statuses of SASL's negotiation as Thrift frames it.
const SASL_START: u8 = 1;
const SASL_OK: u8 = 2;
const SASL_COMPLETE: u8 = 5;
/// Longest message of the negotiation.
const MAX_SASL_BYTES: usize = 64 << 10;

/// A way to a server.
pub(super) enum Transport {
    /// Messages one after the other.
    Plain(Stream),
    /// Each message in a frame of its own, after SASL's negotiation.
    Framed(Stream),
    /// Each message in a request of its own.
    Http { client: reqwest::Client, url: String, user: String, password: String, runtime: Arc<IoRuntime> },
}

impl Transport {
    /// Connects, and says who asks.
    pub(super) fn open(config: &HiveServer2, runtime: &Arc<IoRuntime>) -> io::Result<Self> {
        let (user, password) = config.credentials();
        if config.transport == Kind::Http {
            let scheme = if config.is_encrypted() { "https" } else { "http" };
            return Ok(Self::Http {
                client: http(config)?,
                url: format!("{scheme}://{}/{}", config.address, config.http_path()),
                user: user.to_owned(),
                password: password.to_owned(),
                runtime: Arc::clone(runtime),
            });
        }
        let mut stream = Stream::open(config)?;
        if config.authentication == ServerAuthentication::NoSasl {
            return Ok(Self::Plain(stream));
        }
        stream.until(Instant::now() + CONNECT_TIME);
        negotiate(&mut stream, user, password)?;
        Ok(Self::Framed(stream))
    }

    /// Sends a request; the answer must be there at `until`.
    pub(super) fn exchange(&mut self, request: &[u8], until: Instant) -> io::Result<Box<dyn Read + '_>> {
        match self {
            Self::Plain(stream) => {
                stream.until(until);
                stream.write_all(request)?;
                stream.flush()?;
                Ok(Box::new(stream))
            }
            Self::Framed(stream) => {
                stream.until(until);
                let length = u32::try_from(request.len()).map_err(io::Error::other)?;
                stream.write_all(&[&length.to_be_bytes()[..], request].concat())?;
                stream.flush()?;
                Ok(Box::new(Frames { stream, left: 0 }))
            }
            Self::Http { client, url, user, password, runtime } => {
                let sent = client
                    .post(url.as_str())
                    .timeout(until.saturating_duration_since(Instant::now()))
                    .basic_auth(&*user, Some(&*password))
                    .header("Content-Type", "application/x-thrift")
                    // Servers that protect browsers from each other's pages want it, whatever it says.
                    .header("X-XSRF-HEADER", "skein")
                    .body(request.to_vec());
                let body = runtime.wait(async {
                    let mut answer = sent.send().await.map_err(io::Error::other)?;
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

/// Who is not let in is not let in a minute later either.
fn kind_of(status: reqwest::StatusCode) -> io::ErrorKind {
    if status.is_client_error() { io::ErrorKind::PermissionDenied } else { io::ErrorKind::Other }
}

fn http(config: &HiveServer2) -> io::Result<reqwest::Client> {
    // Redirects are not followed: the password is for this server alone.
    let mut builder = reqwest::Client::builder()
        .connect_timeout(CONNECT_TIME)
        .redirect(reqwest::redirect::Policy::none())
        .dns_resolver(Arc::new(Resolver))
        .user_agent(concat!("skein/", env!("CARGO_PKG_VERSION")));
    if let Some(path) = &config.ca_file {
        let all = reqwest::Certificate::from_pem_bundle(&std::fs::read(path)?).map_err(io::Error::other)?;
        builder = all.into_iter().fold(builder, reqwest::ClientBuilder::add_root_certificate);
    }
    builder.build().map_err(io::Error::other)
}

/// A connection whose reads and writes end at a time.
pub(super) struct Timed {
    stream: TcpStream,
    until: Instant,
}

impl Read for Timed {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        sockets::read(&self.stream, into, self.until)
    }
}

impl Write for Timed {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        sockets::write(&self.stream, bytes, self.until)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.stream.flush()
    }
}

/// A connection, encrypted or not.
pub(super) enum Stream {
    Open(Timed),
    Encrypted(Box<StreamOwned<ClientConnection, Timed>>),
}

impl Stream {
    fn open(config: &HiveServer2) -> io::Result<Self> {
        let place = config.destination().map_err(|unfit| io::Error::new(io::ErrorKind::InvalidInput, unfit))?;
        let until = Instant::now() + CONNECT_TIME;
        let stream = sockets::connect(&place.host, place.port.unwrap_or_default(), until)?;
        let timed = Timed { stream, until };
        if !config.is_encrypted() {
            return Ok(Self::Open(timed));
        }
        let name = ServerName::try_from(place.host).map_err(io::Error::other)?;
        let tls = tls::client(config.ca_file.as_deref()).map_err(io::Error::other)?;
        let connection = ClientConnection::new(Arc::new(tls), name).map_err(io::Error::other)?;
        Ok(Self::Encrypted(Box::new(StreamOwned::new(connection, timed))))
    }

    fn until(&mut self, until: Instant) {
        match self {
            Self::Open(stream) => stream.until = until,
            Self::Encrypted(stream) => stream.sock.until = until,
        }
    }
}

impl Read for Stream {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        match self {
            Self::Open(stream) => stream.read(into),
            Self::Encrypted(stream) => stream.read(into),
        }
    }
}

impl Write for Stream {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match self {
            Self::Open(stream) => stream.write(bytes),
            Self::Encrypted(stream) => stream.write(bytes),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        match self {
            Self::Open(stream) => stream.flush(),
            Self::Encrypted(stream) => stream.flush(),
        }
    }
}

/// The bytes of frames, one after the other.
struct Frames<'a> {
    stream: &'a mut Stream,
    left: usize,
}

impl Read for Frames<'_> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        while self.left == 0 && !into.is_empty() {
            let mut length = [0; 4];
            self.stream.read_exact(&mut length)?;
            self.left = u32::from_be_bytes(length) as usize;
        }
        let most = self.left.min(into.len());
        let read = self.stream.read(&mut into[..most])?;
        self.left -= read;
        Ok(read)
    }
}

/// SASL's mechanism PLAIN (RFC 4616) in Thrift's frames.
fn negotiate(stream: &mut Stream, user: &str, password: &str) -> io::Result<()> {
    let message = |status: u8, payload: &[u8]| {
        let length = u32::try_from(payload.len()).expect("names and passwords are short");
        [&[status], &length.to_be_bytes()[..], payload].concat()
    };
    let who = format!("\0{user}\0{password}");
    stream.write_all(&[message(SASL_START, b"PLAIN"), message(SASL_OK, who.as_bytes())].concat())?;
    stream.flush()?;
    loop {
        let mut head = [0; 5];
        stream.read_exact(&mut head)?;
        let [status, length @ ..] = head;
        let length = u32::from_be_bytes(length) as usize;
        if length > MAX_SASL_BYTES {
            return Err(io::Error::new(io::ErrorKind::InvalidData, "the answer is not a SASL message"));
        }
        let mut payload = vec![0; length];
        stream.read_exact(&mut payload)?;
        match status {
            SASL_COMPLETE => return Ok(()),
            SASL_OK => stream.write_all(&message(SASL_COMPLETE, &[]))?,
            _ => {
                let said = String::from_utf8_lossy(&payload).into_owned();
                return Err(io::Error::new(io::ErrorKind::PermissionDenied, said));
            }
        }
    }
}
