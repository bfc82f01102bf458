//! Chooses for each column a type that holds every one of its values.

mod columns;
mod hints;
mod json_strings;
mod known;
mod repeated;
mod short_numbers;
mod spellings;
mod stored;

use hashbrown::HashMap;
use serde::{Deserialize, Serialize};
use skein_model::note::{StringReason, TextNote};
use skein_model::shown::form;
use skein_model::types::{DataType, MAX_DECIMAL_PRECISION, MAX_TYPE_DEPTH, StructField};

use super::values::{self, Numeral};
use crate::text::account::is_identifier;
use crate::text::json::tree::{Json, Members};
pub(super) use hints::is_null_word;
pub use json_strings::JsonStrings;
pub use known::KnownTypes;

/// An object with more keys has data in them, and is no struct.
const MAX_FIELDS: usize = 500;
pub(super) const MAX_COLUMNS: usize = 10_000;

// The kinds of values, as bits of a set.
const BOOLEAN: u16 = 1;
const INTEGER: u16 = 1 << 1;
const HUGE_INTEGER: u16 = 1 << 2;
const FRACTION: u16 = 1 << 3;
/// With an exponent, or not finite.
const FLOATING: u16 = 1 << 4;
const DATE: u16 = 1 << 5;
const WALL_CLOCK: u16 = 1 << 6;
const INSTANT: u16 = 1 << 7;
const STRING: u16 = 1 << 8;
const ARRAY: u16 = 1 << 9;
const OBJECT: u16 = 1 << 10;
const IRREGULAR_OBJECT: u16 = 1 << 11;
const NUMBERS: u16 = INTEGER | HUGE_INTEGER | FRACTION | FLOATING;

// Decimal marks, as bits of a set.
const POINT: u8 = 1;
const COMMA: u8 = 1 << 1;

/// A summary of the values of one column or field.
#[derive(Debug, Default, Clone, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct SeenValues {
    kinds: u16,
    #[serde(skip_serializing_if = "stored::is_default")]
    whole_digits: usize,
    #[serde(skip_serializing_if = "stored::is_default")]
    fraction_digits: usize,
    /// The most digits of a fraction without the zeros at its end.
    #[serde(skip_serializing_if = "stored::is_default")]
    needed_scale: usize,
    #[serde(skip_serializing_if = "stored::is_default")]
    exceeds_double: bool,
    #[serde(skip_serializing_if = "stored::is_default")]
    exceeds_float: bool,
    /// The marks that certainly begin a fraction in some value.
    #[serde(skip_serializing_if = "stored::is_default")]
    decimal_marks: u8,
    /// The marks in values such as 1.234, in a file whose writer may group thousands.
    #[serde(skip_serializing_if = "stored::is_default")]
    doubtful_marks: u8,
    /// The marks in such values that are strings, because their file has the other decimal mark.
    #[serde(skip_serializing_if = "stored::is_default")]
    foreign_marks: u8,
    /// Collected only where [`skein_model::source::RuleInputs`] asks for them.
    #[serde(skip_serializing_if = "stored::is_default")]
    spellings: skein_model::source::Spellings,
    /// The numbers that both the summary and its spellings have.
    #[serde(skip)]
    numbers: short_numbers::SeenNumbers,
    #[serde(skip_serializing_if = "stored::is_default")]
    counts: hints::ValueCounts,
    /// The form of the first string. Notes never show values.
    #[serde(skip_serializing_if = "Option::is_none")]
    string_form: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    items: Option<Box<Self>>,
    fields: SeenFields,
    /// The members of objects that have too many keys for `fields`.
    #[serde(skip_serializing_if = "Option::is_none")]
    entries: Option<Box<SeenEntries>>,
}

/// The same for the keys and values of objects that are taken as maps.
#[derive(Debug, Default, Clone, Serialize, Deserialize)]
struct SeenEntries {
    keys: SeenValues,
    values: SeenValues,
}

impl SeenEntries {
    fn add_fields(&mut self, fields: SeenFields) {
        for (name, values) in fields.names.iter().zip(fields.values) {
            self.keys.add_field(name, b'.', false);
            self.values.merge(values);
        }
    }
}

/// Whether the form of a string has too few digits for a number or a time.
fn is_form_of_words(form: &str) -> bool {
    form.matches('9').count() <= form.matches(['a', 'A']).count() / 2
}

/// A key that an object has twice.
pub(super) struct RepeatedKey(pub(super) String);

/// The same for the columns of a table or the fields of a struct, in the order of their first appearance.
#[derive(Debug, Default, Clone)]
pub struct SeenFields {
    names: Vec<String>,
    by_lower_name: HashMap<String, usize>,
    /// The fields with a suffix, by the spelling that some object has beside another.
    suffixed: HashMap<String, usize>,
    pub(super) values: Vec<SeenValues>,
    /// For each field, the number of the last object that had it.
    last_objects: Vec<u64>,
    objects: u64,
}

