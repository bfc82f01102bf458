//! Credentials that a catalog gives out for the folder of one table each, for as long as they live.
//!
//! In: locations below a warehouse, a [`Vendor`]. Out: clients of the store, one a table. Holds: [`VendedStores`], which
//! keeps credentials in memory alone. Not here: how the catalog is asked (`iceberg::catalog::rest`).
//!
//! The node's own process asks; its workers are told (`worker`). So a folder's credentials are asked for once, before anything lies in it.

use std::collections::{BTreeMap, VecDeque};
use std::fmt::Debug;
use std::io;
use std::sync::{Arc, Mutex};
use std::time::{Duration, SystemTime};

use async_trait::async_trait;
use object_store::aws::AwsCredential;
use object_store::{CredentialProvider, ObjectStore};
use serde::{Deserialize, Serialize};
use skein_model::connection::{StorageOptions, in_store};
pub use skein_model::data_plane::BESIDE;
use skein_model::data_plane::Failure;
use skein_model::ids::TableName;
use skein_model::secret::{Secret, Secrets};

use super::connector::KeyName;
use super::environment::Purpose;
use super::objects::{ClientKey, Encryption, client};
use super::store_errors::{generic, invalid};
use crate::threads::lock;

/// Most tables whose clients are kept: each has connections of its own. More than the batches that a node runs at once.
const MAX_KEPT: usize = 128;
/// Folders whose credentials are kept, before those that have ended are let go.
const MAX_SOURCES: usize = 10_000;
/// After a catalog has refused to renew credentials, it is asked again when so much time has passed.
const ASK_AGAIN: Duration = Duration::from_secs(60);
/// Credentials are renewed when this share of their life is left (a fifth).
const RENEW_SHARE: u32 = 5;
/// The life of credentials whose giver does not tell: the shortest that AWS gives.
const DEFAULT_LIFE: Duration = Duration::from_secs(900);

/// The root of the bucket if `location` is in S3 Tables, where each table has a bucket with a suffix that AWS reserves. The service
/// removes unreferenced files itself, and Skein neither lists nor collects there.
pub fn table_bucket(location: &str) -> Option<String> {
    in_store(location).map(|(root, _)| root).filter(|root| root.starts_with("s3://") && root.ends_with("--table-s3"))
}

/// Who gives out credentials. Calls block.
pub trait Vendor: Debug + Send + Sync {
    /// Credentials for the folder `location`, in which the files of `table` lie or will lie.
    ///
    /// # Errors
    /// When the catalog does not answer, or gives none.
    fn vend(&self, table: &TableName, location: &str) -> Result<VendedKeys, Failure>;
}

/// A catalog's keys or encryption settings for the folder of one table, as a node passes them to its workers.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum Vended {
    /// Credentials, which come with the folder's encryption.
    Keys(VendedKeys),
    /// Only the encryption, for a connection that has credentials of its own.
    Encryption(Encryption),
}

/// The credentials for one folder.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct VendedKeys {
    /// The access key's id.
    pub key_id: String,
    /// The secret access key.
    pub secret_key: Secret,
    /// The session's token.
    pub session_token: Option<Secret>,
    /// When they end; none if it was not told.
    pub expires_at: Option<SystemTime>,
    /// Where the store is, in the names of `object_store`'s options; what the connection says goes before it.
    pub options: StorageOptions,
    /// How new files are encrypted.
    pub encryption: Encryption,
}

/// The stores of one warehouse.
#[derive(Debug)]
pub(super) struct VendedStores {
    /// Root of the bucket.
    root: String,
    /// Key of the warehouse in it, without a slash at its end.
    prefix: String,
    options: StorageOptions,
    vendor: Arc<dyn Vendor>,
    /// What was given out for folders, by their keys. Some catalogs give credentials for an empty folder alone, so they are kept for
    /// whoever comes back to it.
    sources: Mutex<BTreeMap<String, Arc<Source>>>,
    /// Tables by the keys of folders that do not tell their names.
    placed: Mutex<BTreeMap<String, TableName>>,
    /// Clients by their folders' keys, the newest last.
    open: Mutex<VecDeque<(ClientKey, Arc<dyn ObjectStore>)>>,
}

