//! The columns of an ORC file with Iceberg's field ids, which are attributes of the file's types.

use std::sync::Arc;

use arrow::array::RecordBatch;
use arrow::datatypes::{DataType as ArrowType, Field, FieldRef, Fields};
use orc_rust::schema::{DataType as OrcType, NamedColumn};
use skein_engine_storage::files;

use super::stray_strings::StringBits;
use super::tail::{Opened, open};
use crate::parquet::by_id::{self, field_with_id};
use crate::schema::decoding::DecodeFailure;
use crate::schema::file_schema::FileSchema;
use crate::schema::odd_days::has_days_before_reform;
use crate::tail::{Shapes, Tail, UNEXPECTED_EVENTS};
use crate::watched::Watched;

pub(crate) fn tail(file: files::Opened, shapes: &mut Shapes) -> Result<Tail, DecodeFailure> {
    let opened = open(Watched::new(file), StringBits::All)?;
    let rows = opened.stripes.iter().map(|stripe| stripe.rows).collect();
    Ok(Tail::of_groups(rows, shapes.shared(schema(&opened)?), by_id::calendar()))
}

/// The file's columns with their ids. Unions stay unions, which fit no type of Iceberg.
pub(super) fn schema(opened: &Opened) -> Result<FileSchema, DecodeFailure> {
    if opened.events.is_some() {
        return Err(DecodeFailure::unsupported(UNEXPECTED_EVENTS));
    }
    let columns = opened.builder.file_metadata().root_data_type().children();
    Ok(FileSchema::new(with_ids(&opened.stored, columns.iter().map(NamedColumn::data_type), &opened.field_ids)))
}

fn with_ids<'a>(fields: &Fields, types: impl IntoIterator<Item = &'a OrcType>, ids: &[Option<i32>]) -> Fields {
    fields.iter().zip(types).map(|(field, stored)| with_id(field, stored, ids)).collect()
}

fn with_id(field: &Field, stored: &OrcType, ids: &[Option<i32>]) -> FieldRef {
    let data_type = match (field.data_type(), stored) {
        (ArrowType::Struct(fields), OrcType::Struct { children, .. }) => {
            ArrowType::Struct(with_ids(fields, children.iter().map(NamedColumn::data_type), ids))
        }
        (ArrowType::List(element), OrcType::List { child, .. }) => ArrowType::List(with_id(element, child, ids)),
        (ArrowType::Map(entries, sorted), OrcType::Map { key, value, .. }) => {
            let ArrowType::Struct(parts) = entries.data_type() else { unreachable!("a map's entries are structs") };
            let parts = ArrowType::Struct(with_ids(parts, [&**key, &**value], ids));
            ArrowType::Map(Arc::new(Field::clone(entries).with_data_type(parts)), *sorted)
        }
        (other, _) => other.clone(),
    };
    field_with_id(field.name(), data_type, ids.get(stored.column_index()).copied().flatten())
}

/// For a file that names the proleptic calendar. ORC's Java library converts its old days to the Julian calendar, and
/// Iceberg does not convert them back.
pub(super) fn refuse_old_days(batch: &RecordBatch) -> Result<(), DecodeFailure> {
    match batch.columns().iter().position(|column| has_days_before_reform(column.as_ref())) {
        None => Ok(()),
        Some(position) => Err(DecodeFailure::Value(format!(
            "column {:?} has a value before 1582-10-15 in an ORC file of the proleptic calendar, which Iceberg's Java \
             readers show on another day than it is stored; let the file's writer rewrite it as Parquet",
            batch.schema_ref().field(position).name()
        ))),
    }
}
