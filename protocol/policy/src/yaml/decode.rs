//! From the YAML tree to typed values, noting every error instead of stopping at the first.
//!
//! In: [`Node`]s. Out: values and [`PolicyError`]s. Each type of the document says how it is read ([`Decode`]) and what
//! stands in for it where it is broken ([`Decode::blank`]), so that the rest can still be looked at.
//! Keys that no type asks for are unknown keys. Not here: what values mean together (`contradictions`).

use std::ops::RangeInclusive;

use skein_expr::{Expression, Kind};

use super::fields::Fields;
use super::mismatch::Mismatch;
use super::scalar::{Meaning, Scalar};
use super::tree::{Entry, Node, Position, Value};
use crate::error::{Path, PathSegment, PolicyCode, PolicyError};
pub use skein_model::text::BadText;

/// Something that a document holds.
pub(crate) trait Decode: Sized {
    /// Reads it; where that fails, notes why and returns what could be read.
    fn decode(node: &Node, decoder: &mut Decoder<'_>) -> Self;

    /// What stands in for a value that is missing. Checks that follow ignore it.
    ///
    /// It is the value that an empty mapping decodes to, so `decode` must not call it.
    fn blank() -> Self {
        let empty = Node { at: Position::START, value: Value::Map(Vec::new()) };
        Self::decode(&empty, &mut Decoder::new(""))
    }
}

/// Reads one document.
pub(crate) struct Decoder<'t> {
    document: &'t str,
    path: Path,
    pub(crate) errors: Vec<PolicyError>,
}

impl<'t> Decoder<'t> {
    pub(crate) fn new(document: &'t str) -> Self {
        Self { document, path: Path::default(), errors: Vec::new() }
    }

    /// Notes an error at the present path.
    pub(crate) fn report(&mut self, at: Position, code: PolicyCode, message: impl Into<String>, hint: Option<String>) {
        let path = self.path.to_string();
        self.errors.push(PolicyError { code, message: message.into(), path, line: at.line, column: at.column, hint });
    }

    /// Notes that the value at the present path does not fit.
    pub(crate) fn refuse(&mut self, at: Position, mismatch: Mismatch) {
        self.report(at, mismatch.code, mismatch.message, mismatch.hint);
    }

    /// Works one step further down.
    pub(crate) fn within<T>(&mut self, step: PathSegment, work: impl FnOnce(&mut Self) -> T) -> T {
        self.path.push(step);
        let result = work(self);
        self.path.pop();
        result
    }

