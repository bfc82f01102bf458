//! The part of a table's evidence that belongs to one source table.

use super::TableEvidence;
use crate::plan::{Plan, PlanSource};
use crate::sums::RowSum;

impl Plan {
    /// The rows of one of its tables that were read, and those that were kept.
    #[must_use]
    pub fn rows_of(&self, table: &PlanSource, evidence: &TableEvidence) -> (RowSum, RowSum) {
        if self.merged.is_empty() {
            return (evidence.source, evidence.kept);
        }
        let share = evidence.sources.iter().find(|share| share.dataset == table.dataset);
        share.map(|share| (share.read, share.kept)).unwrap_or_default()
    }
}
