//! Sums the bytes of each column that the writer can carry, as far as the footers tell. The plan's note is made from them.

use std::sync::Arc;

use arrow::datatypes::{DataType as ArrowType, Field, Schema};
use skein_engine_formats::schema::file_schema::leaves;
use skein_engine_formats::tail::Tail;
use skein_engine_rows::encode::{Codec, FileFormat};
use skein_engine_rows::held::HeldColumn;
use skein_engine_rows::types::arrow_type;
use skein_model::inspection::{CarriableChunks, CarriableColumn};
use skein_model::source::SourceColumn;
use skein_model::types::DataType;

/// The carriable chunks of a table with these `columns`. They are found by name, so a renamed column of an Iceberg or Delta table is
/// left out.
pub(crate) fn chunks(columns: &[SourceColumn], tails: &[Tail]) -> CarriableChunks {
    if tails.iter().all(|tail| tail.chunks.carriable.is_empty()) {
        return CarriableChunks::default();
    }
    let all_bytes = tails.iter().map(|tail| tail.chunks.all).fold(0, u64::saturating_add);
    let mut found = CarriableChunks { all_bytes, columns: Vec::new() };
    let types: Vec<DataType> = columns.iter().map(|column| column.data_type.map_leaves(&in_iceberg)).collect();
    let field = |(column, data_type): (&SourceColumn, &DataType)| Field::new(&column.name, arrow_type(data_type), true);
    let schema = Arc::new(Schema::new(columns.iter().zip(&types).map(field).collect::<Vec<_>>()));
    // If a type has no form in Parquet, the planner refuses the table, or its rules replace that type.
    let Ok(format) = Codec::new(1).and_then(|codec| FileFormat::new(&schema, &codec, 0)) else { return found };
    for (column, (wanted, target_type)) in schema.fields().iter().zip(types).enumerate() {
        let of_tails = tails.iter().filter_map(|tail| bytes_for(&format, column, wanted, tail));
        let bytes = of_tails.fold(0, u64::saturating_add);
        if bytes > 0 {
            found.columns.push(CarriableColumn { name: wanted.name().clone(), target_type, bytes });
        }
    }
    found
}

fn in_iceberg(leaf: &DataType) -> DataType {
    match leaf {
        DataType::TinyInt | DataType::SmallInt => DataType::Int,
        DataType::Char { .. } | DataType::Varchar { .. } => DataType::String,
        other => other.clone(),
    }
}

/// The bytes of one kind of files that the format's `column`, which is `wanted`, can take.
fn bytes_for(format: &FileFormat, column: usize, wanted: &Field, tail: &Tail) -> Option<u64> {
    let [position] = tail.schema.positions(wanted.name())[..] else { return None };
    let bytes = *tail.chunks.carriable.get(position)?;
    let stored = tail.chunks.stored.as_ref()?.root_schema().get_fields().get(position)?;
    let held = HeldColumn { position, stored: Arc::clone(stored), leaves: Vec::new() };
    let decoded = leaves(&tail.schema.fields[position]).into_iter().map(without_zone);
    let keeps_values = decoded.eq(leaves(wanted).into_iter().map(without_zone));
    (keeps_values && format.can_carry(column, &held)).then_some(bytes)
}

/// Only a footer states the zone of a timestamp.
fn without_zone(leaf: &Field) -> ArrowType {
    match leaf.data_type() {
        ArrowType::Timestamp(unit, _) => ArrowType::Timestamp(*unit, None),
        other => other.clone(),
    }
}
