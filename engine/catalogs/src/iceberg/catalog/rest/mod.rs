//! The Iceberg REST catalog.
//!
//! In: names and metadata locations. Out: what a name points at; names that were moved. Holds: [`RestCatalog`].
//! Not here: requests and tokens (`client`).
//!
//! The protocol (Iceberg's `rest-catalog-open-api.yaml`) registers a metadata file under a free name in one step. It has
//! no step that points a taken name at another file, or frees it, on a condition: both look first, then remove the name,
//! then register. Between these requests the name is free for a moment; whoever takes it then is seen by the next look.
//! A table is removed without its files (`purgeRequested=false`), except in S3 Tables, which allows no such drop.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex};

use serde::Deserialize;
use skein_engine_storage::failure::of_io;
use skein_engine_storage::files::{Files, MetadataSource};
use skein_engine_storage::io_runtime::IoRuntime;
use skein_engine_storage::threads::lock;
use skein_model::connection::{CatalogAbilities, CloudLogin, IcebergTarget, RestCatalog as Config, StorageOptions};
use skein_model::data_plane::{
    Class, Failure, LoadedTable, Outcome, RegisterRequest, Registered, ReplaceRequest, Replaced, ReserveRequest,
};
use skein_model::glob::DatabaseScope;
use skein_model::ids::TableName;
use skein_model::plan::PlanTarget;
use skein_model::round::TableFolders;
use uuid::Uuid;

use super::{Catalog, Known, Listed, require_accepted};
use crate::glue::Glue;
use crate::iceberg::head::{self, Reported};
use crate::iceberg::names::table_place;
use client::{Answer, Client, Effect};
use endpoints::Endpoint;
use namespace::make_namespace;
use vending::{Located, is_below, separate_folders, vacate};

mod abilities;
mod client;
mod endpoints;
mod lake_formation;
mod listing;
mod namespace;
mod placing;
#[cfg(test)]
mod tests;
mod vending;

pub(crate) use vending::Vending;

/// A REST catalog.
#[derive(Debug)]
pub(super) struct RestCatalog {
    files: Files,
    client: Client,
    warehouse: String,
    /// The options for buckets of S3 Tables. Without an AWS login there are none, or a catalog could have the machine's identity used.
    aws_storage: Option<StorageOptions>,
    /// Glue's own API, if this is its REST endpoint.
    glue: Option<Glue>,
    /// Namespaces that are known to exist.
    namespaces: Mutex<Known>,
    /// Tables that this process need not stage or load before it writes their files.
    accepted: Mutex<Known>,
}

/// What is read of the answer to loading a table.
#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct Loaded {
    metadata_location: Option<String>,
    #[serde(default)]
    metadata: LoadedMetadata,
    config: Option<BTreeMap<String, String>>,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "kebab-case")]
struct LoadedMetadata {
    table_uuid: Option<Uuid>,
    current_snapshot_id: Option<i64>,
    #[serde(flatten)]
    located: Located,
}

impl RestCatalog {
    /// The catalog that `config` names. Nothing is asked yet.
    pub(super) fn new(files: Files, config: Config, target: &IcebergTarget, runtime: Arc<IoRuntime>) -> Self {
        let warehouse = files.published(target.warehouse.trim_end_matches('/'));
        let aws_storage = matches!(config.login, Some(CloudLogin::Sigv4 { .. })).then(|| target.storage.clone());
        let glue = lake_formation::catalog_behind(&config)
            .map(|catalog| Glue::new(catalog, target.storage.clone(), Arc::clone(&runtime)));
        Self {
            files,
            client: Client::new(config, &target.storage, runtime),
            warehouse,
            aws_storage,
            glue,
            namespaces: Mutex::default(),
            accepted: Mutex::default(),
        }
    }

    /// Whether the catalog may stage a creation. Both of AWS's endpoints refuse that.
    fn stages(&self) -> Result<bool, Failure> {
        Ok(self.client.offers(Endpoint::CreateTable)? && !self.client.is_s3_tables() && self.glue.is_none())
    }

