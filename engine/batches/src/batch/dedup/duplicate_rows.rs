//! Rows that an earlier stage found to be duplicates: they are left out of the writing.
//!
//! In: scratch files of the resolving stage. Out: for each input of a batch, its duplicate rows in order. Not here: why a row
//! loses (`resolve`).

use std::collections::BTreeMap;
use std::ops::Range;

use arrow::array::AsArray;
use arrow::datatypes::{UInt32Type, UInt64Type};
use parquet::file::metadata::RowGroupMetaData;
use skein_engine_storage::failure::internal;
use skein_model::data_plane::{Failure, StagedKind};
use skein_model::plan::BatchInput;
use skein_model::problem::{Code, Problem};

use super::identity::Loser;
use super::scratch::{self, DuplicateBounds};
use super::shuffle::{Section, malformed};
use crate::batch::work::Work;

/// Bits of a duplicate row's rule.
const RULE_BITS: u32 = 8;

/// One duplicate row: its number in the source file, from 0, and below it which of the plan's rules removes it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct DuplicateRow(u64);

impl DuplicateRow {
    /// Row of the source file, from 0.
    pub(crate) fn row(self) -> u64 {
        self.0 >> RULE_BITS
    }

    /// Which of the plan's rules removes it.
    pub(crate) fn rule(self) -> usize {
        (self.0 & ((1 << RULE_BITS) - 1)) as usize
    }
}

/// Duplicate rows of the files of one batch.
#[derive(Debug, Default)]
pub(crate) struct DuplicateRows {
    by_file: BTreeMap<u32, OfFile>,
}

/// Duplicate rows of one file, of those that the batch reads.
#[derive(Debug, Default)]
struct OfFile {
    rows: Range<u64>,
    duplicates: Vec<DuplicateRow>,
}

impl DuplicateRows {
    /// Reads the duplicate rows of the batch's files from what the stage before wrote.
    pub(crate) fn read(work: &Work<'_>) -> Result<Self, Failure> {
        Self::read_listed(work, |kind| matches!(kind, StagedKind::Losers { .. }))
    }

    /// The same for the rows that the pass over keys has left in a tie.
    pub(super) fn read_tied(work: &Work<'_>) -> Result<Self, Failure> {
        Self::read_listed(work, |kind| matches!(kind, StagedKind::Identities { .. }))
    }

    fn read_listed(work: &Work<'_>, is_list: fn(StagedKind) -> bool) -> Result<Self, Failure> {
        let mut by_file: BTreeMap<u32, OfFile> = BTreeMap::new();
        for input in &work.batch()?.inputs {
            let rows = rows_of(work, input);
            let of = by_file.entry(input.file).or_insert_with(|| OfFile { rows: rows.clone(), duplicates: Vec::new() });
            of.rows = of.rows.start.min(rows.start)..of.rows.end.max(rows.end);
        }
        let rules = work.plan().rules.len().min(1 << RULE_BITS);
        let mut number = 0_usize;
        each_loser(work, is_list, |Loser { file, row, rule }| {
            if rule as usize >= rules {
                return Err(internal("reading duplicate rows", format!("the plan has no rule number {rule}")));
            }
            if let Some(of) = by_file.get_mut(&file).filter(|of| of.rows.contains(&row)) {
                of.duplicates.push(DuplicateRow((row << RULE_BITS) | u64::from(rule)));
                number += 1;
            }
            fits(work, number)
        })?;
        for OfFile { duplicates, .. } in by_file.values_mut() {
            // Each range is in order already, which the stable sort makes use of.
            duplicates.sort();
            if duplicates.windows(2).any(|pair| pair[0].row() == pair[1].row()) {
                return Err(internal("reading duplicate rows", "a row loses twice"));
            }
        }
        Ok(Self { by_file })
    }

    /// The duplicate rows of `file` among `rows` (first and end), in order.
    pub(crate) fn of(&self, file: u32, first: u64, end: u64) -> &[DuplicateRow] {
        let duplicates = self.by_file.get(&file).map_or(&[][..], |of| of.duplicates.as_slice());
        let from = duplicates.partition_point(|duplicate| duplicate.row() < first);
        let to = duplicates.partition_point(|duplicate| duplicate.row() < end);
        &duplicates[from..to]
    }

