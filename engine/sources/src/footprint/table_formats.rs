//! Reads the Delta, Iceberg, Hudi and Paimon tables that a walk through folders meets. Each of these formats can refer to
//! files outside of its own folder.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;

use serde_json::Value;
use skein_engine_catalogs::iceberg::folder::{is_metadata, version_of};
use skein_engine_catalogs::iceberg::round::Snapshots;
use skein_engine_storage::places::{Entry, Places};
use skein_model::problem::Problem;
use skein_model::round::LocationUse;

use super::{ConnectionStorage, UsedPaths};
use crate::delta::footprint::used_files;
use crate::listing::MAX_DETAILED_FILES;
use crate::location::names::LOG_FOLDER;
use crate::location::{OrUnreadable, Roots, unreadable};

/// The folder of an Iceberg table's metadata files.
pub(super) const ICEBERG_METADATA: &str = "metadata";
const HUDI_METADATA: &str = ".hoodie";

fn has_folder(entries: &[Entry], name: &str) -> bool {
    entries.iter().any(|entry| entry.folder && entry.name == name)
}

/// Adds the locations that the table in `folder` refers to, if its `entries` are those of a table format.
pub(super) fn add_used_files(
    roots: &Roots,
    storage: &ConnectionStorage,
    folder: &Path,
    entries: &[Entry],
    used: &mut UsedPaths,
) -> Result<(), Problem> {
    let places = roots.places();
    if has_folder(entries, LOG_FOLDER) {
        used_files(roots, folder)?.iter().for_each(|file| used.add_file(LocationUse::Files, file));
    }
    // A walk may begin in this folder: directly below a warehouse, an Iceberg table looks like a database.
    if folder.ends_with(ICEBERG_METADATA) {
        for file in newest_iceberg_metadata(places, folder, entries)? {
            used.add_iceberg_table(storage, &file.to_string_lossy(), Snapshots::Named);
        }
    }
    let mut other_folders = Vec::new();
    if has_folder(entries, HUDI_METADATA) {
        other_folders.extend(hudi_bootstrap_folder(places, folder)?);
    }
    if has_folder(entries, "snapshot") && has_folder(entries, "manifest") && has_folder(entries, "schema") {
        other_folders.extend(paimon_external_folders(places, folder)?);
    }
    for location in other_folders {
        let path = roots.path_of(&location, folder).unwrap_or_else(|_| location.into());
        used.add(LocationUse::Folder, &path);
    }
    Ok(())
}

/// Leaves out the entries that hold a table's data files. In a store, each of thousands of partitions would cost a request.
pub(super) fn without_data(mut entries: Vec<Entry>) -> Vec<Entry> {
    if has_folder(&entries, LOG_FOLDER) || has_folder(&entries, HUDI_METADATA) {
        return Vec::new();
    }
    let is_iceberg = has_folder(&entries, ICEBERG_METADATA);
    let is_data = |entry: &Entry| entry.name.to_string_lossy().contains('=') || (is_iceberg && entry.name == "data");
    entries.retain(|entry| !is_data(entry));
    entries
}

/// The metadata files that may be current. Only a catalog knows, so these are the ones with the highest version, and the one
/// that was written last: a table that was dropped and created again counts from zero.
fn newest_iceberg_metadata<'a>(
    places: &Places,
    folder: &Path,
    entries: &'a [Entry],
) -> Result<BTreeSet<&'a Path>, Problem> {
    let files: BTreeSet<&Path> = entries
        .iter()
        .filter(|entry| !entry.folder && is_metadata(&entry.name.to_string_lossy()))
        .map(|one| one.path.as_path())
        .collect();
    if files.len() <= 1 {
        return Ok(files);
    }
    let version = |file: &Path| version_of(&file.file_name().unwrap_or_default().to_string_lossy());
    let mut written = Vec::new();
    if folder.is_absolute() {
        for file in &files {
            match places.identity(file) {
                Ok(identity) => written.push((identity.modified_nanos, version(file), *file)),
                // The table's writer has removed an old version since the listing.
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                Err(error) => return Err(unreadable(file, &error)),
            }
        }
    } else {
        let objects = places.objects_below(folder, MAX_DETAILED_FILES).or_unreadable(folder)?;
        for (path, identity) in objects {
            written.extend(files.get(path.as_path()).map(|file| (identity.modified_nanos, version(file), *file)));
        }
    }
    let highest = files.iter().filter_map(|file| version(file)).max();
    let mut newest: BTreeSet<&Path> = files.into_iter().filter(|file| version(file) == highest).collect();
    newest.extend(written.into_iter().max().map(|(_, _, file)| file));
    Ok(newest)
}

/// The folder of the table from which a Hudi table was bootstrapped. Hudi goes on reading the files in there.
fn hudi_bootstrap_folder(places: &Places, table: &Path) -> Result<Option<String>, Problem> {
    let file = table.join(HUDI_METADATA).join("hoodie.properties");
    let bytes = places.read(&file).or_unreadable(&file)?;
    let text = String::from_utf8_lossy(&bytes);
    let Some(value) = text.lines().find_map(|line| line.strip_prefix("hoodie.bootstrap.base.path=")) else {
        return Ok(None);
    };
    // The file has Java's format for properties. An escaped colon is usual; any other escape leaves the folder unknown.
    let location = value.trim().replace("\\:", ":").replace("\\=", "=");
    if location.contains('\\') {
        return Err(unreadable(&file, &io::Error::other("Skein cannot decode its hoodie.bootstrap.base.path")));
    }
    Ok(Some(location).filter(|location| !location.is_empty()))
}

/// The folders outside of a Paimon table into which it writes data files, by any of its schemas.
fn paimon_external_folders(places: &Places, table: &Path) -> Result<Vec<String>, Problem> {
    let schemas = table.join("schema");
    let mut folders = Vec::new();
    for entry in places.entries(&schemas).or_unreadable(&schemas)? {
        if entry.folder || !entry.name.to_string_lossy().starts_with("schema-") {
            continue;
        }
        let failed = |error: io::Error| unreadable(&entry.path, &error);
        let bytes = places.read(&entry.path).map_err(failed)?;
        let schema: Value = serde_json::from_slice(&bytes).map_err(|error| failed(error.into()))?;
        let paths = schema["options"]["data-file.external-paths"].as_str().unwrap_or_default();
        folders.extend(paths.split(',').map(str::trim).filter(|path| !path.is_empty()).map(str::to_owned));
    }
    Ok(folders)
}
