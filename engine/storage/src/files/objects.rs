//! Object stores, reached from threads that may block.
//!
//! In: locations such as `s3://bucket/key`, the options of connections. Out: bytes, lengths, new objects. Holds:
//! [`ObjectStores`], one client a bucket. Not here: what the objects hold.
//!
//! Every call blocks. None of them may be made on a thread that drives tasks.

use std::collections::BTreeMap;
use std::error::Error;
use std::future::Future;
use std::io;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use futures::stream::LocalBoxStream;
use futures::{StreamExt, TryFutureExt, TryStreamExt};
use object_store::aws::AwsCredentialProvider;
use object_store::azure::MicrosoftAzureBuilder;
use object_store::gcp::{GcpCredential, GcpCredentialProvider, GoogleCloudStorage, GoogleCloudStorageBuilder};
use object_store::path::Path as Key;
use object_store::{
    GetOptions, GetResult, ObjectMeta, ObjectStore, ObjectStoreExt, ObjectStoreScheme, RetryConfig,
    StaticCredentialProvider,
};
use skein_model::connection::{Connection, StorageOptions, in_store, published};
use skein_model::ids::TableName;

use super::aws::s3_builder;
use super::download;
use super::environment::{Cloud, Purpose, StoreSettings};
use super::prefixes::KeyLister;
use super::stat::Stat;
use super::vended::{Vended, VendedStores, Vendor, table_bucket};
use crate::io_runtime::IoRuntime;
use crate::scheduler::Scheduler;

/// How long a request is tried again by the client itself; the control plane tries again later anyway.
const RETRY_FOR: Duration = Duration::from_secs(45);
/// Tries within that time.
const RETRIES: usize = 8;
/// The error of reading an object in an archive storage class.
#[derive(Debug, thiserror::Error)]
#[error("it is archived, and must be restored before it can be read")]
pub struct Archived;

