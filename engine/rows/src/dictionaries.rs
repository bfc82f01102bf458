//! Text columns that keep the dictionary of their Parquet file, so that a text is copied and looked up once, not once a row.
//!
//! A batch with such a column has `Dictionary(Int32, Utf8)` where its plan says `Utf8`. The checksums and the encoder read it as it
//! is. All other code calls [`unpack`] first.

use std::sync::Arc;

use arrow::array::{
    Array, ArrayRef, AsArray, DictionaryArray, Int32Array, RecordBatch, RecordBatchOptions, StringArray,
};
use arrow::compute::take;
use arrow::datatypes::{DataType, Field, FieldRef, Fields, Int32Type, Schema, SchemaRef};
use arrow::error::ArrowError;
use parquet::basic::{ConvertedType, Encoding};
use parquet::file::metadata::{ColumnChunkMetaData, ParquetMetaData};

/// The form in which a reader gives text columns.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TextForm {
    /// Always `Utf8`.
    Plain,
    /// With a dictionary where the file has one for all rows.
    Dictionary,
}

fn dictionary_type() -> DataType {
    DataType::Dictionary(Box::new(DataType::Int32), Box::new(DataType::Utf8))
}

/// The keys and the texts of `array`, if it has a dictionary without nulls. The key of a null may be any number.
pub fn parts(array: &dyn Array) -> Option<(&Int32Array, &StringArray)> {
    let dictionary = array.as_dictionary_opt::<Int32Type>()?;
    let texts = dictionary.values().as_string_opt::<i32>()?;
    (texts.null_count() == 0).then_some((dictionary.keys(), texts))
}

/// `rows` rows of the first text of `one`; nothing if `one` is of another type or null.
pub fn repeated(one: &ArrayRef, rows: usize) -> Option<ArrayRef> {
    if *one.data_type() != DataType::Utf8 || one.null_count() > 0 {
        return None;
    }
    Some(Arc::new(DictionaryArray::new(Int32Array::from(vec![0; rows]), Arc::clone(one))))
}

/// `array` without a dictionary.
pub fn unpack(array: &ArrayRef) -> Result<ArrayRef, ArrowError> {
    match array.as_dictionary_opt::<Int32Type>() {
        Some(dictionary) => take(dictionary.values(), dictionary.keys(), None),
        None => Ok(Arc::clone(array)),
    }
}

/// `rows` without dictionaries.
pub fn unpack_batch(rows: &RecordBatch) -> Result<RecordBatch, ArrowError> {
    let columns = rows.columns().iter().map(unpack).collect::<Result<_, _>>()?;
    batch(rows.schema_ref(), columns, rows.num_rows())
}

/// A batch of `schema`, whose text columns may come with or without a dictionary.
pub fn batch(schema: &SchemaRef, columns: Vec<ArrayRef>, rows: usize) -> Result<RecordBatch, ArrowError> {
    let dictionary = dictionary_type();
    let is_text = |kind: &DataType| *kind == DataType::Utf8 || *kind == dictionary;
    let mut fields: Vec<FieldRef> = schema.fields().to_vec();
    for (field, column) in fields.iter_mut().zip(&columns) {
        if field.data_type() != column.data_type() && is_text(field.data_type()) && is_text(column.data_type()) {
            *field = Arc::new(Field::clone(field).with_data_type(column.data_type().clone()));
        }
    }
    let schema = Arc::new(Schema::new_with_metadata(fields, schema.metadata().clone()));
    RecordBatch::try_new_with_options(schema, columns, &RecordBatchOptions::new().with_row_count(Some(rows)))
}

/// The `fields` of a Parquet file, with a dictionary for each text column that is `wanted` and has one for all rows of `groups`.
pub fn parquet_fields(
    fields: &Fields,
    metadata: &ParquetMetaData,
    groups: &[usize],
    batch_rows: usize,
    wanted: impl Fn(usize) -> bool,
) -> Fields {
    let groups: Vec<_> = groups.iter().map(|group| metadata.row_group(*group)).collect();
    // For a batch that spans row groups the decoder builds a new dictionary, which costs more than it saves.
    let is_small = |rows: i64| usize::try_from(rows).is_ok_and(|rows| rows < 4 * batch_rows);
    if groups.iter().rev().skip(1).any(|group| is_small(group.num_rows())) {
        return fields.clone();
    }
    let leaves = metadata.file_metadata().schema_descr();
    let mut fields = fields.to_vec();
    for leaf in 0..leaves.num_columns() {
        let position = leaves.get_column_root_idx(leaf);
        let Some(field) = fields.get_mut(position) else { continue };
        if *field.data_type() == DataType::Utf8
            && leaves.column(leaf).converted_type() == ConvertedType::UTF8
            && wanted(position)
            && groups.iter().all(|group| group.columns().get(leaf).is_some_and(has_only_keys))
        {
            *field = Arc::new(Field::clone(field).with_data_type(dictionary_type()));
        }
    }
    fields.into()
}

fn has_only_keys(chunk: &ColumnChunkMetaData) -> bool {
    let encodings = chunk.page_encoding_stats_mask();
    encodings.is_some_and(|mask| mask.is_only(Encoding::RLE_DICTIONARY) || mask.is_only(Encoding::PLAIN_DICTIONARY))
}

/// Whether two dictionaries are the same memory.
pub(crate) fn is_same(one: &StringArray, other: &StringArray) -> bool {
    one.offsets().ptr_eq(other.offsets()) && one.values().ptr_eq(other.values())
}

/// Bytes that `rows` holds beyond the dictionaries that it shares with `before`.
pub fn added_bytes(rows: &RecordBatch, before: Option<&RecordBatch>) -> usize {
    let bytes = rows.columns().iter().enumerate().map(|(position, column)| {
        let before = before.and_then(|before| parts(before.columns().get(position)?));
        match parts(column).zip(before) {
            Some(((keys, texts), (_, shared))) if is_same(texts, shared) => keys.get_array_memory_size(),
            _ => column.get_array_memory_size(),
        }
    });
    bytes.sum()
}
