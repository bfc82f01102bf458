//! The identifying stage: reads source files and writes who each row is, by range of its key's hash.
//!
//! Rows that the filter removes have no identity: they never get as far.

use arrow::array::{RecordBatch, UInt64Array};
use arrow::compute::{filter_record_batch, take_record_batch};
use arrow::datatypes::Schema;
use arrow::error::ArrowError;
use skein_engine_rows::checksum::RowHasher;
use skein_engine_rows::dictionaries::TextForm;
use skein_engine_rows::transform::{Transform, unbroken};
use skein_engine_rows::types::source_schema;
use skein_engine_storage::failure::{OrInternal, internal};
use skein_model::data_plane::{BatchResult, Failure, StagedFile};
use skein_model::evidence::RuleCheck;

use super::duplicate_rows::DuplicateRows;
use super::identity::KeyColumns;
use super::identity_files::IdentityFiles;
use super::order::OrderEncoder;
use super::ties::{self, ChoosingPass};
use crate::batch::failures::OrRefused;
use crate::batch::input::{Place, Sources};
use crate::batch::transformation::{filtered, transformed};
use crate::batch::work::Work;

/// Runs an identifying batch.
pub(crate) fn identify(work: &Work<'_>, ranges: u32) -> Result<BatchResult, Failure> {
    match ChoosingPass::of(work) {
        ChoosingPass::Only => identify_all(work, ranges),
        ChoosingPass::Keys => identify_all(&Work { request: &ties::request_of_rule_columns(work)?, ..*work }, ranges),
        ChoosingPass::Ties => identify_ties(work, ranges),
    }
}

fn identify_ties(work: &Work<'_>, ranges: u32) -> Result<BatchResult, Failure> {
    let tied = DuplicateRows::read_tied(work)?;
    let schema = source_schema(&work.plan().source.columns);
    let mut identifier = Identifier::new(work, &schema, IdentityFiles::new(work, ranges)?)?;
    let mut sources = Sources::of(work, tied.inputs(work)?, TextForm::Dictionary);
    while let Some((batch, place)) = sources.next()? {
        let own = tied.of(place.file, place.row, place.row + batch.num_rows() as u64);
        let rows: Vec<usize> = own.iter().map(|tied| (tied.row() - place.row) as usize).collect();
        let positions = UInt64Array::from_iter_values(rows.iter().map(|row| *row as u64));
        let batch = take_record_batch(&batch, &positions).or_internal("reading tied rows")?;
        identifier.add(&batch, &batch, place, &rows)?;
    }
    let (mut files, identified) = identifier.finish()?;
    files.extend(ties::handed_on(work));
    Ok(work.scratch_result(files, vec![identity_check(tied.count(work)?, "are in a tie", identified)]))
}

fn identify_all(work: &Work<'_>, ranges: u32) -> Result<BatchResult, Failure> {
    let mut transform = work.transform()?;
    let is_upsert = KeyColumns::of(work.plan())?.is_upsert;
    let keyed = if is_upsert { transform.target_schema() } else { transform.source_schema() };
    let mut identifier = Identifier::new(work, keyed, IdentityFiles::new(work, ranges)?)?;
    let mut kept = 0;
    // Only the checksums read strings that keep their dictionaries.
    let texts = if is_upsert || transform.filter().is_some() { TextForm::Plain } else { TextForm::Dictionary };
    let mut sources = Sources::new(work, texts)?;
    let split = |error: ArrowError| internal("filtering rows", error);
    while let Some((mut batch, place)) = sources.next()? {
        let outcome = transform.filter().map(|(_, filter)| filtered(work, filter, &batch, place));
        let mask = outcome.transpose()?.map(|(mask, _)| mask);
        let mut rows: Vec<usize> =
            mask.as_ref().map_or_else(|| (0..batch.num_rows()).collect(), |mask| mask.values().set_indices().collect());
        if let Some(mask) = &mask {
            batch = filter_record_batch(&batch, mask).map_err(split)?;
        }
        let mut target = None;
        if is_upsert {
            let (made, broken) =
                transformed(work, &mut transform, &batch, place, mask.as_ref().map(|mask| mask.values()))?;
            // A rejected row replaces nothing.
            let mask = unbroken(rows.len(), &broken);
            if identifier.question.exact_first() && !broken.is_empty() {
                identifier.add_rejected(&batch, place, broken.keys().map(|at| (*at, rows[*at])))?;
                kept += broken.len() as u64;
            }
            rows = mask.values().set_indices().map(|at| rows[at]).collect();
            (batch, target) = (filter_record_batch(&batch, &mask).map_err(split)?, Some(made));
        }
        kept += rows.len() as u64;
        identifier.add(&batch, target.as_ref().unwrap_or(&batch), place, &rows)?;
    }
    let (files, identified) = identifier.finish()?;
    Ok(work.scratch_result(files, vec![identity_check(kept, "the filter keeps", identified)]))
}

fn identity_check(rows: u64, which: &str, identified: u64) -> RuleCheck {
    RuleCheck {
        rule: "identify".to_owned(),
        checked: format!("each of {rows} rows that {which} has one identity"),
        holds: rows == identified,
        found: format!("{identified} identities"),
    }
}

