//! ORC files of transactional tables. Each of their rows is an event: an insert or a delete, a row's id, the write that made the
//! event, and the inserted row.
//!
//! In: files, committed write ids. Out: [`Deletes`], and which rows Hive shows ([`RowFilter`]). Not here: which files belong together.

use std::collections::BTreeSet;

use arrow::array::{Array, ArrowPrimitiveType, AsArray, BooleanArray, RecordBatch};
use arrow::datatypes::{Int32Type, Int64Type};
use orc_rust::projection::ProjectionMask;
use skein_engine_storage::files::Opened;
use skein_model::transactional::{RowId, ValidIds};

use super::stray_strings::StringBits;
use super::tail::{HIVE_2_EVENTS, ROW_COLUMN, open};
use crate::schema::decoding::{DecodeFailure, damaged, guarded};
use crate::tail::MISSING_EVENTS;
use crate::watched::Watched;

/// Most delete events that are held at once, 32 bytes each.
pub const MAX_DELETES: usize = 8 << 20;
const INSERT: i32 = 0;
const DELETE: i32 = 2;

/// The ids of deleted rows, each with the number of the file that names it.
#[derive(Debug, Default)]
pub struct Deletes(Vec<(RowId, u32)>);

impl Deletes {
    /// Adds the committed events of `file`, whose number is `number`. False if there would be more than `most` in all.
    pub fn add(&mut self, file: Opened, number: u32, write_ids: &ValidIds, most: usize) -> Result<bool, DecodeFailure> {
        for batch in without_rows(file)? {
            for (id, _) in events(&batch?, DELETE)?.into_iter().filter(|(_, write)| write_ids.has(*write)) {
                if self.0.len() >= most {
                    return Ok(false);
                }
                self.0.push((id, number));
            }
        }
        Ok(true)
    }

    /// The number of a file that names a row of another bucket than `bucket`.
    pub fn outside_of(&self, bucket: u32) -> Option<u32> {
        self.0.iter().find(|(id, _)| id.bucket_number() != bucket).map(|(_, file)| *file)
    }
}

/// Tells the rows that Hive shows from deleted and uncommitted ones.
#[derive(Debug)]
pub struct RowFilter {
    write_ids: ValidIds,
    /// Sorted, each id once.
    deletes: Vec<(RowId, u32)>,
    /// Where the last search ended. Ids ascend within a file, so the next one mostly ends there too.
    cursor: usize,
    /// Delete files that have named a row.
    used: BTreeSet<u32>,
}

impl RowFilter {
    /// A filter that shows the rows of these writes, except the deleted ones.
    pub fn new(write_ids: ValidIds, Deletes(mut deletes): Deletes) -> Self {
        deletes.sort_unstable();
        deletes.dedup_by_key(|(id, _)| *id);
        Self { write_ids, deletes, cursor: 0, used: BTreeSet::new() }
    }

    /// Whether a row in a folder of these writes may be hidden.
    pub fn may_hide(&self, writes: &std::ops::RangeInclusive<u64>) -> bool {
        !self.deletes.is_empty() || !self.write_ids.has_all(writes)
    }

    /// The delete files that have named a row since this was last asked.
    pub fn take_used(&mut self) -> BTreeSet<u32> {
        std::mem::take(&mut self.used)
    }

    fn is_deleted(&mut self, id: RowId) -> bool {
        let (before, after) = self.deletes.split_at(self.cursor);
        if before.last().is_some_and(|(last, _)| *last >= id) || after.first().is_some_and(|(next, _)| *next < id) {
            self.cursor = self.deletes.partition_point(|(deleted, _)| *deleted < id);
        }
        let file = self.deletes.get(self.cursor).filter(|(deleted, _)| *deleted == id).map(|(_, file)| *file);
        self.used.extend(file);
        file.is_some()
    }

    /// Which rows of a batch of events are shown.
    pub(super) fn of_events(&mut self, batch: &RecordBatch) -> Result<BooleanArray, DecodeFailure> {
        let events = events(batch, INSERT)?.into_iter();
        Ok(events.map(|(id, write)| self.write_ids.has(write) && !self.is_deleted(id)).collect::<Vec<_>>().into())
    }

