//! One column of a text file: fields in, Arrow arrays out, nested levels included.
//!
//! In: fields as bytes. Out: arrays of the types that `types::arrow_type` tells.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};

use arrow::array::{
    ArrayRef, BinaryBuilder, BooleanBuilder, Decimal128Builder, ListArray, MapArray, NullBufferBuilder,
    PrimitiveBuilder, StringBuilder, StructArray,
};
use arrow::buffer::{NullBuffer, OffsetBuffer, ScalarBuffer};
use arrow::datatypes::{
    ArrowPrimitiveType, DataType as ArrowType, Date32Type, Float32Type, Float64Type, Int8Type, Int16Type, Int32Type,
    Int64Type, TimestampMicrosecondType,
};
use hashbrown::HashMap;
use hashbrown::hash_map::Entry;
use skein_engine_rows::types::arrow_type;
use skein_model::connection::HiveVersion;
use skein_model::evidence::ColumnReading;
use skein_model::shown::form;
use skein_model::source::TextFormat;
use skein_model::types::{DataType, union_member};

use super::keys::Key;
use super::lines::MAX_VALUES;
use super::timestamp_formats::timestamp;
use super::{fields, split, unescape};
use crate::schema::char_length::{limit, pad};
use crate::schema::scalars::{self, Read, Scalar};
use crate::schema::stray_bytes;

/// Why the new table cannot hold a value that Hive shows. Boxed so that the results of all other values stay small.
#[derive(Debug)]
pub(crate) struct Unfit(pub(crate) Box<str>);

impl Unfit {
    pub(super) fn key_twice(one: &[u8], other: &[u8]) -> Self {
        let (one, other) = (form(&String::from_utf8_lossy(one)), form(&String::from_utf8_lossy(other)));
        let why = format!(
            "a map has keys of the forms {one:?} and {other:?}, which are one in the column's type: Hive shows both, and a map of Iceberg has each \
             key once; describe the keys as strings"
        );
        Self(why.into())
    }
}

/// Collects the values of one column.
pub(crate) struct TextColumn {
    pub(crate) values: Values,
    /// Of a field of a struct: its values that fit, and those that became null.
    counts: (u64, u64),
}

/// Values by their type.
pub(crate) enum Values {
    Boolean(BooleanBuilder),
    TinyInt(PrimitiveBuilder<Int8Type>),
    SmallInt(PrimitiveBuilder<Int16Type>),
    Int(PrimitiveBuilder<Int32Type>),
    BigInt(PrimitiveBuilder<Int64Type>),
    Float(PrimitiveBuilder<Float32Type>),
    Double(PrimitiveBuilder<Float64Type>),
    Decimal(Decimal128Builder, u8, u8),
    Text(StringBuilder, Length),
    Binary(BinaryBuilder),
    Date(PrimitiveBuilder<Date32Type>),
    Timestamp(PrimitiveBuilder<TimestampMicrosecondType>),
    List(Parts, Box<TextColumn>),
    Map(Parts, Box<[TextColumn; 2]>),
    Struct(Parts, Vec<TextColumn>),
}

/// What a described length does to a string.
#[derive(Clone, Copy)]
pub(crate) enum Length {
    Any,
    Padded(u32),
    Limited(u32),
}

/// What nested values have besides their children.
pub(crate) struct Parts {
    data_type: ArrowType,
    offsets: Vec<i32>,
    pub(crate) nulls: NullBufferBuilder,
    /// Kept between values to spare allocations.
    ranges: Vec<(usize, usize)>,
}

impl Parts {
    fn new(data_type: &DataType) -> Self {
        Self {
            data_type: arrow_type(data_type),
            offsets: vec![0],
            nulls: NullBufferBuilder::new(0),
            ranges: Vec::new(),
        }
    }

    /// The names of a struct's fields.
    fn names(&self) -> impl Iterator<Item = &str> {
        let fields = if let ArrowType::Struct(fields) = &self.data_type { &fields[..] } else { &[] };
        fields.iter().map(|field| field.name().as_str())
    }

