//! Admits an entry to the leader's log only when a majority of the voters holds its documents.
//!
//! The writer of a document copies it to the voters that it knows of, but the voters may change before its entry arrives. Only the
//! leader knows the voters that count for an entry, so it checks again.

use std::collections::BTreeSet;
use std::sync::Arc;

use openraft::{BasicNode, RaftMetrics};
use skein_model::defects::{self, Defect};
use skein_model::hash::Hash256;
use skein_model::ids::NodeId;
use tokio::sync::{OwnedRwLockReadGuard, RwLock, RwLockWriteGuard, watch};

use super::funnel::Missed;
use crate::ledger::Blobs;
use crate::ledger::membership::voter_sets;

/// Keeps the voters unchanged until it is dropped.
pub(crate) type Admission = OwnedRwLockReadGuard<()>;

pub(crate) struct DocumentGate {
    blobs: Blobs,
    raft: watch::Receiver<RaftMetrics<u64, BasicNode>>,
    /// Shared by entries between their check and their commit, and exclusive for a change of voters.
    voters: Arc<RwLock<()>>,
}

impl DocumentGate {
    pub(crate) fn new(blobs: Blobs, raft: watch::Receiver<RaftMetrics<u64, BasicNode>>) -> Self {
        Self { blobs, raft, voters: Arc::default() }
    }

    /// Copies `documents` to a majority of the voters, unless they are there already. The caller keeps the admission until its entry
    /// is written.
    pub(crate) async fn admit(&self, documents: &[Hash256]) -> Result<Option<Admission>, Missed> {
        if documents.is_empty() {
            return Ok(None);
        }
        let admission = self.voters.clone().read_owned().await;
        let is_skipped = defects::is(Defect::EntryAheadOfDocuments) || defects::is(Defect::BlobHereOnly);
        if !self.blobs.has_peers() || is_skipped {
            return Ok(Some(admission));
        }
        let (term, sets) = self.leadership().ok_or(Missed::NotLeader)?;
        let copied = self.blobs.replicate(documents, &sets, &BTreeSet::new()).await;
        copied.map_err(|error| Missed::Unknown(error.to_string()))?;
        // Another leader may have changed the voters in the meantime.
        if self.leadership().is_none_or(|(now, _)| now != term) {
            return Err(Missed::NotLeader);
        }
        Ok(Some(admission))
    }

    /// Waits for the admitted entries, and admits no further ones until the guard is dropped.
    pub(crate) async fn close(&self) -> RwLockWriteGuard<'_, ()> {
        self.voters.write().await
    }

    /// The term and the sets of voters, if this node leads.
    fn leadership(&self) -> Option<(u64, Vec<BTreeSet<NodeId>>)> {
        let seen = self.raft.borrow();
        (seen.current_leader == Some(seen.id)).then(|| (seen.current_term, voter_sets(&seen)))
    }
}