    /// Which of `rows` plain rows are shown, whose first has the id `first`.
    pub(super) fn of_plain(&mut self, first: RowId, rows: usize) -> BooleanArray {
        (0..rows as u64).map(|row| !self.is_deleted(first.after(row))).collect::<Vec<_>>().into()
    }

    /// The shown rows in each of the `stripes` of a plain file. The file need not be read for that.
    pub fn count_plain(&mut self, mut first: RowId, stripes: &[u64]) -> Vec<u64> {
        let mut shown = Vec::new();
        for rows in stripes {
            let position = |id: RowId| self.deletes.partition_point(|(deleted, _)| *deleted < id);
            let deleted = &self.deletes[position(first)..position(first.after(*rows))];
            self.used.extend(deleted.iter().map(|(_, file)| *file));
            shown.push(rows - deleted.len() as u64);
            first = first.after(*rows);
        }
        shown
    }

    /// The shown rows in each of the `stripes` of a file of events.
    pub fn count_events(&mut self, file: Opened, stripes: &[u64]) -> Result<Vec<u64>, DecodeFailure> {
        let mut batches = without_rows(file)?;
        let mut counts = Vec::new();
        for rows in stripes {
            let (mut left, mut shown) = (*rows, 0);
            // The decoder ends a batch where a stripe ends.
            while left > 0 {
                let batch = batches.next().ok_or_else(miscounted)??;
                left = left.checked_sub(batch.num_rows() as u64).ok_or_else(miscounted)?;
                shown += self.of_events(&batch)?.true_count() as u64;
            }
            counts.push(shown);
        }
        Ok(counts)
    }
}

fn miscounted() -> DecodeFailure {
    damaged("a stripe has other rows than the footer says")
}

/// The batches of a file of events, without the inserted rows, which are nearly all of its bytes.
fn without_rows(file: Opened) -> Result<impl Iterator<Item = Result<RecordBatch, DecodeFailure>>, DecodeFailure> {
    let watched = Watched::new(file);
    let opened = open(watched.clone(), StringBits::All)?;
    if opened.events.is_none() && !opened.stripes.is_empty() {
        return Err(DecodeFailure::unsupported(MISSING_EVENTS));
    }
    let root = opened.builder.file_metadata().root_data_type();
    let columns = root.children().iter().take(ROW_COLUMN).map(|column| column.data_type().column_index());
    let mask = ProjectionMask::roots(root, columns);
    let mut batches = guarded(|| Ok::<_, DecodeFailure>(opened.builder.with_projection(mask).build()))?;
    Ok(std::iter::from_fn(move || {
        let next = guarded(|| batches.next().transpose());
        next.map_err(|failure| watched.cause_of(failure)).transpose()
    }))
}

/// The row's id and the write of each event, all of which must be of `operation`.
fn events(batch: &RecordBatch, operation: i32) -> Result<Vec<(RowId, u64)>, DecodeFailure> {
    if numbers::<Int32Type>(batch, 0)?.iter().any(|found| *found != operation) {
        let why = if operation == INSERT { HIVE_2_EVENTS } else { "it lies in a delete delta and has other events" };
        return Err(DecodeFailure::unsupported(why));
    }
    let (inserts, buckets) = (numbers::<Int64Type>(batch, 1)?, numbers::<Int32Type>(batch, 2)?);
    let (rows, writes) = (numbers::<Int64Type>(batch, 3)?, numbers::<Int64Type>(batch, 4)?);
    let event = |at: usize| -> Result<(RowId, u64), std::num::TryFromIntError> {
        let id = RowId { write: inserts[at].try_into()?, bucket: buckets[at].try_into()?, row: rows[at].try_into()? };
        Ok((id, writes[at].try_into()?))
    };
    let events: Result<_, _> = (0..batch.num_rows()).map(event).collect();
    events.map_err(|_| damaged("an event has a negative id"))
}

fn numbers<T: ArrowPrimitiveType>(batch: &RecordBatch, column: usize) -> Result<&[T::Native], DecodeFailure> {
    let array = batch.columns().get(column).and_then(AsArray::as_primitive_opt::<T>);
    let whole = array.filter(|array| array.null_count() == 0).map(|array| &array.values()[..]);
    whole.ok_or_else(|| damaged(format!("column {} of its events is null or no number", column + 1)))
}
