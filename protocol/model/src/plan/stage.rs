//! The stages and batches of a plan.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::pack;
use crate::hash::Hash256;

/// One stage of a plan.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Stage {
    /// The kind of its batches.
    pub kind: StageKind,
    /// Its batches.
    pub batches: Vec<Batch>,
}

/// The kind of a stage's batches.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", tag = "kind")]
pub enum StageKind {
    /// Reads source files and writes staged data files. Rules are applied within the batch; rows that an
    /// earlier stage found to lose are left out.
    Write,
    /// Reads source files and writes each row's identity (key, order, row128, file, row) into files by range of the key's hash.
    Identify {
        /// Number of ranges.
        ranges: u32,
    },
    /// Reads the identities of one range and writes which rows lose.
    Resolve,
    /// Reads the keys of the existing target's files, and writes the identities of rows whose key the source has too.
    Match {
        /// Number of ranges.
        ranges: u32,
    },
    /// Makes few large files of those that the writing stage has staged. See [`pack`].
    Pack,
    /// Rewrites small data files of the published table.
    Compact,
    /// Passes identities or duplicate rows on, so that no batch of the next stage reads a file of every batch before. See [`Sends`].
    Shuffle,
    /// Merges sorted runs into longer ones, where a unit has too many for one packing batch. See [`pack`].
    Merge,
}

/// The unit of work and of validation.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Batch {
    /// The files and row groups to read; empty for `Resolve`.
    pub inputs: Vec<BatchInput>,
    /// In a plan with `filePages`: how many consecutive files each input stands for. Absent if each is one file.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub input_counts: Vec<u32>,
    /// The range of the key's hash (for `Resolve`), or the section that it reads (for `Shuffle`).
    #[serialize_always]
    pub range: Option<u32>,
    /// Rows by the footers, where they tell.
    #[serialize_always]
    pub rows: Option<u64>,
    /// Bytes of the inputs.
    pub bytes: u64,
    /// Present in a batch that packs or merges.
    pub pack: Option<pack::Pack>,
    /// The batches whose files it reads, if they are shuffled or merged.
    pub reads: Option<Reads>,
    /// Present if it writes a file of a shuffle.
    pub sends: Option<Sends>,
}

/// Consecutive batches of an earlier stage. Those beyond its end are the first of the stage after it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Reads {
    /// The stage, from 0.
    pub stage: u32,
    /// The first batch.
    pub first: u32,
    /// The number of batches.
    pub count: u32,
}

/// A batch's file in a shuffle, which takes records from *senders* to *receivers*: identities to the resolving batches, or duplicate
/// rows to the writing batches. The file has sections, and each batch of the next stage reads one of them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Sends {
    /// The number of consecutive receivers that share a section.
    pub width: u32,
    /// The first sender whose records are in the file.
    pub first: u32,
    /// The sender after the last such one.
    pub end: u32,
    /// The number of all senders.
    pub senders: u32,
    /// In a batch that identifies rows: the writing batch that must learn which of them are duplicates.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub writer: Option<u32>,
}

/// A source file, or some of its row groups.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct BatchInput {
    /// Position in the source's list of files. Those of an upsert's target follow the source's.
    pub file: u32,
    /// First row group and number of row groups; absent for the whole file.
    pub row_groups: Option<(u32, u32)>,
}

/// Totals of a finished batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct BatchTotals {
    /// Rows as read.
    pub rows_in: u64,
    /// Rows removed by rules.
    pub rows_removed: u64,
    /// Rows written.
    pub rows_out: u64,
    /// Bytes written.
    pub bytes_out: u64,
    /// Files written.
    pub files: u32,
}

/// A batch of a new plan's last stage that an earlier run has done: its number, result and totals.
pub type KeptBatch = (u32, Hash256, BatchTotals);
