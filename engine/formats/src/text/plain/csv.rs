//! Cuts text into the rows and fields of RFC 4180.

use std::ops::Range;

use csv_core::{ReadFieldResult, Reader, ReaderBuilder};
use skein_model::source::CsvDialect;

use super::decoded::{DecodedText, line_breaks};
use super::invalid;
use crate::text::TextError;
use crate::text::fields::near;
use crate::text::lines::MAX_FIELDS;

pub(super) struct CsvRows {
    dialect: CsvDialect,
    parser: Reader,
    /// The parser's output.
    unquoted: Vec<u8>,
    /// The current row's text, which `fields` point into.
    row: String,
    fields: Vec<CsvField>,
    /// The number of fields that every row must have; 0 until it is known.
    width: usize,
}

struct CsvField {
    range: Range<usize>,
    is_quoted: bool,
}

/// The header's names. A column without one, such as the index of pandas, is named by its position.
pub(super) fn column_names(header: &[String]) -> Vec<String> {
    let name = |(name, number): (&String, usize)| match name.trim() {
        "" => format!("column_{number}"),
        name => name.to_owned(),
    };
    header.iter().zip(1..).map(name).collect()
}

impl CsvRows {
    pub(super) fn new(dialect: &CsvDialect) -> Self {
        Self {
            dialect: dialect.clone(),
            parser: ReaderBuilder::new().delimiter(dialect.separator).build(),
            unquoted: Vec::new(),
            row: String::new(),
            fields: Vec::new(),
            width: 0,
        }
    }

    pub(super) fn expect_fields(&mut self, width: usize) {
        self.width = width;
    }

    pub(super) fn decimal_mark(&self) -> u8 {
        if self.dialect.decimal_comma { b',' } else { b'.' }
    }

    /// Reads the first row; no fields if there is none.
    pub(super) fn header(&mut self, text: &mut DecodedText) -> Result<Vec<String>, TextError> {
        self.next_row(text)?;
        Ok(self.texts().map(str::to_owned).collect())
    }

    /// The fields of the current row.
    pub(super) fn texts(&self) -> impl ExactSizeIterator<Item = &str> {
        self.fields.iter().map(|field| &self.row[field.range.clone()])
    }

    /// A field of the current row; `None` for null.
    #[inline(always)]
    pub(super) fn value(&self, position: usize) -> Option<&str> {
        let field = &self.fields[position];
        let text = &self.row[field.range.clone()];
        let is_null = !field.is_quoted && (text.is_empty() || text == self.dialect.null_text);
        (!is_null).then_some(text)
    }

    /// Moves to the next row, and returns the number of its first line; `None` at the end.
    pub(super) fn next_row(&mut self, text: &mut DecodedText) -> Result<Option<u64>, TextError> {
        while let Some(length) = text.line_length()? {
            let number = text.line();
            let line = &text.unread()[..length];
            // With a single column, writers put a blank line for null.
            if self.width != 1 && line.bytes().all(|byte| byte == b' ') {
                text.take(length, 1);
                continue;
            }
            if self.split(line) {
                text.take(length, 1);
            } else {
                self.take_quoted(text)?;
            }
            if self.width == 0 {
                self.width = self.fields.len();
            }
            if self.fields.len() != self.width {
                return Err(invalid(number, self.wrong_width()));
            }
            return Ok(Some(number));
        }
        Ok(None)
    }

    fn wrong_width(&self) -> String {
        format!(
            "the number of its fields is {}, and that of the columns {} (separator {:?}). A value with the separator needs quotes, \
             lines above the header need `skip_lines`, and a footer must be removed",
            self.fields.len(),
            self.width,
            char::from(self.dialect.separator)
        )
    }

    /// Makes `line` the current row, if its quotes only enclose whole fields. Other rows need the parser, which is much slower.
    fn split(&mut self, line: &str) -> bool {
        let bytes = line.as_bytes();
        let separator = self.dialect.separator;
        self.fields.clear();
        let mut at = 0;
        loop {
            let is_quoted = matches!(bytes.get(at), Some(b'"'));
            let start = at + usize::from(is_quoted);
            let closing = if is_quoted { b'"' } else { separator };
            let end = near(bytes, start, closing, closing);
            self.fields.push(CsvField { range: start..end, is_quoted });
            at = end + usize::from(is_quoted);
            if at == bytes.len() {
                line.clone_into(&mut self.row);
                return true;
            }
            if at > bytes.len() || bytes[at] != separator || self.fields.len() >= MAX_FIELDS {
                return false;
            }
            at += 1;
        }
    }

