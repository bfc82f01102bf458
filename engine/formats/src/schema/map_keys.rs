//! Maps that have a key twice. A key that the file repeats keeps its last value, as Hive shows it. Keys that become equal in
//! reading are refused.

use std::cmp::Ordering;
use std::collections::HashSet;
use std::ops::Range;

use arrow::array::{Array, ArrayRef, AsArray, MapArray, StructArray, UInt32Array, make_comparator};
use arrow::buffer::OffsetBuffer;
use arrow::compute::{SortOptions, take};
use arrow::datatypes::{DataType as ArrowType, Float32Type, Float64Type};
use arrow::error::ArrowError;
use skein_engine_rows::dictionaries;

/// `converted`, which has the entries of `stored` in the column's type, with each key once. Adds the entries that it leaves out to
/// `dropped`.
pub(crate) fn without_repeats(
    stored: &MapArray,
    converted: &MapArray,
    dropped: &mut u64,
) -> Result<MapArray, ArrowError> {
    let kept = unique(converted)?;
    let (all_keys, kept_keys) = (keys_in_use(converted), keys_in_use(&kept));
    if kept_keys.len() == all_keys.len() {
        return Ok(kept);
    }
    // The decoders have already cut the nanoseconds of INT96 and replaced invalid bytes, so such keys may differ in the file.
    let may_differ =
        matches!(stored.key_type(), ArrowType::Timestamp(..)) || replaced(&kept_keys)? < replaced(&all_keys)?;
    if may_differ || kept_keys.len() < keys_in_use(&unique(stored)?).len() {
        let why = "two keys of a map are equal in the column's type, and a map of Iceberg has each key once; \
                   rewrite the files with keys that stay different, for example as strings";
        return Err(ArrowError::CastError(why.to_owned()));
    }
    *dropped += (all_keys.len() - kept_keys.len()) as u64;
    Ok(kept)
}

/// A sliced map still holds the keys of the rows around it.
fn keys_in_use(map: &MapArray) -> ArrayRef {
    let offsets = map.value_offsets();
    let start = index(offsets[0]);
    map.keys().slice(start, index(offsets[map.len()]) - start)
}

/// The number of keys with U+FFFD.
fn replaced(keys: &ArrayRef) -> Result<usize, ArrowError> {
    let keys = dictionaries::unpack(keys)?;
    let Some(strings) = keys.as_string_opt::<i32>() else { return Ok(0) };
    Ok(strings.iter().flatten().filter(|key| key.contains(char::REPLACEMENT_CHARACTER)).count())
}

/// Whether the positions of the keys in their dictionary prove that no row has a key twice.
fn is_unique_by_dictionary(map: &MapArray) -> bool {
    let Some((positions, strings)) = dictionaries::parts(map.keys()) else { return false };
    // Nothing forbids a dictionary to have a string twice.
    if strings.len() > positions.len() || strings.iter().collect::<HashSet<_>>().len() < strings.len() {
        return false;
    }
    let mut last_rows = vec![usize::MAX; strings.len()];
    map.offsets().windows(2).enumerate().all(|(row, ends)| {
        let of_row = &positions.values()[index(ends[0])..index(ends[1])];
        of_row.iter().all(|position| std::mem::replace(&mut last_rows[index(*position)], row) != row)
    })
}

