//! Cuts a source into stages and batches.
//!
//! In: the source's files and the rules. Out: [`Stage`]s. A batch never holds files of two partitions in part, so
//! that exact duplicates (which share a partition) meet in one batch.

pub(crate) mod text;

use skein_model::note::WorkNote;
use skein_model::plan::{Batch, BatchInput, PlannedRule, Rule, Stage, StageKind};
use skein_model::round::overlap_key;
use skein_model::source::{SourceColumn, SourceFile, SourceFiles};

use crate::coupling::Coupling;

/// Least bytes of source in a batch, as far as there are that many: smaller ones cost more in files and entries than
/// they gain.
const LEAST_BATCH_BYTES: u64 = 32 << 20;
/// Most bytes of source in a batch of files that can be cut anywhere: what is lost when a node dies.
const MOST_BATCH_BYTES: u64 = 256 << 20;
/// A large source is cut into about this many batches at least.
const BATCHES_PER_SOURCE: u64 = 64;
/// Most rows whose identities one batch remembers at once, 16 bytes each in a hash set: about 300 MB.
const MOST_REMEMBERED_ROWS: u64 = 8 << 20;
/// Rows of identities in one range, sorted in memory: about 50 bytes each.
const ROWS_PER_RANGE: u64 = 2 << 20;
/// Bytes of a row in formats that do not tell their rows; low, so that rows are over-estimated.
const BYTES_PER_UNCOUNTED_ROW: u64 = 24;
/// Most ranges: each is an open file of every identifying batch.
const MOST_RANGES: u64 = 256;

/// The stages of a plan, and what people should know of them.
pub(super) fn stages(
    files: &SourceFiles,
    columns: &[SourceColumn],
    rules: &[PlannedRule],
) -> (Vec<Stage>, Option<WorkNote>) {
    let exact = rules.iter().any(|rule| rule.rule == Rule::DropExactDuplicates);
    let keyed = rules.iter().any(|rule| matches!(rule.rule, Rule::KeepOne { .. } | Rule::Upsert { .. }));
    let partitions = if exact && !keyed { partitions(files, columns) } else { Vec::new() };
    let fits = partitions.iter().all(|partition| partition.estimated <= MOST_REMEMBERED_ROWS);
    let write = |batches| Stage { kind: StageKind::Write, batches };
    // A batch finds the duplicates within each folder, and `month=1` and `month=01` are two folders.
    let spans_folders =
        || Coupling::of(columns, rules, false).is_some_and(|by| by.has_two_spellings(files.partitions()));
    if !keyed && (!exact || fits && !spans_folders()) {
        let batches = if exact { group(partitions, files) } else { cut(files) };
        return (vec![write(batches)], None);
    }
    let all_rows: u64 = files.iter().map(|file| rows(&file)).sum();
    let ranges = ranges_for(all_rows);
    let batches = cut(files);
    let stages = vec![
        Stage { kind: StageKind::Identify { ranges }, batches: batches.clone() },
        Stage { kind: StageKind::Resolve, batches: if files.is_empty() { Vec::new() } else { resolving(ranges) } },
        write(batches),
    ];
    (stages, Some(WorkNote::DeduplicationStages { has_keys: keyed }))
}

/// A batch for each range of keys.
pub(super) fn resolving(ranges: u32) -> Vec<Batch> {
    (0..ranges).map(|range| Batch { range: Some(range), ..Batch::default() }).collect()
}

/// The number of key ranges for so many rows, unless they are shuffled.
pub(super) fn ranges_for(rows: u64) -> u32 {
    u32::try_from(rows.div_ceil(ROWS_PER_RANGE).clamp(1, MOST_RANGES)).expect("it was clamped")
}

/// Adds the work on an upsert's target to the three stages of its source: its keys are matched, and its files with rows that lose
/// are rewritten. These files are numbered after the source's `first`.
pub(super) fn add_target(stages: &mut Vec<Stage>, first: usize, files: &SourceFiles) {
    let [Stage { kind: StageKind::Identify { ranges }, .. }, _, write] = stages.as_mut_slice() else { return };
    if first == 0 || files.is_empty() {
        return;
    }
    let whole = (index(first)..).zip(files).map(|(position, file)| Building::of_file(position, &file));
    let (kind, batches) = (StageKind::Match { ranges: *ranges }, group(whole, files));
    write.batches.extend(batches.iter().cloned());
    stages.insert(1, Stage { kind, batches });
}

fn rows(file: &SourceFile) -> u64 {
    file.rows.unwrap_or_else(|| file.bytes.div_ceil(BYTES_PER_UNCOUNTED_ROW))
}

/// The rows of a batch, or an estimate that is rather too high.
pub(super) fn rows_of(batch: &Batch) -> u64 {
    batch.rows.unwrap_or_else(|| batch.bytes.div_ceil(BYTES_PER_UNCOUNTED_ROW))
}

fn index(position: usize) -> u32 {
    u32::try_from(position).expect("a table has fewer than 2^32 files")
}

pub(super) fn batch_bytes(files: &SourceFiles) -> u64 {
    (files.bytes() / BATCHES_PER_SOURCE).clamp(LEAST_BATCH_BYTES, MOST_BATCH_BYTES)
}

/// The sets of files that can hold equal rows, in the order of the first file of each.
fn partitions(files: &SourceFiles, columns: &[SourceColumn]) -> Vec<Building> {
    let mut groups: Vec<Building> = Vec::new();
    let mut places: std::collections::BTreeMap<&[Option<String>], usize> = std::collections::BTreeMap::new();
    for (position, file) in files.iter().enumerate() {
        let place = *places.entry(overlap_key(columns, files.partition_at(position))).or_insert_with(|| {
            groups.push(Building::default());
            groups.len() - 1
        });
        groups[place].append(Building::of_file(index(position), &file));
    }
    groups
}

