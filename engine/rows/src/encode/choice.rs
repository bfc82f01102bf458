//! Decides from a chunk's first values whether it keeps its dictionary or is written plain.
//!
//! The size after zstd counts. zstd finds repeats in plain values too, but can do little with packed indexes, so a dictionary pays only
//! if values come several times each.

use super::codec::Content;
use super::{DICTIONARY_BYTES, PAGE_VALUES};

/// With this many occurrences of each value on average, a dictionary pays in any order.
const MANY_REPEATS: usize = 16;
/// The share of distinct values up to which a dictionary is smaller, for strings and for numbers.
const STRINGS_PERCENT: usize = 40;
const NUMBERS_PERCENT: usize = 25;
/// The same where equal values are close together, which makes them cheap for zstd.
const CLUSTERED_PERCENT: usize = 20;
/// So many distinct values can pay within one page. As strings they may exceed [`DICTIONARY_BYTES`]: written plain, most of them would be
/// stored again in every page.
const FEW_DISTINCT: usize = 28 * 1024;
const STRING_DICTIONARY_BYTES: usize = 8 * DICTIONARY_BYTES;
/// [`FEW_DISTINCT`] longer strings would take too much memory for a dictionary that may be given up.
const LONG_STRING_BYTES: usize = 112;
/// Beside strings of this mean length, indexes cost little.
const COSTLY_STRING_BYTES: usize = 64;
/// The share of such strings' bytes up to which their dictionary pays from the start.
const COSTLY_STRINGS_PERCENT: usize = 70;

/// The first values of a chunk, without nulls.
pub(super) struct Sample<'a> {
    pub(super) indexes: &'a [u32],
    /// Length of the dictionary.
    pub(super) distinct: usize,
    pub(super) dictionary_bytes: usize,
    /// The size of the values without a dictionary.
    pub(super) plain_bytes: usize,
    /// Values that the whole chunk is expected to have.
    pub(super) expected_values: usize,
    pub(super) content: Content,
}

/// Bytes of a dictionary above which the rest of its chunk is written plain.
pub(super) fn dictionary_limit(content: Content) -> usize {
    if content == Content::Bytes { STRING_DICTIONARY_BYTES } else { DICTIONARY_BYTES }
}

/// Whether a dictionary is judged before its first page is full. A small one waits, because its values may all come again, as in
/// daily snapshots of the same keys.
pub(super) fn is_judged_early(distinct: usize, dictionary_bytes: usize) -> bool {
    distinct > FEW_DISTINCT || dictionary_bytes > DICTIONARY_BYTES.max(distinct * LONG_STRING_BYTES)
}

/// Whether the chunk is expected to be smaller with its dictionary.
pub(super) fn dictionary_pays(sample: &Sample<'_>) -> bool {
    let Sample { indexes, distinct, dictionary_bytes, plain_bytes, expected_values, content } = *sample;
    if indexes.is_empty() || distinct * MANY_REPEATS <= indexes.len() {
        return true;
    }
    let spread = Spread::of(sample);
    if content != Content::Bytes && spread.is_clustered() && is_grouped(sample) {
        return false;
    }
    // Skewed values, such as URLs, have no end of rare ones, so the estimate below would refuse them. Yet zstd would store the
    // popular ones again in every page, and take twice as long.
    let are_costly = dictionary_bytes >= distinct * COSTLY_STRING_BYTES;
    if are_costly && !spread.is_clustered() && dictionary_bytes * 100 <= plain_bytes * COSTLY_STRINGS_PERCENT {
        return true;
    }
    let percent = match content {
        _ if spread.is_clustered() => CLUSTERED_PERCENT,
        Content::Bytes => STRINGS_PERCENT,
        _ => NUMBERS_PERCENT,
    };
    let pays_over = |values: usize| {
        let values = values.max(indexes.len());
        let expected = spread.expected_distinct(values as f64 / indexes.len() as f64);
        let limit = if expected <= FEW_DISTINCT { dictionary_limit(content) } else { DICTIONARY_BYTES };
        expected.saturating_mul(dictionary_bytes) / distinct <= limit
            && expected.saturating_mul(100) <= values.saturating_mul(percent)
    };
    // A dictionary that fills up later has still paid for the pages before.
    pays_over(expected_values) || pays_over(expected_values.min(PAGE_VALUES))
}

/// Whether nearly every value has a single run, like the key of a parent row. Indexes would only add to such numbers.
fn is_grouped(sample: &Sample<'_>) -> bool {
    let changes = sample.indexes.windows(2).filter(|pair| pair[0] != pair[1]).count();
    changes * 10 <= sample.distinct * 11
}

/// Counts of a sample's distinct values by the quarters of the sample in which they occur. Counting quarters instead of rows keeps runs
/// and near repeats from looking like a small set of values.
#[derive(Default)]
struct Spread {
    in_one: usize,
    in_two_adjacent: usize,
    in_two_apart: usize,
    in_more: usize,
}

