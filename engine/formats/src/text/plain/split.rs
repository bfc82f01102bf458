//! Surveys a large file in pieces that do not depend on each other.
//!
//! A line break in CSV may be within quotes, so each border is a guess. The survey proves it: the first piece begins with a row,
//! and a piece that begins with a row and parses to its end has closed its quotes, so the next one begins with a row too. If any
//! piece fails, the file is not split, and one pass over it decides whether it is valid.

use std::io;
use std::ops::Range;

use skein_engine_storage::files::Opened;
use skein_engine_storage::threads::map_on_threads;
use skein_model::source::{PlainFormat, even_borders};

use super::decoded::encoding;
use super::detection::has_header_like_rows;
use super::survey::{BadLines, detect_named, read_head};
use super::{FileSurvey, PlainSettings, SurveyError, open, survey};
use crate::text::pieces::line_start;
use crate::text::{TextError, TextPiece, is_seekable};

/// The surveys of so many pieces for each thread are held at once.
const PIECES_PER_THREAD: usize = 2;

/// A file of CSV or JSON lines that is to be surveyed.
pub struct TextFile<'a> {
    /// Its bytes.
    pub file: &'a Opened,
    /// Its name, whose ending may tell its syntax.
    pub name: &'a str,
    /// The table's settings.
    pub settings: &'a PlainSettings,
    /// The approximate size of its pieces.
    pub piece_bytes: u64,
    /// How many pieces may be read at once.
    pub threads: usize,
}

