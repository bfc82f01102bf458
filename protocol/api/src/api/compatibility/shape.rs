//! Finds the enum values of a JSON document by its schema, and replaces those that this build does not know.
//!
//! Documents are taken apart one level at a time. A plan can name a million files, and would need many times its size as a tree.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use schemars::{JsonSchema, SchemaGenerator};
use serde::Serialize;
use serde_json::value::{RawValue, to_raw_value};
use serde_json::{Map, Result, Value};
use skein_ledger::Phase;
use skein_model::types::DataType;

use super::{UnknownValue, stand_in_for_unknown};
use crate::assess::TableStatus;

/// The fields that count something by the values of an enum. A map's schema does not name the type of its keys.
const COUNTED_BY: [(&str, &str); 2] = [("phases", "Phase"), ("statuses", "TableStatus")];
/// Column types are an enum too, but are written as strings such as `array<int>`.
const DATA_TYPE: &str = "DataType";

/// What became of a part of a document.
pub(super) enum Outcome {
    Same,
    Changed(Box<RawValue>),
    /// It has an unknown value without a stand-in, and cannot do without that value.
    Unreadable,
}

impl Outcome {
    fn of(is_changed: bool, parts: &impl Serialize) -> Result<Self> {
        Ok(if is_changed { Self::Changed(to_raw_value(parts)?) } else { Self::Same })
    }
}

/// The schema of one type of answer.
pub(super) struct Shape {
    root: Value,
    definitions: Map<String, Value>,
}

impl Shape {
    pub(super) fn of<T: JsonSchema>() -> Self {
        let mut generator = SchemaGenerator::default();
        let root = generator.subschema_for::<T>().to_value();
        // For `COUNTED_BY`.
        generator.subschema_for::<Phase>();
        generator.subschema_for::<TableStatus>();
        Self { root, definitions: generator.take_definitions(false) }
    }

    /// Adds the values that it replaces or leaves out to `unknown`.
    pub(super) fn rewrite(&self, json: &str, unknown: &mut BTreeSet<UnknownValue>) -> Result<Outcome> {
        Rewriter { definitions: &self.definitions, unknown }.part(&self.root, serde_json::from_str(json)?)
    }
}

struct Rewriter<'a> {
    definitions: &'a Map<String, Value>,
    unknown: &'a mut BTreeSet<UnknownValue>,
}

