//! Tables that are found by their location, and only read: in a folder as a Hadoop catalog lays it out, by one metadata file,
//! or in an SQLite file under any catalog name.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use serde::Deserialize;
use skein_engine_storage::failure::of_io;
use skein_engine_storage::files::{Files, MetadataSource};
use skein_engine_storage::places::Places;
use skein_model::connection::CatalogAbilities;
use skein_model::data_plane::{Failure, LoadedTable, RegisterRequest, Registered, ReplaceRequest, Replaced};
use skein_model::ids::TableName;
use skein_model::problem::{Code, Problem};

use super::sqlite::SqliteCatalog;
use super::{Catalog, Listed, TableCommit};
use crate::iceberg::head;
use crate::iceberg::metadata::TOMBSTONE_PROPERTY;
use crate::iceberg::metadata::file::parse;

/// A table's folder is at most so many levels below its warehouse.
const WAREHOUSE_LEVELS: usize = 2;

/// The metadata files of a folder, by the version in their names.
type MetadataVersions = BTreeMap<Option<u64>, Vec<PathBuf>>;

#[derive(Debug)]
pub(super) struct LocatedTables {
    files: Files,
    place: PathBuf,
}

impl LocatedTables {
    pub(super) fn new(files: Files, place: &str) -> Self {
        Self { files, place: place.trim_end_matches('/').into() }
    }

    fn sqlite_file(&self) -> Option<PathBuf> {
        [self.place.clone(), self.place.join("catalog.db")]
            .into_iter()
            .find(|path| path.is_file() && !is_metadata(path))
    }

    fn entries(&self, folder: &Path) -> Result<Vec<PathBuf>, Failure> {
        match Places::from(self.files.clone()).entries(folder) {
            Ok(entries) => Ok(entries.into_iter().map(|entry| entry.path).collect()),
            Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => Ok(Vec::new()),
            Err(error) => Err(of_io("listing Iceberg tables", &folder.to_string_lossy(), &error)),
        }
    }

    fn metadata_files(&self, table: &Path) -> Result<Vec<PathBuf>, Failure> {
        let mut all = self.entries(&table.join("metadata"))?;
        all.retain(|path| is_metadata(path));
        Ok(all)
    }

    /// The metadata files in a table's folder that the `catalog.db` of its warehouse points at. Only a catalog can tell the last
    /// commit from one that has failed.
    fn registered(&self, table: &Path) -> Result<Vec<String>, Failure> {
        let mut found = Vec::new();
        let catalogs = table.ancestors().skip(1).map(|folder| folder.join("catalog.db"));
        for file in catalogs.take(WAREHOUSE_LEVELS).filter(|file| file.is_file()) {
            for catalog in SqliteCatalog::all_in(&self.files, &file)? {
                // The catalog in a copy of a warehouse still points to the original, so only the end of a location counts.
                let own = table.strip_prefix(file.parent().unwrap_or(table)).unwrap_or(table).join("metadata");
                for location in catalog.tables()?.into_iter().filter_map(|listed| listed.metadata_location) {
                    let location = Path::new(&location);
                    if location.parent().is_some_and(|folder| folder.ends_with(&own)) {
                        found.push(table.join("metadata").join(name_of(location)).display().to_string());
                    }
                }
            }
        }
        found.dedup();
        Ok(found)
    }

    /// The metadata files of a table's folder that may be its current one: the registered one, or else those with the highest
    /// version, and any rival.
    fn newest(&self, table: &Path) -> Result<Vec<String>, Failure> {
        let registered = self.registered(table)?;
        if !registered.is_empty() {
            return Ok(registered);
        }
        // A writer updates the hint after its commit, so a later listing has the file that the hint names.
        let hint = table.join("metadata/version-hint.text");
        let hint = self.read(&hint)?;
        let mut versions = MetadataVersions::new();
        for file in self.metadata_files(table)? {
            versions.entry(version(&file)).or_default().push(file);
        }
        let mut found = versions.values().next_back().cloned().unwrap_or_default();
        if let [newest] = found.as_slice() {
            let rival =
                match hint.and_then(|hint| hinted_rival(String::from_utf8_lossy(&hint).trim(), newest, &versions)) {
                    Some(hinted) => Some(hinted),
                    None => self.later_than(newest, &versions)?,
                };
            found.extend(rival);
        }
        Ok(found.iter().map(|path| path.display().to_string()).collect())
    }

    /// A file with a lower version that was written after `newest`, as by a table that was created again in the same folder.
    /// Only the first version, and those in which a line of commits ends, need to be read.
    fn later_than(&self, newest: &Path, versions: &MetadataVersions) -> Result<Option<PathBuf>, Failure> {
        let mut latest: Option<(i64, &PathBuf)> = None;
        let lower = versions.range(..version(newest)).filter_map(|(number, files)| Some(((*number)?, files)));
        for (position, (number, files)) in lower.enumerate() {
            if position == 0 || files.len() > versions.get(&Some(number + 1)).map_or(0, Vec::len) {
                for file in files {
                    latest = latest.max(self.written_at(file)?.map(|time| (time, file)));
                }
            }
        }
        let Some((time, file)) = latest else { return Ok(None) };
        Ok(self.written_at(newest)?.is_some_and(|own| time > own).then(|| file.clone()))
    }

