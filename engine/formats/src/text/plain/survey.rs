//! Reads a file before it is planned, for its format, its columns and the kinds of their values.

use std::io::{self, Read};

use serde::{Deserialize, Serialize};
use skein_model::source::{CsvDialect, PlainFormat, Quoting, RuleInputs};

use super::bad_lines::{BadLineCounts, OtherWidths};
use super::block::BlockLimits;
use super::csv::{CsvRows, column_names};
use super::decoded::DecodedText;
use super::detection::{PlainSettings, detect};
use super::inference::{MAX_COLUMNS, RepeatedKey, SeenFields, SeenValues};
use super::json_records::JsonRecords;
use super::quoting::{LiteralQuotes, QuoteSigns};
use super::{invalid, json};
use crate::text::json::tree::Members;
use crate::text::{TextAccount, TextError};

pub(super) const HEAD_BYTES: u64 = 64 << 10;
const ENDS_WITH_TOTALS: &str = "seems to end with a row of totals, which is kept as a row";

/// Why a file cannot be planned.
#[derive(Debug, thiserror::Error)]
pub enum SurveyError {
    /// Nothing in it surely names columns.
    #[error("{0}")]
    Nameless(String),
    /// Its first row may be a header, data or a title.
    #[error("{0}")]
    FirstRow(String),
    /// Nothing names its encoding, and it is not UTF-8.
    #[error("line {line} is not UTF-8{}", if *.is_partly_utf8 { ", although the rest of the file is" } else { "" })]
    NotUtf8 {
        /// From 1.
        line: u64,
        /// Whether it also has characters beyond ASCII that are UTF-8, so that no encoding fits all of it.
        is_partly_utf8: bool,
    },
    /// It is UTF-8, and the settings name another encoding.
    #[error("its text is UTF-8, and would be garbled as {0}")]
    IsUtf8(String),
    /// Its first lines may be comments, or its header and rows.
    #[error("line {} begins with #, and may be a comment or a part of the table", .certain + 1)]
    Comments {
        /// The lines above that one.
        certain: u32,
        /// All lines up to the last that may be a comment.
        possible: u32,
    },
    /// Some of its lines cannot be parsed.
    #[error("{}; lines that cannot be parsed: {} of {}", .0.first, .0.bad, .0.bad + .0.good)]
    BadLines(BadLineCounts),
    /// It is valid with and without quoting.
    #[error(
        "it has {quoted_rows} rows if its quotes enclose values with line breaks, and {lines} rows if they are ordinary characters"
    )]
    Quotes {
        /// The rows with quoting.
        quoted_rows: u64,
        /// The rows without.
        lines: u64,
    },
    /// It is valid with and without quoting, and another file of its table is valid only without.
    #[error("its quotes may enclose values, but in other files of the table they are ordinary characters")]
    MixedQuotes,
    /// It is valid with and without an escape character.
    #[error(
        "the backslashes within its quotes may be escape characters, as Spark writes them, or a part of the values"
    )]
    Escapes,
    /// The file could not be read or parsed.
    #[error(transparent)]
    Text(#[from] TextError),
}

/// The fate of a line that cannot be parsed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum BadLines {
    Fail,
    Count,
}

