//! Blobs: immutable documents (plans, evidence, reports) that are named by the hash of their bytes.
//!
//! A blob is durable on a majority of the voters before an entry refers to it, and is checked against its hash when it is read.
//! Blobs share the ledger's commits, so many puts, or a put and an append, cost one sync.

mod parts;
mod pieces;
mod replication;
#[cfg(test)]
mod tests;
mod volatile;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::stream::{FuturesUnordered, StreamExt};
use parking_lot::Mutex;
use skein_model::defects::{self, Defect};
use skein_model::hash::Hash256;
use skein_model::ids::NodeId;
use skein_wire::{Kind, RawBytes};
use tokio::sync::watch;

use super::store::{Doomed, NamedBlob, Store, Write};
use super::{LedgerError, Peers};
use crate::fabric::CallError;
use crate::host::Blocking;
use pieces::PieceList;
pub use pieces::is_part;
use replication::Gathered;
use volatile::Volatile;

/// The largest blob that fits into a frame.
const MAX_SENT_BYTES: usize = Kind::BlobPut.max_bytes() - 16;
/// Small blobs share a commit and a frame, up to this many bytes.
const GROUP_BYTES: usize = 4 << 20;
/// Bytes that are hashed in place; more are hashed off the async threads.
const HASH_IN_PLACE_BYTES: usize = 64 << 10;

/// A peer takes or gives a blob within this time, a large one over a slow network too.
const COPY_DEADLINE: Duration = Duration::from_secs(20);
/// A holder without which it goes gets less: work waits for it.
const HELP_DEADLINE: Duration = Duration::from_secs(2);

/// Nodes that should hold a copy of each document, while there are as many: fewer voters than this are helped by learners, so
/// that a fleet that begins with one voter can lose it.
pub const HOLDERS: usize = 3;

/// Who holds copies.
#[derive(Debug, Clone, Default)]
pub(crate) struct Holders {
    /// All voters: a quorum of them must have a document.
    pub(crate) voters: Vec<NodeId>,
    /// The sets of which each needs a majority: one, or the old and the new one during a change.
    pub(crate) voter_sets: Vec<BTreeSet<NodeId>>,
    /// Learners that can be reached, where voters are few. What they cannot take is not refused for it: a fleet whose only
    /// other node is down goes on, as its ledger does.
    pub(crate) helpers: Vec<NodeId>,
}

/// Says who holds copies at the moment.
pub(crate) type HoldersNow = Arc<dyn Fn() -> Holders + Send + Sync>;

/// The node's blobs. Clones are the same blobs.
#[derive(Clone)]
pub struct Blobs {
    store: Store,
    blocking: Arc<dyn Blocking>,
    node: NodeId,
    peers: Arc<Peers>,
    holders: HoldersNow,
    piece_bytes: usize,
    doomed: Doomed,
    /// Stored blobs that did not have their hash when they were last read. They do not count as held.
    damaged: watch::Sender<BTreeSet<Hash256>>,
    volatile: Arc<Mutex<Volatile>>,
}

impl Blobs {
    pub(crate) fn new(
        store: Store,
        blocking: Arc<dyn Blocking>,
        (node, peers): (NodeId, Arc<Peers>),
        holders: HoldersNow,
        piece_bytes: usize,
    ) -> Self {
        Self {
            store,
            blocking,
            node,
            peers,
            holders,
            piece_bytes,
            doomed: Default::default(),
            damaged: watch::Sender::default(),
            volatile: Arc::default(),
        }
    }

    /// Stores a blob; it is durable, here and at a quorum of the voters, when this returns. Putting it again does nothing.
    ///
    /// # Errors
    /// When it is too large, or the storage failed; then it may be stored or not.
    pub async fn put(&self, bytes: Vec<u8>) -> Result<Hash256, LedgerError> {
        let hashes = self.put_many(vec![bytes]).await?;
        Ok(*hashes.first().expect("one blob was put, and each gets its hash"))
    }

    /// Stores several documents, with few commits. Their hashes, in the same order.
    ///
    /// # Errors
    /// As for [`Blobs::put`].
    pub async fn put_many(&self, documents: Vec<Vec<u8>>) -> Result<Vec<Hash256>, LedgerError> {
        let mut blobs = Vec::new();
        let mut positions = Vec::new();
        for document in documents {
            blobs.extend(self.stored_form(document).await?);
            positions.push(blobs.len() - 1);
        }
        let mut hashes = Vec::new();
        for group in groups(blobs) {
            hashes.extend(self.put_group(group).await?);
        }
        Ok(positions.into_iter().map(|position| hashes[position]).collect())
    }

