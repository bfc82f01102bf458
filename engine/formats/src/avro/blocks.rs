//! The blocks of an Avro file: counted, or unpacked.
//!
//! In: a file, its header. Out: the number of rows; plain bytes, block by block.

use std::io::{BufReader, Read};

use super::codec::Codec;
use super::header::{Counted, Header, SYNC_BYTES};
use crate::schema::decoding::{DecodeFailure, damaged};
use crate::watched::{From, Watched};

/// Largest block, packed or plain. Writers close a block at 64 KB to some MB.
const MAX_BLOCK_BYTES: u64 = 256 << 20;
/// Bytes read at once for a block's counts, or its data.
const READ_BYTES: usize = 64 << 10;
/// Longest form of a block's two numbers.
const COUNTS_BYTES: usize = 20;

/// Rows and packed bytes of the block that `stream` stands before.
fn counts<R: Read>(stream: &mut Counted<R>) -> Result<(u64, u64), DecodeFailure> {
    let rows = u64::try_from(stream.long()?).map_err(|_| damaged("a block has a negative number of rows"))?;
    let bytes = u64::try_from(stream.long()?).ok().filter(|bytes| *bytes <= MAX_BLOCK_BYTES);
    Ok((rows, bytes.ok_or_else(|| damaged("a block is larger than any writer makes it"))?))
}

/// The rows of a file by its blocks' counts. Data is passed over; each block's end is looked at.
pub(super) fn rows(watched: &Watched, header: &Header) -> Result<u64, DecodeFailure> {
    // Blocks are usually too small for a request each.
    let watched = watched.through(watched.file().for_range(header.end..watched.length()));
    let (mut at, mut all) = (header.end, 0_u64);
    while at < watched.length() {
        let mut stream = Counted::new(BufReader::with_capacity(COUNTS_BYTES, watched.from(at)));
        let (rows, bytes) = counts(&mut stream)?;
        let end = at.saturating_add(stream.position()).saturating_add(bytes);
        if watched.length().saturating_sub(end) < SYNC_BYTES as u64 {
            return Err(damaged("its last block is truncated"));
        }
        if watched.bytes(end, SYNC_BYTES as u64)?.as_ref() != header.sync.as_slice() {
            return Err(damaged("a block does not end with the file's mark"));
        }
        at = end + SYNC_BYTES as u64;
        all = all.checked_add(rows).ok_or_else(|| damaged("its blocks claim more rows than can be counted"))?;
    }
    Ok(all)
}

/// A block's rows as plain bytes.
pub(super) struct Block {
    pub(super) rows: u64,
    pub(super) data: Vec<u8>,
}

/// The blocks of a file, one after the other.
pub(super) struct Blocks<R = BufReader<From>> {
    stream: Counted<R>,
    codec: Codec,
    sync: [u8; SYNC_BYTES],
    start: u64,
    end: u64,
}

impl Blocks {
    /// The blocks of `watched` behind `header`.
    pub(super) fn new(watched: &Watched, header: &Header) -> Self {
        let stream = Counted::new(BufReader::with_capacity(READ_BYTES, watched.from(header.end)));
        Self { stream, codec: header.codec, sync: header.sync, start: header.end, end: watched.length() }
    }
}

impl<'a> Blocks<&'a [u8]> {
    /// The blocks of the file `bytes`, whose header is `header`.
    pub(super) fn in_memory(bytes: &'a [u8], header: &Header) -> Self {
        let blocks = usize::try_from(header.end).ok().and_then(|start| bytes.get(start..)).unwrap_or_default();
        let end = bytes.len() as u64;
        Self { stream: Counted::new(blocks), codec: header.codec, sync: header.sync, start: header.end, end }
    }
}

impl<R: Read> Blocks<R> {
    /// The next block; none at the end.
    pub(super) fn next_block(&mut self) -> Result<Option<Block>, DecodeFailure> {
        let at = self.start + self.stream.position();
        if at >= self.end {
            return Ok(None);
        }
        let (rows, bytes) = counts(&mut self.stream)?;
        if bytes > self.end - at {
            return Err(damaged("a block is truncated"));
        }
        let mut packed = vec![0; usize::try_from(bytes).expect("bounded above")];
        self.stream.fill(&mut packed)?;
        let mut sync = [0; SYNC_BYTES];
        self.stream.fill(&mut sync)?;
        if sync != self.sync {
            return Err(damaged("a block does not end with the file's mark"));
        }
        let mut data = Vec::new();
        let most = usize::try_from(MAX_BLOCK_BYTES).expect("a quarter of what 32 bits count");
        self.codec.unpack(&packed, most, &mut data).map_err(DecodeFailure::Damaged)?;
        // Each row takes a byte at least, unless it has no columns but nulls.
        if rows > data.len() as u64 {
            return Err(damaged("a block claims more rows than it has bytes"));
        }
        Ok(Some(Block { rows, data }))
    }
}
