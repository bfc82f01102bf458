//! SequenceFile and RCFile: containers whose rows a SerDe encodes, as text or in Hive's binary form.
//!
//! In: a file, column types, the SerDe's settings. Out: record batches, and how many values were unreadable.
//! Not here: what text means (`text`), partition columns and checks for changed files (`read`).
//!
//! Neither container names its columns or counts its rows. Columns are found by position, and those that a file lacks are null.
//! Values beyond the last column are counted as skipped.

mod binary;
mod binary_scalars;
mod header;
mod input;
mod rcfile;
mod sequence;

use arrow::array::RecordBatch;
use skein_engine_storage::files::Opened;
use skein_model::evidence::ColumnReading;
use skein_model::source::{BinaryFormat, RecordFormat, SourceColumn, TextFormat};
use skein_model::types::DataType;

use super::kind::Container;
use super::text::{BatchBuilder, LineParser, MAX_BATCH_BYTES, Record, TextAccount, TextError};
use crate::schema::decoding::DecodeFailure;
use binary::Fields;
use header::Header;
use input::{Input, Result};
use rcfile::RcFile;
use sequence::SequenceFile;

/// Longest row. A byte can stand for eight null elements, and a batch counts its elements in 32 bits.
const MAX_ROW_BYTES: usize = 64 << 20;

/// A container with its SerDe.
enum Rows {
    Lines(SequenceFile, Box<LineParser>),
    Binary(SequenceFile, BinaryFormat),
    TextCells(RcFile, TextFormat),
    BinaryCells(RcFile, BinaryFormat),
}

/// Reads batches of a SequenceFile or RCFile.
pub struct RecordReader {
    rows: Rows,
    batch: BatchBuilder,
    /// The types of the described columns.
    types: Vec<DataType>,
    /// The number of the current row, from 1.
    row: u64,
}

impl RecordReader {
    /// Reads the header of `file`, whose rows have `columns` in this order.
    pub fn open(file: &Opened, container: Container, columns: &[SourceColumn], format: &RecordFormat) -> Result<Self> {
        let mut input = Input::new(file);
        let header = Header::read(&mut input, container)?;
        let rows = match container {
            Container::SequenceFile => {
                let file = SequenceFile::new(input, header)?;
                let parser = |record| LineParser::new(columns, record).map(Box::new);
                match format.clone() {
                    RecordFormat::Text(format) => Rows::Lines(file, parser(Record::Delimited(format))?),
                    RecordFormat::OpenCsv(format) => Rows::Lines(file, parser(Record::OpenCsv(format))?),
                    RecordFormat::Json(format) => Rows::Lines(file, parser(Record::JsonLines(format))?),
                    RecordFormat::Lines(format) => Rows::Lines(file, parser(Record::Lines(format))?),
                    RecordFormat::Binary(format) => Rows::Binary(file, format),
                }
            }
            Container::RcFile => match format.clone() {
                RecordFormat::Text(format) => Rows::TextCells(RcFile::new(input, header)?, format),
                RecordFormat::Binary(format) => Rows::BinaryCells(RcFile::new(input, header)?, format),
                RecordFormat::OpenCsv(_) | RecordFormat::Json(_) | RecordFormat::Lines(_) => {
                    let why = "its SerDe reads whole lines, and RCFile needs ColumnarSerDe or LazyBinaryColumnarSerDe";
                    return Err(DecodeFailure::unsupported(why));
                }
            },
        };
        let types = columns.iter().map(|column| column.data_type.clone()).collect();
        Ok(Self { rows, batch: BatchBuilder::new(columns), types, row: 0 })
    }

    /// How the values were read so far, column by column.
    pub fn unparsable(&self) -> Vec<ColumnReading> {
        self.batch.tallies()
    }

    /// The fates of the fields so far.
    pub fn account(&mut self) -> &mut TextAccount {
        &mut self.batch.account
    }

    /// The next batch of at most `most` rows; `None` at the end.
    pub fn next_batch(&mut self, most: usize) -> Result<Option<RecordBatch>> {
        let (mut rows, mut bytes) = (0, 0);
        while rows < most && bytes < MAX_BATCH_BYTES {
            self.row += 1;
            let Some(length) = self.push_row().map_err(|failure| at(&format!("row {}", self.row), failure))? else {
                break;
            };
            rows += 1;
            bytes += length;
        }
        Ok(self.batch.finish(rows))
    }

