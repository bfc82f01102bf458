//! Who gets in: join tokens, certificates for those that join and those that renew.
//!
//! In: requests of strangers and members. Out: entries, certificates. Holds: the order: the ledger says yes first, then a
//! certificate is signed, by this node if it has the authority's key, else by one that has. Not here: how certificates are
//! made (`pki`), the way (`fabric`).

pub mod certificates;
pub(super) mod key_sharing;

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use ipnet::IpNet;
use serde::Serialize;
use skein_ledger::members::pool::PoolLimits;
use skein_ledger::{Answer, Entry, Standing};
use skein_model::hash::Hash256;
use skein_model::ids::NodeId;
use skein_model::problem::{Code, Problem};
use skein_model::time::backoff::Backoff;
use skein_node_cluster::host::Entropy;
use skein_node_cluster::ledger::{decode_call, encode_answer};
use skein_node_cluster::pki::{self, ApiNames, Authority, JoinToken, PkiError};
use skein_rpc::peer::{ApiSignRequest, JoinRequest, Joined, RenewRequest, SignRequest, Signed};
use skein_wire::{Format, Kind};
use tokio::time::sleep;

use crate::core::recording::record;
use crate::core::{ACTOR, Core};

/// The node file with the first join token and its end; `init` writes it, and the founder tells the ledger of it.
pub const JOIN_TOKEN_FILE: &str = "join-token";
/// The node file with the addresses of members, one a line, as they were when the node joined.
pub const PEERS_FILE: &str = "peers";
/// Members that a joiner is told of: enough to reach one.
const TOLD_MEMBERS: usize = 16;
/// A node that signs answers within this time.
const SIGN_DEADLINE: Duration = Duration::from_secs(10);
/// Interval between checks of the certificate. It is short because the clock can jump, as when a machine resumes.
const RENEWAL_INTERVAL: Duration = Duration::from_secs(60);
/// First pause after a failed renewal. A node that has just started needs a moment to find a signer.
const FIRST_RETRY: Duration = Duration::from_secs(2);

/// Makes a join token: its text, and until when it is valid, milliseconds since 1970.
pub async fn issue_token(
    core: &Core,
    valid_millis: u64,
    pool: Option<PoolLimits>,
    reason: String,
    actor: &str,
) -> Result<(String, u64), Problem> {
    let authority = core.authority_hash().ok_or_else(|| {
        let why = "this node has no certificate of a fleet";
        Problem::new(Code::AuthorityUnavailable, "a join token", why, "found a fleet with `skein fleet init`")
    })?;
    let token = JoinToken::generate(core.env.entropy.as_ref(), authority);
    let expires_at = core.now().saturating_add(valid_millis);
    let entry = Entry::JoinTokenIssued { token: token.hash(), expires_at, reason, pool };
    record(core, entry, actor).await?;
    Ok((token.text(), expires_at))
}

/// Tells the ledger of the token that `init` made, once.
pub(super) async fn issue_first(core: &Core) {
    let reading = core.env.clone();
    let read = core.env.blocking.call(move || reading.files.read(JOIN_TOKEN_FILE)).await;
    let Ok(Ok(Some(bytes))) = read else { return };
    let text = String::from_utf8_lossy(&bytes).into_owned();
    let (Ok(token), (_, Some(expires_at))) = (text.parse::<JoinToken>(), JoinToken::split_expiry(&text)) else {
        tracing::warn!(file = JOIN_TOKEN_FILE, "the first join token does not read");
        return;
    };
    let known = core.ledger.read(|state| state.join_tokens().contains_key(&token.hash()));
    if known || expires_at <= core.now() {
        return;
    }
    let reason = "the fleet was founded with it".to_owned();
    let entry = Entry::JoinTokenIssued { token: token.hash(), expires_at, reason, pool: None };
    if let Err(problem) = record(core, entry, ACTOR).await {
        tracing::warn!(code = %problem.code, why = %problem.why, "the first join token is not known to the ledger");
    }
}

/// Refuses a node that could not read the ledger. Releases up to 0.6 ask in the oldest format, and do not name their version.
fn require_same_release(core: &Core, frame: &[u8]) -> Result<(), Problem> {
    if Format::of(frame) == Format::NEWEST {
        return Ok(());
    }
    let own = format!("Skein {} (format {})", core.config.version, Format::NEWEST.0);
    let why = format!("it runs an earlier release than this fleet, which has {own}");
    Err(Problem::new(Code::JoinRefused, "the node", why, "install the fleet's release on it"))
}