    fn note_accepted(&self, name: &TableName, is_accepted: bool) {
        let mut accepted = lock(&self.accepted);
        if is_accepted {
            accepted.0.insert(name.to_string());
        } else {
            accepted.0.remove(&name.to_string());
        }
    }

    /// Notes the encryption for the folders of a table that was served with this `config`.
    fn note_config<'a>(
        &self,
        folders: impl IntoIterator<Item = &'a str>,
        config: Option<&BTreeMap<String, String>>,
    ) -> Result<(), Failure> {
        let encryption = self.client.encryption()?.of_table(config.unwrap_or(&BTreeMap::new()));
        for folder in folders {
            self.files.note_encryption(folder, encryption.clone());
        }
        Ok(())
    }

    /// A REST server over Java's `GlueCatalog` deletes the file of a registration that finds the name taken, also if an
    /// earlier attempt with the same file has won.
    fn restore(&self, location: &str, content: io::Result<Vec<u8>>) -> Result<(), Failure> {
        let place = table_place(location)?;
        if self.files.length(&place).is_err_and(|error| error.kind() == io::ErrorKind::NotFound) {
            let written = content.and_then(|content| self.files.write_new(&place, &content));
            written
                .map_err(|error| Failure::unknown(of_io("restoring a table's metadata", location, &error).problem))?;
        }
        Ok(())
    }

    fn point(&self, name: &TableName, metadata_location: &str) -> Result<Registered, Failure> {
        let register = || {
            let body = serde_json::json!({"name": name.table, "metadata-location": metadata_location});
            self.client.post(&["namespaces", &name.database, "register"], &body, Effect::Changes)
        };
        let content = self.files.read(&table_place(metadata_location)?);
        let mut answer = match register()? {
            Answer::NotFound(_) => {
                make_namespace(&self.client, &name.database)?;
                register()?
            }
            answer => answer,
        };
        if matches!(answer, Answer::Conflict(_)) {
            match self.found(name)? {
                Some(found) if found == metadata_location => {
                    return self.restore(&found, content).map(|()| Registered::NameTaken);
                }
                Some(_) => return Ok(Registered::NameTaken),
                None if self.client.vends() => {
                    vacate(&self.client, name, metadata_location)?;
                    answer = register()?;
                }
                None => {}
            }
        }
        match answer {
            Answer::Ok(_) => Ok(Registered::Now),
            // Catalogs also answer so for a location that is in use, and for properties that they do not support.
            Answer::Conflict(why) => {
                Err(self.client.passing(&format!("it reports a conflict although the name is free: {why}")))
            }
            Answer::NotFound(why) => Err(self.client.refused(&why)),
        }
    }

    /// Frees a name; false if it was free.
    fn remove(&self, name: &TableName) -> Result<bool, Failure> {
        match self.client.delete(&table_path(name)).map_err(Failure::of_drop)? {
            Answer::Ok(_) => Ok(true),
            Answer::NotFound(_) | Answer::Conflict(_) => Ok(false),
        }
    }

    fn misreports(&self, name: &TableName) -> Result<bool, Failure> {
        Ok(self.load(name)?.is_some_and(|table| table.is_misreported))
    }

    fn found(&self, name: &TableName) -> Result<Option<String>, Failure> {
        Ok(self.load(name)?.map(|table| table.metadata_location))
    }
}

