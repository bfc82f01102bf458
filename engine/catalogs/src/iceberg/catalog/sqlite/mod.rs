//! The SQL catalog on SQLite: which metadata file a table's name points at.
//!
//! In: names and metadata locations. Out: what a name points at; names that were moved in one atomic step.
//! Holds: [`SqliteCatalog`], one connection. Not here: metadata files.
//!
//! The tables are those of pyiceberg's and iceberg-rust's SQL catalogs. The SQL is our own: iceberg-rust's catalog takes
//! a failed COMMIT for a success.
use std::path::{Path, PathBuf};
use std::sync::mpsc::{SyncSender, sync_channel};
use std::sync::{Mutex, MutexGuard};
use std::time::{Duration, Instant};

use rusqlite::{OptionalExtension, Transaction, TransactionBehavior, params};
use skein_engine_storage::failure::internal;
use skein_engine_storage::files::{Files, MetadataSource};
use skein_engine_storage::threads::lock;
use skein_model::data_plane::{Failure, LoadedTable, RegisterRequest, Registered, ReplaceRequest, Replaced};
use skein_model::ids::TableName;

use super::sql::{DELETE, LOCATION, UPDATE, insert_table, select_tables};
use super::{Catalog, Listed, of_row};
use crate::iceberg::head;

mod connection;
#[cfg(test)]
mod tests;

use connection::{Open, failed, unknown};

/// Least time between two commits of registrations. A commit takes five syncs and locks readers out, so those that arrive meanwhile share one.
const COMMIT_SPACING: Duration = Duration::from_millis(25);

/// Registrations that wait for the next commit. The caller that added the first makes it.
#[derive(Debug, Default)]
struct Registrations {
    waiting: Vec<(RegisterRequest, SyncSender<Result<Registered, Failure>>)>,
    last_commit: Option<Instant>,
}

/// One catalog in one SQLite file.
#[derive(Debug)]
pub(super) struct SqliteCatalog {
    files: Files,
    path: PathBuf,
    name: String,
    /// A call that fails closes it, so that the next one begins with a new connection.
    connection: Mutex<Option<Open>>,
    registrations: Mutex<Registrations>,
}

impl SqliteCatalog {
    /// The catalog called `name` in the file `path`. Nothing is opened or created yet.
    #[must_use]
    pub(super) fn new(files: Files, path: PathBuf, name: &str) -> Self {
        Self { files, path, name: name.to_owned(), connection: Mutex::new(None), registrations: Mutex::default() }
    }

    /// Every catalog that has a table in the file `path`.
    pub(super) fn all_in(files: &Files, path: &Path) -> Result<Vec<Self>, Failure> {
        let mut slot = None;
        let Some(open) = Open::existing(&mut slot, path)? else { return Ok(Vec::new()) };
        let names =
            open.connection.prepare("SELECT DISTINCT catalog_name FROM iceberg_tables").and_then(|mut statement| {
                statement.query_map([], |row| row.get(0))?.collect::<rusqlite::Result<Vec<String>>>()
            });
        let names = names.map_err(|error| failed(path, &error))?;
        Ok(names.iter().map(|name| Self::new(files.clone(), path.to_owned(), name)).collect())
    }

    /// The metadata location that a name points at; none when it is free. Creates nothing.
    ///
    /// # Errors
    /// When the catalog cannot be read.
    fn location(&self, name: &TableName) -> Result<Option<String>, Failure> {
        let mut slot = self.slot();
        let Some(open) = Open::existing(&mut slot, &self.path)? else { return Ok(None) };
        let found = self.location_in(&open.connection, name);
        found.map_err(|error| failed(&self.path, &error)).inspect_err(|_| *slot = None)
    }

    fn location_in(&self, connection: &rusqlite::Connection, name: &TableName) -> rusqlite::Result<Option<String>> {
        connection
            .prepare_cached(LOCATION)?
            .query_row(params![self.name, name.database, name.table], |row| row.get(0))
            .optional()
    }

    /// Runs `work` in one transaction that excludes other writers from its start.
    fn change<T>(&self, work: impl FnOnce(&Transaction<'_>, bool) -> rusqlite::Result<T>) -> Result<T, Failure> {
        let mut slot = self.slot();
        let open = Open::or_create(&mut slot, &self.path, &self.files)?;
        let begun = open.connection.transaction_with_behavior(TransactionBehavior::Immediate);
        // What failed before the commit was rolled back, or is when the connection closes.
        let outcome = begun.map_err(|error| failed(&self.path, &error)).and_then(|transaction| {
            let done = work(&transaction, open.has_type).map_err(|error| failed(&self.path, &error))?;
            commit(transaction, &self.path)?;
            Ok(done)
        });
        outcome.inspect_err(|_| *slot = None)
    }

    fn slot(&self) -> MutexGuard<'_, Option<Open>> {
        lock(&self.connection)
    }

