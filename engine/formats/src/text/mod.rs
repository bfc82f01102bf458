//! Lines of text as Hive's SerDes and Spark read them.
//!
//! A value that does not fit its column is null, and a byte that is no character U+FFFD, because Hive shows them so. Both are counted.

mod batch;
pub(super) mod columns;
mod fields;
mod json;
mod json_flat;
mod json_keys;
mod json_numbers;
mod json_tree;
pub(super) mod keys;
mod lines;
mod opencsv;
mod packed;
mod pieces;
pub mod plain;
mod rows;
mod serdes;

use std::io::{self, ErrorKind, Read};

use arrow::array::RecordBatch;
use skein_model::connection::HiveVersion;
use skein_model::evidence::ColumnReading;
use skein_model::source::{
    JsonLinesFormat, LineReader, LinesFormat, OpenCsvFormat, SourceColumn, TextEncoding, TextFormat,
};

use crate::schema::charsets::Charset;
use crate::schema::decoding::DecodeFailure;
pub(super) use batch::BatchBuilder;
use columns::Unfit;
pub use fields::{split, unescape};
use json::JsonRules;
pub use json::unclear_type;
use json_keys::ColumnKeys;
pub use lines::Lines;
pub use opencsv::CsvFields;
pub use packed::open;
pub(super) use packed::unpacking;
pub use pieces::{TextPiece, is_seekable};
use rows::Rows;
pub use serdes::LinePattern;
use serdes::SerdeParser;

/// A batch is closed when it was made of this many bytes of text, whatever its rows: it bounds memory, and
/// keeps offsets within 32 bits.
pub(super) const MAX_BATCH_BYTES: usize = 32 << 20;

const BLANK_JSON_LINE: &str =
    "it is blank, which Hive's JsonSerDe does not read; `\"jsonl\": {}` in place of the SerDe skips such lines";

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
    /// The settings cannot be used.
    #[error("{0}")]
    Unsupported(String),
    /// A line is no record, or a value of it does not fit its column.
    #[error("line {line}: {why}")]
    Invalid {
        /// From 1.
        line: u64,
        /// What is wrong.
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
            TextError::Invalid { .. } => Self::Misfit(why),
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

    /// The next batch of at most `most` rows; `None` at the end.
    pub fn next_batch(&mut self, most: usize) -> Result<Option<RecordBatch>, TextError> {
        let (mut rows, mut bytes) = (0, 0);
        while rows < most && (rows == 0 || bytes < MAX_BATCH_BYTES) {
            let Some((number, row)) = self.rows.next_row()? else { break };
            rows += usize::from(self.parser.push(number, row, &mut self.batch)?);
            bytes += row.len();
        }
        Ok(self.batch.finish(rows))
    }
}

/// Turns rows of text into values, whether they come from a text file or from a SequenceFile.
pub(crate) struct LineParser {
    record: Record,
    /// The properties for fields that are no record of LazySimpleSerDe: no escapes.
    plain: TextFormat,
    described: Vec<SourceColumn>,
    starts: Vec<(usize, usize)>,
    csv: CsvFields,
    json: JsonRules,
    keys: ColumnKeys,
    charset: Charset,
    other: Option<SerdeParser>,
}

impl LineParser {
    pub(crate) fn new(columns: &[SourceColumn], record: Record) -> Result<Self, TextError> {
        let (version, timestamps) = match &record {
            Record::JsonLines(format) => (format.hive_version, format.timestamps.clone()),
            _ => (HiveVersion::Any, None),
        };
        let other =
            if let Record::Lines(format) = &record { Some(SerdeParser::new(format, columns.len())) } else { None };
        Ok(Self {
            described: columns.to_vec(),
            plain: TextFormat::default(),
            starts: Vec::new(),
            csv: CsvFields::default(),
            json: JsonRules::new(version, timestamps),
            keys: ColumnKeys::new(columns, version),
            charset: Charset::of(record.lines().2).map_err(TextError::Unsupported)?,
            other: other.transpose().map_err(TextError::Unsupported)?,
            record,
        })
    }

