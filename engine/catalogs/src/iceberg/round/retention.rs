//! The snapshots that a table's own retention settings keep, by the "Snapshot Retention Policy" of Iceberg's specification.

use std::collections::{BTreeMap, BTreeSet};

use iceberg::spec::{SnapshotRef, TableMetadata};
use serde_json::Value;

/// Iceberg's default for `max-snapshot-age-ms`: five days.
const DEFAULT_AGE_MILLIS: u64 = 5 * 24 * 3_600_000;

/// A snapshot and those before it, the newest first.
pub(super) fn ancestors(metadata: &TableMetadata, head: Option<i64>) -> impl Iterator<Item = &SnapshotRef> {
    let head = head.and_then(|id| metadata.snapshot_by_id(id));
    let all = std::iter::successors(head, |snapshot| metadata.snapshot_by_id(snapshot.parent_snapshot_id()?));
    all.take(metadata.snapshots().len())
}

/// The snapshots of all tags, and those that each branch retains at `now`.
pub(super) fn retained(metadata: &TableMetadata, refs: &BTreeMap<String, Value>, now: u64) -> BTreeSet<i64> {
    let mut kept: BTreeSet<i64> = refs.values().filter_map(|reference| reference["snapshot-id"].as_i64()).collect();
    let mut keep = |head: Option<i64>, branch: &Value, default_age: u64| {
        let setting = |name: &str| {
            let of_table = metadata.properties().get(&format!("history.expire.{name}"));
            // A setting that is no number keeps everything.
            branch[name].as_u64().or(of_table.map(|value| value.parse().unwrap_or(u64::MAX)))
        };
        let count = setting("min-snapshots-to-keep").unwrap_or(1);
        let oldest = now.saturating_sub(setting("max-snapshot-age-ms").unwrap_or(default_age));
        for (position, snapshot) in (0..).zip(ancestors(metadata, head)) {
            if position < count || snapshot.timestamp_ms().unsigned_abs() >= oldest {
                kept.insert(snapshot.snapshot_id());
            }
        }
    };
    // On the main branch, the policy's `keep` takes the place of the default age.
    keep(metadata.current_snapshot_id(), refs.get("main").unwrap_or(&Value::Null), 0);
    for (_, branch) in refs.iter().filter(|(name, reference)| *name != "main" && reference["type"] == "branch") {
        keep(branch["snapshot-id"].as_i64(), branch, DEFAULT_AGE_MILLIS);
    }
    kept
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    const DAY: u64 = 24 * 3_600_000;

    /// A table whose snapshots 1 to 9 were made on these days.
    fn table(properties: &Value) -> TableMetadata {
        let snapshot = |id: u64| {
            json!({
                "snapshot-id": id, "parent-snapshot-id": id - 1, "sequence-number": id, "timestamp-ms": id * DAY,
                "manifest-list": "/list", "summary": {"operation": "append"},
            })
        };
        let table = json!({
            "format-version": 2, "table-uuid": uuid::Uuid::nil(), "location": "/t", "last-sequence-number": 9,
            "last-updated-ms": 9 * DAY, "last-column-id": 0, "last-partition-id": 999, "properties": properties,
            "current-schema-id": 0, "schemas": [{"type": "struct", "schema-id": 0, "fields": []}],
            "default-spec-id": 0, "partition-specs": [{"spec-id": 0, "fields": []}],
            "default-sort-order-id": 0, "sort-orders": [{"order-id": 0, "fields": []}],
            "current-snapshot-id": 9, "snapshots": (1..=9).map(snapshot).collect::<Vec<_>>(),
        });
        serde_json::from_str(&table.to_string()).unwrap()
    }

    #[test]
    fn the_settings_of_the_table_and_of_each_branch_keep_snapshots() {
        let none = || json!({});
        let two = || json!({"history.expire.min-snapshots-to-keep": "2"});
        for (properties, refs, expected) in [
            (none(), none(), vec![9]),
            (two(), none(), vec![8, 9]),
            (json!({"history.expire.max-snapshot-age-ms": (3 * DAY).to_string()}), none(), vec![7, 8, 9]),
            (json!({"history.expire.max-snapshot-age-ms": "a year"}), none(), (1..=9).collect()),
            (two(), json!({"main": {"type": "branch", "snapshot-id": 9, "min-snapshots-to-keep": 3}}), vec![7, 8, 9]),
            (two(), json!({"audit": {"type": "tag", "snapshot-id": 3}}), vec![3, 8, 9]),
            (two(), json!({"audit": {"type": "branch", "snapshot-id": 3}}), vec![2, 3, 8, 9]),
            (none(), json!({"audit": {"type": "branch", "snapshot-id": 6}}), vec![5, 6, 9]),
            (none(), json!({"b": {"type": "branch", "snapshot-id": 3, "max-snapshot-age-ms": 8 * DAY}}), vec![2, 3, 9]),
        ] {
            let kept = retained(&table(&properties), &serde_json::from_value(refs.clone()).unwrap(), 10 * DAY);
            assert_eq!(Vec::from_iter(kept), expected, "{properties} {refs}");
        }
    }
}
