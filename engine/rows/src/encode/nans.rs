//! How many values of a file are no numbers. The bounds of a column leave them out, so its readers must know whether there are any.
//!
//! In: batches as they are written. Out: an entry of the footer's metadata, which has no place of its own for such counts.
//! Holds: a count for each leaf of floats, at any depth.

use std::collections::BTreeMap;

use arrow::array::{Array, ArrayRef, AsArray, BooleanBufferBuilder, RecordBatch};
use arrow::buffer::NullBuffer;
use arrow::datatypes::{DataType, Float32Type, Float64Type};
use parquet::basic::Type as PhysicalType;
use parquet::file::metadata::{FileMetaData, KeyValue};
use parquet::schema::types::SchemaDescriptor;

/// The entry of the metadata: counts by field ids, as JSON.
const KEY: &str = "skein.nan_value_counts";

/// Counts of one file.
#[derive(Debug)]
pub(super) struct NanCounts {
    /// By leaf; none where a leaf has no floats.
    leaves: Vec<Option<u64>>,
    /// Top-level columns that have floats, with their first leaf.
    columns: Vec<(usize, usize)>,
}

impl NanCounts {
    pub(super) fn new(schema: &SchemaDescriptor) -> Self {
        let is_float = |kind| matches!(kind, PhysicalType::FLOAT | PhysicalType::DOUBLE);
        let leaves: Vec<Option<u64>> =
            schema.columns().iter().map(|column| is_float(column.physical_type()).then_some(0)).collect();
        let mut columns: Vec<(usize, usize)> = Vec::new();
        let mut first = 0;
        for (leaf, counted) in leaves.iter().enumerate() {
            let column = schema.get_column_root_idx(leaf);
            if leaf > 0 && schema.get_column_root_idx(leaf - 1) != column {
                first = leaf;
            }
            if counted.is_some() && columns.last().is_none_or(|(last, _)| *last != column) {
                columns.push((column, first));
            }
        }
        Self { leaves, columns }
    }

    /// For each leaf, whether it has had a NaN so far.
    pub(super) fn seen(&self) -> impl Iterator<Item = bool> {
        self.leaves.iter().map(|count| count.is_some_and(|count| count > 0))
    }

    /// Counts what is in `batch`.
    pub(super) fn add(&mut self, batch: &RecordBatch) {
        for at in 0..self.columns.len() {
            let (column, first) = self.columns[at];
            self.walk(first, batch.column(column), None);
        }
    }

    /// Counts the leaves of `array`, of which `leaf` is the first; the leaf after them. Where `above` is null, nothing is a value.
    fn walk(&mut self, leaf: usize, array: &ArrayRef, above: Option<&NullBuffer>) -> usize {
        let nulls = || NullBuffer::union(above, array.nulls()).filter(|nulls| nulls.null_count() > 0);
        let found = match array.data_type() {
            DataType::Float32 => count(array.as_primitive::<Float32Type>().values(), |value| value.is_nan(), nulls),
            DataType::Float64 => count(array.as_primitive::<Float64Type>().values(), |value| value.is_nan(), nulls),
            DataType::Struct(_) => {
                let nulls = nulls();
                let parts = array.as_struct().columns();
                return parts.iter().fold(leaf, |leaf, part| self.walk(leaf, part, nulls.as_ref()));
            }
            DataType::List(_) => {
                let list = array.as_list::<i32>();
                return self.elements(leaf, list.value_offsets(), list.values(), nulls());
            }
            DataType::Map(..) => {
                let map = array.as_map();
                let entries: ArrayRef = std::sync::Arc::new(map.entries().clone());
                return self.elements(leaf, map.value_offsets(), &entries, nulls());
            }
            _ => 0,
        };
        if let Some(Some(counted)) = self.leaves.get_mut(leaf) {
            *counted += found;
        }
        leaf + 1
    }

    /// Counts the elements between `offsets`; those of a list that is null are none.
    fn elements(&mut self, leaf: usize, offsets: &[i32], elements: &ArrayRef, nulls: Option<NullBuffer>) -> usize {
        let at = |row: usize| usize::try_from(offsets[row]).unwrap_or(0);
        let rows = offsets.len().saturating_sub(1);
        let (from, to) = if rows == 0 { (0, 0) } else { (at(0), at(rows)) };
        let above = nulls.map(|nulls| {
            let mut valid = BooleanBufferBuilder::new(to - from);
            (0..rows).for_each(|row| valid.append_n(at(row + 1) - at(row), nulls.is_valid(row)));
            NullBuffer::new(valid.finish())
        });
        self.walk(leaf, &elements.slice(from, to - from), above.as_ref())
    }

    /// The entry of the footer's metadata; none for a file without floats.
    pub(super) fn entry(&self, schema: &SchemaDescriptor) -> Option<KeyValue> {
        let counted = |(leaf, count): (usize, &Option<u64>)| {
            let column = schema.column(leaf);
            let info = column.self_type().get_basic_info();
            Some((info.has_id().then(|| info.id())?, (*count)?))
        };
        entry_of(&self.leaves.iter().enumerate().filter_map(counted).collect())
    }
}

