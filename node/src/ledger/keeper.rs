//! Fetches the documents that a voter lacks: those that were written before it voted, or while it could not be reached.

use std::collections::BTreeSet;

use futures::future::join_all;
use skein_protocol::hash::Hash256;
use skein_protocol::ids::NodeId;

use super::{Blobs, LedgerError};

/// Documents that are fetched at once. They share one sync of the disk.
const FETCHED_AT_ONCE: usize = 8;
/// Hashes that are remembered as being here: 32 bytes each. With more, some are looked up again.
const REMEMBERED: usize = 1 << 20;

/// Remembers which documents are on this node.
#[derive(Debug, Default)]
pub struct BlobReplicator {
    here: BTreeSet<Hash256>,
}

impl BlobReplicator {
    /// Fetches the missing ones of `named` from `others`, and returns how many came. A silent node delays this only once.
    ///
    /// # Errors
    /// When the storage fails, or a document is still missing and some node did not answer.
    pub async fn fetch(&mut self, blobs: &Blobs, named: Vec<Hash256>, others: &[NodeId]) -> Result<usize, LedgerError> {
        let unknown: Vec<Hash256> = named.into_iter().filter(|hash| !self.here.contains(hash)).collect();
        let mut missing: BTreeSet<Hash256> = blobs.missing(unknown.clone()).await?.into_iter().collect();
        let wanted = missing.len();
        let mut silent = None;
        for other in others {
            match fetch_from(blobs, *other, &mut missing).await {
                Err(error @ LedgerError::Unavailable { .. }) => silent = Some(error),
                outcome => outcome?,
            }
        }
        if self.here.len() > REMEMBERED {
            self.here.clear();
        }
        self.here.extend(unknown.into_iter().filter(|hash| !missing.contains(hash)));
        match (missing.first(), silent) {
            (None, _) => {}
            (Some(_), Some(error)) => return Err(error),
            (Some(first), None) => {
                tracing::error!(count = missing.len(), %first, "no running node has some documents that the ledger names");
            }
        }
        Ok(wanted - missing.len())
    }
}

/// Removes from `missing` the documents that `other` gives.
async fn fetch_from(blobs: &Blobs, other: NodeId, missing: &mut BTreeSet<Hash256>) -> Result<(), LedgerError> {
    let wanted: Vec<Hash256> = missing.iter().copied().collect();
    let others = [other];
    for hashes in wanted.chunks(FETCHED_AT_ONCE) {
        let answers = join_all(hashes.iter().map(|hash| blobs.fetch(*hash, &others))).await;
        for (hash, answer) in hashes.iter().zip(answers) {
            if answer?.is_some() {
                missing.remove(hash);
            }
        }
    }
    Ok(())
}
