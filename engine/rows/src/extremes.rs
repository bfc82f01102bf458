//! Least and greatest values of columns. Nested columns have none; NaN is the greatest float, and strings compare as bytes.

use std::sync::Arc;

use arrow::array::{
    Array, ArrayRef, ArrowNativeTypeOp, ArrowPrimitiveType, AsArray, BinaryArray, BooleanArray, Int32Array,
    PrimitiveArray, StringArray,
};
use arrow::compute;
use arrow::datatypes::{
    DataType as ArrowType, Date32Type, Decimal128Type, Float32Type, Float64Type, Int8Type, Int16Type, Int32Type,
    Int64Type, TimeUnit, TimestampMicrosecondType,
};
use arrow::error::ArrowError;
use arrow::util::display::{ArrayFormatter, FormatOptions};
use multiversion::multiversion;

use crate::dictionaries;

/// Characters of a value that evidence shows; longer ones are cut, on both sides alike.
const MAX_SHOWN: usize = 256;

/// The least and the greatest value of one column so far, as an array of two rows.
#[derive(Debug, Clone, Default)]
pub struct Extremes(Option<ArrayRef>);

impl Extremes {
    /// Widens the range to cover the values of `array`.
    pub fn add(&mut self, array: &ArrayRef) -> Result<(), ArrowError> {
        let new = match dictionaries::parts(array) {
            Some((keys, texts)) => bounds_by_keys(keys, texts),
            None if array.data_type().is_nested() => None,
            None => bounds(&dictionaries::unpack(array)?),
        };
        let Some(new) = new else { return Ok(()) };
        self.0 = match &self.0 {
            None => Some(new),
            Some(before) => bounds(&compute::concat(&[before, &new])?),
        };
        Ok(())
    }

    /// An array of one value; none until a value that is not null was added.
    pub fn least(&self) -> Option<ArrayRef> {
        self.0.as_ref().map(|both| both.slice(0, 1))
    }

    /// The upper end of the range, in the same form as [`Self::least`].
    pub fn greatest(&self) -> Option<ArrayRef> {
        self.0.as_ref().map(|both| both.slice(1, 1))
    }

    /// Both as strings, which are equal for equal values.
    pub fn texts(&self) -> Result<(Option<String>, Option<String>), ArrowError> {
        Ok((self.least().map(text).transpose()?, self.greatest().map(text).transpose()?))
    }
}

fn text(value: ArrayRef) -> Result<String, ArrowError> {
    let text = ArrayFormatter::try_new(&value, &FormatOptions::default())?.value(0).to_string();
    Ok(if text.chars().count() > MAX_SHOWN { text.chars().take(MAX_SHOWN).chain(['…']).collect() } else { text })
}

/// In Arrow's total order. AVX2 is the first common extension that compares 64-bit numbers in vectors.
#[multiversion(targets("x86_64+avx2+bmi2"))]
fn least_and_greatest<T: ArrowNativeTypeOp>(values: &[T]) -> Option<[T; 2]> {
    let (mut least, mut greatest) = (*values.first()?, *values.first()?);
    for value in values {
        least = if value.is_lt(least) { *value } else { least };
        greatest = if value.is_gt(greatest) { *value } else { greatest };
    }
    Some([least, greatest])
}

/// Compares each string of a dictionary once, however many rows have it.
fn bounds_by_keys(keys: &Int32Array, texts: &StringArray) -> Option<ArrayRef> {
    let mut used = dictionaries::used_strings(keys, texts);
    let first = used.next()?;
    let (least, greatest) = used.fold((first, first), |(least, greatest), text| (least.min(text), greatest.max(text)));
    Some(Arc::new(StringArray::from(vec![least, greatest])))
}

