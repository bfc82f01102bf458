//! One JSON object a line, as Hive's JsonSerDe reads it.
//!
//! In: lines. Out: values for columns, found by keys whose case does not count. A missing key is null.
//!
//! Hive 2 and 3 fail at most values that do not have their column's type; Hive 4 makes something of them, a zero if need be.
//! Where nobody said which version it was, a value counts that says what the text says; anything else stops the reading with its
//! line: nothing is guessed.

pub(super) mod extent;
pub(super) mod keys;
mod numbers;
pub(super) mod quick;
pub(super) mod tree;

use std::borrow::Cow;

use hashbrown::HashMap;
use hashbrown::hash_map::Entry;
use skein_model::connection::HiveVersion;
use skein_model::evidence::ColumnReading;
use skein_model::shown::form;
use skein_model::source::{TextFormat, TimestampFormats};
use skein_model::types::DataType;

use super::account::TakenKeys;
use super::columns::{Length, TextColumn, Unfit, Values};
use super::keys::Key;
use crate::schema::java_numbers::java_text;
use crate::schema::scalars::{
    Read, Scalar, is_other_decimal, plain_date, plain_integer, strict_base64, trimmed_decimal,
};
use numbers::{floating, whole};
use tree::{Json, Members, distinct};

/// What is wrong with a value.
type Misfit = String;

/// A column or a field of a struct.
#[derive(Clone, Copy)]
pub(super) struct Place<'a> {
    pub(super) name: &'a str,
    /// From 0.
    pub(super) position: usize,
}

impl Place<'_> {
    /// Whether `key` names it; case does not count. A key may be the position itself: `_col0`, for Hive 4 also `0`.
    pub(super) fn is_named_by(self, key: &str, version: HiveVersion) -> bool {
        let bare = (version == HiveVersion::V4).then_some(key);
        key.eq_ignore_ascii_case(self.name)
            || (!key.is_ascii() && key.to_lowercase() == self.name.to_lowercase())
            || key.strip_prefix("_col").or(bare).is_some_and(|number| number.parse() == Ok(self.position))
    }
}

/// The values in `members` that `place` may have, each with its position, the last one first.
fn values_of<'a, 'b>(
    members: Option<&'b Members<'a>>,
    place: Place<'b>,
    version: HiveVersion,
) -> impl Iterator<Item = (usize, &'b Json<'a>)> {
    let members = members.map_or(&[][..], Vec::as_slice).iter().enumerate().rev();
    members.filter(move |(_, (key, _))| place.is_named_by(key, version)).map(|(position, (_, value))| (position, value))
}

/// The type within `data_type` that JSON has no agreed form for, if there is one. Hive 3 and 4 each have their own for bytes.
pub fn unclear_type(data_type: &DataType, version: HiveVersion) -> Option<&DataType> {
    match data_type {
        DataType::Binary if matches!(version, HiveVersion::V3 | HiveVersion::V4) => None,
        DataType::Binary | DataType::TimestampTz => Some(data_type),
        DataType::Array(element) => unclear_type(element, version),
        DataType::Map(key, value) => unclear_type(key, HiveVersion::Any).or_else(|| unclear_type(value, version)),
        DataType::Struct(fields) => fields.iter().find_map(|field| unclear_type(&field.data_type, version)),
        _ => None,
    }
}

/// What becomes of values, by Hive's version.
pub(super) struct JsonRules {
    version: HiveVersion,
    /// For the readers of single values: no escapes, no text for null.
    plain: TextFormat,
}

impl JsonRules {
    /// The rules of `version`.
    pub(super) fn new(version: HiveVersion, timestamps: Option<TimestampFormats>) -> Self {
        Self { version, plain: TextFormat { hive_version: Some(version), timestamps, ..TextFormat::default() } }
    }

    /// Adds what `members` have for `place` to `column`, which is a `data_type`. Of several values the last counts, as in Hive; its versions
    /// 2 and 3 read all of them, and fail at one that does not fit. Returns the position of the member that counts.
    pub(super) fn push_member(
        &self,
        column: &mut TextColumn,
        members: Option<&Members<'_>>,
        place: Place<'_>,
        data_type: &DataType,
        tally: &mut ColumnReading,
    ) -> Result<Option<usize>, Misfit> {
        let mut values = values_of(members, place, self.version);
        let (position, value) = values.next().unzip();
        self.push(column, value, data_type, tally)?;
        if self.version != HiveVersion::V4 {
            for (_, earlier) in values {
                self.check(earlier, data_type)?;
            }
        }
        Ok(position)
    }

