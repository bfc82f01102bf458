//! The columns of an Avro file as Iceberg reads them: with field ids, with maps that are arrays of pairs, and without the aliases
//! and defaults of Avro. Values are decoded as they are stored, and `by_id` then finds and converts the table's columns.

use std::sync::Arc;

use arrow::datatypes::{DataType as ArrowType, Field as ArrowField, FieldRef, TimeUnit};
use skein_engine_rows::types::arrow_type;
use skein_engine_storage::files::Opened;
use skein_model::types::{DataType, StructField};

use super::blocks::rows;
use super::header::Header;
use super::resolve::same;
use super::steps::DecodeOp;
use super::types::{Meaning, Unit};
use crate::parquet::by_id::{self, field_with_id};
use crate::schema::avro_schema::{Field, Kind, Type};
use crate::schema::decoding::DecodeFailure;
use crate::schema::file_schema::FileSchema;
use crate::tail::{Shapes, Tail};

pub(crate) fn tail(file: Opened, shapes: &mut Shapes) -> Result<Tail, DecodeFailure> {
    Header::with(file, |watched, header| {
        let schema = shapes.shared(StoredRecord::of_file(&header)?.schema());
        Ok(Tail { rows: rows(watched, &header)?, ..Tail::of_groups(Vec::new(), schema, by_id::calendar()) })
    })
}

/// The fields of a record. Those of the type `null` take no bytes, and are left out.
#[derive(Default)]
pub(super) struct StoredRecord {
    /// The types in which they are decoded.
    pub(super) decoded: Vec<StructField>,
    with_ids: Vec<FieldRef>,
    steps: Vec<DecodeOp>,
}

impl StoredRecord {
    pub(super) fn of_file(header: &Header) -> Result<Self, DecodeFailure> {
        Self::of(Type::parse(&header.schema)?.fields()).map_err(DecodeFailure::Conflict)
    }

    fn of(fields: &[Field]) -> Result<Self, String> {
        let mut record = Self::default();
        for field in fields.iter().filter(|field| field.of.kind != Kind::Null) {
            let value = StoredValue::of(&field.of).map_err(|why| format!("field {:?}: {why}", field.name))?;
            record.decoded.push(StructField { name: field.name.clone(), data_type: value.decoded });
            record.with_ids.push(field_with_id(&field.name, value.with_ids, field.id));
            record.steps.push(value.step);
        }
        Ok(record)
    }

    pub(super) fn schema(&self) -> FileSchema {
        FileSchema::new(self.with_ids.clone().into())
    }

    /// Reads each field into the part that `part_of` gives for its position, or skips it.
    pub(super) fn step(&self, part_of: impl Fn(usize) -> Option<usize>) -> DecodeOp {
        let fields = self.steps.iter().enumerate().map(|(position, step)| (step.clone(), part_of(position)));
        DecodeOp::Record { fields: fields.collect(), absent: Vec::new() }
    }
}

struct StoredValue {
    decoded: DataType,
    with_ids: ArrowType,
    step: DecodeOp,
}

impl StoredValue {
    fn of(stored: &Type) -> Result<Self, String> {
        let unread = || format!("Iceberg's Java readers do not read the Avro type {}", stored.shown());
        let logical = stored.logical.as_ref().map_or("", |logical| logical.name.as_str());
        Ok(match (&stored.kind, logical) {
            (Kind::Union(branches), _) => {
                let value = Self::of(stored.only_branch().ok_or_else(unread)?)?;
                let step =
                    |branch: &Arc<Type>| if branch.kind == Kind::Null { DecodeOp::Null } else { value.step.clone() };
                let step = DecodeOp::Union(branches.iter().map(step).collect());
                Self { step, ..value }
            }
            (Kind::Record(record), _) => {
                let record = StoredRecord::of(&record.fields)?;
                let step = record.step(Some);
                Self {
                    decoded: DataType::Struct(record.decoded),
                    with_ids: ArrowType::Struct(record.with_ids.into()),
                    step,
                }
            }
            (Kind::Array(pair), "map") => {
                let [key, value] = pair.fields() else { return Err(unread()) };
                Self::map(Self::of(&key.of)?, Self::of(&value.of)?)
            }
            (Kind::Map(value), _) => Self::map(Self::plain(DataType::String, DecodeOp::Bytes(None)), Self::of(value)?),
            (Kind::Array(element), _) => {
                let element = Self::of(element)?;
                Self {
                    decoded: DataType::Array(Box::new(element.decoded)),
                    with_ids: ArrowType::List(field_with_id("element", element.with_ids, None)),
                    step: DecodeOp::List(Box::new(element.step)),
                }
            }
            (Kind::String, "uuid")
            | (Kind::Int, "time-millis")
            | (Kind::Long, "local-timestamp-millis" | "local-timestamp-micros") => {
                return Err(unread());
            }
            // Iceberg ignores the lengths of Hive's `char` and `varchar`.
            (Kind::String, _) => Self::plain(DataType::String, DecodeOp::Bytes(None)),
            // No type of a table fits this one, so its values are never shown.
            _ if stored.unit() == Some(Unit::Nanos) => Self {
                with_ids: ArrowType::Timestamp(TimeUnit::Nanosecond, None),
                ..Self::plain(DataType::BigInt, DecodeOp::Integer)
            },
            (kind, _) => {
                let step = match kind {
                    Kind::Fixed { bytes } => DecodeOp::Fixed(*bytes, stored.decimal()),
                    _ => same(stored),
                };
                let decoded =
                    stored.described(Meaning::File).map_err(|name| format!("Skein has no type for {name}"))?;
                Self::plain(decoded, step)
            }
        })
    }

    fn plain(decoded: DataType, step: DecodeOp) -> Self {
        Self { with_ids: arrow_type(&decoded), decoded, step }
    }

    fn map(key: Self, value: Self) -> Self {
        let parts = vec![field_with_id("key", key.with_ids, None), field_with_id("value", value.with_ids, None)];
        let entries = ArrowField::new("key_value", ArrowType::Struct(parts.into()), false);
        Self {
            decoded: DataType::Map(Box::new(key.decoded), Box::new(value.decoded)),
            with_ids: ArrowType::Map(Arc::new(entries), false),
            step: DecodeOp::Map(Box::new([key.step, value.step])),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn types_that_iceberg_does_not_read_are_refused_by_name() {
        for (stored, name) in [
            (json!(["null", "int", "string"]), "union of null, int, string"),
            (json!({"type": "string", "logicalType": "uuid"}), "string (uuid)"),
            (json!(["null", {"type": "long", "logicalType": "local-timestamp-micros"}]), "local-timestamp-micros"),
            (json!({"type": "array", "logicalType": "map", "items": "int"}), "array (map)"),
        ] {
            let schema = json!({"type": "record", "name": "r", "fields": [{"name": "odd", "type": stored}]});
            let why = StoredRecord::of(Type::parse(schema.to_string().as_bytes()).unwrap().fields()).err().unwrap();
            assert!(why.contains("odd") && why.contains(name), "{why}");
        }
    }
}
