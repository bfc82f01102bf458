//! Downloads the pieces of one file ahead of its reader, and frees each when the reader has passed it.

use std::io;
use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use twox_hash::XxHash3_128;

use super::pieces::{Piece, Pieces, Span, length};
use super::remote::RemoteFile;
use crate::scheduler::{Reservation, Transfer};

/// The bytes that are still needed after a read.
#[derive(Debug, Clone, Copy)]
pub(super) enum Progress {
    /// All bytes will be read again.
    Preview,
    /// The reader's range is not needed before this offset.
    UpTo(u64),
}

/// The hash of a file's first bytes.
#[derive(Default)]
pub(super) struct PrefixHash {
    pub(super) hasher: Box<XxHash3_128>,
    pub(super) bytes: u64,
    pieces: usize,
}

enum Content {
    Absent,
    Coming(Transfer<Bytes>),
    Present(Bytes),
}

struct Slot {
    piece: Piece,
    content: Content,
    reservation: Option<Reservation>,
    unread_spans: usize,
}

/// The stated ranges of a file, and the state of their downloads.
pub(super) struct ReadPlan {
    file: Arc<RemoteFile>,
    slots: Vec<Slot>,
    spans: Vec<Span>,
    is_read: Vec<bool>,
    /// The first piece that has not been requested ahead.
    next: usize,
    held_bytes: u64,
    /// Whether the reader may stop early. It then gets only as much ahead as its progress has justified.
    pub(super) starts_slowly: bool,
    /// Present if the pieces are hashed. That works as long as they are needed in the order of the file.
    pub(super) hash: Option<PrefixHash>,
}

impl ReadPlan {
    /// Nothing is requested before the first read.
    pub(super) fn new(file: &Arc<RemoteFile>, steps: &[Vec<Range<u64>>], window: u64) -> Self {
        let Pieces { pieces, spans } = Pieces::of(steps, file.tail_start(), window);
        let slot = |piece| Slot { piece, content: Content::Absent, reservation: None, unread_spans: 0 };
        let mut slots: Vec<Slot> = pieces.into_iter().map(slot).collect();
        for span in &spans {
            slots[span.piece].unread_spans += 1;
        }
        let is_read = vec![false; spans.len()];
        Self { file: Arc::clone(file), slots, spans, is_read, next: 0, held_bytes: 0, starts_slowly: false, hash: None }
    }

    /// Makes it hash what it downloads. The pieces then include the bytes between them, such as Parquet's Bloom filters.
    pub(super) fn begin_hash(&mut self) {
        if self.held_bytes == 0 && self.slots.is_sorted_by(|one, next| one.piece.bytes.end <= next.piece.bytes.start) {
            let mut end = 0;
            for Slot { piece, .. } in &mut self.slots {
                if piece.bytes.start - end <= self.file.limits.window() / 4 {
                    piece.bytes.start = end;
                }
                end = piece.bytes.end;
            }
        }
        self.hash = Some(PrefixHash::default());
    }

    /// At least one byte from `at` on. `None` if that byte was not stated, or has been passed.
    pub(super) fn read(&mut self, at: u64, progress: Progress) -> io::Result<Option<Bytes>> {
        let Some(position) = self.spans.partition_point(|span| span.bytes.start <= at).checked_sub(1) else {
            return Ok(None);
        };
        let span = self.spans[position].clone();
        if at >= span.bytes.end || self.slots[span.piece].unread_spans == 0 {
            return Ok(None);
        }
        if let Progress::UpTo(_) = progress {
            let mut earlier = position;
            while earlier > 0 && self.spans[earlier].continues && !self.is_read[earlier - 1] {
                earlier -= 1;
                self.mark_read(earlier);
            }
        }
        self.request_ahead(span.piece)?;
        if self.slots[span.piece].reservation.is_none() {
            self.free_before(&span);
        }
        self.hash_up_to(span.piece)?;
        let bytes = self.wait_for(span.piece)?;
        let start = self.slots[span.piece].piece.bytes.start;
        if matches!(progress, Progress::UpTo(end) if end >= span.bytes.end) {
            self.mark_read(position);
            self.request_ahead(span.piece)?;
        }
        Ok(Some(bytes.slice((at - start) as usize..(span.bytes.end - start) as usize)))
    }

    fn request_ahead(&mut self, current: usize) -> io::Result<()> {
        let end = if self.starts_slowly { self.slots.len().min(4 * current + 1) } else { self.slots.len() };
        while self.next < end {
            let slot = &self.slots[self.next];
            if slot.unread_spans > 0 && slot.reservation.is_none() {
                let bytes = length(&slot.piece.bytes);
                if self.held_bytes + bytes > self.file.limits.window() {
                    break;
                }
                let Some(reservation) = self.file.limits.budget.try_reserve(bytes) else { break };
                self.request(self.next, reservation)?;
            }
            self.next += 1;
        }
        Ok(())
    }

    fn request(&mut self, piece: usize, reservation: Reservation) -> io::Result<()> {
        let slot = &mut self.slots[piece];
        slot.content = Content::Coming(self.file.fetch(slot.piece.bytes.clone())?);
        slot.reservation = Some(reservation);
        self.held_bytes += length(&slot.piece.bytes);
        Ok(())
    }

    fn wait_for(&mut self, piece: usize) -> io::Result<Bytes> {
        loop {
            let bytes = match std::mem::replace(&mut self.slots[piece].content, Content::Absent) {
                Content::Present(bytes) => bytes,
                Content::Coming(transfer) => transfer.wait().inspect_err(|_| self.free(piece))?,
                Content::Absent => {
                    let reservation = self.file.limits.budget.reserve_now(length(&self.slots[piece].piece.bytes));
                    self.request(piece, reservation)?;
                    continue;
                }
            };
            self.slots[piece].content = Content::Present(bytes.clone());
            return Ok(bytes);
        }
    }

    fn hash_up_to(&mut self, last: usize) -> io::Result<()> {
        while let Some(PrefixHash { bytes, pieces, .. }) = self.hash
            && pieces <= last
            && self.slots[pieces].piece.bytes.start == bytes
        {
            let content = self.wait_for(pieces)?;
            let hash = self.hash.as_mut().expect("it was just matched");
            hash.hasher.write(&content);
            hash.bytes += content.len() as u64;
            hash.pieces += 1;
        }
        Ok(())
    }

    fn mark_read(&mut self, span: usize) {
        let piece = self.spans[span].piece;
        if !std::mem::replace(&mut self.is_read[span], true) {
            self.slots[piece].unread_spans -= 1;
            if self.slots[piece].unread_spans == 0 {
                self.free(piece);
            }
        }
    }

    /// Frees the pieces of ranges that the reader has left before their end.
    fn free_before(&mut self, present: &Span) {
        /// One record batch can span many small row groups, and is decoded column by column.
        const RECORD_BATCH_BYTES: u64 = 4 << 20;
        let is_passed = |piece: &Piece| {
            piece.step + 1 < present.step && piece.bytes.end + RECORD_BATCH_BYTES <= present.bytes.start
        };
        let passed = self.slots.iter().take_while(|slot| is_passed(&slot.piece)).count();
        (0..passed).for_each(|piece| self.free(piece));
        self.next = self.next.max(passed);
    }

    fn free(&mut self, piece: usize) {
        let slot = &mut self.slots[piece];
        slot.content = Content::Absent;
        if slot.reservation.take().is_some() {
            self.held_bytes -= length(&slot.piece.bytes);
        }
    }
}

impl std::fmt::Debug for ReadPlan {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("ReadPlan").field("pieces", &self.slots.len()).finish_non_exhaustive()
    }
}
