//! Strings that wait to be put into a new order, and the sorting of keys.

use std::hint::black_box;

use arrow::array::{Array, Int32Array, StringArray};
use arrow::datatypes::ArrowNativeType;
use arrow::error::ArrowError;

pub(crate) const HEAD_BYTES: usize = size_of::<u128>();
/// So many keys are sorted by comparing them.
const FEW_KEYS: usize = 12;
const CACHE_LINE_BYTES: usize = 64;
/// Values that are copied with steps of one size.
const COPIED_TOGETHER: usize = 512;

/// Reads `values` into the processor's cache. That is much quicker in their order than in the one in which they are needed.
fn prefetch<T: Copy>(values: &[T]) {
    for value in values.iter().step_by(CACHE_LINE_BYTES / size_of::<T>()) {
        black_box(*value);
    }
}

pub(crate) fn reordered<T: Copy>(values: &[T], order: &[u32]) -> Vec<T> {
    prefetch(values);
    order.iter().map(|row| values[*row as usize]).collect()
}

/// The first bytes of the key `bytes[..length]` as a number. No key is the beginning of another, so the zeros that pad a short one
/// decide nothing.
#[inline]
pub(crate) fn head_of(bytes: &[u8], length: usize) -> u128 {
    let head = bytes.first_chunk().copied().unwrap_or_else(|| {
        let mut padded = [0; HEAD_BYTES];
        padded[..bytes.len()].copy_from_slice(bytes);
        padded
    });
    let excess = if length < HEAD_BYTES { u128::MAX >> (8 * length) } else { 0 };
    u128::from_be_bytes(head) & !excess
}

/// The place of a value in the bytes of its [`Strings`].
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Span {
    start: u32,
    length: u32,
}

/// The bytes of all these values.
pub(crate) fn total_length(spans: &[Span]) -> usize {
    spans.iter().fold(0, |total, span| total.wrapping_add(span.length as usize))
}

/// Arrow's offsets for strings of these lengths, unless they overflow.
pub(crate) fn offsets_of(lengths: impl ExactSizeIterator<Item = u32>) -> Option<Vec<i32>> {
    let mut offsets = vec![0; lengths.len() + 1];
    let mut end = 0_u64;
    for (offset, length) in offsets[1..].iter_mut().zip(lengths) {
        end = end.wrapping_add(length.into());
        *offset = end as i32;
    }
    i32::try_from(end).is_ok().then_some(offsets)
}

/// Values that follow each other, as in an array.
pub(crate) struct OrderedStrings {
    pub(crate) offsets: Vec<i32>,
    pub(crate) bytes: Vec<u8>,
}

#[derive(Default)]
pub(crate) struct Strings {
    bytes: Vec<u8>,
    /// One for each row. Rows from a dictionary share their bytes.
    pub(crate) spans: Vec<Span>,
}

impl Strings {
    pub(crate) fn clear(&mut self) {
        self.bytes.clear();
        self.spans.clear();
    }

    pub(crate) fn value(&self, row: usize) -> &[u8] {
        let span = self.spans[row];
        &self.bytes[span.start as usize..][..span.length as usize]
    }

    /// Appends the values between consecutive `offsets` of `bytes`.
    pub(crate) fn append(&mut self, offsets: &[i32], bytes: &[u8]) {
        let first = offsets[0];
        let values = &bytes[first.as_usize()..offsets[offsets.len() - 1].as_usize()];
        assert!(self.bytes.len() + values.len() <= u32::MAX as usize, "a run ends after 1 GiB and one more array");
        let shift = (self.bytes.len() as u32).wrapping_sub(first.cast_unsigned());
        self.bytes.extend_from_slice(values);
        self.spans.extend(offsets.iter().zip(&offsets[1..]).map(|(from, to)| Span {
            start: from.cast_unsigned().wrapping_add(shift),
            length: to.wrapping_sub(*from).cast_unsigned(),
        }));
    }

    /// Appends the values that `keys` name. A null becomes an empty value.
    pub(crate) fn append_by_keys(&mut self, keys: &Int32Array, dictionary: &StringArray) {
        let before = self.spans.len();
        self.append(dictionary.value_offsets(), dictionary.value_data());
        let entries: Vec<Span> = self.spans.drain(before..).collect();
        self.spans.extend(keys.values().iter().map(|key| entries.get(key.as_usize()).copied().unwrap_or_default()));
        if let Some(nulls) = keys.nulls() {
            (!nulls.inner()).set_indices().for_each(|row| self.spans[before + row] = Span::default());
        }
    }

    /// The values in `order`.
    pub(crate) fn reordered(&self, order: &[u32]) -> Result<OrderedStrings, ArrowError> {
        let spans = reordered(&self.spans, order);
        let total = total_length(&spans);
        let offsets = offsets_of(spans.iter().map(|span| span.length)).ok_or(ArrowError::OffsetOverflowError(total))?;
        let mut bytes = Vec::with_capacity(total + CACHE_LINE_BYTES);
        prefetch(&self.bytes);
        for spans in spans.chunks(COPIED_TOGETHER) {
            match spans.iter().fold(0, |bits, span| bits | span.length) {
                0..16 => self.copy_in_steps::<16>(spans, &mut bytes),
                16..32 => self.copy_in_steps::<32>(spans, &mut bytes),
                _ => self.copy_in_steps::<CACHE_LINE_BYTES>(spans, &mut bytes),
            }
        }
        Ok(OrderedStrings { offsets, bytes })
    }

