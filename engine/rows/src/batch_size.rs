//! The size of record batches that are read from Parquet.

use arrow::array::{Array, ArrayRef, RecordBatch};
use parquet::file::metadata::ParquetMetaData;

/// Most bytes of a record batch that is read from Parquet, as far as the footer tells.
const BATCH_BYTES: u64 = 4 << 20;

/// The rows of a record batch of this file: `most`, or fewer if they are large.
pub fn rows_at_once(file: &ParquetMetaData, most: usize) -> usize {
    let fitting = file.row_groups().iter().filter_map(|group| {
        // A dictionary hides the size of values that repeat.
        let bytes = group.columns().iter().map(|chunk| {
            u64::try_from(chunk.uncompressed_size().max(chunk.unencoded_byte_array_data_bytes().unwrap_or(0)))
                .unwrap_or(0)
        });
        let row_bytes = bytes.fold(0, u64::saturating_add).checked_div(u64::try_from(group.num_rows()).ok()?)?;
        usize::try_from(BATCH_BYTES.checked_div(row_bytes)?).ok()
    });
    fitting.fold(most, usize::min).max(1)
}

/// The bytes of a batch's values, without the rest of the buffers that it shares.
pub fn value_bytes(rows: &RecordBatch) -> usize {
    let of_column =
        |column: &ArrayRef| column.to_data().get_slice_memory_size().unwrap_or_else(|_| column.get_array_memory_size());
    rows.columns().iter().map(of_column).sum()
}
