//! The stage that packs the rows of several writing batches into few files for each partition.
//!
//! A *unit* is a run of writing batches that share target partitions. Its packing batches follow each other in the last stage.
//! The first of them has the unit's inputs, and its result has the evidence of the writing batches.
//!
//! A large unit has merging stages in between. Each turns groups of sorted runs into *sequences*: files that follow each other in
//! key order. The next stage orders the files of several sequences by their first keys, and divides them into *windows*. A batch
//! reads only the files that overlap its window. The packing batches of such a unit share the evidence of its writing batches.

use std::collections::BTreeMap;
use std::ops::Range;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Batch, BatchKind, Plan, Reads, Rule, StageKind};
use crate::ids::{BatchId, BatchNo, StageNo};

/// The work of a packing or merging batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Pack {
    /// What happens to the unit's files.
    pub mode: PackMode,
    /// The unit's first batch in the writing stage.
    pub first: u32,
    /// How many batches the unit has there. 0 if an earlier run has packed it.
    pub count: u32,
    /// This batch's share of the unit's output, from 0.
    pub part: u32,
    /// How many shares there are.
    pub parts: u32,
    /// Present if it reads merged sequences: the number of their windows, which is at most `parts`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub windows: Option<u32>,
}

/// What happens to the files of a unit.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum PackMode {
    /// They are the table's files as they are.
    Keep,
    /// Their row groups are copied into larger files, without being decoded.
    Concatenate,
    /// They hold runs of rows, sorted by partition and sort order, which are merged and encoded.
    Regroup,
}

impl Pack {
    /// The numbers of the unit's batches in the writing stage.
    #[must_use]
    pub fn written_by(&self) -> Range<u32> {
        self.first..self.first + self.count
    }

    /// The writing batches whose evidence is in the result of this packing batch.
    #[must_use]
    pub fn carried(&self) -> Range<u32> {
        match self.windows {
            Some(_) => {
                let share = even_share(self.count, self.part, self.parts);
                self.first + share.start..self.first + share.end
            }
            None if self.part == 0 => self.written_by(),
            None => self.first..self.first,
        }
    }

    /// The batch's window, if it reads merged sequences.
    #[must_use]
    pub fn window(&self) -> Option<MergeWindow> {
        let of = self.windows?;
        let number = ((u64::from(self.part) + 1) * u64::from(of) - 1) / u64::from(self.parts);
        let number = u32::try_from(number).expect("less than the number of windows");
        let parts = even_share(self.parts, number, of);
        Some(MergeWindow { number, of, part: self.part - parts.start, parts: parts.end - parts.start })
    }
}

/// A range of keys that some batches divide among themselves.
///
/// It begins with the first row of the first file that these batches get. Unless it is the last window, it ends before the first row
/// of the last file that they get.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct MergeWindow {
    /// Its position, from 0.
    pub number: u32,
    /// The number of windows.
    pub of: u32,
    /// The batch's share of it, from 0.
    pub part: u32,
    /// The number of its batches.
    pub parts: u32,
}

impl MergeWindow {
    /// Whether it has the greatest keys.
    #[must_use]
    pub fn is_last(self) -> bool {
        self.number + 1 == self.of
    }
}

/// Share `number` of `0..count`, divided into `shares`. The last share is empty only if `count` is 0.
#[must_use]
pub fn even_share(count: u32, number: u32, shares: u32) -> Range<u32> {
    let start =
        |number: u32| u32::try_from(u64::from(count) * u64::from(number) / u64::from(shares)).expect("at most `count`");
    start(number)..start(number + 1)
}

impl Batch {
    /// Whether it only adds files to the unit of the batch before it.
    #[must_use]
    pub fn continues_unit(&self) -> bool {
        self.pack.is_some_and(|pack| pack.part > 0)
    }
}

impl Plan {
    /// Whether its last stage packs.
    #[must_use]
    pub fn packs(&self) -> bool {
        self.stages.last().is_some_and(|stage| stage.kind == StageKind::Pack)
    }

