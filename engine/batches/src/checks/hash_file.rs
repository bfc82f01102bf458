//! The scratch file in which a batch passes on the hashes of its distinct values.
//!
//! It has the sorted hashes of each `count(distinct …)`, one after the other, so each range of each count is one section. A trailer
//! has the offset of every section, and the end of the last. All numbers are little-endian.

use std::io::{self, BufWriter, Write};

use skein_engine_storage::cancel::Cancel;
use skein_engine_storage::failure::of_io;
use skein_engine_storage::files::Files;
use skein_model::data_plane::{Failure, HashFile, RangeCount};
use skein_model::problem::{Code, Problem};
use skein_model::sums::RowSum;

use super::distinct::{DistinctCount, HASH_BYTES, spill_failure};

const OFFSET_BYTES: usize = size_of::<u64>();
const WRITE_BYTES: usize = 256 << 10;
const READ_BYTES: usize = 4 << 20;

fn range_of(hash: u128, ranges: u32) -> usize {
    usize::try_from(((hash >> 96) * u128::from(ranges)) >> 32).expect("it is less than the number of ranges")
}

pub(super) fn write(
    files: &Files,
    location: &str,
    counts: Vec<DistinctCount>,
    ranges: u32,
) -> Result<HashFile, Failure> {
    let failed = |error: io::Error| of_io("writing a scratch file", location, &error);
    let mut writer = BufWriter::with_capacity(WRITE_BYTES, files.create_new(location).map_err(failed)?);
    let mut written = Vec::new();
    let mut lengths = vec![0];
    for count in counts {
        let mut sum = RowSum::default();
        let mut sections = vec![0_u64; ranges as usize];
        count.drain(spill_failure, |hash| {
            sum.add(hash);
            sections[range_of(hash, ranges)] += HASH_BYTES as u64;
            writer.write_all(&hash.to_le_bytes()).map_err(failed)
        })?;
        written.push(sum);
        lengths.extend(sections);
    }
    let mut offset = 0_u64;
    for length in lengths {
        offset += length;
        writer.write_all(&offset.to_le_bytes()).map_err(failed)?;
    }
    writer.into_inner().map_err(|error| failed(error.into_error()))?.finish().map_err(failed)?;
    Ok(HashFile { location: location.to_owned(), written })
}

/// Counts the distinct hashes in one range of many files.
pub(super) struct RangeReader<'a> {
    pub(super) files: &'a Files,
    pub(super) cancel: &'a Cancel,
    pub(super) range: u32,
    pub(super) ranges: u32,
    pub(super) memory_bytes: usize,
}

impl RangeReader<'_> {
    pub(super) fn count(&self, inputs: &[HashFile]) -> Result<Vec<RangeCount>, Failure> {
        let mut counts = Vec::new();
        for position in 0..inputs.first().map_or(0, |input| input.written.len()) {
            let mut hashes = DistinctCount::new(self.memory_bytes);
            let mut read = RowSum::default();
            for input in inputs {
                read.merge(&self.read_section(input, position, &mut hashes)?);
            }
            counts.push(RangeCount { read, distinct: hashes.finish().map_err(spill_failure)? });
        }
        Ok(counts)
    }

    fn read_section(&self, input: &HashFile, position: usize, hashes: &mut DistinctCount) -> Result<RowSum, Failure> {
        let failed = |error: io::Error| of_io("reading a scratch file", &input.location, &error);
        let damaged = || {
            let why = format!("{}: it is not as it was written", input.location);
            let next = "Find out what changed files below the target's warehouse";
            Failure::permanent(Problem::new(Code::StagedFileChanged, "a scratch file", why, next))
        };
        let file = self.files.open(&input.location).map_err(failed)?;
        let trailer = input.written.iter().map(|sum| sum.rows).sum::<u64>() * HASH_BYTES as u64;
        let entry = |section: usize| trailer + (section * OFFSET_BYTES) as u64;
        if file.length() != entry(input.written.len() * self.ranges as usize + 1) {
            return Err(damaged());
        }
        let section = position * self.ranges as usize + self.range as usize;
        let offsets = file.range(entry(section)..entry(section + 2)).map_err(failed)?;
        let (offsets, _) = offsets.as_chunks::<OFFSET_BYTES>();
        let [start, end] = [offsets[0], offsets[1]].map(u64::from_le_bytes);
        if end > trailer {
            return Err(damaged());
        }
        let mut read = RowSum::default();
        for from in (start..end).step_by(READ_BYTES) {
            self.cancel.check()?;
            let bytes = file.range(from..end.min(from + READ_BYTES as u64)).map_err(failed)?;
            for hash in bytes.as_chunks::<HASH_BYTES>().0.iter().copied().map(u128::from_le_bytes) {
                // The sums cannot show a hash that is counted in the wrong range.
                if range_of(hash, self.ranges) != self.range as usize {
                    return Err(damaged());
                }
                read.add(hash);
                hashes.add(hash).map_err(spill_failure)?;
            }
        }
        Ok(read)
    }
}
