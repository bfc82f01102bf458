//! Counts distinct 128-bit hashes within a memory limit. Hashes that do not fit go to a temporary file as sorted runs,
//! which are merged at the end.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::convert::identity;
use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::ops::Range;
use std::os::unix::fs::FileExt;

use skein_engine_storage::failure::of_temporary_file;
use skein_model::data_plane::Failure;

pub(super) const HASH_BYTES: usize = size_of::<u128>();
/// Hashes held in memory however low the limit is: shorter runs would make the merge slow.
const MIN_CAPACITY: usize = 1024;

pub(super) struct DistinctCount {
    hashes: Vec<u128>,
    capacity: usize,
    /// It has no name, so the system removes it even after a crash.
    spill: Option<File>,
    /// Byte ranges of the file; each is sorted and has no repeats.
    runs: Vec<Range<u64>>,
}

impl DistinctCount {
    pub(super) fn new(memory_bytes: usize) -> Self {
        let capacity = (memory_bytes / HASH_BYTES).max(MIN_CAPACITY);
        Self { hashes: Vec::new(), capacity, spill: None, runs: Vec::new() }
    }

    pub(super) fn add(&mut self, hash: u128) -> io::Result<()> {
        if self.hashes.len() == self.hashes.capacity() {
            self.make_room()?;
        }
        self.hashes.push(hash);
        Ok(())
    }

    /// Grows only when removing repeats frees less than half, so a column with few values stays small.
    fn make_room(&mut self) -> io::Result<()> {
        self.compact();
        let held = self.hashes.capacity();
        if self.hashes.len() < held / 2 {
            return Ok(());
        }
        if held >= self.capacity {
            return self.write_run();
        }
        self.hashes.reserve_exact((held * 4).clamp(MIN_CAPACITY, self.capacity) - self.hashes.len());
        Ok(())
    }

    fn compact(&mut self) {
        self.hashes.sort_unstable();
        self.hashes.dedup();
    }

    fn write_run(&mut self) -> io::Result<()> {
        let file = match &mut self.spill {
            Some(file) => file,
            none => none.insert(tempfile::tempfile()?),
        };
        let start = self.runs.last().map_or(0, |run| run.end);
        self.runs.push(start..start + (self.hashes.len() * HASH_BYTES) as u64);
        let mut writer = BufWriter::new(file);
        self.hashes.drain(..).try_for_each(|hash| writer.write_all(&hash.to_le_bytes()))?;
        writer.flush()
    }

    pub(super) fn finish(self) -> io::Result<u64> {
        let mut count = 0;
        let counted = self.drain(identity, |_| {
            count += 1;
            Ok(())
        });
        counted.map(|()| count)
    }

    /// Gives each distinct hash to `take`, in ascending order. `failed` converts an error of the temporary file.
    pub(super) fn drain<E>(
        mut self,
        failed: fn(io::Error) -> E,
        mut take: impl FnMut(u128) -> Result<(), E>,
    ) -> Result<(), E> {
        self.compact();
        if self.spill.is_some() {
            self.write_run().map_err(failed)?;
        }
        let Some(file) = self.spill else { return self.hashes.into_iter().try_for_each(take) };
        drop(self.hashes);
        let chunk = ((self.capacity / self.runs.len()).max(1) * HASH_BYTES) as u64;
        let reader = |unread| RunReader { file: &file, unread, chunk, buffer: Vec::new(), at: 0 };
        let mut readers: Vec<RunReader<'_>> = self.runs.into_iter().map(reader).collect();
        let mut heads = BinaryHeap::new();
        for (run, reader) in readers.iter_mut().enumerate() {
            heads.extend(reader.read().map_err(failed)?.map(|hash| Reverse((hash, run))));
        }
        let mut last = None;
        while let Some(Reverse((hash, run))) = heads.pop() {
            if last.replace(hash) != Some(hash) {
                take(hash)?;
            }
            heads.extend(readers[run].read().map_err(failed)?.map(|hash| Reverse((hash, run))));
        }
        Ok(())
    }
}

pub(super) fn spill_failure(error: io::Error) -> Failure {
    of_temporary_file("counting distinct values in a temporary file", &error)
}

/// Reads one run, `chunk` bytes at a time.
struct RunReader<'a> {
    file: &'a File,
    unread: Range<u64>,
    chunk: u64,
    buffer: Vec<u8>,
    at: usize,
}

impl RunReader<'_> {
    fn read(&mut self) -> io::Result<Option<u128>> {
        if self.at == self.buffer.len() {
            let length = self.chunk.min(self.unread.end - self.unread.start);
            self.buffer.resize(length as usize, 0);
            self.file.read_exact_at(&mut self.buffer, self.unread.start)?;
            (self.unread.start, self.at) = (self.unread.start + length, 0);
        }
        let Some(bytes) = self.buffer[self.at..].first_chunk() else { return Ok(None) };
        self.at += HASH_BYTES;
        Ok(Some(u128::from_le_bytes(*bytes)))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use skein_model::random::Random;

    use super::*;

    #[test]
    fn the_count_is_that_of_a_set_and_memory_stays_within_the_limit() {
        let mut random = Random(5);
        for (length, values, spills) in
            [(0, 1, false), (50_000, 300, false), (4096, 1 << 60, false), (4097, 1 << 60, true), (60_000, 20_000, true)]
        {
            let hashes: Vec<u128> = (0..length).map(|_| u128::from(random.below(values)) << 40).collect();
            let mut count = DistinctCount::new(4096 * HASH_BYTES);
            for hash in &hashes {
                count.add(*hash).unwrap();
                assert!(count.hashes.capacity() <= 4096);
            }
            assert_eq!(count.spill.is_some(), spills, "{length} of {values}");
            assert_eq!(count.finish().unwrap(), hashes.iter().collect::<BTreeSet<_>>().len() as u64);
        }
    }
}
