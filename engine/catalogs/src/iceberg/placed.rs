//! Tables whose catalog chooses their location and uuid: the requests that create and fill them, and their marks.
//!
//! A first copy is staged and proved as in every catalog. The staged snapshot is then committed instead of registered.

use std::collections::{BTreeMap, HashMap};

use serde::Deserialize;
use serde_json::{Map, Value, json};
use skein_model::data_plane::{Failure, Placement, ReserveRequest};
use skein_model::ids::TableUuid;
use skein_model::plan::PlanTarget;
pub(super) use skein_model::round::STAGED_PROPERTY as STAGED;
use uuid::Uuid;

use super::manifest::schema_value;
use super::metadata::specs::items;
use super::schema::TableShape;

/// The property that holds a table's reservation.
const RESERVED: &str = "skein.reserved";
/// The property that moves data files out of a table's location.
pub(super) const DATA_PATH: &str = "write.data.path";

/// The staged table that a reservation was filled with, in the property [`STAGED`].
#[derive(Deserialize)]
struct StagedOrigin {
    /// The catalog's uuid. A copy of the table may inherit its properties, but not this.
    table: Uuid,
    uuid: Uuid,
    snapshot: i64,
    metadata: String,
}

impl StagedOrigin {
    fn of(table: Uuid, property: Option<&String>) -> Option<Self> {
        serde_json::from_str::<Self>(property?).ok().filter(|origin| origin.table == table)
    }
}

/// The uuid by which the ledger knows a table, given its property [`STAGED`].
pub(super) fn known_uuid(table: Uuid, staged: Option<&String>) -> TableUuid {
    TableUuid(StagedOrigin::of(table, staged).map_or(table, |origin| origin.uuid))
}

/// The state of a table whose branches and tags have these snapshots.
pub(super) fn placement(table: Uuid, properties: &HashMap<String, String>, heads: &[i64]) -> Option<Placement> {
    if heads.is_empty() {
        return serde_json::from_str(properties.get(RESERVED)?).ok().map(Placement::Reserved);
    }
    let origin = StagedOrigin::of(table, properties.get(STAGED))?;
    (heads == [origin.snapshot]).then_some(Placement::Filled(origin.metadata))
}

/// The body that creates a reservation. It has the policy's properties, so a catalog refuses them before the copy.
pub(crate) fn creation(request: &ReserveRequest) -> Result<Value, Failure> {
    let mut properties = request.plan.target.properties.clone();
    properties.insert(RESERVED.to_owned(), json!(request.reservation).to_string());
    creation_of(&request.plan.target, properties)
}

/// The body that creates a table with the shape of `target`.
pub(crate) fn creation_of(target: &PlanTarget, mut properties: BTreeMap<String, String>) -> Result<Value, Failure> {
    let shape = TableShape::of(target)?;
    properties.insert("format-version".to_owned(), target.format_version.to_string());
    Ok(json!({
        "name": target.name.table,
        "schema": schema_value(&shape.schema),
        "partition-spec": shape.spec,
        "write-order": shape.sort,
        "stage-create": false,
        "properties": properties,
    }))
}

/// Whether it matters how a catalog numbers the fields of this [`creation`]. Its partitioning and sort order keep the catalog's
/// ids for good, and a nested column can shift the ids of the columns after it.
pub(crate) fn depends_on_numbering(creation: &Value) -> bool {
    let names_columns =
        ["partition-spec", "write-order"].iter().any(|key| items(&creation[key]["fields"]).next().is_some());
    names_columns && items(&creation["schema"]["fields"]).any(|field| field["type"].is_object())
}

/// Whether the `table` that a catalog makes of this [`creation`] has other ids for the columns.
pub(crate) fn is_renumbered(creation: &Value, table: &Value) -> bool {
    let created = entry(table, "schemas", "schema-id", "current-schema-id");
    items(&creation["schema"]["fields"]).zip(items(&created["fields"])).any(|(ours, theirs)| ours["id"] != theirs["id"])
}

/// Makes each nested column of a [`creation`] a string, so that any catalog gives the columns the ids that Skein does. The commit
/// that fills the table sets the real schema.
///
/// For example, Skein numbers `tags list<string>, day date` as 1 and 2, and the list's element as 3. SeaweedFS would give the
/// element 2 and `day` 3, so the table would be partitioned by Skein's element.
pub(crate) fn flatten(creation: &mut Value) {
    for field in creation["schema"]["fields"].as_array_mut().into_iter().flatten() {
        if field["type"].is_object() {
            field["type"] = json!("string");
        }
    }
}

