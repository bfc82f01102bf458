//! `row128`: XXH3-128 of each row's encoding. It decides whether source and target are equal.
//!
//! In: batches. Out: a hash a row, or their sum. Holds: [`RowHasher`]. Not here: the encoding
//! itself (`row_bytes`), the walk over a batch (`slots`).

use arrow::array::{ArrayRef, RecordBatch};
use arrow::datatypes::Schema;
use skein_model::sums::RowSum;

use super::error::ChecksumError;
use super::selection::Selection;
use super::slots::SlotBuffer;

/// Computes `row128` over some columns of batches of one schema. Reuse it: it keeps its buffers.
#[derive(Debug, Clone)]
pub struct RowHasher {
    selection: Selection,
    buffer: SlotBuffer,
}

impl RowHasher {
    /// A hasher over `columns` (indexes, in the order in which they are hashed) of `schema`.
    ///
    /// # Errors
    /// A column has a type without a checksum, or does not exist.
    pub fn new(schema: &Schema, columns: &[usize]) -> Result<Self, ChecksumError> {
        Ok(Self { selection: Selection::new(schema, columns)?, buffer: SlotBuffer::default() })
    }

    /// Replaces `out` with the hash of each row of `batch`.
    ///
    /// # Errors
    /// A value has no exact logical form (a timestamp with nanoseconds), or the batch has another shape.
    pub fn hash(&mut self, batch: &RecordBatch, out: &mut Vec<u128>) -> Result<(), ChecksumError> {
        let arrays = self.selection.arrays(batch)?;
        self.hash_columns(&arrays, batch.num_rows(), out)
    }

    /// Replaces `out` with the hash of each of `rows` rows of `columns`, which stand for the selected columns
    /// in their order.
    ///
    /// # Errors
    /// As [`RowHasher::hash`].
    pub fn hash_columns(
        &mut self,
        columns: &[ArrayRef],
        rows: usize,
        out: &mut Vec<u128>,
    ) -> Result<(), ChecksumError> {
        out.clear();
        out.reserve(rows);
        let values = self.selection.values(columns, rows)?;
        self.buffer.hash(&values, rows, |hashes| out.extend_from_slice(hashes));
        Ok(())
    }

    /// Adds all rows of `batch` to `sum`.
    ///
    /// # Errors
    /// As [`RowHasher::hash`]; `sum` is unchanged then.
    pub fn add(&mut self, batch: &RecordBatch, sum: &mut RowSum) -> Result<(), ChecksumError> {
        let arrays = self.selection.arrays(batch)?;
        let values = self.selection.values(&arrays, batch.num_rows())?;
        self.buffer.hash(&values, batch.num_rows(), |hashes| add_all(sum, hashes));
        Ok(())
    }

    /// Adds all rows of `batch` to `sum`, and replaces `out` with the hash of each row's `first` selected columns.
    ///
    /// # Errors
    /// As [`RowHasher::hash`]; `sum` is unchanged then.
    pub fn add_and_hash_first(
        &mut self,
        batch: &RecordBatch,
        sum: &mut RowSum,
        first: usize,
        out: &mut Vec<u128>,
    ) -> Result<(), ChecksumError> {
        let arrays = self.selection.arrays(batch)?;
        let values = self.selection.values(&arrays, batch.num_rows())?;
        let shape = ChecksumError::Shape { what: "columns", expected: first, found: values.len() };
        let (first, rest) = values.split_at_checked(first).ok_or(shape)?;
        out.clear();
        if rest.is_empty() {
            self.buffer.hash(first, batch.num_rows(), |hashes| out.extend_from_slice(hashes));
            add_all(sum, out);
        } else {
            self.buffer.hash_parts(&[first, rest], batch.num_rows(), &mut |part, hashes| match part {
                0 => out.extend_from_slice(hashes),
                _ => add_all(sum, hashes),
            });
        }
        Ok(())
    }

    /// Adds each column of `batch` by itself to the sum at its position in `sums`: a row of that one column.
    /// Tells in which column two sets of rows differ; not that rows are equal.
    ///
    /// # Errors
    /// As [`RowHasher::hash`]; columns before the refused one are in `sums` then.
    pub fn add_each(&mut self, batch: &RecordBatch, sums: &mut [RowSum]) -> Result<(), ChecksumError> {
        let (expected, found) = (self.selection.len(), sums.len());
        if expected != found {
            return Err(ChecksumError::Shape { what: "sums", expected, found });
        }
        for (position, array) in self.selection.arrays(batch)?.iter().enumerate() {
            let values = self.selection.one(position, array, batch.num_rows())?;
            self.buffer.hash(&[values], batch.num_rows(), |hashes| add_all(&mut sums[position], hashes));
        }
        Ok(())
    }
}

fn add_all(sum: &mut RowSum, hashes: &[u128]) {
    sum.rows += hashes.len() as u64;
    sum.sum.0 = hashes.iter().fold(sum.sum.0, |sum, hash| sum.wrapping_add(*hash));
}
