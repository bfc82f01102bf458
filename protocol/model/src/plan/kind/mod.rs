//! The kind of a plan and of each of its batches.
//!
//! A stored plan has no field for either, because a new field would change its hash. Both follow from the optional parts that
//! the plan has, and this module is the only place that derives them.

#[cfg(test)]
mod tests;

use super::comparison::PlannedComparison;
use super::{Batch, Plan, StageKind};
use crate::ids::{BatchId, BatchNo};
use crate::round::{FileBin, FileGroup, PlannedRound, PlannedVerification};

/// The purpose of a plan, with the parts that only a plan of this kind has.
///
/// The [strategy](super::StrategyKind) is independent of it: both a first copy and a round can merge tables or adopt files.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PlanKind<'a> {
    /// Round 0, which creates the target or makes the first change to an existing table.
    FirstCopy,
    /// Reads a large text table for its column types, and is then replaced by the real plan.
    Inference {
        /// The engine's settings.
        settings: &'a str,
    },
    /// Compares the source with a table that any tool has made, and commits nothing.
    Comparison(&'a PlannedComparison),
    /// Copies source partitions into the published table. Syncs, repairs, detachments and copies of late writes are all planned
    /// like this.
    Update(&'a PlannedRound),
    /// Puts the files of earlier rounds back. It has no batches.
    Rollback {
        /// The round that does it.
        round: &'a PlannedRound,
        /// The groups of files that return.
        restored: &'a [FileGroup],
    },
    /// Rewrites small files of the published table, and reads no source.
    Compaction {
        /// The round that does it.
        round: &'a PlannedRound,
        /// For each batch, the sets of files that become one file each.
        bins: &'a [Vec<FileBin>],
    },
    /// Compares the published table with its source, and commits nothing.
    Verification {
        /// The round that does it.
        round: &'a PlannedRound,
        /// The files that it reads, and the changes that were known when it was planned.
        planned: &'a PlannedVerification,
    },
}

impl PlanKind<'_> {
    /// Whether the plan is about a table that its migration has already published.
    #[must_use]
    pub fn is_round(self) -> bool {
        match self {
            Self::FirstCopy | Self::Inference { .. } | Self::Comparison(_) => false,
            Self::Update(_) | Self::Rollback { .. } | Self::Compaction { .. } | Self::Verification { .. } => true,
        }
    }

    /// Whether its batches only read rows, so that it ends without a commit.
    #[must_use]
    pub fn is_read_only(self) -> bool {
        match self {
            Self::Inference { .. } | Self::Comparison(_) | Self::Verification { .. } => true,
            Self::FirstCopy | Self::Update(_) | Self::Rollback { .. } | Self::Compaction { .. } => false,
        }
    }
}

/// The work of one batch.
///
/// This is finer than [`StageKind`]: the batches of a writing stage may write, adopt, rewrite or compare.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BatchKind<'a> {
    /// Summarises the values of text files, for the inference of types.
    Infer {
        /// The engine's settings.
        settings: &'a str,
    },
    /// Writes the identities of source rows, so that duplicates can be found across batches.
    Identify {
        /// The number of key ranges that the identities are divided into.
        ranges: u32,
    },
    /// Writes the identities of those rows of an upsert's target whose keys the source has too.
    Match {
        /// The number of key ranges that the identities are divided into.
        ranges: u32,
    },
    /// Decides which rows of one key range are duplicates.
    Resolve,
    /// Passes one section of some files of a shuffle on, in finer sections.
    Shuffle,
    /// Merges one range of keys of sorted runs into a single run.
    Merge,
    /// Copies source rows into new data files.
    Write,
    /// Reads source files to prove that they can become data files where they are. If one cannot, the batch is copied.
    Adopt,
    /// Copies files of an upsert's target without the rows that the source replaces.
    Rewrite,
    /// Makes a few large files of those that the writing stage has staged.
    Pack,
    /// Rewrites small data files of the published table.
    Compact,
    /// Sums the rows of one side of a verification or a comparison, and writes nothing.
    Compare(ComparedSide<'a>),
}

