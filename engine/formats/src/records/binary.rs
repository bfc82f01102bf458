//! Hive's binary form of values, which LazyBinarySerDe and LazyBinaryColumnarSerDe share.
//!
//! In: bytes, the column that says their type. Out: values in that column. Not here: dates, timestamps and decimals (`binary_scalars`).
//!
//! Within a row or a nested value, a bit says whether a part is there, and parts of any length have it in front. A cell of an RCFile has neither.

use std::borrow::Cow;

use hashbrown::hash_map::Entry;
use hashbrown::{HashMap, HashSet};
use skein_model::evidence::ColumnReading;
use skein_model::source::BinaryFormat;

use super::binary_scalars::{StoredDecimal, StoredTimestamp, date};
use super::input::{Numbers, Result, expect_end, take};
use crate::schema::decoding::DecodeFailure;
use crate::text::columns::{Length, TextColumn, Values, string};
use crate::text::keys::Key;

/// The cell of an empty `string`, since an empty cell is null. Hive has no such mark for `varchar` and `binary`.
const EMPTY_STRING: &[u8] = &[0xbf];

/// The value in a cell of an RCFile; `None` for null.
pub(super) fn of_cell<'a>(cell: &'a [u8], column: &TextColumn) -> Option<&'a [u8]> {
    match (cell, &column.values) {
        ([], _) => None,
        (EMPTY_STRING, Values::Text(_, Length::Any)) => Some(&[]),
        _ => Some(cell),
    }
}

/// The fields of a row or struct: a byte of presence bits stands before each eight. Those past the end were added later, and are null.
pub(super) struct Fields<'a> {
    rest: &'a [u8],
    present: u8,
    index: usize,
}

impl<'a> Fields<'a> {
    pub(super) fn of(bytes: &'a [u8]) -> Self {
        Self { rest: bytes, present: 0, index: 0 }
    }

    /// The next field, which has the type of `column`; `None` for null.
    pub(super) fn next_of(&mut self, column: &TextColumn) -> Result<Option<&'a [u8]>> {
        let bit = self.index % 8;
        if bit == 0 {
            self.present = self.rest.split_off_first().copied().unwrap_or(0);
        }
        self.index += 1;
        part(&mut self.rest, &[self.present], bit, column)
    }

    /// The number of values that were not taken. It is a lower bound, because the next byte of presence bits cannot be found
    /// without the types of the values before it.
    pub(super) fn surplus(&self) -> u64 {
        let present = match self.index % 8 {
            0 => 0,
            taken => self.present >> taken,
        };
        match present {
            0 => self.rest.iter().any(|byte| *byte != 0).into(),
            _ => present.count_ones().into(),
        }
    }
}

/// Takes a value of `column`'s type off `rest` if its bit is set, and gives it without its length.
fn part<'a>(rest: &mut &'a [u8], present: &[u8], bit: usize, column: &TextColumn) -> Result<Option<&'a [u8]>> {
    if present[bit / 8] & (1 << (bit % 8)) == 0 {
        return Ok(None);
    }
    let mut after = *rest;
    let length = match &column.values {
        Values::Boolean(_) | Values::TinyInt(_) => 1,
        Values::SmallInt(_) => 2,
        Values::Float(_) => 4,
        Values::Double(_) => 8,
        Values::Int(_) | Values::BigInt(_) | Values::Date(_) => after.vlong().map(|_| rest.len() - after.len())?,
        Values::Decimal(..) => StoredDecimal::read(&mut after).map(|_| rest.len() - after.len())?,
        Values::Timestamp(_) => StoredTimestamp::read(&mut after).map(|_| rest.len() - after.len())?,
        Values::Text(..) | Values::Binary(_) => rest.vint_length()?,
        Values::List(..) | Values::Map(..) | Values::Struct(..) => rest.int_length()?,
    };
    take(rest, length).map(Some)
}

