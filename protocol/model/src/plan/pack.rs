//! The stage that packs the rows of several writing batches into few files for each partition.
//!
//! A *unit* is a run of writing batches that share target partitions. Its packing batches follow each other in the last stage.
//! The first of them has the unit's inputs, and its result has the evidence of the writing batches.

use std::ops::Range;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Batch, Plan, Rule, StageKind};
use crate::ids::BatchId;

/// The work of a packing batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Pack {
    /// What happens to the unit's files.
    pub mode: PackMode,
    /// The unit's first batch in the stage before.
    pub first: u32,
    /// How many batches the unit has there. 0 if an earlier run has packed it.
    pub count: u32,
    /// This batch's share of the unit's output, from 0.
    pub part: u32,
    /// How many shares there are.
    pub parts: u32,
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
    /// The numbers of the unit's batches in the stage before.
    #[must_use]
    pub fn written_by(&self) -> Range<u32> {
        self.first..self.first + self.count
    }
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
        let next = self.stages.get(id.stage.0 as usize + 1).into_iter().flat_map(|stage| &stage.batches);
        let mut units = next.filter_map(|batch| batch.pack);
        units.find(|pack| pack.written_by().contains(&id.batch.0)).map_or(PackMode::Keep, |pack| pack.mode)
    }

    /// Whether a writing batch leaves the read-back to the packing stage. Figures that cannot be added up over batches need its own.
    #[must_use]
    pub fn defers_read_back(&self, id: BatchId) -> bool {
        let counts_distinct = id.stage.0 == 0 && self.rules.iter().any(|one| one.rule == Rule::DropExactDuplicates);
        let needs_own = counts_distinct || self.checks.min_max || self.checks.witness.is_some();
        !needs_own && self.pack_mode(id) != PackMode::Keep
    }
}
