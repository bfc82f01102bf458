//! What a ledger counts: commits, syncs, latencies, batch sizes. Belongs to one ledger; nothing is static.
//!
//! In: events of the writer, the proposer and the storage. Out: [`LedgerStats`], a copy at one moment.

use std::time::Duration;

use hdrhistogram::Histogram;
use parking_lot::Mutex;

/// Latencies are kept to two digits: enough to see a disk that got slower, 20 KB a histogram.
const DIGITS: u8 = 2;
/// Longest latency that is told apart, in microseconds: a day.
const LONGEST_MICROS: u64 = 86_400_000_000;

/// Counters of one ledger since it was opened.
#[derive(derive_more::Debug, Default)]
#[debug("{:?}", self.stats())]
pub struct LedgerMetrics(Mutex<Counters>);

#[derive(Default)]
struct Counters {
    /// Its latencies are not kept here, but computed from the histograms.
    stats: LedgerStats,
    sync: LatencyHistogram,
    commit: LatencyHistogram,
    propose: LatencyHistogram,
}

/// A latency's distribution, in microseconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Latency {
    /// Measurements.
    pub count: u64,
    /// Half are shorter.
    pub p50_micros: u64,
    /// 99 of 100 are shorter.
    pub p99_micros: u64,
    /// The longest.
    pub max_micros: u64,
}

/// The counters of a ledger at one moment.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct LedgerStats {
    /// fsync calls of the storage, whatever for.
    pub syncs: u64,
    /// Bytes written to the storage.
    pub written_bytes: u64,
    /// Durable commits.
    pub commits: u64,
    /// Writes (appends, blobs, votes, purges, snapshots) that these commits carried.
    pub commit_writes: u64,
    /// Log entries that this node proposed; each is a batch of proposals.
    pub batches: u64,
    /// Proposals that this node made and that were answered.
    pub proposals: u64,
    /// Answers that were given a second time.
    pub repeated: u64,
    /// Batches that were proposed again because their outcome was unknown.
    pub retries: u64,
    /// Snapshots written.
    pub snapshots: u64,
    /// One fsync.
    pub sync: Latency,
    /// One durable commit.
    pub commit: Latency,
    /// From proposing to the answer.
    pub propose: Latency,
}

impl LedgerMetrics {
    /// The counters now.
    #[must_use]
    pub fn stats(&self) -> LedgerStats {
        let counters = self.0.lock();
        LedgerStats {
            sync: counters.sync.summary(),
            commit: counters.commit.summary(),
            propose: counters.propose.summary(),
            ..counters.stats
        }
    }

    pub(crate) fn synced(&self, took: Duration) {
        let mut counters = self.0.lock();
        counters.stats.syncs += 1;
        counters.sync.record(took);
    }

    pub(crate) fn wrote(&self, bytes: usize) {
        self.0.lock().stats.written_bytes += bytes as u64;
    }

    pub(crate) fn committed(&self, writes: usize, took: Duration) {
        let mut counters = self.0.lock();
        counters.stats.commits += 1;
        counters.stats.commit_writes += writes as u64;
        counters.commit.record(took);
    }

    pub(crate) fn batch(&self) {
        self.0.lock().stats.batches += 1;
    }

    pub(crate) fn retried(&self) {
        self.0.lock().stats.retries += 1;
    }

    pub(crate) fn snapshot(&self) {
        self.0.lock().stats.snapshots += 1;
    }

    pub(crate) fn answered(&self, repeated: bool, took: Duration) {
        let mut counters = self.0.lock();
        counters.stats.proposals += 1;
        counters.stats.repeated += u64::from(repeated);
        counters.propose.record(took);
    }
}

/// Collects durations for a [`Latency`].
pub struct LatencyHistogram(Histogram<u64>);

impl Default for LatencyHistogram {
    fn default() -> Self {
        Self(Histogram::new_with_bounds(1, LONGEST_MICROS, DIGITS).expect("the bounds are valid"))
    }
}

impl LatencyHistogram {
    /// Adds one measurement.
    pub fn record(&mut self, took: Duration) {
        self.0.saturating_record(u64::try_from(took.as_micros()).unwrap_or(u64::MAX));
    }

    /// The distribution of the measurements so far.
    #[must_use]
    pub fn summary(&self) -> Latency {
        Latency {
            count: self.0.len(),
            p50_micros: self.0.value_at_quantile(0.5),
            p99_micros: self.0.value_at_quantile(0.99),
            max_micros: self.0.max(),
        }
    }
}