impl Spread {
    fn of(sample: &Sample<'_>) -> Self {
        let mut quarters_of = vec![0_u8; sample.distinct];
        for (quarter, indexes) in sample.indexes.chunks(sample.indexes.len().div_ceil(4)).enumerate() {
            for index in indexes {
                quarters_of[*index as usize] |= 1 << quarter;
            }
        }
        let mut counts = [0_usize; 16];
        for quarters in quarters_of {
            counts[usize::from(quarters)] += 1;
        }
        let mut spread = Self::default();
        for (quarters, count) in counts.into_iter().enumerate() {
            match quarters {
                0b0001 | 0b0010 | 0b0100 | 0b1000 => spread.in_one += count,
                0b0011 | 0b0110 | 0b1100 => spread.in_two_adjacent += count,
                0b0101 | 0b1010 | 0b1001 => spread.in_two_apart += count,
                _ => spread.in_more += count,
            }
        }
        spread
    }

    fn distinct(&self) -> usize {
        self.in_one + self.in_two_adjacent + self.in_two_apart + self.in_more
    }

    fn is_clustered(&self) -> bool {
        (self.in_two_apart + self.in_more) * 100 < self.distinct()
    }

    /// Distinct values among `times` as many rows, by the Chao2 estimator of unseen species. It is too low for skewed values.
    fn expected_distinct(&self, times: f64) -> usize {
        // In random order, half of the pairs of quarters are adjacent. The surplus are clusters that cross a border.
        let once = (self.in_one + self.in_two_adjacent.saturating_sub(self.in_two_apart)).max(1) as f64;
        if self.in_two_apart == 0 {
            return (self.distinct() as f64 + once * (times - 1.0)) as usize;
        }
        let twice = (2 * self.in_two_apart) as f64;
        let unseen = 0.75 * once * once / (2.0 * twice);
        let missed_by_quarter = 1.0 - once / (4.0 * unseen + once);
        self.distinct() + (unseen * (1.0 - missed_by_quarter.powf(4.0 * (times - 1.0)))) as usize
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use skein_model::random::Random;

    use super::*;

    const SEEN: usize = 16 * 1024;
    const CHUNK: usize = 1024 * 1024;

    /// The decision after `seen` values of `width` bytes, which must be the same for several seeds.
    fn pays(width: usize, seen: usize, expected_values: usize, value: impl Fn(u64, &mut Random) -> u64) -> bool {
        let decisions = [1, 2, 3].map(|seed| {
            let mut random = Random(seed);
            let mut dictionary = BTreeMap::new();
            let mut indexes = Vec::new();
            for row in 0..seen as u64 {
                let next = dictionary.len() as u32;
                indexes.push(*dictionary.entry(value(row, &mut random)).or_insert(next));
            }
            dictionary_pays(&Sample {
                indexes: &indexes,
                distinct: dictionary.len(),
                dictionary_bytes: dictionary.len() * width,
                plain_bytes: seen * width,
                expected_values,
                content: if width == 8 { Content::Words64 } else { Content::Bytes },
            })
        });
        assert_eq!(decisions, [decisions[0]; 3]);
        decisions[0]
    }

    #[test]
    fn a_small_chunk_keeps_a_dictionary_only_for_values_that_repeat() {
        for width in [8, 30] {
            assert!(pays(width, 600, 600, |_, random| random.below(100)));
            assert!(!pays(width, 600, 600, |_, random| random.below(2500)));
            assert!(!pays(width, 1, 1, |row, _| row));
        }
    }

    #[test]
    fn repeats_are_foreseen_from_a_sample_that_has_few() {
        assert!(pays(8, SEEN, CHUNK, |_, random| random.below(100_000)));
        assert!(!pays(8, SEEN, CHUNK / 8, |_, random| random.below(100_000)));
        assert!(!pays(8, SEEN, CHUNK, |_, random| random.below(200_000)));
        assert!(!pays(8, SEEN, usize::MAX, |row, _| row));
    }

    #[test]
    fn near_repeats_are_not_taken_for_a_small_set_of_values() {
        assert!(!pays(8, SEEN, CHUNK, |row, _| row / 8));
        assert!(!pays(8, SEEN, CHUNK, |row, random| row / 3 + random.below(600)));
        assert!(pays(8, SEEN, CHUNK, |row, random| row / 10 + random.below(600)));
        assert!(pays(8, SEEN, CHUNK, |row, _| row / 100));
    }

    #[test]
    fn skewed_strings_keep_a_dictionary_if_they_are_long() {
        let skewed = |_, random: &mut Random| 3e6_f64.powf(random.below(1_000_000) as f64 / 1e6) as u64;
        assert!(pays(160, SEEN, CHUNK, skewed));
        assert!(!pays(60, SEEN, CHUNK, skewed));
        assert!(!pays(160, SEEN, CHUNK, |row, _| row / 2));
    }

    #[test]
    fn long_strings_get_a_larger_dictionary_if_they_are_few() {
        assert!(pays(200, SEEN / 2, CHUNK, |_, random| random.below(20_000)));
        assert!(!pays(200, SEEN / 2, CHUNK, |_, random| random.below(60_000)));
        assert!(!pays(128_000, 9, 20_000, |row, _| row));
    }
}