impl Catalog for RestCatalog {
    fn load_from(&self, name: &TableName, source: MetadataSource) -> Result<Option<LoadedTable>, Failure> {
        match self.client.get(&table_path(name))? {
            Answer::Ok(body) => {
                let loaded: Loaded = self.client.parsed(&body)?;
                for folder in loaded.metadata.located.folders() {
                    self.files.note_table(name, folder, self.aws_storage.as_ref());
                }
                // A tombstone is stored elsewhere than the table that will take its place.
                let usual = format!("{}/{}/{}", self.warehouse, name.database, name.table);
                self.note_config(loaded.metadata.located.folders().chain([usual.as_str()]), loaded.config.as_ref())?;
                // The file tells whose table it is, as in every other catalog. Readers believe the response instead.
                let snapshot = loaded.metadata.current_snapshot_id;
                let reported = loaded.metadata.table_uuid.map(|uuid| Reported { uuid, snapshot });
                let location = loaded.metadata_location.unwrap_or_default();
                head::load_reported(&self.files.with_metadata_from(source), location, reported).map(Some)
            }
            Answer::NotFound(_) => Ok(None),
            Answer::Conflict(why) => Err(self.client.refused(&why)),
        }
    }

    fn load_source(&self, name: &TableName) -> Result<Option<LoadedTable>, Failure> {
        let Some(table) = self.load(name)? else { return Ok(None) };
        // Lake Formation itself decides who gets vended credentials, but those are used only inside the warehouse.
        let is_vended = self.client.vends() && is_below(&table.metadata_location, &self.warehouse);
        if !is_vended && let Some(glue) = &self.glue {
            lake_formation::check(glue, name)?;
        }
        Ok(Some(table))
    }

    fn tables(&self) -> Result<Vec<Listed>, Failure> {
        self.tables_in(&DatabaseScope::All)
    }

    fn tables_in(&self, databases: &DatabaseScope) -> Result<Vec<Listed>, Failure> {
        listing::tables(&self.client, databases)
    }

    fn unlisted_namespaces(&self, databases: &DatabaseScope) -> Result<Vec<String>, Failure> {
        namespace::nested_namespaces(&self.client, databases)
    }

    fn fit_for(&self, name: &TableName) -> Result<(), Failure> {
        // Names are freed when a table is taken back, and when the next run takes a tombstone's place.
        let mut needed = vec![Endpoint::LoadTable, Endpoint::DropTable];
        if self.places_tables()? {
            needed.extend([Endpoint::CreateTable, Endpoint::UpdateTable]);
        } else if self.client.vends() {
            needed.push(Endpoint::CreateTable);
        }
        self.client.require(&needed, "publishing a table")?;
        if !self.client.offers(Endpoint::CreateNamespace)? {
            make_namespace(&self.client, &name.database)?;
        }
        self.note_config([self.warehouse.as_str()], None)
    }

    fn probe_read(&self, name: &TableName) -> Result<(), Failure> {
        match self.client.get_as(&table_path(name), Effect::Probe) {
            // Either this name is forbidden, or the catalog no longer accepts Skein's identity.
            Err(failure) if failure.class == Class::Permanent => self.client.get_config().map(drop),
            answer => answer.map(drop),
        }
    }

    fn probe_rights(&self, tables: &[TableName], writes: bool) -> Result<(), Failure> {
        let mut outcome = Ok(());
        for name in tables {
            let answer = if writes {
                abilities::impossible_commit(&self.client, name, Effect::KnownRight)
            } else {
                self.client.get_as(&table_path(name), Effect::KnownRight)
            };
            match answer {
                Err(failure) if failure.unavailable.is_some() => outcome = Err(failure),
                // Any other error may be about this request.
                Ok(_) | Err(_) => return Ok(()),
            }
        }
        outcome
    }

    fn probe_commit(&self, name: &TableName) -> Result<(), Failure> {
        match abilities::impossible_commit(&self.client, name, Effect::Probe) {
            Err(failure) if failure.class == Class::Permanent => Ok(()),
            answer => answer.map(drop),
        }
    }

    fn abilities(&self, name: &TableName, new_format: Option<u8>) -> Result<CatalogAbilities, Failure> {
        abilities::ask(self, name, new_format)
    }

    fn abilities_for(&self, table: &PlanTarget) -> Result<CatalogAbilities, Failure> {
        abilities::ask_about(self, table)
    }

