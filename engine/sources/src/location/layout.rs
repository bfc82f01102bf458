//! Decides whether a connection's path is a table, a database or a warehouse, and names the tables in it.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};

use skein_engine_formats::text::plain::PlainSettings;
use skein_engine_storage::places::{Entry, Places};
use skein_model::connection::FolderKind;
use skein_model::ids::TableName;
use skein_model::problem::Code;

use super::names::{data_stem, is_document, is_excluded, is_firehose_failures, is_value, plain};
use super::recent::RecentDatabases;
use super::side_files::SideFile;
use super::tables::{self, DATABASE_ENDING, DEFAULT_DATABASE, or_empty, try_any};
use super::tree::FOLDER_MARK;
use super::{unreadable, unrelated};

/// Tables that keep their names, with the paths of their files or folders: a connection's `tablePaths`.
pub(crate) type TablePaths = BTreeMap<TableName, String>;

/// The settings of a connection that decide what its folders hold.
pub(crate) struct FolderReader<'a> {
    pub(crate) places: &'a Places,
    /// Patterns of the entries that are neither tables nor their files.
    pub(crate) excluded: &'a [String],
    pub(crate) csv: PlainSettings,
}

/// The contents of a connection's path.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum FolderLayout {
    /// Databases by Hive's conventions alone.
    Hive,
    /// Databases, whose folders may have any names.
    Warehouse,
    /// The tables of one database: its folders, and some of its files.
    Database { name: String, files: FileTables },
    /// The files and partitions of this table, or its only file.
    Table(TableName),
}

/// The files of a database's folder that are tables.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum FileTables {
    None,
    /// Those with the ending of a format. A `.json` file may be a description.
    NamedAsData,
    All,
}

impl FolderLayout {
    /// If nothing is `told`, only folders are tables. Published tables have their names by that rule, so it never changes.
    pub(crate) fn detect(
        reader: &FolderReader<'_>,
        root: &Path,
        told: Option<FolderKind>,
        is_described: impl Fn(&TableName) -> bool,
    ) -> io::Result<Self> {
        let name = name_of(root);
        let parent = root.parent().filter(|parent| is_database(parent)).map(database_name);
        let table = |name: &str| TableName::new(parent.as_deref().unwrap_or(DEFAULT_DATABASE), plain(name));
        if reader.places.single_file(root)?.is_some() {
            return Ok(Self::Table(table(data_stem(&name).unwrap_or(&name))));
        }
        match told {
            Some(FolderKind::Table) => return Ok(Self::Table(table(&name))),
            Some(FolderKind::Warehouse) => return Ok(Self::Warehouse),
            Some(FolderKind::Database | FolderKind::Auto) | None => {}
        }
        let contents = FolderContents::of(reader, root)?;
        let FolderContents { folders, files, side_files, is_managed, is_rds_export, has_manifest } = &contents;
        let database = |files| Self::Database { name: database_name(root), files };
        let has_databases = folders.iter().any(|folder| is_database(folder));
        // A file that may be data makes the folder a table, so that it is copied or refused. JSON may be a description.
        let may_be_data = |file: &PathBuf| !name_of(file).ends_with(".json");
        let has_data = files.iter().any(may_be_data) || (told.is_none() && side_files.iter().any(may_be_data));
        let has_keys = folders.iter().any(|folder| name_of(folder).contains('='));
        let is_table = *is_managed || has_data || has_keys || parent.is_some() || folders.is_empty();
        let has_several_tables = || {
            let files: Vec<&Path> = files.iter().map(PathBuf::as_path).collect();
            !contents.has_partitions()
                && !is_described(&table(&name))
                && unrelated::pair(reader.places, &files, &reader.csv).is_some()
        };
        Ok(match told {
            Some(FolderKind::Database) => database(FileTables::All),
            None if has_databases => Self::Hive,
            None if is_database(root) => database(FileTables::None),
            None if is_table => Self::Table(table(&name)),
            None if try_any(folders, |folder| tables::holds_tables(reader.places, folder))? => Self::Hive,
            None => database(FileTables::None),
            _ if *is_managed => Self::Table(table(&name)),
            _ if has_databases || (*is_rds_export && !contents.has_partitions() && !folders.is_empty()) => {
                Self::Warehouse
            }
            _ if is_database(root) && !folders.is_empty() => database(FileTables::NamedAsData),
            _ if is_database(root) || has_several_tables() => database(FileTables::All),
            _ if is_table || *has_manifest || contents.has_partitions() => Self::Table(table(&name)),
            _ if try_any(folders, |folder| holds_tables(reader, folder))? => Self::Warehouse,
            _ => database(FileTables::NamedAsData),
        })
    }

