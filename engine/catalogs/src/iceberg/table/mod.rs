//! Reads a stored table's metadata file and manifests, and applies updates to its metadata in memory. It needs no catalog.

use iceberg::TableUpdate;
use iceberg::spec::{
    ManifestEntry, ManifestFile, ManifestStatus, PrimitiveLiteral, Schema, TableMetadata, TableMetadataBuildResult,
};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use skein_engine_storage::failure;
use skein_engine_storage::files::Files;
use skein_model::data_plane::{Failure, TableView};
use skein_model::problem::{Code, Problem};

use super::manifest_reader::{read_list, read_manifest};
use super::metadata::specs;
use super::names::table_place;

/// Reads a file of a published table. Its owners may have expired it a moment ago, so a missing one is worth another try.
pub(super) fn read(files: &Files, location: &str) -> Result<Vec<u8>, Failure> {
    super::folder::read(files, &table_place(location)?).map_err(|error| unreadable(location, &error))
}

/// Reads and decodes such a file. Bytes that cannot be decoded do not stay in the cache.
pub(super) fn read_decoded<T>(
    files: &Files,
    location: &str,
    decode: impl FnOnce(&[u8]) -> Result<T, Failure>,
) -> Result<T, Failure> {
    decode(&read(files, location)?).inspect_err(|_| files.forget_download(location))
}

/// The same files for a caller that will read these manifests in this order.
pub(super) fn reading_manifests<'a>(files: &Files, manifests: impl IntoIterator<Item = &'a ManifestFile>) -> Files {
    files.reading_metadata(
        manifests.into_iter().map(|one| (one.manifest_path.as_str(), one.manifest_length.unsigned_abs())),
    )
}

pub(super) fn parse<T: DeserializeOwned>(location: &str, bytes: &[u8]) -> Result<T, Failure> {
    super::metadata::file::parse(bytes).map_err(|error| unreadable(location, &error))
}

/// Parses the metadata of any writer's table. The result is only for reading.
pub(super) fn parse_for_reading(location: &str, bytes: &[u8]) -> Result<TableMetadata, Failure> {
    let json = super::metadata::file::json(bytes).map_err(|error| unreadable(location, &error))?;
    specs::parse_for_reading(&json).map_err(|error| unreadable(location, &error))
}

pub(super) fn unreadable(location: &str, error: &dyn std::fmt::Display) -> Failure {
    let next = "Check the target's store, and that other engines can read the table; Skein retries automatically";
    Failure::transient(Problem::new(
        Code::Io,
        "reading the published table failed",
        format!("{location}: {error}"),
        next,
    ))
}

/// Reads and parses the metadata file at `location`.
pub fn metadata_at(files: &Files, location: &str) -> Result<TableMetadata, Failure> {
    read_decoded(files, location, |bytes| parse_for_writing(bytes).map_err(|error| unreadable(location, &error)))
}

/// The same for any writer's table. The result is only for reading.
pub fn metadata_for_reading(files: &Files, location: &str) -> Result<TableMetadata, Failure> {
    read_decoded(files, location, |bytes| parse_for_reading(location, bytes))
}

pub(super) fn parse_for_writing(bytes: &[u8]) -> std::io::Result<TableMetadata> {
    Ok(super::metadata::faults::parse(&super::metadata::file::json(bytes)?)?)
}

/// The metadata of a table with its staged commit.
pub fn metadata_of(files: &Files, table: &TableView) -> Result<TableMetadata, Failure> {
    let metadata = metadata_at(files, &table.metadata_location)?;
    if table.updates.is_empty() {
        return Ok(metadata);
    }
    Ok(updated(&metadata, &table.metadata_location, &table.updates)?.metadata)
}

/// The manifests of a snapshot; none without one.
pub(super) fn manifests_of(
    files: &Files,
    metadata: &TableMetadata,
    snapshot: Option<i64>,
) -> Result<Vec<ManifestFile>, Failure> {
    let Some(list) = snapshot.and_then(|id| metadata.snapshot_by_id(id)).map(|snapshot| snapshot.manifest_list())
    else {
        return Ok(Vec::new());
    };
    let mut manifests = read_decoded(files, list, |bytes| read_list(bytes).map_err(|why| unreadable(list, &why)))?;
    for manifest in &mut manifests {
        complete_counts(files, metadata, manifest)?;
    }
    Ok(manifests)
}

