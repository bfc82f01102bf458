//! The locations of Iceberg tables, from their manifests.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use iceberg::spec::{TableMetadata, TableProperties};
use skein_engine_catalogs::iceberg::catalog::{LOCATION_PROPERTIES, Listed};
use skein_engine_catalogs::iceberg::round::{Snapshots, visit_locations};
use skein_engine_catalogs::iceberg::table::metadata_for_reading;
use skein_engine_storage::cancel::Cancel;
use skein_engine_storage::files::MetadataSource;
use skein_engine_storage::threads::on_threads;
use skein_model::data_plane::Failure;
use skein_model::ids::TableUuid;
use skein_model::round::{ContentsRequest, LocationUse, SourceContents, SourceFolder, TableFootprint};

use super::{ConnectionStorage, UsedPaths, links, outermost};
use crate::{IcebergSource, location};

/// Threads that read tables. They mostly wait for the store.
const THREADS: usize = 16;

pub(super) fn footprints(
    source: &IcebergSource,
    storage: &ConnectionStorage,
    cancel: &Cancel,
) -> Result<Vec<TableFootprint>, Failure> {
    let footprint = |listed: &Listed| {
        cancel.check()?;
        let mut used = UsedPaths::default();
        // The list may be minutes old by now, and the metadata file that it names expired.
        match source.catalog.load_from(&listed.name, MetadataSource::Cache) {
            Ok(Some(table)) if !table.tombstone => {
                used.uuid = used.add_iceberg_table(storage, &table.metadata_location, Snapshots::Named);
            }
            Ok(_) => {}
            Err(failure) => used.fail(failure.problem),
        }
        Ok(used.into_footprint(listed.name.clone(), Some(source.connection.to_string()), storage))
    };
    let tables = source.catalog.tables()?;
    let chunks: Vec<_> = tables.chunks(tables.len().div_ceil(THREADS).max(1)).collect();
    let found = on_threads(chunks.len(), &|number| chunks[number].iter().map(footprint).collect::<Vec<_>>());
    found.into_iter().flatten().collect()
}

/// The folders in which a purge of the table deletes files.
pub(super) fn contents(
    source: &IcebergSource,
    storage: &ConnectionStorage,
    request: &ContentsRequest,
) -> Result<SourceContents, Failure> {
    let Some(table) = source.catalog.load(&request.dataset)?.filter(|table| !table.tombstone) else {
        return Ok(SourceContents::default());
    };
    let mut used = UsedPaths::default();
    used.add_iceberg_table(storage, &table.metadata_location, Snapshots::All);
    if let Some(problem) = used.problem {
        return Err(location::failure(problem));
    }
    let own: BTreeSet<PathBuf> =
        used.paths.iter().filter(|(how, _)| *how == LocationUse::Folder).map(|(_, path)| path.clone()).collect();
    let mut foreign: Vec<PathBuf> = used
        .paths
        .iter()
        .filter(|(how, _)| matches!(how, LocationUse::Files | LocationUse::Reference))
        .map(|(_, path)| path.clone())
        .collect();
    let paths: BTreeSet<PathBuf> =
        used.paths.into_iter().filter(|(how, _)| *how != LocationUse::Link).map(|(_, path)| path).collect();
    let mut contents = SourceContents { has_table: true, ..SourceContents::default() };
    for path in outermost(paths) {
        let location = path.display().to_string();
        if !own.contains(&path) {
            contents.outside_folders.push(location.clone());
        }
        contents.folders.push(SourceFolder::existing(location, storage.key(&path)));
    }
    // A table whose metadata file is missing has no location of its own, and no properties.
    if !own.is_empty() {
        let metadata = metadata_for_reading(&storage.files, &table.metadata_location)?;
        // Java reads every value but `true` as false.
        let gc_enabled = metadata.properties().get("gc.enabled");
        contents.is_gc_disabled = gc_enabled.is_some_and(|value| !value.eq_ignore_ascii_case("true"));
        let written = written_folders(&metadata)?;
        foreign.retain(|path| !written.iter().any(|folder| path.starts_with(folder)));
        let has_foreign_files = |folder: &Path| foreign.iter().any(|path| path.starts_with(folder));
        contents.imported_folders =
            contents.outside_folders.iter().filter(|folder| has_foreign_files(Path::new(folder))).cloned().collect();
        // Only Spark's `migrate` sets the property, but every import of files without field ids needs a name mapping.
        let has_mapping = metadata.properties().contains_key(TableProperties::PROPERTY_DEFAULT_NAME_MAPPING);
        contents.is_migrated_in_place = match metadata.properties().get("migrated") {
            Some(value) => !value.eq_ignore_ascii_case("false"),
            // If no file is foreign, the imported files may be in the table's own `data` folder.
            None => has_mapping && (foreign.is_empty() || own.iter().any(|folder| has_foreign_files(folder))),
        };
    }
    Ok(contents)
}

/// The folders into which the table's own writers put their files, links resolved.
fn written_folders(metadata: &TableMetadata) -> Result<Vec<PathBuf>, Failure> {
    let usual = ["data", "metadata"].map(|name| comparable_path(metadata.location()).join(name));
    let configured = LOCATION_PROPERTIES.iter().filter_map(|name| metadata.properties().get(*name));
    let mut folders = Vec::new();
    for path in configured.map(|folder| comparable_path(folder)).chain(usual) {
        let resolved = links::resolve(&path).map_err(|error| location::failure(location::unreadable(&path, &error)))?;
        folders.push(resolved.path);
    }
    Ok(folders)
}

/// A location that cannot be read can still be compared.
fn comparable_path(location: &str) -> PathBuf {
    location::path_of(location, Path::new("/")).unwrap_or_else(|_| location.into())
}

impl UsedPaths {
    /// Adds the locations that the metadata file at `metadata` leads to, and returns the table's uuid.
    pub(super) fn add_iceberg_table(
        &mut self,
        storage: &ConnectionStorage,
        metadata: &str,
        snapshots: Snapshots,
    ) -> Option<TableUuid> {
        let file = comparable_path(metadata);
        // If a link cannot be resolved, the visit below records the problem.
        self.metadata_files.insert(links::resolve(&file).map_or(file, |resolved| resolved.path));
        let visited = visit_locations(&storage.files, metadata, snapshots, &mut |how, named| {
            let path = comparable_path(named);
            if how == LocationUse::Folder {
                self.add(how, &path);
            } else {
                self.add_file(how, &path);
            }
        });
        visited.unwrap_or_else(|failure| {
            self.fail(failure.problem);
            None
        })
    }
}
