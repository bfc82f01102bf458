//! The SQL catalog on PostgreSQL.
//!
//! In: names and metadata locations. Out: what a name points at; names that were moved in one atomic step.
//! Holds: [`PostgresCatalog`], one connection. Not here: metadata files.
//!
//! The tables are those of pyiceberg's, iceberg-rust's and Java's SQL catalogs; Java's first version has no `iceberg_type`.

use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use skein_engine_storage::classify::{FailureCause, RequestEffect, ServiceError, classify};
use skein_engine_storage::files::{Files, MetadataSource};
use skein_engine_storage::io_runtime::IoRuntime;
use skein_engine_storage::threads::lock;
use skein_model::connection::PostgresCatalog as Config;
use skein_model::data_plane::{Failure, LoadedTable, RegisterRequest, Registered, ReplaceRequest, Replaced};
use skein_model::ids::TableName;
use skein_model::problem::{Code, Problem};
use tokio_postgres::{Error, Transaction};

use super::sql::{DELETE, LOCATION, UPDATE, insert_table, select_tables};
use super::{Catalog, Listed, of_row};
use crate::iceberg::head;

mod connection;

use connection::Open;

/// How long the statements of a step may take, and then its commit: far below the life of a tombstone, which outlives every step.
const STEP_TIMEOUT: Duration = Duration::from_secs(60);

const NAMESPACE: &str = "INSERT INTO iceberg_namespace_properties (catalog_name, namespace, property_key, property_value) \
    VALUES ($1, $2, 'exists', 'true') ON CONFLICT DO NOTHING";

/// One catalog in one database.
#[derive(Debug)]
pub(super) struct PostgresCatalog {
    files: Files,
    config: Config,
    name: String,
    runtime: Arc<IoRuntime>,
    client: Mutex<Option<Open>>,
}

impl PostgresCatalog {
    /// The catalog called `name` in the database that `config` names. Nothing is opened yet.
    pub(super) fn new(files: Files, config: Config, name: &str, runtime: Arc<IoRuntime>) -> Self {
        Self { files, config, name: name.to_owned(), runtime, client: Mutex::default() }
    }

    fn slot(&self) -> MutexGuard<'_, Option<Open>> {
        lock(&self.client)
    }

    /// Runs a step in one transaction on the connection, which is made anew if need be and given up when the step fails.
    ///
    /// The step is told whether tables and views are told apart.
    fn change<T>(&self, step: impl AsyncFnOnce(&Transaction<'_>, bool) -> Result<T, Error>) -> Result<T, Failure> {
        let mut slot = self.slot();
        let mut open = match slot.take().filter(|open| !open.client.is_closed()) {
            Some(open) => open,
            None => self.run(RequestEffect::Harmless, connection::open(&self.config))?,
        };
        let Open { client, has_type } = &mut open;
        let before_commit = async move {
            let transaction = client.transaction().await.map_err(connection::failed)?;
            let done = step(&transaction, *has_type).await.map_err(connection::failed)?;
            Ok((transaction, done))
        };
        let (transaction, done) = self.run(RequestEffect::Harmless, before_commit)?;
        self.run(RequestEffect::Change, async { transaction.commit().await.map_err(connection::failed) })?;
        *slot = Some(open);
        Ok(done)
    }

    /// Waits for requests to the database. The connection's URL has a password in it, so no failure shows any part of it.
    fn run<T>(&self, effect: RequestEffect, work: impl Future<Output = Result<T, ServiceError>>) -> Result<T, Failure> {
        let ServiceError { cause, why } =
            match self.runtime.wait(async { tokio::time::timeout(STEP_TIMEOUT, work).await }) {
                Ok(Ok(Ok(done))) => return Ok(done),
                Ok(Ok(Err(error))) => error,
                Ok(Err(_)) => ServiceError { cause: FailureCause::Down, why: "no answer in time".to_owned() },
                Err(error) => error.to_string().into(),
            };
        let next = "Check that the database runs and what the connection's url says; Skein retries automatically";
        let why = format!("catalog {} on PostgreSQL: {why}", self.name);
        Err(classify(cause, effect, Problem::new(Code::CatalogUnavailable, "using the catalog failed", why, next)))
    }
}

impl Catalog for PostgresCatalog {
    fn load_from(&self, name: &TableName, source: MetadataSource) -> Result<Option<LoadedTable>, Failure> {
        let found = self.change(async |transaction, _| {
            let row = transaction.query_opt(LOCATION, &[&self.name, &name.database, &name.table]).await?;
            row.map(|row| row.try_get::<_, String>(0)).transpose()
        })?;
        found.map(|location| head::load(&self.files.with_metadata_from(source), location)).transpose()
    }

    fn tables(&self) -> Result<Vec<Listed>, Failure> {
        self.change(async |transaction, has_type| {
            let rows = transaction.query(&select_tables(has_type), &[&self.name]).await?;
            rows.iter().map(|row| Ok(of_row(row.try_get(0)?, row.try_get(1)?, row.try_get(2)?))).collect()
        })
    }

    fn register(&self, request: &RegisterRequest) -> Result<Registered, Failure> {
        let (name, location) = (&request.name, &request.metadata_location);
        self.change(async |transaction, has_type| {
            if let Some(tombstone) = &request.replacing {
                let of = [location, tombstone, &self.name, &name.database, &name.table];
                if transaction.execute_raw(UPDATE, of).await? == 1 {
                    return Ok(Registered::Now);
                }
            }
            transaction.execute_raw(NAMESPACE, [&self.name, &name.database]).await?;

            let added = transaction
                .execute_raw(&insert_table(has_type), [&self.name, &name.database, &name.table, location])
                .await?;
            Ok(if added == 1 { Registered::Now } else { Registered::NameTaken })
        })
    }

    /// Standbys have the identifier of their primary, so a failover keeps it.
    fn server_id(&self) -> Result<Option<String>, Failure> {
        self.run(RequestEffect::Harmless, connection::system_identifier(&self.config))
    }

    /// An update that matches no row still needs the right to update.
    fn probe_commit(&self, name: &TableName) -> Result<(), Failure> {
        const NO_LOCATION: &str = "skein_check";
        let of = [NO_LOCATION, NO_LOCATION, &self.name, &name.database, &name.table];
        self.change(async |transaction, _| transaction.execute_raw(UPDATE, of).await).map(drop)
    }

    fn commit(&self, commit: &super::TableCommit<'_>) -> Result<bool, Failure> {
        super::swap(self, commit)
    }

    fn replace(&self, request: &ReplaceRequest) -> Result<Replaced, Failure> {
        let (name, expected) = (&request.name, &request.expected);
        self.change(async |transaction, _| {
            let done = match &request.replacement {
                Some(replacement) => {
                    let of = [replacement, expected, &self.name, &name.database, &name.table];
                    transaction.execute_raw(UPDATE, of).await?
                }
                None => transaction.execute_raw(DELETE, [&self.name, &name.database, &name.table, expected]).await?,
            };
            if done == 1 {
                return Ok(Replaced::Now);
            }
            let row = transaction.query_opt(LOCATION, &[&self.name, &name.database, &name.table]).await?;
            Ok(Replaced::Differs { found: row.map(|row| row.try_get(0)).transpose()? })
        })
    }
}
