//! Reads YAML files other than policies, such as a node's configuration.

use serde::de::DeserializeOwned;
use serde_json::Value;

use super::deserializer::YamlDeserializer;
use super::lenient;
use super::scalar::Meaning;
use super::tree::{self, Dialect, Node, Position};
use crate::error::{Path, PolicyError};

/// A YAML document with the lines of its keys.
#[derive(Debug)]
pub struct YamlDocument {
    /// None if the document is empty.
    root: Option<Node>,
}

impl YamlDocument {
    /// Parses `text`.
    ///
    /// # Errors
    /// The first fault of its syntax, or its first repeated key.
    pub fn read(text: &str) -> Result<Self, PolicyError> {
        let text = lenient::repaired(text.strip_prefix('\u{feff}').unwrap_or(text));
        let mut repeated = Vec::new();
        let root = tree::parse(&text, Dialect::Configuration, &mut repeated);
        match repeated.into_iter().next() {
            Some(error) => Err(error),
            None => Ok(Self { root: root? }),
        }
    }

    /// Its content; null if it is empty.
    #[must_use]
    pub fn value(&self) -> Value {
        self.root.as_ref().map_or(Value::Null, value_of)
    }

    /// The line of a key such as `tokens[0].name`, or of the last one on the way to it that the document has.
    #[must_use]
    pub fn line(&self, path: &str) -> Option<u32> {
        let (_, key_at) = self.root.as_ref()?.locate(&Path::of(path));
        Some(key_at?.line)
    }
}

fn value_of(node: &Node) -> Value {
    match &node.value {
        tree::Value::List(items) => items.iter().map(value_of).collect(),
        tree::Value::Map(entries) => entries.iter().map(|entry| (&entry.key, value_of(&entry.value))).collect(),
        tree::Value::Scalar(scalar) => match scalar.meaning() {
            Meaning::Null => Value::Null,
            Meaning::Boolean(value) => value.into(),
            _ if scalar.is_string => scalar.text().into(),
            _ => lenient::number(scalar.text()).map_or_else(|| scalar.text().into(), Value::Number),
        },
    }
}

