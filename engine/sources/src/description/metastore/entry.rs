//! One table of a metastore, before it becomes a description.

use serde::{Deserialize, Serialize};
use skein_engine_catalogs::metastore::Table;
use skein_model::hash::Hash256;
use skein_model::round::PartitionScope;
use skein_model::transactional::AcidState;

use super::unasked::UnaskedPartitions;
use super::{PlacedPartition, description, hash};
use crate::description::TableDescription;

/// A table as a metastore has it, with the partitions that were asked for.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct TableEntry {
    pub(crate) table: Table,
    pub(super) acid: Option<AcidState>,
    pub(super) partitions: Vec<PlacedPartition>,
    pub(super) unasked: UnaskedPartitions,
}

impl TableEntry {
    /// Whether a later inspection may use it. It must take at most some megabytes, and have no write ids: after a compaction,
    /// older ids select none of a partition's files.
    pub(crate) fn may_be_passed_on(&self) -> bool {
        self.acid.is_none() && self.partitions.len() + self.unasked.count() <= 20_000
    }

    /// The entry as it would have been read for `scope`. `None` if it lacks a partition of that scope.
    pub(crate) fn narrowed(mut self, scope: &PartitionScope) -> Option<Self> {
        let UnaskedPartitions { skipped, outside_window } = &mut self.unasked;
        if !skipped.iter().all(|values| scope.skips(values)) {
            return None;
        }
        skipped.extend(outside_window.extract_if(.., |values| scope.skips(values)));
        skipped.extend(self.partitions.extract_if(.., |one| scope.skips(&one.values)).map(|one| one.values));
        Some(self)
    }

    /// The description, and a hash of all of it that matters for the rows.
    pub(crate) fn describe(mut self) -> (TableDescription, Hash256) {
        // Their order in the answers says nothing.
        self.partitions.sort_unstable();
        self.unasked.skipped.sort_unstable();
        let hash = hash(&self.table, &self.partitions);
        let UnaskedPartitions { skipped, outside_window } = self.unasked;
        (
            TableDescription { acid: self.acid, skipped, outside_window, ..description(self.table, self.partitions) },
            hash,
        )
    }
}
