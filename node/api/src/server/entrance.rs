//! How callers come in: what their connection is made of before the first request is read.
//!
//! In: streams. Out: streams to answer HTTP on, and what is known of the caller. Holds: the certificate of the moment, the proxies that
//! are believed. Not here: accepting (`serve`), where the certificate comes from (`certificate`).

use std::io::Cursor;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use axum::http::HeaderMap;
use ipnet::IpNet;
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;
use skein_node_cluster::host::{ByteStream, Clock, WallTime};
use skein_node_cluster::pki::ApiCredentials;
use tokio::io::{AsyncReadExt, join, split};
use tokio::sync::watch;
use tokio::time::timeout;
use tokio_rustls::TlsAcceptor;

/// A handshake takes no longer. Within it a fresh member of a fleet gets its certificate, too.
const HANDSHAKE: Duration = Duration::from_secs(10);
/// The first byte of every connection that speaks TLS: a record of the handshake.
const TLS_RECORD: u8 = 0x16;
/// What proxies say of the caller.
const FORWARDED_FOR: &str = "x-forwarded-for";

/// What the API presents, as it changes; none: it has nothing yet.
pub(crate) type Presented = watch::Receiver<Option<ApiCredentials>>;

/// The way in.
#[derive(Clone)]
pub struct Acceptor {
    tls: Option<Tls>,
    proxies: Arc<[IpNet]>,
}

#[derive(Clone)]
struct Tls {
    acceptor: TlsAcceptor,
    presented: Presented,
}

/// A connection that can be answered.
pub(crate) enum Arrived {
    /// As it should be.
    Well(Box<dyn ByteStream>),
    /// It speaks plain HTTP where TLS is spoken.
    Plain(Box<dyn ByteStream>),
}

impl Acceptor {
    /// One without encryption.
    pub(crate) fn plain(proxies: &[IpNet]) -> Self {
        Self { tls: None, proxies: proxies.into() }
    }

    /// One over TLS.
    pub(crate) fn encrypted(
        proxies: &[IpNet],
        presented: Presented,
        clock: Arc<dyn Clock>,
    ) -> Result<Self, rustls::Error> {
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let mut config = rustls::ServerConfig::builder_with_details(provider, Arc::new(WallTime::of(clock)))
            .with_protocol_versions(rustls::ALL_VERSIONS)?
            .with_no_client_auth()
            .with_cert_resolver(Arc::new(Presenter(presented.clone())));
        config.alpn_protocols = vec![b"http/1.1".to_vec()];
        let acceptor = TlsAcceptor::from(Arc::new(config));
        Ok(Self { tls: Some(Tls { acceptor, presented }), proxies: proxies.into() })
    }

    /// Whether callers speak TLS to this node.
    pub(crate) fn is_encrypted(&self) -> bool {
        self.tls.is_some()
    }

    /// Lets a connection in; none: it came to nothing, which is its caller's business.
    pub(crate) async fn receive(&self, mut stream: Box<dyn ByteStream>) -> Option<Arrived> {
        let Some(tls) = &self.tls else { return Some(Arrived::Well(stream)) };
        let shaking = async move {
            let first = stream.read_u8().await.ok()?;
            let (rest, out) = split(stream);
            let stream = join(Cursor::new([first]).chain(rest), out);
            if first != TLS_RECORD {
                return Some(Arrived::Plain(Box::new(stream) as Box<dyn ByteStream>));
            }
            // A node that has just joined asks for its certificate; whoever calls so early waits.
            tls.presented.clone().wait_for(Option::is_some).await.ok()?;
            match tls.acceptor.accept(stream).await {
                Ok(stream) => Some(Arrived::Well(Box::new(stream))),
                Err(error) => {
                    tracing::debug!(%error, "a handshake failed");
                    None
                }
            }
        };
        timeout(HANDSHAKE, shaking).await.ok().flatten()
    }

    /// Where a request comes from: what a proxy that is believed says, or else the other end of the connection.
    pub(crate) fn caller(&self, from: SocketAddr, headers: &HeaderMap) -> SocketAddr {
        let believed = |address: &IpAddr| self.proxies.iter().any(|proxy| proxy.contains(address));
        if !believed(&from.ip().to_canonical()) {
            return from;
        }
        let said = headers.get_all(FORWARDED_FOR).iter().filter_map(|value| value.to_str().ok());
        let said: Vec<IpAddr> =
            said.flat_map(|value| value.split(',')).filter_map(|one| one.trim().parse().ok()).collect();
        // Each proxy adds whom it heard at the end; what stands before the first stranger is his own invention.
        let caller = said.into_iter().rev().map(|address| address.to_canonical()).find(|address| !believed(address));
        caller.map_or(from, |address| SocketAddr::new(address, 0))
    }
}

/// Presents the certificate of the moment.
#[derive(Debug)]
struct Presenter(Presented);

impl ResolvesServerCert for Presenter {
    fn resolve(&self, _: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        self.0.borrow().as_ref().map(|credentials| credentials.key.clone())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_caller_is_who_the_last_believed_proxy_heard() {
        let entrance = Acceptor::plain(&["10.0.0.0/24".parse().unwrap(), "::1/128".parse().unwrap()]);
        let caller = |from: &str, said: &[&str]| {
            let mut headers = HeaderMap::new();
            for said in said {
                headers.append(FORWARDED_FOR, said.parse().unwrap());
            }
            entrance.caller(from.parse().unwrap(), &headers).ip().to_string()
        };
        assert_eq!(caller("10.0.0.5:1", &["203.0.113.7"]), "203.0.113.7");
        assert_eq!(caller("[::ffff:10.0.0.5]:1", &["1.2.3.4, 203.0.113.7", "10.0.0.9"]), "203.0.113.7");
        assert_eq!(caller("[::1]:1", &["2001:db8::1"]), "2001:db8::1");
        assert_eq!(caller("10.0.0.5:1", &[]), "10.0.0.5");
        assert_eq!(caller("10.0.0.5:1", &["unknown"]), "10.0.0.5");
        assert_eq!(caller("203.0.113.9:1", &["127.0.0.1"]), "203.0.113.9", "a stranger is not believed");
    }
}