/// Whole partitions, put together up to the size of a batch and the number of rows that it can remember.
fn group(partitions: impl IntoIterator<Item = Building>, files: &SourceFiles) -> Vec<Batch> {
    let most = batch_bytes(files);
    let mut batches = Vec::new();
    let mut open = Building::default();
    for partition in partitions {
        if open.bytes > 0
            && (open.bytes + partition.bytes > most || open.estimated + partition.estimated > MOST_REMEMBERED_ROWS)
        {
            batches.push(std::mem::take(&mut open).build());
        }
        open.append(partition);
    }
    if !open.inputs.is_empty() {
        batches.push(open.build());
    }
    batches
}

/// Files one after the other; large ones are cut between row groups.
fn cut(files: &SourceFiles) -> Vec<Batch> {
    cut_some(files, |_| true, true)
}

/// The same of the files that are `wanted`. Each stays whole unless it `may_be_cut`.
pub(super) fn cut_some(files: &SourceFiles, wanted: impl Fn(&SourceFile) -> bool, may_be_cut: bool) -> Vec<Batch> {
    let most = batch_bytes(files);
    let mut batches = Vec::new();
    let mut open = Building::default();
    for (position, file) in files.iter().enumerate().filter(|(_, file)| wanted(file)) {
        for (input, bytes, rows) in pieces(index(position), &file, if may_be_cut { most } else { u64::MAX }) {
            if open.bytes > 0 && open.bytes + bytes > most {
                batches.push(std::mem::take(&mut open).build());
            }
            open.add(input, bytes, rows, rows.unwrap_or(0));
        }
    }
    if !open.inputs.is_empty() {
        batches.push(open.build());
    }
    batches
}

/// A batch of one input.
pub(super) fn batch_of(input: BatchInput, file: &SourceFile) -> Batch {
    if let Some(batch) = text::batch_of(input, file) {
        return batch;
    }
    let of_groups = |(first, count): (u32, u32)| file.row_groups.iter().skip(first as usize).take(count as usize).sum();
    let rows = input.row_groups.map(of_groups).or(file.rows);
    let share = u128::from(file.bytes) * u128::from(rows.unwrap_or(1)) / u128::from(file.rows.unwrap_or(1).max(1));
    Batch { inputs: vec![input], rows, bytes: u64::try_from(share).unwrap_or(file.bytes), ..Batch::default() }
}

fn pieces(position: u32, file: &SourceFile, most: u64) -> Vec<(BatchInput, u64, Option<u64>)> {
    let whole = |file: &SourceFile| vec![(BatchInput { file: position, row_groups: None }, file.bytes, file.rows)];
    if let Some(piece_bytes) = file.borders.first() {
        // The limit follows the pieces' size, so that the tiny pieces of tests are read apart too.
        let most = most.min(piece_bytes * (MOST_BATCH_BYTES / LEAST_BATCH_BYTES));
        let batches = text::inputs(position, file, most).into_iter().map(|input| batch_of(input, file));
        return batches.map(|batch| (batch.inputs[0], batch.bytes, batch.rows)).collect();
    }
    let Some(all_rows) = file.rows.filter(|rows| *rows > 0 && file.bytes > most && file.row_groups.len() > 1) else {
        return whole(file);
    };
    let bytes_of = |rows: u64| {
        u64::try_from(u128::from(file.bytes) * u128::from(rows) / u128::from(all_rows)).unwrap_or(file.bytes)
    };
    let mut pieces = Vec::new();
    let (mut first, mut count, mut rows) = (0_u32, 0_u32, 0_u64);
    for group in &file.row_groups {
        if count > 0 && bytes_of(rows + group) > most {
            pieces.push((BatchInput { file: position, row_groups: Some((first, count)) }, bytes_of(rows), Some(rows)));
            (first, count, rows) = (first + count, 0, 0);
        }
        count += 1;
        rows += group;
    }
    pieces.push((BatchInput { file: position, row_groups: Some((first, count)) }, bytes_of(rows), Some(rows)));
    pieces
}

#[derive(Default)]
struct Building {
    inputs: Vec<BatchInput>,
    bytes: u64,
    estimated: u64,
    rows: Option<u64>,
    uncounted: bool,
}

impl Building {
    fn of_file(position: u32, file: &SourceFile) -> Self {
        let mut whole = Self::default();
        whole.add(BatchInput { file: position, row_groups: None }, file.bytes, file.rows, rows(file));
        whole
    }

    fn append(&mut self, other: Self) {
        self.inputs.extend(other.inputs);
        self.bytes += other.bytes;
        self.estimated += other.estimated;
        self.rows = Some(self.rows.unwrap_or(0) + other.rows.unwrap_or(0));
        self.uncounted |= other.uncounted;
    }

    fn add(&mut self, input: BatchInput, bytes: u64, rows: Option<u64>, estimated: u64) {
        self.inputs.push(input);
        self.bytes += bytes;
        self.estimated += estimated;
        match rows {
            Some(rows) => *self.rows.get_or_insert(0) += rows,
            None => self.uncounted = true,
        }
    }

    fn build(mut self) -> Batch {
        self.inputs.shrink_to_fit();
        let rows = if self.uncounted { None } else { self.rows };
        Batch { inputs: self.inputs, rows, bytes: self.bytes, ..Batch::default() }
    }
}

#[cfg(test)]
mod tests;