    /// None for a file that is no table: it has expired since the listing, was never finished, or is a tombstone.
    fn written_at(&self, file: &Path) -> Result<Option<i64>, Failure> {
        #[derive(Deserialize)]
        #[serde(rename_all = "kebab-case")]
        struct Written {
            last_updated_ms: i64,
            #[serde(default)]
            properties: BTreeMap<String, String>,
        }
        let written = self.read(file)?.and_then(|bytes| parse::<Written>(&bytes).ok());
        Ok(written.filter(|one| !one.properties.contains_key(TOMBSTONE_PROPERTY)).map(|one| one.last_updated_ms))
    }

    fn read(&self, file: &Path) -> Result<Option<Vec<u8>>, Failure> {
        match Places::from(self.files.clone()).read(file) {
            Ok(bytes) => Ok(Some(bytes)),
            Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => Ok(None),
            Err(error) => Err(of_io("reading a table's metadata", &file.to_string_lossy(), &error)),
        }
    }

    /// The metadata files that may be meant by `name`. A place with one table has it under every name.
    fn candidates(&self, name: &TableName) -> Result<Vec<String>, Failure> {
        if is_metadata(&self.place) {
            return Ok(vec![self.place.display().to_string()]);
        }
        let mut found = Vec::new();
        if let Some(file) = self.sqlite_file() {
            for catalog in SqliteCatalog::all_in(&self.files, &file)? {
                found.extend(catalog.load(name)?.map(|table| table.metadata_location));
            }
            return Ok(found);
        }
        let TableName { database, table } = name;
        found.extend(self.newest(&self.place)?);
        for below in [format!("{database}/{table}"), format!("{database}.db/{table}"), table.clone()] {
            found.extend(self.newest(&self.place.join(below))?);
        }
        Ok(found)
    }

    fn refusal<T>(&self) -> Result<T, Failure> {
        let what = format!("the tables at {}", self.place.display());
        let next = "name a connection with a catalog as the target, or set `strategy: compare`";
        Err(Failure::permanent(Problem::new(
            Code::ConnectionKind,
            what,
            "a connection with tablesAt is only read",
            next,
        )))
    }
}

/// The file that `version-hint.text` names, unless it leads to `newest`. A Hadoop catalog goes on from the hint through
/// `vN.metadata.json` until a version is missing.
fn hinted_rival(hint: &str, newest: &Path, versions: &MetadataVersions) -> Option<PathBuf> {
    let hinted = crate::iceberg::folder::version_of(hint)?;
    let highest = version(newest)?;
    let follows =
        |before: u64| versions.get(&Some(before + 1)).is_some_and(|files| name_of(&files[0]).starts_with('v'));
    if hinted <= highest && (hinted..highest).all(follows) {
        return None;
    }
    let missing = || newest.with_file_name(format!("v{hinted}.metadata.json"));
    Some(versions.get(&Some(hinted)).map_or_else(missing, |files| files[0].clone()))
}

/// The name of the table in `folder`, which is `depth` levels below the connection's place. The parts that are not needed to find
/// it again are made valid names. A database with a dot would be taken for a nested namespace, and be left out in silence.
fn table_name(folder: &Path, depth: usize) -> TableName {
    let valid = |name: &str| name.replace(|c: char| !c.is_alphanumeric() && c != '-', "_");
    let parent = folder.parent().map(name_of).unwrap_or_default();
    let database = match parent.trim_end_matches(".db") {
        "" => "default".to_owned(),
        name if depth < 2 => valid(name),
        name => name.replace('.', "_"),
    };
    TableName::new(database, if depth == 0 { valid(&name_of(folder)) } else { name_of(folder) })
}

fn name_of(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}

fn is_metadata(path: &Path) -> bool {
    crate::iceberg::folder::is_metadata(&name_of(path))
}

fn version(path: &Path) -> Option<u64> {
    crate::iceberg::folder::version_of(&name_of(path))
}

impl Catalog for LocatedTables {
    fn load_from(&self, name: &TableName, source: MetadataSource) -> Result<Option<LoadedTable>, Failure> {
        let mut found = self.candidates(name)?;
        if let [one, other, ..] = found.as_slice() {
            let why = format!("both {one} and {other} may be its present metadata");
            let next = "name its catalog, or the metadata file that is meant";
            return Err(Failure::permanent(Problem::new(Code::LayoutUnsupported, format!("table {name}"), why, next)));
        }
        found.pop().map(|location| head::load(&self.files.with_metadata_from(source), location)).transpose()
    }

