//! Finds the files that any table in a folder refers to.
//!
//! The catalog alone cannot tell. A table keeps its folder when it is renamed or registered in another catalog, and a new table of
//! the old name then shares that folder. So every line of metadata files in the folder counts as a table.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::io::ErrorKind;

use iceberg::spec::TableMetadata;
use skein_engine_storage::failure::OrFailure;
use skein_engine_storage::files::Files;
use skein_model::data_plane::{CollectRequest, Failure};

use super::ask_catalog;
use crate::iceberg::catalog::Catalog;
use crate::iceberg::folder::{is_metadata, names_in, version_of};
use crate::iceberg::names::{METADATA_FOLDER, table_place};
use crate::iceberg::table::{entries_of, manifests_of, metadata_for_reading, spelt};

/// The locations of the files in all snapshots of the request's table, and of the other tables in its folder. `None` if the
/// folder has metadata that cannot be read, and that may therefore refer to any file.
///
/// # Errors
/// When the catalog or the metadata of its table cannot be read.
pub fn referenced_files(
    files: &Files,
    catalog: &dyn Catalog,
    request: &CollectRequest,
) -> Result<Option<Vec<String>>, Failure> {
    let mut references = References::default();
    for name in std::iter::once(&request.name).chain(&request.renamed) {
        if let Some(table) = ask_catalog(catalog, name)?.filter(|table| table.is_iceberg() && !table.tombstone) {
            references.add_table(files, &metadata_for_reading(files, &table.metadata_location)?)?;
            break;
        }
    }
    // A damaged file that no catalog points at must not stop the table's rounds.
    if let Err(failure) = references.add_folder(files, &request.table_location) {
        tracing::warn!(table = %request.name, why = failure.problem.why, "metadata in the table's folder cannot be read");
        return Ok(None);
    }
    Ok(Some(references.files.into_iter().collect()))
}

#[derive(Default)]
struct References {
    files: BTreeSet<String>,
    /// The manifest lists and manifests that have been read.
    visited: BTreeSet<String>,
}

/// The place of a metadata file in the log of a later one.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Logged {
    /// Its own log continues the line.
    Oldest,
    Later,
}

impl References {
    /// Adds the newest metadata file of each line.
    fn add_folder(&mut self, files: &Files, table_location: &str) -> Result<(), Failure> {
        let folder = format!("{}/{METADATA_FOLDER}", table_place(table_location)?);
        let mut names = match names_in(files, &folder) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
            names => names.or_failure("listing a table's metadata files", &folder)?,
        };
        names.retain(|name| is_metadata(name));
        names.sort_by_key(|name| Reverse(version_of(name)));
        let mut logged: BTreeMap<String, Logged> = BTreeMap::new();
        for name in names {
            let place = logged.get(&name).copied();
            if place == Some(Logged::Later) {
                continue;
            }
            let metadata = metadata_for_reading(files, &format!("{folder}/{name}"))?;
            if place.is_none() {
                self.add_table(files, &metadata)?;
            }
            for (position, entry) in metadata.metadata_log().iter().enumerate() {
                let earlier = entry.metadata_file.rsplit('/').next().unwrap_or_default();
                logged.insert(earlier.to_owned(), if position == 0 { Logged::Oldest } else { Logged::Later });
            }
        }
        Ok(())
    }

    /// Adds all snapshots, because branches, tags and time travel need their files too.
    fn add_table(&mut self, files: &Files, metadata: &TableMetadata) -> Result<(), Failure> {
        let is_gone =
            |list: &str| files.length(&spelt(files, list)).is_err_and(|error| error.kind() == ErrorKind::NotFound);
        for snapshot in metadata.snapshots() {
            if !self.visited.insert(snapshot.manifest_list().to_owned()) {
                continue;
            }
            let id = Some(snapshot.snapshot_id());
            let manifests = match manifests_of(files, metadata, id) {
                // Nobody can read that snapshot any more, and waiting for it would stop the table's rounds.
                Err(_) if id != metadata.current_snapshot_id() && is_gone(snapshot.manifest_list()) => continue,
                manifests => manifests?,
            };
            for manifest in manifests {
                if self.visited.insert(manifest.manifest_path.clone()) {
                    let entries = entries_of(files, metadata, &manifest)?;
                    self.files.extend(entries.iter().map(|entry| entry.file_path().to_owned()));
                }
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::iceberg::{fixture, folder, stage};

    #[test]
    fn a_table_that_no_catalog_names_keeps_its_files_and_damaged_metadata_is_a_doubt() {
        let lake = tempfile::tempdir().unwrap();
        let files = fixture::files();
        let plan = Arc::new(fixture::plan(fixture::target(&[("a", "int")]), lake.path()));
        let referenced = || {
            let mut references = References::default();
            references.add_folder(&files, &plan.target.location).map(|()| references.files.len())
        };
        assert_eq!(referenced().unwrap(), 0);

        let mut request = fixture::stage_request(&plan, fixture::write(&files, &plan, 0, &fixture::rows(&plan, 0, 5)));
        request.is_draft = true;
        let location = stage::stage(&files, &request).unwrap().0.metadata_location;
        assert_eq!(referenced().unwrap(), 0, "a draft is no table");
        folder::reveal(&files, &location).unwrap();
        assert_eq!(referenced().unwrap(), 1);

        std::fs::write(fixture::path(&location), "{").unwrap();
        assert!(referenced().is_err());
    }
}
