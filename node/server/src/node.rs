//! Starting and stopping a node.
//!
//! In: a configuration, an environment; the runtime is the caller's. Out: [`NodeHandle`]. Holds: the order of the
//! steps. Not here: signals, logs, the process.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use axum::Router;
use futures::future::BoxFuture;
use skein_invariants::Violation;
use skein_ledger::State;
use skein_ledger::access::Rights;
use skein_model::ids::NodeId;
use skein_node_api::{Frontend, Server, TOKEN_FILE};
use skein_node_cluster::env::Env;
use skein_node_cluster::fabric::{FabricSetup, resolve_all};
use skein_node_cluster::ledger::{Boot, Ledger, LedgerConfig, LedgerError, Peers, Subscription};
use skein_node_cluster::pki::{self, Authority, Identity};
use skein_node_config::{ApiCertificate, Config};
use skein_node_jobs::actors::{Tree, TreeError};
use skein_node_runtime::checks::{self, Broken};
use skein_node_runtime::core::membership::Fleet;
use skein_node_runtime::core::membership::gossip::inbox;
use skein_node_runtime::core::membership::session::SessionState;
use skein_node_runtime::core::{Core, NodeCredentials};
use skein_node_runtime::courier::Courier;
use skein_node_runtime::fleet::{self, FrameRouter, PEERS_FILE};
use skein_node_runtime::journal::Journal;
use skein_node_runtime::journal::failures::FailureLog;
use skein_node_runtime::metrics::NodeStats;
use skein_node_runtime::task::Task;
use skein_protocol::api::Status;
use tokio::time::{Instant, timeout, timeout_at};

use crate::founding::on_disk;

/// Handing over takes one entry of the ledger for each other node.
const HAND_OVER: Duration = Duration::from_secs(10);

/// A node that does not start, or does not stop cleanly.
#[derive(Debug, thiserror::Error)]
pub enum NodeError {
    /// Its ledger does not open, or failed.
    #[error(transparent)]
    Ledger(#[from] LedgerError),
    /// Its actors do not start.
    #[error(transparent)]
    Actors(#[from] TreeError),
    /// Its token file can be neither read nor written.
    #[error("the token file does not work: {0}")]
    Token(std::io::Error),
    /// Its credentials cannot be used.
    #[error(transparent)]
    Credentials(#[from] pki::PkiError),
    /// The node-to-node endpoint does not open.
    #[error("the node-to-node endpoint does not open at {at} (fleet.listen)")]
    Fabric {
        /// Where.
        at: SocketAddr,
        /// Why not.
        source: std::io::Error,
    },
    /// It was removed from the fleet.
    #[error(
        "this node was removed from the fleet; to use it again, let it join with an empty data folder and a new token"
    )]
    Removed,
    /// The API cannot listen.
    #[error("the API cannot listen at {at}: {source}; choose another address (node.listen) or stop what listens there")]
    Listen {
        /// Where.
        at: SocketAddr,
        /// Why not.
        source: std::io::Error,
    },
}

/// Starts nodes.
#[derive(Debug)]
pub struct Node;

impl Node {
    /// Starts a node on the current runtime. When this returns, everything that was ever acknowledged is in its state,
    /// it works on, and its API answers.
    ///
    /// # Errors
    /// When a part does not start; what was started is stopped again.
    pub async fn start(config: Config, env: Env) -> Result<NodeHandle, NodeError> {
        Self::start_with(config, env, Frontend::NONE).await
    }

    /// The same, with the pages of `frontend` beside the API.
    ///
    /// The future is boxed, because every crate that awaits an `async fn` compiles its body, and here that is most of the node.
    ///
    /// # Errors
    /// As [`Node::start`].
    #[inline(never)]
    pub fn start_with(
        config: Config,
        env: Env,
        frontend: Frontend,
    ) -> BoxFuture<'static, Result<NodeHandle, NodeError>> {
        Box::pin(Self::open_and_run(config, env, frontend))
    }

