//! Reads which files an Iceberg table refers to, whoever wrote it, and checks that they are there.

use std::collections::{BTreeMap, BTreeSet};
use std::io::ErrorKind;

use iceberg::spec::{ManifestContentType, ManifestEntry, PrimitiveType, TableMetadata};
use skein_engine_storage::files::{Files, MetadataSource};
use skein_model::data_plane::Failure;
use skein_model::ids::{TableName, TableUuid};
use skein_model::plan::PlanTarget;
use skein_model::round::{HANDOVER_SNAPSHOT_PROPERTY, HANDOVER_TAG, LiveTable, LocationKey, LocationUse};

use super::retention::ancestors;
use super::survey::{damaged, target_file};
use crate::iceberg::catalog::Catalog;
use crate::iceberg::placed::{STAGED, known_uuid};
use crate::iceberg::schema::TableShape;
use crate::iceberg::table::{
    entries_of, manifests_of, metadata_at, parse, parse_for_reading, read, reading_manifests, spelt, unreadable,
};

/// The table that has the name `name` now, and was published as `target`; `None` if the name is free.
pub fn live_table(
    files: &Files,
    catalog: &dyn Catalog,
    name: &TableName,
    target: &PlanTarget,
) -> Result<Option<LiveTable>, Failure> {
    let Some(loaded) = super::ask_catalog(catalog, name)?.filter(|table| !table.tombstone) else { return Ok(None) };
    let mut table = LiveTable { metadata_location: loaded.metadata_location.clone(), ..LiveTable::empty(loaded.uuid) };
    if !loaded.uuid.0.is_nil() {
        read_snapshot(files, &loaded.metadata_location, target, &mut table)?;
    }
    if loaded.is_misreported {
        table
            .damaged
            .push(format!("{}, for which the catalog gives its readers other metadata", loaded.metadata_location));
    }
    // Its owners may have compacted it and expired this snapshot meanwhile.
    if (loaded.uuid.0.is_nil() || !table.damaged.is_empty())
        && super::ask_catalog(catalog, name)?.as_ref() != Some(&loaded)
    {
        return Err(unreadable(&loaded.metadata_location, &"the table changed while its files were checked"));
    }
    Ok(Some(table))
}

fn read_snapshot(files: &Files, location: &str, target: &PlanTarget, table: &mut LiveTable) -> Result<(), Failure> {
    // The catalog has just read this file from the store.
    let metadata = metadata_at(&files.with_metadata_from(MetadataSource::Cache), location)?;
    let shape = TableShape::of(target)?;
    let kinds = shape.partition_primitives();
    table.columns = metadata.current_schema().as_struct().fields().iter().map(|field| field.id).collect();
    table.partitions = Some(BTreeMap::new());
    table.is_rolled_back = is_rolled_back(&metadata);
    let Some(snapshot) = metadata.current_snapshot() else { return Ok(()) };
    let manifests = || manifests_of(files, &metadata, Some(snapshot.snapshot_id()));
    let mut live = Vec::new();
    let manifests = unless_damaged(files, snapshot.manifest_list(), manifests, table)?;
    let ahead = reading_manifests(files, &manifests);
    for manifest in manifests {
        let entries =
            unless_damaged(files, &manifest.manifest_path, || entries_of(&ahead, &metadata, &manifest), table)?;
        for entry in entries.iter().filter(|entry| entry.is_alive()) {
            if manifest.content == ManifestContentType::Data {
                count_rows(table, entry, manifest.partition_spec_id == shape.spec.spec_id(), &kinds);
            } else {
                let has_planned_spec = manifest.partition_spec_id == shape.spec.spec_id();
                let placed = target_file(entry, &kinds).ok().filter(|_| has_planned_spec);
                table.partitions_with_deletes.insert(placed.map(|file| file.partition));
            }
            live.push(target_file(entry, &[])?);
        }
    }
    table.files = live.iter().map(|file| LocationKey::of(&file.location)).collect();
    table.damaged.extend(damaged(files, &live)?.into_iter().map(|file| file.why));
    Ok(())
}

