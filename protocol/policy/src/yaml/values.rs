//! How values of general types are read: truth values, lists, labels, column types; and the two kinds of types that
//! policies have many of: texts to choose from ([`choice`]) and texts in a form of their own ([`as_text`]).

use std::collections::BTreeMap;

use skein_model::types::DataType;

use super::decode::{BadText, Decode, Decoder};
use super::names;
use super::scalar::Meaning;
use super::tree::{Node, Value};
use crate::error::{PathSegment, PolicyCode};

impl Decode for bool {
    fn decode(node: &Node, decoder: &mut Decoder<'_>) -> Self {
        match decoder.scalar(node, "true or false").map(|scalar| (scalar.meaning(), scalar.text())) {
            Some((Meaning::Boolean(value), _)) => value,
            Some((_, text)) => {
                let hint = match text.to_lowercase().as_str() {
                    "yes" | "on" => Some("write true".to_owned()),
                    "no" | "off" => Some("write false".to_owned()),
                    _ => None,
                };
                decoder.report(node.at, PolicyCode::PolicyWrongType, "true or false is expected", hint);
                false
            }
            None => false,
        }
    }
}

impl<T: Decode> Decode for Vec<T> {
    fn decode(node: &Node, decoder: &mut Decoder<'_>) -> Self {
        match &node.value {
            Value::List(items) => items
                .iter()
                .enumerate()
                .map(|(index, item)| decoder.within(PathSegment::Index(index), |decoder| T::decode(item, decoder)))
                .collect(),
            _ => {
                decoder.wrong_type(node, "a list");
                Vec::new()
            }
        }
    }
}

/// Labels: any text under keys that the caller checks.
impl Decode for BTreeMap<String, String> {
    fn decode(node: &Node, decoder: &mut Decoder<'_>) -> Self {
        texts_by_name(node, decoder, names::label_key, PolicyCode::PolicyBadName, names::label_value)
    }
}

/// A mapping of names to texts, with what is checked of both; `code` is that of a wrong text.
pub(crate) fn texts_by_name(
    node: &Node,
    decoder: &mut Decoder<'_>,
    name: fn(&str) -> Result<(), BadText>,
    code: PolicyCode,
    value: fn(&str) -> Result<String, BadText>,
) -> BTreeMap<String, String> {
    let Value::Map(entries) = &node.value else {
        decoder.wrong_type(node, "a mapping of names to texts");
        return BTreeMap::new();
    };
    let mut texts = BTreeMap::new();
    for entry in entries {
        decoder.within(PathSegment::Key(entry.key.clone()), |decoder| {
            if let Err(bad) = name(&entry.key) {
                decoder.report(entry.key_at, PolicyCode::PolicyBadName, bad.message, bad.hint);
            }
            let text = decoder.parse(&entry.value, code, value);
            texts.insert(entry.key.clone(), text.unwrap_or_default());
        });
    }
    texts
}

impl Decode for DataType {
    fn decode(node: &Node, decoder: &mut Decoder<'_>) -> Self {
        let parse = |text: &str| {
            text.parse::<Self>().map_err(|not| {
                let open = |c| text.matches(c).count();
                let cut = open('(') > open(')') || open('<') > open('>');
                let bad = BadText::new(not.to_string());
                if cut { bad.hint("within { } a type with a comma needs quotes: \"decimal(18,4)\"") } else { bad }
            })
        };
        decoder.parse(node, PolicyCode::PolicyBadType, parse).unwrap_or(Self::String)
    }
}

/// Makes an enum of texts to choose from.
macro_rules! choice {
    ($(#[$doc:meta])* $name:ident { $($(#[$about:meta])* $variant:ident = $text:literal,)+ } default $default:ident) => {
        skein_model::named_enum! {
            $(#[$doc])*
            pub enum $name { $($(#[$about])* $variant = $text,)+ }
        }

        impl Default for $name {
            fn default() -> Self {
                Self::$default
            }
        }


        impl $crate::yaml::decode::Decode for $name {
            fn decode(node: &$crate::yaml::tree::Node, decoder: &mut $crate::yaml::decode::Decoder<'_>) -> Self {
                decoder.choice(node, &[$(($text, Self::$variant)),+]).unwrap_or_default()
            }
        }
    };
}

pub(crate) use choice;
pub(crate) use skein_model::as_text;
