//! Finds the locations that the tables of a connection use, and the files that a source's removal would delete.
//! Unlike a listing, this also covers tables and files that cannot be migrated.

mod contents;
mod hive;
mod iceberg;
mod links;
mod table_formats;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use skein_engine_storage::cancel::Cancel;
use skein_engine_storage::files::{Files, MetadataSource};
use skein_model::connection::{Hadoop, HdfsPlace};
use skein_model::data_plane::Failure;
use skein_model::ids::{TableName, TableUuid};
use skein_model::problem::Problem;
use skein_model::round::{ContentsRequest, LocationKey, LocationUse, SourceContents, TableFootprint};

use super::Source;
use super::location::unreadable;

/// A node's access to the storage of one connection.
#[derive(Debug, Clone)]
pub struct ConnectionStorage {
    /// Opens files with the connection's credentials.
    pub files: Files,
    /// The connection's settings for HDFS.
    pub hadoop: Hadoop,
}

impl ConnectionStorage {
    /// The key of a path without links. ViewFS's mount points are resolved here.
    fn key(&self, path: &Path) -> LocationKey {
        let location = path.to_string_lossy();
        if location.starts_with("viewfs://")
            && let Ok(HdfsPlace::Path { service, path }) = self.hadoop.resolve(&location)
        {
            return LocationKey::of(&format!("hdfs://{service}{path}"));
        }
        LocationKey::of(&location)
    }
}

impl Source {
    /// The footprints of all tables.
    pub fn footprints(&self, storage: &ConnectionStorage, cancel: &Cancel) -> Result<Vec<TableFootprint>, Failure> {
        // A metadata file never changes. If the store has lost one that is cached, its table only seems to use more files.
        let files = storage.files.with_metadata_from(MetadataSource::Cache);
        let storage = &ConnectionStorage { files, hadoop: storage.hadoop.clone() };
        match self {
            Self::Hive(source) => hive::footprints(source, storage, cancel),
            Self::Iceberg(source) => iceberg::footprints(source, storage, cancel),
        }
    }

    /// The folders and files of one table.
    pub fn contents(&self, storage: &ConnectionStorage, request: &ContentsRequest) -> Result<SourceContents, Failure> {
        match self {
            Self::Hive(source) => contents::of_hive_table(source, storage, request),
            Self::Iceberg(source) => iceberg::contents(source, storage, request),
        }
    }
}

/// Collects the locations of one table, with links resolved.
#[derive(Debug, Default)]
struct UsedPaths {
    paths: BTreeSet<(LocationUse, PathBuf)>,
    /// Folders of files as they were named, so that each is resolved once.
    named: BTreeSet<(LocationUse, PathBuf)>,
    uuid: Option<TableUuid>,
    own_folder: Option<PathBuf>,
    metadata_files: BTreeSet<PathBuf>,
    /// The first thing that could not be read.
    problem: Option<Problem>,
}

impl UsedPaths {
    /// Adds a path and the links on the way to it, and returns where it leads.
    fn add(&mut self, how: LocationUse, path: &Path) -> PathBuf {
        let real = match links::resolve(path) {
            Ok(resolved) => {
                self.paths.extend(resolved.links.into_iter().map(|link| (LocationUse::Link, link)));
                resolved.path
            }
            Err(error) => {
                self.fail(unreadable(path, &error));
                path.to_owned()
            }
        };
        self.paths.insert((how, real.clone()));
        real
    }

    /// Adds the folder of a file.
    fn add_file(&mut self, how: LocationUse, file: &Path) {
        if file.is_absolute() && file.is_symlink() {
            self.add(LocationUse::Link, file);
        }
        if let Some(folder) = file.parent()
            && self.named.insert((how, folder.to_owned()))
        {
            self.add(how, folder);
        }
    }

    fn fail(&mut self, problem: Problem) {
        self.problem.get_or_insert(problem);
    }

    /// Leaves out the paths inside the table's folders, which are most.
    fn into_footprint(self, name: TableName, catalog: Option<String>, storage: &ConnectionStorage) -> TableFootprint {
        let folders: BTreeSet<&Path> =
            self.paths.iter().filter(|(how, _)| *how == LocationUse::Folder).map(|(_, path)| path.as_path()).collect();
        let outer = self.paths.iter().filter(|(_, path)| !path.ancestors().skip(1).any(|up| folders.contains(up)));
        let uses = outer.map(|(how, path)| (*how, storage.key(path))).collect();
        let folder = self.own_folder.as_deref().map(|path| storage.key(path));
        let metadata_files = self.metadata_files.iter().map(|path| storage.key(path)).collect();
        TableFootprint { name, catalog, uuid: self.uuid, folder, metadata_files, uses, problem: self.problem }
    }
}

/// The folders that are inside no other.
fn outermost(folders: BTreeSet<PathBuf>) -> Vec<PathBuf> {
    let mut folders = Vec::from_iter(folders);
    folders.dedup_by(|later, outer| later.starts_with(outer));
    folders
}
