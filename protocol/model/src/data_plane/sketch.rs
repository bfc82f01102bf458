//! A sketch of a set of row hashes, from which some of the rows that only one of two sets has can be recovered.
//!
//! Each hash is added to a cell of one stratum, and each stratum gets half as many hashes as the one before. So however many
//! rows differ, some stratum has few of them, and a cell with exactly one gives its hash away.
//! Source: Eppstein, Goodrich, Uyeda, Varghese, "What's the Difference?", SIGCOMM 2011.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::sums::Sum128;

const STRATA: u32 = 40;
const CELLS_PER_STRATUM: u32 = 16;
/// Each hash is placed so many times, so that two rows rarely hide each other everywhere.
const PLACEMENTS: u32 = 3;
/// A row that one set has more than so many times too often is not recovered.
const MOST_REPEATS: u64 = 16;

/// The sketch. Sketches of disjoint sets add up.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct RowSketch(BTreeMap<u32, Cell>);

/// The count and sum of a cell's hashes, and a sum of their scrambled forms that tells whether there is only one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
struct Cell(u64, Sum128, Sum128);

impl Cell {
    fn of(hash: u128) -> Self {
        Self(1, Sum128(hash), Sum128((hash ^ (hash >> 61)).wrapping_mul(hash.rotate_left(47) | 1)))
    }

    fn add(&mut self, other: Self) {
        *self =
            Self(self.0 + other.0, Sum128(self.1.0.wrapping_add(other.1.0)), Sum128(self.2.0.wrapping_add(other.2.0)));
    }
}

impl RowSketch {
    /// Adds a row.
    pub fn add(&mut self, hash: u128) {
        let mut bits = hash;
        for placement in 0..PLACEMENTS {
            let cell = u32::from(bits.to_le_bytes()[0]) % CELLS_PER_STRATUM;
            let stratum = (bits >> 4).trailing_zeros().min(STRATA - 1);
            self.0.entry((placement * STRATA + stratum) * CELLS_PER_STRATUM + cell).or_default().add(Cell::of(hash));
            bits = bits.rotate_right(43);
        }
    }

    /// Adds the rows of another sketch.
    pub fn merge(&mut self, other: &Self) {
        other.0.iter().for_each(|(place, cell)| self.0.entry(*place).or_default().add(*cell));
    }

    /// Some of the hashes that this set has more often than `other`.
    #[must_use]
    pub fn only_here(&self, other: &Self) -> BTreeSet<Sum128> {
        let single = |(place, cell): (&u32, &Cell)| {
            let theirs = other.0.get(place).copied().unwrap_or_default();
            let times = cell.0.checked_sub(theirs.0).filter(|times| (1..=MOST_REPEATS).contains(times))?;
            let explains = |hash: &u128| {
                let mut filled = theirs;
                (0..times).for_each(|_| filled.add(Cell::of(*hash)));
                filled == *cell
            };
            quotients(cell.1.0.wrapping_sub(theirs.1.0), times.into()).find(explains).map(Sum128)
        };
        self.0.iter().filter_map(single).collect()
    }
}

/// The quotient of a sum modulo 2^128 for each number of overflows that it can have had.
fn quotients(sum: u128, times: u128) -> impl Iterator<Item = u128> {
    // 2^128 is `whole * times + rest`.
    let whole = u128::MAX / times;
    let rest = u128::MAX % times + 1;
    (0..times).map(move |overflows| sum / times + overflows * whole + (sum % times + overflows * rest) / times)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::hash::Hash256;

    fn hash(row: u64) -> u128 {
        u128::from_le_bytes(*Hash256::of(&row.to_le_bytes()).0.first_chunk().unwrap())
    }

    #[test]
    fn a_row_that_one_side_has_several_times_is_recovered() {
        for times in 1..=MOST_REPEATS {
            let mut sketch = RowSketch::default();
            (0..times).for_each(|_| sketch.add(hash(times)));
            assert_eq!(sketch.only_here(&RowSketch::default()), BTreeSet::from([Sum128(hash(times))]));
        }
    }

    #[test]
    fn a_sketch_gives_away_rows_of_one_side_only_however_many_differ() {
        for (seed, differing) in (0..).zip([1, 1, 1, 1, 2, 3, 50, 3_000]) {
            let (first, mut sides) = (seed * 100_000, [RowSketch::default(), RowSketch::default()]);
            let rows = [first..first + 3_000, first + differing..first + 3_000 + differing];
            sides.iter_mut().zip(rows).for_each(|(side, rows)| rows.for_each(|row| side.add(hash(row))));
            let found = sides[0].only_here(&sides[1]);
            let wanted: BTreeSet<Sum128> = (first..first + differing).map(|row| Sum128(hash(row))).collect();
            assert!(!found.is_empty() && found.is_subset(&wanted), "{differing} rows differ: {found:?}");
            assert!(sides[0].only_here(&sides[0]).is_empty());
        }
    }
}
