//! The metadata of an empty staging table. It has the target's field ids, so Spark's files fit the target as they are.

use std::collections::BTreeMap;

use serde_json::json;
use skein_model::data_plane::Failure;
use skein_model::plan::PlanTarget;
use uuid::Uuid;

use crate::iceberg::manifest::schema_value;
use crate::iceberg::schema::TableShape;

/// The metadata file of an empty table at `location`, with the target's columns, for Spark to fill.
pub fn document(target: &PlanTarget, location: &str) -> Result<Vec<u8>, Failure> {
    let shape = TableShape::of(target)?;
    let schema = schema_value(&shape.schema);
    let document = json!({
        "format-version": 2,
        "table-uuid": Uuid::new_v5(&Uuid::NAMESPACE_URL, location.as_bytes()).to_string(),
        "location": location,
        "last-sequence-number": 0,
        "last-updated-ms": 0,
        "last-column-id": shape.schema.highest_field_id(),
        "current-schema-id": schema["schema-id"],
        "schemas": [schema],
        "default-spec-id": 0,
        "partition-specs": [{"spec-id": 0, "fields": shape.spec.fields()}],
        "last-partition-id": shape.last_partition_id(),
        "default-sort-order-id": shape.sort.order_id,
        "sort-orders": [shape.sort],
        "properties": properties(target),
    });
    Ok(document.to_string().into_bytes())
}

/// Of the policy's properties only those of Parquet count: others could make Spark write elsewhere.
fn properties(target: &PlanTarget) -> BTreeMap<&str, String> {
    let given = target.properties.iter().filter(|(name, _)| name.starts_with("write.parquet."));
    let own = [
        ("write.parquet.compression-codec", "zstd".to_owned()),
        ("write.parquet.compression-level", target.zstd_level.to_string()),
        ("write.target-file-size-bytes", target.file_bytes.to_string()),
        // One open file for each task, and no partition values in paths.
        ("write.spark.fanout.enabled", "false".to_owned()),
        ("write.object-storage.enabled", "true".to_owned()),
        ("write.object-storage.partitioned-paths", "false".to_owned()),
    ];
    given.map(|(name, value)| (name.as_str(), value.clone())).chain(own).collect()
}
