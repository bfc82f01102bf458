//! What a node counts, and Prometheus' text over it. Belongs to one node; nothing is static.
//!
//! In: events of the actors and the API. Out: [`NodeStats`], a copy at one moment; text (`prometheus`).
//! Not here: what the ledger counts (`ledger::metrics`).

pub mod prometheus;

use std::time::Duration;

use parking_lot::Mutex;
use skein_node_cluster::ledger::{Latency, LatencyHistogram};

/// Counters of one node since it started.
#[derive(derive_more::Debug, Default)]
#[debug("{:?}", self.stats())]
pub struct Metrics(Mutex<Counters>);

#[derive(Default)]
struct Counters {
    stats: NodeStats,
    batch: LatencyHistogram,
    work: LatencyHistogram,
    request: LatencyHistogram,
}

/// The counters of a node at one moment.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct NodeStats {
    /// Slots in use.
    pub slots_busy: u64,
    /// Preparations that run.
    pub preparations: u64,
    /// Batches handed out.
    pub batches_started: u64,
    /// Batches that came to their end, whatever the evidence said.
    pub batches_ended: u64,
    /// Batches that failed.
    pub batches_failed: u64,
    /// Hand-outs of batches that had failed before.
    pub batch_retries: u64,
    /// Other work (preparation, validation, publication, withdrawal, collection) that was begun.
    pub work_started: u64,
    /// Other work that failed.
    pub work_failed: u64,
    /// Work that was ended from outside, by a pause, a cancellation or a difference elsewhere.
    pub aborted: u64,
    /// Differences that were found.
    pub differences: u64,
    /// Actors of migrations that died and were built again.
    pub migration_restarts: u64,
    /// Dispatchers that died and were built again.
    pub dispatcher_restarts: u64,
    /// Effects that were not begun because the node had no session.
    pub effects_refused: u64,
    /// Entries that the ledger refused because another owner had taken over.
    pub stale_entries: u64,
    /// Times that this node began to lead.
    pub elections_won: u64,
    /// Sessions of other nodes that this node ended while it led.
    pub sessions_expired: u64,
    /// Changes of the voters that this node made while it led.
    pub voter_changes: u64,
    /// Times that this node asked another for work.
    pub steals_asked: u64,
    /// Times that it got some.
    pub steals_won: u64,
    /// Migrations that it got.
    pub migrations_stolen: u64,
    /// Migrations that it gave to others.
    pub migrations_given: u64,
    /// Batches that it handed to others.
    pub batches_lent: u64,
    /// Batches that it ran for others.
    pub batches_borrowed: u64,
    /// Documents that it fetched because it votes and lacked them.
    pub documents_fetched: u64,
    /// Documents of old rounds that were removed.
    pub documents_removed: u64,
    /// Polls of followed tables.
    pub polls: u64,
    /// Those of them that failed.
    pub polls_failed: u64,
    /// Connections that are left alone because they failed again and again.
    pub connections_resting: u64,
    /// Calls of the API that were answered with success.
    pub requests_good: u64,
    /// Calls that were refused: the caller's mistake.
    pub requests_refused: u64,
    /// Calls that failed: the node's.
    pub requests_failed: u64,
    /// One batch, from its start to its end.
    pub batch: Latency,
    /// One piece of other work.
    pub work: Latency,
    /// One call of the API, up to its answer's head.
    pub request: Latency,
}

impl Metrics {
    /// The counters now.
    #[must_use]
    pub fn stats(&self) -> NodeStats {
        let counters = self.0.lock();
        NodeStats {
            batch: counters.batch.summary(),
            work: counters.work.summary(),
            request: counters.request.summary(),
            ..counters.stats
        }
    }

    /// Changes counters.
    pub fn count(&self, change: impl FnOnce(&mut NodeStats)) {
        change(&mut self.0.lock().stats);
    }

    /// Records the duration of a batch.
    pub fn batch_took(&self, time: Duration) {
        self.0.lock().batch.record(time);
    }

    /// Records the duration of any other job.
    pub fn work_took(&self, time: Duration) {
        self.0.lock().work.record(time);
    }

    /// Records the duration of one API request.
    pub fn request_took(&self, time: Duration) {
        self.0.lock().request.record(time);
    }
}