    async fn open_and_run(config: Config, env: Env, frontend: Frontend) -> Result<NodeHandle, NodeError> {
        match Self::open(&config, &env).await? {
            Opened::Node(core) => Self::run(core, frontend).await,
            // It comes back once; a ledger that does not open again is another matter.
            Opened::Replaced(error) => match Self::open(&config, &env).await? {
                Opened::Node(core) => Self::run(core, frontend).await,
                Opened::Replaced(_) => Err(error.into()),
            },
        }
    }

    /// Opens fabric and ledger. A member of a fleet whose ledger is lost gets a new identity instead.
    async fn open(config: &Config, env: &Env) -> Result<Opened, NodeError> {
        let (config, env) = (config.clone(), env.clone());
        let (gossip, inbox) = inbox();
        let frame_router = FrameRouter::new(gossip);
        let standing = credentials(&env).await?;
        let peers = match &config.fleet {
            None => Peers::alone(),
            Some(part) => {
                let node = identity_of(&env, &standing.identity).await?;
                let listen = part.listen;
                let setup = FabricSetup { node, listen, identity: standing.identity.clone() };
                let fabric = env.fabrics.open(setup, frame_router.clone()).await;
                Peers::through(fabric.map_err(|source| NodeError::Fabric { at: listen, source })?)
            }
        };
        let broken = Arc::new(Broken::default());
        let journal = Arc::new(Journal::default());
        let own_id = Arc::new(OnceLock::new());
        let mut witnesses = Vec::from_iter(checks::witness(config.checks, &broken));
        witnesses.push(journal.witness());
        witnesses.push(Box::new(FailureLog::new(own_id.clone())));
        let ledger_config = LedgerConfig { granularity: config.granularity, ..config.ledger.clone() };
        let ledger = match Ledger::<State>::open_watched(&env, ledger_config, peers.clone(), witnesses).await {
            Ok(ledger) => ledger,
            Err(error) => {
                let back = match peers.fabric() {
                    Some(fabric) if error.is_loss() && standing.identity.present().is_some() => {
                        let mut seeds = Vec::from_iter(config.fleet.as_ref().and_then(|fleet| fleet.seed.clone()));
                        seeds.extend_from_slice(&standing.first_peers);
                        let members = resolve_all(env.network.as_ref(), &seeds, fabric.address()).await;
                        fleet::come_back(&env, fabric, &members, &error).await.map(|_| ())
                    }
                    _ => Err(error.clone()),
                };
                close(&peers).await;
                return back.map(|()| Opened::Replaced(error)).map_err(NodeError::from);
            }
        };
        own_id.get_or_init(|| ledger.boot().node);
        let part = config.fleet.clone().unwrap_or_default();
        let fleet = Fleet::new(ledger.boot().node, part, peers, inbox, config.slots);
        let core = Arc::new(Core::new(env, config, ledger, standing, fleet, (broken, journal)));
        frame_router.connect(&core);
        Ok(Opened::Node(core))
    }

    async fn run(core: Arc<Core>, frontend: Frontend) -> Result<NodeHandle, NodeError> {
        match Self::begin(core.clone(), frontend).await {
            Ok(handle) => Ok(handle),
            Err(error) => {
                // The reason for the refusal is worth more than a failure to close.
                let _ = core.ledger.shutdown().await;
                close(&core.fleet.peers).await;
                Err(error)
            }
        }
    }

