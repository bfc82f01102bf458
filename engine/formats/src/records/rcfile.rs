//! The cells of an RCFile, row by row.
//!
//! A row group has a key with the run-length encoded lengths of all cells, then each column's bytes. Holds: one row group.

use std::ops::Range;

use super::check_row_length;
use super::header::{COLUMNS_KEY, Header};
use super::input::{Input, MAX_BLOCK_BYTES, Numbers, Result, expect_end, length_of, take, too_large};
use crate::schema::decoding::damaged;

/// Most columns of a file. Each takes far more memory than the three bytes that describe it.
const MAX_COLUMNS: usize = 100_000;

/// Gives a file's rows.
pub(super) struct RcFile {
    input: Input,
    header: Header,
    width: usize,
    columns: Vec<Column>,
    rows_left: usize,
}

impl RcFile {
    pub(super) fn new(input: Input, header: Header) -> Result<Self> {
        let width = header.columns.filter(|width| *width <= MAX_COLUMNS);
        let width =
            width.ok_or_else(|| damaged(format!("its header has no {COLUMNS_KEY} of at most {MAX_COLUMNS}")))?;
        Ok(Self { input, header, width, columns: Vec::new(), rows_left: 0 })
    }

    /// Goes to the next row, and tells its length; `None` at the end.
    pub(super) fn next_row(&mut self) -> Result<Option<usize>> {
        while self.rows_left == 0 {
            let Some(length) = self.header.record_length(&mut self.input)? else { return Ok(None) };
            self.read_group(length)?;
        }
        self.rows_left -= 1;
        let length = self.columns.iter_mut().map(Column::advance).sum::<Result<usize>>()?;
        check_row_length(length)?;
        Ok(Some(length))
    }

    /// A cell of the current row; `None` where the file has fewer columns.
    pub(super) fn cell(&self, index: usize) -> Option<&[u8]> {
        self.columns.get(index).map(|column| &column.bytes[column.cell.clone()])
    }

    /// The cells of the current row that follow the first `count`.
    pub(super) fn cells_after(&self, count: usize) -> impl Iterator<Item = &[u8]> {
        (count..).map_while(|index| self.cell(index))
    }

    fn read_group(&mut self, record_length: usize) -> Result<()> {
        self.columns.clear();
        let mut budget = MAX_BLOCK_BYTES;
        let (key_length, stored) = (self.input.int_length()?, self.input.int_length()?);
        let key = self.buffer(stored, key_length, &mut budget)?;
        let mut key = key.as_slice();
        let rows = key.vint_length()?;
        if rows > 0 && self.width == 0 {
            return Err(damaged(format!("a row group claims {rows} rows, and the file has no columns")));
        }
        // A record's length counts its key before compression, and its columns after it.
        let mut length = key_length;
        for _ in 0..self.width {
            let (stored, plain, runs) = (key.vint_length()?, key.vint_length()?, key.vint_length()?);
            let runs = take(&mut key, runs)?;
            check_runs(runs, rows, plain)?;
            let bytes = self.buffer(stored, plain, &mut budget)?;
            self.columns.push(Column { bytes, runs: runs.to_vec(), run_at: 0, repeats: 0, cell: 0..0 });
            length += stored;
        }
        expect_end(key, "a row group's key")?;
        if length != record_length {
            return Err(damaged(format!("a row group claims {record_length} bytes, and has {length}")));
        }
        self.rows_left = rows;
        Ok(())
    }

    /// Reads `stored` bytes that must decompress to `plain` ones.
    fn buffer(&mut self, stored: usize, plain: usize, budget: &mut usize) -> Result<Vec<u8>> {
        *budget = budget.checked_sub(plain).ok_or_else(too_large)?;
        let bytes = self.header.decompressed(self.input.bytes(stored)?, plain)?;
        if bytes.len() != plain {
            return Err(damaged(format!("a part of a row group claims {plain} bytes, and has {}", bytes.len())));
        }
        Ok(bytes)
    }
}

/// A column of a row group. Its runs have passed [`check_runs`], so each cell lies within its bytes.
struct Column {
    bytes: Vec<u8>,
    runs: Vec<u8>,
    run_at: usize,
    /// Cells to come that are as long as the current one.
    repeats: usize,
    cell: Range<usize>,
}

impl Column {
    /// Goes to the next cell, and tells its length.
    fn advance(&mut self) -> Result<usize> {
        let mut length = self.cell.len();
        if self.repeats == 0 {
            let mut rest = &self.runs[self.run_at..];
            (length, self.repeats) = next_run(&mut rest)?;
            self.run_at = self.runs.len() - rest.len();
        }
        self.repeats -= 1;
        self.cell = self.cell.end..self.cell.end + length;
        Ok(length)
    }
}

/// A length, and the number of cells that have it. A negative number after a length is the complement of its repeats.
fn next_run(runs: &mut &[u8]) -> Result<(usize, usize)> {
    let length = runs.vint_length()?;
    let mut after = *runs;
    let next = if after.is_empty() { 0 } else { after.vlong()? };
    if next >= 0 {
        return Ok((length, 1));
    }
    *runs = after;
    Ok((length, 1 + length_of(!next)?))
}

fn check_runs(mut runs: &[u8], rows: usize, bytes: usize) -> Result<()> {
    let (mut cells, mut sum) = (0_usize, 0_usize);
    while !runs.is_empty() {
        let (length, count) = next_run(&mut runs)?;
        cells = cells.saturating_add(count);
        sum = sum.saturating_add(length.saturating_mul(count));
    }
    if (cells, sum) != (rows, bytes) {
        return Err(damaged(format!(
            "a column has {cells} cells of {sum} bytes in all, and its row group claims {rows} of {bytes}"
        )));
    }
    Ok(())
}
