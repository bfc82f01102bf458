//! Files that a table has adopted. They have no field ids and no partition columns: readers take those from the table's name
//! mapping and from the manifests.

use std::collections::HashMap;
use std::sync::Arc;

use arrow::array::{
    ArrayRef, BinaryArray, BooleanArray, Decimal128Array, Float32Array, Float64Array, Int32Array, Int64Array,
    StringArray,
};
use arrow::compute::cast;
use arrow::datatypes::DataType as ArrowType;
use iceberg::spec::{NestedFieldRef, PrimitiveLiteral, PrimitiveType, Schema, TableMetadata, Transform, Type};
use serde_json::{Value, json};
use skein_model::data_plane::Failure;
use skein_model::inspection::AdoptedColumn;
use skein_model::plan::PlanTarget;

use super::lifecycle::{entries_of, manifests_of, partition_of, spelt};
use super::schema::TableShape;
use super::statistics::FileStatistics;
use super::{bounds, value};
use crate::failure::internal;
use crate::files::Files;

const NAME_MAPPING: &str = "schema.name-mapping.default";

fn mapped(field: &NestedFieldRef) -> Value {
    let mut entry = json!({ "field-id": field.id, "names": [field.name] });
    entry["fields"] = match &*field.field_type {
        Type::Struct(inner) => inner.fields().iter().map(mapped).collect(),
        Type::List(list) => json!([mapped(&list.element_field)]),
        Type::Map(map) => json!([mapped(&map.key_field), mapped(&map.value_field)]),
        _ => return entry,
    };
    entry
}

