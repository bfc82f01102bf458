//! How a file's column becomes the described one: which differences lose nothing, and the conversion itself.
//!
//! In: Arrow types of a file, described types. Out: [`Adapter`]s, applied to arrays. Columns that need no change are
//! passed on as they are.

use std::borrow::Cow;
use std::sync::Arc;

use arrow::array::{
    Array, ArrayRef, AsArray, Date32Array, Decimal128Array, ListArray, MapArray, StringBuilder, StructArray,
    TimestampMicrosecondArray, new_null_array,
};
use arrow::compute::{CastOptions, cast_with_options, min};
use arrow::datatypes::{
    DataType as ArrowType, Fields, Float32Type, Float64Type, Int32Type, TimeUnit, TimestampMicrosecondType,
    TimestampMillisecondType, TimestampNanosecondType,
};
use arrow::error::ArrowError;
use skein_model::evidence::ColumnReading;
use skein_model::time::zone::{Classes, Zone};
use skein_model::types::DataType;

use super::calendar::{REFORM_DAY, REFORM_MICROS, WriterCalendar, day_from_julian, micros_from_julian};
use super::char_length::{limit, pad};
use super::decimals::{Fit, fitted};
use super::java_numbers::double_by_text;
use super::map_keys::unique;
use super::reading::Reading;
use crate::types::{UTC, arrow_type};

/// How values of a file become values of the described type.
#[derive(Debug)]
pub(crate) enum Adapter {
    /// They are the same.
    Same,
    /// Arrow's cast; values that do not fit are errors.
    Cast(ArrowType),
    /// Floats as the doubles that their texts mean.
    DoubleByText,
    /// Integers as doubles, with the 24 bits of a float.
    DoubleByFloat,
    /// More digits before the point.
    Digits(u8, i8),
    /// Another scale: values are rounded, and null where they do not fit.
    Rescaled { precision: u8, scale: u8, from: u64 },
    /// Strings with a length.
    Length { cast: bool, length: u32, blanks: Blanks },
    /// Dates of the Julian calendar.
    JulianDate,
    /// Timestamps in another unit, zone or calendar.
    Timestamp { unit: TimeUnit, julian: bool, clock: Option<(Zone, Classes)> },
    /// Instants in another unit, or with another spelling of UTC.
    Instant(TimeUnit),
    /// Fields by name or position; `None` where the file has no such field.
    Struct(Fields, Vec<Option<(usize, Adapter)>>),
    /// Elements.
    List(ArrowType, Box<Adapter>),
    /// Keys and values.
    Map(ArrowType, Box<[Adapter; 2]>),
}

/// What becomes of the blanks at the end of a string with a length.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Blanks {
    /// They are characters like all others: `varchar`.
    Count,
    /// They fill the string up to its length: `char`. One that has its length without the `surplus` at its end stays as it is.
    Fill { surplus: &'static [char] },
}

/// What the adapters of one file need to know of its writer, and of the column.
#[derive(Debug, Clone)]
pub(crate) struct RowsContext<'a> {
    /// The writer's calendar.
    pub(crate) calendar: &'a WriterCalendar,
    /// Whether the column's timestamps are INT96.
    pub(crate) int96: bool,
    /// What the plan says.
    pub(crate) reading: Reading<'a>,
}

impl RowsContext<'_> {
    /// The same for the parts of a type.
    fn within(&self) -> Self {
        Self { reading: self.reading.within(), ..self.clone() }
    }

    fn is_julian(&self, counted_julian: bool) -> bool {
        self.reading.calendar.is_julian(self.calendar, counted_julian)
    }
}

/// Microseconds of a second.
const MICROS: i64 = 1_000_000;
/// Casts report values that do not fit; they never make them null.
const STRICT: CastOptions<'static> =
    CastOptions { safe: false, format_options: arrow::util::display::FormatOptions::new() };

