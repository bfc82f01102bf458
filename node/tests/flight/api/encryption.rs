//! The API behind its sockets: TLS, callers that speak something else or nothing, certificates that are renewed or replaced.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::time_provider::TimeProvider;
use rustls::{ClientConfig, RootCertStore};
use skein_node_cluster::env::Env;
use skein_node_cluster::host::Clock;
use skein_node_cluster::pki::{AUTHORITY, ApiNames, Authority, api_request};
use skein_node_config::{ApiCertificate, Listening, TlsConfig};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

use crate::support::site::{DAWN, Ground, Site, simulate};

const DAY: u64 = 24 * 3600 * 1000;
const CALLER: &str = "203.0.113.7:50000";

/// A clock that somebody sets forward.
#[derive(Debug)]
struct Jumping {
    real: Arc<dyn Clock>,
    ahead: AtomicU64,
}

impl Clock for Jumping {
    fn wall_millis(&self) -> u64 {
        self.real.wall_millis() + self.ahead.load(Ordering::Relaxed)
    }

    fn monotonic(&self) -> Duration {
        self.real.monotonic()
    }
}

#[derive(Debug)]
struct At(u64);

impl TimeProvider for At {
    fn current_time(&self) -> Option<UnixTime> {
        Some(UnixTime::since_unix_epoch(Duration::from_millis(self.0)))
    }
}

/// A node whose API speaks TLS, and what a caller needs to reach it.
struct Encrypted {
    ground: Ground,
    env: Env,
    clock: Arc<Jumping>,
    site: Site,
}

impl Encrypted {
    async fn start(tls: TlsConfig) -> Self {
        Self::start_on(Ground::new(3), tls).await
    }

    async fn start_on(mut ground: Ground, tls: TlsConfig) -> Self {
        ground.config.api =
            Listening { tls: Some(tls), names: vec!["skein.example".to_owned()], ..Listening::default() };
        let env = ground.env(DAWN);
        let clock = Arc::new(Jumping { real: env.clock.clone(), ahead: AtomicU64::new(0) });
        let env = Env { clock: clock.clone(), ..env };
        let site = ground.start_in(env.clone()).await.unwrap();
        Self { ground, env, clock, site }
    }

    fn connect(&self) -> tokio::io::DuplexStream {
        let from: SocketAddr = CALLER.parse().unwrap();
        self.ground.host.network.connect(from, self.site.node.address()).unwrap()
    }

    /// A handshake of somebody who trusts `authority` (PEM) and calls the node `name`.
    async fn shake(&self, authority: &[u8], name: &'static str) -> std::io::Result<TlsStream<tokio::io::DuplexStream>> {
        let mut roots = RootCertStore::empty();
        roots.add(CertificateDer::from_pem_slice(authority).unwrap()).unwrap();
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let config = ClientConfig::builder_with_details(provider, Arc::new(At(self.clock.wall_millis())))
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_root_certificates(roots)
            .with_no_client_auth();
        TlsConnector::from(Arc::new(config)).connect(ServerName::try_from(name).unwrap(), self.connect()).await
    }

    fn authority(&self) -> Vec<u8> {
        self.env.files.read(AUTHORITY).unwrap().unwrap()
    }
}

/// Sends a request and gives the whole answer.
async fn ask(mut stream: impl AsyncRead + AsyncWrite + Unpin, head: &str) -> String {
    let head = format!("{}\r\nconnection: close\r\n\r\n", head.replace('\n', "\r\n"));
    stream.write_all(head.as_bytes()).await.unwrap();
    let mut answer = Vec::new();
    // The end of a connection over TLS may come without a goodbye.
    let _ = stream.read_to_end(&mut answer).await;
    String::from_utf8(answer).unwrap()
}

#[test]
fn whoever_trusts_the_authority_reaches_the_api_by_each_of_its_names() {
    simulate(async {
        let node = Encrypted::start(TlsConfig::default()).await;
        for name in ["localhost", "127.0.0.1", "skein.example"] {
            let stream = node.shake(&node.authority(), name).await.unwrap();
            let answer = ask(stream, &format!("GET /healthz HTTP/1.1\nhost: {name}:7400")).await;
            assert!(answer.starts_with("HTTP/1.1 200"), "{answer}");
            assert_eq!(answer.contains("strict-transport-security"), name != "localhost", "{answer}");
        }
        let error = node.shake(&node.authority(), "other.example").await.unwrap_err().to_string();
        assert!(error.contains("not valid for name"), "{error}");
        let stranger = Encrypted::start_on(Ground::new(4), TlsConfig::default()).await;
        let error = node.shake(&stranger.authority(), "localhost").await.unwrap_err().to_string();
        assert!(error.contains("UnknownIssuer") || error.contains("BadSignature"), "{error}");
    });
}

