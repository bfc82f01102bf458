//! Polls of one table: which partitions to list, which of them have settled, and how far the table is behind.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use skein_model::defects::{self, Defect};
use skein_model::hash::Hash256;
use skein_model::ids::MigrationId;
use skein_model::round::{Fingerprint, Partition, PartitionScope, PlanFollow, SourceListing, Writer, partition_name};
use skein_model::source::SourceColumn;
use skein_policy::Follow;

use crate::index::copied::LISTED_COMPLETELY;
use crate::index::packed::Packed;
use crate::index::{CopiedPartitions, TableIndex};

/// The partitions that a poll hands to a round, each with the fingerprint that it had for `settle`.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Settled {
    /// The partitions.
    #[serde(rename = "follow")]
    pub partitions: Vec<(Partition, Fingerprint)>,
}

/// A partition that differs from the table.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
struct Pending {
    fingerprint: Fingerprint,
    /// When a listing first showed this fingerprint.
    unchanged_since: u64,
    /// The last time at which the table is known to have been equal to it.
    behind_since: u64,
}

/// What the owner remembers between the polls of a table. It names only the partitions that differ from the table.
/// Losing it costs one complete listing and one `settle`.
#[derive(Debug, Default)]
pub struct TableWatch {
    keys: Vec<SourceColumn>,
    planned: Option<PlanFollow>,
    pending: Packed<BTreeMap<Partition, Pending>>,
    /// The source's version at the last poll, if nothing differed then.
    version: Option<String>,
    /// When the last successful poll began, milliseconds since 1970.
    pub polled_at: u64,
    /// When the last poll began that listed every partition.
    pub scanned_at: u64,
}

/// The result of a poll.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Observation {
    /// Present if a round has work.
    pub settled: Option<Settled>,
    /// Partitions that differ.
    pub behind: u32,
    /// Every change from before this time is in the table, as far as the poll listed.
    pub as_of: u64,
    /// Why the partition that has waited longest is not copied yet.
    pub waiting: Option<String>,
    /// When a waiting partition may have settled.
    pub again_at: Option<u64>,
}

/// The first time after `now` at which a table is polled. Tables are spread evenly over the interval.
#[must_use]
pub fn next_slot(id: MigrationId, every_millis: u64, now: u64) -> u64 {
    let offset = id.0.as_u64_pair().1 % every_millis;
    now + every_millis - (now + offset) % every_millis
}

impl TableWatch {
    /// Takes the index after a round.
    pub fn learn(&mut self, index: &TableIndex) {
        self.keys = index.rules.source.partition_columns().cloned().collect();
        self.planned.clone_from(&index.rules.follow);
        self.version = None;
    }

    /// The partitions that the next poll lists, and the version at which it may skip all.
    #[must_use]
    pub fn scope(&self, copied: &CopiedPartitions, follow: &Follow, now: u64) -> (PartitionScope, Option<String>) {
        if copied.count() <= LISTED_COMPLETELY || now >= self.scanned_at + follow.rescan.millis() {
            return (PartitionScope::All, self.version.clone());
        }
        let pending = self.pending.unpack();
        (copied.scope(pending.keys().chain(&copied.recent)), self.version.clone())
    }

