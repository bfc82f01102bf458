//! What happens to rows between source and target: the plan's rules and columns as operations on Arrow batches.
//!
//! In: a plan, batches in the source's schema. Out: masks of rows that the filter keeps, batches in the target's
//! schema. Holds: [`Transform`]. Not here: which rows are duplicates (`batch`), how files are read and written.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, RecordBatch, StringArray};
use arrow::datatypes::{DataType as ArrowType, Field, Schema, SchemaRef};
use arrow::error::ArrowError;
use skein_model::plan::{Conversion, Origin, Plan, Rule, TargetColumn};

use crate::dictionaries;
use crate::types::{arrow_type, source_schema};

mod cast;
mod error;
mod filter;
#[cfg(test)]
mod tests;

pub use error::TransformError;
pub use filter::RowFilter;

/// A plan's columns and filter, ready to be applied to batches. Cheap to use, dear to make: keep it for a batch of the plan.
#[derive(Debug)]
pub struct Transform {
    source: SchemaRef,
    target: SchemaRef,
    steps: Vec<ColumnTransform>,
    filter: Option<(String, RowFilter)>,
}

/// How one target column is made.
#[derive(Debug)]
enum ColumnTransform {
    /// The source column as it is.
    Take(usize),
    /// The source column in a type that holds every value of its own.
    Widen(usize),
    /// The source column in a type that may not hold every value.
    Cast(usize),
    /// The source column without spaces at the end.
    Trim(usize),
    /// One value for all rows: a single row, and as many as the longest batch had.
    Constant { one: ArrayRef, repeated: ArrayRef },
}

impl Transform {
    /// Prepares what `plan` does to rows.
    ///
    /// # Errors
    /// A constant does not fit its type, no cast exists between two types, the filter is no expression over the
    /// source's columns, or a column that the plan names does not exist.
    pub fn new(plan: &Plan) -> Result<Self, TransformError> {
        let source = source_schema(&plan.source.columns);
        let fields: Vec<Field> =
            plan.target.columns.iter().map(|c| Field::new(&c.name, arrow_type(&c.data_type), true)).collect();
        let target = Arc::new(Schema::new(fields));
        let steps =
            plan.target.columns.iter().map(|column| ColumnTransform::new(column, &source)).collect::<Result<_, _>>()?;
        let mut filter = None;
        for rule in &plan.rules {
            if let Rule::Filter { sql } = &rule.rule {
                if filter.is_some() {
                    return Err(TransformError::Plan { why: "it has two filters".to_owned() });
                }
                filter = Some((rule.id.clone(), RowFilter::new(&rule.id, sql, &source)?));
            }
        }
        Ok(Self { source, target, steps, filter })
    }

    /// The schema of what goes in.
    #[must_use]
    pub fn source_schema(&self) -> &SchemaRef {
        &self.source
    }

    /// The schema of what comes out; without field ids.
    #[must_use]
    pub fn target_schema(&self) -> &SchemaRef {
        &self.target
    }

    /// The plan's filter with the id of its rule.
    #[must_use]
    pub fn filter(&self) -> Option<(&str, &RowFilter)> {
        self.filter.as_ref().map(|(id, filter)| (id.as_str(), filter))
    }

    /// The target's rows of `batch`, in the same order. If `batch` has a text column with a dictionary, the result may have some too.
    ///
    /// # Errors
    /// A value cannot be cast; the error says which, by its index in `batch`.
    pub fn apply(&mut self, batch: &RecordBatch) -> Result<RecordBatch, TransformError> {
        let rows = batch.num_rows();
        let has_dictionaries = batch.columns().iter().any(|column| dictionaries::parts(column).is_some());
        let plain = |index: usize| dictionaries::unpack(batch.column(index)).map_err(broken);
        let mut columns = Vec::with_capacity(self.steps.len());
        for (position, step) in self.steps.iter_mut().enumerate() {
            let field = self.target.field(position);
            columns.push(match step {
                ColumnTransform::Take(index) => Arc::clone(batch.column(*index)),
                ColumnTransform::Widen(index) => cast::widen(field, &plain(*index)?)?,
                ColumnTransform::Cast(index) => cast::cast(field, &plain(*index)?)?,
                ColumnTransform::Trim(index) => cast::trim(field, &plain(*index)?)?,
                ColumnTransform::Constant { one, repeated } => {
                    if repeated.len() < rows || (!has_dictionaries && repeated.data_type() != one.data_type()) {
                        let keyed = has_dictionaries.then(|| dictionaries::repeated(one, rows)).flatten();
                        *repeated = keyed.map_or_else(|| repeat(field, one, rows), Ok)?;
                    }
                    repeated.slice(0, rows)
                }
            });
        }
        dictionaries::batch(&self.target, columns, rows).map_err(broken)
    }
}

impl ColumnTransform {
    fn new(column: &TargetColumn, source: &Schema) -> Result<Self, TransformError> {
        let to = arrow_type(&column.data_type);
        let field = Field::new(&column.name, to.clone(), true);
        let name = match &column.origin {
            Origin::Constant { value } => {
                let one = constant(&field, value.as_deref())?;
                return Ok(Self::Constant { repeated: one.slice(0, 0), one });
            }
            Origin::Source { column } => column,
        };
        let index = source
            .index_of(name)
            .map_err(|_| TransformError::Plan { why: format!("the source has no column {name}") })?;
        let from = source.field(index).data_type();
        let no_cast = || TransformError::NoCast { column: column.name.clone(), from: from.clone(), to: to.clone() };
        match &column.conversion {
            Conversion::TrimPadding if *from == ArrowType::Utf8 && to == ArrowType::Utf8 => Ok(Self::Trim(index)),
            Conversion::TrimPadding => Err(no_cast()),
            Conversion::Add => Err(TransformError::Plan { why: format!("column {name} is both new and the source's") }),
            _ if *from == to => Ok(Self::Take(index)),
            _ if !arrow::compute::can_cast_types(from, &to) => Err(no_cast()),
            Conversion::Same | Conversion::Widen => Ok(Self::Widen(index)),
            Conversion::Cast { .. } => Ok(Self::Cast(index)),
        }
    }
}

fn broken(error: ArrowError) -> TransformError {
    TransformError::Plan { why: error.to_string() }
}

/// The value as an array of one row.
fn constant(field: &Field, value: Option<&str>) -> Result<ArrayRef, TransformError> {
    let text: ArrayRef = Arc::new(StringArray::from(vec![value]));
    Ok(match field.data_type() {
        ArrowType::Utf8 => text,
        to if value.is_none() => arrow::array::new_null_array(to, 1),
        _ => cast::cast(field, &text)?,
    })
}

/// The first value of `one`, `rows` times.
fn repeat(field: &Field, one: &ArrayRef, rows: usize) -> Result<ArrayRef, TransformError> {
    let first = arrow::array::UInt32Array::from(vec![0; rows]);
    arrow::compute::take(one, &first, None)
        .map_err(|error| TransformError::Plan { why: format!("column {}: {error}", field.name()) })
}
