//! Exact duplicates within a batch: the first of equal rows is kept.
//!
//! In: rows with their `row128`, in the order of files and rows. Out: which rows repeat an earlier one of their partition.
//! Holds: the set of hashes of one partition of the source, and as many of its rows as the memory allows. Not here:
//! duplicates that may lie in any batch (`identify`, `resolve`).
//!
//! A row is found by its `row128`, an XXH3-128 of an injective encoding. Whether it equals the row that was found is then
//! looked up in the rows themselves while these are in memory: the rows of a partition are held until half of the
//! batch's memory, or 48 MiB, is taken. Beyond that, equal 128-bit hashes alone decide: among 10^9 rows that no adversary made, two
//! different ones share a hash with a chance of about 10^-21. How many rows were compared in which way is
//! part of the evidence. Two unequal rows with one hash, should they ever be met, stop the batch: no row is dropped for them.

use std::hint::black_box;

use arrow::array::RecordBatch;
use hashbrown::HashTable;
use skein_model::data_plane::Failure;
use skein_model::evidence::RuleCheck;

use super::distinct::distinct;
use crate::batch::work::Work;
use crate::checksum::RowComparer;
use crate::dictionaries;
use crate::failure::internal;

/// Part of a batch's memory that held rows may take.
const HELD_SHARE: usize = 2;
/// Most bytes of held rows, whatever memory there is.
const MAX_HELD_BYTES: usize = 48 << 20;
/// Rows whose places in the set are fetched before any of them is entered: the set is larger than a processor's cache, and
/// fetches that do not wait for each other overlap.
const FETCHED_TOGETHER: usize = 64;

/// Finds repeated rows of one partition after the other.
#[derive(Debug)]
pub(crate) struct Duplicates {
    /// The rule's id.
    pub(crate) rule: String,
    /// Hashes of the kept rows of the partition, in the order in which they were kept.
    hashes: Vec<u128>,
    /// Positions in `hashes`.
    places: HashTable<u32>,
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
    distinct: u64,
}

impl Duplicates {
    /// Duplicates by `rule`; `comparer` is over all columns of the source.
    pub(crate) fn new(work: &Work<'_>, rule: &str, comparer: RowComparer) -> Self {
        Self {
            rule: rule.to_owned(),
            hashes: Vec::new(),
            places: HashTable::new(),
            held: Vec::new(),
            held_from: Vec::new(),
            held_bytes: 0,
            held_most: (work.memory() / HELD_SHARE).min(MAX_HELD_BYTES),
            repeated: Vec::new(),
            comparer,
            compared: 0,
            by_hash_alone: 0,
            kept: 0,
            distinct: 0,
        }
    }

    /// A partition of about `rows` rows begins: rows of another one cannot equal its rows, their partition columns differ.
    pub(crate) fn begin_partition(&mut self, rows: u64) {
        self.end_partition();
        // A hint: footers may lie, and memory is not taken for what is not there.
        let rows = usize::try_from(rows).unwrap_or(0).min(self.held_most / size_of::<u128>());
        self.hashes.reserve(rows);
        self.places.reserve(rows, |_| 0);
    }

    /// Counts how many different rows the partition has kept, from the list and not from the set, and forgets it.
    pub(crate) fn end_partition(&mut self) {
        self.kept += self.hashes.len() as u64;
        self.distinct += distinct(&self.hashes);
        self.hashes.clear();
        self.places.clear();
        self.held.clear();
        self.held_from.clear();
        self.held_bytes = 0;
    }

    /// The rows of the present batch that repeat an earlier one, among those that are `wanted`. `hashes` has one for each row.
    pub(crate) fn find_repeated(
        &mut self,
        hashes: &[u128],
        wanted: impl Fn(usize) -> bool,
    ) -> impl Iterator<Item = usize> {
        for (first, hashes) in (0..).step_by(FETCHED_TOGETHER).zip(hashes.chunks(FETCHED_TOGETHER)) {
            for hash in hashes {
                black_box(self.places.find(*hash as u64, |_| true));
            }
            for (row, hash) in (first..).zip(hashes).filter(|(row, _)| wanted(*row)) {
                self.enter(row, *hash);
            }
        }
        self.repeated.iter().map(|(row, _)| *row as usize)
    }

    /// Notes the row `row` of the present batch as kept, or as repeated.
    #[inline]
    fn enter(&mut self, row: usize, hash: u128) {
        let hashes = &self.hashes;
        let same = |place: &u32| hashes[*place as usize] == hash;
        let entry = self.places.entry(hash as u64, same, |place| hashes[*place as usize] as u64);
        match entry {
            hashbrown::hash_table::Entry::Occupied(entry) => {
                self.repeated.push((row as u32, *entry.get()));
            }
            hashbrown::hash_table::Entry::Vacant(entry) => {
                entry.insert(
                    u32::try_from(hashes.len()).expect("a batch has fewer than 2^32 rows: the plan cuts long before"),
                );
                self.hashes.push(hash);
            }
        }
    }

    /// After the rows of `batch` were looked up: `kept` are those that were first. Holds them, and compares the others
    /// with what they repeat.
    pub(crate) fn end_batch(&mut self, batch: &RecordBatch, kept: &RecordBatch) -> Result<(), Failure> {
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

    /// The rule's own checks, after the last partition.
    pub(crate) fn checks(&self) -> [RuleCheck; 2] {
        let (kept, distinct) = (self.kept, self.distinct);
        [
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
        ]
    }
}