impl Adapter {
    /// The adapter from a file's type to a described one; an error says why values could be lost.
    pub(crate) fn plan(from: &ArrowType, to: &DataType, context: &RowsContext<'_>) -> Result<Self, String> {
        let target = arrow_type(to);
        let conflict = || Err(format!("the file has {}, which cannot be read as {to} without loss", shown(from)));
        Ok(match (from, to) {
            (ArrowType::Utf8 | ArrowType::Binary, DataType::Char { length }) => {
                let cast = *from != ArrowType::Utf8;
                let blanks = Blanks::Fill { surplus: if cast { &[] } else { context.reading.surplus } };
                Self::Length { cast, length: *length, blanks }
            }
            (ArrowType::Utf8 | ArrowType::Binary, DataType::Varchar { length }) => {
                Self::Length { cast: *from != ArrowType::Utf8, length: *length, blanks: Blanks::Count }
            }
            (ArrowType::Float32, DataType::Double) if context.reading.floats_by_text => Self::DoubleByText,
            (ArrowType::Int32, DataType::Double) if context.reading.ints_by_float => Self::DoubleByFloat,
            (ArrowType::Date32, DataType::Date) if context.is_julian(context.calendar.julian_dates) => Self::JulianDate,
            (ArrowType::Timestamp(TimeUnit::Second, _), DataType::Timestamp) => return conflict(),
            (ArrowType::Timestamp(unit, zone), DataType::Timestamp) => timestamp(*unit, zone.is_some(), context)?,
            (ArrowType::Timestamp(unit, _), DataType::TimestampTz) if *unit != TimeUnit::Second => Self::Instant(*unit),
            (ArrowType::List(element), DataType::Array(inner)) => {
                Self::List(target, Box::new(Self::plan(element.data_type(), inner, &context.within())?))
                    .unless_same(from)
            }
            (ArrowType::Map(entries, _), DataType::Map(key, value)) => {
                let ArrowType::Struct(parts) = entries.data_type() else { return conflict() };
                let [from_key, from_value] = parts.as_ref() else { return conflict() };
                let children = [
                    Self::plan(from_key.data_type(), key, &context.within())?,
                    Self::plan(from_value.data_type(), value, &context.within())?,
                ];
                Self::Map(target, Box::new(children))
            }
            (ArrowType::Struct(fields), DataType::Struct(inner)) => {
                let mut children = Vec::with_capacity(inner.len());
                let within = context.within();
                for (number, field) in inner.iter().enumerate() {
                    let found = found(fields, &field.name, number, context.reading);
                    children.push(match found.as_slice() {
                        [] => None,
                        [position] => {
                            Some((*position, Self::plan(fields[*position].data_type(), &field.data_type, &within)?))
                        }
                        _ => {
                            return Err(format!(
                                "the file has several fields called {:?} when case does not count",
                                field.name
                            ));
                        }
                    });
                }
                let ArrowType::Struct(target) = target else { return conflict() };
                Self::Struct(target, children).unless_same(from)
            }
            _ if *from == target => Self::Same,
            (ArrowType::Decimal128(precision, scale), DataType::Decimal { .. }) => match target {
                ArrowType::Decimal128(wider, same) if same == *scale && wider >= *precision => {
                    Self::Digits(wider, same)
                }
                ArrowType::Decimal128(p, s)
                    if s > *scale && i16::from(p) - i16::from(s) >= i16::from(*precision) - i16::from(*scale) =>
                {
                    Self::Cast(target)
                }
                ArrowType::Decimal128(precision, wanted) => match (u8::try_from(wanted), u64::try_from(*scale)) {
                    (Ok(scale), Ok(from)) => Self::Rescaled { precision, scale, from },
                    _ => return conflict(),
                },
                _ => return conflict(),
            },
            // A column of nothing but nulls.
            (ArrowType::Null, _) => Self::Cast(target),
            _ if casts(from, to) => Self::Cast(target),
            _ => return conflict(),
        })
    }

    /// Whether there are decimals that may not fit.
    pub(crate) fn rescales(&self) -> bool {
        self.has(|leaf| matches!(leaf, Self::Rescaled { .. }))
    }

    /// Whether there are integers that may lose digits.
    pub(crate) fn rounds_integers(&self) -> bool {
        self.has(|leaf| matches!(leaf, Self::DoubleByFloat))
    }

    fn has(&self, wanted: fn(&Self) -> bool) -> bool {
        match self {
            Self::List(_, child) => child.has(wanted),
            Self::Map(_, children) => children.iter().any(|child| child.has(wanted)),
            Self::Struct(_, children) => children.iter().flatten().any(|(_, child)| child.has(wanted)),
            leaf => wanted(leaf),
        }
    }

    /// Nested values of the same names and types, all of whose parts stay, stay as they are.
    fn unless_same(self, from: &ArrowType) -> Self {
        let same = match &self {
            Self::List(target, child) => target == from && matches!(**child, Self::Same),
            Self::Struct(target, children) => {
                let in_place = |(index, child): (usize, &Option<(usize, Self)>)| matches!(child, Some((position, Self::Same)) if *position == index);
                ArrowType::Struct(target.clone()) == *from && children.iter().enumerate().all(in_place)
            }
            _ => false,
        };
        if same { Self::Same } else { self }
    }