#[test]
fn whoever_speaks_plain_http_is_told_so_and_a_browser_is_led_on() {
    simulate(async {
        let node = Encrypted::start(TlsConfig::default()).await;
        let browser = "GET /console/migrations?phase=paused HTTP/1.1\nhost: skein.example:7400\naccept: text/html,*/*";
        let answer = ask(node.connect(), browser).await;
        assert!(answer.starts_with("HTTP/1.1 307"), "{answer}");
        assert!(
            answer.contains("location: https://skein.example:7400/console/migrations?phase=paused\r\n"),
            "{answer}"
        );
        let secret = format!("authorization: Bearer {}", node.site.token);
        for head in [
            format!("GET /v1/status HTTP/1.1\nhost: skein.example:7400\n{secret}"),
            format!("POST /v1/policies HTTP/1.1\nhost: skein.example:7400\naccept: text/html\n{secret}"),
            "GET / HTTP/1.1\nhost: user@evil.example\naccept: text/html".to_owned(),
            "GET / HTTP/1.1\nhost: a b\naccept: text/html".to_owned(),
        ] {
            let answer = ask(node.connect(), &head).await;
            assert!(answer.starts_with("HTTP/1.1 400") && !answer.contains("location:"), "{answer}");
            assert!(answer.contains("this port speaks TLS") || answer.contains("400 Bad Request"), "{answer}");
        }
    });
}

#[test]
fn who_says_nothing_keeps_nobody_waiting_and_is_dropped() {
    simulate(async {
        let node = Encrypted::start(TlsConfig::default()).await;
        let mut silent: Vec<_> = (0..100).map(|_| node.connect()).collect();
        // Half of a handshake.
        silent[0].write_all(&[0x16, 3, 1]).await.unwrap();
        let stream = node.shake(&node.authority(), "localhost").await.unwrap();
        assert!(ask(stream, "GET /healthz HTTP/1.1\nhost: localhost").await.starts_with("HTTP/1.1 200"));
        for stream in &mut silent {
            assert_eq!(stream.read(&mut [0; 16]).await.unwrap(), 0, "the node ends the connection");
        }
    });
}

#[test]
fn the_certificate_is_renewed_while_the_node_runs() {
    simulate(async {
        let node = Encrypted::start(TlsConfig::default()).await;
        let presented = async || {
            let stream = node.shake(&node.authority(), "localhost").await.unwrap();
            stream.get_ref().1.peer_certificates().unwrap()[0].clone()
        };
        let first = presented().await;
        node.clock.ahead.store(59 * DAY, Ordering::Relaxed);
        tokio::time::sleep(Duration::from_secs(3700)).await;
        assert_eq!(presented().await, first, "a third of its time is left");
        node.clock.ahead.store(61 * DAY, Ordering::Relaxed);
        tokio::time::sleep(Duration::from_secs(3700)).await;
        let second = presented().await;
        assert_ne!(second, first);
        node.clock.ahead.store(100 * DAY, Ordering::Relaxed);
        assert_eq!(presented().await, second, "the first one would be over by now");
    });
}

#[test]
fn a_given_certificate_is_read_again_when_it_changes_and_kept_when_it_is_broken() {
    simulate(async {
        let ground = Ground::new(5);
        let company = Ground::new(6).env(DAWN);
        let company_authority = Authority::create(&*company.files, &*company.entropy, DAWN).unwrap();
        let certificate = |name: &str| {
            let (key, csr) = api_request().unwrap();
            let names = ApiNames::new([name.to_owned()]).unwrap();
            let signed = company_authority.sign_api(&csr, &names, &*company.entropy, DAWN).unwrap();
            (signed.chain, key.pem())
        };
        let (chain, key) = certificate("one.example");
        ground.host.storage.give("/tls/chain.pem", chain.as_bytes());
        ground.host.storage.give("/tls/key.pem", key.as_bytes());
        let files = ApiCertificate::Given { certificate: "/tls/chain.pem".to_owned(), key: "/tls/key.pem".to_owned() };
        let node = Encrypted::start_on(ground, TlsConfig { certificate: files, hsts: true }).await;
        let authority = company_authority.pem().as_bytes();
        node.shake(authority, "one.example").await.unwrap();
        // The certificate is replaced, and its key is not yet: the earlier pair stays.
        let (chain, key) = certificate("two.example");
        node.ground.host.storage.give("/tls/chain.pem", chain.as_bytes());
        tokio::time::sleep(Duration::from_secs(30)).await;
        node.shake(authority, "one.example").await.unwrap();
        node.ground.host.storage.give("/tls/key.pem", key.as_bytes());
        tokio::time::sleep(Duration::from_secs(30)).await;
        node.shake(authority, "two.example").await.unwrap();
        assert!(node.shake(authority, "one.example").await.is_err());
    });
}
