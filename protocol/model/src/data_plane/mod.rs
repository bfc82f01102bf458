//! The requests and answers between the control plane and the engine that moves bytes.
//!
//! Every call is repeatable: with the same arguments it may be made again after a crash. Calls that create
//! files create new names only (`run`, `epoch`, `batch`, `attempt` are part of the name).

pub mod activity;
mod availability;
mod check_batches;
mod checks;
mod delta;
mod placed;
mod purge;
mod reading;
mod sketch;
mod spark;
mod target;
pub mod traffic;
mod traits;
mod verify;

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use crate::evidence::{BatchEvidence, RuleCheck};
use crate::glob::DatabaseScope;
use crate::hash::Hash256;
use crate::ids::{Attempt, BatchId, ConnectionName, Epoch, MigrationId, Run, TableName, TableUuid};
use crate::plan::Plan;
use crate::problem::{Code, Problem};
use crate::round::{FileId, FileShare, Partition, PartitionScope};
use crate::sums::{RowCounts, RowSum, Sum128};
pub use availability::{ProbeRequest, Service};
pub use check_batches::{CheckPiece, CheckResult, CheckTask, CheckedFiles, HashFile, RangeCount, smallest_partition};
pub use checks::{Aggregates, CheckAnswer, CheckFile, CheckPart, CheckRequest, PartialChecks, TableView};
pub use delta::FileDelta;
pub use placed::{Placement, Reservation, ReserveRequest, RunFolders};
pub use purge::{ClearRemains, ClearSnapshot, PurgeRequest};
pub use reading::{FileMatch, FileReading, FileReadings, FindRowsRequest, FoundRows, ReadFilesRequest};
pub use sketch::RowSketch;
pub use spark::{SparkExport, SparkRequest, StagingId, StagingScope, StagingTable};
pub use target::{
    AbilitiesRequest, BESIDE, CommitRequest, FolderContents, SnapshotBase, SnapshotExpiry, StagedRound, Survey,
    SurveyRequest,
};
pub use traits::{BatchRunner, DataPlane, SourceReader, TargetCatalog, TargetStore};
pub use verify::{DamagedFile, PartitionSum, RowDetails, TimeSums, VerifiedBatch};

/// Whether an effect that failed may have happened.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    /// It did not happen.
    NotDone,
    /// It happened.
    Done,
    /// Nobody knows; only looking tells.
    Unknown,
    /// A request to drop a name got no answer, and the catalog cannot make such a request conditional. If the request is still
    /// on its way, it drops whichever table has the name when it arrives.
    DropInFlight,
}

/// What to do about a failure.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Class {
    /// Trying again may help.
    Transient,
    /// Trying again does not help: data or rules must change.
    Permanent,
}

/// A failed call.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[error("{problem}")]
pub struct Failure {
    /// What went wrong.
    pub problem: Problem,
    /// Whether it may have happened.
    pub outcome: Outcome,
    /// Whether to try again.
    pub class: Class,
    /// The service that is down, full or read-only, if the error itself shows that. Otherwise only a probe can tell.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unavailable: Option<Service>,
}

impl Failure {
    /// It did not happen, and trying again does not help.
    #[must_use]
    pub fn permanent(problem: Problem) -> Self {
        Self { problem, outcome: Outcome::NotDone, class: Class::Permanent, unavailable: None }
    }

    /// It did not happen, and trying again may help.
    #[must_use]
    pub fn transient(problem: Problem) -> Self {
        Self { problem, outcome: Outcome::NotDone, class: Class::Transient, unavailable: None }
    }

    /// Nobody knows whether it happened.
    #[must_use]
    pub fn unknown(problem: Problem) -> Self {
        Self { problem, outcome: Outcome::Unknown, class: Class::Transient, unavailable: None }
    }

    /// The same failure of a request that drops a name without a condition.
    #[must_use]
    pub fn of_drop(self) -> Self {
        if self.outcome == Outcome::Unknown { Self { outcome: Outcome::DropInFlight, ..self } } else { self }
    }

