//! Sizes record batches by their decoded bytes, in every format.
//!
//! Parquet's decoder keeps one size, which is estimated from the footer. The other readers measure each batch to size the next.
//! Neither foresees a run of wide rows, so a worker that has run out of memory is replaced by one with a [limit](limit_rows).

use std::sync::atomic::{AtomicUsize, Ordering};

use arrow::array::{Array, ArrayRef, RecordBatch};
use parquet::basic::Type as PhysicalType;
use parquet::file::metadata::{ColumnChunkMetaData, ParquetMetaData};

use crate::dictionaries;

/// The decoded bytes that a record batch should have at most.
const BATCH_BYTES: u64 = 4 << 20;
/// Each array has a fixed cost, so a batch of thousands of columns may have this much for each.
const COLUMN_BYTES: u64 = 2 << 10;
/// The rows of a file's first batch, of which nothing is known yet.
const FIRST_ROWS: usize = 64;
/// A reader that decodes row by row ends a batch after so many bytes of input. That also keeps offsets within 32 bits.
pub const MAX_INPUT_BYTES: usize = 32 << 20;

/// Like the limit on memory that it serves, it applies to the whole process.
static ROW_LIMIT: AtomicUsize = AtomicUsize::new(usize::MAX);

/// Limits the rows of all record batches that this process decodes from now on.
pub fn limit_rows(most: usize) {
    ROW_LIMIT.store(most, Ordering::Relaxed);
}

/// The rows of a batch, at most `most`, if so many `rows` of so many `columns` have `bytes`.
fn fitting_rows(rows: u64, columns: usize, bytes: u64, most: usize) -> usize {
    let budget = BATCH_BYTES.max(COLUMN_BYTES.saturating_mul(columns as u64));
    let fitting = budget.saturating_mul(rows).checked_div(bytes).and_then(|rows| usize::try_from(rows).ok());
    fitting.unwrap_or(most).min(most).min(ROW_LIMIT.load(Ordering::Relaxed)).max(1)
}

/// The rows of a record batch of this file: `most`, or fewer if they are large.
pub fn rows_at_once(file: &ParquetMetaData, most: usize) -> usize {
    let fitting = file.row_groups().iter().filter(|group| group.num_rows() > 0).map(|group| {
        let bytes = group.columns().iter().map(chunk_bytes).fold(0, u64::saturating_add);
        fitting_rows(group.num_rows().unsigned_abs(), group.num_columns(), bytes, most)
    });
    fitting.fold(most, usize::min).max(1)
}

/// The decoded bytes of a column chunk. Dictionaries and runs hide the size of values that repeat, so their number counts too.
fn chunk_bytes(chunk: &ColumnChunkMetaData) -> u64 {
    let width = match chunk.column_type() {
        PhysicalType::BOOLEAN => 1,
        PhysicalType::INT32 | PhysicalType::FLOAT | PhysicalType::BYTE_ARRAY => 4,
        PhysicalType::INT64 | PhysicalType::INT96 | PhysicalType::DOUBLE => 8,
        PhysicalType::FIXED_LEN_BYTE_ARRAY => chunk.column_descr().type_length().into(),
    };
    let strings = chunk.unencoded_byte_array_data_bytes().unwrap_or(0);
    let decoded = chunk.num_values().saturating_mul(width).saturating_add(strings);
    u64::try_from(decoded.max(chunk.uncompressed_size())).unwrap_or(0)
}

/// Sizes each batch of a file by the one before it.
#[derive(Debug, Clone, Copy)]
pub struct BatchSizer {
    most: usize,
    rows: usize,
    measured_rows: usize,
}

impl BatchSizer {
    /// For batches of at most `most` rows.
    pub fn new(most: usize) -> Self {
        Self { most, rows: fitting_rows(0, 0, 0, most.min(FIRST_ROWS)), measured_rows: 0 }
    }

    /// The rows of the next batch. Batches end at each multiple of `most`, so that samples have round sizes.
    pub fn rows(&self) -> usize {
        self.rows.min(self.most - self.measured_rows % self.most)
    }

    /// Takes the width of rows from a `batch` that was just decoded.
    pub fn measure(&mut self, batch: &RecordBatch) {
        // A dictionary is shared by many batches, so a row counts with the mean length of its entries.
        let of_column = |column: &ArrayRef| match dictionaries::parts(column) {
            Some((keys, strings)) => {
                keys.len() * (size_of::<i32>() + strings.value_data().len() / strings.len().max(1))
            }
            None => array_bytes(column),
        };
        if batch.num_rows() > 0 {
            self.measured_rows += batch.num_rows();
            let bytes: usize = batch.columns().iter().map(of_column).sum();
            self.rows = fitting_rows(batch.num_rows() as u64, batch.num_columns(), bytes as u64, self.most);
        }
    }
}

/// The bytes of a batch's values, without the rest of the buffers that it shares.
pub fn value_bytes(rows: &RecordBatch) -> usize {
    rows.columns().iter().map(array_bytes).sum()
}

fn array_bytes(array: &ArrayRef) -> usize {
    array.to_data().get_slice_memory_size().unwrap_or_else(|_| array.get_array_memory_size())
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use arrow::array::{ListArray, StringArray};
    use arrow::datatypes::Float64Type;
    use parquet::arrow::ArrowWriter;
    use skein_engine_testing::table;

    use super::*;

    #[test]
    fn the_values_of_lists_count_although_the_file_is_tiny() {
        let vectors = (0..10).map(|_| Some(vec![Some(0.0); 16_384]));
        let rows = table(vec![("vector", Arc::new(ListArray::from_iter_primitive::<Float64Type, _, _>(vectors)))]);
        let mut writer = ArrowWriter::try_new(Vec::new(), rows.schema(), None).unwrap();
        writer.write(&rows).unwrap();
        assert_eq!(rows_at_once(&writer.close().unwrap(), 8_192), 32);
    }

    #[test]
    fn batches_shrink_and_grow_with_their_rows() {
        let strings = |length: usize| table(vec![("text", Arc::new(StringArray::from(vec!["x".repeat(length); 2])))]);
        let mut sizer = BatchSizer::new(8_192);
        assert_eq!(sizer.rows(), FIRST_ROWS);
        for (length, rows) in [(1_000_000, 4), (5_000_000, 1), (10, 8_192 - 6)] {
            sizer.measure(&strings(length));
            assert_eq!(sizer.rows(), rows);
        }
    }
}
