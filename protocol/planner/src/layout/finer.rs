//! Cuts the batches of a small table finer, so that its work can keep several cores busy.
//!
//! The sizes follow from the table alone, never from the node that plans it. For example, 16 files of 8 MiB are four batches by the
//! limits for large tables, and become 16.

use skein_model::connection::is_object;
use skein_model::pages::Granularity;
use skein_model::plan::change::{ChangeMode, is_placed};
use skein_model::plan::{Batch, BatchInput, Plan, Rule, StageKind};
use skein_model::source::{SourceFile, SourceFiles};

use super::{number, up_to};
use crate::stages::{self, batch_of};

/// A small table is cut into about this many batches.
const BATCHES_PER_TABLE: u64 = 16;
/// The most ranges of keys that are made only to have more batches. Each is a file of every identifying batch.
const MOST_SMALL_RANGES: u64 = 8;

/// Whether the table's new files go to an object store.
pub(super) fn is_remote(plan: &Plan) -> bool {
    is_object(&plan.target.location) || is_placed(&plan.target.location)
}

/// Spark's ranges, adopted files and the target of an upsert are cut by rules of their own. In a store, each batch publishes its
/// own files, so smaller batches would mean smaller files.
fn may_be_cut(plan: &Plan) -> bool {
    plan.strategy.spark.is_none()
        && plan.strategy.adopting_batches == 0
        && plan.write_mode() != ChangeMode::Upsert
        && !plan.is_rewrite()
        && plan.inference.is_none()
        && !is_remote(plan)
}

/// The most bytes of source in a batch.
pub(super) fn batch_bytes(plan: &Plan, sizes: &Granularity) -> u64 {
    let files = &plan.source.files;
    let finer = if may_be_cut(plan) { finer_bytes(files, sizes) } else { None };
    finer.unwrap_or_else(|| stages::batch_bytes(files))
}

/// `None` if the table has enough batches as it is.
fn finer_bytes(files: &SourceFiles, sizes: &Granularity) -> Option<u64> {
    let bytes = (files.bytes() / BATCHES_PER_TABLE).max(sizes.least_batch_bytes);
    (bytes < stages::batch_bytes(files)).then_some(bytes)
}

/// Divides the stages of a plan that is not arranged yet. Doing it twice changes nothing.
///
/// It goes by the plan's batches and not by its files, because an earlier run may have copied some of the files.
pub(super) fn divide(plan: &mut Plan, sizes: &Granularity) {
    divide_adopted(plan, sizes);
    // One batch finds the exact duplicates of a whole partition.
    let keeps_partitions = plan.stages.len() == 1 && plan.rules.iter().any(|one| one.rule == Rule::DropExactDuplicates);
    if keeps_partitions || !may_be_cut(plan) {
        return;
    }
    if let [identifying, resolving, _] = plan.stages.as_mut_slice()
        && let StageKind::Identify { ranges } = &mut identifying.kind
    {
        let rows: u64 = identifying.batches.iter().map(stages::rows_of).sum();
        let wanted = u32::try_from((rows / sizes.least_range_rows).min(MOST_SMALL_RANGES)).expect("it was limited");
        if wanted > *ranges {
            *ranges = wanted;
            resolving.batches = stages::resolving(wanted);
        }
    }
    let source = InputFiles::new(&plan.source.files, 0, sizes);
    // The files of a compared table are numbered after those of the source.
    let first = number(plan.source.files.len());
    let compared = plan.comparison.as_ref().map(|comparison| InputFiles::new(&comparison.table.files, first, sizes));
    for stage in &mut plan.stages {
        for batch in std::mem::take(&mut stage.batches) {
            stage.batches.extend(match (batch.inputs.first(), &compared) {
                (Some(input), _) if input.file < first => source.cut(batch),
                (Some(_), Some(compared)) => compared.cut(batch),
                _ => vec![batch],
            });
        }
    }
}

/// Adopted files stay whole. Their batches write nothing, so they can be small in a store too.
fn divide_adopted(plan: &mut Plan, sizes: &Granularity) {
    let files = &plan.source.files;
    let Some(most_bytes) = finer_bytes(files, sizes) else { return };
    // A verification keeps the strategy, but has other batches.
    if plan.strategy.adopting_batches == 0 || plan.kind().is_read_only() {
        return;
    }
    let [stage] = plan.stages.as_mut_slice() else { return };
    let count = stage.batches.len().min(plan.strategy.adopting_batches as usize);
    let inputs = stage.batches[..count].iter().flat_map(|batch| &batch.inputs);
    let single: Vec<Batch> = inputs.map(|input| batch_of(*input, &files.at(input.file as usize))).collect();
    let batches = up_to(single, most_bytes);
    plan.strategy.adopting_batches = number(batches.len());
    stage.batches.splice(..count, batches);
}

/// The files of one table that a plan's batches read.
struct InputFiles<'a> {
    files: &'a SourceFiles,
    /// The number by which inputs name the first of them.
    first: u32,
    most_bytes: u64,
}

impl<'a> InputFiles<'a> {
    fn new(files: &'a SourceFiles, first: u32, sizes: &Granularity) -> Self {
        Self { files, first, most_bytes: finer_bytes(files, sizes).unwrap_or(u64::MAX) }
    }

    /// Batches that have the inputs of `batch`, in their order.
    fn cut(&self, batch: Batch) -> Vec<Batch> {
        if batch.bytes <= self.most_bytes {
            return vec![batch];
        }
        let pieces = batch.inputs.iter().flat_map(|input| self.cut_input(*input));
        up_to(pieces.collect(), self.most_bytes)
    }

    fn cut_input(&self, input: BatchInput) -> Vec<Batch> {
        let file = &self.files.at((input.file - self.first) as usize);
        let whole = batch_of(input, file);
        let (first, count) = input.row_groups.unwrap_or((0, pieces_in(file)));
        if whole.bytes <= self.most_bytes || count < 2 {
            return vec![whole];
        }
        let of = |first: u32, end: u32| batch_of(BatchInput { row_groups: Some((first, end - first)), ..input }, file);
        let mut batches = Vec::new();
        let mut start = first;
        for next in first + 1..first + count {
            if of(start, next + 1).bytes > self.most_bytes {
                batches.push(of(start, next));
                start = next;
            }
        }
        batches.push(of(start, first + count));
        batches
    }
}

/// The row groups or pieces of text that can be read apart.
fn pieces_in(file: &SourceFile) -> u32 {
    match file.borders.len() {
        0 if file.rows.is_none_or(|rows| rows == 0) => 0,
        0 => number(file.row_groups.len()),
        borders => number(borders + 1),
    }
}
