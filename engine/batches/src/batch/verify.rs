//! A batch of a verification. It sums the rows that the rules make of source files, or those of published data files, by Iceberg
//! partition. It writes nothing.

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};

use arrow::array::{Array, AsArray, RecordBatch};
use arrow::compute::take_record_batch;
use arrow::error::ArrowError;
use arrow::util::display::{ArrayFormatter, FormatOptions};
use serde_json::Value;
use skein_engine_catalogs::iceberg::lifecycle::{DataFileReader, reading_data_files};
use skein_engine_catalogs::iceberg::partition::Partitioner;
use skein_engine_catalogs::iceberg::read::Scan;
use skein_engine_catalogs::iceberg::schema::writer_schema;
use skein_engine_catalogs::iceberg::table::{metadata_at, spelt};
use skein_engine_rows::checksum::{EvolvedHasher, RowHasher};
use skein_engine_rows::dictionaries::unpack_batch;
use skein_engine_rows::transform::conform::uuid_text;
use skein_engine_storage::failure::internal;
use skein_engine_storage::files::Opened;
use skein_model::data_plane::{BatchResult, Failure, FileReading, PartitionSum, RowDetails, VerifiedBatch};
use skein_model::evidence::BatchEvidence;
use skein_model::lifecycle::{Partition, PlannedRound, PlannedVerification, Probe, TargetFile};
use skein_model::plan::VerifiedSide;
use skein_model::shown;
use skein_model::sums::{RowSum, Sum128};

use super::failures::{OrRefused, refused};
use super::input::Readings;
use super::work::{Work, is_uniform};
use super::write::read_back::Reading;
use super::write::rows::{Kept, RowPass};
use super::write::witness::WitnessRows;

/// Characters of a sample's value.
pub(super) const VALUE_CHARS: usize = 200;

pub(super) fn verify(
    work: &Work<'_>,
    round: &PlannedRound,
    planned: &PlannedVerification,
    side: VerifiedSide,
) -> Result<BatchResult, Failure> {
    let mut tally = Tally::new(work, planned.probe.as_ref())?;
    let mut evidence = BatchEvidence::default();
    let mut verified = VerifiedBatch::default();
    match side {
        VerifiedSide::Source => evidence = read_source(work, &mut tally)?,
        VerifiedSide::Table { chunk } => {
            let metadata = metadata_at(work.files, &round.base.metadata_location)?;
            let files = planned
                .files
                .get(chunk as usize)
                .ok_or_else(|| internal("verifying", "the plan lacks the batch's files"))?;
            let wanted: Vec<&TargetFile> = files.iter().filter(|file| tally.wants(&file.partition)).collect();
            let outdated = planned.outdated_files.get(chunk as usize).into_iter().flatten();
            let ahead = reading_data_files(work.files, wanted.iter().copied().chain(outdated.clone()));
            let reader =
                DataFileReader { files: &ahead, metadata: &metadata, target: &work.plan().target, cancel: work.cancel };
            for file in wanted {
                verified.record(file, read_target(work, &reader, file, &mut tally)?);
            }
            for file in outdated {
                verified.record(file, reader.read(file)?);
            }
        }
    }
    let sums = tally.sums.into_iter().map(|((source, target), sum)| PartitionSum {
        source: source.cloned(),
        target,
        sum,
        file: None,
    });
    let verified = VerifiedBatch { sums: sums.collect(), details: tally.details, ..verified };
    Ok(BatchResult { evidence, follow: Some(Vec::new()), verified: Some(Box::new(verified)), ..BatchResult::default() })
}

fn read_source<'a>(work: &'a Work<'a>, tally: &mut Tally<'a>) -> Result<BatchEvidence, Failure> {
    let plan = work.plan();
    let (partitioner, is_uniform) = (Partitioner::of(&plan.target)?, is_uniform(plan));
    let (evidence, _) = kept_rows(work, |kept| {
        let source = Some(plan.source.files.partition_at(kept.file as usize));
        let Some(partitioner) = &partitioner else { return tally.add(source, "[]", kept.target) };
        let rows =
            unpack_batch(&if is_uniform { kept.target.slice(0, 1) } else { kept.target.clone() }).map_err(broken)?;
        let parts = partitioner.split(&rows)?;
        let is_one = parts.len() == 1;
        parts.into_iter().try_for_each(|part| {
            let rows =
                if is_one { kept.target.clone() } else { take_record_batch(&rows, &part.rows).map_err(broken)? };
            tally.add(source, &Value::from(part.partition).to_string(), &rows)
        })
    })?;
    Ok(evidence)
}

