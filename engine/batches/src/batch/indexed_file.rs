//! A scratch file that is read in parts, which an index at its end describes.
//!
//! ```text
//! part … | index | length of the index (8 bytes) | XXH3-64 of the index (8 bytes)
//! ```

use std::io::Write;
use std::ops::Range;

use bytes::Bytes;
use skein_engine_storage::failure::OrFailure;
use skein_engine_storage::files::{Opened, StagedWriter, Unsynced};
use skein_model::data_plane::{Failure, StagedFile, StagedKind};
use twox_hash::XxHash3_64;

use super::failures::{changed, open_staged};
use super::work::Work;

const TRAILER_BYTES: u64 = 16;

pub(super) struct IndexedWriter {
    sink: StagedWriter,
    place: String,
    position: u64,
}

impl IndexedWriter {
    /// Begins file `number` of the hand-out.
    pub(super) fn new(work: &Work<'_>, number: u32) -> Result<Self, Failure> {
        let place = work.path(number)?;
        let sink = work.files.create_new(&place).or_failure("writing a scratch file", &place)?;
        Ok(Self { sink, place, position: 0 })
    }

    /// Appends a part, and returns its place.
    pub(super) fn write(&mut self, bytes: &[u8]) -> Result<Range<u64>, Failure> {
        self.sink.write_all(bytes).or_failure("writing a scratch file", &self.place)?;
        let start = self.position;
        self.position += bytes.len() as u64;
        Ok(start..self.position)
    }

    /// Ends the file. It is durable at once, unless that is left to `unsynced`.
    pub(super) fn finish(
        mut self,
        work: &Work<'_>,
        index: &[u8],
        kind: StagedKind,
        rows: u64,
        unsynced: Option<&mut Unsynced>,
    ) -> Result<StagedFile, Failure> {
        self.write(index)?;
        self.write(&[(index.len() as u64).to_le_bytes(), XxHash3_64::oneshot(index).to_le_bytes()].concat())?;
        work.finish_file(self.sink, &self.place, kind, rows, unsynced).or_failure("writing a scratch file", &self.place)
    }
}

pub(super) struct IndexedFile<'a> {
    pub(super) work: &'a Work<'a>,
    file: &'a StagedFile,
    opened: Opened,
}

impl<'a> IndexedFile<'a> {
    pub(super) fn open(work: &'a Work<'a>, file: &'a StagedFile) -> Result<Self, Failure> {
        let opened = open_staged(work.files, work.plan(), &file.location)?;
        Ok(Self { work, file, opened })
    }

    pub(super) fn index<T>(&self, decode: impl FnOnce(&[u8]) -> Option<T>) -> Result<T, Failure> {
        if self.opened.length() != self.file.bytes || self.file.bytes < TRAILER_BYTES {
            return Err(self.damaged("it has another length"));
        }
        let end = self.file.bytes - TRAILER_BYTES;
        let trailer = self.fetch(end..self.file.bytes)?;
        let [length, hash] = [0, 1].map(|word| u64::from_le_bytes(trailer.as_chunks().0[word]));
        let start = end.checked_sub(length).ok_or_else(|| self.damaged("its index is damaged"))?;
        let index = Some(self.fetch(start..end)?).filter(|index| XxHash3_64::oneshot(index) == hash);
        index.and_then(|index| decode(&index)).ok_or_else(|| self.damaged("its index is damaged"))
    }

    /// States that the file will be read from its start to its end.
    pub(super) fn will_read_all(&self) {
        self.opened.will_read([std::iter::once(0..self.file.bytes).collect()]);
    }

    pub(super) fn fetch(&self, bytes: Range<u64>) -> Result<Bytes, Failure> {
        self.work.cancel.check()?;
        self.opened.range(bytes).or_failure("reading a scratch file", &self.file.location)
    }

    pub(super) fn damaged(&self, why: &str) -> Failure {
        changed(self.work.plan(), &self.file.location, why)
    }
}
