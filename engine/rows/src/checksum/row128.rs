//! `row128`: XXH3-128 of each row's encoding. It decides whether source and target are equal.
//!
//! In: batches. Out: a hash a row, or their sum. Holds: [`RowHasher`]. Not here: the encoding
//! itself (`row_bytes`), the walk over a batch (`row_encoder`).

use std::sync::Arc;

use arrow::array::RecordBatch;
use arrow::datatypes::Schema;
use skein_model::sums::RowSum;
use twox_hash::XxHash3_128;

use super::error::ChecksumError;
use super::row_encoder::{Codes, RowEncoder, Scratch};
use super::selection::Selection;
use super::slots::{Buffer, Position, ROWS_AT_ONCE, set_bits};
use super::values::Values;

/// A row with more columns is encoded in pieces of [`COLUMNS_AT_ONCE`].
const MAX_NARROW_COLUMNS: usize = 128;
const COLUMNS_AT_ONCE: usize = 32;
/// So many rows of a narrow table fit into the second-level cache.
const PREFETCHED_ROWS: usize = 256;

/// Takes the hashes of some rows, with the number of the ending that they have.
type Found<'a> = dyn FnMut(usize, &[u128]) + 'a;

/// Computes `row128` over some columns of batches of one schema. Reuse it: it keeps its buffers.
#[derive(Debug, Clone)]
pub struct RowHasher {
    selection: Selection,
    scratch: Scratch,
}

impl RowHasher {
    /// A hasher over `columns` (indexes, in the order in which they are hashed) of `schema`.
    ///
    /// # Errors
    /// A column has a type without a checksum, or does not exist.
    pub fn new(schema: &Schema, columns: &[usize]) -> Result<Self, ChecksumError> {
        Ok(Self { selection: Selection::new(schema, columns)?, scratch: Scratch::default() })
    }

    /// Replaces `out` with the hash of each row of `batch`.
    ///
    /// # Errors
    /// A value has no exact logical form (a timestamp with nanoseconds), or the batch has another shape.
    pub fn hash(&mut self, batch: &RecordBatch, out: &mut Vec<u128>) -> Result<(), ChecksumError> {
        let (arrays, rows) = (self.selection.arrays(batch)?, batch.num_rows());
        out.clear();
        out.reserve(rows);
        let values = self.selection.values(&arrays, rows)?;
        hash_rows(&mut self.scratch, &values, rows, |hashes| out.extend_from_slice(hashes));
        Ok(())
    }

    /// Adds all rows of `batch` to `sum`.
    ///
    /// # Errors
    /// As [`RowHasher::hash`]; `sum` is unchanged then.
    pub fn add(&mut self, batch: &RecordBatch, sum: &mut RowSum) -> Result<(), ChecksumError> {
        let arrays = self.selection.arrays(batch)?;
        let values = self.selection.values(&arrays, batch.num_rows())?;
        hash_rows(&mut self.scratch, &values, batch.num_rows(), |hashes| add_all(sum, hashes));
        Ok(())
    }

    /// Adds all rows of `batch` to `sum`, and returns the sum that `other` has for the same rows of `other_batch`. Where both begin with
    /// the very same arrays, one encoding of these serves both.
    ///
    /// # Errors
    /// As [`RowHasher::hash`]; `sum` is unchanged then.
    pub fn add_beside(
        &mut self,
        batch: &RecordBatch,
        sum: &mut RowSum,
        other: &mut Self,
        other_batch: &RecordBatch,
    ) -> Result<RowSum, ChecksumError> {
        let arrays = self.selection.arrays(batch)?;
        let other_arrays = other.selection.arrays(other_batch)?;
        let shared = arrays.iter().zip(&other_arrays).take_while(|(one, other)| Arc::ptr_eq(one, other)).count();
        let rows = batch.num_rows();
        let mut other_sum = RowSum::default();
        if shared == arrays.len() && shared == other_arrays.len() {
            self.add(batch, &mut other_sum)?;
            sum.merge(&other_sum);
        } else if 2 * shared <= other_arrays.len() {
            // A slot has room for both endings, so long ones would leave room for fewer rows.
            other.add(other_batch, &mut other_sum)?;
            self.add(batch, sum)?;
        } else {
            let values = self.selection.values(&arrays, rows)?;
            let (beginning, ending) = values.split_at(shared);
            let other_values = |position| other.selection.one(position, &other_arrays[position], rows);
            let other_ending = (shared..other_arrays.len()).map(other_values).collect::<Result<Vec<_>, _>>()?;
            let sums = &mut [sum, &mut other_sum];
            let found = &mut |ending: usize, hashes: &[u128]| add_all(sums[ending], hashes);
            hash_endings(&mut self.scratch, beginning, &[ending, &other_ending], rows, found);
        }
        Ok(other_sum)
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
            hash_rows(&mut self.scratch, &[values], batch.num_rows(), |hashes| add_all(&mut sums[position], hashes));
        }
        Ok(())
    }
}

