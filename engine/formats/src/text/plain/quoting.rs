//! Finds out how a CSV file quotes its values, and notices files that can be read in two ways.
//!
//! A file is read by RFC 4180 if it can be, and otherwise by the first other [`Quoting`] that fits all of it. A reading that
//! succeeds can still be wrong. These lines are one row by RFC 4180, and three rows for a writer that never quotes:
//!
//! ```text
//! 1,"Night train
//! 2,Harbour
//! 3,Remix 12"
//! ```
//!
//! So the survey collects [`QuoteSigns`], tries the rival reading that they point to, and asks if that one fits too.

use serde::{Deserialize, Serialize};
use skein_model::source::{CsvDialect, Quoting};

use super::csv::CsvRows;

/// Facts about the quoted values of a file.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub struct QuoteSigns {
    /// A name in the header is enclosed in quotes.
    quoted_header: bool,
    quoted_values: bool,
    /// A row spans lines, each of which has as many fields as the table has columns.
    even_lines: bool,
    /// A row spans lines, and one of them has another number of fields.
    uneven_lines: bool,
    doubled_quotes: bool,
    /// A value has two backslashes in a row.
    paired_backslashes: bool,
    /// A value has a single backslash before an ordinary character.
    lone_backslash: bool,
    /// A value has a single backslash before a quote, or at its end.
    backslash_before_quote: bool,
}

impl QuoteSigns {
    pub(super) fn add_header(&mut self, rows: &CsvRows) {
        let is_quoted = rows.block().fields.iter().any(|field| field.is_quoted);
        self.quoted_header = is_quoted || rows.texts(0).any(is_enclosed);
        self.add_block(rows);
        // The names are taken from this reading, so it cannot be changed afterwards.
        self.backslash_before_quote |= self.paired_backslashes;
    }

    pub(super) fn add_block(&mut self, rows: &CsvRows) {
        let block = rows.block();
        self.doubled_quotes |= block.has_doubled_quotes;
        // A single row may come from the parser, whose text has no quotes left.
        if let Some(quote) = rows.dialect().quoting.quote.filter(|_| !self.quoted_values)
            && (block.lines.len() == 1 || memchr::memchr(quote, block.text.as_bytes()).is_some())
        {
            self.quoted_values = block.fields.iter().any(|field| field.is_quoted);
        }
        if block.has_line_breaks && !self.uneven_lines {
            for row in 0..rows.lines().len() {
                self.add_lines(rows, row);
            }
        }
        if let Some(quote) = rows.dialect().quoting.quote
            && memchr::memchr(b'\\', block.text.as_bytes()).is_some()
        {
            for field in block.fields.iter().filter(|field| field.is_quoted) {
                self.add_backslashes(block.text[field.range()].as_bytes(), quote);
            }
        }
    }

    fn add_lines(&mut self, rows: &CsvRows, row: usize) {
        if !rows.texts(row).any(|text| text.contains(['\n', '\r'])) {
            return;
        }
        let separator = char::from(rows.dialect().separator);
        let joined = rows.texts(row).collect::<Vec<_>>().join(&separator.to_string());
        let is_row = |line: &str| {
            let fields = line.split(separator).count();
            line.trim().is_empty() || fields == rows.width() || fields < rows.width() && rows.dialect().pads_short_rows
        };
        if joined.split(['\n', '\r']).all(is_row) {
            self.even_lines = true;
        } else {
            self.uneven_lines = true;
        }
    }

    fn add_backslashes(&mut self, mut value: &[u8], quote: u8) {
        while let Some(at) = memchr::memchr(b'\\', value) {
            match value.get(at + 1) {
                Some(b'\\') => self.paired_backslashes = true,
                Some(next) if *next != quote => self.lone_backslash = true,
                _ => self.backslash_before_quote = true,
            }
            value = value.get(at + 2..).unwrap_or_default();
        }
    }

