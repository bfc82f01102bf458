//! The ledger: the replicated log of all facts, and the state that it folds into.
//!
//! In: proposals, blobs. Out: an index and an answer for each proposal, the current state, notices of what
//! was applied. A proposal is answered after it is durable (at a quorum; one voter is a quorum of one) and
//! applied. Holds: [`Ledger`] and [`Blobs`]. Not here: what the entries mean (any [`Fold`]), who proposes what.
//!
//! Every node has all of it: some vote, the others learn. A node that does not lead sends its proposals to the one that
//! does.

mod answering;
mod blobs;
mod boot;
mod delay;
mod envelope;
mod error;
mod format;
mod membership;
mod metrics;
mod opening;
mod peers;
mod proposals;
mod raft;
mod recovery;
mod store;
mod subscription;
#[cfg(test)]
mod tests;
mod upgrade;
mod witness;

use std::sync::Arc;

use openraft::Raft;
use skein_ledger::fold::{Fold, JobTraffic};
use skein_model::pages::Granularity;
use tokio::sync::watch;
use tokio::task::JoinSet;

use crate::env::Env;
pub use answering::{decode as decode_call, encode as encode_answer, malformed};
pub use blobs::HOLDERS;
pub use blobs::{Blobs, is_part};
pub use boot::{BOOT_FILE, Boot};
pub use delay::{ROUND_TRIP_LIMIT, SlowNetwork};
use envelope::Envelopes;
pub use error::LedgerError;
pub use format::FormatInUse;
pub use membership::{PreparedVoters, RaftView};
pub use metrics::{Latency, LatencyHistogram, LedgerMetrics, LedgerStats};
pub use peers::Peers;
use proposals::funnel::LogAppender;
pub use proposals::proposer::MAX_IN_FLIGHT;
use proposals::proposer::Proposer;
#[cfg(any(test, debug_assertions))]
pub use raft::truncation;
use raft::{Types, View};
pub use recovery::make_only_voter;
use store::Store;
pub use subscription::{Applied, Notice, Subscription};
pub use witness::Witness;

/// The ledger's name on the ledger disk.
pub const LEDGER_NAME: &str = "ledger.redb";
/// Log entries (batches) between two snapshots: replaying this many takes well under a second, and a run over
/// thousands of migrations writes a few snapshots only.
pub const SNAPSHOT_EVERY: u64 = 4096;
/// Log entries that stay when a snapshot covers them, for peers that are nearly up to date.
pub const KEPT_AFTER_SNAPSHOT: u64 = 256;

/// How a ledger is kept.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LedgerConfig {
    /// Its name on the ledger disk.
    pub name: String,
    /// The fewest log entries between two snapshots. A large state waits for more.
    pub snapshot_every: u64,
    /// Log entries that stay when a snapshot covers them.
    pub kept_after_snapshot: u64,
    /// The sizes of the pieces of documents, proposals and snapshots.
    pub granularity: Granularity,
}

impl Default for LedgerConfig {
    fn default() -> Self {
        Self {
            name: LEDGER_NAME.to_owned(),
            snapshot_every: SNAPSHOT_EVERY,
            kept_after_snapshot: KEPT_AFTER_SNAPSHOT,
            granularity: Granularity::NORMAL,
        }
    }
}

/// The ledger of one node. Clones are the same ledger. Call [`Ledger::shutdown`] when done.
#[derive(derive_more::Debug, Clone)]
#[debug("Ledger({:?})", _0.boot)]
pub struct Ledger<F: Fold>(Arc<Inner<F>>);

struct Inner<F: Fold> {
    boot: Boot,
    raft: Raft<Types<F>>,
    view: Arc<View<F>>,
    proposer: Proposer<F>,
    funnel: Arc<LogAppender<F>>,
    peers: Arc<Peers>,
    store: Store,
    blobs: Blobs,
    metrics: Arc<LedgerMetrics>,
    envelopes: Arc<Envelopes>,
    /// Dropping it ends the tasks.
    _tasks: JoinSet<()>,
}

impl<F: Fold> Ledger<F> {
    /// Opens the ledger, or founds it the first time. When this returns, everything that was ever acknowledged is
    /// in the state, and proposals are accepted. Its tasks run on the current tokio runtime.
    ///
    /// # Errors
    /// When the storage does not open or is damaged, when identity and ledger do not belong together, or when
    /// no leader is found in time.
    pub async fn open(env: &Env, config: LedgerConfig) -> Result<Self, LedgerError> {
        Self::open_watched(env, config, Peers::alone(), Vec::new()).await
    }

    /// Opens the ledger of a node that has peers. One that joined, or that has other voters beside it, is returned
    /// before it has heard of them: its state is what it had when it stopped.
    ///
    /// The `witnesses` see every applied proposal in turn, including those of earlier starts that are replayed.
    ///
    /// # Errors
    /// As for [`Ledger::open`].
    pub async fn open_watched(
        env: &Env,
        config: LedgerConfig,
        peers: Arc<Peers>,
        witnesses: Vec<Box<dyn Witness<F>>>,
    ) -> Result<Self, LedgerError> {
        Ok(Self(Arc::new(opening::open(env, config, peers, witnesses).await?)))
    }

