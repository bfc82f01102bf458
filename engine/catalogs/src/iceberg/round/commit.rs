//! Commits a round, and expires old snapshots in the same step. Their files stay, because another table may have been
//! registered with an earlier metadata file.

use std::io::ErrorKind;

use iceberg::spec::TableMetadata;
use serde_json::{Value, json};
use skein_engine_storage::failure::of_io;
use skein_engine_storage::files::{Files, MetadataSource, table_bucket, try_side_by_side};
use skein_model::data_plane::{Class, CommitRequest, Failure, SnapshotExpiry};
use skein_model::problem::{Code, Problem};
use skein_model::round::{HANDOVER_TAG, TagRequest, TargetVersion};

use super::{Head, is_gc_disabled, retention};
use crate::iceberg::catalog::{Catalog, TableCommit, send_updates};
use crate::iceberg::head;
use crate::iceberg::table::{manifests_of, metadata_at, parse, read, spelt, updated};

/// Snapshots that the main branch keeps at most, unless its owners want more. Each makes the metadata file longer, which every reader loads.
const SNAPSHOTS_KEPT: usize = 100;

/// Sends a round's commit if the table still accepts it.
///
/// # Errors
/// `STAGED_FILE_CHANGED` if it can never be sent; when the catalog refuses, or nobody knows whether it applied the commit.
pub fn commit(files: &Files, catalog: &dyn Catalog, request: &CommitRequest) -> Result<(), Failure> {
    let staged = &request.staged;
    let cached = &files.with_metadata_from(MetadataSource::Cache);
    let table = match &request.loaded {
        Some(location) => Some(head::load(cached, location.clone())?),
        None => catalog.load_from(&request.name, MetadataSource::Cache)?,
    };
    let Some(table) = table else { return Ok(()) };
    let base = table.metadata_location.clone();
    let bytes = read(cached, &base)?;
    let head: Head = parse(&base, &bytes)?;
    if !head.of(&table).accepts_commit_on(&staged.base) {
        return Ok(());
    }
    let metadata: TableMetadata = parse(&base, &bytes)?;
    let mut updates = staged.updates.clone();
    keep_retention(&head, &mut updates);
    let expired = request.expiry.map(|expiry| expired_snapshots(&metadata, &head, expiry)).unwrap_or_default();
    if !expired.is_empty() && request.loaded.is_some() {
        // A REST commit cannot require that nobody has tagged these snapshots since the caller's load.
        return commit(files, catalog, &CommitRequest { loaded: None, ..request.clone() });
    }
    updates.extend(expiring(&metadata, &expired));
    let next = updated(&metadata, &base, &updates).map_err(|failure| unsendable(failure.problem.why))?;
    check_files(files, request, &next.metadata)?;
    let version = staged.base.version;
    let requirements = json!([
        {"type": "assert-table-uuid", "uuid": head.table_uuid},
        {"type": "assert-ref-snapshot-id", "ref": "main", "snapshot-id": version.snapshot},
        {"type": "assert-current-schema-id", "current-schema-id": version.schema},
        {"type": "assert-last-assigned-field-id", "last-assigned-field-id": head.last_column_id},
        {"type": "assert-default-spec-id", "default-spec-id": version.spec},
    ]);
    let body = json!({"requirements": requirements, "updates": updates});
    let commit = TableCommit { name: &request.name, base: &base, request: body, files, next: &next.metadata };
    catalog.commit(&commit).map(drop)
}

/// Setting the main branch replaces its retention settings too, so the update must repeat them.
fn keep_retention(head: &Head, updates: &mut [Value]) {
    for update in updates.iter_mut().filter(|update| update["action"] == "set-snapshot-ref") {
        for (name, value) in head.refs.get("main").and_then(Value::as_object).into_iter().flatten() {
            if update.get(name).is_none() {
                update[name] = value.clone();
            }
        }
    }
}

