//! One pass of a batch's rows: read, summed, filtered, freed of duplicates, transformed.
//!
//! The caller gets the kept rows, before and after the transform. Every row that is read is also added to exactly one sum: that of
//! the kept rows, of the rejected ones, or of the rule that removed it. These must add up to the sum of the source.
//!
//! A pass can be made twice (a difference is looked up in a second one) and keeps the same rows each time.

use std::collections::BTreeMap;

use arrow::array::{BooleanArray, BooleanBufferBuilder, RecordBatch};
use arrow::buffer::BooleanBuffer;
use arrow::compute::{filter_record_batch, not};
use arrow::error::ArrowError;
use skein_engine_rows::checksum::{RowComparer, RowHasher, SparkHasher};
use skein_engine_rows::dictionaries::TextForm;
use skein_engine_rows::held::HeldRows;
use skein_engine_rows::transform::{BrokenRows, Transform, unbroken};
use skein_engine_sources::BadLine;
use skein_engine_storage::failure::{OrInternal, internal};
use skein_engine_storage::threads::pipeline;
use skein_model::data_plane::Failure;
use skein_model::evidence::{ChangedKey, Removed, RuleCheck, SparkSum};
use skein_model::omission::Omissions;
use skein_model::plan::Rule;
use skein_model::round::{Partition, overlap_key};
use skein_model::shown;
use skein_model::sums::{REJECTS, RowCounts, RowSum, SourceEvidence};
use skein_model::types::DataType;

use super::changed_keys::ChangedKeys;
use super::null_keys::null_keys;
use super::removal::{Removal, RemovedRow};
use super::witness::WitnessRows;
use crate::batch::failures::{OrRefused, placed};
use crate::batch::input::{HeldMemory, Input, Place, Readings, Sources};
use crate::batch::transformation::{filtered, transformed};
use crate::batch::work::{Counters, Work};

/// Rows that are kept, from one record batch.
pub(crate) struct Kept<'a> {
    /// The source's columns.
    pub(crate) source: &'a RecordBatch,
    /// `row128` of each, if the pass sums.
    pub(crate) hashes: &'a [u128],
    /// The target's columns.
    pub(crate) target: &'a RecordBatch,
    /// The origin of the record batch, with all of its rows, if its row group is held.
    pub(crate) held: Option<&'a HeldRows>,
    /// The position of their source file in the plan.
    pub(crate) file: u32,
}

/// A message from a pass to the writer of its rows.
pub(crate) enum Step<'a> {
    Kept(&'a Kept<'a>),
    /// A held row group of so many bytes has ended, whether its last rows were kept or not.
    GroupEnd(u64),
}

/// Rows of one record batch that break a rule, or lines that cannot be parsed.
pub(crate) struct Rejected {
    /// The source's columns. Lines have none.
    pub(crate) source: Option<RecordBatch>,
    /// Each row's or line's number in its file, from 1, and the reason.
    pub(crate) rows: Vec<(u64, String)>,
    /// The position of their source file in the plan.
    pub(crate) file: u32,
}

/// The pass, and what it has seen.
pub(crate) struct RowPass<'a> {
    work: &'a Work<'a>,
    transform: Transform,
    removal: Removal,
    summed: bool,
    /// Present if the row groups that can be carried are held.
    pub(crate) held_memory: Option<HeldMemory>,
    hasher: RowHasher,
    spark: Option<(SparkHasher, SparkSum)>,
    witness: Option<WitnessRows<'a>>,
    source: RowSum,
    kept: RowSum,
    /// For each of the plan's rules.
    removed: Vec<RowSum>,
    rejected: RowSum,
    sources: Vec<SourceEvidence>,
    file_sums: BTreeMap<u32, RowSum>,
    filter_check: FilterCheck,
    changed_keys: ChangedKeys<'a>,
    partition: Option<u32>,
    hashes: Vec<u128>,
}

