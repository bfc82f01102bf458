//! Tables whose catalog chooses their location. Such a table is first created empty, as a reservation, and its proved rows
//! arrive in one commit.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::LoadedTable;
use crate::hash::Hash256;
use crate::ids::{MigrationId, Run, TableName};
use crate::plan::{Plan, PlanTarget};
use crate::round::TableFolders;

/// The mark of an empty table that waits for the rows of a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reservation {
    /// The migration.
    pub migration: MigrationId,
    /// When its ledger created it. Ledgers without an identity give the same id to migrations of the same name.
    pub created_at: u64,
    /// The run that created the table.
    pub run: Run,
    /// Equal for runs that can share the table.
    pub shape: Hash256,
}

impl Reservation {
    /// The reservation that `run` needs for `table`. Runs that were planned again since `first_run` may keep each other's files.
    #[must_use]
    pub fn of(migration: MigrationId, created_at: u64, first_run: Run, run: Run, table: &PlanTarget) -> Self {
        let shape = serde_json::json!([first_run, table.format_version, table.columns, table.partitioning, table.sort]);
        Self { migration, created_at, run, shape: Hash256::of(shape.to_string().as_bytes()) }
    }

    /// Whether this run may fill or drop the table. A late worker must leave that of a later run alone.
    #[must_use]
    pub fn belongs_to(&self, migration: MigrationId, created_at: u64, run: Run) -> bool {
        self.migration == migration && self.created_at == created_at && self.run <= run
    }
}

/// The state of a table that Skein had its catalog create.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Placement {
    /// It has no snapshot, and counts as a tombstone.
    Reserved(Reservation),
    /// Its only reference is the snapshot of this staged metadata file.
    Filled(String),
}

/// The folders of the tables that a run has loaded. The data plane asks the catalog about any other placed table.
pub type RunFolders = BTreeMap<TableName, TableFolders>;

/// Asks to create a plan's target without rows, if its name is free.
#[derive(Debug, Clone)]
pub struct ReserveRequest {
    /// The plan.
    pub plan: Arc<Plan>,
    /// The table's mark.
    pub reservation: Reservation,
}

impl LoadedTable {
    /// Its mark, if it is a reservation.
    #[must_use]
    pub fn reservation(&self) -> Option<Reservation> {
        match self.placement {
            Some(Placement::Reserved(reservation)) => Some(reservation),
            Some(Placement::Filled(_)) | None => None,
        }
    }

    /// Whether readers get the table that was staged as this metadata file.
    #[must_use]
    pub fn shows(&self, staged: &str) -> bool {
        self.metadata_location == staged || matches!(&self.placement, Some(Placement::Filled(from)) if from == staged)
    }
}