/// The result of reading one file to its end, before its columns have types.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct FileSurvey {
    /// The settings that the file was read with.
    pub format: PlainFormat,
    /// The values of each field, summarised for the inference of types.
    pub fields: SeenFields,
    /// The number of data rows and bad lines, without a header.
    pub rows: u64,
    /// Whether `rows` may be wrong, because a file without a header does not show whether its blank lines are nulls.
    /// They are nulls if the table has a single column, which other files or a description decide.
    #[serde(default)]
    pub has_doubtful_blanks: bool,
    /// Whether the row that was taken for its header may be data, as far as its strings tell.
    #[serde(default)]
    pub has_header_like_rows: bool,
    /// Assumptions, as the ends of sentences about the file.
    pub remarks: Vec<String>,
    /// The offset of the end of each piece, and its rows. Empty if the file is not split.
    pub pieces: Vec<(u64, u64)>,
    /// Whether some JSON objects share a line.
    #[serde(default)]
    pub shares_lines: bool,
    /// Whether some JSON objects span lines, or are the elements of an array.
    #[serde(default)]
    pub is_beyond_lines: bool,
    /// The lines that cannot be parsed. Only a policy with `rejects` allows any.
    #[serde(default)]
    pub bad_lines: u64,
    /// The fields of its header.
    #[serde(default)]
    pub header: Vec<String>,
    /// The names that a repeated name of the header has become.
    #[serde(default)]
    pub renamed: Vec<String>,
    /// Whether it is UTF-8, and was read in another encoding.
    #[serde(default)]
    pub is_garbled_utf8: bool,
    /// Facts about its quoted values.
    #[serde(default)]
    pub signs: QuoteSigns,
    /// Whether its double quotes were taken for ordinary characters, although its writer seems to quote with them.
    #[serde(skip)]
    pub is_implausible: bool,
    /// The number and the fault of its first bad line.
    #[serde(skip)]
    pub(super) first_fault: Option<String>,
    #[serde(skip)]
    pub(super) other_widths: OtherWidths,
}

pub(super) fn read_head(stream: &mut impl Read) -> io::Result<Vec<u8>> {
    let mut head = Vec::new();
    stream.take(HEAD_BYTES).read_to_end(&mut head)?;
    Ok(head)
}

pub(super) fn detect_named(head: &[u8], name: &str, settings: &PlainSettings) -> Result<PlainFormat, SurveyError> {
    let is_json = settings.is_json.or(has_ending(name, &["json", "jsonl", "ndjson"]).then_some(true));
    detect(head, &PlainSettings { is_json, ..settings.clone() })
}

/// Whether the file's name has one of `endings`, also before that of a codec.
fn has_ending(path: &str, endings: &[&str]) -> bool {
    let name = path.rsplit('/').next().unwrap_or(path).to_lowercase();
    name.split('.').skip(1).any(|ending| endings.contains(&ending))
}

/// Whether a field looks like data, and not like the name of a column.
pub(super) fn is_value(field: &str) -> bool {
    let mut seen = SeenValues::default();
    seen.add_field(field.trim(), b'.', false);
    let is_code = field.contains(|c: char| c.is_ascii_digit()) && !field.contains(char::is_alphabetic);
    seen.is_typed() || is_code || field == "\\N"
}

/// Refuses a first row that looks like data or like a title. It ends in `line`.
fn check_header(header: &[String], line: u64) -> Result<(), SurveyError> {
    if let Some(position) = header.iter().position(|name| is_value(name)) {
        let why = format!("field {} of its first row looks like a value, not a name", position + 1);
        return Err(SurveyError::FirstRow(why));
    }
    if header.len() > 1 && header[1..].iter().all(String::is_empty) {
        return Err(SurveyError::FirstRow(format!(
            "its first row has at most one name; if it is a title, add --skip-lines {line} (a description's `skip_lines`)"
        )));
    }
    Ok(())
}

impl FileSurvey {
    pub(super) fn new(format: PlainFormat) -> Self {
        Self {
            format,
            fields: SeenFields::default(),
            rows: 0,
            has_doubtful_blanks: false,
            has_header_like_rows: false,
            remarks: Vec::new(),
            pieces: Vec::new(),
            shares_lines: false,
            is_beyond_lines: false,
            bad_lines: 0,
            header: Vec::new(),
            renamed: Vec::new(),
            signs: QuoteSigns::default(),
            is_garbled_utf8: false,
            is_implausible: false,
            first_fault: None,
            other_widths: OtherWidths::default(),
        }
    }

