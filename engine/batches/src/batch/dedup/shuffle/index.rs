//! The index of a shuffle's [file](crate::batch::indexed_file). It consists of 64-bit words: six for the file, then five for each chunk.

use std::ops::Range;

use super::record::Record;

/// A count of records, and the sum of their hashes. It is independent of their order and of their division into files.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct RecordSum {
    pub(crate) records: u64,
    pub(crate) sum: u64,
}

impl RecordSum {
    pub(super) fn add(&mut self, record: Record<'_>) {
        self.merge(Self { records: 1, sum: record.hash() });
    }

    pub(super) fn merge(&mut self, other: Self) {
        self.records += other.records;
        self.sum = self.sum.wrapping_add(other.sum);
    }
}

/// Consecutive records of one section.
pub(super) struct Chunk {
    pub(super) section: u64,
    pub(super) bytes: Range<u64>,
    pub(super) sum: RecordSum,
}

/// The file has all records that go from `senders` to `receivers`.
pub(super) struct SectionIndex {
    pub(super) senders: Range<u64>,
    pub(super) all_senders: u64,
    pub(super) receivers: Range<u64>,
    /// The receivers of one section.
    pub(super) width: u64,
    pub(super) chunks: Vec<Chunk>,
}

impl SectionIndex {
    pub(super) fn encode(&self) -> Vec<u8> {
        let Self { senders, receivers, .. } = self;
        let mut words = vec![senders.start, senders.end, self.all_senders, receivers.start, receivers.end, self.width];
        for Chunk { section, bytes, sum } in &self.chunks {
            words.extend([*section, bytes.start, bytes.end, sum.records, sum.sum]);
        }
        words.into_iter().flat_map(u64::to_le_bytes).collect()
    }

    /// The index with only the chunks of one section.
    pub(super) fn decode(bytes: &[u8], wanted: u64) -> Option<Self> {
        let words: Vec<u64> = bytes.as_chunks().0.iter().map(|word| u64::from_le_bytes(*word)).collect();
        let (head, rest) = words.split_first_chunk()?;
        let [first_sender, end_sender, all_senders, first_receiver, end_receiver, width] = *head;
        let mut chunks = Vec::new();
        for &[section, start, end, records, sum] in rest.as_chunks::<5>().0 {
            if section == wanted {
                chunks.push(Chunk { section, bytes: start..end, sum: RecordSum { records, sum } });
            }
        }
        let senders = first_sender..end_sender;
        Some(Self { senders, all_senders, receivers: first_receiver..end_receiver, width, chunks })
    }
}
