//! A batch of a compaction: rewrites each bin of published files into one, and reads it back.

use arrow::array::RecordBatch;
use skein_engine_catalogs::iceberg::read::Scan;
use skein_engine_catalogs::iceberg::round::{DataFileReader, reading_data_files};
use skein_engine_catalogs::iceberg::table::{metadata_at, spelt};
use skein_engine_rows::checksum::RowHasher;
use skein_engine_storage::failure::{OrFailure, internal};
use skein_engine_storage::files::{Unpublished, table_bucket};
use skein_model::data_plane::{BatchResult, Failure, FileReading};
use skein_model::evidence::BatchEvidence;
use skein_model::plan::PlanKind;
use skein_model::round::{FileBin, FileShare};
use skein_model::sums::RowSum;

use super::merge::merge_all;
use crate::batch::failures::OrRefused;
use crate::batch::runs::RunWriter;
use crate::batch::work::Work;
use crate::batch::write::known::KnownFiles;
use crate::batch::write::{Sink, evidence_of_files};

pub(in crate::batch) fn compact(work: &Work<'_>) -> Result<BatchResult, Failure> {
    let plan = work.plan();
    let no_files = || internal("compacting", "the plan lacks the batch's files");
    let PlanKind::Compaction { round, bins } = plan.kind() else { return Err(no_files()) };
    let bins = bins.get(work.request.batch.batch.0 as usize).ok_or_else(no_files)?;
    let metadata = metadata_at(work.files, &round.base.metadata_location)?;
    let reader = DataFileReader { files: work.files, metadata: &metadata, target: &plan.target, cancel: work.cancel };
    let rows: u64 = bins.iter().flatten().map(|file| file.rows).sum();
    let mut sink = Sink::of_ordered_rows(work, rows / bins.len().max(1) as u64, u64::MAX)?;
    let mut expected = RowSum::default();
    // Scratch files are numbered after the data files.
    for (scratch_number, bin) in (0..).skip(bins.len()).zip(bins) {
        let ahead = reading_data_files(work.files, bin);
        let checker = DataFileReader { files: &ahead, ..reader };
        for file in bin {
            if let FileReading::Damaged(why) = checker.read(file)? {
                let damage = Some(format!("{}: {why}", file.location));
                return Ok(BatchResult { damage, follow: Some(Vec::new()), ..BatchResult::default() });
            }
        }
        if plan.target.sort.is_empty() {
            expected.merge(&read(work, &reader, bin, |rows| sink.write(rows))?);
        } else {
            let mut runs = RunWriter::new(work, scratch_number)?;
            expected.merge(&read(work, &reader, bin, |rows| runs.write(rows))?);
            for scratch in runs.finish()?.0 {
                merge_all(work, &scratch, &mut sink)?;
                if table_bucket(&scratch.location).is_some() {
                    continue;
                }
                let removed = work.files.delete(&scratch.location, Unpublished::StagedFile(plan.migration));
                removed.or_failure("removing a scratch file", &scratch.location)?;
            }
        }
        sink.close_all()?;
    }
    let (files, unsynced) = sink.finish()?;
    let (found, synced) = unsynced.sync_during(|| evidence_of_files(work, &files, &KnownFiles::new()));
    synced.or_failure("writing data files", &plan.target.location)?;
    let (found, sums) = found?;
    let shares = files.iter().map(|file| FileShare { partition: Vec::new(), sum: sums[&file.location] }).collect();
    let evidence = BatchEvidence { expected, found: found.found, summed: true, ..BatchEvidence::default() };
    Ok(BatchResult { files, evidence, follow: Some(shares), ..BatchResult::default() })
}

/// Gives the rows of a bin to `take`, and returns their sum.
fn read(
    work: &Work<'_>,
    reader: &DataFileReader<'_>,
    bin: &FileBin,
    mut take: impl FnMut(&RecordBatch) -> Result<(), Failure>,
) -> Result<RowSum, Failure> {
    let locations: Vec<String> = bin.iter().map(|file| spelt(work.files, &file.location)).collect();
    let names: Vec<&str> = reader.target.columns.iter().map(|column| column.name.as_str()).collect();
    let files = reading_data_files(work.files, bin);
    let scan = Scan::of_files(&files, reader.metadata, locations, Some(&names))?;
    let all: Vec<usize> = (0..names.len()).collect();
    let mut hasher = RowHasher::new(&scan.schema(), &all).or_refused(work)?;
    let mut sum = RowSum::default();
    for rows in scan {
        work.cancel.check()?;
        let rows = rows?;
        hasher.add(&rows, &mut sum).or_refused(work)?;
        take(&rows)?;
    }
    Ok(sum)
}
