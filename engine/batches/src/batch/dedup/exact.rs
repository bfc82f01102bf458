//! Exact duplicates within a batch: the first of equal rows is kept.
//!
//! A row is found by its `row128`, an XXH3-128 of an injective encoding. Whether it equals the row that was found is then
//! looked up in the rows themselves while these are in memory: the rows of a partition are held until half of the
//! batch's memory, or 32 MiB, is taken. Beyond that, equal 128-bit hashes alone decide: among 10^9 rows that no adversary made, two
//! different ones share a hash with a chance of about 10^-21. How many rows were compared in which way is
//! part of the evidence. Two unequal rows with one hash, should they ever be met, stop the batch: no row is dropped for them.
//!
//! A partition with more rows than the set can hold is read twice: the first pass finds the repeated rows through a temporary file.

use arrow::array::RecordBatch;
use arrow::buffer::BooleanBuffer;
use skein_engine_rows::checksum::RowComparer;
use skein_engine_rows::dictionaries;
use skein_engine_storage::failure::internal;
use skein_model::data_plane::Failure;
use skein_model::evidence::RuleCheck;

use super::positions::{FETCHED_TOGETHER, PositionTable};
use super::spill::{DistinctHashes, SpilledHashes, hashes_in_memory};
use crate::batch::work::Work;

/// Part of a batch's memory that held rows may take.
const HELD_SHARE: usize = 2;
/// Eighths of it that a set of a known size may take. Downloads and the rows that are being written need the rest.
const SET_EIGHTHS: usize = 3;
/// Most bytes of held rows, whatever memory there is.
const MAX_HELD_BYTES: usize = 32 << 20;

/// The memory of a set that is made for so many rows and never grows: their hashes, and the table.
fn reserved_bytes(rows: usize) -> usize {
    rows.saturating_mul(size_of::<u128>()).saturating_add(PositionTable::bytes_for(rows))
}

/// Finds repeated rows of one partition after the other.
#[derive(Debug)]
pub(crate) struct Duplicates {
    /// The rule's id.
    pub(crate) rule: String,
    /// Hashes of the kept rows of the partition, in the order in which they were kept.
    hashes: Vec<u128>,
    /// Positions in `hashes`.
    places: PositionTable,
    /// The kept rows from the first on, until memory is short.
    held: Vec<RecordBatch>,
    /// Position of the first row of each held batch.
    held_from: Vec<usize>,
    held_bytes: usize,
    held_most: usize,
    /// Rows of this batch that repeat one: the row, and the position of the one it repeats.
    repeated: Vec<(u32, u32)>,
    comparer: RowComparer,
    compared: u64,
    by_hash_alone: u64,
    kept: u64,
    /// The kept rows of all partitions as they were passed on, for the check. It relies neither on the set nor on the partitions.
    kept_hashes: DistinctHashes,
    /// The most hashes of a set that grows, and the most memory of one whose size is known at once.
    most_hashes: usize,
    most_reserved_bytes: usize,
    threads: usize,
    /// Rows that the partition's footers promise, and rows of it that have passed.
    promised_rows: usize,
    passed_rows: usize,
    /// Present once the partition has turned out too large for the set.
    second_pass: Option<SecondPass>,
}

/// The first pass over a partition that is too large for the set.
#[derive(Debug)]
pub(crate) struct FirstPass {
    hashes: SpilledHashes,
    rows: usize,
    /// The second pass begins at this row.
    from: usize,
    digest: u64,
}

#[derive(Debug)]
struct SecondPass {
    repeats: BooleanBuffer,
    /// Of the hashes in their order, in each pass. Rows are dropped by their numbers, so both must have seen the same.
    digests: (u64, u64),
}

fn digest(before: u64, hashes: &[u128]) -> u64 {
    hashes
        .iter()
        .fold(before, |digest, hash| (digest ^ *hash as u64).wrapping_mul(0x9E37_79B9_7F4A_7C15).rotate_left(29))
}

