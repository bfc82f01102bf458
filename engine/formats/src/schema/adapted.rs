//! The described columns of a file whose columns have names: where each is found, and what is done to it.
//!
//! In: described columns, a file's columns. Out: record batches of the described types. Not here: each conversion
//! (`adapter`).

use std::collections::BTreeMap;

use arrow::array::{Array, ArrayRef, RecordBatch, UInt32Array, new_null_array};
use arrow::compute::take;
use arrow::datatypes::SchemaRef;
use arrow::error::ArrowError;
use skein_engine_rows::dictionaries;
use skein_engine_rows::types::source_schema;
use skein_model::evidence::ColumnReading;
use skein_model::source::SourceColumn;

use super::adapter::{Adapter, RowsContext};
use super::calendar::WriterCalendar;
use super::decoding::{DecodeFailure, values};
use super::file_schema::FileSchema;
use super::odd_days::OddDays;
use super::partitions::constant;
use super::reading::Reading;
use crate::repeated_names::TableNames;

/// How one described column is made.
struct Column {
    name: String,
    /// Position among the columns that are read, and what is done to them; `None` where the file has no such column.
    found: Option<(usize, Adapter)>,
    /// One row with the value that stands where the file has no such column; null without one.
    absent: Option<ArrayRef>,
}

/// Makes the described columns of a file's.
pub struct Adapted {
    schema: SchemaRef,
    columns: Vec<Column>,
    /// For each column that is read, the described columns that are made of it.
    uses: Vec<Vec<usize>>,
    /// Values that are not shown as the file has them, column by column.
    unparsable: Vec<ColumnReading>,
    odd_days: OddDays,
    /// Present if values are compared with those that are stored: whether all have been the same so far.
    pub(crate) is_as_stored: Option<bool>,
}

impl Adapted {
    /// Finds `columns` in `file`, which has them under their names; also tells the positions in the file that must be read, ascending.
    pub fn find(
        columns: &[SourceColumn],
        file: &FileSchema,
        calendar: &WriterCalendar,
        reading: Reading<'_>,
    ) -> Result<(Self, Vec<usize>), DecodeFailure> {
        let names = TableNames::of_columns(columns.iter().map(|column| (column.name.as_str(), &column.data_type)));
        let file = &file.with_fields(names.with_suffixes(&file.fields));
        let mut found = Vec::with_capacity(columns.len());
        for column in columns {
            let position = match file.positions(&column.name).as_slice() {
                [] => None,
                [position] => Some(*position),
                // The other spellings belong to columns that this reader leaves out.
                several => {
                    let exact = several.iter().copied().find(|position| *file.fields[*position].name() == column.name);
                    let why = || format!("column {:?} is there twice when case does not count", column.name);
                    Some(exact.ok_or_else(|| DecodeFailure::Conflict(why()))?)
                }
            };
            found.push(position);
        }
        let mut positions: Vec<usize> = found.iter().flatten().copied().collect();
        positions.sort_unstable();
        positions.dedup();
        let adapted = columns.iter().zip(found).map(|(column, position)| {
            let adapted = position.map(|position| {
                let context =
                    RowsContext::of_column(&column.name, file.has_int96[position], calendar, reading.within());
                let adapter = Adapter::plan(file.fields[position].data_type(), &column.data_type, &context)
                    .map_err(|why| DecodeFailure::Conflict(format!("column {:?}: {why}", column.name)))?;
                let index = positions.binary_search(&position).expect("the position was collected above");
                Ok::<_, DecodeFailure>((index, adapter))
            });
            Ok(Column { name: column.name.clone(), found: adapted.transpose()?, absent: None })
        });
        let columns_found = adapted.collect::<Result<Vec<_>, DecodeFailure>>()?;
        let mut uses = vec![Vec::new(); positions.len()];
        for (number, column) in columns_found.iter().enumerate() {
            if let Some((index, _)) = &column.found {
                uses[*index].push(number);
            }
        }
        let unparsable = vec![ColumnReading::default(); columns.len()];
        let adapted = Self {
            schema: source_schema(columns),
            columns: columns_found,
            uses,
            unparsable,
            odd_days: reading.odd_days,
            is_as_stored: None,
        };
        Ok((adapted, positions))
    }

