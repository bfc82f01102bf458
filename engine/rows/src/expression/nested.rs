//! Parts of structs, maps and lists.

use arrow::array::{Array, ArrayRef, AsArray, UInt32Array};
use arrow::buffer::NullBuffer;
use skein_expr::typed::Operation;
use skein_model::types::DataType;

use super::compare::equal;
use super::evaluate::Call;
use super::values::{Column, Value, Why, truths, wholes};

/// The entries of lists or maps, and where those of a row begin and end.
fn ranges(array: &ArrayRef) -> Option<&[i32]> {
    let list = array.as_list_opt::<i32>().map(|list| list.offsets().as_ref());
    list.or_else(|| array.as_map_opt().map(|map| map.offsets().as_ref()))
}

fn range(offsets: &[i32], row: usize) -> std::ops::Range<usize> {
    let at = |row: usize| offsets.get(row).and_then(|offset| usize::try_from(*offset).ok()).unwrap_or(0);
    at(row)..at(row + 1)
}

pub(super) fn result(call: &Call<'_>, operation: &Operation) -> Result<Column, Why> {
    let value = call.at(0)?;
    let Column::Nested(array) = &value.column else { return Err("the value has no parts".to_owned()) };
    let place = |row: usize| if value.once { 0 } else { row };
    if let Operation::Field(index) = operation {
        let parts = array.as_struct_opt().ok_or("the value is not a struct")?;
        let field = parts.columns().get(*index).ok_or("a field is missing")?;
        let nulls = NullBuffer::union(parts.nulls(), field.logical_nulls().as_ref());
        let data = field.to_data().into_builder().nulls(nulls).build().map_err(|error| error.to_string())?;
        return Column::of(&arrow::array::make_array(data));
    }
    let offsets = ranges(array).ok_or("the value is neither a list nor a map")?;
    match operation {
        Operation::Size => wholes(call.rows, |row| {
            let row = place(row);
            let length = range(offsets, row).len();
            Ok(Some(if array.is_null(row) { -1 } else { i64::try_from(length).unwrap_or(i64::MAX) }))
        }),
        Operation::Element => {
            let (list, position) = (array.as_list_opt::<i32>().ok_or("the value is not a list")?, call.at(1)?);
            let found = (0..call.rows).map(|row| {
                let entry = range(offsets, place(row)).nth(usize::try_from(position.whole(row)?).ok()?)?;
                u32::try_from(entry).ok().filter(|_| array.is_valid(place(row)))
            });
            let items = arrow::compute::take(list.values(), &found.collect::<UInt32Array>(), None);
            Column::of(&items.map_err(|error| error.to_string())?)
        }
        Operation::Keys | Operation::Values => {
            let map = array.as_map_opt().ok_or("the value is not a map")?;
            let entries = if *operation == Operation::Keys { map.keys() } else { map.values() };
            // Hive gives an empty array for a null map.
            let ranges: Vec<_> =
                (0..map.len()).map(|row| if map.is_valid(row) { range(offsets, row) } else { 0..0 }).collect();
            let kept: UInt32Array = ranges.iter().cloned().flatten().map(|entry| u32::try_from(entry).ok()).collect();
            let entries = arrow::compute::take(entries, &kept, None).map_err(|error| error.to_string())?;
            super::building::list(entries, ranges.iter().map(ExactSizeIterator::len), None)
        }
        Operation::Has => {
            let list = array.as_list_opt::<i32>().ok_or("the value is not a list")?;
            let DataType::Array(element) = call.from[0] else { return Err("the value is not a list".to_owned()) };
            let entries = Value { column: Column::of(list.values())?, once: false };
            let (wanted, types) = (call.at(1)?, (&**element, call.from[1]));
            truths(call.rows, |row| {
                let found = array.is_valid(place(row))
                    && range(offsets, place(row)).any(|entry| equal_in(&entries, entry, wanted, row, types));
                Ok(Some(found))
            })
        }
        _ => {
            let map = array.as_map_opt().ok_or("the value is not a map")?;
            let DataType::Map(key, _) = call.from[0] else { return Err("the value is not a map".to_owned()) };
            let keys = Value { column: Column::of(map.keys())?, once: false };
            let (wanted, types) = (call.at(1)?, (&**key, call.from[1]));
            let found: Vec<Option<u32>> = (0..call.rows)
                .map(|row| {
                    let mut entries = range(offsets, place(row));
                    let found = entries.find(|entry| equal_in(&keys, *entry, wanted, row, types));
                    found.filter(|_| array.is_valid(place(row))).and_then(|entry| u32::try_from(entry).ok())
                })
                .collect();
            let items = arrow::compute::take(map.values(), &UInt32Array::from(found), None);
            Column::of(&items.map_err(|error| error.to_string())?)
        }
    }
}

/// Whether the entry at one place equals the value in another row.
fn equal_in(entries: &Value, entry: usize, wanted: &Value, row: usize, types: (&DataType, &DataType)) -> bool {
    equal(entries, wanted, types, (entry, row)) == Some(true)
}
