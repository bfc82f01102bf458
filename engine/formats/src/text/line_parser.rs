//! Turns a line of one of Hive's or Spark's text formats into a row, and accounts for what the line has beyond that row.

use skein_model::connection::HiveVersion;
use skein_model::source::{JsonLinesFormat, OpenCsvFormat, SourceColumn, TextFormat};

use super::account::{Skipped, TakenKeys};
use super::json::extent::records_in;
use super::json::keys::ColumnKeys;
use super::json::tree;
use super::json::{JsonRules, Place};
use super::serdes::SerdeParser;
use super::{BatchBuilder, CsvFields, Record, TextError, fields, split};
use crate::schema::charsets::Charset;

const BLANK_JSON_LINE: &str =
    "it is blank, which Hive's JsonSerDe does not read; `\"jsonl\": {}` in place of the SerDe skips such lines";

/// The result of parsing a line.
pub(super) enum Parsed {
    /// The parser has told the account about each field that is not used.
    Row {
        fields: usize,
        used: usize,
    },
    Blank,
    Skipped(Skipped),
}

impl Parsed {
    /// A row of nulls for a line that is no record. Each column counts it as a value that was read as null.
    pub(super) const UNREAD: Self = Self::Row { fields: 0, used: 0 };
}

/// Why a line gives no row.
pub(super) enum LineFault {
    /// It cannot be parsed. No column has got a value yet.
    Syntax(String),
    /// A value does not fit its column.
    Value(String),
}

impl LineFault {
    pub(super) fn in_column(column: &SourceColumn, why: &str) -> Self {
        Self::Value(format!("column {:?}: {why}", column.name))
    }
}

/// Parses rows of text, whether they come from a text file or from a SequenceFile.
pub(crate) struct LineParser {
    record: Record,
    fields: FieldParsers,
    charset: Charset,
    other: Option<SerdeParser>,
}

/// The state of the parsers for LazySimpleSerDe, OpenCSVSerde and JsonSerDe.
struct FieldParsers {
    /// The properties for fields that are no record of LazySimpleSerDe: no escapes.
    plain: TextFormat,
    described: Vec<SourceColumn>,
    starts: Vec<(usize, usize)>,
    csv: CsvFields,
    json: JsonRules,
    keys: ColumnKeys,
}

