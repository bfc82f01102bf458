//! Keeps the log from discarding entries that the stored snapshot does not cover.
//!
//! When a follower receives a snapshot, openraft starts its installation and purges the log without waiting for the installation.
//! A crash between the two would leave the node with neither the entries nor the snapshot.

use openraft::LogIdOptionExt;
use tokio::sync::watch;

use super::LogId;
use crate::ledger::LedgerError;

/// How many entries from the start of the log the stored snapshot covers, or why a received snapshot was not stored.
type Covered = Result<u64, LedgerError>;

/// The side that stores snapshots.
pub(super) struct CoverageSender(watch::Sender<Covered>);

impl CoverageSender {
    pub(super) fn new() -> Self {
        Self(watch::Sender::new(Ok(0)))
    }

    pub(super) fn subscribe(&self) -> Coverage {
        Coverage(self.0.subscribe())
    }

    /// A snapshot that ends with the entry `last` is durable.
    pub(super) fn stored(&self, last: Option<LogId>) {
        self.0.send_modify(|covered| *covered = Ok(last.next_index()));
    }

    pub(super) fn failed(&self, error: &LedgerError) {
        self.0.send_modify(|covered| *covered = Err(error.clone()));
    }
}

/// The side that purges the log.
#[derive(Clone)]
pub(crate) struct Coverage(watch::Receiver<Covered>);

impl Coverage {
    /// For tests of a log that has no snapshots.
    #[cfg(any(test, debug_assertions))]
    pub(super) fn unlimited() -> Self {
        Self(watch::Sender::new(Ok(u64::MAX)).subscribe())
    }

    /// Waits until a durable snapshot covers the entry `index`.
    pub(super) async fn wait_for(&mut self, index: u64) -> Result<(), LedgerError> {
        let is_settled = |covered: &Covered| match covered {
            Ok(entries) => *entries > index,
            Err(_) => true,
        };
        match self.0.wait_for(is_settled).await {
            Ok(covered) => covered.clone().map(|_| ()),
            Err(_) => Err(LedgerError::storage("the state machine stopped before it stored a snapshot")),
        }
    }

    /// Fails if a log that was purged up to the entry `purged` does not continue the stored snapshot.
    pub(super) fn check(&self, purged: u64) -> Result<(), LedgerError> {
        let covered = self.0.borrow().clone()?;
        if covered > purged { Ok(()) } else { Err(LedgerError::Incomplete { first: covered, last: purged }) }
    }
}