/// Parses and decodes a YAML document.
///
/// # Errors
/// When the document is too large, is not YAML, or does not fit `T`.
pub fn read_yaml<T: DeserializeOwned>(text: &str) -> Result<T, PolicyError> {
    T::deserialize(YamlDeserializer(YamlDocument::read(text)?.value()))
        .map_err(|mismatch| tree::fault(mismatch.code, Position::START, mismatch.message, mismatch.hint.as_deref()))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    /// The document as libyaml reads it, without tags. `None` if it is refused, or has a key that is no string.
    fn by_libyaml(text: &str) -> Option<Value> {
        fn untagged(value: serde_yaml_ng::Value) -> Option<Value> {
            match value {
                serde_yaml_ng::Value::Tagged(tagged) => untagged(tagged.value),
                serde_yaml_ng::Value::Sequence(items) => items.into_iter().map(untagged).collect(),
                serde_yaml_ng::Value::Mapping(entries) => {
                    entries.into_iter().map(|(key, value)| Some((key.as_str()?.to_owned(), untagged(value)?))).collect()
                }
                scalar => serde_json::to_value(scalar).ok(),
            }
        }
        untagged(serde_yaml_ng::from_str(text).ok()?)
    }

    const DOCUMENTS: [&str; 24] = [
        "",
        "# nothing\n",
        "\u{feff}a: 1",
        "a: 1 # \u{feff}\nb: c\u{2028}\nd: e\u{85}f: g\rh: i",
        "a: &a [x, true, -1, 1, 1.5, ~, 012345678901, 0x1F, '1', !!str 2, { b: c }]\nb: *a\n",
        "a: [0b11, -0x1F, +7, 1e3, 1e999, 0o17, 18446744073709551615, 1_000, 01.5, yes]",
        "a: !!map { b: !!int '5', c: !!bool \"true\", d: !own 7, e: !own '7', f: !!seq [], g: !!timestamp 1 }",
        "a: &a { b: c }\nd:\n  <<: *a\n",
        "a:\n  b: [\n    \"c\",\n    \"d\"\n  ]\n  e: f\n",
        "a:\n  b: [\nc,\n d\n]\n  e: f\n",
        "a:\n  b: {\n\t\"c\":\t1,\n\t\"d\": [\"é\"]\n\t}\n",
        "{\n\t\"a\": {\n\t\t\"b\":\t[1,2]\n\t}\n}",
        "a:\tb",
        "command: [/bin/cat, -, --, -]",
        "a: |\n",
        "é: \"b\"# c\nd: [e]# f\n",
        "a:\r\n  b: [c,\r\n  d]\r\n",
        "a:\n  b:\n    c:\n      - {\n\"d\": \"e\"\n}\n      - f\n",
        "a:\n  b: \"c\n    d\ne\n\n\tf\"\n  g: 'h\ni'\nj: k\n",
        "a:\n  secret: |\n    b\n    c",
        "a:\n  secret: >+\n    b\n    c\n\n  d: |-\n    e\n",
        "a: |\r\n  b\r\n",
        "%YAML 1.1\n---\na: http://b:1/c?d=e#f\n...\n",
        "a:\n- b: ${env:C}\n  d: { e: s3://f/g, h: [i, 'j'] }\n- k\n",
    ];

    #[test]
    fn documents_mean_what_they_mean_to_libyaml() {
        for text in DOCUMENTS {
            assert_eq!(read_yaml::<Value>(text), Ok(by_libyaml(text).expect(text)), "{text}");
        }
        for text in ["a: [", "a: [b\nc: d\ne: f", "a: 1\na: 2", "a:\n\tb: c", "a: 'b\nc: d\n", "a: 1\n---\nb: 2"] {
            assert!(read_yaml::<Value>(text).is_err(), "{text}");
        }
    }

    #[test]
    fn a_small_document_that_expands_beyond_the_limit_is_refused() {
        let long = "x".repeat(100_000);
        for anchored in [long.clone(), format!("!tag {long}"), format!("[{}]", "1,".repeat(5_000))] {
            let text = format!("a: &a {anchored}\nb: [{}]", "*a,".repeat(1_000));
            assert_eq!(read_yaml::<Value>(&text).unwrap_err().code, crate::PolicyCode::PolicyTooLarge);
        }
    }

    #[test]
    fn a_key_is_found_in_its_line() {
        let document = YamlDocument::read("a: [\n  \"x\"\n  ]\nb:\n  - c: 1\n    d:\n      e: 2\n").unwrap();
        let lines = ["a[0]", "b[0].d", "b[0].d.f", "b[7]", "z"].map(|path| document.line(path));
        assert_eq!(lines, [Some(2), Some(6), Some(6), Some(4), None]);
    }

    #[test]
    fn a_document_may_be_larger_than_a_policy() {
        let items: Vec<u32> = read_yaml(&"- 1234567890\n".repeat(30_000)).unwrap();
        assert_eq!(items.len(), 30_000);
    }

    proptest! {
        #![proptest_config(ProptestConfig { cases: 2_000, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn white_space_and_comments_mean_what_they_mean_to_libyaml(
            text in prop::sample::select(&DOCUMENTS[4..]),
            place: prop::sample::Index,
            inserted in prop::sample::select(&[" ", "\t", "\n", "\n  ", "\n\t", "#", " # x\n"][..]),
        ) {
            let places: Vec<usize> = text.char_indices().map(|(at, _)| at).collect();
            let (before, after) = text.split_at(*place.get(&places));
            let text = format!("{before}{inserted}{after}");
            // A marker of a block or a document that begins a line in the wrong column is refused.
            prop_assume!(!after.trim_start().starts_with(['|', '>']) && !after.trim_start().starts_with("..."));
            let read = read_yaml::<Value>(&text);
            if let Some(expected) = by_libyaml(&text) {
                prop_assert_eq!(read, Ok(expected), "{}", text);
            }
        }

        #[test]
        fn numbers_are_those_of_libyaml(text in "[+-]?(0[xob])?[0-9a-f._e+-]{0,5}[0-9]") {
            prop_assert_eq!(read_yaml::<Value>(&text).ok(), by_libyaml(&text), "{}", text);
        }

        /// `skein init` and `skein copy` write configurations with the library.
        #[test]
        fn strings_that_the_library_writes_are_read_back(
            key in "[ -~]{0,8}",
            value in "[ -~\t\u{1}é]{0,12}|[0-9.exob+-]{1,5}",
        ) {
            let written = serde_json::json!({ "section": { key: [value] } });
            let text = serde_yaml_ng::to_string(&written).unwrap();
            prop_assert_eq!(read_yaml::<serde_json::Value>(&text), Ok(written), "{}", text);
        }
    }
}