/// The commit that gives the table `present` exactly the rows of `staged`, which is stored at `location`; or why it cannot.
pub(super) fn filling(present: &Value, staged: &Value, location: &str) -> Result<Value, String> {
    let spec = |table| entry(table, "partition-specs", "spec-id", "default-spec-id");
    for (what, found, expected) in [
        ("format version", &present["format-version"], &staged["format-version"]),
        ("partitioning", spec(present), spec(staged)),
    ] {
        if found != expected {
            return Err(format!("its {what} is {found}, expected {expected}"));
        }
    }
    // A catalog may ignore a sort order, but must not tie it to other columns.
    let found = sorted_by(present);
    if !found.is_empty() && found != sorted_by(staged) {
        return Err(format!("it is sorted by the field ids {found:?}, expected {:?}", sorted_by(staged)));
    }
    let mut updates = Vec::new();
    let mut snapshot = staged["snapshots"][0].clone();
    snapshot["schema-id"] = adopt_schema(present, &staged["schemas"][0], &mut updates);
    snapshot["sequence-number"] = json!(present["last-sequence-number"].as_i64().unwrap_or(0) + 1);
    snapshot["timestamp-ms"] = json!(snapshot["timestamp-ms"].as_i64().max(present["last-updated-ms"].as_i64()));
    if let Some(first_row) = snapshot.get_mut("first-row-id") {
        *first_row = json!(present["next-row-id"].as_u64().unwrap_or(0));
    }
    let id = &snapshot["snapshot-id"];
    updates.push(json!({"action": "add-snapshot", "snapshot": snapshot}));
    updates.push(json!({"action": "set-snapshot-ref", "ref-name": "main", "type": "branch", "snapshot-id": id}));
    for statistics in items(&staged["statistics"]) {
        updates.push(json!({"action": "set-statistics", "snapshot-id": id, "statistics": statistics}));
    }
    let replaced = present["current-snapshot-id"].as_i64().filter(|id| *id != -1);
    updates.push(match replaced {
        Some(old) => json!({"action": "remove-snapshots", "snapshot-ids": [old]}),
        None => json!({"action": "remove-properties", "removals": [RESERVED]}),
    });
    // Such catalogs set the write properties themselves, and Unity Catalog refuses Skein's defaults.
    let mut properties: Map<String, Value> = staged["properties"].as_object().cloned().unwrap_or_default();
    properties.retain(|name, value| !name.starts_with("write.") && present["properties"][name] != *value);
    let version = json!({"snapshot": id, "schema": snapshot["schema-id"], "spec": present["default-spec-id"]});
    let origin = json!({
        "table": present["table-uuid"],
        "uuid": staged["table-uuid"],
        "snapshot": id,
        "metadata": location,
        "version": version,
    });
    properties.insert(STAGED.to_owned(), origin.to_string().into());
    updates.push(json!({"action": "set-properties", "updates": properties}));
    let requirements = json!([
        {"type": "assert-table-uuid", "uuid": present["table-uuid"]},
        {"type": "assert-ref-snapshot-id", "ref": "main", "snapshot-id": replaced},
        {"type": "assert-current-schema-id", "current-schema-id": present["current-schema-id"]},
        {"type": "assert-default-spec-id", "default-spec-id": present["default-spec-id"]},
    ]);
    Ok(json!({"requirements": requirements, "updates": updates}))
}

fn sorted_by(table: &Value) -> Vec<i64> {
    let order = entry(table, "sort-orders", "order-id", "default-sort-order-id");
    items(&order["fields"]).filter_map(|field| field["source-id"].as_i64()).collect()
}

/// Makes `schema` the current one, and returns its id. Catalogs number the nested fields of a new table in their own order.
fn adopt_schema(present: &Value, schema: &Value, updates: &mut Vec<Value>) -> Value {
    if let Some(known) = items(&present["schemas"]).find(|known| known["fields"] == schema["fields"]) {
        if known["schema-id"] != present["current-schema-id"] {
            updates.push(json!({"action": "set-current-schema", "schema-id": known["schema-id"]}));
        }
        return known["schema-id"].clone();
    }
    let last = items(&present["schemas"]).filter_map(|known| known["schema-id"].as_i64()).max();
    let mut schema = schema.clone();
    schema["schema-id"] = json!(last.map_or(0, |last| last + 1));
    updates.push(json!({"action": "add-schema", "schema": schema}));
    updates.push(json!({"action": "set-current-schema", "schema-id": -1}));
    schema["schema-id"].take()
}

/// The item of a table's `list` whose `id` is the table's `chosen`.
fn entry<'a>(table: &'a Value, list: &str, id: &str, chosen: &str) -> &'a Value {
    items(&table[list]).find(|item| item[id] == table[chosen]).unwrap_or(&Value::Null)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn table_sorted_by(ids: &[i64]) -> Value {
        let fields: Vec<Value> = ids.iter().map(|id| json!({"source-id": id})).collect();
        json!({
            "default-sort-order-id": 1,
            "sort-orders": [{"order-id": 1, "fields": fields}],
            "schemas": [{"schema-id": 0, "fields": []}],
            "snapshots": [{"snapshot-id": 7}],
        })
    }

    #[test]
    fn a_table_whose_sort_order_names_other_fields_is_not_filled() {
        for (in_catalog, is_filled) in [(&[2][..], true), (&[], true), (&[3], false)] {
            let filled = filling(&table_sorted_by(in_catalog), &table_sorted_by(&[2]), "staged");
            assert_eq!(filled.is_ok(), is_filled, "{in_catalog:?}");
        }
    }
}
