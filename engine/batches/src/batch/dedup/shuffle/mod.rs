//! Moves identities and duplicates between the stages of a large deduplication, as its plan [says](skein_model::plan::Sends).
//!
//! A lost record would leave a duplicate in the table, and the checksums of rows would still agree. So every file names the senders
//! and receivers that it covers, every reader checks that its files leave no gap, and the sums of records must agree at each step.

mod index;
mod reader;
mod record;
mod writer;

use skein_engine_storage::failure::internal;
use skein_model::data_plane::{BatchResult, Failure};
use skein_model::evidence::RuleCheck;

use crate::batch::work::Work;
pub(crate) use reader::{Section, incomplete};
pub(crate) use writer::SectionWriter;

/// Runs a shuffling batch.
pub(crate) fn shuffle(work: &Work<'_>) -> Result<BatchResult, Failure> {
    let batch = work.batch()?;
    let (Some(number), Some(sends)) = (batch.range, batch.sends) else {
        return Err(internal("shuffling records", "the batch names no section"));
    };
    let section = Section::open(work, number)?;
    if section.senders != (sends.first.into()..sends.end.into()) {
        return Err(incomplete());
    }
    let mut writer = SectionWriter::new(work, sends, section.receivers.clone())?;
    section.scan(|record| writer.add(record).map(|()| true))?;
    let (file, written) = writer.finish(work)?;
    let read = section.sum();
    let check = RuleCheck {
        rule: "shuffle".to_owned(),
        checked: format!("each of {} records with the checksum {:016x} is passed on", read.records, read.sum),
        holds: read == written,
        found: format!("{} records with the checksum {:016x}", written.records, written.sum),
    };
    Ok(work.scratch_result(vec![file], vec![check]))
}

/// For a record that has the checksum with which it was written, but not the form that its reader expects.
pub(crate) fn malformed() -> Failure {
    internal("reading shuffled records", "a record cannot be decoded")
}
