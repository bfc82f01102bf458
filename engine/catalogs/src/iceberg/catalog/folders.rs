//! Finds the folders that a catalog has chosen for a table, and checks that Skein may write there.

use std::path::Path;

use skein_engine_storage::files::{Files, MetadataSource, table_bucket};
use skein_model::data_plane::Failure;
use skein_model::ids::TableName;
use skein_model::problem::{Code, Problem};
use skein_model::round::TableFolders;

use super::Catalog;
use crate::iceberg::head::missing_or_damaged;
use crate::iceberg::names::{DATA_FOLDER, table_place};

/// The kinds of files that a catalog may want in different folders.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FolderKind {
    /// Parquet files with rows.
    Data,
    /// Manifests, manifest lists and metadata files.
    Metadata,
}

/// Asks the catalog for a table's folders; `None` if the name is free.
pub fn load(catalog: &dyn Catalog, name: &TableName) -> Result<Option<TableFolders>, Failure> {
    let Some(table) = catalog.load_from(name, MetadataSource::Cache)? else { return Ok(None) };
    table.folders.map(Some).ok_or_else(|| missing_or_damaged(&table.metadata_location))
}

/// The folder that stands for a table's location when files of this kind are written.
pub fn folder(
    files: &Files,
    warehouse: &str,
    name: &TableName,
    folders: &TableFolders,
    kind: FolderKind,
) -> Result<String, Failure> {
    let mut place = table_place(&folders.location)?;
    if kind == FolderKind::Data
        && let Some(path) = &folders.data
        && table_place(path)? != format!("{place}/{DATA_FOLDER}")
    {
        place = table_place(path)?;
    }
    writable(files, warehouse, &place).map_err(|why| {
        let next = "Set the connection's warehouse to the folder below which the catalog stores its tables";
        Failure::permanent(Problem::new(Code::LocationForbidden, format!("target {name}"), why, next))
    })
}

/// A table's folder in the connection's spelling, or why Skein does not write there.
pub(crate) fn writable(files: &Files, warehouse: &str, place: &str) -> Result<String, String> {
    if table_bucket(place).is_some() {
        return Ok(place.to_owned());
    }
    // The catalog spells a store's folder as readers do, and the connection may not.
    let published = files.published(place);
    match Path::new(&published).strip_prefix(files.published(warehouse)).ok().and_then(Path::to_str) {
        Some(below) if !below.is_empty() && below.split('/').all(|part| part != "..") => {
            Ok(format!("{warehouse}/{below}"))
        }
        _ => Err(format!("it is stored in {place}, which is outside the connection's warehouse {warehouse}")),
    }
}