impl LineParser {
    pub(crate) fn new(columns: &[SourceColumn], record: Record) -> Result<Self, TextError> {
        let (version, timestamps) = match &record {
            Record::JsonLines(format) => (format.hive_version, format.timestamps.clone()),
            _ => (HiveVersion::Any, None),
        };
        let other =
            if let Record::Lines(format) = &record { Some(SerdeParser::new(format, columns.len())) } else { None };
        let fields = FieldParsers {
            described: columns.to_vec(),
            plain: TextFormat::default(),
            starts: Vec::new(),
            csv: CsvFields::default(),
            json: JsonRules::new(version, timestamps),
            keys: ColumnKeys::new(columns, version),
        };
        Ok(Self {
            fields,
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
        let row = line.as_deref().map_or(row, str::as_bytes);
        let line = line.as_deref().unwrap_or_default();
        let parsed = match &self.record {
            Record::Delimited(format) => self.fields.push_delimited(row, line, format, batch),
            Record::OpenCsv(format) => self.fields.push_open_csv(row, format, batch),
            Record::JsonLines(format) => self.fields.push_json(line, format, batch),
            Record::Lines(_) => {
                self.other.as_mut().expect("it is made for such a record").push(line, &self.fields.described, batch)
            }
        };
        match parsed {
            Ok(Parsed::Row { fields, used }) => {
                batch.account.lines.used += 1;
                batch.account.fields.found += fields as u64;
                batch.account.fields.used += used as u64;
                batch.end_line(is_faulty);
                return Ok(true);
            }
            Ok(Parsed::Blank) => batch.account.lines.empty += 1,
            Ok(Parsed::Skipped(why)) => batch.account.skip_line(why, row),
            Err(LineFault::Syntax(why)) => return Err(TextError::Malformed { line: number, why }),
            Err(LineFault::Value(why)) => return Err(TextError::Invalid { line: number, why }),
        }
        Ok(false)
    }
}

impl FieldParsers {
    /// `line` is the decoded `row` if the format has a long delimiter.
    fn push_delimited(
        &mut self,
        row: &[u8],
        line: &str,
        format: &TextFormat,
        batch: &mut BatchBuilder,
    ) -> Result<Parsed, LineFault> {
        let most = self.described.len();
        let joined;
        let (row, separator, escape) = if let Some(delimiter) = &format.delimiter {
            joined = fields::split_long(line, delimiter, most, format.version(), &mut self.starts);
            (joined.as_bytes(), 1, None)
        } else {
            split(row, format.separators[0], format.escape, most, format.last_column_takes_rest, &mut self.starts);
            (row, format.separators[0], format.escape)
        };
        if let Some(check) = batch.account.field_check.as_mut().filter(|_| !row.is_empty()) {
            let mut found = fields::count(row, separator, escape);
            // Separators are harmless in a last column that takes the rest, unless they can push a masked value into it.
            if !check.has_clear_after && self.starts.last().is_some_and(|(_, end)| *end == row.len()) {
                found = self.starts.len();
            }
            let ends_empty = fields::surplus(row, &self.starts, separator, escape).all(<[u8]>::is_empty);
            check.line(found, most, ends_empty && row.ends_with(&[separator])).map_err(LineFault::Syntax)?;
            for ((start, end), described) in self.starts.iter().zip(&self.described) {
                check.nested(&row[*start..*end], &described.data_type, 1, format).map_err(LineFault::Syntax)?;
            }
        }
        for (index, described) in self.described.iter().enumerate() {
            let (column, tally) = batch.column(index);
            let field = self.starts.get(index).map(|(start, end)| &row[*start..*end]);
            column.push(field, 1, format, tally).map_err(|unfit| LineFault::in_column(described, &unfit.0))?;
        }
        let used = self.starts.len();
        let mut fields = used;
        for field in fields::surplus(row, &self.starts, separator, escape) {
            fields += 1;
            batch.account.skip_field(field.is_empty() || field == format.null_text.as_bytes());
        }
        Ok(Parsed::Row { fields, used })
    }

    fn push_open_csv(
        &mut self,
        row: &[u8],
        format: &OpenCsvFormat,
        batch: &mut BatchBuilder,
    ) -> Result<Parsed, LineFault> {
        self.csv.cut(row, format);
        let fields = self.csv.len() + usize::from(self.csv.left_open().is_some());
        let ends_empty = self.csv.get(fields.saturating_sub(1)).is_some_and(<[u8]>::is_empty);
        batch.account.check_fields(fields, self.described.len(), ends_empty).map_err(LineFault::Syntax)?;
        let texts = self.csv.texts();
        for (index, described) in self.described.iter().enumerate() {
            let (column, tally) = batch.column(index);
            if texts(index).is_some_and(|text| column.push_text(text, tally)) {
                continue;
            }
            tally.nulled += u64::from(self.csv.left_open() == Some(index));
            let pushed = column.push_value(self.csv.get(index), 1, &self.plain, tally);
            pushed.map_err(|unfit| LineFault::in_column(described, &unfit.0))?;
        }
        for index in self.described.len()..fields {
            batch.account.skip_field(self.csv.get(index).is_some_and(<[u8]>::is_empty));
        }
        batch.account.omit(Skipped::EscapeCharacter, self.csv.dropped_escapes());
        Ok(Parsed::Row { fields, used: fields.min(self.described.len()) })
    }

    fn push_json(
        &mut self,
        line: &str,
        format: &JsonLinesFormat,
        batch: &mut BatchBuilder,
    ) -> Result<Parsed, LineFault> {
        let (members, rest) = match line {
            "" if format.null_empty_lines => (Vec::new(), ""),
            "" => return Err(LineFault::Syntax(BLANK_JSON_LINE.to_owned())),
            line => tree::check_size(line).and_then(|()| tree::parse_first(line)).map_err(LineFault::Syntax)?,
        };
        let positions = self.keys.members_of_columns(&members);
        let mut taken = TakenKeys::none_of(members.len());
        for (index, described) in self.described.iter().enumerate() {
            let (column, tally) = batch.column(index);
            let data_type = &described.data_type;
            let pushed = match positions {
                Some(positions) => {
                    let value = positions[index].map(|position| &members[position].1);
                    self.json.push(column, value, data_type, tally).map(|()| positions[index])
                }
                None => {
                    let place = Place { name: &described.name, position: index };
                    self.json.push_member(column, Some(&members), place, data_type, tally)
                }
            };
            taken.mark(pushed.map_err(|why| LineFault::in_column(described, &why))?);
        }
        batch.account.omit(Skipped::FurtherRecord, records_in(rest));
        Ok(Parsed::Row { fields: members.len(), used: batch.account.skip_keys(&members, &taken) })
    }
}
