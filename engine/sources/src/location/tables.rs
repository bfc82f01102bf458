//! Which tables a warehouse folder holds, and where.
//!
//! In: the warehouse folder. Out: names, folders. Not here: described tables (`description`).
//!
//! Databases are folders `NAME.db/` or `NAME/`; tables are folders within. Folders right under the warehouse that
//! hold data themselves are tables of the database `default`. Names are lower case, as Hive has them.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};

use skein_engine_storage::failure::is_outage;
use skein_engine_storage::places::{Places, unless_absent};
use skein_engine_storage::refusal::StoreRefusal;
use skein_model::ids::TableName;

use super::names::{LOG_FOLDER, is_value};
use super::recent::RecentDatabases;
use super::tree::FOLDER_MARK;

pub(super) const DEFAULT_DATABASE: &str = "default";
pub(super) const DATABASE_ENDING: &str = ".db";

/// A folder right under another, by its name.
struct Folder {
    name: String,
    path: PathBuf,
}

/// All tables found under `warehouse`. A folder that cannot be a table is among them under a name that no target takes, so that a
/// policy which selects it names it in a refusal of its own.
pub(super) fn found(places: &Places, warehouse: &Path) -> io::Result<BTreeSet<TableName>> {
    let mut tables = BTreeSet::new();
    for folder in folders(places, warehouse)? {
        let name = folder.name.to_lowercase();
        if let Some(database) = name.strip_suffix(DATABASE_ENDING) {
            add_all(places, database, &folder.path, &mut tables)?;
        } else if holds_data(places, &folder.path)? {
            add(DEFAULT_DATABASE, &name, &mut tables);
        } else {
            add_all(places, &name, &folder.path, &mut tables)?;
        }
    }
    Ok(tables)
}

/// The folder of `table`, if there is one.
pub(super) fn folder_of(
    places: &Places,
    warehouse: &Path,
    table: &TableName,
    recent: &RecentDatabases,
) -> io::Result<Option<PathBuf>> {
    // The spelling that Hive itself uses, before looking through thousands of names.
    let usual = warehouse.join(format!("{}{DATABASE_ENDING}", table.database)).join(&table.table);
    if places.is_folder(&usual)? {
        return Ok(Some(usual));
    }
    let list = || candidates(places, warehouse, table);
    let is_table = |path: &Path| {
        if path.parent() == Some(warehouse) { holds_data(places, path) } else { places.is_folder(path) }
    };
    recent.find(table, is_table, list)
}

/// The folders that may be tables of the database of `wanted`, by name. The one of that name is certain.
fn candidates(places: &Places, warehouse: &Path, wanted: &TableName) -> io::Result<BTreeMap<String, PathBuf>> {
    let top = folders(places, warehouse)?;
    let mut tables = BTreeMap::new();
    for name in [&format!("{}{DATABASE_ENDING}", wanted.database), &wanted.database] {
        for database in top.iter().filter(|folder| folder.name.to_lowercase() == *name) {
            for folder in unless_absent(folders(places, &database.path))?.unwrap_or_default() {
                tables.entry(folder.name.to_lowercase()).or_insert(folder.path);
            }
        }
    }
    if wanted.database == DEFAULT_DATABASE {
        for folder in top {
            let name = folder.name.to_lowercase();
            if name != wanted.table || holds_data(places, &folder.path)? {
                tables.entry(name).or_insert(folder.path);
            }
        }
    }
    Ok(tables)
}

fn add_all(places: &Places, database: &str, folder: &Path, tables: &mut BTreeSet<TableName>) -> io::Result<()> {
    // A dot separates the two parts of a name, so the tables of such a folder cannot be named one by one.
    if database.is_empty() || database.contains('.') {
        add(DEFAULT_DATABASE, &folder.file_name().unwrap_or_default().to_string_lossy().to_lowercase(), tables);
        return Ok(());
    }
    match folders(places, folder) {
        Ok(found) => found.iter().for_each(|table| add(database, &table.name.to_lowercase(), tables)),
        Err(error) => add(database, &unreadable_name(error)?, tables),
    }
    Ok(())
}

/// Takes a folder that stays unreadable for empty, so that it does not stop the others. It is listed under an [`unreadable_name`].
pub(super) fn or_empty<T: Default>(listed: io::Result<T>) -> io::Result<T> {
    listed.or_else(|error| unreadable_name(error).map(|_| T::default()))
}