    /// Closes a list or map with `items` items. `None` makes it null.
    pub(crate) fn close(&mut self, items: Option<usize>) {
        self.nulls.append(items.is_some());
        let last = self.offsets[self.offsets.len() - 1];
        let items = i32::try_from(items.unwrap_or(0)).expect("a batch is made of fewer bytes than 32 bits can count");
        self.offsets.push(last + items);
    }

    fn take(&mut self) -> (OffsetBuffer<i32>, Option<NullBuffer>) {
        let offsets = std::mem::replace(&mut self.offsets, vec![0]);
        (OffsetBuffer::new(ScalarBuffer::from(offsets)), self.nulls.finish())
    }
}

impl TextColumn {
    pub(crate) fn new(data_type: &DataType) -> Self {
        let values = match data_type {
            DataType::Boolean => Values::Boolean(BooleanBuilder::new()),
            DataType::TinyInt => Values::TinyInt(PrimitiveBuilder::new()),
            DataType::SmallInt => Values::SmallInt(PrimitiveBuilder::new()),
            DataType::Int => Values::Int(PrimitiveBuilder::new()),
            DataType::BigInt => Values::BigInt(PrimitiveBuilder::new()),
            DataType::Float => Values::Float(PrimitiveBuilder::new()),
            DataType::Double => Values::Double(PrimitiveBuilder::new()),
            DataType::Decimal { precision, scale } => {
                Values::Decimal(Decimal128Builder::new().with_data_type(arrow_type(data_type)), *precision, *scale)
            }
            DataType::String => Values::Text(StringBuilder::new(), Length::Any),
            DataType::Char { length } => Values::Text(StringBuilder::new(), Length::Padded(*length)),
            DataType::Varchar { length } => Values::Text(StringBuilder::new(), Length::Limited(*length)),
            DataType::Binary => Values::Binary(BinaryBuilder::new()),
            DataType::Time | DataType::Uuid => unreachable!("only Parquet without a description has time and uuid"),
            DataType::Date => Values::Date(PrimitiveBuilder::new()),
            DataType::Timestamp | DataType::TimestampTz => {
                Values::Timestamp(PrimitiveBuilder::new().with_data_type(arrow_type(data_type)))
            }
            DataType::Array(element) => Values::List(Parts::new(data_type), Box::new(Self::new(element))),
            DataType::Map(key, value) => {
                Values::Map(Parts::new(data_type), Box::new([Self::new(key), Self::new(value)]))
            }
            DataType::Struct(inner) => {
                Values::Struct(Parts::new(data_type), inner.iter().map(|field| Self::new(&field.data_type)).collect())
            }
        };
        Self { values, counts: (0, 0) }
    }

    /// Runs `push` on this field of a struct, and remembers what it has added to the column's `tally`.
    #[inline]
    pub(super) fn as_field<T>(
        &mut self,
        tally: &mut ColumnReading,
        push: impl FnOnce(&mut Self, &mut ColumnReading) -> T,
    ) -> T {
        let before = (tally.fitting, tally.nulled);
        let pushed = push(self, tally);
        self.counts = (self.counts.0 + tally.fitting - before.0, self.counts.1 + tally.nulled - before.1);
        pushed
    }

    /// How the values of the fields of its structs were read.
    pub(super) fn fields(&self) -> BTreeMap<String, ColumnReading> {
        match &self.values {
            Values::List(_, child) => child.fields(),
            Values::Map(_, children) => children[1].fields(),
            Values::Struct(parts, children) => {
                let reading = |child: &Self| ColumnReading {
                    fitting: child.counts.0,
                    nulled: child.counts.1,
                    fields: child.fields(),
                    ..ColumnReading::default()
                };
                parts.names().map(str::to_owned).zip(children.iter().map(reading)).collect()
            }
            _ => BTreeMap::new(),
        }
    }

