//! Finds the fields of many CSV rows in one pass, so that they can be read column by column.

use std::ops::Range;

use multiversion::multiversion;
use skein_model::source::CsvDialect;

use crate::text::lines::MAX_LINE_BYTES;

/// A block is read once for each column, so it should stay in the processor's cache.
const BLOCK_BYTES: usize = 16 << 10;
/// Marks are searched in so many chunks of 64 bytes at once.
const CHUNKS_AHEAD: usize = 8;
/// Stands for the quote of a dialect that has none. No UTF-8 text has this byte.
const NO_QUOTE: u8 = 0xff;

/// Consecutive rows of one width.
#[derive(Default)]
pub(super) struct CsvBlock {
    /// The text that `fields` point into.
    pub(super) text: String,
    /// Row after row.
    pub(super) fields: Vec<CsvField>,
    /// The number of each row's first line.
    pub(super) lines: Vec<u64>,
    /// Whether some value has a quote that was written twice.
    pub(super) has_doubled_quotes: bool,
    /// Whether some value has a line break.
    pub(super) has_line_breaks: bool,
}

#[derive(Clone, Copy, Default)]
pub(super) struct CsvField {
    start: u32,
    end: u32,
    pub(super) is_quoted: bool,
}

impl CsvField {
    /// The limit on a row's length keeps offsets within 32 bits.
    #[inline]
    pub(super) fn new(range: Range<usize>, is_quoted: bool) -> Self {
        Self { start: range.start as u32, end: range.end as u32, is_quoted }
    }

    #[inline]
    pub(super) fn range(self) -> Range<usize> {
        self.start as usize..self.end as usize
    }
}

/// A block ends with the row that reaches one of these.
#[derive(Clone, Copy)]
pub(super) struct BlockLimits {
    pub(super) rows: usize,
    pub(super) bytes: usize,
}

/// The text that a block was made of.
pub(super) struct Scanned {
    /// Without the last line break.
    pub(super) length: usize,
    pub(super) lines: u64,
}

impl CsvBlock {
    pub(super) fn clear(&mut self) {
        self.text.clear();
        self.fields.clear();
        self.lines.clear();
        self.has_doubled_quotes = false;
        self.has_line_breaks = false;
    }

    /// Takes the rows that `text` begins with, up to one that is blank, malformed, not of `width` fields, perhaps incomplete, or
    /// has an escape character. `None` if that is the first.
    pub(super) fn scan(
        &mut self,
        text: &str,
        first_line: u64,
        dialect: &CsvDialect,
        width: usize,
        limits: BlockLimits,
    ) -> Option<Scanned> {
        self.text.clear();
        self.lines.clear();
        let mut bytes = &text.as_bytes()[..text.len().min(MAX_LINE_BYTES)];
        if let Some(escape) = dialect.quoting.escape {
            bytes = &bytes[..bytes.len().min(2 * BLOCK_BYTES)];
            bytes = &bytes[..memchr::memchr(escape, bytes).unwrap_or(bytes.len())];
        }
        let mut searched = [0; CHUNKS_AHEAD];
        let mut scanner = RowScanner::new(bytes, dialect, &mut searched);
        let mut scanned = Scanned { length: 0, lines: 0 };
        let mut filled = 0;
        while self.lines.len() < limits.rows && scanner.start < limits.bytes.min(BLOCK_BYTES) {
            if self.fields.len() < filled + width {
                self.fields.resize(filled + width, CsvField::default());
            }
            let Some(length) = scanner.row(&mut self.fields[filled..filled + width]) else { break };
            filled += width;
            self.lines.push(first_line + scanned.lines);
            scanned = Scanned { length, lines: scanner.lines };
        }
        self.fields.truncate(filled);
        self.text.push_str(&text[..scanned.length]);
        self.has_line_breaks = scanned.lines > self.lines.len() as u64;
        self.has_doubled_quotes = scanner.has_doubled_quotes && self.undouble_quotes(text, scanner.quote);
        (filled > 0).then_some(scanned)
    }

    /// Moves each value with doubled quotes to the end of the text, with one quote of each pair. Returns whether there was one.
    fn undouble_quotes(&mut self, source: &str, quote: u8) -> bool {
        let length = self.text.len();
        for field in self.fields.iter_mut().filter(|field| field.is_quoted) {
            let value = &source[field.range()];
            let start = self.text.len();
            let mut copied = 0;
            for quote in memchr::memchr_iter(quote, value.as_bytes()).step_by(2) {
                self.text.push_str(&value[copied..quote]);
                copied = quote + 1;
            }
            if copied > 0 {
                self.text.push_str(&value[copied..]);
                *field = CsvField::new(start..self.text.len(), true);
            }
        }
        self.text.len() > length
    }
}

