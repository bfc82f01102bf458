//! Gives the rows of one merged table the columns of the union: found by name, widened, and null where the table lacks them.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, ListArray, MapArray, RecordBatch, StructArray, new_null_array};
use arrow::compute::{CastOptions, cast_with_options};
use arrow::datatypes::{DataType as ArrowType, Fields};
use arrow::error::ArrowError;
use skein_engine_formats::schema::adapter::exact_cast;
use skein_engine_rows::dictionaries::{self, fitted, fitted_all};
use skein_engine_rows::types::source_schema;
use skein_engine_storage::failure::of_error;
use skein_model::data_plane::Failure;
use skein_model::plan::Plan;
use skein_model::problem::Code;
use skein_model::types::NameIndex;

pub(super) fn united(batch: &RecordBatch, plan: &Plan) -> Result<RecordBatch, Failure> {
    let schema = source_schema(&plan.source.columns);
    by_name(batch.schema_ref().fields(), batch.columns(), schema.fields(), batch.num_rows())
        .and_then(|columns| dictionaries::batch(&schema, columns, batch.num_rows()))
        .map_err(|error| {
            of_error(
                "widening the columns of a merged table",
                &plan.target.name.to_string(),
                &error,
                Code::ValueInvalid,
            )
        })
}

fn by_name(fields: &Fields, columns: &[ArrayRef], wanted: &Fields, rows: usize) -> Result<Vec<ArrayRef>, ArrowError> {
    let names = NameIndex::of(fields.iter().map(|field| field.name()));
    let one = |field: &Arc<arrow::datatypes::Field>| match names.position(field.name()) {
        Some(position) => widened(&columns[position], field.data_type()),
        None => Ok(new_null_array(field.data_type(), rows)),
    };
    wanted.iter().map(one).collect()
}

fn widened(array: &ArrayRef, to: &ArrowType) -> Result<ArrayRef, ArrowError> {
    Ok(match (array.data_type(), to) {
        (from, to) if from == to => array.clone(),
        (ArrowType::Dictionary(..), ArrowType::Utf8) => array.clone(),
        // A table without values has no say in the type.
        _ if array.null_count() == array.len() => new_null_array(to, array.len()),
        (ArrowType::Struct(own), ArrowType::Struct(fields)) => {
            let columns = by_name(own, array.as_struct().columns(), fields, array.len())?;
            Arc::new(StructArray::try_new(fitted_all(fields, &columns), columns, array.nulls().cloned())?)
        }
        (ArrowType::List(_), ArrowType::List(element)) => {
            let (_, offsets, values, nulls) = array.as_list::<i32>().clone().into_parts();
            let values = widened(&values, element.data_type())?;
            Arc::new(ListArray::try_new(fitted(element, &values), offsets, values, nulls)?)
        }
        (ArrowType::Map(..), ArrowType::Map(field, sorted)) => {
            let (_, offsets, entries, nulls, _) = array.as_map().clone().into_parts();
            let entries = widened(&(Arc::new(entries) as ArrayRef), field.data_type())?.as_struct().clone();
            Arc::new(MapArray::try_new(fitted(field, &entries), offsets, entries, nulls, *sorted)?)
        }
        (from, to) if from.is_numeric() && to.is_numeric() => exact_cast(array, to)?,
        _ => cast_with_options(array, to, &CastOptions { safe: false, ..CastOptions::default() })?,
    })
}
