//! Moves stored blobs between nodes: fetches those that this node lacks, and gives others those that they lack.

use std::collections::BTreeSet;
use std::time::Duration;

use futures::future::try_join_all;
use futures::stream::{FuturesUnordered, StreamExt};
use skein_decisions::fleet::voters::has_majorities;
use skein_model::defects::{self, Defect};
use skein_model::hash::Hash256;
use skein_model::ids::NodeId;
use skein_wire::Kind;

use super::parts::Descent;
use super::{Blobs, COPY_DEADLINE, GROUP_BYTES, Holders, raw, unanswered};
use crate::ledger::LedgerError;

/// Hashes in one question about missing blobs: half of what its frame holds.
const ASKED_AT_ONCE: usize = 16 << 10;
/// A question transfers no blob, so a node that takes longer than this counts as silent.
const QUESTION_DEADLINE: Duration = Duration::from_secs(5);
/// A transfer's deadline grows with its size at this rate, so that a slow link delays a new voter and does not exclude it.
const SLOWEST_BYTES_PER_SECOND: usize = 128 << 10;
/// Blobs that are fetched at once. They share one sync of the disk.
const FETCHED_AT_ONCE: usize = 8;

/// The result of fetching blobs from the fleet.
#[derive(Debug, Default)]
pub struct Gathered {
    /// The number of blobs that were fetched.
    pub fetched: usize,
    /// Blobs that a majority of the voters lacks, and that no other reachable node has.
    pub absent: BTreeSet<Hash256>,
    /// Nodes that did not answer, and so may have the absent blobs.
    pub silent: BTreeSet<NodeId>,
}

impl Blobs {
    /// Whether this node knows of any other.
    pub(crate) fn has_peers(&self) -> bool {
        self.peers.fabric().is_some() && self.peers.known().iter().any(|node| *node != self.node)
    }

    /// Makes sure that a majority of each of `sets`, and each of the `required` nodes, holds the blobs. Absent blobs are left out:
    /// waiting would not bring them back.
    pub(crate) async fn replicate(
        &self,
        hashes: &[Hash256],
        sets: &[BTreeSet<NodeId>],
        required: &BTreeSet<NodeId>,
    ) -> Result<(), LedgerError> {
        self.gather(hashes.to_vec()).await?;
        let others: BTreeSet<NodeId> = sets.iter().flatten().copied().filter(|node| *node != self.node).collect();
        let give = |node: NodeId| async move { self.give(node, hashes).await.map(|_| node) };
        let mut giving: FuturesUnordered<_> = others.into_iter().map(give).collect();
        let mut holders = BTreeSet::from([self.node]);
        let mut failure = None;
        while !(has_majorities(sets, &holders) && required.is_subset(&holders)) {
            match giving.next().await {
                Some(Ok(node)) => holders.extend([node]),
                Some(Err(error)) => failure = Some(error),
                None => {
                    return Err(
                        failure.unwrap_or_else(|| LedgerError::unavailable("too few voters hold the documents"))
                    );
                }
            }
        }
        Ok(())
    }

    /// Fetches what this node lacks of the documents `hashes` and of their parts. A document with an absent part counts as absent.
    ///
    /// # Errors
    /// When the storage fails, or a blob was not found and too few voters have answered to tell that it is absent.
    pub async fn gather(&self, hashes: Vec<Hash256>) -> Result<Gathered, LedgerError> {
        let mut gathered = Gathered::default();
        let mut descent = Descent::new(hashes.clone());
        while !descent.level.is_empty() {
            let of_level = self.prefetch(descent.level.clone()).await?;
            gathered.fetched += of_level.fetched;
            gathered.absent.extend(of_level.absent);
            gathered.silent.extend(of_level.silent);
            descent.descend(self).await?;
        }
        descent.add_dependants(&mut gathered.absent);
        gathered.absent = hashes.into_iter().filter(|hash| gathered.absent.contains(hash)).collect();
        Ok(gathered)
    }