    pub(super) fn merge(&mut self, other: Self) {
        self.quoted_header |= other.quoted_header;
        self.quoted_values |= other.quoted_values;
        self.even_lines |= other.even_lines;
        self.uneven_lines |= other.uneven_lines;
        self.doubled_quotes |= other.doubled_quotes;
        self.paired_backslashes |= other.paired_backslashes;
        self.lone_backslash |= other.lone_backslash;
        self.backslash_before_quote |= other.backslash_before_quote;
    }

    /// The readings other than `quoting` that may give the file other rows.
    pub(super) fn rivals(self, quoting: Quoting) -> Vec<Quoting> {
        let mut rivals = Vec::new();
        if quoting.quote.is_some() && self.even_lines && !self.uneven_lines && !self.quoted_header {
            rivals.push(Quoting::NONE);
        }
        if quoting.escape.is_none() && self.backslash_before_quote {
            rivals.push(Quoting { escape: Some(b'\\'), ..quoting });
        }
        rivals
    }

    /// Whether a file has lost quotes around values, and nothing in it shows that its writer has added them.
    pub fn may_have_bare_quotes(self) -> bool {
        self.quoted_values && !(self.quoted_header || self.doubled_quotes || self.uneven_lines)
    }

    /// Whether a file that was read without an escape character shows that its writer has none.
    pub fn rules_out_escapes(self) -> bool {
        self.doubled_quotes || self.lone_backslash || self.backslash_before_quote
    }

    /// Whether such a file has the same rows with an escape character, but one backslash for each pair.
    pub fn may_escape_backslashes(self) -> bool {
        self.paired_backslashes && !self.rules_out_escapes()
    }
}

fn is_enclosed(field: &str) -> bool {
    let inside = field.strip_prefix('"').and_then(|rest| rest.strip_suffix('"'));
    inside.is_some_and(|inside| !inside.replace("\"\"", "").contains('"'))
}

/// The double quotes of a file that is read on the guess that they are ordinary characters.
#[derive(Default)]
pub(super) struct LiteralQuotes {
    enclosed: u64,
    /// Fields that begin with a quote, and are not enclosed.
    stray: u64,
    /// Whether something was seen that only a quoting writer makes: a quoted name, a doubled quote within quotes, or quotes
    /// around a separator.
    shows_quoting: bool,
    /// Whether the last row has a quote that is not closed.
    is_last_open: bool,
    /// Whether any row has one.
    has_open: bool,
    /// Whether the reading's own quote character encloses some field.
    has_other_quotes: bool,
}

impl LiteralQuotes {
    pub(super) fn after_header(header: &[String]) -> Self {
        Self { shows_quoting: header.iter().any(|name| is_enclosed(name)), ..Self::default() }
    }

    pub(super) fn add_block(&mut self, rows: &CsvRows) {
        self.has_other_quotes |= rows.block().fields.iter().any(|field| field.is_quoted);
        for row in 0..rows.lines().len() {
            self.is_last_open = false;
            for field in rows.texts(row) {
                self.shows_quoting |= self.is_last_open && field.ends_with('"');
                if is_enclosed(field) {
                    self.enclosed += 1;
                    self.shows_quoting |= field[1..field.len() - 1].contains('"');
                } else if let Some(rest) = field.strip_prefix('"') {
                    self.stray += 1;
                    self.is_last_open |= !rest.replace("\"\"", "").contains('"');
                }
            }
            self.has_open |= self.is_last_open;
        }
    }

    /// Whether the guess is plausible. It is not for a file of a writer that quotes, with a bad line or a missing end.
    pub(super) fn are_data(&self, dialect: &CsvDialect, ends_within_line: bool) -> bool {
        // Few writers of tab-separated files quote, so there a whole value in quotes says little.
        let has_tabs = dialect.separator == b'\t';
        let most_enclosed = if has_tabs { 10 * self.stray } else { self.stray };
        let is_cut_off = self.is_last_open && ends_within_line || self.has_open && !has_tabs;
        let is_quoted_otherwise = self.has_other_quotes || dialect.quoting.quote.is_none();
        is_quoted_otherwise && !self.shows_quoting && !is_cut_off && self.enclosed <= most_enclosed
    }
}