/// The entry of a footer with these counts by field id.
pub(super) fn entry_of(counts: &BTreeMap<i32, u64>) -> Option<KeyValue> {
    let json = serde_json::to_string(counts).ok().filter(|_| !counts.is_empty())?;
    Some(KeyValue::new(KEY.to_owned(), json))
}

fn count<T: Copy>(values: &[T], is_nan: impl Fn(T) -> bool, nulls: impl FnOnce() -> Option<NullBuffer>) -> u64 {
    let all = values.iter().filter(|value| is_nan(**value)).count();
    // What lies where a null is may be anything.
    match if all == 0 { None } else { nulls() } {
        None => all as u64,
        Some(nulls) => nulls.valid_indices().filter(|at| is_nan(values[*at])).count() as u64,
    }
}

/// The counts in a file's footer, by field ids. A file without them does not tell whether it has any such value.
#[must_use]
pub fn nan_value_counts(file: &FileMetaData) -> BTreeMap<i32, u64> {
    let entries = file.key_value_metadata().into_iter().flatten();
    let json = entries.filter(|entry| entry.key == KEY).find_map(|entry| entry.value.as_deref());
    json.and_then(|json| serde_json::from_str(json).ok()).unwrap_or_default()
}

/// The footer's entry for a file that holds `batch` alone and is written by another encoder, as in tests.
pub fn nan_entry(batch: &RecordBatch) -> parquet::errors::Result<Option<KeyValue>> {
    let schema = parquet::arrow::ArrowSchemaConverter::new().convert(&batch.schema())?;
    let mut counts = NanCounts::new(&schema);
    counts.add(batch);
    Ok(counts.entry(&schema))
}

#[cfg(test)]
mod tests {
    use std::collections::HashMap;
    use std::sync::Arc;

    use arrow::array::{Float32Array, Float64Array, Int64Array, ListArray, MapArray, StructArray};
    use arrow::buffer::OffsetBuffer;
    use arrow::datatypes::{Field, Fields, Schema};
    use parquet::arrow::PARQUET_FIELD_ID_META_KEY;

    use super::*;

    fn field(id: i32, name: &str, kind: DataType, nullable: bool) -> Field {
        let id = HashMap::from([(PARQUET_FIELD_ID_META_KEY.to_owned(), id.to_string())]);
        Field::new(name, kind, nullable).with_metadata(id)
    }

    #[test]
    fn what_is_no_number_is_counted_at_every_depth_and_nothing_where_a_null_is() {
        const NAN: f64 = f64::NAN;
        let valid = |bits: &[bool]| Some(NullBuffer::from(bits));
        // Four rows. The third is null wherever it can be, over values that are no numbers.
        let flat = Float64Array::new(vec![NAN, 1.0, NAN, NAN].into(), valid(&[true, true, false, true]));
        let inner = Fields::from(vec![field(3, "n", DataType::Int64, true), field(4, "x", DataType::Float32, true)]);
        let parts: Vec<ArrayRef> =
            vec![Arc::new(Int64Array::from(vec![1, 2, 3, 4])), Arc::new(Float32Array::from(vec![f32::NAN; 4]))];
        let nested = StructArray::new(inner.clone(), parts, valid(&[true, true, false, true]));
        let element = Arc::new(field(6, "element", DataType::Float64, true));
        let elements: ArrayRef = Arc::new(Float64Array::from(vec![NAN, 0.0, NAN, NAN, NAN]));
        let offsets = OffsetBuffer::from_lengths([2, 0, 2, 1]);
        let list = ListArray::new(Arc::clone(&element), offsets.clone(), elements, valid(&[true, true, false, true]));
        let entry =
            Fields::from(vec![field(8, "key", DataType::Int64, false), field(9, "value", DataType::Float64, true)]);
        let pairs: Vec<ArrayRef> = vec![
            Arc::new(Int64Array::from(vec![1, 2, 3, 4, 5])),
            Arc::new(Float64Array::from(vec![NAN, NAN, NAN, 7.0, 8.0])),
        ];
        let entries = Arc::new(Field::new("entries", DataType::Struct(entry.clone()), false));
        let map = MapArray::new(Arc::clone(&entries), offsets, StructArray::new(entry, pairs, None), None, false);
        let schema = Schema::new(vec![
            field(1, "flat", DataType::Float64, true),
            field(2, "nested", DataType::Struct(inner), true),
            field(5, "list", DataType::List(element), true),
            field(7, "map", DataType::Map(entries, false), true),
            field(10, "whole", DataType::Int64, true),
        ]);
        let columns: Vec<ArrayRef> = vec![
            Arc::new(flat),
            Arc::new(nested),
            Arc::new(list),
            Arc::new(map),
            Arc::new(Int64Array::from(vec![1, 2, 3, 4])),
        ];
        let batch = RecordBatch::try_new(Arc::new(schema), columns).unwrap();
        let entry = nan_entry(&batch).unwrap().unwrap();
        assert_eq!(entry.value.as_deref(), Some(r#"{"1":2,"4":3,"6":2,"9":3}"#));
        // Rows in the middle of an array.
        assert_eq!(
            nan_entry(&batch.slice(1, 2)).unwrap().unwrap().value.as_deref(),
            Some(r#"{"1":0,"4":1,"6":0,"9":1}"#)
        );
    }
}
