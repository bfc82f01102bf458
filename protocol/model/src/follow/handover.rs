//! Requests with which a table is handed over: the tag of its proved snapshot, and changes of its Hive entry.

use crate::ids::{ConnectionName, Run, TableName, TableUuid};

/// The tag of the snapshot that was handed over.
pub const HANDOVER_TAG: &str = "skein-handover";
/// The table property with the run of the last hand-over, or [`HANDOVER_REVERTED`].
pub const HANDOVER_PROPERTY: &str = "skein.handover";
/// The value of [`HANDOVER_PROPERTY`] after a revert, which leaves the tag.
pub const HANDOVER_REVERTED: &str = "reverted";
/// Ends the name of a Hive table that was renamed aside. No policy selects such a table.
pub const BACKUP_SUFFIX: &str = "_skein_backup";

/// The name of a Hive table after it was renamed aside.
#[must_use]
pub fn backup_name(dataset: &TableName) -> TableName {
    TableName::new(dataset.database.clone(), format!("{}{BACKUP_SUFFIX}", dataset.table))
}

/// Asks to record a hand-over or its revert in the table, where a restored backup of the ledger cannot undo it.
#[derive(Debug, Clone)]
pub struct TagRequest {
    /// Target connection.
    pub connection: ConnectionName,
    /// Target table.
    pub name: TableName,
    /// Its uuid. Another table under its name is left alone.
    pub uuid: TableUuid,
    /// The run that asks.
    pub run: Run,
    /// What is recorded.
    pub mark: HandoverMark,
}

/// A change of who writes a table.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum HandoverMark {
    /// Its owners do. This snapshot gets the [`HANDOVER_TAG`]; a table may never have had one.
    HandedOver(Option<i64>),
    /// Skein does again, unless a later run has handed it over.
    Reverted,
}

/// Asks about a source table's entry in its metastore, or changes it. No file is touched.
#[derive(Debug, Clone)]
pub struct EntryRequest {
    /// Source connection.
    pub connection: ConnectionName,
    /// Source table.
    pub dataset: TableName,
    /// Target table.
    pub target: TableName,
    /// The target's uuid.
    pub uuid: TableUuid,
    /// What to do.
    pub change: EntryChange,
}

/// A change of a metastore's entries. Each finishes what an interrupted try has left.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum EntryChange {
    /// None.
    Read,
    /// None, but it fails where [`Self::Swap`] would.
    CheckSwap,
    /// The source gets its [`backup_name`], and the target gets the source's.
    Swap,
    /// Both get their own names back.
    SwapBack,
    /// The source's entry is dropped if it [keeps its files](SourceEntry::KeepsFiles) and has this
    /// [identity](super::PlanFollow::identity).
    Drop(String),
}

/// A source table's entry before a change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SourceEntry {
    /// The connection has no metastore.
    Unregistered,
    /// The metastore has no Hive table of this name.
    Missing,
    /// An external table: `DROP TABLE` deletes no file.
    KeepsFiles,
    /// A managed or purging table: `DROP TABLE` deletes its files.
    OwnsFiles,
}