    /// Reads a value that a later one replaces: Hive fails at it all the same if it does not fit.
    fn check(&self, value: &Json<'_>, data_type: &DataType) -> Result<(), Misfit> {
        self.push(&mut TextColumn::new(data_type), Some(value), data_type, &mut ColumnReading::default())
    }

    /// Adds `value` to `column`, which is a `data_type`.
    pub(super) fn push(
        &self,
        column: &mut TextColumn,
        value: Option<&Json<'_>>,
        data_type: &DataType,
        tally: &mut ColumnReading,
    ) -> Result<(), Misfit> {
        if value.is_some_and(|value| push_ordinary(&mut column.values, value)) {
            tally.fitting += 1;
            return Ok(());
        }
        let value = value.filter(|value| !matches!(value, Json::Null));
        match (&mut column.values, data_type) {
            (Values::List(parts, child), DataType::Array(element)) => {
                let items = nested(value, Json::items, data_type)?;
                for item in items.into_iter().flatten() {
                    self.push(child, Some(item), element, tally)?;
                }
                parts.close(items.map(Vec::len));
            }
            (Values::Map(parts, children), DataType::Map(key_type, value_type)) => {
                let members = nested(value, Json::members, data_type)?;
                let entries = members.map_or_else(
                    || Ok(Vec::new()),
                    |members| self.entries(&children[0], key_type, value_type, members),
                )?;
                for (key, value) in &entries {
                    self.scalar(&mut children[0], key, key_type, self.of_keys(), tally)?;
                    self.push(&mut children[1], Some(value), value_type, tally)?;
                }
                tally.skipped += (members.map_or(0, Vec::len) - entries.len()) as u64;
                parts.close(members.map(|_| entries.len()));
            }
            (Values::Struct(parts, children), DataType::Struct(fields)) => {
                let members = nested(value, Json::members, data_type)?;
                let mut taken = TakenKeys::none_of(members.map_or(0, Vec::len));
                for (position, (child, field)) in children.iter_mut().zip(fields).enumerate() {
                    let place = Place { name: &field.name, position };
                    taken.mark(child.as_field(tally, |child, tally| {
                        self.push_member(child, members, place, &field.data_type, tally)
                    })?);
                }
                tally.skipped += members.map_or(0, |members| taken.lost(members));
                parts.nulls.append(members.is_some());
            }
            _ => match value {
                None => column.push_value(None, 0, &self.plain, tally).map_err(unfit)?,
                Some(value) if *data_type == DataType::Binary => self.bytes(column, value, tally)?,
                Some(value) => self.scalar(column, value, data_type, self.version, tally)?,
            },
        }
        Ok(())
    }

    /// Hive 3 takes a value's text as the bytes, and Hive 4 decodes Base64.
    fn bytes(&self, column: &mut TextColumn, value: &Json<'_>, tally: &mut ColumnReading) -> Result<(), Misfit> {
        let no = || misfit(value, &DataType::Binary);
        let text = match value {
            Json::Text(text) => text.as_bytes(),
            Json::Number(digits) => digits.as_bytes(),
            Json::Bool(flag) => if *flag { "true" } else { "false" }.as_bytes(),
            _ => return Err(no()),
        };
        let bytes = match value {
            _ if self.version != HiveVersion::V4 => text.into(),
            Json::Text(_) => strict_base64(text).filter(|_| text.len() % 4 == 0).ok_or_else(no)?.into(),
            _ => {
                column.push_null();
                tally.add_nulled(text);
                return Ok(());
            }
        };
        column.push_scalar(Read { value: Scalar::Bytes(bytes), shortened: false }, tally);
        Ok(())
    }

    /// A map's entries: of equal keys the last value counts, in the place of the first.
    fn entries<'a, 'b>(
        &self,
        keys: &TextColumn,
        key_type: &DataType,
        value_type: &DataType,
        members: &'b Members<'a>,
    ) -> Result<Vec<(Json<'b>, &'b Json<'a>)>, Misfit> {
        let mut seen: HashMap<Key<'static>, usize> = HashMap::new();
        let mut entries: Vec<(Json<'b>, &Json<'a>)> = Vec::new();
        // Hive 4 makes a tree first, in which keys of the same text are one already.
        let members = match self.version {
            HiveVersion::V4 => distinct(members),
            _ => members.iter().map(|(key, value)| (key.as_ref(), value)).collect(),
        };
        let wants_plain_integers = matches!(self.version, HiveVersion::V2 | HiveVersion::V3)
            && matches!(key_type, DataType::TinyInt | DataType::SmallInt | DataType::Int | DataType::BigInt);
        for (written, value) in members {
            if self.version == HiveVersion::V3 && is_unsteady(written) {
                return Err("a key has a NUL that Hive 3.1 keeps or drops by the lines before; correct the key, or leave hiveVersion out".to_owned());
            }
            let key = Json::Text(Cow::Borrowed(written));
            let (text, kept) = self.text(&key, key_type, self.of_keys())?;
            if wants_plain_integers && !(kept && written.parse::<i64>().is_ok()) {
                return Err(misfit(&key, key_type));
            }
            let known = text.and_then(|text| Some(keys.key(text.as_bytes(), &self.plain)?.into_owned()));
            match seen.entry(known.ok_or_else(|| misfit(&key, key_type))?) {
                Entry::Occupied(place) => {
                    let (first, earlier) = &mut entries[*place.get()];
                    self.expect_same_key(keys, key_type, [first, &key])?;
                    self.check(std::mem::replace(earlier, value), value_type)?
                }
                Entry::Vacant(place) => {
                    place.insert(entries.len());
                    entries.push((key, value));
                }
            }
        }
        Ok(entries)
    }