/// `map` with each key once.
fn unique(map: &MapArray) -> Result<MapArray, ArrowError> {
    if is_unique_by_dictionary(map) {
        return Ok(map.clone());
    }
    let by_value = make_comparator(map.keys(), map.keys(), SortOptions::default())?;
    let (floats, doubles) =
        (map.keys().as_primitive_opt::<Float32Type>(), map.keys().as_primitive_opt::<Float64Type>());
    let is_nan =
        |at| floats.is_some_and(|keys| keys.value(at).is_nan()) || doubles.is_some_and(|keys| keys.value(at).is_nan());
    // For Hive no NaN equals another, so it shows each of them.
    let compare = |one: usize, other: usize| match by_value(one, other) {
        Ordering::Equal if is_nan(one) => one.cmp(&other),
        order => order,
    };
    let mut sorted: Vec<usize> = Vec::new();
    let mut is_repeated = |entries: Range<usize>| {
        if entries.len() < 2 {
            return false;
        }
        sorted.clear();
        sorted.extend(entries);
        sorted.sort_unstable_by(|one, other| compare(*one, *other));
        sorted.windows(2).any(|pair| compare(pair[0], pair[1]).is_eq())
    };
    if !map.offsets().windows(2).any(|ends| is_repeated(index(ends[0])..index(ends[1]))) {
        return Ok(map.clone());
    }
    let (mut lengths, mut keys, mut values) = (Vec::with_capacity(map.len()), Vec::new(), Vec::new());
    for ends in map.offsets().windows(2) {
        let mut entries: Vec<usize> = (index(ends[0])..index(ends[1])).collect();
        // Stable: of equal keys the first comes first, and the last last.
        entries.sort_by(|one, other| compare(*one, *other));
        let mut kept: Vec<(usize, usize)> = entries
            .chunk_by(|one, other| compare(*one, *other).is_eq())
            .map(|same| (same[0], same[same.len() - 1]))
            .collect();
        kept.sort_unstable();
        lengths.push(kept.len());
        keys.extend(kept.iter().map(|(key, _)| *key));
        values.extend(kept.iter().map(|(_, value)| *value));
    }
    let chosen = |entries: Vec<usize>| -> UInt32Array {
        entries.into_iter().map(|entry| u32::try_from(entry).expect("32-bit offsets end below")).collect()
    };
    let columns = vec![take(map.keys(), &chosen(keys), None)?, take(map.values(), &chosen(values), None)?];
    let ArrowType::Map(entry, ordered) = map.data_type() else { unreachable!("a map's type is one") };
    let entries = StructArray::try_new(map.entries().fields().clone(), columns, None)?;
    MapArray::try_new(entry.clone(), OffsetBuffer::from_lengths(lengths), entries, map.nulls().cloned(), *ordered)
}

fn index(offset: i32) -> usize {
    usize::try_from(offset).expect("offsets of arrays are not negative")
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use arrow::array::{
        DictionaryArray, Float64Builder, Int32Array, Int32Builder, MapBuilder, StringArray, StringBuilder,
    };
    use arrow::datatypes::{Field, Int32Type};

    use super::*;

    fn map(rows: &[Option<&[(&str, i32)]>]) -> MapArray {
        let mut builder = MapBuilder::new(None, StringBuilder::new(), Int32Builder::new());
        for row in rows {
            for (key, value) in row.unwrap_or_default() {
                builder.keys().append_value(key);
                builder.values().append_value(*value);
            }
            builder.append(row.is_some()).unwrap();
        }
        builder.finish()
    }

    #[test]
    fn keys_in_a_dictionary_repeat_as_plain_ones_do() {
        for strings in [["a", "b", "c"], ["a", "b", "a"]] {
            // Every choice of five keys, in rows of two and three.
            for choice in 0..3_i32.pow(5) {
                let positions = Int32Array::from_iter_values((0..5).map(|entry| choice / 3_i32.pow(entry) % 3));
                let keys = DictionaryArray::new(positions, Arc::new(StringArray::from(strings.to_vec())));
                let values: ArrayRef = Arc::new(Int32Array::from_iter_values(0..5));
                let entries =
                    StructArray::try_from(vec![("key", Arc::new(keys) as ArrayRef), ("value", values)]).unwrap();
                let entry = Arc::new(Field::new("entries", entries.data_type().clone(), false));
                let keyed = MapArray::new(entry, OffsetBuffer::from_lengths([2, 3]), entries, None, false);
                let plain =
                    |map: MapArray| dictionaries::unpack(&(Arc::new(map) as ArrayRef)).unwrap().as_map().clone();
                assert_eq!(plain(unique(&keyed).unwrap()), unique(&plain(keyed)).unwrap());
            }
        }
    }

    #[test]
    fn every_key_that_is_nan_stays() {
        let mut builder = MapBuilder::new(None, Float64Builder::new(), Int32Builder::new());
        builder.keys().append_slice(&[f64::NAN, 1.0, f64::NAN, 1.0]);
        builder.values().append_slice(&[1, 2, 3, 4]);
        builder.append(true).unwrap();
        assert_eq!(unique(&builder.finish()).unwrap().values().as_primitive::<Int32Type>().values(), &[1, 4, 3]);
    }

    #[test]
    fn the_last_value_of_a_key_counts_and_other_maps_stay() {
        let repeated = map(&[Some(&[("z", 9)]), Some(&[("a", 1), ("b", 2), ("a", 3)]), None, Some(&[("a", 4)])]);
        let expected = map(&[Some(&[("z", 9)]), Some(&[("a", 3), ("b", 2)]), None, Some(&[("a", 4)])]);
        assert_eq!(unique(&repeated).unwrap(), expected);
        assert_eq!(unique(&repeated.slice(1, 2)).unwrap(), expected.slice(1, 2));
        let same = unique(&expected).unwrap();
        let values = |map: &MapArray| map.values().as_primitive::<Int32Type>().values().as_ptr();
        assert_eq!(values(&same), values(&expected));
    }
}