/// The properties of a table that adopts files. Without `gc.enabled=false` its maintenance would delete the source's.
pub(super) fn properties(schema: &Schema) -> [(&'static str, String); 2] {
    let mapping: Value = schema.as_struct().fields().iter().map(mapped).collect();
    [(NAME_MAPPING, mapping.to_string()), ("gc.enabled", "false".to_owned())]
}

/// The table's name mapping with the new columns of `schema`, if it has one. Its entries stay, for the earlier snapshots.
pub(super) fn extended_mapping(metadata: &TableMetadata, schema: &Schema) -> Option<(&'static str, String)> {
    let mut mapping: Vec<Value> = serde_json::from_str(metadata.properties().get(NAME_MAPPING)?).ok()?;
    for field in schema.as_struct().fields() {
        let has_name =
            |entry: &Value| entry["names"].as_array().is_some_and(|names| names.contains(&json!(field.name)));
        if !mapping.iter().any(|entry| entry["field-id"] == field.id || has_name(entry)) {
            mapping.push(mapped(field));
        }
    }
    Some((NAME_MAPPING, Value::from(mapping).to_string()))
}

/// The facts of a file's flat columns, from the nulls, NaN, and least and greatest value of each column.
pub(crate) fn column_facts(
    target: &PlanTarget,
    columns: impl Iterator<Item = (u64, u64, Option<(ArrayRef, ArrayRef)>)>,
) -> Result<Vec<AdoptedColumn>, Failure> {
    let (shape, mut facts) = (TableShape::of(target)?, Vec::new());
    for (field, (nulls, nans, extremes)) in shape.schema.as_struct().fields().iter().zip(columns) {
        let Some(kind) = field.field_type.as_primitive_type() else { continue };
        let bound = |array: &ArrayRef, round: fn(PrimitiveLiteral) -> Option<PrimitiveLiteral>| {
            value::to_bytes(kind, &round(value::from_arrow(kind, array, 0).ok()??)?).ok()
        };
        // NaN hides the true extreme, and a file without bounds is only never skipped.
        let (lower, upper) = match extremes.filter(|_| nans == 0) {
            Some((least, greatest)) => {
                (bound(&least, |value| Some(bounds::lower(value))), bound(&greatest, bounds::upper))
            }
            None => (None, None),
        };
        let nans = matches!(kind, PrimitiveType::Float | PrimitiveType::Double).then_some(nans);
        facts.push(AdoptedColumn { id: field.id, nulls, nans, lower, upper });
    }
    Ok(facts)
}

pub(super) fn statistics(rows: u64, columns: &[AdoptedColumn]) -> FileStatistics {
    let mut found = FileStatistics { rows, ..FileStatistics::default() };
    for AdoptedColumn { id, nulls, nans, lower, upper } in columns.iter().cloned() {
        found.value_counts.insert(id, rows);
        found.null_counts.insert(id, nulls);
        found.nan_counts.extend(nans.map(|nans| (id, nans)));
        found.lower.extend(lower.map(|lower| (id, lower)));
        found.upper.extend(upper.map(|upper| (id, upper)));
    }
    found
}

/// How a table reads its adopted files.
#[derive(Debug)]
pub(super) struct NameMapping {
    metadata: TableMetadata,
    mapping: Vec<Value>,
    /// The partition of each live file, once one is needed.
    partitions: Option<HashMap<String, Vec<Option<PrimitiveLiteral>>>>,
}

impl NameMapping {
    pub(super) fn of(metadata: &TableMetadata) -> Option<Self> {
        let mapping = serde_json::from_str(metadata.properties().get(NAME_MAPPING)?).ok()?;
        Some(Self { metadata: metadata.clone(), mapping, partitions: None })
    }

    pub(super) fn is_called(&self, id: i32, name: &str) -> bool {
        let names =
            self.mapping.iter().filter(|entry| entry["field-id"] == id).filter_map(|entry| entry["names"].as_array());
        names.flatten().any(|known| known == name)
    }

    /// One row with the value that the manifests give a column of a file, if the table is partitioned by it.
    pub(super) fn constant(
        &mut self,
        files: &Files,
        location: &str,
        (id, wanted): (i32, &ArrowType),
    ) -> Result<Option<ArrayRef>, Failure> {
        let fields = self.metadata.default_partition_spec().fields();
        let Some(position) =
            fields.iter().position(|field| field.source_id == id && field.transform == Transform::Identity)
        else {
            return Ok(None);
        };
        if self.partitions.is_none() {
            let mut all = HashMap::new();
            for manifest in manifests_of(files, &self.metadata, self.metadata.current_snapshot_id())? {
                all.extend(
                    entries_of(files, &manifest)?
                        .iter()
                        .map(|entry| (spelt(files, entry.file_path()), partition_of(entry))),
                );
            }
            self.partitions = Some(all);
        }
        let unlisted = || internal("reading an adopted file", format!("no manifest lists {location}"));
        let partition =
            self.partitions.as_ref().and_then(|all| all.get(&spelt(files, location))).ok_or_else(unlisted)?;
        let array: ArrayRef = match partition.get(position).cloned().flatten() {
            Some(PrimitiveLiteral::Boolean(value)) => Arc::new(BooleanArray::from(vec![value])),
            Some(PrimitiveLiteral::Int(value)) => Arc::new(Int32Array::from(vec![value])),
            Some(PrimitiveLiteral::Long(value)) => Arc::new(Int64Array::from(vec![value])),
            Some(PrimitiveLiteral::Float(value)) => Arc::new(Float32Array::from(vec![value.0])),
            Some(PrimitiveLiteral::Double(value)) => Arc::new(Float64Array::from(vec![value.0])),
            Some(PrimitiveLiteral::String(value)) => Arc::new(StringArray::from(vec![value])),
            Some(PrimitiveLiteral::Binary(value)) => Arc::new(BinaryArray::from_vec(vec![&value])),
            Some(PrimitiveLiteral::Int128(value)) if matches!(wanted, ArrowType::Decimal128(..)) => {
                Arc::new(Decimal128Array::from(vec![value]).with_data_type(wanted.clone()))
            }
            _ => return Ok(None),
        };
        cast(&array, wanted).map(Some).map_err(|error| internal("reading an adopted file", error.to_string()))
    }
}
