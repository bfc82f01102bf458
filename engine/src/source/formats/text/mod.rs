//! Lines of text as Hive's SerDes read them: LazySimpleSerDe, OpenCSVSerde, JsonSerDe.
//!
//! In: a stream of bytes, column types, a SerDe's properties. Out: record batches, and how many values were unreadable.
//! Not here: partition columns and checks for changed files (`read`).
//!
//! Unreadable values of other types than strings are null, because that is what Hive shows; they are counted.
//! Strings that are not UTF-8 stop the reading: no target could hold them.

mod columns;
mod fields;
mod json;
mod json_numbers;
mod json_tree;
mod keys;
mod lines;
mod opencsv;
mod packed;
mod rows;

use std::io::{self, Read};
use std::sync::Arc;

use arrow::array::{ArrayRef, RecordBatch, RecordBatchOptions};
use arrow::datatypes::{Schema, SchemaRef};
use skein_protocol::connection::HiveVersion;
use skein_protocol::evidence::ColumnReading;
use skein_protocol::inspection::{JsonLinesFormat, OpenCsvFormat, SourceColumn, TextEncoding, TextFormat};

use crate::types::source_schema;
use columns::TextColumn;
pub(crate) use fields::{split, unescape};
use json::JsonRules;
pub(crate) use json::unclear_type;
pub(crate) use lines::Lines;
pub(crate) use opencsv::CsvFields;
pub(crate) use packed::open;
use rows::Rows;

/// A batch is closed when it was made of this many bytes of text, whatever its rows: it bounds memory, and
/// keeps offsets within 32 bits.
const MAX_BATCH_BYTES: usize = 32 << 20;

/// Why a text file cannot be read on.
#[derive(Debug, thiserror::Error)]
pub(crate) enum TextError {
    /// The system failed to read.
    #[error(transparent)]
    Io(#[from] io::Error),
    /// A line is longer than is held in memory.
    #[error("line {line} is longer than {} bytes", lines::MAX_LINE_BYTES)]
    LineTooLong {
        /// From 1.
        line: u64,
    },
    /// A string is not UTF-8.
    #[error("column {column:?} of line {line} is not UTF-8")]
    NotUtf8 {
        /// From 1.
        line: u64,
        /// The column's name.
        column: String,
    },
    /// A line is no record, or a value of it does not fit its column.
    #[error("line {line}: {why}")]
    Invalid {
        /// From 1.
        line: u64,
        /// What is wrong.
        why: String,
    },
}

/// How lines become fields.
pub(crate) enum Record {
    /// LazySimpleSerDe.
    Delimited(TextFormat),
    /// OpenCSVSerde.
    OpenCsv(OpenCsvFormat),
    /// JsonSerDe.
    JsonLines(JsonLinesFormat),
}

impl Record {
    /// Lines of the header, lines of the footer, and the encoding.
    fn lines(&self) -> (u32, u32, TextEncoding) {
        match self {
            Self::Delimited(format) => (format.skip_header_lines, format.skip_footer_lines, format.encoding),
            Self::OpenCsv(format) => (format.skip_header_lines, format.skip_footer_lines, TextEncoding::Utf8),
            Self::JsonLines(format) => (format.skip_header_lines, format.skip_footer_lines, TextEncoding::Utf8),
        }
    }
}

/// Reads batches of a text file's columns.
pub(crate) struct TextReader {
    rows: Rows<Box<dyn Read + Send>>,
    record: Record,
    /// The properties for fields that are no record of LazySimpleSerDe: no escapes.
    plain: TextFormat,
    described: Vec<SourceColumn>,
    schema: SchemaRef,
    columns: Vec<TextColumn>,
    tallies: Vec<ColumnReading>,
    starts: Vec<(usize, usize)>,
    csv: CsvFields,
    json: JsonRules,
}

impl TextReader {
    /// A reader of `text`, whose fields are `columns`, in their order where the fields have no names.
    pub(crate) fn new(text: Box<dyn Read + Send>, columns: &[SourceColumn], record: Record) -> Self {
        let (header, footer, encoding) = record.lines();
        let json = if let Record::JsonLines(format) = &record { format.hive_version } else { HiveVersion::Any };
        Self {
            rows: Rows::new(text, header, footer, encoding),
            schema: source_schema(columns),
            tallies: vec![ColumnReading::default(); columns.len()],
            columns: columns.iter().map(|column| TextColumn::new(&column.data_type)).collect(),
            described: columns.to_vec(),
            record,
            plain: TextFormat::default(),
            starts: Vec::new(),
            csv: CsvFields::default(),
            json: JsonRules::new(json),
        }
    }