impl VendedStores {
    /// The stores of the warehouse at `location`; none if that is not in an object store.
    pub(super) fn new(location: &str, options: StorageOptions, vendor: Arc<dyn Vendor>) -> Option<Self> {
        let (root, prefix) = in_store(location)?;
        let (sources, open) = (Mutex::default(), Mutex::default());
        Some(Self { root, prefix: prefix.to_owned(), options, vendor, sources, placed: Mutex::default(), open })
    }

    /// Whether `key` in the bucket `root` lies in the warehouse.
    pub(super) fn has(&self, root: &str, key: &str) -> bool {
        root == self.root && self.below(key).is_some()
    }

    fn below<'a>(&self, key: &'a str) -> Option<&'a str> {
        if self.prefix.is_empty() {
            return Some(key);
        }
        key.strip_prefix(&self.prefix)?.strip_prefix('/')
    }

    /// Notes that the folder `key` belongs to the table `name`.
    pub(super) fn note_table(&self, name: &TableName, key: &str) {
        let usual = format!("{}/{}", name.database, name.table);
        let suffix = self.below(key).and_then(|below| below.strip_prefix(&usual));
        if !suffix.is_some_and(|suffix| suffix.is_empty() || suffix.starts_with(BESIDE)) {
            lock(&self.placed).insert(key.to_owned(), name.clone());
        }
    }

    /// The folder and the table that `key` belongs to: the nearest that was noted, or else `<warehouse>/<database>/<table>`.
    fn table_of(&self, key: &str) -> io::Result<(String, TableName)> {
        let placed = lock(&self.placed);
        let mut folders = std::iter::successors(Some(key), |folder| Some(folder.rsplit_once('/')?.0));
        if let Some((folder, name)) = folders.find_map(|folder| placed.get_key_value(folder)) {
            return Ok((folder.clone(), name.clone()));
        }
        let mut parts = self.below(key).unwrap_or_default().splitn(3, '/').filter(|part| !part.is_empty());
        let (Some(database), Some(table)) = (parts.next(), parts.next()) else {
            let why = "the catalog gives credentials for the folders of tables alone";
            return Err(invalid(&format!("{}/{key}", self.root), why));
        };
        let name = TableName::new(database, table);
        let folder = match self.prefix.as_str() {
            "" => format!("{database}/{table}"),
            prefix => format!("{prefix}/{database}/{table}"),
        };
        Ok((folder, name))
    }

    /// The folder of the table that `key` belongs to, and its credentials.
    fn source(&self, key: &str) -> io::Result<(String, Arc<Source>)> {
        let (folder, name) = self.table_of(key)?;
        let mut sources = lock(&self.sources);
        if let Some(source) = sources.get(&folder) {
            return Ok((folder, Arc::clone(source)));
        }
        if sources.len() >= MAX_SOURCES {
            let now = SystemTime::now();
            sources.retain(|_, source| !source.is_over(now));
        }
        let source = Arc::new(Source::new(Arc::clone(&self.vendor), name, format!("{}/{folder}", self.root)));
        sources.insert(folder.clone(), Arc::clone(&source));
        Ok((folder, source))
    }

    /// The client for the table in whose folder `key` lies.
    pub(super) fn store(&self, key: &str, encryption: Encryption) -> io::Result<Arc<dyn ObjectStore>> {
        let (folder, source) = self.source(key)?;
        let wanted = ClientKey { place: folder, encryption };
        if let Some((_, store)) = lock(&self.open).iter().find(|(known, _)| *known == wanted) {
            return Ok(Arc::clone(store));
        }
        let mut options = source.lease().map_err(io::Error::other)?.vended.options;
        options.extend(self.options.clone());
        let options = wanted.encryption.applied_to(options, Purpose::VendedStore, &source.location)?;
        let made = client(&self.root, &options, Some(Arc::new(Provider(source))));
        let store = made.map_err(|error| invalid(&wanted.place, &error.to_string()))?;
        let mut open = lock(&self.open);
        if open.len() >= MAX_KEPT {
            open.pop_front();
        }
        open.push_back((wanted, Arc::clone(&store)));
        Ok(store)
    }

    /// The credentials for the folder of the table that `key` belongs to, for another process of this node.
    pub(super) fn credentials(&self, key: &str) -> io::Result<VendedKeys> {
        let (_, source) = self.source(key)?;
        source.lease().map(|lease| lease.vended).map_err(io::Error::other)
    }

    /// Takes credentials that another process of this node has got.
    pub(super) fn take(&self, key: &str, vended: VendedKeys) -> io::Result<()> {
        let (_, source) = self.source(key)?;
        source.take(Lease::new(vended, SystemTime::now()));
        Ok(())
    }

    /// What was said by a store, without the credentials that it may repeat: S3 answers a signature that it does not accept with all
    /// that was signed, and the session's token is part of that.
    pub(super) fn hide(&self, said: &str) -> String {
        let sources = lock(&self.sources);
        sources.values().fold(said.to_owned(), |said, source| source.secrets().hide(&said))
    }
}

