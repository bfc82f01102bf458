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
use super::environment::Purpose;
use super::store_errors::invalid;
use super::vended::{BESIDE, Vended, VendedStores, Vendor, table_bucket};
use crate::io_runtime::IoRuntime;
use crate::scheduler::Scheduler;
use crate::threads::lock;

mod clients;
mod encryption;
mod errors;
mod listing;
#[cfg(test)]
mod tests;

pub(super) use clients::client;
pub use clients::google_tokens;
pub use encryption::{Encryption, EncryptionSource};
pub(super) use errors::may_be_of_range;

/// Clients that are kept before those that encrypt are dropped. A catalog may have a key for each table.
const MAX_CLIENTS: usize = 256;

/// The object stores of a node's connections.
#[derive(Debug, Default)]
pub struct ObjectStores {
    /// Options by the root of a bucket (`s3://bucket`).
    options: BTreeMap<String, StorageOptions>,
    open: Mutex<BTreeMap<ClientKey, Arc<dyn ObjectStore>>>,
    /// Options for the buckets of S3 Tables that catalogs have named.
    table_buckets: Mutex<BTreeMap<String, StorageOptions>>,
    /// Warehouses whose catalogs give out credentials.
    vended: Vec<VendedStores>,
    /// The catalogs of the other warehouses in S3, by [`s3_folder`].
    catalogs: BTreeMap<String, Arc<dyn EncryptionSource>>,
    /// The encryption that catalogs have named for tables and warehouses, by [`s3_folder`].
    encryptions: Mutex<BTreeMap<String, Encryption>>,
    pub(super) scheduler: Arc<Scheduler>,
}

/// Encryption is a setting of a whole client, so a bucket or folder has one client for each.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct ClientKey {
    pub(super) place: String,
    pub(super) encryption: Encryption,
}

/// The one spelling of a location in S3.
fn s3_folder(location: &str) -> Option<String> {
    let (root, key) = in_store(location).filter(|(root, _)| root.starts_with("s3://"))?;
    Some(format!("{root}/{key}").trim_end_matches('/').to_owned())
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

    pub(super) async fn head(&self) -> object_store::Result<ObjectMeta> {
        self.explain(self.store.head(&self.key).await).await
    }

    /// S3 refuses a HEAD request without an error code, so expired keys look like a missing right. A GET request gets the code.
    pub(super) async fn explain(&self, head: object_store::Result<ObjectMeta>) -> object_store::Result<ObjectMeta> {
        if !matches!(head.as_ref().map_err(errors::status_of), Err(Some(400 | 403))) {
            return head;
        }
        Ok(self.store.get(&self.key).await?.meta)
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
        Self { options, scheduler: Arc::new(Scheduler::new(runtime)), ..Self::default() }
    }

    /// From now on, what lies in the warehouse `location` is reached with the credentials that `vendor` gives out.
    pub fn vend(&mut self, location: &str, options: &StorageOptions, vendor: Arc<dyn Vendor>) {
        self.vended.extend(VendedStores::new(location, options.clone(), vendor));
    }

    /// From now on, new files in the warehouse `location` are encrypted as its `catalog` says.
    pub fn encrypt(&mut self, location: &str, catalog: Arc<dyn EncryptionSource>) {
        self.catalogs.extend(s3_folder(location).map(|warehouse| (warehouse, catalog)));
    }

    /// The vended keys or encryption settings of the table that `location` belongs to, if it has any.
    pub(super) fn credentials(&self, location: &str) -> io::Result<Option<Vended>> {
        if let Some((warehouse, key)) = self.warehouse_of(location) {
            return Ok(Some(Vended::Keys(warehouse.credentials(key)?)));
        }
        let Some(location) = s3_folder(location) else { return Ok(None) };
        for folder in std::iter::successors(Some(location.as_str()), |folder| Some(folder.rsplit_once('/')?.0)) {
            // A tombstone is stored beside its table.
            let beside = folder.rsplit_once(BESIDE).filter(|(_, suffix)| !suffix.contains('/'));
            if let Some(encryption) = self.noted_encryption(folder).or_else(|| self.noted_encryption(beside?.0)) {
                return Ok(Some(Vended::Encryption(encryption)));
            }
            if let Some(catalog) = self.catalogs.get(folder) {
                return Ok(Some(Vended::Encryption(catalog.encryption().map_err(io::Error::other)?)));
            }
        }
        Ok(None)
    }

    /// Takes what a catalog gave out for the table at `location` from another process of this node.
    pub(super) fn take_credentials(&self, location: &str, vended: Vended) -> io::Result<()> {
        match (vended, self.warehouse_of(location)) {
            (Vended::Keys(keys), Some((warehouse, key))) => warehouse.take(key, keys)?,
            (Vended::Keys(_), None) => return Err(invalid(location, "no catalog gives out credentials for it")),
            (Vended::Encryption(encryption), _) => self.note_encryption(location, encryption),
        }
        Ok(())
    }

    pub(super) fn note_encryption(&self, folder: &str, encryption: Encryption) {
        lock(&self.encryptions).extend(s3_folder(folder).map(|folder| (folder, encryption)));
    }

    pub(super) fn noted_encryption(&self, folder: &str) -> Option<Encryption> {
        lock(&self.encryptions).get(&s3_folder(folder)?).cloned()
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
        self.encrypted_object(location, Encryption::default())
    }

    /// The same for an object that will be written, with the encryption that its catalog asks for.
    pub(super) fn new_object(&self, location: &str) -> io::Result<Object> {
        let encryption = match self.credentials(location)? {
            Some(Vended::Keys(keys)) => keys.encryption,
            Some(Vended::Encryption(encryption)) => encryption,
            None => Encryption::default(),
        };
        self.encrypted_object(location, encryption)
    }

    fn encrypted_object(&self, location: &str, encryption: Encryption) -> io::Result<Object> {
        let (root, key) = in_store(location).ok_or_else(|| invalid(location, "it names no object"))?;
        if key.contains("//") || key.contains(EMPTY_NAME) {
            return Err(self.io_error(errors::double_slash(location)));
        }
        let parsed = Key::parse(key).map_err(|error| invalid(location, &error.to_string()))?;
        let store = match self.warehouse(&root, key) {
            Some(warehouse) => warehouse.store(key, encryption)?,
            None => self.store(ClientKey { place: root, encryption }, location)?,
        };
        Ok(Object { store, key: parsed, location: location.to_owned() })
    }

    fn store(&self, wanted: ClientKey, location: &str) -> io::Result<Arc<dyn ObjectStore>> {
        let mut open = lock(&self.open);
        if let Some(store) = open.get(&wanted) {
            return Ok(Arc::clone(store));
        }
        let root = &wanted.place;
        let table_buckets = lock(&self.table_buckets);
        let options = self.options.get(root).or_else(|| table_buckets.get(root));
        let options = options.ok_or_else(|| invalid(location, "no connection of this node has its bucket"))?;
        let options = wanted.encryption.applied_to(options.clone(), Purpose::Store, location)?;
        let store = client(root, &options, None).map_err(|error| invalid(root, &error.to_string()))?;
        if open.len() >= MAX_CLIENTS {
            open.retain(|known, _| known.encryption == Encryption::default());
        }
        open.insert(wanted, Arc::clone(&store));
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
        self.wait(object, object.head())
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