    async fn begin(core: Arc<Core>, frontend: Frontend) -> Result<NodeHandle, NodeError> {
        let boot = core.ledger.boot().boots;
        let (router, requests) = skein_node_api::router(core.clone(), frontend).await.map_err(NodeError::Token)?;
        let at = core.config.listen;
        let (entrance, certificate) = skein_node_api::entrance(&core).await?;
        let server = Server::start(&core.env, at, entrance, router.clone())
            .await
            .map_err(|source| NodeError::Listen { at, source })?;
        // The session says where the API is; it was set nowhere else.
        let _ = core.api.set(server.address());
        let tree = match Tree::start(core.clone()).await {
            Ok(tree) => tree,
            Err(error) => {
                server.stop().await;
                return Err(error.into());
            }
        };
        let mut state = core.fleet.session.watch();
        let (subscribing, catalogs) = skein_node_runtime::data_catalogs::start(&core);
        let mut tasks: Vec<Task> = fleet::start(&core)
            .into_iter()
            .chain(certificate)
            .chain(skein_node_runtime::background::start(&core))
            .chain(skein_node_runtime::agent::start(&core))
            .chain(subscribing)
            .chain([requests])
            .collect();
        if core.fleet.peers.fabric().is_none() {
            // What the last start had begun is over; its migrations get a higher epoch. Whoever is alone need not wait for
            // others, and does not start without.
            let acting = state.wait_for(|state| *state == SessionState::Acting);
            let failed = tokio::select! {
                biased;
                error = core.ledger.stopped() => Some(error),
                _ = acting => None,
            };
            if let Some(error) = failed {
                drop(tasks);
                server.stop().await;
                tree.stop(Duration::from_millis(core.fleet.config.drain_millis)).await;
                return Err(error.into());
            }
        }
        let tls = core.config.api.tls.is_some();
        tracing::info!(node = %core.node, boot, address = %server.address(), tls, slots = core.config.slots, "node started");
        let (queueing, messages) = skein_node_runtime::messages::start(&core).unzip();
        tasks.extend(queueing);
        let couriers = catalogs.into_iter().chain(messages).chain(skein_node_runtime::alert::start(&core)).collect();
        Ok(NodeHandle { core, tree, server, router, tasks, couriers })
    }
}

/// What became of opening a node's ledger.
enum Opened {
    /// It is open.
    Node(Arc<Core>),
    /// It was lost; the node has a new identity, and an empty ledger.
    Replaced(LedgerError),
}

async fn close(peers: &Peers) {
    if let Some(fabric) = peers.fabric() {
        fabric.close().await;
    }
}

/// What this node proves to others, from its files.
async fn credentials(env: &Env) -> Result<NodeCredentials, NodeError> {
    let read = |env: &Env| -> Result<NodeCredentials, pki::PkiError> {
        let files = env.files.as_ref();
        let identity = pki::load(files)?.map_or_else(Identity::absent, Identity::new);
        let authority = Authority::load(files)?.map(Arc::new);
        if let Some(authority) = &authority
            && let Err(error) = renew_if_due(env, authority, &identity)
        {
            tracing::warn!(%error, "the certificate is not renewed");
        }
        let peers = files.read(PEERS_FILE).map_err(|source| pki::PkiError::File { name: PEERS_FILE, source })?;
        let peers = String::from_utf8(peers.unwrap_or_default()).unwrap_or_default();
        let first_peers = peers.lines().filter_map(|line| line.trim().parse().ok()).collect();
        Ok(NodeCredentials { identity: Arc::new(identity), authority, first_peers })
    };
    Ok(on_disk(env, read).await??)
}

/// Renews the certificate before the first call to a peer, because it may have expired while the node was stopped.
fn renew_if_due(env: &Env, authority: &Authority, identity: &Identity) -> Result<(), pki::PkiError> {
    let Some(credentials) = identity.present() else { return Ok(()) };
    let certificate = credentials.certificate()?;
    let now = env.clock.wall_millis();
    if certificate.needs_renewal(now) {
        identity.exchange(authority.renew_own(env.files.as_ref(), certificate.node, env.entropy.as_ref(), now)?);
        tracing::info!("the certificate was renewed");
    }
    Ok(())
}