    pub(crate) fn tables(
        &self,
        reader: &FolderReader<'_>,
        root: &Path,
        kept: &TablePaths,
    ) -> io::Result<BTreeSet<TableName>> {
        match self {
            Self::Hive => tables::found(reader.places, root),
            _ => Ok(self.paths(reader, root, kept, None)?.into_keys().collect()),
        }
    }

    /// The folder of `table`, or its only file.
    pub(crate) fn folder_of(
        &self,
        reader: &FolderReader<'_>,
        root: &Path,
        kept: &TablePaths,
        table: &TableName,
        recent: &RecentDatabases,
    ) -> io::Result<Option<PathBuf>> {
        let exists = |path: &Path| reader.places.is_present(path);
        if let Some(path) = kept.get(table).map(Path::new)
            && self.may_keep(root, path)
            && exists(path)?
        {
            return Ok(Some(path.to_owned()));
        }
        // The usual spellings are tried before thousands of names are listed.
        let databases = match self {
            Self::Hive => return tables::folder_of(reader.places, root, table, recent),
            Self::Warehouse => {
                vec![root.join(format!("{}{DATABASE_ENDING}", table.database)), root.join(&table.database)]
            }
            Self::Database { name, .. } if *name == table.database => vec![root.to_owned()],
            Self::Database { .. } | Self::Table(_) => Vec::new(),
        };
        let has_this_name = |usual: &PathBuf| match kept.get(table) {
            Some(path) => Path::new(path) == usual.as_path(),
            None => kept.values().all(|path| Path::new(path) != usual.as_path()),
        };
        for usual in databases.iter().map(|database| database.join(&table.table)) {
            if has_this_name(&usual) && reader.places.is_folder(&usual)? {
                return Ok(Some(usual));
            }
        }
        let list = || {
            let found = self.paths(reader, root, kept, Some(table))?.into_iter();
            // The loose folders of a warehouse are named only as far as they may be the wanted table.
            let is_partial = *self == Self::Warehouse && table.database == DEFAULT_DATABASE;
            let named =
                found.filter(|(name, _)| if is_partial { name == table } else { name.database == table.database });
            Ok(named.map(|(name, path)| (name.table, path)).collect())
        };
        recent.find(table, exists, list)
    }

    /// Whether `path` can be a table of its own. A root that is one table contains no other, and a root with tables is not one.
    fn may_keep(&self, root: &Path, path: &Path) -> bool {
        match self {
            Self::Hive => false,
            Self::Table(_) => path == root || !path.starts_with(root),
            Self::Warehouse | Self::Database { .. } => path != root,
        }
    }

    /// The path of each table. Those that cannot be the `wanted` one may be missing.
    pub(crate) fn paths(
        &self,
        reader: &FolderReader<'_>,
        root: &Path,
        kept: &TablePaths,
        wanted: Option<&TableName>,
    ) -> io::Result<BTreeMap<TableName, PathBuf>> {
        let mut found = BTreeMap::new();
        match self {
            Self::Table(name) => _ = found.insert(name.clone(), root.to_owned()),
            Self::Database { name, files } => add_database(&mut found, name, FolderContents::of(reader, root)?, *files),
            Self::Hive | Self::Warehouse => {
                let mut folders = FolderContents::of(reader, root)?.folders;
                folders.sort_by_key(|folder| !is_database(folder));
                let mut loose = Vec::new();
                let files = if *self == Self::Hive { FileTables::None } else { FileTables::NamedAsData };
                for folder in folders {
                    let database = database_name(&folder);
                    if wanted.is_some_and(|table| table.database != database && !table.table.starts_with(&database)) {
                        continue;
                    }
                    match FolderContents::of(reader, &folder) {
                        Ok(contents) if contents.is_table() && !is_database(&folder) => loose.push(folder),
                        Ok(contents) => add_database(&mut found, &database, contents, files),
                        Err(error) => {
                            _ = found.insert(TableName::new(database, tables::unreadable_name(error)?), folder)
                        }
                    }
                }
                add_folders(&mut found, DEFAULT_DATABASE, loose);
            }
        }
        Ok(with_kept_names(found, root, kept))
    }
}

