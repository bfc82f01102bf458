//! Where the ledger keeps the audit log: the newest records in the state, older ones in blobs.
//!
//! The leader writes the oldest records into a blob and then proposes that the state forgets them (`node/runtime/src/fleet/sealing.rs`).
//! `apply` computes the blob's name itself, so nothing is forgotten that is not in there. A blob of 4,096 records costs the state
//! some eighty bytes: ten changes a minute are a megabyte after ten years.

use serde::{Deserialize, Serialize};
use skein_model::hash::Hash256;

use super::{Head, Record};

/// Records that are written into one blob: a megabyte or two.
pub const SEALED_AT_ONCE: usize = 4096;
/// Newer records that stay in the state all the same: people look at those first.
pub const KEPT: usize = 1024;
/// With more records that cannot be written into blobs, nobody changes anything more: none is ever dropped. It is the work of hours
/// of a busy script; the leader needs a second for it.
pub const MOST: usize = 100_000;
/// So many names of tables or partitions take about the room of one record.
const NAMES_PER_RECORD: usize = 8;

/// Records that lie in a blob, as a JSON array in canonical form.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sealed {
    /// The sequence number of the first.
    pub first: u64,
    /// The last.
    pub last: Head,
    /// The earliest time in it, milliseconds since 1970.
    pub earliest: u64,
    /// The latest.
    pub latest: u64,
    /// The blob.
    pub blob: Hash256,
}

/// The audit log as the state has it.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct AuditLog {
    /// Blobs with the oldest records, in their order.
    sealed: Vec<Sealed>,
    /// The records after those.
    recent: Vec<Record>,
}

impl AuditLog {
    /// The newest record's place.
    #[must_use]
    pub fn head(&self) -> Head {
        let sealed = || self.sealed.last().map(|sealed| sealed.last);
        self.recent.last().map(Record::head).or_else(sealed).unwrap_or_default()
    }

    /// Blobs with the oldest records, in their order.
    #[must_use]
    pub fn sealed(&self) -> &[Sealed] {
        &self.sealed
    }

    /// The records that are in no blob yet, the oldest first.
    #[must_use]
    pub fn recent(&self) -> &[Record] {
        &self.recent
    }

    /// The records that should be written into a blob, if it is time. A record with thousands of names counts as many.
    #[must_use]
    pub fn due(&self) -> Option<&[Record]> {
        let mut size = 0;
        let mut count = 0;
        for record in &self.recent {
            count += usize::from(size < SEALED_AT_ONCE);
            size += 1 + (record.tables.len() + record.partitions.len()) / NAMES_PER_RECORD;
        }
        (size >= SEALED_AT_ONCE + KEPT).then(|| &self.recent[..count])
    }

    /// For tests that need many.
    #[cfg(test)]
    pub(crate) fn doctor(&mut self) -> &mut Vec<Record> {
        &mut self.recent
    }

    /// Links a record to the newest one.
    pub(crate) fn append(&mut self, record: Record) {
        self.recent.push(record.linked(self.head()));
    }

    /// Forgets the records up to `last`, which are in a blob. Whether they were here and are in there.
    pub(crate) fn seal(&mut self, last: u64, blob: Hash256) -> bool {
        let Some(at) = self.recent.iter().position(|record| record.sequence == last) else { return false };
        let records = &self.recent[..=at];
        if Hash256::of_document(&records).ok() != Some(blob) {
            return false;
        }
        let times = || records.iter().map(|record| record.at_millis);
        self.sealed.push(Sealed {
            first: records[0].sequence,
            last: records[at].head(),
            earliest: times().min().unwrap_or_default(),
            latest: times().max().unwrap_or_default(),
            blob,
        });
        self.recent.drain(..=at);
        true
    }
}