impl FirstPass {
    /// Takes in the hashes of the partition's next rows, of which those that are `wanted` pass the filter.
    pub(crate) fn add(&mut self, hashes: &[u128], wanted: impl Fn(usize) -> bool) -> Result<(), Failure> {
        for (row, hash) in hashes.iter().enumerate().filter(|(row, _)| wanted(*row)) {
            self.hashes.push(*hash, self.rows + row)?;
        }
        self.digest = digest(self.digest, hashes.get(self.from.saturating_sub(self.rows)..).unwrap_or_default());
        self.rows += hashes.len();
        Ok(())
    }
}

impl Duplicates {
    /// Duplicates by `rule`; `comparer` is over all columns of the source.
    pub(crate) fn new(work: &Work<'_>, rule: &str, comparer: RowComparer) -> Self {
        let held_most = (work.memory() / HELD_SHARE).min(MAX_HELD_BYTES);
        Self {
            rule: rule.to_owned(),
            hashes: Vec::new(),
            places: PositionTable::with_capacity(0),
            held: Vec::new(),
            held_from: Vec::new(),
            held_bytes: 0,
            held_most,
            repeated: Vec::new(),
            comparer,
            compared: 0,
            by_hash_alone: 0,
            kept: 0,
            kept_hashes: DistinctHashes::default(),
            most_hashes: hashes_in_memory(work),
            most_reserved_bytes: work.memory() / 8 * SET_EIGHTHS,
            threads: work.threads,
            promised_rows: 0,
            passed_rows: 0,
            second_pass: None,
        }
    }

    /// A partition of about `rows` rows begins: rows of another one cannot equal its rows, their partition columns differ.
    pub(crate) fn begin_partition(&mut self, rows: u64) -> Result<(), Failure> {
        self.end_partition()?;
        // A hint: footers may lie, and memory is not taken for what is not there.
        self.promised_rows = usize::try_from(rows).unwrap_or(usize::MAX);
        if reserved_bytes(self.promised_rows) <= self.most_reserved_bytes {
            self.hashes.reserve_exact(self.promised_rows);
            self.places = PositionTable::with_capacity(self.promised_rows);
        }
        Ok(())
    }

    /// A first pass over the whole partition, if the set has no room for `rows` more. It ends with [`Self::begin_second_pass`].
    pub(crate) fn first_pass(&self, rows: usize) -> Result<Option<FirstPass>, Failure> {
        let room = self.most_hashes.max(self.hashes.capacity());
        if self.second_pass.is_some() || self.promised_rows.max(self.hashes.len() + rows) <= room {
            return Ok(None);
        }
        Ok(Some(FirstPass { hashes: SpilledHashes::new(self.threads)?, rows: 0, from: self.passed_rows, digest: 0 }))
    }

    /// From here to the partition's end, the `first` pass says which rows are repeated.
    pub(crate) fn begin_second_pass(&mut self, first: FirstPass) -> Result<(), Failure> {
        self.forget_rows();
        let repeats = first.hashes.repeats(first.rows)?;
        self.second_pass = Some(SecondPass { repeats, digests: (first.digest, 0) });
        Ok(())
    }

    fn end_partition(&mut self) -> Result<(), Failure> {
        if let Some(SecondPass { digests, .. }) = self.second_pass.take()
            && digests.0 != digests.1
        {
            return Err(internal("dropping duplicates", "two reads of one partition gave different rows"));
        }
        self.passed_rows = 0;
        self.forget_rows();
        Ok(())
    }

    fn forget_rows(&mut self) {
        self.hashes = Vec::new();
        self.places = PositionTable::with_capacity(0);
        self.held.clear();
        self.held_from.clear();
        self.held_bytes = 0;
    }

    /// The rows of the present batch that repeat an earlier one, among those that are `wanted`. `hashes` has one for each row.
    pub(crate) fn find_repeated(
        &mut self,
        hashes: &[u128],
        wanted: impl Fn(usize) -> bool,
    ) -> Result<Vec<usize>, Failure> {
        let before = self.passed_rows;
        self.passed_rows += hashes.len();
        if let Some(SecondPass { repeats, digests }) = &mut self.second_pass {
            digests.1 = digest(digests.1, hashes);
            let is_repeat = |row: usize| before + row < repeats.len() && repeats.value(before + row);
            let repeated: Vec<usize> = (0..hashes.len()).filter(|row| wanted(*row) && is_repeat(*row)).collect();
            self.by_hash_alone += repeated.len() as u64;
            return Ok(repeated);
        }
        for (first, hashes) in (0..).step_by(FETCHED_TOGETHER).zip(hashes.chunks(FETCHED_TOGETHER)) {
            for hash in hashes {
                self.places.prefetch(*hash);
            }
            for (row, hash) in (first..).zip(hashes).filter(|(row, _)| wanted(*row)) {
                self.enter(row, *hash);
            }
        }
        Ok(self.repeated.iter().map(|(row, _)| *row as usize).collect())
    }