/// The sums, counts and checks of a finished pass.
pub(crate) struct RowPassTotals<'a> {
    pub(crate) footer_rows: Option<u64>,
    pub(crate) source: RowSum,
    pub(crate) removed: Vec<Removed>,
    pub(crate) kept: RowSum,
    pub(crate) spark: Option<SparkSum>,
    pub(crate) witness: Option<WitnessRows<'a>>,
    pub(crate) checks: Vec<RuleCheck>,
    pub(crate) readings: Readings,
    pub(crate) skipped: Omissions,
    pub(crate) changed_keys: Vec<ChangedKey>,
    pub(crate) audits: BTreeMap<u32, skein_engine_formats::parquet::audit::Audited>,
    pub(crate) sources: Vec<SourceEvidence>,
    pub(crate) counts: Vec<(Partition, RowCounts)>,
    pub(crate) file_sums: BTreeMap<u32, RowSum>,
}

#[derive(Default)]
struct FilterCheck {
    kept_failing: u64,
    removed_passing: u64,
}

impl<'a> RowPass<'a> {
    /// A pass that computes sums, or counts only.
    pub(crate) fn new(work: &'a Work<'a>, summed: bool) -> Result<Self, Failure> {
        let plan = work.plan();
        let transform = work.transform()?;
        let schema = transform.source_schema().clone();
        let all: Vec<usize> = (0..schema.fields().len()).collect();
        let hasher = RowHasher::new(&schema, &all).or_refused(work)?;
        let spark = if plan.checks.spark64 {
            let padded = |column: &usize| matches!(plan.source.columns[*column].data_type, DataType::Char { .. });
            let padded: Vec<usize> = all.iter().copied().filter(padded).collect();
            let spark = SparkHasher::new(&schema, &all).or_refused(work)?;
            Some((spark.with_char_columns(&padded), SparkSum::default()))
        } else {
            None
        };
        let comparer = RowComparer::new(&schema, &all).or_refused(work)?;
        let removal = Removal::of(work, comparer)?;
        Ok(Self {
            work,
            transform,
            removal,
            summed,
            held_memory: None,
            hasher,
            spark,
            witness: WitnessRows::of_source(work),
            source: RowSum::default(),
            kept: RowSum::default(),
            removed: vec![RowSum::default(); plan.rules.len()],
            rejected: RowSum::default(),
            sources: Vec::new(),
            file_sums: BTreeMap::new(),
            filter_check: FilterCheck::default(),
            changed_keys: ChangedKeys::of(plan),
            partition: None,
            hashes: Vec::new(),
        })
    }

