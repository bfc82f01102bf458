//! The Iceberg REST catalog.
//!
//! In: names and metadata locations. Out: what a name points at; names that were moved. Holds: [`RestCatalog`].
//! Not here: requests and tokens (`client`).
//!
//! The protocol (Iceberg's `rest-catalog-open-api.yaml`) registers a metadata file under a free name in one step. It has
//! no step that points a taken name at another file, or frees it, on a condition: both look first, then remove the name,
//! then register. Between these requests the name is free for a moment; whoever takes it then is seen by the next look.
//! A table is removed without its files (`purgeRequested=false`).

use std::io;
use std::sync::{Arc, Mutex};

use serde::Deserialize;
use skein_model::connection::{IcebergTarget, RestCatalog as Config};
use skein_model::data_plane::{Failure, LoadedTable, Outcome, RegisterRequest, Registered, ReplaceRequest, Replaced};
use skein_model::ids::TableName;

use super::{Catalog, Known, Listed};
use crate::failure::of_io;
use crate::files::Files;
use crate::iceberg::head;
use crate::iceberg::names::table_place;
use crate::io_runtime::IoRuntime;
use client::{Answer, Client, Effect};
use endpoints::Endpoint;
use namespace::{make_namespace, namespaces};
use vending::{staging, vacate};

mod client;
mod endpoints;
mod namespace;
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
    /// Namespaces that are known to exist.
    namespaces: Mutex<Known>,
}

/// What is read of the answer to loading a table.
#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct Loaded {
    metadata_location: Option<String>,
}

/// One page of a list of tables.
#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct Tables {
    #[serde(default)]
    identifiers: Vec<Identifier>,
    next_page_token: Option<String>,
}

#[derive(Deserialize)]
struct Identifier {
    name: String,
}

impl RestCatalog {
    /// The catalog that `config` names. Nothing is asked yet.
    pub(super) fn new(files: Files, config: Config, target: &IcebergTarget, runtime: Arc<IoRuntime>) -> Self {
        let warehouse = files.published(target.warehouse.trim_end_matches('/'));
        Self { files, client: Client::new(config, &target.storage, runtime), warehouse, namespaces: Mutex::default() }
    }

    /// Stages the table, which creates nothing, to learn whether the catalog allows its location and Skein's rights.
    fn probe(&self, name: &TableName) -> Result<(), Failure> {
        if !self.client.confines()? || !self.client.offers(Endpoint::CreateTable)? || self.found(name)?.is_some() {
            return Ok(());
        }
        let body = staging(&name.table, &format!("{}/{}/{}", self.warehouse, name.database, name.table));
        // A missing namespace is probed when it has been created.
        self.client.post(&["namespaces", &name.database, "tables"], &body, Effect::Probe).map(drop)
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
        match self.client.delete(&["namespaces", &name.database, "tables", &name.table])? {
            Answer::Ok(_) => Ok(true),
            Answer::NotFound(_) | Answer::Conflict(_) => Ok(false),
        }
    }

    /// Whether the catalog names the commit's base file, and gives the table another uuid than that file does.
    fn has_other_account(&self, commit: &super::TableCommit<'_>) -> Result<bool, Failure> {
        let path = ["namespaces", &commit.name.database, "tables", &commit.name.table];
        let Answer::Ok(body) = self.client.get(&path)? else { return Ok(false) };
        let loaded: serde_json::Value = self.client.parsed(&body)?;
        Ok(loaded["metadata-location"] == commit.base && loaded["metadata"]["table-uuid"] != commit.uuid().to_string())
    }

    fn found(&self, name: &TableName) -> Result<Option<String>, Failure> {
        Ok(self.load(name)?.map(|table| table.metadata_location))
    }
}

impl Catalog for RestCatalog {
    fn load(&self, name: &TableName) -> Result<Option<LoadedTable>, Failure> {
        match self.client.get(&["namespaces", &name.database, "tables", &name.table])? {
            Answer::Ok(body) => {
                let loaded: Loaded = self.client.parsed(&body)?;
                // The file tells whose table it is, as in every other catalog: what the answer says of it beyond the
                // location is the catalog's own account, and not every catalog gives it right.
                head::load(&self.files, loaded.metadata_location.unwrap_or_default()).map(Some)
            }
            Answer::NotFound(_) => Ok(None),
            Answer::Conflict(why) => Err(self.client.refused(&why)),
        }
    }

    fn tables(&self) -> Result<Vec<Listed>, Failure> {
        let needed = [Endpoint::ListNamespaces, Endpoint::ListTables, Endpoint::LoadTable];
        self.client.require(&needed, "reading tables")?;
        let mut tables = Vec::new();
        for namespace in namespaces(&self.client)? {
            // One that was removed in the meantime has none.
            self.client.pages(&["namespaces", &namespace, "tables"], |page: Tables| {
                let listed = |identifier: Identifier| Listed {
                    name: TableName::new(namespace.clone(), identifier.name),
                    metadata_location: None,
                };
                tables.extend(page.identifiers.into_iter().map(listed));
                page.next_page_token
            })?;
        }
        Ok(tables)
    }

    fn fit_for(&self, name: &TableName) -> Result<(), Failure> {
        // Names are freed when a table is taken back, and when the next run takes a tombstone's place.
        let mut needed = vec![Endpoint::LoadTable, Endpoint::RegisterTable, Endpoint::DropTable];
        needed.extend(self.client.vends().then_some(Endpoint::CreateTable));
        self.client.require(&needed, "publishing a table")?;
        if !self.client.offers(Endpoint::CreateNamespace)? {
            make_namespace(&self.client, &name.database)?;
        }
        self.probe(name)
    }

    fn prepare(&self, name: &TableName) -> Result<(), Failure> {
        Known::once(&self.namespaces, &name.database, || {
            make_namespace(&self.client, &name.database)?;
            self.probe(name)
        })
    }

    fn register(&self, request: &RegisterRequest) -> Result<Registered, Failure> {
        if let Some(tombstone) = &request.replacing
            && self.found(&request.name)?.as_ref() == Some(tombstone)
        {
            self.remove(&request.name)?;
        }
        self.point(&request.name, &request.metadata_location)
    }

    fn commit(&self, commit: &super::TableCommit<'_>) -> Result<bool, Failure> {
        self.client.require(&[Endpoint::UpdateTable], "committing a round")?;
        let path = ["namespaces", &commit.name.database, "tables", &commit.name.table];
        match self.client.post(&path, &commit.request, Effect::Changes)? {
            Answer::Ok(_) => Ok(true),
            Answer::Conflict(_) if self.has_other_account(commit)? => Err(self.client.refused(
                "it keeps other metadata for a registered table than the table's file has, so it cannot commit to it; \
                tables in it cannot be followed or synced",
            )),
            // The caller loads the table next. If nobody else has committed, this is the only clue.
            Answer::NotFound(why) | Answer::Conflict(why) => Err(Failure::unknown(self.client.unavailable(&why))),
        }
    }

    fn replace(&self, request: &ReplaceRequest) -> Result<Replaced, Failure> {
        let name = &request.name;
        let found = self.found(name)?;
        if found.as_ref() != Some(&request.expected) {
            return Ok(Replaced::Differs { found });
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
