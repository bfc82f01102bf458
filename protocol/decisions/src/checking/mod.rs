//! Divides the reading of a large validation into check batches, and combines their results.
//!
//! A result only ever saves the owner from reading the files that it names. The owner still walks the staged metadata, and reads
//! any file without a valid result itself, so a mistake in the division costs time and never proof.

mod findings;
mod tasks;
#[cfg(test)]
mod tests;

use serde::{Deserialize, Serialize};
use skein_expr::typed::AggregateFunction;
use skein_expr::{Expression, Kind};
use skein_model::data_plane::{CheckResult, StageRequest, StagedMetadata, StagedRound, StagedTable};
use skein_model::ids::{Attempt, Run, TableName};
use skein_model::pages::PageRef;
use skein_model::plan::{Plan, SqlCheck};
use skein_model::problem::Problem;
use skein_model::witness::{Answer, Facts};

pub use findings::{CheckFindings, KnownFiles, earlier_verdicts};
pub use tasks::CheckTasks;

/// The document of a validation with check batches.
#[derive(Debug, Serialize, Deserialize)]
pub struct CheckPlan {
    /// The hand-out that made it, so that no two validations share a document. The key marks the document as
    /// [transient](crate::index::is_transient_document).
    #[serde(rename = "follow")]
    pub made_by: (Run, Attempt),
    /// The run's plan without its files.
    pub rules: Plan,
    /// One page with the task of each batch of the first stage.
    pub tasks: Vec<PageRef>,
    /// The number of batches in the second stage, which counts distinct values.
    pub ranges: u32,
    /// The work that the validation need not repeat after the batches.
    pub prepared: Prepared,
}

/// The results of a validation's steps before its batches.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Prepared {
    /// The witness's answer, or the reason for going on without one.
    pub witness: Option<Result<Answer, Problem>>,
    /// The new tables that were staged.
    pub tables: Vec<(TableName, StagedTable)>,
    /// The snapshots that were staged.
    pub snapshots: Vec<StagedRound>,
}

impl Prepared {
    /// The metadata that was staged for the same table on the same base.
    #[must_use]
    pub fn answer_to(&self, request: &StageRequest) -> Option<StagedMetadata> {
        Some(match &request.base {
            Some(base) => self.snapshots.iter().find(|staged| staged.base == base.head)?.clone().into(),
            None => self.tables.iter().find(|(name, _)| *name == request.plan.target.name)?.1.clone().into(),
        })
    }

    /// The figures of the witness, if it has answered.
    pub fn answered_facts(&mut self) -> Option<&mut Facts> {
        Some(&mut self.witness.as_mut()?.as_mut().ok()?.facts)
    }
}

/// The document of a finished check batch.
#[derive(Debug, Serialize, Deserialize)]
pub struct CheckRecord {
    /// The key marks the document as [transient](crate::index::is_transient_document).
    #[serde(rename = "follow")]
    pub result: CheckResult,
}

/// The number of `count(distinct …)` in the checks. One that does not parse has none, and is reported when it is evaluated.
#[must_use]
pub fn distinct_counts(checks: &[SqlCheck]) -> usize {
    functions(checks).filter(|function| *function == AggregateFunction::CountDistinct).count()
}

/// Whether the checks have a `min` or a `max`. Their aggregates are then values of the table, and must not be stored.
#[must_use]
pub fn has_bounds(checks: &[SqlCheck]) -> bool {
    functions(checks).any(|function| matches!(function, AggregateFunction::Min | AggregateFunction::Max))
}

fn functions(checks: &[SqlCheck]) -> impl Iterator<Item = AggregateFunction> {
    let parsed = checks.iter().filter_map(|check| Expression::of_plan(&check.sql, Kind::Aggregate).ok());
    parsed.flat_map(|check| check.parts().aggregates).map(|aggregate| aggregate.function)
}