    pub(crate) fn record(&self) -> &Record {
        &self.record
    }

    /// Adds the fields of `row`, which errors call line `number`, to `batch`; false if the line is no row.
    pub(crate) fn push(&mut self, number: u64, row: &[u8], batch: &mut BatchBuilder) -> Result<bool, TextError> {
        // These two decode each string by itself, which is faster, and leaves the bytes of binary columns alone.
        let is_cut_first =
            matches!(&self.record, Record::Delimited(TextFormat { delimiter: None, .. }) | Record::OpenCsv(_));
        let (line, is_faulty) = match self.charset {
            Charset::Utf8 if is_cut_first => (None, false),
            _ => {
                let (line, is_faulty) = self.charset.decode(row);
                (Some(line), is_faulty)
            }
        };
        let (row, line) = (line.as_deref().map_or(row, str::as_bytes), line.as_deref().unwrap_or_default());
        let columns = self.described.iter().enumerate();
        match &self.record {
            Record::Delimited(format) => {
                let (most, rest) = (self.described.len(), format.last_column_takes_rest);
                let joined;
                let row = if let Some(delimiter) = &format.delimiter {
                    joined = fields::split_long(line, delimiter, most, format.version(), &mut self.starts);
                    joined.as_bytes()
                } else {
                    split(row, format.separators[0], format.escape, most, rest, &mut self.starts);
                    row
                };
                for (index, described) in columns {
                    let (name, (column, tally)) = (described.name.as_str(), batch.column(index));
                    let field = self.starts.get(index).map(|(start, end)| &row[*start..*end]);
                    column.push(field, 1, format, tally).map_err(|unfit| TextError::of(unfit, number, name))?;
                }
            }
            Record::Lines(_) => {
                let other = self.other.as_mut().expect("it is made for such a record");
                if !other.push(line, &self.described, batch).map_err(|why| TextError::Invalid { line: number, why })? {
                    return Ok(false);
                }
            }
            Record::OpenCsv(format) => {
                self.csv.cut(row, format);
                let texts = self.csv.texts();
                for (index, described) in columns {
                    let (name, (column, tally)) = (described.name.as_str(), batch.column(index));
                    if texts(index).is_some_and(|text| column.push_text(text, tally)) {
                        continue;
                    }
                    tally.nulled += u64::from(self.csv.left_open() == Some(index));
                    column
                        .push_value(self.csv.get(index), 1, &self.plain, tally)
                        .map_err(|unfit| TextError::of(unfit, number, name))?;
                }
            }
            Record::JsonLines(format) => {
                let invalid = |why: String| TextError::Invalid { line: number, why };
                let members = match line {
                    "" if format.null_empty_lines => Vec::new(),
                    "" => return Err(invalid(BLANK_JSON_LINE.to_owned())),
                    line => json_tree::check_size(line).and_then(|()| json_tree::parse(line)).map_err(invalid)?,
                };
                let positions = self.keys.members_of_columns(&members);
                for (index, described) in columns {
                    let (name, (column, tally)) = (described.name.as_str(), batch.column(index));
                    let data_type = &described.data_type;
                    let pushed = match positions {
                        Some(positions) => {
                            self.json.push(column, positions[index].map(|at| &members[at].1), data_type, tally)
                        }
                        None => {
                            let place = json::Place { name, position: index };
                            self.json.push_member(column, Some(&members), place, data_type, tally)
                        }
                    };
                    pushed.map_err(|why| invalid(format!("column {name:?}: {why}")))?;
                }
            }
        }
        batch.end_line(is_faulty);
        Ok(true)
    }
}

/// Whether a line is JSON.
#[cfg(any(test, feature = "fuzzing"))]
pub(crate) fn json_syntax(line: &str) -> Result<(), String> {
    json_tree::parse(line).map(|_| ())
}

#[cfg(test)]
mod tests;