impl Archived {
    /// Whether it is the cause of `error`, also where a decoder has wrapped it.
    pub fn caused(error: &(dyn std::error::Error + 'static)) -> bool {
        // The `source` of an I/O error skips the error that it carries.
        let inner = match error.downcast_ref::<io::Error>() {
            Some(error) => error.get_ref().map(|inner| inner as &(dyn std::error::Error + 'static)),
            None => error.source(),
        };
        error.is::<Self>() || inner.is_some_and(Self::caused)
    }
}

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

    /// The path from this folder to an object below it.
    pub(super) fn path_to(&self, below: &ObjectMeta) -> Option<String> {
        let path = below.location.as_ref().strip_prefix(self.key.as_ref())?;
        let path = if self.key.as_ref().is_empty() { path } else { path.strip_prefix('/')? };
        Some(path.to_owned())
    }

    fn key_of(&self, path: &str) -> object_store::Result<Key> {
        Ok(Key::parse(format!("{}/{path}", self.key))?)
    }

    fn listed(&self, below: &ObjectMeta) -> Option<(String, Stat)> {
        Some((self.path_to(below)?, Stat::of(below)))
    }
}

impl KeyLister for Object {
    /// The directory buckets of S3 Express list their keys in no order.
    fn has_ranges(&self) -> bool {
        in_store(&self.location).is_some_and(|(root, _)| !root.ends_with("--x-s3") && !root.ends_with("--xa-s3"))
    }

    fn objects(
        &self,
        folder: &str,
        after: Option<&str>,
    ) -> object_store::Result<LocalBoxStream<'_, object_store::Result<(String, Stat)>>> {
        let prefix = self.key_of(folder)?;
        let found = match after {
            Some(after) => self.store.list_with_offset(Some(&prefix), &self.key_of(after)?),
            None => self.store.list(Some(&prefix)),
        };
        let found = found.map_err(of_listing);
        Ok(found.try_filter_map(|meta| std::future::ready(Ok(self.listed(&meta)))).boxed_local())
    }

    async fn children(&self, folder: &str) -> object_store::Result<(Vec<(String, Stat)>, Vec<String>)> {
        let found = self.store.list_with_delimiter(Some(&self.key_of(folder)?)).await.map_err(of_listing)?;
        let names = found.common_prefixes.iter().filter_map(|key| key.filename().map(str::to_owned));
        Ok((found.objects.iter().filter_map(|meta| self.listed(meta)).collect(), names.collect()))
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
        let vended = in_store(location).and_then(|(root, key)| Some((self.warehouse(&root, key)?, key)));
        vended.map(|(warehouse, key)| warehouse.credentials(key)).transpose()
    }

    /// Takes credentials for the table that `location` belongs to from another process of this node.
    pub(super) fn take_credentials(&self, location: &str, vended: Vended) -> io::Result<()> {
        match in_store(location).and_then(|(root, key)| Some((self.warehouse(&root, key)?, key))) {
            Some((warehouse, key)) => warehouse.take(key, vended),
            None => Err(invalid(location, "no catalog gives out credentials for it")),
        }
    }

    pub(super) fn note_table(&self, name: &TableName, folder: &str, storage: Option<&StorageOptions>) {
        if let Some((root, storage)) = table_bucket(folder).zip(storage) {
            self.table_buckets.lock().unwrap_or_else(PoisonError::into_inner).insert(root, storage.clone());
        } else if let Some((root, key)) = in_store(folder)
            && let Some(warehouse) = self.warehouse(&root, key)
        {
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

    /// The object at `location`.
    ///
    /// # Errors
    /// When it is no location of an object, or no connection has its bucket.
    pub(super) fn object(&self, location: &str) -> io::Result<Object> {
        let (root, key) = in_store(location).ok_or_else(|| invalid(location, "it names no object"))?;
        let parsed = Key::parse(key).map_err(|error| invalid(location, &error.to_string()))?;
        let store = match self.warehouse(&root, key) {
            Some(warehouse) => warehouse.store(key)?,
            None => self.store(&root, location)?,
        };
        Ok(Object { store, key: parsed, location: location.to_owned() })
    }

    fn store(&self, root: &str, location: &str) -> io::Result<Arc<dyn ObjectStore>> {
        let mut open = self.open.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(store) = open.get(root) {
            return Ok(Arc::clone(store));
        }
        let table_buckets = self.table_buckets.lock().unwrap_or_else(PoisonError::into_inner);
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
        self.without_credentials(of_store(error))
    }

    /// The error without credentials that catalogs gave out; those of connections are hidden for all errors (by the node).
    fn without_credentials(&self, error: io::Error) -> io::Error {
        let said = error.to_string();
        let hidden = self.vended.iter().fold(said.clone(), |said, warehouse| warehouse.hide(&said));
        if hidden == said { error } else { io::Error::new(error.kind(), hidden) }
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

    /// Everything directly in a folder: objects and names of folders.
    pub(super) fn list(&self, folder: &Object) -> io::Result<(Vec<ObjectMeta>, Vec<String>)> {
        let found = self.wait(folder, folder.store.list_with_delimiter(Some(&folder.key)).map_err(of_listing))?;
        let folders = found.common_prefixes.iter().filter_map(|key| key.filename().map(str::to_owned)).collect();
        Ok((found.objects, folders))
    }

    /// Everything in a folder and in the folders below it, by the paths from there; at most `most` objects. The folder's own
    /// mark is not in it.
    pub(super) fn list_below(&self, folder: &Object, most: usize) -> io::Result<Vec<(String, ObjectMeta)>> {
        let below = |meta: ObjectMeta| async { Ok(folder.path_to(&meta).map(|path| (path, meta))) };
        let found = folder.store.list(Some(&folder.key)).map_err(of_listing);
        self.wait(folder, found.try_filter_map(below).take(most).try_collect())
    }
}

/// Gives a builder of any store its root and its [`StoreSettings`].
macro_rules! configured {
    ($builder:expr, $root:expr, $settings:expr) => {{
        use $crate::files::{connector::Connector, objects};
        let connector = Connector::new(&$settings)?;
        let mut builder = $builder.with_url($root).with_retry(objects::retries()).with_http_connector(connector);
        for (name, value) in $settings.for_library() {
            builder = builder.with_config(name.parse()?, value);
        }
        builder
    }};
}
pub(super) use configured;

pub(super) fn retries() -> RetryConfig {
    RetryConfig { max_retries: RETRIES, retry_timeout: RETRY_FOR, ..RetryConfig::default() }
}

pub(super) fn generic(store: &'static str, why: impl Into<Box<dyn Error + Send + Sync>>) -> object_store::Error {
    object_store::Error::Generic { store, source: why.into() }
}

/// A client of the store at `root`. Credentials come from `vended` where that is given, which is for S3 alone.
pub(super) fn client(
    root: &str,
    options: &StorageOptions,
    vended: Option<AwsCredentialProvider>,
) -> object_store::Result<Arc<dyn ObjectStore>> {
    let url = root.parse().map_err(|error| generic("location", error))?;
    Ok(match ObjectStoreScheme::parse(&url).map_err(|error| generic("location", error))?.0 {
        ObjectStoreScheme::AmazonS3 => {
            let purpose = if vended.is_some() { Purpose::VendedStore } else { Purpose::Store };
            let settings = StoreSettings::here(Cloud::Aws, options, purpose)?;
            Arc::new(s3_builder(root, &settings, vended)?.build()?)
        }
        ObjectStoreScheme::GoogleCloudStorage => Arc::new(google_store(root, options, Purpose::Store)?),
        ObjectStoreScheme::MicrosoftAzure => {
            let settings = StoreSettings::here(Cloud::Azure, options, Purpose::Store)?;
            Arc::new(configured!(MicrosoftAzureBuilder::new(), root, settings).build()?)
        }
        _ => return Err(object_store::Error::NotSupported { source: format!("{root} is not a known store").into() }),
    })
}

fn google_store(root: &str, options: &StorageOptions, purpose: Purpose) -> object_store::Result<GoogleCloudStorage> {
    let settings = StoreSettings::here(Cloud::Google, options, purpose)?;
    // Objects are removed one by one, and a failure inside a batch would not be retried.
    let mut builder = configured!(GoogleCloudStorageBuilder::new().with_disable_bulk_delete(true), root, settings);
    if settings.is_unsigned() {
        // The library would still read the credentials in the home folder.
        let none = GcpCredential { bearer: String::new() };
        builder = builder.with_credentials(Arc::new(StaticCredentialProvider::new(none)));
    }
    builder.build()
}

/// The access tokens of the Google identity that `options` and the environment give.
pub fn google_tokens(options: &StorageOptions) -> object_store::Result<GcpCredentialProvider> {
    Ok(Arc::clone(google_store("gs://identity", options, Purpose::Catalog)?.credentials()))
}

pub(super) fn invalid(location: &str, why: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidInput, format!("{location}: {why}"))
}

/// A missing folder has an empty listing. So a refused listing is a fault of the bucket or the connection, and callers must not
/// conclude from its status that the folder is gone.
fn of_listing(error: object_store::Error) -> object_store::Error {
    use object_store::Error::{AlreadyExists, NotFound, PermissionDenied, Unauthenticated};
    match error {
        NotFound { source, .. }
        | AlreadyExists { source, .. }
        | PermissionDenied { source, .. }
        | Unauthenticated { source, .. } => generic("listing", source),
        other => other,
    }
}

/// The nearest kind of error of the operating system.
fn of_store(error: object_store::Error) -> io::Error {
    if ["InvalidObjectState", "BlobArchived"].iter().any(|code| error.to_string().contains(&format!("<Code>{code}<"))) {
        return io::Error::new(io::ErrorKind::PermissionDenied, Archived);
    }
    let kind = match &error {
        object_store::Error::NotImplemented { .. } => io::ErrorKind::Unsupported,
        object_store::Error::NotFound { .. } => io::ErrorKind::NotFound,
        object_store::Error::AlreadyExists { .. } => io::ErrorKind::AlreadyExists,
        object_store::Error::PermissionDenied { .. } | object_store::Error::Unauthenticated { .. } => {
            io::ErrorKind::PermissionDenied
        }
        object_store::Error::InvalidPath { .. } => io::ErrorKind::InvalidInput,
        _ => io::ErrorKind::Other,
    };
    io::Error::new(kind, error)
}

#[cfg(test)]
mod tests {
    use super::*;
    use skein_model::connection::HiveFiles;

    /// A connection with keys and an endpoint on loopback, so that no identity of this machine is looked for.
    fn at(warehouse: &str, mut storage: StorageOptions) -> Connection {
        let own = [("aws_endpoint", "http://127.0.0.1:1"), ("aws_access_key_id", "a"), ("aws_secret_access_key", "b")];
        storage.extend(own.map(|(name, value)| (name.to_owned(), skein_model::secret::Secret::new(value))));
        Connection::HiveFiles(HiveFiles { storage, ..HiveFiles::at(warehouse) })
    }

    #[test]
    fn a_bucket_that_no_connection_has_is_refused() {
        let stores = ObjectStores::new(Arc::default(), [&at("s3://lake/warehouse", StorageOptions::new())]);
        assert!(stores.object("s3a://lake/x").is_ok());
        let error = stores.object("s3://other/x").unwrap_err();
        assert!(error.to_string().contains("no connection"), "{error}");
        assert_eq!(stores.object("s3://lake/a/../b").unwrap_err().kind(), io::ErrorKind::InvalidInput);
    }

    #[test]
    fn an_option_that_the_store_does_not_know_is_named() {
        let options = [("aws_endpont".to_owned(), "x".into())]
            .map(|(name, value): (String, String)| (name, skein_model::secret::Secret::new(value)));
        let options = StorageOptions::from(options);
        let error = ObjectStores::new(Arc::default(), [&at("s3://lake", options)]).object("s3://lake/x").unwrap_err();
        assert!(error.to_string().contains("aws_endpont"), "{error}");
    }
}