fn bounds(array: &ArrayRef) -> Option<ArrayRef> {
    fn of<T: ArrowPrimitiveType>(array: &ArrayRef) -> Option<PrimitiveArray<T>> {
        let array = array.as_primitive::<T>();
        let values = array.values();
        let both = match array.nulls() {
            None => least_and_greatest(values),
            Some(nulls) => {
                let runs = nulls.valid_slices().filter_map(|(from, to)| least_and_greatest(&values[from..to]));
                least_and_greatest(&runs.flatten().collect::<Vec<_>>())
            }
        };
        both.map(PrimitiveArray::from_iter_values)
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

/// Counts and extremes of some values of one column.
#[derive(Debug, Clone, Default)]
pub struct ValueSummary {
    /// The number of null values, also of those behind a dictionary.
    pub nulls: u64,
    /// The number of NaN values; zero unless the column holds floats.
    pub nans: u64,
    /// Of the values that are not NaN.
    pub extremes: Extremes,
}

impl ValueSummary {
    /// Counts the nulls and NaNs of `array`, and widens the extremes by its other values.
    pub fn add(&mut self, array: &ArrayRef) -> Result<(), ArrowError> {
        self.nulls += array.logical_null_count() as u64;
        let is_nan = match array.data_type() {
            ArrowType::Float32 => BooleanArray::from_unary(array.as_primitive::<Float32Type>(), f32::is_nan),
            ArrowType::Float64 => BooleanArray::from_unary(array.as_primitive::<Float64Type>(), f64::is_nan),
            _ => return self.extremes.add(array),
        };
        self.nans += is_nan.true_count() as u64;
        self.extremes.add(&compute::nullif(array, &is_nan)?)
    }

    /// Adds the summary of further values of the same column.
    pub fn merge(&mut self, other: &Self) -> Result<(), ArrowError> {
        self.nulls += other.nulls;
        self.nans += other.nans;
        other.extremes.0.as_ref().map_or(Ok(()), |both| self.extremes.add(both))
    }
}

/// Extremes and null counts of all columns of a table.
#[derive(Debug, Clone)]
pub struct Columns {
    /// The number of nulls, by the column's position.
    pub nulls: Vec<u64>,
    /// Empty if nobody asks.
    pub extremes: Vec<Extremes>,
}

impl Columns {
    /// An empty summary, which only counts nulls unless `extremes` is set.
    pub fn new(columns: usize, extremes: bool) -> Self {
        Self { nulls: vec![0; columns], extremes: vec![Extremes::default(); if extremes { columns } else { 0 }] }
    }

    /// Takes the values of all `columns` in.
    pub fn add(&mut self, columns: &[ArrayRef]) -> Result<(), ArrowError> {
        for (nulls, column) in self.nulls.iter_mut().zip(columns) {
            *nulls += column.null_count() as u64;
        }
        self.extremes.iter_mut().zip(columns).try_for_each(|(extremes, column)| extremes.add(column))
    }
}

/// A string above all strings that begin with `start`, if there is one.
pub fn next_text(start: &str) -> Option<String> {
    // The last character that has a next one takes it. UTF-8 has the order of its characters.
    let (at, next) = start.char_indices().rev().find_map(|(at, c)| Some((at, next_char(c)?)))?;
    Some(format!("{}{next}", &start[..at]))
}

fn next_char(c: char) -> Option<char> {
    match c {
        // Surrogates are no characters.
        '\u{D7FF}' => Some('\u{E000}'),
        _ => char::from_u32(u32::from(c) + 1),
    }
}

/// A value above all values that begin with `start`, if there is one.
pub fn next_bytes(start: &[u8]) -> Option<Vec<u8>> {
    let last = start.iter().rposition(|byte| *byte != u8::MAX)?;
    let mut next = start[..=last].to_vec();
    next[last] += 1;
    Some(next)
}

#[cfg(test)]
mod tests {
    use arrow::array::Float64Array;
    use skein_model::random::Random;

    use super::*;

    #[test]
    fn bounds_are_arrow_s_with_nulls_nans_and_both_zeros() {
        let (mut random, values) =
            (Random(5), [None, Some(f64::NAN), Some(-0.0), Some(0.0), Some(-1.5), Some(f64::INFINITY)]);
        for length in (0..400).map(|round| round % 20) {
            let array: Float64Array = (0..length).map(|_| values[random.below(6) as usize]).collect();
            let expected = compute::min(&array)
                .zip(compute::max(&array))
                .map(|(least, greatest)| [least, greatest].map(f64::to_bits));
            let found = bounds(&(Arc::new(array.clone()) as ArrayRef));
            let found = found.map(|both| [0, 1].map(|row| both.as_primitive::<Float64Type>().value(row).to_bits()));
            assert_eq!(found, expected, "{array:?}");
        }
    }
}
