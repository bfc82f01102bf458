//! Row hashes of a partition that is too large for memory. They go to a temporary file by range, and are read one range at a time.

use std::fs::File;
use std::io::{self, Write};
use std::os::unix::fs::FileExt;
use std::sync::{Mutex, PoisonError};

use arrow::array::BooleanBufferBuilder;
use arrow::buffer::BooleanBuffer;
use hashbrown::HashTable;
use hashbrown::hash_table::Entry;
use skein_engine_storage::failure::of_temporary_file;
use skein_engine_storage::threads::{lock, map_on_threads};
use skein_model::data_plane::Failure;

use super::distinct::distinct;
use crate::batch::work::Work;

/// A hash and its row's number.
const ENTRY_BYTES: usize = 20;
/// Each of the 256 ranges holds at most one block in memory.
const BLOCK_HASHES: usize = 512;
const BLOCK_BYTES: usize = BLOCK_HASHES * ENTRY_BYTES;
/// The set of a range begins with room for at most so many hashes, because most of a larger range may be repeats.
const FIRST_SET_HASHES: usize = 1 << 15;
/// Bytes of a batch's memory for each hash that stays in it: a hash takes up to 48 while its set grows.
const MEMORY_PER_HASH: usize = 128;
/// A larger set that grows is slower than the file, because it misses the processor's caches.
const MAX_HASHES_IN_MEMORY: usize = 900_000;

/// How many hashes of one partition a batch keeps in memory.
pub(crate) fn hashes_in_memory(work: &Work<'_>) -> usize {
    (work.memory() / MEMORY_PER_HASH).min(MAX_HASHES_IN_MEMORY)
}

/// Hashes in a file without a name, which disappears with its process.
#[derive(Debug)]
pub(crate) struct SpilledHashes {
    file: File,
    file_bytes: u64,
    /// By the highest byte of the hash: where its blocks begin in the file, and the block that is being filled.
    ranges: Vec<(Vec<u64>, Vec<u8>)>,
    /// How many ranges may be read at once.
    threads: usize,
}

impl SpilledHashes {
    pub(crate) fn new(threads: usize) -> Result<Self, Failure> {
        let file = tempfile::tempfile().map_err(failed)?;
        Ok(Self { file, file_bytes: 0, ranges: vec![Default::default(); 256], threads })
    }

    /// Rows must come in the order of their numbers.
    pub(crate) fn push(&mut self, hash: u128, row: usize) -> Result<(), Failure> {
        let row = u32::try_from(row).expect("a batch has fewer than 2^32 rows: the plan cuts long before");
        let (starts, block) = &mut self.ranges[(hash >> 120) as usize];
        block.extend_from_slice(&hash.to_le_bytes());
        block.extend_from_slice(&row.to_le_bytes());
        if block.len() == BLOCK_BYTES {
            self.file.write_all(block).map_err(failed)?;
            starts.push(self.file_bytes);
            self.file_bytes += BLOCK_BYTES as u64;
            block.clear();
        }
        Ok(())
    }

    /// Adds hashes that are only counted.
    pub(crate) fn extend(&mut self, hashes: &[u128]) -> Result<(), Failure> {
        hashes.iter().try_for_each(|hash| self.push(*hash, 0))
    }

    /// For each of `rows` rows, whether an earlier one has its hash.
    pub(crate) fn repeats(self, rows: usize) -> Result<BooleanBuffer, Failure> {
        let mut repeats = BooleanBufferBuilder::new(rows);
        repeats.append_n(rows, false);
        let repeats = Mutex::new(repeats);
        self.map_ranges(|range| {
            let mut seen = HashTable::with_capacity((self.ranges[range].0.len() * BLOCK_HASHES).min(FIRST_SET_HASHES));
            let mut repeated = Vec::new();
            let mark = |repeated: &mut Vec<u32>| {
                let mut repeats = lock(&repeats);
                repeated.drain(..).for_each(|row| repeats.set_bit(row as usize, true));
            };
            self.read(range, |hash, row| {
                match seen.entry(hash as u64, |one| *one == hash, |one| *one as u64) {
                    Entry::Occupied(_) => repeated.push(row),
                    Entry::Vacant(entry) => drop(entry.insert(hash)),
                }
                if repeated.len() == BLOCK_HASHES {
                    mark(&mut repeated);
                }
            })?;
            mark(&mut repeated);
            Ok(())
        })?;
        Ok(repeats.into_inner().unwrap_or_else(PoisonError::into_inner).finish())
    }

    /// How many different hashes there are. This checks [`Self::repeats`], so it counts in another way.
    pub(crate) fn distinct(self) -> Result<u64, Failure> {
        let counts = self.map_ranges(|range| {
            let mut hashes = Vec::with_capacity((self.ranges[range].0.len() + 1) * BLOCK_HASHES);
            self.read(range, |hash, _| hashes.push(hash))?;
            Ok(distinct(&hashes))
        })?;
        Ok(counts.into_iter().sum())
    }

    fn map_ranges<T: Send>(&self, work: impl Fn(usize) -> Result<T, Failure> + Sync) -> Result<Vec<T>, Failure> {
        let ranges: Vec<usize> = (0..self.ranges.len()).collect();
        map_on_threads(self.threads, &ranges, |range| work(*range)).into_iter().collect()
    }

    fn read(&self, range: usize, mut take: impl FnMut(u128, u32)) -> Result<(), Failure> {
        let mut decode = |block: &[u8]| {
            for [hash @ .., a, b, c, d] in block.as_chunks::<ENTRY_BYTES>().0 {
                take(u128::from_le_bytes(*hash), u32::from_le_bytes([*a, *b, *c, *d]));
            }
        };
        let ((starts, last), mut block) = (&self.ranges[range], [0; BLOCK_BYTES]);
        for start in starts {
            self.file.read_exact_at(&mut block, *start).map_err(failed)?;
            decode(&block);
        }
        decode(last);
        Ok(())
    }
}

/// Counts different hashes within a batch's memory.
#[derive(Debug, Default)]
pub(crate) struct DistinctHashes {
    hashes: Vec<u128>,
    spilled: Option<SpilledHashes>,
}

impl DistinctHashes {
    pub(crate) fn extend(&mut self, work: &Work<'_>, hashes: &[u128]) -> Result<(), Failure> {
        if self.spilled.is_none() && self.hashes.len() + hashes.len() > hashes_in_memory(work) {
            self.spilled.insert(SpilledHashes::new(work.threads)?).extend(&std::mem::take(&mut self.hashes))?;
        }
        match &mut self.spilled {
            Some(spilled) => spilled.extend(hashes)?,
            None => self.hashes.extend_from_slice(hashes),
        }
        Ok(())
    }

    pub(crate) fn count(self) -> Result<u64, Failure> {
        self.spilled.map_or_else(|| Ok(distinct(&self.hashes)), SpilledHashes::distinct)
    }
}

fn failed(error: io::Error) -> Failure {
    of_temporary_file("keeping row hashes in a temporary file", &error)
}
