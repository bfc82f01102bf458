//! Rows that wait to be written as scratch blocks. Each column is one narrow vector, so that it stays in the processor's cache while
//! it is put into a new order.

use std::ops::Range;

use arrow::array::{Array, ArrayRef, NullBufferBuilder, RecordBatch, UInt32Array};
use arrow::buffer::{BooleanBuffer, NullBuffer};
use arrow::compute::{concat, take};
use arrow::datatypes::Schema;
use arrow::error::ArrowError;
use skein_engine_rows::dictionaries;

use super::flat::{self, is_flat};
use super::strings::{OrderedStrings, Span, Strings, reordered, total_length};

/// The validity bits of the rows in `order`.
pub(crate) fn reordered_nulls(nulls: &NullBuffer, order: &[u32]) -> NullBuffer {
    BooleanBuffer::collect_bool(order.len(), |position| nulls.is_valid(order[position] as usize)).into()
}

/// The rows in `order` of a column that is not flat.
pub(crate) fn reordered_arrays(arrays: Vec<ArrayRef>, order: &UInt32Array) -> Result<ArrayRef, ArrowError> {
    let all = concat(&Vec::from_iter(arrays.iter().map(AsRef::as_ref)))?;
    drop(arrays);
    take(&all, order, None)
}

/// Numbers in the narrowest of three types that holds them all. Floats are kept as their bits.
enum Numbers {
    Narrow(Vec<i32>),
    Medium(Vec<i64>),
    Wide(Vec<i128>),
}

impl Numbers {
    fn append<T: Copy + Into<i128>>(&mut self, numbers: &[T]) {
        let numbers = || numbers.iter().map(|number| T::into(*number));
        if let Self::Narrow(all) = self
            && numbers().any(|number| i32::try_from(number).is_err())
        {
            *self = Self::Medium(all.iter().copied().map(i64::from).collect());
        }
        if let Self::Medium(all) = self
            && numbers().any(|number| i64::try_from(number).is_err())
        {
            *self = Self::Wide(all.iter().copied().map(i128::from).collect());
        }
        match self {
            Self::Narrow(all) => all.extend(numbers().map(|number| number as i32)),
            Self::Medium(all) => all.extend(numbers().map(|number| number as i64)),
            Self::Wide(all) => all.extend(numbers()),
        }
    }
}

enum FlatValues {
    Numbers(Numbers),
    Strings(Strings),
}

impl FlatValues {
    /// Returns the bytes that the values take here or as a plain array, whichever is more.
    fn append(&mut self, column: &ArrayRef) -> Result<usize, ArrowError> {
        let rows = column.len();
        match self {
            Self::Numbers(numbers) => {
                let data = column.to_data();
                let width = data.data_type().primitive_width().expect("the batch has the buffer's schema");
                match width {
                    4 => numbers.append(&data.buffer::<i32>(0)[..rows]),
                    8 => numbers.append(&data.buffer::<i64>(0)[..rows]),
                    _ => numbers.append(&data.buffer::<i128>(0)[..rows]),
                }
                Ok(rows * width)
            }
            Self::Strings(strings) => {
                let before = strings.spans.len();
                let mut dictionary_bytes = 0;
                if let Some((keys, dictionary)) = dictionaries::parts(column)
                    && dictionary.len() <= rows
                {
                    strings.append_by_keys(keys, dictionary);
                    dictionary_bytes = dictionary.value_data().len();
                } else {
                    let data = dictionaries::unpack(column)?.to_data();
                    strings.append(&data.buffer::<i32>(0)[..=rows], &data.buffers()[1]);
                }
                Ok(rows * size_of::<Span>() + total_length(&strings.spans[before..]).max(dictionary_bytes))
            }
        }
    }

    fn into_order(self, order: &[u32]) -> Result<OrderedValues, ArrowError> {
        Ok(match self {
            Self::Numbers(Numbers::Narrow(all)) => OrderedValues::Numbers(Numbers::Narrow(reordered(&all, order))),
            Self::Numbers(Numbers::Medium(all)) => OrderedValues::Numbers(Numbers::Medium(reordered(&all, order))),
            Self::Numbers(Numbers::Wide(all)) => OrderedValues::Numbers(Numbers::Wide(reordered(&all, order))),
            Self::Strings(strings) => OrderedValues::Strings(strings.reordered(order)?),
        })
    }
}

