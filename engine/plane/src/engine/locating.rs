//! Replaces the locations that plans leave to the catalog by the folders that it has chosen.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use skein_engine_catalogs::iceberg::catalog::folders::{self, FolderKind};
use skein_engine_catalogs::iceberg::names::lost_reservation;
use skein_engine_catalogs::iceberg::table::spelt;
use skein_engine_storage::blocking::blocking_on;
use skein_model::connection::{Connection, SourceLookup};
use skein_model::data_plane::activity::Activity;
use skein_model::data_plane::{BatchRequest, Failure, StagedFile};
use skein_model::glob::DatabaseScope;
use skein_model::ids::{ConnectionName, TableName};
use skein_model::plan::change::is_placed;
use skein_model::plan::{Plan, PlanKind, PlanTarget};
use skein_model::round::TableFolders;

use super::Engine;

impl Engine {
    /// Finds out which kind of tables a connection has, and where they are stored. It blocks.
    ///
    /// # Errors
    /// When the catalog or a folder cannot be listed.
    pub fn look_up(&self, connection: &ConnectionName, wanted: &DatabaseScope) -> Result<SourceLookup, Failure> {
        self.source(connection)?.look_up(wanted)
    }

    /// The file or folder of each table of a connection to folders. It blocks.
    ///
    /// # Errors
    /// When a folder cannot be listed.
    pub fn table_paths(&self, connection: &ConnectionName) -> Result<BTreeMap<TableName, PathBuf>, Failure> {
        self.source(connection)?.table_paths()
    }

    /// The folder for a table's files of one kind; `None` if the name is free. The catalog is asked unless its folders are `known`.
    pub(super) async fn placed_folder(
        &self,
        connection: &ConnectionName,
        name: &TableName,
        known: Option<&TableFolders>,
        kind: FolderKind,
    ) -> Result<Option<String>, Failure> {
        let target = self.target(connection)?;
        let found = if let Some(known) = known {
            // Another process may have loaded the table.
            target.catalog.note_folders(name, known);
            Some(known.clone())
        } else {
            let catalog = Arc::clone(&target.catalog);
            let name = name.clone();
            let load = move |_: &_| folders::load(&*catalog, &name);
            blocking_on(Activity::Catalog, "asking for a table's location", load).await?
        };
        found.map(|found| folders::folder(&self.files, &target.warehouse, name, &found, kind)).transpose()
    }

    /// The folder for the temporary files of comparisons, which no table refers to.
    pub(super) fn scratch_of(&self, connection: &ConnectionName) -> Option<String> {
        let Connection::Iceberg(config) = self.connections.get(connection)? else { return None };
        config.comparison_scratch()
    }

    /// A table that does not exist keeps its location, which fails only the work that writes to it.
    async fn locate_table(
        &self,
        table: &mut PlanTarget,
        known: Option<&TableFolders>,
        kind: FolderKind,
    ) -> Result<(), Failure> {
        if let Some(folder) = self.placed_folder(&table.connection, &table.name, known, kind).await? {
            table.location = folder;
        }
        Ok(())
    }

    pub(super) async fn locate_target(
        &self,
        plan: &mut Arc<Plan>,
        known: Option<&TableFolders>,
        kind: FolderKind,
    ) -> Result<(), Failure> {
        if is_placed(&plan.target.location) {
            self.locate_table(&mut Arc::make_mut(plan).target, known, kind).await?;
        }
        Ok(())
    }

    /// Prepares this process to read and write the data files of a batch.
    pub(super) async fn locate_data(&self, request: &mut BatchRequest) -> Result<(), Failure> {
        let BatchRequest { plan, folders, .. } = request;
        if let Some(Ok(source)) = self.targets.get(&plan.source.connection).cloned() {
            let names: Vec<TableName> = plan.sources().iter().map(|table| table.dataset.clone()).collect();
            let reach = move |_: &_| names.iter().try_for_each(|name| source.catalog.reach_files(name));
            blocking_on(Activity::Catalog, "asking for a table's location", reach).await?;
        }
        if let PlanKind::Comparison(_) = plan.kind() {
            let target = self.target(&plan.target.connection)?;
            let name = plan.target.name.clone();
            return blocking_on(Activity::Catalog, "asking for a table's location", move |_| {
                target.catalog.reach_files(&name)
            })
            .await;
        }
        if plan.rejects.as_ref().is_some_and(|rejects| is_placed(&rejects.target.location))
            && let Some(rejects) = &mut Arc::make_mut(plan).rejects
        {
            let known = folders.get(&rejects.target.name);
            self.locate_table(&mut rejects.target, known, FolderKind::Data).await?;
        }
        let known = folders.get(&plan.target.name);
        self.locate_target(plan, known, FolderKind::Data).await
    }

    /// Refuses files in the folder of a table that was dropped during the copy: its catalog may delete them later.
    pub(super) async fn check_placed_files(
        &self,
        table: &PlanTarget,
        known: Option<&TableFolders>,
        files: &[StagedFile],
    ) -> Result<(), Failure> {
        if !is_placed(&table.location) {
            return Ok(());
        }
        let folder = self.placed_folder(&table.connection, &table.name, known, FolderKind::Data).await?;
        let folder = spelt(&self.files, &folder.ok_or_else(|| lost_reservation(&table.name, "it is gone"))?) + "/";
        match files.iter().find(|file| !spelt(&self.files, &file.location).starts_with(&folder)) {
            Some(file) => {
                Err(lost_reservation(&table.name, format!("{} is outside its folder {folder}", file.location)))
            }
            None => Ok(()),
        }
    }
}
