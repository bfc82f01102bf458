//! The table of large snapshots. Each is a numbered stream of bytes that is written and removed in many small commits, because
//! the log waits for each commit.

use std::ops::Range;

use redb::{ReadTransaction, ReadableTable, TableDefinition, WriteTransaction};

use super::tables::optional;

/// The key is the stream's number and the offset at which the piece ends.
const STREAMS: TableDefinition<'_, (u64, u64), &[u8]> = TableDefinition::new("snapshot streams");
/// With its key, a piece fills a power of two, which is what redb allocates.
const PIECE_BYTES: usize = (256 << 10) - 256;
const PIECES_PER_TRIM: usize = 32;

/// A stream, as far as it is written.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Stream {
    pub(crate) number: u64,
    pub(crate) length: u64,
}

impl Stream {
    pub(super) fn to_bytes(self) -> Vec<u8> {
        [self.number.to_le_bytes(), self.length.to_le_bytes()].concat()
    }

    pub(super) fn from_bytes(bytes: &[u8]) -> Result<Self, redb::Error> {
        let (&[number, length], []) = bytes.as_chunks() else {
            return Err(redb::Error::Corrupted("the name of the snapshot's stream has a wrong length".to_owned()));
        };
        Ok(Self { number: u64::from_le_bytes(number), length: u64::from_le_bytes(length) })
    }
}

pub(super) fn write(transaction: &WriteTransaction, stream: u64, offset: u64, bytes: &[u8]) -> Result<(), redb::Error> {
    let mut table = transaction.open_table(STREAMS)?;
    let mut end = offset;
    for piece in bytes.chunks(PIECE_BYTES) {
        end += piece.len() as u64;
        table.insert((stream, end), piece)?;
    }
    Ok(())
}

pub(super) fn trim(transaction: &WriteTransaction, below: u64) -> Result<(), redb::Error> {
    let mut table = transaction.open_table(STREAMS)?;
    for _ in 0..PIECES_PER_TRIM {
        if table.first()?.is_none_or(|(key, _)| key.value().0 >= below) {
            break;
        }
        table.pop_first()?;
    }
    Ok(())
}

/// The numbers of the stored streams, including those that a crash left unfinished.
pub(crate) fn numbers(transaction: &ReadTransaction) -> Result<Range<u64>, redb::Error> {
    let Some(table) = optional(transaction, STREAMS)? else { return Ok(0..0) };
    let start = table.first()?.map_or(0, |(key, _)| key.value().0);
    let end = table.last()?.map_or(0, |(key, _)| key.value().0 + 1);
    Ok(start..end)
}

/// Exactly the bytes of `range`.
pub(crate) fn read(transaction: &ReadTransaction, stream: u64, range: Range<u64>) -> Result<Vec<u8>, redb::Error> {
    let table = transaction.open_table(STREAMS)?;
    let mut pieces = table.range((stream, range.start + 1)..=(stream, u64::MAX))?;
    let mut bytes = Vec::new();
    let mut position = range.start;
    while position < range.end {
        let gap = || redb::Error::Corrupted(format!("the snapshot lacks the bytes at offset {position}"));
        let (key, piece) = pieces.next().ok_or_else(gap)??;
        let (_, end) = key.value();
        let piece = piece.value();
        let skipped = piece.len().checked_sub((end - position) as usize).ok_or_else(gap)?;
        bytes.extend_from_slice(&piece[skipped..][..(end.min(range.end) - position) as usize]);
        position = end;
    }
    Ok(bytes)
}
