//! `get_json_object` as Hive computes it: the document is parsed, and the part is written again without blanks.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt;

use serde::Deserialize;
use serde::de::{MapAccess, Visitor};
use serde_json::value::RawValue;
use skein_expr::typed::{JsonStep, numbers};
use skein_model::text::push_json_string;

use super::values::Why;

/// Writing a part recurses this deep.
const MOST_DEPTH: usize = 200;

/// A part of a document, or an array of the parts that a path has collected.
enum Found<'a> {
    One(&'a RawValue),
    Many(Vec<&'a RawValue>),
}

/// The part of `text` at a path; none if the text is no JSON, or the part is missing or null.
pub(super) fn part(text: &str, steps: &[JsonStep]) -> Result<Option<String>, Why> {
    let text = if first_value(text).is_some() { Cow::Borrowed(text) } else { Cow::Owned(strict(text)) };
    let wanted: &[char] = match steps.first() {
        None => &['{', '['],
        Some(JsonStep::Key(_)) => &['{'],
        Some(_) => &['['],
    };
    let mut found = first_value(&text).filter(|root| root.get().starts_with(wanted)).map(Found::One);
    for steps in steps.chunk_by(|one, next| !matches!(one, JsonStep::Key(_)) && !matches!(next, JsonStep::Key(_))) {
        found = found.and_then(|found| match steps {
            [JsonStep::Key(key)] => by_key(found, key),
            positions => by_positions(found, positions),
        });
    }
    let mut out = String::new();
    match found {
        None => return Ok(None),
        Some(Found::One(value)) if value.get() == "null" => return Ok(None),
        Some(Found::One(value)) if value.get().starts_with('"') => out = parsed(value)?,
        Some(Found::One(value)) => write(value, &mut out, 0)?,
        Some(Found::Many(values)) => write_array(&values, &mut out, 0)?,
    }
    Ok(Some(out))
}

/// Hive ignores what follows the first value.
fn first_value(text: &str) -> Option<&RawValue> {
    Deserialize::deserialize(&mut serde_json::Deserializer::from_str(text)).ok()
}

/// Hive takes control characters within strings, and a backslash before any character.
fn strict(text: &str) -> String {
    let (mut out, mut is_quoted, mut rest) = (String::new(), false, text.chars().peekable());
    while let Some(c) = rest.next() {
        match c {
            '\\' if is_quoted => {
                out.extend(rest.next_if(|next| "\"\\/bfnrtu".contains(*next)).into_iter().flat_map(|next| [c, next]))
            }
            _ if is_quoted && c < ' ' => out += &format!("\\u{:04x}", u32::from(c)),
            _ => {
                is_quoted ^= c == '"';
                out.push(c);
            }
        }
    }
    out
}

fn parsed<'a, T: Deserialize<'a>>(value: &'a RawValue) -> Result<T, Why> {
    serde_json::from_str(value.get()).map_err(|_| "a JSON value cannot be read".to_owned())
}

fn elements(value: &RawValue) -> Option<Vec<&RawValue>> {
    parsed(value).ok()
}

fn by_key<'a>(found: Found<'a>, key: &str) -> Option<Found<'a>> {
    let member = |object: &'a RawValue| {
        let Members(members) = parsed(object).ok()?;
        members.into_iter().rfind(|(name, _)| name == key).map(|(_, value)| value).filter(|value| value.get() != "null")
    };
    let objects = match found {
        Found::One(value) if !value.get().starts_with('[') => return member(value).map(Found::One),
        Found::One(array) => elements(array)?,
        Found::Many(values) => values,
    };
    let values: Vec<&RawValue> = objects.into_iter().filter_map(member).collect();
    (!values.is_empty()).then_some(Found::Many(values))
}

fn by_positions<'a>(found: Found<'a>, steps: &[JsonStep]) -> Option<Found<'a>> {
    let mut arrays = match found {
        Found::One(value) => vec![elements(value)?],
        Found::Many(values) => vec![values],
    };
    let mut values = Vec::new();
    for step in steps {
        values = match step {
            JsonStep::Position(position) => arrays.iter().filter_map(|array| array.get(*position).copied()).collect(),
            _ => arrays.concat(),
        };
        arrays = values.iter().copied().filter_map(elements).collect();
    }
    if values.len() > 1 { Some(Found::Many(values)) } else { values.pop().map(Found::One) }
}

fn write(value: &RawValue, out: &mut String, depth: usize) -> Result<(), Why> {
    if depth > MOST_DEPTH {
        return Err(format!("a JSON document is nested more than {MOST_DEPTH} levels deep"));
    }
    let text = value.get();
    match text.as_bytes().first() {
        Some(b'[') => write_array(&parsed::<Vec<&RawValue>>(value)?, out, depth)?,
        Some(b'{') => {
            // A key that occurs twice keeps its first place and gets its last value.
            let Members(all) = parsed(value)?;
            let mut last: BTreeMap<&String, &RawValue> = all.iter().map(|(name, value)| (name, *value)).collect();
            out.push('{');
            for (number, (name, value)) in all.iter().filter_map(|(name, _)| last.remove_entry(name)).enumerate() {
                *out += if number > 0 { "," } else { "" };
                push_json_string(name, out);
                out.push(':');
                write(value, out, depth + 1)?;
            }
            out.push('}');
        }
        Some(b'"') => push_json_string(&parsed::<String>(value)?, out),
        Some(b'-' | b'0'..=b'9') if text.contains(['.', 'e', 'E']) => {
            *out += &numbers::real_text(text.parse().map_err(|_| "a JSON number cannot be read")?, false);
        }
        _ => *out += if text == "-0" { "0" } else { text },
    }
    Ok(())
}

fn write_array(values: &[&RawValue], out: &mut String, depth: usize) -> Result<(), Why> {
    out.push('[');
    for (number, value) in values.iter().enumerate() {
        *out += if number > 0 { "," } else { "" };
        write(value, out, depth + 1)?;
    }
    out.push(']');
    Ok(())
}

/// The members of an object, in their order.
struct Members<'a>(Vec<(String, &'a RawValue)>);

impl<'a> Deserialize<'a> for Members<'a> {
    fn deserialize<D: serde::Deserializer<'a>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(Members(Vec::new()))
    }
}

impl<'a> Visitor<'a> for Members<'a> {
    type Value = Self;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'a>>(mut self, mut map: A) -> Result<Self, A::Error> {
        while let Some(member) = map.next_entry()? {
            self.0.push(member);
        }
        Ok(self)
    }
}