    /// Adds the next row, and tells its length; `None` at the end.
    fn push_row(&mut self) -> Result<Option<usize>> {
        match &mut self.rows {
            Rows::Lines(file, parser) => {
                let Some(row) = file.next_value()? else { return Ok(None) };
                if matches!(parser.record(), Record::OpenCsv(_)) && memchr::memchr2(b'\n', b'\r', row).is_some() {
                    let why = "it holds a line break, and only rows of one line are supported with OpenCSVSerde";
                    return Err(DecodeFailure::unsupported(why));
                }
                self.batch.account.lines.found += 1;
                parser.push(self.row, row, &mut self.batch).map_err(without_line)?;
                Ok(Some(row.len()))
            }
            Rows::Binary(file, format) => {
                let Some(row) = file.next_value()? else { return Ok(None) };
                let mut fields = Fields::of(row);
                for (name, column, tally) in self.batch.columns() {
                    let pushed = fields.next_of(column).and_then(|field| binary::push(column, field, format, tally));
                    pushed.map_err(|failure| in_binary_column(name, failure))?;
                }
                self.batch.account.add_surplus(fields.surplus());
                Ok(Some(row.len()))
            }
            Rows::TextCells(file, format) => {
                let Some(length) = file.next_row()? else { return Ok(None) };
                if let Some(check) = &self.batch.account.field_check {
                    for (index, data_type) in self.types.iter().enumerate() {
                        let cell = file.cell(index).unwrap_or_default();
                        check.nested(cell, data_type, 1, format).map_err(DecodeFailure::Misfit)?;
                    }
                }
                for (index, (name, column, tally)) in self.batch.columns().enumerate() {
                    let pushed = column.push(file.cell(index), 1, format, tally);
                    pushed.map_err(|unfit| without_line(TextError::of(unfit, self.row, name)))?;
                }
                let is_value = |cell: &&[u8]| !cell.is_empty() && *cell != format.null_text.as_bytes();
                self.batch.account.add_surplus(file.cells_after(self.types.len()).filter(is_value).count() as u64);
                Ok(Some(length))
            }
            Rows::BinaryCells(file, format) => {
                let Some(length) = file.next_row()? else { return Ok(None) };
                for (index, (name, column, tally)) in self.batch.columns().enumerate() {
                    let field = file.cell(index).and_then(|cell| binary::of_cell(cell, column));
                    binary::push(column, field, format, tally).map_err(|failure| in_binary_column(name, failure))?;
                }
                let values = file.cells_after(self.types.len()).filter(|cell| !cell.is_empty());
                self.batch.account.add_surplus(values.count() as u64);
                Ok(Some(length))
            }
        }
    }
}

fn check_row_length(length: usize) -> Result<()> {
    if length > MAX_ROW_BYTES {
        return Err(DecodeFailure::Unsupported(format!("it has {length} bytes, and the limit is {MAX_ROW_BYTES}")));
    }
    Ok(())
}

/// `failure` with its place in front.
fn at(place: &str, mut failure: DecodeFailure) -> DecodeFailure {
    use DecodeFailure::{Conflict, Damaged, Misfit, Unsupported, Value};
    if let Damaged(why) | Unsupported(why) | Conflict(why) | Value(why) | Misfit(why) = &mut failure {
        *why = format!("{place}: {why}");
    }
    failure
}

/// Binary values do not name their type, so damage and a changed type look alike.
fn in_binary_column(name: &str, mut failure: DecodeFailure) -> DecodeFailure {
    if let DecodeFailure::Damaged(why) = &mut failure {
        why.push_str("; if the file is whole, it was written with other column types or another SerDe");
    }
    at(&format!("column {name:?}"), failure)
}

/// These files have no lines; the caller names the row.
fn without_line(error: TextError) -> DecodeFailure {
    match error {
        TextError::Invalid { why, .. } | TextError::Malformed { why, .. } => DecodeFailure::Misfit(why),
        other => other.into(),
    }
}

#[cfg(test)]
mod tests;
