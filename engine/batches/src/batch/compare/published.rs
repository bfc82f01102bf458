//! The table's side of a verification: the data files that Skein has published, each of which has one partition.

use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};

use arrow::array::RecordBatch;
use skein_engine_catalogs::iceberg::read::Scan;
use skein_engine_catalogs::iceberg::round::{DataFileReader, reading_data_files};
use skein_engine_catalogs::iceberg::table::{metadata_at, spelt};
use skein_engine_storage::failure::internal;
use skein_engine_storage::files::Opened;
use skein_model::data_plane::{Failure, FileReading, VerifiedBatch};
use skein_model::round::{PlannedRound, PlannedVerification, TargetFile};
use skein_model::sums::RowSum;

use super::sums::SideSums;
use crate::batch::work::Work;
use crate::batch::write::read_back::Reading;

/// Sums the rows of one chunk of the planned files.
pub(super) fn read(
    work: &Work<'_>,
    round: &PlannedRound,
    planned: &PlannedVerification,
    chunk: u32,
) -> Result<VerifiedBatch, Failure> {
    let mut sums = SideSums::of_published(work, planned.probe.as_ref())?;
    let metadata = metadata_at(work.files, &round.base.metadata_location)?;
    let files =
        planned.files.get(chunk as usize).ok_or_else(|| internal("verifying", "the plan lacks the batch's files"))?;
    let wanted: Vec<&TargetFile> = files.iter().filter(|file| sums.wants(&file.partition)).collect();
    let outdated = planned.outdated_files.get(chunk as usize).into_iter().flatten();
    let ahead = reading_data_files(work.files, wanted.iter().copied().chain(outdated.clone()));
    let reader =
        DataFileReader { files: &ahead, metadata: &metadata, target: &work.plan().target, cancel: work.cancel };
    let mut verified = VerifiedBatch::default();
    for file in wanted {
        verified.record(file, read_file(work, &reader, file, &mut sums)?);
    }
    for file in outdated {
        verified.record(file, reader.read(file)?);
    }
    Ok(sums.finish(verified))
}

/// Reads a data file, and adds its rows to the sums unless it is damaged.
fn read_file(
    work: &Work<'_>,
    reader: &DataFileReader<'_>,
    file: &TargetFile,
    sums: &mut SideSums<'_>,
) -> Result<FileReading, Failure> {
    let (opened, stamp) = match reader.open(file)? {
        Ok(found) => found,
        Err(why) => return Ok(FileReading::Damaged(why)),
    };
    // A large remote file is decoded and hashed in one download. The decoder's outcome, even a panic, counts only if the hash is right.
    let mut decoded = None;
    if opened.stat().is_some() && !opened.is_in_memory() && file.content.is_some() && !sums.has_probe() {
        decoded = Some(catch_unwind(AssertUnwindSafe(|| decode(work, reader, file, &opened, sums))));
        work.cancel.check()?;
    }
    let (stamp, summed) = match reader.read_opened(file, &opened, stamp)? {
        FileReading::Read { stamp, rows } => (stamp, rows),
        damaged @ FileReading::Damaged(_) => return Ok(damaged),
    };
    let mut rows = summed.unwrap_or_default();
    if let Some(decoded) = decoded {
        rows = decoded.unwrap_or_else(|panic| resume_unwind(panic))?;
    } else if summed.is_none() || sums.has_probe() {
        rows.merge(&decode(work, reader, file, &opened, sums)?);
    }
    sums.add_sum(&file.partition, &rows);
    Ok(FileReading::Read { stamp, rows: Some(rows) })
}

/// The sum of a data file's rows. If there is a probe, that gets the rows instead.
fn decode(
    work: &Work<'_>,
    reader: &DataFileReader<'_>,
    file: &TargetFile,
    opened: &Opened,
    sums: &mut SideSums<'_>,
) -> Result<RowSum, Failure> {
    let location = spelt(work.files, &file.location);
    let files = work.files.with_open_file(&location, opened);
    let reading = Work { files: &files, ..*work };
    // Only Skein's own files are known to have every column by its name, which lets strings stay in their dictionaries.
    if file.content.is_none() || !work.plan().target.evolved_ids.is_empty() {
        let scan = Scan::of_files(&files, reader.metadata, vec![location], None)?;
        return sum_rows(work, file, scan.hashing_bytes(), sums);
    }
    let own = Reading::at(&reading, &location)?;
    if !sums.has_probe() && own.is_divisible() {
        let mut rows = RowSum::default();
        for group in
            own.map_row_groups(|group| sum_rows(work, file, group, &mut SideSums::of_published(work, None)?))?
        {
            rows.merge(&group);
        }
        return Ok(rows);
    }
    opened.hash_while_reading();
    sum_rows(work, file, own, sums)
}

/// The sum of some rows of a data file. If there is a probe, that gets the rows instead.
fn sum_rows(
    work: &Work<'_>,
    file: &TargetFile,
    batches: impl Iterator<Item = Result<RecordBatch, Failure>>,
    sums: &mut SideSums<'_>,
) -> Result<RowSum, Failure> {
    let mut rows = RowSum::default();
    for batch in batches {
        work.cancel.check()?;
        sums.sum_or_probe(&file.partition, &batch?, &mut rows)?;
    }
    Ok(rows)
}
