//! How a file's column becomes the described one: its parts are found, times get their calendar and zone, and changed types are
//! converted by the table in `conversion`. Columns that need no change are passed on as they are.

use std::collections::BTreeMap;
use std::sync::Arc;

use arrow::array::{
    Array, ArrayRef, AsArray, Date32Array, Decimal128Array, ListArray, MapArray, StructArray, new_null_array,
};
use arrow::compute::{CastOptions, cast_with_options, min};
use arrow::datatypes::{DataType as ArrowType, Fields, Time64MicrosecondType, Time64NanosecondType, TimeUnit};
use arrow::error::ArrowError;
use skein_engine_rows::dictionaries::{fitted, fitted_all};
use skein_engine_rows::types::{UTC, arrow_type};
use skein_model::connection::HiveVersion;
use skein_model::evidence::ColumnReading;
use skein_model::note::{ColumnNote, FilesLike};
use skein_model::time::zone::{Classes, Zone};
use skein_model::types::{DataType, NameIndex};

use super::calendar::{Calendar, REFORM_DAY, WriterCalendar, day_from_julian, instant_of, micros_from_julian};
use super::conversion::{Conversion, Converter, PartitionSerde, Rules};
use super::decoding::values;
use super::file_schema::type_in_file;
use super::map_keys::without_repeats;
use super::reading::Reading;
use super::scalars::DAY_MICROS;
use super::stray_bytes::strings;
pub use exact::{exact_cast, needs_exact_types};
use lengths::{Blanks, lengths};
use times::{cut_nanos, micros, rebase, wall_clock};

/// How values of a file become values of the described type.
#[derive(Debug)]
pub enum Adapter {
    /// They are the same.
    Same,
    /// Arrow's cast to a type that holds every value.
    Cast(ArrowType),
    /// More digits before the point.
    Digits(u8, i8),
    /// A changed type.
    Convert(Conversion),
    /// Another type of number, which must hold each value exactly.
    ExactCast(ArrowType),
    /// Decimals of this scale in 256 bits, as a string or as a decimal that must hold each value.
    WideDecimal(i8, DataType),
    /// A conversion that must not change a value.
    Lossless(Conversion),
    /// Bytes as the strings that they encode.
    Decode,
    /// A type that Hive cannot read as the described one, and why. It fails only at a value, so nulls are read.
    OnlyNulls(ArrowType, String),
    /// One after the other.
    Chain(Box<[Adapter; 2]>),
    /// Strings with a length.
    Length {
        /// The most characters that a value may have.
        length: u32,
        /// The meaning of blanks at its end.
        blanks: Blanks,
    },
    /// Dates of the Julian calendar.
    JulianDate,
    /// Timestamps in another unit, zone or calendar.
    Timestamp {
        /// The unit in which the file stores them.
        unit: TimeUnit,
        /// Whether the file counts days in the Julian calendar.
        julian: bool,
        /// The zone whose wall clock is wanted, and the Java classes whose rules apply to it.
        clock: Option<(Zone, Classes)>,
    },
    /// Instants in another unit, or with another spelling of UTC.
    Instant(TimeUnit),
    /// Instants that Spark wrote in the Julian calendar, by the clock of its zone.
    JulianInstant(TimeUnit, Option<(Zone, Classes)>),
    /// Times of day in nanoseconds.
    NanoTime,
    /// Times in microseconds, which are refused unless they are within a day.
    TimeOfDay,
    /// Fields by name or position; `None` where the file has no such field.
    Struct(Fields, Vec<Option<(usize, Adapter)>>),
    /// Elements.
    List(ArrowType, Box<Adapter>),
    /// Keys and values.
    Map(ArrowType, Box<[Adapter; 2]>),
}

/// What the adapters of one file need to know of its writer, and of the column.
#[derive(Debug, Clone)]
pub struct RowsContext<'a> {
    /// The writer's calendar.
    pub calendar: &'a WriterCalendar,
    /// Whether the column's timestamps are INT96.
    pub int96: bool,
    /// What the plan says.
    pub reading: Reading<'a>,
    /// The type that the file's partition has here, if it has its own.
    pub partition: Option<&'a DataType>,
}

