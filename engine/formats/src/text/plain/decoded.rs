//! A window of valid UTF-8 over a stream in any encoding.

use std::io::{self, ErrorKind, Read};

use encoding_rs::{Decoder, DecoderResult, Encoding, UTF_8};
use skein_model::source::PlainFormat;

use super::invalid;
use crate::text::account::Skipped;
use crate::text::lines::MAX_LINE_BYTES;
use crate::text::{TextAccount, TextError};

const READ_BYTES: usize = 1 << 17;

pub(super) struct DecodedText {
    stream: Box<dyn Read + Send>,
    decoder: Decoder,
    bytes: Vec<u8>,
    window: String,
    /// Where the unread text begins in the window.
    start: usize,
    /// Bytes of text before the window.
    dropped: usize,
    line: u64,
    is_ended: bool,
    /// Whether the line that was taken last had no line break.
    ends_within_line: bool,
    /// Counted only while the text is decoded as something else than UTF-8.
    utf8: Utf8Share,
}

/// Counts the bytes beyond ASCII that are valid UTF-8, and those that are not.
#[derive(Default)]
struct Utf8Share {
    valid: usize,
    invalid: usize,
}

impl Utf8Share {
    fn add(&mut self, bytes: &[u8]) {
        for chunk in bytes.utf8_chunks() {
            self.valid += chunk.valid().bytes().filter(|byte| !byte.is_ascii()).count();
            self.invalid += chunk.invalid().len();
        }
    }
}

/// Whether most of the bytes beyond ASCII are UTF-8. Such a file is damaged, or put together from two. In other encodings, a few
/// bytes are valid UTF-8 by chance.
pub(super) fn is_mostly_utf8(mut stream: Box<dyn Read + Send>) -> io::Result<bool> {
    let mut share = Utf8Share::default();
    let mut buffer = vec![0; READ_BYTES];
    while let length @ 1.. = fill(&mut stream, &mut buffer)? {
        share.add(&buffer[..length]);
    }
    Ok(share.valid > share.invalid)
}

pub(super) fn encoding(name: &str) -> Result<&'static Encoding, TextError> {
    Encoding::for_label_no_replacement(name.as_bytes()).ok_or_else(|| {
        TextError::Unsupported(format!("{name:?} is no known encoding, such as UTF-8, windows-1250 or Shift_JIS"))
    })
}

/// Counts LF, CRLF and CR.
pub(super) fn line_breaks(text: &[u8]) -> u64 {
    memchr::memchr2_iter(b'\n', b'\r', text).filter(|at| !text[*at..].starts_with(b"\r\n")).count() as u64
}