/// Adds a value, or a null, to `column`.
pub(super) fn push(
    column: &mut TextColumn,
    value: Option<&[u8]>,
    format: &BinaryFormat,
    tally: &mut ColumnReading,
) -> Result<()> {
    match &mut column.values {
        Values::Boolean(builder) => builder.append_option(fitting(value, tally, Numbers::boolean)?),
        Values::TinyInt(builder) => {
            builder.append_option(fitting(value, tally, Numbers::array)?.map(i8::from_be_bytes))
        }
        Values::SmallInt(builder) => {
            builder.append_option(fitting(value, tally, Numbers::array)?.map(i16::from_be_bytes));
        }
        Values::Int(builder) => builder.append_option(fitting(value, tally, Numbers::vint)?),
        Values::BigInt(builder) => builder.append_option(fitting(value, tally, Numbers::vlong)?),
        Values::Float(builder) => builder.append_option(fitting(value, tally, Numbers::array)?.map(f32::from_be_bytes)),
        Values::Double(builder) => {
            builder.append_option(fitting(value, tally, Numbers::array)?.map(f64::from_be_bytes))
        }
        Values::Date(builder) => {
            let stored = fitting(value, tally, |bytes| bytes.vint())?;
            let shown = stored.map(|day| date(day, format));
            tally.rebased += u64::from(shown != stored);
            builder.append_option(shown);
        }
        Values::Timestamp(builder) => {
            let stored = fitting(value, tally, StoredTimestamp::read)?;
            builder.append_option(stored.map(|stored| stored.micros(format, tally)).transpose()?);
        }
        Values::Decimal(builder, precision, scale) => {
            let stored = value.map(|value| whole(value, StoredDecimal::read)).transpose()?;
            builder.append_option(stored.and_then(|stored| stored.fitted(*precision, *scale, tally)));
        }
        Values::Text(builder, length) => {
            builder.append_option(value.map(|value| text(value, *length, tally)).transpose()?);
        }
        Values::Binary(builder) => {
            tally.fitting += u64::from(value.is_some());
            builder.append_option(value);
        }
        Values::List(parts, element) => {
            parts.close(value.map(|value| list(element, value, format, tally)).transpose()?);
        }
        Values::Map(parts, children) => {
            parts.close(value.map(|value| map(children, value, format, tally)).transpose()?);
        }
        Values::Struct(parts, children) => {
            parts.nulls.append(value.is_some());
            let mut fields = Fields::of(value.unwrap_or_default());
            for child in children {
                let field = fields.next_of(child)?;
                push(child, field, format, tally)?;
            }
            tally.skipped += fields.surplus();
        }
    }
    Ok(())
}

/// Reads a value that must fill its bytes. Hive does not check that, and shows a part of a value of another type.
fn whole<'a, T>(mut bytes: &'a [u8], read: impl FnOnce(&mut &'a [u8]) -> Result<T>) -> Result<T> {
    let value = read(&mut bytes)?;
    expect_end(bytes, "a value")?;
    Ok(value)
}

fn fitting<'a, T>(
    value: Option<&'a [u8]>,
    tally: &mut ColumnReading,
    read: impl FnOnce(&mut &'a [u8]) -> Result<T>,
) -> Result<Option<T>> {
    tally.fitting += u64::from(value.is_some());
    value.map(|value| whole(value, read)).transpose()
}

/// A string that is longer than its column is refused: whether Hive cuts it depends on the version, and in Hive 4 on the rows before.
fn text<'a>(bytes: &'a [u8], length: Length, tally: &mut ColumnReading) -> Result<Cow<'a, str>> {
    let text = string(bytes, length, tally);
    match length {
        Length::Padded(most) | Length::Limited(most) if text.len() < bytes.len() => {
            Err(DecodeFailure::Conflict(format!(
                "a string has more than the column's {most} characters, and Hive does not always cut it; make the column longer, or a string"
            )))
        }
        _ => Ok(text),
    }
}

/// Adds a list's elements, and counts them.
fn list(element: &mut TextColumn, mut rest: &[u8], format: &BinaryFormat, tally: &mut ColumnReading) -> Result<usize> {
    let count = rest.vint_length()?;
    let present = take(&mut rest, count.div_ceil(8))?;
    for index in 0..count {
        let value = part(&mut rest, present, index, element)?;
        push(element, value, format, tally)?;
    }
    expect_end(rest, "an array")?;
    Ok(count)
}