/// Gives each path in `kept` its name. A table that was `found` under such a name gets a number. Kept tables outside of `root`
/// reserve their names, and are not listed.
fn with_kept_names(
    found: BTreeMap<TableName, PathBuf>,
    root: &Path,
    kept: &TablePaths,
) -> BTreeMap<TableName, PathBuf> {
    let names: BTreeMap<&Path, &TableName> = kept.iter().map(|(name, path)| (Path::new(path), name)).collect();
    let outside = kept.iter().filter(|(_, path)| !Path::new(path).starts_with(root));
    let mut tables: BTreeMap<_, _> = outside.map(|(name, path)| (name.clone(), PathBuf::from(path))).collect();
    let mut others = Vec::new();
    for (name, path) in found {
        match names.get(path.as_path()) {
            Some(kept) => _ = tables.insert(TableName::clone(kept), path),
            None => others.push((name, path)),
        }
    }
    let (displaced, free): (Vec<_>, Vec<_>) = others.into_iter().partition(|(name, _)| tables.contains_key(name));
    tables.extend(free);
    for (name, path) in displaced {
        let own = name_of(&path);
        add(&mut tables, &name.database, data_stem(&own).unwrap_or(&own), path);
    }
    tables.retain(|_, path| path.starts_with(root));
    tables
}

/// Adds the folders, and the files that are tables.
fn add_database(found: &mut BTreeMap<TableName, PathBuf>, database: &str, contents: FolderContents, files: FileTables) {
    add_folders(found, database, contents.folders);
    for file in contents.files {
        let name = name_of(&file);
        let is_table = match files {
            FileTables::None => false,
            FileTables::NamedAsData => data_stem(&name).is_some() && !name.ends_with(".json"),
            FileTables::All => true,
        };
        if is_table {
            add(found, database, data_stem(&name).unwrap_or(&name), file);
        }
    }
}

fn add_folders(found: &mut BTreeMap<TableName, PathBuf>, database: &str, mut folders: Vec<PathBuf>) {
    // A folder that needs no renaming keeps its name.
    folders.sort_by_cached_key(|folder| !folder.ends_with(plain(&name_of(folder))));
    for folder in folders {
        add(found, database, &name_of(&folder), folder);
    }
}

/// Adds a table. A name that is taken gets a number, so that no table is passed over.
fn add(found: &mut BTreeMap<TableName, PathBuf>, database: &str, name: &str, path: PathBuf) {
    let mut table = TableName::new(database, plain(name));
    let mut number = 1;
    while found.contains_key(&table) {
        number += 1;
        table.table = format!("{}_{number}", plain(name));
    }
    found.insert(table, path);
}

/// The entries of a folder, without hidden ones, excluded ones and documents.
#[derive(Default)]
struct FolderContents {
    folders: Vec<PathBuf>,
    files: Vec<PathBuf>,
    /// Whether it has the log of a table format.
    is_managed: bool,
    /// Folder markers and the side files of exports, which are not among the `files`.
    side_files: Vec<PathBuf>,
    is_rds_export: bool,
    /// Whether a manifest lists the files of one folder below it, so that it is the export of one table.
    has_manifest: bool,
}

impl FolderContents {
    fn of(reader: &FolderReader<'_>, folder: &Path) -> io::Result<Self> {
        let mut contents = Self::default();
        for Entry { name, path, folder, .. } in reader.places.entries(folder)? {
            let name = name.to_string_lossy();
            if name.starts_with(['.', '_']) {
                contents.is_managed |= name == "_delta_log" || name == ".hoodie";
            } else if is_excluded(reader.excluded, &name) {
                continue;
            } else if folder {
                contents.folders.push(path);
            } else if name.ends_with(FOLDER_MARK) {
                contents.side_files.push(path);
            } else if let Some(side_file) = readable_side_file(reader.places, &path)?
                && !side_file.spans_folders()
            {
                contents.is_rds_export |= matches!(side_file, SideFile::RdsReport(_));
                contents.has_manifest |= matches!(side_file, SideFile::Manifest(_));
                contents.side_files.push(path);
            } else if !is_document(&name) {
                contents.files.push(path);
            }
        }
        Ok(contents)
    }