/// Whether the ancestors that have not expired go back past the snapshot that was handed over, without containing it.
fn is_rolled_back(metadata: &TableMetadata) -> bool {
    let recorded = || metadata.snapshot_by_id(metadata.properties().get(HANDOVER_SNAPSHOT_PROPERTY)?.parse().ok()?);
    let Some(handed_over) = metadata.snapshot_for_ref(HANDOVER_TAG).or_else(recorded) else { return false };
    ancestors(metadata, metadata.current_snapshot_id())
        .find(|ancestor| ancestor.sequence_number() <= handed_over.sequence_number())
        .is_some_and(|ancestor| ancestor.snapshot_id() != handed_over.snapshot_id())
}

fn count_rows(table: &mut LiveTable, entry: &ManifestEntry, has_planned_spec: bool, kinds: &[PrimitiveType]) {
    match (&mut table.partitions, target_file(entry, kinds)) {
        (Some(partitions), Ok(file)) if has_planned_spec => *partitions.entry(file.partition).or_default() += file.rows,
        // The owners have changed the partitioning, or the type of one of its columns.
        _ => table.partitions = None,
    }
}

/// Decodes the metadata file at `location`. A missing or corrupt one is damage; a store that does not answer is a failure.
fn unless_damaged<T>(
    files: &Files,
    location: &str,
    decode: impl Fn() -> Result<Vec<T>, Failure>,
    table: &mut LiveTable,
) -> Result<Vec<T>, Failure> {
    decode().or_else(|failure| match files.read(&spelt(files, location)) {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(failure),
        _ => Ok(decode().unwrap_or_else(|failure| {
            table.damaged.push(failure.problem.why);
            Vec::new()
        })),
    })
}

/// The snapshots whose files count.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Snapshots {
    /// The current one, and those of tags and branches.
    Named,
    /// All that have not expired.
    All,
}

/// Calls `each` with the folder and the files of the table at `location`, and returns its uuid. Metadata that is missing,
/// or is in a store that no connection has, names no file that this node could know of.
pub fn visit_locations(
    files: &Files,
    location: &str,
    snapshots: Snapshots,
    each: &mut dyn FnMut(LocationUse, &str),
) -> Result<Option<TableUuid>, Failure> {
    each(LocationUse::Files, location);
    let Some(bytes) = unless_absent(files, location, read(files, location))? else { return Ok(None) };
    let metadata = parse_for_reading(location, &bytes)?;
    each(LocationUse::Folder, metadata.location());
    let others: Vec<i64> = match snapshots {
        Snapshots::All => metadata.snapshots().map(|snapshot| snapshot.snapshot_id()).collect(),
        Snapshots::Named => {
            let json: serde_json::Value = parse(location, &bytes)?;
            json["refs"].as_object().into_iter().flatten().filter_map(|(_, one)| one["snapshot-id"].as_i64()).collect()
        }
    };
    let current = metadata.current_snapshot_id();
    let mut seen = BTreeSet::new();
    for id in current.into_iter().chain(others.into_iter().filter(|id| Some(*id) != current)) {
        let Some(list) = metadata.snapshot_by_id(id).map(|snapshot| snapshot.manifest_list()) else { continue };
        let how = if Some(id) == current { LocationUse::Files } else { LocationUse::Reference };
        each(how, list);
        let manifests = unless_absent(files, list, manifests_of(files, &metadata, Some(id)))?;
        for manifest in manifests.iter().flatten().filter(|manifest| seen.insert(manifest.manifest_path.clone())) {
            each(how, &manifest.manifest_path);
            let entries = unless_absent(files, &manifest.manifest_path, entries_of(files, &metadata, manifest))?;
            entries.iter().flatten().filter(|entry| entry.is_alive()).for_each(|entry| each(how, entry.file_path()));
        }
    }
    Ok(Some(known_uuid(metadata.uuid(), metadata.properties().get(STAGED))))
}

fn unless_absent<T>(files: &Files, location: &str, decoded: Result<T, Failure>) -> Result<Option<T>, Failure> {
    decoded.map(Some).or_else(|failure| match files.length(&spelt(files, location)) {
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::InvalidInput) => Ok(None),
        _ => Err(failure),
    })
}