    /// Reads the file from its `start`. With a `later` piece, the rows are taken from there, and only the header from the start.
    pub(super) fn read(
        &mut self,
        start: Box<dyn Read + Send>,
        later: Option<Box<dyn Read + Send>>,
        settings: &PlainSettings,
        bad_lines: BadLines,
        most_rows: u64,
    ) -> Result<(), SurveyError> {
        let mut text = DecodedText::new(start, &self.format, &mut TextAccount::default())?;
        let mut later = later.map(|stream| DecodedText::continued(stream, &self.format)).transpose()?;
        let mut account = TextAccount::default();
        if bad_lines == BadLines::Count {
            account.set_bad_lines_aside();
        }
        let Some(dialect) = self.format.csv.clone() else {
            let text = later.as_mut().unwrap_or(&mut text);
            self.read_json(text, &settings.rules, &mut account, most_rows)?;
            self.is_garbled_utf8 = text.is_garbled_utf8() && !settings.keeps_old_reading;
            return Ok(());
        };
        let mut rows = self.read_header(&mut text, &dialect, settings)?;
        // A file is split only if its first piece has a row.
        let rows_for_totals = if later.is_some() { 1 } else { 2 };
        let text = later.as_mut().unwrap_or(&mut text);
        self.read_csv(text, &mut rows, settings, &mut account, most_rows)?;
        let is_total =
            |label: &str| matches!(label.to_lowercase().as_str(), "total" | "totals" | "grand total" | "sum");
        let last_row = rows.lines().len().checked_sub(1).filter(|_| self.rows >= rows_for_totals);
        let first_field = last_row.and_then(|row| rows.texts(row).find(|field| !field.is_empty()));
        self.remark_if(first_field.is_some_and(is_total), ENDS_WITH_TOTALS);
        self.other_widths = rows.other_widths;
        self.is_garbled_utf8 = text.is_garbled_utf8() && !settings.keeps_old_reading;
        Ok(())
    }

    /// The ways of quoting that the `settings` allow, and that may give the file other rows than it was read with.
    pub(super) fn rivals(&self, settings: &PlainSettings) -> Result<Vec<Quoting>, TextError> {
        let Some(dialect) = &self.format.csv else { return Ok(Vec::new()) };
        let allowed = settings.quotings()?;
        let mut rivals = self.signs.rivals(dialect.quoting);
        rivals.retain(|rival| allowed.contains(rival));
        Ok(rivals)
    }

    /// Adds the `next` pieces of the same file. `None` if one pass over both would have failed.
    pub fn followed_by(mut self, next: Self) -> Option<Self> {
        let have_rows = self.rows > 0 && next.rows > 0;
        if self.format.csv.is_some() && have_rows && self.fields.names() != next.fields.names() {
            return None;
        }
        if next.rows > 0 {
            self.remarks.retain(|remark| remark != ENDS_WITH_TOTALS);
        }
        for remark in &next.remarks {
            self.remark(remark);
        }
        self.fields.merge(next.fields);
        self.fields.settle_marks();
        self.rows += next.rows;
        self.has_doubtful_blanks |= next.has_doubtful_blanks;
        self.shares_lines |= next.shares_lines;
        self.is_beyond_lines |= next.is_beyond_lines;
        self.signs.merge(next.signs);
        self.header = next.header;
        if self.renamed.is_empty() {
            self.renamed = next.renamed;
        }
        self.pieces.extend(next.pieces);
        (self.fields.names().len() <= MAX_COLUMNS).then_some(self)
    }

    pub(super) fn remark(&mut self, remark: &str) {
        if !self.remarks.iter().any(|known| known == remark) {
            self.remarks.push(remark.to_owned());
        }
    }

    fn remark_if(&mut self, is_so: bool, remark: &str) {
        if is_so {
            self.remark(remark);
        }
    }

    fn count_bad_lines(&mut self, account: &mut TextAccount) {
        for line in account.take_bad_lines() {
            self.first_fault.get_or_insert_with(|| format!("line {}: {}", line.number, line.why));
            self.bad_lines += 1;
            self.rows += 1;
        }
    }

