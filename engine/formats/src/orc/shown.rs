//! Takes the rows that Hive shows out of the decoded batches of a transactional table's file.
//!
//! It comes before values are converted, so that a deleted row neither stops a migration nor is counted anywhere.

use arrow::array::{Array, AsArray, RecordBatch};
use arrow::compute::filter_record_batch;
use skein_model::transactional::RowId;

use super::events::RowFilter;
use super::tail::ROW_COLUMN;
use crate::schema::decoding::{DecodeFailure, damaged};

/// The rows of one file that are still to come.
pub struct ShownRows {
    /// Decides which of the file's rows the snapshot shows.
    pub filter: RowFilter,
    /// The id of the next row of a plain file that has deleted ones.
    pub next_row: Option<RowId>,
    /// How many are shown, as the plan has counted them.
    pub left: u64,
}

impl ShownRows {
    /// Passes over stored rows.
    pub(super) fn skip(&mut self, rows: u64) {
        self.next_row = self.next_row.map(|id| id.after(rows));
    }

    /// The shown rows of the next batch. If it is one of events, `of_row` has the positions of the columns to take from their rows.
    pub(super) fn take(&mut self, batch: RecordBatch, of_row: Option<&[usize]>) -> Result<RecordBatch, DecodeFailure> {
        let stored = batch.num_rows();
        let shown = match (of_row, self.next_row) {
            (Some(positions), _) => {
                let mask = self.filter.of_events(&batch)?;
                let rows = batch.column(ROW_COLUMN).as_struct_opt().filter(|rows| rows.null_count() == 0);
                let rows = rows.ok_or_else(|| damaged("an insert has no row"))?;
                RecordBatch::from(rows).project(positions).and_then(|rows| filter_record_batch(&rows, &mask))
            }
            (None, Some(first)) => filter_record_batch(&batch, &self.filter.of_plain(first, stored)),
            (None, None) => Ok(batch),
        }?;
        self.skip(stored as u64);
        self.left = self.left.checked_sub(shown.num_rows() as u64).ok_or_else(|| miscounted("more"))?;
        Ok(shown)
    }

    /// At the end of the file. Duplicates are dropped by their positions among the shown rows, so the plan's count must hold even
    /// where a policy compares no counts.
    pub(super) fn finish(&self) -> Result<(), DecodeFailure> {
        if self.left == 0 { Ok(()) } else { Err(miscounted("fewer")) }
    }
}

fn miscounted(than: &str) -> DecodeFailure {
    damaged(format!("it has {than} committed rows than its footer, its folder's name and the deletes say"))
}
