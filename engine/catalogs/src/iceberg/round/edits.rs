//! Keeps the comments and properties that a table's owners have edited. A round changes only those that are still as Skein
//! last wrote them.

use std::collections::BTreeMap;

use iceberg::spec::{Schema, TableMetadata};
use serde_json::{Value, json};
use skein_model::data_plane::StageRequest;
use skein_model::plan::{PlanTarget, TargetColumn};
use skein_model::types::NameIndex;

use crate::iceberg::manifest::schema_value;

/// Properties that bound the metadata log, unless the table's owners have set them. A catalog that writes the metadata files
/// itself then deletes the older ones.
pub(super) const BOUNDS: [(&str, &str); 2] =
    [("write.metadata.delete-after-commit.enabled", "true"), ("write.metadata.previous-versions-max", "10")];

fn last_written(request: &StageRequest) -> Option<&PlanTarget> {
    request.base.as_ref()?.last_written.as_ref()
}

/// The requested properties, without those that the owners have set, changed or removed. Skein's own are always set.
pub(super) fn properties<'a>(request: &'a StageRequest, metadata: &TableMetadata) -> BTreeMap<&'a str, &'a str> {
    let is_edited = |name: &str| {
        let present = metadata.properties().get(name);
        let is_bound = present.is_some_and(|value| BOUNDS.contains(&(name, value.as_str())));
        !is_bound && last_written(request).is_some_and(|last| last.properties.get(name) != present)
    };
    let requested = request.properties.iter().map(|(name, value)| (name.as_str(), value.as_str()));
    requested.filter(|(name, _)| name.starts_with("skein.") || !is_edited(name)).collect()
}

/// The updates that give the table the `planned` schema with the owners' comments.
pub(super) fn schema_updates(request: &StageRequest, metadata: &TableMetadata, planned: &Schema) -> Vec<Value> {
    let mut schema = schema_value(planned);
    if let Some(last) = last_written(request) {
        keep_comments(&mut schema, &request.plan.target, last, &schema_value(metadata.current_schema()));
    }
    // Java's catalogs do not count a schema that the table has already as the last added one.
    let equal = metadata.schemas_iter().filter(|known| schema_value(known)["fields"] == schema["fields"]);
    match equal.map(|known| known.schema_id()).max() {
        Some(id) => vec![json!({"action": "set-current-schema", "schema-id": id})],
        None => vec![
            json!({"action": "add-schema", "schema": schema}),
            json!({"action": "set-current-schema", "schema-id": -1}),
        ],
    }
}

fn keep_comments(schema: &mut Value, planned: &PlanTarget, last: &PlanTarget, present: &Value) {
    let last_names = NameIndex::of(last.columns.iter().map(|column| &column.name));
    let present = fields_by_name(present);
    for (field, column) in fields_mut(schema).zip(&planned.columns) {
        let same = last_names.position(&column.name).map(|position| &last.columns[position]);
        let Some(written) = same.or_else(|| predecessor(last, column)) else { continue };
        let Some(present) = present.get(written.name.as_str()) else { continue };
        if present["doc"].as_str() != written.doc.as_deref() {
            copy_comment(field, present);
        }
        keep_nested_comments(&mut field["type"], &present["type"]);
    }
}

/// A column that gets another type or name also gets another id, so ids do not tell.
fn predecessor<'a>(last: &'a PlanTarget, column: &TargetColumn) -> Option<&'a TargetColumn> {
    let source = column.origin.source_column()?;
    last.columns.iter().find(|old| old.origin.source_column() == Some(source))
}

/// Skein writes no comments within a type, so all of them are the owners'.
fn keep_nested_comments(kind: &mut Value, present: &Value) {
    for part in ["element", "key", "value"] {
        if let Some(inner) = kind.get_mut(part) {
            keep_nested_comments(inner, &present[part]);
        }
    }
    let present = fields_by_name(present);
    for field in fields_mut(kind) {
        if let Some(present) = field["name"].as_str().and_then(|name| present.get(name)) {
            copy_comment(field, present);
            keep_nested_comments(&mut field["type"], &present["type"]);
        }
    }
}

fn copy_comment(field: &mut Value, from: &Value) {
    if let Some(comment) = from.get("doc") {
        field["doc"] = comment.clone();
    } else if let Some(field) = field.as_object_mut() {
        field.remove("doc");
    }
}

fn fields_mut(kind: &mut Value) -> impl Iterator<Item = &mut Value> {
    kind.get_mut("fields").and_then(Value::as_array_mut).into_iter().flatten()
}

fn fields_by_name(kind: &Value) -> BTreeMap<&str, &Value> {
    let fields = kind["fields"].as_array().into_iter().flatten();
    fields.filter_map(|field| Some((field["name"].as_str()?, field))).collect()
}