enum OrderedValues {
    Numbers(Numbers),
    Strings(OrderedStrings),
}

impl OrderedValues {
    fn write(&self, rows: Range<usize>, out: &mut Vec<u8>) {
        match self {
            Self::Numbers(Numbers::Narrow(all)) => flat::write_numbers(&all[rows], out),
            Self::Numbers(Numbers::Medium(all)) => flat::write_numbers(&all[rows], out),
            Self::Numbers(Numbers::Wide(all)) => flat::write_numbers(&all[rows], out),
            Self::Strings(strings) => flat::write_strings(strings, rows, out),
        }
    }
}

enum BufferedColumn {
    Flat(NullBufferBuilder, FlatValues),
    Other(Vec<ArrayRef>),
}

/// Rows in the order of their arrival. The last column has their keys.
pub(crate) struct RowBuffer {
    columns: Vec<BufferedColumn>,
    /// No less than the rows take, here or when they are read again.
    pub(crate) bytes: usize,
}

impl RowBuffer {
    pub(crate) fn new(schema: &Schema) -> Self {
        let flat = |values| BufferedColumn::Flat(NullBufferBuilder::new(0), values);
        let columns = schema.fields().iter().map(|field| match field.data_type() {
            other if !is_flat(other) => BufferedColumn::Other(Vec::new()),
            number if number.is_primitive() => flat(FlatValues::Numbers(Numbers::Narrow(Vec::new()))),
            _ => flat(FlatValues::Strings(Strings::default())),
        });
        Self { columns: columns.collect(), bytes: 0 }
    }

    /// Appends rows of its schema, whose strings may have dictionaries.
    pub(crate) fn append(&mut self, rows: &RecordBatch) -> Result<(), ArrowError> {
        for (buffered, column) in self.columns.iter_mut().zip(rows.columns()) {
            match buffered {
                BufferedColumn::Flat(nulls, values) => {
                    match column.logical_nulls() {
                        Some(more) => nulls.append_buffer(&more),
                        None => nulls.append_n_non_nulls(column.len()),
                    }
                    self.bytes += values.append(column)?;
                }
                BufferedColumn::Other(arrays) => {
                    let column = dictionaries::unpack(column)?;
                    self.bytes += column.get_array_memory_size();
                    arrays.push(column);
                }
            }
        }
        Ok(())
    }

    pub(crate) fn keys(&self) -> &Strings {
        match self.columns.last() {
            Some(BufferedColumn::Flat(_, FlatValues::Strings(keys))) => keys,
            _ => unreachable!("the last column of scratch rows is binary"),
        }
    }

    /// The rows in `order`. There is at least one.
    pub(crate) fn into_order(self, order: &UInt32Array) -> Result<OrderedRows, ArrowError> {
        let mut rows = OrderedRows { flat: Vec::new(), others: Vec::new() };
        for column in self.columns {
            match column {
                BufferedColumn::Flat(mut nulls, values) => {
                    let values = values.into_order(order.values())?;
                    rows.flat.push((nulls.finish().map(|nulls| reordered_nulls(&nulls, order.values())), values));
                }
                BufferedColumn::Other(arrays) => rows.others.push(reordered_arrays(arrays, order)?),
            }
        }
        Ok(rows)
    }
}

/// The rows of a buffer in the order in which they are written.
pub(crate) struct OrderedRows {
    flat: Vec<(Option<NullBuffer>, OrderedValues)>,
    others: Vec<ArrayRef>,
}

impl OrderedRows {
    pub(crate) fn write_flat_columns(&self, rows: Range<usize>, out: &mut Vec<u8>) {
        for (nulls, values) in &self.flat {
            flat::write_nulls(nulls.as_ref().map(|nulls| nulls.slice(rows.start, rows.len())), out);
            values.write(rows.clone(), out);
        }
    }

    pub(crate) fn other_columns(&self, rows: Range<usize>) -> Vec<ArrayRef> {
        self.others.iter().map(|column| column.slice(rows.start, rows.len())).collect()
    }
}