    /// The batches of the stage that writes the source's rows.
    #[must_use]
    pub fn writing_batches(&self) -> &[Batch] {
        let stage = self.stages.iter().rev().find(|stage| stage.kind == StageKind::Write);
        stage.map_or(&[], |stage| &stage.batches)
    }

    /// What happens later to the files of a batch.
    #[must_use]
    pub fn pack_mode(&self, id: BatchId) -> PackMode {
        if let Some(only) = &self.only_batch {
            return only.pack_mode;
        }
        let Some(last) = self.stages.last().filter(|_| self.packs() && self.writing_stage() == Some(id.stage)) else {
            return PackMode::Keep;
        };
        // Units are in the order of their writing batches. Those of an earlier run come last, and have none.
        let is_before = |pack: Pack| pack.count > 0 && pack.written_by().end <= id.batch.0;
        let position = last.batches.partition_point(|batch| batch.pack.is_some_and(is_before));
        match last.batches.get(position).and_then(|batch| batch.pack) {
            Some(pack) if pack.written_by().contains(&id.batch.0) => pack.mode,
            _ => PackMode::Keep,
        }
    }

    /// The stage that writes the source's rows.
    #[must_use]
    pub fn writing_stage(&self) -> Option<StageNo> {
        let position = self.stages.iter().rposition(|stage| stage.kind == StageKind::Write)?;
        u32::try_from(position).ok().map(StageNo)
    }

    /// The batches whose files the batch `id` needs. If it has a [window](Pack::window), it needs only some of them.
    #[must_use]
    pub fn reads_of(&self, id: BatchId) -> Option<Reads> {
        let batch = self.batch(id)?;
        if batch.reads.is_some() {
            return batch.reads;
        }
        if let Some(Pack { first, count, .. }) = batch.pack {
            return Some(Reads { stage: self.writing_stage()?.0, first, count });
        }
        let stage = id.stage.0.checked_sub(1)?;
        let before = &self.stage(StageNo(stage))?.batches;
        let is_shuffled = before.first().is_some_and(|batch| batch.sends.is_some());
        if is_shuffled || self.batch_kind(id).is_some_and(BatchKind::is_table_side) {
            return None;
        }
        Some(Reads { stage, first: 0, count: u32::try_from(before.len()).expect("plans count in 32 bits") })
    }

    /// The names of some batches.
    #[must_use]
    pub fn batches_in(&self, reads: Reads) -> Vec<BatchId> {
        let length = self.stage(StageNo(reads.stage)).map_or(0, |stage| stage.batches.len());
        let length = u32::try_from(length).expect("plans count in 32 bits");
        let name = |position: u32| match position.checked_sub(length) {
            None => BatchId { stage: StageNo(reads.stage), batch: BatchNo(position) },
            Some(beyond) => BatchId { stage: StageNo(reads.stage + 1), batch: BatchNo(beyond) },
        };
        (reads.first..reads.first + reads.count).map(name).collect()
    }

    /// Whether a writing batch leaves the read-back to the packing stage. Figures that cannot be added up over batches need its own.
    #[must_use]
    pub fn defers_read_back(&self, id: BatchId) -> bool {
        let counts_distinct = id.stage.0 == 0 && self.rules.iter().any(|one| one.rule == Rule::DropExactDuplicates);
        let needs_own = counts_distinct || self.checks.min_max || self.checks.witness.is_some();
        !needs_own && self.pack_mode(id) != PackMode::Keep
    }
}

/// Divides `items`, in their order, into as many bins of about equal size as come nearest to `bin_bytes` each.
pub fn equal_bins<T>(items: Vec<T>, bytes_of: impl Fn(&T) -> u64, bin_bytes: u64) -> Vec<Vec<T>> {
    let bytes: u64 = items.iter().map(&bytes_of).sum();
    let count = ((bytes + bin_bytes / 4) / bin_bytes.max(1)).max(1);
    let mut bins: BTreeMap<u64, Vec<T>> = BTreeMap::new();
    let mut before = 0;
    for item in items {
        let own = bytes_of(&item);
        bins.entry((before + own / 2) / bytes.div_ceil(count).max(1)).or_default().push(item);
        before += own;
    }
    bins.into_values().collect()
}
