//! XXH64 as Spark applies it to single values, with the previous hash as the seed.
//!
//! It is written out here to be inlined: a call for each value costs more than the arithmetic.

use std::hint::select_unpredictable;

use multiversion::multiversion;

const PRIME_1: u64 = 0x9E37_79B1_85EB_CA87;
const PRIME_2: u64 = 0xC2B2_AE3D_27D4_EB4F;
const PRIME_3: u64 = 0x1656_67B1_9E37_79F9;
const PRIME_4: u64 = 0x85EB_CA77_C2B2_AE63;
const PRIME_5: u64 = 0x27D4_EB2F_1656_67C5;

/// Inputs from this length on are hashed in four lanes.
const WINDOW: usize = 32;

/// Strings that are grouped by length together.
pub(super) const STRINGS_AT_ONCE: usize = 1024;
/// Longer strings share the list of shorter ones that end with the same steps.
const LENGTH_LISTS: usize = 4 * WINDOW;

/// XXH64 of the four bytes of `value`, little-endian.
#[inline(always)]
pub(super) fn of_int(value: i32, seed: u64) -> u64 {
    let hash = seed.wrapping_add(PRIME_5).wrapping_add(4);
    avalanche(four_bytes(hash, value.cast_unsigned()))
}

/// XXH64 of the eight bytes of `value`, little-endian.
#[inline(always)]
pub(super) fn of_long(value: i64, seed: u64) -> u64 {
    let hash = seed.wrapping_add(PRIME_5).wrapping_add(8);
    avalanche(eight_bytes(hash, value.cast_unsigned()))
}

/// XXH64 of `bytes`.
pub(super) fn of_bytes(bytes: &[u8], seed: u64) -> u64 {
    avalanche(absorb(bytes, seed))
}

/// All of XXH64 but its last step.
#[inline(always)]
fn absorb(bytes: &[u8], seed: u64) -> u64 {
    let (stripes, rest) = bytes.as_chunks();
    let hash = if stripes.is_empty() { seed.wrapping_add(PRIME_5) } else { of_stripes(stripes, seed) };
    let mut hash = hash.wrapping_add(bytes.len() as u64);
    let (words, rest) = rest.as_chunks();
    for word in words {
        hash = eight_bytes(hash, u64::from_le_bytes(*word));
    }
    let (halves, rest) = rest.as_chunks();
    for half in halves {
        hash = four_bytes(hash, u32::from_le_bytes(*half));
    }
    for byte in rest {
        hash = one_byte(hash, *byte);
    }
    hash
}

#[inline(always)]
fn of_stripes(stripes: &[[u8; WINDOW]], seed: u64) -> u64 {
    let mut lanes =
        [PRIME_1.wrapping_add(PRIME_2), PRIME_2, 0, PRIME_1.wrapping_neg()].map(|lane| seed.wrapping_add(lane));
    for stripe in stripes {
        for (lane, word) in lanes.iter_mut().zip(words(stripe)) {
            *lane = round(*lane, word);
        }
    }
    let [a, b, c, d] = lanes;
    let hash =
        a.rotate_left(1).wrapping_add(b.rotate_left(7)).wrapping_add(c.rotate_left(12)).wrapping_add(d.rotate_left(18));
    lanes.iter().fold(hash, |hash, lane| (hash ^ round(0, *lane)).wrapping_mul(PRIME_1).wrapping_add(PRIME_4))
}

/// Replaces each of at most [`STRINGS_AT_ONCE`] `hashes` with the XXH64 of the string at its place, with it as the seed.
///
/// All of XXH64's branches depend on the length, and mispredicting them costs more than the arithmetic. So strings whose
/// lengths vary are first linked into one list for each length.
#[multiversion(targets("x86_64+avx2+bmi2"))]
pub(super) fn chain_strings(strings: &[&[u8]], hashes: &mut [u64]) {
    const END: u16 = u16::MAX;
    const SAMPLE: usize = 64;
    let strings = &strings[..hashes.len()];
    let changes = strings.windows(2).take(SAMPLE).filter(|pair| pair[0].len() != pair[1].len()).count();
    if changes <= SAMPLE / 4 {
        for (hash, string) in hashes.iter_mut().zip(strings) {
            *hash = absorb(string, *hash);
        }
    } else {
        let mut heads = [END; LENGTH_LISTS];
        let links = &mut [END; STRINGS_AT_ONCE][..strings.len()];
        for (place, (link, string)) in links.iter_mut().zip(strings).enumerate() {
            *link = std::mem::replace(&mut heads[string.len() % LENGTH_LISTS], place as u16);
        }
        for head in heads {
            let mut place = usize::from(head);
            while let Some(next) = links.get(place) {
                hashes[place] = absorb(strings[place], hashes[place]);
                place = usize::from(*next);
            }
        }
    }
    for hash in hashes {
        *hash = avalanche(*hash);
    }
}