    fn has_partitions(&self) -> bool {
        let names = || self.folders.iter().map(|folder| name_of(folder)).filter(|name| !is_firehose_failures(name));
        names().any(|name| name.contains('=')) || (names().next().is_some() && names().all(|name| is_value(&name)))
    }

    fn is_table(&self) -> bool {
        // An export within the source counts as one table, whose walk refuses it by name.
        self.is_managed || self.is_rds_export || self.has_manifest || !self.files.is_empty() || self.has_partitions()
    }
}

/// Fails only in an outage. A file that stays unreadable may hold rows, and must not stop the other tables of its folder.
pub(crate) fn readable_side_file(places: &Places, path: &Path) -> io::Result<Option<SideFile>> {
    match SideFile::at(places, path) {
        Err(error) if unreadable(path, &error).code != Code::Io => Ok(None),
        found => found,
    }
}

/// Whether the folder is no table, and has a folder that is one.
fn holds_tables(reader: &FolderReader<'_>, folder: &Path) -> io::Result<bool> {
    let contents_of = |folder: &Path| or_empty(FolderContents::of(reader, folder));
    let contents = contents_of(folder)?;
    Ok(!contents.is_table() && try_any(&contents.folders, |folder| Ok(contents_of(folder)?.is_table()))?)
}

fn name_of(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().to_lowercase()
}

fn is_database(folder: &Path) -> bool {
    name_of(folder).ends_with(DATABASE_ENDING)
}