/// The updates that take a table back to an earlier version.
fn returning(metadata: &TableMetadata, head: &Head, version: TargetVersion) -> Vec<Value> {
    let mut updates = vec![match version.snapshot {
        Some(id) => json!({"action": "set-snapshot-ref", "ref-name": "main", "type": "branch", "snapshot-id": id}),
        None => json!({"action": "remove-snapshot-ref", "ref-name": "main"}),
    }];
    keep_retention(head, &mut updates);
    if metadata.current_schema_id() != version.schema {
        updates.push(json!({"action": "set-current-schema", "schema-id": version.schema}));
    }
    if metadata.default_partition_spec_id() != version.spec {
        updates.push(json!({"action": "set-default-spec", "spec-id": version.spec}));
    }
    updates
}

/// The updates that expire snapshots. Each snapshot has its own, because Java's catalogs take no more.
fn expiring(metadata: &TableMetadata, expired: &[i64]) -> Vec<Value> {
    let mut updates = Vec::new();
    for id in expired {
        if metadata.statistics_for_snapshot(*id).is_some() {
            updates.push(json!({"action": "remove-statistics", "snapshot-id": id}));
        }
        if metadata.partition_statistics_for_snapshot(*id).is_some() {
            updates.push(json!({"action": "remove-partition-statistics", "snapshot-id": id}));
        }
        updates.push(json!({"action": "remove-snapshots", "snapshot-ids": [id]}));
    }
    updates
}

/// Expires snapshots, or sets properties and a tag, on the state that the caller has loaded. A catalog that refuses the tag gets the properties alone,
/// unless the table returns to an earlier version: only the tag keeps the later rows then.
///
/// # Errors
/// When the snapshot is gone, the catalog refuses, or nobody knows whether it applied the commit.
pub fn tag(files: &Files, catalog: &dyn Catalog, request: &TagRequest) -> Result<(), Failure> {
    let TagRequest { name, base, .. } = request;
    let cached = files.with_metadata_from(MetadataSource::Cache);
    let metadata = metadata_at(&cached, base)?;
    if !request.expired.is_empty() {
        // The caller has deleted files since its load, and a REST commit cannot require that nobody has tagged these snapshots.
        if catalog.load(name)?.is_none_or(|table| table.metadata_location != *base) {
            return Ok(());
        }
        let mut updates = expiring(&metadata, &request.expired);
        if request.removes_tag {
            updates.insert(0, json!({"action": "remove-snapshot-ref", "ref-name": HANDOVER_TAG}));
        }
        return send_updates(files, catalog, name, base, &updates);
    }
    let properties = json!({"action": "set-properties", "updates": request.properties});
    let mut updates = vec![properties];
    if let Some(version) = request.returns_to {
        updates.extend(returning(&metadata, &parse(base, &read(&cached, base)?)?, version));
    }
    let Some((tag, snapshot)) = &request.tag else { return send_updates(files, catalog, name, base, &updates) };
    let refused = |why: &str, next: &str| {
        let what = format!("recording who writes {name}");
        Err(Failure::permanent(Problem::new(Code::TargetModified, what, why, next)))
    };
    if metadata.snapshot_by_id(*snapshot).is_none() {
        let next = "Run `skein cutover --revert` for the table, and find out who changed it";
        return refused("the snapshot has been expired", next);
    }
    // S3 Tables accepts a tag, but then expires no snapshot of the table.
    if !catalog.lacks_tags()? && table_bucket(metadata.location()).is_none() {
        let mut tagged = updates.clone();
        tagged.push(json!({"action": "set-snapshot-ref", "ref-name": tag, "type": "tag", "snapshot-id": snapshot}));
        match send_updates(files, catalog, name, base, &tagged) {
            Err(failure) if failure.class == Class::Permanent && failure.code() == Code::CatalogUnavailable => {
                tracing::warn!(table = %name, why = failure.problem.why, "the catalog refuses a commit with a tag");
            }
            sent => return sent,
        }
    }
    if request.returns_to.is_some() {
        let next = "save its new rows elsewhere and undo those commits yourself, then revert again";
        return refused("its catalog refuses the tag that would keep its new rows", next);
    }
    send_updates(files, catalog, name, base, &updates)
}