/// Credentials, and when to ask for the next.
#[derive(Debug, Clone)]
struct Lease {
    vended: VendedKeys,
    renew_at: SystemTime,
    ends_at: SystemTime,
}

impl Lease {
    fn new(vended: VendedKeys, asked_at: SystemTime) -> Self {
        let ends_at = vended.expires_at.unwrap_or(asked_at + DEFAULT_LIFE);
        let life = ends_at.duration_since(asked_at).unwrap_or_default();
        Self { vended, renew_at: asked_at + (life - life / RENEW_SHARE), ends_at }
    }

    fn credential(&self) -> Arc<AwsCredential> {
        let VendedKeys { key_id, secret_key, session_token, .. } = &self.vended;
        let token = session_token.as_ref().map(|token| token.expose().to_owned());
        Arc::new(AwsCredential { key_id: key_id.clone(), secret_key: secret_key.expose().to_owned(), token })
    }
}

/// The credentials of one folder.
#[derive(Debug)]
struct Source {
    vendor: Arc<dyn Vendor>,
    name: TableName,
    location: String,
    /// Held while the catalog is asked: the folder may be empty for the first who asks, and for nobody after.
    asking: Mutex<()>,
    /// The present one, and the one before it, with which a request may still be under way.
    leases: Mutex<(Option<Lease>, Option<Lease>)>,
}

impl Source {
    fn new(vendor: Arc<dyn Vendor>, name: TableName, location: String) -> Self {
        Self { vendor, name, location, asking: Mutex::default(), leases: Mutex::default() }
    }

    fn held(&self) -> Option<Lease> {
        lock(&self.leases).0.clone()
    }

    /// The lease that is held, or a new one. Blocks.
    fn lease(&self) -> Result<Lease, Failure> {
        let fresh = || self.held().filter(|lease| SystemTime::now() < lease.renew_at);
        if let Some(lease) = fresh() {
            return Ok(lease);
        }
        let _asking = lock(&self.asking);
        if let Some(lease) = fresh() {
            return Ok(lease);
        }
        let asked_at = SystemTime::now();
        let lease = match self.vendor.vend(&self.name, &self.location) {
            Ok(vended) => Lease::new(vended, asked_at),
            // What is held may be good for longer than was told; the store decides.
            Err(failure) => {
                let held = self.held().ok_or_else(|| failure.clone())?;
                tracing::warn!(table = %self.name, why = failure.problem.why, "credentials_not_renewed");
                Lease { renew_at: asked_at + ASK_AGAIN, ..held }
            }
        };
        self.take(lease.clone());
        Ok(lease)
    }

