//! Text columns that keep the dictionary of their file, so that a text is copied and looked up once, not once a row.
//!
//! A batch with such a column has `Dictionary(Int32, Utf8)` where its plan says `Utf8`, also within structs, lists and maps. The
//! checksums and the encoder read it as it is. All other code calls [`unpack`] first.

use std::sync::Arc;

use arrow::array::{
    Array, ArrayRef, AsArray, DictionaryArray, Int32Array, ListArray, MapArray, RecordBatch, RecordBatchOptions,
    StringArray, StructArray,
};
use arrow::buffer::OffsetBuffer;
use arrow::compute::take;
use arrow::datatypes::{DataType, Field, FieldRef, Fields, Int32Type, Schema, SchemaRef};
use arrow::error::ArrowError;

use crate::types::any_leaf;

/// The form in which a reader gives text columns.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TextForm {
    /// Always `Utf8`.
    Plain,
    /// With a dictionary where the file has one for all rows of a row group or stripe.
    Dictionary,
}

pub(crate) fn dictionary_type() -> DataType {
    DataType::Dictionary(Box::new(DataType::Int32), Box::new(DataType::Utf8))
}

/// The keys and the texts of `array`, if it has a dictionary without nulls. The key of a null may be any number.
pub fn parts(array: &dyn Array) -> Option<(&Int32Array, &StringArray)> {
    let dictionary = array.as_dictionary_opt::<Int32Type>()?;
    let texts = dictionary.values().as_string_opt::<i32>()?;
    (texts.null_count() == 0).then_some((dictionary.keys(), texts))
}

/// The strings of a dictionary that some row has, each once.
pub fn used_strings<'a>(keys: &Int32Array, strings: &'a StringArray) -> impl Iterator<Item = &'a str> + use<'a> {
    let mut is_used = vec![false; strings.len()];
    let mut mark = |keys: &[i32]| keys.iter().for_each(|key| is_used[*key as usize] = true);
    match keys.nulls() {
        None => mark(keys.values()),
        Some(nulls) => nulls.valid_slices().for_each(|(from, to)| mark(&keys.values()[from..to])),
    }
    (0..strings.len()).filter(move |key| is_used[*key]).map(|key| strings.value(key))
}

/// `rows` rows of the first text of `one`; nothing if `one` is of another type or null.
pub fn repeated(one: &ArrayRef, rows: usize) -> Option<ArrayRef> {
    if *one.data_type() != DataType::Utf8 || one.null_count() > 0 {
        return None;
    }
    Some(Arc::new(DictionaryArray::new(Int32Array::from(vec![0; rows]), Arc::clone(one))))
}

/// Whether a type is a dictionary, or has one at any depth.
pub fn has_dictionary(data_type: &DataType) -> bool {
    any_leaf(data_type, &|leaf| matches!(leaf, DataType::Dictionary(..)))
}

/// `array` without dictionaries, at any depth.
pub fn unpack(array: &ArrayRef) -> Result<ArrayRef, ArrowError> {
    if let Some(dictionary) = array.as_dictionary_opt::<Int32Type>() {
        return take(dictionary.values(), dictionary.keys(), None);
    }
    if !has_dictionary(array.data_type()) {
        return Ok(Arc::clone(array));
    }
    let nulls = array.nulls().cloned();
    Ok(match array.data_type() {
        DataType::Struct(fields) => {
            let columns = array.as_struct().columns().iter().map(unpack).collect::<Result<Vec<_>, _>>()?;
            Arc::new(StructArray::try_new(fitted_all(fields, &columns), columns, nulls)?)
        }
        DataType::List(element) => {
            let list = array.as_list::<i32>();
            let (offsets, items) = unpack_items(list.offsets(), list.values())?;
            Arc::new(ListArray::try_new(fitted(element, &items), offsets, items, nulls)?)
        }
        DataType::Map(entry, is_sorted) => {
            let (offsets, items) = unpack_items(array.as_map().offsets(), array.as_map().entries())?;
            Arc::new(MapArray::try_new(fitted(entry, &items), offsets, items.as_struct().clone(), nulls, *is_sorted)?)
        }
        _ => Arc::clone(array),
    })
}

