//! A wire that trips: it lets the machine lose its power at a chosen point of the work.
//!
//! In: calls of the data plane, a point. Out: a crash. Holds: [`Trip`], what was called since it was armed.
//! Not here: which points there are (`trial`).

use std::future::pending;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use async_trait::async_trait;
use skein_testing::memory::MemoryStorage;
use skein_testing::scripted::{Call, CallWatcher};

/// Where the power goes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Point {
    /// At the k-th operation of the ledger's disk, from 1, since the wire was armed.
    Disk(u64),
    /// Before the n-th call of the data plane does anything, from 0.
    Before(usize),
    /// After it did everything, before its answer is heard.
    After(usize),
}

/// What the wire knows. Clones are the same wire.
#[derive(Debug, Clone)]
pub(super) struct Trip(Arc<Mutex<Inner>>);

#[derive(Debug)]
struct Inner {
    point: Option<Point>,
    storage: MemoryStorage,
    /// The call that arms it, where a call does.
    armed_by: Option<Call>,
    /// Disk operations when it was armed.
    armed_at: Option<u64>,
    calls: Vec<Call>,
}

impl Trip {
    /// A wire on a machine with this storage that nobody has armed yet. A call of the kind `armed_by` arms it.
    pub(super) fn new(point: Option<Point>, storage: &MemoryStorage, armed_by: Option<Call>) -> Self {
        let inner = Inner { point, storage: storage.clone(), armed_by, armed_at: None, calls: Vec::new() };
        Self(Arc::new(Mutex::new(inner)))
    }

    /// From now on operations and calls count; whether they did not before.
    pub(super) fn arm(&self) -> bool {
        let mut inner = self.lock();
        let first = inner.armed_at.is_none();
        if first {
            inner.arm();
        }
        first
    }

    pub(super) fn is_armed(&self) -> bool {
        self.lock().armed_at.is_some()
    }

    /// Disk operations, and calls of the data plane, since it was armed.
    pub(super) fn counted(&self) -> (u64, Vec<Call>) {
        let inner = self.lock();
        (inner.armed_at.map_or(0, |at| inner.storage.operations() - at), inner.calls.clone())
    }

    /// Counts a call; its number, once the wire is armed.
    fn enter(&self, call: Call) -> Option<usize> {
        let mut inner = self.lock();
        if inner.armed_at.is_none() && inner.armed_by == Some(call) {
            inner.arm();
        }
        inner.armed_at?;
        inner.calls.push(call);
        Some(inner.calls.len() - 1)
    }

    /// Whether the power goes here.
    fn trips(&self, at: Point) -> bool {
        let inner = self.lock();
        let trips = inner.point == Some(at);
        if trips {
            inner.storage.crash();
        }
        trips
    }

    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Inner {
    fn arm(&mut self) {
        self.armed_at = Some(self.storage.operations());
        if let Some(Point::Disk(k)) = self.point {
            self.storage.crash_at(k);
        }
    }
}

#[async_trait]
impl CallWatcher for Trip {
    async fn before(&self, call: Call) -> Option<usize> {
        let number = self.enter(call)?;
        if self.trips(Point::Before(number)) {
            return pending().await;
        }
        Some(number)
    }

    async fn after(&self, number: usize) {
        if self.trips(Point::After(number)) {
            pending::<()>().await;
        }
    }
}