    fn tables(&self) -> Result<Vec<Listed>, Failure> {
        let mut all = Vec::new();
        if let Some(file) = self.sqlite_file() {
            for catalog in SqliteCatalog::all_in(&self.files, &file)? {
                all.extend(catalog.tables()?);
            }
            return Ok(all);
        }
        if is_metadata(&self.place) {
            let table = self.place.ancestors().skip(1).find(|folder| !folder.ends_with("metadata"));
            let name = table_name(table.unwrap_or(&self.place), 0);
            return Ok(vec![Listed { name, metadata_location: None }]);
        }
        let mut folders = vec![self.place.clone()];
        // A table, a database or a warehouse.
        for depth in 0..3 {
            for folder in std::mem::take(&mut folders) {
                if !self.metadata_files(&folder)?.is_empty() {
                    all.push(Listed { name: table_name(&folder, depth), metadata_location: None });
                } else if depth < 2 {
                    folders.extend(self.entries(&folder)?.into_iter().filter(|path| !name_of(path).starts_with('.')));
                }
            }
        }
        Ok(all)
    }

    fn abilities(&self, _: &TableName, _: Option<u8>) -> Result<CatalogAbilities, Failure> {
        self.refusal()
    }

    fn create_scratch(&self, _: &TableName, _: u8) -> Result<bool, Failure> {
        self.refusal()
    }

    fn prepare(&self, _: &TableName) -> Result<(), Failure> {
        self.refusal()
    }

    fn register(&self, _: &RegisterRequest) -> Result<Registered, Failure> {
        self.refusal()
    }

    fn replace(&self, _: &ReplaceRequest) -> Result<Replaced, Failure> {
        self.refusal()
    }

    fn commit(&self, _: &TableCommit<'_>) -> Result<bool, Failure> {
        self.refusal()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_highest_version_is_the_present_one_and_two_of_them_are_refused() {
        let folder = tempfile::tempdir().unwrap();
        let metadata = folder.path().join("music.db/plays/metadata");
        std::fs::create_dir_all(&metadata).unwrap();
        let write = |stem: &str| std::fs::write(metadata.join(format!("{stem}.metadata.json")), "{}").unwrap();
        ["v9", "v10.gz", "12345678-1234-1234-1234-123456789012"].into_iter().for_each(write);
        let tables = LocatedTables::new(Files::new(Default::default()), folder.path().to_str().unwrap());
        let name = TableName::new("music", "plays");
        assert_eq!(tables.tables().unwrap()[0].name, name);
        assert!(tables.load(&name).unwrap().unwrap().metadata_location.ends_with("/v10.gz.metadata.json"));
        write("00010-other");
        assert_eq!(tables.load(&name).unwrap_err().code(), Code::LayoutUnsupported);
    }

    #[test]
    fn the_catalog_of_the_warehouse_overrules_the_highest_version() {
        let folder = tempfile::tempdir().unwrap();
        let table = folder.path().join("music/plays");
        std::fs::create_dir_all(table.join("metadata")).unwrap();
        for stem in ["00001-committed", "00002-failed"] {
            std::fs::write(table.join(format!("metadata/{stem}.metadata.json")), "{}").unwrap();
        }
        let rows = "CREATE TABLE iceberg_tables (catalog_name, table_namespace, table_name, metadata_location, previous_metadata_location);
            INSERT INTO iceberg_tables VALUES ('c', 'music', 'plays', 'file:///old/music/plays/metadata/00001-committed.metadata.json', NULL)";
        rusqlite::Connection::open(folder.path().join("catalog.db")).unwrap().execute_batch(rows).unwrap();
        let tables = LocatedTables::new(Files::new(Default::default()), table.to_str().unwrap());
        let found = tables.load(&TableName::new("music", "plays")).unwrap().unwrap();
        assert_eq!(Path::new(&found.metadata_location), table.join("metadata/00001-committed.metadata.json"));
    }

    #[test]
    fn a_hint_or_a_later_file_that_contradicts_the_highest_version_is_refused() {
        // The files are named in the order in which they were written.
        for (stems, hint, current) in [
            ("v1 v2 v3", "1\n", Some("v3")),
            ("v1 v3", "1", None),
            ("v1 v2", "3", None),
            ("00001-a 00002-a", "00002-a", Some("00002-a")),
            ("00001-a 00002-a", "00001-a", None),
            ("00000-a 00001-a 00001-lost 00002-a", "", Some("00002-a")),
            ("00000-old 00001-old 00002-old 00000-new 00001-new", "", None),
            ("00001-old 00002-old 00000-new", "", None),
            ("00000-old 00000-new 00001-new", "", Some("00001-new")),
        ] {
            let folder = tempfile::tempdir().unwrap();
            let table = folder.path().join("v1.2/my plays");
            std::fs::create_dir_all(table.join("metadata")).unwrap();
            std::fs::write(table.join("metadata/version-hint.text"), hint).unwrap();
            let path = |stem: &str| format!("{}/metadata/{stem}.metadata.json", table.display());
            for (time, stem) in stems.split(' ').enumerate() {
                std::fs::write(path(stem), serde_json::json!({ "last-updated-ms": time }).to_string()).unwrap();
            }
            let tables = LocatedTables::new(Files::new(Default::default()), table.to_str().unwrap());
            let name = TableName::new("v1_2", "my_plays");
            assert_eq!(tables.tables().unwrap()[0].name, name);
            let found = tables.load(&name).map(|table| table.unwrap().metadata_location).map_err(|error| error.code());
            assert_eq!(found, current.map(path).ok_or(Code::LayoutUnsupported), "{stems}");
        }
    }
}