    /// The stable code.
    #[must_use]
    pub fn code(&self) -> Code {
        self.problem.code
    }
}

/// Asks for the datasets of a connection.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SelectRequest {
    /// A source connection.
    pub connection: ConnectionName,
    /// The databases that the caller needs.
    #[serde(default)]
    pub databases: DatabaseScope,
}

impl SelectRequest {
    /// Asks for all databases, and fails if one of them denies access.
    #[must_use]
    pub fn all(connection: ConnectionName) -> Self {
        Self { connection, databases: DatabaseScope::All }
    }

    /// Asks for the tables of all databases that the connection may read.
    #[must_use]
    pub fn readable(connection: ConnectionName) -> Self {
        Self { connection, databases: DatabaseScope::Readable }
    }
}

/// Asks for the state of one dataset and of its target's name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct InspectRequest {
    /// Source connection.
    pub connection: ConnectionName,
    /// Source table.
    pub dataset: TableName,
    /// Target connection.
    pub target_connection: ConnectionName,
    /// Target table.
    pub target: TableName,
    /// The partitions to inspect.
    pub scope: PartitionScope,
    /// How its files are read.
    pub reading: crate::source::ReadOptions,
    /// The target's state, if the caller knows it. The catalog is then not asked.
    pub known_target: Option<crate::inspection::TargetState>,
}

/// What one hand-out of a batch is about.
#[derive(Debug, Clone)]
pub struct BatchRequest {
    /// The plan.
    pub plan: Arc<Plan>,
    /// The run.
    pub run: Run,
    /// The owner's epoch.
    pub epoch: Epoch,
    /// Which batch.
    pub batch: BatchId,
    /// This hand-out's number.
    pub attempt: Attempt,
    /// The files of earlier stages that it [needs](Plan::reads_of).
    pub prior: Arc<Vec<StagedFile>>,
    /// Most bytes of working memory that this batch may take.
    pub memory_bytes: u64,
    /// How hard the data files are compressed.
    pub effort: CompressionEffort,
    /// The folders of the plan's tables, as far as they are known.
    pub folders: RunFolders,
}

/// Whether the plan's compression level is binding. The plan cannot say so: it has a level even if its policy names none, and a
/// new field would change the hashes that people have approved.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum CompressionEffort {
    /// The policy names no level, so the encoder uses a faster setting where the result is about as small.
    #[default]
    FromData,
    /// Every page is compressed at the plan's level.
    ExactLevel,
}

/// What a staged file holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum StagedKind {
    /// Rows of the target.
    Data,
    /// Identities of rows, in one range of the key's hash.
    Identities {
        /// The range.
        range: u32,
    },
    /// Rows that lose in one range.
    Losers {
        /// The range.
        range: u32,
    },
    /// Rows of the target in sorted runs, for the packing stage.
    Runs,
    /// Records of a [shuffle](crate::plan::Sends).
    Sections,
}

/// A file that was written once and is never changed.
#[skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StagedFile {
    /// Absolute location.
    pub location: String,
    /// What it holds.
    pub kind: StagedKind,
    /// Rows.
    pub rows: u64,
    /// Length in bytes.
    pub bytes: u64,
    /// XXH3-128 of all bytes, 32 hexadecimal digits.
    pub content: Sum128,
    /// Iceberg partition values in the order of the plan's partition fields (Iceberg's JSON single-value form); data files only.
    pub partition: Vec<serde_json::Value>,
    /// Present if it is a file of the source. Its `content` is 0 then: its identity in the plan vouches for it.
    pub adopted: Option<Vec<crate::inspection::AdoptedColumn>>,
    /// Present if it was adopted by a node of format 8.
    pub layout: Option<Box<crate::inspection::AdoptedLayout>>,
    /// Present if it has carried chunks and awaits packing.
    pub proven: Option<Box<crate::plan::carried::ProvenRows>>,
}

