//! Byte ranges of an uncompressed text file that begin and end between lines.

use std::io::{self, BufRead, BufReader, Read};
use std::ops::Range;

use skein_engine_storage::files::Opened;

use super::{Lines, TextError};
use crate::magic::{first_bytes, packing};

/// Whether the file called `name` can be read from the middle.
pub fn is_seekable(file: &Opened, name: &str) -> io::Result<bool> {
    Ok(matches!(packing(name, &first_bytes(file)?), Ok(None)))
}

/// The start of the first line at or after `offset`, or the end of the file.
pub(super) fn line_start(file: &Opened, offset: u64) -> io::Result<u64> {
    if offset == 0 || offset >= file.length() {
        return Ok(offset.min(file.length()));
    }
    let mut position = offset - 1;
    let mut stream = BufReader::new(file.from(position));
    loop {
        let bytes = stream.fill_buf()?;
        let found = memchr::memchr2(b'\n', b'\r', bytes);
        let is_return = found.is_some_and(|at| bytes[at] == b'\r');
        let length = found.map_or(bytes.len(), |at| at + 1);
        stream.consume(length);
        position += length as u64;
        if found.is_some() || length == 0 {
            return Ok(position + u64::from(is_return && stream.fill_buf()?.starts_with(b"\n")));
        }
    }
}

/// Whole lines of a file.
pub struct TextPiece {
    pub(super) file: Opened,
    bytes: Range<u64>,
    /// Only the first piece has the header and the byte order mark.
    pub(super) is_first: bool,
    /// Only the last piece has the footer.
    pub(super) is_last: bool,
}

impl TextPiece {
    /// The lines that begin within `bytes`. Both ends move by the same rule, so adjacent ranges share no line and miss none.
    pub fn new(file: Opened, bytes: Range<u64>) -> io::Result<Self> {
        Ok(Self {
            is_first: bytes.start == 0,
            is_last: bytes.end >= file.length(),
            bytes: line_start(&file, bytes.start)?..line_start(&file, bytes.end)?,
            file,
        })
    }

    pub(super) fn stream(&self) -> Box<dyn Read + Send> {
        Box::new(
            self.file
                .for_range(self.bytes.clone())
                .from(self.bytes.start)
                .take(self.bytes.end.saturating_sub(self.bytes.start)),
        )
    }

    /// Turns the line number of an error within the piece into that of the file. This reads all lines before the piece.
    pub fn locate(&self, mut error: TextError) -> TextError {
        if let TextError::Invalid { line, .. } | TextError::Malformed { line, .. } | TextError::LineTooLong { line } =
            &mut error
        {
            match self.lines_before() {
                Ok(lines) => *line += lines,
                Err(earlier) => return earlier,
            }
        }
        error
    }

    /// The number of the file's lines before the piece, which are all read for this.
    pub fn lines_before(&self) -> Result<u64, TextError> {
        let mut lines = Lines::new(self.file.from(0).take(self.bytes.start));
        while lines.next_line()?.is_some() {}
        Ok(lines.number())
    }
}
