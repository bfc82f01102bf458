//! Files that a table has adopted. They have no field ids and no partition columns: readers take those from the table's name
//! mapping and from the manifests.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use arrow::array::{
    ArrayRef, BinaryArray, BooleanArray, Decimal128Array, Float32Array, Float64Array, Int32Array, Int64Array,
    StringArray, new_null_array,
};
use arrow::compute::cast;
use arrow::datatypes::DataType as ArrowType;
use iceberg::spec::{NestedFieldRef, PartitionSpec, PrimitiveLiteral, PrimitiveType, TableMetadata, Transform, Type};
use serde_json::Value;
use skein_engine_rows::extremes::ValueSummary;
use skein_engine_rows::types::arrow_type;
use skein_engine_storage::failure::{OrInternal, internal};
use skein_engine_storage::files::Files;
use skein_model::data_plane::Failure;
use skein_model::inspection::{AdoptedColumn, AdoptedLayout};
use skein_model::plan::PlanTarget;

use super::metadata::name_mapping::NAME_MAPPING;
use super::schema::{TableShape, plan_type};
use super::statistics::FileStatistics;
use super::table::{entries_of, manifests_of, partition_of, spelt};
use super::{bounds, value};

/// A primitive field of a table, at any depth.
pub struct Leaf {
    /// Iceberg's field id.
    pub id: i32,
    /// Its path in Parquet. Writers name the levels of lists and maps differently, so these are absent.
    path: Vec<Option<String>>,
    kind: PrimitiveType,
}

impl Leaf {
    /// All primitive fields of the target, in the order of its schema.
    pub fn all_of(target: &PlanTarget) -> Result<Vec<Self>, Failure> {
        let mut all = Vec::new();
        for field in TableShape::of(target)?.schema.as_struct().fields() {
            Self::gather(field, vec![Some(field.name.clone())], &mut all);
        }
        Ok(all)
    }

    fn gather(field: &NestedFieldRef, path: Vec<Option<String>>, all: &mut Vec<Self>) {
        let below = |steps: &[Option<String>]| [&path[..], steps].concat();
        match &*field.field_type {
            Type::Struct(inner) => {
                inner.fields().iter().for_each(|field| Self::gather(field, below(&[Some(field.name.clone())]), all));
            }
            Type::List(list) => Self::gather(&list.element_field, below(&[None, None]), all),
            Type::Map(map) => {
                for field in [&map.key_field, &map.value_field] {
                    Self::gather(field, below(&[None, Some(field.name.clone())]), all);
                }
            }
            other => all.extend(other.as_primitive_type().map(|kind| Self { id: field.id, path, kind: kind.clone() })),
        }
    }

    /// Its name, if it is a column of the table.
    pub fn column(&self) -> Option<&str> {
        if let [name] = self.path.as_slice() { name.as_deref() } else { None }
    }

    /// Its entry among those of a file.
    pub fn find<'a, T>(&self, stored: &'a BTreeMap<Vec<String>, T>) -> Option<&'a T> {
        let start: Vec<String> = self.path.iter().map_while(Clone::clone).collect();
        let mut below = stored.range(start.clone()..).take_while(|(path, _)| path.starts_with(&start));
        let is_own = |path: &[String]| {
            let mut steps = self.path.iter().zip(path);
            path.len() == self.path.len() && steps.all(|(own, step)| own.as_ref().is_none_or(|own| own == step))
        };
        below.find(|(path, _)| is_own(path)).map(|(_, entry)| entry)
    }

    /// What a manifest says of these values. Those within lists and maps say nothing about a row.
    pub fn facts(&self, values: &ValueSummary) -> Option<AdoptedColumn> {
        if self.path.contains(&None) {
            return None;
        }
        let kind = &self.kind;
        let wanted = arrow_type(&plan_type(&Type::Primitive(kind.clone()))?);
        // NaN hides the true extreme, and a file without bounds is only never skipped.
        let bound = |array: Option<ArrayRef>, round: fn(PrimitiveLiteral) -> Option<PrimitiveLiteral>| {
            if values.nans > 0 {
                return None;
            }
            let widened = cast(&array?, &wanted).ok()?;
            value::to_bytes(kind, &round(value::from_arrow(kind, &widened, 0).ok()??)?).ok()
        };
        Some(AdoptedColumn {
            id: self.id,
            nulls: values.nulls,
            nans: matches!(kind, PrimitiveType::Float | PrimitiveType::Double).then_some(values.nans),
            lower: bound(values.extremes.least(), |value| Some(bounds::lower(value))),
            upper: bound(values.extremes.greatest(), bounds::upper),
        })
    }
}

pub(super) fn statistics(rows: u64, columns: &[AdoptedColumn], layout: Option<&AdoptedLayout>) -> FileStatistics {
    let mut found = FileStatistics { rows, ..FileStatistics::default() };
    if let Some(layout) = layout {
        found.column_sizes.extend(layout.column_sizes.iter().copied());
        found.split_offsets.clone_from(&layout.split_offsets);
    }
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
    /// The partition of each listed file, once one is needed.
    partitions: Option<HashMap<String, FilePartition>>,
}

/// A file's partition, under the spec that the file was written with.
#[derive(Debug)]
struct FilePartition {
    spec: i32,
    values: Vec<Option<PrimitiveLiteral>>,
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

    /// One row with the value that the manifests give a column of a file, if the file is partitioned by it.
    pub(super) fn constant(
        &mut self,
        files: &Files,
        location: &str,
        (id, wanted): (i32, &ArrowType),
    ) -> Result<Option<ArrayRef>, Failure> {
        let position_in = |spec: &PartitionSpec| {
            spec.fields().iter().position(|field| field.source_id == id && field.transform == Transform::Identity)
        };
        if self.metadata.partition_specs_iter().all(|spec| position_in(spec).is_none()) {
            return Ok(None);
        }
        if self.partitions.is_none() {
            let mut all = HashMap::new();
            for manifest in manifests_of(files, &self.metadata, self.metadata.current_snapshot_id())? {
                for entry in entries_of(files, &self.metadata, &manifest)? {
                    let partition = FilePartition { spec: manifest.partition_spec_id, values: partition_of(&entry) };
                    all.insert(spelt(files, entry.file_path()), partition);
                }
            }
            self.partitions = Some(all);
        }
        let unlisted = || internal("reading an adopted file", format!("no manifest lists {location}"));
        let partition =
            self.partitions.as_ref().and_then(|all| all.get(&spelt(files, location))).ok_or_else(unlisted)?;
        let Some(position) = self.metadata.partition_spec_by_id(partition.spec).and_then(|spec| position_in(spec))
        else {
            return Ok(None);
        };
        let array: ArrayRef = match partition.values.get(position).cloned().flatten() {
            None => return Ok(Some(new_null_array(wanted, 1))),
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
        cast(&array, wanted).map(Some).or_internal("reading an adopted file")
    }
}
