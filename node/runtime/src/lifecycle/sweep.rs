//! Removes this node's copies of the documents of old rounds. Every other document is kept for ever.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use skein_protocol::hash::Hash256;
use skein_protocol::ledger::Migration;
use skein_protocol::lifecycle::is_transient_document;
use tokio::time::sleep;

use crate::core::{Core, DocumentError};
use crate::ledger::{Blobs, LedgerError};

/// A document goes when two sweeps in a row find it unnamed, and nobody has stored it again in between. A document is stored
/// before the entry that names it, and an owner that needs this long for that entry has lost its session.
const SWEEP_EVERY: Duration = Duration::from_secs(10 * 60);

/// Sweeps for as long as the node runs.
pub(super) async fn keep(core: Arc<Core>) {
    let mut permanent = BTreeSet::new();
    loop {
        sleep(SWEEP_EVERY).await;
        let has_rounds = |migration: &Migration| migration.following.is_some() || migration.earlier.is_some();
        if core.ledger.read(|state| state.migrations().values().any(has_rounds))
            && let Err(error) = sweep(&core, &mut permanent).await
        {
            tracing::warn!(%error, "documents of old rounds cannot be removed now");
        }
    }
}

/// `permanent` are unnamed documents that are known not to be of rounds.
async fn sweep(core: &Core, permanent: &mut BTreeSet<Hash256>) -> Result<(), DocumentError> {
    let blobs = core.ledger.blobs();
    let stored = blobs.hashes().await?;
    // A replica that lags does not know the newest names.
    let named: BTreeSet<Hash256> = core.ledger.read_current(|_, state| state.documents().into_iter().collect()).await?;
    let mut unnamed = BTreeSet::new();
    for hash in stored.into_iter().filter(|hash| !named.contains(hash)) {
        if blobs.is_doomed(hash) {
            unnamed.insert(hash);
        } else if !permanent.contains(&hash)
            && let Some(bytes) = intact(blobs, hash).await?
        {
            let set =
                if core.compute(move || is_transient_document(&bytes)).await? { &mut unnamed } else { &mut *permanent };
            set.insert(hash);
        }
    }
    let removed = blobs.remove_doomed(unnamed).await?;
    core.metrics.count(|stats| stats.documents_removed += removed as u64);
    Ok(())
}

/// A damaged document stays, because its kind is unknown, and must not hold up the removal of the others.
async fn intact(blobs: &Blobs, hash: Hash256) -> Result<Option<Vec<u8>>, LedgerError> {
    match blobs.get_here(hash).await {
        Err(LedgerError::BlobDamaged { .. }) => Ok(None),
        outcome => outcome,
    }
}
