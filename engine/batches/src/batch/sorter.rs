//! The order of rows within a data file.
//!
//! Values compare as Iceberg has it (table specification, "Sort orders"): texts and binaries by their bytes, -0.0 before 0.0, NaN
//! behind all numbers.

use arrow::array::{ArrayRef, RecordBatch, UInt32Array};
use arrow::compute::{SortColumn, SortOptions, concat_batches, lexsort_to_indices, take_record_batch};
use arrow::error::ArrowError;
use arrow::row::{RowConverter, Rows, SortField};
use skein_engine_catalogs::iceberg::transform::with_one_nan;
use skein_engine_rows::dictionaries::unpack;
use skein_model::plan::PlanTarget;

/// Rows of a piece that is taken out at once: the whole would be in memory a third time.
const PIECE_ROWS: usize = 8_192;

/// Sorts rows.
#[derive(Debug)]
pub(crate) struct Sorter {
    /// Position of each term's column, and how it compares.
    terms: Vec<(usize, SortOptions)>,
}

impl Sorter {
    /// What sorts the rows of `target`; none where they stay as they come.
    pub(crate) fn of(target: &PlanTarget) -> Option<Self> {
        let terms = target.sort.iter().filter_map(|order| {
            let position = target.columns.iter().position(|column| column.name == order.column)?;
            Some((position, SortOptions { descending: order.descending, nulls_first: order.nulls_first }))
        });
        let terms: Vec<_> = terms.collect();
        (!terms.is_empty()).then_some(Self { terms })
    }

    /// The rows of `batches` in order, in pieces.
    pub(crate) fn sorted(
        &self,
        batches: Vec<RecordBatch>,
    ) -> Result<impl Iterator<Item = Result<RecordBatch, ArrowError>> + use<>, ArrowError> {
        let schema =
            batches.first().map(RecordBatch::schema).unwrap_or_else(|| arrow::datatypes::Schema::empty().into());
        let all = concat_batches(&schema, &batches)?;
        drop(batches);
        let order = self.order(&all)?;
        let starts = (0..order.len()).step_by(PIECE_ROWS);
        Ok(starts.map(move |start| {
            let piece = order.slice(start, PIECE_ROWS.min(order.len() - start));
            take_record_batch(&all, &piece)
        }))
    }

    /// For each row, bytes that compare in the plan's order.
    pub(crate) fn keys(&self, rows: &RecordBatch) -> Result<Rows, ArrowError> {
        let columns = self.terms.iter().map(|(position, _)| Ok(with_one_nan(&unpack(rows.column(*position))?)));
        let columns: Vec<ArrayRef> = columns.collect::<Result<_, ArrowError>>()?;
        let fields = columns.iter().zip(&self.terms);
        let fields =
            fields.map(|(column, (_, options))| SortField::new_with_options(column.data_type().clone(), *options));
        RowConverter::new(fields.collect())?.convert_columns(&columns)
    }

    fn order(&self, rows: &RecordBatch) -> Result<UInt32Array, ArrowError> {
        let columns: Vec<SortColumn> = self
            .terms
            .iter()
            .map(|(position, options)| SortColumn {
                values: with_one_nan(rows.column(*position)),
                options: Some(*options),
            })
            .collect();
        lexsort_to_indices(&columns, None)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use arrow::array::Float64Array;

    use super::*;

    #[test]
    fn a_negative_nan_follows_all_numbers() {
        let values: ArrayRef = Arc::new(Float64Array::from(vec![-f64::NAN, f64::INFINITY, -1.0]));
        let rows = RecordBatch::try_from_iter([("value", values)]).unwrap();
        let sorter = Sorter { terms: vec![(0, SortOptions::default())] };
        assert_eq!(sorter.order(&rows).unwrap().values(), &[2, 1, 0]);
        let keys = sorter.keys(&rows).unwrap();
        assert!(keys.row(0) > keys.row(1));
    }
}
