//! Holds all work back until the ledger has the newest format, so that no other code has to ask for the format.
//!
//! The fold raises the format with the entry after which every member reads it. Until then, the nodes only replicate the log and keep
//! the list of members, in the earlier format.

use std::time::Duration;

use skein_ledger::fold::Fold;
use skein_wire::Format;
use tokio::time::timeout;

use super::{Ledger, LedgerError};

/// A node that has just started learns the fleet's format within this time.
const PATIENCE: Duration = Duration::from_secs(10);

impl<F: Fold> Ledger<F> {
    /// Whether the fleet has the newest format. This takes no lock, so it may be called within [`Self::read`].
    #[must_use]
    pub fn is_upgraded(&self) -> bool {
        self.0.peers.format().get() >= Format::NEWEST
    }

    /// Waits until the fleet has the newest format.
    pub async fn upgraded(&self) {
        // The wait cannot fail, because the sender lives as long as the ledger.
        drop(self.watch().wait_for(|_| self.is_upgraded()).await);
    }

    /// Waits a short time for the newest format.
    ///
    /// # Errors
    /// When it does not come. The error names the members that hold it back.
    pub async fn require_upgrade(&self) -> Result<(), LedgerError> {
        // Boxed, because the future of every job would have room for the wait.
        if self.is_upgraded() || Box::pin(timeout(PATIENCE, self.upgraded())).await.is_ok() {
            return Ok(());
        }
        Err(match self.read(F::pending_upgrade) {
            Some(why) => LedgerError::UpgradePending { why },
            None => LedgerError::unavailable("this node has not caught up with its fleet yet"),
        })
    }
}
