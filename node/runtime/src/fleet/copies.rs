//! Keeps this node's documents complete while it votes, records those that no node has, and hands them over when the node stops.
//!
//! The leader keeps every document on a majority of the voters (`Ledger::change_voters`). These copies add to that  majority.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use skein_ledger::{ChangeCursor, State};
use skein_model::defects::{self, Defect};
use skein_model::hash::Hash256;
use skein_model::ids::{MigrationId, NodeId};
use skein_model::problem::Code;
use skein_node_cluster::ledger::{HOLDERS, LedgerError};
use tokio::time::{sleep, timeout};

use crate::core::Core;

/// Interval between checks for missing documents.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// Interval between checks for a change of voters.
const VOTERS_INTERVAL: Duration = Duration::from_millis(500);
/// A node first reads all of its documents this long after its start, when the work of starting is over.
const FIRST_SCRUB: Duration = Duration::from_secs(60 * 60);
const SCRUB_INTERVAL: Duration = Duration::from_secs(24 * 60 * 60);
/// The pause after each document of a scrub, which leaves the disk to the ledger.
const SCRUB_PAUSE: Duration = Duration::from_millis(10);
/// With the goodbye, this fits into the 30 seconds that the packages grant a node beyond `fleet.drainSeconds`.
const HAND_OVER_DEADLINE: Duration = Duration::from_secs(15);

/// Keeps a voter's documents complete and intact, for as long as the node runs.
pub(super) async fn keep(core: Arc<Core>) {
    futures::join!(keep_complete(&core), scrub(&core));
}

/// Reads every document once a day. Damage shows only when a document is read, and most are not read for months.
async fn scrub(core: &Core) {
    sleep(FIRST_SCRUB).await;
    loop {
        let documents = core.ledger.blobs().with_parts(core.ledger.read(State::documents)).await;
        let documents =
            documents.inspect_err(|error| tracing::error!(%error, "this node's documents cannot be listed"));
        for hash in BTreeSet::from_iter(documents.unwrap_or_default()) {
            if let Err(error) = core.ledger.blobs().get_here(hash).await {
                tracing::error!(%hash, %error, "this node's copy of a document cannot be read");
            }
            sleep(SCRUB_PAUSE).await;
        }
        sleep(SCRUB_INTERVAL).await;
    }
}

async fn keep_complete(core: &Core) {
    let mut holdings = Holdings::default();
    let mut damaged = core.ledger.blobs().damaged();
    let mut seen: Option<(u64, BTreeSet<NodeId>)> = None;
    loop {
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
        if damaged.has_changed().is_ok_and(|has_changed| has_changed) {
            damaged.mark_unchanged();
            // The damaged blob may be a page of any document.
            holdings.here.clear();
            holdings.cursor = ChangeCursor::default();
            seen = None;
        }
        let raft = core.ledger.raft_view();
        let (index, has_missing) = core.ledger.read_at(|index, state| (index, state.has_missing_documents()));
        let is_complete = holdings.absent == 0 && !has_missing;
        let needs_documents = raft.voters.contains(&core.node);
        if !needs_documents || is_complete && seen == Some((index, raft.voters.clone())) {
            continue;
        }
        match holdings.complete(core).await {
            // A node that is alone gains no documents from others, and stores each of its own before the entry.
            Ok(()) if core.fleet.peers.fabric().is_none() && holdings.absent == 0 => {
                holdings = Holdings::default();
                if damaged.changed().await.is_err() {
                    return;
                }
                seen = None;
            }
            Ok(()) => seen = Some((index, raft.voters)),
            Err(error) => tracing::warn!(%error, "documents of the ledger cannot be copied now"),
        }
    }
}

/// The result of the last check.
#[derive(Default)]
struct Holdings {
    /// The documents of the last check that are on this node, so that those of a busy table are not looked up again.
    here: BTreeSet<Hash256>,
    /// The number of documents that no reachable node has.
    absent: usize,
    /// The migrations to check: those that have changed since they were last found complete.
    unchecked: BTreeSet<MigrationId>,
    cursor: ChangeCursor,
}

impl Holdings {
    /// Fetches the state's documents that this node lacks. The leader also records which ones are missing.
    async fn complete(&mut self, core: &Core) -> Result<(), LedgerError> {
        let named = core.ledger.read(|state| {
            self.unchecked.extend(state.migrations().changed_since(&mut self.cursor).iter().map(|one| one.id));
            state.documents_with(self.unchecked.iter().filter_map(|id| state.migration(*id)))
        });
        let unknown = named.iter().filter(|hash| !self.here.contains(hash)).copied().collect();
        let gathered = core.ledger.blobs().gather(unknown).await?;
        if gathered.fetched > 0 {
            tracing::info!(fetched = gathered.fetched, "documents of the ledger were copied to this node");
            core.metrics.count(|stats| stats.documents_fetched += gathered.fetched as u64);
        }
        let count = gathered.absent.len();
        if let Some(first) = gathered.absent.first().filter(|_| count != self.absent) {
            tracing::error!(code = %Code::DocumentMissing, count, %first, "no reachable node has some documents");
        }
        self.absent = count;
        self.here = named.into_iter().filter(|hash| !gathered.absent.contains(hash)).collect();
        core.ledger.read(|state| {
            let is_absent = |hash| gathered.absent.contains(&hash);
            self.unchecked.retain(|id| state.migration(*id).is_some_and(|one| one.documents().any(is_absent)));
        });
        let may_record = core.ledger.is_leader() && core.ledger.is_upgraded();
        if may_record && let Some(entry) = core.ledger.read(|state| state.document_check(&gathered.absent)) {
            core.record(entry).await?;
        }
        Ok(())
    }
}

/// Saves the documents of a node that is about to be removed.
///
/// # Errors
/// When the node has a session and does not answer, although it may have the last copy of a document.
pub(super) async fn rescue(core: &Core, node: NodeId) -> Result<(), LedgerError> {
    if node == core.node {
        hand_over(core).await;
        return Ok(());
    }
    let gathered = core.ledger.blobs().gather(core.ledger.read(State::documents)).await?;
    if !gathered.absent.is_empty() && gathered.silent.contains(&node) && core.other_nodes().contains(&node) {
        let why = format!("node {node} does not answer, and may have the last copy of a document");
        return Err(LedgerError::Unavailable { why });
    }
    Ok(())
}

/// Copies this node's documents to the nodes that stay and lack them. The node may never return, and its successor among the voters
/// may not have fetched them yet.
pub(super) async fn hand_over(core: &Core) {
    if defects::is(Defect::LeaverKeepsDocuments) {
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
    let staying = core.other_nodes().into_iter().filter(|node| !core.fleet.gossip.is_leaving(*node));
    let (mut heirs, learners): (Vec<NodeId>, Vec<NodeId>) = staying.partition(|node| voters.contains(node));
    heirs.extend(learners.into_iter().take(HOLDERS.saturating_sub(heirs.len())));
    heirs
}
