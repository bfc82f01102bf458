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
    use serde_json::json;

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

    const DOCUMENTS: [&str; 25] = [
        "",
        "# nothing\n",
        "\u{feff}a: 1",
        "a: 1 # \u{feff}\nb: c\nd: e\u{85}f: g\rh: i",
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
        "a: ['?b', \":c\", d?, e:f, \"\\u2028\"]\ng: ?h\ni:\n- :j\n",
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

    /// Whether `message` is one of the known reasons to refuse a `text` that libyaml reads.
    fn is_known_refusal(text: &str, message: &str) -> bool {
        let reasons: [(&[&str], &str); 10] = [
            (&["?", ":"], "begins with `?` or `:`"),
            (&["\u{2028}", "\u{2029}"], "is a line break to some"),
            (&["\n\u{feff}"], "U+FEFF is not allowed"),
            (&["? -"], "cannot start with '-'"),
            // A block's marker stands in the column of the keys.
            (&["\n|", "\n  |", "\n  >"], "simple key expect"),
            // The end of the document is indented.
            (&[" ...", "\t..."], "unexpected end of plain scalar"),
            // A tag has a `!` in its name.
            (&["!?!", "!:!"], "while scanning a tag"),
            // No space follows the `?` of an explicit key.
            (&["?\n\t"], "tabs disallowed"),
            (&["?\t"], "expected whitespace"),
            (&["?{"], "expected ',' or ']'"),
        ];
        reasons.iter().any(|(spellings, reason)| {
            message.contains(reason) && spellings.iter().any(|spelling| text.contains(spelling))
        })
    }

    #[test]
    fn a_changed_document_means_what_it_means_to_libyaml_or_is_refused_for_a_known_reason() {
        let mut differences = Vec::new();
        for document in DOCUMENTS {
            for (at, _) in document.char_indices() {
                let (before, after) = document.split_at(at);
                for inserted in [" ", "\t", "\n", "\n  ", "\n\t", "#", " # x\n", "?", ":", "\u{2028}", "\u{2029}"] {
                    let text = format!("{before}{inserted}{after}");
                    let Some(expected) = by_libyaml(&text) else { continue };
                    match read_yaml::<Value>(&text) {
                        Ok(read) if read == expected => {}
                        Err(error) if is_known_refusal(&text, &error.message) => {}
                        read => differences.push(format!("{text:?}: {read:?}, but libyaml reads {expected}")),
                    }
                }
            }
        }
        assert!(differences.is_empty(), "{}", differences.join("\n"));
    }

    #[test]
    fn spellings_that_parsers_read_differently_are_refused_except_in_a_policy() {
        let cases = [
            ("b: [?x]", "`?` or `:`", json!(["?x"])),
            ("b: { ?x: y }", "`?` or `:`", json!({ "?x": "y" })),
            ("b: &b [[c], d: :x]", "`?` or `:`", json!([["c"], { "d": ":x" }])),
            ("b: 'c\u{2028} d'", "U+2028", json!("c\u{2028} d")),
            ("b: c # d\u{2029}e: f", "U+2029", json!("c")),
        ];
        for (line, cause, in_policy) in cases {
            let text = format!("a: [é]\n{line}\n");
            let error = YamlDocument::read(&text).unwrap_err();
            assert!(error.message.contains(cause), "{line}: {error:?}");
            assert_eq!(error.line, 2, "{line}");
            let policy = tree::read(&text, &mut Vec::new()).unwrap();
            assert_eq!(value_of(&policy)["b"], in_policy, "{line}");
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
        fn numbers_are_those_of_libyaml(text in "[+-]?(0[xob])?[0-9a-f._e+-]{0,5}[0-9]") {
            prop_assert_eq!(read_yaml::<Value>(&text).ok(), by_libyaml(&text), "{}", text);
        }

        /// `skein init` and `skein copy` write configurations with the library.
        #[test]
        fn strings_that_the_library_writes_are_read_back(
            key in "[ -~]{0,8}",
            value in "[ -~\t\u{1}é]{0,12}|[0-9.exob+-]{1,5}",
        ) {
            let written = json!({ "section": { key: [value] } });
            let text = serde_yaml_ng::to_string(&written).unwrap();
            prop_assert_eq!(read_yaml::<serde_json::Value>(&text), Ok(written), "{}", text);
        }
    }
}
