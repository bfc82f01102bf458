//! How a node comes into a fleet before its first start: it founds one, or joins one.
//!
//! In: an environment on an empty data folder. Out: node files: identity, credentials, the first join token, the addresses of
//! members. Holds: the order of the steps; each can be repeated after a crash. Not here: running the node, asking people.

use std::net::SocketAddr;

use skein_model::ids::NodeId;
use skein_node_cluster::env::Env;
use skein_node_cluster::fabric::Address;
use skein_node_cluster::fabric::quic::{self, JoinError};
use skein_node_cluster::host::FileMode;
use skein_node_cluster::ledger::{Boot, LedgerError};
use skein_node_cluster::pki::{self, Authority, JoinToken, PkiError};
use skein_node_config::FleetConfig;
use skein_node_runtime::fleet::{JOIN_TOKEN_FILE, PEERS_FILE};

/// A fleet that was not founded, or not joined.
#[derive(Debug, thiserror::Error)]
pub enum FoundingError {
    /// Its credentials cannot be made or used.
    #[error(transparent)]
    Credentials(#[from] PkiError),
    /// Its identity cannot be written.
    #[error(transparent)]
    Identity(#[from] LedgerError),
    /// A node file cannot be written.
    #[error("the node file {name} cannot be written: {source}")]
    File {
        /// Its name.
        name: &'static str,
        /// Why.
        source: std::io::Error,
    },
    /// The folder has a node already.
    #[error("the data folder belongs to node {0} already; use an empty one")]
    Taken(NodeId),
    /// The name of the member to ask does not resolve.
    #[error("--join {0} does not resolve: {1}")]
    Unresolved(Address, std::io::Error),
    /// The fleet did not let it in.
    #[error(transparent)]
    Join(#[from] JoinError),
}

/// The first join token of a new fleet.
#[derive(Clone, derive_more::Debug)]
#[debug("Founded({node}, expires at {expires_at})")]
pub struct Founded {
    /// The node that founded it.
    pub node: NodeId,
    /// Lets one node in: show it once, to whoever founds the fleet.
    pub token: String,
    /// It is of no use from this time on, milliseconds since 1970.
    pub expires_at: u64,
}

/// Founds a fleet: its authority, this node's identity and certificate, the first join token. Blocks; starts nothing.
///
/// # Errors
/// When the folder has a node or an authority already, or files cannot be written.
pub fn found(env: &Env, token_millis: u64) -> Result<Founded, FoundingError> {
    if let Some(boot) = Boot::read(env)? {
        return Err(FoundingError::Taken(boot.node));
    }
    found_around(env, token_millis)
}

/// Founds a fleet whose first member is the node of this data folder, with its ledger. Blocks, and can be repeated.
///
/// # Errors
/// When the node has joined a fleet, or files cannot be written.
pub fn found_around(env: &Env, token_millis: u64) -> Result<Founded, FoundingError> {
    if let Some(boot) = Boot::read(env)?.filter(|boot| boot.joined) {
        return Err(FoundingError::Taken(boot.node));
    }
    let (files, entropy, now) = (env.files.as_ref(), env.entropy.as_ref(), env.clock.wall_millis());
    // A node that has served TLS has an authority already, which its callers trust.
    let authority = match Authority::load(files)? {
        Some(authority) => authority,
        None => Authority::create(files, entropy, now)?,
    };
    let node = Boot::identify(env)?.node;
    let request = pki::prepare_key(files)?.request()?;
    let signed = authority.sign(&request, node, entropy, now)?;
    pki::install(files, &signed, node, now)?;
    let (token, expires_at) = (JoinToken::generate(entropy, authority.hash()).text(), now.saturating_add(token_millis));
    let text = format!("{token}@{expires_at}\n");
    let written = files.write(JOIN_TOKEN_FILE, text.as_bytes(), FileMode::Secret);
    written.map_err(|source| FoundingError::File { name: JOIN_TOKEN_FILE, source })?;
    Ok(Founded { node, token, expires_at })
}

/// Whether this node has the certificate of a fleet.
///
/// # Errors
/// When its credentials cannot be read.
pub async fn is_member(env: &Env) -> Result<bool, FoundingError> {
    Ok(on_disk(env, |env| pki::load(env.files.as_ref())).await??.is_some())
}

/// As [`join`], through the first address of `seed` that answers.
///
/// # Errors
/// As [`join`], or when `seed` does not resolve.
pub async fn join_by_name(
    env: &Env,
    seed: &Address,
    token: &JoinToken,
    fleet: &FleetConfig,
) -> Result<bool, FoundingError> {
    let network = env.network.as_ref();
    let found =
        seed.resolve(network, fleet.listen).await.map_err(|error| FoundingError::Unresolved(seed.clone(), error))?;
    // A request to join has an IP address. The node records its name when it opens its session.
    let own = fleet.advertised(fleet.listen).resolve_own(network, fleet.listen).await.unwrap_or_else(|error| {
        tracing::warn!(%error, "fleet.advertise does not resolve; this node joins with the address at which it listens");
        fleet.listen
    });
    let mut outcome = Ok(false);
    for to in found {
        outcome = join(env, to, token, own).await;
        if !matches!(outcome, Err(FoundingError::Join(JoinError::Unreachable { .. }))) {
            break;
        }
    }
    outcome
}

/// Joins the fleet of the node at `to`, unless this node belongs to one already; whether it was let in now. Others will
/// reach this node at `advertise`.
///
/// # Errors
/// When the fleet is another than the token's, refuses, or cannot be reached.
pub async fn join(env: &Env, to: SocketAddr, token: &JoinToken, advertise: SocketAddr) -> Result<bool, FoundingError> {
    if is_member(env).await? {
        return Ok(false);
    }
    let prepare = |env: &Env| -> Result<(Boot, Vec<u8>), FoundingError> {
        let boot = Boot::identify(env)?;
        if boot.founded {
            return Err(FoundingError::Taken(boot.node));
        }
        Ok((boot, pki::prepare_key(env.files.as_ref())?.request()?))
    };
    let (boot, csr) = on_disk(env, prepare).await??;
    let node = boot.node;
    let joined = quic::join(env, to, token, node, csr, advertise).await?;
    let install = move |env: &Env| -> Result<(), FoundingError> {
        let files = env.files.as_ref();
        let mut peers: Vec<String> = joined.members.iter().map(|(_, address)| address.clone()).collect();
        peers.push(to.to_string());
        let written = files.write(PEERS_FILE, (peers.join("\n") + "\n").as_bytes(), FileMode::Shared);
        written.map_err(|source| FoundingError::File { name: PEERS_FILE, source })?;
        boot.join(env)?;
        let signed = skein_rpc::peer::Signed { chain: joined.chain.clone(), ca: joined.ca.clone() };
        // The last step: with the certificate the node belongs to the fleet.
        pki::install(files, &signed, node, env.clock.wall_millis())?;
        Ok(())
    };
    on_disk(env, install).await??;
    Ok(true)
}

/// Runs work on the node's files on a thread that may block.
pub(crate) async fn on_disk<T: Send + 'static>(
    env: &Env,
    work: impl FnOnce(&Env) -> T + Send + 'static,
) -> Result<T, LedgerError> {
    let own = env.clone();
    Ok(env.blocking.call(move || work(&own)).await?)
}
