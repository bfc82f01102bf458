//! Counts different hashes, apart from the table that found the duplicates: it is that table's check.

/// Bits of the filter for each hash, at least. About one hash in this many shares its bit and is sorted.
const BITS_PER_HASH: usize = 8;

/// How many different numbers `hashes` has. It is exact for any numbers, and quick where their bits are evenly spread.
pub(crate) fn distinct(hashes: &[u128]) -> u64 {
    let words = (hashes.len() * BITS_PER_HASH / 64).next_power_of_two();
    let place = |hash: u128| ((hash >> 6) as usize & (words - 1), 1_u64 << (hash & 63));
    // For 64 bits at a time: which were met, and which were met again. Equal hashes meet at one bit.
    let mut filter = vec![(0_u64, 0_u64); words];
    for hash in hashes {
        let (word, bit) = place(*hash);
        let (met, again) = &mut filter[word];
        *again |= *met & bit;
        *met |= bit;
    }
    let mut candidates = Vec::new();
    for hash in hashes {
        let (word, bit) = place(*hash);
        if filter[word].1 & bit != 0 {
            candidates.push(*hash);
        }
    }
    let alone = hashes.len() - candidates.len();
    // Rows of one key often follow each other, and fewer are then sorted.
    candidates.dedup();
    candidates.sort_unstable();
    candidates.dedup();
    (alone + candidates.len()) as u64
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use skein_model::random::Random;

    use super::*;

    #[test]
    fn the_count_is_that_of_a_set_however_the_bits_are_spread() {
        let mut random = Random(3);
        for (length, values, shift) in
            [(0, 1, 0), (1, 1, 0), (5, 2, 0), (3000, 1000, 0), (3000, 1000, 64), (9000, 1 << 40, 3)]
        {
            let hashes: Vec<u128> = (0..length).map(|_| u128::from(random.below(values)) << shift).collect();
            assert_eq!(distinct(&hashes), hashes.iter().collect::<BTreeSet<_>>().len() as u64);
        }
    }
}