pub(super) struct Identifier<'a> {
    work: &'a Work<'a>,
    question: KeyColumns<'a>,
    /// Absent in the pass over keys.
    rows: Option<RowHasher>,
    keys: Option<(RowHasher, OrderEncoder)>,
    /// Present if the order compares a column after its cast.
    casts: Option<Transform>,
    files: IdentityFiles,
    // Kept between batches for their memory.
    row_hashes: Vec<u128>,
    key_hashes: Vec<u128>,
    orders: Vec<u8>,
    order_ends: Vec<usize>,
}

impl<'a> Identifier<'a> {
    /// `keyed` is the schema of the batches that have the key's columns.
    pub(super) fn new(work: &'a Work<'a>, keyed: &Schema, files: IdentityFiles) -> Result<Self, Failure> {
        let plan = work.plan();
        let question = KeyColumns::of(plan)?;
        let schema = source_schema(&plan.source.columns);
        let all: Vec<usize> = (0..plan.source.columns.len()).collect();
        let keys = match question.key {
            None => None,
            Some(key) => Some((key_hasher(work, keyed, key)?, OrderEncoder::new(plan, keyed, question.order)?)),
        };
        let rows = match ChoosingPass::of(work) {
            ChoosingPass::Keys => None,
            ChoosingPass::Only | ChoosingPass::Ties => Some(RowHasher::new(&schema, &all).or_refused(work)?),
        };
        let has_casts = question.order.iter().any(|term| term.is_cast);
        Ok(Self {
            work,
            casts: if has_casts { Some(work.transform()?) } else { None },
            question,
            rows,
            keys,
            files,
            row_hashes: Vec::new(),
            key_hashes: Vec::new(),
            orders: Vec::new(),
            order_ends: Vec::new(),
        })
    }

    /// Adds the rows of `batch`, which are `rows` of a batch of the file that begins at `place`.
    pub(super) fn add(
        &mut self,
        batch: &RecordBatch,
        keyed: &RecordBatch,
        place: Place,
        rows: &[usize],
    ) -> Result<(), Failure> {
        self.hash_rows(batch)?;
        if let Some((keys, order)) = &mut self.keys {
            keys.hash(keyed, &mut self.key_hashes).or_refused(self.work)?;
            self.orders.clear();
            self.order_ends.clear();
            let is_ordered = order.encode(keyed, self.casts.as_mut(), &mut self.orders, &mut self.order_ends)?;
            // A row without a place in the order gets a key of its own. It replaces no row, and its cast stops the batch or rejects it.
            for at in (!&is_ordered).set_indices() {
                self.key_hashes[at] = !self.row_hashes[at];
            }
        }
        let mut order_from = 0;
        // In a tie, an upsert's source comes before its target.
        let side = self.question.is_upsert.then(|| u8::from(self.work.plan().is_rewrite()));
        let mut order = Vec::new();
        for (at, row) in rows.iter().copied().enumerate() {
            let row128 = self.row_hashes.get(at).copied();
            let key = self.keys.is_some().then(|| {
                let from = std::mem::replace(&mut order_from, self.order_ends[at]);
                let Some(side) = side else { return (self.key_hashes[at], &self.orders[from..order_from]) };
                order.clear();
                order.extend_from_slice(&self.orders[from..order_from]);
                order.push(side);
                (self.key_hashes[at], order.as_slice())
            });
            self.files.add(row128, place.file, place.row + row as u64, key)?;
        }
        self.files.limit_memory(self.work)
    }

    /// Adds rejected rows of an upsert, each by its position in `batch` and in the file's batch. Only their duplicates have their keys.
    fn add_rejected(
        &mut self,
        batch: &RecordBatch,
        place: Place,
        rows: impl Iterator<Item = (usize, usize)>,
    ) -> Result<(), Failure> {
        self.hash_rows(batch)?;
        for (at, row) in rows {
            let row128 = self.row_hashes[at];
            // The row's own hash would be that of a key of all columns.
            let key = !row128;
            self.files.add(Some(row128), place.file, place.row + row as u64, Some((key, &[])))?;
        }
        Ok(())
    }

    fn hash_rows(&mut self, batch: &RecordBatch) -> Result<(), Failure> {
        let Some(rows) = &mut self.rows else { return Ok(()) };
        rows.hash(batch, &mut self.row_hashes).or_refused(self.work)
    }

    /// The files, and how many identities they have.
    pub(super) fn finish(self) -> Result<(Vec<StagedFile>, u64), Failure> {
        let files = self.files.finish(self.work)?;
        let identified = files.iter().map(|file| file.rows).sum();
        Ok((files, identified))
    }
}

pub(crate) fn key_hasher(work: &Work<'_>, schema: &Schema, key: &[String]) -> Result<RowHasher, Failure> {
    let columns: Result<Vec<usize>, _> = key.iter().map(|name| schema.index_of(name)).collect();
    let columns = columns.map_err(|_| internal("identifying rows", "a column of the key is missing"))?;
    RowHasher::new(schema, &columns).or_refused(work)
}
