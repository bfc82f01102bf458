//! Finds the files that any table in a folder refers to.
//!
//! The catalog alone cannot tell. A table keeps its folder when it is renamed or registered in another catalog, and a new table of
//! the old name then shares that folder. So every line of metadata files in the folder counts as a table.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::io::ErrorKind;

use iceberg::spec::{Snapshot, TableMetadata};
use skein_engine_storage::failure::OrFailure;
use skein_engine_storage::files::Files;
use skein_model::data_plane::{CollectRequest, Failure};

use super::ask_catalog;
use crate::iceberg::catalog::Catalog;
use crate::iceberg::folder::{is_metadata, names_in, version_of};
use crate::iceberg::metadata::TOMBSTONE_PROPERTY;
use crate::iceberg::names::{METADATA_FOLDER, table_place};
use crate::iceberg::table::{entries_of, manifests_of, metadata_for_reading, spelt};
use crate::iceberg::tombstone::DROPPED_PROPERTY;

/// Names the migration in the properties of a table that Skein has created, and in the summary of its snapshots.
pub(super) const SKEIN_MIGRATION: &str = "skein.migration";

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
    if let Err(failure) = references.add_folder(files, &request.table_location, |_, _| true) {
        tracing::warn!(table = %request.name, why = failure.problem.why, "metadata in the table's folder cannot be read");
        return Ok(None);
    }
    Ok(Some(references.files.into_iter().collect()))
}

#[derive(Default)]
pub(super) struct References {
    files: BTreeSet<String>,
    /// The manifest lists and manifests that have been read, and the statistics files.
    visited: BTreeSet<String>,
    /// Whether an entry that marks a file as deleted is no reference to it.
    skips_deleted: bool,
}

/// The place of a metadata file in the log of a later one.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Logged {
    /// Its own log continues the line.
    Oldest,
    Later,
}

impl References {
    pub(super) fn of_live_files() -> Self {
        Self { skips_deleted: true, ..Self::default() }
    }

    /// The data files and the metadata that the snapshots refer to.
    pub(super) fn locations(&self) -> impl Iterator<Item = &str> {
        self.files.iter().chain(&self.visited).map(String::as_str)
    }

    /// Adds the tables in a folder other than the `known` one, and than those that Skein has dropped.
    ///
    /// A cover is above the table that it covers, and names that table only if the rollback saw it leave the catalog. Any other
    /// table may have been renamed, so it counts. A further line of the known table is a failed commit, or an earlier state that the
    /// catalog has not logged. Any line counts if another writer has continued it, perhaps in another catalog.
    pub(super) fn add_other_tables(
        &mut self,
        files: &Files,
        table_location: &str,
        known: Option<&TableMetadata>,
    ) -> Result<(), Failure> {
        // All tables of rejects of one migration have the same uuid, so the run that created each tells them apart.
        let creating_run = |metadata: &TableMetadata| metadata.properties().get("skein.run").cloned();
        let mut obsolete_uuid = known.map(|table| table.uuid().to_string());
        let mut obsolete_run = known.map(creating_run);
        self.add_folder(files, table_location, |name, metadata| {
            // The tombstone in the catalog has version 0.
            if metadata.properties().contains_key(TOMBSTONE_PROPERTY) && version_of(name) > Some(0) {
                obsolete_uuid = metadata.properties().get(DROPPED_PROPERTY).cloned();
                obsolete_run = None;
            }
            let run = creating_run(metadata);
            let is_obsolete = obsolete_uuid == Some(metadata.uuid().to_string())
                && *obsolete_run.get_or_insert_with(|| run.clone()) == run;
            let current = metadata.current_snapshot();
            let is_skeins = current.is_none_or(|one| one.summary().additional_properties.contains_key(SKEIN_MIGRATION));
            !(is_skeins && is_obsolete)
        })
    }

    /// Adds the newest metadata file of each line that `counts`. They are offered from the highest version to the lowest.
    fn add_folder(
        &mut self,
        files: &Files,
        table_location: &str,
        mut counts: impl FnMut(&str, &TableMetadata) -> bool,
    ) -> Result<(), Failure> {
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
            if place.is_none() && counts(&name, &metadata) {
                self.add_snapshots(files, &metadata, None)?;
            }
            for (position, entry) in metadata.metadata_log().iter().enumerate() {
                let earlier = entry.metadata_file.rsplit('/').next().unwrap_or_default();
                logged.insert(earlier.to_owned(), if position == 0 { Logged::Oldest } else { Logged::Later });
            }
        }
        Ok(())
    }

    /// Adds all snapshots, because branches, tags and time travel need their files too.
    pub(super) fn add_table(&mut self, files: &Files, metadata: &TableMetadata) -> Result<(), Failure> {
        self.add_snapshots(files, metadata, metadata.current_snapshot_id())
    }

    fn add_snapshots(&mut self, files: &Files, metadata: &TableMetadata, required: Option<i64>) -> Result<(), Failure> {
        let is_gone =
            |list: &str| files.length(&spelt(files, list)).is_err_and(|error| error.kind() == ErrorKind::NotFound);
        self.visited.extend(metadata.statistics_iter().map(|file| file.statistics_path.clone()));
        for snapshot in metadata.snapshots() {
            match self.add_snapshot(files, metadata, snapshot) {
                // Nobody can read that snapshot any more, and waiting for it would stop the table's rounds.
                Err(_) if Some(snapshot.snapshot_id()) != required && is_gone(snapshot.manifest_list()) => {}
                added => added?,
            }
        }
        Ok(())
    }

    pub(super) fn add_snapshot(
        &mut self,
        files: &Files,
        metadata: &TableMetadata,
        snapshot: &Snapshot,
    ) -> Result<(), Failure> {
        if !self.visited.insert(snapshot.manifest_list().to_owned()) {
            return Ok(());
        }
        for manifest in manifests_of(files, metadata, Some(snapshot.snapshot_id()))? {
            if !self.visited.contains(&manifest.manifest_path) {
                let entries = entries_of(files, metadata, &manifest)?;
                let listed = entries.iter().filter(|entry| entry.is_alive() || !self.skips_deleted);
                self.files.extend(listed.map(|entry| entry.file_path().to_owned()));
                self.visited.insert(manifest.manifest_path);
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
            references.add_folder(&files, &plan.target.location, |_, _| true).map(|()| references.files.len())
        };
        assert_eq!(referenced().unwrap(), 0);

        let mut request = fixture::stage_request(&plan, fixture::write(&files, &plan, 0, &fixture::rows(&plan, 0, 5)));
        request.is_draft = true;
        let location = stage::stage(&files, &request).unwrap().table.metadata_location;
        assert_eq!(referenced().unwrap(), 0, "a draft is no table");
        folder::reveal(&files, &location).unwrap();
        assert_eq!(referenced().unwrap(), 1);

        std::fs::write(fixture::path(&location), "{").unwrap();
        assert!(referenced().is_err());
    }
}
