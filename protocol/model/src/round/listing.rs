//! Listings of a source that may change, and the fingerprints by which two of them are compared partition by partition.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::hash::Hash256;
use crate::ids::{ConnectionName, TableName};
pub use crate::source::Partition;
use crate::source::{AcidSnapshot, ReadOptions, SourceFiles};
use crate::source::{HIVE_NULL_PARTITION, SourceColumn, SourceFile};
use crate::transactional::{Folder, ValidIds};

/// Hash of a source file's path, length, modification time, version and deletes.
pub type FileId = u64;

/// Hash of everything that decides a partition's rows. It is 0 for a partition without files.
pub type Fingerprint = u64;

/// A partition as people write it: `dt=2026-01-02/hour=7`.
#[must_use]
pub fn partition_name(columns: &[SourceColumn], partition: &[Option<String>]) -> String {
    let keys = columns.iter().filter(|column| column.partition).zip(partition);
    let mut parts: Vec<String> =
        keys.map(|(key, value)| format!("{}={}", key.name, value.as_deref().unwrap_or(HIVE_NULL_PARTITION))).collect();
    if parts.is_empty() {
        parts.extend(partition.iter().flatten().cloned());
    }
    if parts.is_empty() { "(whole table)".to_owned() } else { parts.join("/") }
}

/// The partitions that a listing or an inspection reads.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub enum PartitionScope {
    /// All of them.
    #[default]
    All,
    /// These. The set is not empty.
    Only(BTreeSet<Partition>),
    /// All but these.
    Except(BTreeSet<Partition>),
    /// All but these, which may be nearly all partitions of a large table.
    Cold(super::ColdPartitions),
    /// The data files of an Iceberg table that have these names, whatever their folders.
    Files(BTreeSet<String>),
    /// None. An inspection then finds only the columns that the table declares.
    NoFiles,
    /// Like `Files`, but from any snapshot that has not expired.
    FormerFiles(BTreeSet<String>),
    /// The data files of a compared Iceberg table, except those whose partitions show that they have no row in this window.
    MayMatch(String),
}

impl PartitionScope {
    /// The names of the files, if the scope selects files. Only a target is read in this way.
    #[must_use]
    pub fn file_names(&self) -> Option<&BTreeSet<String>> {
        match self {
            Self::Files(names) | Self::FormerFiles(names) => Some(names),
            _ => None,
        }
    }

    /// Whether it leaves out the partition with these values. The first values of a partition are never left out.
    #[must_use]
    pub fn skips(&self, values: &[Option<String>]) -> bool {
        match self {
            Self::All | Self::Files(_) | Self::FormerFiles(_) | Self::MayMatch(_) => false,
            Self::Only(set) => set.first().is_some_and(|one| one.len() == values.len()) && !set.contains(values),
            Self::Except(set) => set.contains(values),
            Self::Cold(set) => set.contains(values),
            Self::NoFiles => true,
        }
    }
}

/// Asks for the files of a source table, without opening them.
#[derive(Debug, Clone)]
pub struct ListRequest {
    /// Source connection.
    pub connection: ConnectionName,
    /// Source table.
    pub dataset: TableName,
    /// The partitions to list.
    pub scope: PartitionScope,
    /// If the table still has this [version](SourceListing::version), every partition may be skipped.
    pub known_version: Option<String>,
    /// Whether a table without its folder counts as empty. Once it has had files, that is a failure.
    pub may_be_missing: bool,
    /// Whether an inspection may follow, so that the listing should have an [observation](SourceListing::observation).
    pub is_inspected_next: bool,
    /// How its files are read.
    pub reading: ReadOptions,
}

impl ListRequest {
    /// Asks for all partitions of a table, which may have no folder yet.
    #[must_use]
    pub fn all(connection: ConnectionName, dataset: TableName, reading: ReadOptions) -> Self {
        Self {
            connection,
            dataset,
            scope: PartitionScope::All,
            known_version: None,
            may_be_missing: true,
            is_inspected_next: false,
            reading,
        }
    }
}

/// A sign that a job is writing, such as its staging folder.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Writer {
    /// The partition that it writes. Absent if that cannot be told.
    pub partition: Option<Partition>,
    /// The path of the sign. Absent for an open transaction.
    pub path: Option<String>,
    /// When the sign was last modified, milliseconds since 1970.
    pub modified_at: u64,
}

