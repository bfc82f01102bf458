//! One budget for each connection, which all work that mostly waits for that connection shares.
//!
//! Work names its connection with [`Budget::run`] or [`Budget::run_for_caller`], one table at a time. It then holds a permit only
//! during its calls of the data plane, and never while it waits for the ledger, a person or another table. Concurrent calls of one
//! table share their permit, so no work waits for a permit while it has one. Permits are granted in the order of the requests.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use futures::FutureExt;
use futures::future::{BoxFuture, Shared, WeakShared};
use parking_lot::Mutex;
use skein_model::ids::ConnectionName;
use tokio::sync::{AcquireError, OwnedSemaphorePermit, Semaphore};

use super::Core;

const SIZE: usize = 32;
/// A node with many cores needs more tables in flight to keep them busy.
const LEAST_PER_SLOT: usize = 4;

tokio::task_local! {
    static ACCOUNT: Account;
}

/// The budgets of a node's connections.
#[derive(Debug)]
pub struct Budget {
    size: usize,
    connections: Mutex<BTreeMap<ConnectionName, ConnectionBudget>>,
}

#[derive(Debug, Clone)]
struct ConnectionBudget {
    /// One for each table that is in a call of the data plane.
    permits: Arc<Semaphore>,
    /// One for each table that the API works on. However many callers there are, no more of them queue ahead of a job.
    callers: Arc<Semaphore>,
}

type PermitRequest = BoxFuture<'static, Arc<Result<OwnedSemaphorePermit, AcquireError>>>;

/// The budget that the current work draws from, and the permit of its calls in flight.
struct Account {
    permits: Arc<Semaphore>,
    current: RefCell<Option<WeakShared<PermitRequest>>>,
}

impl Budget {
    pub(super) fn new(slots: usize) -> Self {
        Self { size: SIZE.max(LEAST_PER_SLOT * slots), connections: Mutex::default() }
    }

    /// How many tables may wait for one connection at once. Use it as the width of a `buffered` stream of tables.
    pub fn size(&self) -> usize {
        self.size
    }

    /// Runs the work of one table within the connection's budget. The caller runs at most [`Self::size`] of them at once.
    pub fn run<F: Future>(&self, connection: &ConnectionName, work: F) -> impl Future<Output = F::Output> + use<F> {
        let account = Account { permits: self.of(connection).permits, current: RefCell::default() };
        ACCOUNT.scope(account, Box::pin(work))
    }

    /// Like [`Self::run`], for work on behalf of API requests, whose number has no limit. The future must be polled until it ends or
    /// is dropped: a response that is streamed to a slow client has to spawn it.
    pub fn run_for_caller<F: Future>(
        &self,
        connection: &ConnectionName,
        work: F,
    ) -> impl Future<Output = F::Output> + use<F> {
        let callers = self.of(connection).callers;
        let work = self.run(connection, work);
        async move {
            // Work that waited for a second place could wait for ever.
            let is_admitted = ACCOUNT.try_with(|_| ()).is_ok();
            let _place = if is_admitted { None } else { Some(callers.acquire_owned().await) };
            work.await
        }
    }

    fn of(&self, connection: &ConnectionName) -> ConnectionBudget {
        let semaphore = || Arc::new(Semaphore::new(self.size));
        let new = || ConnectionBudget { permits: semaphore(), callers: semaphore() };
        self.connections.lock().entry(connection.clone()).or_insert_with(new).clone()
    }
}

impl Account {
    fn request(&self) -> Shared<PermitRequest> {
        let mut current = self.current.borrow_mut();
        current.as_ref().and_then(WeakShared::upgrade).unwrap_or_else(|| {
            let request = self.permits.clone().acquire_owned().map(Arc::new).boxed().shared();
            *current = request.downgrade();
            request
        })
    }
}

/// Waits for the current work's permit, which is held until the result is dropped. Work outside of a budget needs none.
pub(super) async fn permit() -> Option<Shared<PermitRequest>> {
    let request = ACCOUNT.try_with(Account::request).ok()?;
    request.clone().await;
    Some(request)
}

/// How much of it there is on this node.
#[derive(Debug, Default)]
pub struct Waiting {
    all: AtomicUsize,
    /// Those of them that hold a worker process.
    batches: AtomicUsize,
}

/// One piece of it, until this is dropped.
pub struct OneWaits<'a> {
    core: &'a Core,
    is_batch: bool,
}

impl Waiting {
    /// Pieces of work that wait.
    pub fn count(&self) -> usize {
        self.all.load(Ordering::Acquire)
    }

    /// One more waits from now on, unless `most` do already. Whoever hands out work hears of the slot.
    pub fn enter<'a>(&self, most: usize, core: &'a Core) -> Option<OneWaits<'a>> {
        count_one(&self.all, most)?;
        core.supervisor().wake();
        Some(OneWaits { core, is_batch: false })
    }

    /// The same for a batch. Only half of `most` may be batches, because each takes the memory of a process.
    pub fn enter_batch<'a>(&self, most: usize, core: &'a Core) -> Option<OneWaits<'a>> {
        count_one(&self.batches, most.div_ceil(2))?;
        let mut entered = self.enter(most, core);
        match &mut entered {
            Some(entered) => entered.is_batch = true,
            None => _ = self.batches.fetch_sub(1, Ordering::AcqRel),
        }
        entered
    }
}

fn count_one(count: &AtomicUsize, most: usize) -> Option<usize> {
    count.fetch_update(Ordering::AcqRel, Ordering::Acquire, |count| (count < most).then_some(count + 1)).ok()
}

impl Drop for OneWaits<'_> {
    fn drop(&mut self) {
        self.core.waiting.all.fetch_sub(1, Ordering::AcqRel);
        self.core.waiting.batches.fetch_sub(usize::from(self.is_batch), Ordering::AcqRel);
    }
}
