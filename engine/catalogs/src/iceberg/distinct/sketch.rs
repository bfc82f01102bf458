//! A Theta sketch in the compact form of Apache DataSketches: the least hashes of a column's values.

use std::collections::BTreeSet;

/// Hashes that are kept. Counts are exact up to this, and have a standard error of 1.6 % beyond.
const NOMINAL_ENTRIES: usize = 4_096;
/// The library's default seed, which Puffin prescribes.
const SEED: u32 = 9_001;
const MAX_THETA: u64 = i64::MAX.cast_unsigned();
/// Words of the preamble, serial version, family, two unused bytes, flags (read-only, compact, ordered, empty), the seed's hash.
const HEAD: [u8; 8] = [3, 3, 3, 0, 0, 0x1a, 0xcc, 0x93];
const EMPTY: [u8; 8] = [1, 3, 3, 0, 0, 0x1e, 0xcc, 0x93];

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct ThetaSketch {
    /// All hashes below `theta`.
    hashes: BTreeSet<u64>,
    theta: u64,
}

impl Default for ThetaSketch {
    fn default() -> Self {
        Self { hashes: BTreeSet::new(), theta: MAX_THETA }
    }
}

impl ThetaSketch {
    /// Adds a value in Iceberg's binary form. The library leaves empty ones out.
    pub(super) fn add(&mut self, mut value: &[u8]) {
        if value.is_empty() {
            return;
        }
        let hash = murmur3::murmur3_x64_128(&mut value, SEED).expect("a slice can be read") as u64 >> 1;
        if hash < self.theta && self.hashes.insert(hash) && self.hashes.len() > NOMINAL_ENTRIES {
            self.theta = self.hashes.pop_last().expect("it is full");
        }
    }

    pub(super) fn estimate(&self) -> u128 {
        self.hashes.len() as u128 * u128::from(MAX_THETA) / u128::from(self.theta.max(1))
    }

    pub(super) fn to_bytes(&self) -> Vec<u8> {
        if self.hashes.is_empty() {
            return EMPTY.to_vec();
        }
        let count_and_probability = self.hashes.len() as u64 | u64::from(1.0_f32.to_bits()) << 32;
        let words = [count_and_probability, self.theta].into_iter().chain(self.hashes.iter().copied());
        HEAD.into_iter().chain(words.flat_map(u64::to_le_bytes)).collect()
    }

    /// `None` unless [`Self::to_bytes`] gives these bytes.
    pub(super) fn from_bytes(bytes: &[u8]) -> Option<Self> {
        let mut words = bytes.as_chunks().0.iter().skip(2).copied().map(u64::from_le_bytes);
        let sketch = Self { theta: words.next().unwrap_or(MAX_THETA), hashes: words.collect() };
        (sketch.to_bytes() == bytes).then_some(sketch)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sketch_counts_repeated_values_once_and_is_read_back_only_whole() {
        for distinct in [0_u64, 1, 4_096, 100_000] {
            let mut sketch = ThetaSketch::default();
            (0..distinct).chain(0..distinct).for_each(|value| sketch.add(&value.to_le_bytes()));
            let tolerance = if distinct > 4_096 { distinct / 20 } else { 0 };
            assert!(sketch.estimate().abs_diff(distinct.into()) <= tolerance.into());
            let bytes = sketch.to_bytes();
            assert_eq!(ThetaSketch::from_bytes(&bytes), Some(sketch));
            assert!((0..bytes.len()).step_by(1_001).all(|end| ThetaSketch::from_bytes(&bytes[..end]).is_none()));
        }
    }
}