    /// Notes the row `row` of the present batch as kept, or as repeated.
    #[inline]
    fn enter(&mut self, row: usize, hash: u128) {
        match self.places.find_or_append(hash, |place| self.hashes[place]) {
            Some(place) => self.repeated.push((row as u32, place as u32)),
            None => self.hashes.push(hash),
        }
    }

    /// After the rows of `batch` were looked up: `kept` are those that were first, with their `kept_hashes`. Holds them, and compares
    /// the others with what they repeat.
    pub(crate) fn end_batch(
        &mut self,
        work: &Work<'_>,
        batch: &RecordBatch,
        kept: &RecordBatch,
        kept_hashes: &[u128],
    ) -> Result<(), Failure> {
        self.kept += kept.num_rows() as u64;
        self.kept_hashes.extend(work, kept_hashes)?;
        if self.second_pass.is_some() {
            return Ok(());
        }
        let from = self.hashes.len() - kept.num_rows();
        let contiguous =
            self.held_from.last().map_or(0, |last| last + self.held.last().map_or(0, RecordBatch::num_rows)) == from;
        let bytes = dictionaries::added_bytes(kept, self.held.last());
        if contiguous && self.held_bytes + bytes <= self.held_most {
            self.held_bytes += bytes;
            self.held_from.push(from);
            self.held.push(kept.clone());
        }
        let repeated = std::mem::take(&mut self.repeated);
        let held_rows =
            self.held_from.last().map_or(0, |last| last + self.held.last().map_or(0, RecordBatch::num_rows));
        let (mut here, gone): (Vec<_>, Vec<_>) =
            repeated.iter().copied().partition(|(_, place)| (*place as usize) < held_rows);
        self.by_hash_alone += gone.len() as u64;
        self.compared += here.len() as u64;
        let compared = self.compare(batch, &mut here);
        self.repeated = repeated;
        self.repeated.clear();
        compared
    }

    /// Compares rows of `batch` with the held rows that they repeat, one held batch after the other.
    fn compare(&mut self, batch: &RecordBatch, pairs: &mut [(u32, u32)]) -> Result<(), Failure> {
        let broken = |why: String| internal("comparing duplicate rows", why);
        let held_of = |(_, place): &(u32, u32)| self.held_from.partition_point(|from| *from <= *place as usize) - 1;
        pairs.sort_unstable_by_key(|(_, place)| *place);
        for pairs in pairs.chunk_by(|one, other| held_of(one) == held_of(other)) {
            let held = held_of(&pairs[0]);
            let rows = pairs.iter().map(|(row, place)| (*place as usize - self.held_from[held], *row as usize));
            let unequal = self.comparer.first_unequal(&self.held[held], batch, rows);
            if let Some((_, row)) = unequal.map_err(|error| broken(error.to_string()))? {
                return Err(broken(format!(
                    "two different rows have one row128 (the second is row {row} of a record batch)"
                )));
            }
        }
        Ok(())
    }

    /// Ends the last partition, and returns the rule's own checks.
    pub(crate) fn finish(mut self) -> Result<[RuleCheck; 2], Failure> {
        self.end_partition()?;
        let kept = self.kept;
        let distinct = self.kept_hashes.count()?;
        Ok([
            RuleCheck {
                rule: self.rule.clone(),
                checked: format!("each of {kept} kept rows is different from all others of its partition"),
                holds: kept == distinct,
                found: format!("{distinct} different rows"),
            },
            RuleCheck {
                rule: self.rule.clone(),
                checked: format!(
                    "each removed row equals a kept one ({} compared value by value, {} by row128 alone)",
                    self.compared, self.by_hash_alone
                ),
                holds: true,
                found: String::new(),
            },
        ])
    }
}
