//! A batch that adopts its files. It reads every row, and writes nothing.
//!
//! The pages of a file are decoded once. The reader compares each value as Hive shows it with the value as it is stored, which is
//! what Iceberg's readers show (`Adapted::apply`). So the sums of one reading are those of the other. It also audits the
//! file's statistics, which gives those of the manifests.

use std::collections::BTreeMap;

use arrow::array::{ArrayRef, RecordBatch, UInt32Array};
use arrow::compute::take_record_batch;
use arrow::error::ArrowError;
use skein_engine_catalogs::iceberg::adopted::Leaf;
use skein_engine_catalogs::iceberg::partition::Partitioner;
use skein_engine_formats::parquet::audit::AuditedFile;
use skein_engine_rows::dictionaries;
use skein_engine_rows::extremes::ValueSummary;
use skein_engine_sources::location_of;
use skein_engine_storage::failure::internal;
use skein_model::data_plane::{BatchResult, Failure, StagedFile, StagedKind};
use skein_model::evidence::RuleCheck;
use skein_model::inspection::{ADOPTION_RULE, AdoptedLayout};
use skein_model::plan::Plan;
use skein_model::round::FileShare;
use skein_model::sums::Sum128;

use super::work::Work;
use super::write::expected::Expecting;
use super::write::layout::Layout;
use super::write::profile::Profiler;
use super::write::read_back::Found;
use super::write::rows::{Kept, RowPass};
use super::write::witness::WitnessRows;
use super::write::{proof, write};

fn broken(error: ArrowError) -> Failure {
    internal("adopting a file", error)
}

/// A file with rows.
struct ReadFile {
    position: u32,
    rows: u64,
    /// It has the values of the columns that the file lacks, which are the same in all rows.
    first_row: RecordBatch,
}

impl ReadFile {
    fn staged(
        &self,
        plan: &Plan,
        partitioner: Option<&Partitioner>,
        leaves: &[Leaf],
        stored: &AuditedFile,
    ) -> Result<StagedFile, Failure> {
        let mut columns = Vec::new();
        let mut layout = AdoptedLayout { column_sizes: Vec::new(), split_offsets: stored.split_offsets.clone() };
        for leaf in leaves {
            if let Some(found) = leaf.find(&stored.leaves) {
                columns.extend(leaf.facts(&found.values));
                layout.column_sizes.push((leaf.id, found.compressed_bytes));
            } else if let Some(value) = leaf.column().and_then(|name| self.first_row.column_by_name(name)) {
                columns.extend(leaf.facts(&self.constant(value).map_err(broken)?));
            }
        }
        let source = &plan.source.files.at(self.position as usize);
        let parts = partitioner.map(|partitioner| partitioner.split(&self.first_row)).transpose()?;
        Ok(StagedFile {
            location: location_of(&plan.source, source),
            kind: StagedKind::Data,
            rows: self.rows,
            bytes: source.bytes,
            content: Sum128::default(),
            partition: parts.and_then(|mut parts| parts.pop()).map(|part| part.partition).unwrap_or_default(),
            adopted: Some(columns),
            layout: Some(Box::new(layout)),
            proven: None,
        })
    }

    fn constant(&self, value: &ArrayRef) -> Result<ValueSummary, ArrowError> {
        let mut one = ValueSummary::default();
        one.add(value)?;
        Ok(ValueSummary { nulls: one.nulls * self.rows, nans: one.nans * self.rows, ..one })
    }
}

/// A copy, so that the buffers of the batch are freed.
fn first_row(rows: &RecordBatch) -> Result<RecordBatch, ArrowError> {
    dictionaries::unpack_batch(&take_record_batch(rows, &UInt32Array::from(vec![0]))?)
}

fn check(checked: &str, found: String) -> RuleCheck {
    RuleCheck { rule: ADOPTION_RULE.to_owned(), checked: checked.to_owned(), holds: true, found }
}

/// Adopts the batch's files. If readers would misread one of them, the whole batch is copied, and its evidence says why.
pub(super) fn adopt_or_copy(work: &Work<'_>) -> Result<BatchResult, Failure> {
    match adopt(work)? {
        Adoption::Done(adopted) => Ok(*adopted),
        Adoption::Refused(why_copied) => {
            let mut copied = write(work)?;
            copied.evidence.rules.push(why_copied);
            Ok(copied)
        }
    }
}

enum Adoption {
    Done(Box<BatchResult>),
    /// The files must be copied after all. The check says why.
    Refused(RuleCheck),
}

fn adopt(work: &Work<'_>) -> Result<Adoption, Failure> {
    let plan = work.plan();
    let summed = proof::is_summed(work);
    let mut expecting = Expecting::new(work, &Layout::of(plan), summed)?;
    let mut profiler = Profiler::of(plan);
    let mut witness = WitnessRows::of_table(work);
    let mut read: Vec<ReadFile> = Vec::new();
    let mut passed = RowPass::new(work, summed)?.run(|kept: &Kept<'_>| {
        let rows = kept.target.num_rows() as u64;
        match read.last_mut() {
            Some(file) if file.position == kept.file => file.rows += rows,
            _ => read.push(ReadFile { position: kept.file, rows, first_row: first_row(kept.target).map_err(broken)? }),
        }
        let partition = plan.source.files.partition_at(kept.file as usize);
        profiler.iter_mut().try_for_each(|profiler| profiler.add(partition, kept.target)).map_err(broken)?;
        witness.iter_mut().try_for_each(|witness| witness.add(work, kept.target))?;
        expecting.add(work, kept)
    })?;
    let mut adopted_sums = BTreeMap::new();
    for (file, rows) in &expecting.expected.by_file {
        adopted_sums.insert(location_of(&plan.source, &plan.source.files.at(*file as usize)), rows.sum);
    }
    let partitioner = Partitioner::of(&plan.target)?;
    let leaves = Leaf::all_of(&plan.target)?;
    let mut files = Vec::new();
    for file in &read {
        let copied = |why: &str| {
            let path = plan.source.files.at(file.position as usize).path;
            check("a batch is copied, because readers would misread a file of it", format!("{path}: {why}"))
        };
        match passed.audits.get(&file.position) {
            Some(Ok(stored)) => files.push(file.staged(plan, partitioner.as_ref(), &leaves, stored)?),
            Some(Err(why)) => return Ok(Adoption::Refused(copied(why))),
            None => return Ok(Adoption::Refused(copied("it is not read as plain Parquet"))),
        }
    }
    let share = |(file, staged): (&ReadFile, &StagedFile)| FileShare {
        partition: plan.source.files.partition_at(file.position as usize).clone(),
        sum: adopted_sums[&staged.location],
    };
    let follow = plan.follow.as_ref().map(|_| read.iter().zip(&files).map(share).collect());
    let counts = std::mem::take(&mut passed.counts);
    let file_sums = expecting.expected.file_sums(plan, &passed);
    let expected = expecting.expected;
    let (lossless, rows, columns) = (expected.lossless, expected.rows, expected.columns.clone());
    let found = Found { lossless, rows, columns, witness, files: Default::default() };
    let mut evidence = proof::evidence(work, passed, &expected, found, None)?;
    evidence.rules.push(check(
        "each value of the adopted files is the same as Hive shows it and as Iceberg's readers do, and their statistics hold", String::new(),
    ));
    Ok(Adoption::Done(Box::new(BatchResult {
        files,
        evidence,
        follow,
        adopted_sums,
        counts,
        file_sums,
        profiles: profiler.map(Profiler::finish),
        ..BatchResult::default()
    })))
}