    /// Converts `array`, which has the file's type. `lost` counts values that are not shown as the file has them.
    pub(crate) fn apply(&self, array: &ArrayRef, lost: &mut ColumnReading) -> Result<ArrayRef, ArrowError> {
        Ok(match self {
            Self::Same => Arc::clone(array),
            Self::Cast(target) => cast_with_options(array, target, &STRICT)?,
            Self::DoubleByText => Arc::new(array.as_primitive::<Float32Type>().unary::<_, Float64Type>(double_by_text)),
            Self::DoubleByFloat => {
                let (integers, by_float) = (array.as_primitive::<Int32Type>(), |value: i32| f64::from(value as f32));
                let rounded = integers.iter().flatten().filter(|value| by_float(*value) != f64::from(*value));
                lost.shortened += rounded.count() as u64;
                Arc::new(integers.unary::<_, Float64Type>(by_float))
            }
            Self::Digits(precision, scale) => {
                let decimals: &Decimal128Array = array.as_primitive();
                Arc::new(decimals.clone().with_precision_and_scale(*precision, *scale)?)
            }
            Self::Rescaled { precision, scale, from } => {
                let decimals: &Decimal128Array = array.as_primitive();
                let mut fit = |value: i128| match fitted(value, *from, *precision, *scale) {
                    Fit::Same(value) => Some(value),
                    Fit::Rounded(value) => {
                        lost.shortened += 1;
                        Some(value)
                    }
                    Fit::None => {
                        lost.nulled += 1;
                        None
                    }
                };
                let values: Decimal128Array = decimals.iter().map(|value| value.and_then(&mut fit)).collect();
                Arc::new(values.with_precision_and_scale(*precision, scale.cast_signed())?)
            }
            Self::Length { cast, length, blanks } => {
                let text = if *cast { cast_with_options(array, &ArrowType::Utf8, &STRICT)? } else { Arc::clone(array) };
                lengths(text, *length, *blanks, &mut lost.shortened)
            }
            Self::JulianDate => {
                let dates: &Date32Array = array.as_primitive();
                if min(dates).is_none_or(|least| least >= REFORM_DAY) {
                    return Ok(Arc::clone(array));
                }
                Arc::new(dates.unary::<_, arrow::datatypes::Date32Type>(day_from_julian))
            }
            Self::Timestamp { unit, julian, clock } => Arc::new(micros(array, *unit, *julian, clock.as_ref())?),
            Self::Instant(unit) => Arc::new(micros(array, *unit, false, None)?.with_timezone(UTC)),
            Self::Struct(fields, children) => {
                let from = array.as_struct();
                let column = |(index, child): (usize, &Option<(usize, Self)>)| match child {
                    Some((position, adapter)) => adapter.apply(from.column(*position), lost),
                    None => Ok(new_null_array(fields[index].data_type(), from.len())),
                };
                let columns = children.iter().enumerate().map(column).collect::<Result<Vec<_>, _>>()?;
                Arc::new(StructArray::try_new(fields.clone(), columns, from.nulls().cloned())?)
            }
            Self::List(target, child) => {
                let ArrowType::List(element) = target else { unreachable!("made for a list") };
                let from = array.as_list::<i32>();
                let values = child.apply(from.values(), lost)?;
                Arc::new(ListArray::try_new(
                    Arc::clone(element),
                    from.offsets().clone(),
                    values,
                    from.nulls().cloned(),
                )?)
            }
            Self::Map(target, children) => {
                let ArrowType::Map(entry, sorted) = target else { unreachable!("made for a map") };
                let ArrowType::Struct(parts) = entry.data_type() else { unreachable!("a map's entries are structs") };
                let from = array.as_map();
                let columns = vec![children[0].apply(from.keys(), lost)?, children[1].apply(from.values(), lost)?];
                let entries = StructArray::try_new(parts.clone(), columns, None)?;
                let (offsets, nulls) = (from.offsets().clone(), from.nulls().cloned());
                Arc::new(unique(&MapArray::try_new(Arc::clone(entry), offsets, entries, nulls, *sorted)?)?)
            }
        })
    }
}

/// Positions of the field called `name`, or of the one that has its place.
pub(crate) fn found(fields: &Fields, name: &str, number: usize, reading: Reading<'_>) -> Vec<usize> {
    if reading.positional_levels > 0 {
        return (number < fields.len()).then_some(number).into_iter().collect();
    }
    (0..fields.len()).filter(|position| reading.is_called(fields[*position].name(), name)).collect()
}

