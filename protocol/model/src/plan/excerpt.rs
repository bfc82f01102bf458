//! The part of a paged plan that one batch needs. Files and batches keep their numbers, by which stages name each other's results.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::PlanSource;
use crate::ids::BatchId;
use crate::pages::PageRef;
use crate::plan::change::PlannedChange;
use crate::plan::comparison::PlannedComparison;
use crate::plan::pack::PackMode;
use crate::plan::{Batch, BatchKind, ComparedSide, Plan, Stage, StageKind};
use crate::round::{PlanFollow, PlannedRound, PlannedVerification};
use crate::source::{AcidSnapshot, DeltaFormat, DescribedBy, IcebergFormat, LoadedPages, OtherFormat, SourceFormat};

/// Most files of an upsert's target that every resolving batch gets. It needs them only to name one in an error.
const MAX_NAMED_FILES: usize = 4096;

/// The batch that an excerpt is for, and what it must know of the others.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OnlyBatch {
    pub(in crate::plan) id: BatchId,
    pub(in crate::plan) batch: Batch,
    pub(in crate::plan) pack_mode: PackMode,
    first_file_of_unit: Option<u32>,
}

impl OnlyBatch {
    /// A batch that has nothing to do with others.
    pub(in crate::plan) fn new(id: BatchId, batch: Batch) -> Self {
        Self { id, batch, pack_mode: PackMode::Keep, first_file_of_unit: None }
    }
}

/// The files that a batch reads, in the numbering of its inputs.
struct WantedFiles(BTreeSet<usize>);

impl WantedFiles {
    /// Their positions in a table whose files are numbered from `start`.
    fn within(&self, table: &PlanSource, start: usize) -> Vec<usize> {
        self.0.range(start..start + table.files.len()).map(|file| file - start).collect()
    }
}

impl Plan {
    /// The first source file of the unit that begins with this writing batch. An excerpt knows that of its own unit.
    #[must_use]
    pub fn first_file_of_unit(&self, writing_batch: u32) -> Option<u32> {
        match &self.only_batch {
            Some(only) => only.first_file_of_unit,
            None => Some(self.writing_batches().get(writing_batch as usize)?.inputs.first()?.file),
        }
    }

    /// Whether its batches run on [excerpts](Self::for_batch). Spark's statements are rendered from the whole plan.
    #[must_use]
    pub fn has_excerpts(&self) -> bool {
        self.is_paged() && self.strategy.spark.is_none()
    }

    /// The pages that [`Self::for_batch`] needs, and that this plan has not loaded.
    #[must_use]
    pub fn missing_pages_of(&self, id: BatchId) -> Vec<PageRef> {
        let Some(only) = self.only(id) else { return Vec::new() };
        let wanted = self.wanted_files(&only);
        let mut pages = Vec::new();
        for (table, start) in self.listed_tables().zip(self.starts()) {
            pages.extend(table.files.excerpt(wanted.within(table, start)).missing_pages());
        }
        pages
    }

    /// The excerpt for one batch, of a root or a whole plan.
    ///
    /// # Errors
    /// If it has no such batch, or one of the [missing pages](Self::missing_pages_of) is not among `pages`.
    pub fn for_batch(&self, id: BatchId, pages: &LoadedPages) -> Result<Self, &'static str> {
        let only = self.only(id).ok_or("the plan has no such batch")?;
        let wanted = self.wanted_files(&only);
        let excerpt = |table: &PlanSource, start| table.excerpt(&wanted.within(table, start), pages);
        let mut plan = self.with_source(excerpt(&self.source, 0)?);
        for table in &self.merged {
            plan.merged.push(excerpt(table, self.start_in_union(table))?);
        }
        let target_start = self.source.files.len();
        if let Some(change) = &self.change {
            // Resolving names the target's file that repeats a key. Without the list, it gives the file's position.
            let names_files = self.batch_kind(id) == Some(BatchKind::Resolve) && change.files.len() <= MAX_NAMED_FILES;
            plan.change = Some(Box::new(PlannedChange {
                mode: change.mode,
                base: change.base.clone(),
                files: if names_files { change.files.clone() } else { Vec::new() },
                table: change.table.as_ref().map(|table| excerpt(table, target_start)).transpose()?,
            }));
        }
        if let Some(comparison) = &self.comparison {
            let table = excerpt(&comparison.table, target_start)?;
            plan.comparison = Some(Box::new(PlannedComparison { table, ..(**comparison).clone() }));
        }
        plan.inference.clone_from(&self.inference);
        plan.rules.clone_from(&self.rules);
        plan.notes.clone_from(&self.notes);
        plan.omissions.clone_from(&self.omissions);
        plan.masking.clone_from(&self.masking);
        plan.rejects.clone_from(&self.rejects);
        plan.stages = self.stages.iter().map(|stage| Stage { kind: stage.kind, batches: Vec::new() }).collect();
        plan.follow = self.follow.as_ref().map(|follow| PlanFollow {
            identity: follow.identity.clone(),
            contexts: Vec::new(),
            round: follow.round.as_ref().map(|round| Box::new(round.excerpt(&only))),
            ..*follow
        });
        plan.only_batch = Some(Box::new(only));
        Ok(plan)
    }

    fn only(&self, id: BatchId) -> Option<OnlyBatch> {
        let mut batch = self.batch(id)?.clone();
        if self.stage(id.stage)?.kind == StageKind::Pack {
            // It lists the inputs of its whole unit, and reads none of them.
            batch.inputs = Vec::new();
            batch.input_counts = Vec::new();
        }
        batch.expand_inputs();
        Some(OnlyBatch {
            id,
            pack_mode: self.pack_mode(id),
            first_file_of_unit: batch.pack.and_then(|pack| self.first_file_of_unit(pack.first)),
            batch,
        })
    }

    fn wanted_files(&self, only: &OnlyBatch) -> WantedFiles {
        if let Some(BatchKind::Compare(ComparedSide::Checks(planned))) = self.batch_kind(only.id) {
            return WantedFiles((self.source.files.len()..).take(planned.table.files.len()).collect());
        }
        let files = only.batch.inputs.iter().map(|input| input.file).chain(only.first_file_of_unit);
        WantedFiles(files.map(|file| file as usize).collect())
    }

    /// The number that inputs give the first file of each [listed table](Self::listed_tables).
    fn starts(&self) -> impl Iterator<Item = usize> {
        let merged = self.merged.iter().map(|table| self.start_in_union(table));
        [0].into_iter().chain(merged).chain(std::iter::repeat(self.source.files.len()))
    }
}

