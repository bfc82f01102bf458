//! A sketch of a set of row hashes, from which some of the rows that only one of two sets has can be recovered.
//!
//! Each hash is added to a cell of one stratum, and each stratum gets half as many hashes as the one before. So however many
//! rows differ, some stratum has few of them, and a cell with exactly one gives its hash away.
//! Source: Eppstein, Goodrich, Uyeda, Varghese, "What's the Difference?", SIGCOMM 2011.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::evidence::Sum128;

const STRATA: u32 = 40;
const CELLS_PER_STRATUM: u32 = 16;
/// Each hash is placed so many times, so that two rows rarely hide each other everywhere.
const PLACEMENTS: u32 = 3;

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

    /// Some of the hashes that this set has once more than `other`.
    #[must_use]
    pub fn only_here(&self, other: &Self) -> BTreeSet<Sum128> {
        let single = |(place, cell): (&u32, &Cell)| {
            let mut theirs = other.0.get(place).copied().unwrap_or_default();
            let hash = cell.1.0.wrapping_sub(theirs.1.0);
            theirs.add(Cell::of(hash));
            (theirs == *cell).then_some(Sum128(hash))
        };
        self.0.iter().filter_map(single).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::hash::Hash256;

    fn hash(row: u64) -> u128 {
        u128::from_le_bytes(*Hash256::of(&row.to_le_bytes()).0.first_chunk().unwrap())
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