fn database_name(folder: &Path) -> String {
    let name = name_of(folder);
    plain(name.strip_suffix(DATABASE_ENDING).unwrap_or(&name))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The tables of a folder `shop` with these files. A file's first line follows its path.
    fn tables_of(files: &[&str]) -> Vec<String> {
        tables_by(Some(FolderKind::Auto), files)
    }

    fn tables_by(told: Option<FolderKind>, files: &[&str]) -> Vec<String> {
        found_with(told, files, &[]).into_iter().map(|(table, _)| table).collect()
    }

    /// The tables with their paths. `kept` has tables of the database `shop` with theirs.
    fn found_with(told: Option<FolderKind>, files: &[&str], kept: &[(&str, &str)]) -> Vec<(String, String)> {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path().join("shop");
        for file in files {
            let (path, line) = file.split_once(':').unwrap_or((file, "id"));
            std::fs::create_dir_all(root.join(path).parent().unwrap()).unwrap();
            std::fs::write(root.join(path), format!("{line}\n")).unwrap();
        }
        let places = Places::local();
        let reader = FolderReader { places: &places, excluded: &[], csv: PlainSettings::default() };
        let layout = FolderLayout::detect(&reader, &root, told, |_| false).unwrap();
        let kept: TablePaths = kept
            .iter()
            .map(|(name, path)| (TableName::new("shop", *name), root.join(path).display().to_string()))
            .collect();
        let paths = layout.paths(&reader, &root, &kept, None).unwrap();
        for (table, path) in paths.iter().filter(|_| layout != FolderLayout::Hive) {
            assert_eq!(
                layout.folder_of(&reader, &root, &kept, table, &Default::default()).unwrap().as_ref(),
                Some(path)
            );
        }
        let file_name = |path: &PathBuf| path.file_name().unwrap().to_string_lossy().into_owned();
        let with_path = |table: &TableName| (table.to_string(), paths.get(table).map(file_name).unwrap_or_default());
        layout.tables(&reader, &root, &kept).unwrap().iter().map(with_path).collect()
    }

    #[test]
    fn a_new_file_or_folder_with_a_like_name_gets_the_number() {
        let found = |files: &[&str], kept: &[(&str, &str)]| -> Vec<String> {
            let found = found_with(Some(FolderKind::Database), files, kept);
            found.into_iter().map(|(table, path)| format!("{table} {path}")).collect()
        };
        let kept = [("orders", "orders.jsonl")];
        for (new, path) in [("Orders.csv", "Orders.csv"), ("orders.csv", "orders.csv"), ("orders/a.csv", "orders")] {
            let expected = ["shop.orders orders.jsonl".to_owned(), format!("shop.orders_2 {path}")];
            assert_eq!(found(&["orders.jsonl", new], &kept), expected);
        }
        assert_eq!(found(&["orders.csv"], &[("orders_2", "orders.csv")]), ["shop.orders_2 orders.csv"]);
        assert_eq!(found(&["orders.csv"], &kept), ["shop.orders orders.csv"]);
    }

    #[test]
    fn a_kept_table_outside_of_the_root_is_found_but_not_listed_and_keeps_its_name() {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path().join("shop.db");
        let elsewhere = folder.path().join("old/orders");
        for table in [&root.join("orders"), &elsewhere] {
            std::fs::create_dir_all(table).unwrap();
        }
        let places = Places::local();
        let reader = FolderReader { places: &places, excluded: &[], csv: PlainSettings::default() };
        let layout = FolderLayout::detect(&reader, &root, Some(FolderKind::Auto), |_| false).unwrap();
        let orders = TableName::new("shop", "orders");
        let kept = TablePaths::from([(orders.clone(), elsewhere.display().to_string())]);
        let listed = layout.paths(&reader, &root, &kept, None).unwrap();
        assert_eq!(listed, BTreeMap::from([(TableName::new("shop", "orders_2"), root.join("orders"))]));
        let find = || layout.folder_of(&reader, &root, &kept, &orders, &Default::default()).unwrap();
        assert_eq!(find().as_ref(), Some(&elsewhere));
        std::fs::remove_dir(&elsewhere).unwrap();
        assert_eq!(find(), None);
    }

    #[test]
    fn detection_by_folders_keeps_the_names_of_published_tables() {
        assert_eq!(tables_by(None, &["orders.csv:id,total", "users.csv:id,name"]), ["default.shop"]);
        assert_eq!(tables_by(None, &["2024/01/a", "2024/02/a"]), ["2024.01", "2024.02"]);
        assert_eq!(tables_by(None, &["2023/a", "2024/a"]), ["shop.2023", "shop.2024"]);
        assert_eq!(tables_by(None, &["events/2024/a", "users/a"]), ["default.users", "events.2024"]);
    }

    #[test]
    fn the_parts_of_a_split_csv_are_not_tables_of_their_own() {
        assert_eq!(tables_of(&["f0.csv:name,city", "f1.csv:Bo,Paris"]), ["default.shop"]);
        assert_eq!(tables_of(&["f0.csv:name,city", "f1.csv:total"]), ["shop.f0", "shop.f1"]);
    }

    #[test]
    fn unrelated_files_are_tables_and_those_of_a_table_that_changed_are_not() {
        let unrelated = ["orders.csv:id,total", r#"users.jsonl:{"id":1,"name":"a"}"#, "README.md"];
        assert_eq!(tables_of(&unrelated), ["shop.orders", "shop.users"]);
        assert_eq!(tables_of(&["jan.csv:id", "feb.csv:id,total"]), ["default.shop"]);
        assert_eq!(tables_of(&["day1.csv:id,old", "day2.csv:id,new"]), ["default.shop"]);
        assert_eq!(tables_of(&["part-0.csv:1,a", "part-1.csv:2,b"]), ["default.shop"]);
    }

    #[test]
    fn folders_of_numbers_and_those_beside_a_delta_log_belong_to_one_table() {
        for table in [["2024/01/a", "2024/02/a"], ["_delta_log/0.json", "xy/a"]] {
            assert_eq!(tables_of(&table), ["default.shop"]);
            let [one, other] = table.map(|file| format!("events/{file}"));
            assert_eq!(tables_of(&[&one, &other, "users/a"]), ["shop.events", "shop.users"]);
        }
    }

    #[test]
    fn a_data_file_beside_the_folders_of_a_database_is_a_table() {
        assert_eq!(tables_of(&["x.db/t/a.csv", "x.db/orders.csv", "x.db/tables.json"]), ["x.orders", "x.t"]);
    }

    #[test]
    fn odd_names_are_made_plain_at_every_depth_and_hide_no_table() {
        assert_eq!(tables_of(&["A b/x", "a_b/x", "s.parquet/x"]), ["shop.a_b", "shop.a_b_2", "shop.s_parquet"]);
        assert_eq!(tables_of(&["My db.db/A b/x", "v1.2/x"]), ["default.v1_2", "my_db.a_b"]);
    }
}