impl Rewriter<'_> {
    fn part(&mut self, schema: &Value, json: &RawValue) -> Result<Outcome> {
        let text = json.get();
        if !text.starts_with(['"', '{', '[']) {
            return Ok(Outcome::Same);
        }
        if let Some(name) = schema["$ref"].as_str().and_then(|place| place.rsplit('/').next()) {
            return self.named(name, json);
        }
        let outcome = match schema["anyOf"].as_array().map(Vec::as_slice) {
            Some([some, _null]) if is_nullable(schema) => self.part(some, json)?,
            _ if text.starts_with('{') => self.object(schema, json)?,
            _ if text.starts_with('[') => self.list(schema, json)?,
            _ => Outcome::Same,
        };
        match outcome {
            Outcome::Unreadable if is_nullable(schema) => Outcome::of(true, &Value::Null),
            other => Ok(other),
        }
    }

    fn named(&mut self, name: &str, json: &RawValue) -> Result<Outcome> {
        let definitions = self.definitions;
        let Some(schema) = definitions.get(name) else { return Ok(Outcome::Same) };
        if name == DATA_TYPE {
            let text: String = serde_json::from_str(json.get())?;
            return if text.parse::<DataType>().is_ok() { Ok(Outcome::Same) } else { self.replace(name, text) };
        }
        let variants = variants(schema);
        if variants.is_empty() {
            return self.part(schema, json);
        }
        let Some(value) = value_of(&variants, json)? else { return Ok(Outcome::Same) };
        let Some(variant) = variants.iter().find(|variant| variant.value == value) else {
            return self.replace(name, value);
        };
        match self.part(variant.fields, json)? {
            Outcome::Unreadable => stand_in(name),
            outcome => Ok(outcome),
        }
    }

    fn replace(&mut self, name: &str, value: String) -> Result<Outcome> {
        self.unknown.insert(UnknownValue { name: name.to_owned(), value });
        stand_in(name)
    }

    fn object(&mut self, schema: &Value, json: &RawValue) -> Result<Outcome> {
        let fields: BTreeMap<String, &RawValue> = serde_json::from_str(json.get())?;
        let mut kept = BTreeMap::new();
        let mut is_changed = false;
        for (name, field) in fields {
            let field_schema = schema["properties"].get(&name).unwrap_or(&schema["additionalProperties"]);
            let outcome = match COUNTED_BY.iter().find(|(counts, _)| *counts == name) {
                Some((_, keys)) if field_schema["additionalProperties"]["type"] == "integer" => {
                    self.counts(keys, field)?
                }
                _ => self.part(field_schema, field)?,
            };
            is_changed |= !matches!(outcome, Outcome::Same);
            match outcome {
                Outcome::Same => kept.insert(name, Cow::Borrowed(field)),
                Outcome::Changed(changed) => kept.insert(name, Cow::Owned(changed)),
                Outcome::Unreadable => return Ok(Outcome::Unreadable),
            };
        }
        Outcome::of(is_changed, &kept)
    }

    /// The count of an unknown value is added to that of its stand-in, so that totals stay right.
    fn counts(&mut self, keys: &str, json: &RawValue) -> Result<Outcome> {
        let counts: BTreeMap<String, u64> = serde_json::from_str(json.get())?;
        let mut merged: BTreeMap<String, u64> = BTreeMap::new();
        for (key, count) in &counts {
            let key = match self.named(keys, &to_raw_value(key)?)? {
                Outcome::Same => key.clone(),
                Outcome::Changed(stand_in) => serde_json::from_str(stand_in.get())?,
                Outcome::Unreadable => return Ok(Outcome::Unreadable),
            };
            let sum = merged.entry(key).or_default();
            *sum = sum.saturating_add(*count);
        }
        Outcome::of(merged != counts, &merged)
    }

    fn list(&mut self, schema: &Value, json: &RawValue) -> Result<Outcome> {
        let items: Vec<&RawValue> = serde_json::from_str(json.get())?;
        let mut kept = Vec::new();
        let mut is_changed = false;
        for (position, item) in items.into_iter().enumerate() {
            let in_tuple = schema["prefixItems"].get(position);
            let outcome = self.part(in_tuple.unwrap_or(&schema["items"]), item)?;
            is_changed |= !matches!(outcome, Outcome::Same);
            match outcome {
                Outcome::Same => kept.push(Cow::Borrowed(item)),
                Outcome::Changed(changed) => kept.push(Cow::Owned(changed)),
                Outcome::Unreadable if in_tuple.is_some() => return Ok(Outcome::Unreadable),
                Outcome::Unreadable => {}
            }
        }
        Outcome::of(is_changed, &kept)
    }
}

fn is_nullable(schema: &Value) -> bool {
    schema["anyOf"][1]["type"] == "null" || schema["type"][1] == "null"
}

fn stand_in(name: &str) -> Result<Outcome> {
    match stand_in_for_unknown(name) {
        Some(json) => RawValue::from_string(json.to_owned()).map(Outcome::Changed),
        None => Ok(Outcome::Unreadable),
    }
}

struct Variant<'a> {
    value: &'a str,
    /// The field that holds `value`, if the enum has one.
    tag: Option<&'a str>,
    fields: &'a Value,
}

/// The variants of an enum in the three forms that serde writes: `"a"`, `{"kind": "a", …}` and `{"a": …}`.
fn variants(schema: &Value) -> Vec<Variant<'_>> {
    let Some(alternatives) = schema["oneOf"].as_array() else { return unit_variants(schema) };
    let mut all = Vec::new();
    for fields in alternatives {
        let mut properties = fields["properties"].as_object().into_iter().flatten();
        if let Some((tag, value)) = properties.find_map(|(name, field)| Some((name, field["const"].as_str()?))) {
            all.push(Variant { value, tag: Some(tag), fields });
        } else if let Some(value) = fields["required"][0].as_str() {
            all.push(Variant { value, tag: None, fields });
        } else {
            all.extend(unit_variants(fields));
        }
    }
    all
}

fn unit_variants(schema: &Value) -> Vec<Variant<'_>> {
    let values = schema["enum"].as_array().into_iter().flatten().chain(schema.get("const"));
    values.filter_map(Value::as_str).map(|value| Variant { value, tag: None, fields: &Value::Null }).collect()
}

/// The variant that `json` names.
fn value_of(variants: &[Variant<'_>], json: &RawValue) -> Result<Option<String>> {
    if !json.get().starts_with('{') {
        return serde_json::from_str(json.get());
    }
    let fields: BTreeMap<String, &RawValue> = serde_json::from_str(json.get())?;
    match variants.iter().find_map(|variant| variant.tag) {
        Some(tag) => fields.get(tag).map(|value| serde_json::from_str(value.get())).transpose(),
        None => Ok(fields.into_keys().next()),
    }
}