    /// Looks at two keys that are one in their column. Unlike other SerDes, this one tells decimals apart before it rounds them.
    fn expect_same_key(&self, keys: &TextColumn, key_type: &DataType, both: [&Json<'_>; 2]) -> Result<(), Misfit> {
        let [one, other] = both.map(|key| self.text(key, key_type, self.of_keys()));
        let (one, other) = (one?.0.unwrap_or_default(), other?.0.unwrap_or_default());
        let (one, other) = (one.as_bytes(), other.as_bytes());
        if matches!(key_type, DataType::Decimal { .. }) && is_other_decimal(one, other, self.version) {
            return Err(unfit(Unfit::key_twice(one, other)));
        }
        keys.expect_same_key(one, other, &self.plain).map_err(unfit)
    }

    /// All versions take texts for numbers where they are keys.
    fn of_keys(&self) -> HiveVersion {
        if self.version == HiveVersion::V4 { HiveVersion::V4 } else { HiveVersion::Any }
    }

    fn scalar(
        &self,
        column: &mut TextColumn,
        value: &Json<'_>,
        data_type: &DataType,
        version: HiveVersion,
        tally: &mut ColumnReading,
    ) -> Result<(), Misfit> {
        let (text, kept) = self.text(value, data_type, version)?;
        let mut own = ColumnReading::default();
        column.push_value(text.as_deref().map(str::as_bytes), 0, &self.plain, &mut own).map_err(unfit)?;
        // The readers of text take an empty field for a null without counting it.
        let nulled = own.nulled > 0 || (text.as_deref() == Some("") && !data_type.is_text());
        // All versions show decimals without room as null, and the last one times that it cannot read.
        let is_known = match data_type {
            DataType::Decimal { .. } => true,
            DataType::Timestamp => version == HiveVersion::V4,
            _ => false,
        };
        if nulled && !is_known {
            return Err(misfit(value, data_type));
        }
        if nulled {
            tally.add_nulled(text.as_deref().unwrap_or_default().as_bytes());
        } else {
            tally.fitting += own.fitting;
        }
        tally.shortened += own.shortened.max(u64::from(!kept));
        Ok(())
    }

    /// The text by which the readers of text know `value`, and whether it says all that the value says. An error if the version
    /// makes nothing of it.
    fn text<'a>(
        &self,
        value: &'a Json<'_>,
        data_type: &DataType,
        version: HiveVersion,
    ) -> Result<(Option<Cow<'a, str>>, bool), Misfit> {
        let no = || misfit(value, data_type);
        let is_four = version == HiveVersion::V4;
        let whole_text = |text: Cow<'a, str>| Ok((Some(text), true));
        match (data_type, value) {
            (_, Json::Null) => Ok((None, true)),
            (DataType::TinyInt | DataType::SmallInt | DataType::Int | DataType::BigInt, _) => {
                let number = whole(value, data_type, version).ok_or_else(no)?;
                match value {
                    Json::Number(digits) if number.kept => whole_text(Cow::Borrowed(digits)),
                    _ => Ok((Some(number.value.to_string().into()), number.kept)),
                }
            }
            // A whole number has no sign of its own at zero.
            (DataType::Float | DataType::Double, Json::Number("-0")) => whole_text("0".into()),
            (DataType::Double, Json::Number(digits)) => whole_text(Cow::Borrowed(digits)),
            (DataType::Float | DataType::Double, _) => {
                let number = floating(value, version).ok_or_else(no)?;
                // So Hive makes floats of doubles.
                let value = if *data_type == DataType::Float { f64::from(number.value as f32) } else { number.value };
                // Any text that reads back will do, and Rust's is made faster.
                let text = if value.is_finite() { format!("{value:?}") } else { java_text(value) };
                Ok((Some(text.into()), number.kept))
            }
            (DataType::Boolean, _) => {
                let (flag, kept) = boolean(value, version).ok_or_else(no)?;
                Ok((Some(if flag { "true" } else { "false" }.into()), kept))
            }
            (DataType::Decimal { .. }, Json::Text(text)) => whole_text(trimmed_decimal(text, self.version)),
            (_, Json::Text(text)) => whole_text(Cow::Borrowed(text.as_ref())),
            (_, Json::Bool(flag)) => whole_text(if *flag { "true" } else { "false" }.into()),
            (_, Json::Number(digits)) => whole_text(if is_four { java_number(digits) } else { Cow::Borrowed(digits) }),
            (DataType::String, _) if is_four || version == HiveVersion::Any => {
                let number = |digits: &str| match if is_four { java_number(digits) } else { digits.into() } {
                    // JSON has no number for it.
                    text if text.ends_with("Infinity") => format!("\"{text}\""),
                    text => text.into_owned(),
                };
                whole_text(value.compact(&number).into())
            }
            (_, Json::Array(_) | Json::Object(_)) => Err(no()),
        }
    }
}