/// Gives the rows that the rules make of the batch's source files to `take`.
pub(super) fn kept_rows<'a>(
    work: &'a Work<'a>,
    mut take: impl FnMut(&Kept<'_>) -> Result<(), Failure>,
) -> Result<(BatchEvidence, Readings), Failure> {
    // The sums show that the table has these rows, so the witness may be compared with them.
    let mut witness = WitnessRows::of_table(work);
    let passed = RowPass::new(work, false)?.run(|kept| {
        witness.iter_mut().try_for_each(|witness| witness.add(work, kept.target))?;
        take(kept)
    })?;
    let evidence = BatchEvidence {
        footer_rows: passed.footer_rows,
        source: passed.source,
        removed: passed.removed,
        kept: passed.kept,
        rules: passed.checks,
        skipped: passed.skipped,
        changed_keys: passed.changed_keys,
        witness: passed.witness.zip(witness).map(|(source, table)| source.join(table)),
        ..BatchEvidence::default()
    };
    Ok((evidence, passed.readings))
}

/// Reads a data file, and adds its rows to the tally unless it is damaged.
fn read_target(
    work: &Work<'_>,
    reader: &DataFileReader<'_>,
    file: &TargetFile,
    tally: &mut Tally<'_>,
) -> Result<FileReading, Failure> {
    let (opened, stamp) = match reader.open(file)? {
        Ok(found) => found,
        Err(why) => return Ok(FileReading::Damaged(why)),
    };
    // A large remote file is decoded and hashed in one download. The decoder's outcome, even a panic, counts only if the hash is right.
    let mut decoded = None;
    if opened.stat().is_some() && !opened.is_in_memory() && file.content.is_some() && tally.probe.is_none() {
        decoded = Some(catch_unwind(AssertUnwindSafe(|| decode(work, reader, file, &opened, tally))));
        work.cancel.check()?;
    }
    let (stamp, summed) = match reader.read_opened(file, &opened, stamp)? {
        FileReading::Read { stamp, rows } => (stamp, rows),
        damaged @ FileReading::Damaged(_) => return Ok(damaged),
    };
    let mut rows = summed.unwrap_or_default();
    if let Some(decoded) = decoded {
        rows = decoded.unwrap_or_else(|panic| resume_unwind(panic))?;
    } else if summed.is_none() || tally.probe.is_some() {
        rows.merge(&decode(work, reader, file, &opened, tally)?);
    }
    tally.sums.entry((None, file.partition.clone())).or_default().merge(&rows);
    Ok(FileReading::Read { stamp, rows: Some(rows) })
}

/// The sum of a data file's rows. If the tally has a probe, that gets the rows instead.
fn decode(
    work: &Work<'_>,
    reader: &DataFileReader<'_>,
    file: &TargetFile,
    opened: &Opened,
    tally: &mut Tally<'_>,
) -> Result<RowSum, Failure> {
    let location = spelt(work.files, &file.location);
    let files = work.files.with_open_file(&location, opened);
    let reading = Work { files: &files, ..*work };
    // Only Skein's own files are known to have every column by its name, which lets strings stay in their dictionaries.
    if file.content.is_none() || !work.plan().target.evolved_ids.is_empty() {
        return tally.sum(file, Scan::of_files(&files, reader.metadata, vec![location], None)?.hashing_bytes());
    }
    let own = Reading::at(&reading, &location)?;
    if tally.probe.is_none() && own.is_divisible() {
        let mut rows = RowSum::default();
        for group in own.map_row_groups(|group| Tally::new(work, None)?.sum(file, group))? {
            rows.merge(&group);
        }
        return Ok(rows);
    }
    opened.hash_while_reading();
    tally.sum(file, own)
}

