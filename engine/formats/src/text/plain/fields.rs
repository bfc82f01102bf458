//! Parses one row of CSV in any dialect. This is slower than the scanner of blocks, but it removes escapes and names faults.

use skein_model::source::{CsvDialect, Quoting};

use super::block::{CsvBlock, CsvField};
use super::decoded::line_breaks;
use crate::text::lines::MAX_FIELDS;

/// How far the parser has read.
pub(super) struct ParsedRow {
    /// Without the line break that ends the row.
    pub(super) length: usize,
    /// Whether it stopped at a quote that is not closed, or at text after a closing quote.
    pub(super) is_malformed: bool,
}

/// Fills `block` with the fields of the row that `text` begins with.
pub(super) fn parse_row(text: &str, dialect: &CsvDialect, block: &mut CsvBlock) -> ParsedRow {
    block.clear();
    let bytes = text.as_bytes();
    let is_end = |byte: u8| byte == dialect.separator || byte == b'\n' || byte == b'\r';
    let mut at = 0;
    loop {
        let start = block.text.len();
        let quote = dialect.quoting.quote.filter(|quote| bytes.get(at) == Some(quote));
        if let Some(quote) = quote {
            let Some(length) = push_quoted(&text[at + 1..], quote, dialect.quoting.escape, block) else {
                return ParsedRow { length: text.len(), is_malformed: true };
            };
            at += 1 + length;
            if bytes.get(at).is_some_and(|byte| !is_end(*byte)) {
                return ParsedRow { length: at, is_malformed: true };
            }
        } else {
            at += push_unquoted(&text[at..], is_end, dialect.quoting, &mut block.text);
        }
        block.fields.push(CsvField::new(start..block.text.len(), quote.is_some()));
        if bytes.get(at) != Some(&dialect.separator) || block.fields.len() > MAX_FIELDS {
            return ParsedRow { length: at, is_malformed: false };
        }
        at += 1;
    }
}

/// Appends the value that ends at the closing quote. Returns its length in `text` with that quote; `None` if there is none.
fn push_quoted(text: &str, quote: u8, escape: Option<u8>, block: &mut CsvBlock) -> Option<usize> {
    let bytes = text.as_bytes();
    let escape = escape.unwrap_or(quote);
    let mut copied = 0;
    let mut at = 0;
    loop {
        at += memchr::memchr2(quote, escape, &bytes[at..])?;
        let next = bytes.get(at + 1).copied();
        if bytes[at] == escape && (next == Some(quote) || next == Some(escape)) {
            block.text.push_str(&text[copied..at]);
            block.has_doubled_quotes |= escape == quote;
            copied = at + 1;
            at += 2;
        } else if bytes[at] == quote {
            block.text.push_str(&text[copied..at]);
            return Some(at + 1);
        } else {
            at += 1;
        }
    }
}

/// Appends the value that ends before the next separator or line break, and returns its length in `text`.
fn push_unquoted(text: &str, is_end: impl Fn(u8) -> bool, quoting: Quoting, value: &mut String) -> usize {
    let bytes = text.as_bytes();
    let escape = if quoting.quote.is_none() { quoting.escape } else { None };
    let mut copied = 0;
    let mut at = 0;
    while at < bytes.len() && !is_end(bytes[at]) {
        if Some(bytes[at]) == escape && bytes.get(at + 1).is_some_and(|next| is_end(*next) || Some(*next) == escape) {
            value.push_str(&text[copied..at]);
            copied = at + 1;
            at += 1;
        }
        at += 1;
    }
    value.push_str(&text[copied..at]);
    at
}

/// The number of lines of the malformed row that `text` begins with. Lines within one of its quoted values must not pass for rows.
///
/// In `2,"Lyon⏎3,Graz⏎4,"Bari"`, the second quote stands where a field begins, so the first was never closed, and the row has one
/// line. In `2,"a⏎7,8⏎b"c`, it closes a value, and the row has three.
pub(super) fn lines_of_malformed_row(text: &[u8], dialect: &CsvDialect) -> u64 {
    let Some(quote) = dialect.quoting.quote else { return 1 };
    let escape = dialect.quoting.escape.unwrap_or(quote);
    let is_end = |byte: u8| byte == dialect.separator || byte == b'\n' || byte == b'\r';
    let mut opened: Option<usize> = None;
    let mut at = 0;
    while let Some(&byte) = text.get(at) {
        let begins_field = at == 0 || is_end(text[at - 1]);
        let next = text.get(at + 1).copied();
        match opened {
            None if byte == b'\n' || byte == b'\r' => break,
            None if byte == quote && begins_field => opened = Some(at),
            Some(start)
                if byte == quote && begins_field && line_breaks(&text[start..at]) > 0 && !next.is_some_and(is_end) =>
            {
                break;
            }
            Some(_) if byte == escape && (next == Some(quote) || next == Some(escape)) => at += 1,
            Some(_) if byte == quote => opened = None,
            _ => {}
        }
        at += 1;
    }
    1 + line_breaks(&text[..opened.unwrap_or(at.min(text.len()))])
}
