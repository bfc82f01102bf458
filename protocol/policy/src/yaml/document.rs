//! Reads YAML files other than policies, such as a node's configuration, with the parser of policies.

use serde::de::DeserializeOwned;
use serde_yaml_ng::Value;

use super::deserializer::YamlDeserializer;
use super::scalar::Meaning;
use super::tree::{self, Limits, Node, Position};
use crate::error::{Path, PolicyError};

/// A configuration may list thousands of tables or tokens.
const LIMITS: Limits = Limits { bytes: 32 << 20, values: 500_000 };
/// Each correction of an indentation parses the document again.
const MAX_CORRECTIONS: usize = 1_000;

/// A YAML document with the lines of its keys. It may be empty.
#[derive(Debug)]
pub struct YamlDocument(Option<Node>);

impl YamlDocument {
    /// Parses `text`. Like most YAML tools, and unlike the specification, it accepts any indentation within `[…]` and `{…}`,
    /// such as a closing bracket below its key.
    ///
    /// # Errors
    /// The first fault of its syntax, or its first repeated key.
    pub fn read(text: &str) -> Result<Self, PolicyError> {
        let mut lines: Vec<String> = text.split_inclusive('\n').map(str::to_owned).collect();
        let mut corrections = 0;
        loop {
            let mut repeated = Vec::new();
            let error = match tree::read_within(&lines.concat(), LIMITS, &mut repeated) {
                Ok(root) => return repeated.into_iter().next().map_or(Ok(Self(root)), Err),
                Err(error) => error,
            };
            // The parser's errors have no kinds. It gives these two only within brackets, where indentation means nothing.
            let is_in_brackets =
                matches!(error.message.as_str(), "invalid indentation" | "invalid indentation in flow construct");
            match lines.get_mut(error.line as usize - 1) {
                Some(line) if is_in_brackets && corrections < MAX_CORRECTIONS => line.insert_str(0, "    "),
                _ => return Err(error),
            }
            corrections += 1;
        }
    }

    /// The line of a key such as `tokens[0].name`, or of the last one on the way to it that the document has.
    #[must_use]
    pub fn line(&self, path: &str) -> Option<u32> {
        let (_, key_at) = self.0.as_ref()?.locate(&Path::of(path));
        Some(key_at?.line)
    }

    /// Its content; null if it is empty.
    #[must_use]
    pub fn value(&self) -> Value {
        self.0.as_ref().map_or(Value::Null, value_of)
    }
}

fn value_of(node: &Node) -> Value {
    match &node.value {
        tree::Value::Scalar(scalar) => match (scalar.meaning(), scalar.text()) {
            (Meaning::Null, _) => Value::Null,
            (Meaning::Boolean(value), _) => value.into(),
            (Meaning::Text, text) => text.into(),
            // Digits with a leading zero, such as the id of an AWS account, do not parse and so stay a string.
            (Meaning::Integer(_) | Meaning::Fraction, text) => text.parse().map_or_else(|_| text.into(), Value::Number),
        },
        tree::Value::List(items) => items.iter().map(value_of).collect(),
        tree::Value::Map(entries) => {
            Value::Mapping(entries.iter().map(|entry| (entry.key.as_str().into(), value_of(&entry.value))).collect())
        }
    }
}

/// Parses and decodes a YAML document.
///
/// # Errors
/// When the document is too large, is not YAML, or does not fit `T`.
pub fn read_yaml<T: DeserializeOwned>(text: &str) -> Result<T, PolicyError> {
    T::deserialize(YamlDeserializer(&YamlDocument::read(text)?.value()))
        .map_err(|mismatch| tree::fault(mismatch.code, Position::START, mismatch.message, mismatch.hint.as_deref()))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    #[test]
    fn documents_mean_what_they_mean_to_the_yaml_library() {
        for text in [
            "",
            "# nothing\n",
            "\u{feff}a: 1",
            "a: &a [x, true, -1, 1, 1.5, ~, 012345678901, 0x1F, '1', !!str 2, { b: c }]\nb: *a\n",
            "a:\n  b: [\n    \"c\",\n    \"d\"\n  ]\n  e: f\n",
            "a:\r\n  b: [c,\r\n  d]\r\n",
            "a:\n  b:\n    c:\n      - {\n\"d\": \"e\"\n}\n      - f\n",
        ] {
            assert_eq!(read_yaml::<Value>(text).unwrap(), serde_yaml_ng::from_str::<Value>(text).unwrap(), "{text}");
        }
        for text in ["a: [", "a: [b\nc: d\ne: f", "a: 1\na: 2"] {
            assert!(read_yaml::<Value>(text).is_err(), "{text}");
        }
    }

    #[test]
    fn a_key_is_found_in_its_line() {
        let document = YamlDocument::read("a: [\n  \"x\"\n]\nb:\n  - c: 1\n    d:\n      e: 2\n").unwrap();
        let lines = ["a[0]", "b[0].d", "b[0].d.f", "b[7]", "z"].map(|path| document.line(path));
        assert_eq!(lines, [Some(2), Some(6), Some(6), Some(4), None]);
    }

    #[test]
    fn a_document_may_be_larger_than_a_policy() {
        let items: Vec<u32> = read_yaml(&"- 1234567890\n".repeat(30_000)).unwrap();
        assert_eq!(items.len(), 30_000);
    }

    #[test]
    fn a_small_document_that_expands_beyond_the_limit_is_refused() {
        for anchored in ["x".repeat(100_000), format!("[{}]", "1,".repeat(5_000))] {
            let text = format!("a: &a {anchored}\nb: [{}]", "*a,".repeat(1_000));
            assert_eq!(read_yaml::<Value>(&text).unwrap_err().code, crate::PolicyCode::PolicyTooLarge);
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig { cases: 2_000, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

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
