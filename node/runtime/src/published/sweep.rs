//! Removes this node's copies of the documents of old rounds, and the pages that no document names. Every other document is kept
//! for ever.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use skein_decisions::index::is_transient_document;
use skein_ledger::Migration;
use skein_model::hash::Hash256;
use skein_node_cluster::ledger::{Blobs, LedgerError, is_part};
use tokio::time::sleep;

use crate::core::{Core, DocumentError};

/// A document goes when two sweeps in a row find it unnamed, and nobody has stored it again in between. A document is stored
/// before the entry that names it, and an owner that needs this long for that entry has lost its session.
const SWEEP_EVERY: Duration = Duration::from_secs(10 * 60);

/// Documents that are listed, and removed, at once. A commit holds the pages that it changes in memory, and entries of the
/// ledger wait for it.
const PAGE_DOCUMENTS: usize = 512;

/// Sweeps for as long as the node runs.
pub(crate) async fn keep(core: Arc<Core>) {
    let mut permanent = BTreeSet::new();
    loop {
        sleep(SWEEP_EVERY).await;
        if let Err(error) = sweep(&core, &mut permanent).await {
            tracing::warn!(%error, "documents of old rounds cannot be removed now");
        }
    }
}

/// `permanent` are unnamed documents that are known not to be of rounds.
async fn sweep(core: &Core, permanent: &mut BTreeSet<Hash256>) -> Result<(), DocumentError> {
    let blobs = core.ledger.blobs();
    let has_rounds = |migration: &Migration| migration.following.is_some() || migration.earlier.is_some();
    if !core.ledger.read(|state| state.migrations().values().any(has_rounds)) && !blobs.has_parts().await? {
        return Ok(());
    }
    // A replica that lags does not know the newest names.
    let mut named = core.ledger.read_current(|_, state| state.documents()).await?;
    // A later mask finds the tables of a copy that was rolled back through its plans.
    core.ledger.read(|state| named.extend(state.migrations().values().flat_map(Migration::withdrawn_plans)));
    // Even a doomed document keeps its pages, because an entry may still come for it. They go two sweeps after it.
    named.extend(blobs.named_parts().await?);
    named.sort_unstable();
    let is_named = |hash: &Hash256| named.binary_search(hash).is_ok();
    blobs.spare(is_named);
    let mut last = None;
    loop {
        let page = blobs.hashes_after(last, PAGE_DOCUMENTS).await?;
        if page.is_empty() {
            return Ok(());
        }
        last = page.last().copied();
        let unnamed = page.into_iter().filter(|hash| !is_named(hash));
        let (doomed, others): (Vec<Hash256>, Vec<Hash256>) = unnamed.partition(|hash| blobs.is_doomed(*hash));
        let removed = doomed.len() as u64;
        blobs.remove_doomed(doomed).await?;
        core.metrics.count(|stats| stats.documents_removed += removed);
        for hash in others {
            doom_if_transient(core, hash, permanent).await?;
        }
    }
}

async fn doom_if_transient(core: &Core, hash: Hash256, permanent: &mut BTreeSet<Hash256>) -> Result<(), DocumentError> {
    let blobs = core.ledger.blobs();
    if permanent.contains(&hash) {
        return Ok(());
    }
    let Some(bytes) = intact(blobs, hash).await? else { return Ok(()) };
    if core.compute(move || is_part(&bytes) || is_transient_document(&bytes)).await? {
        blobs.doom(hash);
    } else {
        permanent.insert(hash);
    }
    Ok(())
}

/// A damaged document stays, because its kind is unknown, and must not hold up the removal of the others.
async fn intact(blobs: &Blobs, hash: Hash256) -> Result<Option<Vec<u8>>, LedgerError> {
    match blobs.get_here(hash).await {
        Err(LedgerError::BlobDamaged { .. }) => Ok(None),
        outcome => outcome,
    }
}
