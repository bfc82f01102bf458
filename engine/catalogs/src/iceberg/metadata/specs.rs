//! Partition specs and other metadata that other readers accept and iceberg-rust refuses.

use iceberg::spec::{TableMetadata, Transform, Type};
use serde_json::{Value, json};

use crate::iceberg::schema::FIRST_PARTITION_FIELD_ID;

/// Parses the JSON of a table that is only read. The result must never be written back, because it may differ from the
/// file's in ways that no reader sees.
pub fn parse_for_reading(json: &[u8]) -> serde_json::Result<TableMetadata> {
    serde_json::from_slice(json).or_else(|_| {
        let mut document: Value = serde_json::from_slice(json)?;
        let current = &document["current-schema-id"];
        let schema = items(&document["schemas"]).find(|schema| schema["schema-id"] == *current);
        let columns = items(&schema.unwrap_or(&document["schema"])["fields"]);
        let any_column = columns.filter(|column| column["type"].is_string()).find_map(|column| column["id"].as_i64());
        if let Some(fields) = document.get_mut("partition-spec") {
            normalise(fields, any_column);
        }
        for spec in document.get_mut("partition-specs").and_then(Value::as_array_mut).into_iter().flatten() {
            if let Some(fields) = spec.get_mut("fields") {
                normalise(fields, any_column);
            }
        }
        complete(&mut document);
        if document["format-version"] == 3 {
            replace_unknown_types(&mut document);
        }
        super::faults::parse(document.to_string().as_bytes())
    })
}

/// Fills in the fields that some writers leave out, and on which no row depends.
fn complete(document: &mut Value) {
    let Some(table) = document.as_object_mut() else { return };
    table.retain(|_, value| !value.is_null());
    table.entry("sort-orders").or_insert(json!([]));
    table.entry("default-sort-order-id").or_insert(json!(0));
    table.entry("last-partition-id").or_insert(json!(FIRST_PARTITION_FIELD_ID - 1));
    let snapshots = table.get_mut("snapshots").and_then(Value::as_array_mut).into_iter().flatten();
    for snapshot in snapshots.filter_map(Value::as_object_mut) {
        // A snapshot from before an upgrade from format 1 has none.
        snapshot.entry("sequence-number").or_insert(json!(0));
        snapshot.retain(|_, value| !value.is_null());
        if let Some(summary) = snapshot.entry("summary").or_insert(json!({})).as_object_mut() {
            summary.retain(|_, value| !value.is_null());
            // This operation promises the least.
            summary.entry("operation").or_insert(json!("overwrite"));
        }
    }
}

/// Turns the types that iceberg-rust does not know, such as geometries, into `variant`, which Skein neither reads nor writes.
fn replace_unknown_types(part: &mut Value) {
    const PLACES: [&str; 6] = ["schemas", "fields", "type", "element", "key", "value"];
    match part {
        Value::String(name) => {
            let is_nested = ["struct", "list", "map"].contains(&name.as_str());
            if !is_nested && serde_json::from_str::<Type>(&json!(name).to_string()).is_err() {
                "variant".clone_into(name);
            }
        }
        Value::Array(items) => items.iter_mut().for_each(replace_unknown_types),
        Value::Object(members) => {
            for (_, inner) in members.iter_mut().filter(|(key, _)| PLACES.contains(&key.as_str())) {
                replace_unknown_types(inner);
            }
        }
        _ => {}
    }
}

pub(crate) fn items(array: &Value) -> impl Iterator<Item = &Value> {
    array.as_array().into_iter().flatten()
}

fn normalise(fields: &mut Value, any_column: Option<i64>) {
    let fields = fields.as_array_mut().into_iter().flatten().filter_map(Value::as_object_mut);
    for (field, implied_id) in fields.zip(FIRST_PARTITION_FIELD_ID..) {
        // The first writers of format 1 numbered partition fields by their position.
        field.entry("field-id").or_insert(json!(implied_id));
        let transform = field.get("transform").and_then(Value::as_str).map(str::parse::<Transform>);
        match (transform, any_column) {
            // Format 1 keeps a removed field as void, also after its column is dropped. Void is null for every column.
            (Some(Ok(Transform::Void)), Some(column)) => field.insert("source-id".to_owned(), json!(column)),
            (Some(Err(_)), _) => field.insert("transform".to_owned(), json!("unknown")),
            _ => None,
        };
    }
}

/// Whether iceberg-rust's builder accepts the table's default spec. It applies the rules for new specs, which forbid `day(ts)`
/// beside `hour(ts)`, for example.
pub(crate) fn can_build(metadata: &TableMetadata) -> bool {
    metadata.default_partition_spec().as_ref().clone().into_unbound().bind(metadata.current_schema().clone()).is_ok()
}

/// The same metadata with other fields in its default spec.
pub(crate) fn with_partition_fields(metadata: &TableMetadata, fields: Value) -> serde_json::Result<TableMetadata> {
    let mut document = serde_json::to_value(metadata)?;
    let mut specs = document.get_mut("partition-specs").and_then(Value::as_array_mut).into_iter().flatten();
    if let Some(spec) = specs.find(|spec| spec["spec-id"] == metadata.default_partition_spec_id()) {
        spec["fields"] = fields;
    }
    serde_json::from_slice(document.to_string().as_bytes())
}
