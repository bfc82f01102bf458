//! Checks that the rows of a compared table's file belong to the partition that its manifest gives. Readers skip files by
//! their partitions, so a query can miss a row that is listed in another one.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, RecordBatch, StructArray};
use arrow::compute::{is_null, nullif};
use arrow::datatypes::DataType as ArrowType;
use arrow::error::ArrowError;
use iceberg::spec::{Literal, PrimitiveLiteral, PrimitiveType};
use skein_engine_catalogs::iceberg::{transform, value};
use skein_engine_formats::schema::decoding::{DecodeFailure, guarded};
use skein_engine_rows::dictionaries;
use skein_engine_sources::exact_partition_label;
use skein_model::data_plane::{DamagedFile, Failure};
use skein_model::partitioning::PartitionField;
use skein_model::plan::Plan;
use skein_model::plan::comparison::PlannedComparison;
use skein_model::shown;

use super::sums::broken;
use super::sums::is_constant;

/// The finding for the table's file at `position`, if one of these `rows` of it belongs to another partition.
pub(super) fn wrong_partition(
    plan: &Plan,
    planned: &PlannedComparison,
    position: u32,
    rows: &RecordBatch,
) -> Result<Option<DamagedFile>, Failure> {
    if rows.num_rows() == 0 {
        return Ok(None);
    }
    let file = planned.table.files.at(position as usize);
    let spec = planned.other_specs.iter().find(|spec| spec.files.contains(position));
    let rows = StructArray::from(rows.clone());
    let mut labels = file.partition.iter().flatten();
    for field in spec.map_or(&planned.table_partitioning, |spec| &spec.fields) {
        let prefix = format!("{}=", field.name);
        // A plan of release 0.5 does not list the files of other specs.
        let Some(label) = labels.find(|label| label.starts_with(&prefix)) else { continue };
        let spelt_null = spec.and_then(|spec| spec.spelt_null.iter().find(|label| label.starts_with(&prefix)));
        let is_listed_as_null = *label == exact_partition_label(&field.name, None, None) && spelt_null.is_none();
        let label = spelt_null.unwrap_or(label);
        let values = partition_values(field, &rows).map_err(broken)?;
        if is_constant(&values)
            && values.is_null(0) == is_listed_as_null
            && first_label(&field.name, &values).as_ref() == Some(label)
        {
            continue;
        }
        let listed = &label[prefix.len()..];
        let listed = if plan.masking.hidden.is_empty() { listed.to_owned() } else { shown::form(listed) };
        let name = file.path.rsplit('/').next().unwrap_or(&file.path);
        let why =
            format!("the table lists {name} in this partition, and its rows have other values of {}", field.column);
        return Ok(Some(DamagedFile { partition: prefix + &listed, why, location: None }));
    }
    Ok(None)
}

/// The field's value for each row, or only for the first if its column is constant.
fn partition_values(field: &PartitionField, rows: &StructArray) -> Result<ArrayRef, ArrowError> {
    let missing = || ArrowError::SchemaError(format!("the table has no column {}", field.column));
    let mut column = column_at(rows, &field.column)?.ok_or_else(missing)?;
    if is_constant(&column) {
        column = column.slice(0, 1);
    }
    transform::apply(field.transform, &dictionaries::unpack(&column)?)
}

/// The column or nested field with this full name. A field of a null struct is null.
pub(super) fn column_at(parent: &StructArray, path: &str) -> Result<Option<ArrayRef>, ArrowError> {
    for (field, column) in parent.fields().iter().zip(parent.columns()) {
        if field.name() == path {
            return Ok(Some(Arc::clone(column)));
        }
        if let Some(inner) = column.as_struct_opt()
            && let Some(rest) = path.strip_prefix(&format!("{}.", field.name()))
            && let Some(found) = column_at(inner, rest)?
        {
            return nullif(&dictionaries::unpack(&found)?, &is_null(inner)?).map(Some);
        }
    }
    Ok(None)
}

/// The label of the first value. `None` if it can have none, and so is not the listed one.
fn first_label(name: &str, values: &ArrayRef) -> Option<String> {
    let kind = match values.data_type() {
        ArrowType::Boolean => PrimitiveType::Boolean,
        ArrowType::Int32 => PrimitiveType::Int,
        ArrowType::Int64 => PrimitiveType::Long,
        ArrowType::Float32 => PrimitiveType::Float,
        ArrowType::Float64 => PrimitiveType::Double,
        ArrowType::Decimal128(precision, scale) => {
            PrimitiveType::Decimal { precision: u32::from(*precision), scale: u32::try_from(*scale).ok()? }
        }
        ArrowType::Utf8 => PrimitiveType::String,
        ArrowType::Binary => PrimitiveType::Binary,
        ArrowType::FixedSizeBinary(_) => PrimitiveType::Uuid,
        ArrowType::Date32 => PrimitiveType::Date,
        ArrowType::Time64(_) => PrimitiveType::Time,
        ArrowType::Timestamp(_, None) => PrimitiveType::Timestamp,
        ArrowType::Timestamp(_, Some(_)) => PrimitiveType::Timestamptz,
        _ => return None,
    };
    let first = match value::from_arrow(&kind, values, 0).ok()? {
        Some(PrimitiveLiteral::Binary(bytes)) if kind == PrimitiveType::Uuid => {
            Some(PrimitiveLiteral::UInt128(u128::from_be_bytes(bytes.try_into().ok()?)))
        }
        other => other,
    };
    let first = first.map(Literal::Primitive);
    guarded(|| Ok::<_, DecodeFailure>(exact_partition_label(name, first.as_ref(), Some(kind)))).ok()
}