/// Replaces each of `hashes` with the XXH64 of `bytes` that has it as the seed. Each step is taken for all rows at once.
#[multiversion(targets("x86_64+avx2+bmi2"))]
pub(super) fn chain_constant(bytes: &[u8], hashes: &mut [u64]) {
    #[inline(always)]
    fn each(hashes: &mut [u64], step: impl Fn(u64) -> u64) {
        for hash in hashes {
            *hash = step(*hash);
        }
    }
    if bytes.len() >= WINDOW {
        return each(hashes, |seed| of_bytes(bytes, seed));
    }
    each(hashes, |seed| seed.wrapping_add(PRIME_5).wrapping_add(bytes.len() as u64));
    let (words, rest) = bytes.as_chunks();
    for word in words {
        each(hashes, |hash| eight_bytes(hash, u64::from_le_bytes(*word)));
    }
    let (halves, rest) = rest.as_chunks();
    for half in halves {
        each(hashes, |hash| four_bytes(hash, u32::from_le_bytes(*half)));
    }
    for byte in rest {
        each(hashes, |hash| one_byte(hash, *byte));
    }
    each(hashes, avalanche);
}

/// The bytes of `window` as little-endian words.
#[inline(always)]
fn words(window: &[u8; WINDOW]) -> [u64; WINDOW / 8] {
    let (words, _) = window.as_chunks::<8>();
    std::array::from_fn(|i| u64::from_le_bytes(words[i]))
}

/// XXH64 of the first `length` bytes of `words`, fewer than all; what follows them has no influence.
///
/// Behind the whole words, steps that a length does not need are computed and thrown away: how many of the last seven
/// bytes there are is chance, and mispredicted branches cost more than these steps.
#[inline(always)]
pub(super) fn of_words<const N: usize>(words: [u64; N], length: usize, seed: u64) -> u64 {
    const { assert!(N <= WINDOW / 8, "longer inputs are hashed in lanes") };
    assert!(length < 8 * N, "the length lies within the words");
    let mut hash = seed.wrapping_add(PRIME_5).wrapping_add(length as u64);
    let mut rest = words[0];
    for i in 0..N - 1 {
        if length < 8 * (i + 1) {
            break;
        }
        hash = eight_bytes(hash, words[i]);
        rest = words[i + 1];
    }
    let half = length & 4 != 0;
    hash = select_unpredictable(half, four_bytes(hash, rest as u32), hash);
    rest = select_unpredictable(half, rest >> 32, rest);
    for i in 0..3 {
        hash = select_unpredictable(length & 3 > i, one_byte(hash, rest as u8), hash);
        rest >>= 8;
    }
    avalanche(hash)
}

#[inline(always)]
fn one_byte(hash: u64, byte: u8) -> u64 {
    (hash ^ u64::from(byte).wrapping_mul(PRIME_5)).rotate_left(11).wrapping_mul(PRIME_1)
}

#[inline(always)]
fn four_bytes(hash: u64, half: u32) -> u64 {
    (hash ^ u64::from(half).wrapping_mul(PRIME_1)).rotate_left(23).wrapping_mul(PRIME_2).wrapping_add(PRIME_3)
}

#[inline(always)]
fn eight_bytes(hash: u64, word: u64) -> u64 {
    (hash ^ round(0, word)).rotate_left(27).wrapping_mul(PRIME_1).wrapping_add(PRIME_4)
}

#[inline(always)]
fn round(lane: u64, word: u64) -> u64 {
    lane.wrapping_add(word.wrapping_mul(PRIME_2)).rotate_left(31).wrapping_mul(PRIME_1)
}

#[inline(always)]
fn avalanche(mut hash: u64) -> u64 {
    hash ^= hash >> 33;
    hash = hash.wrapping_mul(PRIME_2);
    hash ^= hash >> 29;
    hash = hash.wrapping_mul(PRIME_3);
    hash ^ (hash >> 32)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_length_equals_the_library() {
        let bytes: Vec<u8> = (0..100_u8).map(|n| n.wrapping_mul(37)).collect();
        for seed in [0, 42, u64::MAX] {
            for end in 0..bytes.len() {
                let expected = xxhash_rust::xxh64::xxh64(&bytes[..end], seed);
                assert_eq!(of_bytes(&bytes[..end], seed), expected, "{end}");
                let mut chained = [seed; 3];
                chain_constant(&bytes[..end], &mut chained);
                assert_eq!(chained, [expected; 3], "{end}");
                if end < WINDOW {
                    assert_eq!(of_words(words(bytes.first_chunk().unwrap()), end, seed), expected, "{end}");
                }
            }
            for value in [0, 1, -1, i32::MIN, i32::MAX] {
                assert_eq!(of_int(value, seed), xxhash_rust::xxh64::xxh64(&value.to_le_bytes(), seed));
                let value = i64::from(value) << 32;
                assert_eq!(of_long(value, seed), xxhash_rust::xxh64::xxh64(&value.to_le_bytes(), seed));
            }
        }
    }
}
