//! The locations of Hive tables: their folders and partitions, and what links, symlink manifests and the
//! metadata of table formats in those lead to.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use skein_engine_catalogs::iceberg::round::Snapshots;
use skein_engine_storage::cancel::Cancel;
use skein_model::connection::HiveFiles;
use skein_model::data_plane::Failure;
use skein_model::ids::TableName;
use skein_model::problem::Problem;
use skein_model::round::{LocationUse, TableFootprint};

use super::links::is_absent;
use super::table_formats::{self, ICEBERG_METADATA};
use super::{ConnectionStorage, UsedPaths};
use crate::description::known::classes;
use crate::description::{TableDescription, projection};
use crate::hive::{HiveSource, Origin, description_file};
use crate::listing::manifest_text;
use crate::location::{self, OrUnreadable, Roots, unreadable};

/// The property of an Iceberg table's entry that names its metadata file.
pub(super) const METADATA_LOCATION: &str = "metadata_location";

/// The folder of a table or a partition.
#[derive(Debug)]
pub(super) struct DeclaredFolder {
    /// Where it is read.
    pub(super) path: PathBuf,
    /// The location as it is written, if the connection reads a copy instead.
    pub(super) original: Option<String>,
    /// Whether its files are symlink manifests.
    pub(super) has_manifests: bool,
}

/// Why a folder is listed. Local folders always are, because they may have links. A listing in a store costs a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum FolderSearch {
    /// The folder has data files, by a description or a manifest.
    LocalOnly,
    /// Nothing says what the folder has, or it has a Delta table.
    TableFormats,
    /// Its files are symlink manifests.
    Manifests,
}

pub(super) fn footprints(
    source: &HiveSource,
    storage: &ConnectionStorage,
    cancel: &Cancel,
) -> Result<Vec<TableFootprint>, Failure> {
    let locator = TableLocator::new(source);
    let mut all = Vec::new();
    let mut add = |name: TableName, described: Option<&TableDescription>| {
        cancel.check()?;
        all.push(locator.footprint(name, described, storage));
        Ok(())
    };
    match &source.origin {
        Origin::Metastore(metastore) => metastore.visit_tables(&mut |name, table| add(name, Some(&table)))?,
        Origin::Files { config, cached } => {
            let description = description_file(&source.places, config, cached)?.unwrap_or_default();
            let names: BTreeSet<TableName> =
                source.select()?.into_iter().chain(description.tables.keys().cloned()).collect();
            names.into_iter().try_for_each(|name| add(name.clone(), description.tables.get(&name)))?;
        }
    }
    Ok(all)
}

/// Finds the folders of a connection's tables, also outside of its allowed roots. It lists and opens nothing there.
#[derive(Debug)]
pub(super) struct TableLocator<'a> {
    source: &'a HiveSource,
    pub(super) roots: Roots,
}

impl<'a> TableLocator<'a> {
    pub(super) fn new(source: &'a HiveSource) -> Self {
        Self { source, roots: source.roots() }
    }

    /// A location that cannot be read can still be compared.
    fn path_of(&self, location: &str) -> PathBuf {
        self.roots.path_of(location, &self.source.description_folder()).unwrap_or_else(|_| location.into())
    }

    /// The table's own folder, then those of its partitions. None if there is no such table.
    pub(super) fn folders(
        &self,
        name: &TableName,
        described: Option<&TableDescription>,
    ) -> Result<Vec<DeclaredFolder>, Problem> {
        let has_manifests = described.is_some_and(|table| classes::is_of_lists(table.input_format.as_deref()));
        let declared = |location: &str, has_manifests| DeclaredFolder {
            path: self.path_of(location),
            original: self.roots.note_on_move(location).map(|_| location.to_owned()),
            has_manifests,
        };
        let mut folders = Vec::new();
        if let Some(location) = described.and_then(|table| table.location.as_deref()) {
            folders.push(declared(location, has_manifests));
        } else if let Origin::Files { config, .. } = &self.source.origin {
            let found = self.folder_in_warehouse(config, name)?;
            folders.extend(found.map(|path| DeclaredFolder { path, original: None, has_manifests }));
        }
        if let Some(table) = described {
            let placed = table.placed.iter().flatten().filter(|partition| !partition.location.is_empty());
            folders.extend(placed.map(|partition| declared(&partition.location, partition.lists)));
            folders.extend(projection::common_folder(table).map(|folder| declared(folder, has_manifests)));
        }
        Ok(folders)
    }

    fn folder_in_warehouse(&self, config: &HiveFiles, name: &TableName) -> Result<Option<PathBuf>, Problem> {
        let warehouse = Path::new(&config.warehouse);
        let found = self.source.layout(config).and_then(|layout| {
            let reader = self.source.folder_reader(config, self.roots.places());
            layout.folder_of(&reader, warehouse, &config.table_paths, name, &self.source.databases)
        });
        let mut found = found.or_unreadable(warehouse)?;
        // A database whose name has a dot is listed as one table.
        let dotted = warehouse.join(&name.table);
        if found.is_none()
            && name.table.contains('.')
            && self.roots.places().is_folder(&dotted).or_unreadable(&dotted)?
        {
            found = Some(dotted);
        }
        found.map(|path| location::path_of(&path.to_string_lossy(), Path::new(""))).transpose()
    }