/// Steps from one mark to the next. Marks are separators, quotes and the bytes of line breaks.
struct RowScanner<'a> {
    bytes: &'a [u8],
    separator: u8,
    quote: u8,
    may_double_quotes: bool,
    /// A bit for each mark that is still ahead among the 64 bytes from `chunk` on.
    marks: u64,
    chunk: usize,
    /// The marks of the chunks that were searched last.
    searched: &'a mut [u64; CHUNKS_AHEAD],
    /// The start of the next field.
    start: usize,
    /// The line breaks so far.
    lines: u64,
    has_doubled_quotes: bool,
}

impl<'a> RowScanner<'a> {
    fn new(bytes: &'a [u8], dialect: &CsvDialect, searched: &'a mut [u64; CHUNKS_AHEAD]) -> Self {
        let quote = dialect.quoting.quote.unwrap_or(NO_QUOTE);
        find_marks(bytes, dialect.separator, quote, searched);
        Self {
            bytes,
            separator: dialect.separator,
            quote,
            may_double_quotes: dialect.quoting.escape.is_none(),
            marks: searched[0],
            chunk: 0,
            searched,
            start: 0,
            lines: 0,
            has_doubled_quotes: false,
        }
    }

    #[inline(always)]
    fn next_mark(&mut self) -> Option<(usize, u8)> {
        while self.marks == 0 {
            self.chunk += 64;
            let index = self.chunk / 64 % CHUNKS_AHEAD;
            if index == 0 {
                find_marks(self.bytes.get(self.chunk..)?, self.separator, self.quote, self.searched);
            }
            self.marks = self.searched[index];
        }
        let at = self.chunk | self.marks.trailing_zeros() as usize;
        self.marks &= self.marks - 1;
        Some((at, *self.bytes.get(at)?))
    }

    /// Fills `fields` with the next row, and returns the offset of its line break.
    #[inline(always)]
    fn row(&mut self, fields: &mut [CsvField]) -> Option<usize> {
        let start = self.start;
        let (last, others) = fields.split_last_mut()?;
        for field in others.iter_mut() {
            if self.field(field)? != self.separator {
                return None;
            }
        }
        let mark = self.field(last)?;
        let end = self.start - 1;
        if mark == self.separator || (!others.is_empty() && is_blank(&self.bytes[start..end])) {
            return None;
        }
        let following = *self.bytes.get(self.start)?;
        if mark == b'\r' && following == b'\n' {
            self.start = self.next_mark()?.0 + 1;
        }
        self.lines += 1;
        Some(end)
    }

    /// Sets `field` to the next one, and returns the separator or line break behind it.
    #[inline(always)]
    fn field(&mut self, field: &mut CsvField) -> Option<u8> {
        loop {
            let (at, mark) = self.next_mark()?;
            if mark != self.quote {
                *field = CsvField::new(self.start..at, false);
                self.start = at + 1;
                return Some(mark);
            }
            if at == self.start {
                return self.quoted_field(field);
            }
        }
    }

    #[inline(always)]
    fn quoted_field(&mut self, field: &mut CsvField) -> Option<u8> {
        loop {
            let (at, mark) = self.next_mark()?;
            if mark != self.quote {
                self.lines += u64::from(mark == b'\r' || (mark == b'\n' && self.bytes[at - 1] != b'\r'));
                continue;
            }
            let (next, mark) = self.next_mark()?;
            if next != at + 1 {
                return None;
            }
            if mark != self.quote {
                *field = CsvField::new(self.start + 1..at, true);
                self.start = next + 1;
                return Some(mark);
            }
            if !self.may_double_quotes {
                return None;
            }
            self.has_doubled_quotes = true;
        }
    }
}

pub(super) fn is_blank(line: &[u8]) -> bool {
    line.iter().all(|byte| *byte == b' ')
}

/// Sets a bit for each mark at the start of `bytes`. The comparisons have no branches, so that they are vectorised.
#[multiversion(targets("x86_64+avx2+bmi2"))]
fn find_marks(bytes: &[u8], separator: u8, quote: u8, marks: &mut [u64; CHUNKS_AHEAD]) {
    /// Multiplying by this gathers the lowest bit of each byte in the highest byte.
    const GATHER: u64 = 0x0102_0408_1020_4080;
    let mut flags = [0; 64 * CHUNKS_AHEAD];
    for (flag, &byte) in flags.iter_mut().zip(bytes) {
        *flag = u8::from((byte == separator) | (byte == quote) | (byte == b'\n') | (byte == b'\r'));
    }
    let mut bits = [[0; 8]; CHUNKS_AHEAD];
    for (byte, word) in bits.as_flattened_mut().iter_mut().zip(flags.as_chunks::<8>().0) {
        *byte = (u64::from_le_bytes(*word).wrapping_mul(GATHER) >> 56) as u8;
    }
    *marks = bits.map(u64::from_le_bytes);
}