    fn take_quoted(&mut self, text: &mut DecodedText) -> Result<(), TextError> {
        loop {
            let (length, malformed) = self.parse(text.unread());
            if self.fields.len() > MAX_FIELDS {
                return Err(invalid(text.line(), format!("it has more than {MAX_FIELDS} fields")));
            }
            if length + 1 >= text.unread().len() && text.extend()? {
                continue;
            }
            text.check_length(length)?;
            if malformed {
                let why = format!(
                    "field {} has a quote that is not closed, or text behind the closing one. A quote within quotes is written twice, \
                     not with a backslash",
                    self.fields.len() + 1
                );
                return Err(invalid(text.line(), why));
            }
            text.take(length, 1 + line_breaks(self.row.as_bytes()));
            return Ok(());
        }
    }

    /// Parses the row that `text` begins with. Returns how far it got, and whether it stopped at a malformed field.
    fn parse(&mut self, text: &str) -> (usize, bool) {
        self.row.clear();
        self.fields.clear();
        self.unquoted.resize(self.unquoted.len().max(text.len()), 0);
        let separator = self.dialect.separator;
        let mut at = 0;
        loop {
            let rest = &text[at..];
            let start = self.row.len();
            let is_quoted = rest.starts_with('"');
            if is_quoted {
                self.parser.reset();
                let (result, read, written) = self.parser.read_field(rest.as_bytes(), &mut self.unquoted);
                let length = read - usize::from(matches!(result, ReadFieldResult::Field { .. }));
                let value = std::str::from_utf8(&self.unquoted[..written]).expect("only ASCII quotes were removed");
                at += length;
                // The parser repairs bad quotes in silence. Quoting a good value again gives what was read.
                let quotes = value.bytes().filter(|byte| *byte == b'"').count();
                if length != written + quotes + 2 || !rest[..length].ends_with('"') {
                    return (at, true);
                }
                self.row.push_str(value);
            } else {
                let is_end = |byte| byte == separator || byte == b'\n' || byte == b'\r';
                let length = rest.bytes().position(is_end).unwrap_or(rest.len());
                self.row.push_str(&rest[..length]);
                at += length;
            }
            self.fields.push(CsvField { range: start..self.row.len(), is_quoted });
            if text.as_bytes().get(at) != Some(&separator) || self.fields.len() > MAX_FIELDS {
                return (at, false);
            }
            at += 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::{PlainSettings, detect};
    use super::*;

    #[test]
    fn a_line_that_is_split_without_the_parser_has_the_parsers_fields() {
        let format = detect(b"a,b\n1,2\n", &PlainSettings::default()).unwrap();
        let mut rows = CsvRows::new(&format.csv.unwrap());
        let values = |rows: &CsvRows| -> Vec<Option<String>> {
            (0..rows.fields.len()).map(|position| rows.value(position).map(str::to_owned)).collect()
        };
        assert!(rows.split(r#""a,b",,"",5" disk"#));
        for number in 0..1_usize << 16 {
            let line: String = (0..8).map(|place| ["", "é", ",", "\""][(number >> (2 * place)) & 3]).collect();
            if rows.split(&line) {
                let split = values(&rows);
                assert_eq!(rows.parse(&line), (line.len(), false), "{line}");
                assert_eq!(values(&rows), split, "{line}");
            }
        }
    }

    #[test]
    fn a_line_of_separators_is_refused_before_all_its_fields_are_kept() {
        let format = detect(b"a,b\n1,2\n", &PlainSettings::default()).unwrap();
        let line = std::io::Cursor::new(",".repeat(5 * MAX_FIELDS));
        let mut text = DecodedText::new(Box::new(line), &format).unwrap();
        let mut rows = CsvRows::new(&format.csv.unwrap());
        let error = rows.next_row(&mut text).unwrap_err().to_string();
        assert_eq!(error, "line 1: it has more than 100000 fields");
        assert_eq!(rows.fields.len(), MAX_FIELDS + 1);
    }

    #[test]
    fn a_row_that_ends_beyond_the_limit_is_refused() {
        use std::io::Read;

        use crate::text::lines::MAX_LINE_BYTES;

        let format = detect(b"a,b\n1,2\n", &PlainSettings::default()).unwrap();
        let line = std::io::repeat(b'x').take(MAX_LINE_BYTES as u64 + 1).chain(&b"\nnext\n"[..]);
        let mut text = DecodedText::new(Box::new(line), &format).unwrap();
        let error = CsvRows::new(&format.csv.unwrap()).next_row(&mut text).unwrap_err().to_string();
        assert!(error.contains("the row is longer than"), "{error}");
    }
}
