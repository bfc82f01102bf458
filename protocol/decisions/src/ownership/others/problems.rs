//! The problems that stop a table after another writer has changed it.

use skein_model::ids::TableName;
use skein_model::problem::{Code, Problem, ProblemKind};

/// Another writer has changed a published table.
#[must_use]
pub fn target_modified(table: &TableName, why: &str) -> Problem {
    let next = "Skein overwrites nothing. Undo that commit (in Spark: CALL system.rollback_to_snapshot), then resume; or let \
        `skein verify --repair` undo it. To keep it, leave the table paused, or remove spec.follow from the policy";
    Problem::new(Code::TargetModified, format!("target {table} was changed by somebody else"), why, next)
}

/// A published table has left its catalog.
#[must_use]
pub fn table_dropped(table: &TableName) -> Problem {
    target_modified(table, "it was dropped").with_kind(ProblemKind::TableDropped { table: table.to_string() })
}