/// The rows that a batch of a verification or a comparison reads.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ComparedSide<'a> {
    /// Source files, under the plan's rules.
    Source,
    /// Data files that Skein has published.
    Published {
        /// The verification's round.
        round: &'a PlannedRound,
        /// The verification.
        planned: &'a PlannedVerification,
        /// Their position in [`PlannedVerification::files`].
        chunk: u32,
    },
    /// Some files of a table that any tool has made.
    Table(&'a PlannedComparison),
    /// The whole of that table, to run the policy's checks.
    Checks(&'a PlannedComparison),
}

impl BatchKind<'_> {
    /// Whether it reads the table's side of a verification or a comparison.
    #[must_use]
    pub fn is_table_side(self) -> bool {
        matches!(self, Self::Compare(side) if side != ComparedSide::Source)
    }
}

impl Plan {
    /// The plan's purpose. The planners never set more than one of the parts that decide it.
    #[must_use]
    pub fn kind(&self) -> PlanKind<'_> {
        if let Some(settings) = &self.inference {
            return PlanKind::Inference { settings };
        }
        if let Some(planned) = &self.comparison {
            return PlanKind::Comparison(planned);
        }
        let Some(round) = self.round() else { return PlanKind::FirstCopy };
        if let Some(planned) = &round.verification {
            PlanKind::Verification { round, planned }
        } else if let Some(restored) = &round.restored {
            PlanKind::Rollback { round, restored }
        } else if let Some(bins) = &round.compaction {
            PlanKind::Compaction { round, bins }
        } else {
            PlanKind::Update(round)
        }
    }

    /// The work of the batch named `id`, or `None` if the plan has no such batch.
    #[must_use]
    pub fn batch_kind(&self, id: BatchId) -> Option<BatchKind<'_>> {
        Some(self.kind_in_stage(self.stage(id.stage)?.kind, id.batch, self.batch(id)?))
    }

    /// The work of each batch of the last stage, in the order of their results.
    pub fn last_batch_kinds(&self) -> impl Iterator<Item = BatchKind<'_>> {
        self.stages.last().into_iter().flat_map(move |stage| {
            let numbered = (0..).map(BatchNo).zip(&stage.batches);
            numbered.map(move |(number, batch)| self.kind_in_stage(stage.kind, number, batch))
        })
    }

    fn kind_in_stage(&self, stage: StageKind, number: BatchNo, batch: &Batch) -> BatchKind<'_> {
        match stage {
            StageKind::Identify { ranges } => BatchKind::Identify { ranges },
            StageKind::Match { ranges } => BatchKind::Match { ranges },
            StageKind::Resolve => BatchKind::Resolve,
            StageKind::Shuffle => BatchKind::Shuffle,
            StageKind::Merge => BatchKind::Merge,
            StageKind::Pack => BatchKind::Pack,
            StageKind::Compact => BatchKind::Compact,
            StageKind::Write => self.kind_in_writing_stage(number, batch),
        }
    }

    fn kind_in_writing_stage(&self, number: BatchNo, batch: &Batch) -> BatchKind<'_> {
        match self.kind() {
            PlanKind::Inference { settings } => BatchKind::Infer { settings },
            PlanKind::Comparison(planned) => BatchKind::Compare(match batch.range {
                Some(_) => ComparedSide::Checks(planned),
                None if self.reads_target(batch) => ComparedSide::Table(planned),
                None => ComparedSide::Source,
            }),
            PlanKind::Verification { round, planned } => BatchKind::Compare(match batch.range {
                Some(chunk) => ComparedSide::Published { round, planned, chunk },
                None => ComparedSide::Source,
            }),
            PlanKind::FirstCopy | PlanKind::Update(_) | PlanKind::Rollback { .. } | PlanKind::Compaction { .. } => {
                if self.reads_target(batch) {
                    BatchKind::Rewrite
                } else if self.strategy.adopts(number) {
                    BatchKind::Adopt
                } else {
                    BatchKind::Write
                }
            }
        }
    }
}