/// Who this node is, before its ledger is open: a fabric must know.
async fn identity_of(env: &Env, identity: &Identity) -> Result<NodeId, NodeError> {
    let named = identity.present().map(|credentials| credentials.certificate()).transpose()?;
    let identify = move |env: &Env| -> Result<NodeId, LedgerError> {
        let boot = Boot::identify(env)?;
        match named {
            // A crash came between the new certificate and the new name.
            Some(certificate) if certificate.node != boot.node => {
                Boot::replace(env, certificate.node)?;
                Ok(certificate.node)
            }
            _ => Ok(boot.node),
        }
    };
    Ok(on_disk(env, identify).await??)
}

/// A running node. Dropping it without [`NodeHandle::stop`] leaves its tasks on the runtime.
pub struct NodeHandle {
    core: Arc<Core>,
    tree: Tree,
    server: Server,
    router: Router,
    tasks: Vec<Task>,
    couriers: Vec<Courier>,
}

impl NodeHandle {
    /// Where the API listens.
    #[must_use]
    pub fn address(&self) -> SocketAddr {
        self.server.address()
    }

    /// The API's address as callers write it.
    #[must_use]
    pub fn url(&self) -> String {
        let scheme = if self.core.config.api.tls.is_some() { "https" } else { "http" };
        format!("{scheme}://{}", self.address())
    }

    /// Who the node is.
    #[must_use]
    pub fn id(&self) -> NodeId {
        self.core.node
    }

    /// The API below any socket.
    pub fn router(&self) -> Router {
        self.router.clone()
    }

    /// The node at a glance.
    #[must_use]
    pub fn status(&self) -> Status {
        skein_node_api::status_of(&self.core, None, &Rights::all())
    }

    /// The node's counters.
    #[must_use]
    pub fn stats(&self) -> NodeStats {
        self.core.metrics.stats()
    }

    /// Invariants that did not hold since this start (the first hundred); empty unless the node checks them.
    #[must_use]
    pub fn violations(&self) -> Vec<Violation> {
        self.core.broken.kept()
    }

    /// Looks at the ledger's state.
    pub fn read<R>(&self, look: impl FnOnce(&State) -> R) -> R {
        self.core.ledger.read(look)
    }

    /// Looks at the ledger's state and the index of the last entry in it.
    pub fn read_at<R>(&self, look: impl FnOnce(u64, &State) -> R) -> R {
        self.core.ledger.read_at(look)
    }

    /// The node's ledger, with its blobs and its view of the voters.
    #[must_use]
    pub fn ledger(&self) -> &Ledger<State> {
        &self.core.ledger
    }

    /// The services that its actors and its API share.
    #[must_use]
    pub fn core(&self) -> &Core {
        &self.core
    }

    /// Follows what is applied, from now on.
    #[must_use]
    pub fn subscribe(&self) -> Subscription<State> {
        self.core.ledger.subscribe()
    }

