//! Checksums and counts of rows. They add up, so those of a table follow from those of its batches or files.

mod counts;

pub use counts::SourceEvidence;

use std::str::FromStr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use counts::{REJECTS, RowCounts};

/// A sum of 128-bit hashes modulo 2^128; 32 hexadecimal digits in documents.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, PartialOrd, Ord, derive_more::Display, derive_more::Debug)]
#[display("{_0:032x}")]
#[debug("{_0:032x}")]
pub struct Sum128(pub u128);

impl FromStr for Sum128 {
    type Err = std::num::ParseIntError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        u128::from_str_radix(text, 16).map(Self)
    }
}

/// A sum of signed 64-bit hashes, as a decimal number in documents (that is how SQL engines print it).
#[derive(
    Clone,
    Copy,
    PartialEq,
    Eq,
    Hash,
    Default,
    PartialOrd,
    Ord,
    derive_more::Display,
    derive_more::Debug,
    derive_more::FromStr,
)]
#[debug("{_0}")]
pub struct SignedSum(pub i128);

crate::as_text!(Sum128, {"type": "string", "pattern": "^[0-9a-f]{32}$"});
crate::as_text!(SignedSum, {"type": "string", "pattern": "^-?[0-9]+$"});

/// Count and sum of a set of rows by `row128`; adding sets adds both.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RowSum {
    /// Rows.
    pub rows: u64,
    /// Sum of the rows' hashes modulo 2^128.
    pub sum: Sum128,
}

impl RowSum {
    /// Adds one row.
    pub fn add(&mut self, hash: u128) {
        self.rows += 1;
        self.sum.0 = self.sum.0.wrapping_add(hash);
    }

    /// Adds another set of rows.
    pub fn merge(&mut self, other: &Self) {
        self.rows += other.rows;
        self.sum.0 = self.sum.0.wrapping_add(other.sum.0);
    }

    /// The rows that are not among `part`.
    #[must_use]
    pub fn without(self, part: Self) -> Self {
        Self { rows: self.rows.saturating_sub(part.rows), sum: Sum128(self.sum.0.wrapping_sub(part.sum.0)) }
    }
}

impl std::iter::Sum for RowSum {
    fn sum<I: Iterator<Item = Self>>(parts: I) -> Self {
        let mut all = Self::default();
        parts.for_each(|part| all.merge(&part));
        all
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sums_do_not_depend_on_order_and_count_duplicates() {
        let (mut one, mut two) = (RowSum::default(), RowSum::default());
        for hash in [1, u128::MAX, 7, 7] {
            one.add(hash);
        }
        for hash in [7, 1, 7, u128::MAX] {
            two.add(hash);
        }
        assert_eq!(one, two);
        let mut once = RowSum::default();
        for hash in [7, 1, u128::MAX] {
            once.add(hash);
        }
        assert_ne!(once, two);
    }
}