/// A list of format 1 may lack a manifest's counts. Without them, a commit would take the manifest for empty and drop it.
fn complete_counts(files: &Files, metadata: &TableMetadata, manifest: &mut ManifestFile) -> Result<(), Failure> {
    let file_counts = [manifest.added_files_count, manifest.existing_files_count, manifest.deleted_files_count];
    let row_counts = [manifest.added_rows_count, manifest.existing_rows_count, manifest.deleted_rows_count];
    if !file_counts.contains(&None) && !row_counts.contains(&None) {
        return Ok(());
    }
    let entries = entries_of(files, metadata, manifest)?;
    let count = |status: ManifestStatus| {
        let rows = entries.iter().filter(|entry| entry.status == status).map(ManifestEntry::record_count);
        (u32::try_from(rows.clone().count()).ok(), Some(rows.fold(0, u64::saturating_add)))
    };
    (manifest.added_files_count, manifest.added_rows_count) = count(ManifestStatus::Added);
    (manifest.existing_files_count, manifest.existing_rows_count) = count(ManifestStatus::Existing);
    (manifest.deleted_files_count, manifest.deleted_rows_count) = count(ManifestStatus::Deleted);
    Ok(())
}

/// All entries of a manifest, those of deleted files too.
pub(super) fn entries_of(
    files: &Files,
    metadata: &TableMetadata,
    manifest: &ManifestFile,
) -> Result<Vec<ManifestEntry>, Failure> {
    let location = &manifest.manifest_path;
    let decode = |bytes: &[u8]| read_manifest(bytes, metadata, manifest).map_err(|why| unreadable(location, &why));
    Ok(read_decoded(files, location, decode)?.entries)
}

/// The manifest entries of those data files of the current snapshot whose locations are wanted.
pub fn current_data_files(
    files: &Files,
    metadata: &TableMetadata,
    is_wanted: impl Fn(&str) -> bool,
) -> Result<Vec<iceberg::spec::DataFile>, Failure> {
    let mut manifests = manifests_of(files, metadata, metadata.current_snapshot_id())?;
    manifests.retain(|manifest| manifest.content == iceberg::spec::ManifestContentType::Data);
    let files = &reading_manifests(files, &manifests);
    let mut found = Vec::new();
    for manifest in &manifests {
        let entries = entries_of(files, metadata, manifest)?.into_iter();
        found.extend(
            entries.filter(|entry| entry.is_alive() && is_wanted(entry.file_path())).map(|entry| entry.data_file),
        );
    }
    Ok(found)
}

pub(super) fn partition_of(entry: &ManifestEntry) -> Vec<Option<PrimitiveLiteral>> {
    entry
        .data_file
        .partition()
        .iter()
        .map(|value| value.and_then(iceberg::spec::Literal::as_primitive_literal))
        .collect()
}

/// A file's location in one spelling, whoever wrote it down.
pub fn spelt(files: &Files, location: &str) -> String {
    table_place(location).map_or_else(|_| location.to_owned(), |place| files.published(&place))
}

/// A number in the summary of the table's current snapshot.
pub(super) fn summary_count(metadata: &TableMetadata, name: &str) -> Option<u64> {
    metadata.current_snapshot()?.summary().additional_properties.get(name)?.parse().ok()
}

/// Whether a table has the planned columns in their order, whatever their comments say.
pub(super) fn has_columns(table: &Schema, shape: &super::schema::TableShape) -> bool {
    fn without_comments(value: &mut Value) {
        match value {
            Value::Object(fields) => {
                fields.remove("doc");
                fields.values_mut().for_each(without_comments);
            }
            Value::Array(items) => items.iter_mut().for_each(without_comments),
            _ => {}
        }
    }
    let [mut one, mut other] =
        [table, &shape.schema].map(|schema| super::manifest::schema_value(schema)["fields"].take());
    without_comments(&mut one);
    without_comments(&mut other);
    if let Some(found) = one.as_array_mut() {
        let compared = shape.compared_fields(table);
        found.retain(|field| compared.iter().any(|id| field["id"] == *id));
    }
    one == other
}

/// The metadata after `updates`, as a REST catalog would make it.
pub fn updated(
    metadata: &TableMetadata,
    location: &str,
    updates: &[Value],
) -> Result<TableMetadataBuildResult, Failure> {
    let refused = |error: &dyn std::fmt::Display| failure::internal("applying a commit", error);
    if !specs::can_build(metadata) {
        // No update of Skein's changes a spec, so the builder need not see this one.
        let unpartitioned = specs::with_partition_fields(metadata, json!([])).map_err(|error| refused(&error))?;
        let mut next = updated(&unpartitioned, location, updates)?;
        let fields = json!(metadata.default_partition_spec().fields());
        next.metadata = specs::with_partition_fields(&next.metadata, fields).map_err(|error| refused(&error))?;
        return Ok(next);
    }
    let mut builder = metadata.clone().into_builder(Some(location.to_owned()));
    for update in updates {
        let update = TableUpdate::deserialize(update).map_err(|error| refused(&error))?;
        builder = update.apply(builder).map_err(|error| refused(&error))?;
    }
    builder.build().map_err(|error| refused(&error))
}
