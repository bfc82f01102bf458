//! The types with which a published table is kept equal to its source: listings of the source, the index that says which
//! target files hold the rows of which source files, and the parts of a plan that make it a round.

mod footprint;
mod handover;
mod head;
mod index;
mod listing;
mod overlap;
mod partition_keys;

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use footprint::{
    ContentsRequest, LiveTable, LocationKey, LocationUse, SourceContents, SourceFolder, StoredFile, StoredFiles,
    TableFootprint, set_aside_folder,
};
pub use handover::{
    BACKUP_SUFFIX, EntryChange, EntryFacts, EntryRequest, HANDOVER_PROPERTY, HANDOVER_REVERTED,
    HANDOVER_SNAPSHOT_PROPERTY, HANDOVER_TAG, SourceEntry, SourceViews, TagRequest, backup_name, original_name,
};
pub use index::{FileDigest, FileGroup, GroupChange, GroupId, GroupKind, GroupSource, Output, TargetFile};
pub use listing::{
    FileId, Fingerprint, ListRequest, Partition, PartitionFiles, PartitionScope, SourceListing, Writer, partition_name,
};
pub use overlap::{overlap_key, split_label};
pub use partition_keys::{ColdPartitions, PartitionKey};

use crate::hash::Hash256;
use crate::sums::Sum128;
use crate::types::DataType;
pub use head::{Ownership, STAGED_PROPERTY, TableFolders, TargetHead, TargetVersion};

/// The part of a plan that exists only if its source may change. No data file of such a plan mixes source partitions.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PlanFollow {
    /// Changes when the source table is dropped and created again. Empty if the source cannot tell.
    pub identity: String,
    /// Hash of the source table's columns, format and properties.
    pub definition: Hash256,
    /// Hash of what the policy says of this table.
    pub policy: Hash256,
    /// The [contexts](PartitionFiles::context) of the planned partitions, where they are not 0.
    pub contexts: Vec<(Partition, u64)>,
    /// Absent in the plan of a first copy.
    pub round: Option<Box<PlannedRound>>,
}

impl PlanFollow {
    /// Whether the source's definition and the policy are those that the plan was made from.
    #[must_use]
    pub fn describes(&self, listing: &SourceListing, policy: Hash256) -> bool {
        (&self.identity, self.definition, self.policy) == (&listing.identity, listing.definition, policy)
    }
}

/// The changes that a round makes to a published table, beside adding the files of its batches.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PlannedRound {
    /// Its number. The first copy is round 0.
    pub number: u64,
    /// The state of the target that it builds on.
    pub base: TargetHead,
    /// Changes of the index that leave the rows alone, such as a compaction by the table's owners.
    pub regrouped: GroupChange,
    /// Groups whose files leave the table.
    pub replaced: Vec<GroupId>,
    /// The source partitions that changed.
    pub partitions: PartitionChanges,
    /// Changed partitions that it leaves to a later round.
    pub postponed: u32,
    /// Whether the table gets another schema.
    pub changes_schema: bool,
    /// The partitions that rounds leave alone after this one, because they were rolled back.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub held: Vec<Partition>,
    /// If it is a rollback: the groups of earlier rounds that return.
    pub restored: Option<Vec<FileGroup>>,
    /// Present if it only compares the table with its source.
    pub verification: Option<PlannedVerification>,
    /// If it is a compaction: the work of each batch.
    pub compaction: Option<Vec<Vec<FileBin>>>,
}

/// Data files of one partition that a compaction rewrites into one.
pub type FileBin = Vec<TargetFile>;

impl PlannedRound {
    /// A round that changes nothing.
    #[must_use]
    pub fn empty(number: u64, base: TargetHead) -> Self {
        Self { number, base, ..Self::default() }
    }
}

/// Source partitions that differ between two states of a table, by name.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PartitionChanges {
    /// New ones.
    pub added: Vec<String>,
    /// Partitions whose files have changed.
    pub changed: Vec<String>,
    /// Partitions that were dropped.
    pub dropped: Vec<String>,
}

impl PartitionChanges {
    /// How many partitions differ.
    #[must_use]
    pub fn count(&self) -> usize {
        self.added.len() + self.changed.len() + self.dropped.len()
    }

    /// Each partition with the word for its change.
    pub fn each(&self) -> impl Iterator<Item = (&'static str, &str)> {
        let all = [("added", &self.added), ("changed", &self.changed), ("dropped", &self.dropped)];
        all.into_iter().flat_map(|(word, names)| names.iter().map(move |name| (word, name.as_str())))
    }
}

/// The origin and checksum of one data file of a plan with [`PlanFollow`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileShare {
    /// The source partition of all its rows.
    pub partition: Partition,
    /// The sum of its rows' hashes, which a column that is added later does not change while it is null.
    pub sum: Sum128,
}

/// The Iceberg field ids of one target column.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct FieldIds {
    /// The column's own id.
    pub id: i32,
    /// The first id of its nested fields. The others follow without a gap.
    pub first_nested: i32,
    /// Whether it was added after the table's last complete copy, so that data files may lack it.
    pub is_added: bool,
}

/// How many field ids the parts of a type take.
#[must_use]
pub fn nested_fields(data_type: &DataType) -> i32 {
    match data_type {
        DataType::Array(element) => 1 + nested_fields(element),
        DataType::Map(key, value) => 2 + nested_fields(key) + nested_fields(value),
        DataType::Struct(fields) => fields.iter().map(|field| 1 + nested_fields(&field.data_type)).sum(),
        _ => 0,
    }
}

/// The part of a round's plan that makes it a verification.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PlannedVerification {
    /// The target's data files. A batch of the last stage that has a `range` reads the files at that position.
    pub files: Vec<Vec<TargetFile>>,
    /// At the same positions, the files that are compared with the index alone, because their source files have changed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub outdated_files: Vec<Vec<TargetFile>>,
    /// Source partitions that have changed since they were copied.
    pub changed: Vec<Partition>,
    /// Whether the changed files are read too. If not, the target files that were made of them are `outdated_files`.
    pub reads_changed: bool,
    /// Iceberg partitions that commits of others have touched, unless those were compactions.
    pub foreign: BTreeSet<String>,
    /// Whether others have added or removed rows against which an upsert's rows win or lose.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_new_rivals: bool,
    /// Present if unchanged source files are not read because of an archive storage class. Their copies are `outdated_files` too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub archived: Option<ArchivedFiles>,
    /// Present when batches are run again to explain a difference. It is never stored.
    pub probe: Option<Probe>,
}

/// The unchanged source files that a verification did not read again. They keep the proof of their copy.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ArchivedFiles {
    /// The number of files in an archive storage class.
    pub files: u64,
    /// The number of files that were not read: those, the others of their partitions, and all that were copied together with them.
    pub unread_files: u64,
}

/// Asks a batch for the details of the rows of some partitions.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
pub struct Probe {
    /// Iceberg partitions, as [`TargetFile::partition`].
    pub partitions: BTreeSet<String>,
    /// Hashes of the rows whose values are wanted. With any, nothing else is computed.
    pub rows: BTreeSet<Sum128>,
}
