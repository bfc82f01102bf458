//! Serving: HTTP/1 on the environment's sockets, with bounds on connections and on slow callers. What a connection is made of
//! (TLS, proxies) is the entrance's business.

use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::http::Request;
use axum::serve::Listener as _;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use skein_node_cluster::env::Env;
use skein_node_cluster::host::{ByteStream, HttpListener};
use tokio::sync::{Notify, Semaphore, watch};
use tokio::task::JoinHandle;
use tokio::time::timeout;
use tower::ServiceExt;

use super::entrance::{Acceptor, Arrived};
use super::unencrypted;

/// Connections at once; further ones wait to be accepted.
const MAX_CONNECTIONS: usize = 1024;
/// A request's head must have come within this time; also how long an idle connection is kept.
const HEAD_TIMEOUT: Duration = Duration::from_secs(30);
/// Bytes of a request's head: heads here are a few hundred bytes.
const MAX_HEAD_BYTES: usize = 64 << 10;
/// When the server stops, answers under way may take this long.
const ENDING: Duration = Duration::from_secs(5);

/// Where a request comes from; behind a proxy that is believed, what that says.
#[derive(Debug, Clone, Copy)]
pub struct Peer(pub(crate) SocketAddr);

/// Ends the connection that a request came through, though its answer goes on.
#[derive(Debug, Clone, Default)]
pub struct Hangup(Arc<Notify>);

impl Hangup {
    /// Ends it.
    pub(crate) fn now(&self) {
        self.0.notify_one();
    }
}

/// A request came to this node over TLS.
#[derive(Debug, Clone, Copy)]
pub struct Encrypted;

/// A listening server.
pub struct Server {
    address: SocketAddr,
    stopping: watch::Sender<bool>,
    accepting: JoinHandle<()>,
}

impl Server {
    /// Listens at `at`, lets callers in by `entrance`, and answers with `router`.
    pub async fn start(env: &Env, at: SocketAddr, entrance: Acceptor, router: Router) -> std::io::Result<Self> {
        let listener = env.network.listen(at).await?;
        let address = listener.local_addr()?;
        let (stopping, stops) = watch::channel(false);
        let accepting = tokio::spawn(accept(HttpListener(listener), entrance, router, stops));
        Ok(Self { address, stopping, accepting })
    }

    /// The bound address, with the real port if the configuration asked for any free one.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Accepts nothing more, and waits a little for the answers under way.
    pub async fn stop(self) {
        self.stopping.send_replace(true);
        // A panic in there was logged by the runtime.
        let _ = self.accepting.await;
        // Every connection holds a receiver.
        if timeout(ENDING, self.stopping.closed()).await.is_err() {
            tracing::warn!("connections did not end in time");
        }
    }
}

async fn accept(mut listener: HttpListener, entrance: Acceptor, router: Router, mut stops: watch::Receiver<bool>) {
    let permits = Arc::new(Semaphore::new(MAX_CONNECTIONS));
    loop {
        let permit = tokio::select! {
            biased;
            _ = stops.changed() => return,
            permit = permits.clone().acquire_owned() => permit.expect("the semaphore is never closed"),
        };
        tokio::select! {
            biased;
            _ = stops.changed() => return,
            (stream, from) = listener.accept() => {
                let (entrance, router, stops) = (entrance.clone(), router.clone(), stops.clone());
                // A slow handshake keeps nobody else waiting.
                tokio::spawn(async move {
                    receive(stream, from, &entrance, router, stops).await;
                    drop(permit);
                });
            }
        }
    }
}

async fn receive(
    stream: Box<dyn ByteStream>,
    from: SocketAddr,
    entrance: &Acceptor,
    router: Router,
    mut stops: watch::Receiver<bool>,
) {
    let arrived = tokio::select! {
        biased;
        _ = stops.changed() => return,
        arrived = entrance.receive(stream) => arrived,
    };
    match arrived {
        Some(Arrived::Well(stream)) => answer(stream, from, entrance, router, stops).await,
        Some(Arrived::Plain(stream)) => answer(stream, from, entrance, unencrypted::router(), stops).await,
        None => {}
    }
}

async fn answer(
    stream: Box<dyn ByteStream>,
    from: SocketAddr,
    entrance: &Acceptor,
    router: Router,
    mut stops: watch::Receiver<bool>,
) {
    let hangup = Hangup::default();
    let ends = hangup.clone();
    let router = router.map_request(|mut request: Request<Incoming>| {
        request.extensions_mut().insert(hangup.clone());
        let peer = Peer(entrance.caller(from, request.headers()));
        request.extensions_mut().insert(peer);
        if entrance.is_encrypted() {
            request.extensions_mut().insert(Encrypted);
        }
        request
    });
    let connection = http1::Builder::new()
        .timer(TokioTimer::new())
        .header_read_timeout(HEAD_TIMEOUT)
        .max_header_size(MAX_HEAD_BYTES)
        // The date would come from the system's clock, past the environment.
        .auto_date_header(false)
        .serve_connection(TokioIo::new(stream), TowerToHyperService::new(router));
    let mut connection = pin!(connection);
    tokio::select! {
        biased;
        // How a connection ends is its caller's business.
        _ = connection.as_mut() => return,
        () = ends.0.notified() => return,
        _ = stops.changed() => connection.as_mut().graceful_shutdown(),
    }
    let _ = connection.await;
}
