//! CSV and JSON, read as their writers meant them. Unlike Hive's SerDes, these readers change no value: one that
//! does not fit its column is an error.

mod bad_lines;
mod block;
mod csv;
mod decoded;
mod detection;
mod fields;
mod inference;
mod json;
mod json_records;
mod push;
mod quoting;
mod readings;
mod split;
mod survey;
mod values;

use std::io::Read;

use arrow::array::RecordBatch;
use skein_engine_storage::files::Opened;
use skein_model::evidence::ColumnReading;
use skein_model::source::{PlainFormat, SourceColumn};
use skein_model::types::NameIndex;

use super::json::tree::Members;
use super::{BAD_LINE_BYTES, BatchBuilder, MAX_BATCH_BYTES, TextAccount, TextError, TextPiece};
use crate::magic::{UTF_16, first_bytes, packing};
pub use bad_lines::BadLineCounts;
use block::BlockLimits;
use csv::CsvRows;
pub use csv::table_names;
use decoded::DecodedText;
pub use detection::{PlainSettings, detect};
pub use inference::{JsonStrings, KnownTypes, SeenFields};
use json::KeyPositions;
use json_records::JsonRecords;
pub use readings::survey;
pub use split::TextFile;
pub use survey::{FileSurvey, SurveyError};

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
    /// If bad lines are set aside, rows are first converted into this batch, which is thrown away. A value that does not fit then
    /// leaves no part of its row in `batch`.
    trial: Option<BatchBuilder>,
    account: TextAccount,
}

enum RowSyntax {
    /// With the position of each column's field, if the file has it.
    Csv(Box<CsvRows>, Vec<Option<usize>>),
    Json(JsonRecords, KeyPositions),
}

impl PlainReader {
    /// A reader of `stream`, which is already decompressed, as rows of `columns`.
    pub fn new(
        stream: Box<dyn Read + Send>,
        columns: &[SourceColumn],
        format: &PlainFormat,
    ) -> Result<Self, TextError> {
        let mut account = TextAccount::default();
        let mut text = DecodedText::new(stream, format, &mut account)?;
        let syntax = match &format.csv {
            Some(dialect) => {
                let mut rows = CsvRows::new(dialect);
                let positions = if dialect.header {
                    let header = rows.next_row(&mut text, &mut account)?.unwrap_or_default();
                    let names = NameIndex::of(csv::column_names(&header, &dialect.table_names));
                    columns.iter().map(|column| names.position(&column.name)).collect()
                } else {
                    rows.expect_fields(columns.len());
                    (0..columns.len()).map(Some).collect()
                };
                RowSyntax::Csv(Box::new(rows), positions)
            }
            None => {
                let mut keys = KeyPositions::new(columns.iter().map(|column| (&column.name, &column.data_type)));
                format.json_text.iter().for_each(|path| keys.keep_quotes(path));
                RowSyntax::Json(JsonRecords::new(format.allows_nan), keys)
            }
        };
        Ok(Self { text, syntax, columns: columns.to_vec(), batch: BatchBuilder::new(columns), trial: None, account })
    }

    /// A reader of some rows of a file. A piece that ends within a row is an error.
    pub fn of_piece(piece: &TextPiece, columns: &[SourceColumn], format: &PlainFormat) -> Result<Self, TextError> {
        if piece.is_first {
            return Self::new(piece.stream(), columns, format);
        }
        let after_header = Self::new(Box::new(piece.file.from(0)), columns, format)?;
        let text = DecodedText::continued(piece.stream(), format)?;
        Ok(Self { text, account: TextAccount::default(), ..after_header })
    }

    /// For each column, the counts of the values so far that were not read as written.
    pub fn tallies(&self) -> Vec<ColumnReading> {
        self.batch.tallies()
    }

    /// The fates of the lines and fields so far.
    pub fn account(&mut self) -> &mut TextAccount {
        &mut self.account
    }

    /// The next batch of at most `most` rows; `None` at the end.
    pub fn next_batch(&mut self, most: usize) -> Result<Option<RecordBatch>, TextError> {
        let mut end = self.text.offset() + MAX_BATCH_BYTES;
        let mut rows = 0;
        self.trial = self.account.sets_bad_lines_aside().then(|| BatchBuilder::new(&self.columns));
        while rows < most && self.text.offset() < end {
            match self.push_rows(BlockLimits { rows: most - rows, bytes: end - self.text.offset() })? {
                None => break,
                Some(0) => end = end.saturating_sub(BAD_LINE_BYTES),
                Some(count) => rows += count,
            }
        }
        self.account.lines.found = self.text.line() - 1;
        Ok((rows > 0 || self.account.has_bad_lines()).then(|| self.batch.take(rows)))
    }

    /// Adds some rows and returns their number, which is 0 after a bad line; `None` at the end.
    ///
    /// A field or key without a column counts as listed: the inspection has seen every name, and has listed those that the table lacks.
    fn push_rows(&mut self, limits: BlockLimits) -> Result<Option<usize>, TextError> {
        let Self { text, columns, batch, trial, account, .. } = self;
        match &mut self.syntax {
            RowSyntax::Csv(rows, positions) => {
                let mut check = |rows: &CsvRows| match trial {
                    Some(trial) => push::push_block(trial, columns, positions, rows),
                    None => Ok(()),
                };
                let count = match rows.next_checked_block(text, limits, account, &mut check)? {
                    Some(count @ 1..) => count,
                    other => return Ok(other),
                };
                push::push_block(batch, columns, positions, rows)
                    .map_err(|fault| invalid(rows.lines()[fault.row], fault.why))?;
                let used = positions.iter().flatten().count();
                account.fields.found += rows.block().fields.len() as u64;
                account.fields.used += (count * used) as u64;
                account.fields.listed += (count * rows.width().saturating_sub(used)) as u64;
                Ok(Some(count))
            }
            RowSyntax::Json(records, keys) => {
                let mut fields = account.fields;
                let mut take = |line: u64, members: &Members<'_>| {
                    keys.find(members).map_err(|why| TextError::Malformed { line, why })?;
                    if let Some(trial) = trial {
                        if keys.found() < members.len() {
                            // The survey has not seen the keys of such a line, so nothing would list them.
                            json::check_keys_differ(members).map_err(|why| TextError::Malformed { line, why })?;
                        }
                        push::push_object(trial, columns, keys, members)
                            .map_err(|why| TextError::Malformed { line, why })?;
                    }
                    push::push_object(batch, columns, keys, members).map_err(|why| invalid(line, why))?;
                    let used = keys.found();
                    fields.found += members.len() as u64;
                    fields.used += used as u64;
                    fields.listed += (members.len() - used) as u64;
                    Ok(())
                };
                let rows = records.next(text, limits, account, &mut take)?;
                account.fields = fields;
                Ok(rows)
            }
        }
    }
}

fn invalid(line: u64, why: impl Into<String>) -> TextError {
    TextError::Invalid { line, why: why.into() }
}

#[cfg(test)]
mod tests;
