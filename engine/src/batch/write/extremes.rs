//! Least and greatest values of columns. Nested columns have none; NaN is the greatest float, and strings compare as bytes.

use std::sync::Arc;

use arrow::array::{
    Array, ArrayRef, ArrowPrimitiveType, AsArray, BinaryArray, BooleanArray, PrimitiveArray, StringArray,
};
use arrow::compute;
use arrow::datatypes::{
    DataType as ArrowType, Date32Type, Decimal128Type, Float32Type, Float64Type, Int8Type, Int16Type, Int32Type,
    Int64Type, TimeUnit, TimestampMicrosecondType,
};
use arrow::error::ArrowError;
use arrow::util::display::{ArrayFormatter, FormatOptions};

use crate::dictionaries;

/// Characters of a value that evidence shows; longer ones are cut, on both sides alike.
const MAX_SHOWN: usize = 256;

/// The least and the greatest value of one column so far, as an array of two rows.
#[derive(Debug, Clone, Default)]
pub(crate) struct Extremes(Option<ArrayRef>);

impl Extremes {
    pub(crate) fn add(&mut self, array: &ArrayRef) -> Result<(), ArrowError> {
        let Some(new) = bounds(&dictionaries::unpack(array)?) else { return Ok(()) };
        self.0 = match &self.0 {
            None => Some(new),
            Some(before) => bounds(&compute::concat(&[before, &new])?),
        };
        Ok(())
    }

    pub(crate) fn least(&self) -> Option<ArrayRef> {
        self.0.as_ref().map(|both| both.slice(0, 1))
    }

    pub(crate) fn greatest(&self) -> Option<ArrayRef> {
        self.0.as_ref().map(|both| both.slice(1, 1))
    }

    /// Both as strings, which are equal for equal values.
    pub(crate) fn texts(&self) -> Result<(Option<String>, Option<String>), ArrowError> {
        Ok((self.least().map(text).transpose()?, self.greatest().map(text).transpose()?))
    }
}

fn text(value: ArrayRef) -> Result<String, ArrowError> {
    let text = ArrayFormatter::try_new(&value, &FormatOptions::default())?.value(0).to_string();
    Ok(if text.chars().count() > MAX_SHOWN { text.chars().take(MAX_SHOWN).chain(['…']).collect() } else { text })
}

fn bounds(array: &ArrayRef) -> Option<ArrayRef> {
    fn of<T: ArrowPrimitiveType>(array: &ArrayRef) -> Option<PrimitiveArray<T>> {
        let array = array.as_primitive::<T>();
        Some(PrimitiveArray::from_iter_values([compute::min(array)?, compute::max(array)?]))
    }
    Some(match array.data_type() {
        ArrowType::Boolean => {
            let array = array.as_boolean();
            Arc::new(BooleanArray::from(vec![compute::min_boolean(array)?, compute::max_boolean(array)?]))
        }
        ArrowType::Int8 => Arc::new(of::<Int8Type>(array)?),
        ArrowType::Int16 => Arc::new(of::<Int16Type>(array)?),
        ArrowType::Int32 => Arc::new(of::<Int32Type>(array)?),
        ArrowType::Int64 => Arc::new(of::<Int64Type>(array)?),
        ArrowType::Float32 => Arc::new(of::<Float32Type>(array)?),
        ArrowType::Float64 => Arc::new(of::<Float64Type>(array)?),
        ArrowType::Date32 => Arc::new(of::<Date32Type>(array)?),
        decimal @ ArrowType::Decimal128(..) => Arc::new(of::<Decimal128Type>(array)?.with_data_type(decimal.clone())),
        // The zone is dropped: files spell it differently, and instants do not depend on it.
        ArrowType::Timestamp(TimeUnit::Microsecond, _) => Arc::new(of::<TimestampMicrosecondType>(array)?),
        ArrowType::Utf8 => {
            let array = array.as_string::<i32>();
            Arc::new(StringArray::from(vec![compute::min_string(array)?, compute::max_string(array)?]))
        }
        ArrowType::Binary => {
            let array = array.as_binary::<i32>();
            Arc::new(BinaryArray::from(vec![compute::min_binary(array)?, compute::max_binary(array)?]))
        }
        _ => return None,
    })
}

/// Extremes and null counts of all columns of a table.
#[derive(Debug, Clone)]
pub(crate) struct Columns {
    pub(crate) nulls: Vec<u64>,
    /// Empty if nobody asks.
    pub(crate) extremes: Vec<Extremes>,
}

impl Columns {
    pub(crate) fn new(columns: usize, extremes: bool) -> Self {
        Self { nulls: vec![0; columns], extremes: vec![Extremes::default(); if extremes { columns } else { 0 }] }
    }

    /// Takes the values of all `columns` in.
    pub(crate) fn add(&mut self, columns: &[ArrayRef]) -> Result<(), ArrowError> {
        for (nulls, column) in self.nulls.iter_mut().zip(columns) {
            *nulls += column.null_count() as u64;
        }
        self.extremes.iter_mut().zip(columns).try_for_each(|(extremes, column)| extremes.add(column))
    }
}