impl SeenValues {
    /// Adds a field of CSV that is not empty.
    #[inline]
    pub(super) fn add_field(&mut self, text: &str, mark: u8, may_group: bool) {
        match Numeral::parse(text, mark) {
            // 007 and 12E3 are codes.
            Some(Numeral { whole: [b'0', _, ..], .. } | Numeral { fraction: [], exponent: [b'0'..=b'9', ..], .. }) => {
                self.add_string(text, mark);
            }
            Some(numeral) => self.add_number(&numeral, text, mark, may_group),
            None if values::boolean(text).is_some() => self.add_typed(BOOLEAN),
            None if values::is_not_finite(text) => self.add_typed(FLOATING),
            None => self.add_string(text, mark),
        }
    }

    #[inline(always)]
    fn add_typed(&mut self, kind: u16) {
        self.kinds |= kind;
        self.counts.convertible += 1;
    }

    #[inline(always)]
    fn add_number(&mut self, numeral: &Numeral<'_>, text: &str, mark: u8, may_group: bool) {
        self.add_typed(match numeral {
            Numeral { exponent: [_, ..], .. } => FLOATING,
            Numeral { fraction: [], whole, .. } if whole.len() < 19 || text.parse::<i64>().is_ok() => INTEGER,
            Numeral { fraction: [], .. } => HUGE_INTEGER,
            _ => FRACTION,
        });
        let mark_bit = if mark == b',' { COMMA } else { POINT };
        match numeral {
            Numeral { fraction: [], .. } => {}
            _ if may_group && numeral.may_be_grouped() => self.doubtful_marks |= mark_bit,
            _ => self.decimal_marks |= mark_bit,
        }
        if numeral.fraction.len() > self.needed_scale {
            let scale = numeral.fraction.iter().rposition(|digit| *digit != b'0').map_or(0, |last| last + 1);
            self.needed_scale = self.needed_scale.max(scale);
        }
        if !numeral.exponent.is_empty() || numeral.whole.len() > usize::from(MAX_DECIMAL_PRECISION) {
            self.exceeds_float = self.exceeds_float || values::float(text, mark).is_none();
        }
        self.whole_digits = self.whole_digits.max(numeral.whole.len());
        self.fraction_digits = self.fraction_digits.max(numeral.fraction.len());
        self.exceeds_double = self.exceeds_double || !numeral.fits_double(text, mark);
    }

    fn add_string(&mut self, text: &str, mark: u8) {
        // A time with a blank before its zone is inferred as a string, because existing policies treat it as one.
        let is_iso = || !text.bytes().skip("YYYY-MM-DD ".len()).any(|byte| byte == b' ');
        match values::timestamp(text.as_bytes()).filter(|_| is_iso()) {
            Some(_) if text.len() == "YYYY-MM-DD".len() => self.add_typed(DATE),
            Some((_, true)) => self.add_typed(INSTANT),
            Some((_, false)) => self.add_typed(WALL_CLOCK),
            None => {
                self.string_form.get_or_insert_with(|| form(text));
                self.kinds |= STRING;
                self.counts.add_string(text);
                let (other, bit) = if mark == b',' { (b'.', POINT) } else { (b',', COMMA) };
                if Numeral::parse(text.trim().trim_start_matches('+'), other)
                    .is_some_and(|numeral| numeral.may_be_grouped())
                {
                    self.foreign_marks |= bit;
                }
            }
        }
    }

    /// Returns whether the value has a number that may add to the spellings.
    #[inline(always)]
    fn add_json(&mut self, value: &Json<'_>) -> Result<bool, RepeatedKey> {
        match value {
            Json::Number(text) if self.numbers.contains(text, b'.') => self.counts.convertible += 1,
            Json::Text(text) if self.kinds & STRING != 0 && columns::is_word(text) => self.counts.others += 1,
            _ => return self.add_new_json(value),
        }
        Ok(false)
    }

