//! Finds out whether a column chunk uses every entry of its dictionary.
//!
//! pyarrow writes all categories of a column into each row group. An entry that a group does not use may be the value of a row that
//! was removed elsewhere, so such a dictionary must not get into a new file.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use parquet::basic::Encoding;
use parquet::column::page::Page;
use parquet::file::metadata::ColumnChunkMetaData;
use parquet::file::serialized_reader::SerializedPageReader;
use skein_engine_rows::held::HeldChunks;

/// `chunk` is described by its page headers. It is read only until every entry was seen. `None` if it cannot be decoded.
pub(super) fn uses_whole_dictionary(chunk: &ColumnChunkMetaData, bytes: &Bytes) -> Option<bool> {
    if chunk.dictionary_page_offset().is_none() {
        return Some(true);
    }
    let held = HeldChunks::new(BTreeMap::from([(chunk.byte_range().0, bytes.clone())]));
    let mut pages = SerializedPageReader::new(Arc::new(held), chunk, 0, None).ok()?;
    let Page::DictionaryPage { buf, num_values, .. } = pages.next()?.ok()? else { return None };
    let mut unused = Some(num_values as usize).filter(|entries| *entries <= buf.len())?;
    let mut is_used = vec![false; unused];
    while unused > 0 {
        let Some(page) = pages.next() else { return Some(false) };
        let Page::DataPage { buf, num_values, encoding, .. } = page.ok()? else { return None };
        if encoding == Encoding::PLAIN {
            continue;
        }
        let mut rest = &buf[..];
        if chunk.column_descr().max_rep_level() > 0 {
            take_levels(&mut rest)?;
        }
        // The padding after the last key looks like keys, so only the levels tell how many there are.
        let mut keys = num_values as usize;
        let defined = u64::try_from(chunk.column_descr().max_def_level()).ok()?;
        if defined > 0 {
            keys = 0;
            let count = |level, times| keys += if level == defined { times } else { 0 };
            for_each_run(take_levels(&mut rest)?, defined.ilog2() + 1, num_values as usize, count)?;
        }
        if keys == 0 {
            continue;
        }
        let (width, runs) = rest.split_first()?;
        for_each_run(runs, u32::from(*width), keys, |key, _| {
            if let Some(is_used @ false) = is_used.get_mut(key as usize) {
                *is_used = true;
                unused -= 1;
            }
        })?;
    }
    Some(true)
}

fn take_levels<'a>(page: &mut &'a [u8]) -> Option<&'a [u8]> {
    let length = u32::from_le_bytes(*page.split_off(..4)?.first_chunk()?);
    page.split_off(..length as usize)
}

/// Decodes `left` numbers of `width` bits from Parquet's hybrid of runs and packed bits. `visit` gets a number and its repetitions.
fn for_each_run(mut bytes: &[u8], width: u32, mut left: usize, mut visit: impl FnMut(u64, usize)) -> Option<()> {
    if width > u32::BITS {
        return None;
    }
    while left > 0 {
        let header_bytes = bytes.iter().take(5).position(|byte| *byte < 0x80)? + 1;
        let header =
            bytes.split_off(..header_bytes)?.iter().rfold(0, |all, byte| (all << 7) | usize::from(byte & 0x7f));
        let is_packed = header % 2 == 1;
        let count = left.min(header / 2 * if is_packed { 8 } else { 1 });
        left -= count;
        if count == 0 {
            return None;
        }
        if !is_packed {
            let number = bytes.split_off(..width.div_ceil(8) as usize)?;
            visit(number.iter().rfold(0, |all, byte| (all << 8) | u64::from(*byte)), count);
            continue;
        }
        let mut waiting = 0_u64;
        let mut bits = 0;
        for _ in 0..count {
            while bits < width {
                waiting |= u64::from(*bytes.split_off_first()?) << bits;
                bits += 8;
            }
            visit(waiting & ((1 << width) - 1), 1);
            waiting >>= width;
            bits -= width;
        }
    }
    Some(())
}