    /// Fetches blobs from the voters, and the rest from all other nodes: their writer and earlier voters may have them too.
    pub(super) async fn fetch_all(&self, wanted: BTreeSet<Hash256>) -> Result<Gathered, LedgerError> {
        let Holders { voters, voter_sets, .. } = (self.holders)();
        let learners: Vec<NodeId> = self.peers.known().into_iter().filter(|node| !voters.contains(node)).collect();
        let mut gathered = Gathered { absent: wanted, ..Gathered::default() };
        let mut answered = BTreeSet::from([self.node]);
        for nodes in [voters, learners] {
            let asked: &[Hash256] = &Vec::from_iter(gathered.absent.iter().copied());
            let ask = |node: NodeId| async move { (node, self.lacked_by(node, asked).await) };
            let mut answers: FuturesUnordered<_> =
                nodes.into_iter().filter(|node| *node != self.node).map(ask).collect();
            while !gathered.absent.is_empty()
                && let Some((node, answer)) = answers.next().await
            {
                let outcome = match answer {
                    Ok(lacked) => self.fetch_from(node, &lacked, &mut gathered).await,
                    Err(error) => Err(error),
                };
                match outcome {
                    Ok(()) => answered.insert(node),
                    Err(LedgerError::Unavailable { .. }) => gathered.silent.insert(node),
                    Err(error) => return Err(error),
                };
            }
        }
        match gathered.absent.first() {
            Some(hash) if !has_majorities(&voter_sets, &answered) => {
                Err(LedgerError::unavailable(format!("blob {hash} is not here, and too few voters answer")))
            }
            _ => Ok(gathered),
        }
    }

    /// Fetches the absent blobs that `other` does not lack.
    async fn fetch_from(
        &self,
        other: NodeId,
        lacked: &BTreeSet<Hash256>,
        gathered: &mut Gathered,
    ) -> Result<(), LedgerError> {
        let offered: Vec<Hash256> = gathered.absent.difference(lacked).copied().collect();
        for hashes in offered.chunks(FETCHED_AT_ONCE) {
            let found = try_join_all(hashes.iter().map(|hash| self.fetch(*hash, other))).await?;
            for (hash, _) in hashes.iter().zip(found).filter(|(_, is_found)| *is_found) {
                gathered.absent.remove(hash);
                gathered.fetched += 1;
            }
        }
        Ok(())
    }

    /// Copies to `other` what it lacks of the documents `hashes` and of their parts, as far as they are here. Returns how many blobs.
    pub async fn give(&self, other: NodeId, hashes: &[Hash256]) -> Result<usize, LedgerError> {
        let mut given = 0;
        // A document goes before its parts. From then on, the other node's sweep keeps the parts that it says it has.
        let mut descent = Descent::new(hashes.to_vec());
        while !descent.level.is_empty() {
            given += self.give_blobs(other, &descent.level).await?;
            if defects::is(Defect::PagesLeftBehind) {
                break;
            }
            descent.descend(self).await?;
        }
        Ok(given)
    }

    async fn give_blobs(&self, other: NodeId, hashes: &[Hash256]) -> Result<usize, LedgerError> {
        let mut given = 0;
        let mut blobs: Vec<Vec<u8>> = Vec::new();
        let mut size = 0;
        for hash in self.lacked_by(other, hashes).await? {
            let Some(bytes) = self.intact(hash).await? else { continue };
            if size + bytes.len() > GROUP_BYTES {
                given += self.put_at(other, std::mem::take(&mut blobs)).await?;
                size = 0;
            }
            size += bytes.len();
            blobs.push(bytes);
        }
        Ok(given + self.put_at(other, blobs).await?)
    }

    /// This node's copy of a blob, repaired if it is damaged. A blob that cannot be repaired must not hold up all the others.
    async fn intact(&self, hash: Hash256) -> Result<Option<Vec<u8>>, LedgerError> {
        let mut outcome = self.blob_to_send(hash).await;
        if matches!(outcome, Err(LedgerError::BlobDamaged { .. })) {
            outcome = self.blob(hash).await;
        }
        if let Err(error @ LedgerError::BlobDamaged { .. }) = &outcome {
            tracing::error!(%error, "no reachable node has an intact copy of a document");
            return Ok(None);
        }
        outcome
    }

    async fn put_at(&self, other: NodeId, blobs: Vec<Vec<u8>>) -> Result<usize, LedgerError> {
        if blobs.is_empty() {
            return Ok(0);
        }
        let bytes: usize = blobs.iter().map(Vec::len).sum();
        let deadline = COPY_DEADLINE + Duration::from_secs((bytes / SLOWEST_BYTES_PER_SECOND) as u64);
        let answer = self.peers.call::<_, Vec<Hash256>>(other, Kind::BlobPut, &raw(blobs), deadline).await;
        answer.map(|stored| stored.len()).map_err(|error| unanswered(other, &error))
    }

    /// Those of `hashes` that `other` does not have.
    async fn lacked_by(&self, other: NodeId, hashes: &[Hash256]) -> Result<BTreeSet<Hash256>, LedgerError> {
        let mut lacked = BTreeSet::new();
        for hashes in hashes.chunks(ASKED_AT_ONCE) {
            let answer = self.peers.call::<_, Vec<Hash256>>(other, Kind::BlobsMissing, hashes, QUESTION_DEADLINE).await;
            lacked.extend(answer.map_err(|error| unanswered(other, &error))?);
        }
        Ok(lacked)
    }
}
