//! Parquet's hybrid of run lengths and bit-packing, which levels and dictionary indexes are written in.
//!
//! In: bitmaps, indexes. Out: bytes. Not here: where they stand in a page (`chunk`).

/// Values of a group: bit-packed runs are whole groups.
const GROUP: usize = 8;
/// Values that are either all packed or all written as run lengths, because zstd compresses a close mix of the two badly.
const BLOCK: usize = 512 * GROUP;
/// Run lengths pay where the mean run would take this many bits if it were packed.
const MIN_RUN_BITS: usize = 24;

/// Definition levels of a flat column: `rows` values that are all there, or of which `validity` (a bit each, lowest first) says
/// which are.
pub(super) fn put_validity(out: &mut Vec<u8>, rows: usize, validity: Option<&[u8]>) {
    put_with_length(out, |out| match validity {
        None => {
            put_varint(out, rows << 1);
            out.push(1);
        }
        Some(bits) => {
            let bytes = rows.div_ceil(GROUP);
            put_varint(out, (bytes << 1) | 1);
            out.extend_from_slice(&bits[..bytes]);
        }
    });
}

/// Levels of a nested column. A page has none of a kind whose `max_level` is zero.
pub(super) fn put_levels(out: &mut Vec<u8>, levels: &[u8], max_level: u8) {
    if max_level > 0 {
        put_with_length(out, |out| put_indexes(out, levels, width(usize::from(max_level) + 1)));
    }
}

fn put_with_length(out: &mut Vec<u8>, put: impl FnOnce(&mut Vec<u8>)) {
    let at = out.len();
    out.extend_from_slice(&[0; 4]);
    put(out);
    let length = u32::try_from(out.len() - at - 4).expect("a page's levels are fewer than its bytes");
    out[at..at + 4].copy_from_slice(&length.to_le_bytes());
}

/// Bits that indexes into `values` values need; one at least, because some readers stumble over none.
pub(super) fn width(values: usize) -> u8 {
    let bits = usize::BITS - values.saturating_sub(1).leading_zeros();
    u8::try_from(bits.max(1)).expect("a usize has at most 64 bits")
}

/// `indexes`, each below 2^`width`, as runs.
pub(super) fn put_indexes<T: Copy + Eq + Into<u64>>(out: &mut Vec<u8>, indexes: &[T], width: u8) {
    let blocks: Vec<bool> = indexes.chunks(BLOCK).map(|block| has_long_runs(block, width)).collect();
    let mut rest = indexes;
    for alike in blocks.chunk_by(|one, next| one == next) {
        let (part, after) = rest.split_at(rest.len().min(alike.len() * BLOCK));
        if alike[0] {
            put_run_lengths(out, part, width);
        } else {
            pack(out, part, width);
        }
        rest = after;
    }
}

fn has_long_runs<T: Eq>(block: &[T], width: u8) -> bool {
    let changes = block.iter().zip(&block[1..]).map(|(one, next)| u16::from(one != next)).fold(0, u16::wrapping_add);
    let runs = usize::from(changes) + 1;
    // However wide the values are, a mean run below 3.5 does not pay for its header.
    block.len() * usize::from(width) >= MIN_RUN_BITS * runs && 2 * block.len() >= 7 * runs
}

fn put_run_lengths<T: Copy + Eq + Into<u64>>(out: &mut Vec<u8>, mut indexes: &[T], width: u8) {
    let unused_bytes = size_of::<u64>() - usize::from(width).div_ceil(8);
    while let Some(&value) = indexes.first() {
        let whole = GROUP * indexes.as_chunks::<GROUP>().0.iter().take_while(|group| **group == [value; GROUP]).count();
        let length = whole + indexes[whole..].iter().take_while(|index| **index == value).count();
        put_varint(out, length << 1);
        out.extend_from_slice(&u64::to_le_bytes(value.into()));
        out.truncate(out.len() - unused_bytes);
        indexes = &indexes[length..];
    }
}

/// One bit-packed run; the last group is filled up with zeros.
fn pack<T: Copy + Into<u64>>(out: &mut Vec<u8>, indexes: &[T], width: u8) {
    put_varint(out, (indexes.len().div_ceil(GROUP) << 1) | 1);
    let (groups, rest) = indexes.as_chunks::<GROUP>();
    // With a constant width, a group is packed by constant shifts and without a branch.
    macro_rules! pack_groups_of {
        ($($width:literal)*) => {
            match width {
                $($width => groups.iter().for_each(|group| pack_group(out, group, $width)),)*
                _ => groups.iter().for_each(|group| pack_group(out, group, width)),
            }
        };
    }
    pack_groups_of!(1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18);
    if !rest.is_empty() {
        pack_group(out, rest, width);
    }
}

#[inline(always)]
fn pack_group<T: Copy + Into<u64>>(out: &mut Vec<u8>, group: &[T], width: u8) {
    let width = usize::from(width);
    let mut words = [0_u64; 4];
    for (at, index) in group.iter().enumerate() {
        let index: u64 = (*index).into();
        let word = at * width / 64;
        let shift = at * width % 64;
        words[word] |= index << shift;
        if shift + width > 64 {
            words[word + 1] |= index >> (64 - shift);
        }
    }
    out.extend_from_slice(&words.map(u64::to_le_bytes).as_flattened()[..width]);
}

fn put_varint(out: &mut Vec<u8>, value: usize) {
    skein_model::varint::put(out, value as u64);
}
