//! Copies of documents: a node that votes gets those that it lacks.

use std::sync::Arc;
use std::time::Duration;

use skein_protocol::hash::Hash256;
use skein_protocol::ids::NodeId;
use skein_protocol::ledger::{Migration, State};
use tokio::time::sleep;

use crate::core::Core;
use crate::ledger::{BlobReplicator, LedgerError};

/// Whether documents are missing is looked at this often.
const LOOK: Duration = Duration::from_secs(5);
/// The voters are checked this often.
const VOTERS_LOOK: Duration = Duration::from_millis(500);

/// With more to fetch the next round begins after this pause.
const PAUSE: Duration = Duration::from_millis(100);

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
        for _ in 0..LOOK.as_millis() / VOTERS_LOOK.as_millis() {
            sleep(VOTERS_LOOK).await;
            if has_new_voters() {
                break;
            }
        }
        let raft = core.ledger.raft_view();
        let index = core.ledger.read_at(|index, _| index);
        // Nothing new, nothing to look for.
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
    let others: Vec<NodeId> = core.ledger.read(|state| {
        let living = state.active().map(|member| member.node);
        living.filter(|node| *node != core.node).collect()
    });
    loop {
        let (fetched, all) = keeper.fetch(core.ledger.blobs(), core.ledger.read(named), &others).await?;
        if fetched > 0 {
            tracing::info!(fetched, "documents of the ledger were copied to this voter");
            core.metrics.count(|stats| stats.documents_fetched += fetched as u64);
        }
        // Without progress, no node has the rest.
        if all || fetched == 0 {
            return Ok(());
        }
        sleep(PAUSE).await;
    }
}

/// Every document that the state names.
fn named(state: &State) -> Vec<Hash256> {
    let audited = state.audit().sealed().iter().map(|sealed| sealed.blob);
    state
        .migrations()
        .values()
        .flat_map(Migration::documents)
        .chain(audited)
        .chain(state.proposals().values().filter_map(|record| record.made.body))
        .collect()
}