/// Reads until `buffer` is full or the stream ends. `read_to_end` would begin with small reads, and a decompressor copies its
/// window after each.
fn fill(stream: &mut impl Read, buffer: &mut [u8]) -> io::Result<usize> {
    let mut filled = 0;
    while filled < buffer.len() {
        match stream.read(&mut buffer[filled..]) {
            Ok(0) => break,
            Ok(read) => filled += read,
            Err(error) if error.kind() == ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
    Ok(filled)
}

impl DecodedText {
    /// Text from the start of a file, after the lines that `format` skips.
    pub(super) fn new(
        stream: Box<dyn Read + Send>,
        format: &PlainFormat,
        account: &mut TextAccount,
    ) -> Result<Self, TextError> {
        let mut text = Self::with_decoder(stream, encoding(&format.encoding)?.new_decoder());
        for _ in 0..format.skip_lines {
            let Some(length) = text.line_length()? else { break };
            match text.take(length, 1).as_bytes() {
                [b's', b'e', b'p', b'=', _] => account.lines.used += 1,
                line if format.skips_comments => account.skip_line(Skipped::CommentLine, line),
                line => account.skip_line(Skipped::HeaderLine, line),
            }
        }
        Ok(text)
    }

    /// Text from the middle of a file, where no line is skipped and a byte order mark is data.
    pub(super) fn continued(stream: Box<dyn Read + Send>, format: &PlainFormat) -> Result<Self, TextError> {
        Ok(Self::with_decoder(stream, encoding(&format.encoding)?.new_decoder_without_bom_handling()))
    }

    /// Text that is decoded already.
    pub(super) fn of(text: &str) -> Self {
        let decoder = UTF_8.new_decoder_without_bom_handling();
        Self { window: text.to_owned(), is_ended: true, ..Self::with_decoder(Box::new(io::empty()), decoder) }
    }

    fn with_decoder(stream: Box<dyn Read + Send>, decoder: Decoder) -> Self {
        Self {
            stream,
            decoder,
            bytes: Vec::new(),
            window: String::new(),
            start: 0,
            dropped: 0,
            line: 1,
            is_ended: false,
            ends_within_line: false,
            utf8: Utf8Share::default(),
        }
    }

    /// Whether the text that was taken ends without a line break, as a file does that was cut off.
    pub(super) fn ends_within_line(&self) -> bool {
        self.ends_within_line
    }

    /// Whether the text so far was decoded in another encoding, although it is UTF-8 except for stray bytes.
    pub(super) fn is_garbled_utf8(&self) -> bool {
        // Where a character has two bytes, as in GBK, about a third of the bytes are valid UTF-8 by chance.
        let margin = if self.decoder.encoding().is_single_byte() { 1 } else { 9 };
        self.utf8.valid > margin * self.utf8.invalid
    }

    /// The number of the next line, from 1.
    pub(super) fn line(&self) -> u64 {
        self.line
    }

    /// Bytes of text that were taken so far.
    #[inline]
    pub(super) fn offset(&self) -> usize {
        self.dropped + self.start
    }

    #[inline]
    pub(super) fn unread(&self) -> &str {
        &self.window[self.start..]
    }

    /// Brings the next line into the window, and returns its length without the line break; `None` at the end.
    pub(super) fn line_length(&mut self) -> Result<Option<usize>, TextError> {
        self.row_length(|unread| memchr::memchr2(b'\n', b'\r', unread))
    }

    /// The same for a row that may end before its line does.
    #[inline]
    pub(super) fn row_length(&mut self, find_end: impl Fn(&[u8]) -> Option<usize>) -> Result<Option<usize>, TextError> {
        loop {
            let unread = self.unread().as_bytes();
            let end = find_end(unread).unwrap_or(unread.len());
            // A CR at the window's end may be half of a line break.
            if end + 1 < unread.len() || !self.extend()? {
                self.check_length(end)?;
                return Ok((!self.unread().is_empty()).then_some(end));
            }
        }
    }

    /// Refuses a row of `length` bytes that begins with the next line, if that is too long.
    #[inline]
    pub(super) fn check_length(&self, length: usize) -> Result<(), TextError> {
        if length > MAX_LINE_BYTES {
            let why = format!("the row is longer than {MAX_LINE_BYTES} bytes, or a quote or bracket is not closed");
            return Err(invalid(self.line, why));
        }
        Ok(())
    }

    /// Takes `length` bytes, which are so many `lines`, and the line break behind them.
    #[inline]
    pub(super) fn take(&mut self, length: usize, lines: u64) -> &str {
        let (taken, rest) = self.window[self.start..].split_at(length);
        self.start += length + if matches!(rest.as_bytes(), [b'\r', b'\n', ..]) { 2 } else { rest.len().min(1) };
        self.line += lines;
        self.ends_within_line = rest.is_empty();
        taken
    }

    /// Takes `length` bytes, and no line break behind them. Returns the number of line breaks among them.
    pub(super) fn advance(&mut self, length: usize) -> u64 {
        let lines = line_breaks(&self.unread().as_bytes()[..length]);
        self.start += length;
        self.line += lines;
        lines
    }

    /// Takes white space, and returns the byte after it; `None` at the end.
    #[inline]
    pub(super) fn skip_blanks(&mut self, account: &mut TextAccount) -> Result<Option<u8>, TextError> {
        loop {
            let unread = self.unread().as_bytes();
            let blanks = unread.len() - unread.trim_ascii_start().len();
            if let Some(&next) = unread.get(blanks) {
                if blanks > 0 {
                    account.lines.empty += self.advance(blanks);
                }
                return Ok(Some(next));
            }
            // A CR at the window's end may be half of a line break.
            let held = usize::from(unread.ends_with(b"\r"));
            account.lines.empty += self.advance(blanks - held);
            if !self.extend()? {
                account.lines.empty += self.advance(held);
                return Ok(None);
            }
        }
    }

    /// Reads on; false at the end. The window doubles up to the limit, so that searching it again takes linear time.
    pub(super) fn extend(&mut self) -> Result<bool, TextError> {
        if self.is_ended {
            return Ok(false);
        }
        self.window.drain(..self.start);
        self.dropped += std::mem::take(&mut self.start);
        // The window's last byte may be the line break.
        self.check_length(self.window.len().saturating_sub(1))?;
        let room_left = MAX_LINE_BYTES.saturating_sub(self.window.len());
        let wanted = READ_BYTES.max(self.window.len().min(room_left));
        if self.bytes.len() != wanted {
            self.bytes = vec![0; wanted];
        }
        let length = fill(&mut self.stream, &mut self.bytes)?;
        self.bytes.truncate(length);
        self.is_ended = length < wanted;
        if self.decoder.encoding() != UTF_8 && self.decoder.encoding().is_ascii_compatible() {
            self.utf8.add(&self.bytes);
        }
        let room = self.decoder.max_utf8_buffer_length_without_replacement(self.bytes.len());
        self.window.reserve(room.expect("a row's length is bounded"));
        let (result, _) =
            self.decoder.decode_to_string_without_replacement(&self.bytes, &mut self.window, self.is_ended);
        if result != DecoderResult::InputEmpty {
            let line = self.line + line_breaks(self.window.as_bytes());
            return Err(TextError::Undecodable { line, encoding: self.decoder.encoding().name() });
        }
        Ok(true)
    }
}