    pub(crate) fn push_null(&mut self) {
        static PLAIN: LazyLock<TextFormat> = LazyLock::new(TextFormat::default);
        self.push_value(None, 0, &PLAIN, &mut ColumnReading::default()).expect("every column takes null");
    }

    /// Adds a value of the column's own type and range.
    pub(super) fn push_scalar(&mut self, read: Read<Scalar<'_>>, tally: &mut ColumnReading) {
        const IN_RANGE: &str = "the value was read as this type";
        match (&mut self.values, read.value) {
            (Values::Text(builder, length), Scalar::Text(text)) => {
                return builder.append_value(string(text.as_bytes(), *length, tally));
            }
            (Values::Boolean(builder), Scalar::Boolean(flag)) => builder.append_value(flag),
            (Values::TinyInt(builder), Scalar::Integer(number)) => {
                builder.append_value(number.try_into().expect(IN_RANGE))
            }
            (Values::SmallInt(builder), Scalar::Integer(number)) => {
                builder.append_value(number.try_into().expect(IN_RANGE))
            }
            (Values::Int(builder), Scalar::Integer(number)) => builder.append_value(number.try_into().expect(IN_RANGE)),
            (Values::BigInt(builder), Scalar::Integer(number)) => builder.append_value(number),
            (Values::Float(builder), Scalar::Float(number)) => builder.append_value(number),
            (Values::Double(builder), Scalar::Double(number)) => builder.append_value(number),
            (Values::Decimal(builder, ..), Scalar::Decimal(digits, _)) => builder.append_value(digits),
            (Values::Binary(builder), Scalar::Bytes(bytes)) => builder.append_value(bytes),
            (Values::Date(builder), Scalar::Date(day)) => builder.append_value(day),
            (Values::Timestamp(builder), Scalar::Timestamp(micros)) => builder.append_value(micros),
            _ => unreachable!("{IN_RANGE}"),
        }
        tally.fitting += 1;
        tally.shortened += u64::from(read.shortened);
    }

    /// Adds a field. `level` is the position of the separator within it, should it be nested.
    #[inline]
    pub(crate) fn push(
        &mut self,
        field: Option<&[u8]>,
        level: usize,
        format: &TextFormat,
        tally: &mut ColumnReading,
    ) -> Result<(), Unfit> {
        self.push_value(field.filter(|field| *field != format.null_text.as_bytes()), level, format, tally)
    }

    /// Adds `text` as it is, if the column takes any string; false if nothing was added.
    #[inline]
    pub(super) fn push_text(&mut self, text: &str, tally: &mut ColumnReading) -> bool {
        let Values::Text(builder, Length::Any) = &mut self.values else { return false };
        builder.append_value(text);
        tally.fitting += 1;
        true
    }

    /// Adds a field that is not the text for null.
    pub(super) fn push_value(
        &mut self,
        field: Option<&[u8]>,
        level: usize,
        format: &TextFormat,
        tally: &mut ColumnReading,
    ) -> Result<(), Unfit> {
        match &mut self.values {
            Values::Boolean(builder) => {
                builder.append_option(scalar(field, tally, |text| whole(scalars::boolean(text))))
            }
            Values::TinyInt(builder) => integer(builder, field, tally),
            Values::SmallInt(builder) => integer(builder, field, tally),
            Values::Int(builder) => integer(builder, field, tally),
            Values::BigInt(builder) => integer(builder, field, tally),
            Values::Float(builder) => builder.append_option(scalar(field, tally, |text| whole(scalars::float(text)))),
            Values::Double(builder) => builder.append_option(scalar(field, tally, |text| whole(scalars::double(text)))),
            Values::Decimal(builder, precision, scale) => {
                let version = format.version();
                builder.append_option(scalar(field, tally, |text| scalars::decimal(text, *precision, *scale, version)));
            }
            Values::Text(builder, length) => match field {
                Some(field) => builder.append_value(string(&unescape(field, format.escape), *length, tally)),
                None => builder.append_null(),
            },
            Values::Binary(builder) => {
                tally.fitting += u64::from(field.is_some());
                builder.append_option(field.map(|field| scalars::binary(field, format.version())));
            }
            Values::Date(builder) => {
                let day = time(field, tally, |text| scalars::date(text, format.version()))?;
                builder.append_option(unless_made_up(day, field, format, scalars::date)?);
            }
            Values::Timestamp(builder) => {
                let micros = time(field, tally, |text| timestamp(text, format))?;
                builder.append_option(unless_made_up(micros, field, format, scalars::timestamp)?);
            }
            Values::List(parts, child) => list(parts, child, field, level, format, tally)?,
            Values::Map(parts, children) => map(parts, children, field, level, format, tally)?,
            Values::Struct(parts, children) => structure(parts, children, field, level, format, tally)?,
        }
        Ok(())
    }

