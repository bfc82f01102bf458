//! The row filter: an SQL expression of the policy, compiled once and applied to batches.

use std::sync::Arc;

use arrow::array::{Array, AsArray, BooleanArray, RecordBatch};
use arrow::compute::prep_null_mask_filter;
use arrow::datatypes::SchemaRef;
use skein_expr::{Expression, Kind};
use skein_model::types::DataType;

use super::error::TransformError;
use super::{BrokenRows, find_broken, without};
use crate::expression::Evaluator;

/// An expression that says which rows are kept.
#[derive(Debug, Clone)]
pub struct RowFilter {
    rule: String,
    condition: Arc<Evaluator>,
}

impl RowFilter {
    /// Compiles `sql` over the columns of `schema`; `rule` names it in errors. Failed conversions give null, as in Hive.
    ///
    /// # Errors
    /// It is no boolean expression over these columns.
    pub fn new(rule: &str, sql: &str, schema: &SchemaRef) -> Result<Self, TransformError> {
        Self::compile(rule, sql, schema, false)
    }

    pub(super) fn compile(rule: &str, sql: &str, schema: &SchemaRef, is_strict: bool) -> Result<Self, TransformError> {
        let refused = |why: String| TransformError::of_expression(rule.to_owned(), None, why.into());
        let expression = Expression::of_plan(sql, Kind::Row).map_err(|errors| refused(errors.to_string()))?;
        let condition = Evaluator::of(&expression, schema.fields()).map_err(refused)?.strict(is_strict);
        match condition.data_type() {
            DataType::Boolean => Ok(Self { rule: rule.to_owned(), condition: Arc::new(condition) }),
            other => Err(refused(format!("its value is {other}, not true or false"))),
        }
    }

    /// Which rows of `batch` are kept: true where the expression is true, false where it is false or null.
    ///
    /// # Errors
    /// The expression fails on a row; the error says on which.
    pub fn mask(&self, batch: &RecordBatch) -> Result<BooleanArray, TransformError> {
        let (mask, mut broken) = self.sort_out(batch, 1)?;
        broken.pop_first().map_or(Ok(mask), |(_, error)| Err(error))
    }

    /// The rows that are kept, and those on which the expression fails. The search may end once it has found `most` of these; no
    /// row is then kept.
    ///
    /// # Errors
    /// The expression fails on the batch as a whole.
    pub fn sort_out(&self, batch: &RecordBatch, most: usize) -> Result<(BooleanArray, BrokenRows), TransformError> {
        let mut found = BrokenRows::new();
        if let Ok(mask) = self.evaluate(batch) {
            return Ok((mask, found));
        }
        find_broken(batch, 0, most, &mut |rows: &RecordBatch| self.evaluate(rows), &mut found)?;
        let mut mask = vec![false; batch.num_rows()];
        if found.len() < most {
            let sound = (0..batch.num_rows()).filter(|row| !found.contains_key(row));
            for (row, is_kept) in sound.zip(self.evaluate(&without(batch, &found)?)?.values()) {
                mask[row] = is_kept;
            }
        }
        Ok((mask.into(), found))
    }

    fn evaluate(&self, batch: &RecordBatch) -> Result<BooleanArray, TransformError> {
        let values = self.condition.values(batch.columns(), batch.num_rows(), Some(true));
        let values = values.map_err(|error| TransformError::of_expression(self.rule.clone(), None, error))?;
        let mask = values.as_boolean();
        Ok(if mask.null_count() == 0 { mask.clone() } else { prep_null_mask_filter(mask) })
    }
}
