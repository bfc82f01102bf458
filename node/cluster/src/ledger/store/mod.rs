//! The ledger's storage: one redb database, written by one task that commits many writes at once.
//!
//! In: [`Write`]s, reads. Out: durability (a write is done when its commit is synced), stored bytes.
//! Holds: [`Store`]. Not here: what the bytes mean (`raft`, `blobs`), which storage it is (`Env`).

mod lineage;
pub(crate) mod links;
mod meter;
pub(crate) mod streams;
mod tables;
mod writer;

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::{Mutex, MutexGuard, RwLock};
use redb::{Builder, Database, ReadTransaction, ReadableDatabase, StorageBackend};
use skein_model::defects::{self, Defect};
use skein_model::hash::Hash256;
use tokio::sync::{mpsc, oneshot, watch};

use super::{LedgerError, LedgerMetrics};
use crate::env::Env;
use crate::host::LedgerDisk;
pub(crate) use lineage::{Lineage, Sighting, StartProgress};
pub(crate) use tables::{SnapshotBytes, Stored, StoredSnapshot};

/// redb's cache. Log entries and blobs are read rarely; this keeps the upper pages of its trees.
const CACHE_BYTES: usize = 4 << 20;
/// Writes that wait for the writer; further ones wait to wait. Each is one caller's, and callers are bounded.
const QUEUED_WRITES: usize = 1024;
/// Ending of the name of a database that is being made.
const UNFINISHED: &str = ".unfinished";

/// A change of the stored ledger.
#[derive(Debug)]
pub(crate) enum Write {
    /// Adds log entries: index and frame.
    Append(Vec<(u64, Vec<u8>)>),
    /// Removes the log entries from an index on.
    Truncate { from: u64 },
    /// Removes the beginning of the log.
    Purge(Purge),
    /// Replaces the vote.
    Vote(Vec<u8>),
    /// Notes whose ledger this is.
    Identity(Vec<u8>),
    /// Stores only the [`Lineage`], as every commit does.
    Lineage,
    /// Replaces the snapshot, and purges the log in the same commit.
    Snapshot { snapshot: StoredSnapshot, purge: Option<Purge> },
    /// Adds bytes to the stream of a snapshot that is being written.
    StreamBytes { stream: u64, offset: u64, bytes: Vec<u8> },
    /// Removes the first few megabytes of the streams with lower numbers.
    TrimStreams { below: u64 },
    /// Adds blobs that are not there yet, and replaces damaged copies.
    Blobs(Vec<NamedBlob>),
    /// Removes those of the blobs that are still in the shared set when the write is applied.
    RemoveBlobs(Vec<Hash256>, Doomed),
}

/// Removes the log entries up to an index, inclusive, and notes the position of the last one.
#[derive(Debug)]
pub(crate) struct Purge {
    pub(crate) upto: u64,
    pub(crate) position: Vec<u8>,
}

/// A blob as it is stored.
#[derive(Debug)]
pub(crate) struct NamedBlob {
    pub(crate) hash: Hash256,
    pub(crate) bytes: Vec<u8>,
    /// Its row in [`links`], if it has one.
    pub(crate) links: Option<Vec<Hash256>>,
}

/// Blobs that the next sweep may remove. Storing one takes it out.
pub(crate) type Doomed = Arc<Mutex<std::collections::BTreeSet<Hash256>>>;

/// Gets to know that a write is durable, or why it is not.
pub(crate) type Done = Box<dyn FnOnce(Result<(), String>) + Send>;

struct Queued {
    write: Write,
    done: Done,
}

enum Order {
    Write(Queued),
    Close(oneshot::Sender<Result<(), String>>),
}

struct Shared {
    /// Absent once it is closed.
    database: RwLock<Option<Database>>,
    /// The newest committed position: written along with whatever is written next.
    committed: Mutex<Option<Vec<u8>>>,
    lineage: Mutex<Lineage>,
    /// Why a commit failed, once one has.
    broken: watch::Sender<Option<String>>,
    /// Whether a commit waits for further writes.
    delays_commits: AtomicBool,
    /// When the running commit began, on the monotonic clock.
    committing_since: Mutex<Option<std::time::Duration>>,
    env: Env,
    metrics: Arc<LedgerMetrics>,
}

