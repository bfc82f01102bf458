//! Sets of many partitions, kept as hashes.

use std::hash::{DefaultHasher, Hash, Hasher};

use serde::{Deserialize, Serialize};

/// A hash of a partition's values. It may differ between releases, so it is never stored.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct PartitionKey(u64);

impl PartitionKey {
    /// The key of a source partition.
    #[must_use]
    pub fn of(values: &[Option<String>]) -> Self {
        Self::hashed(values)
    }

    /// The key of an [Iceberg partition](super::TargetFile::partition).
    #[must_use]
    pub fn of_target(partition: &str) -> Self {
        Self::hashed(partition)
    }

    fn hashed(value: impl Hash) -> Self {
        let mut hasher = DefaultHasher::new();
        value.hash(&mut hasher);
        Self(hasher.finish())
    }
}

/// The copied partitions that a partial listing skips. If a new one had the same key, the next complete listing would find it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ColdPartitions(Vec<PartitionKey>);

impl ColdPartitions {
    pub(super) fn contains(&self, values: &[Option<String>]) -> bool {
        self.0.binary_search(&PartitionKey::of(values)).is_ok()
    }
}

impl FromIterator<PartitionKey> for ColdPartitions {
    fn from_iter<I: IntoIterator<Item = PartitionKey>>(keys: I) -> Self {
        let mut keys: Vec<PartitionKey> = keys.into_iter().collect();
        keys.sort_unstable();
        Self(keys)
    }
}