    /// The blobs that stand for a document. The last one has its hash.
    async fn stored_form(&self, document: Vec<u8>) -> Result<Vec<Vec<u8>>, LedgerError> {
        let piece_bytes = self.piece_bytes;
        if document.len() <= piece_bytes || pieces::is_piece(&document) {
            return Ok(vec![document]);
        }
        self.compute(document.len(), move || pieces::divide(&document, piece_bytes)).await
    }

    fn is_only_holder(&self) -> bool {
        let Holders { voters, helpers, .. } = (self.holders)();
        helpers.is_empty() && voters == [self.node]
    }

    async fn put_group(&self, blobs: Vec<Vec<u8>>) -> Result<Vec<Hash256>, LedgerError> {
        if defects::is(Defect::BlobBeforeDurable) {
            let (later, putting) = (self.clone(), blobs.clone());
            tokio::spawn(async move { futures::join!(later.put_here(putting.clone()), later.copy(putting)) });
            return Ok(self.name(blobs).await?.into_iter().map(|blob| blob.hash).collect());
        }
        if self.is_only_holder() {
            return self.put_here(blobs).await;
        }
        let (ours, theirs) = futures::join!(self.put_here(blobs.clone()), self.copy(blobs));
        theirs?;
        ours
    }

    /// Stores several blobs on this node alone.
    pub(crate) async fn put_here(&self, blobs: Vec<Vec<u8>>) -> Result<Vec<Hash256>, LedgerError> {
        let named = self.name(blobs).await?;
        let hashes: Vec<Hash256> = named.iter().map(|blob| blob.hash).collect();
        // A new document may share a page with one that is already gone.
        for hash in hashes.iter().chain(named.iter().flat_map(|blob| blob.links.iter().flatten())) {
            self.doomed.lock().remove(hash);
        }
        self.store.write(Write::Blobs(named)).await?;
        self.note_intact(&hashes);
        Ok(hashes)
    }

    /// Copies blobs to the other holders, until enough of them have them that a quorum is left when this node is lost.
    async fn copy(&self, blobs: Vec<Vec<u8>>) -> Result<(), LedgerError> {
        let Holders { voters, helpers, .. } = (self.holders)();
        let quorum = |of: usize, ours: bool| (of / 2 + 1).saturating_sub(usize::from(ours));
        let needed = quorum(voters.len(), voters.contains(&self.node));
        let all: Vec<NodeId> = voters.iter().chain(&helpers).copied().collect();
        let wanted = quorum(all.len(), all.contains(&self.node));
        let others: Vec<NodeId> = all.into_iter().filter(|holder| *holder != self.node).collect();
        if wanted == 0 || others.is_empty() || defects::is(Defect::BlobHereOnly) {
            return Ok(());
        }
        let frame = self.peers.format().get().encode(Kind::BlobPut, &raw(blobs));
        let frame = frame.map_err(|source| LedgerError::NotStorable { source })?;
        let put = |holder: NodeId| {
            let (peers, frame) = (self.peers.clone(), frame.clone());
            let votes = voters.contains(&holder);
            let within = if votes { COPY_DEADLINE } else { HELP_DEADLINE };
            async move { (votes, peers.call_frame::<Vec<Hash256>>(holder, frame, within).await) }
        };
        let mut puts: FuturesUnordered<_> = others.into_iter().map(put).collect();
        let (mut copies, mut by_voters, mut last) = (0, 0, None);
        while let Some((votes, outcome)) = puts.next().await {
            match outcome {
                Ok(_) => {
                    copies += 1;
                    by_voters += usize::from(votes);
                }
                Err(error) => last = Some(error),
            }
            if copies >= wanted && by_voters >= needed {
                // The others get theirs too, without anybody waiting for it.
                tokio::spawn(async move { while puts.next().await.is_some() {} });
                return Ok(());
            }
        }
        let why = last.map_or_else(String::new, |error| error.to_string());
        if by_voters >= needed {
            tracing::warn!(copies, wanted, %why, "fewer nodes than usual hold a document");
            return Ok(());
        }
        let why = format!("{by_voters} of {needed} voters took a copy of a document: {why}");
        Err(LedgerError::Unavailable { why })
    }