    fn footprint(
        &self,
        name: TableName,
        described: Option<&TableDescription>,
        storage: &ConnectionStorage,
    ) -> TableFootprint {
        let mut used = UsedPaths::default();
        let folders = self.folders(&name, described).unwrap_or_else(|problem| {
            used.fail(problem);
            Vec::new()
        });
        if folders.is_empty() && described.is_none() {
            used.fail(unreadable(Path::new(&name.to_string()), &std::io::Error::other("its folder cannot be found")));
        }
        let mut walked = BTreeSet::new();
        for folder in &folders {
            if let Some(original) = &folder.original {
                used.paths.insert((LocationUse::Folder, original.into()));
            }
            let real = used.add(LocationUse::Folder, &folder.path);
            if used.own_folder.is_none() {
                used.own_folder = Some(real.clone());
            }
            let search = if folder.has_manifests {
                FolderSearch::Manifests
            } else if described.is_none_or(TableDescription::is_delta) {
                FolderSearch::TableFormats
            } else {
                FolderSearch::LocalOnly
            };
            if described.is_some_and(|table| table.properties.contains_key(METADATA_LOCATION)) {
                // The entry names the current metadata file, so there is no need to guess it from the folder.
                walked.insert((real.join(ICEBERG_METADATA), search));
            }
            if let Err(problem) = self.walk(real, search, storage, &mut walked, &mut used) {
                used.fail(problem);
            }
        }
        if let Some(table) = described.filter(|table| !table.is_view()) {
            if let Some(schema) = table.properties.get("avro.schema.url") {
                used.add_file(LocationUse::Files, &self.path_of(schema));
            }
            if let Some(metadata) = table.properties.get(METADATA_LOCATION) {
                used.uuid = used.add_iceberg_table(storage, metadata, Snapshots::Named);
            }
        }
        let is_only_a_folder = described.is_none() && !folders.iter().any(|folder| folder.path.is_symlink());
        used.into_footprint(name, (!is_only_a_folder).then(|| self.catalog()), storage)
    }

    /// The same for two connections to one metastore or description.
    fn catalog(&self) -> String {
        match &self.source.origin {
            Origin::Files { config, .. } => config.description.as_ref().unwrap_or(&config.warehouse).clone(),
            Origin::Metastore(metastore) if metastore.glue.is_some() => self.source.connection.to_string(),
            Origin::Metastore(metastore) => format!("{:?} {:?}", metastore.config.uris, metastore.config.catalog),
        }
    }

    /// Adds what the links, manifests and table formats below a folder lead to.
    fn walk(
        &self,
        folder: PathBuf,
        search: FolderSearch,
        storage: &ConnectionStorage,
        walked: &mut BTreeSet<(PathBuf, FolderSearch)>,
        used: &mut UsedPaths,
    ) -> Result<(), Problem> {
        let has_manifests = search == FolderSearch::Manifests;
        let mut open = vec![folder];
        while let Some(folder) = open.pop() {
            let is_local = folder.is_absolute();
            let may_lead_on = self.roots.hold(&folder) && (is_local || search != FolderSearch::LocalOnly);
            if !may_lead_on || !walked.insert((folder.clone(), search)) {
                continue;
            }
            let entries = match self.roots.places().entries(&folder) {
                Err(error) if is_absent(&error) => continue,
                listed => listed.or_unreadable(&folder)?,
            };
            if let Err(problem) = table_formats::add_used_files(&self.roots, storage, &folder, &entries, used) {
                used.fail(problem);
            }
            let entries = if is_local || has_manifests { entries } else { table_formats::without_data(entries) };
            for entry in entries {
                let name = entry.name.to_string_lossy();
                if name.starts_with(['.', '_']) && !name.contains('=') {
                    continue;
                }
                let path = if entry.link { used.add(LocationUse::Link, &entry.path) } else { entry.path };
                if entry.folder {
                    open.push(path);
                } else if has_manifests && self.roots.hold(&path) {
                    for named in self.named_by_manifest(&path)? {
                        let real = used.add(LocationUse::Link, &named);
                        self.walk(real, FolderSearch::LocalOnly, storage, walked, used)?;
                    }
                }
            }
        }
        Ok(())
    }

    /// The files and folders that a symlink manifest names.
    pub(super) fn named_by_manifest(&self, manifest: &Path) -> Result<Vec<PathBuf>, Problem> {
        let identity = self.roots.places().identity(manifest).or_unreadable(manifest)?;
        let text = manifest_text(&self.roots, manifest, &identity)?;
        let lines = text.lines().filter(|line| !line.trim().is_empty());
        Ok(lines.map(|line| self.roots.path_of(line, Path::new("/")).unwrap_or_else(|_| line.into())).collect())
    }
}