    /// Lets all rows pass; `take` gets the kept ones.
    pub(crate) fn run(
        self,
        mut take: impl FnMut(&Kept<'_>) -> Result<(), Failure>,
    ) -> Result<RowPassTotals<'a>, Failure> {
        let take = |step: Step<'_>| match step {
            Step::Kept(kept) => take(kept),
            Step::GroupEnd(_) => Ok(()),
        };
        self.run_with_rejects(take, |_| Ok(()))
    }

    /// The same, where `reject` gets the rejected rows.
    pub(crate) fn run_with_rejects(
        mut self,
        mut take: impl FnMut(Step<'_>) -> Result<(), Failure>,
        mut reject: impl FnMut(&Rejected) -> Result<(), Failure>,
    ) -> Result<RowPassTotals<'a>, Failure> {
        // The filter's expression is typed for plain texts.
        let texts = if self.transform.filter().is_some() { TextForm::Plain } else { TextForm::Dictionary };
        let mut sources = Sources::new(self.work, texts)?;
        if let Some(memory) = self.held_memory {
            sources.hold_groups(memory)?;
        }
        while let Some(input) = sources.next_input()? {
            let (source, kept, rejected) = (self.source, self.kept, self.rejected);
            let removed = self.removed.clone();
            let file = match input {
                Input::Rows(batch, place) => {
                    self.begin(place, batch.num_rows(), texts)?;
                    let held = sources.take_held();
                    self.pass(&batch, place, held.as_ref(), &mut take, &mut reject)?;
                    if let Some(last) = held.filter(HeldRows::is_last) {
                        take(Step::GroupEnd(last.group.chunks.bytes() as u64))?;
                    }
                    place.file
                }
                Input::BadLines(file, lines) => {
                    reject(&self.rejected_lines(file, lines))?;
                    file
                }
            };
            let plan = self.work.plan();
            let counts = sources.counts_of(file);
            counts.read += self.source.rows - source.rows;
            counts.rejected += self.rejected.rows - rejected.rows;
            for ((rule, now), before) in plan.rules.iter().zip(&self.removed).zip(removed) {
                counts.add_removed(&rule.id, now.rows - before.rows);
            }
            self.file_sums.entry(file).or_default().merge(&self.source.without(source));
            if let Some(share) = plan.share_of(file, &mut self.sources) {
                share.read.merge(&self.source.without(source));
                share.kept.merge(&self.kept.without(kept));
            }
        }
        self.passed(sources)
    }

    /// Counts each bad line as a row that is read and rejected. It has no values, so it adds nothing to the checksums.
    fn rejected_lines(&mut self, file: u32, lines: Vec<BadLine>) -> Rejected {
        self.source.rows += lines.len() as u64;
        self.rejected.rows += lines.len() as u64;
        let withholds = self.work.plan().withholds_lines();
        let reason = |BadLine { number, why, text }| {
            let shown =
                if withholds { format!("Its form: {}", shown::form(&text)) } else { format!("Its text: {text}") };
            (number, format!("line {number} cannot be parsed: {why}. {shown}"))
        };
        Rejected { source: None, rows: lines.into_iter().map(reason).collect(), file }
    }

    /// Prepares the search for duplicates for `rows` rows at `place`: a partition may begin, or be too large for its memory.
    fn begin(&mut self, place: Place, rows: usize, texts: TextForm) -> Result<(), Failure> {
        let (work, files) = (self.work, &self.work.plan().source.files);
        let columns = &work.plan().source.columns;
        let partition = |file: u32| overlap_key(columns, files.partition_at(file as usize));
        let Removal::Here(duplicates) = &mut self.removal else { return Ok(()) };
        let inputs = work.batch()?.inputs.iter().filter(|input| partition(input.file) == partition(place.file));
        if self.partition.replace(place.file).is_none_or(|before| partition(before) != partition(place.file)) {
            duplicates
                .begin_partition(inputs.clone().filter_map(|input| files.get(input.file as usize)?.rows).sum())?;
        }
        let Some(mut first) = duplicates.first_pass(rows)? else { return Ok(()) };
        // Progress counts each row once.
        let uncounted = Work { counters: &Counters::default(), ..*work };
        let mut sources = Sources::of(&uncounted, inputs.cloned().collect(), texts);
        let decode = |send: &mut dyn FnMut((RecordBatch, Option<BooleanArray>)) -> Result<(), Failure>| {
            while let Some((batch, place)) = sources.next()? {
                let outcome = self.transform.filter().map(|(_, filter)| filtered(work, filter, &batch, place));
                send((batch, outcome.transpose()?.map(|(mask, _)| mask)))?;
            }
            Ok(())
        };
        pipeline(work.threads, decode, |(batch, mask)| {
            self.hasher.hash(&batch, &mut self.hashes).or_refused(work)?;
            first.add(&self.hashes, |row| mask.as_ref().is_none_or(|mask| mask.values().value(row)))
        })?;
        files.get(place.file as usize).into_iter().for_each(|file| work.progress.reading(0, &file.path));
        duplicates.begin_second_pass(first)
    }

    fn pass(
        &mut self,
        batch: &RecordBatch,
        place: Place,
        held: Option<&HeldRows>,
        take: &mut impl FnMut(Step<'_>) -> Result<(), Failure>,
        reject: &mut impl FnMut(&Rejected) -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        let rows = batch.num_rows();
        if self.summed || matches!(self.removal, Removal::Here(_)) {
            self.hasher.hash(batch, &mut self.hashes).or_refused(self.work)?;
        }
        add(&mut self.source, &self.hashes, rows);
        if let Some((hasher, sum)) = &mut self.spark {
            hasher.add(batch, sum).or_refused(self.work)?;
        }
        if let Some(witness) = self.witness.as_mut().filter(|witness| witness.is_of_all_rows()) {
            witness.add_of_file(self.work, batch, place.file)?;
        }
        let mut refused_rows = BrokenRows::new();
        let mut keep = self.filter(batch, place, &mut refused_rows)?;
        self.remove(batch, place, &mut keep, &mut refused_rows)?;
        if !refused_rows.is_empty() {
            self.reject_broken(batch, &refused_rows, place, &Vec::from_iter(0..rows), reject)?;
        }
        let compacted;
        let kept = match &keep {
            None => batch,
            Some(keep) => {
                let mask = BooleanArray::new(keep.clone(), None);
                compacted = filter_record_batch(batch, &mask).or_internal("leaving rows out")?;
                if !self.hashes.is_empty() {
                    retain(&mut self.hashes, keep);
                }
                &compacted
            }
        };
        if let Removal::Here(duplicates) = &mut self.removal {
            duplicates.end_batch(self.work, batch, kept, &self.hashes)?;
        }
        self.check_kept(kept, place)?;
        if kept.num_rows() == 0 {
            return Ok(());
        }
        let (target, broken) = transformed(self.work, &mut self.transform, kept, place, keep.as_ref())?;
        let unbroken_rows;
        let mut kept = kept;
        if !broken.is_empty() {
            let numbers: Vec<usize> =
                keep.as_ref().map_or_else(|| (0..rows).collect(), |keep| keep.set_indices().collect());
            let mask = self.reject_broken(kept, &broken, place, &numbers, reject)?;
            if !self.hashes.is_empty() {
                retain(&mut self.hashes, mask.values());
            }
            unbroken_rows = filter_record_batch(kept, &mask).or_internal("rejecting rows")?;
            kept = &unbroken_rows;
        }
        add(&mut self.kept, &self.hashes, kept.num_rows());
        if let Some(witness) = self.witness.as_mut().filter(|witness| !witness.is_of_all_rows()) {
            witness.add_of_file(self.work, kept, place.file)?;
        }
        if kept.num_rows() == 0 {
            return Ok(());
        }
        take(Step::Kept(&Kept { source: kept, hashes: &self.hashes, target: &target, held, file: place.file }))
    }

    /// Gives the `broken` rows of `kept` to `reject`, and returns the mask of the others. `numbers` has the position of each row of `kept` in the
    /// record batch at `place`.
    fn reject_broken(
        &mut self,
        kept: &RecordBatch,
        broken: &BrokenRows,
        place: Place,
        numbers: &[usize],
        reject: &mut impl FnMut(&Rejected) -> Result<(), Failure>,
    ) -> Result<BooleanArray, Failure> {
        let mask = unbroken(kept.num_rows(), broken);
        let split = |error: ArrowError| internal("rejecting rows", error);
        let reasons = broken.iter().map(|(row, error)| (place.row + numbers[*row] as u64 + 1, error.to_string()));
        let source = not(&mask).and_then(|others| filter_record_batch(kept, &others)).map_err(split)?;
        reject(&Rejected { source: Some(source), rows: reasons.collect(), file: place.file })?;
        broken.keys().for_each(|row| self.rejected.add(self.hashes.get(*row).copied().unwrap_or(0)));
        Ok(mask)
    }

    /// Which rows the filter keeps; nothing if it keeps all. Looks at those that it removes once more. The rows on which it fails
    /// are put into `broken`.
    fn filter(
        &mut self,
        batch: &RecordBatch,
        place: Place,
        broken: &mut BrokenRows,
    ) -> Result<Option<BooleanBuffer>, Failure> {
        let Some((_, filter)) = self.transform.filter() else { return Ok(None) };
        let mask;
        (mask, *broken) = filtered(self.work, filter, batch, place)?;
        if mask.true_count() == mask.len() {
            return Ok(None);
        }
        let is_removed = BooleanArray::new(&!mask.values() & unbroken(mask.len(), broken).values(), None);
        let others = filter_record_batch(batch, &is_removed);
        let others = others.or_internal("filtering rows")?;
        let again = filter.mask(&others).map_err(|error| placed(self.work, error, place, None))?;
        self.filter_check.removed_passing += again.true_count() as u64;
        let keep = mask.values().clone();
        let rule = self.work.plan().rules.iter().position(|rule| matches!(rule.rule, Rule::Filter { .. }));
        let removed = rule
            .and_then(|rule| self.removed.get_mut(rule))
            .ok_or_else(|| internal("filtering rows", "the plan has no filter"))?;
        removed.rows += others.num_rows() as u64;
        for (hash, is_removed) in self.hashes.iter().zip(is_removed.values()) {
            removed.sum.0 = removed.sum.0.wrapping_add(if is_removed { *hash } else { 0 });
        }
        Ok(Some(keep))
    }

    /// Takes rows that repeat others, or were found to be duplicates, out of `keep`. Those with a null key are added to `broken`.
    fn remove(
        &mut self,
        batch: &RecordBatch,
        place: Place,
        keep: &mut Option<BooleanBuffer>,
        broken: &mut BrokenRows,
    ) -> Result<(), Failure> {
        let rows = batch.num_rows();
        let gone = self.removal.find(self.work, place, rows, &self.hashes, keep.as_ref())?;
        if gone.is_empty() {
            return Ok(());
        }
        self.changed_keys.add_removed(batch, &gone);
        broken.append(&mut null_keys(self.work, &mut self.transform, batch, place, &gone)?);
        for RemovedRow { row, rule } in gone.iter().filter(|removed| !broken.contains_key(&removed.row)) {
            let removed = self
                .removed
                .get_mut(*rule)
                .ok_or_else(|| internal("leaving rows out", "no rule removes these rows"))?;
            removed.rows += 1;
            removed.sum.0 = removed.sum.0.wrapping_add(self.hashes.get(*row).copied().unwrap_or(0));
        }
        let mut left = BooleanBufferBuilder::new(rows);
        match keep {
            Some(keep) => left.append_buffer(keep),
            None => left.append_n(rows, true),
        }
        gone.iter().for_each(|duplicate| left.set_bit(duplicate.row, false));
        *keep = Some(left.finish());
        Ok(())
    }

    /// Asks the filter again, of the rows that are written.
    fn check_kept(&mut self, kept: &RecordBatch, place: Place) -> Result<(), Failure> {
        if let Some((_, filter)) = self.transform.filter() {
            let again = filter.mask(kept).map_err(|error| placed(self.work, error, place, None))?;
            self.filter_check.kept_failing += (again.len() - again.true_count()) as u64;
        }
        Ok(())
    }

    fn passed(self, sources: Sources<'_>) -> Result<RowPassTotals<'a>, Failure> {
        let rules = &self.work.plan().rules;
        let mut checks = Vec::new();
        if let Some((rule, _)) = self.transform.filter() {
            let FilterCheck { kept_failing, removed_passing } = self.filter_check;
            checks.push(RuleCheck {
                rule: rule.to_owned(),
                checked: "no row that is kept fails it, and no row that is removed passes it".to_owned(),
                holds: kept_failing == 0 && removed_passing == 0,
                found: format!("{kept_failing} kept rows fail, {removed_passing} removed rows pass"),
            });
        }
        let mut changed_keys = Vec::new();
        match self.removal {
            Removal::Here(duplicates) => checks.extend(duplicates.finish()?),
            Removal::Before(_) => changed_keys = self.changed_keys.counts(&sources.readings),
            Removal::Nothing => {}
        }
        checks.extend(self.changed_keys.failed_check(&sources.readings));
        let removed = rules.iter().zip(self.removed).map(|(rule, rows)| Removed { rule: rule.id.clone(), rows });
        let rejected =
            self.work.plan().rejects.as_ref().map(|_| Removed { rule: REJECTS.to_owned(), rows: self.rejected });
        Ok(RowPassTotals {
            sources: self.sources,
            file_sums: self.file_sums,
            footer_rows: sources.footer_rows,
            source: self.source,
            removed: removed.chain(rejected).collect(),
            kept: self.kept,
            spark: self.spark.map(|(_, sum)| sum),
            witness: self.witness,
            checks,
            changed_keys,
            readings: sources.readings,
            skipped: sources.skipped,
            audits: sources.audits,
            counts: sources.counts.into_iter().map(|(partition, counts)| (partition.clone(), counts)).collect(),
        })
    }
}

/// Leaves the hashes of the rows that `keep` has set.
fn retain(hashes: &mut Vec<u128>, keep: &BooleanBuffer) {
    let mut length = 0;
    for (from, to) in keep.set_slices() {
        hashes.copy_within(from..to, length);
        length += to - from;
    }
    hashes.truncate(length);
}

/// Adds hashed rows to `sum`; without hashes, only their number.
pub(crate) fn add(sum: &mut RowSum, hashes: &[u128], rows: usize) {
    sum.rows += rows as u64;
    sum.sum.0 = hashes.iter().fold(sum.sum.0, |sum, hash| sum.wrapping_add(*hash));
}
