//! ORC's run-length encodings of integers. Hive writes version 2 since 0.12.

use std::iter::repeat_n;

use skein_model::varint;

/// More than the longest run has: 512 values and 31 patches of eight bytes each, after a header.
pub(super) const MAX_RUN_BYTES: usize = 4_400;
/// Bits of a value, by the code in a run's header.
const WIDTHS: [usize; 32] = [
    1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21, 22, 23, 24, 26, 28, 30, 32, 40, 48, 56,
    64,
];

/// Signed streams hold their values in zigzag encoding.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::orc) enum Sign {
    Signed,
    Unsigned,
}

impl Sign {
    fn decode(self, stored: u64) -> i64 {
        match self {
            Self::Signed => varint::signed(stored),
            Self::Unsigned => stored.cast_signed(),
        }
    }
}

/// Takes one run off `bytes`, and appends its values. Returns `None` if the run is truncated or invalid.
pub(in crate::orc) fn decode_run(bytes: &mut &[u8], sign: Sign, values: &mut Vec<i64>) -> Option<()> {
    const SHORT_REPEAT: usize = 0;
    const DIRECT: usize = 1;
    const PATCHED_BASE: usize = 2;

    let header = byte(bytes)?;
    if header >> 6 == SHORT_REPEAT {
        let value = sign.decode(big_endian(bytes, (header >> 3) + 1)?);
        values.extend(repeat_n(value, (header & 7) + 3));
        return Some(());
    }
    let width = WIDTHS[header >> 1 & 31];
    let count = ((header & 1) << 8 | byte(bytes)?) + 1;
    match header >> 6 {
        DIRECT => values.extend(unpack(bytes, width, count)?.map(|stored| sign.decode(stored))),
        PATCHED_BASE => decode_patched(bytes, width, count, values)?,
        _ => decode_deltas(bytes, width, count, sign, values)?,
    }
    Some(())
}

/// The same for version 1.
pub(in crate::orc) fn decode_early_run(bytes: &mut &[u8], sign: Sign, values: &mut Vec<i64>) -> Option<()> {
    let header = bytes.split_off_first()?.cast_signed();
    if header < 0 {
        for _ in 0..header.unsigned_abs() {
            values.push(sign.decode(varint::take(bytes)?));
        }
    } else {
        let step = i64::from(bytes.split_off_first()?.cast_signed());
        let first = sign.decode(varint::take(bytes)?);
        values.extend((0..i64::from(header) + 3).map(|index| first.wrapping_add(index * step)));
    }
    Some(())
}

/// Distances from a base, and a list of patches with the high bits of the few large ones.
fn decode_patched(bytes: &mut &[u8], width: usize, count: usize, values: &mut Vec<i64>) -> Option<()> {
    let third = byte(bytes)?;
    let fourth = byte(bytes)?;
    let base_bytes = (third >> 5) + 1;
    let patch_width = WIDTHS[third & 31];
    let gap_width = (fourth >> 5) + 1;
    let entry_width = WIDTHS.into_iter().find(|width| *width >= gap_width + patch_width)?;

    let stored_base = big_endian(bytes, base_bytes)?;
    let sign_bit = 1_u64 << (8 * base_bytes - 1);
    let magnitude = (stored_base & !sign_bit).cast_signed();
    let base = if stored_base & sign_bit == 0 { magnitude } else { -magnitude };

    let mut at = values.len();
    values.extend(unpack(bytes, width, count)?.map(|distance| base.wrapping_add_unsigned(distance)));
    // A gap above 255 takes several entries, of which all but the last have an empty patch.
    for entry in unpack(bytes, entry_width, fourth & 31)? {
        at += usize::try_from(entry >> patch_width).ok()?;
        let high_bits = (entry & ((1 << patch_width) - 1)).checked_shl(width as u32)?;
        let value = values.get_mut(at)?;
        *value = value.wrapping_add_unsigned(high_bits);
    }
    Some(())
}

/// A first value and a first step, whose direction all further steps share.
fn decode_deltas(bytes: &mut &[u8], width: usize, count: usize, sign: Sign, values: &mut Vec<i64>) -> Option<()> {
    let first = sign.decode(varint::take(bytes)?);
    let step = Sign::Signed.decode(varint::take(bytes)?);
    // Here the code of one bit means that all steps are equal.
    if width == 1 {
        let last = i128::from(first) + i128::from(step) * (count as i128 - 1);
        i64::try_from(last).ok()?;
        values.extend((0..count).map(|index| first.wrapping_add(step.wrapping_mul(index as i64))));
        return Some(());
    }
    let mut value = first.checked_add(step)?;
    values.extend([first, value]);
    for distance in unpack(bytes, width, count.checked_sub(2)?)? {
        value = if step < 0 { value.checked_sub_unsigned(distance)? } else { value.checked_add_unsigned(distance)? };
        values.push(value);
    }
    Some(())
}

/// Takes `count` values of `width` bits off `bytes`. Widths above 32 are whole bytes, so each value is within one word.
fn unpack<'a>(bytes: &mut &'a [u8], width: usize, count: usize) -> Option<impl Iterator<Item = u64> + use<'a>> {
    let packed: &'a [u8] = bytes;
    *bytes = packed.get((width * count).div_ceil(8)..)?;
    let unused_bits = 64 - width;
    Some((0..count).map(move |index| {
        let bit = index.wrapping_mul(width);
        let rest = &packed[bit / 8..];
        let word = rest.first_chunk().copied().unwrap_or_else(|| padded(rest));
        u64::from_be_bytes(word) << (bit % 8) >> unused_bits
    }))
}

#[cold]
fn padded(last_bytes: &[u8]) -> [u8; 8] {
    let mut word = [0; 8];
    word[..last_bytes.len()].copy_from_slice(last_bytes);
    word
}

fn big_endian(bytes: &mut &[u8], length: usize) -> Option<u64> {
    unpack(bytes, 8 * length, 1)?.next()
}

fn byte(bytes: &mut &[u8]) -> Option<usize> {
    bytes.split_off_first().map(|byte| usize::from(*byte))
}
