//! Strings of ORC that are not UTF-8.
//!
//! The decoder rejects them and cannot give a string column as bytes. So such a file is decoded twice, with the low seven bits
//! and with the high bit of each byte of its strings: both are ASCII, and have the lengths of the original.

use std::collections::VecDeque;
use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray, RecordBatch, StringArray};
use arrow::error::ArrowError;

use crate::schema::stray_bytes::{strings, with_strings};

/// The bits of each byte of strings that the decoder gets.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum StringBits {
    All,
    Low,
    High,
}

/// The batch whose strings have one character for each original byte, as in Latin-1.
pub(super) fn joined(low: &RecordBatch, high: &RecordBatch) -> Result<RecordBatch, ArrowError> {
    let mut highs = VecDeque::new();
    for column in high.columns() {
        with_strings(column, column.data_type(), &mut |leaf| {
            highs.push_back(Arc::clone(leaf));
            Arc::clone(leaf)
        })?;
    }
    let mut join = |low: &ArrayRef| -> ArrayRef {
        let high = highs.pop_front().expect("both batches have the same schema");
        let text = |low: &str, high: &str| -> String {
            low.bytes().zip(high.bytes()).map(|(low, high)| char::from(low | high << 7)).collect()
        };
        let pairs = low.as_string::<i32>().iter().zip(high.as_string::<i32>());
        Arc::new(pairs.map(|(low, high)| Some(text(low?, high?))).collect::<StringArray>())
    };
    let columns = low.columns().iter().map(|column| with_strings(column, column.data_type(), &mut join));
    RecordBatch::try_new(low.schema(), columns.collect::<Result<_, _>>()?)
}

/// A column of a [`joined`] batch with its strings as Hive shows them; `count` grows by those that are not UTF-8.
pub(super) fn decoded(column: &ArrayRef, count: &mut u64) -> Result<ArrayRef, ArrowError> {
    let bytes = |text: &str| text.chars().filter_map(|byte| u8::try_from(byte).ok()).collect::<Vec<u8>>();
    with_strings(column, column.data_type(), &mut |leaf| {
        strings(leaf.as_string::<i32>().iter().map(|text| text.map(bytes)), count)
    })
}
