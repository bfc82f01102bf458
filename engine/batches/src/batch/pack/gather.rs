//! Puts rows of several batches into a new order. Strings have a loop of their own: Arrow's calls `memcpy` for each value.

use arrow::array::{Array, ArrayRef, AsArray, GenericByteArray};
use arrow::buffer::{BooleanBuffer, NullBuffer, OffsetBuffer};
use arrow::compute::interleave;
use arrow::datatypes::{ArrowNativeType, BinaryType, ByteArrayType, DataType, Utf8Type};
use arrow::error::ArrowError;

/// A value up to this length is copied with one write of this size, and the next value overwrites the excess.
pub(super) const SHORT_VALUE_BYTES: usize = 48;

/// The values at `places`, each of which is an array and a row. There is at least one array.
pub(super) fn gather(arrays: &[&dyn Array], places: &[(usize, usize)]) -> Result<ArrayRef, ArrowError> {
    match arrays[0].data_type() {
        DataType::Utf8 => gather_bytes::<Utf8Type>(arrays, places),
        DataType::Binary => gather_bytes::<BinaryType>(arrays, places),
        _ => interleave(arrays, places),
    }
}

fn gather_bytes<T: ByteArrayType<Offset = i32>>(
    arrays: &[&dyn Array],
    places: &[(usize, usize)],
) -> Result<ArrayRef, ArrowError> {
    let arrays: Vec<&GenericByteArray<T>> = arrays.iter().map(|array| array.as_bytes()).collect();
    let offsets: Vec<&[i32]> = arrays.iter().map(|array| array.value_offsets()).collect();
    let data: Vec<&[u8]> = arrays.iter().map(|array| array.value_data()).collect();
    let spans: Vec<(i32, i32)> =
        places.iter().map(|(array, row)| (offsets[*array][*row], offsets[*array][*row + 1])).collect();
    let lengths = spans.iter().map(|(from, to)| to.wrapping_sub(*from).as_usize());
    let total: usize = lengths.clone().sum();
    i32::try_from(total).map_err(|_| ArrowError::OffsetOverflowError(total))?;

    let mut values = vec![0; total + SHORT_VALUE_BYTES];
    let mut end = 0;
    for ((array, _), (from, to)) in places.iter().zip(&spans) {
        let length = to.wrapping_sub(*from).as_usize();
        let source = &data[*array][from.as_usize()..];
        let target = &mut values[end..];
        match (source.first_chunk::<SHORT_VALUE_BYTES>(), target.first_chunk_mut()) {
            (Some(source), Some(target)) if length <= SHORT_VALUE_BYTES => *target = *source,
            _ => target[..length].copy_from_slice(&source[..length]),
        }
        end += length;
    }
    values.truncate(total);
    let is_valid = |position: usize| arrays[places[position].0].is_valid(places[position].1);
    let has_nulls = arrays.iter().any(|array| array.null_count() > 0);
    let nulls = has_nulls.then(|| NullBuffer::new(BooleanBuffer::collect_bool(places.len(), is_valid)));
    Ok(std::sync::Arc::new(GenericByteArray::<T>::try_new(OffsetBuffer::from_lengths(lengths), values.into(), nulls)?))
}