/// A slice of a list still holds the items of the rows around it, which are left out here.
fn unpack_items(offsets: &[i32], items: &dyn Array) -> Result<(OffsetBuffer<i32>, ArrayRef), ArrowError> {
    let first = offsets[0];
    let count = offsets[offsets.len() - 1] - first;
    let used = items.slice(first.cast_unsigned() as usize, count.cast_unsigned() as usize);
    Ok((OffsetBuffer::new(offsets.iter().map(|offset| offset - first).collect()), unpack(&used)?))
}

/// `field` with the type of `values`, if only dictionaries tell the two apart. Any other difference is left for Arrow to refuse.
pub fn fitted(field: &FieldRef, values: &dyn Array) -> FieldRef {
    if field.data_type() != values.data_type() && is_alike(field.data_type(), values.data_type()) {
        Arc::new(Field::clone(field).with_data_type(values.data_type().clone()))
    } else {
        Arc::clone(field)
    }
}

/// Each field [`fitted`] to its column.
pub fn fitted_all(fields: &Fields, columns: &[ArrayRef]) -> Fields {
    let mut fields = fields.to_vec();
    for (field, column) in fields.iter_mut().zip(columns) {
        *field = fitted(field, column);
    }
    fields.into()
}

fn is_alike(one: &DataType, other: &DataType) -> bool {
    use DataType::{Dictionary, Int32, List, Map, Struct, Utf8};
    let are_alike = |one: &FieldRef, other: &FieldRef| {
        one.name() == other.name()
            && one.is_nullable() == other.is_nullable()
            && is_alike(one.data_type(), other.data_type())
    };
    match (one, other) {
        (Dictionary(keys, values), Utf8) | (Utf8, Dictionary(keys, values)) => **keys == Int32 && **values == Utf8,
        (List(one), List(other)) | (Map(one, _), Map(other, _)) => are_alike(one, other),
        (Struct(one), Struct(other)) => {
            one.len() == other.len() && one.iter().zip(other).all(|(one, other)| are_alike(one, other))
        }
        _ => one == other,
    }
}

/// `rows` without dictionaries.
pub fn unpack_batch(rows: &RecordBatch) -> Result<RecordBatch, ArrowError> {
    let columns = rows.columns().iter().map(unpack).collect::<Result<_, _>>()?;
    batch(rows.schema_ref(), columns, rows.num_rows())
}

/// A batch of `schema`, whose text columns may come with or without a dictionary.
pub fn batch(schema: &SchemaRef, columns: Vec<ArrayRef>, rows: usize) -> Result<RecordBatch, ArrowError> {
    let fields = fitted_all(schema.fields(), &columns);
    let schema = Arc::new(Schema::new_with_metadata(fields, schema.metadata().clone()));
    RecordBatch::try_new_with_options(schema, columns, &RecordBatchOptions::new().with_row_count(Some(rows)))
}

/// Whether two dictionaries are the same memory.
pub(crate) fn is_same(one: &StringArray, other: &StringArray) -> bool {
    one.offsets().ptr_eq(other.offsets()) && one.values().ptr_eq(other.values())
}

/// Bytes that `rows` holds beyond the dictionaries that it shares with `before`.
pub fn added_bytes(rows: &RecordBatch, before: Option<&RecordBatch>) -> usize {
    let shared = before.map_or(0, |before| shared_bytes(rows.columns(), before.columns()));
    rows.get_array_memory_size() - shared
}

/// The size of the dictionaries, at any depth, that `columns` have in common with the same columns of another batch.
fn shared_bytes(columns: &[ArrayRef], others: &[ArrayRef]) -> usize {
    let of_column = |(column, other): (&ArrayRef, &ArrayRef)| match parts(column).zip(parts(other)) {
        Some(((_, strings), (_, shared))) if is_same(strings, shared) => strings.get_array_memory_size(),
        _ => shared_bytes(children(column), children(other)),
    };
    columns.iter().zip(others).map(of_column).sum()
}

/// The arrays directly within a nested array: a struct's fields, a list's items, or a map's keys and values.
pub fn children(array: &dyn Array) -> &[ArrayRef] {
    match array.data_type() {
        DataType::Struct(_) => array.as_struct().columns(),
        DataType::List(_) => std::slice::from_ref(array.as_list::<i32>().values()),
        DataType::Map(..) => array.as_map().entries().columns(),
        _ => &[],
    }
}
