//! A batch of an upsert that copies files of the target, without the rows that the source replaces.

use skein_model::data_plane::{BatchResult, Failure};

use super::dedup::duplicate_rows::DuplicateRows;
use super::work::Work;
use super::write::write;

/// Only files that lose a row are copied. The others stay in the table as they are.
pub(super) fn rewrite(work: &Work<'_>) -> Result<BatchResult, Failure> {
    let plan = work.plan();
    let losers = DuplicateRows::read(work)?;
    let mut inputs = work.batch()?.inputs.clone();
    inputs.retain(|input| !losers.of(input.file, 0, u64::MAX).is_empty());
    // The writing reads them again, within its own memory.
    drop(losers);

    // A batch numbers the target's files after the source's, and a result numbers them from 0.
    let first = u32::try_from(plan.source.files.len()).expect("plans count in 32 bits");
    let replaced = Some(inputs.iter().map(|input| input.file - first).collect());
    let request = work.request_for(plan.of_target(work.request.batch, inputs, |_| true))?;
    let written = write(&Work { request: &request, ..*work })?;
    // These rows are not the source's, so they belong to no source partition.
    let follow = plan.follow.as_ref().map(|_| Vec::new());
    Ok(BatchResult { replaced, follow, counts: Vec::new(), ..written })
}
