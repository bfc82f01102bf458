//! Gives the rows of either side of a comparison the same columns and types.

use std::sync::Arc;

use arrow::array::RecordBatch;
use arrow::datatypes::{Field, Schema, SchemaRef};
use skein_engine_rows::dictionaries;
use skein_engine_rows::transform::TransformError;
use skein_engine_rows::transform::conform::{conform, position};
use skein_engine_rows::types::arrow_type;
use skein_model::plan::comparison::ComparedColumn;
use skein_model::types::NameIndex;

/// The compared columns of one side.
pub(super) struct Conformer<'a> {
    pub(super) schema: SchemaRef,
    columns: &'a [ComparedColumn],
    positions: Vec<usize>,
}

impl<'a> Conformer<'a> {
    /// For batches whose columns have these `names`.
    pub(super) fn new(columns: &'a [ComparedColumn], names: &[&str]) -> Result<Self, TransformError> {
        let fields: Vec<Field> =
            columns.iter().map(|one| Field::new(&one.name, arrow_type(&one.data_type), true)).collect();
        let names = NameIndex::of(names);
        let positions = columns.iter().map(|column| position(&names, &column.name)).collect::<Result<_, _>>()?;
        Ok(Self { schema: Arc::new(Schema::new(fields)), columns, positions })
    }

    pub(super) fn apply(&self, rows: &RecordBatch) -> Result<RecordBatch, TransformError> {
        let columns = self.columns.iter().zip(&self.positions);
        let columns = columns.map(|(column, at)| conform(&column.name, rows.column(*at), &column.data_type));
        dictionaries::batch(&self.schema, columns.collect::<Result<_, _>>()?, rows.num_rows())
            .map_err(|error| TransformError::Plan { why: error.to_string() })
    }
}
