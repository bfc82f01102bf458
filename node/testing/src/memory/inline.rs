//! Blocking work in place: no threads, so the order of everything is the runtime's.

use std::time::Duration;

use futures::FutureExt;
use futures::future::BoxFuture;
use skein_node_cluster::host::{Blocking, Work};
use tokio::time::{sleep, sleep_until};

use super::storage::MemoryStorage;

/// A hanging sync returns within this time after the disk works again.
const HANG_POLL: Duration = Duration::from_millis(100);

/// Runs blocking work in place.
#[derive(Debug, Clone, Copy, Default)]
pub struct InlineBlocking;

impl Blocking for InlineBlocking {
    fn run(&self, work: Work) -> BoxFuture<'_, ()> {
        async move { work() }.boxed()
    }
}

/// Runs blocking work in place, and lets work that syncs take as long as the disk does.
///
/// What was synced is durable at the beginning of that time and known to be at its end: a crash may come between.
#[derive(Debug, Clone)]
pub(super) struct DiskBlocking(pub(super) MemoryStorage);

impl Blocking for DiskBlocking {
    fn run(&self, work: Work) -> BoxFuture<'_, ()> {
        async move {
            let before = self.0.lock().faults.syncs();
            work();
            if self.0.lock().faults.syncs() == before {
                return;
            }
            while self.0.lock().faults.hangs {
                sleep(HANG_POLL).await;
            }
            let until = self.0.lock().faults.busy_until();
            if let Some(until) = until {
                sleep_until(until).await;
            }
        }
        .boxed()
    }
}

/// The cores of a machine that runs nothing but its node.
#[derive(Debug)]
pub(super) struct FourCores;

impl skein_node_cluster::host::Processors for FourCores {
    fn count(&self) -> usize {
        4
    }

    fn idle_time(&self) -> Option<Duration> {
        None
    }
}