    /// Proposes `entry` for `actor`; waits until it is durable and applied. Its index and the fold's answer.
    ///
    /// Many calls at once share commits. Once this was polled, dropping it does not take the proposal back.
    ///
    /// # Errors
    /// [`LedgerError::outcome`] says whether it may have happened all the same.
    pub async fn propose(&self, entry: F::Entry, actor: &str) -> Result<(u64, F::Answer), LedgerError> {
        self.propose_with(entry, actor, None).await
    }

    /// Like [`Self::propose`], with the traffic of the job that the entry ends.
    ///
    /// # Errors
    /// The same.
    pub async fn propose_with(
        &self,
        mut entry: F::Entry,
        actor: &str,
        traffic: Option<Box<JobTraffic>>,
    ) -> Result<(u64, F::Answer), LedgerError> {
        if !F::precedes_upgrade(&entry) {
            self.require_upgrade().await?;
        }
        F::shorten(&mut entry);
        let proposed = self.0.proposer.propose(entry, actor, self.now(), traffic).await;
        proposed.map_err(|error| error.explained_by(self.slow_network()))
    }

    /// Lets each commit wait a few milliseconds, so that more writes share its sync. That pays only while other work keeps the cores busy.
    pub fn delay_commits(&self, delays: bool) {
        self.0.store.delay_commits(delays);
    }

    /// How long the running write has waited for the disk. Zero if none runs.
    pub fn write_pending_for(&self) -> std::time::Duration {
        self.0.store.write_pending_for()
    }

    /// The last value given to [`Self::delay_commits`].
    pub fn delays_commits(&self) -> bool {
        self.0.store.delays_commits()
    }

    /// Looks at the state. Nothing is applied meanwhile: look, take what you need, and return; do not call the ledger
    /// from within.
    pub fn read<R>(&self, look: impl FnOnce(&F) -> R) -> R {
        self.0.view.read(|_, state| look(state))
    }

    /// Looks at the state together with the index of the last proposal in it.
    pub fn read_at<R>(&self, look: impl FnOnce(u64, &F) -> R) -> R {
        self.0.view.read(look)
    }

    /// Looks at the state after making sure that it has everything that was acknowledged anywhere before this call
    /// (ReadIndex).
    ///
    /// # Errors
    /// When there is no leader with a quorum, or this node does not get there in time.
    pub async fn read_current<R>(&self, look: impl FnOnce(u64, &F) -> R) -> Result<R, LedgerError> {
        self.catch_up().await?;
        Ok(self.read_at(look))
    }

    /// Follows the index of the last applied proposal; 0 before the first.
    #[must_use]
    pub fn watch(&self) -> watch::Receiver<u64> {
        self.0.view.index()
    }

    /// Follows the applied proposals themselves, from now on. Meant for one listener that wakes whom it
    /// concerns, not for one listener a migration.
    #[must_use]
    pub fn subscribe(&self) -> Subscription<F> {
        self.0.view.notices().subscribe()
    }

    /// The blobs that belong to this ledger.
    #[must_use]
    pub fn blobs(&self) -> &Blobs {
        &self.0.blobs
    }

    /// Who this node is, and which start this is.
    #[must_use]
    pub fn boot(&self) -> &Boot {
        &self.0.boot
    }

    /// The fleet's time in milliseconds since 1970. It is the same on all nodes, whatever their wall clocks say.
    #[must_use]
    pub fn now(&self) -> u64 {
        self.0.envelopes.now()
    }

    /// Stops the ledger with [`LedgerError::OutdatedCopy`], now and at every later start.
    pub fn mark_outdated(&self) {
        self.0.envelopes.mark_outdated();
    }

    /// Counters since it was opened.
    #[must_use]
    pub fn metrics(&self) -> &LedgerMetrics {
        &self.0.metrics
    }

    /// Waits until the ledger stops, and says why: it was shut down, or its storage failed. After a failure the
    /// node must open it anew.
    pub async fn stopped(&self) -> LedgerError {
        tokio::select! {
            biased;
            error = self.raft_stopped() => error,
            // The log need not have noticed: blobs are written past it.
            error = self.0.store.broken() => error,
            error = self.0.envelopes.outdated() => error,
        }
    }

    async fn raft_stopped(&self) -> LedgerError {
        let mut metrics = self.0.raft.metrics();
        loop {
            if let Err(fatal) = &metrics.borrow_and_update().running_state {
                return fatal.clone().into();
            }
            if metrics.changed().await.is_err() {
                return LedgerError::Stopping;
            }
        }
    }

    /// Refuses further proposals, finishes those under way, and closes the storage.
    ///
    /// # Errors
    /// When the storage did not close cleanly; what was acknowledged is durable all the same.
    pub async fn shutdown(&self) -> Result<(), LedgerError> {
        self.0.proposer.stop().await;
        self.0.funnel.stop().await;
        self.0.raft.shutdown().await.map_err(LedgerError::storage)?;
        self.0.store.close().await
    }
}
