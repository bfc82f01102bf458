//! The request to delete the files that a table had before it got a mask, and what remains afterwards.

use std::ops::RangeInclusive;

use crate::ids::{ConnectionName, MigrationId, Run, TableName};
use crate::round::TargetHead;

/// Asks to delete a migration's files with clear values from one table's folder, as far as no snapshot refers to them. It can be
/// repeated: the files are found by listing the folder.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PurgeRequest {
    /// Target connection.
    pub connection: ConnectionName,
    /// The table's name.
    pub name: TableName,
    /// The table's location.
    pub table_location: String,
    /// The migration whose files may be deleted.
    pub migration: MigrationId,
    /// Its first run that wrote masked rows. The files of earlier runs have clear values.
    pub masked_from: Run,
    /// The sequence numbers of the snapshots that had the clear rows, whoever committed them.
    pub clear_sequences: RangeInclusive<i64>,
    /// Whether the table existed before the migration.
    pub is_guest: bool,
    /// Whether the migration has written to the table of that name, even if the table does not name it as its creator.
    pub has_written: bool,
    /// Whether the table adopted its source's files. Skein has then set `gc.enabled=false` itself.
    pub is_adopted: bool,
}

impl PurgeRequest {
    /// The run that wrote a file, if the file is in a folder of this migration.
    #[must_use]
    pub fn run_of(&self, location: &str) -> Option<Run> {
        let mut steps = location.rsplit('/').skip(1);
        let run = steps.next()?.parse().ok()?;
        (steps.next()? == self.migration.to_string()).then_some(Run(run))
    }
}

/// A snapshot that has clear values.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ClearSnapshot {
    /// Its id.
    pub id: i64,
    /// Whether Skein committed it.
    pub is_own: bool,
}

/// The clear values that are left after a [`PurgeRequest`].
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ClearRemains {
    /// The table under the request's name.
    pub head: Option<TargetHead>,
    /// Its snapshots with clear values.
    pub snapshots: Vec<ClearSnapshot>,
    /// Whether its owners forbid expiry and deletion with `gc.enabled=false`.
    pub is_gc_disabled: bool,
    /// The migration's files that a snapshot of this or another table still lists.
    pub listed_files: Vec<String>,
    /// Files of other writers that no snapshot lists, such as the output of a compaction that was replaced later.
    pub orphan_files: Vec<String>,
}