/// The files of a source at one moment. A partition that is neither listed nor skipped does not exist: a listing that
/// cannot read something fails as a whole.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct SourceListing {
    /// As [`super::PlanFollow::identity`].
    pub identity: String,
    /// As [`super::PlanFollow::definition`].
    pub definition: Hash256,
    /// Changes with each write, where the source has such a value: an Iceberg table's metadata location.
    pub version: Option<String>,
    /// Whether writes become visible in one step, so that nothing half-written is ever listed.
    pub is_atomic: bool,
    /// Whether a metastore says which partitions exist, so that a missing one was dropped on purpose.
    pub is_registered: bool,
    /// Whether it is of an Iceberg table, whose partitions are [labels](Partition).
    pub has_labels: bool,
    /// Labels that several partitions have, such as `dt=null` for null and for the string `'null'`.
    pub ambiguous_labels: BTreeSet<Partition>,
    /// As [`crate::source::IcebergFormat::reused_fields`].
    pub reused_fields: BTreeSet<String>,
    /// Data files of the listed partitions.
    pub files: SourceFiles,
    /// The committed writes and the delete files of a transactional table.
    pub acid: Option<AcidSnapshot>,
    /// Hashes of the formats that partitions have instead of the table's. In a merge, the sums of its tables' contexts.
    pub formats: BTreeMap<Partition, u64>,
    /// Partitions that exist and were not listed. One without values stands for all.
    pub skipped: Vec<Partition>,
    /// Partitions that the window leaves out. An entry may have only the first values, and then stands for all that begin so.
    pub outside_window: BTreeSet<Partition>,
    /// Of an Iceberg table: when each of those partitions got its newest file, in milliseconds since 1970. For other sources, the
    /// contents of their folders show that.
    pub written_outside: BTreeMap<Partition, u64>,
    /// Partitions that exist, have no data file, and have no mark of a finished job.
    pub emptied: BTreeSet<Partition>,
    /// Signs of running jobs.
    pub writers: Vec<Writer>,
    /// The paths of finished data files that look like leftovers, and so are not among `files`.
    pub leftovers: BTreeSet<String>,
    /// The answers of the metastore and the store, in the engine's own encoding. An inspection that gets them does not ask again.
    pub observation: Option<std::sync::Arc<str>>,
}

impl SourceListing {
    /// The listed partitions that have files.
    #[must_use]
    pub fn partitions(&self) -> BTreeMap<Partition, PartitionFiles> {
        PartitionFiles::of(&self.files, self.acid.as_ref(), &self.formats)
    }

    /// Whether the window leaves out files that belong to this partition, or may belong to it.
    #[must_use]
    pub fn is_outside_window(&self, partition: &[Option<String>]) -> bool {
        (0..=partition.len()).any(|length| self.outside_window.contains(&partition[..length]))
    }
}

/// The files of one partition.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct PartitionFiles {
    /// Its data files.
    pub files: BTreeSet<FileId>,
    /// Hash of what else decides its rows: its own format, delete files, uncommitted writes within a file. Usually 0.
    pub context: u64,
}

impl PartitionFiles {
    /// Groups files by partition.
    #[must_use]
    pub fn of(
        files: &SourceFiles,
        acid: Option<&AcidSnapshot>,
        formats: &BTreeMap<Partition, u64>,
    ) -> BTreeMap<Partition, Self> {
        let mut all: BTreeMap<Partition, Self> = BTreeMap::new();
        for file in files {
            let new = || Self { files: BTreeSet::new(), context: formats.get(&file.partition).copied().unwrap_or(0) };
            all.entry(file.partition.clone()).or_insert_with(new).files.insert(file.id());
        }
        let Some(acid) = acid else { return all };
        let data = files.iter().map(|file| (file, 0));
        for (file, id) in data.chain(acid.delete_files.iter().map(|file| (file.clone(), file.id()))) {
            if let Some(partition) = all.get_mut(&file.partition) {
                let hidden = hidden_writes(&file.path, &acid.state.write_ids);
                partition.context = partition.context.wrapping_add(id).wrapping_add(hidden);
            }
        }
        all
    }

    /// Its fingerprint.
    #[must_use]
    pub fn fingerprint(&self) -> Fingerprint {
        self.files.iter().fold(self.context, |sum, id| sum.wrapping_add(*id))
    }
}

/// Hash of the writes within a delta folder that do not count. A commit changes it although no file changes.
fn hidden_writes(path: &str, ids: &ValidIds) -> u64 {
    let folder = path.rsplit('/').nth(1).and_then(Folder::named).filter(|folder| !folder.compacted);
    let Some(writes) = folder.map(|folder| folder.writes).filter(|writes| !ids.has_all(writes)) else { return 0 };
    let last = ids.high_water_mark.min(*writes.end());
    let hidden: BTreeSet<&u64> = ids.open.iter().chain(&ids.aborted).filter(|id| writes.contains(id)).collect();
    Hash256::of(format!("{path} {last} {hidden:?}").as_bytes()).first_word()
}

impl SourceFile {
    /// Its id.
    #[must_use]
    pub fn id(&self) -> FileId {
        let mut hasher = Sha256::new();
        for number in [self.bytes, self.modified_nanos, self.path.len() as u64] {
            hasher.update(number.to_le_bytes());
        }
        hasher.update(&self.path);
        hasher.update(&self.version);
        if let Some(deletes) = self.deletes_hash() {
            hasher.update(deletes.0);
        }
        Hash256(hasher.finalize().into()).first_word()
    }
}