    fn add_new_json(&mut self, value: &Json<'_>) -> Result<bool, RepeatedKey> {
        let mut has_new_number = matches!(value, Json::Number(_));
        match value {
            Json::Null => {}
            Json::Bool(_) => self.add_typed(BOOLEAN),
            Json::Number(text) => match Numeral::parse(text, b'.') {
                Some(numeral) => self.add_number(&numeral, text, b'.', false),
                // NaN or an infinity.
                None => self.add_typed(FLOATING),
            },
            Json::Text(text) => self.add_string(text, b'.'),
            Json::Array(items) => {
                self.kinds |= ARRAY;
                let seen = self.items.get_or_insert_default();
                for item in items {
                    has_new_number |= seen.add_json(item)?;
                }
            }
            Json::Object(members) if self.kinds & IRREGULAR_OBJECT != 0 => {
                let entries = self.entries.get_or_insert_default();
                for (key, value) in members.iter() {
                    entries.keys.add_field(key, b'.', false);
                    // An object with a repeated key is no struct, but its text can be kept in a string.
                    if entries.values.add_json(value).is_err() {
                        entries.values.kinds |= STRING;
                    }
                }
            }
            Json::Object(members) => {
                self.kinds |= OBJECT;
                // The keys of a nested object can be data, which a policy may mask.
                has_new_number = self.fields.add_object(members).map_err(|RepeatedKey(key)| RepeatedKey(form(&key)))?;
                self.bound_fields();
            }
        }
        Ok(has_new_number)
    }

    fn bound_fields(&mut self) {
        if self.fields.names.len() > MAX_FIELDS {
            self.kinds |= IRREGULAR_OBJECT;
            self.entries.get_or_insert_default().add_fields(std::mem::take(&mut self.fields));
        }
    }

    /// The keys and values of all objects.
    fn as_entries(&self) -> SeenEntries {
        let mut entries = self.entries.as_deref().cloned().unwrap_or_default();
        entries.add_fields(self.fields.clone());
        entries
    }

    fn merge(&mut self, other: Self) {
        self.kinds |= other.kinds;
        self.whole_digits = self.whole_digits.max(other.whole_digits);
        self.fraction_digits = self.fraction_digits.max(other.fraction_digits);
        self.needed_scale = self.needed_scale.max(other.needed_scale);
        self.exceeds_double |= other.exceeds_double;
        self.exceeds_float |= other.exceeds_float;
        self.decimal_marks |= other.decimal_marks;
        self.doubtful_marks |= other.doubtful_marks;
        self.foreign_marks |= other.foreign_marks;
        self.spellings.merge(other.spellings);
        self.counts.merge(other.counts);
        self.string_form = self.string_form.take().or(other.string_form);
        if let Some(items) = other.items {
            self.items.get_or_insert_default().merge(*items);
        }
        if let Some(entries) = other.entries {
            let SeenEntries { keys, values } = *entries;
            let own = self.entries.get_or_insert_default();
            own.keys.merge(keys);
            own.values.merge(values);
        }
        self.fields.merge(other.fields);
        self.bound_fields();
    }

    /// Whether some values are more than strings.
    pub(super) fn is_typed(&self) -> bool {
        self.kinds & !STRING != 0
    }

    fn has_only(&self, kinds: u16) -> bool {
        self.kinds & !kinds == 0
    }

    fn data_type(&self, path: &str, depth: usize, notes: &mut Vec<TextNote>) -> DataType {
        self.choose(path, depth, notes).unwrap_or_else(|why| {
            notes.push(TextNote::StaysString { column: path.to_owned(), why });
            DataType::String
        })
    }

    /// An error says why values that might have another type stay strings.
    fn choose(&self, path: &str, depth: usize, notes: &mut Vec<TextNote>) -> Result<DataType, StringReason> {
        let may_nest = depth + 2 < MAX_TYPE_DEPTH;
        match (self.kinds, &self.items, &self.string_form) {
            (0, ..) => Err(StringReason::NoValues),
            (BOOLEAN, ..) => Ok(DataType::Boolean),
            (INTEGER, ..) => Ok(DataType::BigInt),
            (DATE, ..) => Ok(DataType::Date),
            (INSTANT, ..) => Ok(DataType::TimestampTz),
            _ if self.has_only(DATE | WALL_CLOCK) => Ok(DataType::Timestamp),
            _ if self.has_only(DATE | WALL_CLOCK | INSTANT) => Err(StringReason::SomeOffsets),
            _ if self.has_only(NUMBERS) => self.number_type(),
            (ARRAY, Some(items), _) if may_nest => {
                Ok(DataType::Array(Box::new(items.data_type(&format!("{path}[]"), depth + 1, notes))))
            }
            (OBJECT, ..) if may_nest && self.fields.are_identifiers() => {
                let field = |(name, seen): (&String, &Self)| StructField {
                    name: name.clone(),
                    data_type: seen.data_type(&format!("{path}.{name}"), depth + 1, notes),
                };
                Ok(DataType::Struct(self.fields.names.iter().zip(&self.fields.values).map(field).collect()))
            }
            (kinds, ..) if kinds & (ARRAY | OBJECT) != 0 => Err(StringReason::IrregularShapes),
            (.., Some(form)) if !form.is_empty() && form.bytes().all(|byte| byte == b'9') => {
                Err(StringReason::NumbersAsStrings)
            }
            (STRING, _, Some(form)) if is_form_of_words(form) => Ok(DataType::String),
            (STRING, _, Some(form)) => Err(StringReason::UnclearForm { form: form.clone() }),
            (.., Some(form)) => Err(StringReason::StringsAmongOthers { form: form.clone() }),
            _ => Err(StringReason::SeveralTypes),
        }
    }