    /// The name of the node file that holds the token of the first start.
    #[must_use]
    pub fn token_file(&self) -> &'static str {
        TOKEN_FILE
    }

    /// The name of the node file by which callers trust the API; nothing where it speaks plain HTTP or presents the certificate of
    /// somebody else.
    #[must_use]
    pub fn authority_file(&self) -> Option<&'static str> {
        let tls = self.core.config.api.tls.as_ref()?;
        (tls.certificate == ApiCertificate::Own).then_some(pki::AUTHORITY)
    }

    /// Where other nodes reach this one; nothing for a node that is alone.
    #[must_use]
    pub fn fleet_address(&self) -> Option<SocketAddr> {
        self.core.fleet.peers.fabric().map(|fabric| fabric.address())
    }

    /// Whether the node leads the ledger, as far as it knows.
    #[must_use]
    pub fn leads(&self) -> bool {
        self.core.ledger.is_leader()
    }

    /// The nodes that vote in the ledger, as far as this one knows.
    #[must_use]
    pub fn voters(&self) -> Vec<NodeId> {
        self.core.ledger.raft_view().voters.into_iter().collect()
    }

    /// Whether scaling may remove this node.
    #[must_use]
    pub fn is_pooled(&self) -> bool {
        self.read(|state| state.member(self.id()).is_some_and(|member| member.pooled))
    }

    /// Whether a change of voters has begun and not ended, as far as this node knows.
    #[must_use]
    pub fn is_changing_voters(&self) -> bool {
        self.core.ledger.raft_view().voter_sets.len() > 1
    }

    /// Whether so many small tables are in flight that commits wait for each other.
    #[must_use]
    pub fn delays_commits(&self) -> bool {
        self.core.ledger.delays_commits()
    }

    /// The nodes that gossip takes for alive, this one included.
    #[must_use]
    pub fn hears(&self) -> BTreeSet<NodeId> {
        self.core.fleet.gossip.live().into_keys().collect()
    }

    /// A digest of the state and the index that it is of.
    ///
    /// # Errors
    /// When the state does not encode.
    pub fn digest(&self) -> Result<(u64, skein_model::hash::Hash256), LedgerError> {
        self.core.ledger.digest()
    }

    /// Waits until the node cannot go on (its ledger's storage failed, or it was removed from the fleet), and says why.
    /// After a failure it must be started anew.
    pub async fn failed(&self) -> NodeError {
        let core = self.core.clone();
        let ledger = async move { NodeError::from(core.ledger.stopped().await) };
        let mut session = self.core.fleet.session.watch();
        let removed = async move {
            // The sender lives as long as the node.
            let _ = session.wait_for(|state| *state == SessionState::Removed).await;
            // The host may be given away, and the key would let its next owner into the fleet.
            let files = self.core.env.files.clone();
            let erased = self.core.env.blocking.call(move || files.remove(pki::AUTHORITY_KEY)).await;
            if let Err(error) = erased.map_err(std::io::Error::other).flatten() {
                tracing::error!(%error, "ca.key cannot be erased: remove it from the data folder");
            }
            NodeError::Removed
        };
        tokio::select! {
            biased;
            error = ledger => error,
            error = removed => error,
            error = self.tree.ended() => error.into(),
        }
    }

    /// Drains and stops: hands over what is not begun, answers no more calls, waits for the work under way, says goodbye, and
    /// closes the ledger. What could not be handed over is adopted by others.
    ///
    /// # Errors
    /// When the ledger does not close cleanly; what was acknowledged is durable all the same.
    pub async fn stop(self) -> Result<(), NodeError> {
        let Self { core, tree, server, router, tasks, couriers } = self;
        core.fleet.leave();
        let deadline = Instant::now() + Duration::from_millis(core.fleet.config.drain_millis);
        if core.fleet.peers.fabric().is_some() && core.may_act() && fleet::has_quorum(&core) {
            match timeout(HAND_OVER, fleet::hand_over(&core)).await {
                Ok(Ok(_)) => {}
                Ok(Err(error)) => tracing::warn!(%error, "work was not handed over; others adopt it"),
                Err(_) => tracing::warn!("work was not handed over in time; others adopt it"),
            }
        }
        // Before the goodbye, which may hand the lead to another node.
        futures::future::join_all(couriers.into_iter().map(Courier::stop)).await;
        // Streams would go on for ever.
        core.journal.close();
        server.stop().await;
        drop(router);
        tree.stop(deadline.saturating_duration_since(Instant::now())).await;
        let is_in_fleet = core.fleet.peers.fabric().is_some();
        if is_in_fleet && timeout_at(deadline, fleet::finish_borrowed(&core)).await.is_err() {
            tracing::warn!("batches of other nodes did not end in time; their owners run them again");
        }
        fleet::flush_warnings(&core).await;
        if is_in_fleet {
            fleet::say_goodbye(&core).await;
        }
        drop(tasks);
        core.ledger.shutdown().await?;
        close(&core.fleet.peers).await;
        tracing::info!(node = %core.node, "node stopped");
        Ok(())
    }
}