    fn limits(&self, most_rows: u64) -> BlockLimits {
        BlockLimits { rows: usize::try_from(most_rows - self.rows).unwrap_or(usize::MAX), bytes: usize::MAX }
    }

    fn read_json(
        &mut self,
        text: &mut DecodedText,
        rules: &RuleInputs,
        account: &mut TextAccount,
        most_rows: u64,
    ) -> Result<(), TextError> {
        let mut records = JsonRecords::new(self.format.allows_nan);
        let mut last_line = 0;
        let sets_bad_lines_aside = account.sets_bad_lines_aside();
        while self.rows < most_rows {
            let limits = self.limits(most_rows);
            let mut take = |line: u64, members: &Members<'_>| {
                self.shares_lines |= line == last_line;
                last_line = line;
                if sets_bad_lines_aside {
                    // The values of a rejected line must not decide the types of the other rows.
                    json::check_keys_differ(members).map_err(|why| TextError::Malformed { line, why })?;
                }
                let malformed = |RepeatedKey(key)| TextError::Malformed { line, why: json::repeated_key(&key) };
                if self.fields.add_object(members).map_err(malformed)? {
                    self.fields.add_member_spellings(members, rules.keeps_spellings);
                }
                if self.fields.names().len() > MAX_COLUMNS {
                    return Err(invalid(line, format!("the objects have more than {MAX_COLUMNS} different keys")));
                }
                Ok(())
            };
            match records.next(text, limits, account, &mut take)? {
                None => break,
                Some(0) => self.count_bad_lines(account),
                Some(rows) => self.rows += rows as u64,
            }
        }
        self.renamed = self.fields.suffixed_names();
        self.is_beyond_lines = records.is_beyond_lines;
        self.shares_lines &= !self.is_beyond_lines;
        self.remark_if(
            self.shares_lines,
            "has several objects in one line. Each is a row, although Hive and Spark show only the first",
        );
        Ok(())
    }

    pub(super) fn name_columns(&mut self, header: &[String], line: u64) -> Result<(), TextError> {
        if header.len() > MAX_COLUMNS {
            return Err(invalid(line, format!("it has more than {MAX_COLUMNS} fields")));
        }
        let table_names = self.format.csv.as_ref().map_or(&[][..], |dialect| &dialect.table_names);
        for (name, written) in column_names(header, table_names).into_iter().zip(header) {
            self.fields.position(&name);
            if !written.trim().is_empty() && name != written.trim() {
                self.renamed.push(name);
            }
        }
        Ok(())
    }

    /// Returns the reader of the rows.
    fn read_header(
        &mut self,
        text: &mut DecodedText,
        dialect: &CsvDialect,
        settings: &PlainSettings,
    ) -> Result<CsvRows, SurveyError> {
        let mut rows = CsvRows::new(dialect);
        if !self.fields.names().is_empty() {
            // An earlier pass has found the width that most rows have.
            rows.expect_fields(self.fields.names().len());
        }
        let header = if dialect.header { rows.next_row(text, &mut TextAccount::default())? } else { None };
        let Some(header) = header else { return Ok(rows) };
        if settings.header.is_none() {
            check_header(&header, text.line() - 1)?;
        }
        self.signs.add_header(&rows);
        self.name_columns(&header, text.line() - 1)?;
        // pandas and R leave the first column, their index, without a name.
        self.remark_if(
            header.iter().skip(1).any(|name| name.trim().is_empty()),
            "has columns without a name, which are called column_N; if its header has two rows, set `skip_lines`",
        );
        self.header = header;
        Ok(rows)
    }

    fn read_csv(
        &mut self,
        text: &mut DecodedText,
        rows: &mut CsvRows,
        settings: &PlainSettings,
        account: &mut TextAccount,
        most_rows: u64,
    ) -> Result<(), SurveyError> {
        let mark = rows.decimal_mark();
        let separator = rows.dialect().separator;
        let may_group = separator == b';' && settings.decimal_comma.is_none();
        let is_guessed = rows.dialect().quoting.quote != Some(b'"') && settings.quote.is_none();
        let mut literal_quotes = is_guessed.then(|| LiteralQuotes::after_header(&self.header));
        let may_widen = rows.dialect().pads_short_rows && !rows.dialect().header;
        let mut has_null_marks = false;
        while self.rows < most_rows {
            let Some(count) = rows.next_block(text, self.limits(most_rows), account)? else { break };
            if count == 0 {
                self.count_bad_lines(account);
                continue;
            }
            self.has_doubtful_blanks |= may_widen && rows.width() == 1;
            if self.fields.values.len() < rows.columns() {
                self.name_columns(&vec![String::new(); rows.columns()], rows.lines()[0])?;
            }
            for (row, line) in rows.lines().iter().enumerate() {
                if settings.header.is_none()
                    && self.header.len() > 1
                    && rows.texts(row).take(self.header.len()).eq(self.header.iter().map(String::as_str))
                {
                    let why = "it repeats the header; remove it, or add --header true (a description's `header`) to keep it as a row";
                    return Err(invalid(*line, why).into());
                }
            }
            for (position, seen) in self.fields.values.iter_mut().enumerate() {
                seen.add_column(rows.column(position), mark, may_group, settings.rules.keeps_spellings);
            }
            self.signs.add_block(rows);
            // A writer that quotes with `'` does so in most rows, so one row of each block is enough.
            let is_in_apostrophes = |text: &str| text.len() > 1 && text.starts_with('\'') && text.ends_with('\'');
            let has_apostrophes = count > 0 && settings.quote.is_none() && rows.texts(0).any(is_in_apostrophes);
            self.remark_if(
                has_apostrophes && rows.dialect().quoting.quote != Some(b'\''),
                "has values in single quotes, which are KEPT. If they are the file's quotes, set `quote` (`skein docs csv`)",
            );
            if let Some(quotes) = &mut literal_quotes {
                quotes.add_block(rows);
            }
            has_null_marks = has_null_marks || rows.has_null_marks();
            self.rows += count as u64;
        }
        self.has_doubtful_blanks |= !rows.dialect().header && rows.width() <= 1 && account.lines.empty > 0;
        if !rows.dialect().header
            && rows.has_skipped_spaces()
            && let [only] = &mut self.fields.values[..]
        {
            // A reader knows from the start that there is one column, and so takes such a line for a value.
            only.add_field(" ", mark, may_group);
        }
        self.fields.settle_marks();
        self.is_implausible =
            literal_quotes.is_some_and(|quotes| !quotes.are_data(rows.dialect(), text.ends_within_line()));
        self.remark_if(
            has_null_marks,
            r"has fields \N or \\N, which are kept as STRINGS. If they mean null, as in Snowflake's exports, set `null_text` (`skein docs exports`)",
        );
        Ok(())
    }

    /// Whether a name stands above numbers or times. An empty field or a word such as `n/a` there may be a missing value.
    pub fn has_evident_header(&self) -> bool {
        const MISSING: [&str; 10] = ["-", "?", "\\N", "na", "n/a", "#n/a", "nan", "null", "none", "unknown"];
        let unnamed = column_names(&vec![String::new(); self.fields.values.len()], &[]);
        let is_name = |index: usize| {
            let name = &self.fields.names()[index];
            *name != unnamed[index] && !MISSING.iter().any(|word| word.eq_ignore_ascii_case(name))
        };
        (0..unnamed.len()).any(|index| self.fields.values[index].is_typed() && is_name(index))
    }

    /// Names above numbers or times are a header. Above strings they may be data, and only the file's name speaks for a header.
    pub fn shows_header(&self, name: &str) -> bool {
        let columns = &self.fields.values;
        let is_evident = columns.len() > 1 && columns.iter().any(SeenValues::is_typed);
        is_evident || has_ending(name, &["csv", "tsv", "psv"])
    }
}
