//! Facts about all partition specs that a table has had.

use std::collections::{BTreeMap, BTreeSet};

use iceberg::spec::{TableMetadata, Transform};
use skein_model::lifecycle::split_label;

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