    /// How many of them are in the batch's inputs.
    pub(super) fn count(&self, work: &Work<'_>) -> Result<u64, Failure> {
        Ok(work.batch()?.inputs.iter().map(|input| self.count_in(work, input)).sum())
    }

    /// The batch's inputs without the row groups that have none of them.
    pub(super) fn inputs(&self, work: &Work<'_>) -> Result<Vec<BatchInput>, Failure> {
        let mut inputs = Vec::new();
        for input in work.batch()?.inputs.iter().filter(|input| self.count_in(work, input) > 0) {
            let all = work.plan().source.files.get(input.file as usize).map_or(0, |file| file.row_groups.len());
            let (first, count) = input.row_groups.unwrap_or((0, all as u32));
            let part = |first, count| BatchInput { row_groups: Some((first, count)), ..*input };
            let wanted: Vec<u32> =
                (first..first + count).filter(|group| self.count_in(work, &part(*group, 1)) > 0).collect();
            if wanted.len() == count as usize {
                inputs.push(*input);
            } else {
                inputs.extend(wanted.chunk_by(|one, next| one + 1 == *next).map(|run| part(run[0], run.len() as u32)));
            }
        }
        Ok(inputs)
    }

    fn count_in(&self, work: &Work<'_>, input: &BatchInput) -> u64 {
        let rows = rows_of(work, input);
        self.of(input.file, rows.start, rows.end).len() as u64
    }
}

/// Shows the duplicates that the batch was given: its own after a shuffle, and otherwise those of nearby rows too.
fn each_loser(
    work: &Work<'_>,
    is_list: fn(StagedKind) -> bool,
    mut take: impl FnMut(Loser) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let prior = &work.request.prior;
    // The plan that is derived for an upsert's target does not say what its batch reads.
    if work.batch()?.reads.is_some() || prior.iter().any(|file| file.kind == StagedKind::Sections) {
        let section = Section::of_receiver(work, work.request.batch.batch.0)?;
        return section.scan(|record| take(Loser::decode(record.content).ok_or_else(malformed)?).map(|()| true));
    }
    let inputs = &work.batch()?.inputs;
    let is_wanted = |group: &RowGroupMetaData| {
        let Some(bounds) = DuplicateBounds::of(group) else { return true };
        let mut own =
            inputs.iter().filter(|input| bounds.files.contains(&input.file)).map(|input| rows_of(work, input));
        own.any(|rows| rows.start <= *bounds.rows.end() && *bounds.rows.start() < rows.end)
    };
    for staged in prior.iter().filter(|file| is_list(file.kind)) {
        scratch::read_groups(work, staged, &scratch::duplicates_schema(), is_wanted, |batch| {
            let files = batch.column(0).as_primitive::<UInt32Type>().values();
            let rows = batch.column(1).as_primitive::<UInt64Type>().values();
            let rules = batch.column(2).as_primitive::<UInt32Type>().values();
            (0..files.len()).try_for_each(|at| take(Loser { file: files[at], row: rows[at], rule: rules[at] }))
        })?;
    }
    Ok(())
}

/// The rows of a file that an input reads.
fn rows_of(work: &Work<'_>, input: &BatchInput) -> Range<u64> {
    let file = work.plan().source.files.get(input.file as usize);
    file.map_or(0..u64::MAX, |file| file.row_positions(input.row_groups))
}

fn fits(work: &Work<'_>, duplicates: usize) -> Result<(), Failure> {
    if duplicates.saturating_mul(size_of::<DuplicateRow>()) <= work.memory() {
        return Ok(());
    }
    let why = format!(
        "one batch has more than {duplicates} duplicate rows, which exceed the memory limit of {} bytes",
        work.memory()
    );
    let next =
        "Raise node.batchMemory, and run.memory if it is set, or rewrite the table in smaller files; then plan again";
    let problem = Problem::new(Code::MemoryExceeded, "Leaving rows out", why, next);
    Err(Failure::permanent(problem.of(&work.plan().source.dataset)))
}
