//! Bytes that must never reach a disk. They stay in the memory of one node, until it stops or newer ones need the room.

use std::collections::BTreeMap;

use futures::stream::{FuturesUnordered, StreamExt};
use skein_model::hash::Hash256;
use tokio::time::timeout;

use super::{Blobs, HELP_DEADLINE};

const MOST_BYTES: usize = 64 << 20;
/// The cost of an entry in the two maps, so that tiny entries cannot exceed the limit.
const ENTRY_BYTES: usize = 256;

#[derive(Default)]
pub(super) struct Volatile {
    /// Each with its key in `by_age`.
    entries: BTreeMap<Hash256, (u64, Vec<u8>)>,
    by_age: BTreeMap<u64, Hash256>,
    bytes: usize,
}

impl Volatile {
    fn insert(&mut self, name: Hash256, bytes: Vec<u8>) {
        self.remove(name);
        let age = self.by_age.last_key_value().map_or(0, |(newest, _)| newest + 1);
        self.bytes += bytes.len() + ENTRY_BYTES;
        self.by_age.insert(age, name);
        self.entries.insert(name, (age, bytes));
        while self.bytes > MOST_BYTES
            && let Some((_, oldest)) = self.by_age.pop_first()
        {
            self.remove(oldest);
        }
    }

    fn remove(&mut self, name: Hash256) {
        if let Some((age, bytes)) = self.entries.remove(&name) {
            self.by_age.remove(&age);
            self.bytes -= bytes.len() + ENTRY_BYTES;
        }
    }
}

impl Blobs {
    /// Keeps bytes in memory under a name that is not the hash of a blob.
    pub fn remember(&self, name: Hash256, bytes: Vec<u8>) {
        self.volatile.lock().insert(name, bytes);
    }

    /// The bytes that this node remembers under a name.
    #[must_use]
    pub fn recall_here(&self, name: Hash256) -> Option<Vec<u8>> {
        self.volatile.lock().entries.get(&name).map(|(_, bytes)| bytes.clone())
    }

    /// The bytes that any reachable node remembers under a name.
    pub async fn recall(&self, name: Hash256) -> Option<Vec<u8>> {
        if let Some(bytes) = self.recall_here(name) {
            return Some(bytes);
        }
        let others = self.peers.known().into_iter().filter(|node| *node != self.node);
        let mut answers: FuturesUnordered<_> =
            others.map(|node| timeout(HELP_DEADLINE, self.get_from(node, name))).collect();
        while let Some(answer) = answers.next().await {
            // A silent node is like one that has restarted.
            if let Ok(Ok(Some(bytes))) = answer {
                return Some(bytes);
            }
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_entry_that_was_written_longest_ago_makes_room() {
        let mut volatile = Volatile::default();
        for name in [b"a", b"b", b"a", b"c"] {
            volatile.insert(Hash256::of(name), vec![0; MOST_BYTES / 3]);
        }
        assert_eq!(Vec::from_iter(volatile.by_age.into_values()), [Hash256::of(b"a"), Hash256::of(b"c")]);
        assert_eq!(volatile.entries.len(), 2);
    }
}
