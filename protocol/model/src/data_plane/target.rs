//! Requests of a round about the published table: its state, its files, and the commit.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::StagedTable;
use crate::ids::{ConnectionName, MigrationId, TableName};
use crate::plan::PlanTarget;
use crate::round::{TargetFile, TargetHead, TargetVersion};

/// Asks how a published table differs from the files that the index has.
#[derive(Debug, Clone)]
pub struct SurveyRequest {
    /// The table as Skein last wrote it.
    pub target: PlanTarget,
    /// The metadata file to read.
    pub metadata_location: String,
    /// Read the last snapshot that this migration committed to the main branch. Without one, the current snapshot is read.
    pub as_committed_by: Option<MigrationId>,
    /// Locations of the index's data files that have Skein's rows, or that Skein wrote.
    pub known: Vec<String>,
    /// Present if others may write the table: the locations of their files in the index. Files of other formats and earlier
    /// partitionings, further columns, and delete files that spare the `known` files are then no objection.
    pub others: Option<Vec<String>>,
    /// Whether to ask the store for the length of every live data file that may have Skein's rows.
    pub checks_files: bool,
}

/// How a published table differs from the index.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Survey {
    /// Known files that the table no longer has.
    pub missing: Vec<String>,
    /// Files of the table that are not known.
    pub unknown: Vec<TargetFile>,
    /// In a table that others may write: unknown files whose commit removed files of Skein, and no others.
    pub written_over: std::collections::BTreeSet<String>,
    /// Unknown files that may be such, because their snapshot has expired.
    pub without_history: std::collections::BTreeSet<String>,
    /// Live files that are not in the store, or have another length there.
    pub damaged: Vec<super::DamagedFile>,
    /// A change that no compaction makes, such as delete files or another schema.
    pub objection: Option<String>,
    /// Whether a delete file may apply to Skein's files.
    pub has_deletes: bool,
    /// The migration that committed the current snapshot, if one did.
    pub last_writer: Option<String>,
}

impl Survey {
    /// Whether the table has exactly the known files, unharmed.
    #[must_use]
    pub fn is_as_known(&self) -> bool {
        self.missing.is_empty() && self.unknown.is_empty() && self.damaged.is_empty() && self.objection.is_none()
    }
}

/// The table that a snapshot is staged on, and what the snapshot changes apart from adding files.
#[derive(Debug, Clone)]
pub struct SnapshotBase {
    /// The table's state.
    pub head: TargetHead,
    /// Files that leave the table.
    pub removed: Arc<Vec<TargetFile>>,
    /// The round's number, if Skein created the table. It then sets the marker, and bounds the table's metadata.
    pub round: Option<u64>,
    /// Whether the table gets the plan's schema.
    pub changes_schema: bool,
    /// The table as Skein last wrote it. Comments and properties that differ from this are its owners', and stay.
    pub last_written: Option<PlanTarget>,
}

/// A snapshot that is written and not committed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct StagedRound {
    /// Its manifest list, as location and hash, and the totals of the files that it adds.
    pub table: StagedTable,
    /// The state of the table that it builds on.
    pub base: TargetHead,
    /// The table's version after the commit.
    pub version: TargetVersion,
    /// The table's marker after the commit.
    pub marker: String,
    /// The commit, as the updates of Iceberg's REST protocol.
    pub updates: Vec<serde_json::Value>,
}

/// Asks to commit a round, if the table still [accepts](TargetHead::accepts_commit_on) it.
#[derive(Debug, Clone)]
pub struct CommitRequest {
    /// Target connection.
    pub connection: ConnectionName,
    /// Target table.
    pub name: TableName,
    /// The snapshot.
    pub staged: StagedRound,
    /// The table's metadata file, if the caller has loaded the table just now. Otherwise the table is loaded again.
    pub loaded: Option<String>,
    /// Locations of the data files that it adds, which must still exist.
    pub files: Vec<String>,
    /// Absent for a table of others, which keeps all its snapshots.
    pub expiry: Option<SnapshotExpiry>,
}

/// The snapshots that a commit expires, unless the table's own retention keeps them.
#[derive(Debug, Clone, Copy)]
pub struct SnapshotExpiry {
    /// The time of the commit, milliseconds since 1970.
    pub now: u64,
    /// Older snapshots are expired.
    pub keep_millis: u64,
}

/// Follows a table's name in the names of further folders beside its own, which the table's credentials may cover.
pub const BESIDE: &str = "_skein_";

/// The result of listing a new table's folder.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum FolderContents {
    /// It is missing, or has only hidden files and the remains of Iceberg tables that were rolled back or never published.
    Free,
    /// It has an Iceberg table that was not rolled back. A catalog may have that table under any name.
    Table,
    /// This file or folder in it has the data of another kind of table.
    Foreign(String),
}

/// Asks what a catalog can do with one table, and changes nothing.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AbilitiesRequest {
    /// Target connection.
    pub connection: ConnectionName,
    /// Target table.
    pub name: TableName,
    /// The table that is to be created. `None` for one that exists.
    pub new_table: Option<PlanTarget>,
}