/// A finished batch.
#[skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct BatchResult {
    /// Files in the order of their numbers.
    pub files: Vec<StagedFile>,
    /// What proves the batch.
    pub evidence: BatchEvidence,
    /// One for each data file, in their order, if the plan is of a source that may change.
    pub follow: Option<Vec<FileShare>>,
    /// Present if the batch is of a verification's last stage.
    pub verified: Option<Box<VerifiedBatch>>,
    /// The sum of the rows' hashes of each adopted file, by location. Empty without checksums.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub adopted_sums: BTreeMap<String, Sum128>,
    /// The version of each object whose bytes the batch has downloaded and compared with its hash. Nodes of format 9 leave it empty.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub read_back: FileReadings,
    /// Data files of the table of rejects.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub rejects: Vec<StagedFile>,
    /// One for each file of `rejects`. Nodes of format 7 leave it empty.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub reject_shares: Vec<FileShare>,
    /// The counts of each source partition that has rows. Nodes of format 7 leave it empty.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub counts: Vec<(Partition, RowCounts)>,
    /// Present if the batch is about an upsert's target: the positions, among the target's files, of those that it has rewritten.
    pub replaced: Option<Vec<u32>>,
    /// Whether its files were packed from those of other batches. Its evidence is then whole only with that of its unit's other parts.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_packed: bool,
    /// Present if a merging batch wrote a file: the partition and sort key of its first row, as bytes that compare like the rows.
    pub first_key: Option<Vec<u8>>,
    /// The file that kept a compacting batch from its work, and its damage.
    pub damage: Option<String>,
    /// Present if the plan has its partitions scored.
    pub profiles: Option<Vec<crate::anomaly::PartitionProfile>>,
    /// Present if the batch infers types.
    pub inference: Option<Box<crate::source::BatchSurvey>>,
    /// The rows that it has read of each source file. Empty in a plan of very many files. A later plan may keep this result and
    /// number its files differently, so they are named by id.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub file_sums: Vec<(FileId, RowSum)>,
}

/// Asks for the metadata that adds staged data files to a table.
#[derive(Debug, Clone)]
pub struct StageRequest {
    /// The plan.
    pub plan: Arc<Plan>,
    /// The run.
    pub run: Run,
    /// The owner's epoch.
    pub epoch: Epoch,
    /// This try's number: part of the metadata file's name.
    pub attempt: Attempt,
    /// The ledger's list of data files, in the order of batches.
    pub files: Arc<Vec<StagedFile>>,
    /// The table's uuid.
    pub uuid: TableUuid,
    /// Time of the snapshot, milliseconds since 1970, from the ledger.
    pub at_millis: u64,
    /// Goes into the snapshot's summary.
    pub summary: BTreeMap<String, String>,
    /// Whether a new table's metadata file gets its name only when it is registered, so that readers of the folder never see
    /// unproved rows. Nodes of format 8 cannot register such a file.
    pub is_draft: bool,
    /// Table properties to set. A new table also gets those of its plan.
    pub properties: BTreeMap<String, String>,
    /// Absent for a new table.
    pub base: Option<SnapshotBase>,
    /// The table's folders, if the run has loaded it.
    pub folders: Option<crate::round::TableFolders>,
}

impl StageRequest {
    /// The totals of its files, under the metadata that lists them.
    #[must_use]
    pub fn staged_as(&self, metadata_location: String, metadata_hash: Hash256) -> StagedTable {
        StagedTable {
            metadata_location,
            metadata_hash,
            uuid: self.uuid,
            files: self.files.len() as u64,
            rows: self.files.iter().map(|file| file.rows).sum(),
            bytes: self.files.iter().map(|file| file.bytes).sum(),
        }
    }
}

