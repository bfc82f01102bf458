//! The packing stage: makes few large data files of those that a unit's writing batches have staged, and reads them back.

pub(super) mod compact;
mod concatenate;
mod cuts;
mod input;
mod merge;
mod sequence;

use skein_engine_storage::failure::{OrFailure, internal};
use skein_model::data_plane::{BatchResult, Failure, StagedFile};
use skein_model::plan::pack::{Pack, PackMode};
use skein_model::round::FileShare;

use super::work::{Counters, Work};
use super::write::evidence_of_files;
use super::write::known::KnownFiles;

/// Runs a packing batch. Its evidence has only the read-back; the node adds that of the writing batches.
pub(super) fn pack(work: &Work<'_>) -> Result<BatchResult, Failure> {
    let pack = work.batch()?.pack.ok_or_else(|| internal("packing files", "the batch names no unit"))?;
    let staged = staged_files(work, pack);
    let mut known = KnownFiles::new();
    let (files, unsynced) = Counters::time(&work.counters.write_micros, || match pack.mode {
        PackMode::Concatenate => concatenate::concatenate(work, pack, &staged, &mut known),
        PackMode::Regroup => merge::merge(work, pack, &staged),
        PackMode::Keep => Err(internal("packing files", "the unit's files are final")),
    })?;
    let read_back = || unsynced.sync_during(|| evidence_of_files(work, &files, &known));
    let (found, synced) = Counters::time(&work.counters.verify_micros, read_back);
    synced.or_failure("writing data files", &work.plan().target.location)?;
    let (evidence, sums) = found?;

    let plan = work.plan();
    let mut follow = None;
    if plan.follow.is_some() {
        // The unit of a followed table has one source partition.
        let source = plan.first_file_of_unit(pack.first).and_then(|file| plan.source.files.get(file as usize));
        let partition = &source.ok_or_else(|| internal("packing files", "the unit reads no file"))?.partition;
        let share = |file: &StagedFile| FileShare { partition: partition.clone(), sum: sums[&file.location] };
        follow = Some(files.iter().map(share).collect());
    }
    Ok(BatchResult { files, evidence, follow, ..BatchResult::default() })
}

/// Runs a merging batch.
pub(super) fn merge_runs(work: &Work<'_>) -> Result<BatchResult, Failure> {
    let pack = work.batch()?.pack.ok_or_else(|| internal("merging rows", "the batch names no unit"))?;
    Counters::time(&work.counters.write_micros, || sequence::merge_into_run(work, pack, &staged_files(work, pack)))
}

/// The files to read, in the order in which they were given. An owner of an earlier release also sends those of other units.
fn staged_files<'a>(work: &Work<'a>, pack: Pack) -> Vec<&'a StagedFile> {
    let is_of_unit = |file: &StagedFile| input::writer_of(file).is_some_and(|batch| pack.written_by().contains(&batch));
    work.request.prior.iter().filter(|file| pack.windows.is_some() || is_of_unit(file)).collect()
}