/// Adds a map's entries, and counts them. As in Hive, entries without a key do not count, and of equal keys the first does.
fn map(
    [keys, values]: &mut [TextColumn; 2],
    mut rest: &[u8],
    format: &BinaryFormat,
    tally: &mut ColumnReading,
) -> Result<usize> {
    let count = rest.vint_length()?;
    let present = take(&mut rest, count.div_ceil(4))?;
    let (mut known, mut kept) = (HashMap::new(), 0);
    for index in 0..count {
        let key = part(&mut rest, present, 2 * index, keys)?;
        let value = part(&mut rest, present, 2 * index + 1, values)?;
        let counts = match key.map(|key| key_of(keys, key, format)).transpose()?.flatten() {
            None => false,
            Some(key) if key.is_nan() => true,
            Some(same) => match known.entry(same.without_sign_of_zero()) {
                Entry::Vacant(place) => {
                    place.insert(key);
                    true
                }
                Entry::Occupied(first) if *first.get() != key && is_time(keys) => return Err(time_twice()),
                Entry::Occupied(_) => false,
            },
        };
        if counts {
            push(keys, key, format, tally)?;
            push(values, value, format, tally)?;
            kept += 1;
        } else {
            tally.nulled += 1;
        }
    }
    expect_end(rest, "a map")?;
    if matches!(keys.values, Values::Text(_, Length::Padded(_))) {
        expect_distinct_chars(known.keys())?;
    }
    Ok(kept)
}

fn is_time(column: &TextColumn) -> bool {
    matches!(column.values, Values::Date(_) | Values::Timestamp(_))
}

fn time_twice() -> DecodeFailure {
    let why = "a map has two dates or timestamps as keys that are one in Iceberg's calendar and microseconds: Hive shows both, and a map \
               of Iceberg has each key once; correct one of them";
    DecodeFailure::Value(why.to_owned())
}

/// Hive 4 takes NUL at the end of a `char` for padding, unless a row before has left it with another length.
fn expect_distinct_chars<'a>(keys: impl Iterator<Item = &'a Key<'a>> + Clone) -> Result<()> {
    let texts = keys.filter_map(|key| if let Key::Text(text) = key { Some(text.as_ref()) } else { None });
    if !texts.clone().any(|text| text.ends_with(b"\0")) {
        return Ok(());
    }
    let mut known = HashSet::new();
    for text in texts {
        let end = text.iter().rposition(|byte| !b" \0".contains(byte)).map_or(0, |last| last + 1);
        if !known.insert(&text[..end]) {
            let why = "a map has char keys that differ only in NUL characters at their end, and Hive 4 does not always tell them apart; \
                       describe the keys as strings";
            return Err(DecodeFailure::Conflict(why.to_owned()));
        }
    }
    Ok(())
}

/// What makes a key the same as another in its column's type; `None` where it is null there.
fn key_of<'a>(keys: &TextColumn, bytes: &'a [u8], format: &BinaryFormat) -> Result<Option<Key<'a>>> {
    let uncounted = &mut ColumnReading::default();
    Ok(Some(match &keys.values {
        Values::Decimal(_, precision, scale) => {
            return Ok(whole(bytes, StoredDecimal::read)?.fitted(*precision, *scale, uncounted).map(Key::Number));
        }
        Values::Timestamp(_) => Key::Number(whole(bytes, StoredTimestamp::read)?.micros(format, uncounted)?.into()),
        Values::Date(_) => Key::Number(date(whole(bytes, |bytes| bytes.vint())?, format).into()),
        Values::Float(_) => Key::Floating(f64::from(f32::from_be_bytes(whole(bytes, Numbers::array)?)).to_bits()),
        Values::Double(_) => Key::Floating(u64::from_be_bytes(whole(bytes, Numbers::array)?)),
        Values::Text(_, length) => Key::Text(length.of_key(Cow::Borrowed(bytes))),
        _ => Key::Text(Cow::Borrowed(bytes)),
    }))
}