    /// The collected values; the column is empty afterwards.
    pub(crate) fn finish(&mut self) -> ArrayRef {
        match &mut self.values {
            Values::Boolean(builder) => Arc::new(builder.finish()),
            Values::TinyInt(builder) => Arc::new(builder.finish()),
            Values::SmallInt(builder) => Arc::new(builder.finish()),
            Values::Int(builder) => Arc::new(builder.finish()),
            Values::BigInt(builder) => Arc::new(builder.finish()),
            Values::Float(builder) => Arc::new(builder.finish()),
            Values::Double(builder) => Arc::new(builder.finish()),
            Values::Decimal(builder, ..) => Arc::new(builder.finish()),
            Values::Text(builder, _) => Arc::new(builder.finish()),
            Values::Binary(builder) => Arc::new(builder.finish()),
            Values::Date(builder) => Arc::new(builder.finish()),
            Values::Timestamp(builder) => Arc::new(builder.finish()),
            Values::List(parts, child) => {
                let (offsets, nulls) = parts.take();
                let ArrowType::List(element) = &parts.data_type else { unreachable!("made for a list") };
                Arc::new(ListArray::new(Arc::clone(element), offsets, child.finish(), nulls))
            }
            Values::Map(parts, children) => {
                let (offsets, nulls) = parts.take();
                let ArrowType::Map(entry, _) = &parts.data_type else { unreachable!("made for a map") };
                let ArrowType::Struct(inner) = entry.data_type() else { unreachable!("a map's entries are structs") };
                let entries = StructArray::new(inner.clone(), children.iter_mut().map(Self::finish).collect(), None);
                Arc::new(MapArray::new(Arc::clone(entry), offsets, entries, nulls, false))
            }
            Values::Struct(parts, children) => {
                let ArrowType::Struct(inner) = &parts.data_type else { unreachable!("made for a struct") };
                Arc::new(StructArray::new(
                    inner.clone(),
                    children.iter_mut().map(Self::finish).collect(),
                    parts.nulls.finish(),
                ))
            }
        }
    }
}

fn whole<T>(value: Option<T>) -> Option<Read<T>> {
    value.map(|value| Read { value, shortened: false })
}

/// Reads a value that is no string; an empty field is null without being odd.
fn scalar<T>(field: Option<&[u8]>, tally: &mut ColumnReading, read: impl Fn(&[u8]) -> Option<Read<T>>) -> Option<T> {
    let field = field.filter(|field| !field.is_empty())?;
    match read(field) {
        Some(Read { value, shortened }) => {
            tally.fitting += 1;
            tally.shortened += u64::from(shortened);
            Some(value)
        }
        None => {
            tally.add_nulled(field);
            None
        }
    }
}

/// Reads a date or a timestamp.
fn time<T>(
    field: Option<&[u8]>,
    tally: &mut ColumnReading,
    read: impl Fn(&[u8]) -> Option<Read<T>>,
) -> Result<Option<Read<T>>, Unfit> {
    let value = scalar(field, tally, |text| read(text).map(|read| Read { shortened: read.shortened, value: read }));
    if let (None, Some(text)) = (&value, field) {
        expect_near(text, read)?;
    }
    Ok(value)
}

