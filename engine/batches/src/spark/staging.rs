//! Staging tables: folders in the layout of Iceberg's Hadoop catalog, which Skein creates, reads and removes.

use std::io;

use skein_engine_catalogs::iceberg::metadata::staging::document;
use skein_engine_catalogs::iceberg::read::{Contents, ListedFile};
use skein_engine_storage::failure::of_io;
use skein_engine_storage::files::{Files, Unpublished};
use skein_model::connection::is_object;
use skein_model::data_plane::{Failure, StagingId, StagingScope, StagingTable};
use skein_model::ids::MigrationId;
use skein_model::problem::ProblemKind;

use super::unusable;

/// The staging tables of one migration.
pub struct StagingFolder<'a> {
    pub(super) files: &'a Files,
    location: String,
}

/// A location under the scheme that Hadoop has a file system for.
pub(super) fn for_hadoop(files: &Files, location: &str) -> String {
    match location.strip_prefix("s3://") {
        Some(rest) => format!("s3a://{rest}"),
        None if location.starts_with('/') => format!("file://{location}"),
        None => files.published(location),
    }
}

impl<'a> StagingFolder<'a> {
    /// The folder of `migration` below the staging location `root`. Nothing is created yet.
    pub fn new(files: &'a Files, root: &str, migration: MigrationId) -> Self {
        Self { files, location: format!("{}/{}", root.trim_end_matches('/'), StagingId::namespace(migration)) }
    }

    pub(super) fn of_table(&self, id: StagingId) -> String {
        format!("{}/{id}", self.location)
    }

    /// Creates the table empty, also if a repeated call has filled it before.
    pub(super) fn create(&self, table: &StagingTable) -> Result<(), Failure> {
        let folder = self.of_table(table.id);
        let metadata = document(&table.shape, &for_hadoop(self.files, &folder))?;
        let first = format!("{folder}/metadata/v1.metadata.json");
        let hint = format!("{folder}/metadata/version-hint.text");
        let failed = |error| of_io("creating a staging table", &folder, &error);
        self.files.delete(&folder, Unpublished::StagingTable).map_err(failed)?;
        self.files.write_new_set(&[(&first, &metadata), (&hint, b"1")]).map_err(failed)
    }

    /// The data files of the table's first commit. Files of failed tasks, and of a statement that ran twice, are not among them.
    pub(crate) fn data_files(&self, id: StagingId) -> Result<Vec<ListedFile>, Failure> {
        let folder = self.of_table(id);
        let contents =
            Contents::read(self.files, &format!("{folder}/metadata/v2.metadata.json")).map_err(|failure| {
                if failure.unavailable.is_some() || failure.problem.kind() == Some(ProblemKind::CredentialsRefused) {
                    return failure;
                }
                unusable(format!("its commit cannot be read: {}", failure.problem.why))
            })?;
        let inside = |file: &ListedFile| match file.location.split_once(&format!("/{id}/")) {
            Some((_, path)) if !path.split('/').any(|step| step == "..") => {
                Ok(ListedFile { location: format!("{folder}/{path}"), ..file.clone() })
            }
            _ => Err(unusable(format!("{} is outside of the staging table {folder}", file.location))),
        };
        contents.files().filter(|file| file.rows > 0).map(inside).collect()
    }

    /// Removes the tables that the scope covers.
    pub fn remove(&self, scope: StagingScope) -> Result<(), Failure> {
        let failed = |error| of_io("removing staging tables", &self.location, &error);
        let names = match names_in(self.files, &self.location) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
            names => names.map_err(failed)?,
        };
        let tables = names.iter().filter_map(|name| StagingId::parse(name));
        for id in tables.filter(|id| scope.covers(*id)) {
            self.files.delete(&self.of_table(id), Unpublished::StagingTable).map_err(failed)?;
        }
        if scope.handout.is_some() || !names_in(self.files, &self.location).map_err(failed)?.is_empty() {
            return Ok(());
        }
        // This does not remove a table that a later run has just created.
        self.files.delete(&self.location, Unpublished::StagingNamespace).map_err(failed)
    }
}

/// The migrations that have a folder in one of the staging folders.
pub fn staged_migrations(files: &Files, roots: &[String]) -> Result<Vec<MigrationId>, Failure> {
    let mut migrations = Vec::new();
    for root in roots {
        match names_in(files, root.trim_end_matches('/')) {
            Ok(names) => migrations.extend(names.iter().filter_map(|name| StagingId::migration_of(name))),
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => return Err(of_io("listing staging tables", root, &error)),
        }
    }
    Ok(migrations)
}

fn names_in(files: &Files, folder: &str) -> io::Result<Vec<String>> {
    if is_object(folder) {
        return Ok(files.list_folder(folder)?.folders);
    }
    let entries = std::fs::read_dir(folder)?;
    entries.map(|entry| Ok(entry?.file_name().to_string_lossy().into_owned())).collect()
}
