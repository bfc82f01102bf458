//! Finds out whether the source of a command has Iceberg tables, and where a catalog's tables are stored.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use skein_engine_catalogs::iceberg::folder::is_metadata;
use skein_engine_storage::places::Places;
use skein_model::connection::{CatalogTable, SourceLookup};
use skein_model::data_plane::{Class, Failure};
use skein_model::glob::DatabaseScope;
use skein_model::ids::TableName;

use crate::any::Source;
use crate::description::known::keepers::ManagedFormat;
use crate::hive::Origin;
use crate::iceberg::IcebergSource;
use crate::location::names::{data_stem, is_document, plain};
use crate::location::{failure, unreadable};

/// The levels of folders between a warehouse and its tables.
const WAREHOUSE_LEVELS: usize = 2;
/// Endings of the files that catalogs and engines leave in a warehouse.
const CATALOG_FILES: [&str; 6] = [".db", ".sqlite", ".db-journal", ".db-wal", ".db-shm", "derby.log"];

impl Source {
    /// The file or folder of each table of a connection to folders. Other connections have none.
    ///
    /// # Errors
    /// When a folder cannot be listed.
    pub fn table_paths(&self) -> Result<BTreeMap<TableName, PathBuf>, Failure> {
        let Self::Hive(source) = self else { return Ok(BTreeMap::new()) };
        let Some(config) = source.free_layout() else { return Ok(BTreeMap::new()) };
        let root = Path::new(&config.warehouse);
        let reader = source.folder_reader(config, &source.places);
        let paths = source.layout(config).and_then(|layout| layout.paths(&reader, root, &config.table_paths, None));
        paths.map_err(|error| failure(unreadable(root, &error)))
    }

    /// Reads only names and catalog entries, so the connection needs no roots yet.
    ///
    /// # Errors
    /// When the catalog or a folder cannot be listed.
    pub fn look_up(&self, wanted: &DatabaseScope) -> Result<SourceLookup, Failure> {
        let source = match self {
            Self::Iceberg(source) => return of_catalog(source, wanted).map(SourceLookup::Catalog),
            Self::Hive(source) => source,
        };
        match &source.origin {
            Origin::Files { config, .. } => {
                let root = Path::new(&config.warehouse);
                of_folder(&source.places, root, wanted).map_err(|error| failure(unreadable(root, &error)))
            }
            Origin::Metastore(metastore) => {
                let mut names = self.select_in(wanted)?;
                names.retain(|name| wanted.selects(name));
                let mut tables = Vec::new();
                for (name, table) in metastore.without_partitions(&names)?.tables {
                    let is_iceberg = matches!(ManagedFormat::of_table(&table), Some((ManagedFormat::Iceberg, _)));
                    let by_metadata = table.properties.get("metadata_location").and_then(|file| table_folder(file));
                    let location = table.location.filter(|location| !location.is_empty()).or(by_metadata);
                    tables.push(CatalogTable { name, location, is_iceberg });
                }
                Ok(SourceLookup::Catalog(tables))
            }
        }
    }
}

fn of_catalog(source: &IcebergSource, wanted: &DatabaseScope) -> Result<Vec<CatalogTable>, Failure> {
    let mut tables = Vec::new();
    for listed in source.catalog.tables_in(wanted)? {
        if !wanted.selects(&listed.name) {
            continue;
        }
        let metadata = match listed.metadata_location {
            Some(file) => Some(file),
            None => match source.catalog.load(&listed.name) {
                Ok(table) => table.map(|table| table.metadata_location),
                // The table's own plan reports this, and the other tables go on.
                Err(refusal) if refusal.class == Class::Permanent => None,
                Err(other) => return Err(other),
            },
        };
        let location = metadata.as_deref().and_then(table_folder);
        tables.push(CatalogTable { name: listed.name, location, is_iceberg: true });
    }
    for namespace in source.catalog.unlisted_namespaces(wanted)? {
        tables.push(CatalogTable { name: TableName::new(namespace, "*"), location: None, is_iceberg: false });
    }
    Ok(tables)
}

pub(crate) fn table_folder(metadata_file: &str) -> Option<String> {
    let (folder, _) = metadata_file.rsplit_once('/')?;
    Some(folder.strip_suffix("/metadata").unwrap_or(folder).to_owned())
}

fn of_folder(places: &Places, root: &Path, wanted: &DatabaseScope) -> io::Result<SourceLookup> {
    if !places.is_folder(root)? {
        return Ok(SourceLookup::Files);
    }
    let mut search = IcebergSearch { places, wanted, has_tables: false };
    let levels = if name_of(root).ends_with(".db") { 1 } else { WAREHOUSE_LEVELS };
    if !search.finds_other_data(root, levels, search.selects(root))? && search.has_tables {
        return Ok(SourceLookup::IcebergFolders);
    }
    let parts = root.ancestors().filter(|folder| folder.ends_with("data") || folder.ends_with("metadata"));
    // The user need not have the right to list anything outside of the source.
    let table = parts.filter_map(Path::parent).find(|table| has_metadata(places, table).unwrap_or(false));
    Ok(table.map_or(SourceLookup::Files, |table| SourceLookup::PartOfIcebergTable(table.display().to_string())))
}

fn has_metadata(places: &Places, table: &Path) -> io::Result<bool> {
    Ok(places.entries(&table.join("metadata"))?.iter().any(|entry| is_metadata(&entry.name.to_string_lossy())))
}

fn name_of(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}

/// A walk that ends at the first data outside of an Iceberg table, which a connection of kind `iceberg` would pass over.
struct IcebergSearch<'a> {
    places: &'a Places,
    wanted: &'a DatabaseScope,
    has_tables: bool,
}

impl IcebergSearch<'_> {
    /// Whether a file or folder is wanted under any name that it could have as a table.
    fn selects(&self, path: &Path) -> bool {
        let name = name_of(path);
        let table = plain(data_stem(&name).unwrap_or(&name));
        let database = plain(path.parent().map(name_of).unwrap_or_default().trim_end_matches(".db"));
        [database.as_str(), "default"]
            .into_iter()
            .any(|database| self.wanted.selects(&TableName::new(database, &table)))
    }

    /// Tables can be up to `levels` below `folder`.
    fn finds_other_data(&mut self, folder: &Path, levels: usize, is_wanted: bool) -> io::Result<bool> {
        let entries = self.places.entries(folder)?;
        match ManagedFormat::of_table_folder(self.places, folder, &entries)? {
            Some(ManagedFormat::Iceberg) => {
                self.has_tables |= is_wanted;
                return Ok(false);
            }
            Some(_) => return Ok(is_wanted),
            None => {}
        }
        for entry in &entries {
            let name = name_of(&entry.path);
            if name.starts_with(['.', '_']) || name.ends_with("_$folder$") {
                continue;
            }
            let is_wanted = is_wanted || self.selects(&entry.path);
            let is_other = if !entry.folder {
                is_wanted && !is_document(&name) && !CATALOG_FILES.iter().any(|ending| name.ends_with(ending))
            } else if levels == 0 || name.contains('=') {
                is_wanted
            } else {
                let is_database = levels > 1 && self.wanted.includes(&plain(name.trim_end_matches(".db")));
                (is_wanted || is_database) && self.finds_other_data(&entry.path, levels - 1, is_wanted)?
            };
            if is_other {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