/// `instants` are marked as such in the file's schema.
fn timestamp(unit: TimeUnit, instants: bool, context: &RowsContext<'_>) -> Result<Adapter, String> {
    let julian = if context.int96 { context.calendar.julian_int96 } else { context.calendar.julian_timestamps };
    let julian = context.is_julian(julian);
    let turned = context.calendar.turned(context.int96, instants);
    let clock = if turned { context.calendar.clock(context.reading.writer_zone)? } else { None };
    Ok(Adapter::Timestamp { unit, julian, clock })
}

/// Casts that keep every value, or refuse the ones that do not fit.
fn casts(from: &ArrowType, to: &DataType) -> bool {
    use ArrowType as A;
    match to {
        // Old writers left 8 and 16-bit integers without their annotation; each value is checked.
        DataType::TinyInt => matches!(from, A::Int32 | A::Int16),
        DataType::SmallInt => matches!(from, A::Int32 | A::Int8 | A::UInt8),
        DataType::Int => matches!(from, A::Int8 | A::Int16 | A::UInt8 | A::UInt16),
        DataType::BigInt => matches!(from, A::Int8 | A::Int16 | A::Int32 | A::UInt8 | A::UInt16 | A::UInt32),
        DataType::Double => matches!(from, A::Float32 | A::Int8 | A::Int16 | A::Int32),
        // Avro's enums are dictionaries.
        DataType::String => matches!(from, A::Binary | A::Dictionary(..)),
        DataType::Binary => matches!(from, A::Utf8 | A::FixedSizeBinary(_)),
        _ => false,
    }
}

fn shown(arrow: &ArrowType) -> String {
    super::file_schema::type_in_file(arrow).map_or_else(|name| name, |data_type| data_type.to_string())
}

fn lengths(array: ArrayRef, length: u32, blanks: Blanks, shortened: &mut u64) -> ArrayRef {
    let padded = blanks != Blanks::Count;
    let strings = array.as_string::<i32>();
    let fits = |text: &str| {
        let characters = text.chars().count();
        if padded { characters == length as usize } else { characters <= length as usize }
    };
    if strings.iter().flatten().all(fits) {
        return array;
    }
    let mut builder = StringBuilder::with_capacity(strings.len(), strings.value_data().len());
    for text in strings {
        builder.append_option(text.map(|text| {
            if let Blanks::Fill { surplus } = blanks
                && text.ends_with(' ')
                && text.trim_end_matches(surplus).chars().count() == length as usize
            {
                return Cow::Borrowed(text);
            }
            let significant = if padded { text.trim_end_matches(' ') } else { text };
            *shortened += u64::from(limit(significant, length).len() < significant.len());
            if padded { pad(text, length) } else { Cow::Borrowed(limit(text, length)) }
        }));
    }
    Arc::new(builder.finish())
}

fn micros(
    array: &ArrayRef,
    unit: TimeUnit,
    julian: bool,
    clock: Option<&(Zone, Classes)>,
) -> Result<TimestampMicrosecondArray, ArrowError> {
    let overflow =
        |value: i64| ArrowError::ArithmeticOverflow(format!("{value} milliseconds do not fit into microseconds"));
    let mut values: TimestampMicrosecondArray = match unit {
        TimeUnit::Microsecond => array.as_primitive::<TimestampMicrosecondType>().clone(),
        TimeUnit::Millisecond => array
            .as_primitive::<TimestampMillisecondType>()
            .try_unary(|value| value.checked_mul(1_000).ok_or_else(|| overflow(value)))?,
        // Towards the past, so that the microsecond is the one in which the instant lies.
        _ => array.as_primitive::<TimestampNanosecondType>().unary(|value| value.div_euclid(1_000)),
    };
    values = values.with_timezone_opt(None::<Arc<str>>);
    if let Some((zone, classes)) = clock {
        values = values.unary(|value| wall_clock(value, zone, *classes));
    }
    if julian && min(&values).is_some_and(|least| least < REFORM_MICROS) {
        values = values.unary(micros_from_julian);
    }
    Ok(values)
}

/// The wall clock in `zone` at an instant.
fn wall_clock(micros: i64, zone: &Zone, classes: Classes) -> i64 {
    micros.saturating_add(zone.ahead(micros.div_euclid(MICROS), classes) * MICROS)
}

#[cfg(test)]
mod tests;
