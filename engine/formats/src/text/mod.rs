//! Lines of text as Hive's SerDes and Spark read them.
//!
//! A value that does not fit its column is null, and a byte that is no character U+FFFD, because Hive shows them so. Both are counted,
//! and so is every line, field and key that Hive skips.

mod account;
mod batch;
pub(super) mod columns;
mod field_check;
mod fields;
mod json;
pub(super) mod keys;
mod line_parser;
mod lines;
mod opencsv;
mod packed;
mod pieces;
pub mod plain;
mod rows;
mod serdes;
mod timestamp_formats;

use std::io::{self, ErrorKind, Read};

use arrow::array::RecordBatch;
pub(super) use skein_engine_rows::batch_size::MAX_INPUT_BYTES as MAX_BATCH_BYTES;
use skein_model::evidence::ColumnReading;
use skein_model::source::{
    JsonLinesFormat, LineReader, LinesFormat, OpenCsvFormat, SourceColumn, TextEncoding, TextFormat,
};

use crate::schema::decoding::DecodeFailure;
pub use account::{BadLine, TextAccount};
pub(super) use batch::BatchBuilder;
use columns::Unfit;
pub use field_check::FieldCheck;
pub use fields::{split, unescape};
pub use json::unclear_type;
pub(crate) use line_parser::LineParser;
pub use lines::Lines;
pub use opencsv::CsvFields;
pub use packed::open;
pub(super) use packed::unpacking;
pub use pieces::{TextPiece, is_seekable};
use rows::Rows;
pub use serdes::LinePattern;

/// The memory that a bad line takes beside its text.
const BAD_LINE_BYTES: usize = 1024;

/// Why a text file cannot be read on.
#[derive(Debug, thiserror::Error)]
pub enum TextError {
    /// The system failed to read.
    #[error(transparent)]
    Io(#[from] io::Error),
    /// A line is longer than is held in memory.
    #[error("line {line} is longer than {} bytes", lines::MAX_LINE_BYTES)]
    LineTooLong {
        /// From 1.
        line: u64,
    },
    /// A line has bytes that are no characters.
    #[error("line {line} has bytes that are not {encoding}")]
    Undecodable {
        /// From 1.
        line: u64,
        /// The encoding that it was read in.
        encoding: &'static str,
    },
    /// The settings cannot be used.
    #[error("{0}")]
    Unsupported(String),
    /// A line cannot be parsed, but the lines after it may be readable.
    #[error("line {line}: {why}")]
    Malformed {
        /// From 1.
        line: u64,
        /// The fault.
        why: String,
    },
    /// A value does not fit its column, or the file cannot be parsed from this line on.
    #[error("line {line}: {why}")]
    Invalid {
        /// From 1.
        line: u64,
        /// The fault.
        why: String,
    },
}

impl From<TextError> for DecodeFailure {
    fn from(error: TextError) -> Self {
        let why = error.to_string();
        match error {
            TextError::Io(error) => match error.kind() {
                ErrorKind::InvalidInput | ErrorKind::InvalidData | ErrorKind::UnexpectedEof => Self::Damaged(why),
                _ => Self::Io(error),
            },
            TextError::LineTooLong { .. } => Self::Damaged(format!("{why}; check whether it is a text file")),
            TextError::Unsupported(_) => Self::Unsupported(why),
            TextError::Malformed { .. } => Self::Malformed(why),
            TextError::Invalid { .. } | TextError::Undecodable { .. } => Self::Misfit(why),
        }
    }
}

impl TextError {
    /// A value of `column` in `line` that the new table cannot hold.
    pub(crate) fn of(unfit: Unfit, line: u64, column: &str) -> Self {
        Self::Invalid { line, why: format!("column {column:?}: {}", unfit.0) }
    }
}

/// How lines become fields.
pub enum Record {
    /// LazySimpleSerDe.
    Delimited(TextFormat),
    /// OpenCSVSerde.
    OpenCsv(OpenCsvFormat),
    /// JsonSerDe.
    JsonLines(JsonLinesFormat),
    /// The others.
    Lines(LinesFormat),
}

impl Record {
    /// Lines of the header, lines of the footer, and the encoding.
    fn lines(&self) -> (u32, u32, &TextEncoding) {
        match self {
            Self::Delimited(format) => (format.skip_header_lines, format.skip_footer_lines, &format.encoding),
            Self::OpenCsv(format) => (format.skip_header_lines, format.skip_footer_lines, &format.encoding),
            Self::JsonLines(format) => (format.skip_header_lines, format.skip_footer_lines, &TextEncoding::Utf8),
            Self::Lines(format) => (format.skip_header_lines, format.skip_footer_lines, &format.encoding),
        }
    }
}

/// Reads batches of a text file's columns.
pub struct TextReader {
    rows: Rows<Box<dyn Read + Send>>,
    parser: LineParser,
    batch: BatchBuilder,
}

impl TextReader {
    /// A reader of `text`, whose fields are `columns`, in their order where the fields have no names.
    pub fn new(text: Box<dyn Read + Send>, columns: &[SourceColumn], record: Record) -> Result<Self, TextError> {
        let (header, footer, _) = record.lines();
        Ok(Self {
            rows: Rows::new(Lines::new(text), header, footer),
            parser: LineParser::new(columns, record)?,
            batch: BatchBuilder::new(columns),
        })
    }

    /// A reader of some lines of a file. The file's header must be within its first piece, and its footer within the last.
    pub fn of_piece(piece: &TextPiece, columns: &[SourceColumn], mut record: Record) -> Result<Self, TextError> {
        let (header, footer, _) = record.lines();
        let footer = if piece.is_last { footer } else { 0 };
        if let Record::Lines(LinesFormat { reader: LineReader::SparkCsv(options), .. }) = &mut record {
            options.header &= piece.is_first;
        }
        let rows = if piece.is_first {
            Rows::new(Lines::new(piece.stream()), header, footer)
        } else {
            Rows::new(Lines::continued(piece.stream()), 0, footer)
        };
        Ok(Self { rows, parser: LineParser::new(columns, record)?, batch: BatchBuilder::new(columns) })
    }

    /// How the values were read so far, column by column.
    pub fn unparsable(&self) -> Vec<ColumnReading> {
        self.batch.tallies()
    }

    /// The fates of the lines and fields so far.
    pub fn account(&mut self) -> &mut TextAccount {
        &mut self.batch.account
    }

    /// The next batch of at most `most` rows; `None` at the end.
    pub fn next_batch(&mut self, most: usize) -> Result<Option<RecordBatch>, TextError> {
        let mut rows = 0;
        let mut bytes = 0;
        while rows < most && (bytes < MAX_BATCH_BYTES || rows == 0 && !self.batch.account.has_bad_lines()) {
            let Some((number, row)) = self.rows.next_row(&mut self.batch.account)? else { break };
            bytes += row.len() + 1;
            match self.parser.push(number, row, &mut self.batch) {
                Ok(is_row) => rows += usize::from(is_row),
                Err(TextError::Malformed { line, why }) => {
                    self.batch.account.add_bad_line(line, why, &String::from_utf8_lossy(row))?;
                    self.batch.account.lines.used += 1;
                    bytes += BAD_LINE_BYTES;
                }
                Err(error) => return Err(error),
            }
        }
        self.batch.account.lines.found = self.rows.lines_read();
        Ok(self.batch.finish(rows))
    }
}

/// Whether a line is JSON.
#[cfg(any(test, feature = "fuzzing"))]
pub(crate) fn json_syntax(line: &str) -> Result<(), String> {
    json::tree::parse_first(line).map(|_| ())
}

#[cfg(test)]
mod tests;
