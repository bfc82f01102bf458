//! The copied partitions of a table, in a form that is compared with a listing without decoding those that the listing skipped.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use skein_model::ids::Run;
use skein_model::round::{Fingerprint, Partition, PartitionKey, PartitionScope, SourceListing};

use super::packed::Packed;
use super::{Known, TableIndex};

/// Partitions that are decoded together.
const CHUNK_PARTITIONS: usize = 64;

/// Some copied partitions.
#[derive(Debug)]
pub(crate) struct PartitionChunk {
    known: Packed<Vec<(Partition, Known)>>,
    keys: Box<[PartitionKey]>,
    /// The one that changed last.
    newest: (Run, Partition),
}

impl PartitionChunk {
    pub(crate) fn all_of(partitions: impl IntoIterator<Item = (Partition, Known)>) -> Vec<Arc<Self>> {
        let mut partitions = partitions.into_iter();
        let next = || {
            let known: Vec<(Partition, Known)> = partitions.by_ref().take(CHUNK_PARTITIONS).collect();
            let (run, newest) = known.iter().map(|(partition, known)| (known.run, partition)).max()?;
            let keys = known.iter().map(|(partition, _)| PartitionKey::of(partition)).collect();
            Some(Arc::new(Self { known: Packed::new(&known), keys, newest: (run, newest.clone()) }))
        };
        std::iter::from_fn(next).collect()
    }

    pub(crate) fn unpack(&self) -> Vec<(Partition, Known)> {
        self.known.unpack()
    }

    pub(crate) fn len(&self) -> usize {
        self.keys.len()
    }

    pub(crate) fn bytes(&self) -> usize {
        size_of::<Self>() + self.known.bytes() + size_of_val(&*self.keys)
    }
}

/// The fingerprints of a partition that differs from its copy. Each is 0 where the partition has no files.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Fingerprints {
    pub(crate) copied: Fingerprint,
    pub(crate) listed: Fingerprint,
}

/// The part of a table's index that polls and rounds compare with a listing.
#[derive(Debug, Default)]
pub struct CopiedPartitions {
    chunks: Vec<Arc<PartitionChunk>>,
    /// The key of each partition with the position of its chunk, sorted.
    keys: Vec<(PartitionKey, usize)>,
    /// The partitions that changed last, if polls list only those.
    pub(crate) recent: Vec<Partition>,
    pub(crate) held: BTreeSet<Partition>,
}

impl CopiedPartitions {
    /// All partitions of an index, whether or not their sections are loaded.
    #[must_use]
    pub fn of(index: &TableIndex) -> Self {
        let mut chunks = PartitionChunk::all_of(index.loaded_partitions());
        chunks.extend(index.groups.unloaded().flat_map(|outline| &outline.partitions).cloned());
        Self::of_chunks(chunks, index.left_alone().clone())
    }

    pub(crate) fn of_chunks(mut chunks: Vec<Arc<PartitionChunk>>, held: BTreeSet<Partition>) -> Self {
        chunks.sort_by(|one, other| other.newest.cmp(&one.newest));
        let mut keys = Vec::with_capacity(chunks.iter().map(|chunk| chunk.len()).sum());
        for (position, chunk) in chunks.iter().enumerate() {
            keys.extend(chunk.keys.iter().map(|key| (*key, position)));
        }
        keys.sort_unstable_by_key(|(key, _)| *key);
        let recent = if keys.len() > LISTED_COMPLETELY { most_recent(&chunks) } else { Vec::new() };
        Self { chunks, keys, recent, held }
    }

    /// Bytes of memory that it takes.
    #[must_use]
    pub fn bytes(&self) -> usize {
        size_of::<Self>() + size_of_val(&*self.keys) + self.chunks.iter().map(|chunk| chunk.bytes()).sum::<usize>()
    }

    pub(crate) fn count(&self) -> usize {
        self.keys.len()
    }

    /// The scope of a listing of the new partitions and the `listed` ones.
    pub(crate) fn scope<'a>(&self, listed: impl IntoIterator<Item = &'a Partition>) -> PartitionScope {
        let mut is_listed = vec![false; self.keys.len()];
        for position in listed.into_iter().flat_map(|partition| self.positions(partition)) {
            is_listed[position] = true;
        }
        let cold = self.keys.iter().zip(is_listed).filter(|(_, is_listed)| !is_listed);
        PartitionScope::Cold(cold.map(|((key, _), _)| *key).collect())
    }

    /// The partitions that a listing shows otherwise than they were copied.
    #[must_use]
    pub fn changed(&self, listing: &SourceListing) -> Vec<Partition> {
        self.differences(listing).into_keys().collect()
    }

    pub(crate) fn differences(&self, listing: &SourceListing) -> BTreeMap<Partition, Fingerprints> {
        let mut listed = listing.partitions();
        let mut is_skipped = vec![listing.skipped.iter().any(Vec::is_empty); self.keys.len()];
        for position in listing.skipped.iter().flat_map(|partition| self.positions(partition)) {
            is_skipped[position] = true;
        }
        let of_listed = listed.keys().flat_map(|partition| self.positions(partition));
        let compared = (0..self.keys.len()).filter(|position| !is_skipped[*position]).chain(of_listed);
        let chunks: BTreeSet<usize> = compared.map(|position| self.keys[position].1).collect();

        let mut differing = BTreeMap::new();
        for (partition, known) in chunks.into_iter().flat_map(|chunk| self.chunks[chunk].unpack()) {
            let fingerprint = match listed.remove(&partition).map(|files| files.fingerprint()) {
                Some(same) if same == known.fingerprint => continue,
                None if self.positions(&partition).any(|position| is_skipped[position]) => continue,
                other => other.unwrap_or(0),
            };
            differing.insert(partition, Fingerprints { copied: known.fingerprint, listed: fingerprint });
        }
        for (partition, files) in listed {
            differing.insert(partition, Fingerprints { copied: 0, listed: files.fingerprint() });
        }
        differing
    }

    /// The positions in `keys` that have the key of a partition.
    fn positions(&self, partition: &Partition) -> impl Iterator<Item = usize> + use<'_> {
        let key = PartitionKey::of(partition);
        let first = self.keys.partition_point(|(other, _)| *other < key);
        (first..self.keys.len()).take_while(move |position| self.keys[*position].0 == key)
    }
}

/// The chunks must be sorted, the one that changed last first.
fn most_recent(chunks: &[Arc<PartitionChunk>]) -> Vec<Partition> {
    let mut recent: Vec<Reverse<(Run, Partition)>> = Vec::new();
    for chunk in chunks {
        if recent.get(RECENT - 1).is_some_and(|Reverse(oldest)| *oldest > chunk.newest) {
            break;
        }
        recent.extend(chunk.unpack().into_iter().map(|(partition, known)| Reverse((known.run, partition))));
        recent.sort_unstable();
        recent.truncate(RECENT);
    }
    recent.into_iter().map(|Reverse((_, partition))| partition).collect()
}

/// A table with at most so many partitions is listed completely at each poll.
pub(crate) const LISTED_COMPLETELY: usize = 500;

/// Of a larger table, a poll lists the new partitions and so many that changed last.
const RECENT: usize = 50;
