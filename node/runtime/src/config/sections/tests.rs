use std::collections::BTreeMap;

use serde::Deserialize;

use super::*;

#[derive(Debug, PartialEq, Deserialize)]
#[serde(rename_all = "camelCase")]
enum Mode {
    Off,
    Limit(u8),
}

#[derive(Debug, Default, PartialEq, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Sample {
    count: u32,
    share: f64,
    flag: bool,
    name: String,
    mode: Option<Mode>,
    list: Vec<i64>,
    map: BTreeMap<String, u8>,
    inner: Option<Box<Sample>>,
    any: Value,
}

#[test]
fn values_are_decoded_as_by_the_yaml_library() {
    let scalars = ["", "1", "-1", "1.5", "'1'", "true", "off", "!off", "!limit 3", "!other text"];
    let collections = ["[]", "[1, -2]", "{}", "{count: 1}", "{0: 1}", "{limit: 3}", "!other [1]", "!other {count: 1}"];
    for key in ["count", "share", "flag", "name", "mode", "list", "map", "inner", "any", "unknown"] {
        for text in scalars.iter().chain(&collections) {
            let value: Value = serde_yaml_ng::from_str(&format!("{key}: {text}")).unwrap();
            let decoded = Sample::deserialize(YamlDeserializer(&value)).ok();
            assert_eq!(decoded, serde_yaml_ng::from_value::<Sample>(value).ok(), "{key}: {text}");
        }
    }
}

#[test]
fn errors_do_not_depend_on_the_characters_of_a_key_or_value() {
    for (yaml, why) in [
        ("count: 'a, expected secret'", "it must be a whole number, and this is a string"),
        ("na`me: x", "there is no key `na`me`"),
        ("mode: 1", "it must be one of off, limit"),
    ] {
        let mut errors = ConfigErrors::default();
        section::<Sample>(Some(serde_yaml_ng::from_str(yaml).unwrap()), "sample", &mut errors);
        assert_eq!(errors.0.iter().map(|error| error.why.as_str()).collect::<Vec<_>>(), [why]);
    }
}
