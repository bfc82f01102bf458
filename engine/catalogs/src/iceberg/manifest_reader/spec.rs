//! The partition spec of one manifest, and the partition values of its files.
//!
//! A spec is taken as it is written. The rules for creating a spec do not hold for reading one: a table can have both
//! `day(ts)` and `hour(ts)`, and the source column of an earlier spec may be dropped or renamed.

use iceberg::spec::{
    Literal, PartitionField, PrimitiveLiteral, PrimitiveType, Schema, Struct, TableMetadata, Transform,
};
use uuid::Uuid;

use super::fields::{Fields, FromAvro};
use crate::iceberg::bounds;
use crate::iceberg::schema::avro_name;
use skein_engine_formats::avro::{AvroFile, AvroValue};

/// The spec that a manifest's files were written under.
#[derive(Debug)]
pub struct ManifestSpec {
    /// The spec's id within its table.
    pub id: i32,
    /// In the order of the values of a file's partition.
    pub fields: Vec<SpecField>,
}

/// A partition field with the type of its values.
#[derive(Debug)]
pub struct SpecField {
    /// The source column, transform and name, as the spec has them.
    pub field: PartitionField,
    /// `None` if the transform or the source column is unknown. Values then keep their stored type.
    pub kind: Option<PrimitiveType>,
    /// Whether manifests may leave the field out, because no reader needs its values.
    is_obsolete: bool,
}

impl ManifestSpec {
    /// The table's spec `id`. The manifest's own copy counts only if the table no longer has that spec.
    pub(super) fn of(table: &TableMetadata, id: i32, file: &AvroFile<'_>) -> Result<Self, String> {
        let fields: Vec<PartitionField> = match table.partition_spec_by_id(id) {
            Some(spec) => spec.fields().to_vec(),
            None => {
                let own = file.property("partition-spec").and_then(|json| serde_json::from_str(json).ok());
                own.ok_or_else(|| format!("it has partition spec {id}, which the table does not have"))?
            }
        };
        let fields = fields.into_iter().map(|field| SpecField {
            kind: result_type(&field, table, file),
            is_obsolete: field.transform == Transform::Void
                || table.current_schema().field_by_id(field.source_id).is_none(),
            field,
        });
        Ok(Self { id, fields: fields.collect() })
    }

    /// Whether all files are in one partition. An equality delete then applies to the whole table.
    pub fn is_unpartitioned(&self) -> bool {
        self.fields.iter().all(|one| one.field.transform == Transform::Void)
    }

    pub(super) fn partition(&self, stored: Option<Fields<'_>>) -> Result<Struct, String> {
        self.fields.iter().map(|field| Ok(field.value(stored)?.map(Literal::Primitive))).collect()
    }
}

impl SpecField {
    fn value(&self, stored: Option<Fields<'_>>) -> Result<Option<PrimitiveLiteral>, String> {
        let (id, name) = (self.field.field_id, &self.field.name);
        let value = stored.and_then(|stored| stored.0.get(id, name).or_else(|| stored.0.get(id, &avro_name(name))));
        match value {
            _ if self.field.transform == Transform::Void => Ok(None),
            Some(AvroValue::Null) => Ok(None),
            None if self.is_obsolete => Ok(None),
            // Null would put all files into one partition, whose deletes would then apply to all of them.
            None => Err(format!("its entries have no value for the partition field {name:?} (field {id})")),
            Some(value) => literal(value, self.kind.as_ref())
                .map(Some)
                .ok_or_else(|| format!("a value of the partition field {name:?} does not have that field's type")),
        }
    }
}

/// The type of a field's values, by the last type of its source column.
fn result_type(field: &PartitionField, table: &TableMetadata, file: &AvroFile<'_>) -> Option<PrimitiveType> {
    if field.transform == Transform::Unknown {
        return None;
    }
    let source_in = |schema: &Schema| Some(schema.field_by_id(field.source_id)?.field_type.as_ref().clone());
    let in_history = || {
        let versions = table.schemas_iter().filter_map(|schema| Some((schema.schema_id(), source_in(schema)?)));
        versions.max_by_key(|(schema, _)| *schema).map(|(_, source)| source)
    };
    // Snapshot expiry can remove the table's old schemas.
    let in_manifest = || source_in(&serde_json::from_str::<Schema>(file.property("schema")?).ok()?);
    let source = source_in(table.current_schema()).or_else(in_history).or_else(in_manifest)?;
    field.transform.result_type(&source).ok()?.as_primitive_type().cloned()
}

/// A stored value as a value of `kind`, which may have been promoted since the manifest was written.
fn literal(value: &AvroValue<'_>, kind: Option<&PrimitiveType>) -> Option<PrimitiveLiteral> {
    use PrimitiveLiteral as L;
    use PrimitiveType as T;
    Some(match (value, kind) {
        (AvroValue::Boolean(boolean), None | Some(T::Boolean)) => L::Boolean(*boolean),
        (AvroValue::Integer(number), Some(T::Int | T::Date)) => L::Int(i32::try_from(*number).ok()?),
        (
            AvroValue::Integer(number),
            None | Some(T::Long | T::Time | T::Timestamp | T::Timestamptz | T::TimestampNs | T::TimestamptzNs),
        ) => L::Long(*number),
        (AvroValue::Float(number), Some(T::Float)) => L::Float((*number).into()),
        (AvroValue::Float(number), None | Some(T::Double)) => L::Double(f64::from(*number).into()),
        (AvroValue::Double(number), None | Some(T::Double)) => L::Double((*number).into()),
        (AvroValue::String(_), None | Some(T::String)) => L::String(String::from_avro(value)?),
        (AvroValue::Bytes(bytes), None | Some(T::Binary | T::Fixed(_))) => L::Binary(bytes.to_vec()),
        (AvroValue::Bytes(bytes), Some(T::Decimal { .. })) => bounds::decimal(bytes, false)?,
        (AvroValue::Bytes(bytes) | AvroValue::String(bytes), Some(T::Uuid)) => {
            L::UInt128(Uuid::from_slice(bytes).or_else(|_| Uuid::try_parse_ascii(bytes)).ok()?.as_u128())
        }
        _ => return None,
    })
}