/// Refuses a day or an hour that does not exist, if the version of Hive decides its value and is not known.
#[inline]
fn unless_made_up<T>(
    time: Option<Read<T>>,
    field: Option<&[u8]>,
    format: &TextFormat,
    read: fn(&[u8], HiveVersion) -> Option<Read<T>>,
) -> Result<Option<T>, Unfit> {
    let runs_over = |text| read(text, HiveVersion::Any).is_some() && read(text, HiveVersion::V4).is_none();
    if format.needs_version && time.as_ref().is_some_and(|time| time.shortened) && field.is_some_and(runs_over) {
        let why = "its day or hour does not exist. Hive 2 and 3 show a later time, such as 1 March for 2023-02-29, and Hive 4 \
                   shows null. Say which version reads the table with --hive-version (a connection's `hiveVersion`)";
        return Err(Unfit(why.into()));
    }
    Ok(time.map(|time| time.value))
}

/// Looks at a text that `read` makes nothing of.
#[cold]
fn expect_near<T>(text: &[u8], read: impl Fn(&[u8]) -> Option<T>) -> Result<(), Unfit> {
    if !scalars::is_too_far(text, read) {
        return Ok(());
    }
    let why = format!(
        "a value of the form {:?} is a time in Hive, and its year is beyond those of Iceberg's type; correct the value, or describe the column as a string",
        form(&String::from_utf8_lossy(text))
    );
    Err(Unfit(why.into()))
}

fn integer<T: ArrowPrimitiveType<Native: TryFrom<i64>>>(
    builder: &mut PrimitiveBuilder<T>,
    field: Option<&[u8]>,
    tally: &mut ColumnReading,
) {
    builder.append_option(scalar(field, tally, |text| {
        let Read { value, shortened } = scalars::integer(text)?;
        Some(Read { value: T::Native::try_from(value).ok()?, shortened })
    }));
}

#[inline]
pub(crate) fn string<'a>(bytes: &'a [u8], length: Length, tally: &mut ColumnReading) -> Cow<'a, str> {
    tally.fitting += 1;
    match stray_bytes::decoded(bytes) {
        Cow::Borrowed(text) => of_length(text, length, tally),
        Cow::Owned(text) => {
            tally.replaced += 1;
            of_length(&text, length, tally).into_owned().into()
        }
    }
}

#[inline]
fn of_length<'a>(text: &'a str, length: Length, tally: &mut ColumnReading) -> Cow<'a, str> {
    match length {
        Length::Any => Cow::Borrowed(text),
        Length::Padded(length) => {
            tally.shortened +=
                u64::from(limit(text.trim_end_matches(' '), length).len() < text.trim_end_matches(' ').len());
            pad(text, length)
        }
        Length::Limited(length) => {
            let kept = limit(text, length);
            tally.shortened += u64::from(kept.len() < text.len());
            Cow::Borrowed(kept)
        }
    }
}

/// The separator of a nesting level; past Hive's deepest, the last one.
pub(super) fn separator(format: &TextFormat, level: usize) -> u8 {
    format.separators.get(level).or(format.separators.last()).copied().unwrap_or(1)
}

/// Finds the items of an array, or the entries of a map.
fn split_items(field: &[u8], level: usize, format: &TextFormat, ranges: &mut Vec<(usize, usize)>) -> Result<(), Unfit> {
    split(field, separator(format, level), format.escape, MAX_VALUES + 1, false, ranges);
    if ranges.len() > MAX_VALUES {
        return Err(Unfit(format!("it has more than {MAX_VALUES} items").into()));
    }
    Ok(())
}

fn list(
    parts: &mut Parts,
    child: &mut TextColumn,
    field: Option<&[u8]>,
    level: usize,
    format: &TextFormat,
    tally: &mut ColumnReading,
) -> Result<(), Unfit> {
    let mut items = 0;
    if let Some(field) = field.filter(|field| !field.is_empty()) {
        split_items(field, level, format, &mut parts.ranges)?;
        items = parts.ranges.len();
        for (start, end) in &parts.ranges {
            child.push(Some(&field[*start..*end]), level + 1, format, tally)?;
        }
    }
    parts.close(field.map(|_| items));
    Ok(())
}