fn unsendable(why: String) -> Failure {
    let next = "Nothing: the round is given up, and the next one copies its partitions again";
    Failure::permanent(Problem::new(Code::StagedFileChanged, "the round cannot be committed", why, next))
}

/// Orphan removal takes the files of a snapshot that has waited long for its commit.
fn check_files(files: &Files, request: &CommitRequest, next: &TableMetadata) -> Result<(), Failure> {
    let check = |location: &str| match files.length(&spelt(files, location)) {
        Ok(_) => Ok(()),
        Err(error) if error.kind() == ErrorKind::NotFound => Err(unsendable(format!("{location} is gone"))),
        Err(error) => Err(of_io("checking a staged file", location, &error)),
    };
    let snapshot = request.staged.version.snapshot;
    let list = &request.staged.table.metadata_location;
    let manifests = manifests_of(files, next, snapshot).or_else(|failure| check(list).and(Err(failure)))?;
    let mut unconfirmed = files.unconfirmed_by_listing(&request.files, |file| spelt(files, file), |_, _| true);
    let own = manifests.iter().filter(|one| Some(one.added_snapshot_id) == snapshot);
    unconfirmed.extend(own.map(|manifest| &manifest.manifest_path));
    try_side_by_side(list, &unconfirmed, |location| check(location)).map(drop)
}

/// The snapshots that a commit expires.
fn expired_snapshots(metadata: &TableMetadata, head: &Head, expiry: SnapshotExpiry) -> Vec<i64> {
    if is_gc_disabled(metadata) {
        return Vec::new();
    }
    let expire_before = expiry.now.saturating_sub(expiry.keep_millis);
    let main: Vec<_> = retention::ancestors(metadata, metadata.current_snapshot_id()).collect();
    let recent =
        main.iter().take(SNAPSHOTS_KEPT - 1).take_while(|one| one.timestamp_ms().unsigned_abs() >= expire_before);
    let retained = retention::retained(metadata, &head.refs, expiry.now);
    main[recent.count()..].iter().map(|one| one.snapshot_id()).filter(|id| !retained.contains(id)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_expired_snapshot_loses_its_partition_statistics() {
        let snapshot = |id: i64| {
            let summary = json!({"operation": "append"});
            json!({"snapshot-id": id, "sequence-number": id, "timestamp-ms": id, "manifest-list": "l", "summary": summary})
        };
        let statistics = |id: i64| json!({"snapshot-id": id, "statistics-path": "p", "file-size-in-bytes": 1});
        let metadata = serde_json::from_value(json!({
            "format-version": 2, "table-uuid": uuid::Uuid::nil(), "location": "s3://w/t", "last-sequence-number": 2,
            "last-updated-ms": 2, "last-column-id": 0, "current-schema-id": 0, "default-spec-id": 0, "last-partition-id": 999,
            "schemas": [{"type": "struct", "schema-id": 0, "fields": []}], "partition-specs": [{"spec-id": 0, "fields": []}],
            "default-sort-order-id": 0, "sort-orders": [{"order-id": 0, "fields": []}],
            "current-snapshot-id": 2, "snapshots": [snapshot(1), snapshot(2)],
            "snapshot-log": [{"snapshot-id": 2, "timestamp-ms": 2}],
            "partition-statistics": [statistics(1), statistics(2)],
        }))
        .unwrap();
        let next = updated(&metadata, "s3://w/t/metadata/1.json", &expiring(&metadata, &[1])).unwrap().metadata;
        assert!(next.snapshot_by_id(1).is_none());
        assert!(next.partition_statistics_for_snapshot(1).is_none());
        assert!(next.partition_statistics_for_snapshot(2).is_some());
    }
}
