//! Keeps `keepOne` and upserts from removing a row whose key has a null. Twenty orders without a customer are not versions of one
//! order. A single such row loses to none, so it needs no answer.

use arrow::array::{Array, RecordBatch, UInt64Array};
use arrow::compute::take_record_batch;
use arrow::error::ArrowError;
use skein_engine_rows::transform::{BrokenRows, Transform, TransformError};
use skein_engine_storage::failure::internal;
use skein_model::data_plane::Failure;

use super::removal::RemovedRow;
use crate::batch::dedup::identity::KeyColumns;
use crate::batch::failures::placed;
use crate::batch::input::Place;
use crate::batch::work::Work;

/// The `removed` rows of the record batch at `place` that are rejected instead. Without rejects, such a row is a failure.
pub(super) fn null_keys(
    work: &Work<'_>,
    transform: &mut Transform,
    batch: &RecordBatch,
    place: Place,
    removed: &[RemovedRow],
) -> Result<BrokenRows, Failure> {
    let plan = work.plan();
    let question = KeyColumns::of(plan)?;
    let mut broken = BrokenRows::new();
    if !plan.checks_rules() || plan.checks.tolerates_changed_keys {
        return Ok(broken);
    }
    let rows = removed.iter().filter(|removed| Some(removed.rule) != question.exact).map(|removed| removed.row);
    let failed = |error: ArrowError| internal("checking keys", error);
    let mut losers = None;
    if question.is_upsert {
        // Its key is of the target's columns, and only rows that the filter keeps can be transformed.
        let positions = UInt64Array::from_iter_values(rows.clone().map(|row| row as u64));
        losers = Some(take_record_batch(batch, &positions).map_err(failed)?);
        transform.begin_file(plan, place.file);
    }
    for column in question.key.unwrap_or_default() {
        let nulls = match &losers {
            Some(losers) => {
                let position = transform.target_schema().index_of(column).map_err(failed)?;
                let values = transform.column_or_null(position, losers);
                values.map_err(|error| error.into_failure(plan, None))?.0.logical_nulls()
            }
            None => batch.column(batch.schema_ref().index_of(column).map_err(failed)?).logical_nulls(),
        };
        let Some(nulls) = nulls else { continue };
        for (among_losers, row) in rows.clone().enumerate() {
            if !nulls.is_null(if question.is_upsert { among_losers } else { row }) {
                continue;
            }
            let error = TransformError::NullKey { column: column.clone(), row };
            if !error.is_rejected_by(plan) {
                return Err(placed(work, error, place, None));
            }
            broken.entry(row).or_insert(error);
        }
    }
    Ok(broken)
}