    fn take(&self, lease: Lease) {
        let mut leases = lock(&self.leases);
        let before = leases.0.replace(lease);
        leases.1 = before;
    }

    fn expire(&self, refused: &KeyName) {
        if let Some(lease) = &mut lock(&self.leases).0
            && KeyName::of(&lease.credential()) == *refused
        {
            lease.renew_at = SystemTime::UNIX_EPOCH;
        }
    }

    /// Whether nothing is held any more that a store would take.
    fn is_over(&self, now: SystemTime) -> bool {
        self.held().is_some_and(|lease| lease.ends_at < now)
    }

    fn secrets(&self) -> Secrets {
        let leases = lock(&self.leases);
        let vended = [&leases.0, &leases.1].into_iter().flatten().map(|lease| &lease.vended);
        let secrets = vended.flat_map(|one| [Some(&one.secret_key), one.session_token.as_ref()]).flatten();
        Secrets::new(secrets.map(Secret::expose))
    }
}

/// Where a client gets its credentials from, request by request.
#[derive(Debug)]
struct Provider(Arc<Source>);

#[async_trait]
impl CredentialProvider for Provider {
    type Credential = AwsCredential;

    async fn get_credential(&self) -> object_store::Result<Arc<AwsCredential>> {
        if let Some(refused) = KeyName::refused() {
            self.0.expire(&refused);
        }
        if let Some(lease) = self.0.held().filter(|lease| SystemTime::now() < lease.renew_at) {
            return Ok(lease.credential());
        }
        let source = Arc::clone(&self.0);
        // The catalog's client blocks, and this is a thread that drives requests.
        let asked = tokio::task::spawn_blocking(move || source.lease());
        let lease =
            asked.await.map_err(|error| generic("catalog", error))?.map_err(|error| generic("catalog", error))?;
        Ok(lease.credential())
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU32, Ordering};

    use super::*;

    /// Gives out one key after the other; their life is told.
    #[derive(Debug)]
    struct Numbered {
        given: AtomicU32,
        life: Duration,
    }

    impl Vendor for Numbered {
        fn vend(&self, table: &TableName, location: &str) -> Result<VendedKeys, Failure> {
            assert_eq!((table.to_string().as_str(), location), ("db.t", "s3://lake/w/db/t"));
            let number = self.given.fetch_add(1, Ordering::Relaxed);
            Ok(VendedKeys {
                key_id: format!("key {number}"),
                secret_key: Secret::new(format!("secret key {number}")),
                session_token: Some(Secret::new(format!("session token {number}/+"))),
                expires_at: Some(SystemTime::now() + self.life),
                options: StorageOptions::new(),
                encryption: Encryption::default(),
            })
        }
    }

    fn provider(life: Duration) -> Provider {
        let vendor: Arc<dyn Vendor> = Arc::new(Numbered { given: AtomicU32::new(0), life });
        Provider(Arc::new(Source::new(vendor, TableName::new("db", "t"), "s3://lake/w/db/t".to_owned())))
    }

    async fn keys(life: Duration) -> Vec<String> {
        let provider = provider(life);
        let mut keys = Vec::new();
        for _ in 0..2 {
            keys.push(provider.get_credential().await.unwrap().key_id.clone());
        }
        keys
    }

    #[tokio::test]
    async fn credentials_are_kept_while_they_live_and_renewed_before_they_end() {
        assert_eq!(keys(Duration::from_secs(3_600)).await, ["key 0", "key 0"]);
        assert_eq!(keys(Duration::ZERO).await, ["key 0", "key 1"]);
    }

