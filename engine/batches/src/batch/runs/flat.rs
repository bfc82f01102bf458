//! Columns of numbers and strings in a scratch block. Numbers and lengths are stored as distances from their minimum, in the fewest
//! bytes. That saves about as much as LZ4, for a fraction of its time.
//!
//! ```text
//! column:  has nulls (1 byte) | validity bits, if so | numbers; or lengths as numbers, then the strings
//! numbers: minimum (16 bytes) | width (1 byte) | a distance of that width for each row
//! ```

use std::ops::Range;

use arrow::buffer::{BooleanBuffer, NullBuffer};
use arrow::datatypes::{ArrowNativeType, DataType};
use bytes::{Buf, Bytes};

use super::strings::{OrderedStrings, Strings, head_of, offsets_of};

/// Whether columns of this type are stored here.
pub(crate) fn is_flat(data_type: &DataType) -> bool {
    matches!(data_type, DataType::Utf8 | DataType::Binary) || matches!(data_type.primitive_width(), Some(4 | 8 | 16))
}

/// Begins a column.
pub(crate) fn write_nulls(nulls: Option<NullBuffer>, out: &mut Vec<u8>) {
    let nulls = nulls.filter(|nulls| nulls.null_count() > 0);
    out.push(nulls.is_some().into());
    if let Some(nulls) = nulls {
        out.extend_from_slice(&nulls.inner().sliced()[..nulls.len().div_ceil(8)]);
    }
}

pub(crate) fn write_strings(strings: &OrderedStrings, rows: Range<usize>, out: &mut Vec<u8>) {
    let offsets = &strings.offsets[rows.start..=rows.end];
    let lengths: Vec<i32> = offsets.iter().zip(&offsets[1..]).map(|(from, to)| to.wrapping_sub(*from)).collect();
    write_numbers(&lengths, out);
    out.extend_from_slice(&strings.bytes[offsets[0].as_usize()..offsets[rows.len()].as_usize()]);
}

pub(crate) fn write_numbers<T: Copy + Ord + Into<i128>>(numbers: &[T], out: &mut Vec<u8>) {
    fn distances<const WIDTH: usize>(numbers: &[impl Copy + Into<i128>], minimum: i128, out: &mut Vec<u8>) {
        out.push(WIDTH as u8);
        let start = out.len();
        out.resize(start + WIDTH * numbers.len(), 0);
        for (slot, number) in out[start..].as_chunks_mut::<WIDTH>().0.iter_mut().zip(numbers) {
            slot.copy_from_slice(&(*number).into().wrapping_sub(minimum).to_le_bytes()[..WIDTH]);
        }
    }
    let minimum = numbers.iter().copied().reduce(T::min).map_or(0, T::into);
    let maximum = numbers.iter().copied().reduce(T::max).map_or(0, T::into);
    out.extend_from_slice(&minimum.to_le_bytes());
    match u128::BITS - maximum.abs_diff(minimum).leading_zeros() {
        0 => out.push(0),
        1..=8 => distances::<1>(numbers, minimum, out),
        9..=16 => distances::<2>(numbers, minimum, out),
        17..=32 => distances::<4>(numbers, minimum, out),
        33..=64 => distances::<8>(numbers, minimum, out),
        _ => distances::<16>(numbers, minimum, out),
    }
}

fn take_bytes(bytes: &mut Bytes, length: usize) -> Option<Bytes> {
    (length <= bytes.len()).then(|| bytes.split_to(length))
}

/// A column whose values are still in the bytes of its block.
pub(crate) struct FlatColumn {
    pub(crate) nulls: Option<NullBuffer>,
    minimum: i128,
    width: usize,
    distances: Bytes,
    /// These two are empty in a column of numbers.
    offsets: Vec<i32>,
    strings: Bytes,
    /// Its size as an array.
    pub(crate) decoded_bytes: usize,
}

impl FlatColumn {
    /// Takes a column from the front of `bytes`. `None` if they begin with none.
    pub(crate) fn read(data_type: &DataType, rows: usize, bytes: &mut Bytes) -> Option<Self> {
        let mut nulls = None;
        if bytes.try_get_u8().ok()? != 0 {
            nulls = Some(BooleanBuffer::new(take_bytes(bytes, rows.div_ceil(8))?.into(), 0, rows).into());
        }
        let minimum = bytes.try_get_i128_le().ok()?;
        let width = usize::from(bytes.try_get_u8().ok().filter(|width| matches!(width, 0 | 1 | 2 | 4 | 8 | 16))?);
        let mut column = Self {
            nulls,
            minimum,
            width,
            distances: take_bytes(bytes, width * rows)?,
            offsets: Vec::new(),
            strings: Bytes::new(),
            decoded_bytes: rows * data_type.primitive_width().unwrap_or(size_of::<i32>()),
        };
        if !data_type.is_primitive() {
            let mut lengths = Vec::new();
            column.append_numbers(0..rows, |length| length as u32, &mut lengths);
            column.offsets = offsets_of(lengths.into_iter())?;
            column.strings = take_bytes(bytes, column.offsets[rows].as_usize())?;
            column.decoded_bytes += column.strings.len();
        }
        Some(column)
    }

    pub(crate) fn append_numbers<T: Copy>(&self, rows: Range<usize>, narrow: impl Fn(i128) -> T, out: &mut Vec<T>) {
        let distances = &self.distances[rows.start * self.width..rows.end * self.width];
        let minimum = self.minimum;
        let number = |distance: i128| narrow(minimum.wrapping_add(distance));
        match self.width {
            0 => out.resize(out.len() + rows.len(), number(0)),
            1 => out.extend(distances.iter().map(|byte| number((*byte).into()))),
            2 => out.extend(distances.as_chunks().0.iter().map(|bytes| number(u16::from_le_bytes(*bytes).into()))),
            4 => out.extend(distances.as_chunks().0.iter().map(|bytes| number(u32::from_le_bytes(*bytes).into()))),
            8 => out.extend(distances.as_chunks().0.iter().map(|bytes| number(u64::from_le_bytes(*bytes).into()))),
            _ => out.extend(distances.as_chunks().0.iter().map(|bytes| number(i128::from_le_bytes(*bytes)))),
        }
    }

    pub(crate) fn append_strings(&self, rows: Range<usize>, out: &mut Strings) {
        out.append(&self.offsets[rows.start..=rows.end], &self.strings);
    }

    #[inline]
    pub(crate) fn string(&self, row: usize) -> &[u8] {
        &self.strings[self.offsets[row].as_usize()..self.offsets[row + 1].as_usize()]
    }

    /// The [head](head_of) of each string.
    pub(crate) fn heads(&self) -> Vec<u128> {
        let bounds = self.offsets.iter().zip(&self.offsets[1..]);
        bounds.map(|(from, to)| head_of(&self.strings[from.as_usize()..], (to - from).as_usize())).collect()
    }
}
