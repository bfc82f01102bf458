//! Readers of lines that parse values by Java's own rules: RegexSerDe, OpenX's JsonSerDe, and Spark's CSV and JSON;
//! and the property `timestamp.formats`.

mod openx;
mod openx_syntax;
mod regex;
mod spark;
mod spark_csv;
mod timestamp_formats;

use skein_model::evidence::ColumnReading;
use skein_model::source::{LineReader, LinesFormat, SourceColumn};
use skein_model::time::zone::{Classes, Zone};

pub use self::regex::LinePattern;
use super::BatchBuilder;
use super::columns::TextColumn;
use crate::schema::scalars::{Read, Scalar};
pub(super) use timestamp_formats::timestamp;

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

    /// Adds the row in `line` to `batch`; false if the line is no row. An error says what is wrong with the line.
    pub(super) fn push(
        &mut self,
        line: &str,
        columns: &[SourceColumn],
        batch: &mut BatchBuilder,
    ) -> Result<bool, String> {
        let (version, zone) = (self.format.hive_version, self.format.writer_time_zone.as_ref());
        match &self.format.reader {
            LineReader::Regex(_) => {
                self.pattern.iter_mut().try_for_each(|pattern| pattern.push(line, columns, version, batch))?;
            }
            LineReader::OpenX(options) => openx::OpenX { options, zone }.push_row(line, columns, batch)?,
            LineReader::SparkCsv(_) | LineReader::SparkJson(_) if java_trim(line).is_empty() => return Ok(false),
            LineReader::SparkCsv(options) if options.comment.is_some_and(|mark| line.starts_with(mark)) => {
                return Ok(false);
            }
            LineReader::SparkCsv(_) if std::mem::take(&mut self.before_header) => return Ok(false),
            LineReader::SparkCsv(options) => {
                let values = spark::SparkValues { times: &options.times, zone };
                values.push_fields(&spark_csv::fields(line, options)?, columns, batch)?;
            }
            LineReader::SparkJson(times) => spark::SparkValues { times, zone }.push_object(line, columns, batch)?,
        }
        Ok(true)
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
fn push_unread(line: &str, batch: &mut BatchBuilder) {
    for (_, column, tally) in batch.columns() {
        column.push_null();
        tally.nulled += u64::from(!java_trim(line).is_empty());
    }
}

/// The wall clock at an instant, both in microseconds since 1970.
fn wall_clock(instant: i64, zone: Option<&Zone>) -> i64 {
    let ahead = zone.map_or(0, |zone| zone.ahead(instant.div_euclid(1_000_000), Classes::Old));
    instant.saturating_add(ahead * 1_000_000)
}

fn in_column(column: &SourceColumn) -> impl Fn(String) -> String {
    move |why| format!("column {:?}: {why}", column.name)
}

#[cfg(test)]
mod tests;