/// The answer to a [`StageRequest`].
#[derive(Debug, Clone)]
pub struct StagedMetadata {
    /// The new table, or the snapshot's manifest list.
    pub table: StagedTable,
    /// The commit, if the request has a base.
    pub snapshot: Option<StagedRound>,
    /// The findings of the requests for the data files' footers. They save requests in a read-back that follows at once.
    pub findings: CheckedFiles,
}

impl From<StagedTable> for StagedMetadata {
    fn from(table: StagedTable) -> Self {
        Self { table, snapshot: None, findings: CheckedFiles::default() }
    }
}

impl From<StagedRound> for StagedMetadata {
    fn from(snapshot: StagedRound) -> Self {
        Self { table: snapshot.table.clone(), snapshot: Some(snapshot), findings: CheckedFiles::default() }
    }
}

/// A complete table that nobody can see yet.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StagedTable {
    /// Its metadata file.
    pub metadata_location: String,
    /// Hash of the metadata file.
    pub metadata_hash: Hash256,
    /// The table's uuid.
    pub uuid: TableUuid,
    /// Data files.
    pub files: u64,
    /// Rows.
    pub rows: u64,
    /// Bytes of the data files.
    pub bytes: u64,
}

/// Asks to read a staged table or snapshot through its metadata.
#[derive(Debug, Clone)]
pub struct ReadRequest {
    /// The plan.
    pub plan: Arc<Plan>,
    /// The table.
    pub table: StagedTable,
    /// Absent for a new table.
    pub snapshot: Option<StagedRound>,
    /// The ledger's list of the data files that it must add.
    pub files: Arc<Vec<StagedFile>>,
    /// The files that it must remove.
    pub removed: Arc<Vec<crate::round::TargetFile>>,
    /// The findings of batches. A listed file that they do not cover is read by this call.
    pub checked: Arc<CheckedFiles>,
    /// Most bytes of working memory.
    pub memory_bytes: u64,
}

/// Asks the legacy engine what the plan's source holds.
#[derive(Debug, Clone)]
pub struct WitnessRequest {
    /// The plan, which has a witness.
    pub plan: Arc<Plan>,
    /// Most queries at once on the connection, from here.
    pub at_once: u32,
    /// About how many partitions a query is about.
    pub partitions_at_a_time: u32,
    /// How long the engine may take for all queries, and how long nobody may reach it, seconds.
    pub seconds: u64,
}

/// What reading a staged table through its metadata file found.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct TableReading {
    /// Hash of the metadata file as it is now.
    pub metadata_hash: Hash256,
    /// Data files that the manifests list.
    pub files: u64,
    /// Sum of the manifests' record counts.
    pub manifest_rows: u64,
    /// `total-records` of the snapshot's summary.
    pub summary_rows: u64,
    /// Data files whose length and content were compared with the ledger's.
    pub files_compared: u64,
    /// What differs between manifests, files and ledger; sentences.
    pub file_differences: Vec<String>,
    /// A read through a filter on one partition; absent for unpartitioned or empty tables.
    pub partition_read: Option<RuleCheck>,
}

/// Asks to make a target visible: create-if-absent.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RegisterRequest {
    /// Target connection.
    pub connection: ConnectionName,
    /// Target table.
    pub name: TableName,
    /// The complete metadata file.
    pub metadata_location: String,
    /// A tombstone of ours that may stand under the name and is replaced in the same step.
    pub replacing: Option<String>,
}

/// The answer to a registration.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Registered {
    /// The name points at the metadata file now.
    Now,
    /// The name was taken, by this or another table: load and compare.
    NameTaken,
}

/// What a name points at.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LoadedTable {
    /// The table's uuid, from its metadata file. Nil if it has none, or that [cannot be read](Self::is_unreadable).
    pub uuid: TableUuid,
    /// The metadata file.
    pub metadata_location: String,
    /// Whether it is a tombstone of ours.
    pub tombstone: bool,
    /// Present if its catalog placed it for Skein, until it gets a further snapshot or reference.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub placement: Option<Placement>,
    /// Whether the catalog describes another table to its readers than the metadata file does. Only a REST catalog can, because
    /// its readers take the metadata from its response.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_misreported: bool,
    /// Absent if its metadata cannot be read.
    #[serde(skip)]
    pub folders: Option<crate::round::TableFolders>,
}

