//! Runs the downloads and uploads of a process in the background, within a budget of requests and of bytes.

use std::collections::BTreeMap;
use std::io;
use std::pin::Pin;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};

use futures::future::BoxFuture;
use skein_model::connection::{in_store, is_object};
use skein_model::data_plane::activity::ActivityGauge;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::task::JoinHandle;

use crate::io_runtime::IoRuntime;
use crate::threads::{lock, map_on_threads};

/// The requests that a process may have open to one bucket. Buckets count separately, so that one that hangs delays no other.
pub const OPEN_REQUESTS: usize = 64;
/// The threads of a caller that makes blocking requests in parallel. One caller must leave requests for the others.
pub const WAITING_THREADS: usize = OPEN_REQUESTS / 2;

/// Starts transfers, and gives requests their turns in the order in which they ask.
#[derive(Debug, Default)]
pub(crate) struct Scheduler {
    pub(crate) runtime: Arc<IoRuntime>,
    requests: Mutex<BTreeMap<String, Arc<Semaphore>>>,
}

impl Scheduler {
    pub(crate) fn new(runtime: Arc<IoRuntime>) -> Self {
        Self { runtime, requests: Mutex::default() }
    }

    /// Waits until a request for `location` may begin. The holder of a turn must not wait for another one.
    pub(crate) async fn turn(&self, location: &str) -> OwnedSemaphorePermit {
        let bucket = in_store(location).map(|(root, _)| root).unwrap_or_default();
        let requests = {
            let mut all = lock(&self.requests);
            Arc::clone(all.entry(bucket).or_insert_with(|| Arc::new(Semaphore::new(OPEN_REQUESTS))))
        };
        requests.acquire_owned().await.expect("the semaphore is never closed")
    }

    /// Starts a transfer, whose requests count for the current job.
    pub(crate) fn start<T: Send + 'static>(
        &self,
        mut work: BoxFuture<'static, io::Result<T>>,
    ) -> io::Result<Transfer<T>> {
        let gauge = ActivityGauge::current();
        let work = async move { gauge.observe(Pin::new(&mut work)).await };
        Ok(Transfer { task: self.runtime.started()?.spawn(work), runtime: Arc::clone(&self.runtime) })
    }
}

/// A download or an upload that is under way. Dropping it cancels it.
#[derive(Debug)]
pub(crate) struct Transfer<T> {
    task: JoinHandle<io::Result<T>>,
    runtime: Arc<IoRuntime>,
}

impl<T> Transfer<T> {
    pub(crate) fn is_finished(&self) -> bool {
        self.task.is_finished()
    }

    pub(crate) async fn finished(mut self) -> io::Result<T> {
        (&mut self.task).await.map_err(io::Error::other)?
    }

    /// Blocks until it has ended.
    pub(crate) fn wait(self) -> io::Result<T> {
        Arc::clone(&self.runtime).wait(self.finished())?
    }
}

impl<T> Drop for Transfer<T> {
    fn drop(&mut self) {
        self.task.abort();
    }
}

/// A limit on the bytes that transfers hold in memory.
#[derive(Debug)]
pub(crate) struct Budget {
    pub(crate) limit: u64,
    held: Mutex<u64>,
    released: Condvar,
}

/// Bytes that count against a [`Budget`] until this is dropped.
#[derive(Debug)]
pub(crate) struct Reservation {
    budget: Arc<Budget>,
    bytes: u64,
}

impl Budget {
    pub(crate) fn new(limit: u64) -> Arc<Self> {
        Arc::new(Self { limit, held: Mutex::new(0), released: Condvar::new() })
    }

    pub(crate) fn held(&self) -> u64 {
        *self.lock()
    }

    /// Reserves bytes that are needed later, if they fit.
    pub(crate) fn try_reserve(self: &Arc<Self>, bytes: u64) -> Option<Reservation> {
        let held = self.lock();
        (*held + bytes <= self.limit).then(|| self.add(held, bytes))
    }

    /// Reserves bytes that a reader needs now, even beyond the limit: only the reader's progress releases others.
    pub(crate) fn reserve_now(self: &Arc<Self>, bytes: u64) -> Reservation {
        self.add(self.lock(), bytes)
    }

    /// Blocks until the bytes fit or nothing else is held. This is for uploads, which end without their caller.
    pub(crate) fn wait_for(self: &Arc<Self>, bytes: u64) -> Reservation {
        let held = self.released.wait_while(self.lock(), |held| *held > 0 && *held + bytes > self.limit);
        self.add(held.unwrap_or_else(PoisonError::into_inner), bytes)
    }

    fn add(self: &Arc<Self>, mut held: MutexGuard<'_, u64>, bytes: u64) -> Reservation {
        *held += bytes;
        Reservation { budget: Arc::clone(self), bytes }
    }

    fn lock(&self) -> MutexGuard<'_, u64> {
        lock(&self.held)
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        *self.budget.lock() -= self.bytes;
        self.budget.released.notify_all();
    }
}

/// The results of `work` for each item, in order. If `location` is in a store, several are under way at once.
pub fn side_by_side<T: Sync, R: Send>(location: &str, items: &[T], work: impl Fn(&T) -> R + Sync) -> Vec<R> {
    map_on_threads(if is_object(location) { WAITING_THREADS } else { 1 }, items, work)
}