    /// Judges a listing that began at `began` and ended at `now`. `policy` is [`skein_policy::Revision::key`], and the table was last
    /// known to be in step at `in_step_at`.
    pub fn observe(
        &mut self,
        copied: &CopiedPartitions,
        listing: &SourceListing,
        (follow, policy): (&Follow, Hash256),
        in_step_at: u64,
        (began, now): (u64, u64),
    ) -> Observation {
        let before = self.pending.unpack();
        let mut pending = BTreeMap::new();
        let last_poll = if self.polled_at > 0 { self.polled_at } else { in_step_at };
        let mut found = Observation { settled: None, behind: 0, as_of: began, waiting: None, again_at: None };
        let jobs = RunningJobs::of(listing, follow, now);
        let (mut settled, mut oldest) = (Settled::default(), u64::MAX);
        for (partition, both) in copied.differences(listing).into_iter().filter(|(one, _)| !copied.held.contains(one)) {
            let fingerprint = both.listed;
            let earlier = before.get(&partition);
            let same = earlier.filter(|earlier| earlier.fingerprint == fingerprint);
            let unchanged_since = same.map_or(now, |same| same.unchanged_since);
            // After a round has copied the state that the last poll saw, only the change since then is missing.
            let is_copied = |earlier: &&Pending| both.copied == earlier.fingerprint;
            let behind_since =
                earlier.filter(|earlier| !is_copied(earlier)).map_or(last_poll, |earlier| earlier.behind_since);
            let settles_at = unchanged_since + follow.settle.millis();
            let is_patient = now < unchanged_since + follow.max_lag_millis();
            let waits = jobs
                .hold(&partition, fingerprint, is_patient)
                .or(Some("is empty, as during an overwrite")
                    .filter(|_| is_patient && listing.emptied.contains(&partition)))
                .or(Some("has not settled").filter(|_| began < settles_at))
                .filter(|_| !listing.is_atomic && !defects::is(Defect::UnsettledPublished));
            match waits {
                None => settled.partitions.push((partition.clone(), fingerprint)),
                Some(why) => {
                    let again_at = if began < settles_at { settles_at } else { now + follow.settle.millis() };
                    found.again_at = Some(found.again_at.map_or(again_at, |other| other.min(again_at)));
                    if behind_since < oldest {
                        oldest = behind_since;
                        found.waiting = Some(format!("partition {} {why}", partition_name(&self.keys, &partition)));
                    }
                }
            }
            found.as_of = found.as_of.min(behind_since);
            pending.insert(partition, Pending { fingerprint, unchanged_since, behind_since });
        }
        let is_as_planned = self.planned.as_ref().is_some_and(|planned| planned.describes(listing, policy));
        found.behind = u32::try_from(pending.len()).unwrap_or(u32::MAX);
        found.settled = Some(settled).filter(|settled| !settled.partitions.is_empty() || !is_as_planned);
        self.version = listing.version.clone().filter(|_| pending.is_empty() && is_as_planned);
        self.pending = Packed::new(&pending);
        self.polled_at = began;
        if listing.skipped.is_empty() || listing.version.is_some() {
            self.scanned_at = began;
        }
        found
    }
}

/// The jobs that are writing a table. Signs older than `maxLag` are the litter of jobs that died.
pub(crate) struct RunningJobs<'a> {
    listing: &'a SourceListing,
    writers: Vec<&'a Writer>,
    /// A job with dynamic partitions has one `_temporary` above them, which does not name those that its finished tasks have
    /// filled. While there is one, these are the partitions with a recent file.
    maybe_filled: BTreeSet<Partition>,
}

impl<'a> RunningJobs<'a> {
    pub(crate) fn of(listing: &'a SourceListing, follow: &Follow, now: u64) -> Self {
        let is_recent = |modified_at: u64| now < modified_at + follow.max_lag_millis();
        let writers: Vec<_> = listing.writers.iter().filter(|writer| is_recent(writer.modified_at)).collect();
        let is_above_partitions = |writer: &&Writer| {
            writer.partition.is_none() && writer.path.as_ref().is_some_and(|path| path.ends_with("/_temporary"))
        };
        let mut maybe_filled = BTreeSet::new();
        if writers.iter().any(is_above_partitions) {
            let recent = listing.files.iter().filter(|file| is_recent(file.modified_nanos / 1_000_000));
            maybe_filled.extend(recent.map(|file| file.partition));
        }
        Self { listing, writers, maybe_filled }
    }

    /// Why a job keeps a partition from being copied.
    ///
    /// An overwrite deletes a partition before its job shows which one it writes. So while `is_patient`, any job of the table
    /// holds a partition that is gone, unless a metastore has dropped it.
    pub(crate) fn hold(
        &self,
        partition: &Partition,
        fingerprint: Fingerprint,
        is_patient: bool,
    ) -> Option<&'static str> {
        let listing = self.listing;
        let may_be_overwritten = fingerprint == 0 && (!listing.is_registered || listing.emptied.contains(partition));
        let is_held = self.maybe_filled.contains(partition)
            || self.writers.iter().any(|writer| match &writer.partition {
                Some(written) if partition.starts_with(written) => true,
                _ => may_be_overwritten && is_patient && writer.partition.is_none(),
            });
        (is_held && !defects::is(Defect::UnsettledPublished)).then_some("has the staging folder of a running job")
    }
}