impl TextFile<'_> {
    /// Reads up to `most_rows` in one pass.
    pub fn survey_unsplit(&self, most_rows: u64) -> Result<FileSurvey, SurveyError> {
        survey(&|| open(self.file, self.name), self.name, self.settings, most_rows)
    }

    /// Reads all rows, in pieces if the file is large and allows it.
    pub fn survey(&self) -> Result<FileSurvey, SurveyError> {
        match even_borders(self.file.length(), self.piece_bytes).len() {
            0 => self.survey_unsplit(u64::MAX),
            borders => self.conclude(self.survey_pieces(0..borders + 1).map_err(TextError::Io)?),
        }
    }

    /// The survey of the file, given that of all its pieces, or `None` if one of them has failed.
    pub fn conclude(&self, pieces: Option<FileSurvey>) -> Result<FileSurvey, SurveyError> {
        // A file of one row has remarks of its own.
        match pieces.filter(|found| found.rows > 1) {
            Some(found) if found.rivals(self.settings)?.is_empty() => Ok(found),
            _ => self.survey_unsplit(u64::MAX),
        }
    }

    /// Reads the pieces with these numbers. `None` if they show that the file cannot be split.
    pub fn survey_pieces(&self, numbers: Range<usize>) -> io::Result<Option<FileSurvey>> {
        match self.try_pieces(numbers) {
            Err(SurveyError::Text(TextError::Io(error))) => Err(error),
            // A wrong border causes such errors too. The pass over the whole file reports the real ones.
            Err(_) => Ok(None),
            Ok(found) => Ok(found),
        }
    }

    fn try_pieces(&self, numbers: Range<usize>) -> Result<Option<FileSurvey>, SurveyError> {
        if !is_seekable(self.file, self.name).map_err(TextError::Io)? {
            return Ok(None);
        }
        let mut all = self.without_rows()?;
        let format = all.format.clone();
        // A piece that ends with an escaped line break would look complete.
        let escapes_line_breaks =
            format.csv.as_ref().is_some_and(|csv| csv.quoting.quote.is_none() && csv.quoting.escape.is_some());
        if escapes_line_breaks || !encoding(&format.encoding)?.is_ascii_compatible() {
            return Ok(None);
        }
        let borders = even_borders(self.file.length(), self.piece_bytes);
        let end_of = |piece: usize| match borders.get(piece) {
            Some(offset) => self.likely_row_start(*offset, &format).map_err(TextError::Io),
            None => Ok(self.file.length()),
        };
        let mut start = numbers.start.checked_sub(1).map_or(Ok(0), end_of)?;
        let numbers: Vec<usize> = numbers.collect();
        for numbers in numbers.chunks(self.threads * PIECES_PER_THREAD) {
            let mut pieces = Vec::new();
            for number in numbers {
                let end = end_of(*number)?;
                // JSON without line breaks has nowhere to be split.
                if format.csv.is_none() && *number == 0 && end == self.file.length() {
                    return Ok(None);
                }
                pieces.push(start..end);
                start = end;
            }
            for piece in map_on_threads(self.threads, &pieces, |bytes| self.survey_piece(bytes.clone(), &format)) {
                let Some(longer) = piece?.and_then(|piece| all.followed_by(piece)) else { return Ok(None) };
                all = longer;
            }
        }
        Ok(Some(all))
    }

    /// The format, as far as the file's beginning shows it.
    fn without_rows(&self) -> Result<FileSurvey, SurveyError> {
        let head = read_head(&mut self.file.from(0)).map_err(TextError::Io)?;
        let format = detect_named(&head, self.name, self.settings)?;
        Ok(FileSurvey { has_header_like_rows: has_header_like_rows(&head, &format)?, ..FileSurvey::new(format) })
    }

    fn survey_piece(&self, bytes: Range<u64>, format: &PlainFormat) -> Result<Option<FileSurvey>, SurveyError> {
        if bytes.end < bytes.start {
            return Ok(None);
        }
        let piece = TextPiece::new(self.file.clone(), bytes.clone()).map_err(TextError::Io)?;
        let mut found = FileSurvey::new(format.clone());
        if piece.is_first {
            found.read(piece.stream(), None, self.settings, BadLines::Fail, u64::MAX)?;
        } else {
            found.read(Box::new(self.file.from(0)), Some(piece.stream()), self.settings, BadLines::Fail, u64::MAX)?;
        }
        found.pieces.push((bytes.end, found.rows));
        let may_cut_header = piece.is_first && found.rows == 0;
        // With a single column a blank line is a row, which a piece without a header cannot know at its start.
        let may_skip_nulls = format.csv.as_ref().is_some_and(|csv| !csv.header) && found.fields.names().len() == 1;
        // Only the bytes of the whole file tell whether it is UTF-8.
        Ok((!may_cut_header && !may_skip_nulls && !found.is_garbled_utf8).then_some(found))
    }

    /// The start of a line at or after `offset` that is probably not within quotes.
    fn likely_row_start(&self, offset: u64, format: &PlainFormat) -> io::Result<u64> {
        let start = line_start(self.file, offset)?;
        let Some(dialect) = format.csv.as_ref().filter(|dialect| dialect.quoting.quote == Some(b'"')) else {
            return Ok(start);
        };
        let text = read_head(&mut self.file.from(start))?;
        let is_rest = start + text.len() as u64 == self.file.length();
        let row_end = |is_quoted| first_row_end(&text, dialect.separator, is_quoted, is_rest);
        match (row_end(false), row_end(true)) {
            (None, Some(length)) => line_start(self.file, start + length as u64),
            _ => Ok(start),
        }
    }
}

/// The end of the first row, if `text` begins within quotes or not. `None` if its quotes contradict that assumption.
/// It `is_rest` if it reaches the end of its file.
fn first_row_end(text: &[u8], separator: u8, mut is_quoted: bool, is_rest: bool) -> Option<usize> {
    let mut end = None;
    for at in memchr::memchr3_iter(b'"', b'\n', b'\r', text) {
        if text[at] == b'"' {
            let outside = if is_quoted { text.get(at + 1) } else { text[..at].last() };
            if outside.is_some_and(|byte| ![separator, b'"', b'\n', b'\r'].contains(byte)) {
                return None;
            }
            is_quoted = !is_quoted;
        } else if !is_quoted {
            end.get_or_insert(at + 1);
        }
    }
    if is_rest { (!is_quoted).then(|| end.unwrap_or(text.len())) } else { end }
}
