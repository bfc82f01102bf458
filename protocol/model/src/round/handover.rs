//! Requests with which a table is handed over: the tag of its proved snapshot, and changes of its Hive entry.

use std::collections::BTreeMap;

use crate::ids::{ConnectionName, TableName, TableUuid};
use crate::source::ViewDefinition;

/// The tag of the snapshot that was handed over.
pub const HANDOVER_TAG: &str = "skein-handover";
/// The table property with the run of the last hand-over, or [`HANDOVER_REVERTED`].
pub const HANDOVER_PROPERTY: &str = "skein.handover";
/// The table property with the id of the snapshot that was handed over. Unlike the tag, every catalog keeps it.
pub const HANDOVER_SNAPSHOT_PROPERTY: &str = "skein.handover-snapshot";
/// The value of [`HANDOVER_PROPERTY`] after a revert, which leaves the tag.
pub const HANDOVER_REVERTED: &str = "reverted";
/// Ends the name of a Hive table that was renamed aside. No policy selects such a table.
pub const BACKUP_SUFFIX: &str = "_skein_backup";

/// The name of a Hive table after it was renamed aside.
#[must_use]
pub fn backup_name(dataset: &TableName) -> TableName {
    TableName::new(dataset.database.clone(), format!("{}{BACKUP_SUFFIX}", dataset.table))
}

/// The name that a Hive table had before it was renamed aside. Rights and settings go by that one.
#[must_use]
pub fn original_name(table: &TableName) -> TableName {
    TableName::new(table.database.clone(), table.table.strip_suffix(BACKUP_SUFFIX).unwrap_or(&table.table))
}

/// Asks for a commit without a new snapshot, if the table's name still points at `base`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TagRequest {
    /// Target connection.
    pub connection: ConnectionName,
    /// Target table.
    pub name: TableName,
    /// Its metadata file.
    pub base: String,
    /// The properties.
    pub properties: BTreeMap<String, String>,
    /// The tag's name and snapshot.
    pub tag: Option<(String, i64)>,
    /// The earlier version to which the table returns. The commit then fails unless the catalog accepts the tag.
    pub returns_to: Option<super::TargetVersion>,
    /// Snapshots to expire.
    pub expired: Vec<i64>,
    /// Whether [`HANDOVER_TAG`] is removed, because it is on one of them.
    pub removes_tag: bool,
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
    /// [`Self::CheckSwap`], and the work that can be done while the writers run. It changes neither the source nor the
    /// target, and needs no undoing.
    PrepareSwap,
    /// The source gets its [`backup_name`], and the target gets the source's. A managed source is made external first.
    Swap,
    /// Both get their own names back, and the source is managed again if it was.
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

/// What a cut-over must know of a source's entry. `None` is unknown.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct EntryFacts {
    /// Whether the swap can rename it and leave its files where they are.
    pub can_rename: Option<bool>,
    /// Whether others than its owner have grants on it.
    pub has_grants: Option<bool>,
}

/// The views of a source connection.
pub type SourceViews = BTreeMap<TableName, ViewDefinition>;