    /// Files that lack a column have the value that `defaults` has for it, as text.
    pub(crate) fn with_defaults(
        mut self,
        columns: &[SourceColumn],
        defaults: &BTreeMap<String, String>,
    ) -> Result<Self, DecodeFailure> {
        for (made, column) in self.columns.iter_mut().zip(columns).filter(|(made, _)| made.found.is_none()) {
            let Some(text) = defaults.get(&column.name) else { continue };
            let value = constant(Some(text), &column.data_type, 1).ok_or_else(|| {
                let why = format!("column {:?}: its default {text:?} is not a valid {}", column.name, column.data_type);
                DecodeFailure::Conflict(why)
            })?;
            made.absent = Some(value);
        }
        Ok(self)
    }

    /// The columns that the file lacks.
    pub fn missing(&self) -> Vec<String> {
        self.columns.iter().filter(|column| column.found.is_none()).map(|column| column.name.clone()).collect()
    }

    /// Values so far that are not shown as the file has them, column by column.
    pub fn unparsable(&self) -> &[ColumnReading] {
        &self.unparsable
    }

    /// Counts values that the decoder changed in the column at `index` of those that are read.
    pub(crate) fn count_changed(&mut self, index: usize, changed: &ColumnReading) {
        if let Some(column) = self.column_of(index) {
            self.unparsable[column].merge(changed);
        }
    }

    /// The described column that is made of the one at `index` of those that are read.
    pub(crate) fn column_of(&self, index: usize) -> Option<usize> {
        self.uses.get(index)?.first().copied()
    }

    /// The name of that column.
    pub(crate) fn name_of(&self, index: usize) -> Option<String> {
        Some(self.columns[self.column_of(index)?].name.clone())
    }

    /// Whether all strings in the column at `index` of those that are read are passed on as they are.
    pub(crate) fn keeps_strings(&self, index: usize) -> bool {
        let mut found = self.uses[index].iter().filter_map(|column| self.columns[*column].found.as_ref());
        found.all(|(_, adapter)| adapter.keeps_strings())
    }

    /// The described columns of `batch`, which has the file's columns at the positions that were asked for.
    pub fn apply(&mut self, batch: &RecordBatch) -> Result<RecordBatch, DecodeFailure> {
        let rows = batch.num_rows();
        let mut arrays: Vec<ArrayRef> = Vec::with_capacity(self.columns.len());
        for (index, column) in self.columns.iter().enumerate() {
            let array = match (&column.found, &column.absent) {
                (Some((position, adapter)), _) => adapter.apply(batch.column(*position), &mut self.unparsable[index]),
                (None, Some(value)) => take(value, &UInt32Array::from(vec![0; rows]), None),
                (None, None) => Ok(new_null_array(self.schema.field(index).data_type(), rows)),
            };
            let array =
                array.map_err(|error| DecodeFailure::Value(format!("column {:?}: {}", column.name, plain(error))))?;
            if let Some((position, _)) = &column.found {
                self.unparsable[index].fitting += values(&array);
                self.is_as_stored = self.is_as_stored.map(|so_far| so_far && is_same(batch.column(*position), &array));
            }
            arrays.push(array);
        }
        let shown = dictionaries::batch(&self.schema, arrays, rows)?;
        self.odd_days.refuse(&shown)?;
        Ok(shown)
    }
}

/// Whether the values are the stored ones, perhaps in a wider type or with other labels.
fn is_same(stored: &ArrayRef, shown: &ArrayRef) -> bool {
    let strict = arrow::compute::CastOptions { safe: false, ..Default::default() };
    std::sync::Arc::ptr_eq(stored, shown)
        || arrow::compute::cast_with_options(stored, shown.data_type(), &strict).is_ok_and(|stored| *stored == **shown)
}

/// An Arrow error's text without its kind.
pub fn plain(error: ArrowError) -> String {
    match error {
        ArrowError::CastError(why) | ArrowError::ComputeError(why) | ArrowError::InvalidArgumentError(why) => why,
        // Its text has the operands.
        ArrowError::ArithmeticOverflow(_) => "a value overflows its type".to_owned(),
        other => other.to_string(),
    }
}
