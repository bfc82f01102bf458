//! The problems that stop a table after another writer has changed it.

use skein_model::ids::TableName;
use skein_model::problem::{Code, Problem, ProblemKind};

use super::Accepted;

/// Another writer has changed a published table.
#[must_use]
pub fn target_modified(table: &TableName, why: &str) -> Problem {
    let next = "Skein overwrites nothing. Undo that commit (in Spark: CALL system.rollback_to_snapshot), then resume; or let \
        `skein verify --repair` undo it. To keep it, leave the table paused, or remove spec.follow from the policy";
    Problem::new(Code::TargetModified, format!("target {table} was changed by somebody else"), why, next)
}

impl Accepted {
    /// The problem of the changes that were not accepted. It offers no repair that would be refused.
    #[must_use]
    pub fn problem(&self, table: &TableName) -> Option<Problem> {
        let mut problem = target_modified(table, self.refusal.as_ref()?);
        if self.against_repair.is_some() {
            "Skein overwrites nothing. Undo that commit, then resume: `skein rollback` undoes a load of Skein, and Spark's \
             system.rollback_to_snapshot any other. To keep it, leave the table paused, or run `skein unfollow`"
                .clone_into(&mut problem.next);
        }
        Some(problem)
    }
}

/// A published table has left its catalog.
#[must_use]
pub fn table_dropped(table: &TableName) -> Problem {
    target_modified(table, "it was dropped").with_kind(ProblemKind::TableDropped { table: table.to_string() })
}
