//! Readers of lines that parse values by Java's own rules: RegexSerDe, OpenX's JsonSerDe, and Spark's CSV and JSON;
//! and the property `timestamp.formats`.

mod openx;
mod openx_syntax;
mod regex;
mod spark;
mod spark_csv;

use skein_model::evidence::ColumnReading;
use skein_model::source::{LineReader, LinesFormat, SourceColumn};

pub use self::regex::LinePattern;
use super::BatchBuilder;
use super::account::Skipped;
use super::columns::TextColumn;
use super::line_parser::{LineFault, Parsed};
use crate::schema::scalars::{Read, Scalar};

/// Turns lines into rows.
pub(super) struct SerdeParser {
    format: LinesFormat,
    pattern: Option<LinePattern>,
    /// Whether the header line of Spark's CSV is still to come.
    before_header: bool,
}

impl SerdeParser {
    pub(super) fn new(format: &LinesFormat, columns: usize) -> Result<Self, String> {
        let pattern = match &format.reader {
            // Only the header of a container is read without columns.
            LineReader::Regex(options) if columns > 0 => Some(LinePattern::new(options, columns)?),
            _ => None,
        };
        let before_header = matches!(&format.reader, LineReader::SparkCsv(options) if options.header);
        Ok(Self { format: format.clone(), pattern, before_header })
    }

    /// Adds the row in `line` to `batch`, if the line is one.
    pub(super) fn push(
        &mut self,
        line: &str,
        columns: &[SourceColumn],
        batch: &mut BatchBuilder,
    ) -> Result<Parsed, LineFault> {
        let zone = self.format.writer_time_zone.as_ref();
        match &self.format.reader {
            LineReader::Regex(_) => match &mut self.pattern {
                Some(pattern) => pattern.push(line, columns, self.format.hive_version, batch).map_err(LineFault::Value),
                None => Ok(Parsed::UNREAD),
            },
            LineReader::OpenX(options) => openx::OpenX { options, zone }.push_row(line, columns, batch),
            LineReader::SparkCsv(_) | LineReader::SparkJson(_) if java_trim(line).is_empty() => Ok(Parsed::Blank),
            LineReader::SparkCsv(options) if options.comment.is_some_and(|mark| line.starts_with(mark)) => {
                Ok(Parsed::Skipped(Skipped::CommentLine))
            }
            LineReader::SparkCsv(_) if std::mem::take(&mut self.before_header) => {
                Ok(Parsed::Skipped(Skipped::HeaderLine))
            }
            LineReader::SparkCsv(options) => {
                let fields = spark_csv::fields(line, options).map_err(LineFault::Syntax)?;
                let ends_empty = fields.last().is_some_and(Option::is_none);
                batch.account.check_fields(fields.len(), columns.len(), ends_empty).map_err(LineFault::Syntax)?;
                spark::SparkValues { times: &options.times, zone }.push_fields(&fields, columns, batch)
            }
            LineReader::SparkJson(times) => spark::SparkValues { times, zone }.push_object(line, columns, batch),
        }
    }
}

/// Java's `trim`.
fn java_trim(text: &str) -> &str {
    text.trim_matches(|c| c <= ' ')
}

/// Adds what was made of `text`, or null. An empty text is null without being counted, as in delimited text.
fn push_read(column: &mut TextColumn, read: Option<Read<Scalar<'_>>>, text: &str, tally: &mut ColumnReading) {
    match read {
        Some(read) => column.push_scalar(read, tally),
        None => {
            column.push_null();
            if !text.is_empty() {
                tally.add_nulled(text.as_bytes());
            }
        }
    }
}

/// Adds a row of nulls for a line that is no record, and counts it in each column. The line is no example of any column's values.
fn push_unread(line: &str, batch: &mut BatchBuilder) -> Parsed {
    for (_, column, tally) in batch.columns() {
        column.push_null();
        tally.nulled += u64::from(!java_trim(line).is_empty());
    }
    Parsed::UNREAD
}

fn in_column(column: &SourceColumn) -> impl Fn(String) -> LineFault {
    move |why| LineFault::in_column(column, &why)
}

#[cfg(test)]
mod tests;