/// The sums of a batch, and the details that a probe asks for.
struct Tally<'a> {
    work: &'a Work<'a>,
    probe: Option<&'a Probe>,
    rows: EvolvedHasher,
    columns: RowHasher,
    sums: BTreeMap<(Option<&'a Partition>, String), RowSum>,
    details: BTreeMap<String, RowDetails>,
}

impl<'a> Tally<'a> {
    fn new(work: &'a Work<'a>, probe: Option<&'a Probe>) -> Result<Self, Failure> {
        let target = &work.plan().target;
        let (schema, all): (_, Vec<usize>) = (writer_schema(target), (0..target.columns.len()).collect());
        let rows = EvolvedHasher::new(&schema, &target.field_ids()).or_refused(work)?;
        let columns = RowHasher::new(&schema, &all).or_refused(work)?;
        Ok(Self { work, probe, rows, columns, sums: BTreeMap::new(), details: BTreeMap::new() })
    }

    fn wants(&self, partition: &str) -> bool {
        self.probe.is_none_or(|probe| probe.partitions.contains(partition))
    }

    /// The sum of some rows of a data file. If there is a probe, that gets the rows instead.
    fn sum(
        &mut self,
        file: &TargetFile,
        batches: impl Iterator<Item = Result<RecordBatch, Failure>>,
    ) -> Result<RowSum, Failure> {
        let mut rows = RowSum::default();
        for batch in batches {
            self.work.cancel.check()?;
            match self.probe {
                Some(_) => self.add(None, &file.partition, &batch?)?,
                None => self.rows.add(&batch?, &mut rows).or_refused(self.work)?,
            }
        }
        Ok(rows)
    }

    fn add(&mut self, source: Option<&'a Partition>, target: &str, batch: &RecordBatch) -> Result<(), Failure> {
        let refused = |error| refused(self.work, error);
        let Some(probe) = self.probe else {
            return self.rows.add(batch, self.sums.entry((source, target.to_owned())).or_default()).map_err(refused);
        };
        if !probe.partitions.contains(target) {
            return Ok(());
        }
        let details = self.details.entry(target.to_owned()).or_default();
        let hashes = self.rows.hash(batch).map_err(refused)?;
        answer_probe(self.work, probe, &mut self.columns, batch, &hashes, details)
    }
}

/// Adds rows with these `hashes` to the details of their partition.
pub(super) fn answer_probe(
    work: &Work<'_>,
    probe: &Probe,
    columns: &mut RowHasher,
    batch: &RecordBatch,
    hashes: &[u128],
    details: &mut RowDetails,
) -> Result<(), Failure> {
    if probe.rows.is_empty() {
        hashes.iter().for_each(|hash| details.sketch.add(*hash));
        details.columns.resize(batch.num_columns(), RowSum::default());
        return columns.add_each(batch, &mut details.columns).or_refused(work);
    }
    for (row, hash) in hashes.iter().enumerate().filter(|(_, hash)| probe.rows.contains(&Sum128(**hash))) {
        details.rows.insert(Sum128(*hash), values_by(&batch.slice(row, 1), shown::truncated).map_err(broken)?);
    }
    Ok(())
}

/// The values of a batch's only row, each on one line.
pub(super) fn values(row: &RecordBatch) -> Result<Vec<Option<String>>, ArrowError> {
    values_by(row, shown::shortened)
}

fn values_by(row: &RecordBatch, shorten: fn(&str, usize) -> String) -> Result<Vec<Option<String>>, ArrowError> {
    let row = unpack_batch(row)?;
    let value = |column: &dyn Array| {
        if column.logical_null_count() > 0 {
            return Ok(None);
        }
        if let Some(uuids) = column.as_fixed_size_binary_opt().filter(|values| values.value_length() == 16) {
            return Ok(Some(uuid_text(uuids.value(0))));
        }
        let text =
            ArrayFormatter::try_new(column, &FormatOptions::new().with_null("NULL"))?.value(0).try_to_string()?;
        Ok(Some(shorten(&text, VALUE_CHARS)))
    };
    row.columns().iter().map(|column| value(column)).collect()
}

pub(super) fn broken(error: ArrowError) -> Failure {
    internal("verifying rows", error)
}
