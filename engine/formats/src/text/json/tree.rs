//! One line of JSON as a tree that keeps numbers as they are written: digits of decimals must not pass through floats.
//!
//! In: a line. Out: [`Json`], borrowing from the line where nothing is escaped. Not here: columns (`json`).

use std::borrow::Cow;
use std::fmt;

use hashbrown::HashMap;
use serde::de::{Deserializer, Error, MapAccess, SeqAccess, Visitor};
use serde_json::value::RawValue;

use super::extent::{Extent, extent};
use super::quick;
use crate::text::lines::MAX_VALUES;

/// Deepest nesting; a type's text may nest 24 levels.
pub(in crate::text) const MAX_DEPTH: usize = 64;

/// Members of an object, in their order.
pub(in crate::text) type Members<'a> = Vec<(Cow<'a, str>, Json<'a>)>;

/// A value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::text) enum Json<'a> {
    Null,
    Bool(bool),
    /// As written.
    Number(&'a str),
    Text(Cow<'a, str>),
    Array(Vec<Json<'a>>),
    /// An object.
    Object(Members<'a>),
}

/// Refuses a line whose tree would have too many values. It counts the commas and opening brackets outside of strings.
#[inline]
pub(in crate::text) fn check_size(line: &str) -> Result<(), String> {
    if line.len() <= MAX_VALUES {
        return Ok(());
    }
    let mut bytes = line.bytes();
    let mut is_in_string = false;
    let mut values = 0;
    while let Some(byte) = bytes.next() {
        match byte {
            b'\\' => {
                bytes.next();
            }
            b'"' => is_in_string = !is_in_string,
            b',' | b'[' | b'{' if !is_in_string => values += 1,
            _ => {}
        }
    }
    if values > MAX_VALUES { Err(format!("it has more than {MAX_VALUES} values")) } else { Ok(()) }
}

/// The members of the object that `line` begins with, and the text after it, which Hive ignores. An error says what is wrong,
/// and where.
pub(in crate::text) fn parse_first(line: &str) -> Result<(Members<'_>, &str), String> {
    quick::members_and_rest(line).map_or_else(|| parse_any(line), Ok)
}

/// [`parse_first`] by `serde_json` alone.
pub(in crate::text) fn parse_any(line: &str) -> Result<(Members<'_>, &str), String> {
    let has_escapes = line.contains('\\');
    let mut parser = serde_json::Deserializer::from_str(line);
    let members = object(parser.deserialize_any(Container { depth: 0, has_escapes }))?;
    if parser.end().is_ok() {
        return Ok((members, ""));
    }
    match extent(line.as_bytes()) {
        Extent::Closed(length) => Ok((members, &line[length..])),
        Extent::Broken(_) | Extent::Open => Err("the end of its first object is unclear".to_owned()),
    }
}

/// [`parse_first`] without Hive's leniency: text behind the object and unpaired surrogates are errors.
pub(in crate::text) fn parse_whole(line: &str) -> Result<Members<'_>, String> {
    if let Some((members, "")) = quick::members_and_rest(line) {
        return Ok(members);
    }
    let has_escapes = line.contains('\\');
    let mut parser = serde_json::Deserializer::from_str(line);
    object(parser.deserialize_any(Container { depth: 0, has_escapes }).and_then(|parsed| {
        parser.end()?;
        if has_escapes && (line.contains("\\ud") || line.contains("\\uD")) {
            serde_json::from_str::<serde_json::Value>(line)?;
        }
        Ok(parsed)
    }))
}

fn object(parsed: serde_json::Result<Json<'_>>) -> Result<Members<'_>, String> {
    match parsed {
        Ok(Json::Object(members)) => Ok(members),
        // An error about a type would quote the value.
        Err(error) if !error.to_string().starts_with("invalid type") => {
            Err(error.to_string().replace("at line 1 column", "at byte"))
        }
        _ => Err("it is JSON, and no object".to_owned()),
    }
}

impl<'a> Json<'a> {
    /// What an array holds.
    pub(in crate::text) fn items(&self) -> Option<&Vec<Self>> {
        if let Self::Array(items) = self { Some(items) } else { None }
    }

    /// What an object holds.
    pub(in crate::text) fn members(&self) -> Option<&Members<'a>> {
        if let Self::Object(members) = self { Some(members) } else { None }
    }

    /// The value as one line of JSON, with its numbers as they are written and with every member, even of a repeated key.
    pub(in crate::text) fn as_written(&self) -> String {
        match self {
            Self::Array(items) => format!("[{}]", items.iter().map(Self::as_written).collect::<Vec<_>>().join(",")),
            Self::Object(members) => {
                let members = members.iter().map(|(key, value)| format!("{}:{}", quoted(key), value.as_written()));
                format!("{{{}}}", members.collect::<Vec<_>>().join(","))
            }
            scalar => scalar.compact(&str::to_owned),
        }
    }

    /// The value as one line of JSON, numbers as `number` writes them.
    pub(in crate::text) fn compact(&self, number: &dyn Fn(&str) -> String) -> String {
        match self {
            Self::Null => "null".to_owned(),
            Self::Bool(flag) => flag.to_string(),
            Self::Number(digits) => number(digits),
            Self::Text(text) => quoted(text),
            Self::Array(items) => {
                let items: Vec<String> = items.iter().map(|item| item.compact(number)).collect();
                format!("[{}]", items.join(","))
            }
            Self::Object(members) => {
                let kept = distinct(members);
                let members = kept.iter().map(|(key, value)| format!("{}:{}", quoted(key), value.compact(number)));
                format!("{{{}}}", members.collect::<Vec<_>>().join(","))
            }
        }
    }
}

/// Members with each key once: the last value counts, in the place of the first.
pub(in crate::text) fn distinct<'a, 'b>(members: &'b Members<'a>) -> Vec<(&'b str, &'b Json<'a>)> {
    let (mut places, mut kept): (HashMap<&str, usize>, Vec<(&str, &Json<'a>)>) = Default::default();
    for (key, value) in members {
        let place = *places.entry(key).or_insert(kept.len());
        match kept.get_mut(place) {
            Some(known) => known.1 = value,
            None => kept.push((key, value)),
        }
    }
    kept
}

fn quoted(text: &str) -> String {
    let mut quoted = String::new();
    skein_model::text::push_json_string(text, &mut quoted);
    quoted
}

/// The tree of `raw`, whose syntax `serde_json` has checked.
#[inline]
fn tree(raw: &RawValue, within: Container) -> serde_json::Result<Json<'_>> {
    let text = raw.get();
    Ok(match text.as_bytes().first() {
        Some(b'{' | b'[') => serde_json::Deserializer::from_str(text).deserialize_any(within)?,
        Some(b'"') => Json::Text(string(raw, within.has_escapes)?),
        Some(b'n') => Json::Null,
        Some(b't') => Json::Bool(true),
        Some(b'f') => Json::Bool(false),
        _ => Json::Number(text),
    })
}

/// The value of a string literal.
#[inline]
fn string(raw: &RawValue, may_have_escapes: bool) -> serde_json::Result<Cow<'_, str>> {
    let text = raw.get();
    if may_have_escapes && text.as_bytes().contains(&b'\\') {
        serde_json::Deserializer::from_str(text).deserialize_bytes(JavaString).map(Cow::Owned)
    } else {
        Ok(Cow::Borrowed(&text[1..text.len() - 1]))
    }
}

/// Reads an object or an array.
#[derive(Clone, Copy)]
struct Container {
    depth: usize,
    /// Whether the line has a backslash anywhere.
    has_escapes: bool,
}

impl Container {
    fn child<'a, E: Error>(self, raw: &'a RawValue) -> Result<Json<'a>, E> {
        if self.depth >= MAX_DEPTH {
            return Err(E::custom(format_args!("it is nested more than {MAX_DEPTH} deep")));
        }
        tree(raw, Self { depth: self.depth + 1, ..self }).map_err(E::custom)
    }
}