    /// A value of up to `STEP` bytes is copied with one write of that size instead of a call, and the next overwrites the excess.
    fn copy_in_steps<const STEP: usize>(&self, spans: &[Span], out: &mut Vec<u8>) {
        let start = out.len();
        let end = start + total_length(spans);
        out.resize(end + STEP, 0);
        let bytes = self.bytes.as_slice();
        let mut rest = &mut out[start..];
        for span in spans {
            let length = span.length as usize;
            let source = &bytes[span.start as usize..];
            match (source.first_chunk::<STEP>(), rest.first_chunk_mut()) {
                (Some(source), Some(target)) if length <= STEP => *target = *source,
                _ => copy_exactly(&source[..length], rest),
            }
            rest = &mut rest[length..];
        }
        out.truncate(end);
    }

    /// The rows in the order of their values, which must be [keys](head_of). Equal ones keep their order.
    ///
    /// Plain numbers sort fastest. So an entry has a row in its lower half, and above it four bytes in which the keys differ. Rows
    /// that agree in these are sorted again by later bytes.
    pub(crate) fn sorted_rows(&self) -> Vec<u32> {
        let row_of = |entry: u64| entry as u32;
        let span_of = |entry: u64| self.spans[row_of(entry) as usize];
        let mut entries: Vec<u64> = (0..self.spans.len() as u64).collect();
        let mut unsorted = vec![(0..entries.len(), 0)];
        while let Some((range, equal_bytes)) = unsorted.pop() {
            let mut start = range.start;
            let group = &mut entries[range];
            if group.len() <= FEW_KEYS {
                group.sort_by_key(|entry| self.value(row_of(*entry) as usize));
                continue;
            }
            let first = self.head_after(span_of(group[0]), equal_bytes);
            let mut differences = 0;
            let mut longest = 0;
            for span in group.iter().map(|entry| span_of(*entry)) {
                differences |= first ^ self.head_after(span, equal_bytes);
                longest = longest.max(span.length as usize);
            }
            let mut differing = (0..HEAD_BYTES).filter(|byte| differences.to_be_bytes()[*byte] != 0);
            let chosen: [usize; 4] = std::array::from_fn(|_| differing.next().unwrap_or(HEAD_BYTES - 1));
            if differences != 0 {
                for entry in group.iter_mut() {
                    let head = self.head_after(span_of(*entry), equal_bytes).to_be_bytes();
                    let digits = chosen.iter().fold(0, |digits, byte| digits << 8 | u64::from(head[*byte]));
                    *entry = digits << 32 | u64::from(row_of(*entry));
                }
                group.sort_unstable();
            }
            let compared_bytes = equal_bytes + differing.next().unwrap_or(HEAD_BYTES);
            if compared_bytes >= longest {
                continue;
            }
            for alike in group.chunk_by(|one, other| one >> 32 == other >> 32) {
                if alike.len() > 1 {
                    unsorted.push((start..start + alike.len(), compared_bytes));
                }
                start += alike.len();
            }
        }
        entries.iter().map(|entry| row_of(*entry)).collect()
    }

    #[inline]
    fn head_after(&self, span: Span, skipped: usize) -> u128 {
        let skipped = skipped.min(span.length as usize);
        head_of(&self.bytes[span.start as usize + skipped..], span.length as usize - skipped)
    }
}

/// If this were inlined, the compiler could join it with the copy of a fixed size into one call of `memcpy`.
#[inline(never)]
fn copy_exactly(source: &[u8], target: &mut [u8]) {
    target[..source.len()].copy_from_slice(source);
}

#[cfg(test)]
mod tests {
    use skein_model::random::Random;

    use super::*;

    #[test]
    fn keys_are_in_the_order_of_a_stable_sort() {
        let mut random = Random(1);
        for _ in 0..200 {
            let choices: Vec<u64> = (0..random.place(50)).map(|_| random.pick(&[1, 1, 1, 1, 1, 2, 2, 255])).collect();
            let lengths = [choices.len(), random.place(choices.len() + 1)];
            let mut keys = Strings::default();
            for _ in 0..random.place(600) {
                let choices = &choices[..random.pick(&lengths)];
                // The last byte keeps a key from being the beginning of another.
                let key: Vec<u8> = choices.iter().map(|count| random.below(*count) as u8).chain([255]).collect();
                keys.append(&[0, key.len() as i32], &key);
            }
            let mut expected: Vec<u32> = (0..keys.spans.len() as u32).collect();
            expected.sort_by_key(|row| keys.value(*row as usize));
            assert_eq!(keys.sorted_rows(), expected);
        }
    }
}
