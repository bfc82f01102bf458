//! Hands a YAML value to serde. The deserializer of `serde_json` would repeat values, and so secrets, in its errors.

use serde::de::value::{MapDeserializer, SeqDeserializer};
use serde::de::{Deserializer, Error, IntoDeserializer, Unexpected, Visitor};
use serde_json::{Map, Value};

use super::mismatch::Mismatch;

/// Decodes a value of a [`YamlDocument`](crate::YamlDocument). A key without a value is an empty list or mapping, where
/// one of those is expected.
#[derive(Debug)]
pub struct YamlDeserializer(pub Value);

impl IntoDeserializer<'_, Mismatch> for YamlDeserializer {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}

impl<'de> Deserializer<'de> for YamlDeserializer {
    type Error = Mismatch;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Mismatch> {
        match self.0 {
            Value::Null => visitor.visit_unit(),
            Value::Bool(value) => visitor.visit_bool(value),
            Value::Number(number) => match (number.as_u64(), number.as_i64()) {
                (Some(unsigned), _) => visitor.visit_u64(unsigned),
                (_, Some(negative)) => visitor.visit_i64(negative),
                _ => visitor.visit_f64(number.as_f64().expect("every number is also a float")),
            },
            Value::String(text) => visitor.visit_string(text),
            Value::Array(items) => SeqDeserializer::new(items.into_iter().map(Self)).deserialize_any(visitor),
            Value::Object(entries) => {
                let entries = entries.into_iter().map(|(key, value)| (Self(key.into()), Self(value)));
                MapDeserializer::new(entries).deserialize_any(visitor)
            }
        }
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Mismatch> {
        if self.0.is_null() { visitor.visit_none() } else { visitor.visit_some(self) }
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Mismatch> {
        match self.0 {
            Value::Null => Self(Value::Array(Vec::new())).deserialize_any(visitor),
            _ => self.deserialize_any(visitor),
        }
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Mismatch> {
        match self.0 {
            Value::Null => Self(Map::new().into()).deserialize_any(visitor),
            // Serde would take the items for the fields of a struct, in their order.
            Value::Array(_) => Err(Mismatch::invalid_type(Unexpected::Seq, &visitor)),
            _ => self.deserialize_any(visitor),
        }
    }

    fn deserialize_struct<V: Visitor<'de>>(self, _: &str, _: &[&str], visitor: V) -> Result<V::Value, Mismatch> {
        self.deserialize_map(visitor)
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, _: &str, visitor: V) -> Result<V::Value, Mismatch> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_enum<V: Visitor<'de>>(self, _: &str, variants: &[&str], visitor: V) -> Result<V::Value, Mismatch> {
        match self.0 {
            Value::String(variant) => visitor.visit_enum(variant.into_deserializer()),
            _ => self.deserialize_any(visitor).map_err(|mismatch| mismatch.with_choices(variants)),
        }
    }

    fn deserialize_identifier<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Mismatch> {
        match self.0 {
            // Serde would take `kind: 0` for the first variant.
            Value::Number(_) => Err(Mismatch::wrong_type("a keyword", "a number")),
            _ => self.deserialize_any(visitor),
        }
    }

    serde::forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf unit unit_struct tuple
        tuple_struct ignored_any
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use serde::Deserialize;

    use super::*;
    use crate::read_yaml;

    #[derive(Debug, PartialEq, Deserialize)]
    #[serde(rename_all = "camelCase")]
    enum Mode {
        Off,
        Full,
    }

    #[derive(Debug, PartialEq, Deserialize)]
    #[serde(tag = "kind")]
    enum Provider {
        External,
    }

    #[derive(Debug, Default, PartialEq, Deserialize)]
    #[serde(default, deny_unknown_fields)]
    struct Sample {
        count: u32,
        share: f64,
        flag: bool,
        name: String,
        mode: Option<Mode>,
        provider: Option<Provider>,
        list: Vec<i64>,
        map: BTreeMap<String, u8>,
        inner: Option<Box<Sample>>,
        any: Value,
    }

    #[test]
    fn values_are_decoded_as_by_the_yaml_library() {
        let scalars = ["", "1", "-1", "1.5", "'1'", "012", "true", "off"];
        let collections = ["[]", "[1, -2]", "{}", "{count: 1}", "{limit: 3}"];
        for key in ["count", "share", "flag", "name", "mode", "list", "map", "inner", "any", "unknown"] {
            for text in scalars.iter().chain(&collections) {
                let text = format!("{key}: {text}");
                let expected = serde_yaml_ng::from_value::<Sample>(serde_yaml_ng::from_str(&text).unwrap());
                assert_eq!(read_yaml::<Sample>(&text).ok(), expected.ok(), "{text}");
            }
        }
    }

    #[test]
    fn a_value_of_the_wrong_type_is_described_and_not_shown() {
        for (yaml, message, hint) in [
            ("count: 'a, secret'", "a whole number is expected, and this is a string", Some("write it without quotes")),
            ("name: 123456", "a string is expected, and this is a number", None),
            ("inner: [secret]", "a mapping of keys to values is expected, and this is a list", None),
            ("mode: 1", "a keyword is expected, and this is a number", Some("one of: off, full")),
            ("provider: { kind: 0 }", "a keyword is expected, and this is a number", None),
            ("na`me: secret", "the key `na`me` is unknown here", Some("did you mean `name`?")),
        ] {
            let error = read_yaml::<Sample>(yaml).unwrap_err();
            assert_eq!((error.message.as_str(), error.hint.as_deref()), (message, hint));
        }
    }
}
