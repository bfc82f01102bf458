//! Facts about all partition specs that a table has had.

use std::collections::{BTreeMap, BTreeSet};

use iceberg::spec::{Literal, PrimitiveLiteral, PrimitiveType, TableMetadata, Transform, Type};
use serde_json::Value;
use skein_engine_catalogs::iceberg::manifest_reader::ManifestSpec;
use skein_engine_catalogs::iceberg::schema::plan_transform;
use skein_model::partitioning::PartitionField;
use skein_model::plan::comparison::FilesOfSpec;
use skein_model::round::split_label;

use super::data_files::Promised;

/// The label `NAME=VALUE` of a partition field's value. The library panics at dates far beyond the calendar.
pub(super) fn partition_label(name: &str, value: Option<&Literal>, kind: Option<PrimitiveType>) -> String {
    let json = value.zip(kind).map(|(value, kind)| value.clone().try_into_json(&Type::Primitive(kind)));
    let shown = match json {
        _ if value.is_none() => Value::Null.to_string(),
        Some(Ok(Value::String(text))) => text,
        Some(Ok(other)) => other.to_string(),
        Some(Err(_)) | None => format!("{value:?}"),
    };
    format!("{name}={shown}")
}

/// Like `partition_label`, but NaN and the infinities are spelt out. Their stored labels all say `null`, as JSON does.
pub fn exact_partition_label(name: &str, value: Option<&Literal>, kind: Option<PrimitiveType>) -> String {
    match value {
        Some(Literal::Primitive(PrimitiveLiteral::Float(number))) if !number.is_finite() => format!("{name}={number}"),
        Some(Literal::Primitive(PrimitiveLiteral::Double(number))) if !number.is_finite() => format!("{name}={number}"),
        _ => partition_label(name, value, kind),
    }
}

/// The fields of a spec by which readers skip files. No query can filter by a dropped column.
pub(super) fn pruning_fields(metadata: &TableMetadata, spec: &ManifestSpec) -> Vec<PartitionField> {
    let mut fields = Vec::new();
    for field in spec.fields.iter().map(|one| &one.field) {
        if let Some(transform) = plan_transform(field.transform)
            && let Some(column) = metadata.current_schema().name_by_field_id(field.source_id)
        {
            fields.push(PartitionField { column: column.to_owned(), transform, name: field.name.clone() });
        }
    }
    fields
}

/// Groups the files whose labels cannot be read by the table's `usual` fields alone.
pub(super) fn other_specs(usual: &[PartitionField], files: &[Promised]) -> Vec<FilesOfSpec> {
    let mut groups: Vec<FilesOfSpec> = Vec::new();
    for (file, position) in files.iter().zip(0_u32..) {
        let fields: &[PartitionField] = &file.pruning_fields;
        if fields == usual && file.spelt_null.is_empty() {
            continue;
        }
        match groups.iter_mut().find(|group| group.fields == fields && group.spelt_null == file.spelt_null) {
            Some(group) => group.files.push(position),
            None => groups.push(FilesOfSpec {
                fields: fields.to_vec(),
                spelt_null: file.spelt_null.clone(),
                files: std::iter::once(position).collect(),
            }),
        }
    }
    groups
}

/// The names that several specs give to different partition fields. In format 1, for example, a removed field keeps its name
/// and is null for every row.
pub(super) fn reused_fields(metadata: &TableMetadata) -> BTreeSet<String> {
    let mut meanings: BTreeMap<&str, (i32, Transform)> = BTreeMap::new();
    let mut reused = BTreeSet::new();
    for field in metadata.partition_specs_iter().flat_map(|spec| spec.fields()) {
        // A label is split at its first `=`, which may be part of the name.
        let name = split_label(&field.name).0;
        let meaning = (field.source_id, field.transform);
        if *meanings.entry(name).or_insert(meaning) != meaning {
            reused.insert(name.to_owned());
        }
    }
    reused
}

/// The columns and nested fields by which these specs partition files. A dropped one has the names that it once had.
pub(super) fn partitioned_columns(metadata: &TableMetadata, spec_ids: &BTreeSet<i32>) -> BTreeSet<String> {
    let specs = metadata.partition_specs_iter().filter(|spec| spec_ids.contains(&spec.spec_id()));
    let mut columns = BTreeSet::new();
    for field in specs.flat_map(|spec| spec.fields()).filter(|field| field.transform != Transform::Void) {
        if let Some(name) = metadata.current_schema().name_by_field_id(field.source_id) {
            columns.insert(name.to_owned());
        } else {
            let earlier = metadata.schemas_iter().filter_map(|schema| schema.name_by_field_id(field.source_id));
            columns.extend(earlier.map(str::to_owned));
        }
    }
    columns
}