/// Lets a stranger in.
pub(super) async fn join(core: &Core, from: IpAddr, frame: &[u8]) -> Result<Vec<u8>, Problem> {
    let mut request: JoinRequest = decode_call(Kind::Join, frame)?;
    require_same_release(core, frame)?;
    let invalid = |why: String| Problem::new(Code::RequestInvalid, "the request to join", why, "correct it");
    request.check().map_err(|error| invalid(error.to_string()))?;
    let Ok(mut address) = request.address.parse::<std::net::SocketAddr>() else {
        return Err(invalid(format!("{:?} is not an address with a port", request.address)));
    };
    // The node listens on all interfaces, and its own name does not tell it its address.
    if address.ip().is_unspecified() {
        address.set_ip(from.to_canonical());
        request.address = address.to_string();
    }
    let (node, token) = (request.node, request.secret.hash());
    check_network(core, token, from).await?;
    let entry = Entry::MemberAdmitted { node, token, address: request.address.clone() };
    if let (_, Answer::Refused(problem)) = core.ledger.propose(entry, ACTOR).await? {
        tracing::warn!(%node, address = %request.address, code = %problem.code, why = %problem.why, "a node was not let in");
        return Err(problem);
    }
    let Signed { chain, ca } = signed(core, node, request.csr, Some(token)).await?;
    tracing::info!(%node, address = %request.address, "a node joins");
    let members = core.ledger.read(|state| {
        let living = state.active_except(node);
        living.take(TOLD_MEMBERS).map(|member| (member.node, member.seat.address.clone())).collect()
    });
    encode_answer(frame, &Joined { chain, ca, members })
}

/// Refuses a token for the pool that comes from outside of its networks.
async fn check_network(core: &Core, token: Hash256, from: IpAddr) -> Result<(), Problem> {
    let known = || core.ledger.read(|state| state.join_tokens().get(&token).cloned());
    if known().is_none() {
        core.ledger.catch_up().await?;
    }
    let Some(PoolLimits { networks, .. }) = known().and_then(|token| token.pool) else { return Ok(()) };
    if networks
        .iter()
        .filter_map(|network| network.parse::<IpNet>().ok())
        .any(|network| network.contains(&from.to_canonical()))
    {
        return Ok(());
    }
    tracing::warn!(%from, "a node asked to join from outside of its token's networks");
    let why = format!("the request came from {from}; expected {}", networks.join(" or "));
    Err(Problem::new(Code::JoinRefused, "the join token", why, "add that network to scaling.joinFrom, or to the token"))
}

/// A member asks for its next certificate, or for one under another name because its ledger is lost.
pub(super) async fn renew(core: &Core, from: NodeId, frame: &[u8]) -> Result<Vec<u8>, Problem> {
    let request: RenewRequest = decode_call(Kind::Renew, frame)?;
    require_same_release(core, frame)?;
    request.check().map_err(invalid_request)?;
    if request.node != from {
        // Its ledger is lost, and with it the right to its name: it goes on under another one.
        let address = core.ledger.read(|state| state.member(from).map(|member| member.seat.address.clone()));
        let entry = Entry::MemberReplaced { old: from, new: request.node, address: address.unwrap_or_default() };
        record(core, entry, ACTOR).await?;
        // The ledger takes any known id for a repeated request.
        if core.ledger.read(|state| state.member(request.node).is_none_or(|new| new.replaces.is_none())) {
            let why = format!("node {} is a member already", request.node);
            return Err(Problem::new(Code::JoinRefused, "the certificate", why, "start the node again"));
        }
        tracing::warn!(was = %from, now = %request.node, "a node has lost its ledger and comes back as another");
    }
    encode_answer(frame, &signed(core, request.node, request.csr, None).await?)
}

/// A member asks this node, which has the authority's key, for a signature.
pub(super) async fn sign(core: &Core, frame: &[u8]) -> Result<Vec<u8>, Problem> {
    let request: SignRequest = decode_call(Kind::Sign, frame)?;
    request.check().map_err(invalid_request)?;
    core.ledger.catch_up().await?;
    let allowed = core.ledger.read(|state| match request.token {
        Some(token) => state.join_tokens().get(&token).is_some_and(|token| {
            let waits =
                || state.pool_members().any(|one| one.node == request.node && one.standing == Standing::Admitted);
            token.used_by == Some(request.node) || token.pool.is_some() && waits()
        }),
        None => state.is_member(request.node),
    });
    if !allowed {
        let why = format!("the ledger does not let node {} in", request.node);
        return Err(Problem::new(Code::JoinRefused, "the certificate", why, "join with a new token"));
    }
    encode_answer(frame, &sign_here(core, request.node, request.csr).await?)
}

/// A certificate, from here or from a node that can sign.
async fn signed(core: &Core, node: NodeId, csr: Vec<u8>, token: Option<Hash256>) -> Result<Signed, Problem> {
    if core.is_signer() {
        return sign_here(core, node, csr).await;
    }
    ask_signers(core, Kind::Sign, &SignRequest { node, csr, token }).await
}

