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
    /// One for each table that the API works on. There are fewer than permits, so callers never hold all of those.
    callers: Arc<Semaphore>,
    /// The same limit for the jobs whose calls also wait for a target.
    transfers: Arc<Semaphore>,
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
        self.run_in_share(self.of(connection).callers, connection, work)
    }

    /// Like [`Self::run`], for a job that reads the connection and uses a target in one call. A stalled target must not hold all
    /// permits of its source.
    pub fn run_transfer<F: Future>(
        &self,
        connection: &ConnectionName,
        work: F,
    ) -> impl Future<Output = F::Output> + use<F> {
        self.run_in_share(self.of(connection).transfers, connection, work)
    }

    fn run_in_share<F: Future>(
        &self,
        share: Arc<Semaphore>,
        connection: &ConnectionName,
        work: F,
    ) -> impl Future<Output = F::Output> + use<F> {
        let work = self.run(connection, work);
        async move {
            // Work that waited for a second place could wait for ever.
            let _place = if is_budgeted() { None } else { Some(share.acquire_owned().await) };
            work.await
        }
    }

    fn of(&self, connection: &ConnectionName) -> ConnectionBudget {
        let new = || ConnectionBudget {
            permits: Arc::new(Semaphore::new(self.size)),
            callers: Arc::new(Semaphore::new(self.size * 3 / 4)),
            transfers: Arc::new(Semaphore::new(self.size * 3 / 4)),
        };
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

fn is_budgeted() -> bool {
    ACCOUNT.try_with(|_| ()).is_ok()
}

/// Waits for the current work's permit, which is held until the result is dropped. Work outside of a budget needs none.
pub(super) async fn permit() -> Option<Shared<PermitRequest>> {
    let request = ACCOUNT.try_with(Account::request).ok()?;
    request.clone().await;
    Some(request)
}

/// Counts the jobs that have lent their slots while they wait for a witness or for another node.
#[derive(Debug, Default)]
pub struct Waiting(AtomicUsize);

/// One such job, until this is dropped.
pub struct LentSlot<'a> {
    waiting: &'a Waiting,
    slots: usize,
}

impl Waiting {
    /// The slots that are lent.
    pub fn count(&self) -> usize {
        self.0.load(Ordering::Acquire)
    }

    /// Lends the current job's slot, unless `most` are lent already. Work within a budget has no slot to lend.
    pub fn enter(&self, most: usize, core: &Core) -> Option<LentSlot<'_>> {
        let slots = usize::from(!is_budgeted());
        let add = |count| (count < most).then_some(count + slots);
        self.0.fetch_update(Ordering::AcqRel, Ordering::Acquire, add).ok()?;
        core.supervisor().wake();
        Some(LentSlot { waiting: self, slots })
    }
}

impl Drop for LentSlot<'_> {
    fn drop(&mut self) {
        self.waiting.0.fetch_sub(self.slots, Ordering::AcqRel);
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use futures::future::{join, join_all, pending};
    use tokio::time::{Instant, sleep};

    use super::*;
    use crate::task::Task;

    async fn call(seconds: u64) {
        let _permit = permit().await;
        sleep(Duration::from_secs(seconds)).await;
    }

    async fn seconds_of(work: impl Future) -> u64 {
        let began = Instant::now();
        work.await;
        began.elapsed().as_secs()
    }

    /// Starts the work, and lets it take its permits.
    async fn start_all<F: Future<Output = ()> + Send + 'static>(count: usize, work: impl Fn() -> F) -> Vec<Task> {
        let tasks = (0..count).map(|_| Task::start(work())).collect();
        sleep(Duration::from_millis(1)).await;
        tasks
    }

    #[tokio::test(start_paused = true)]
    async fn a_connection_serves_32_tables_at_once_with_all_calls_of_each() {
        let budget = Budget::new(1);
        let tables = (0..96).map(|_| budget.run(&"a".into(), join(call(1), call(1))));
        assert_eq!(seconds_of(join_all(tables)).await, 3);
    }

    #[tokio::test(start_paused = true)]
    async fn a_stalled_connection_holds_up_no_other() {
        let budget = Budget::new(1);
        let _stalled = start_all(100, || budget.run(&"a".into(), call(1_000))).await;
        assert_eq!(seconds_of(budget.run(&"b".into(), call(1))).await, 1);
    }

    #[tokio::test(start_paused = true)]
    async fn work_holds_no_permit_between_its_calls() {
        let budget = Budget::new(1);
        let _waiting = start_all(SIZE, || budget.run(&"a".into(), call(0).then(|()| pending::<()>()))).await;
        assert_eq!(seconds_of(budget.run(&"a".into(), call(1))).await, 1);
    }

    #[tokio::test(start_paused = true)]
    async fn any_number_of_callers_leaves_room_for_jobs() {
        let budget = Budget::new(1);
        let _callers = start_all(200, || budget.run_for_caller(&"a".into(), call(1_000))).await;
        assert_eq!(seconds_of(budget.run(&"a".into(), call(1))).await, 1);
    }

    #[tokio::test(start_paused = true)]
    async fn transfers_to_a_stalled_target_leave_room_for_callers() {
        let budget = Budget::new(4);
        let _stalled = start_all(SIZE, || budget.run_transfer(&"a".into(), call(1_000))).await;
        assert_eq!(seconds_of(budget.run_for_caller(&"a".into(), call(1))).await, 1);
    }

    #[tokio::test(start_paused = true)]
    async fn a_caller_gets_the_next_permit_of_busy_jobs() {
        let budget = Budget::new(1);
        let busy = || async {
            for _ in 0..1_000 {
                call(10).await;
            }
        };
        let _jobs = start_all(SIZE, || budget.run(&"a".into(), busy())).await;
        assert_eq!(seconds_of(budget.run_for_caller(&"a".into(), call(1))).await, 10);
    }

    #[tokio::test(start_paused = true)]
    async fn nested_work_of_callers_waits_for_no_second_place() {
        let budget = Budget::new(1);
        let nested = || async {
            call(1).await;
            budget.run_for_caller(&"a".into(), call(1)).await;
        };
        let tables = (0..48).map(|_| budget.run_for_caller(&"a".into(), nested()));
        assert_eq!(seconds_of(join_all(tables)).await, 4);
    }
}
