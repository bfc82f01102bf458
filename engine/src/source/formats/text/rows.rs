//! The lines of a text file that are rows: without its header and footer, in UTF-8.
//!
//! In: a stream, what to skip, an encoding. Out: rows with their lines' numbers. Holds: the last lines, where some are skipped.

use std::borrow::Cow;
use std::collections::VecDeque;
use std::io::Read;

use skein_model::inspection::TextEncoding;

use super::TextError;
use super::lines::Lines;

/// Bytes 128 to 159 of Windows' code page 1252; five of them stand for nothing.
const WINDOWS_1252: [char; 32] = [
    '€', '\u{fffd}', '‚', 'ƒ', '„', '…', '†', '‡', 'ˆ', '‰', 'Š', '‹', 'Œ', '\u{fffd}', 'Ž', '\u{fffd}', '\u{fffd}',
    '‘', '’', '“', '”', '•', '–', '—', '˜', '™', 'š', '›', 'œ', '\u{fffd}', 'ž', 'Ÿ',
];

/// Gives a file's rows.
pub(super) struct Rows<R> {
    lines: Lines<R>,
    encoding: TextEncoding,
    header: u32,
    footer: usize,
    /// Lines that may yet turn out to be the footer.
    held: VecDeque<Vec<u8>>,
    /// The row that was taken from them last.
    row: Vec<u8>,
}

/// A row: its line's number, from 1, and its text.
type Row<'a> = (u64, Cow<'a, [u8]>);

impl<R: Read> Rows<R> {
    /// Rows of `stream`, whose first `header` and last `footer` lines are none.
    pub(super) fn new(stream: R, header: u32, footer: u32, encoding: TextEncoding) -> Self {
        let lines = Lines::new(stream);
        let footer = usize::try_from(footer).expect("32 bits fit");
        Self { lines, encoding, header, footer, held: VecDeque::new(), row: Vec::new() }
    }

    /// The next row; `None` at the end.
    #[inline]
    pub(super) fn next_row(&mut self) -> Result<Option<Row<'_>>, TextError> {
        while self.header > 0 {
            if self.lines.next_line()?.is_none() {
                return Ok(None);
            }
            self.header -= 1;
        }
        let encoding = self.encoding;
        if self.footer == 0 {
            let number = self.lines.number() + 1;
            return Ok(self.lines.next_line()?.map(|line| (number, decoded(line, encoding))));
        }
        while self.held.len() <= self.footer {
            match self.lines.next_line()? {
                Some(line) => self.held.push_back(line.to_vec()),
                None => return Ok(None),
            }
        }
        self.row = self.held.pop_front().expect("more lines are held than the footer has");
        let number = self.lines.number() - self.held.len() as u64;
        Ok(Some((number, decoded(&self.row, encoding))))
    }
}

/// `line` in UTF-8. Bytes that are no characters of the encoding become the replacement character, as in Java.
#[inline]
pub(crate) fn decoded(line: &[u8], encoding: TextEncoding) -> Cow<'_, [u8]> {
    if encoding == TextEncoding::Utf8 || line.is_ascii() {
        return Cow::Borrowed(line);
    }
    let character = |byte: &u8| match (encoding, byte) {
        (TextEncoding::Ascii, 0x80..) => '\u{fffd}',
        (TextEncoding::Windows1252, 0x80..=0x9f) => WINDOWS_1252[usize::from(byte - 0x80)],
        _ => char::from(*byte),
    };
    Cow::Owned(line.iter().map(character).collect::<String>().into_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rows(text: &[u8], header: u32, footer: u32, encoding: TextEncoding) -> Vec<(u64, String)> {
        let mut rows = Rows::new(text, header, footer, encoding);
        let mut all = Vec::new();
        while let Some((number, row)) = rows.next_row().unwrap() {
            all.push((number, String::from_utf8(row.into_owned()).unwrap()));
        }
        all
    }

    #[test]
    fn headers_and_footers_are_no_rows() {
        let texts =
            |header, footer| -> Vec<(u64, String)> { rows(b"h\n1\n2\nf\n", header, footer, TextEncoding::Utf8) };
        assert_eq!(texts(1, 1), [(2, "1".to_owned()), (3, "2".to_owned())]);
        assert_eq!(texts(0, 3), [(1, "h".to_owned())]);
        assert_eq!(texts(2, 2), []);
        assert_eq!(texts(9, 0), []);
        assert_eq!(texts(0, 9), []);
    }

    #[test]
    fn other_encodings_become_utf8() {
        let read = |encoding| rows(b"a\xe9\x80\x81", 0, 0, encoding).remove(0).1;
        assert_eq!(read(TextEncoding::Latin1), "aé\u{80}\u{81}");
        assert_eq!(read(TextEncoding::Windows1252), "aé€\u{fffd}");
        assert_eq!(read(TextEncoding::Ascii), "a\u{fffd}\u{fffd}\u{fffd}");
    }
}
