//! What the legacy engine will be asked to compute, computed over record batches: nulls, sums, bounds, checksums of single columns.
//!
//! In: columns of a source's types. Out: [`ColumnFacts`]. Holds: running totals. Not here: which rows and columns
//! (`protocol::witness`), what Hive makes of a value (`hive_text`).

use std::cmp::Ordering;

use arrow::array::ArrayRef;
use md5::{Digest, Md5};
use skein_model::connection::LegacyEngine;
use skein_model::sums::SignedSum;
use skein_model::types::DataType;
use skein_model::witness::{ColumnFacts, Value, has_bounds, has_hive_text, has_sum, scale_of};

use super::error::ChecksumError;
use super::hive_text::hive_text;
use super::spark64::{SEED, trimmed};
use super::values::{Data, Values};

/// Bits of an MD5 that are added up: fifteen hexadecimal digits, which Hive turns into a number.
const MD5_BITS: u32 = 60;

/// The facts of one column so far.
#[derive(Debug, Clone)]
pub struct ColumnWitness {
    name: String,
    kind: DataType,
    nulls: u64,
    sum: Option<i128>,
    bounds: Option<(Value, Value)>,
    spark: Option<i128>,
    hive: Option<i128>,
    hashes: Vec<u64>,
}

impl ColumnWitness {
    /// Of no rows. `engine` is the one that will be asked; without one, the checksums of all are computed.
    pub fn new(name: &str, kind: &DataType, engine: Option<LegacyEngine>) -> Self {
        let asked = |one| engine.is_none_or(|engine| engine == one);
        Self {
            name: name.to_owned(),
            kind: kind.clone(),
            nulls: 0,
            sum: has_sum(kind).then_some(0),
            bounds: None,
            spark: asked(LegacyEngine::Spark).then_some(0),
            hive: (asked(LegacyEngine::Hive) && has_hive_text(kind)).then_some(0),
            hashes: Vec::new(),
        }
    }

    /// Takes the values of `array` in, which has the column's own type.
    pub fn add(&mut self, array: &ArrayRef) -> Result<(), ChecksumError> {
        let values = Values::new(&self.name, array)?;
        let rows = array.len();
        self.nulls += (0..rows).filter(|row| values.is_null(*row)).count() as u64;
        if let Some(sum) = &mut self.sum {
            *sum = valid(&values, rows).filter_map(|row| whole(&values, row)).fold(*sum, i128::wrapping_add);
        }
        if has_bounds(&self.kind) {
            self.bound(&values, rows);
        }
        let padded = matches!(self.kind, DataType::Char { .. });
        if let Some(sum) = &mut self.spark {
            self.hashes.clear();
            self.hashes.resize(rows, SEED);
            values.chain(&mut self.hashes, padded);
            *sum = self.hashes.iter().fold(*sum, |sum, hash| sum.wrapping_add(i128::from(hash.cast_signed())));
        }
        if let Some(sum) = &mut self.hive {
            let mut text = Vec::new();
            for row in valid(&values, rows) {
                text.clear();
                hive_text(&values, row, padded, &mut text);
                let [first, second, third, fourth, fifth, sixth, seventh, eighth, ..] =
                    <[u8; 16]>::from(Md5::digest(&text));
                let head = u64::from_be_bytes([first, second, third, fourth, fifth, sixth, seventh, eighth]);
                *sum = sum.wrapping_add(i128::from(head >> (u64::BITS - MD5_BITS)));
            }
        }
        Ok(())
    }

    fn bound(&mut self, values: &Values, rows: usize) {
        let padded = matches!(self.kind, DataType::Char { .. });
        let mut rows = valid(values, rows);
        let found = match &values.data {
            Data::Bytes(bytes) => {
                let text = |row| if padded { trimmed(bytes.get(row)) } else { bytes.get(row) };
                let value = |text: &[u8]| Value::text(&String::from_utf8_lossy(text));
                extremes(rows.map(text), |one, other| one.cmp(other))
                    .map(|(least, greatest)| (value(least), value(greatest)))
            }
            Data::Float32(numbers) => {
                let numbers = rows.map(|row| numbers[row]).filter(|number| !number.is_nan());
                extremes(numbers, f32::total_cmp)
                    .map(|(least, greatest)| (Value::Single(least), Value::Single(greatest)))
            }
            Data::Float64(numbers) => {
                let numbers = rows.map(|row| numbers[row]).filter(|number| !number.is_nan());
                extremes(numbers, f64::total_cmp)
                    .map(|(least, greatest)| (Value::Double(least), Value::Double(greatest)))
            }
            Data::Date(days) => extremes(rows.map(|row| days[row]), Ord::cmp)
                .map(|(least, greatest)| (Value::Date(least.into()), Value::Date(greatest.into()))),
            Data::Timestamp(times) => extremes(rows.map(|row| times[row]), Ord::cmp)
                .map(|(least, greatest)| (Value::Time(least), Value::Time(greatest))),
            _ => {
                let scale = scale_of(&self.kind);
                let value = |unscaled| Value::Number { unscaled, scale };
                let numbers = rows.by_ref().filter_map(|row| whole(values, row));
                extremes(numbers, Ord::cmp).map(|(least, greatest)| (value(least), value(greatest)))
            }
        };
        let Some((least, greatest)) = found else { return };
        self.bounds = Some(match self.bounds.take() {
            None => (least, greatest),
            Some((before_least, before_greatest)) => (
                if least.order(&before_least) == Ordering::Less { least } else { before_least },
                if greatest.order(&before_greatest) == Ordering::Greater { greatest } else { before_greatest },
            ),
        });
    }

    /// What was found.
    pub fn facts(&self) -> ColumnFacts {
        let (least, greatest) =
            self.bounds.as_ref().map(|(least, greatest)| (least.to_string(), greatest.to_string())).unzip();
        ColumnFacts {
            column: self.name.clone(),
            nulls: self.nulls,
            sum: self.sum.map(SignedSum),
            scale: scale_of(&self.kind),
            least,
            greatest,
            spark: self.spark.map(SignedSum),
            hive: self.hive.map(SignedSum),
        }
    }
}

/// The rows that are not null.
fn valid(values: &Values, rows: usize) -> impl Iterator<Item = usize> + '_ {
    (0..rows).filter(|row| !values.is_null(*row))
}

/// A whole number, or a decimal without its point.
fn whole(values: &Values, row: usize) -> Option<i128> {
    Some(match &values.data {
        Data::Int8(numbers) => numbers[row].into(),
        Data::Int16(numbers) => numbers[row].into(),
        Data::Int32(numbers) => numbers[row].into(),
        Data::Int64(numbers) => numbers[row].into(),
        Data::Decimal { unscaled, .. } => unscaled[row],
        _ => return None,
    })
}

/// The first least and the last greatest of some values.
fn extremes<T: Copy>(values: impl Iterator<Item = T>, order: impl Fn(&T, &T) -> Ordering) -> Option<(T, T)> {
    values.fold(None, |found, value| {
        let Some((least, greatest)) = found else { return Some((value, value)) };
        Some((
            if order(&value, &least) == Ordering::Less { value } else { least },
            if order(&value, &greatest) == Ordering::Less { greatest } else { value },
        ))
    })
}
