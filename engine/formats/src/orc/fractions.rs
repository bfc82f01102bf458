//! Fractions of seconds, which ORC keeps beside the seconds. Arrow writes those before 1970 as negative numbers; Hive fails at them, and
//! the decoder would take them for centuries.
//!
//! In: a stream of fractions, unpacked. Out: whether all of them are fractions of a second.

use super::message::number;

/// A fraction is a number of nanoseconds, behind it three bits that count the zeros which were cut off.
const FRACTIONS: std::ops::Range<i64> = 0..1_000_000_000 << 3;
/// Bits of a number, by the code in the head of a run.
const WIDTHS: [usize; 32] = [
    1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21, 22, 23, 24, 26, 28, 30, 32, 40, 48, 56,
    64,
];

/// How numbers are packed in runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Runs {
    /// Of Hive 0.11 and before.
    First,
    /// Since Hive 0.12.
    Second,
}

/// Whether `stream` has fractions of a second alone. A stream that is cut off is left to the decoder.
pub(super) fn are_fractions(mut stream: &[u8], runs: Runs) -> bool {
    while !stream.is_empty() {
        let run = match runs {
            Runs::First => first_run(&mut stream),
            Runs::Second => second_run(&mut stream),
        };
        match run {
            Some(true) => {}
            Some(false) => return false,
            None => return true,
        }
    }
    true
}

fn is_fraction(number: u64) -> bool {
    FRACTIONS.contains(&number.cast_signed())
}

/// Whether a run that grows or shrinks from `first` by `steps` stays within.
fn stays_within(first: u64, steps: i64) -> bool {
    is_fraction(first) && is_fraction(first.wrapping_add_signed(steps))
}

fn first_run(stream: &mut &[u8]) -> Option<bool> {
    let head = take(stream, 1)?[0].cast_signed();
    if head < 0 {
        let all: Option<Vec<u64>> = (0..head.unsigned_abs()).map(|_| number(stream)).collect();
        return Some(all?.into_iter().all(is_fraction));
    }
    let step = i64::from(take(stream, 1)?[0].cast_signed());
    Some(stays_within(number(stream)?, step * (i64::from(head) + 2)))
}

fn second_run(stream: &mut &[u8]) -> Option<bool> {
    let head = take(stream, 1)?[0];
    let code = usize::from(head >> 1 & 31);
    let kind = head >> 6;
    if kind == 0 {
        let bytes = usize::from(head >> 3 & 7) + 1;
        return Some(is_fraction(numbers(stream, 8 * bytes, 1)?[0]));
    }
    let count = (usize::from(head & 1) << 8 | usize::from(take(stream, 1)?[0])) + 1;
    match kind {
        1 => Some(numbers(stream, WIDTHS[code], count)?.into_iter().all(is_fraction)),
        // The base is the least number of the run, and its first bit the sign.
        2 => {
            let heads = take(stream, 2)?;
            let (bytes, of_patch) = (usize::from(heads[0] >> 5) + 1, WIDTHS[usize::from(heads[0] & 31)]);
            let (of_gap, patches) = (usize::from(heads[1] >> 5) + 1, usize::from(heads[1] & 31));
            let is_negative = take(stream, bytes)?[0] & 0x80 != 0;
            take(stream, (WIDTHS[code] * count).div_ceil(8))?;
            let width = WIDTHS.into_iter().find(|width| *width >= of_gap + of_patch)?;
            take(stream, (width * patches).div_ceil(8))?;
            Some(!is_negative)
        }
        _ => {
            let first = number(stream)?;
            let step = number(stream)?;
            let step = (step >> 1).cast_signed() ^ -(step & 1).cast_signed();
            let further = count.saturating_sub(2);
            // The code of one bit stands for steps that are all alike.
            let steps = if code == 0 {
                step.wrapping_mul(i64::try_from(count).ok()? - 1)
            } else {
                let steps = numbers(stream, WIDTHS[code], further)?;
                let sum = steps.into_iter().fold(0_u64, u64::wrapping_add).cast_signed();
                step.wrapping_add(if step < 0 { sum.wrapping_neg() } else { sum })
            };
            Some(stays_within(first, steps))
        }
    }
}

/// `count` numbers of `width` bits each, the highest bit first.
fn numbers(stream: &mut &[u8], width: usize, count: usize) -> Option<Vec<u64>> {
    let bytes = take(stream, (width * count).div_ceil(8))?;
    let bit = |at: usize| u64::from(bytes[at / 8] >> (7 - at % 8) & 1);
    let one = |index: usize| (index * width..(index + 1) * width).fold(0, |number, at| number << 1 | bit(at));
    Some((0..count).map(one).collect())
}

fn take<'a>(stream: &mut &'a [u8], length: usize) -> Option<&'a [u8]> {
    let (taken, rest) = stream.split_at_checked(length)?;
    *stream = rest;
    Some(taken)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn runs_of_every_kind_are_fractions_or_not() {
        let half = (5_u64 << 3 | 7).to_be_bytes();
        let minus_half = (-5_i64 << 3 | 7).to_be_bytes();
        let second = |stream: &[&[u8]]| are_fractions(&stream.concat(), Runs::Second);
        // Three alike, each of eight bytes.
        assert!(second(&[&[0b0011_1000], &half, &[0b0011_1000], &half]));
        assert!(!second(&[&[0b0011_1000], &half, &[0b0011_1000], &minus_half]));
        // Two numbers of 64 bits.
        assert!(second(&[&[0b0111_1110, 1], &half, &half]));
        assert!(!second(&[&[0b0111_1110, 1], &half, &minus_half]));
        // Three of a byte above a base of two bytes, with one patch of a byte.
        let patched = |base: u8| [0b1000_1110, 2, 0b0010_0111, 0b0000_0001, base, 1, 7, 8, 9, 0, 3];
        assert!(second(&[&patched(0x12)]));
        assert!(!second(&[&patched(0x92)]));
        // From 2 by -1 each, and by steps of four bits.
        assert!(second(&[&[0b1100_0000, 2, 2, 1]]));
        assert!(!second(&[&[0b1100_0000, 3, 2, 1]]));
        assert!(second(&[&[0b1100_0110, 3, 9, 1, 0x44]]));
        assert!(!second(&[&[0b1100_0110, 3, 9, 1, 0x45]]));
        assert!(second(&[&[0b0111_1110, 1, 0]]), "the decoder says what is wrong");
    }

    #[test]
    fn runs_of_old_writers_are_fractions_or_not() {
        let first = |stream: &[u8]| are_fractions(stream, Runs::First);
        assert!(first(&[0, 0xff, 2, 0xfe, 9, 9]));
        assert!(!first(&[1, 0xff, 2]));
        assert!(!first(&[0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 1]));
    }
}
