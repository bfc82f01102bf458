//! Decodes a part of the configuration, with an error for each key that is wrong.

use serde::de::DeserializeOwned;
use serde_path_to_error::Segment;
use serde_yaml_ng::Value;
use skein_model::expr::nearest::nearest;

use super::{ConfigError, Undecoded};

/// Most errors of one part.
const MAX_ERRORS: usize = 20;
const SEE_DOCS: &str = "`skein docs configuration` describes every key";

/// Decodes one part; an empty one is the same as none. A key that is wrong is reported and left out, so that the others are checked.
pub(super) fn section<T: DeserializeOwned>(value: Option<Value>, at: &str, errors: &mut Vec<ConfigError>) -> Option<T> {
    let mut value = value.filter(|value| !value.is_null())?;
    let before = errors.len();
    while errors.len() - before < MAX_ERRORS {
        let error = match serde_path_to_error::deserialize(value.clone()) {
            Ok(section) => return Some(section),
            Err(error) => error,
        };
        let path: Vec<&Segment> = error.path().iter().collect();
        let place = path.iter().fold(at.to_owned(), |place, step| match step {
            Segment::Seq { index } => format!("{place}[{index}]"),
            other => format!("{place}.{other}"),
        });
        let error = explained(place, &error.inner().to_string());
        // A key that was left out here is not missing in the file.
        if !errors[before..].iter().any(|earlier| earlier.at == error.at) {
            errors.push(error);
        }
        remove(&mut value, &path)?;
    }
    None
}

/// Removes the key at `path`; none if that is no key of a mapping.
fn remove(value: &mut Value, path: &[&Segment]) -> Option<()> {
    match path {
        [Segment::Map { key }] => value.as_mapping_mut()?.remove(key.as_str()).map(drop),
        [Segment::Map { key }, rest @ ..] => remove(value.get_mut(key.as_str())?, rest),
        [Segment::Seq { index }, rest @ ..] => remove(value.get_mut(*index)?, rest),
        _ => None,
    }
}

/// Serde's message in the words of the configuration.
fn explained(at: String, message: &str) -> ConfigError {
    let quoted: Vec<&str> = message.split('`').skip(1).step_by(2).collect();
    match (message.split_once(", expected "), quoted.as_slice()) {
        (_, [key]) if message.starts_with("missing field") => {
            let error = ConfigError::new(format!("{at}.{key}"), "it is missing", SEE_DOCS);
            ConfigError { undecoded: Some(Undecoded::Missing), ..error }
        }
        (_, [found, known @ ..]) if message.starts_with("unknown ") && !known.is_empty() => {
            let next = nearest(found, known.iter().copied())
                .map_or_else(|| format!("write one of {}", known.join(", ")), |near| format!("did you mean `{near}`?"));
            let kind = if message.starts_with("unknown field") { "key" } else { "value" };
            ConfigError::new(at, format!("there is no {kind} `{found}`"), next)
        }
        // The value is not repeated: it may be a secret.
        (Some((found, wanted)), _) if found.starts_with("invalid type") => {
            let (wanted, is_plain) = match wanted {
                "usize" | "u8" | "u16" | "u32" | "u64" => ("a whole number", true),
                "f64" => ("a number", true),
                "a boolean" => ("true or false", true),
                "a sequence" => ("a list", false),
                other if other.starts_with("struct") || other == "a map" => ("a mapping of keys", false),
                other => (other, false),
            };
            if is_plain && found.starts_with("invalid type: string") {
                let why = format!("it must be {wanted}, and this is a string");
                ConfigError {
                    undecoded: Some(Undecoded::FoundString),
                    ..ConfigError::new(at, why, "write it without quotes")
                }
            } else {
                ConfigError::new(at, format!("it must be {wanted}"), SEE_DOCS)
            }
        }
        _ => ConfigError::new(at, message, SEE_DOCS),
    }
}