/// Adds `value` if it is written as its column's type is and all versions read it alike; false if nothing was added.
#[inline]
fn push_ordinary(values: &mut Values, value: &Json<'_>) -> bool {
    let added = match (values, value) {
        (Values::BigInt(builder), Json::Number(digits)) => {
            plain_integer(digits.as_bytes()).map(|number| builder.append_value(number))
        }
        (Values::Int(builder), Json::Number(digits)) => {
            let number = plain_integer(digits.as_bytes()).and_then(|number| i32::try_from(number).ok());
            number.map(|number| builder.append_value(number))
        }
        (Values::Double(builder), Json::Number(digits)) if *digits != "-0" => {
            digits.parse().ok().map(|number| builder.append_value(number))
        }
        (Values::Date(builder), Json::Text(text)) => plain_date(text.as_bytes()).map(|day| builder.append_value(day)),
        (Values::Text(builder, Length::Any), Json::Text(text)) => {
            builder.append_value(text);
            Some(())
        }
        _ => None,
    };
    added.is_some()
}

/// The parser of Hive 3.1 remembers keys as numbers of four bytes each, and zeros at the beginning of the last make no other number.
fn is_unsteady(key: &str) -> bool {
    key.as_bytes().chunks(4).next_back().is_some_and(|last| last[0] == 0)
}

/// A boolean, and whether it was written as one.
fn boolean(value: &Json<'_>, version: HiveVersion) -> Option<(bool, bool)> {
    let (older, newer, kept) = match value {
        Json::Bool(flag) => (*flag, *flag, true),
        Json::Text(text) => {
            let older = text.eq_ignore_ascii_case("true");
            (older, text.trim_matches(|c| c <= ' ') == "true", older || text.eq_ignore_ascii_case("false"))
        }
        Json::Number(digits) => {
            let newer = !digits.contains(['.', 'e', 'E']) && digits.contains(|c| ('1'..='9').contains(&c));
            (false, newer, false)
        }
        _ => return None,
    };
    let flag = match version {
        HiveVersion::V4 => newer,
        HiveVersion::Any if !kept && older != newer => return None,
        _ => older,
    };
    Some((flag, kept && flag == older))
}

/// The parts of a nested value; an error if it has none of the kind.
fn nested<'a, 'b, T>(
    value: Option<&'b Json<'a>>,
    parts: impl FnOnce(&'b Json<'a>) -> Option<&'b T>,
    data_type: &DataType,
) -> Result<Option<&'b T>, Misfit> {
    value.map(|value| parts(value).ok_or_else(|| misfit(value, data_type))).transpose()
}

fn misfit(value: &Json<'_>, data_type: &DataType) -> Misfit {
    format!("{} is not a valid {data_type}", shown(value))
}

fn unfit(unfit: Unfit) -> Misfit {
    unfit.0.into()
}

/// A number's text as Hive 4 prints it: one with a fraction or an exponent has gone through a `double`.
fn java_number(digits: &str) -> Cow<'_, str> {
    match digits.parse::<f64>() {
        Ok(value) if digits.contains(['.', 'e', 'E']) => java_text(value).into(),
        _ if digits == "-0" => "0".into(),
        _ => digits.into(),
    }
}

fn shown(value: &Json<'_>) -> String {
    match value {
        Json::Null => "null".to_owned(),
        Json::Bool(_) => "a boolean".to_owned(),
        Json::Number(digits) => format!("a number of the form {}", form(digits)),
        Json::Text(text) => format!("a string of the form {:?}", form(text)),
        Json::Array(_) => "an array".to_owned(),
        Json::Object(_) => "an object".to_owned(),
    }
}
