//! Hive's transactional tables: which writes are committed, and what the names of their folders mean. The engine chooses
//! the folders to read from these facts.

mod names;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use names::{BucketFile, Folder, FolderKind};

/// The transactions, or the writes of one table, that were committed at one moment.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ValidIds {
    /// The highest id that was given out.
    pub high_water_mark: u64,
    /// Ids that may still be committed.
    pub open: BTreeSet<u64>,
    /// Ids that never will be.
    pub aborted: BTreeSet<u64>,
}

impl ValidIds {
    /// Whether `id` is committed. Zero stands for what was written outside of transactions, and always is.
    #[must_use]
    pub fn has(&self, id: u64) -> bool {
        id <= self.high_water_mark && !self.open.contains(&id) && !self.aborted.contains(&id)
    }

    /// Whether all of `ids` are committed.
    #[must_use]
    pub fn has_all(&self, ids: &RangeInclusive<u64>) -> bool {
        let none_of = |set: &BTreeSet<u64>| set.range(ids.start()..).next().is_none_or(|id| id > ids.end());
        *ids.end() <= self.high_water_mark && none_of(&self.open) && none_of(&self.aborted)
    }

    /// The first committed one of `ids`.
    #[must_use]
    pub fn first_of(&self, ids: &RangeInclusive<u64>) -> Option<u64> {
        (*ids.start()..=self.high_water_mark.min(*ids.end())).find(|id| self.has(*id))
    }

    /// An id that was committed after `earlier` was taken. Ids that were aborted then do not count: the metastore forgets them
    /// once their files are removed.
    #[must_use]
    pub fn committed_since(&self, earlier: &Self) -> Option<u64> {
        let was_open = earlier.open.iter().copied().find(|id| self.has(*id));
        was_open.or_else(|| self.first_of(&(earlier.high_water_mark.checked_add(1)?..=u64::MAX)))
    }

    /// The shortest list that gives the same answers about `ids`.
    #[must_use]
    pub fn limited_to(&self, ids: &BTreeSet<u64>) -> Self {
        let high_water_mark = ids.iter().rev().copied().find(|id| self.has(*id)).unwrap_or(0);
        let of = |set: &BTreeSet<u64>| ids.range(..high_water_mark).copied().filter(|id| set.contains(id)).collect();
        Self { high_water_mark, open: of(&self.open), aborted: of(&self.aborted) }
    }
}

/// The state that decides which folders and rows of a transactional table are visible.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct AcidState {
    /// Whether rows are never updated or deleted: the files are plain ones then, in any format.
    pub insert_only: bool,
    /// The table's writes.
    pub write_ids: ValidIds,
    /// The metastore's transactions: a compaction names its folders after its own.
    pub transactions: ValidIds,
}

/// How the deleted rows of one data file are found.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Deletions {
    /// Positions of the delete files that name its rows.
    pub by: BTreeSet<u32>,
    /// The id of its first row, where the file stores no ids.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first_row: Option<RowId>,
}

/// Hive's `ROW__ID`: the identity of a row within its partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RowId {
    /// The write that inserted it.
    pub write: u64,
    /// Its encoded bucket and statement: three bits of version, then twelve bits each from bit 16 and from bit 0.
    pub bucket: u32,
    /// Its number among the rows of these.
    pub row: u64,
}

const PACKED_VERSION: u32 = 1 << 29;
const PACKED_FIELD: u32 = 0xfff;

impl RowId {
    /// The id that Hive gives to a row of a file without ids: one that was loaded into `folder`, or that is older than the table's
    /// transactions. None if bucket or statement are too large to be packed.
    #[must_use]
    pub fn synthetic(folder: Option<&Folder>, bucket: u32, row: u64) -> Option<Self> {
        let write = folder.map_or(0, |folder| *folder.writes.end());
        let statement = folder.and_then(|folder| folder.statement).unwrap_or(0);
        let fits = bucket <= PACKED_FIELD && statement <= PACKED_FIELD;
        fits.then_some(Self { write, bucket: PACKED_VERSION | (bucket << 16) | statement, row })
    }

    /// The id of the row that comes `rows` later in the same file.
    #[must_use]
    pub fn after(self, rows: u64) -> Self {
        Self { row: self.row.saturating_add(rows), ..self }
    }

    /// The number of its bucket. Hive 2 stored it unpacked.
    #[must_use]
    pub fn bucket_number(self) -> u32 {
        if self.bucket < PACKED_VERSION { self.bucket } else { (self.bucket >> 16) & PACKED_FIELD }
    }
}
