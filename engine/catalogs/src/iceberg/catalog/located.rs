//! Tables that are found by their location, and only read: in a folder as a Hadoop catalog lays it out, by one metadata file,
//! or in an SQLite file under any catalog name.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use skein_engine_storage::failure::of_io;
use skein_engine_storage::files::Files;
use skein_engine_storage::places::Places;
use skein_model::connection::CatalogAbilities;
use skein_model::data_plane::{Failure, LoadedTable, RegisterRequest, Registered, ReplaceRequest, Replaced};
use skein_model::ids::TableName;
use skein_model::problem::{Code, Problem};

use super::sqlite::SqliteCatalog;
use super::{Catalog, Listed, TableCommit};
use crate::iceberg::head;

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

    /// The metadata files of a table's folder that have the highest version.
    fn newest(&self, table: &Path) -> Result<Vec<String>, Failure> {
        let mut all = self.entries(&table.join("metadata"))?;
        all.retain(|path| is_metadata(path));
        let highest = all.iter().filter_map(|path| version(path)).max();
        Ok(all.iter().filter(|path| version(path) == highest).map(|path| path.display().to_string()).collect())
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
    fn load(&self, name: &TableName) -> Result<Option<LoadedTable>, Failure> {
        let mut found = self.candidates(name)?;
        if let [one, other, ..] = found.as_slice() {
            let why = format!("both {one} and {other} may be its present metadata");
            let next = "name its catalog, or the metadata file that is meant";
            return Err(Failure::permanent(Problem::new(Code::LayoutUnsupported, format!("table {name}"), why, next)));
        }
        found.pop().map(|location| head::load(&self.files, location)).transpose()
    }

    fn tables(&self) -> Result<Vec<Listed>, Failure> {
        let mut all = Vec::new();
        if let Some(file) = self.sqlite_file() {
            for catalog in SqliteCatalog::all_in(&self.files, &file)? {
                all.extend(catalog.tables()?);
            }
            return Ok(all);
        }
        let table = self.place.ancestors().nth(if is_metadata(&self.place) { 2 } else { 0 });
        let mut folders: Vec<PathBuf> = table.map(Path::to_owned).into_iter().collect();
        // A table, a database or a warehouse.
        for depth in 0..3 {
            for folder in std::mem::take(&mut folders) {
                if !self.newest(&folder)?.is_empty() {
                    let database = folder.parent().map(name_of).unwrap_or_default();
                    let name = TableName::new(database.trim_end_matches(".db"), name_of(&folder));
                    all.push(Listed { name, metadata_location: None });
                } else if depth < 2 {
                    folders.extend(self.entries(&folder)?);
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
}
