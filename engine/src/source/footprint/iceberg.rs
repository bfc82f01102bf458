//! The locations of Iceberg tables, from their manifests.

use std::path::{Path, PathBuf};

use skein_model::data_plane::Failure;
use skein_model::lifecycle::{ContentsRequest, LocationUse, SourceContents, SourceFolder, TableFootprint};

use super::{ConnectionStorage, UsedPaths, outermost};
use crate::batch::Cancel;
use crate::iceberg::catalog::Listed;
use crate::iceberg::lifecycle::{Snapshots, visit_locations};
use crate::source::{IcebergSource, location};

/// Threads that read tables. They mostly wait for the store.
const THREADS: usize = 8;

pub(super) fn footprints(
    source: &IcebergSource,
    storage: &ConnectionStorage,
    cancel: &Cancel,
) -> Result<Vec<TableFootprint>, Failure> {
    let footprint = |listed: &Listed| {
        cancel.check()?;
        let mut used = UsedPaths::default();
        // The list may be minutes old by now, and the metadata file that it names expired.
        match source.catalog.load(&listed.name) {
            Ok(Some(table)) if !table.tombstone => {
                used.add_iceberg_table(storage, &table.metadata_location, Snapshots::Named);
            }
            Ok(_) => {}
            Err(failure) => used.fail(failure.problem),
        }
        Ok(used.into_footprint(listed.name.clone(), Some(source.connection.to_string()), storage))
    };
    let tables = source.catalog.tables()?;
    std::thread::scope(|scope| {
        let chunks = tables.chunks(tables.len().div_ceil(THREADS).max(1));
        let threads: Vec<_> =
            chunks.map(|chunk| scope.spawn(|| chunk.iter().map(footprint).collect::<Vec<_>>())).collect();
        threads
            .into_iter()
            .flat_map(|thread| thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
            .collect()
    })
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
    let paths = used.paths.into_iter().filter(|(how, _)| *how != LocationUse::Link).map(|(_, path)| path);
    let folder =
        |path: &PathBuf| SourceFolder { location: path.display().to_string(), key: storage.key(path), exists: true };
    let folders = outermost(paths.collect()).iter().map(folder).collect();
    Ok(SourceContents { has_table: true, folders, ..SourceContents::default() })
}

impl UsedPaths {
    pub(super) fn add_iceberg_table(&mut self, storage: &ConnectionStorage, metadata: &str, snapshots: Snapshots) {
        let visited = visit_locations(&storage.files, metadata, snapshots, &mut |how, named| {
            // A location that cannot be read can still be compared.
            let path = location::path_of(named, Path::new("/")).unwrap_or_else(|_| named.into());
            if how == LocationUse::Folder {
                self.add(how, &path);
            } else {
                self.add_file(how, &path);
            }
        });
        match visited {
            Ok(uuid) => self.uuid = uuid,
            Err(failure) => self.fail(failure.problem),
        }
    }
}
