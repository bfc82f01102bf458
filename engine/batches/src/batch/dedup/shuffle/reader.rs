//! Reads one section of the files that a batch gets in a shuffle, and proves that none of its records is missing.

use std::ops::Range;

use skein_engine_storage::failure::internal;
use skein_engine_storage::files::side_by_side;
use skein_model::data_plane::{Failure, StagedFile};

use super::index::{Chunk, RecordSum, SectionIndex};
use super::record::Record;
use crate::batch::indexed_file::IndexedFile;
use crate::batch::work::Work;

/// Files that are open, and chunks that are in memory.
const AT_ONCE: usize = 8;

/// All records that some consecutive senders have for some consecutive receivers.
pub(crate) struct Section<'a> {
    work: &'a Work<'a>,
    /// The files that have any of them.
    files: Vec<(&'a StagedFile, Vec<Chunk>)>,
    pub(crate) senders: Range<u64>,
    all_senders: u64,
    pub(super) receivers: Range<u64>,
}

pub(crate) fn incomplete() -> Failure {
    internal("reading shuffled records", "the batch was not given the records of each of its senders once")
}

impl<'a> Section<'a> {
    /// The records of all senders for one receiver.
    pub(crate) fn of_receiver(work: &'a Work<'a>, receiver: u32) -> Result<Self, Failure> {
        let section = Self::open(work, receiver)?;
        let receiver = u64::from(receiver);
        if section.receivers == (receiver..receiver + 1) && section.senders == (0..section.all_senders) {
            Ok(section)
        } else {
            Err(incomplete())
        }
    }

    /// Section `number` of the files that the batch was given.
    pub(crate) fn open(work: &'a Work<'a>, number: u32) -> Result<Self, Failure> {
        let number = u64::from(number);
        let prior = work.request.prior.as_slice();
        let location = &prior.first().ok_or_else(incomplete)?.location;
        let index_of =
            |file: &StagedFile| IndexedFile::open(work, file)?.index(|bytes| SectionIndex::decode(bytes, number));
        let indexes: Vec<SectionIndex> =
            side_by_side(location, prior, index_of).into_iter().collect::<Result<_, _>>()?;

        let SectionIndex { width, all_senders, .. } = indexes[0];
        let receivers = number * width..(number + 1) * width;
        let mut senders = indexes[0].senders.start..indexes[0].senders.start;
        let mut files = Vec::new();
        for (file, index) in prior.iter().zip(indexes) {
            if index.senders.start != senders.end || index.width != width || !index.receivers.contains(&receivers.start)
            {
                return Err(incomplete());
            }
            senders.end = index.senders.end;
            if !index.chunks.is_empty() {
                files.push((file, index.chunks));
            }
        }
        Ok(Self { work, files, senders, all_senders, receivers })
    }

    /// The sum of its records, as their writers have noted it.
    pub(crate) fn sum(&self) -> RecordSum {
        let mut sum = RecordSum::default();
        self.files.iter().flat_map(|(_, chunks)| chunks).for_each(|chunk| sum.merge(chunk.sum));
        sum
    }

    /// Shows its records until `take` returns false. Each chunk is checked before any of its records is shown.
    pub(crate) fn scan(&self, mut take: impl FnMut(Record<'_>) -> Result<bool, Failure>) -> Result<(), Failure> {
        for files in self.files.chunks(AT_ONCE) {
            let location = &files[0].0.location;
            let opened = side_by_side(location, files, |&(file, _)| IndexedFile::open(self.work, file));
            let opened: Vec<IndexedFile<'_>> = opened.into_iter().collect::<Result<_, _>>()?;
            let mut chunks = Vec::new();
            for (file, (_, own)) in opened.iter().zip(files) {
                chunks.extend(own.iter().map(|chunk| (file, chunk)));
            }
            for chunks in chunks.chunks(AT_ONCE) {
                let fetched = side_by_side(location, chunks, |(file, chunk)| file.fetch(chunk.bytes.clone()));
                for ((file, chunk), bytes) in chunks.iter().zip(fetched) {
                    let bytes = bytes?;
                    let records = checked_records(&bytes, chunk.sum);
                    for record in records.ok_or_else(|| file.damaged("it has other records than were written"))? {
                        if !take(record)? {
                            return Ok(());
                        }
                    }
                }
            }
        }
        Ok(())
    }
}

fn checked_records(mut bytes: &[u8], written: RecordSum) -> Option<Vec<Record<'_>>> {
    let mut records = Vec::with_capacity(usize::try_from(written.records).ok()?);
    let mut sum = RecordSum::default();
    while !bytes.is_empty() {
        let record = Record::take(&mut bytes)?;
        sum.add(record);
        records.push(record);
    }
    (sum == written).then_some(records)
}