impl LoadedTable {
    const NO_METADATA: &str = "(none: ";

    /// An ordinary table with this metadata file.
    #[must_use]
    pub fn at(uuid: TableUuid, metadata_location: String) -> Self {
        Self { uuid, metadata_location, tombstone: false, placement: None, is_misreported: false, folders: None }
    }

    /// A catalog's entry that is no Iceberg table, but `what`.
    #[must_use]
    pub fn of_other_kind(what: &str) -> Self {
        let metadata_location = format!("{}it is {what})", Self::NO_METADATA);
        Self::at(TableUuid(uuid::Uuid::nil()), metadata_location)
    }

    /// Whether it has a metadata file.
    #[must_use]
    pub fn is_iceberg(&self) -> bool {
        !self.metadata_location.starts_with(Self::NO_METADATA)
    }

    /// Whether its metadata file is missing, out of reach or damaged. It may be anybody's table then, also Skein's.
    #[must_use]
    pub fn is_unreadable(&self) -> bool {
        self.is_iceberg() && self.uuid.0.is_nil()
    }
}

/// Asks for the metadata file of a tombstone: an empty table that keeps a name from late registrations.
#[derive(Debug, Clone)]
pub struct TombstoneRequest {
    /// The plan.
    pub plan: Arc<Plan>,
    /// The run that is taken back.
    pub run: Run,
    /// The owner's epoch.
    pub epoch: Epoch,
    /// This try's number.
    pub attempt: Attempt,
    /// The tombstone's uuid.
    pub uuid: TableUuid,
    /// The table that the rollback is known to have taken out of the catalog. A table that merely left its name may have been renamed.
    pub dropped: Option<TableUuid>,
    /// Time from the ledger, milliseconds since 1970.
    pub at_millis: u64,
}

/// Asks to point a name at another metadata file, or at nothing, if it points at the expected one.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplaceRequest {
    /// Target connection.
    pub connection: ConnectionName,
    /// Target table.
    pub name: TableName,
    /// What the name must point at.
    pub expected: String,
    /// What it shall point at; nothing: the name is removed.
    pub replacement: Option<String>,
}

/// The answer to a conditional replacement.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Replaced {
    /// Done.
    Now,
    /// The name points at something else, or at nothing; nothing was done.
    Differs {
        /// What it points at.
        found: Option<String>,
    },
}

/// Asks to remove staged files that nothing refers to.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct CollectRequest {
    /// Target connection.
    pub connection: ConnectionName,
    /// The table's name. A file that any snapshot of the table of this name lists is never removed.
    pub name: TableName,
    /// The name that a cut-over may have given the table instead.
    pub renamed: Option<TableName>,
    /// The table's location.
    pub table_location: String,
    /// The migration whose files may be removed.
    pub migration: MigrationId,
    /// Whether no other ledger writes into the run's folder. If one may, only the `scratch` files are known to be this ledger's.
    pub is_sole_writer: bool,
    /// The run whose files may be removed.
    pub run: Run,
    /// Files of attempts by this epoch or older are looked at.
    pub up_to: Epoch,
    /// Files to keep: in a recorded batch or an intent.
    pub keep: Vec<String>,
    /// Locations that batches have recorded as scratch files. No table refers to one, so their removal needs no manifest.
    pub scratch: Vec<String>,
}

/// What a collection removed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Collected {
    /// Files that the ledger does not need, but that stay because another ledger or a table may need them.
    pub left: u64,
    /// Files.
    pub files: u64,
    /// Bytes.
    pub bytes: u64,
}