    /// The bytes with this hash, or nothing if no reachable node has them. A copy that is fetched from another node stays here,
    /// and replaces a damaged one.
    ///
    /// # Errors
    /// When reading failed, the only copy is damaged, or too few voters answer to tell that it is missing.
    pub async fn get(&self, hash: Hash256) -> Result<Option<Vec<u8>>, LedgerError> {
        let Some(blob) = self.blob(hash).await? else { return Ok(None) };
        let Some(list) = PieceList::parse(&blob) else { return Ok(Some(blob)) };
        self.prefetch(list.pieces.clone()).await?;
        self.assemble(hash, list, |piece| self.blob(piece)).await
    }

    /// Fetches those of `hashes` that this node lacks, without their parts. That takes fewer calls than getting them one by one.
    ///
    /// # Errors
    /// As for [`Blobs::get`].
    pub async fn prefetch(&self, hashes: Vec<Hash256>) -> Result<Gathered, LedgerError> {
        let missing = self.missing(hashes).await?;
        if missing.is_empty() {
            return Ok(Gathered::default());
        }
        self.fetch_all(missing.into_iter().collect()).await
    }

    /// One blob in its stored form, from any node.
    async fn blob(&self, hash: Hash256) -> Result<Option<Vec<u8>>, LedgerError> {
        let here = self.blob_here(hash).await;
        if !matches!(here, Ok(None) | Err(LedgerError::BlobDamaged { .. })) {
            return here;
        }
        let gathered = self.fetch_all(BTreeSet::from([hash])).await?;
        if gathered.absent.is_empty() { self.blob_here(hash).await } else { here }
    }

    /// Joins the pieces of a document; `None` if one is missing.
    async fn assemble<R>(
        &self,
        hash: Hash256,
        list: PieceList,
        read: impl Fn(Hash256) -> R,
    ) -> Result<Option<Vec<u8>>, LedgerError>
    where
        R: Future<Output = Result<Option<Vec<u8>>, LedgerError>>,
    {
        let mut document = Vec::new();
        for piece in list.pieces {
            let Some(piece) = read(piece).await? else { return Ok(None) };
            document.extend_from_slice(pieces::content(&piece));
        }
        self.checked(hash, document).await.map(Some)
    }

    /// Fetches a blob from `other`, unless it is here.
    ///
    /// # Errors
    /// As for [`Blobs::get`].
    pub async fn fetch_missing(&self, hash: Hash256, other: NodeId) -> Result<(), LedgerError> {
        if !self.has(hash).await? {
            self.fetch(hash, other).await?;
        }
        Ok(())
    }

    /// Fetches a blob from `other` and stores it here. Returns whether `other` had it.
    async fn fetch(&self, hash: Hash256, other: NodeId) -> Result<bool, LedgerError> {
        let Some(bytes) = self.get_from(other, hash).await? else { return Ok(false) };
        let is_right = self.put_here(vec![bytes]).await? == [hash];
        if !is_right {
            tracing::error!(%hash, %other, "a node gave other bytes than were asked for");
        }
        Ok(is_right)
    }

    async fn get_from(&self, other: NodeId, hash: Hash256) -> Result<Option<Vec<u8>>, LedgerError> {
        let answer = self.peers.call::<_, Option<RawBytes>>(other, Kind::BlobGet, &hash, COPY_DEADLINE).await;
        Ok(answer.map_err(|error| unanswered(other, &error))?.map(|blob| blob.0))
    }

    /// The bytes with this hash, if they are on this node.
    pub async fn get_here(&self, hash: Hash256) -> Result<Option<Vec<u8>>, LedgerError> {
        let Some(blob) = self.blob_here(hash).await? else { return Ok(None) };
        let Some(list) = PieceList::parse(&blob) else { return Ok(Some(blob)) };
        self.assemble(hash, list, |piece| self.blob_here(piece)).await
    }

    async fn blob_here(&self, hash: Hash256) -> Result<Option<Vec<u8>>, LedgerError> {
        let Some(blob) = self.store.blob(hash).await? else { return Ok(None) };
        self.checked(hash, blob).await.map(Some)
    }

    /// One blob for another node. A single node of an earlier release stored documents that fit no frame; those are divided now.
    pub(crate) async fn blob_to_send(&self, hash: Hash256) -> Result<Option<Vec<u8>>, LedgerError> {
        match self.blob_here(hash).await? {
            None => Ok(self.recall_here(hash)),
            Some(whole) if whole.len() > MAX_SENT_BYTES => {
                for group in groups(self.stored_form(whole).await?) {
                    self.put_here(group).await?;
                }
                self.blob_here(hash).await
            }
            blob => Ok(blob),
        }
    }