impl Shared {
    fn lineage(&self) -> MutexGuard<'_, Lineage> {
        self.lineage.lock()
    }
}

/// The ledger's storage. Clones are the same storage.
#[derive(Clone)]
pub(crate) struct Store {
    shared: Arc<Shared>,
    orders: mpsc::Sender<Order>,
}

impl Store {
    /// Opens or creates the database and starts its writer on the current runtime.
    pub(crate) async fn open(
        env: &Env,
        name: &str,
        metrics: Arc<LedgerMetrics>,
    ) -> Result<(Self, Stored), LedgerError> {
        let (disk, clock) = (env.ledger_disk.clone(), env.clock.clone());
        let (named, metered) = (name.to_owned(), metrics.clone());
        let opened = env.blocking.call(move || {
            let meter = |backend| meter::Metered { backend, clock: clock.clone(), metrics: metered.clone() };
            let (database, stored) =
                open_database(disk.as_ref(), &named, meter).map_err(|error| not_opened(&named, &error))?;
            disk.identity(&named).map(|file| (database, stored, file)).map_err(LedgerError::storage)
        });
        let (database, stored, file) = match opened.await {
            Ok(opened) => opened?,
            Err(error) => return Err(LedgerError::DoesNotOpen { name: name.to_owned(), why: error.to_string() }),
        };
        let mut lineage = stored.lineage.clone();
        lineage.note_file(file);
        lineage.begin_start(env.entropy.number());
        let shared = Arc::new(Shared {
            lineage: Mutex::new(lineage),
            database: RwLock::new(Some(database)),
            committed: Mutex::new(None),
            broken: watch::Sender::new(None),
            delays_commits: AtomicBool::new(false),
            committing_since: Mutex::new(None),
            env: env.clone(),
            metrics,
        });
        let (orders, received) = mpsc::channel(QUEUED_WRITES);
        tokio::spawn(writer::run(shared.clone(), received));
        Ok((Self { shared, orders }, stored))
    }

    /// Queues a write; `done` is called when it is durable, or when it failed.
    pub(crate) async fn submit(&self, write: Write, done: Done) {
        if let Err(mpsc::error::SendError(Order::Write(refused))) =
            self.orders.send(Order::Write(Queued { write, done })).await
        {
            (refused.done)(Err(CLOSED.to_owned()));
        }
    }

    /// Queues a write and waits until it is durable.
    pub(crate) async fn write(&self, write: Write) -> Result<(), LedgerError> {
        let (done, result) = oneshot::channel();
        let tell = move |outcome| {
            // Whoever asked may have gone.
            let _ = done.send(outcome);
        };
        self.submit(write, Box::new(tell)).await;
        match result.await {
            Ok(outcome) => outcome.map_err(LedgerError::storage),
            Err(_) => Err(LedgerError::storage(CLOSED)),
        }
    }

    pub(crate) fn write_pending_for(&self) -> std::time::Duration {
        let since = *self.shared.committing_since.lock();
        since.map(|since| self.shared.env.clock.monotonic().saturating_sub(since)).unwrap_or_default()
    }

    pub(crate) fn delay_commits(&self, delays: bool) {
        self.shared.delays_commits.store(delays, Ordering::Relaxed);
    }

    pub(crate) fn delays_commits(&self) -> bool {
        self.shared.delays_commits.load(Ordering::Relaxed)
    }

    /// Notes the committed position; it becomes durable with the next write. Losing it is harmless: the
    /// leader finds it again.
    pub(crate) fn note_committed(&self, position: Vec<u8>) {
        *self.shared.committed.lock() = Some(position);
    }