    /// Reads a mapping. `build` asks for its keys; keys that it does not ask for are unknown.
    pub(crate) fn object<T>(&mut self, node: &Node, build: impl FnOnce(&mut Fields<'_, '_, 't>) -> T) -> T {
        let (entries, broken): (&[Entry], bool) = match &node.value {
            Value::Map(entries) => (entries, false),
            _ => {
                self.wrong_type(node, "a mapping of keys to values");
                (&[], true)
            }
        };
        let mut fields = Fields::new(self, node.at, entries, broken);
        let built = build(&mut fields);
        fields.finish();
        built
    }

    /// A text; absent when it is something else, which is noted.
    pub(crate) fn text<'n>(&mut self, node: &'n Node) -> Option<&'n str> {
        let scalar = self.scalar(node, "a string")?;
        if scalar.meaning() == Meaning::Text {
            return Some(scalar.text());
        }
        let hint = format!("put it in quotes: \"{}\"", scalar.text());
        self.refuse(node.at, Mismatch::wrong_type("a string", scalar.meaning().noun()).with_hint(hint));
        None
    }

    /// A text in a form of its own.
    pub(crate) fn parse<T>(
        &mut self,
        node: &Node,
        code: PolicyCode,
        parse: impl FnOnce(&str) -> Result<T, BadText>,
    ) -> Option<T> {
        let text = self.text(node)?;
        self.accept(node, code, parse(text))
    }

    /// The value that was read from `node`, or none after its error is reported.
    pub(crate) fn accept<T>(&mut self, node: &Node, code: PolicyCode, read: Result<T, BadText>) -> Option<T> {
        read.map_err(|bad| self.report(node.at, code, bad.message, bad.hint)).ok()
    }

    /// A whole number within `range`.
    pub(crate) fn integer(&mut self, node: &Node, range: RangeInclusive<i64>) -> Option<i64> {
        let scalar = self.scalar(node, "a whole number")?;
        match scalar.meaning() {
            Meaning::Integer(Some(value)) if range.contains(&value) => Some(value),
            Meaning::Integer(_) => {
                let message = format!("{} is out of range: {} to {}", scalar.text(), range.start(), range.end());
                self.report(node.at, PolicyCode::PolicyOutOfRange, message, None);
                None
            }
            _ => {
                self.wrong_type(node, "a whole number");
                None
            }
        }
    }

    /// One of the texts of `choices`.
    pub(crate) fn choice<T: Copy>(&mut self, node: &Node, choices: &[(&'static str, T)]) -> Option<T> {
        let names: Vec<&str> = choices.iter().map(|(name, _)| *name).collect();
        let scalar = self.scalar(node, "a string")?;
        // Quotes would not help, as they do for other strings.
        if scalar.meaning() != Meaning::Text && !names.contains(&scalar.text()) {
            self.refuse(node.at, Mismatch::wrong_type("a keyword", scalar.meaning().noun()).with_choices(&names));
            return None;
        }
        let text = self.text(node)?;
        if let Some((_, value)) = choices.iter().find(|(name, _)| *name == text) {
            return Some(*value);
        }
        self.refuse(node.at, Mismatch::unknown_value(text, &names));
        None
    }

    /// Whether another key of the same mapping as the present one has an error.
    pub(crate) fn is_sibling_broken(&self, key: &str) -> bool {
        let mut path = self.path.clone();
        path.pop();
        path.push(PathSegment::Key(key.to_owned()));
        self.errors.iter().any(|error| error.path == path.to_string())
    }

    /// An SQL expression. Its errors are placed at the characters that they are about.
    pub(crate) fn expression(&mut self, node: &Node, kind: Kind) -> Option<Expression> {
        match Expression::parse(self.text(node)?, kind) {
            Ok(expression) => Some(expression),
            Err(errors) => {
                for error in errors.0 {
                    let at = match &node.value {
                        Value::Scalar(scalar) => scalar.position_of(self.document, error.line, error.column),
                        _ => node.at,
                    };
                    self.report(at, PolicyCode::PolicyBadExpression, error.message, error.hint);
                }
                None
            }
        }
    }

    /// An SQL expression with a boolean value.
    pub(crate) fn predicate(&mut self, node: &Node, kind: Kind) -> Option<Expression> {
        let expression = self.expression(node, kind)?;
        if !expression.may_be_boolean() {
            let hint = Some("compare it: ... = 0".to_owned());
            self.report(node.at, PolicyCode::PolicyBadExpression, "the expression is neither true nor false", hint);
            return None;
        }
        Some(expression)
    }

    /// Notes that another kind of value is expected.
    pub(crate) fn wrong_type(&mut self, node: &Node, wanted: &str) {
        let (found, null) = match &node.value {
            Value::Scalar(scalar) => (scalar.meaning().noun(), scalar.meaning() == Meaning::Null),
            Value::List(_) => ("a list", false),
            Value::Map(_) => ("a mapping", false),
        };
        if null {
            self.report(node.at, PolicyCode::PolicyMissingKey, format!("a value is missing: {wanted}"), None);
        } else {
            self.refuse(node.at, Mismatch::wrong_type(wanted, found));
        }
    }

    /// A single value that is not null.
    pub(crate) fn scalar<'n>(&mut self, node: &'n Node, wanted: &str) -> Option<&'n Scalar> {
        match &node.value {
            Value::Scalar(scalar) if scalar.meaning() != Meaning::Null => Some(scalar),
            _ => {
                self.wrong_type(node, wanted);
                None
            }
        }
    }
}

/// A list with at least one item, and none twice.
pub(crate) fn filled<T: Decode + PartialEq>(node: &Node, decoder: &mut Decoder<'_>) -> Vec<T> {
    if matches!(&node.value, Value::List(items) if items.is_empty()) {
        decoder.report(node.at, PolicyCode::PolicyOutOfRange, "the list is empty; at least one item is needed", None);
    }
    distinct(node, decoder)
}

/// A list; items that stand in it twice are noted. Broken items are equal to nothing.
pub(crate) fn distinct<T: Decode + PartialEq>(node: &Node, decoder: &mut Decoder<'_>) -> Vec<T> {
    let Value::List(nodes) = &node.value else { return Vec::decode(node, decoder) };
    let mut items: Vec<(T, bool)> = Vec::with_capacity(nodes.len());
    for (index, node) in nodes.iter().enumerate() {
        decoder.within(PathSegment::Index(index), |decoder| {
            let before = decoder.errors.len();
            let item = T::decode(node, decoder);
            let good = decoder.errors.len() == before;
            if good && items.iter().any(|(earlier, good)| *good && *earlier == item) {
                decoder.report(node.at, PolicyCode::PolicyDuplicate, "this is already in the list", None);
            }
            items.push((item, good));
        });
    }
    items.into_iter().map(|(item, _)| item).collect()
}
