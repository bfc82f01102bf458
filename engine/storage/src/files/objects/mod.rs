//! The object stores of a node's connections, with one client for each bucket.
//!
//! Every call blocks. None of them may be made on a thread that drives tasks.

use std::collections::BTreeMap;
use std::future::Future;
use std::io;
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use object_store::path::Path as Key;
use object_store::{GetOptions, GetResult, ObjectMeta, ObjectStore, ObjectStoreExt};
use skein_model::connection::{Connection, StorageOptions, in_store, published};
use skein_model::ids::TableName;

use super::connector::EMPTY_NAME;
use super::download;
use super::store_errors::invalid;
use super::vended::{Vended, VendedStores, Vendor, table_bucket};
use crate::io_runtime::IoRuntime;
use crate::scheduler::Scheduler;
use crate::threads::lock;

mod clients;
mod errors;
mod listing;
#[cfg(test)]
mod tests;

pub(super) use clients::client;
pub use clients::google_tokens;

/// The object stores of a node's connections.
#[derive(Debug, Default)]
pub struct ObjectStores {
    /// Options by the root of a bucket (`s3://bucket`).
    options: BTreeMap<String, StorageOptions>,
    open: Mutex<BTreeMap<String, Arc<dyn ObjectStore>>>,
    /// Options for the buckets of S3 Tables that catalogs have named.
    table_buckets: Mutex<BTreeMap<String, StorageOptions>>,
    /// Warehouses whose catalogs give out credentials.
    vended: Vec<VendedStores>,
    pub(super) scheduler: Arc<Scheduler>,
}

/// An object: the store that has it, and its key.
#[derive(Debug, Clone)]
pub(super) struct Object {
    pub(super) store: Arc<dyn ObjectStore>,
    pub(super) key: Key,
    /// As it was asked for.
    pub(super) location: String,
}

impl Object {
    pub(super) async fn get(&self, options: GetOptions) -> object_store::Result<GetResult> {
        download::get(&self.store, &self.key, options).await
    }
}

impl ObjectStores {
    /// The stores of `connections`. Nothing is opened yet.
    #[must_use]
    pub fn new<'a>(runtime: Arc<IoRuntime>, connections: impl IntoIterator<Item = &'a Connection>) -> Self {
        let mut options = BTreeMap::new();
        for connection in connections {
            let (roots, storage) = connection.stores();
            for root in roots {
                // A table's metadata names the same place as readers know it.
                options.insert(published(&root, storage), storage.clone());
                options.insert(root, storage.clone());
            }
        }
        Self {
            options,
            open: Mutex::default(),
            table_buckets: Mutex::default(),
            vended: Vec::new(),
            scheduler: Arc::new(Scheduler::new(runtime)),
        }
    }

    /// From now on, what lies in the warehouse `location` is reached with the credentials that `vendor` gives out.
    pub fn vend(&mut self, location: &str, options: &StorageOptions, vendor: Arc<dyn Vendor>) {
        self.vended.extend(VendedStores::new(location, options.clone(), vendor));
    }

    /// The credentials that a catalog gives out for the table that `location` belongs to; none if the node has its own for that
    /// place.
    pub(super) fn credentials(&self, location: &str) -> io::Result<Option<Vended>> {
        self.warehouse_of(location).map(|(warehouse, key)| warehouse.credentials(key)).transpose()
    }

    /// Takes credentials for the table that `location` belongs to from another process of this node.
    pub(super) fn take_credentials(&self, location: &str, vended: Vended) -> io::Result<()> {
        match self.warehouse_of(location) {
            Some((warehouse, key)) => warehouse.take(key, vended),
            None => Err(invalid(location, "no catalog gives out credentials for it")),
        }
    }

    pub(super) fn note_table(&self, name: &TableName, folder: &str, storage: Option<&StorageOptions>) {
        if let Some((root, storage)) = table_bucket(folder).zip(storage) {
            lock(&self.table_buckets).insert(root, storage.clone());
        } else if let Some((warehouse, key)) = self.warehouse_of(folder) {
            warehouse.note_table(name, key);
        }
    }

    /// The location as a table's readers know it.
    pub(super) fn published(&self, location: &str) -> String {
        let storage = in_store(location).and_then(|(root, _)| self.options.get(&root));
        published(location, storage.unwrap_or(&StorageOptions::new()))
    }

    fn warehouse(&self, root: &str, key: &str) -> Option<&VendedStores> {
        self.vended.iter().find(|warehouse| warehouse.has(root, key))
    }

    /// The warehouse that holds `location`, and the location's key.
    fn warehouse_of<'a>(&self, location: &'a str) -> Option<(&VendedStores, &'a str)> {
        let (root, key) = in_store(location)?;
        Some((self.warehouse(&root, key)?, key))
    }

    /// The object at `location`.
    ///
    /// # Errors
    /// When it is no location of an object, or no connection has its bucket.
    pub(super) fn object(&self, location: &str) -> io::Result<Object> {
        let (root, key) = in_store(location).ok_or_else(|| invalid(location, "it names no object"))?;
        if key.contains("//") || key.contains(EMPTY_NAME) {
            return Err(self.io_error(errors::double_slash(location)));
        }
        let parsed = Key::parse(key).map_err(|error| invalid(location, &error.to_string()))?;
        let store = match self.warehouse(&root, key) {
            Some(warehouse) => warehouse.store(key)?,
            None => self.store(&root, location)?,
        };
        Ok(Object { store, key: parsed, location: location.to_owned() })
    }

    fn store(&self, root: &str, location: &str) -> io::Result<Arc<dyn ObjectStore>> {
        let mut open = lock(&self.open);
        if let Some(store) = open.get(root) {
            return Ok(Arc::clone(store));
        }
        let table_buckets = lock(&self.table_buckets);
        let options = self.options.get(root).or_else(|| table_buckets.get(root));
        let options = options.ok_or_else(|| invalid(location, "no connection of this node has its bucket"))?;
        let store = client(root, options, None).map_err(|error| invalid(root, &error.to_string()))?;
        open.insert(root.to_owned(), Arc::clone(&store));
        Ok(store)
    }

    /// Runs a request about `object` in its turn, and waits for the answer.
    pub(super) fn wait<T>(
        &self,
        object: &Object,
        request: impl Future<Output = object_store::Result<T>>,
    ) -> io::Result<T> {
        let answer = self.scheduler.runtime.wait(async {
            let _turn = self.scheduler.turn(&object.location).await;
            request.await
        });
        answer?.map_err(|error| self.io_error(error))
    }

    pub(super) fn io_error(&self, error: object_store::Error) -> io::Error {
        // The credentials of connections are hidden by the node, in all errors.
        errors::of_store(error, |said| {
            self.vended.iter().fold(said.to_owned(), |said, warehouse| warehouse.hide(&said))
        })
    }

    /// Length and entity tag of an object.
    pub(super) fn head(&self, object: &Object) -> io::Result<ObjectMeta> {
        self.wait(object, object.store.head(&object.key))
    }

    /// All bytes of an object.
    pub(super) fn read(&self, object: &Object) -> io::Result<Bytes> {
        self.wait(object, async { object.get(GetOptions::default()).await?.bytes().await })
    }

    /// Removes an object; whether it was there is not told.
    pub(super) fn remove(&self, object: &Object) -> io::Result<()> {
        match self.wait(object, object.store.delete(&object.key)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            other => other,
        }
    }
}