impl PlanSource {
    /// The table with only what the files at these ascending positions need.
    fn excerpt(&self, positions: &[usize], pages: &LoadedPages) -> Result<Self, &'static str> {
        if !self.files.is_paged() {
            return Ok(self.clone());
        }
        let mut files = self.files.excerpt(positions.iter().copied());
        files.load(pages)?;
        let paths = || positions.iter().map(|position| files.at(*position).path);
        let format = match &self.format {
            SourceFormat::Delta(format) => SourceFormat::Delta(DeltaFormat {
                partition_values: entries_of(&format.partition_values, paths()),
                ..format.without_files()
            }),
            SourceFormat::Iceberg(format) => SourceFormat::Iceberg(IcebergFormat {
                metadata: format.metadata.clone(),
                fields: format.fields.clone(),
                partition_values: entries_of(&format.partition_values, paths()),
                reused_fields: format.reused_fields.clone(),
                has_orc_or_avro: format.has_orc_or_avro,
            }),
            other => other.clone(),
        };
        let described_by = match &self.described_by {
            DescribedBy::TransactionalMetastore { said, snapshot } => {
                DescribedBy::TransactionalMetastore { said: *said, snapshot: Box::new(snapshot.excerpt(paths())?) }
            }
            other => other.clone(),
        };
        let other_format = |other: &OtherFormat| {
            let own = positions.iter().filter_map(|position| u32::try_from(*position).ok());
            let files = own.filter(|position| other.files.binary_search(position).is_ok()).collect();
            OtherFormat { format: other.format.clone(), files }
        };
        Ok(Self {
            connection: self.connection.clone(),
            dataset: self.dataset.clone(),
            location: self.location.clone(),
            format,
            described_by,
            columns: self.columns.clone(),
            files,
            other_formats: self.other_formats.iter().map(other_format).collect(),
            reading: self.reading.clone(),
        })
    }
}

fn entries_of<T: Clone>(by_path: &BTreeMap<String, T>, paths: impl Iterator<Item = String>) -> BTreeMap<String, T> {
    paths.filter_map(|path| by_path.get(&path).cloned().map(|value| (path, value))).collect()
}

impl AcidSnapshot {
    /// The deletions of some data files, with their delete files numbered anew.
    fn excerpt(&self, paths: impl Iterator<Item = String>) -> Result<Self, &'static str> {
        let mut deletions = entries_of(&self.deletions, paths);
        let used: BTreeSet<u32> = deletions.values().flat_map(|one| &one.by).copied().collect();
        let delete_files: Option<_> = used.iter().map(|old| self.delete_files.get(*old as usize).cloned()).collect();
        let delete_files = delete_files.ok_or("the plan lacks a file of delete events")?;
        let numbers: BTreeMap<u32, u32> = used.into_iter().zip(0..).collect();
        for one in deletions.values_mut() {
            one.by = one.by.iter().map(|old| numbers[old]).collect();
        }
        Ok(Self { state: self.state.clone(), delete_files, deletions })
    }
}

impl PlannedRound {
    /// The round without its changes of the index, and without the data files of other batches.
    fn excerpt(&self, only: &OnlyBatch) -> Self {
        let verification = self.verification.as_ref().map(|planned| PlannedVerification {
            files: only_chunk(&planned.files, only.batch.range),
            outdated_files: only_chunk(&planned.outdated_files, only.batch.range),
            changed: planned.changed.clone(),
            foreign: planned.foreign.clone(),
            probe: planned.probe.clone(),
            ..*planned
        });
        Self {
            changes_schema: self.changes_schema,
            verification,
            compaction: self.compaction.as_ref().map(|bins| only_chunk(bins, Some(only.id.batch.0))),
            ..Self::empty(self.number, self.base.clone())
        }
    }
}

/// One chunk at its position, after empty ones.
fn only_chunk<T: Clone>(chunks: &[Vec<T>], position: Option<u32>) -> Vec<Vec<T>> {
    let Some(position) = position else { return Vec::new() };
    let mut kept = vec![Vec::new(); chunks.len().min(position as usize)];
    kept.extend(chunks.get(position as usize).cloned());
    kept
}
