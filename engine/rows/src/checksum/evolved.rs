//! The sum of a followed table's rows. It is `row128` over the columns of the last complete copy, and a column that was added
//! since then counts only where it is not null. So a file has the same sum before and after the column was added.

use arrow::array::{Array, RecordBatch};
use arrow::datatypes::Schema;
use skein_model::round::FieldIds;
use skein_model::sums::RowSum;
use twox_hash::XxHash3_128;

use super::{ChecksumError, RowHasher};

/// Sums record batches over all columns of a target.
#[derive(Debug)]
pub struct EvolvedHasher {
    base: RowHasher,
    /// The added columns in the order of their field ids, each with its position.
    added: Vec<(i32, usize, RowHasher)>,
}

impl EvolvedHasher {
    /// A hasher over all columns of `schema`; `ids` says for each whether it was added to the table later.
    pub fn new(schema: &Schema, ids: &[FieldIds]) -> Result<Self, ChecksumError> {
        let (mut added, base): (Vec<usize>, Vec<usize>) = (0..ids.len()).partition(|column| ids[*column].is_added);
        added.sort_by_key(|column| ids[*column].id);
        let added = added.into_iter().map(|column| Ok((ids[column].id, column, RowHasher::new(schema, &[column])?)));
        Ok(Self { base: RowHasher::new(schema, &base)?, added: added.collect::<Result<_, ChecksumError>>()? })
    }

    /// Whether its sums differ from those of `row128` over all columns.
    pub fn has_added(&self) -> bool {
        !self.added.is_empty()
    }

    /// Adds the hash of each row of `batch` to `sum`.
    pub fn add(&mut self, batch: &RecordBatch, sum: &mut RowSum) -> Result<(), ChecksumError> {
        if self.added.is_empty() {
            return self.base.add(batch, sum);
        }
        self.hash(batch)?.into_iter().for_each(|row| sum.add(row));
        Ok(())
    }

    /// The hash of each row.
    pub fn hash(&mut self, batch: &RecordBatch) -> Result<Vec<u128>, ChecksumError> {
        let (mut rows, mut values) = (Vec::new(), Vec::new());
        self.base.hash(batch, &mut rows)?;
        for (id, column, hasher) in &mut self.added {
            let nulls = batch.column(*column).logical_nulls();
            hasher.hash(batch, &mut values)?;
            for (at, (row, value)) in rows.iter_mut().zip(&values).enumerate() {
                if nulls.as_ref().is_none_or(|nulls| nulls.is_valid(at)) {
                    *row = XxHash3_128::oneshot(
                        [row.to_le_bytes(), value.to_le_bytes(), i128::from(*id).to_le_bytes()].as_flattened(),
                    );
                }
            }
        }
        Ok(rows)
    }
}
