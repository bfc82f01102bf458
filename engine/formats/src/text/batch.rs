//! The columns of a batch while its rows are added.

use arrow::array::{ArrayRef, RecordBatch};
use arrow::datatypes::SchemaRef;
use skein_engine_rows::dictionaries;
use skein_engine_rows::types::source_schema;
use skein_model::evidence::ColumnReading;
use skein_model::source::SourceColumn;

use super::TextAccount;
use super::columns::TextColumn;
use crate::schema::stray_bytes::count_in;

/// Collects one batch after another, and counts over all of them how values were read.
pub(crate) struct BatchBuilder {
    schema: SchemaRef,
    columns: Vec<TextColumn>,
    tallies: Vec<ColumnReading>,
    /// Rows of this batch whose line had bytes that are no characters.
    faulty_rows: Vec<usize>,
    rows: usize,
    pub(crate) account: TextAccount,
}

impl BatchBuilder {
    pub(crate) fn new(columns: &[SourceColumn]) -> Self {
        Self {
            schema: source_schema(columns),
            columns: columns.iter().map(|column| TextColumn::new(&column.data_type)).collect(),
            tallies: vec![ColumnReading::default(); columns.len()],
            faulty_rows: Vec::new(),
            rows: 0,
            account: TextAccount::default(),
        }
    }

    /// The columns with their names. A row adds one value to each.
    pub(crate) fn columns(&mut self) -> impl Iterator<Item = (&str, &mut TextColumn, &mut ColumnReading)> {
        let all = self.schema.fields().iter().zip(&mut self.columns).zip(&mut self.tallies);
        all.map(|((field, column), tally)| (field.name().as_str(), column, tally))
    }

    /// The column at `index`, with its tally.
    #[inline]
    pub(super) fn column(&mut self, index: usize) -> (&mut TextColumn, &mut ColumnReading) {
        (&mut self.columns[index], &mut self.tallies[index])
    }

    pub(crate) fn tallies(&self) -> Vec<ColumnReading> {
        let whole =
            |(tally, column): (&ColumnReading, &TextColumn)| ColumnReading { fields: column.fields(), ..tally.clone() };
        self.tallies.iter().zip(&self.columns).map(whole).collect()
    }

    /// Ends the row of a line, which `is_faulty` if it was decoded as a whole and had bytes that are no characters.
    #[inline]
    pub(super) fn end_line(&mut self, is_faulty: bool) {
        self.faulty_rows.extend(is_faulty.then_some(self.rows));
        self.rows += 1;
    }

    /// The `rows` that were added since the last batch; `None` at the end. A batch is empty if all its lines were set aside.
    pub(crate) fn finish(&mut self, rows: usize) -> Option<RecordBatch> {
        (rows > 0 || self.account.has_bad_lines()).then(|| self.take(rows))
    }

    /// The `rows` that were added since the last batch.
    pub(super) fn take(&mut self, rows: usize) -> RecordBatch {
        let arrays: Vec<ArrayRef> = self.columns.iter_mut().map(TextColumn::finish).collect();
        self.rows = 0;
        for row in self.faulty_rows.drain(..) {
            self.tallies.iter_mut().zip(&arrays).for_each(|(tally, array)| tally.replaced += count_in(array, row));
        }
        let batch = dictionaries::batch(&self.schema, arrays, rows);
        batch.expect("each column got one value a row, of the schema's type")
    }
}