    /// The lineage. A change becomes durable with the next write.
    pub(crate) fn lineage(&self) -> MutexGuard<'_, Lineage> {
        self.shared.lineage()
    }

    /// Reads what is durable.
    pub(crate) async fn read<T: Send + 'static>(
        &self,
        read: impl FnOnce(&ReadTransaction) -> Result<T, redb::Error> + Send + 'static,
    ) -> Result<T, LedgerError> {
        let shared = self.shared.clone();
        let result = self.shared.env.blocking.call(move || {
            let database = shared.database.read();
            let database = database.as_ref().ok_or_else(|| CLOSED.to_owned())?;
            let transaction = database.begin_read().map_err(|error| error.to_string())?;
            read(&transaction).map_err(|error| error.to_string())
        });
        result.await?.map_err(LedgerError::storage)
    }

    /// The log entries in `[start, end)`, as far as there are any.
    pub(crate) async fn log(&self, start: u64, end: u64) -> Result<Vec<Vec<u8>>, LedgerError> {
        self.read(move |transaction| tables::log(transaction, start, end)).await
    }

    /// The snapshot, if there is one.
    pub(crate) async fn snapshot(&self) -> Result<Option<StoredSnapshot>, LedgerError> {
        self.read(tables::snapshot).await
    }

    /// The blob with this hash, as it is stored.
    pub(crate) async fn blob(&self, hash: Hash256) -> Result<Option<Vec<u8>>, LedgerError> {
        self.read(move |transaction| tables::blob(transaction, hash)).await
    }

    /// Up to `limit` hashes of blobs in ascending order, beginning behind `after`.
    pub(crate) async fn blob_hashes(&self, after: Option<Hash256>, limit: usize) -> Result<Vec<Hash256>, LedgerError> {
        self.read(move |transaction| tables::blob_hashes(transaction, after, limit)).await
    }

    /// Those of `hashes` that no blob has.
    pub(crate) async fn missing_blobs(&self, hashes: Vec<Hash256>) -> Result<Vec<Hash256>, LedgerError> {
        self.read(move |transaction| tables::missing_blobs(transaction, hashes)).await
    }

    /// Waits until a commit fails, and says why. From then on everything fails until the database is opened anew.
    pub(crate) async fn broken(&self) -> LedgerError {
        let mut broken = self.shared.broken.subscribe();
        match broken.wait_for(Option::is_some).await {
            Ok(why) => LedgerError::storage(why.as_deref().unwrap_or_default()),
            // The sender lives in `self`.
            Err(_) => LedgerError::Stopping,
        }
    }

    /// Finishes what is queued and closes the database. Later calls fail.
    pub(crate) async fn close(&self) -> Result<(), LedgerError> {
        let (closed, result) = oneshot::channel();
        if self.orders.send(Order::Close(closed)).await.is_err() {
            return Ok(());
        }
        match result.await {
            Ok(outcome) => outcome.map_err(LedgerError::storage),
            Err(_) => Err(LedgerError::Stopping),
        }
    }
}

const CLOSED: &str = "the ledger is closed";

/// A database is made under another name and gets its own when it is complete: redb cannot open one that a crash
/// left half made, and must not be told to make one where one was.
/// What a device refuses now it may give at the next start. A ledger is lost only if what is stored is none: whoever takes it for lost
/// gives up a vote that others may need.
fn not_opened(name: &str, error: &redb::Error) -> LedgerError {
    let is_lost = match error {
        redb::Error::Io(error) => matches!(error.kind(), io::ErrorKind::InvalidData | io::ErrorKind::UnexpectedEof),
        redb::Error::DatabaseAlreadyOpen | redb::Error::UpgradeRequired(_) => false,
        _ => true,
    };
    if is_lost || defects::is(Defect::FailedDeviceIsLoss) {
        LedgerError::DoesNotOpen { name: name.to_owned(), why: error.to_string() }
    } else {
        LedgerError::storage(error)
    }
}

fn open_database(
    disk: &dyn LedgerDisk,
    name: &str,
    meter: impl Fn(Box<dyn StorageBackend>) -> meter::Metered,
) -> Result<(Database, Stored), redb::Error> {
    let open = |backend| Builder::new().set_cache_size(CACHE_BYTES).create_with_backend(meter(backend));
    let backend = match disk.open(name)? {
        Some(backend) => backend,
        None => {
            let unfinished = format!("{name}{UNFINISHED}");
            let database = open(disk.create(&unfinished)?)?;
            tables::create(&database)?;
            database.close()?;
            disk.rename(&unfinished, name)?;
            disk.open(name)?.ok_or(io::Error::from(io::ErrorKind::NotFound))?
        }
    };
    let database = open(backend)?;
    let stored = tables::stored(&database.begin_read()?)?;
    Ok((database, stored))
}
