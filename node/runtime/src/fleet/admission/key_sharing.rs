//! Gives the authority's key to the voters, so that it survives every loss that the ledger survives.
//!
//! The holder decides who gets the key. There is no call with which a node could ask for it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use skein_model::ids::NodeId;
use skein_model::problem::{Code, Problem};
use skein_node_cluster::fabric::CallError;
use skein_node_cluster::ledger::{LedgerError, decode_call, encode_answer};
use skein_node_cluster::pki::Authority;
use skein_rpc::peer::AuthorityKey;
use skein_wire::Kind;
use tokio::time::sleep;

use super::certificates;
use crate::core::Core;

const CHECK_INTERVAL: Duration = Duration::from_millis(500);
const CALL_DEADLINE: Duration = Duration::from_secs(5);
/// Pause before a voter that still lacks the key is sent it again.
const RETRY_PAUSE: Duration = Duration::from_secs(30);

/// Sends the key to those of `voters` that do not vote yet. The leader calls this before it promotes them.
pub(crate) async fn prepare_voters(core: &Core, voters: &BTreeSet<NodeId>) -> Result<(), LedgerError> {
    for node in voters - &core.ledger.raft_view().voters {
        if !may_receive(core, node) {
            continue;
        }
        match send(core, node).await {
            Ok(()) => {}
            // A voter without the key is better than a missing voter, and the status reports too few signers.
            Err(CallError::Refused(problem)) => tracing::warn!(%node, %problem, "a new voter did not get ca.key"),
            Err(error) => {
                return Err(LedgerError::unavailable(format!("node {node} did not get ca.key: {error}")));
            }
        }
    }
    Ok(())
}

/// Sends the key to voters that were promoted without it, as before an upgrade, and notes when too few nodes can sign.
pub(crate) async fn keep_shared(core: Arc<Core>) {
    let mut sent_at: BTreeMap<NodeId, Duration> = BTreeMap::new();
    loop {
        sleep(CHECK_INTERVAL).await;
        let now = core.monotonic();
        let voters = core.ledger.raft_view().voters;
        let needed = if core.fleet.config.share_authority_key && voters.len() > 1 { 2 } else { 1 };
        // A node that is cut off hears no signers, and its list of voters may be out of date.
        let is_connected = core.may_act();
        core.certificates.note_shortage(is_connected && certificates::signers(&core) < needed, now);
        if !is_connected {
            continue;
        }
        sent_at.retain(|_, at| now < *at + RETRY_PAUSE);
        for node in voters {
            let lacks_key = core.fleet.gossip.said(node).is_some_and(|status| !status.signer);
            if lacks_key && !sent_at.contains_key(&node) && may_receive(&core, node) {
                sent_at.insert(node, now);
                if let Err(error) = send(&core, node).await {
                    tracing::warn!(%node, %error, "a voter did not get ca.key");
                }
            }
        }
    }
}

fn may_receive(core: &Core, node: NodeId) -> bool {
    if node == core.node || !core.ledger.is_upgraded() || !core.is_signer() || !core.fleet.config.share_authority_key {
        return false;
    }
    core.ledger.read(|state| state.is_member(node))
}

async fn send(core: &Core, node: NodeId) -> Result<(), CallError> {
    // Read the file each time: a key that an operator has taken away must not spread from memory.
    let files = core.env.files.clone();
    let read = core.env.blocking.call(move || Authority::stored_key(files.as_ref())).await;
    let stored = read.map_err(failed).and_then(|stored| stored.map_err(failed)).map_err(CallError::Refused)?;
    let Some(key) = stored else { return Ok(()) };
    let is_stored: bool = core.fleet.peers.call(node, Kind::AuthorityKey, &key, CALL_DEADLINE).await?;
    if is_stored {
        tracing::info!(%node, "ca.key was copied to a voter");
    }
    Ok(())
}

/// Stores the key that another node has sent, unless the configuration forbids it.
pub(crate) async fn receive(core: &Core, from: NodeId, frame: &[u8]) -> Result<Vec<u8>, Problem> {
    let key: AuthorityKey = decode_call(Kind::AuthorityKey, frame)?;
    // Several holders can send it at the same moment.
    let _storing = core.certificates.storing.lock().await;
    let stores = core.fleet.config.share_authority_key && !core.is_signer();
    if stores {
        let files = core.env.files.clone();
        let stored = core.env.blocking.call(move || Authority::store_key(files.as_ref(), &key)).await;
        core.certificates.set_authority(stored.map_err(failed)?.map_err(failed)?);
        tracing::info!(%from, "this node has received ca.key, and can sign certificates");
    }
    encode_answer(frame, &stores)
}

fn failed(error: impl std::fmt::Display) -> Problem {
    Problem::new(Code::AuthorityUnavailable, "ca.key", error.to_string(), "check the node's data folder")
}
