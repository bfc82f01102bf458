//! Requests of a round about the published table: its state, its files, and the commit.

use std::collections::BTreeMap;
use std::sync::Arc;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::index::TargetFile;
use super::{HANDOVER_REVERTED, HANDOVER_TAG, handover_property};
use crate::data_plane::{ReadRequest, StageRequest, StagedTable};
use crate::ids::{ConnectionName, MigrationId, Run, TableName, TableUuid};
use crate::plan::PlanTarget;

/// The ids that decide what readers of a table see. Snapshot expiry and changed properties leave them alone.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct TargetVersion {
    /// The snapshot of the main branch.
    pub snapshot: Option<i64>,
    /// The current schema.
    pub schema: i32,
    /// The default partition spec.
    pub spec: i32,
}

impl TargetVersion {
    /// The same snapshot under a version that no table has, so that the next round surveys the table.
    #[must_use]
    pub fn unsurveyed(self) -> Self {
        Self { spec: -1, ..self }
    }
}

/// The state of a published table, from its metadata file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct TargetHead {
    /// The table's uuid. Nil if its metadata cannot be Skein's.
    pub uuid: TableUuid,
    /// The metadata file.
    pub metadata_location: String,
    /// The version that readers see.
    pub version: TargetVersion,
    /// The last sequence number, of any branch.
    pub sequence: i64,
    /// The highest field id that was ever assigned.
    pub last_field_id: i32,
    /// The property `skein.round`. It names the last round that was committed, and survives snapshot expiry.
    pub marker: Option<String>,
    /// Empty in a head that was stored with a plan or a record: only a fresh one can tell.
    #[serde(skip)]
    pub ownership: Ownership,
}

/// Signs that a table is no longer Skein's alone, which its [version](TargetVersion) does not show.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Ownership {
    /// Its properties whose names begin with `skein.`.
    pub properties: BTreeMap<String, String>,
    /// The snapshots of its branches and tags, but for `main`.
    pub refs: BTreeMap<String, i64>,
    /// Whether anything was committed since it was created.
    pub has_commits: bool,
}

impl Ownership {
    /// The run that handed it over, unless the table shows a revert. 0 if it has only the tag, as before format 8.
    #[must_use]
    pub fn handed_over(&self, guest: Option<MigrationId>) -> Option<Run> {
        match self.properties.get(&handover_property(guest)).map(String::as_str) {
            Some(HANDOVER_REVERTED) => None,
            // No recorded revert is later than a run that cannot be read.
            Some(run) => Some(Run(run.parse().unwrap_or(u32::MAX))),
            None => (guest.is_none() && self.refs.contains_key(HANDOVER_TAG)).then_some(Run(0)),
        }
    }
}

impl TargetHead {
    /// A table of which only the uuid is known.
    #[must_use]
    pub fn of_table(uuid: TableUuid) -> Self {
        Self {
            uuid,
            metadata_location: String::new(),
            version: TargetVersion::default(),
            sequence: 0,
            last_field_id: 0,
            marker: None,
            ownership: Ownership::default(),
        }
    }

    /// Whether a commit that was prepared on `base` still applies. Once it does not, it never will.
    #[must_use]
    pub fn accepts_commit_on(&self, base: &Self) -> bool {
        (self.uuid, self.version, self.sequence) == (base.uuid, base.version, base.sequence)
    }
}

/// Asks how a published table differs from the files that the index has.
#[derive(Debug, Clone)]
pub struct SurveyRequest {
    /// The table as Skein last wrote it.
    pub target: PlanTarget,
    /// The metadata file to read.
    pub metadata_location: String,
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

/// Asks for the manifests of a round's snapshot.
#[derive(Debug, Clone)]
pub struct StageRoundRequest {
    /// The new files.
    pub added: StageRequest,
    /// The state of the table that the snapshot builds on.
    pub base: TargetHead,
    /// Files that leave the table.
    pub removed: Arc<Vec<TargetFile>>,
    /// The round's number, if Skein created the table. It then sets the marker, and bounds the table's metadata.
    pub round: Option<u64>,
    /// Whether the table gets the plan's schema.
    pub changes_schema: bool,
    /// Table properties to set.
    pub properties: BTreeMap<String, String>,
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

/// Asks to read a round's snapshot back.
#[derive(Debug, Clone)]
pub struct ReadRoundRequest {
    /// The files that it must add.
    pub added: ReadRequest,
    /// The snapshot.
    pub staged: StagedRound,
    /// The files that it must remove.
    pub removed: Arc<Vec<TargetFile>>,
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
