//! CSV by RFC 4180 and JSON lines, read as their writers meant them. Unlike Hive's SerDes, these readers change no value: one that
//! does not fit its column is an error.

mod block;
mod csv;
mod decoded;
mod detection;
mod inference;
mod json;
mod split;
mod survey;
mod values;

use std::io::Read;

use arrow::array::RecordBatch;
use skein_engine_storage::files::Opened;
use skein_model::evidence::ColumnReading;
use skein_model::source::{PlainFormat, SourceColumn};

use super::{BatchBuilder, MAX_BATCH_BYTES, TextError, TextPiece};
use crate::magic::{UTF_16, first_bytes, packing};
use block::BlockLimits;
use csv::CsvRows;
use decoded::DecodedText;
pub use detection::{PlainSettings, detect};
pub use inference::{KnownTypes, SeenFields};
use json::KeyPositions;
pub use split::TextFile;
pub use survey::{FileSurvey, SurveyError, survey};

/// The uncompressed bytes of the file called `name`.
pub fn open(file: &Opened, name: &str) -> std::io::Result<Box<dyn Read + Send>> {
    match packing(name, &first_bytes(file)?) {
        Err(UTF_16) => Ok(Box::new(file.from(0))),
        _ => super::open(file, name),
    }
}

/// Reads batches of one file.
pub struct PlainReader {
    text: DecodedText,
    syntax: RowSyntax,
    columns: Vec<SourceColumn>,
    batch: BatchBuilder,
}

enum RowSyntax {
    /// With the position of each column's field, if the file has it.
    Csv(Box<CsvRows>, Vec<Option<usize>>),
    Json(KeyPositions),
}

impl PlainReader {
    /// A reader of `stream`, which is already decompressed, as rows of `columns`.
    pub fn new(
        stream: Box<dyn Read + Send>,
        columns: &[SourceColumn],
        format: &PlainFormat,
    ) -> Result<Self, TextError> {
        let mut text = DecodedText::new(stream, format)?;
        let syntax = match &format.csv {
            Some(dialect) => {
                let mut rows = CsvRows::new(dialect);
                let positions = if dialect.header {
                    let names = csv::column_names(&rows.header(&mut text)?);
                    let names: Vec<String> = names.iter().map(|name| name.to_lowercase()).collect();
                    let wanted = columns.iter().map(|column| column.name.to_lowercase());
                    wanted.map(|wanted| names.iter().position(|name| *name == wanted)).collect()
                } else {
                    rows.expect_fields(columns.len());
                    (0..columns.len()).map(Some).collect()
                };
                RowSyntax::Csv(Box::new(rows), positions)
            }
            None => RowSyntax::Json(KeyPositions::new(columns.iter().map(|column| (&column.name, &column.data_type)))),
        };
        Ok(Self { text, syntax, columns: columns.to_vec(), batch: BatchBuilder::new(columns) })
    }

    /// A reader of some rows of a file. A piece that ends within quotes is an error.
    pub fn of_piece(piece: &TextPiece, columns: &[SourceColumn], format: &PlainFormat) -> Result<Self, TextError> {
        if piece.is_first {
            return Self::new(piece.stream(), columns, format);
        }
        let after_header = Self::new(Box::new(piece.file.from(0)), columns, format)?;
        Ok(Self { text: DecodedText::continued(piece.stream(), format)?, ..after_header })
    }

    /// For each column, the counts of the values so far that were not read as written.
    pub fn tallies(&self) -> Vec<ColumnReading> {
        self.batch.tallies()
    }

    /// The next batch of at most `most` rows; `None` at the end.
    pub fn next_batch(&mut self, most: usize) -> Result<Option<RecordBatch>, TextError> {
        let end = self.text.offset() + MAX_BATCH_BYTES;
        let mut rows = 0;
        while rows < most && self.text.offset() < end {
            match self.push_rows(BlockLimits { rows: most - rows, bytes: end - self.text.offset() })? {
                0 => break,
                count => rows += count,
            }
        }
        Ok(self.batch.finish(rows))
    }

    /// Adds some rows and returns their number; 0 at the end.
    fn push_rows(&mut self, limits: BlockLimits) -> Result<usize, TextError> {
        let misfit = |line, column: &SourceColumn, why| invalid(line, format!("column {:?}: {why}", column.name));
        match &mut self.syntax {
            RowSyntax::Csv(rows, positions) => {
                let count = rows.next_block(&mut self.text, limits)?;
                if count == 0 {
                    return Ok(0);
                }
                let mut faults = Vec::new();
                for (index, described) in self.columns.iter().enumerate() {
                    let (column, tally) = self.batch.column(index);
                    let Some(position) = positions[index] else {
                        (0..count).for_each(|_| column.push_null());
                        continue;
                    };
                    let texts = rows.column(position);
                    if let Err(fault) =
                        values::push_all(column, texts, &described.data_type, rows.decimal_mark(), tally)
                    {
                        faults.push((fault, described));
                    }
                }
                match faults.into_iter().min_by_key(|(fault, _)| fault.row) {
                    Some((fault, described)) => Err(misfit(rows.lines()[fault.row], described, fault.why)),
                    None => Ok(count),
                }
            }
            RowSyntax::Json(keys) => {
                let Some((line, members)) = json::next_object(&mut self.text)? else { return Ok(0) };
                keys.find(&members).map_err(|why| invalid(line, why))?;
                for (index, described) in self.columns.iter().enumerate() {
                    let (column, tally) = self.batch.column(index);
                    keys.push_field(index, &members, column, &described.data_type, tally)
                        .map_err(|why| misfit(line, described, why))?;
                }
                Ok(1)
            }
        }
    }
}

fn invalid(line: u64, why: impl Into<String>) -> TextError {
    TextError::Invalid { line, why: why.into() }
}

#[cfg(test)]
mod tests;