/// Gives the hashes of `rows` rows of `columns` to `found`, in their order.
fn hash_rows(scratch: &mut Scratch, columns: &[Values], rows: usize, mut found: impl FnMut(&[u128])) {
    hash_endings(scratch, columns, &[&[]], rows, &mut |_, hashes| found(hashes));
}

/// Hashes each of `rows` rows once for each of `endings`: the columns of `beginning`, and then those of that ending.
fn hash_endings(
    scratch: &mut Scratch,
    beginning: &[Values],
    endings: &[&[Values]],
    rows: usize,
    found: &mut Found<'_>,
) {
    let mut columns = Vec::from_iter(beginning);
    let mut stops = vec![columns.len()];
    for ending in endings {
        columns.extend(*ending);
        stops.push(columns.len());
    }
    if columns.len() > MAX_NARROW_COLUMNS {
        return hash_wide(scratch, beginning, endings, rows, found);
    }
    columns.iter().for_each(|column| column.prefetch());
    let encoder = RowEncoder::new(columns.iter().copied(), &(0..rows));
    let mut hashes = [0; ROWS_AT_ONCE];
    for first in (0..rows).step_by(PREFETCHED_ROWS) {
        let block = first..rows.min(first + PREFETCHED_ROWS);
        columns.iter().for_each(|column| column.prefetch_rows(block.clone()));
        encoder.encode(block, &stops, scratch, &mut |ending, codes| match codes {
            Codes::Slots { buffer, starts, ends } => {
                hash_slots(buffer, starts, ends, &mut hashes);
                found(ending, &hashes[..starts.len()]);
            }
            Codes::Long(code) => found(ending, &[XxHash3_128::oneshot(code)]),
        });
    }
}

/// XXH3 takes a step for each 32 bytes, and most rows of a table differ by one step at most. Rows with an odd and with an even
/// number of steps are hashed apart, so the processor predicts that number.
fn hash_slots(buffer: &Buffer, starts: &[Position], ends: &[Position], hashes: &mut [u128; ROWS_AT_ONCE]) {
    let lengths = starts.iter().zip(ends).map(|(from, to)| to.wrapping_sub(*from));
    let odd = lengths.rev().fold(0, |odd, length| odd << 1 | u64::from(length / 32 % 2));
    let all = u64::MAX >> (ROWS_AT_ONCE - starts.len());
    for rows in [odd, all & !odd] {
        for row in set_bits(rows) {
            hashes[row] = XxHash3_128::oneshot(&buffer[starts[row].into()..ends[row].into()]);
        }
    }
}

/// Where few whole rows fit into the buffer, some columns at a time are encoded and appended to their rows.
fn hash_wide(scratch: &mut Scratch, beginning: &[Values], endings: &[&[Values]], rows: usize, found: &mut Found<'_>) {
    let beginning = Pieces::new(beginning, rows);
    let endings = Vec::from_iter(endings.iter().map(|ending| Pieces::new(ending, rows)));
    let mut whole: Vec<Vec<u8>> = vec![Vec::new(); ROWS_AT_ONCE];
    for first in (0..rows).step_by(ROWS_AT_ONCE) {
        whole.truncate(rows - first);
        whole.iter_mut().for_each(Vec::clear);
        beginning.append(first, scratch, &mut whole);
        let lengths = Vec::from_iter(whole.iter().map(Vec::len));
        for (number, ending) in endings.iter().enumerate() {
            whole.iter_mut().zip(&lengths).for_each(|(code, length)| code.truncate(*length));
            ending.append(first, scratch, &mut whole);
            found(number, &Vec::from_iter(whole.iter().map(|code| XxHash3_128::oneshot(code))));
        }
    }
}

/// Columns in pieces of [`COLUMNS_AT_ONCE`], each with its encoder.
struct Pieces<'a>(Vec<(&'a [Values], RowEncoder<'a>)>);

impl<'a> Pieces<'a> {
    fn new(columns: &'a [Values], rows: usize) -> Self {
        Self(columns.chunks(COLUMNS_AT_ONCE).map(|piece| (piece, RowEncoder::new(piece, &(0..rows)))).collect())
    }

    /// Appends the codes of the rows from `first` on to `whole`, which has an entry for each.
    fn append(&self, first: usize, scratch: &mut Scratch, whole: &mut [Vec<u8>]) {
        let block = first..first + whole.len();
        for (columns, encoder) in &self.0 {
            columns.iter().for_each(|column| column.prefetch_rows(block.clone()));
            let mut unfilled = whole.iter_mut();
            let mut append = |code: &[u8]| unfilled.next().expect("each row has one code").extend_from_slice(code);
            encoder.encode(block.clone(), &[0, columns.len()], scratch, &mut |_, codes| match codes {
                Codes::Slots { buffer, starts, ends } => {
                    starts.iter().zip(ends).for_each(|(from, to)| append(&buffer[(*from).into()..(*to).into()]));
                }
                Codes::Long(code) => append(code),
            });
        }
    }
}

fn add_all(sum: &mut RowSum, hashes: &[u128]) {
    sum.rows += hashes.len() as u64;
    sum.sum.0 = hashes.iter().fold(sum.sum.0, |sum, hash| sum.wrapping_add(*hash));
}
