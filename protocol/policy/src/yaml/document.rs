//! Reads YAML files other than policies, such as a node's configuration.

use serde::de::DeserializeOwned;
use serde_yaml_ng::Value;

use super::bounded;
use super::deserializer::YamlDeserializer;
use super::tree::{self, Node, Position};
use crate::error::{Path, PolicyCode, PolicyError};

/// A YAML document with the lines of its keys.
#[derive(Debug)]
pub struct YamlDocument {
    /// Its content; null if it is empty.
    pub value: Value,
    /// Only the parser of policies knows lines. It is stricter, and so cannot read every document.
    tree: Option<Node>,
}

impl YamlDocument {
    /// Parses `text`.
    ///
    /// # Errors
    /// The first fault of its syntax, or its first repeated key.
    pub fn read(text: &str) -> Result<Self, PolicyError> {
        let mut repeated = Vec::new();
        let tree = tree::read(text, &mut repeated);
        let error = match bounded::parse(text) {
            Ok(value) => return Ok(Self { value, tree: tree.ok() }),
            Err(error) => error,
        };
        // The parser of policies names causes such as a tab.
        Err(repeated.into_iter().chain(tree.err()).next().unwrap_or_else(|| {
            let line = error.location().and_then(|at| u32::try_from(at.line()).ok()).unwrap_or(1);
            tree::fault(PolicyCode::PolicySyntax, Position { line, column: 1 }, error.to_string(), None)
        }))
    }

    /// The line of a key such as `tokens[0].name`, or of the last one on the way to it that the document has.
    #[must_use]
    pub fn line(&self, path: &str) -> Option<u32> {
        let (_, key_at) = self.tree.as_ref()?.locate(&Path::of(path));
        Some(key_at?.line)
    }
}

/// Parses and decodes a YAML document.
///
/// # Errors
/// When the document is too large, is not YAML, or does not fit `T`.
pub fn read_yaml<T: DeserializeOwned>(text: &str) -> Result<T, PolicyError> {
    T::deserialize(YamlDeserializer(&YamlDocument::read(text)?.value))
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
            "a:\tb",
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