    #[tokio::test]
    async fn refused_credentials_are_replaced_once() {
        let provider: object_store::aws::AwsCredentialProvider = Arc::new(provider(Duration::from_secs(3_600)));
        let refused = KeyName::of(&provider.get_credential().await.unwrap());
        for _ in 0..2 {
            assert!(refused.clone().replace(&provider).await.unwrap());
            assert_eq!(provider.get_credential().await.unwrap().key_id, "key 1");
        }
    }

    /// Gives credentials once, as catalogs do that want to see an empty folder.
    #[derive(Debug, Default)]
    struct Once(AtomicU32);

    impl Vendor for Once {
        fn vend(&self, _: &TableName, _: &str) -> Result<VendedKeys, Failure> {
            if self.0.fetch_add(1, Ordering::SeqCst) > 0 {
                return Err(crate::failure::internal("asking for credentials", "there are files in this location"));
            }
            let (secret_key, options) = (Secret::new("secret key"), StorageOptions::new());
            let expires_at = Some(SystemTime::now());
            Ok(VendedKeys {
                key_id: "first".to_owned(),
                secret_key,
                session_token: None,
                expires_at,
                options,
                encryption: Encryption::default(),
            })
        }
    }

    #[test]
    fn credentials_that_are_not_renewed_are_used_for_as_long_as_the_store_takes_them() {
        let stores = |vendor| VendedStores::new("s3://lake/w", StorageOptions::new(), vendor).unwrap();
        let node = stores(Arc::new(Once::default()) as Arc<dyn Vendor>);
        for _ in 0..3 {
            assert_eq!(node.credentials("w/db/t/data/1").unwrap().key_id, "first");
        }
        // A worker is told; its own question would be refused.
        let worker = stores(Arc::new(Once(AtomicU32::new(1))) as Arc<dyn Vendor>);
        assert!(worker.store("w/db/t/data/1", Encryption::default()).is_err());
        worker.take("w/db/t", node.credentials("w/db/t").unwrap()).unwrap();
        assert!(worker.store("w/db/t/data/1", Encryption::default()).is_ok());
    }

    #[test]
    fn many_who_need_credentials_at_once_ask_once() {
        let node = VendedStores::new("s3://lake/w", StorageOptions::new(), Arc::new(Once::default())).unwrap();
        std::thread::scope(|scope| {
            let all: Vec<_> = (0..8).map(|_| scope.spawn(|| node.credentials("w/db/t").unwrap().key_id)).collect();
            assert!(all.into_iter().all(|one| one.join().unwrap() == "first"));
        });
    }

    #[tokio::test]
    async fn what_a_store_repeats_of_credentials_is_not_passed_on() {
        let provider = provider(Duration::ZERO);
        provider.get_credential().await.unwrap();
        provider.get_credential().await.unwrap();
        let said = "403: <CanonicalRequest>x-amz-security-token:session token 0/+</CanonicalRequest> session+token+1%2F%2B secret key 1";
        let hidden = "403: <CanonicalRequest>x-amz-security-token:(secret)</CanonicalRequest> (secret) (secret)";
        assert_eq!(provider.0.secrets().hide(said), hidden);
    }

    #[test]
    fn each_table_has_a_client_of_its_own_and_no_other_folder_has_any() {
        let vendor = Arc::new(Numbered { given: AtomicU32::new(0), life: Duration::from_secs(60) });
        let stores = VendedStores::new("s3a://lake/w/", StorageOptions::new(), Arc::clone(&vendor) as _).unwrap();
        assert!(stores.has("s3://lake", "w/db/t/data/1.parquet"));
        assert!(!stores.has("s3://lake", "warehouse/db/t") && !stores.has("s3://other", "w/db/t"));
        for key in ["w/db/t", "w/db/t/data/1.parquet", "w/db/t/metadata/x"] {
            stores.store(key, Encryption::default()).unwrap();
        }
        assert_eq!(vendor.given.load(Ordering::Relaxed), 1);
        assert!(stores.store("w/db", Encryption::default()).unwrap_err().to_string().contains("folders of tables"));
    }
}
