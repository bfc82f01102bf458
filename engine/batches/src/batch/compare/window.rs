//! Selects the rows of a compared table that belong to the source's window. The table may be partitioned in any way, so its files
//! can have rows on both sides of the border.

use arrow::array::{AsArray, RecordBatch};
use arrow::compute::filter_record_batch;
use skein_engine_rows::dictionaries;
use skein_engine_rows::expression::Evaluator;
use skein_expr::window::window_condition;
use skein_model::data_plane::Failure;
use skein_model::plan::PlanSource;
use skein_model::source::window_problem;

use super::sums::broken;

pub(super) struct WindowRows {
    /// The positions of the columns that the condition reads.
    positions: Vec<usize>,
    /// Absent without a window.
    condition: Option<Evaluator>,
}

impl WindowRows {
    pub(super) fn of(table: &PlanSource) -> Result<Self, Failure> {
        Ok(match window_condition(table).map_err(Failure::permanent)? {
            Some(window) => Self { positions: window.positions, condition: Some(Evaluator::new(window.term)) },
            None => Self { positions: Vec::new(), condition: None },
        })
    }

    /// The rows for which the condition is true.
    pub(super) fn select(&self, rows: RecordBatch) -> Result<RecordBatch, Failure> {
        let Some(condition) = &self.condition else { return Ok(rows) };
        let columns = self.positions.iter().map(|position| dictionaries::unpack(rows.column(*position)));
        let columns = columns.collect::<Result<Vec<_>, _>>().map_err(broken)?;
        // The error can quote a value, and the table may lack the policy's masks.
        let verdicts = condition.evaluate(&columns, rows.num_rows()).map_err(|_| {
            let why = "it has no certain result for a row of the compared table";
            Failure::permanent(window_problem(why, "compare the column with a constant of its own type"))
        })?;
        filter_record_batch(&rows, verdicts.as_boolean()).map_err(broken)
    }
}
