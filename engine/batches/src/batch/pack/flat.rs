//! Columns of numbers and strings in a scratch block. Numbers and lengths are stored as distances from their minimum, in the fewest
//! bytes. That saves about as much as LZ4, for a fraction of its time.
//!
//! ```text
//! column:  has nulls (1 byte) | validity bits, if so | numbers; or lengths as numbers, then the strings
//! numbers: minimum (16 bytes) | width (1 byte) | a distance of that width for each row
//! ```

use std::sync::Arc;

use arrow::array::{Array, ArrayData, ArrayRef, BinaryArray, StringArray, make_array};
use arrow::buffer::{BooleanBuffer, Buffer, NullBuffer, OffsetBuffer};
use arrow::datatypes::{ArrowNativeType, DataType};

use super::gather::SHORT_VALUE_BYTES;

/// Whether columns of this type are stored here.
pub(super) fn is_flat(data_type: &DataType) -> bool {
    matches!(data_type, DataType::Utf8 | DataType::Binary) || matches!(data_type.primitive_width(), Some(4 | 8 | 16))
}

/// Appends a column of a [flat](is_flat) type.
pub(super) fn write(column: &dyn Array, out: &mut Vec<u8>) {
    let rows = column.len();
    let nulls = column.nulls().filter(|nulls| nulls.null_count() > 0);
    out.push(nulls.is_some().into());
    if let Some(nulls) = nulls {
        out.extend_from_slice(&nulls.inner().sliced()[..rows.div_ceil(8)]);
    }
    let data = column.to_data();
    match data.data_type().primitive_width() {
        Some(4) => write_numbers(&data.buffer::<i32>(0)[..rows], out),
        Some(8) => write_numbers(&data.buffer::<i64>(0)[..rows], out),
        Some(_) => write_numbers(&data.buffer::<i128>(0)[..rows], out),
        None => {
            let offsets = &data.buffer::<i32>(0)[..=rows];
            let lengths: Vec<i32> =
                offsets.iter().zip(&offsets[1..]).map(|(from, to)| to.wrapping_sub(*from)).collect();
            write_numbers(&lengths, out);
            out.extend_from_slice(&data.buffers()[1][offsets[0].as_usize()..offsets[rows].as_usize()]);
        }
    }
}

/// Takes a column from the front of `bytes`. `None` if they begin with none.
pub(super) fn read(data_type: &DataType, rows: usize, bytes: &mut &[u8]) -> Option<ArrayRef> {
    let mut nulls = None;
    if *bytes.split_off_first()? != 0 {
        nulls = Some(NullBuffer::new(BooleanBuffer::new(bytes.split_off(..rows.div_ceil(8))?.into(), 0, rows)));
    }
    let numbers = match data_type.primitive_width() {
        Some(4) => Buffer::from_vec(read_numbers(rows, bytes, |number| number as i32)?),
        Some(8) => Buffer::from_vec(read_numbers(rows, bytes, |number| number as i64)?),
        Some(_) => Buffer::from_vec(read_numbers(rows, bytes, |number| number)?),
        None => {
            let lengths = read_numbers(rows, bytes, |length| length as u32 as usize)?;
            // The padding lets `gather` copy the last values quickly too.
            let values = [bytes.split_off(..lengths.iter().sum::<usize>())?, &[0; SHORT_VALUE_BYTES]].concat();
            let column = BinaryArray::try_new(OffsetBuffer::from_lengths(lengths), values.into(), nulls).ok()?;
            return Some(match data_type {
                DataType::Utf8 => Arc::new(StringArray::try_from_binary(column).ok()?),
                _ => Arc::new(column),
            });
        }
    };
    ArrayData::builder(data_type.clone()).len(rows).nulls(nulls).add_buffer(numbers).build().ok().map(make_array)
}

fn write_numbers<T: Copy + Ord + Into<i128>>(numbers: &[T], out: &mut Vec<u8>) {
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

fn read_numbers<T: Copy>(rows: usize, bytes: &mut &[u8], narrow: impl Fn(i128) -> T) -> Option<Vec<T>> {
    let minimum = i128::from_le_bytes(bytes.split_off(..16)?.try_into().ok()?);
    let width = usize::from(*bytes.split_off_first()?);
    let distances = bytes.split_off(..width * rows)?;
    let number = |distance: i128| narrow(minimum.wrapping_add(distance));
    Some(match width {
        0 => vec![number(0); rows],
        1 => distances.iter().map(|byte| number((*byte).into())).collect(),
        2 => distances.as_chunks().0.iter().map(|bytes| number(u16::from_le_bytes(*bytes).into())).collect(),
        4 => distances.as_chunks().0.iter().map(|bytes| number(u32::from_le_bytes(*bytes).into())).collect(),
        8 => distances.as_chunks().0.iter().map(|bytes| number(u64::from_le_bytes(*bytes).into())).collect(),
        16 => distances.as_chunks().0.iter().map(|bytes| number(i128::from_le_bytes(*bytes))).collect(),
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use arrow::array::{Decimal128Array, Float64Array, Int32Array};
    use skein_model::random::Random;

    use super::super::gather::gather;
    use super::*;

    /// Slices of every flat kind, with values of a random width.
    fn columns(random: &mut Random) -> [ArrayRef; 5] {
        let shift = random.below(128);
        let nulls = random.pick([1, 4, 1_000].as_slice());
        let mut draw = |_| {
            let number = (i128::from(random.bits()) << 64 | i128::from(random.bits())) >> shift;
            (!random.one_in(nulls)).then_some(number)
        };
        let numbers: Vec<Option<i128>> = (0..60).map(&mut draw).collect();
        let numbers = || numbers.iter().copied();
        let columns: [ArrayRef; 5] = [
            Arc::new(Decimal128Array::from_iter(numbers())),
            Arc::new(Int32Array::from_iter(numbers().map(|number| Some(number? as i32)))),
            Arc::new(Float64Array::from_iter(numbers().map(|number| Some(f64::from_bits(number? as u64))))),
            Arc::new(StringArray::from_iter(numbers().map(|number| Some("é€".repeat(number? as usize % 64))))),
            Arc::new(BinaryArray::from_iter(numbers().map(|number| Some(number?.to_le_bytes())))),
        ];
        columns.map(|column| column.slice(random.place(20), 1 + random.place(40)))
    }

    #[test]
    fn any_column_is_read_as_it_was_written_and_a_cut_one_is_refused() {
        let mut random = Random(1);
        for _ in 0..500 {
            for column in columns(&mut random) {
                let mut bytes = Vec::new();
                write(&column, &mut bytes);
                let mut rest = bytes.as_slice();
                assert_eq!(read(column.data_type(), column.len(), &mut rest).as_ref(), Some(&column));
                assert!(rest.is_empty());
                assert_eq!(read(column.data_type(), column.len(), &mut &bytes[..random.place(bytes.len())]), None);
            }
        }
    }

    #[test]
    fn gathered_values_are_those_that_arrow_interleaves() {
        let mut random = Random(2);
        for _ in 0..200 {
            for (one, other) in columns(&mut random).into_iter().zip(columns(&mut random)) {
                let arrays = [one.as_ref(), other.as_ref()];
                let places: Vec<_> = (0..50).map(|row| (row % 2, random.place(arrays[row % 2].len()))).collect();
                assert_eq!(&gather(&arrays, &places).unwrap(), &arrow::compute::interleave(&arrays, &places).unwrap());
            }
        }
    }
}
