//! The encoding of one file in a page. A record stores only what differs from the record before it, because neighbouring files
//! share most of their paths. Plans are hashed over these bytes, so the encoding must not change.

use std::ops::Range;

use crate::source::{Partition, SourceFile};
use crate::varint;

const HAS_ROWS: u64 = 1;
/// The file has one row group, with all of its rows.
const ONE_ROW_GROUP: u64 = 2;
const HAS_DELETES: u64 = 4;
const HAS_BORDERS: u64 = 8;
const ALL_FLAGS: u64 = HAS_ROWS | ONE_ROW_GROUP | HAS_DELETES | HAS_BORDERS;

/// The file that was last written or read. The default stands before a record that depends on no other.
#[derive(Clone, Default)]
pub(super) struct Record {
    path: Vec<u8>,
    version: Vec<u8>,
    modified_nanos: u64,
    bytes: u64,
    rows: Option<u64>,
    row_groups: Vec<u64>,
    borders: Vec<u64>,
    /// Where the JSON of its deletes is in the page.
    deleted: Option<Range<usize>>,
}

impl Record {
    /// Makes the next record independent of those before it.
    pub(super) fn restart(&mut self) {
        self.path.clear();
        self.version.clear();
        self.modified_nanos = 0;
    }

    pub(super) fn write(&mut self, file: &SourceFile, out: &mut Vec<u8>) {
        let SourceFile { path, bytes, modified_nanos, version, partition: _, rows, row_groups, borders, deleted } =
            file;
        let is_one_group = rows.is_some_and(|rows| *row_groups == [rows]);
        let flags = [
            (rows.is_some(), HAS_ROWS),
            (is_one_group, ONE_ROW_GROUP),
            (deleted.is_some(), HAS_DELETES),
            (!borders.is_empty(), HAS_BORDERS),
        ];
        varint::put(out, flags.iter().filter(|(is_set, _)| *is_set).map(|(_, flag)| flag).sum());
        write_text(&mut self.path, path.as_bytes(), out);
        write_text(&mut self.version, version.as_bytes(), out);
        varint::put(out, modified_nanos ^ self.modified_nanos);
        self.modified_nanos = *modified_nanos;
        varint::put(out, *bytes);
        if let Some(rows) = rows {
            varint::put(out, *rows);
        }
        if !is_one_group {
            write_numbers(row_groups, out);
        }
        if !borders.is_empty() {
            write_numbers(borders, out);
        }
        if let Some(deleted) = deleted {
            write_bytes(&serde_json::to_vec(deleted).expect("deletes have a JSON form"), out);
        }
    }

    /// Moves on to the next record. `None` if it is malformed.
    pub(super) fn read(&mut self, input: &mut Input<'_>) -> Option<()> {
        let flags = input.number().filter(|flags| flags & !ALL_FLAGS == 0)?;
        input.text(&mut self.path)?;
        input.text(&mut self.version)?;
        self.modified_nanos ^= input.number()?;
        self.bytes = input.number()?;
        self.rows = if flags & HAS_ROWS == 0 { None } else { Some(input.number()?) };
        self.row_groups.clear();
        if flags & ONE_ROW_GROUP == 0 {
            input.numbers(&mut self.row_groups)?;
        } else {
            self.row_groups.push(self.rows?);
        }
        self.borders.clear();
        if flags & HAS_BORDERS != 0 {
            input.numbers(&mut self.borders)?;
        }
        self.deleted = if flags & HAS_DELETES == 0 { None } else { Some(input.span()?) };
        Some(())
    }

    /// The file that was last read from `records`. `None` if it is malformed.
    pub(super) fn file(&self, records: &[u8], partition: Partition) -> Option<SourceFile> {
        let deleted = match &self.deleted {
            Some(span) => Some(serde_json::from_slice(&records[span.clone()]).ok()?),
            None => None,
        };
        Some(SourceFile {
            path: String::from_utf8(self.path.clone()).ok()?,
            bytes: self.bytes,
            modified_nanos: self.modified_nanos,
            version: String::from_utf8(self.version.clone()).ok()?,
            partition,
            rows: self.rows,
            row_groups: self.row_groups.clone(),
            borders: self.borders.clone(),
            deleted,
        })
    }
}

fn write_numbers(numbers: &[u64], out: &mut Vec<u8>) {
    varint::put(out, numbers.len() as u64);
    for number in numbers {
        varint::put(out, *number);
    }
}

fn write_bytes(bytes: &[u8], out: &mut Vec<u8>) {
    varint::put(out, bytes.len() as u64);
    out.extend_from_slice(bytes);
}

/// The lengths of the start and the end that `text` shares with the text before it, and the bytes between them.
fn write_text(before: &mut Vec<u8>, text: &[u8], out: &mut Vec<u8>) {
    let shorter = before.len().min(text.len());
    let mut start = 0;
    while start < shorter && before[start] == text[start] {
        start += 1;
    }
    let mut end = 0;
    while start + end < shorter && before[before.len() - 1 - end] == text[text.len() - 1 - end] {
        end += 1;
    }
    varint::put(out, start as u64);
    varint::put(out, end as u64);
    write_bytes(&text[start..text.len() - end], out);
    before.clear();
    before.extend_from_slice(text);
}

/// A position in a page's records.
#[derive(Clone)]
pub(super) struct Input<'a> {
    pub(super) records: &'a [u8],
    pub(super) offset: usize,
}

impl Input<'_> {
    fn number(&mut self) -> Option<u64> {
        let mut rest = self.records.get(self.offset..)?;
        let number = varint::take(&mut rest)?;
        self.offset = self.records.len() - rest.len();
        Some(number)
    }

    fn numbers(&mut self, numbers: &mut Vec<u64>) -> Option<()> {
        for _ in 0..self.number()? {
            numbers.push(self.number()?);
        }
        Some(())
    }

    fn length(&mut self) -> Option<usize> {
        usize::try_from(self.number()?).ok()
    }

    fn span(&mut self) -> Option<Range<usize>> {
        let length = self.length()?;
        let start = self.offset;
        self.offset = start.checked_add(length).filter(|end| *end <= self.records.len())?;
        Some(start..self.offset)
    }

    fn text(&mut self, text: &mut Vec<u8>) -> Option<()> {
        let start = self.length()?;
        let end = self.length()?;
        let middle = &self.records[self.span()?];
        let old_length = text.len();
        let old_end = old_length.checked_sub(end).filter(|old_end| *old_end >= start)?;
        let new_end = start + middle.len();
        text.resize(old_length.max(new_end + end), 0);
        text.copy_within(old_end..old_length, new_end);
        text[start..new_end].copy_from_slice(middle);
        text.truncate(new_end + end);
        Some(())
    }
}
