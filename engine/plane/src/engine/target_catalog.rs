//! The engine's calls to the catalogs of targets.

use async_trait::async_trait;
use skein_engine_catalogs::iceberg::{folder, round};
use skein_engine_storage::blocking::blocking;
use skein_engine_storage::cancel::Cancel;
use skein_engine_storage::files::{Files, MetadataSource};
use skein_model::connection::CatalogAbilities;
use skein_model::data_plane::AbilitiesRequest;
use skein_model::data_plane::activity::Activity;
use skein_model::data_plane::{
    CommitRequest, Failure, LoadedTable, RegisterRequest, Registered, ReplaceRequest, Replaced, ReserveRequest,
    TargetCatalog,
};
use skein_model::ids::{ConnectionName, TableName};
use skein_model::inspection::TargetState;
use skein_model::plan::PlanTarget;
use skein_model::plan::change::{ExistingRequest, ExistingTable, placed_location};
use skein_model::round::{LiveTable, TagRequest, TargetHead};

use super::{Engine, folder_with_credentials, in_catalog, unclear};

/// Gives a draft its name before the catalog is told that name. The store may take long, so it fails if the caller has gone since.
fn reveal(files: &Files, location: &str, cancel: &Cancel) -> Result<(), Failure> {
    let _writing = Activity::Target.begin();
    folder::reveal(files, location)?;
    cancel.check()
}

#[async_trait]
impl TargetCatalog for Engine {
    async fn load(&self, connection: ConnectionName, name: TableName) -> Result<Option<LoadedTable>, Failure> {
        let target = self.target(&connection)?;
        in_catalog("loading a table", move |_| target.catalog.load(&name)).await
    }

    async fn target_state(&self, connection: ConnectionName, name: TableName) -> Result<TargetState, Failure> {
        let target = self.target(&connection)?;
        let files = self.files.clone();
        in_catalog("looking at a target's name", move |_| {
            target.catalog.fit_for(&name)?;
            let loaded = target.catalog.load_from(&name, MetadataSource::Cache)?;
            let occupied_by = loaded.filter(|table| !table.tombstone).map(|table| table.metadata_location);
            let location = format!("{}/{}/{}", target.warehouse, name.database, name.table);
            let location = if target.catalog.places_tables()? {
                placed_location(&connection, &name)
            } else if occupied_by.is_some() {
                location
            } else {
                folder_with_credentials(&files, location)?
            };
            Ok(TargetState { location, occupied_by })
        })
        .await
    }

    async fn abilities(&self, request: AbilitiesRequest) -> Result<CatalogAbilities, Failure> {
        let target = self.target(&request.connection)?;
        let ask = move |_: &_| match &request.new_table {
            Some(table) => target.catalog.abilities_for(table),
            None => target.catalog.abilities(&request.name, None),
        };
        in_catalog("asking what a catalog can do", ask).await
    }

    async fn target_head(&self, connection: ConnectionName, name: TableName) -> Result<Option<TargetHead>, Failure> {
        let (target, files) = (self.target(&connection)?, self.files_with_cache());
        in_catalog("loading a table", move |_| round::head(&files, &*target.catalog, &name)).await
    }

    async fn existing_table(&self, request: ExistingRequest) -> Result<Option<ExistingTable>, Failure> {
        let (target, files) = (self.target(&request.connection)?, self.files_with_cache());
        blocking("reading an existing table", move |_| {
            round::existing_table(&files, &*target.catalog, &target.warehouse, &request)
        })
        .await
    }

    async fn live_table(&self, name: TableName, target: PlanTarget) -> Result<Option<LiveTable>, Failure> {
        let catalog = self.target(&target.connection)?.catalog.clone();
        let files = self.files.clone();
        blocking("checking a table's files", move |_| round::live_table(&files, &*catalog, &name, &target)).await
    }

    async fn reserve(&self, request: ReserveRequest) -> Result<(), Failure> {
        let target = self.target(&request.plan.target.connection)?;
        unclear(in_catalog("creating a table", move |_| target.catalog.reserve(&request)).await)
    }

    async fn register(&self, request: RegisterRequest) -> Result<Registered, Failure> {
        let (target, files) = (self.target(&request.connection)?, self.files.clone());
        let register = move |cancel: &Cancel| {
            // A table that its catalog places has no draft.
            if !target.catalog.places_tables()? {
                reveal(&files, &request.metadata_location, cancel)?;
            }
            target.catalog.register(&request)
        };
        unclear(in_catalog("registering a table", register).await)
    }

    async fn replace(&self, request: ReplaceRequest) -> Result<Replaced, Failure> {
        let (target, files) = (self.target(&request.connection)?, self.files.clone());
        let replace = move |cancel: &Cancel| {
            if let Some(replacement) = &request.replacement {
                reveal(&files, replacement, cancel)?;
            }
            target.catalog.replace(&request)
        };
        unclear(in_catalog("replacing a table's metadata", replace).await)
    }

    async fn commit_round(&self, request: CommitRequest) -> Result<(), Failure> {
        let (target, files) = (self.target(&request.connection)?, self.files.clone());
        unclear(in_catalog("committing a round", move |_| round::commit(&files, &*target.catalog, &request)).await)
    }

    async fn tag(&self, request: TagRequest) -> Result<(), Failure> {
        let (target, files) = (self.target(&request.connection)?, self.files.clone());
        unclear(in_catalog("tagging a snapshot", move |_| round::tag(&files, &*target.catalog, &request)).await)
    }
}