    async fn checked(&self, hash: Hash256, bytes: Vec<u8>) -> Result<Vec<u8>, LedgerError> {
        let (found, bytes) = self.compute(bytes.len(), move || (pieces::hash_of(&bytes), bytes)).await?;
        if found != hash {
            self.damaged.send_if_modified(|damaged| damaged.insert(hash));
            return Err(LedgerError::BlobDamaged { hash, found });
        }
        self.note_intact(&[hash]);
        Ok(bytes)
    }

    fn note_intact(&self, hashes: &[Hash256]) {
        self.damaged.send_if_modified(|damaged| {
            damaged.retain(|hash| !hashes.contains(hash));
            false
        });
    }

    /// The blobs that are known to be damaged here. The receiver sees a change only when a further one is found.
    pub fn damaged(&self) -> watch::Receiver<BTreeSet<Hash256>> {
        self.damaged.subscribe()
    }

    /// Those of `hashes` whose blobs are not here, or are known to be damaged.
    ///
    /// # Errors
    /// When reading failed.
    pub async fn missing(&self, hashes: Vec<Hash256>) -> Result<Vec<Hash256>, LedgerError> {
        let (mut missing, others): (Vec<Hash256>, Vec<Hash256>) = {
            let damaged = self.damaged.borrow();
            hashes.into_iter().partition(|hash| damaged.contains(hash))
        };
        missing.extend(self.store.missing_blobs(others).await?);
        Ok(missing)
    }

    /// Whether a blob with this hash is here.
    ///
    /// # Errors
    /// When reading failed.
    pub async fn has(&self, hash: Hash256) -> Result<bool, LedgerError> {
        Ok(self.store.missing_blobs(vec![hash]).await?.is_empty())
    }

    /// The hashes of the blobs that are here.
    ///
    /// # Errors
    /// When reading failed.
    pub async fn hashes(&self) -> Result<Vec<Hash256>, LedgerError> {
        self.hashes_after(None, usize::MAX).await
    }

    /// One page of [`Blobs::hashes`]: up to `limit` hashes in ascending order, beginning behind `after`.
    pub async fn hashes_after(&self, after: Option<Hash256>, limit: usize) -> Result<Vec<Hash256>, LedgerError> {
        self.store.blob_hashes(after, limit).await
    }

    /// Whether the last sweep found a blob unnamed, and nobody has stored it since.
    pub fn is_doomed(&self, hash: Hash256) -> bool {
        self.doomed.lock().contains(&hash)
    }

    /// Dooms a blob that no entry names. The next sweep may remove it.
    pub fn doom(&self, hash: Hash256) {
        self.doomed.lock().insert(hash);
    }

    /// Spares the doomed blobs that an entry has named since the last sweep.
    pub fn spare(&self, is_named: impl Fn(&Hash256) -> bool) {
        self.doomed.lock().retain(|hash| !is_named(hash));
    }

    /// Removes, in one commit, those of `hashes` that are still doomed at that moment.
    pub async fn remove_doomed(&self, hashes: Vec<Hash256>) -> Result<(), LedgerError> {
        if hashes.is_empty() {
            return Ok(());
        }
        self.store.write(Write::RemoveBlobs(hashes, self.doomed.clone())).await
    }

    async fn name(&self, blobs: Vec<Vec<u8>>) -> Result<Vec<NamedBlob>, LedgerError> {
        let bytes = blobs.iter().map(Vec::len).sum();
        self.compute(bytes, move || blobs.into_iter().map(pieces::name).collect()).await
    }

    /// Runs work that hashes so many bytes.
    async fn compute<T: Send + 'static>(
        &self,
        bytes: usize,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, LedgerError> {
        if bytes <= HASH_IN_PLACE_BYTES {
            return Ok(work());
        }
        Ok(self.blocking.call(work).await?)
    }
}

/// Divides blobs into groups of at most [`GROUP_BYTES`], in their order. A larger blob is a group of its own.
fn groups(blobs: Vec<Vec<u8>>) -> Vec<Vec<Vec<u8>>> {
    let mut groups: Vec<Vec<Vec<u8>>> = Vec::new();
    let mut bytes = 0;
    for blob in blobs {
        bytes += blob.len();
        match groups.last_mut() {
            Some(group) if bytes <= GROUP_BYTES => group.push(blob),
            _ => {
                bytes = blob.len();
                groups.push(vec![blob]);
            }
        }
    }
    groups
}

fn raw(blobs: Vec<Vec<u8>>) -> Vec<RawBytes> {
    blobs.into_iter().map(RawBytes).collect()
}

fn unanswered(node: NodeId, error: &CallError) -> LedgerError {
    LedgerError::unavailable(format!("node {node}: {error}"))
}