impl<'a> Visitor<'a> for Container {
    type Value = Json<'a>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'a>>(self, mut map: A) -> Result<Json<'a>, A::Error> {
        let mut members = Vec::new();
        while let Some((key, value)) = map.next_entry()? {
            members.push((string(key, self.has_escapes).map_err(Error::custom)?, self.child(value)?));
        }
        Ok(Json::Object(members))
    }

    fn visit_seq<A: SeqAccess<'a>>(self, mut array: A) -> Result<Json<'a>, A::Error> {
        let mut items = Vec::new();
        while let Some(item) = array.next_element()? {
            items.push(self.child(item)?);
        }
        Ok(Json::Array(items))
    }
}

/// Reads a string as Java writes it to UTF-8: an unpaired surrogate becomes a question mark.
struct JavaString;

impl Visitor<'_> for JavaString {
    type Value = String;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a string")
    }

    fn visit_bytes<E: Error>(self, bytes: &[u8]) -> Result<String, E> {
        // `serde_json` gives such a surrogate as three invalid bytes, the first of which is 0xED.
        let pieces =
            bytes.utf8_chunks().flat_map(|chunk| [chunk.valid(), if chunk.invalid() == [0xed] { "?" } else { "" }]);
        Ok(pieces.collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(line: &str) -> Result<Members<'_>, String> {
        parse_first(line).map(|(members, _)| members)
    }

    #[test]
    fn values_keep_their_digits_and_escapes_are_taken_out() {
        let line = r#" {"a": [1.10, -0, 2e5], "b": "x\n\u00e9\ud83e\udda2", "c": {"d": null}, "e": true} x"#;
        let members = parse(line).unwrap();
        assert_eq!(members[0].1, Json::Array(vec![Json::Number("1.10"), Json::Number("-0"), Json::Number("2e5")]));
        assert_eq!(members[1].1, Json::Text("x\né🦢".into()));
        assert_eq!(members[2].1, Json::Object(vec![("d".into(), Json::Null)]));
        assert_eq!(members[3].1, Json::Bool(true));
        let halves = parse(r#"{"a": "\ud83ex\ud83e\u0041\udda2"}"#).unwrap();
        assert_eq!(halves[0].1, Json::Text("?x?A?".into()));
    }

    #[test]
    fn nested_values_are_written_in_one_line() {
        let line = r#"{"a": [1.10, null, "\u0001\n/é\""], "b": 1, "a": {"x" : true }}"#;
        let text = Json::Object(parse(line).unwrap()).compact(&|digits| digits.to_owned());
        assert_eq!(text, r#"{"a":{"x":true},"b":1}"#);
        let text = parse(line).unwrap()[0].1.compact(&|digits| digits.to_owned());
        assert_eq!(text, r#"[1.10,null,"\u0001\n/é\""]"#);
    }

    #[test]
    fn what_is_no_object_is_refused_with_its_place() {
        let deep = format!("{{\"a\":{}", "[".repeat(100_000));
        let wrong = [
            "",
            "{",
            "{\"a\"}",
            "{\"a\":[1,]}",
            "{\"a\":01}",
            "{\"a\":1.}",
            "{\"a\":-}",
            "{\"a\":nul}",
            "{\"a\":\"\\x\"}",
            "{\"a\":\"\\ud80\"}",
            "{\"a\":\"a",
            "{\"a\":\"\t\"}",
            &deep,
            &format!("{{\"a\":{}{}}}", "[".repeat(100), "]".repeat(100)),
        ];
        for line in wrong {
            assert!(parse(line).unwrap_err().contains("at byte"), "{line:.20}");
        }
        assert_eq!(parse("[{}]").unwrap_err(), "it is JSON, and no object");
    }

    #[test]
    fn a_line_with_too_many_values_is_refused_and_a_long_string_is_not() {
        let items = "0,".repeat(MAX_VALUES);
        assert_eq!(check_size(&format!("{{\"a\":[{items}0]}}")).unwrap_err(), "it has more than 8000000 values");
        assert_eq!(check_size(&format!("{{\"a\":\"\\\"{items}0,0\"}}")), Ok(()));
    }
}
