//! The keys of one mapping, as the types of the document ask for them.
//!
//! Keys that are missing, empty or unknown are noted here; which keys there are, each type says by asking.

use std::ops::RangeInclusive;

use skein_expr::{Expression, Kind};

use super::decode::{BadText, Decode, Decoder, distinct, filled};
use super::mismatch::Mismatch;
use super::scalar::Meaning;
use super::tree::{Entry, Node, Position, Value};
use crate::error::{PathSegment, PolicyCode};

type ParseText = fn(&str) -> Result<String, BadText>;

/// The keys of one mapping.
pub(crate) struct Fields<'d, 'n, 't> {
    pub(crate) decoder: &'d mut Decoder<'t>,
    at: Position,
    entries: &'n [Entry],
    /// It is no mapping at all; nothing more is said of its keys.
    broken: bool,
    known: Vec<String>,
}

impl<'d, 'n, 't> Fields<'d, 'n, 't> {
    /// The keys of the mapping at `at`; `broken` when it is none.
    pub(crate) fn new(decoder: &'d mut Decoder<'t>, at: Position, entries: &'n [Entry], broken: bool) -> Self {
        Self { decoder, at, entries, broken, known: Vec::new() }
    }

    /// A key that must be there.
    pub(crate) fn required<T: Decode>(&mut self, key: &str) -> T {
        self.optional(key).unwrap_or_else(|| {
            self.missing(key);
            T::blank()
        })
    }

    /// A key that may be missing or empty.
    pub(crate) fn optional<T: Decode>(&mut self, key: &str) -> Option<T> {
        self.with(key, |node, decoder| T::decode(node, decoder))
    }

    /// A value that may be missing, and then is its type's default.
    pub(crate) fn or_default<T: Decode + Default>(&mut self, key: &str) -> T {
        self.optional(key).unwrap_or_default()
    }

    /// A key with a default.
    pub(crate) fn or<T: Decode>(&mut self, key: &str, default: T) -> T {
        self.optional(key).unwrap_or(default)
    }

    /// A whole number within `range`, which may be missing.
    pub(crate) fn within<T>(&mut self, key: &str, range: RangeInclusive<T>) -> Option<T>
    where
        T: Copy + Into<i64> + TryFrom<i64>,
    {
        let range = (*range.start()).into()..=(*range.end()).into();
        let number = self.with(key, |node, decoder| decoder.integer(node, range)).flatten();
        number.and_then(|number| T::try_from(number).ok())
    }

    /// A string in a form of its own, which may be missing. `code` is that of a wrong form.
    pub(crate) fn parsed(&mut self, key: &str, code: PolicyCode, parse: ParseText) -> Option<String> {
        self.with(key, |node, decoder| decoder.parse(node, code, parse).unwrap_or_default())
    }

    /// The same for a key that must be there.
    pub(crate) fn parsed_required(&mut self, key: &str, code: PolicyCode, parse: ParseText) -> String {
        self.parsed(key, code, parse).unwrap_or_else(|| self.required(key))
    }

    /// A condition on a row, which may be missing.
    pub(crate) fn row_condition(&mut self, key: &str) -> Option<Expression> {
        self.with(key, |node, decoder| decoder.predicate(node, Kind::Row)).flatten()
    }

    /// A list in which nothing stands twice.
    pub(crate) fn set<T: Decode + PartialEq>(&mut self, key: &str) -> Option<Vec<T>> {
        self.with(key, |node, decoder| distinct(node, decoder))
    }

    /// A list that must be there, with at least one item and nothing twice.
    pub(crate) fn some<T: Decode + PartialEq>(&mut self, key: &str) -> Vec<T> {
        self.with(key, filled).unwrap_or_else(|| {
            self.missing(key);
            Vec::new()
        })
    }

    /// A key that is read in its own way; absent when the key is missing or has no value.
    pub(crate) fn with<T>(&mut self, key: &str, read: impl FnOnce(&'n Node, &mut Decoder<'_>) -> T) -> Option<T> {
        if !self.known.iter().any(|known| known == key) {
            self.known.push(key.to_owned());
        }
        let entry = self.entries.iter().find(|entry| entry.key == key)?;
        if matches!(&entry.value.value, Value::Scalar(scalar) if scalar.meaning() == Meaning::Null) {
            return None;
        }
        Some(self.decoder.within(PathSegment::Key(key.to_owned()), |decoder| read(&entry.value, decoder)))
    }

    /// True when it is a mapping without other keys than these.
    pub(crate) fn holds_only(&self, keys: &[&str]) -> bool {
        !self.broken && self.entries.iter().all(|entry| keys.contains(&entry.key.as_str()))
    }

    fn missing(&mut self, key: &str) {
        if self.broken {
            return;
        }
        let entry = self.entries.iter().find(|entry| entry.key == key);
        let (at, message) = match entry {
            Some(entry) => (entry.key_at, format!("the key `{key}` has no value")),
            None => (self.at, format!("the key `{key}` is missing")),
        };
        self.decoder.within(PathSegment::Key(key.to_owned()), |decoder| {
            decoder.report(at, PolicyCode::PolicyMissingKey, message, None);
        });
    }

    /// Notes the keys that nothing asked for.
    pub(crate) fn finish(self) {
        let known: Vec<&str> = self.known.iter().map(String::as_str).collect();
        for entry in self.entries.iter().filter(|entry| !known.contains(&entry.key.as_str())) {
            self.decoder.within(PathSegment::Key(entry.key.clone()), |decoder| {
                decoder.refuse(entry.key_at, Mismatch::unknown_key(&entry.key, &known));
            });
        }
    }
}
