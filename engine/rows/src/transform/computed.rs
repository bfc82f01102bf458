//! Computes a column from an SQL expression of the plan.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, DictionaryArray, Int32Array, RecordBatch, StringArray, new_null_array};
use arrow::compute::{concat, take};
use arrow::datatypes::{DataType as ArrowType, Schema};
use skein_expr::Expression;

use crate::dictionaries;
use crate::expression::{EvaluationError, Evaluator, HashKeys};

/// An expression that is ready for batches.
#[derive(Debug)]
pub(super) struct Computed {
    evaluator: Evaluator,
    /// The position of its column, if it reads only one.
    only: Option<usize>,
    /// That column's last dictionary, and the results for its strings and then for null. There are none if one of them fails.
    known: Option<(StringArray, Option<ArrayRef>)>,
}

impl Computed {
    pub(super) fn new(
        expression: &Expression,
        source: &Schema,
        keys: HashKeys,
        is_strict: bool,
    ) -> Result<Self, String> {
        let only = match expression.columns().as_slice() {
            [column] => source.index_of(&column.name).ok(),
            _ => None,
        };
        Ok(Self {
            evaluator: Evaluator::of(expression, source.fields())?.with_keys(keys).strict(is_strict),
            only,
            known: None,
        })
    }

    /// The value of each row. Strings may keep a dictionary.
    pub(super) fn values(&mut self, batch: &RecordBatch) -> Result<ArrayRef, EvaluationError> {
        self.by_dictionary(batch).map_or_else(|| self.evaluator.values(batch.columns(), batch.num_rows(), None), Ok)
    }

    /// Computes each string of a dictionary once. A string that fails may be in no row, so only the rows can tell the error.
    fn by_dictionary(&mut self, batch: &RecordBatch) -> Option<ArrayRef> {
        let (keys, strings) = dictionaries::parts(batch.column(self.only?))?;
        if self.known.as_ref().is_none_or(|(known, _)| !dictionaries::is_same(known, strings)) {
            let mut columns = batch.columns().to_vec();
            columns[self.only?] = concat(&[strings, &new_null_array(&ArrowType::Utf8, 1)]).ok()?;
            self.known = Some((strings.clone(), self.evaluator.evaluate(&columns, strings.len() + 1).ok()));
        }
        let results = self.known.as_ref()?.1.as_ref()?;
        let of_strings = results.slice(0, strings.len());
        let keeps_nulls = keys.null_count() == 0 || results.is_null(strings.len());
        if keeps_nulls && of_strings.as_string_opt::<i32>().is_some_and(|strings| strings.null_count() == 0) {
            return Some(Arc::new(DictionaryArray::try_new(keys.clone(), of_strings).ok()?));
        }
        let of_null = i32::try_from(strings.len()).ok()?;
        take(results, &Int32Array::from_iter_values(keys.iter().map(|key| key.unwrap_or(of_null))), None).ok()
    }
}
