//! The row filter: an SQL expression of the policy, compiled once and applied to batches.

use std::sync::Arc;

use arrow::array::{Array, AsArray, BooleanArray, RecordBatch};
use arrow::compute::prep_null_mask_filter;
use arrow::datatypes::SchemaRef;
use skein_model::expr::{Expression, Kind};
use skein_model::types::DataType;

use super::error::TransformError;
use crate::expression::Evaluator;

/// An expression that says which rows are kept.
#[derive(Debug, Clone)]
pub struct RowFilter {
    rule: String,
    condition: Arc<Evaluator>,
    /// Whether errors must show no value.
    pub(super) is_hidden: bool,
}

impl RowFilter {
    /// Compiles `sql` over the columns of `schema`; `rule` names it in errors.
    ///
    /// # Errors
    /// It is no boolean expression over these columns.
    pub fn new(rule: &str, sql: &str, schema: &SchemaRef) -> Result<Self, TransformError> {
        let refused = |why: String| TransformError::Expression { rule: rule.to_owned(), column: None, why, row: None };
        let expression = Expression::of_plan(sql, Kind::Row).map_err(|errors| refused(errors.to_string()))?;
        let condition = Evaluator::of(&expression, schema.fields()).map_err(refused)?;
        match condition.data_type() {
            DataType::Boolean => Ok(Self { rule: rule.to_owned(), condition: Arc::new(condition), is_hidden: false }),
            other => Err(refused(format!("its value is {other}, not true or false"))),
        }
    }

    /// Which rows of `batch` are kept: true where the expression is true, false where it is false or null.
    ///
    /// # Errors
    /// The expression fails on a row (a text that Hive's versions read as different days); the error says on which.
    pub fn mask(&self, batch: &RecordBatch) -> Result<BooleanArray, TransformError> {
        self.evaluate(batch).map_err(|why| {
            // Only now one by one: it failed anyway.
            let row = (0..batch.num_rows()).find(|row| self.evaluate(&batch.slice(*row, 1)).is_err());
            let error = TransformError::Expression { rule: self.rule.clone(), column: None, why, row };
            if self.is_hidden { error.hidden() } else { error }
        })
    }

    fn evaluate(&self, batch: &RecordBatch) -> Result<BooleanArray, String> {
        let values = self.condition.evaluate(batch.columns(), batch.num_rows())?;
        let mask = values.as_boolean();
        Ok(if mask.null_count() == 0 { mask.clone() } else { prep_null_mask_filter(mask) })
    }
}