    fn number_type(&self) -> Result<DataType, StringReason> {
        if self.doubtful_marks != 0 {
            return Err(StringReason::AmbiguousMark);
        }
        self.digits().data_type().ok_or(StringReason::TooManyDigits)
    }
}

impl SeenFields {
    /// The fields in the order in which they were first seen.
    pub fn names(&self) -> &[String] {
        &self.names
    }

    /// Whether a field of this name was seen, in any case.
    pub fn has(&self, name: &str) -> bool {
        self.by_lower_name.contains_key(&name.to_lowercase())
    }

    /// Whether the last field is null in every row.
    pub fn is_last_empty(&self) -> bool {
        self.values.last().is_some_and(|seen| seen.kinds == 0)
    }

    /// The position of a field, which is added if it is new.
    pub(super) fn position(&mut self, name: &str) -> usize {
        if let Some(position) = self.suffixed.get(name).or_else(|| self.by_lower_name.get(name)) {
            return *position;
        }
        let position = *self.by_lower_name.entry(name.to_lowercase()).or_insert(self.names.len());
        if position == self.names.len() {
            self.names.push(name.to_owned());
            self.values.push(SeenValues::default());
            self.last_objects.push(0);
        }
        position
    }

    /// Returns whether the object has a number that may add to the spellings.
    pub(super) fn add_object(&mut self, members: &Members<'_>) -> Result<bool, RepeatedKey> {
        self.objects += 1;
        let mut has_new_number = false;
        let mut repeated = None;
        for (index, (key, value)) in members.iter().enumerate() {
            let is_in_place = self.names.get(index).is_some_and(|name| name == key);
            let position =
                if is_in_place && self.suffixed.is_empty() { index } else { self.position_of_key(key, members)? };
            if std::mem::replace(&mut self.last_objects[position], self.objects) == self.objects {
                return Err(RepeatedKey(key.to_string()));
            }
            // A column of strings can hold an object with a repeated key, so the later members may be read too.
            match self.values[position].add_json(value) {
                Ok(is_new) => has_new_number |= is_new,
                Err(key) => repeated = Some(key),
            }
        }
        repeated.map_or(Ok(has_new_number), Err)
    }

    /// Adds the fields and values that were seen in another file.
    pub fn merge(&mut self, other: Self) {
        for (position, seen) in self.positions_of_fields(&other).into_iter().zip(other.values) {
            self.values[position].merge(seen);
        }
    }

    /// Lets the fractions of one file show that its 1.234 is a fraction too. Another file may have another writer, and shows nothing.
    pub(super) fn settle_marks(&mut self) {
        for seen in &mut self.values {
            seen.doubtful_marks &= !seen.decimal_marks;
        }
    }

    /// The marks in the numbers of a column.
    pub fn marks(&self, name: &str) -> Vec<&'static str> {
        let Some(seen) = self.values_of(name) else { return Vec::new() };
        let marks = [
            (seen.decimal_marks & POINT, "decimal point"),
            (seen.decimal_marks & COMMA, "decimal comma"),
            (seen.doubtful_marks & POINT, "doubtful point"),
            (seen.doubtful_marks & COMMA, "doubtful comma"),
        ];
        marks.into_iter().filter(|(bit, _)| *bit != 0).map(|(_, mark)| mark).collect()
    }

    /// Whether a column has a value such as 1.234 that may mean 1234. Unless `is_strict`, other values must also contradict its mark.
    pub fn has_doubtful_marks(&self, name: &str, is_strict: bool) -> bool {
        self.values_of(name).is_some_and(|seen| {
            seen.doubtful_marks != 0 && (is_strict || (seen.decimal_marks | seen.doubtful_marks) == POINT | COMMA)
        })
    }

    /// Whether some column has arrays of objects.
    pub(super) fn has_list_of_objects(&self) -> bool {
        self.values.iter().any(|seen| seen.items.as_ref().is_some_and(|items| items.kinds & OBJECT != 0))
    }

    fn are_identifiers(&self) -> bool {
        !self.names.is_empty() && self.names.iter().all(|name| is_identifier(name))
    }

    /// The columns. Each that stays a string although it may be something else gets a note.
    pub fn columns(&self, notes: &mut Vec<TextNote>) -> Vec<(String, DataType)> {
        self.names.iter().zip(&self.values).map(|(name, seen)| (name.clone(), seen.data_type(name, 0, notes))).collect()
    }
}