/// A certificate for the API of this node, from one that can sign.
pub async fn sign_api(core: &Core, csr: Vec<u8>, names: &ApiNames) -> Result<Signed, Problem> {
    ask_signers(core, Kind::SignApi, &ApiSignRequest { csr, names: names.to_vec() }).await
}

/// A member asks this node, which has the authority's key, to sign the certificate of its API.
pub(super) async fn sign_api_of(core: &Core, from: NodeId, frame: &[u8]) -> Result<Vec<u8>, Problem> {
    let request: ApiSignRequest = decode_call(Kind::SignApi, frame)?;
    request.check().map_err(invalid_request)?;
    let names = ApiNames::new(request.names).map_err(invalid_request)?;
    tracing::info!(%from, names = ?names.to_vec(), "the API of a node gets a certificate");
    let csr = request.csr;
    let signed = with_authority(core, move |authority, entropy, now| authority.sign_api(&csr, &names, entropy, now));
    encode_answer(frame, &signed.await?)
}

async fn ask_signers<T: Serialize + Sync>(core: &Core, kind: Kind, request: &T) -> Result<Signed, Problem> {
    let mut last = "no node that has it is known".to_owned();
    let mut signers = certificates::running_signers(core);
    signers.retain(|signer| *signer != core.node);
    // Vary the order, so that one signer with a wrong clock cannot spoil every attempt.
    signers.sort_by_cached_key(|_| core.random());
    for signer in signers {
        match core.fleet.peers.call::<_, Signed>(signer, kind, request, SIGN_DEADLINE).await {
            Ok(signed) => return Ok(signed),
            Err(error) => last = format!("node {signer}: {error}"),
        }
    }
    let next = "start a node whose data folder has ca.key, then try again";
    Err(Problem::new(Code::AuthorityUnavailable, "the certificate authority", last, next))
}

async fn sign_here(core: &Core, node: NodeId, csr: Vec<u8>) -> Result<Signed, Problem> {
    with_authority(core, move |authority, entropy, now| authority.sign(&csr, node, entropy, now)).await
}

/// Lets the authority sign something, if this node has its key.
async fn with_authority(
    core: &Core,
    sign: impl FnOnce(&Authority, &dyn Entropy, u64) -> Result<Signed, PkiError> + Send + 'static,
) -> Result<Signed, Problem> {
    let Some(authority) = core.certificates.authority() else { return Err(failed("this node cannot sign")) };
    let (entropy, now) = (core.env.entropy.clone(), core.env.clock.wall_millis());
    let work = move || sign(&authority, entropy.as_ref(), now);
    core.env.blocking.call(work).await.map_err(failed)?.map_err(failed)
}

/// Renews this node's certificate in time, for as long as the node runs.
pub(super) async fn keep_certificate(core: Arc<Core>) {
    let mut backoff = Backoff::new(FIRST_RETRY, RENEWAL_INTERVAL);
    loop {
        match renew_if_due(&core).await {
            Ok(()) => sleep(RENEWAL_INTERVAL).await,
            Err(problem) => {
                tracing::warn!(code = %problem.code, why = %problem.why, next = %problem.next, "the certificate is not renewed");
                sleep(backoff.next_delay()).await;
            }
        }
    }
}

async fn renew_if_due(core: &Core) -> Result<(), Problem> {
    let Some(credentials) = core.identity.present() else { return Ok(()) };
    let certificate = credentials.certificate().map_err(failed)?;
    if !certificate.needs_renewal(core.env.clock.wall_millis()) {
        return Ok(());
    }
    if core.env.clock.wall_millis() > certificate.not_after_millis && certificates::signers(core) == 0 {
        let why = "it has expired, so the other nodes refuse this one";
        let next = "if the clock is right, copy ca.key into this node's data folder and restart it";
        return Err(Problem::new(Code::AuthorityUnavailable, "the certificate", why, next));
    }
    let env = core.env.clone();
    let prepare = move || pki::prepare_key(env.files.as_ref()).and_then(|key| key.request());
    let csr = core.env.blocking.call(prepare).await.map_err(failed)?;
    let csr = csr.map_err(failed)?;
    let signed = signed(core, core.node, csr, None).await?;
    let (env, node, now) = (core.env.clone(), core.node, core.env.clock.wall_millis());
    let install = move || pki::install(env.files.as_ref(), &signed, node, now);
    let installed = core.env.blocking.call(install).await.map_err(failed)?;
    core.identity.exchange(installed.map_err(failed)?);
    tracing::info!("the certificate was renewed");
    Ok(())
}

fn invalid_request(why: impl ToString) -> Problem {
    Problem::new(Code::RequestInvalid, "the request for a certificate", why.to_string(), "correct it")
}

fn failed(why: impl std::fmt::Display) -> Problem {
    Problem::new(Code::AuthorityUnavailable, "the certificate", why.to_string(), "look at the node's log")
}