/// Stands for the tables of a database that cannot be listed. Returns the error instead if another request may succeed.
pub(super) fn unreadable_name(error: io::Error) -> io::Result<String> {
    use io::ErrorKind::{InvalidInput, NotFound, PermissionDenied};
    let is_refusal = StoreRefusal::inside(&error).is_some() && !is_outage(&error);
    if is_refusal || matches!(error.kind(), InvalidInput | NotFound | PermissionDenied) {
        Ok(format!("(unreadable: {})", error.kind()))
    } else {
        Err(error)
    }
}

fn add(database: &str, table: &str, tables: &mut BTreeSet<TableName>) {
    tables.insert(TableName::new(database, table));
}

/// Folders right under `folder` that are not hidden, sorted by name.
fn folders(places: &Places, folder: &Path) -> io::Result<Vec<Folder>> {
    let folders = places.entries(folder)?.into_iter().filter(|entry| entry.folder);
    let shown = folders.filter_map(|entry| {
        let name = entry.name.to_str().filter(|name| !name.starts_with(['.', '_']))?.to_owned();
        Some(Folder { name, path: entry.path })
    });
    Ok(shown.collect())
}

/// Whether the folder is a database: it has no data of its own, and a folder that has.
pub(super) fn holds_tables(places: &Places, folder: &Path) -> io::Result<bool> {
    Ok(!holds_data(places, folder)?
        && try_any(&or_empty(folders(places, folder))?, |one| holds_data(places, &one.path))?)
}

/// Like [`Iterator::any`], and ends at the first error.
pub(super) fn try_any<T>(items: impl IntoIterator<Item = T>, test: impl Fn(T) -> io::Result<bool>) -> io::Result<bool> {
    for item in items {
        if test(item)? {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Whether the folder is a table: it has partitions, files or a Delta log of its own.
fn holds_data(places: &Places, folder: &Path) -> io::Result<bool> {
    let entries = or_empty(places.entries(folder))?;
    // A database has the markers of its tables' folders.
    let marks_table = |name: &str| name.strip_suffix(FOLDER_MARK).is_some_and(|marked| !is_value(marked));
    Ok(entries.iter().any(|entry| {
        let shown = entry.name.to_str().filter(|name| !name.starts_with(['.', '_']));
        entry.name == LOG_FOLDER
            || shown.is_some_and(|name| (!entry.folder && !marks_table(name)) || name.contains('='))
    }))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    fn warehouse(folders: &[&str]) -> tempfile::TempDir {
        let root = tempfile::tempdir().unwrap();
        for folder in folders {
            fs::create_dir_all(root.path().join(folder)).unwrap();
        }
        fs::write(root.path().join("loose.txt"), "x").unwrap();
        root
    }

    #[test]
    fn a_folder_is_not_taken_for_empty_in_an_outage() {
        assert!(or_empty::<Vec<u8>>(Err(io::ErrorKind::PermissionDenied.into())).unwrap().is_empty());
        for kind in [io::ErrorKind::ConnectionRefused, io::ErrorKind::TimedOut, io::ErrorKind::Other] {
            assert!(or_empty::<Vec<u8>>(Err(kind.into())).is_err(), "{kind}");
        }
    }

    #[test]
    fn a_table_whose_folder_cannot_be_examined_is_not_taken_for_missing() {
        let root = warehouse(&["music.db"]);
        // Unlike a missing permission, a link to itself also stops the root user.
        std::os::unix::fs::symlink("plays", root.path().join("music.db/plays")).unwrap();
        let table = TableName::new("music", "plays");
        assert!(folder_of(&Places::local(), root.path(), &table, &Default::default()).is_err());
    }

    #[test]
    fn tables_lie_in_database_folders_with_and_without_ending() {
        let root = warehouse(&[
            "Music.db/Plays",
            "music.db/.hive-staging",
            "music.db/_tmp",
            "sales/orders/dt=1",
            "alone/dt=1",
            "a.b.db/x",
        ]);
        let names: Vec<String> =
            found(&Places::local(), root.path()).unwrap().iter().map(ToString::to_string).collect();
        assert_eq!(names, ["default.a.b.db", "default.alone", "music.plays", "sales.orders"]);
        let folder =
            |name: &str| folder_of(&Places::local(), root.path(), &name.parse().unwrap(), &Default::default()).unwrap();
        assert_eq!(folder("music.plays"), Some(root.path().join("Music.db/Plays")));
        assert_eq!(folder("sales.orders"), Some(root.path().join("sales/orders")));
        assert_eq!(folder("default.alone"), Some(root.path().join("alone")));
        assert_eq!(folder("music.none"), None);
        assert_eq!(folder("default.sales"), None);
    }
}