    fn registrations(&self) -> MutexGuard<'_, Registrations> {
        lock(&self.registrations)
    }

    /// Makes all registrations that wait in one transaction, in their order, and answers after its commit.
    fn register_waiting(&self) {
        let next = Registrations { waiting: Vec::new(), last_commit: Some(Instant::now()) };
        let group = std::mem::replace(&mut *self.registrations(), next).waiting;
        let outcome: Result<Vec<Registered>, Failure> = self.change(|transaction, has_type| {
            group.iter().map(|(request, _)| self.register_in(transaction, has_type, request)).collect()
        });
        for (position, (_, answer)) in group.into_iter().enumerate() {
            let own = outcome.as_ref().map(|all| all[position]).map_err(Failure::clone);
            answer.send(own).expect("each caller waits for its answer");
        }
    }

    fn register_in(
        &self,
        transaction: &Transaction<'_>,
        has_type: bool,
        request: &RegisterRequest,
    ) -> rusqlite::Result<Registered> {
        if let Some(tombstone) = &request.replacing
            && self.update(transaction, &request.name, tombstone, &request.metadata_location)?
        {
            return Ok(Registered::Now);
        }
        self.ensure_namespace(transaction, &request.name.database)?;
        let values = params![self.name, request.name.database, request.name.table, request.metadata_location];
        let added = transaction.prepare_cached(&insert_table(has_type))?.execute(values)?;
        Ok(if added == 1 { Registered::Now } else { Registered::NameTaken })
    }

    fn update(
        &self,
        transaction: &Transaction<'_>,
        name: &TableName,
        expected: &str,
        replacement: &str,
    ) -> rusqlite::Result<bool> {
        let values = params![replacement, expected, self.name, name.database, name.table];
        Ok(transaction.prepare_cached(UPDATE)?.execute(values)? == 1)
    }

    /// A namespace exists when it has a property; `exists` is the one that other writers give it.
    fn ensure_namespace(&self, transaction: &Transaction<'_>, namespace: &str) -> rusqlite::Result<()> {
        let sql = "INSERT INTO iceberg_namespace_properties (catalog_name, namespace, property_key, property_value) \
                   SELECT ?1, ?2, 'exists', 'true' WHERE NOT EXISTS \
                   (SELECT 1 FROM iceberg_namespace_properties WHERE catalog_name = ?1 AND namespace = ?2)";
        transaction.prepare_cached(sql)?.execute(params![self.name, namespace])?;
        Ok(())
    }
}

impl Catalog for SqliteCatalog {
    fn load_from(&self, name: &TableName, source: MetadataSource) -> Result<Option<LoadedTable>, Failure> {
        self.location(name)?.map(|location| head::load(&self.files.with_metadata_from(source), location)).transpose()
    }

    fn tables(&self) -> Result<Vec<Listed>, Failure> {
        let mut slot = self.slot();
        let Some(open) = Open::existing(&mut slot, &self.path)? else { return Ok(Vec::new()) };
        let found = open.connection.prepare_cached(&select_tables(open.has_type)).and_then(|mut statement| {
            statement.query_map(params![self.name], |row| Ok(of_row(row.get(0)?, row.get(1)?, row.get(2)?)))?.collect()
        });
        found.map_err(|error| failed(&self.path, &error)).inspect_err(|_| *slot = None)
    }

    fn needs_preparation(&self) -> bool {
        false
    }

    fn register(&self, request: &RegisterRequest) -> Result<Registered, Failure> {
        let (answer, answered) = sync_channel(1);
        let (is_first, last_commit) = {
            let mut registrations = self.registrations();
            registrations.waiting.push((request.clone(), answer));
            (registrations.waiting.len() == 1, registrations.last_commit)
        };
        if is_first {
            std::thread::sleep(
                last_commit.map_or(Duration::ZERO, |last| COMMIT_SPACING.saturating_sub(last.elapsed())),
            );
            self.register_waiting();
        }
        answered
            .recv()
            .unwrap_or_else(|_| Err(internal("registering a table", "the thread that made its commit panicked")))
    }

    fn commit(&self, commit: &super::TableCommit<'_>) -> Result<bool, Failure> {
        super::swap(self, commit)
    }

    fn replace(&self, request: &ReplaceRequest) -> Result<Replaced, Failure> {
        let name = &request.name;
        self.change(|transaction, _| {
            let done = match &request.replacement {
                Some(replacement) => self.update(transaction, name, &request.expected, replacement)?,
                None => {
                    transaction.execute(DELETE, params![self.name, name.database, name.table, request.expected])? == 1
                }
            };
            if done {
                return Ok(Replaced::Now);
            }
            Ok(Replaced::Differs { found: self.location_in(transaction, name)? })
        })
    }
}

fn commit(transaction: Transaction<'_>, path: &Path) -> Result<(), Failure> {
    match transaction.execute_batch("COMMIT") {
        // The transaction is over, so the rollback at its drop does nothing.
        Ok(()) => Ok(()),
        // A reader stands in the way: SQLite keeps the transaction open, so it can be rolled back, and nothing was done.
        Err(error) if connection::is_busy(&error) && !transaction.is_autocommit() => match transaction.rollback() {
            Ok(()) => Err(failed(path, &error)),
            Err(_) => Err(unknown(path, &error)),
        },
        Err(error) => Err(unknown(path, &error)),
    }
}