    fn lacks_tags(&self) -> Result<bool, Failure> {
        self.client.is_nessie()
    }

    fn create_scratch(&self, name: &TableName, format: u8) -> Result<bool, Failure> {
        abilities::create_scratch(self, name, format)
    }

    fn prepare(&self, name: &TableName) -> Result<(), Failure> {
        Known::once(&self.namespaces, &name.database, || make_namespace(&self.client, &name.database))
    }

    fn accept(&self, table: &PlanTarget, is_new: bool) -> Result<(), Failure> {
        Known::once(&self.accepted, &table.name.to_string(), || {
            if is_new {
                return require_accepted(self, table);
            }
            if table.location.starts_with("s3") && self.files.noted_encryption(&table.location).is_none() {
                self.load(&table.name)?;
            }
            Ok(())
        })
    }

    fn places_tables(&self) -> Result<bool, Failure> {
        self.client.places_tables()
    }

    fn reserve(&self, request: &ReserveRequest) -> Result<(), Failure> {
        self.create(request)
    }

    fn reach_files(&self, name: &TableName) -> Result<(), Failure> {
        if self.client.vends() || self.places_tables()? {
            self.load(name)?;
        }
        Ok(())
    }

    fn note_folders(&self, name: &TableName, folders: &TableFolders) {
        for folder in separate_folders(&folders.location, folders.data.as_ref()) {
            self.files.note_table(name, folder, self.aws_storage.as_ref());
        }
    }

    fn register(&self, request: &RegisterRequest) -> Result<Registered, Failure> {
        // A table that was registered before `managedLocations` was set is still rolled back by a tombstone.
        let cached = self.files.with_metadata_from(MetadataSource::Cache);
        if self.places_tables()? && !head::load(&cached, request.metadata_location.clone())?.tombstone {
            return self.fill_reservation(request);
        }
        if let Some(tombstone) = &request.replacing
            && self.found(&request.name)?.as_ref() == Some(tombstone)
        {
            self.remove(&request.name)?;
        }
        self.point(&request.name, &request.metadata_location)
    }

    fn commit(&self, commit: &super::TableCommit<'_>) -> Result<bool, Failure> {
        self.client.require(&[Endpoint::UpdateTable], "committing a round")?;
        let path = table_path(commit.name);
        match self.client.post(&path, &commit.request, Effect::Changes)? {
            Answer::Ok(_) => Ok(true),
            Answer::Conflict(_) if self.misreports(commit.name)? => Err(self.client.refused(abilities::OTHER_METADATA)),
            // The caller loads the table next. If nobody else has committed, this is the only clue.
            Answer::NotFound(why) | Answer::Conflict(why) => Err(Failure::unknown(self.client.unavailable(&why))),
        }
    }

    fn replace(&self, request: &ReplaceRequest) -> Result<Replaced, Failure> {
        let name = &request.name;
        let found = match self.load(name)? {
            Some(found) if found.metadata_location == request.expected => found,
            other => return Ok(Replaced::Differs { found: other.map(|table| table.metadata_location) }),
        };
        if let (Some(_), Some(staged)) = (found.placement, &request.replacement) {
            return self.fill(name, &request.expected, staged).map(|()| Replaced::Now);
        }
        if !self.remove(name)? {
            return Ok(Replaced::Differs { found: None });
        }
        let Some(replacement) = &request.replacement else { return Ok(Replaced::Now) };
        // The name is free now: a failure from here on is one after a change.
        match self.point(name, replacement).map_err(|failure| Failure { outcome: Outcome::Unknown, ..failure })? {
            Registered::Now => Ok(Replaced::Now),
            Registered::NameTaken => Ok(Replaced::Differs { found: self.found(name)? }),
        }
    }
}

fn table_path(name: &TableName) -> [&str; 4] {
    ["namespaces", &name.database, "tables", &name.table]
}
