//! Writes a batch's file of a shuffle.

use std::ops::Range;

use skein_engine_storage::failure::internal;
use skein_model::data_plane::{Failure, StagedFile, StagedKind};
use skein_model::plan::Sends;

use super::index::{Chunk, RecordSum, SectionIndex};
use super::record::Record;
use crate::batch::indexed_file::IndexedWriter;
use crate::batch::work::Work;

/// Waiting records take this part of the batch's memory, and their buffers up to twice as much.
const WAITING_SHARE: usize = 8;
/// A section is written when it has so many bytes, because a reader holds several chunks at once.
const CHUNK_BYTES: usize = 1 << 20;

#[derive(Default)]
struct WaitingRecords {
    bytes: Vec<u8>,
    sum: RecordSum,
}

pub(crate) struct SectionWriter {
    file: IndexedWriter,
    index: SectionIndex,
    /// From the section of the file's first receiver on.
    sections: Vec<WaitingRecords>,
    waiting_bytes: usize,
    max_waiting_bytes: usize,
    /// Kept between records for its memory.
    content: Vec<u8>,
}

impl SectionWriter {
    /// The file of a sender. It is written even without records, so that a receiver can tell that it has heard from all senders.
    pub(crate) fn of_sender(work: &Work<'_>, sends: Sends) -> Result<Self, Failure> {
        Self::new(work, sends, 0..u64::MAX)
    }

    pub(super) fn new(work: &Work<'_>, sends: Sends, receivers: Range<u64>) -> Result<Self, Failure> {
        let index = SectionIndex {
            senders: sends.first.into()..sends.end.into(),
            all_senders: sends.senders.into(),
            receivers,
            width: sends.width.into(),
            chunks: Vec::new(),
        };
        Ok(Self {
            file: IndexedWriter::new(work, 0)?,
            index,
            sections: Vec::new(),
            waiting_bytes: 0,
            max_waiting_bytes: work.memory() / WAITING_SHARE,
            content: Vec::new(),
        })
    }

    /// Adds a record whose content `encode` writes.
    pub(crate) fn send(&mut self, receiver: u32, encode: impl FnOnce(&mut Vec<u8>)) -> Result<(), Failure> {
        let mut content = std::mem::take(&mut self.content);
        content.clear();
        encode(&mut content);
        self.add(Record { receiver, content: &content })?;
        self.content = content;
        Ok(())
    }

    pub(super) fn add(&mut self, record: Record<'_>) -> Result<(), Failure> {
        let receiver = u64::from(record.receiver);
        if !self.index.receivers.contains(&receiver) {
            return Err(internal("shuffling records", "a record is in the wrong section"));
        }
        let position = ((receiver - self.index.receivers.start) / self.index.width) as usize;
        if position >= self.sections.len() {
            self.sections.resize_with(position + 1, WaitingRecords::default);
        }
        let section = &mut self.sections[position];
        let before = section.bytes.len();
        record.encode(&mut section.bytes);
        section.sum.add(record);
        self.waiting_bytes += section.bytes.len() - before;
        if section.bytes.len() >= CHUNK_BYTES {
            self.write_section(position)?;
        }
        if self.waiting_bytes > self.max_waiting_bytes {
            self.write_all()?;
        }
        Ok(())
    }

    /// The file, and the sum of the records that its index lists.
    pub(crate) fn finish(mut self, work: &Work<'_>) -> Result<(StagedFile, RecordSum), Failure> {
        self.write_all()?;
        let mut sum = RecordSum::default();
        self.index.chunks.iter().for_each(|chunk| sum.merge(chunk.sum));
        let file = self.file.finish(work, &self.index.encode(), StagedKind::Sections, sum.records, None)?;
        Ok((file, sum))
    }

    fn write_all(&mut self) -> Result<(), Failure> {
        (0..self.sections.len()).try_for_each(|position| self.write_section(position))
    }

    fn write_section(&mut self, position: usize) -> Result<(), Failure> {
        let WaitingRecords { bytes, sum } = std::mem::take(&mut self.sections[position]);
        if !bytes.is_empty() {
            let section = self.index.receivers.start / self.index.width + position as u64;
            self.index.chunks.push(Chunk { section, bytes: self.file.write(&bytes)?, sum });
            self.waiting_bytes -= bytes.len();
        }
        Ok(())
    }
}
