//! XXH64 as Spark applies it to single values, with the previous hash as the seed.
//!
//! It is written out here to be inlined: a call for each value costs more than the arithmetic. The loops over rows
//! have a version for AVX-512, which is the first extension that multiplies and rotates 64-bit numbers in vectors.

use std::hint::select_unpredictable;
use std::ops::Range;

use multiversion::multiversion;

const PRIME_1: u64 = 0x9E37_79B1_85EB_CA87;
const PRIME_2: u64 = 0xC2B2_AE3D_27D4_EB4F;
const PRIME_3: u64 = 0x1656_67B1_9E37_79F9;
const PRIME_4: u64 = 0x85EB_CA77_C2B2_AE63;
const PRIME_5: u64 = 0x27D4_EB2F_1656_67C5;

/// Inputs from this length on are hashed in four lanes.
const WINDOW: usize = 32;

/// Strings that are hashed together. Their places and words stay in the first-level cache.
pub(super) const STRINGS_AT_ONCE: usize = 256;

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
    avalanche(hash)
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

/// Replaces each of at most [`STRINGS_AT_ONCE`] `hashes` with the XXH64 of the next of `strings`, which are ranges of `data`. The
/// hash before is the seed.
///
/// All of XXH64's branches depend on the length, and mispredicting them costs more than the arithmetic. So each step that some
/// string needs is taken for all rows at once, and its result is thrown away for the others.
#[multiversion(targets("x86_64+avx512dq+avx512vl+bmi2", "x86_64+avx2+bmi2"))]
pub(super) fn chain_strings<I: Iterator<Item = Range<usize>>>(data: &[u8], strings: I, hashes: &mut [u64]) {
    #[inline(always)]
    fn each(hashes: &mut [u64], lengths: &[usize], words: &[u64], step: impl Fn(u64, usize, u64) -> u64) {
        for ((hash, length), word) in hashes.iter_mut().zip(lengths).zip(words) {
            *hash = step(*hash, *length, *word);
        }
    }
    let starts = &mut [0; STRINGS_AT_ONCE][..hashes.len()];
    let lengths = &mut [0; STRINGS_AT_ONCE][..hashes.len()];
    // The bytes behind each string's whole words.
    let rests = &mut [0; STRINGS_AT_ONCE][..hashes.len()];
    for (((start, length), rest), string) in starts.iter_mut().zip(&mut *lengths).zip(&mut *rests).zip(strings) {
        *start = string.start;
        *length = string.end.wrapping_sub(string.start);
        *rest = word_at(data, string.end.wrapping_sub(*length % 8));
    }
    // No length has a bit that this lacks.
    let bits = lengths.iter().fold(0, |bits, length| bits | length);
    if bits >= WINDOW {
        chain_stripes(data, starts, lengths, hashes);
    }
    each(hashes, lengths, rests, |hash, length, _| hash.wrapping_add(PRIME_5).wrapping_add(length as u64));
    for place in 0..bits % WINDOW / 8 {
        let words = &mut [0; STRINGS_AT_ONCE][..hashes.len()];
        for ((word, start), length) in words.iter_mut().zip(&*starts).zip(&*lengths) {
            *word = word_at(data, start.wrapping_add(length / WINDOW * WINDOW).wrapping_add(8 * place));
        }
        each(hashes, lengths, words, |hash, length, word| {
            select_unpredictable(length % WINDOW / 8 > place, eight_bytes(hash, word), hash)
        });
    }
    if bits & 4 != 0 {
        each(hashes, lengths, rests, |hash, length, rest| {
            select_unpredictable(length & 4 != 0, four_bytes(hash, rest as u32), hash)
        });
    }
    for place in 0..bits % 4 {
        each(hashes, lengths, rests, |hash, length, rest| {
            let byte = (rest >> (8 * ((length & 4) | place))) as u8;
            select_unpredictable(length % 4 > place, one_byte(hash, byte), hash)
        });
    }
    each(hashes, lengths, rests, |hash, _, _| avalanche(hash));
}

/// Hashes the stripes of the strings that have any, and subtracts the prime that the next step adds for the sake of the others.
/// It is kept from the callers' vectors, in which the lanes of one string take three times as long.
#[inline(never)]
fn chain_stripes(data: &[u8], starts: &[usize], lengths: &[usize], hashes: &mut [u64]) {
    let mut rows = [0; STRINGS_AT_ONCE];
    let mut count = 0;
    for (row, length) in lengths.iter().enumerate() {
        rows[count] = row;
        count += usize::from(*length >= WINDOW);
    }
    for &row in &rows[..count] {
        let (stripes, _) = data[starts[row]..][..lengths[row]].as_chunks();
        hashes[row] = of_stripes(stripes, hashes[row]).wrapping_sub(PRIME_5);
    }
}

/// The eight bytes from `at` on as a little-endian word, with zeros behind the end of `data`.
#[inline(always)]
fn word_at(data: &[u8], at: usize) -> u64 {
    #[cold]
    fn near_end(data: &[u8], at: usize) -> u64 {
        data.iter().skip(at).rev().fold(0, |word, byte| word << 8 | u64::from(*byte))
    }
    match data.get(at..at.wrapping_add(8)).and_then(<[u8]>::first_chunk) {
        Some(bytes) => u64::from_le_bytes(*bytes),
        None => near_end(data, at),
    }
}

/// Replaces each of `hashes` with the XXH64 of `bytes` that has it as the seed. Each step is taken for all rows at once.
#[multiversion(targets("x86_64+avx512dq+avx512vl+bmi2", "x86_64+avx2+bmi2"))]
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
    fn strings_of_mixed_lengths_equal_the_library_up_to_the_end_of_their_buffer() {
        for longest in 0..100 {
            let data: Vec<u8> = (0..longest).map(|n| (n as u8).wrapping_mul(37) | 1).collect();
            let strings = || (0..=longest).flat_map(|cut| [0..cut, cut..longest]);
            let mut hashes: Vec<u64> = (0..strings().count() as u64).collect();
            chain_strings(&data, strings(), &mut hashes);
            for (seed, (string, hash)) in (0..).zip(strings().zip(hashes)) {
                assert_eq!(hash, xxhash_rust::xxh64::xxh64(&data[string.clone()], seed), "{string:?} of {longest}");
            }
        }
    }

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