fn map(
    parts: &mut Parts,
    children: &mut [TextColumn; 2],
    field: Option<&[u8]>,
    level: usize,
    format: &TextFormat,
    tally: &mut ColumnReading,
) -> Result<(), Unfit> {
    let Some(field) = field.filter(|field| !field.is_empty()) else {
        parts.close(field.map(|_| 0));
        return Ok(());
    };
    split_items(field, level, format, &mut parts.ranges)?;
    let (mut keys, mut kept): (HashMap<Key<'_>, &[u8]>, usize) = Default::default();
    for (start, end) in &parts.ranges {
        let entry = &field[*start..*end];
        let middle = fields::next(entry, 0, separator(format, level + 1), format.escape);
        let (text, value) = middle.map_or((entry, None), |at| (&entry[..at], Some(&entry[at + 1..])));
        // As in Hive, entries without a key do not count, and of equal keys the first does.
        let key = if text == format.null_text.as_bytes() { None } else { children[0].key(text, format) };
        let counts = match key {
            Some(key) if key.is_nan() => true,
            Some(key) => match keys.entry(key.without_sign_of_zero()) {
                Entry::Vacant(place) => {
                    place.insert(text);
                    true
                }
                Entry::Occupied(first) => {
                    children[0].expect_same_key(first.get(), text, format)?;
                    false
                }
            },
            None => {
                match children[0].values {
                    Values::Date(_) => expect_near(text, |text| scalars::date(text, format.version()))?,
                    Values::Timestamp(_) => expect_near(text, |text| scalars::timestamp(text, format.version()))?,
                    _ => {}
                }
                false
            }
        };
        if counts {
            children[0].push(Some(text), level + 2, format, tally)?;
            children[1].push(value, level + 2, format, tally)?;
            kept += 1;
        } else if !entry.is_empty() {
            tally.add_nulled(text);
        }
    }
    parts.close(Some(kept));
    Ok(())
}

fn structure(
    parts: &mut Parts,
    children: &mut [TextColumn],
    field: Option<&[u8]>,
    level: usize,
    format: &TextFormat,
    tally: &mut ColumnReading,
) -> Result<(), Unfit> {
    parts.nulls.append(field.is_some());
    let is_union = || parts.names().enumerate().all(|(position, name)| name == union_member(position));
    if let Some(field) = field.filter(|_| format.unions && is_union()) {
        let middle = fields::next(field, 0, separator(format, level), format.escape);
        let tag = middle.and_then(|middle| usize::try_from(scalars::plain_integer(&field[..middle])?).ok());
        let (Some(middle), Some(tag)) = (middle, tag.filter(|tag| *tag < children.len())) else {
            return Err(Unfit(
                "a union does not begin with the number of one of its members, at which Hive fails".into(),
            ));
        };
        let push = |(index, child): (usize, &mut TextColumn)| {
            child.push((index == tag).then(|| &field[middle + 1..]), level + 1, format, tally)
        };
        return children.iter_mut().enumerate().try_for_each(push);
    }
    match field {
        Some(field) => {
            // The property is the table's; Hive asks it for every struct.
            let (count, rest) = (children.len(), format.last_column_takes_rest);
            split(field, separator(format, level), format.escape, count, rest, &mut parts.ranges);
            let surplus = fields::surplus(field, &parts.ranges, separator(format, level), format.escape);
            tally.skipped +=
                surplus.filter(|part| !part.is_empty() && *part != format.null_text.as_bytes()).count() as u64;
        }
        None => parts.ranges.clear(),
    }
    for (index, child) in children.iter_mut().enumerate() {
        let part = parts.ranges.get(index).and_then(|(start, end)| field.map(|field| &field[*start..*end]));
        child.as_field(tally, |child, tally| child.push(part, level + 1, format, tally))?;
    }
    Ok(())
}
