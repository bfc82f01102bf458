//! Applies a plan's filters and column rules to rows, for the stage that finds duplicates and for the one that writes.

use arrow::array::{BooleanArray, RecordBatch};
use arrow::buffer::BooleanBuffer;
use skein_engine_rows::transform::{BrokenRows, RowFilter, Transform, TransformError};
use skein_model::data_plane::Failure;

use super::failures::placed;
use super::input::Place;
use super::work::Work;

/// The rows of the record batch at `place` that the filter keeps, and those that are rejected because it fails on them.
pub(crate) fn filtered(
    work: &Work<'_>,
    filter: &RowFilter,
    batch: &RecordBatch,
    place: Place,
) -> Result<(BooleanArray, BrokenRows), Failure> {
    let outcome = match work.plan().rejects {
        Some(_) => filter.sort_out(batch, usize::MAX),
        None => filter.mask(batch).map(|mask| (mask, BrokenRows::new())),
    };
    outcome.and_then(|outcome| only_rejects(work, outcome)).map_err(|error| placed(work, error, place, None))
}

/// The target's rows of `batch`, and the rows that are rejected. `keep` says which rows of the record batch at `place` it has.
pub(crate) fn transformed(
    work: &Work<'_>,
    transform: &mut Transform,
    batch: &RecordBatch,
    place: Place,
    keep: Option<&BooleanBuffer>,
) -> Result<(RecordBatch, BrokenRows), Failure> {
    transform.begin_file(work.plan(), place.file);
    let outcome = match work.plan().rejects {
        Some(_) => transform.sort_out(batch, usize::MAX),
        None => transform.apply(batch).map(|rows| (rows, BrokenRows::new())),
    };
    outcome.and_then(|outcome| only_rejects(work, outcome)).map_err(|error| placed(work, error, place, keep))
}

/// Fails with the first broken row that cannot be rejected.
fn only_rejects<T>(work: &Work<'_>, outcome: (T, BrokenRows)) -> Result<(T, BrokenRows), TransformError> {
    match outcome.1.values().find(|error| !error.is_rejected_by(work.plan())) {
        Some(error) => Err(error.clone()),
        None => Ok(outcome),
    }
}