    /// How the values were read so far, column by column.
    pub(crate) fn unparsable(&self) -> &[ColumnReading] {
        &self.tallies
    }

    /// The next batch of at most `most` rows; `None` at the end.
    pub(crate) fn next_batch(&mut self, most: usize) -> Result<Option<RecordBatch>, TextError> {
        let (mut rows, mut bytes) = (0, 0);
        while rows < most && bytes < MAX_BATCH_BYTES {
            match self.push_row()? {
                Some(length) => bytes += length,
                None => break,
            }
            rows += 1;
        }
        if rows == 0 {
            return Ok(None);
        }
        let arrays: Vec<ArrayRef> = self.columns.iter_mut().map(TextColumn::finish).collect();
        let options = RecordBatchOptions::new().with_row_count(Some(rows));
        let batch = RecordBatch::try_new_with_options(Arc::<Schema>::clone(&self.schema), arrays, &options);
        Ok(Some(batch.expect("each column got one value a row, of the schema's type")))
    }

    /// Adds the fields of the next row, and tells its length; `None` at the end.
    fn push_row(&mut self) -> Result<Option<usize>, TextError> {
        let Some((number, row)) = self.rows.next_row()? else { return Ok(None) };
        let row = row.as_ref();
        let not_utf8 = |index: usize| {
            let column = self.schema.field(index).name().clone();
            move |columns::NotUtf8| TextError::NotUtf8 { line: number, column }
        };
        let columns = self.columns.iter_mut().zip(&mut self.tallies).enumerate();
        match &self.record {
            Record::Delimited(format) => {
                let (most, rest) = (self.described.len(), format.last_column_takes_rest);
                split(row, format.separators[0], format.escape, most, rest, &mut self.starts);
                for (index, (column, tally)) in columns {
                    let field = self.starts.get(index).map(|(start, end)| &row[*start..*end]);
                    column.push(field, 1, format, tally).map_err(not_utf8(index))?;
                }
            }
            Record::OpenCsv(format) => {
                self.csv.cut(row, format);
                for (index, (column, tally)) in columns {
                    tally.nulled += u64::from(self.csv.left_open() == Some(index));
                    column.push_value(self.csv.get(index), 1, &self.plain, tally).map_err(not_utf8(index))?;
                }
            }
            Record::JsonLines(format) => {
                let invalid = |why: String| TextError::Invalid { line: number, why };
                let members = match row {
                    [] if format.null_empty_lines => Vec::new(),
                    row => json_tree::parse(row).map_err(invalid)?,
                };
                for (index, (column, tally)) in columns {
                    let described = &self.described[index];
                    let place = json::Place { name: &described.name, position: index };
                    self.json
                        .push_member(column, Some(&members), place, &described.data_type, tally)
                        .map_err(|why| invalid(format!("column {:?}: {why}", described.name)))?;
                }
            }
        }
        Ok(Some(row.len()))
    }
}

/// Whether a line is JSON.
#[cfg(any(test, feature = "fuzzing"))]
pub(crate) fn json_syntax(line: &str) -> Result<(), String> {
    json_tree::parse(line.as_bytes()).map(|_| ())
}

#[cfg(test)]
mod tests;
