//! Partition specs that Java Iceberg accepts and iceberg-rust refuses.

use iceberg::spec::{TableMetadata, Transform};
use serde_json::{Value, json};

use crate::iceberg::schema::FIRST_PARTITION_FIELD_ID;

/// Parses the JSON of a table that is only read. The result must never be written back, because a spec may differ from the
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
        serde_json::from_slice(document.to_string().as_bytes())
    })
}

fn items(array: &Value) -> impl Iterator<Item = &Value> {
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