impl<'a> RowsContext<'a> {
    /// The context of the column `name`, whose timestamps are INT96 or not.
    pub fn of_column(name: &str, int96: bool, calendar: &'a WriterCalendar, reading: Reading<'a>) -> Self {
        Self { calendar, int96, reading, partition: reading.partition_types.and_then(|types| types.get(name)) }
    }

    /// The same for a part of a type: a list's element, a map's key or value, or the field `name` of a struct.
    fn within(&self, position: usize, name: &str) -> Self {
        let partition = self.partition.and_then(|whole| match whole {
            DataType::Array(element) => Some(&**element),
            DataType::Map(key, value) => Some(if position == 0 { &**key } else { &**value }),
            DataType::Struct(fields) => {
                fields.iter().find(|field| field.name.eq_ignore_ascii_case(name)).map(|field| &field.data_type)
            }
            _ => None,
        });
        Self { reading: self.reading.within(), partition, ..self.clone() }
    }

    fn has_julian_times(&self) -> bool {
        self.is_julian(if self.int96 { self.calendar.julian_int96 } else { self.calendar.julian_timestamps })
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
    /// The adapter from a file's type to a described one; an error says why there is none.
    pub fn plan(from: &ArrowType, to: &DataType, context: &RowsContext<'_>) -> Result<Self, String> {
        let rules = context.reading.rules;
        let planned = match context.partition.filter(|partition| *partition != to && is_read_as(from, partition)) {
            Some(partition) => {
                let first = Self::direct(from, partition, &RowsContext { partition: None, ..context.clone() })?;
                let rules = Rules { converter: Converter::Partition(PartitionSerde::Parquet), ..rules };
                Self::between(partition, to, rules).map(|second| first.then(second))
            }
            None => Self::direct(from, to, context),
        };
        planned.or_else(|why| {
            if rules.converter == Converter::Parquet || context.reading.is_exact {
                Ok(Self::OnlyNulls(arrow_type(to), why))
            } else {
                Err(why)
            }
        })
    }

    /// The adapter from a partition's type to its table's. Fields of structs are taken by position.
    pub fn between(from: &DataType, to: &DataType, rules: Rules) -> Result<Self, String> {
        let part = |from, to| Self::between(from, to, rules);
        Ok(match (from, to, arrow_type(to)) {
            _ if from == to => Self::Same,
            (DataType::Array(from), DataType::Array(to), target) => Self::List(target, Box::new(part(from, to)?)),
            (DataType::Map(from_key, from_value), DataType::Map(key, value), target) => {
                Self::Map(target, Box::new([part(from_key, key)?, part(from_value, value)?]))
            }
            (DataType::Struct(from), DataType::Struct(to), ArrowType::Struct(target)) => {
                let child = |position: usize| {
                    let adapter = from.get(position).map(|own| part(&own.data_type, &to[position].data_type));
                    Ok(adapter.transpose()?.map(|adapter| (position, adapter)))
                };
                Self::Struct(target, (0..to.len()).map(child).collect::<Result<_, String>>()?)
            }
            (.., target) if widens(&arrow_type(from), to) => Self::Cast(target),
            _ => Self::Convert(Conversion::of(from, to, rules)?).then(Self::to_length(to, &[])),
        })
    }

    fn then(self, next: Self) -> Self {
        match (self, next) {
            (Self::Same, only) | (only, Self::Same) => only,
            (first, next) => Self::Chain(Box::new([first, next])),
        }
    }

    /// Gives strings the length of `to`, if that has one.
    fn to_length(to: &DataType, surplus: &'static [char]) -> Self {
        match *to {
            DataType::Char { length } => Self::Length { length, blanks: Blanks::Fill { surplus } },
            DataType::Varchar { length } => Self::Length { length, blanks: Blanks::Count },
            _ => Self::Same,
        }
    }

    fn direct(from: &ArrowType, to: &DataType, context: &RowsContext<'_>) -> Result<Self, String> {
        let (target, rules) = (arrow_type(to), context.reading.rules);
        if context.reading.is_delta
            && let Some(adapter) = of_delta(from, to, context)?
        {
            return Ok(adapter);
        }
        if context.reading.is_exact
            && let Some(adapter) = exact::adapter(from, to, context)
        {
            return Ok(adapter);
        }
        let conflict = || Err(format!("the stored type is {}, which Hive does not read as {to}", shown(from)));
        Ok(match (from, to) {
            (ArrowType::Decimal256(_, scale), DataType::Decimal { .. } | DataType::String) => {
                Self::WideDecimal(*scale, to.clone())
            }
            (ArrowType::Utf8, _) if target == ArrowType::Utf8 => Self::to_length(to, context.reading.surplus),
            (ArrowType::Binary, _) if target == ArrowType::Utf8 && rules.converter != Converter::Orc => {
                Self::Decode.then(Self::to_length(to, &[]))
            }
            // Hive's reader of Parquet ignores the annotation.
            (ArrowType::Timestamp(..), DataType::BigInt) if rules.converter == Converter::Parquet => {
                if context.int96 {
                    return conflict();
                } else {
                    Self::Cast(target)
                }
            }
            (ArrowType::Date32, DataType::Date) if context.is_julian(context.calendar.julian_dates) => Self::JulianDate,
            (ArrowType::Timestamp(TimeUnit::Second, _), DataType::Timestamp) => return conflict(),
            (ArrowType::Timestamp(unit, zone), DataType::Timestamp) => timestamp(*unit, zone.is_some(), context)?,
            (ArrowType::Timestamp(unit, _), DataType::TimestampTz) if *unit != TimeUnit::Second => {
                instant(*unit, context)?
            }
            (ArrowType::Time64(TimeUnit::Nanosecond), DataType::Time) => Self::NanoTime.then(Self::TimeOfDay),
            (ArrowType::Time64(_), DataType::Time) => Self::TimeOfDay,
            (ArrowType::Time32(_), DataType::Time) => Self::Cast(target).then(Self::TimeOfDay),
            // Iceberg stores these two so in ORC and Avro.
            (ArrowType::Int64, DataType::Time) if rules.converter == Converter::None => {
                Self::Cast(target).then(Self::TimeOfDay)
            }
            (ArrowType::Binary, DataType::Uuid) if rules.converter == Converter::None => Self::Cast(target),
            (ArrowType::Time64(_), DataType::BigInt) => Self::Cast(target),
            (ArrowType::Time32(_), DataType::BigInt) => Self::Cast(ArrowType::Int32).then(Self::Cast(target)),
            (ArrowType::List(element), DataType::Array(inner)) => {
                Self::List(target, Box::new(Self::plan(element.data_type(), inner, &context.within(0, ""))?))
                    .unless_same(from)
            }
            (ArrowType::Map(entries, _), DataType::Map(key, value)) => {
                let ArrowType::Struct(parts) = entries.data_type() else { return conflict() };
                let [from_key, from_value] = parts.as_ref() else { return conflict() };
                let children = [
                    Self::plan(from_key.data_type(), key, &context.within(0, ""))?,
                    Self::plan(from_value.data_type(), value, &context.within(1, ""))?,
                ];
                Self::Map(target, Box::new(children))
            }
            (ArrowType::Struct(fields), DataType::Struct(inner)) => {
                let mut children = Vec::with_capacity(inner.len());
                let names = NameIndex::of(fields.iter().map(|field| field.name()));
                for (number, field) in inner.iter().enumerate() {
                    let within = context.within(number, &field.name);
                    let found = found(fields, &names, &field.name, number, context.reading);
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
            (ArrowType::Decimal128(stored, places), DataType::Decimal { precision, scale })
                if *places == scale.cast_signed() && stored <= precision =>
            {
                Self::Digits(*precision, *places)
            }
            _ if widens(from, to) => Self::Cast(target),
            (ArrowType::Float32, DataType::Double) if rules.converter == Converter::None => Self::Cast(target),
            _ => {
                let Some(stored) = type_in_file(from).ok().filter(|stored| stored != to) else { return conflict() };
                let conversion = match Conversion::of(&stored, to, rules) {
                    Ok(conversion) if context.reading.is_exact => Self::Lossless(conversion),
                    Err(_) if context.reading.is_exact && to.is_text() && stored.is_primitive() => {
                        Self::Cast(target.clone())
                    }
                    conversion => Self::Convert(conversion?),
                };
                // ORC's library prints and converts old days by its own calendar, whichever Hive 3 uses.
                let calendar = if (rules.converter, rules.version) == (Converter::Orc, HiveVersion::V3)
                    && target == ArrowType::Utf8
                {
                    Calendar::Julian
                } else {
                    context.reading.calendar
                };
                let reading = Reading { calendar, keeps_instants: false, ..context.reading };
                let context = RowsContext { reading, ..context.clone() };
                Self::direct(from, &stored, &context)?.then(conversion).then(Self::to_length(to, &[]))
            }
        })
    }

    /// The adapters of single values within it.
    pub fn leaves(&self) -> Vec<&Self> {
        match self {
            Self::List(_, child) => child.leaves(),
            Self::Map(_, children) | Self::Chain(children) => children.iter().flat_map(Self::leaves).collect(),
            Self::Struct(_, children) => children.iter().flatten().flat_map(|(_, child)| child.leaves()).collect(),
            leaf => vec![leaf],
        }
    }

    /// Whether it reads no string, so that strings may come with dictionaries.
    pub(crate) fn keeps_strings(&self) -> bool {
        use Adapter::{Digits, Instant, JulianDate, JulianInstant, Same, Timestamp};
        let mut leaves = self.leaves().into_iter();
        leaves.all(|leaf| {
            matches!(leaf, Same | Digits(..) | JulianDate | Timestamp { .. } | Instant(_) | JulianInstant(..))
        })
    }

    /// The note of a plan on the changed types in `column`, if there are any; `place` says where they are.
    pub fn note(&self, column: &str, place: &FilesLike) -> Option<ColumnNote> {
        if self.leaves().iter().any(|leaf| matches!(leaf, Self::ExactCast(_) | Self::Lossless(_))) {
            return Some(ColumnNote::CheckedConversion { column: column.to_owned() });
        }
        let described =
            |leaf: &Self| if let Self::Convert(conversion) = leaf { Some(conversion.described()) } else { None };
        let changes: Vec<String> = self.leaves().into_iter().filter_map(described).collect();
        (!changes.is_empty()).then(|| ColumnNote::Converted {
            column: column.to_owned(),
            place: place.clone(),
            changes,
        })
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
    pub fn apply(&self, array: &ArrayRef, lost: &mut ColumnReading) -> Result<ArrayRef, ArrowError> {
        Ok(match self {
            Self::Same => {
                count_fields(array, lost);
                Arc::clone(array)
            }
            // Arrow's error quotes the value.
            Self::Cast(target) => cast_with_options(array, target, &STRICT)
                .map_err(|_| ArrowError::CastError(format!("a value does not fit {target}")))?,
            Self::Digits(precision, scale) => {
                let decimals: &Decimal128Array = array.as_primitive();
                Arc::new(decimals.clone().with_precision_and_scale(*precision, *scale)?)
            }
            Self::Convert(conversion) => conversion.apply(array, lost)?,
            Self::ExactCast(target) => exact_cast(array, target)?,
            Self::WideDecimal(scale, to) => wide_decimals::convert(array, *scale, to)?,
            Self::Lossless(conversion) => exact::lossless(conversion, array)?,
            Self::Decode => match cast_with_options(array, &ArrowType::Utf8, &STRICT) {
                Ok(text) => text,
                Err(_) => strings(array.as_binary::<i32>().iter(), &mut lost.replaced),
            },
            Self::OnlyNulls(target, _) if array.logical_null_count() == array.len() => {
                new_null_array(target, array.len())
            }
            Self::OnlyNulls(_, why) => return Err(ArrowError::CastError(why.clone())),
            Self::Chain(steps) => steps[1].apply(&steps[0].apply(array, lost)?, lost)?,
            Self::Length { length, blanks } => lengths(Arc::clone(array), *length, *blanks, &mut lost.shortened),
            Self::JulianDate => {
                let dates: &Date32Array = array.as_primitive();
                if min(dates).is_none_or(|least| least >= REFORM_DAY) {
                    return Ok(Arc::clone(array));
                }
                Arc::new(rebase(dates, day_from_julian, lost))
            }
            Self::Timestamp { unit, julian, clock } => Arc::new(micros(array, *unit, *julian, clock.as_ref(), lost)?),
            Self::Instant(unit) => Arc::new(micros(array, *unit, false, None, lost)?.with_timezone(UTC)),
            Self::NanoTime => Arc::new(cut_nanos::<Time64NanosecondType, Time64MicrosecondType>(array, lost)),
            Self::TimeOfDay => {
                let times = array.as_primitive::<Time64MicrosecondType>();
                if times.iter().flatten().any(|time| !(0..DAY_MICROS).contains(&time)) {
                    let why = "a value is negative, or 24:00:00 or later, so it is no time of day; \
                               if the values are durations, rewrite the column as integers, or describe it as bigint";
                    return Err(ArrowError::CastError(why.to_owned()));
                }
                Arc::clone(array)
            }
            Self::JulianInstant(unit, clock) => {
                let stored = micros(array, *unit, false, None, lost)?;
                Arc::new(rebase(&stored, |value| rebased(value, clock.as_ref()), lost).with_timezone(UTC))
            }
            Self::Struct(fields, children) => {
                let from = array.as_struct();
                let column = |(index, child): (usize, &Option<(usize, Self)>)| match child {
                    Some((position, adapter)) => {
                        let mut own = ColumnReading::default();
                        let values_of_field = adapter.apply(from.column(*position), &mut own)?;
                        lost.merge(&ColumnReading { fields: BTreeMap::new(), ..own.clone() });
                        // Other files of the table may have values that fit, so they are counted where nothing is converted, too.
                        let field = ColumnReading { fitting: values(&values_of_field), form: None, ..own };
                        lost.fields.entry(fields[index].name().clone()).or_default().merge(&field);
                        Ok::<_, ArrowError>(values_of_field)
                    }
                    None => Ok(new_null_array(fields[index].data_type(), from.len())),
                };
                let columns = children.iter().enumerate().map(column).collect::<Result<Vec<_>, _>>()?;
                Arc::new(StructArray::try_new(fitted_all(fields, &columns), columns, from.nulls().cloned())?)
            }
            Self::List(target, child) => {
                let ArrowType::List(element) = target else { unreachable!("made for a list") };
                let from = array.as_list::<i32>();
                let values = child.apply(from.values(), lost)?;
                Arc::new(ListArray::try_new(
                    fitted(element, &values),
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
                let entries = StructArray::try_new(fitted_all(parts, &columns), columns, None)?;
                let (offsets, nulls) = (from.offsets().clone(), from.nulls().cloned());
                let converted = MapArray::try_new(fitted(entry, &entries), offsets, entries, nulls, *sorted)?;
                Arc::new(without_repeats(from, &converted, &mut lost.skipped)?)
            }
        })
    }
}

/// Counts the values of each field of unconverted structs: they tell that a field is not lost in the whole table.
fn count_fields(array: &ArrayRef, reading: &mut ColumnReading) {
    match array.data_type() {
        ArrowType::List(_) => count_fields(array.as_list::<i32>().values(), reading),
        ArrowType::Struct(fields) => {
            for (field, part) in fields.iter().zip(array.as_struct().columns()) {
                let own = reading.fields.entry(field.name().clone()).or_default();
                own.fitting += values(part);
                count_fields(part, own);
            }
        }
        _ => {}
    }
}

/// Positions of the field called `name`, or of the one that has its place. `names` is the index of the `fields`.
pub fn found(fields: &Fields, names: &NameIndex, name: &str, number: usize, reading: Reading<'_>) -> Vec<usize> {
    if reading.positional_levels > 0 {
        return (number < fields.len()).then_some(number).into_iter().collect();
    }
    names.positions(name).iter().copied().filter(|position| reading.is_called(fields[*position].name(), name)).collect()
}

/// The adapter where a Delta table is read otherwise than a table of Hive.
fn of_delta(from: &ArrowType, to: &DataType, context: &RowsContext<'_>) -> Result<Option<Adapter>, String> {
    use ArrowType as A;
    let calendar = context.calendar;
    let is_julian = if context.int96 { calendar.julian_int96 } else { calendar.julian_timestamps };
    Ok(match (from, to) {
        (A::Int8 | A::Int16 | A::Int32 | A::Int64, DataType::Decimal { .. })
        | (A::Int32, DataType::TinyInt | DataType::SmallInt | DataType::Double)
        | (A::Date32, DataType::Timestamp) => {
            let is_julian = *from == A::Date32 && calendar.julian_dates;
            let stored = if is_julian { Adapter::JulianDate } else { Adapter::Same };
            Some(stored.then(Adapter::Cast(arrow_type(to))))
        }
        (A::Timestamp(unit, _), DataType::Timestamp) => {
            Some(Adapter::Timestamp { unit: *unit, julian: false, clock: None })
        }
        (A::Timestamp(unit, _), DataType::TimestampTz) if is_julian => {
            Some(Adapter::JulianInstant(*unit, calendar.clock(None)?))
        }
        _ => None,
    })
}

/// The instant with the same date and wall clock in today's calendar. Java's old and new classes agree from 1900 on.
fn rebased(micros: i64, clock: Option<&(Zone, Classes)>) -> i64 {
    const YEAR_1900: i64 = -2_208_988_800 * MICROS;
    match clock {
        _ if micros >= YEAR_1900 => micros,
        Some((zone, classes)) => instant_of(micros_from_julian(wall_clock(micros, zone, *classes)), zone),
        None => micros_from_julian(micros),
    }
}

/// `instants` are marked as such in the file's schema.
fn timestamp(unit: TimeUnit, instants: bool, context: &RowsContext<'_>) -> Result<Adapter, String> {
    let julian = context.has_julian_times();
    let turned = context.calendar.turned(context.int96, instants) && !context.reading.keeps_instants;
    let clock = if turned { context.calendar.clock(context.reading.writer_zone)? } else { None };
    Ok(Adapter::Timestamp { unit, julian, clock })
}

fn instant(unit: TimeUnit, context: &RowsContext<'_>) -> Result<Adapter, String> {
    if !context.has_julian_times() {
        return Ok(Adapter::Instant(unit));
    }
    Ok(Adapter::JulianInstant(unit, context.calendar.clock(context.reading.writer_zone)?))
}

/// Whether `to` holds every value of `from`, so that all readers of Hive agree.
fn widens(from: &ArrowType, to: &DataType) -> bool {
    use ArrowType as A;
    match (from, to) {
        (A::Null, _)
        | (A::Int8 | A::UInt8, DataType::SmallInt)
        | (A::FixedSizeBinary(_) | A::Utf8, DataType::Binary) => true,
        (A::Int8 | A::Int16 | A::UInt8 | A::UInt16, DataType::Int | DataType::BigInt | DataType::Double) => true,
        (A::Int32 | A::UInt32, DataType::BigInt) => true,
        (A::Float16, DataType::Float | DataType::Double) => true,
        (A::UInt64, DataType::Decimal { precision, scale }) => precision - scale >= 20,
        (A::Decimal128(digits, places), DataType::Decimal { precision, scale }) => {
            let more_places = i16::from(*scale) - i16::from(*places);
            more_places >= 0 && i16::from(*precision) - i16::from(*digits) >= more_places
        }
        // Avro's enums are dictionaries.
        (A::Dictionary(..), DataType::String) => true,
        _ => false,
    }
}

/// Whether Hive reads Parquet's `stored` values as their partition's type. It fails at those of another kind, which were written
/// after the table was altered; they are read as the table's type, as Spark reads them.
fn is_read_as(stored: &ArrowType, partition: &DataType) -> bool {
    match (stored, arrow_type(partition)) {
        (ArrowType::Decimal128(..), ArrowType::Decimal128(..))
        | (ArrowType::Timestamp(..), ArrowType::Timestamp(..))
        | (ArrowType::Binary, ArrowType::Utf8) => true,
        (_, own) => partition.is_primitive() && *stored == own,
    }
}

fn shown(arrow: &ArrowType) -> String {
    type_in_file(arrow).map_or_else(|name| name, |data_type| data_type.to_string())
}

mod exact;
mod lengths;
#[cfg(test)]
mod tests;
mod times;
mod wide_decimals;
