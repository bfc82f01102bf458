//! Where a column's values are gathered, whatever its type.
//!
//! In: plain values, row by row. Out: arrays of the described types. Char and varchar have their length, and times the writer's
//! calendar and zone, from the adapter behind it.

use std::borrow::Cow;
use std::sync::Arc;

use arrow::array::{ArrayRef, ListArray, MapArray, NullBufferBuilder, StructArray};
use arrow::buffer::OffsetBuffer;
use arrow::datatypes::{DataType as ArrowType, FieldRef, Fields};
use skein_engine_rows::types::arrow_type;
use skein_model::evidence::ColumnReading;
use skein_model::types::DataType;

use super::types::Unit;
use crate::schema::decimals::{Fit, fitted};
use crate::schema::decoding::{DecodeFailure, damaged};
use crate::schema::stray_bytes;
use crate::text::columns::{TextColumn, Values};

/// A value as a file has it.
#[derive(Debug, Clone, Copy)]
pub(super) enum Raw<'a> {
    Boolean(bool),
    Integer(i64),
    Time(i64, Unit),
    Float(f32),
    Double(f64),
    Bytes(&'a [u8]),
    /// A whole number as its bytes, and how many of its digits stand behind the point.
    Decimal(&'a [u8], u64),
}

/// Gathers values of one type.
pub(super) enum Sink {
    /// For what nobody wants.
    Nothing,
    /// A primitive type, and what its values lost on the way.
    Leaf(Box<TextColumn>, ColumnReading),
    List(Items, FieldRef, Box<Sink>),
    Map(Items, FieldRef, Box<[Sink; 2]>),
    Struct(NullBufferBuilder, Fields, Vec<Sink>),
}

/// Where the items of each list end.
pub(super) struct Items {
    ends: Vec<i32>,
    nulls: NullBufferBuilder,
    length: usize,
}

impl Items {
    fn new() -> Self {
        Self { ends: vec![0], nulls: NullBufferBuilder::new(0), length: 0 }
    }

    fn end(&mut self, present: bool) -> Result<(), DecodeFailure> {
        let end = i32::try_from(self.length);
        self.ends.push(end.map_err(|_| DecodeFailure::Value("a batch's lists have too many items".to_owned()))?);
        self.nulls.append(present);
        Ok(())
    }

    fn finish(&mut self) -> (OffsetBuffer<i32>, Option<arrow::buffer::NullBuffer>) {
        self.length = 0;
        (OffsetBuffer::new(std::mem::replace(&mut self.ends, vec![0]).into()), self.nulls.finish())
    }
}

impl Sink {
    /// A sink for rows of these parts.
    pub(super) fn row(parts: Vec<Self>) -> Self {
        Self::Struct(NullBufferBuilder::new(0), Fields::empty(), parts)
    }

    /// The parts of a row.
    pub(super) fn parts(&mut self) -> &mut [Self] {
        match self {
            Self::Struct(_, _, parts) => parts,
            _ => &mut [],
        }
    }

    /// A sink for values of `data_type`.
    pub(super) fn of(data_type: &DataType) -> Self {
        match (data_type, arrow_type(data_type)) {
            (DataType::Array(element), ArrowType::List(field)) => {
                Self::List(Items::new(), field, Box::new(Self::of(element)))
            }
            (DataType::Map(key, value), ArrowType::Map(entries, _)) => {
                Self::Map(Items::new(), entries, Box::new([Self::of(key), Self::of(value)]))
            }
            (DataType::Struct(parts), ArrowType::Struct(fields)) => {
                let parts = parts.iter().map(|part| Self::of(&part.data_type)).collect();
                Self::Struct(NullBufferBuilder::new(0), fields, parts)
            }
            _ => Self::Leaf(Box::new(TextColumn::new(data_type)), ColumnReading::default()),
        }
    }

    /// Takes a value.
    pub(super) fn put(&mut self, raw: Raw<'_>) -> Result<(), DecodeFailure> {
        let other_type = || damaged("a value has another type than its schema says");
        let (column, lost) = match self {
            Self::Nothing => return Ok(()),
            Self::Leaf(column, lost) => (column, lost),
            _ => return Err(other_type()),
        };
        match (&mut column.values, raw) {
            (Values::Boolean(values), Raw::Boolean(value)) => values.append_value(value),
            (Values::TinyInt(values), Raw::Integer(value)) => values.append_value(within(value)?),
            (Values::SmallInt(values), Raw::Integer(value)) => values.append_value(within(value)?),
            (Values::Int(values), Raw::Integer(value)) => values.append_value(within(value)?),
            (Values::Date(values), Raw::Integer(value)) => values.append_value(within(value)?),
            (Values::BigInt(values), Raw::Integer(value) | Raw::Time(value, _)) => values.append_value(value),
            // Avro's own promotion.
            (Values::Float(values), Raw::Integer(value)) => values.append_value(value as f32),
            (Values::Float(values), Raw::Float(value)) => values.append_value(value),
            // Avro's own promotion.
            (Values::Double(values), Raw::Integer(value)) => values.append_value(value as f64),
            (Values::Double(values), Raw::Float(value)) => values.append_value(value.into()),
            (Values::Double(values), Raw::Double(value)) => values.append_value(value),
            (Values::Timestamp(values), Raw::Time(value, unit)) => {
                lost.shortened += u64::from(matches!(unit, Unit::Nanos) && value % 1_000 != 0);
                values.append_value(micros(value, unit)?);
            }
            (Values::Text(values, _), Raw::Bytes(bytes)) => {
                let text = stray_bytes::decoded(bytes);
                lost.replaced += u64::from(matches!(text, Cow::Owned(_)));
                values.append_value(text);
            }
            (Values::Binary(values), Raw::Bytes(bytes)) => values.append_value(bytes),
            (Values::Decimal(values, precision, scale), Raw::Decimal(bytes, from)) => {
                match fitted(whole(bytes)?, from, *precision, *scale) {
                    Fit::Same(value) => values.append_value(value),
                    Fit::Rounded(value) => {
                        lost.shortened += 1;
                        values.append_value(value);
                    }
                    Fit::None => {
                        lost.nulled += 1;
                        values.append_null();
                    }
                }
            }
            _ => return Err(other_type()),
        }
        Ok(())
    }

    /// Takes a null.
    pub(super) fn null(&mut self) -> Result<(), DecodeFailure> {
        match self {
            Self::Nothing => {}
            Self::Leaf(column, _) => column.push_null(),
            Self::List(items, ..) | Self::Map(items, ..) => items.end(false)?,
            Self::Struct(nulls, _, parts) => {
                nulls.append_null();
                parts.iter_mut().try_for_each(Self::null)?;
            }
        }
        Ok(())
    }

    /// Where the next key of a map goes; its value comes then.
    pub(super) fn key(&mut self) -> &mut Self {
        match self {
            Self::Map(_, _, parts) => &mut parts[0],
            other => other,
        }
    }

    /// Where the next item of a list goes, or the next value of a map.
    pub(super) fn item(&mut self) -> &mut Self {
        match self {
            Self::List(items, _, inner) => {
                items.length += 1;
                inner
            }
            Self::Map(items, _, parts) => {
                items.length += 1;
                &mut parts[1]
            }
            other => other,
        }
    }

    /// The list or map is whole.
    pub(super) fn end_items(&mut self) -> Result<(), DecodeFailure> {
        match self {
            Self::List(items, ..) | Self::Map(items, ..) => items.end(true),
            _ => Ok(()),
        }
    }

    /// Where the values of a struct's field go.
    pub(super) fn part(&mut self, part: usize) -> &mut Self {
        match self {
            Self::Struct(_, _, parts) => &mut parts[part],
            other => other,
        }
    }

    /// The struct is whole.
    pub(super) fn end_record(&mut self) {
        if let Self::Struct(nulls, ..) = self {
            nulls.append_non_null();
        }
    }

    /// What was gathered since the last call.
    pub(super) fn finish(&mut self) -> Result<ArrayRef, DecodeFailure> {
        Ok(match self {
            Self::Nothing => return Err(damaged("a column has no values")),
            Self::Leaf(column, _) => column.finish(),
            Self::List(items, field, inner) => {
                let (offsets, nulls) = items.finish();
                Arc::new(ListArray::try_new(Arc::clone(field), offsets, inner.finish()?, nulls)?)
            }
            Self::Map(items, entries, parts) => {
                let (offsets, nulls) = items.finish();
                let ArrowType::Struct(fields) = entries.data_type() else { unreachable!("entries are structs") };
                let columns = parts.iter_mut().map(Self::finish).collect::<Result<Vec<_>, _>>()?;
                let pairs = StructArray::try_new(fields.clone(), columns, None)?;
                Arc::new(MapArray::try_new(Arc::clone(entries), offsets, pairs, nulls, false)?)
            }
            Self::Struct(nulls, fields, parts) => {
                let length = nulls.len();
                let nulls = nulls.finish();
                if parts.is_empty() {
                    return Ok(Arc::new(StructArray::new_empty_fields(length, nulls)));
                }
                let columns = parts.iter_mut().map(Self::finish).collect::<Result<Vec<_>, _>>()?;
                Arc::new(StructArray::try_new(fields.clone(), columns, nulls)?)
            }
        })
    }

    /// Values so far that are not shown as the file has them.
    pub(super) fn lost(&self) -> ColumnReading {
        let sum = |parts: &[Self]| {
            parts.iter().fold(ColumnReading::default(), |mut all, part| {
                all.merge(&part.lost());
                all
            })
        };
        match self {
            Self::Leaf(_, lost) => lost.clone(),
            Self::List(_, _, inner) => inner.lost(),
            Self::Map(_, _, parts) => sum(parts.as_slice()),
            Self::Struct(_, _, parts) => sum(parts),
            Self::Nothing => ColumnReading::default(),
        }
    }
}

/// A number in a type that may be too small for it.
fn within<T: TryFrom<i64>>(value: i64) -> Result<T, DecodeFailure> {
    T::try_from(value).map_err(|_| DecodeFailure::Value("a number does not fit its column's type".to_owned()))
}

fn micros(value: i64, unit: Unit) -> Result<i64, DecodeFailure> {
    match unit {
        Unit::Micros => Ok(value),
        // Towards the past, so that the microsecond is the one in which the instant lies.
        Unit::Nanos => Ok(value.div_euclid(1_000)),
        Unit::Millis => value
            .checked_mul(1_000)
            .ok_or_else(|| DecodeFailure::Value("a time's milliseconds do not fit into microseconds".to_owned())),
    }
}

/// The number that bytes stand for, the highest first.
fn whole(bytes: &[u8]) -> Result<i128, DecodeFailure> {
    let sign: u8 = if bytes.first().is_some_and(|first| first & 0x80 > 0) { 0xff } else { 0 };
    let significant = bytes.iter().position(|byte| *byte != sign).map_or(&bytes[bytes.len()..], |at| &bytes[at..]);
    let mut number = [sign; size_of::<i128>()];
    let room =
        number.len().checked_sub(significant.len()).filter(|room| *room > 0 || significant[0] & 0x80 == sign & 0x80);
    let room = room.ok_or_else(|| DecodeFailure::Value("a decimal has more than 38 digits".to_owned()))?;
    number[room..].copy_from_slice(significant);
    Ok(i128::from_be_bytes(number))
}
