//! Keeps documents on the voters while these change: a voter fetches those that it lacks, and a node that stops hands over its own.

use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use skein_protocol::defects::{self, Defect};
use skein_protocol::ids::NodeId;
use skein_protocol::ledger::State;
use skein_protocol::ledger::fold::Fold;
use skein_protocol::wire::Format;
use tokio::time::{sleep, timeout};

use crate::core::Core;
use crate::ledger::{BlobReplicator, HOLDERS, LedgerError};

/// Interval between checks for missing documents.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// Interval between checks for a change of voters.
const VOTERS_INTERVAL: Duration = Duration::from_millis(500);
/// With the goodbye, this fits into the 30 seconds that the packages grant a node beyond `fleet.drainSeconds`.
const HAND_OVER_DEADLINE: Duration = Duration::from_secs(15);

/// Keeps a voter's documents complete, for as long as the node runs.
pub(super) async fn keep(core: Arc<Core>) {
    let mut keeper = BlobReplicator::default();
    let mut seen: Option<(u64, _)> = None;
    loop {
        // Documents from before a change of voters may be on one disk alone, so a new voter does not wait.
        let has_new_voters = || {
            let voters = core.ledger.raft_view().voters;
            voters.contains(&core.node) && seen.as_ref().is_none_or(|(_, known)| *known != voters)
        };
        for _ in 0..CHECK_INTERVAL.as_millis() / VOTERS_INTERVAL.as_millis() {
            sleep(VOTERS_INTERVAL).await;
            if has_new_voters() {
                break;
            }
        }
        let raft = core.ledger.raft_view();
        let index = core.ledger.read_at(|index, _| index);
        if !raft.voters.contains(&core.node) || seen == Some((index, raft.voters.clone())) {
            continue;
        }
        match fetch_all(&core, &mut keeper).await {
            Ok(()) => seen = Some((index, raft.voters)),
            Err(error) => tracing::warn!(%error, "documents of the ledger cannot be copied now"),
        }
    }
}

/// Fetches every document that the state names and this node lacks.
pub(super) async fn fetch_all(core: &Core, keeper: &mut BlobReplicator) -> Result<(), LedgerError> {
    let named = core.ledger.read(State::documents);
    let fetched = keeper.fetch(core.ledger.blobs(), named, &others(core)).await?;
    if fetched > 0 {
        tracing::info!(fetched, "documents of the ledger were copied to this voter");
        core.metrics.count(|stats| stats.documents_fetched += fetched as u64);
    }
    Ok(())
}

/// Saves the documents of a node that is about to be removed. A node that does not answer can be removed all the same.
pub(super) async fn rescue(core: &Core, node: NodeId) {
    if node == core.node {
        return hand_over(core).await;
    }
    let named = core.ledger.read(State::documents);
    if let Err(error) = BlobReplicator::default().fetch(core.ledger.blobs(), named, &[node]).await {
        tracing::warn!(%node, %error, "the documents of a node that is removed cannot be copied");
    }
}

/// Copies this node's documents to the nodes that stay and lack them. The node may never return, and its successor among the voters
/// may not have fetched them yet.
pub(super) async fn hand_over(core: &Core) {
    if core.ledger.read(Fold::format) < Format::DOCUMENT_HAND_OVER || defects::is(Defect::LeaverKeepsDocuments) {
        return;
    }
    let named = core.ledger.read(State::documents);
    let give = async |heir: NodeId| {
        let why = match timeout(HAND_OVER_DEADLINE, core.ledger.blobs().give(heir, &named)).await {
            Ok(Ok(0)) => return,
            Ok(Ok(given)) => return tracing::info!(given, to = %heir, "documents were handed over"),
            Ok(Err(error)) => error.to_string(),
            Err(_) => format!("it took more than {} s", HAND_OVER_DEADLINE.as_secs()),
        };
        tracing::warn!(to = %heir, why, "documents were not handed over; keep this node's data folder, and start it again");
    };
    join_all(heirs(core).into_iter().map(give)).await;
}

/// The voters that stay, and learners where those are few.
fn heirs(core: &Core) -> Vec<NodeId> {
    let voters = core.ledger.raft_view().voters;
    let staying = others(core).into_iter().filter(|node| !core.fleet.gossip.is_leaving(*node));
    let (mut heirs, learners): (Vec<NodeId>, Vec<NodeId>) = staying.partition(|node| voters.contains(node));
    heirs.extend(learners.into_iter().take(HOLDERS.saturating_sub(heirs.len())));
    heirs
}

fn others(core: &Core) -> Vec<NodeId> {
    core.ledger.read(|state| state.active().map(|member| member.node).filter(|node| *node != core.node).collect())
}
